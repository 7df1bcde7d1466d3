// The callers view: the figures of `consens top` for the whole cluster, and the brakes.

import { explain, json, send } from './api.js';
import { visible } from './bytes.js';
import { listOf, openBrake, openRelease } from './callers_brake.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, notice, patch } from './dom.js';
import { formatBytes, formatCount, formatDuration, plural } from './format.js';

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
// While rows keep their places, those of former callers pile up.
const KEPT_MAX = 200;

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

/**
 * The present entries in the places of the shown ones, and the new ones last.
 * @template {{caller: string}} T
 * @param {T[]} shown
 * @param {T[]} present
 * @param {(entry: T) => T} asGone fills the place of an entry that no longer exists
 */
function keepPlaces(shown, present, asGone) {
  const byName = new Map(present.map((entry) => [entry.caller, entry]));
  const kept = shown.map((entry) => byName.get(entry.caller) ?? asGone(entry));
  for (const { caller } of shown) byName.delete(caller);
  return [...kept, ...byName.values()].slice(0, KEPT_MAX);
}

/**
 * @param {Caller} row
 * @returns {Caller}
 */
function asIdle(row) {
  const zeros = Object.fromEntries(COLUMNS.map(([name]) => [name, 0]));
  return { ...row, ...zeros, costliest: { operation: '', key: '' } };
}

/** @param {Caller[]} callers */
function table(callers) {
  if (callers.length === 0) return emptyState('clock', 'No callers in the last few seconds');
  const head = h('tr', {}, h('th', {}, 'Caller'),
    ...COLUMNS.map(([, title]) => h('th', { class: 'number' }, title)), h('th', {}, 'Costliest request'));
  const rows = callers.map((row) => h('tr', {},
    h('th', { scope: 'row' }, h('div', { class: 'with-button' },
      h('div', {},
        h('div', { class: 'mono', title: visible(row.caller) }, visible(row.caller)),
        h('div', { class: 'hint' }, `on ${listOf(row.nodes)}`)),
      row.caller !== OTHERS && button('Brake', row.caller))),
    ...COLUMNS.map(([name, title, format]) =>
      h('td', { class: row[name] ? 'number' : 'number muted', 'data-title': title }, format(row[name]))),
    h('td', { 'data-title': 'Costliest request', title: visible(row.costliest.key) },
      row.costliest.operation || '–', ' ', h('span', { class: 'mono' }, visible(row.costliest.key)))));
  return h('table', { class: 'table ranking' }, h('thead', {}, head), h('tbody', {}, ...rows));
}

/**
 * @param {Brake} brake
 * @param {string[]} reached
 */
function brakeNotice({ caller, rate, seconds, matches, refused, nodes }, reached) {
  if (nodes.length === 0) {
    return notice('ok', h('div', { class: 'with-button' }, `The brake on ${visible(caller)} has ended.`));
  }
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
  /** @type {Report} */
  let latest = { nodes: [], unreached: [], brakes: [], callers: [] };
  let shown = latest;
  let updated = '';
  const state = h('span', { class: 'hint spacer' });
  const sort = h('button', { type: 'button', class: 'button small', hidden: true }, 'Sort');
  sort.addEventListener('click', () => draw(latest));
  // Counts the changes of brakes, so that a slow poll from before one does not hide it.
  let changes = 0;

  /** @param {Report} report */
  function draw(report) {
    const { nodes, unreached, brakes, callers } = shown = report;
    const focused = document.activeElement;
    const was = focused instanceof HTMLButtonElement && root.contains(focused) && [focused.name, focused.value];
    patch(list, table(callers));
    patch(notices, ...brakes.map((brake) => brakeNotice(brake, nodes)),
      unreached.length > 0 && notice('warning', h('strong', {}, `Not reached: ${listOf(unreached)}. `),
        'The figures and brakes lack nodes that are down or cut off.'));
    patch(state, latest.brakes.length > 0 && `${plural(latest.brakes.length, 'brake')}, listed below`);
    sort.hidden = latest.callers.every(({ caller }, i) => caller === callers[i]?.caller);
    if (focused === sort && sort.hidden) list.focus({ preventScroll: true });
    // The rows change places, and the focus stays with its caller.
    if (was && was[0]) {
      const same = [...root.querySelectorAll('button')].find(({ name, value }) => name === was[0] && value === was[1]);
      (same ?? list).focus({ preventScroll: true });
    }
  }

  /**
   * Nothing changes places under the pointer. A finger gives no notice, so a touch screen sorts only on demand.
   * @param {Report} report
   */
  function show(report) {
    latest = report;
    updated = new Date().toLocaleTimeString();
    list.classList.remove('stale');
    const isOverBrakes = notices.matches(':hover');
    const isHeld = isOverBrakes || list.matches(':hover') || matchMedia('(pointer: coarse)').matches;
    const callers = keepPlaces(shown.callers, report.callers, asIdle);
    // A further row would push the brakes down.
    if (isOverBrakes) callers.length = shown.callers.length;
    const brakes = keepPlaces(shown.brakes, report.brakes, (brake) => ({ ...brake, nodes: [] }));
    draw(isHeld ? { ...report, callers, brakes } : report);
  }

  /** @param {Report} report */
  function showChange(report) {
    changes++;
    show(report);
  }

  /** @param {MouseEvent} event */
  function onclick({ target }) {
    if (!(target instanceof HTMLButtonElement)) return;
    const row = shown.callers.find(({ caller }) => caller === target.value);
    if (target.name === 'Brake' && row) openBrake(row, viewer, latest.callers, showChange);
    if (target.name === 'Release') openRelease(target.value, showChange);
  }

  async function refresh() {
    try {
      const before = changes;
      const response = await send(REQUEST, { signal });
      viewer.node = response.headers.get('Consens-Node') ?? '';
      if (changes === before) show(/** @type {Report} */ (json(response)));
    } catch (error) {
      if (notices.contains(document.activeElement)) list.focus({ preventScroll: true });
      patch(notices, notice('error', h('strong', {}, 'The callers could not be listed. '), explain(error)));
      patch(state, updated && `These figures are from ${updated}.`);
      list.classList.add('stale');
      if (!list.querySelector('table')) fill(list);
    }
  }

  async function poll() {
    if (!document.hidden) await refresh();
    if (!signal.aborted) timer = window.setTimeout(poll, REFRESH_MS);
  }

  fill(root,
    h('section', { class: 'card callers', 'aria-label': 'Callers', onclick },
      h('div', { class: 'card-head' }, h('h2', {}, 'Callers'), state, sort),
      list, notices,
      h('div', { class: 'card-body stack' },
        h('p', { class: 'hint' },
          'The heaviest caller comes first, but no row moves under the pointer. Rates are means over 5 to 10 s, and ',
          'work is an estimated share of one core. A brake limits a caller’s requests for a while.'),
        curlBox(REQUEST))));
  poll();
  return () => clearTimeout(timer);
}
