// The rights and the expiry of the user's credential.

import { json, send } from './api.js';
import { fromJson, startsWith } from './bytes.js';
import { formatDuration } from './format.js';

/**
 * @typedef {object} Rights
 * @property {string | null} name of the token, or null if the cluster asks for none
 * @property {Uint8Array[]} read the readable prefixes, including those of `write`; the empty one covers all keys
 * @property {Uint8Array[]} write
 * @property {boolean} monitor
 * @property {boolean} admin
 * @property {boolean} delegate whether it may manage its child tokens
 */

/**
 * @typedef {object} Context The second argument of a view's mount().
 * @property {Rights} rights fixed while the view is mounted
 * @property {AbortSignal} signal aborts when the view is unmounted
 */

/**
 * @typedef {object} Identity
 * @property {Rights} rights
 * @property {number} [expiresInMs] only if that is soon
 */

/** @typedef {import('./bytes.js').JsonBytes} JsonBytes */
/**
 * @typedef {{name: string, read: JsonBytes[], write: JsonBytes[], monitor: boolean, admin: boolean,
 *   delegate?: boolean, roles?: unknown, expires?: string, ttl_ms?: number}} Whoami
 */

const HOUR_MS = 3_600_000;
const ALL_KEYS = [new Uint8Array()];

/** @type {Rights} */
export const ALL_RIGHTS = { name: null, read: ALL_KEYS, write: ALL_KEYS, monitor: true, admin: true, delegate: true };

/**
 * @param {Uint8Array[]} prefixes `read` or `write` of the rights
 * @param {Uint8Array} key or a prefix
 */
export function covers(prefixes, key) {
  return prefixes.some((prefix) => startsWith(key, prefix));
}

/**
 * The time by which tokens expire. The browser's clock may differ.
 * @param {import('./api.js').Reply} reply
 */
export function timeOfNode({ headers }) {
  return Date.parse(headers.get('Date') ?? '') || Date.now();
}

/**
 * Soon is the last tenth of the TTL, but at least an hour and at most a week.
 * @param {{expires?: string, ttl_ms?: number}} token
 * @param {number} now
 */
export function expiresSoon({ expires, ttl_ms: ttl = 0 }, now) {
  return Date.parse(expires ?? '') - now <= Math.min(Math.max(ttl / 10, HOUR_MS), 7 * 24 * HOUR_MS);
}

/**
 * The largest unit of a duration, such as "3 min" or "89 d".
 * @param {number} ms
 */
export function formatSpan(ms) {
  return formatDuration(Math.max(Math.round(ms / 1000), 1) * 1000).split(' ', 2).join(' ');
}

/** @param {Whoami} whoami */
function rightsOf({ name, read, write, monitor, admin, delegate = false, roles }) {
  if (admin) return { ...ALL_RIGHTS, name };
  // A token may read where it may write, but one of etcd's users may not.
  const readable = [...read, ...(roles ? [] : write)];
  return { name, read: readable.map(fromJson), write: write.map(fromJson), monitor, admin, delegate };
}

/**
 * @param {import('./api.js').Options} [options]
 * @returns {Promise<Identity & {node: string}>}
 */
export async function fetchIdentity(options) {
  const reply = await send({ path: '/-/whoami' }, options);
  const whoami = /** @type {Whoami} */ (json(reply));
  const now = timeOfNode(reply);
  return {
    rights: rightsOf(whoami),
    expiresInMs: expiresSoon(whoami, now) ? Date.parse(whoami.expires ?? '') - now : undefined,
    node: reply.headers.get('Consens-Node') ?? '',
  };
}
