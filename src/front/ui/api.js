// Requests to the node that served the page, through its public HTTP API.

import { fromText, toBase64 } from './bytes.js';
import { isProxied, proxyProblem } from './proxy.js';

/**
 * @typedef {object} ApiRequest Describes a request once, both to send it and to show it as a curl line.
 * @property {string} path starts with "/", is percent-encoded, and includes the query
 * @property {string} [readablePath] the same target for the curl line, with simple keys as text
 * @property {string} [method] GET by default
 * @property {Record<string, string>} [headers]
 * @property {Uint8Array | string} [body]
 */

/**
 * @typedef {object} Options
 * @property {AbortSignal} [signal] rejects the call with the signal's reason, which is no ApiError
 * @property {number} [timeoutMs] the longest silence of the node, before the response or within its body
 */

/** @typedef {{status: number, headers: Headers, body: Uint8Array}} Reply */
/** @typedef {{code?: string, detail?: string, applied?: string, retryable?: boolean}} Problem */
/** @typedef {{token?: string, user?: string, password?: string, certificate?: boolean}} Credential */

// Twice the node's default timeout, so that its own answer arrives first.
const TIMEOUT_MS = 10_000;
// An idle watch sends an event every 15 s.
const STREAM_TIMEOUT_MS = 40_000;
// Each request renews the cookie, so that of a crashed tab soon expires.
const MASK_SECONDS = 60;

// The node's messages name a manual without its place.
const MANUAL = /(?<=[ (])[a-z-]+\.md\b/;
const MANUALS_PLACE = 'The package has the manuals in /usr/share/doc/consens, and the source in config/docs.';

/** The URL of the API, without a final slash. The page is at ROOT/-/ui/, also behind a proxy's path prefix. */
export const ROOT = new URL('../..', location.origin + location.pathname).href.slice(0, -1);

export class ApiError extends Error {
  /**
   * @param {number} status 0 if the node did not answer, also if a proxy did in its place
   * @param {Problem} problem
   * @param {Headers} headers
   */
  constructor(status, problem, headers = new Headers()) {
    super(problem.detail ?? `The request failed with status ${status}.`);
    this.status = status;
    this.headers = headers;
    /** The node's whole error object. */
    this.problem = problem;
    this.code = problem.code ?? '';
    this.detail = this.message;
    /** "no", or "unknown" if a write may have been applied. */
    this.applied = problem.applied ?? 'unknown';
    this.retryable = problem.retryable ?? false;
  }
}

/**
 * The message of a caught error, as a sentence.
 * @param {unknown} error
 */
export function explain(error) {
  const text = error instanceof Error ? error.message : String(error);
  // A message may start with a node's name, which must keep its case.
  const sentence = text.replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase()).replace(/(?<![.?!])$/, '.');
  return MANUAL.test(text) && !text.includes(MANUALS_PLACE) ? `${sentence} ${MANUALS_PLACE}` : sentence;
}

/** Emits "change" when `online` changes, and "unauthorized" when the node rejects the current credential. */
class Connection extends EventTarget {
  online = true;
  /** Whether the node's last response came through a proxy. */
  isProxied = false;
  #period = new AbortController();

  /** Aborts at the next change of `online`. A request that is under way then may wait on a dead connection. */
  get unchanged() {
    return this.#period.signal;
  }

  /** @param {boolean} online */
  report(online) {
    if (online === this.online) return;
    this.online = online;
    this.#period.abort(new ApiError(0, { code: 'unreachable', detail: 'The connection to the node failed.' }));
    this.#period = new AbortController();
    this.dispatchEvent(new Event('change'));
  }
}

export const connection = new Connection();

/**
 * Resolves once the node answers, or the signal aborts. The frame probes the node every second.
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
export function whenOnline(signal) {
  return new Promise((resolve) => {
    const done = () => {
      connection.removeEventListener('change', done);
      signal.removeEventListener('abort', done);
      resolve();
    };
    connection.addEventListener('change', done);
    signal.addEventListener('abort', done);
    if (connection.online || signal.aborted) done();
  });
}

/** @type {Credential} */
let credential = {};

export function getCredential() {
  return credential;
}

/** @type {{id: string, bytes: Uint8Array} | null} A mask hides only one credential. */
let mask = null;

/** @param {number} seconds 0 deletes the cookie */
function storeMask(seconds) {
  if (!mask) return;
  const scope = `Path=${new URL(ROOT).pathname}; SameSite=Strict${location.protocol === 'https:' ? '; Secure' : ''}`;
  document.cookie = `consens-mask-${mask.id}=${toBase64(mask.bytes)}; Max-Age=${seconds}; ${scope}`;
  // Reading waits until the browser has stored it.
  void document.cookie;
}

addEventListener('pagehide', () => storeMask(0));

/** @param {Credential} next */
export function setCredential(next) {
  // Requests that are under way may still need the old mask.
  storeMask(TIMEOUT_MS / 1000);
  mask = null;
  credential = next;
}

/**
 * @param {Uint8Array} bytes
 * @param {Uint8Array} other of the same length
 */
export function xor(bytes, other) {
  return bytes.map((byte, i) => byte ^ (other[i] ?? 0));
}

/**
 * Splits a value of Authorization into a cookie and the returned header, each of which alone is random.
 * A proxy's login may occupy Authorization, proxies log other headers, and cookies reach every port of the host.
 * @param {string} authorization
 */
function hide(authorization) {
  const plain = fromText(authorization);
  const { id, bytes } = mask ??= {
    id: crypto.getRandomValues(new Uint32Array(2)).join('-'),
    bytes: crypto.getRandomValues(new Uint8Array(plain.length)),
  };
  storeMask(MASK_SECONDS);
  return `${id} ${toBase64(xor(plain, bytes))}`;
}

/**
 * @param {Response} response
 * @returns {Promise<Problem>}
 */
async function readProblem(response) {
  const text = await response.text();
  if (text && response.headers.get('Content-Type')?.includes('json')) return JSON.parse(text);
  return { detail: text.trim() || response.statusText, applied: response.status === 504 ? 'unknown' : 'no' };
}

/**
 * Sends a request and passes its body to `onChunk`. Throws an ApiError unless the status is 2xx and the body is whole.
 * @param {ApiRequest} request
 * @param {(chunk: Uint8Array, headers: Headers) => void} onChunk
 * @param {Options} [options]
 * @returns {Promise<Response>} with its body consumed
 */
export async function receive(request, onChunk, { signal, timeoutMs = TIMEOUT_MS } = {}) {
  const used = credential;
  const headers = new Headers({ Accept: 'application/json', ...request.headers });
  // The header proves the request's origin. Authorization is left to a login proxy.
  headers.set('X-Consens-Page', '1');
  const password = used.user && `Basic ${toBase64(fromText(`${used.user}:${used.password}`))}`;
  if (password || used.token) headers.set('X-Consens-Masked', hide(password || `Bearer ${used.token}`));
  const stop = new AbortController();

  /**
   * @template T
   * @param {Promise<T>} step
   */
  async function inTime(step) {
    const timer = setTimeout(() => stop.abort(), timeoutMs);
    try {
      return await step;
    } catch {
      signal?.throwIfAborted();
      connection.report(false);
      const detail = stop.signal.aborted ? 'The node did not answer in time.' : 'The connection to the node failed.';
      throw new ApiError(0, { code: 'unreachable', detail, retryable: true });
    } finally {
      clearTimeout(timer);
    }
  }

  const response = await inTime(
    fetch(ROOT + request.path, {
      method: request.method ?? 'GET',
      headers,
      body: /** @type {BodyInit | undefined} */ (request.body) ?? null,
      redirect: 'manual',
      // The node finds the page's address in Referer, whichever policy a proxy has added.
      referrerPolicy: 'same-origin',
      signal: signal ? AbortSignal.any([signal, stop.signal]) : stop.signal,
    }),
  );
  // A proxy's log-in form may come with any status, also with 200.
  if (!response.headers.has('Consens-Node')) {
    const problem = proxyProblem(response);
    stop.abort();
    if (problem.code !== 'proxy_limit') connection.report(false);
    throw new ApiError(0, problem);
  }
  connection.isProxied = isProxied(response);
  connection.report(true);
  if (!response.ok) {
    const error = new ApiError(response.status, await inTime(readProblem(response)), response.headers);
    const isRejected = error.status === 401 || error.code === 'unauthorized';
    if (isRejected && used === credential) connection.dispatchEvent(new ErrorEvent('unauthorized', { error }));
    throw error;
  }
  const reader = response.body?.getReader();
  while (reader) {
    const { value } = await inTime(reader.read());
    if (!value) break;
    try {
      onChunk(value, response.headers);
    } catch (error) {
      stop.abort();
      throw error;
    }
  }
  signal?.throwIfAborted();
  return response;
}

/**
 * @param {ApiRequest} request
 * @param {Options} [options]
 * @returns {Promise<Reply>}
 */
export async function send(request, options) {
  /** @type {Uint8Array[]} */
  const chunks = [];
  const { status, headers } = await receive(request, (chunk) => chunks.push(chunk), options);
  const body = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    body.set(chunk, at);
    at += chunk.length;
  }
  return { status, headers, body };
}

/**
 * @param {Reply} reply
 * @returns {unknown}
 */
export function json(reply) {
  return JSON.parse(new TextDecoder().decode(reply.body));
}

/**
 * Calls `onEvent` for each line of JSON, and resolves when the node ends the stream.
 * @param {ApiRequest} request
 * @param {(event: unknown) => void} onEvent may throw to end the stream
 * @param {Options} [options]
 */
export async function stream(request, onEvent, options) {
  const decoder = new TextDecoder();
  let rest = '';
  const onChunk = (/** @type {Uint8Array} */ chunk) => {
    const lines = decoder.decode(chunk, { stream: true }).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines) if (line) onEvent(JSON.parse(line));
  };
  const headers = { Accept: 'application/x-ndjson, application/problem+json', ...request.headers };
  await receive({ ...request, headers }, onChunk, { timeoutMs: STREAM_TIMEOUT_MS, ...options });
}
