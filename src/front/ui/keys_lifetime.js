// The editor's fields for a key's TTL and owner, and the sentence that says how a save changes them.

import { display } from './bytes.js';
import { h, notice, textField, update } from './dom.js';
import { durationText, parseDuration } from './format.js';
import { hasEtcdLease } from './keys_locks.js';
import { parseKey } from './keys_names.js';
import { readKey, readLease } from './keys_requests.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {{ttl: string, owner: string}} Lifetime as it is typed; empty for none */
/** @typedef {{revision: number, lifetime: Lifetime}} Origin The state that a save replaces. Revision 0 is no key. */

/**
 * @param {{ttlMs: number | null, owner: Uint8Array | null} | null | undefined} item
 * @returns {Lifetime}
 */
export function lifetimeOf(item) {
  return { ttl: item?.ttlMs ? durationText(item.ttlMs) : '', owner: item?.owner ? display(item.owner) : '' };
}

/**
 * @param {Item | null} item
 * @returns {Origin}
 */
export function originOf(item) {
  return { revision: item?.revision ?? 0, lifetime: lifetimeOf(item) };
}

/**
 * A renewal can change the TTL without a new revision, so the condition of a save would miss it.
 * @param {Uint8Array} key
 * @param {Origin} origin
 * @param {Item | null} known
 * @param {AbortSignal} signal
 * @returns {Promise<Item | null>} the key, if only its TTL differs
 */
export async function findRenewal(key, { revision, lifetime }, known, signal) {
  // If the node is away, the save says so.
  const item = revision > 0 ? await readKey(key, known, signal).catch(() => null) : null;
  return item?.revision === revision && lifetimeOf(item).ttl !== lifetime.ttl ? item : null;
}

export class LifetimeInput {
  #ttl = textField('TTL', 'Optional, such as 30s, 1h30m or 7d.');
  #owner = textField('Owner', 'Optional. The key is deleted with its owner.');
  #effect = h('div', { role: 'status' });
  element = h('div', { class: 'value-view' },
    h('div', { class: 'pair' }, this.#ttl.element, this.#owner.element), this.#effect);

  /** @param {Lifetime} start */
  constructor({ ttl, owner }) {
    this.#ttl.input.value = ttl;
    this.#owner.input.value = owner;
  }

  /** @returns {Lifetime} also of invalid input */
  state() {
    return { ttl: this.#ttl.input.value, owner: this.#owner.input.value };
  }

  /** Throws if the input is invalid. */
  read() {
    const { ttl, owner } = this.state();
    if (ttl.trim() && !parseDuration(ttl)) {
      throw new Error('A TTL is longer than 0 and has a unit, as in 500ms, 1.5s, 1h30m or 7d. '
        + 'Leave it empty for a key that does not expire.');
    }
    return { ttlMs: parseDuration(ttl) || null, owner: owner ? parseKey(owner) : null };
  }

  /**
   * @param {Lifetime} stored
   * @returns {string[]} a phrase for each field that differs
   */
  changesFrom(stored) {
    const { ttl, owner } = this.state();
    const ttlMs = parseDuration(ttl);
    const typed = { ttl: ttlMs ? durationText(ttlMs) : ttl.trim(), owner: display(parseKey(owner)) };
    return /** @type {const} */ ([['ttl', 'TTL'], ['owner', 'owner']])
      .filter(([field]) => typed[field] !== stored[field])
      .map(([field, name]) => `the ${name} from ${stored[field] || 'none'} to ${typed[field] || 'none'}`);
  }

  /**
   * @param {Item} restored
   * @param {Item | null} stored
   * @param {AbortSignal} signal
   * @returns {Promise<import('./action.js').Question | null>} if a value that had a lease would become permanent
   */
  async askAboutLease(restored, stored, signal) {
    const { ttlMs, owner } = this.read();
    const mayEnd = ttlMs || owner || restored.ttlMs || restored.owner || (stored && hasEtcdLease(stored));
    if (mayEnd || await readLease(restored.key, restored.revision, signal) === 0) return null;
    return {
      headline: 'This value had an etcd lease, which Restore cannot attach.',
      text: 'Without a TTL, the key never expires. Undo, under Recent deletions, restores a key with its lease.',
      answer: 'Restore without a lease', consent: 'lease',
    };
  }

  /** @param {Item | null} stored the key that a save replaces */
  drawEffect(stored) {
    update(this.#effect, stored && this.#describe(stored));
  }

  /** @param {Item} stored */
  #describe(stored) {
    const changes = this.changesFrom(lifetimeOf(stored));
    const hasLease = hasEtcdLease(stored);
    if (changes.length > 0) {
      const lease = hasLease && ', and detaches the key from its etcd lease';
      return notice('warning', `Saving changes ${changes.join(', and ')}`, lease, '.');
    }
    if (hasLease) return h('p', { class: 'hint' }, 'The key keeps its etcd lease, and is deleted when that ends.');
    return stored.ttlMs !== null && h('p', { class: 'hint' }, 'Saving restarts the TTL.');
  }
}
