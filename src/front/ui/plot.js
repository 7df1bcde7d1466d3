// A line plot over time, as inline SVG. Its legend has the latest values, or those under the pointer.

import { h, patch, svg } from './dom.js';

/** @typedef {import('./metrics.js').Point} Point */
/** @typedef {import('./metrics.js').Figure} Figure */

/**
 * @typedef {object} PlotSpec
 * @property {string} title
 * @property {(latest: Point | undefined) => string} note
 * @property {[Figure, string][]} series with their labels
 * @property {(value: number) => string} format
 * @property {number} least the lowest top of the axis, so that noise does not fill the plot
 * @property {boolean} [isBinary] whether the axis ends at a power of two
 * @property {boolean} [isAlarming] whether the series have the colors of errors and warnings
 * @property {string} [idle] shown while the node reports, but has measured nothing
 */

// The SVG is stretched to its box, so both coordinates run from 0 to SIZE.
const SIZE = 1000;
// The pointer picks a point within this time of its position.
const REACH_MS = 2000;

/**
 * A round number whose half is round too.
 * @param {number} highest
 * @param {PlotSpec} spec
 */
function axisTop(highest, { least, isBinary }) {
  const needed = Math.max(highest * 1.05, least);
  if (isBinary) return 2 ** Math.ceil(Math.log2(needed));
  const decade = 10 ** Math.floor(Math.log10(needed));
  return decade * ([1, 2, 3, 4, 6, 8].find((step) => step * decade >= needed) ?? 10);
}

/**
 * Splits a series at its gaps.
 * @param {Point[]} points
 * @param {Figure} figure
 */
function findRuns(points, figure) {
  /** @type {{time: number, value: number}[][]} */
  const runs = [[]];
  for (const { time, follows, [figure]: value = null } of points) {
    if (!follows || value === null) runs.push([]);
    if (value !== null) runs[runs.length - 1].push({ time, value });
  }
  return runs.filter((run) => run.length > 0);
}

/** @param {PlotSpec} spec */
export function createPlot(spec) {
  const element = h('figure', { class: `card plot ${spec.isAlarming ? 'alarming' : ''}`, 'aria-label': spec.title });
  /** @type {{points: Point[], end: number, spanMs: number}} */
  let shown = { points: [], end: 0, spanMs: 1 };
  /** @type {number | null} from 0 at the left edge to 1 */
  let pointer = null;

  function render() {
    const { points, end, spanMs } = shown;
    const runs = spec.series.map(([figure]) => findRuns(points, figure));
    const top = axisTop(Math.max(0, ...runs.flat(2).map(({ value }) => value)), spec);
    const x = (/** @type {number} */ time) => (SIZE * (1 - (end - time) / spanMs)).toFixed(1);
    const y = (/** @type {number} */ value) => (SIZE * (1 - value / top)).toFixed(1);
    const target = end - (1 - (pointer ?? 1)) * spanMs;
    const distance = (/** @type {Point} */ point) => Math.abs(point.time - target);
    const picked = pointer === null
      ? points.at(-1)
      : points.filter((point) => distance(point) < REACH_MS).sort((a, b) => distance(a) - distance(b)).at(0);

    const lines = runs.map((series, index) => {
      const traces = series.map((run) => run.map(({ time, value }) => `${x(time)} ${y(value)}`).join('L'));
      const areas = series.map((run, i) => `M${x(run[0].time)} ${SIZE}L${traces[i]}V${SIZE}z`);
      return svg('g', { class: `series-${index}` },
        svg('path', { class: 'area', d: areas.join('') }),
        svg('path', { class: 'line', d: traces.map((trace) => `M${trace}`).join('') }),
        svg('path', { class: 'dots', d: traces.map((trace, i) => (series[i][1] ? '' : `M${trace}h0`)).join('') }));
    });
    const legend = spec.series.map(([figure, label], index) => {
      const value = picked?.[figure] ?? null;
      return h('div', { class: `series-${index}` },
        h('dt', {}, label), h('dd', {}, value === null ? '–' : spec.format(value)));
    });
    const minutes = spanMs / 60_000;
    patch(element,
      h('figcaption', {}, h('h3', {}, spec.title), h('span', { class: 'hint' }, spec.note(points.at(-1)))),
      h('dl', { class: 'legend number' }, ...legend),
      h('div', { class: 'chart number', 'aria-hidden': 'true' },
        h('div', { class: 'y-axis' }, ...[spec.format(top), spec.format(top / 2), '0'].map((t) => h('span', {}, t))),
        svg('svg', { viewBox: `0 0 ${SIZE} ${SIZE}`, preserveAspectRatio: 'none' },
          svg('path', { class: 'grid', d: `M0 0H${SIZE}M0 ${SIZE / 2}H${SIZE}M0 ${SIZE}H${SIZE}` }),
          ...lines.reverse(),
          pointer !== null && picked && svg('path', { class: 'cursor', d: `M${x(picked.time)} 0V${SIZE}` })),
        h('div', { class: 'x-axis' }, h('span', {}, `${minutes} min ago`), h('span', {}, 'now')),
        runs.flat().length === 0 && h('span', { class: 'idle' }, (points.at(-1)?.follows && spec.idle) || 'No data')));
  }

  element.addEventListener('pointermove', ({ clientX }) => {
    const box = element.querySelector('svg')?.getBoundingClientRect();
    pointer = box && clientX >= box.left && clientX <= box.right ? (clientX - box.left) / box.width : null;
    render();
  });
  element.addEventListener('pointerleave', () => {
    pointer = null;
    render();
  });

  /**
   * @param {Point[]} points
   * @param {number} end the time at the right edge
   * @param {number} spanMs
   */
  function draw(points, end, spanMs) {
    shown = { points: points.filter(({ time }) => time >= end - spanMs), end, spanMs };
    render();
  }

  return { element, draw };
}
