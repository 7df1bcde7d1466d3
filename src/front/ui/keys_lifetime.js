// The editor's fields for a key's TTL and owner, and the sentence that says how a save changes them.

import { display } from './bytes.js';
import { h, notice, textField, update } from './dom.js';
import { durationText, parseDuration } from './format.js';
import { hasEtcdLease } from './keys_locks.js';
import { parseKey } from './keys_names.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {{ttl: string, owner: string}} Lifetime as it is typed; empty for none */

/**
 * @param {{ttlMs: number | null, owner: Uint8Array | null} | null | undefined} item
 * @returns {Lifetime}
 */
export function lifetimeOf(item) {
  return { ttl: item?.ttlMs ? durationText(item.ttlMs) : '', owner: item?.owner ? display(item.owner) : '' };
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
