// The requests of the keys view. Each is built once, to be sent and to be shown as a curl line.

import { ApiError, json, send } from './api.js';
import { fromJson, percentDecode, percentEncode, toJson } from './bytes.js';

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
 */

/**
 * @typedef {object} Listed An element of a list or of a watch event: a key without its value, or a common prefix.
 * @property {JsonBytes} [key]
 * @property {JsonBytes} [prefix]
 * @property {number} [created]
 * @property {number} [version]
 * @property {number} [ttl_ms]
 * @property {JsonBytes} [owner]
 * @property {string} [reason] why the key was removed
 */

/**
 * @typedef {Listed & {status: string, items?: Listed[], more?: boolean, count?: number, revision?: number,
 *   value?: JsonBytes, ttl_left_ms?: number}} Result The result of an operation in a transaction.
 */

/** @typedef {{keys: Uint8Array[], count: number}} Owned The first keys of an owner, and the number of all. */

const OWNED_KEYS_SHOWN = 20;

/**
 * Slashes stay readable unless a browser, a proxy or the node would take them for more than bytes.
 * @param {Uint8Array} key
 * @returns {string | null} null for "." and "..", which browsers remove from a path however they are encoded
 */
function pathOf(key) {
  const readable = percentEncode(key, '/');
  if (readable === '.' || readable === '..') return null;
  const isPlain = !readable.startsWith('-/') && readable.split('/').every((segment) => !/^\.{0,2}$/.test(segment));
  return isPlain ? `/${readable}` : `/-/kv/${percentEncode(key)}`;
}

/**
 * @param {object} body
 * @param {Record<string, string>} [headers]
 * @returns {ApiRequest}
 */
function transaction(body, headers = {}) {
  return { method: 'POST', path: '/-/txn', headers, body: JSON.stringify(body) };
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
 */
export function ownedRequest(owner, roots) {
  const options = { owned_by: toJson(owner), keys: true, count: true, limit: OWNED_KEYS_SHOWN };
  return transaction({ then: roots.map((root) => ['list', toJson(root), options]) });
}

/**
 * @param {Uint8Array} owner
 * @param {Uint8Array[]} roots
 * @param {AbortSignal} signal
 * @returns {Promise<Owned>}
 */
export async function readOwned(owner, roots, signal) {
  const results = await resultsOf(ownedRequest(owner, roots), signal);
  const items = results.flatMap((result) => result.items ?? []).slice(0, OWNED_KEYS_SHOWN);
  return {
    keys: items.map((item) => fromJson(item.key ?? '')),
    count: results.reduce((sum, result) => sum + (result.count ?? 0), 0),
  };
}

/**
 * @param {Uint8Array} key
 * @returns {ApiRequest}
 */
export function readRequest(key) {
  const path = pathOf(key);
  return path === null ? transaction({ then: [['get', toJson(key)]] }) : { path };
}

/**
 * @param {Uint8Array} key
 * @param {Result | undefined} result of a get
 * @returns {Item | null}
 */
function itemOfResult(key, result) {
  if (result?.status !== 'ok') return null;
  return {
    key,
    value: fromJson(result.value ?? ''),
    revision: result.revision ?? 0,
    created: result.created ?? 0,
    version: result.version ?? 0,
    ttlMs: result.ttl_ms ?? null,
    expiresAt: result.ttl_left_ms === undefined ? null : performance.now() + result.ttl_left_ms,
    owner: result.owner === undefined ? null : fromJson(result.owner),
  };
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
  return {
    key,
    value,
    revision: Number(headers.get('ETag')?.replace(/\D/g, '')),
    created: Number(headers.get('Consens-Created')),
    version: Number(headers.get('Consens-Version')),
    ttlMs: ttl === null ? null : Number(ttl),
    expiresAt: left === null ? null : performance.now() + Number(left),
    owner: owner === null ? null : percentDecode(owner),
  };
}

/**
 * @param {Uint8Array} key
 * @param {Item | null} known an earlier result, whose value is not transferred again
 * @param {AbortSignal} signal
 * @returns {Promise<Item | null>} null if the key does not exist
 */
export async function readKey(key, known, signal) {
  const request = readRequest(key);
  if (request.body) return itemOfResult(key, (await resultsOf(request, signal))[0]);
  try {
    const headers = known ? { 'If-None-Match': `"${known.revision}"` } : undefined;
    const reply = await send({ ...request, headers }, { signal });
    return itemOfHeaders(key, reply.body, reply.headers);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.status === 404) return null;
    if (error.status !== 304 || !known) throw error;
    const { ttlMs, expiresAt } = itemOfHeaders(key, known.value, error.headers);
    return { ...known, ttlMs, expiresAt };
  }
}

/**
 * Stores a value if the key is still at `revision`, or still missing if that is 0. Without a TTL and an owner, an
 * existing key keeps its own.
 * @param {{key: Uint8Array, value: Uint8Array, revision: number, ttlMs: number | null, owner: Uint8Array | null}} write
 * @param {string} idempotencyKey
 * @returns {ApiRequest}
 */
export function putRequest({ key, value, revision, ttlMs, owner }, idempotencyKey) {
  const keep = revision > 0 && !ttlMs && !owner;
  const path = pathOf(key);
  const once = { 'Idempotency-Key': idempotencyKey };
  if (path === null) {
    const options = { keep: keep || undefined, ttl_ms: ttlMs ?? undefined, owner: owner ? toJson(owner) : undefined };
    const put = ['put', toJson(key), toJson(value), options];
    return transaction({ if: [['revision', toJson(key), '=', revision]], then: [put] }, once);
  }
  const query = [keep && 'keep', ttlMs && `ttl=${durationText(ttlMs)}`, owner && `owner=${percentEncode(owner, '/')}`]
    .filter(Boolean)
    .join('&');
  /** @type {Record<string, string>} */
  const condition = revision > 0 ? { 'If-Match': `"${revision}"` } : { 'If-None-Match': '*' };
  return { method: 'PUT', path: query ? `${path}?${query}` : path, headers: { ...condition, ...once }, body: value };
}

/**
 * @param {Item} item the key is deleted only if it is still at this revision
 * @param {string} idempotencyKey
 * @returns {ApiRequest}
 */
export function deleteRequest({ key, revision }, idempotencyKey) {
  const path = pathOf(key);
  const once = { 'Idempotency-Key': idempotencyKey };
  if (path !== null) return { method: 'DELETE', path, headers: { 'If-Match': `"${revision}"`, ...once } };
  return transaction({ if: [['revision', toJson(key), '=', revision]], then: [['delete', toJson(key)]] }, once);
}

/**
 * @param {Uint8Array} prefix
 * @param {number} [since] 0 starts with future changes
 * @returns {ApiRequest}
 */
export function watchRequest(prefix, since = 0) {
  const scope = prefix.length > 0 ? `&prefix=${percentEncode(prefix, '/')}` : '';
  return { path: `/?watch&keys&every${scope}${since > 0 ? `&since=${since}` : ''}` };
}

const UNITS_MS = new Map([['h', 3_600_000], ['m', 60_000], ['s', 1000], ['ms', 1]]);

/**
 * A duration as the API takes it, such as "90m".
 * @param {number} ms
 */
export function durationText(ms) {
  const [unit, size] = [...UNITS_MS].find(([, each]) => ms % each === 0) ?? ['ms', 1];
  return `${ms / size}${unit}`;
}

/**
 * @param {string} text
 * @returns {number} milliseconds, or 0 if the text is no duration
 */
export function parseDuration(text) {
  const [, count = '0', unit = ''] = /^(\d{1,12}) *([a-z]+)$/.exec(text) ?? [];
  return Number(count) * (UNITS_MS.get(unit) ?? 0);
}
