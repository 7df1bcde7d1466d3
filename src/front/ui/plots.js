// The "Activity" section of the cluster view: the plots and the warnings of the node that the user chooses.

import { explain } from './api.js';
import { visible } from './bytes.js';
import { fill, h, notice, patch, segmented } from './dom.js';
import { formatBytes, formatDuration, formatRounded } from './format.js';
import { HISTORY_MS } from './metrics.js';
import { monitor } from './monitor.js';
import { createPlot } from './plot.js';

/** @typedef {import('./monitor.js').Member} Member */

/** @type {import('./plot.js').PlotSpec[]} */
const PLOTS = [
  {
    title: 'Served requests', note: () => 'per second', format: formatRounded, least: 10,
    series: [['reads', 'Reads'], ['writes', 'Writes'], ['transactions', 'Transactions']],
  },
  {
    title: 'Failed requests', note: () => 'per second', format: formatRounded, least: 10, isAlarming: true,
    series: [['refused', 'Refused'], ['unknown', 'Outcome unknown']],
  },
  {
    title: 'Latency', note: () => 'of served requests', format: formatDuration, least: 1, idle: 'No served requests',
    series: [['latency50', 'Median'], ['latency99', '99th percentile']],
  },
  {
    title: 'Sync time', note: () => 'of one log block', format: formatDuration, least: 1, idle: 'No syncs',
    series: [['sync50', 'Median'], ['sync99', '99th percentile']],
  },
  {
    title: 'Memory', note: () => '', format: formatBytes, least: 1 << 20, isBinary: true,
    series: [['resident', 'Process'], ['data', 'Data']],
  },
  {
    title: 'Disk', format: formatBytes, least: 1 << 20, isBinary: true,
    note: (latest) => (typeof latest?.free === 'number' ? `with reserved space; ${formatBytes(latest.free)} free` : ''),
    series: [['used', 'All files'], ['log', 'Log'], ['snapshot', 'Snapshot']],
  },
];

const SPANS = [60_000, 5 * 60_000, HISTORY_MS].map((value) => ({ value, content: `${value / 60_000} min` }));
let spanMs = SPANS[0].value;
/** The node whose plots are shown. It stays when a proxy passes the next request to another node. */
let chosen = '';

/** @param {Member} member that has no recent sample */
function explainGap({ name, role, report }) {
  const own = monitor.members.find((member) => member.name === monitor.status?.node);
  if (role === 'unheard') return `No current figures: ${own?.name} cannot reach ${name}.`;
  if (!report) return `No current figures: ${name} sends no reports, or shows them only after a login.`;
  if (report.release !== own?.report?.release) {
    return `No current figures: ${name} runs release ${report.release}. They appear once it is upgraded.`;
  }
  return `Waiting for the figures of ${name}…`;
}

/** The chosen node's warnings, or the reason why it has no figures. */
function describeChosen() {
  const member = monitor.members.find(({ name }) => name === chosen);
  const sample = monitor.traces.get(chosen)?.sample;
  // The banner and the top of the view speak for the node that responds.
  if (!member || monitor.isStale || monitor.status?.quorum === undefined || chosen === monitor.status.node) return [];
  if (!sample) return [notice('info', visible(explainGap(member)))];
  return sample.warnings.map((text) => notice('warning', visible(`${chosen}: ${explain(text)}`)));
}

export function createActivity() {
  const chooser = h('div', { class: 'chooser spacer' });
  const notes = h('section', { class: 'node-notes', 'aria-label': 'State of the chosen node' });
  const plots = PLOTS.map(createPlot);
  let offered = '';

  function renderChooser() {
    const names = monitor.members.map(({ name }) => name);
    if (!names.includes(chosen)) chosen = names.find((name) => name === monitor.status?.node) ?? names[0] ?? '';
    // New buttons would lose the focus.
    if (offered === names.join()) return;
    offered = names.join();
    const choices = names.map((value) => ({ value, content: visible(value) }));
    fill(chooser, names.length > 1 && segmented('Node', choices, chosen, (name) => {
      chosen = name;
      render();
    }));
  }

  function render() {
    renderChooser();
    patch(notes, ...describeChosen());
    notes.hidden = !notes.firstChild;
    for (const plot of plots) plot.draw(monitor.traces.get(chosen)?.points ?? [], performance.now(), spanMs);
  }

  const spans = segmented('Time span', SPANS, spanMs, (value) => {
    spanMs = value;
    render();
  });
  const element = h('section', {},
    h('div', { class: 'row section-head' }, h('h2', {}, 'Activity'), chooser, spans),
    notes,
    h('div', { class: 'plots live' }, ...plots.map((plot) => plot.element)));
  return { element, render };
}
