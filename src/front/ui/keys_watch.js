// The view's only watch. It delivers every change under a prefix, or says that it could not.

import { ApiError, connection, stream, whenOnline } from './api.js';
import { watchRequest } from './keys_requests.js';
import { Turn } from './keys_turn.js';

/** @typedef {import('./keys_requests.js').Listed} Listed */
/** @typedef {{revision?: number, changes?: Listed[], more?: boolean, sync?: number}} Progress */
/** @typedef {Progress & import('./api.js').Problem & {status?: number}} WatchEvent the last one may be an error */

/**
 * @typedef {object} Listener
 * @property {() => void} onStart the watch is established: whatever was read before may be outdated
 * @property {(revision: number, changes: Listed[]) => void} onChanges
 * @property {(after: number) => void} onGap changes after this revision were skipped
 * @property {(error: unknown) => void} onBreak the watch has ended, and starts again by itself
 * @property {() => void} onWait other pages hold all watches; repeats every second, so that the view can poll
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
 * Runs until the signal aborts. The watch is closed, and resumed later, when the tab is hidden or loses its turn, and
 * when any request gets no answer: the watch's own connection may then have died silently.
 * @param {Uint8Array} prefix
 * @param {Listener} listener
 * @param {AbortSignal} signal
 */
export async function watch(prefix, listener, signal) {
  /** @type {number | null} */
  let position = null;
  let canResume = false;
  let isStarted = false;
  const turn = new Turn(signal);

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
    if (!document.hidden && turn.isMine()) {
      const open = new AbortController();
      const close = () => open.abort();
      document.addEventListener('visibilitychange', close, { signal: open.signal });
      turn.addEventListener('lost', close, { signal: open.signal });
      const either = AbortSignal.any([signal, open.signal, connection.unchanged]);
      isStarted = false;
      try {
        await stream(watchRequest(prefix, canResume ? (position ?? 0) : 0), onEvent, { signal: either });
        listener.onBreak(null);
      } catch (error) {
        const isLost = error instanceof ApiError && error.code === 'changes_lost';
        if (isLost) canResume = false;
        if (!signal.aborted) listener.onBreak(isLost || open.signal.aborted ? null : error);
      }
      close();
    }
    if (!signal.aborted && !document.hidden && !turn.isMine()) listener.onWait();
    await pause(RETRY_MS, signal);
  }
}
