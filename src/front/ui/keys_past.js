// Walks back through a key's changes. A read at the revision before a change yields the one before it. Only a watch
// tells when a missing key was deleted.

import { cutAt, isLost, oldestOf, replay, withinHistory } from './keys_replay.js';
import { readKeyAt, readTime, replayRequest, userOf } from './keys_requests.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/**
 * A deletion has a reason, but no item.
 * @typedef {{revision: number, item: Item | null, user: string | null, reason?: string, time?: string | null}} Change
 */

const DELETIONS_MAX = 1000;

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
      const oldest = oldestOf(error);
      this.end = oldest > 0 ? await cutAt(this.#key, oldest, this.#signal) : Number(this.#cursor) + 1;
      return null;
    }
    const { item, revision } = read;
    const change = item ? { revision: item.revision, item, user: item.user } : await this.#lastDeletion(revision);
    if (!change) {
      this.end = await cutAt(this.#key, this.#deletionsSince, this.#signal);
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
    const attempt = (/** @type {number} */ since) => this.#replay(since, revision);
    await withinHistory(this.#key, { since: 1, until: revision }, attempt, this.#signal);
    return find();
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
    if (since < until) {
      await replay(replayRequest(this.#key, since), until, (revision, [change]) => {
        if (!change.reason) return;
        count++;
        deletions.push({ revision, item: null, user: userOf(change), reason: change.reason });
        if (deletions.length > DELETIONS_MAX) deletions.shift();
      }, this.#signal);
    }
    this.#deletions = deletions;
    this.#deletionsSince = since;
    this.#isReplayCut = count > DELETIONS_MAX;
  }
}
