// The "Activity" section of the cluster view.

import { visible } from './bytes.js';
import { h, patch, segmented } from './dom.js';
import { formatBytes, formatDuration, formatRounded } from './format.js';
import { HISTORY_MS, monitor } from './monitor.js';
import { createPlot } from './plot.js';

/** @type {import('./plot.js').PlotSpec[]} */
const PLOTS = [
  {
    title: 'Requests', note: () => 'per second', format: formatRounded, least: 10,
    series: [['reads', 'Reads'], ['writes', 'Writes'], ['transactions', 'Transactions']],
  },
  {
    title: 'Latency', note: () => 'of reads and writes', format: formatDuration, least: 1, idle: 'No reads or writes',
    series: [['latency50', 'Median'], ['latency99', '99th percentile']],
  },
  {
    title: 'Sync time', note: () => 'of one log block', format: formatDuration, least: 1, idle: 'No writes',
    series: [['sync50', 'Median'], ['sync99', '99th percentile']],
  },
  {
    title: 'Memory', note: () => '', format: formatBytes, least: 1 << 20, isBinary: true,
    series: [['resident', 'Process'], ['data', 'Data']],
  },
  {
    title: 'Disk', format: formatBytes, least: 1 << 20, isBinary: true,
    note: (latest) => (typeof latest?.free === 'number' ? `${formatBytes(latest.free)} free` : ''),
    series: [['log', 'Log'], ['snapshot', 'Snapshot']],
  },
];

const SPANS = [60_000, 5 * 60_000, HISTORY_MS].map((value) => ({ value, content: `${value / 60_000} min` }));
let spanMs = SPANS[0].value;

export function createActivity() {
  const title = h('h2', { class: 'spacer' });
  const plots = PLOTS.map(createPlot);

  function render() {
    const { status, points } = monitor;
    patch(title, 'Activity', status && h('span', { class: 'hint' }, ` on ${visible(status.node)}`));
    for (const plot of plots) plot.draw(points, performance.now(), spanMs);
  }

  const spans = segmented('Time span', SPANS, spanMs, (value) => {
    spanMs = value;
    render();
  });
  const element = h('section', {},
    h('div', { class: 'row section-head' }, title, spans),
    h('div', { class: 'plots live' }, ...plots.map((plot) => plot.element)));
  return { element, render };
}
