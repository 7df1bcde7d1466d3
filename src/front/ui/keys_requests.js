// The requests of the keys view. Each is built once, to be sent and to be shown as a curl line.
// A proxy may merge slashes, resolve dots and decode escapes, so a key travels only in a body or in hexadecimal.

import { ApiError, json, send } from './api.js';
import { display, fromJson, hex, percentDecode, toJson, toText } from './bytes.js';
import { durationText } from './format.js';

/** @typedef {import('./api.js').ApiRequest} ApiRequest */
/** @typedef {import('./bytes.js').JsonBytes} JsonBytes */

/**
 * @typedef {object} Item A key as it was read.
 * @property {Uint8Array} key
 * @property {Uint8Array} value
 * @property {number} revision
 * @property {number} created
 * @property {number} version
 * @property {number | null} ttlMs
 * @property {number | null} expiresAt on the clock of performance.now(); also set by an owner's TTL or an etcd lease
 * @property {Uint8Array | null} owner
 * @property {string | null} user who wrote it, ready to be shown; null if that is not known
 */

/**
 * @typedef {object} Listed An element of a list or of a watch event: a key without its value, or a common prefix.
 * @property {JsonBytes} [key]
 * @property {JsonBytes} [prefix]
 * @property {number} [revision]
 * @property {number} [created]
 * @property {number} [version]
 * @property {number} [ttl_ms]
 * @property {JsonBytes} [owner]
 * @property {Listed} [previous] the key before the change, if the watch asks for that
 * @property {JsonBytes} [user] who wrote or deleted it; userOf() makes it a string or null
 * @property {string} [reason] why the key was removed
 */

/**
 * @typedef {{status: string, items?: Listed[], more?: boolean, count?: number}} Result The result of a list in a
 *   transaction.
 */

/**
 * @typedef {{keys: Uint8Array[], count: number, revision?: number}} Owned The first keys of an owner, the number of
 *   all, and the latest revision of those first keys.
 */

const OWNED_KEYS_SHOWN = 20;
const EXPORT_PAGE_KEYS = 10_000;

/** @param {{user?: JsonBytes}} listed */
export function userOf({ user }) {
  return user ? display(fromJson(user)) : null;
}

/** @param {Uint8Array} bytes */
function toHex(bytes) {
  return Array.from(bytes, hex).join('');
}

/**
 * A curl line may name a key as people would, if it has only words between single slashes.
 * @param {Uint8Array} bytes
 * @returns {string | null}
 */
function plainText(bytes) {
  const text = toText(bytes) ?? '';
  return /^\w+(?:[-./]\w+)*\/?$/.test(text) ? text : null;
}

/**
 * @param {Uint8Array | null} key null for the root
 * @param {(string | [string, Uint8Array])[]} [options] of the query; a pair has a key as its value
 * @returns {{path: string, readablePath: string}}
 */
function target(key, options = []) {
  const form = (/** @type {(bytes: Uint8Array) => string | null} */ textOf) => {
    const name = key ? textOf(key) : '';
    const path = key && (name === null || name.endsWith('/')) ? `/-/hex/${toHex(key)}` : `/${name}`;
    const query = options.map((option) => {
      if (typeof option === 'string') return option;
      const text = textOf(option[1]);
      return text === null ? `${option[0]}-hex=${toHex(option[1])}` : `${option[0]}=${text}`;
    });
    return query.length > 0 ? `${path}?${query.join('&')}` : path;
  };
  return { path: form(() => null), readablePath: form(plainText) };
}

/**
 * @param {object} body
 * @returns {ApiRequest}
 */
function transaction(body) {
  return { method: 'POST', path: '/-/txn', body: JSON.stringify(body) };
}

/**
 * @param {ApiRequest} request a transaction
 * @param {AbortSignal} signal
 */
export async function resultsOf(request, signal) {
  return /** @type {{results: Result[]}} */ (json(await send(request, { signal }))).results;
}

/**
 * Only a transaction lists keys with their TTLs and owners, but without their values.
 * @param {{prefix: Uint8Array, after?: Uint8Array, limit: number}[]} pages
 */
export function listRequest(pages) {
  const then = pages.map(({ prefix, after, limit }) => {
    return ['list', toJson(prefix), { keys: true, delimiter: '/', limit, after: after && toJson(after) }];
  });
  return transaction({ then });
}

/**
 * @param {Uint8Array} owner
 * @param {Uint8Array[]} roots the readable prefixes, which do not overlap
 * @param {number} limit
 */
function ownedLists(owner, roots, limit) {
  return roots.map((root) => ['list', toJson(root), { owned_by: toJson(owner), keys: true, count: true, limit }]);
}

/**
 * @param {Uint8Array} owner
 * @param {Uint8Array[]} roots
 */
export function ownedRequest(owner, roots, limit = OWNED_KEYS_SHOWN) {
  return transaction({ then: ownedLists(owner, roots, limit) });
}

/**
 * Each owner has a result for each root.
 * @param {Uint8Array[]} owners
 * @param {Uint8Array[]} roots
 */
export function ownedCountsRequest(owners, roots) {
  return transaction({ then: owners.flatMap((owner) => ownedLists(owner, roots, 1)) });
}

/**
 * Lists all keys with the prefix, without folders and without values.
 * @param {Uint8Array} prefix
 * @param {{after?: Uint8Array, limit: number, count?: boolean}} page
 */
export function keysRequest(prefix, { after, limit, count }) {
  return transaction({ then: [['list', toJson(prefix), { keys: true, limit, count, after: after && toJson(after) }]] });
}

/**
 * Reads a page of keys without values. It ends at about 1 MiB, whereas a transaction fails if it is too large.
 * @param {Uint8Array} prefix
 * @param {{after?: Uint8Array, limit: number, count?: boolean}} page
 * @param {AbortSignal} signal
 */
export async function readNames(prefix, { after, limit, count }, signal) {
  const body = JSON.stringify({ prefix: toJson(prefix), keys: true, limit, count, after: after && toJson(after) });
  return /** @type {Result} */ (json(await send({ method: 'POST', path: '/-/json/list', body }, { signal })));
}

/**
 * @param {Uint8Array} prefix
 * @param {number} revision 0 for the latest
 * @param {Uint8Array | null} after
 * @returns {ApiRequest}
 */
export function exportRequest(prefix, revision, after, limit = EXPORT_PAGE_KEYS) {
  /** @type {(string | [string, Uint8Array])[]} */
  const options = [`limit=${limit}`];
  if (prefix.length > 0) options.push(['prefix', prefix]);
  if (revision > 0) options.push(`revision=${revision}`);
  if (after) options.push(['after', after]);
  return { ...target(null, options), headers: { Accept: 'application/x-ndjson, application/problem+json' } };
}

/**
 * Deletes the keys with the prefix, unless that field of any of them is above `revision`.
 * @param {Uint8Array} prefix not empty
 * @param {{field: 'revision' | 'created', revision: number, isPartial: boolean, isForced: boolean}} terms
 * @param {string} idempotencyKey
 * @returns {ApiRequest}
 */
export function clearRequest(prefix, { field, revision, isPartial, isForced }, idempotencyKey) {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  // A range that ends at a zero byte has no end.
  const end = last < 0 ? Uint8Array.of(0) : Uint8Array.of(...prefix.subarray(0, last), prefix[last] + 1);
  const condition = [field, toJson(prefix), '<', revision + 1, { end: toJson(end) }];
  const clear = ['clear', toJson(prefix), ...(isPartial ? [{ partial: true }] : [])];
  const request = transaction({ if: [condition], then: [clear] });
  const path = isForced ? request.path : `${request.path}?undoable`;
  return { ...request, path, headers: { 'Idempotency-Key': idempotencyKey } };
}

/**
 * @param {Uint8Array} owner
 * @param {Uint8Array[]} roots
 * @param {AbortSignal} signal
 * @returns {Promise<Owned>}
 */
export async function readOwned(owner, roots, signal, limit = OWNED_KEYS_SHOWN) {
  const results = await resultsOf(ownedRequest(owner, roots, limit), signal);
  const items = results.flatMap((result) => result.items ?? []).slice(0, limit);
  return {
    keys: items.map((item) => fromJson(item.key ?? '')),
    count: results.reduce((sum, result) => sum + (result.count ?? 0), 0),
    revision: Math.max(0, ...items.map((item) => item.revision ?? 0)),
  };
}

/**
 * @param {Uint8Array} key
 * @param {number | null} [revision] null for the latest
 * @returns {ApiRequest}
 */
export function readRequest(key, revision = null) {
  return target(key, revision === null ? [] : [`revision=${revision}`]);
}

/**
 * @param {Uint8Array} key
 * @param {Uint8Array} value
 * @param {Headers} headers
 * @returns {Item}
 */
function itemOfHeaders(key, value, headers) {
  const ttl = headers.get('Consens-TTL-Ms');
  const left = headers.get('Consens-TTL-Left-Ms');
  const owner = headers.get('Consens-Owner');
  const user = headers.get('Consens-User');
  return {
    key,
    value,
    revision: Number(headers.get('ETag')?.replace(/\D/g, '')),
    created: Number(headers.get('Consens-Created')),
    version: Number(headers.get('Consens-Version')),
    ttlMs: ttl === null ? null : Number(ttl),
    expiresAt: left === null ? null : performance.now() + Number(left),
    owner: owner === null ? null : percentDecode(owner),
    user: user === null ? null : display(percentDecode(user)),
  };
}

/**
 * @param {Uint8Array} key
 * @param {Item | null} known an earlier result, whose value is not transferred again
 * @param {AbortSignal} signal
 * @returns {Promise<Item | null>} null if the key does not exist
 */
export async function readKey(key, known, signal) {
  try {
    const headers = known ? { 'If-None-Match': `"${known.revision}"` } : undefined;
    const reply = await send({ ...readRequest(key), headers }, { signal });
    return itemOfHeaders(key, reply.body, reply.headers);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    // The 404 of a proxy says nothing about the key.
    if (error.status === 404 && error.headers.has('Consens-Revision')) return null;
    if (error.status !== 304 || !known) throw error;
    const { ttlMs, expiresAt } = itemOfHeaders(key, known.value, error.headers);
    return { ...known, ttlMs, expiresAt };
  }
}

/**
 * @param {Uint8Array} key
 * @param {number | null} revision null for the latest
 * @param {AbortSignal} signal
 * @returns {Promise<{item: Item | null, revision: number}>} with the store's revision that was read
 */
export async function readKeyAt(key, revision, signal) {
  try {
    const { body, headers } = await send(readRequest(key, revision), { signal });
    return { item: itemOfHeaders(key, body, headers), revision: Number(headers.get('Consens-Revision')) };
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 404 && error.headers.has('Consens-Revision'))) throw error;
    return { item: null, revision: Number(error.headers.get('Consens-Revision')) };
  }
}

/**
 * Only an export names the etcd lease of a key.
 * @param {Uint8Array} key
 * @param {number} revision at which it exists
 * @param {AbortSignal} signal
 * @returns {Promise<number>} rounded; 0 for none, or if it cannot be read
 */
export async function readLease(key, revision, signal) {
  try {
    const reply = await send(exportRequest(key, revision, null, 1), { signal });
    return /** @type {{lease?: number}} */ (json(reply)).lease ?? 0;
  } catch {
    return 0;
  }
}

/**
 * @param {Uint8Array} key
 * @param {number} revision at which the key exists, or which has deleted it
 * @param {AbortSignal} signal
 * @returns {Promise<string | null>} the time of its last change up to there, if the node has recorded it
 */
export async function readTime(key, revision, signal) {
  try {
    return (await send({ ...readRequest(key, revision), method: 'HEAD' }, { signal })).headers.get('Consens-Time');
  } catch (error) {
    if (!(error instanceof ApiError && [404, 410].includes(error.status))) throw error;
    return error.headers.get('Consens-Time');
  }
}

/**
 * Streams each change of the key after `since`, without values.
 * @param {Uint8Array} key
 * @param {number} since
 * @returns {ApiRequest}
 */
export function replayRequest(key, since) {
  return target(key, ['watch', 'keys', 'every', `since=${since}`]);
}

/**
 * Stores a value if the key is still at `revision`, or still missing if that is 0.
 * @param {{key: Uint8Array, value: Uint8Array, revision: number, lifetime: Pick<Item, 'ttlMs' | 'owner'> | null}} write
 *   with a `lifetime` of null, the key keeps its TTL, its owner and its etcd lease
 * @param {string} idempotencyKey
 * @returns {ApiRequest}
 */
export function putRequest({ key, value, revision, lifetime }, idempotencyKey) {
  /** @type {(string | [string, Uint8Array])[]} */
  const options = [];
  if (!lifetime) options.push('keep');
  if (lifetime?.ttlMs) options.push(`ttl=${durationText(lifetime.ttlMs)}`);
  if (lifetime?.owner) options.push(['owner', lifetime.owner]);
  /** @type {Record<string, string>} */
  const condition = revision > 0 ? { 'If-Match': `"${revision}"` } : { 'If-None-Match': '*' };
  const headers = { ...condition, 'Idempotency-Key': idempotencyKey };
  return { method: 'PUT', ...target(key, options), headers, body: value };
}

/**
 * @param {Item} item the key is deleted only if it is still at this revision
 * @param {string} idempotencyKey
 * @param {{isForced: boolean, breaksLock: boolean}} consents even if the history cannot hold it, or it is a held lock
 * @returns {ApiRequest}
 */
export function deleteRequest({ key, revision }, idempotencyKey, { isForced, breaksLock }) {
  const headers = { 'If-Match': `"${revision}"`, 'Idempotency-Key': idempotencyKey };
  const options = [...isForced ? [] : ['undoable'], ...breaksLock ? ['break-lock'] : []];
  return { method: 'DELETE', ...target(key, options), headers };
}

/**
 * Previews one page of an undo. If it is confirmed, it writes that page.
 * @param {number} revision to revert
 * @param {Uint8Array} prefix empty for all keys
 * @param {{after?: Uint8Array, asOf?: number, isConfirmed?: boolean}} page `asOf` is the revision of the preview
 * @returns {ApiRequest}
 */
export function undoRequest(revision, prefix, { after, asOf, isConfirmed }) {
  /** @type {(string | [string, Uint8Array])[]} */
  const options = [`revision=${revision}`];
  // The prefix is one of the user's rights, which may have any form.
  if (prefix.length > 0) options.push(['prefix', prefix], 'partial', 'all');
  if (after) options.push(['after', after]);
  if (asOf !== undefined) options.push(`as-of=${asOf}`);
  if (isConfirmed) options.push('yes');
  const { path, readablePath } = target(null, options);
  return { method: 'POST', path: `/-/undo${path.slice(1)}`, readablePath: `/-/undo${readablePath.slice(1)}` };
}

/**
 * Streams each change after `since`, with the TTL and the owner that the key had before.
 * @param {Uint8Array} prefix
 * @param {number} since
 */
export function deletionsRequest(prefix, since) {
  return watchRequest(prefix, since, ['prev-item']);
}

/**
 * @param {Uint8Array} prefix
 * @param {number} [since] 0 starts with future changes
 * @param {string[]} [flags]
 * @returns {ApiRequest}
 */
export function watchRequest(prefix, since = 0, flags = []) {
  /** @type {(string | [string, Uint8Array])[]} */
  const options = ['watch', 'keys', 'every', ...flags];
  if (prefix.length > 0) options.push(['prefix', prefix]);
  if (since > 0) options.push(`since=${since}`);
  return target(null, options);
}
