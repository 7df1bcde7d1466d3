// The view's only watch. It delivers every change under a prefix, or says that it could not.

import { ApiError, stream, whenOnline } from './api.js';
import { watchRequest } from './keys_requests.js';

/** @typedef {import('./keys_requests.js').Listed} Listed */
/** @typedef {{revision?: number, changes?: Listed[], more?: boolean, sync?: number}} Progress */
/** @typedef {Progress & import('./api.js').Problem & {status?: number}} WatchEvent the last one may be an error */

/**
 * @typedef {object} Listener
 * @property {() => void} onStart the watch is established: whatever was read before may be outdated
 * @property {(revision: number, changes: Listed[]) => void} onChanges
 * @property {(after: number) => void} onGap changes after this revision were skipped
 * @property {(error: unknown) => void} onBreak the watch has ended, and starts again by itself
 */

const RETRY_MS = 1000;

/**
 * Resolves after the time, at the next change of the tab's visibility, or when the signal aborts.
 * @param {number} ms
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
function pause(ms, signal) {
  return new Promise((resolve) => {
    const listening = new AbortController();
    const done = () => {
      clearTimeout(timer);
      listening.abort();
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener('abort', done, { signal: listening.signal });
    document.addEventListener('visibilitychange', done, { signal: listening.signal });
  });
}

/**
 * Runs until the signal aborts. A hidden tab closes its watch and resumes it later, because all tabs share the
 * browser's six connections to the node.
 * @param {Uint8Array} prefix
 * @param {Listener} listener
 * @param {AbortSignal} signal
 */
export async function watch(prefix, listener, signal) {
  /** @type {number | null} */
  let position = null;
  let canResume = false;
  let isStarted = false;

  /** @param {unknown} line */
  function onEvent(line) {
    const event = /** @type {WatchEvent} */ (line);
    if (event.status) throw new ApiError(event.status, event);
    const revision = event.sync ?? event.revision;
    if (revision === undefined) return;
    if (!isStarted) {
      if (!canResume && position !== null && position !== revision) listener.onGap(position);
      isStarted = true;
      listener.onStart();
    }
    // All but the last part of a large revision carry an earlier one.
    if (event.changes) listener.onChanges(event.more ? revision + 1 : revision, event.changes);
    position = revision;
    // A watch since revision 0 would send all keys.
    canResume = revision > 0;
  }

  while (!signal.aborted) {
    await whenOnline(signal);
    if (!document.hidden) {
      const hidden = new AbortController();
      document.addEventListener('visibilitychange', () => hidden.abort(), { signal: hidden.signal });
      const either = AbortSignal.any([signal, hidden.signal]);
      isStarted = false;
      try {
        await stream(watchRequest(prefix, canResume ? (position ?? 0) : 0), onEvent, { signal: either });
        listener.onBreak(null);
      } catch (error) {
        const isLost = error instanceof ApiError && error.code === 'changes_lost';
        if (isLost) canResume = false;
        if (!either.aborted) listener.onBreak(isLost ? null : error);
      }
      hidden.abort();
    }
    await pause(RETRY_MS, signal);
  }
}
