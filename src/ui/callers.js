// The callers view: the figures of `consens top`, for the whole cluster.

import { explain, json, send } from './api.js';
import { visible } from './bytes.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, notice, patch } from './dom.js';
import { formatBytes, formatCount, formatDuration } from './format.js';

/**
 * @typedef {'requests' | 'refusals' | 'work_us' | 'bytes' | 'watches' | 'waiting' | 'connections' | 'address_bytes'}
 *   Figure
 * @typedef {Record<Figure, number> & {caller: string, nodes: string[], costliest: {operation: string, key: string}}}
 *   Caller
 * @typedef {{caller: string, rate: number, seconds: number, matches: number, refused: number, nodes: string[]}} Brake
 * @typedef {{nodes: string[], unreached: string[], brakes: Brake[], callers: Caller[]}} Report
 */

const REQUEST = { path: '/-/callers' };
const REFRESH_MS = 2000;

/** @type {[Figure, string, (value: number) => string][]} */
const COLUMNS = [
  ['requests', 'Requests/s', formatCount],
  ['refusals', 'Refused/s', formatCount],
  ['work_us', 'Work', (us) => `${(us / 1e4).toFixed(1)}%`],
  ['bytes', 'Data/s', formatBytes],
  ['watches', 'Watches', formatCount],
  ['waiting', 'Waiting', formatCount],
  ['connections', 'Connections', formatCount],
  ['address_bytes', 'Memory', formatBytes],
];

/** @param {string[]} names */
function listOf(names) {
  return names.map(visible).join(', ');
}

/** @param {Caller[]} callers the heaviest first */
function table(callers) {
  if (callers.length === 0) return emptyState('clock', 'No callers in the last few seconds');
  const head = h('tr', {}, h('th', {}, 'Caller'),
    ...COLUMNS.map(([, title]) => h('th', { class: 'number' }, title)), h('th', {}, 'Costliest request'));
  const rows = callers.map((row) => h('tr', {},
    h('th', { scope: 'row' },
      h('div', { class: 'mono' }, visible(row.caller)), h('div', { class: 'hint' }, `on ${listOf(row.nodes)}`)),
    ...COLUMNS.map(([name, , format]) => h('td', { class: row[name] ? 'number' : 'number muted' }, format(row[name]))),
    h('td', {}, row.costliest.operation, ' ', h('span', { class: 'mono' }, visible(row.costliest.key)))));
  return h('table', { class: 'table ranking' }, h('thead', {}, head), h('tbody', {}, ...rows));
}

/** @param {Brake} brake */
function brakeNotice({ caller, rate, seconds, matches, refused, nodes }) {
  return notice('info', h('strong', {}, visible(caller)),
    ` is braked to ${formatCount(rate)}/s for ${formatDuration(seconds * 1000)} on ${listOf(nodes)}; `,
    `${formatCount(refused)} refused.`, matches === 0 && ' No present caller matches.');
}

/**
 * @param {HTMLElement} root
 * @param {import('./session.js').Context} context
 */
export function mount(root, { signal }) {
  const notices = h('div', { class: 'stack' });
  const list = h('div', { class: 'live', tabindex: 0, role: 'group', 'aria-label': 'Table of callers' },
    emptyState('clock', 'Loading…'));
  let timer = 0;

  async function refresh() {
    try {
      const { unreached, brakes, callers } = /** @type {Report} */ (json(await send(REQUEST, { signal })));
      patch(list, table(callers));
      patch(notices, unreached.length > 0 && notice('warning', h('strong', {}, `Not reached: ${listOf(unreached)}. `),
        'The figures lack nodes that are down, cut off, or older than 0.7.0.'), ...brakes.map(brakeNotice));
    } catch (error) {
      patch(notices, notice('error', h('strong', {}, 'The callers could not be listed. '), explain(error)));
      if (!list.querySelector('table')) fill(list);
    }
  }

  async function poll() {
    if (!document.hidden) await refresh();
    if (!signal.aborted) timer = window.setTimeout(poll, REFRESH_MS);
  }

  fill(root,
    h('section', { class: 'card callers', 'aria-label': 'Callers' },
      h('div', { class: 'card-head' }, h('h2', {}, 'Callers')),
      notices, list,
      h('div', { class: 'card-body stack' },
        h('p', { class: 'hint' },
          'The heaviest caller comes first. Rates are means over 5 to 10 s, and work is an estimated share of one ',
          'core. To slow a caller down, run ', h('code', {}, 'consens brake CALLER 10 --for 15m')),
        curlBox(REQUEST))));
  poll();
  return () => clearTimeout(timer);
}
