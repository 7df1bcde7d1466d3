// One key: its value, revisions, author, TTL, owner and owned keys, kept current.

import { ApiError, connection, explain, send } from './api.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, icon, notice, update } from './dom.js';
import { keepingFocus } from './focus.js';
import { durationText, formatDuration, formatTime, plural } from './format.js';
import { openDelete, ownedList } from './keys_delete.js';
import { openEditor } from './keys_editor.js';
import { openHistory } from './keys_history.js';
import { hasEtcdLease, readLock } from './keys_lock_roles.js';
import { describeLock } from './keys_locks.js';
import { keyLink, keyName, rootsOf } from './keys_names.js';
import { ownedRequest, readKey, readOwned, readRequest, readTime } from './keys_requests.js';
import { ValueView } from './keys_value.js';
import { covers } from './session.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {import('./dom.js').Child} Child */

// A watch does not report a renewal, nor owned keys outside its prefix. So the key is also polled, without its value.
const POLL_MS = 2000;
const REFRESH_MS = 250;
const TICK_MS = 250;
// A node records the time of a change only after a second or so, and never that of a change that it has missed.
const TIME_TRIES = 3;
// The node counts owned keys one by one. Each adds this time to the interval between two counts.
const COUNT_MS_PER_KEY = 0.3;

/**
 * @param {string} name
 * @param {...Child} children
 */
function fact(name, ...children) {
  return h('div', {}, h('dt', {}, name), h('dd', {}, ...children));
}

/**
 * Asks at the store's present revision, because the history may have dropped that of the key.
 * @param {Uint8Array} key
 * @param {AbortSignal} signal
 * @returns {Promise<string | null>} null if the node does not know, or does not answer
 */
async function readChangeTime(key, signal) {
  try {
    const { headers } = await send({ ...readRequest(key), method: 'HEAD' }, { signal });
    return await readTime(key, Number(headers.get('Consens-Revision')), signal);
  } catch {
    return null;
  }
}

export class Detail {
  /** @type {Item | null | undefined} null if the key does not exist; undefined until it has been read */
  #item = undefined;
  /** @type {import('./keys_requests.js').Owned} */
  #owned = { keys: [], count: 0 };
  /** @type {import('./keys_lock_roles.js').Lock | null} */
  #lock = null;
  /** @type {{time: string | null, tries: number}} of the item's revision */
  #change = { time: null, tries: 0 };
  /** @type {unknown} */
  #error = null;
  /** How the key was removed while it was shown. */
  #removal = '';
  #isOutdated = true;
  #isReading = false;
  #isReadingMore = false;
  #readAt = -Infinity;
  #countAt = 0;
  /** @type {{action?: () => void} | null} from the user's own save until the key is read again, with a waiting click */
  #save = null;

  #actions = h('div', { class: 'row' });
  #notices = h('div', { class: 'stack', role: 'status' });
  #facts = h('dl', { class: 'facts number' });
  #left = h('span', { role: 'timer' });
  #meter = h('progress', { 'aria-hidden': 'true' });
  #expiry = h('div', { class: 'expiry number' });
  #expiryCause = h('span', { class: 'muted' });
  #value = new ValueView('Value');
  #ownedKeys = h('div', { class: 'value-view' });
  #absent = h('div');
  #context;

  /**
   * @param {Uint8Array} key
   * @param {import('./session.js').Context} context of the view, whose dialogs outlast this pane
   * @param {AbortSignal} signal ends this pane
   */
  constructor(key, context, signal) {
    this.key = key;
    this.signal = signal;
    this.#context = context;
    this.heading = h('h2', { tabindex: -1 }, keyName(key));
    fill(this.#expiry, h('div', { class: 'row' }, icon('clock'), this.#left, this.#expiryCause), this.#meter);
    this.element = h('div', { class: 'detail' },
      h('div', { class: 'card-head' }, this.heading, this.#actions),
      h('div', { class: 'card-body stack' },
        this.#notices, this.#absent, this.#facts, this.#expiry, this.#value.element, this.#ownedKeys),
      h('div', { class: 'keys-foot' }, curlBox(readRequest(key))));
    const timer = setInterval(() => this.#tick(), TICK_MS);
    signal.addEventListener('abort', () => clearInterval(timer));
    this.#draw();
    this.#tick();
  }

  /** @param {string} [reason] why the watch says that the key was removed */
  outdate(reason) {
    const removals = new Map([['expired', 'has expired'], ['owner', 'was deleted with its owner']]);
    if (reason) this.#removal = removals.get(reason) ?? 'was deleted';
    this.#isOutdated = true;
    this.#tick();
  }

  #tick() {
    this.#drawCountdown();
    const isDue = performance.now() - this.#readAt >= (this.#isOutdated ? REFRESH_MS : POLL_MS);
    if (isDue && !this.#isReading && !document.hidden) void this.#read();
  }

  async #read() {
    const { key } = this;
    const signal = AbortSignal.any([this.signal, connection.unchanged]);
    const { read } = this.#context.rights;
    const save = this.#save;
    this.#isReading = true;
    this.#isOutdated = false;
    try {
      const item = await readKey(key, this.#item ?? null, signal);
      if (!item || item.owner) {
        this.#owned = { keys: [], count: 0 };
      } else if (performance.now() >= this.#countAt) {
        this.#owned = await readOwned(key, rootsOf(read), signal);
        this.#countAt = performance.now() + this.#owned.count * COUNT_MS_PER_KEY;
      }
      if (item?.revision !== this.#item?.revision) this.#change = { time: null, tries: 0 };
      if (item?.created !== this.#item?.created) this.#lock = null;
      this.#item = item;
      this.#error = null;
      if (item) void this.#readMore(item, signal);
    } catch (error) {
      if (signal.aborted) this.#isOutdated = true;
      this.#error = error;
    }
    this.#isReading = false;
    this.#readAt = performance.now();
    if (this.signal.aborted) return;
    this.#draw();
    if (!save || save !== this.#save) return;
    this.#save = null;
    save.action?.();
  }

  /**
   * Reads the lock and the time of the change. The value does not wait, because a silent node delays the lock.
   * @param {Item} item
   * @param {AbortSignal} signal
   */
  async #readMore(item, signal) {
    if (this.#isReadingMore) return;
    this.#isReadingMore = true;
    const change = this.#change;
    if (change.time === null && change.tries++ < TIME_TRIES) change.time = await readChangeTime(item.key, signal);
    try {
      const lock = await readLock(item, this.#context.rights.read, signal);
      if (item.created === this.#item?.created) this.#lock = lock;
    } catch (error) {
      this.#error = error;
    }
    this.#isReadingMore = false;
    if (!signal.aborted) this.#draw();
  }

  /**
   * A dialog that started from the revision before the user's own save would conflict with that save.
   * @param {() => void} action
   */
  #afterSave(action) {
    if (this.#save) this.#save.action = action;
    else action();
  }

  #draw() {
    keepingFocus(this.element, this.heading, () => this.#drawParts());
  }

  #drawParts() {
    const item = this.#item;
    const error = this.#error;
    // The frame says so if the node is away.
    const isWorthSaying = item !== undefined && error !== null && !(error instanceof ApiError && error.status === 0);
    update(this.#notices,
      isWorthSaying && notice('warning', 'This may be outdated. ', explain(error)),
      this.#lock && describeLock(this.#lock));
    update(this.#absent, !item && this.#describeAbsence());
    this.#drawActions();
    this.#facts.hidden = this.#value.element.hidden = !item;
    this.#expiry.hidden = !item || item.expiresAt === null;
    const { count } = this.#owned;
    update(this.#ownedKeys, ...(count === 0 ? [] : [
      h('h3', {}, `Owns ${plural(count, 'key')}`),
      ownedList(this.#owned, keyLink),
      curlBox(ownedRequest(this.key, rootsOf(this.#context.rights.read))),
    ]));
    if (!item) return;
    const owner = item.owner && (covers(this.#context.rights.read, item.owner) ? keyLink : keyName)(item.owner);
    const { time } = this.#change;
    update(this.#facts,
      fact('Revision', String(item.revision)),
      fact('Created at revision', String(item.created)),
      fact('Version', String(item.version)),
      time && fact('Changed', h('time', { datetime: time }, formatTime(time))),
      item.user && fact('Changed by', item.user),
      item.ttlMs !== null && fact('TTL', durationText(item.ttlMs)),
      owner && fact('Owner', owner));
    update(this.#expiryCause, hasEtcdLease(item) ? 'with its etcd lease' : item.ttlMs === null && 'with its owner');
    this.#value.show(item);
    this.#drawCountdown();
  }

  #describeAbsence() {
    if (this.#item === null) {
      const text = h('p', {}, 'It appears here as soon as it is written. Its history may have earlier values.');
      return emptyState('key', `This key ${this.#removal || 'does not exist'}`, text);
    }
    if (this.#error) return emptyState('error', 'The key could not be read', h('p', {}, explain(this.#error)));
    return h('p', { class: 'empty' }, 'Loading…');
  }

  #drawActions() {
    const { key } = this;
    // The button that opened a dialog may be gone when it closes.
    const keepFocus = () => document.activeElement?.contains(this.element) && this.heading.focus();
    const onSaved = () => {
      this.#save = {};
      this.outdate();
    };
    const edit = () => this.#afterSave(() => {
      openEditor({ key, item: this.#item ?? null }, this.#context, onSaved).addEventListener('close', keepFocus);
    });
    const remove = () => this.#afterSave(() => {
      if (this.#item) openDelete(this.#item, this.#context).addEventListener('close', keepFocus);
    });
    const showHistory = () => openHistory(key, this.#context, onSaved).addEventListener('close', keepFocus);
    const history = h('button', { class: 'button small', onclick: showHistory }, icon('clock'), 'History');
    if (this.#item === undefined) {
      update(this.#actions);
    } else if (!covers(this.#context.rights.write, key)) {
      update(this.#actions, h('span', { class: 'badge' }, 'read-only'), history);
    } else if (this.#item === null) {
      update(this.#actions, history, h('button', { class: 'button small', onclick: edit }, icon('plus'), 'Create'));
    } else {
      update(this.#actions, history,
        h('button', { class: 'button small', onclick: edit }, icon('edit'), 'Edit'),
        h('button', { class: 'button small danger', onclick: remove }, icon('trash'), 'Delete'));
    }
  }

  #drawCountdown() {
    if (!this.#item || this.#item.expiresAt === null) return;
    const leftMs = Math.max(0, this.#item.expiresAt - performance.now());
    const seconds = Math.ceil(leftMs / 1000);
    // Without a current answer, the key may have been renewed. A TTL also pauses while there is no quorum.
    if (this.#error) update(this.#left, 'Time left unknown');
    else update(this.#left, seconds > 0 ? `Expires in ${formatDuration(seconds * 1000)}` : 'Expires now');
    this.#expiryCause.hidden = this.#error !== null;
    this.#meter.hidden = this.#item.ttlMs === null || this.#error !== null;
    this.#meter.value = leftMs / (this.#item.ttlMs ?? Infinity);
  }
}
