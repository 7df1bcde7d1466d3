// Reads past changes from the node's history, by a watch that starts in the past.

import { ApiError, send, stream } from './api.js';
import { readRequest } from './keys_requests.js';

// A busy node drops its oldest changes between two requests. Each attempt skips this share of the revisions.
const SKIPPED_SHARES = [0, 1 / 64, 1 / 8, 1 / 2];
// As RESPONSE_BEFORE_CLUSTER in protocol/api/response.h.
const BEFORE_CLUSTER = 'this revision precedes the cluster';

/** @param {unknown} error */
export function isLost(error) {
  return error instanceof ApiError && error.status === 410;
}

/**
 * @param {unknown} error for which isLost() is true
 * @returns {number} the oldest revision that the node has; 0 if the error is about an erased value
 */
export function oldestOf(error) {
  return Number(/** @type {ApiError} */ (error).headers.get('Consens-Oldest-Revision'));
}

/**
 * @param {Uint8Array} key
 * @param {number} revision
 * @param {AbortSignal} signal
 * @returns {Promise<number>} the first revision from there on that the node still has
 */
async function firstRetained(key, revision, signal) {
  try {
    await send({ ...readRequest(key, revision), method: 'HEAD' }, { signal });
  } catch (error) {
    if (isLost(error)) return Math.max(revision, oldestOf(error));
    // An empty store has not reached that revision.
    if (!(error instanceof ApiError && [400, 404].includes(error.status))) throw error;
  }
  return revision;
}

/**
 * @param {Uint8Array} key any that the user may read
 * @param {number} oldest the first revision of the history
 * @param {AbortSignal} signal
 * @returns {Promise<number>} that revision, or 0 if the cluster began with it, so that nothing is missing
 */
export async function cutAt(key, oldest, signal) {
  if (oldest <= 1) return 0;
  try {
    await send(readRequest(key, oldest - 1), { signal });
  } catch (error) {
    if (!(error instanceof ApiError && [404, 410].includes(error.status))) throw error;
    if (error.detail.startsWith(BEFORE_CLUSTER)) return 0;
  }
  return oldest;
}

/**
 * Calls `attempt` with `since`, or with a later revision if the history begins later. Calls it again if the node drops
 * that revision meanwhile.
 * @template T
 * @param {Uint8Array} key any that the user may read
 * @param {{since: number, until: number}} range `since` is at least 1: the first revision deletes nothing
 * @param {(since: number) => Promise<T>} attempt
 * @param {AbortSignal} signal
 * @returns {Promise<T>}
 */
export async function withinHistory(key, { since, until }, attempt, signal) {
  for (let index = 0; ; index++) {
    const oldest = await firstRetained(key, since, signal);
    try {
      return await attempt(Math.ceil(oldest + Math.max(0, until - oldest) * SKIPPED_SHARES[index]));
    } catch (error) {
      if (!isLost(error) || index === SKIPPED_SHARES.length - 1) throw error;
    }
  }
}

/**
 * Delivers the changes of a watch up to a revision. Those of a large revision come in several calls.
 * @param {import('./api.js').ApiRequest} request a watch that starts before `until`
 * @param {number} until
 * @param {(revision: number, changes: import('./keys_requests.js').Listed[]) => void} onChanges
 * @param {AbortSignal} signal
 */
export async function replay(request, until, onChanges, signal) {
  const caughtUp = new AbortController();
  const onEvent = (/** @type {unknown} */ line) => {
    const event = /** @type {import('./keys_watch.js').WatchEvent} */ (line);
    if (caughtUp.signal.aborted) return;
    if (event.status) throw new ApiError(event.status, event);
    const complete = event.sync ?? event.revision ?? 0;
    const revision = event.more ? complete + 1 : complete;
    if (event.changes?.length && revision <= until) onChanges(revision, event.changes);
    if (complete >= until) caughtUp.abort();
  };
  try {
    await stream(request, onEvent, { signal: AbortSignal.any([signal, caughtUp.signal]) });
    throw new Error('The node ended the watch early.');
  } catch (error) {
    if (!caughtUp.signal.aborted) throw error;
  }
}
