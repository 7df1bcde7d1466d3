// The dialogs that create, change, confirm and revoke a token. The node checks the prefixes and a child's rights.

import { ActionDialog, choice } from './action.js';
import { ApiError, json, send } from './api.js';
import { display, fromJson, toJson, visible } from './bytes.js';
import { copyBox } from './curl.js';
import { h, notice, openDialog, textField } from './dom.js';
import { formatBytes, formatTime, parseDuration, plural } from './format.js';
import { parseKey } from './keys_names.js';

/** @typedef {import('./bytes.js').JsonBytes} JsonBytes */
/** @typedef {import('./session.js').Rights} Rights */
/** @typedef {{read?: JsonBytes[], write?: JsonBytes[], monitor?: boolean, admin?: boolean}} Grants */
/** @typedef {Grants & {delegate?: boolean, https_only?: boolean, ttl_ms?: number, quota_bytes?: number}} Terms */
/**
 * @typedef {Required<Grants> & Terms & {name: string, parent?: string, fingerprint?: number, suspended?: boolean,
 *   limited_by_parent?: boolean, used_bytes?: number, expires?: string, created?: string, created_by?: string,
 *   last_used?: string}} Token
 */
/** @typedef {{rights: Rights, tokens: Token[]}} Listed the user's rights, and all tokens in the list */

export const LIST = { path: '/-/tokens' };
const NAME = /^(?=.{1,64}$)[A-Za-z0-9][\w.@-]*(\/[A-Za-z0-9][\w.@-]*)?$/;
// An empty line cannot stand for all keys, or a stray one would grant them.
const ALL_KEYS = '""';
const SIZE_UNITS = ['', 'K', 'M', 'G', 'T'];
const NAMES_SHOWN = 10;

/** @param {string} name matches NAME, and so needs no escapes */
function pathOf(name) {
  return `/-/tokens/${name}`;
}

/** @param {string} name */
async function findToken(name) {
  return (await listTokens()).find((token) => token.name === name);
}

async function listTokens() {
  return /** @type {{tokens: Token[]}} */ (json(await send(LIST))).tokens;
}

/** @param {string} text one prefix a line */
function parsePrefixes(text) {
  const lines = text.split('\n').map((line) => line.trim()).filter(Boolean);
  return lines.map((line) => (line === ALL_KEYS ? '' : toJson(parseKey(line))));
}

/** @param {JsonBytes} prefix */
function prefixText(prefix) {
  if (prefix === ALL_KEYS) return '\\x{22}\\x{22}';
  return prefix === '' ? ALL_KEYS : display(fromJson(prefix));
}

/**
 * @param {string} typed
 * @returns {number | undefined} 0 for "never"
 */
function parseTtl(typed) {
  if (typed.trim() === '') return undefined;
  if (typed.trim() === 'never') return 0;
  const ms = parseDuration(typed);
  if (ms === 0) throw new Error('The TTL must be a duration above zero, such as 90d or 12h, or never.');
  return ms;
}

/**
 * @param {string} typed as for `consens token set --quota`
 * @returns {number} 0 for none
 */
function parseQuota(typed) {
  const [, number, unit = ''] = /^(\d+(?:\.\d+)?) *(?:([KMGT])i?)?B?$/i.exec(typed.trim() || '0') ?? [];
  const bytes = Math.ceil(Number(number) * 1024 ** SIZE_UNITS.indexOf(unit.toUpperCase()));
  if (!Number.isSafeInteger(bytes)) throw new Error('The quota must be a size, such as 500M or 2G, or empty.');
  return bytes;
}

/** @param {number} bytes */
function quotaText(bytes) {
  const power = SIZE_UNITS.findLastIndex((_, each) => bytes % 1024 ** each === 0);
  return bytes === 0 ? '' : `${bytes / 1024 ** power}${SIZE_UNITS[power]}`;
}

/** @param {Token} token */
export function rightsOf(token) {
  const badge = (/** @type {string} */ tone, /** @type {string} */ text) => h('span', { class: `badge ${tone}` }, text);
  const grant = (/** @type {string} */ verb, /** @type {JsonBytes} */ prefix) =>
    h('span', { class: 'badge' }, `${verb} `, prefix === '' ? 'all keys' : h('code', {}, display(fromJson(prefix))));
  const rights = [
    token.admin && badge('warning', 'Admin'),
    token.monitor && badge('info', 'Monitor'),
    token.delegate && badge('info', 'Delegate'),
    ...token.read.map((prefix) => grant('Read', prefix)),
    ...token.write.map((prefix) => grant('Write', prefix)),
  ];
  return h('div', { class: 'row token-rights' },
    token.suspended && badge('error', 'Suspended by a restore'),
    ...rights, !rights.some(Boolean) && h('span', { class: 'hint' }, 'None'),
    token.limited_by_parent && badge('warning', 'Limited by its parent'),
    token.https_only && h('span', { class: 'hint' }, 'HTTPS only'));
}

/**
 * @param {string} label
 * @param {boolean} [checked]
 */
function checkbox(label, checked = false) {
  const input = h('input', { type: 'checkbox', checked });
  return { input, element: h('label', { class: 'choice' }, input, label) };
}

/**
 * The fields that a new and an existing token share.
 * @param {Terms} initial
 * @param {{isChild: boolean, ttlHint: string}} options
 * @param {HTMLElement} [further] another checkbox
 */
function termFields(initial, { isChild, ttlHint }, further) {
  const [read, write] = [0, 1].map(() => h('textarea', { class: 'input mono prefixes', spellcheck: 'false' }));
  read.value = (initial.read ?? []).map(prefixText).join('\n');
  write.value = (initial.write ?? []).map(prefixText).join('\n');
  for (const area of [read, write]) {
    const fit = () => (area.rows = Math.max(2, area.value.split('\n').length));
    area.addEventListener('input', fit);
    fit();
  }
  const hasPartial = `${read.value}\n${write.value}`.split('\n').some((line) => !/(^|^""|[/:])$/.test(line));
  const partial = checkbox('Allow partial prefixes: web also covers webshop', hasPartial);
  const monitor = checkbox('Monitor', initial.monitor);
  const admin = checkbox('Admin', initial.admin);
  const delegate = checkbox('Delegate', initial.delegate);
  const ttl = textField('TTL', ttlHint);
  const quota = textField('Quota', 'Such as 1G, for it and its children.');
  quota.input.value = quotaText(initial.quota_bytes ?? 0);
  const content = [
    h('div', { class: 'field' },
      h('div', { class: 'field-pair' },
        h('label', { class: 'field' }, 'Read', read), h('label', { class: 'field' }, 'Read and write', write)),
      h('p', { class: 'hint' }, 'One key prefix a line, such as web/. ', h('code', {}, ALL_KEYS), ' covers all keys.'),
      partial.element),
    h('div', { class: 'field' },
      h('div', { class: 'row' }, monitor.element, !isChild && delegate.element, !isChild && admin.element, further),
      h('p', { class: 'hint' }, 'Monitor reads the status and the metrics.',
        !isChild && ' Delegate makes child tokens. Admin may do everything.')),
    h('div', { class: 'field-pair' }, ttl.element, !isChild && quota.element),
  ];

  function terms() {
    return {
      grants: {
        read: parsePrefixes(read.value), write: parsePrefixes(write.value),
        monitor: monitor.input.checked, admin: admin.input.checked,
      },
      delegate: delegate.input.checked,
      ttl: parseTtl(ttl.input.value),
      quota: parseQuota(quota.input.value),
    };
  }

  /** @param {Terms} sent */
  function query({ read: readable = [], write: writable = [] }) {
    const prefixes = [...readable, ...writable];
    // The node's option guards against an unset variable, which a form does not have.
    const isAll = prefixes.some((prefix) => typeof prefix === 'string' && /^[/:]*$/.test(prefix));
    const options = [isAll && 'all', prefixes.length > 0 && partial.input.checked && 'partial'].filter(Boolean);
    return options.length > 0 ? `?${options.join('&')}` : '';
  }

  /** @type {import('./action.js').Action['check']} */
  const check = ({ consents }) => {
    const list = `${read.value}\n${write.value}`.split('\n').find((line) => /[/:][,;\s]+\S/.test(line));
    return list === undefined || consents.has('list') ? null : {
      headline: `Is "${list.trim()}" one prefix?`, text: 'Otherwise put each on a line of its own.',
      answer: 'It is one prefix', consent: 'list',
    };
  };

  return { content, terms, query, check };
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

/** @param {Rights} rights */
export function openCreate({ admin: isAdmin, name: user }) {
  const name = textField('Name',
    isAdmin ? 'PARENT/NAME makes a child of a token that may delegate.' : `It becomes ${user}/NAME.`);
  const httpsOnly = checkbox('HTTPS only');
  const ttlHint = `Such as 90d, or never. Empty: ${isAdmin ? 'never, or 24h for a child' : '24h'}.`;
  const fields = termFields({}, { isChild: !isAdmin, ttlHint }, httpsOnly.element);
  /** @type {Set<string>} the names of attempts with an unknown outcome */
  const unsettled = new Set();

  function fullName() {
    const typed = name.input.value.trim();
    return isAdmin || typed.startsWith(`${user}/`) ? typed : `${user}/${typed}`;
  }

  const action = new ActionDialog({
    title: 'New token',
    verb: 'Create',
    content: [name.element, ...fields.content],
    check: fields.check,
    request: () => {
      if (!NAME.test(fullName())) {
        throw new Error('A name has up to 64 letters, digits and ._@-, and begins with a letter or digit.');
      }
      const { grants, delegate, ttl, quota } = fields.terms();
      const given = { ...grants, delegate, https_only: httpsOnly.input.checked, quota_bytes: quota };
      // A cluster below level 7 refuses its newer fields, whatever their values.
      const chosen = Object.entries(given).filter(([, value]) => (Array.isArray(value) ? value.length : value));
      const body = JSON.stringify({ ...Object.fromEntries(chosen), ttl_ms: ttl });
      return { method: 'PUT', path: pathOf(fullName()) + fields.query(grants), body };
    },
    run: async (request) => {
      try {
        const created = /** @type {{name: string, token: string}} */ (json(await send(request)));
        const open = () => showOnce(created.name, created.token);
        return { message: `${created.name} was created.`, next: { label: 'Show the token', open } };
      } catch (error) {
        if (!(error instanceof ApiError && error.applied === 'no')) unsettled.add(fullName());
        throw error;
      }
    },
    onRefused: ({ status }) => {
      if (status === 412 && unsettled.has(fullName())) {
        action.say('error', 'The token exists.',
          'The earlier attempt may have created it, but its secret is lost. Revoke it, and create it again.');
      }
      return null;
    },
    doubt: 'The token may exist, but nobody has its secret. If it appears in the list, revoke it and create it again.',
  });
}

/** @param {Token} token */
function describe(token) {
  const rights = [...rightsOf(token).children].map(({ textContent }) => textContent).join(', ');
  const expiry = token.expires ? `It expires on ${formatTime(token.expires)}` : 'It never expires';
  const quota = token.quota_bytes ? `, and its quota is ${formatBytes(token.quota_bytes)}` : '';
  return `Its rights are now: ${rights}. ${expiry}${quota}.`;
}

/**
 * Sends only the terms that the user has changed, and only to the token as the dialog has shown it.
 * @param {Token} token
 * @param {Listed} listed
 */
export function openChange(token, listed) {
  const { name, parent, expires } = token;
  const expiry = expires ? `expires on ${formatTime(expires)}` : 'never expires';
  const ttlHint = `From now, or never. If empty, it ${expiry}.`;
  const fields = termFields(token, { isChild: parent !== undefined, ttlHint });
  const before = fields.terms();
  const hasChildren = listed.tokens.some((each) => each.parent === name);

  const action = new ActionDialog({
    title: `Change ${visible(name)}`,
    verb: 'Save',
    content: [
      h('p', { class: 'muted' }, 'The token keeps its secret. A right that you remove ends at once',
        hasChildren ? ', also for its children.' : '.'),
      ...fields.content,
    ],
    check: fields.check,
    request: () => {
      const { grants, delegate, ttl, quota } = fields.terms();
      if (name === listed.rights.name && !grants.admin) {
        throw new Error('This token is in use here. Log in with another admin token to take Admin from it.');
      }
      const change = {
        ...(JSON.stringify(grants) === JSON.stringify(before.grants) ? {} : grants),
        delegate: delegate === before.delegate ? undefined : delegate,
        ttl_ms: ttl,
        quota_bytes: quota === before.quota ? undefined : quota,
      };
      if (JSON.stringify(change) === '{}') throw new Error('No field differs from the token.');
      const body = JSON.stringify({ ...change, if_fingerprint: token.fingerprint });
      return { method: 'PATCH', path: pathOf(name) + fields.query(change), body };
    },
    run: async (request) => {
      await send(request);
      return `${visible(name)} was changed.`;
    },
    onRefused: async ({ status }) => {
      const current = status === 412 && await findToken(name);
      if (!current) return null;
      const restart = () => {
        action.dialog.close();
        openChange(current, listed);
      };
      action.say('error', 'Nothing was changed.', '');
      action.offer('The token has changed since this dialog opened.', describe(current),
        choice('Start again from that', restart));
      return null;
    },
    doubt: 'It is safe to try again.',
  });
}

/**
 * @param {Token} shown
 * @param {Token[]} tokens as they are now
 * @param {Set<string>} consents
 * @param {string} verb
 * @returns {import('./action.js').Question | null}
 */
function askIfChanged(shown, tokens, consents, verb) {
  const current = tokens.find(({ name }) => name === shown.name);
  const consent = `token ${current?.fingerprint}`;
  if (!current || current.fingerprint === shown.fingerprint || consents.has(consent)) return null;
  const headline = 'The token was changed or replaced since this dialog opened.';
  return { headline, text: describe(current), answer: `${verb} it anyway`, consent };
}

/** @param {Token} token */
export function openConfirm(token) {
  new ActionDialog({
    title: `Confirm ${visible(token.name)}`,
    verb: 'Confirm',
    isDangerous: true,
    content: [
      h('p', { class: 'muted' }, 'The backup lacks the revocations and changes that followed it. ',
        'Confirm this token only if it should work again with these rights.'),
      rightsOf({ ...token, suspended: false }),
    ],
    request: () => ({ method: 'POST', path: `${pathOf(token.name)}/confirm` }),
    check: async ({ consents }) => askIfChanged(token, await listTokens(), consents, 'Confirm'),
    run: async (request) => {
      await send(request);
      return `${visible(token.name)} was confirmed.`;
    },
    doubt: 'It is safe to try again.',
  });
}

/** @param {string[]} names */
function someNames(names) {
  const more = names.length - NAMES_SHOWN;
  return names.slice(0, NAMES_SHOWN).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/**
 * @param {Token} token
 * @param {Listed} listed
 */
export function openRevoke(token, { tokens }) {
  const { name } = token;
  const childrenIn = (/** @type {Token[]} */ all) =>
    all.filter(({ parent }) => parent === name).map((each) => each.name);
  const shown = childrenIn(tokens);
  new ActionDialog({
    title: `Revoke ${visible(name)}`,
    verb: 'Revoke',
    isDangerous: true,
    content: [
      h('p', { class: 'muted' }, 'Programs that use this token lose their access at once, and their watches end. ',
        'Its keys, locks and leases stay. This cannot be undone.'),
      shown.length > 0 && notice('warning',
        h('strong', {}, `This also revokes ${plural(shown.length, 'child token')}: `), someNames(shown)),
    ],
    request: () => ({ method: 'DELETE', path: pathOf(name) }),
    check: async ({ consents }) => {
      const now = await listTokens();
      const added = childrenIn(now).filter((child) => !shown.includes(child));
      return added.length === 0 || consents.has('children') ? askIfChanged(token, now, consents, 'Revoke') : {
        headline: `It has ${plural(added.length, 'new child token')}:`, text: someNames(added),
        answer: 'Revoke them too', consent: 'children',
      };
    },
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
  });
}
