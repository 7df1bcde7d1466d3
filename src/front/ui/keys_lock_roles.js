// Recognizes locks, and finds their holders and waiters. The store has no such type, so this goes by the conventions
// of their creators: `consens lock` (protocol/api/lock.h), etcd's clients, and the manual's recipes.

import { json, send } from './api.js';
import { display, fromJson, fromText, toText, visible } from './bytes.js';
import { h } from './dom.js';
import { formatCount, formatTime } from './format.js';
import { folderOf, idOf, isSame, keyLink, keyName } from './keys_names.js';
import { listRequest, readKey, readLease, readRequest, resultsOf } from './keys_requests.js';
import { covers } from './session.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {import('./keys_requests.js').Listed} Listed */
/** @typedef {{count: number, unreached: number, callers?: string[]}} Waiters */

/**
 * @typedef {'command' | 'semaphore' | 'seat' | 'marker' | 'record' | 'holder' | 'waiter' | 'awaited'} Role The first
 *   five are keys of `consens lock`, and `holder` is that of any other program. Writes wait for an `awaited` key.
 */

/**
 * @typedef {object} Lock A key's part in a lock.
 * @property {Role} role
 * @property {Child[]} headline
 * @property {string} [hint]
 * @property {Uint8Array[]} [keys] of the seats, or of etcd's waiting clients
 * @property {Waiters | null} [waiters] null if they could not be counted
 */

/**
 * @typedef {object} Reading
 * @property {Uint8Array[]} readable prefixes
 * @property {AbortSignal} signal
 */

const QUEUE_KEYS_MAX = 1000;
const PROBED_FOLDERS_MAX = 20;
const HOLDER_BYTES_MAX = 320;
// The values that `consens lock` writes.
const COMMAND_HOLDER = /^(.*), id [0-9a-f]{16}, process (\d+)$/;
const SEMAPHORE = /^up to (\d+) holders, TTL \d+ ms$/;
const LAST_RUN = /^\d{10}$/;
const LAST_RUN_SUFFIX = '.last';
const LOCK_NAME = /(^|[/._-])(locks?|leader)($|[/._-])/i;
const LEASE_NAME = /\/-?[0-9a-f]{1,16}$/;
const RANDOM_LEASE_NAME = /\/-?[0-9a-f]{8,16}$/;
const SEATS = '.holders/';
const SEAT_NAME = /.\.holders\/[^/]+$/;
// The key with which `consens lock` takes its place among the clients of an etcd lock.
const MARKER_NAME = /\/\.consens-lock$/;
const SEAT_MARKER_NAME = /\/\.consens-lock\/[0-9a-f]{16}$/;

/**
 * A key that expires without a TTL or an owner has a lease of etcd's API.
 * @param {Item} item
 */
export function hasEtcdLease({ expiresAt, ttlMs, owner }) {
  return expiresAt !== null && ttlMs === null && owner === null;
}

/**
 * @param {Uint8Array} key
 * @param {string} suffix
 */
function withSuffix(key, suffix) {
  return Uint8Array.of(...key, ...fromText(suffix));
}

/**
 * @param {Uint8Array} key or the prefix of a semaphore's seats
 * @param {Reading} reading
 * @returns {Promise<Waiters | null>} null if they could not be counted
 */
async function readWaiters(key, { readable, signal }) {
  if (!covers(readable, key)) return null;
  try {
    return /** @type {Waiters} */ (json(await send({ path: `${readRequest(key).path}?waiters` }, { signal })));
  } catch {
    return null;
  }
}

/**
 * @param {Uint8Array} prefix
 * @param {Reading} reading
 * @returns {Promise<{keys: Uint8Array[], isWhole: boolean}>} those directly below it, the oldest first
 */
async function readByAge(prefix, { readable, signal }) {
  if (!covers(readable, prefix)) return { keys: [], isWhole: false };
  const [{ items = [], more }] = await resultsOf(listRequest([{ prefix, limit: QUEUE_KEYS_MAX }]), signal);
  items.sort((a, b) => (a.created ?? 0) - (b.created ?? 0));
  return { keys: items.flatMap(({ key }) => (key ? [fromJson(key)] : [])), isWhole: !more };
}

/** @param {Uint8Array} key */
export function isMarker(key) {
  return MARKER_NAME.test(display(key)) || SEAT_MARKER_NAME.test(display(key));
}

/**
 * Whether a key exists only while `consens lock` holds a lock or waits for it.
 * @param {Listed} item
 */
export function isClaim({ key = '', owner }) {
  return owner !== undefined && isMarker(fromJson(key));
}

/** Recognizes the deleted keys of etcd's locks. A watch shows no leases, so it reads one key of each folder. */
export class ReleasedLocks {
  /** @type {Map<string, boolean>} by folder */
  #isLock = new Map();

  /**
   * @param {Uint8Array} key
   * @param {number} revision of its deletion
   * @param {AbortSignal} signal
   */
  async has(key, revision, signal) {
    const [end] = LEASE_NAME.exec(display(key)) ?? [];
    if (!end) return false;
    const folder = idOf(folderOf(key));
    if (!this.#isLock.has(folder) && this.#isLock.size < PROBED_FOLDERS_MAX) {
      const lease = await readLease(key, revision - 1, signal);
      this.#isLock.set(folder, lease !== 0 && lease === parseInt(end.slice(1), 16));
    }
    return this.#isLock.get(folder) ?? false;
  }
}

/** @param {Uint8Array} key */
function isContender(key) {
  return isMarker(key) || LEASE_NAME.test(display(key));
}

/**
 * @param {Waiters | null} waiters
 * @param {number} count of etcd's clients, which wait as keys
 * @returns {Waiters | null}
 */
function adding(waiters, count) {
  if (waiters) return { ...waiters, count: waiters.count + count };
  return count > 0 ? { count, unreached: 1 } : null;
}

/**
 * Each client of an etcd lock or election creates the key NAME/LEASE, and `consens lock` a marker.
 * @param {Uint8Array} key
 * @param {Reading} reading
 * @returns {Promise<Lock | null>} null if the key has neighbors that belong to no lock
 */
async function readQueued(key, reading) {
  const { keys, isWhole } = await readByAge(folderOf(key), reading);
  const name = folderOf(key).subarray(0, -1);
  const hint = 'In an etcd lock or election, the oldest key is the holder.';
  if (keys.length === 0 || !keys.every(isContender)) return null;
  if (!isWhole) {
    const headline = [`More than ${formatCount(QUEUE_KEYS_MAX)} keys compete for `, keyName(name), '.'];
    return { role: 'holder', headline, hint };
  }
  const place = keys.findIndex((each) => isSame(each, key));
  if (place < 0) return null;
  if (place > 0) {
    const headline = ['Waits for the lock ', keyName(name), ', held by ', keyLink(keys[0]), '.'];
    const position = `Place ${formatCount(place)} of ${formatCount(keys.length - 1)} in the queue.`;
    return { role: 'waiter', headline, hint: `${position} ${hint}` };
  }
  const commands = keys.some(isMarker) ? await readWaiters(name, reading) : { count: 0, unreached: 0 };
  const headline = ['Holds the lock ', keyName(name), '.'];
  const waiters = adding(commands, keys.length - 1);
  return { role: isMarker(key) ? 'marker' : 'holder', headline, hint, keys: keys.slice(1), waiters };
}

/**
 * @param {string} value of a lock or a seat
 * @returns {Child[]}
 */
function heldBy(value) {
  const [, host = value, process] = COMMAND_HOLDER.exec(value) ?? [];
  return value ? [' held by ', h('strong', {}, visible(host)), process ? `, process ${process}.` : '.'] : [' held.'];
}

/**
 * A key that has a TTL, and may be the lock itself.
 * @param {Item} item
 * @param {string} value
 * @param {Reading} reading
 * @returns {Promise<Lock | null>}
 */
async function readNamed({ key, created }, value, reading) {
  const token = `Its fencing token is ${created}.`;
  if (SEAT_NAME.test(display(key))) {
    const hint = `It belongs to the semaphore ${display(folderOf(key)).slice(0, -SEATS.length)}. ${token}`;
    const role = COMMAND_HOLDER.test(value) ? 'seat' : 'holder';
    return { role, headline: ['Seat', ...heldBy(value)], hint, waiters: await readWaiters(folderOf(key), reading) };
  }
  const [below, direct] = await Promise.all([readByAge(withSuffix(key, '/'), reading), readWaiters(key, reading)]);
  const contenders = below.keys.some(isMarker) ? below.keys.filter(isContender) : [];
  const [first, ...rest] = contenders;
  const clients = rest.filter((each) => !isMarker(each));
  const waiters = adding(direct, rest.length);
  if (first && !isMarker(first)) {
    const hint = "This key belongs to consens lock, which waits for the earlier clients of etcd's API.";
    return { role: 'waiter', headline: ['Lock held by ', keyLink(first), '.'], hint, keys: clients, waiters };
  }
  const [, seatsMax] = SEMAPHORE.exec(value) ?? [];
  if (seatsMax) {
    const prefix = withSuffix(key, SEATS);
    const [seats, queued] = await Promise.all([readByAge(prefix, reading), readWaiters(prefix, reading)]);
    const taken = seats.isWhole ? `${seats.keys.length} of ${seatsMax} seats held` : `${seatsMax} seats`;
    const callers = [...queued?.callers ?? [], ...waiters?.callers ?? []];
    const all = adding(queued && { ...queued, callers }, waiters?.count ?? 0);
    return { role: 'semaphore', headline: [`Semaphore with ${taken}.`], keys: seats.keys, waiters: all };
  }
  const lock = { headline: ['Lock', ...heldBy(value)], keys: clients, waiters };
  if (first || COMMAND_HOLDER.test(value)) {
    return { role: 'command', hint: `It was taken with consens lock or /-/json/lock. ${token}`, ...lock };
  }
  if (!direct?.count && !(value && LOCK_NAME.test(display(key)))) return null;
  const clues = `Its ${direct?.count ? 'waiters' : 'name'} and its expiry`;
  return { role: 'holder', hint: `${clues} suggest a lock, whose value names the holder. ${token}`, ...lock };
}

/**
 * @param {Item} item
 * @param {Uint8Array[]} readable prefixes
 * @param {AbortSignal} signal
 * @returns {Promise<Lock | null>} null unless the key looks like a part of a lock, or writes wait for it
 */
export async function readLock(item, readable, signal) {
  const reading = { readable, signal };
  const { key, owner } = item;
  const name = display(key);
  const value = item.value.length <= HOLDER_BYTES_MAX ? (toText(item.value) ?? '') : '';
  if (hasEtcdLease(item) ? LEASE_NAME.test(name) : owner && MARKER_NAME.test(name)) return readQueued(key, reading);
  if (owner && SEAT_MARKER_NAME.test(name) && SEAT_NAME.test(display(owner))) {
    return { role: 'marker', headline: ['Marks the seat ', keyLink(owner), '.'] };
  }
  if (item.ttlMs !== null && name.endsWith(LAST_RUN_SUFFIX) && LAST_RUN.test(value)) {
    const time = new Date(Number(value) * 1000).toISOString();
    const run = Number(value) > 0 ? `last succeeded at ${formatTime(time)}` : 'has not succeeded yet';
    const job = keyName(key.subarray(0, -LAST_RUN_SUFFIX.length));
    return { role: 'record', headline: ['The periodic job ', job, ` ${run}.`] };
  }
  if (item.expiresAt !== null) return readNamed(item, value, reading);
  const waiters = await readWaiters(key, reading);
  if (!waiters?.count) return null;
  return { role: 'awaited', headline: ['Writes wait for this key, which never expires.'], waiters };
}

/** Finds the held locks among the keys of a prefix, page by page. */
export class HeldLocks {
  /** @type {Map<string, Uint8Array>} */
  #locks = new Map();
  /** @type {Map<string, Uint8Array>} one key of each folder that may be an etcd lock: a list shows no leases */
  #queued = new Map();
  /** @type {Map<string, Uint8Array>} the locks that own a marker: a deletion of the prefix skips both */
  guarded = new Map();
  markerCount = 0;

  /** @param {Listed[]} items as the node has listed them */
  add(items) {
    for (const { key = '', owner, ttl_ms: ttlMs } of items) {
      const name = typeof key === 'string' ? key : display(fromJson(key));
      if (owner !== undefined) {
        if (!isMarker(fromJson(key))) continue;
        this.guarded.set(idOf(fromJson(owner)), fromJson(owner));
        this.markerCount++;
      } else if (ttlMs !== undefined) {
        const isNamed = SEAT_NAME.test(name) || (LOCK_NAME.test(name) && !name.endsWith(LAST_RUN_SUFFIX));
        if (isNamed) this.#note(fromJson(key));
      } else if (this.#queued.size < PROBED_FOLDERS_MAX && RANDOM_LEASE_NAME.test(name)) {
        this.#queued.set(idOf(folderOf(fromJson(key))), fromJson(key));
      }
    }
  }

  /** @param {Uint8Array} key */
  #note(key) {
    this.#locks.set(idOf(key), key);
  }

  /**
   * The locks that a deletion of the prefix would release. Call it after the last page.
   * @param {AbortSignal} signal
   */
  async names(signal) {
    for (const key of this.#queued.values()) {
      const item = await readKey(key, null, signal);
      if (item && hasEtcdLease(item)) this.#note(folderOf(key).subarray(0, -1));
    }
    return [...this.#locks].flatMap(([id, key]) => (this.guarded.has(id) ? [] : [key]));
  }
}
