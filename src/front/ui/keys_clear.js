// Deletes all keys with a prefix, after saying how many they are, and which other keys are deleted with them.

import { ActionDialog, isConflict } from './action.js';
import { ApiError, explain, json, send } from './api.js';
import { fromJson, startsWith } from './bytes.js';
import { fill, h, notice } from './dom.js';
import { formatCount, plural } from './format.js';
import { askToForce, ownedList } from './keys_delete.js';
import { openExport } from './keys_export.js';
import { HeldLocks, locksNotices } from './keys_locks.js';
import { folderOf, idOf, keyName, rootsOf } from './keys_names.js';
import { clearRequest, keysRequest, ownedCountsRequest, readOwned, resultsOf } from './keys_requests.js';
import { undoable } from './keys_undo.js';

/** @typedef {import('./action.js').Attempt} Attempt */
/** @typedef {import('./action.js').Question} Question */
/** @typedef {import('./keys_requests.js').Owned} Owned */
/** @typedef {import('./keys_requests.js').Result} Result */
/**
 * @typedef {object} Survey
 * @property {number} revision
 * @property {Owned} inside
 * @property {Owned} outside other keys that those inside own
 * @property {{released: Uint8Array[], guarded: Uint8Array[]}} locks
 * @property {number} total of the keys that would be deleted
 */

// The node's limits on one transaction.
const DELETED_KEYS_MAX = 100_000;
const OPERATIONS_MAX = 1024;
const OPERATIONS_BYTES_MAX = 512 * 1024;
const KEYS_SHOWN = 20;
const OWNED_KEYS_SEARCHED = 500;
const PAGE_KEYS = 10_000;
const SAFE_PAGE_KEYS = 400; // of 8 KiB with owners of 8 KiB, they still fit into a transaction's result

/**
 * Yields the keys of the first page, and then those of each further one.
 * @param {Uint8Array} prefix
 * @param {Result} first
 * @param {HeldLocks} locks gets each page
 * @param {AbortSignal} signal
 */
async function* pagesOf(prefix, first, locks, signal) {
  let limit = PAGE_KEYS;
  for (let page = first; ;) {
    const items = (page.items ?? []).map(({ key, owner }) => {
      return { key: fromJson(key ?? ''), owner: owner === undefined ? null : fromJson(owner) };
    });
    locks.add(page.items ?? []);
    yield items;
    if (!page.more) return;
    const readNext = () => resultsOf(keysRequest(prefix, { after: items.at(-1)?.key, limit }), signal);
    try {
      [page] = await readNext();
    } catch (error) {
      if (!(error instanceof ApiError && error.code === 'too_many')) throw error;
      limit = SAFE_PAGE_KEYS;
      [page] = await readNext();
    }
  }
}

/**
 * No request lists the keys that a prefix owns, so this asks for those of each key that could be an owner.
 * @param {Uint8Array} prefix
 * @param {ReturnType<typeof pagesOf>} pages
 * @param {HeldLocks} locks of those pages
 * @param {Uint8Array[]} roots
 * @param {AbortSignal} signal
 * @returns {Promise<Owned>}
 */
async function findOutside(prefix, pages, locks, roots, signal) {
  /** @type {Map<string, number>} the number of keys with the prefix, by their owner */
  const insideCounts = new Map();
  /** @type {{key: Uint8Array, count: number}[]} */
  const owners = [];
  const rootBytes = Math.max(...roots.map((root) => root.length));
  for await (const items of pages) {
    for (const { owner } of items) if (owner) insideCounts.set(idOf(owner), (insideCounts.get(idOf(owner)) ?? 0) + 1);
    // Ownership does not nest.
    const candidates = items.flatMap(({ key, owner }) => (owner ? [] : [key]));
    const longest = Math.max(1, ...candidates.map((key) => key.length)) + rootBytes;
    const size = Math.max(1, Math.floor(Math.min(OPERATIONS_MAX, OPERATIONS_BYTES_MAX / longest) / roots.length));
    for (let at = 0; at < candidates.length; at += size) {
      const batch = candidates.slice(at, at + size);
      const results = await resultsOf(ownedCountsRequest(batch, roots), signal);
      for (const key of batch) {
        const count = results.splice(0, roots.length).reduce((sum, result) => sum + (result.count ?? 0), 0);
        if (count > 0) owners.push({ key, count });
      }
    }
  }
  /** @type {Owned} */
  const outside = { keys: [], count: 0 };
  let searches = 0;
  for (const { key, count } of owners) {
    const outsideCount = count - (insideCounts.get(idOf(key)) ?? 0);
    if (outsideCount <= 0 || locks.guarded.has(idOf(key))) continue;
    outside.count += outsideCount;
    if (outside.keys.length === KEYS_SHOWN || searches++ >= KEYS_SHOWN) continue;
    const { keys } = await readOwned(key, roots, signal, OWNED_KEYS_SEARCHED);
    outside.keys = [...outside.keys, ...keys.filter((each) => !startsWith(each, prefix))].slice(0, KEYS_SHOWN);
  }
  return outside;
}

/**
 * @param {Uint8Array} prefix
 * @param {Uint8Array[]} roots
 * @param {(inside: Owned) => void} onCount
 * @param {AbortSignal} signal
 * @returns {Promise<Survey>}
 */
async function survey(prefix, roots, onCount, signal) {
  const reply = await send(keysRequest(prefix, { limit: SAFE_PAGE_KEYS, count: true }), { signal });
  const { revision, results: [first] } = /** @type {{revision: number, results: Result[]}} */ (json(reply));
  const keys = (first.items ?? []).slice(0, KEYS_SHOWN).map(({ key }) => fromJson(key ?? ''));
  const inside = { keys, count: first.count ?? 0 };
  onCount(inside);
  if (inside.count > DELETED_KEYS_MAX) {
    const locks = { released: [], guarded: [] };
    return { revision, inside, outside: { keys: [], count: 0 }, locks, total: inside.count };
  }
  const locks = new HeldLocks();
  const outside = await findOutside(prefix, pagesOf(prefix, first, locks, signal), locks, roots, signal);
  const guarded = [...locks.guarded.values()];
  const skipped = locks.markerCount + guarded.filter((key) => startsWith(key, prefix)).length;
  const total = inside.count + outside.count - skipped;
  return { revision, inside, outside, locks: { released: await locks.names(signal), guarded }, total };
}

/** @param {Owned} owned */
function signatureOf({ count, keys }) {
  return [count, ...keys.map(idOf)].join(' ');
}

/**
 * @param {Uint8Array} prefix not empty
 * @param {import('./session.js').Context} context
 */
export function openClear(prefix, context) {
  const { rights } = context;
  /** @type {Survey | null} */
  let shown = null;
  /** Whether `shown` is a later count than the first one. */
  let isRecounted = false;
  const roots = rootsOf(rights.read);
  const life = new AbortController();
  const keys = h('div', { class: 'value-view', role: 'status' }, h('p', { class: 'muted' }, 'Counting…'));
  const consequence = h('div', { class: 'stack', role: 'status' });
  const partial = h('input', { type: 'checkbox' });
  const write = new ActionDialog({
    title: 'Delete all keys with this prefix?',
    verb: 'Delete',
    isDangerous: true,
    content: [keys, consequence],
    request,
    check,
    run,
    onRefused: (refusal) => (isConflict(refusal) ? onConflict() : askToForce(refusal)),
  });
  write.dialog.addEventListener('close', () => life.abort());

  /**
   * After a conflict the values may change, or a busy prefix could never be deleted. A new key always asks again.
   * @param {Attempt} attempt
   */
  function request({ idempotencyKey, consents }) {
    if (!shown) throw new Error('The keys have not been counted.');
    const field = consents.has('changed') ? 'created' : 'revision';
    const [isPartial, isForced] = [partial.checked, consents.has('force')];
    return clearRequest(prefix, { field, revision: shown.revision, isPartial, isForced }, idempotencyKey);
  }

  /** @param {Owned} inside */
  function drawCount(inside) {
    const verb = inside.count === 1 ? 'starts' : 'start';
    fill(keys, h('p', {}, h('strong', {}, plural(inside.count, 'key')), ` ${verb} with `, keyName(prefix)),
      inside.count > 0 && ownedList(inside, keyName));
  }

  /** @param {Survey} next */
  function draw(next) {
    const { inside, outside, total } = next;
    const isPossible = total > 0 && total <= DELETED_KEYS_MAX;
    shown = isPossible ? next : null;
    drawCount(inside);
    const headline = `This also deletes ${plural(outside.count, 'key')} that they own outside the prefix:`;
    const isPartial = roots.every((root) => root.length > 0);
    fill(consequence,
      total > DELETED_KEYS_MAX && notice('error',
        `One request deletes at most ${formatCount(DELETED_KEYS_MAX)} keys. Choose a longer prefix.`),
      isPossible && folderOf(prefix).length < prefix.length
        && notice('warning', 'The prefix does not end in a slash, so it also matches longer names.',
          h('label', { class: 'choice' }, partial, 'Allow a partial prefix')),
      ...locksNotices(next.locks),
      outside.count > 0 && notice('warning', h('strong', {}, headline), ownedList(outside, keyName),
        h('p', { class: 'hint' }, 'An export of the prefix does not include these.')),
      isPossible && isPartial
        && h('p', { class: 'hint' }, 'If they own keys that this token cannot read, those are deleted too.'));
    fill(write.submit, isPossible ? `Delete ${plural(total, 'key')}` : 'Delete');
    write.submit.disabled = !isPossible;
    write.refresh();
  }

  async function count() {
    shown = null;
    write.submit.disabled = true;
    fill(write.submit, 'Delete');
    fill(consequence, h('p', { class: 'muted' }, 'Looking for keys that would be deleted with them…'));
    try {
      draw(await survey(prefix, roots, drawCount, life.signal));
    } catch (error) {
      fill(consequence, notice('error', 'The keys could not be counted. ', explain(error), ' ',
        h('button', { type: 'button', class: 'button small', onclick: count }, 'Try again')));
    }
  }

  /**
   * @param {string} headline
   * @param {string} text
   * @param {string} consent
   * @returns {Question | null}
   */
  function askAgain(headline, text, consent) {
    const total = shown && plural(shown.total, 'key');
    return total ? { headline, text, answer: `Delete ${total} anyway`, consent } : null;
  }

  function askAboutChanges() {
    return askAgain('Delete the keys of the new count?', 'They are deleted even if their values change.', 'changed');
  }

  /**
   * The condition of the request covers only the prefix, not the keys that it owns.
   * @param {Attempt} attempt
   */
  async function check({ consents }) {
    if (consents.has('owned') || !shown) return null;
    if (isRecounted && !consents.has('changed')) return askAboutChanges();
    const now = await survey(prefix, roots, () => {}, life.signal);
    if (signatureOf(now.outside) === signatureOf(shown.outside)) return null;
    isRecounted = true;
    draw(now);
    return askAgain('The keys that they own have changed.',
      'Nothing was deleted. All keys that they own when you confirm are deleted too.', 'owned');
  }

  async function onConflict() {
    isRecounted = true;
    write.say('warning', 'Keys were added or changed after they were counted.', 'Nothing was deleted.');
    await count();
    return askAboutChanges();
  }

  /** @type {import('./action.js').Action['run']} */
  async function run(sent, { consents }) {
    const reply = await send(sent);
    const { revision, results } = /** @type {{revision: number, results: {value?: string}[]}} */ (json(reply));
    const owned = shown?.outside.count ? ', and the keys that they owned' : '';
    const message = `Deleted ${plural(Number(results[0].value ?? 0), 'key')}${owned}`;
    return consents.has('force') ? message : undoable(message, revision, context);
  }

  write.cancel.before(
    h('button', { type: 'button', class: 'button', onclick: () => openExport(prefix) }, 'Export first'));
  void count();
  return write.dialog;
}
