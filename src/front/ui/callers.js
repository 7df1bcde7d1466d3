// The callers view: the figures of `consens top` for the whole cluster, and the brakes.

import { explain, json, send } from './api.js';
import { visible } from './bytes.js';
import { listOf, openBrake, openRelease } from './callers_brake.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, notice, patch } from './dom.js';
import { formatBytes, formatCount, formatDuration } from './format.js';

/**
 * @typedef {'requests' | 'refusals' | 'work_us' | 'bytes' | 'watches' | 'waiting' | 'connections' | 'address_bytes'}
 *   Figure
 * @typedef {Record<Figure, number> & {caller: string, user: string, address: string, nodes: string[],
 *   costliest: {operation: string, key: string}}} Caller
 * @typedef {{caller: string, rate: number, seconds: number, matches: number, refused: number, nodes: string[]}} Brake
 * @typedef {{nodes: string[], unreached: string[], brakes: Brake[], callers: Caller[]}} Report
 */

const REQUEST = { path: '/-/callers' };
const REFRESH_MS = 2000;
// The row of all callers that a node could not count separately. No brake matches it.
const OTHERS = 'others';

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

/**
 * A button without a listener, so that patch() can reuse it.
 * @param {'Brake' | 'Release'} verb
 * @param {string} caller
 */
function button(verb, caller) {
  return h('button', {
    type: 'button', class: 'button small', name: verb, value: caller, 'aria-label': `${verb} ${visible(caller)}`,
  }, verb);
}

/** @param {Caller[]} callers the heaviest first */
function table(callers) {
  if (callers.length === 0) return emptyState('clock', 'No callers in the last few seconds');
  const head = h('tr', {}, h('th', {}, 'Caller'),
    ...COLUMNS.map(([, title]) => h('th', { class: 'number' }, title)), h('th', {}, 'Costliest request'));
  const rows = callers.map((row) => h('tr', {},
    h('th', { scope: 'row' }, h('div', { class: 'with-button' },
      h('div', {},
        h('div', { class: 'mono' }, visible(row.caller)), h('div', { class: 'hint' }, `on ${listOf(row.nodes)}`)),
      row.caller !== OTHERS && button('Brake', row.caller))),
    ...COLUMNS.map(([name, , format]) => h('td', { class: row[name] ? 'number' : 'number muted' }, format(row[name]))),
    h('td', {}, row.costliest.operation, ' ', h('span', { class: 'mono' }, visible(row.costliest.key)))));
  return h('table', { class: 'table ranking' }, h('thead', {}, head), h('tbody', {}, ...rows));
}

/**
 * @param {Brake} brake
 * @param {string[]} reached
 */
function brakeNotice({ caller, rate, seconds, matches, refused, nodes }, reached) {
  const lacking = reached.filter((node) => !nodes.includes(node));
  return notice('info', h('div', { class: 'with-button' },
    h('div', {}, h('strong', {}, visible(caller)),
      ` is braked to ${formatCount(rate)}/s for ${formatDuration(seconds * 1000)} on ${listOf(nodes)}`,
      lacking.length > 0 && `, but not on ${listOf(lacking)}`,
      `; ${formatCount(refused)} refused.`, matches === 0 && ' No present caller matches.'),
    button('Release', caller)));
}

/**
 * @param {HTMLElement} root
 * @param {import('./session.js').Context} context
 */
export function mount(root, { rights, signal }) {
  const notices = h('div', { class: 'stack' });
  const list = h('div', { class: 'live', tabindex: 0, role: 'group', 'aria-label': 'Table of callers' },
    emptyState('clock', 'Loading…'));
  const viewer = { user: rights.name ?? '', node: '' };
  let timer = 0;
  /** @type {Caller[]} */
  let shown = [];
  // Counts the changes of brakes, so that a slow poll from before one does not hide it.
  let changes = 0;

  /** @param {Report} report */
  function show({ nodes, unreached, brakes, callers }) {
    const focused = document.activeElement;
    const was = focused instanceof HTMLButtonElement && root.contains(focused) && [focused.name, focused.value];
    shown = callers;
    patch(list, table(callers));
    patch(notices, ...brakes.map((brake) => brakeNotice(brake, nodes)),
      unreached.length > 0 && notice('warning', h('strong', {}, `Not reached: ${listOf(unreached)}. `),
        'The figures and brakes lack nodes that are down or cut off.'));
    // The rows change places, and the focus stays with its caller.
    if (was && was[0]) {
      const same = [...root.querySelectorAll('button')].find(({ name, value }) => name === was[0] && value === was[1]);
      (same ?? list).focus({ preventScroll: true });
    }
  }

  /** @param {Report} report */
  function showChange(report) {
    changes++;
    show(report);
  }

  /** @param {MouseEvent} event */
  function onclick({ target }) {
    if (!(target instanceof HTMLButtonElement)) return;
    const row = shown.find(({ caller }) => caller === target.value);
    if (target.name === 'Brake' && row) openBrake(row, viewer, shown, showChange);
    if (target.name === 'Release') openRelease(target.value, showChange);
  }

  async function refresh() {
    try {
      const before = changes;
      const response = await send(REQUEST, { signal });
      viewer.node = response.headers.get('Consens-Node') ?? '';
      if (changes === before) show(/** @type {Report} */ (json(response)));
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
    h('section', { class: 'card callers', 'aria-label': 'Callers', onclick },
      h('div', { class: 'card-head' }, h('h2', {}, 'Callers')),
      notices, list,
      h('div', { class: 'card-body stack' },
        h('p', { class: 'hint' },
          'The heaviest caller comes first. Rates are means over 5 to 10 s, and work is an estimated share of one ',
          'core. A brake limits a caller’s requests for a while.'),
        curlBox(REQUEST))));
  poll();
  return () => clearTimeout(timer);
}
