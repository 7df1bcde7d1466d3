// Recognizes locks. The store has no such type, so this goes by the conventions of those who create them.

import { display, fromJson, toText, visible } from './bytes.js';
import { h, icon } from './dom.js';
import { formatCount, plural } from './format.js';
import { folderOf, isSame, keyLink, keyName } from './keys_names.js';
import { listRequest, resultsOf } from './keys_requests.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {{keys: Uint8Array[], isWhole: boolean}} Queue The keys of an etcd lock, the holder's first. */

const QUEUE_KEYS_MAX = 1000;
const HOLDER_BYTES_MAX = 320;
// The value that `consens lock` writes.
const COMMAND_HOLDER = /^(.*), id [0-9a-f]{16}, process (\d+)$/;
const LOCK_NAME = /(^|[/._-])(locks?|leader)($|[/._-])/i;
const LEASE_NAME = /\/[0-9a-f]{1,16}$/;
// The key with which `consens lock` takes its place among the clients of an etcd lock.
const MARKER_NAME = /\/\.consens-lock$/;

/**
 * A key that expires without a TTL or an owner has a lease of etcd's API.
 * @param {Item} item
 */
export function hasEtcdLease({ expiresAt, ttlMs, owner }) {
  return expiresAt !== null && ttlMs === null && owner === null;
}

/**
 * Each client of an etcd lock or election creates the key NAME/LEASE, and `consens lock` a marker.
 * @param {Item} item
 */
export function isQueued(item) {
  const name = display(item.key);
  return hasEtcdLease(item) ? LEASE_NAME.test(name) : item.owner !== null && MARKER_NAME.test(name);
}

/**
 * @param {Uint8Array} key for which isQueued() is true
 * @param {AbortSignal} signal
 * @returns {Promise<Queue | null>} null if the key has neighbors that belong to no lock
 */
export async function readQueue(key, signal) {
  const request = listRequest([{ prefix: folderOf(key), limit: QUEUE_KEYS_MAX }]);
  const [{ items = [], more }] = await resultsOf(request, signal);
  const keys = items.sort((a, b) => (a.created ?? 0) - (b.created ?? 0)).map((item) => fromJson(item.key ?? ''));
  const isContender = (/** @type {string} */ name) => LEASE_NAME.test(name) || MARKER_NAME.test(name);
  return keys.map((each) => display(each)).every(isContender) ? { keys, isWhole: !more } : null;
}

/**
 * @param {import('./dom.js').Child[]} headline
 * @param {string} detail
 */
function lockNotice(headline, detail) {
  const text = h('div', {}, h('p', {}, ...headline), h('p', { class: 'hint' }, detail));
  return h('div', { class: 'notice info' }, icon('lock'), text);
}

/**
 * @param {Item} item
 * @param {Queue} queue
 */
function describeQueue({ key }, { keys, isWhole }) {
  const lock = keyName(folderOf(key).subarray(0, -1));
  const rule = 'In an etcd lock or election, the oldest key is the holder.';
  if (!isWhole) return lockNotice(['More than ', formatCount(QUEUE_KEYS_MAX), ' keys compete for ', lock, '.'], rule);
  const place = keys.findIndex((each) => isSame(each, key));
  if (place < 0) return null;
  if (place === 0) return lockNotice(['Holds the lock ', lock, `, with ${plural(keys.length - 1, 'waiter')}.`], rule);
  const headline = ['Waits for the lock ', lock, ', held by ', keyLink(keys[0]), '.'];
  return lockNotice(headline, `Place ${formatCount(place)} of ${formatCount(keys.length - 1)} in the queue. ${rule}`);
}

/**
 * @param {Item} item
 * @param {Queue | null} queue
 * @returns {HTMLElement | null} null unless the key looks like a lock
 */
export function describeLock(item, queue) {
  if (queue) return describeQueue(item, queue);
  const holder = item.expiresAt !== null && item.value.length <= HOLDER_BYTES_MAX && toText(item.value);
  if (!holder) return null;
  const token = `fencing token is ${item.created}.`;
  const [, host, process] = COMMAND_HOLDER.exec(holder) ?? [];
  if (process) {
    const headline = ['Lock held by ', h('strong', {}, visible(host)), `, process ${process}.`];
    const origin = "It was taken with consens lock, which first waits for earlier clients of etcd's API.";
    return lockNotice(headline, `${origin} Its ${token}`);
  }
  if (!LOCK_NAME.test(display(item.key))) return null;
  const headline = ['Lock held by ', h('strong', {}, visible(holder)), '.'];
  return lockNotice(headline, `Its name and its expiry suggest a lock, whose value names the holder. Its ${token}`);
}
