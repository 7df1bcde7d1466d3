// Finds the latest deletions in the node's history. A watch runs only forward, so the search replays one window of
// revisions after the other, from the newest backward.

import { fromJson, fromText } from './bytes.js';
import { ReleasedLocks, isClaim } from './keys_lock_roles.js';
import { cutAt, replay, withinHistory } from './keys_replay.js';
import { deletionsRequest, readKeyAt, userOf } from './keys_requests.js';

/** @typedef {import('./keys_requests.js').Listed} Listed */
/**
 * @typedef {object} Deletion The keys that one revision has deleted.
 * @property {number} revision
 * @property {string | null} user
 * @property {number} count
 * @property {number} ownedCount of those, the keys that were deleted with their owner
 * @property {Uint8Array[]} keys the first ones
 * @property {boolean} hasExpired
 * @property {boolean} hasShortLived
 */

const PAGE_DELETIONS = 20;
/** One search ends after about so many changes, however few deletions they include. */
const PAGE_CHANGES = 200_000;
const SPAN_MIN = 1000;
const SPAN_MAX = 256_000;
/** The windows grow while they have fewer changes. */
const WINDOW_CHANGES = 10_000;
const KEYS_SHOWN = 3;
const SHORT_TTL_MS = 60_000;

/** @param {Listed} change */
function isShortLived({ key, reason, previous = {} }) {
  // A lasting owner may have short-lived keys.
  return isClaim({ ...previous, key }) || (reason !== 'owner' && (previous.ttl_ms ?? Infinity) <= SHORT_TTL_MS);
}

/**
 * @param {Deletion} deletion
 * @param {Listed[]} removals
 */
function include(deletion, removals) {
  for (const removal of removals) {
    deletion.user ??= userOf(removal);
    deletion.count++;
    if (removal.reason === 'owner') deletion.ownedCount++;
    if (deletion.keys.length < KEYS_SHOWN) deletion.keys.push(fromJson(removal.key ?? ''));
    deletion.hasExpired ||= removal.reason === 'expired';
    deletion.hasShortLived ||= isShortLived(removal);
  }
}

/**
 * Expiries and the releases of locks would crowd out the deletions that somebody looks for.
 * @param {Deletion} deletion
 */
function isRoutine({ hasExpired, hasShortLived, count, ownedCount }) {
  return hasExpired || (hasShortLived && count - ownedCount <= 1);
}

export class DeletionSearch {
  /** @type {number | null} the revision at which the history begins, once the search is there; 0 if it is whole */
  end = null;
  /** @type {number | null} all later revisions have been searched; null before the first search */
  cursor = null;
  #span = SPAN_MIN;
  #released = new ReleasedLocks();
  #prefixes;
  #anyKey;
  #signal;

  /**
   * @param {Uint8Array[]} prefixes readable ones that do not overlap; at least one
   * @param {AbortSignal} signal
   */
  constructor(prefixes, signal) {
    this.#prefixes = prefixes;
    this.#anyKey = prefixes[0].length > 0 ? prefixes[0] : fromText('/');
    this.#signal = signal;
  }

  /**
   * Yields the next older deletions, which may be none. After an error it can be called again.
   * @returns {AsyncGenerator<Deletion>}
   */
  async* older() {
    this.cursor ??= (await readKeyAt(this.#anyKey, null, this.#signal)).revision;
    for (let wanted = PAGE_DELETIONS, changes = 0; this.end === null && wanted > 0 && changes < PAGE_CHANGES;) {
      /** @type {{since: number, until: number}} */
      const range = { since: Math.max(1, this.cursor - this.#span), until: this.cursor };
      const search = (/** @type {number} */ since) => this.#searchWindow(since, range.until);
      const { since, deletions, changeCount } = await withinHistory(this.#anyKey, range, search, this.#signal);
      changes += changeCount;
      if (changeCount < WINDOW_CHANGES) this.#span = Math.min(4 * this.#span, SPAN_MAX);
      const page = deletions.slice(0, wanted);
      wanted -= page.length;
      const isCut = deletions.length > page.length;
      if (!isCut && (since === 1 || since > range.since)) this.end = await cutAt(this.#anyKey, since, this.#signal);
      this.cursor = isCut ? deletions[page.length].revision : since;
      yield* page;
    }
  }

  /**
   * @param {number} since
   * @param {number} until
   * @returns {Promise<{since: number, deletions: Deletion[], changeCount: number}>} the deletions newest first
   */
  async #searchWindow(since, until) {
    /** @type {Map<number, Deletion>} */
    const found = new Map();
    let changeCount = 0;
    for (const prefix of since < until ? this.#prefixes : []) {
      await replay(deletionsRequest(prefix, since), until, (revision, changes) => {
        changeCount += changes.length;
        const removals = changes.filter(({ reason }) => reason);
        if (removals.length === 0) return;
        const deletion = found.get(revision)
          ?? { revision, user: null, count: 0, ownedCount: 0, keys: [], hasExpired: false, hasShortLived: false };
        found.set(revision, deletion);
        include(deletion, removals);
      }, this.#signal);
    }
    const deletions = [];
    for (const deletion of found.values()) {
      if (isRoutine(deletion)) continue;
      const { count, keys, revision } = deletion;
      if (count > 1 || !await this.#released.has(keys[0], revision, this.#signal)) deletions.push(deletion);
    }
    return { since, deletions: deletions.sort((a, b) => b.revision - a.revision), changeCount };
  }
}
