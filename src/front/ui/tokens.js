// The tokens view: lists, creates and revokes the tokens of a secure cluster.

import { ActionDialog } from './action.js';
import { ApiError, explain, json, send } from './api.js';
import { display, fromJson, toJson, visible } from './bytes.js';
import { copyBox, curlBox } from './curl.js';
import { emptyState, fill, h, icon, notice, openDialog, update } from './dom.js';
import { parseKey } from './keys_names.js';

/** @typedef {import('./bytes.js').JsonBytes} JsonBytes */
/**
 * @typedef {{name: string, read: JsonBytes[], write: JsonBytes[], monitor: boolean, admin: boolean,
 *   https_only: boolean}} Token
 */

const LIST = { path: '/-/tokens' };
const REFRESH_MS = 5000;
const NAME = /^[A-Za-z0-9][\w.@-]{0,63}$/;
// An empty line cannot stand for all keys, or a stray one would grant them.
const ALL_KEYS = '""';

/** @param {string} name */
function pathOf(name) {
  return `/-/tokens/${encodeURIComponent(name)}`;
}

/** @param {string} text one prefix a line */
function parsePrefixes(text) {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const prefixes = lines.map((line) => (line.trim() === ALL_KEYS ? '' : toJson(parseKey(line.trim()))));
  return prefixes.length > 0 ? prefixes : undefined;
}

/**
 * @param {string} name
 * @param {string} token
 */
function showOnce(name, token) {
  const done = h('button', { type: 'button', class: 'button primary', onclick: () => dialog.close() }, 'Done');
  const dialog = openDialog(`Token ${name}`,
    notice('warning', h('strong', {}, 'Copy it now. '), 'The cluster stores only a hash, and cannot show it again.'),
    copyBox(token, 'The new token'),
    h('div', { class: 'actions' }, done));
  dialog.addEventListener('cancel', (event) => event.preventDefault());
}

/** @param {string} label */
function checkbox(label) {
  const input = h('input', { type: 'checkbox' });
  return { input, element: h('label', { class: 'choice' }, input, label) };
}

function openCreate() {
  const name = h('input', { class: 'input mono', required: true, autocomplete: 'off', spellcheck: 'false' });
  const [read, write] = [0, 1].map(() => h('textarea', { class: 'input mono', rows: 2, spellcheck: 'false' }));
  const [monitor, admin, httpsOnly] = ['Monitor', 'Admin', 'HTTPS only'].map(checkbox);
  const partial = checkbox('Allow partial prefixes: web also covers webshop');
  /** @type {Set<string>} the names of attempts with an unknown outcome */
  const unsettled = new Set();
  const action = new ActionDialog({
    title: 'New token',
    verb: 'Create',
    content: [
      h('label', { class: 'field' }, 'Name', name),
      h('div', { class: 'field' },
        h('div', { class: 'field-pair' },
          h('label', { class: 'field' }, 'Read', read), h('label', { class: 'field' }, 'Read and write', write)),
        h('p', { class: 'hint' }, 'One key prefix a line, such as web/. ',
          h('code', {}, ALL_KEYS), ' covers all keys.'),
        partial.element),
      h('div', { class: 'field' },
        h('div', { class: 'row' }, monitor.element, admin.element, httpsOnly.element),
        h('p', { class: 'hint' }, 'Monitor reads the status and the metrics. Admin may do everything. ',
          'The command line cannot use an HTTPS-only token.')),
    ],
    request: () => {
      if (!NAME.test(name.value.trim())) {
        throw new Error('A name has up to 64 letters, digits and ._@-, and begins with a letter or digit.');
      }
      const grants = { read: parsePrefixes(read.value), write: parsePrefixes(write.value) };
      const isAll = Object.values(grants).flat().includes('');
      const query = [isAll && 'all', partial.input.checked && 'partial'].filter(Boolean).join('&');
      const body = JSON.stringify({
        ...grants,
        monitor: monitor.input.checked || undefined,
        admin: admin.input.checked || undefined,
        https_only: httpsOnly.input.checked || undefined,
      });
      return { method: 'PUT', path: pathOf(name.value.trim()) + (query && `?${query}`), body };
    },
    run: async (request) => {
      try {
        const created = /** @type {{name: string, token: string}} */ (json(await send(request)));
        const open = () => showOnce(created.name, created.token);
        return { message: `${created.name} was created.`, next: { label: 'Show the token', open } };
      } catch (error) {
        if (!(error instanceof ApiError && error.applied === 'no')) unsettled.add(name.value.trim());
        throw error;
      }
    },
    onRefused: ({ status }) => {
      if (status === 412 && unsettled.has(name.value.trim())) {
        action.say('error', 'The token exists.',
          'The earlier attempt may have created it, but its secret is lost. Revoke it, and create it again.');
      }
      return null;
    },
    doubt: 'The token may exist, but nobody has its secret. If it appears in the list, revoke it and create it again.',
  });
  return action.dialog;
}

/** @param {Token} token */
function openRevoke({ name }) {
  return new ActionDialog({
    title: `Revoke ${visible(name)}`,
    verb: 'Revoke',
    isDangerous: true,
    content: [
      h('p', { class: 'muted' },
        'Programs that use this token lose their access at once, and their watches end. This cannot be undone.'),
    ],
    request: () => ({ method: 'DELETE', path: pathOf(name) }),
    run: async (request) => {
      try {
        await send(request);
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 404)) throw error;
        return `${visible(name)} was revoked already.`;
      }
      return `${visible(name)} was revoked.`;
    },
    doubt: 'The token may have been revoked. It is safe to try again.',
  }).dialog;
}

/** @param {Token} token */
function rightsOf({ read, write, monitor, admin, https_only: httpsOnly }) {
  const grant = (/** @type {string} */ verb, /** @type {JsonBytes} */ prefix) =>
    h('span', { class: 'badge' }, `${verb} `, prefix === '' ? 'all keys' : h('code', {}, display(fromJson(prefix))));
  const rights = [
    admin && h('span', { class: 'badge warning' }, 'Admin'),
    monitor && h('span', { class: 'badge info' }, 'Monitor'),
    ...read.map((prefix) => grant('Read', prefix)),
    ...write.map((prefix) => grant('Write', prefix)),
  ];
  return h('div', { class: 'row' }, ...rights, !rights.some(Boolean) && h('span', { class: 'hint' }, 'None'),
    httpsOnly && h('span', { class: 'hint' }, 'HTTPS only'));
}

/**
 * @param {HTMLElement} root
 * @param {import('./session.js').Context} context
 */
export function mount(root, { rights, signal }) {
  const failure = h('div', { role: 'alert' });
  const list = h('div', { class: 'live' }, emptyState('clock', 'Loading…'));
  let loading = new AbortController();

  /** @param {HTMLDialogElement} dialog may change the list, whatever its outcome */
  function refreshAfter(dialog) {
    dialog.addEventListener('close', refresh);
  }

  /** The token in use stays, so that an administrator is always left. @param {Token} token */
  function row(token) {
    const revoke = h('button', {
      type: 'button', class: 'button small danger', 'aria-label': `Revoke ${token.name}`,
      onclick: () => refreshAfter(openRevoke(token)),
    }, 'Revoke');
    return h('tr', {},
      h('th', { scope: 'row', class: 'mono' }, visible(token.name)),
      h('td', {}, rightsOf(token)),
      h('td', {}, token.name === rights.name ? h('span', { class: 'hint' }, 'In use here') : revoke));
  }

  /** @param {Token[]} tokens */
  function table(tokens) {
    if (tokens.length === 0) return emptyState('key', 'No tokens yet');
    const head = h('tr', {}, h('th', {}, 'Name'), h('th', {}, 'Rights'), h('td', {}));
    return h('table', { class: 'table' }, h('thead', {}, head), h('tbody', {}, ...tokens.map(row)));
  }

  async function refresh() {
    loading.abort();
    loading = new AbortController();
    const either = AbortSignal.any([signal, loading.signal]);
    try {
      const { tokens } = /** @type {{tokens: Token[]}} */ (json(await send(LIST, { signal: either })));
      update(list, table(tokens));
      fill(failure);
    } catch (error) {
      if (either.aborted) return;
      update(failure, notice('error', h('strong', {}, 'The tokens could not be listed. '), explain(error)));
      if (!list.querySelector('table')) fill(list);
    }
    const timer = setInterval(() => document.hidden || refresh(), REFRESH_MS);
    either.addEventListener('abort', () => clearInterval(timer));
  }

  const create = h('button', { type: 'button', class: 'button primary', onclick: () => refreshAfter(openCreate()) },
    icon('plus'), 'New token');
  fill(root,
    h('section', { class: 'card tokens', 'aria-label': 'Tokens' },
      h('div', { class: 'card-head' }, h('h2', { class: 'spacer' }, 'Tokens'), create),
      failure, list,
      h('div', { class: 'card-body stack' },
        h('p', { class: 'hint' },
          'To revoke the token in use here, log in with another admin token. Rights never change: create a new token, ',
          'and revoke the old one. The root token is not listed.'),
        curlBox(LIST))));
  refresh();
  return () => loading.abort();
}
