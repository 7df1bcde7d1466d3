// Walks back through a key's changes. A read at the revision before a change yields the one before it. Only a watch
// tells when a missing key was deleted.

import { ApiError, send, stream } from './api.js';
import { readKeyAt, readRequest, readTime, replayRequest } from './keys_requests.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/**
 * A deletion has a reason, but no item.
 * @typedef {{revision: number, item: Item | null, reason?: string, time?: string | null}} Change
 */

const DELETIONS_MAX = 1000;
// A busy node drops its oldest changes between two requests. Each attempt skips this share of its history.
const SKIPPED_SHARES = [0, 1 / 64, 1 / 8, 1 / 2];

/** @param {unknown} error */
function isLost(error) {
  return error instanceof ApiError && error.status === 410;
}

/** @param {unknown} error for which isLost() is true */
function oldestOf(error) {
  return Number(/** @type {ApiError} */ (error).headers.get('Consens-Oldest-Revision'));
}

export class Past {
  /** @type {number | null} null while there may be more changes; 0 if none is missing; else the history's start */
  end = null;
  /** @type {number | null} the revision to read next; null for the latest */
  #cursor = null;
  /** @type {Change[]} oldest first */
  #deletions = [];
  /** #deletions has all those after this revision. */
  #deletionsSince = Infinity;
  #isReplayCut = true;
  #key;
  #signal;

  /**
   * @param {Uint8Array} key
   * @param {AbortSignal} signal
   */
  constructor(key, signal) {
    this.#key = key;
    this.#signal = signal;
  }

  /**
   * After an error it can be called again.
   * @returns {Promise<Change | null>} the next older change, or null once `end` is set
   */
  async older() {
    if (this.#cursor === 0) this.end = 0;
    if (this.end !== null) return null;
    let read;
    try {
      read = await readKeyAt(this.#key, this.#cursor, this.#signal);
    } catch (error) {
      if (!isLost(error)) throw error;
      // An erased value names no oldest revision.
      this.end = oldestOf(error) || Number(this.#cursor) + 1;
      return null;
    }
    const { item, revision } = read;
    const change = item ? { revision: item.revision, item } : await this.#lastDeletion(revision);
    if (!change) {
      this.end = this.#deletionsSince <= 1 ? 0 : this.#deletionsSince;
      return null;
    }
    const time = await readTime(this.#key, item ? revision : change.revision, this.#signal);
    this.#cursor = change.revision - 1;
    return { ...change, time };
  }

  /** @param {number} revision at which the key is missing */
  async #lastDeletion(revision) {
    const find = () => this.#deletions.findLast((each) => each.revision <= revision) ?? null;
    if (find() || !this.#isReplayCut) return find();
    for (const share of SKIPPED_SHARES) {
      const oldest = await this.#oldestRevision();
      try {
        await this.#replay(Math.ceil(oldest + Math.max(0, revision - oldest) * share), revision);
        break;
      } catch (error) {
        if (!isLost(error) || share === SKIPPED_SHARES.at(-1)) throw error;
      }
    }
    return find();
  }

  /** The first revision deletes nothing, so a history from there is complete. */
  async #oldestRevision() {
    try {
      await send({ ...readRequest(this.#key, 1), method: 'HEAD' }, { signal: this.#signal });
    } catch (error) {
      if (isLost(error)) return oldestOf(error);
      // An empty store has not reached that revision.
      if (!(error instanceof ApiError && [400, 404].includes(error.status))) throw error;
    }
    return 1;
  }

  /**
   * Collects the latest deletions in this range of revisions.
   * @param {number} since
   * @param {number} until
   */
  async #replay(since, until) {
    /** @type {Change[]} */
    const deletions = [];
    let count = 0;
    const caughtUp = new AbortController();
    const onEvent = (/** @type {unknown} */ line) => {
      const event = /** @type {import('./keys_watch.js').WatchEvent} */ (line);
      if (event.status) throw new ApiError(event.status, event);
      const revision = event.sync ?? event.revision ?? 0;
      const reason = event.changes?.[0]?.reason;
      if (reason && revision <= until) {
        count++;
        if (deletions.push({ revision, item: null, reason }) > DELETIONS_MAX) deletions.shift();
      }
      if (revision >= until) caughtUp.abort();
    };
    try {
      if (since < until) {
        const signal = AbortSignal.any([this.#signal, caughtUp.signal]);
        await stream(replayRequest(this.#key, since), onEvent, { signal });
        throw new Error('The node ended the watch early.');
      }
    } catch (error) {
      if (!caughtUp.signal.aborted) throw error;
    }
    this.#deletions = deletions;
    this.#deletionsSince = since;
    this.#isReplayCut = count > DELETIONS_MAX;
  }
}
