// The dialog that lists the recent deletions under a prefix, each with its Undo button.

import { explain } from './api.js';
import { emptyState, fill, h, notice, openDialog } from './dom.js';
import { formatCount, formatTime, plural } from './format.js';
import { DeletionSearch } from './keys_deletions.js';
import { keyName } from './keys_names.js';
import { isLost } from './keys_replay.js';
import { readTime } from './keys_requests.js';
import { openUndo } from './keys_undo.js';
import { prospectOf } from './keys_undo_plan.js';

/** @typedef {import('./keys_deletions.js').Deletion} Deletion */
/** @typedef {import('./session.js').Context} Context */

const PROSPECTS = {
  done: { tone: 'ok', text: 'Restored' },
  forbidden: { tone: 'neutral', text: 'You may not undo it' },
  impossible: { tone: 'neutral', text: 'Nothing left to restore' },
  lost: { tone: 'neutral', text: 'No longer in the history' },
};

class Row {
  #time = h('span');
  #state = h('div', { class: 'row' });
  #button;
  #deletion;
  #context;
  #signal;

  /**
   * @param {Deletion} deletion
   * @param {Context} context
   * @param {AbortSignal} signal
   */
  constructor(deletion, context, signal) {
    const { revision, user, count, ownedCount, keys } = deletion;
    this.#deletion = deletion;
    this.#context = context;
    this.#signal = signal;
    const onclick = () => openUndo(revision, context, () => void this.judge());
    this.#button = h('button', { class: 'button small', 'aria-describedby': `deletion-${revision}`, onclick }, 'Undo');
    const owned = ownedCount === count ? 'with the owner' : `${formatCount(ownedCount)} with an owner`;
    this.element = h('li', {},
      h('div', { id: `deletion-${revision}` },
        h('p', {}, h('strong', {}, plural(count, 'key')), user && h('span', {}, ' by ', h('bdi', {}, user)),
          ownedCount > 0 && h('span', { class: 'muted' }, ` (${owned})`)),
        h('p', { class: 'deletion-keys' },
          ...keys.flatMap((key, index) => [index > 0 && ', ', keyName(key)]), count > keys.length && ', …'),
        h('p', { class: 'hint number' }, this.#time, h('span', {}, `revision ${revision}`))),
      h('div', { class: 'row' }, this.#state, this.#button));
  }

  async showTime() {
    const { keys: [key], revision } = this.#deletion;
    const time = await readTime(key, revision, this.#signal).catch(() => null);
    fill(this.#time, time ? h('time', { datetime: time, title: time }, formatTime(time)) : 'Time unknown', ' · ');
  }

  /** Says whether an undo would restore anything. The button stays, because its preview tells why not. */
  async judge() {
    // The preview reports any other error.
    const prospect = await prospectOf(this.#deletion.revision, this.#context.rights, this.#signal)
      .catch((error) => (isLost(error) ? 'lost' : 'possible'));
    const state = prospect === 'possible' ? null : PROSPECTS[prospect];
    fill(this.#state, state && h('span', { class: `badge ${state.tone}` }, state.text));
    fill(this.#button, state ? 'Details' : 'Undo');
    this.#button.classList.toggle('quiet', state !== null);
  }
}

/**
 * @param {DeletionSearch} search
 * @param {boolean} isEmpty
 */
function describeEnd({ end, cursor }, isEmpty) {
  let text = `The search has reached revision ${cursor}.`;
  if (end === 0) text = "This node's history is complete.";
  if (end) text = `This node's history begins at revision ${end}. Another node or a backup may have older deletions.`;
  const omitted = 'Expiries, released locks and single keys with a TTL of up to a minute are not listed.';
  if (isEmpty) return emptyState('clock', 'No deletions found', h('p', {}, `${text} ${omitted}`));
  return h('p', { class: 'hint' }, `${text} ${omitted}`);
}

/**
 * @param {Uint8Array[]} prefixes readable ones that do not overlap; at least one
 * @param {Context} context
 */
export function openRecent(prefixes, context) {
  const life = new AbortController();
  const search = new DeletionSearch(prefixes, life.signal);
  const list = h('ol', { class: 'deletions', 'aria-label': 'Deletions, newest first' });
  const end = h('div', { role: 'status' });
  const older = h('button', { class: 'button', hidden: true, onclick: load });
  const close = h('button', { class: 'button', onclick: () => dialog.close() }, 'Close');
  const scope = prefixes[0].length > 0 && h('p', {}, 'Of keys that start with ',
    ...prefixes.flatMap((prefix, index) => [index > 0 && ' or ', keyName(prefix)]));
  const dialog = openDialog('Recent deletions',
    h('div', { class: 'stack write' }, scope, list, end, h('div', { class: 'actions' }, older, close)));

  async function load() {
    if (older.ariaDisabled === 'true') return;
    older.ariaDisabled = 'true';
    fill(end, h('p', { class: 'hint' }, 'Searching the history…'));
    try {
      for await (const deletion of search.older()) {
        const row = new Row(deletion, context, life.signal);
        await Promise.all([row.showTime(), row.judge()]);
        list.append(row.element);
      }
      fill(end, describeEnd(search, !list.hasChildNodes()));
      fill(older, 'Search further back');
    } catch (error) {
      fill(end, notice('error', 'The history could not be read. ', explain(error)));
      fill(older, 'Try again');
    }
    older.ariaDisabled = 'false';
    if (search.end !== null && document.activeElement === older) close.focus();
    older.hidden = search.end !== null;
  }

  dialog.addEventListener('close', () => life.abort());
  context.signal.addEventListener('abort', () => dialog.close(), { signal: life.signal });
  void load();
}
