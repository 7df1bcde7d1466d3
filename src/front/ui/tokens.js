// The tokens view: all tokens of a secure cluster for an administrator, and a token's children for their parent.

import { explain, json, send } from './api.js';
import { visible } from './bytes.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, icon, notice, patch, update } from './dom.js';
import { formatBytes, formatTime } from './format.js';
import { expiresSoon, formatSpan, timeOfNode } from './session.js';
import { LIST, openChange, openConfirm, openCreate, openRevoke, rightsOf } from './tokens_forms.js';

/** @typedef {import('./tokens_forms.js').Token} Token */

const REFRESH_MS = 5000;
const HOUR_MS = 3_600_000;
const COLUMNS = ['Name', 'Rights', 'Expires', 'Last used', 'Stored'];
const DIALOGS = { Confirm: openConfirm, Change: openChange, Revoke: openRevoke };

/**
 * @param {string} time
 * @param {string} text
 * @param {string} [tone]
 */
function timeElement(time, text, tone) {
  return h('time', { datetime: time, title: formatTime(time), class: tone && `badge ${tone}` }, text);
}

/**
 * @param {Token} token
 * @param {number} now
 */
function origin({ created, created_by: creator }, now) {
  return created && h('div', { class: 'hint' },
    'Created ', timeElement(created, `${formatSpan(now - Date.parse(created))} ago`),
    creator && ` by ${visible(creator)}`);
}

/**
 * @param {Token} token
 * @param {number} now
 */
function expiry(token, now) {
  if (!token.expires) return h('span', { class: 'muted' }, 'Never');
  const left = Date.parse(token.expires) - now;
  if (left <= 0) return timeElement(token.expires, 'Expired', 'error');
  return timeElement(token.expires, `in ${formatSpan(left)}`, expiresSoon(token, now) ? 'warning' : undefined);
}

/**
 * The cluster records a use only about once an hour.
 * @param {Token} token
 * @param {number} now
 */
function lastUse({ last_used: used }, now) {
  if (!used) return h('span', { class: 'muted' }, 'None known');
  const age = now - Date.parse(used);
  return timeElement(used, age < HOUR_MS ? 'Within the hour' : `${formatSpan(age)} ago`);
}

/** @param {Token} token */
function share({ parent, used_bytes: used, quota_bytes: quota }) {
  if (used === undefined) return h('span', { class: 'muted' }, parent ? `Counts for ${visible(parent)}` : 'Unknown');
  if (!quota) return formatBytes(used);
  return h('span', { class: used > 0.8 * quota && 'badge warning' }, `${formatBytes(used)} of ${formatBytes(quota)}`);
}

/**
 * A parent precedes its children.
 * @param {Token} a
 * @param {Token} b
 */
function byFamily(a, b) {
  return a.name.replace('/', ' ') < b.name.replace('/', ' ') ? -1 : 1;
}

/**
 * @param {HTMLElement} root
 * @param {import('./session.js').Context} context
 */
export function mount(root, { rights, signal }) {
  const failure = h('div', { role: 'alert' });
  const empty = h('div', {}, emptyState('clock', 'Loading…'));
  const body = h('tbody', { onclick: openChosen });
  const table = h('table', { class: 'table live', hidden: true },
    h('thead', {}, h('tr', {}, ...COLUMNS.map((title) => h('th', {}, title)), h('td', {}))), body);
  /** @type {Token[]} */
  let tokens = [];
  let loading = new AbortController();

  // Any dialog may have changed the list, whatever its outcome.
  document.addEventListener('close', refresh, { capture: true, signal });

  /** @param {MouseEvent} event */
  function openChosen({ target }) {
    if (!(target instanceof HTMLButtonElement)) return;
    const token = tokens.find(({ name }) => name === target.closest('tr')?.dataset.name);
    const open = DIALOGS[/** @type {keyof typeof DIALOGS} */ (target.textContent)];
    if (token) open(token, { rights, tokens });
  }

  /**
   * The token in use cannot be revoked, so that an administrator is always left.
   * @param {Token} token
   * @param {number} now
   */
  function cells(token, now) {
    const action = (/** @type {keyof typeof DIALOGS} */ verb, tone = '') =>
      h('button', { type: 'button', class: `button small ${tone}`, 'aria-label': `${verb} ${token.name}` }, verb);
    const facts = [expiry(token, now), lastUse(token, now), share(token)];
    return [
      h('th', { scope: 'row', class: token.parent && rights.admin && 'child' },
        h('span', { class: 'mono' }, visible(token.name)), origin(token, now)),
      h('td', {}, rightsOf(token)),
      ...facts.map((fact, i) => h('td', { 'data-title': COLUMNS[i + 2] }, fact)),
      h('td', {},
        h('div', { class: 'row' },
          action('Change'),
          token.name === rights.name ? h('span', { class: 'hint' }, 'In use here') : action('Revoke', 'danger')),
        token.suspended && action('Confirm')),
    ];
  }

  /**
   * A token keeps its row, so a button keeps its meaning and the focus.
   * @param {number} now
   */
  function draw(now) {
    const focused = document.activeElement;
    const names = new Set(tokens.map(({ name }) => name));
    for (const row of [...body.rows]) if (!names.has(row.dataset.name ?? '')) row.remove();
    let next = body.firstElementChild;
    for (const token of tokens) {
      const isNew = next?.getAttribute('data-name') !== token.name;
      const row = next && !isNew ? next : body.insertBefore(h('tr', { 'data-name': token.name }), next);
      patch(row, ...cells(token, now));
      next = row.nextElementSibling;
    }
    table.hidden = tokens.length === 0;
    update(empty, table.hidden && emptyState('key', rights.admin ? 'No tokens yet' : 'No child tokens yet'));
    if (!focused?.isConnected) create.focus();
  }

  async function refresh() {
    loading.abort();
    loading = new AbortController();
    const either = AbortSignal.any([signal, loading.signal]);
    try {
      const reply = await send(LIST, { signal: either });
      tokens = /** @type {{tokens: Token[]}} */ (json(reply)).tokens.sort(byFamily);
      draw(timeOfNode(reply));
      fill(failure);
    } catch (error) {
      if (either.aborted) return;
      update(failure, notice('error', h('strong', {}, 'The tokens could not be listed. '), explain(error),
        !table.hidden && ' The list below may be outdated.'));
      fill(empty);
    }
    const timer = setInterval(() => document.hidden || refresh(), REFRESH_MS);
    either.addEventListener('abort', () => clearInterval(timer));
  }

  const create = h('button', { type: 'button', class: 'button primary', onclick: () => openCreate(rights) },
    icon('plus'), 'New token');
  const title = rights.admin ? 'Tokens' : `Children of ${visible(rights.name ?? '')}`;
  fill(root,
    h('section', { class: 'card tokens', 'aria-label': 'Tokens' },
      h('div', { class: 'card-head' }, h('h2', { class: 'spacer' }, title), create),
      failure, empty, table,
      h('div', { class: 'card-body stack' },
        h('p', { class: 'hint' }, rights.admin
          ? 'To revoke the token in use here, log in with another admin token. The root token is not listed.'
          : 'A child has only rights that your token has, and ends with it at the latest.'),
        curlBox(LIST))));
  refresh();
  return () => loading.abort();
}
