// The latest facts about the node and its cluster. main.js polls them in every view, so the plots have no gaps.

import { json, send } from './api.js';
import { parseMetrics, toPoint } from './metrics.js';

/**
 * @typedef {object} Status The fields of /-/status that the page shows. A starting node has only the first five.
 * @property {string} node
 * @property {string | null} leader
 * @property {'ok' | 'degraded' | 'down'} health
 * @property {string} summary
 * @property {string[]} warnings
 * @property {string[]} [findings]
 * @property {string} [name]
 * @property {string} [security]
 * @property {number} [quorum]
 * @property {number} [failures_tolerated]
 * @property {number | null} [backup_age_ms]
 * @property {{oldest_revision: number}} [history]
 * @property {string | null} [history_since]
 * @property {number} [revision]
 * @property {number} [keys]
 * @property {number} [bytes]
 * @property {number | null} [bytes_max]
 */

/**
 * @typedef {object} Member
 * @property {string} name
 * @property {string} role
 * @property {'voter' | 'learner' | 'replica'} membership
 * @property {number | null} behind
 * @property {number | null} unheard_ms
 * @property {number | null} round_trip_ms
 * @property {{release: string, serves: boolean, problems: string | null} | null} report
 * @property {string | null} url
 */

export const HISTORY_MS = 15 * 60_000;
// A node answers these requests from memory, even under overload.
export const PROBE = { timeoutMs: 3000 };

/** Emits "change" after each poll. */
class Monitor extends EventTarget {
  /** @type {Status | null} */
  status = null;
  /** @type {Member[]} */
  members = [];
  /** @type {import('./metrics.js').Point[]} */
  points = [];
  /** The time of `status`. */
  updated = new Date();
  /** Whether the last poll failed. */
  isStale = false;
  /** @type {import('./metrics.js').Reading | null} */
  #reading = null;

  /** @param {AbortSignal} signal */
  async poll(signal) {
    const get = (/** @type {string} */ path) => send({ path }, { ...PROBE, signal });
    const before = this.#reading;
    this.#reading = null;
    try {
      const status = /** @type {Status} */ (json(await get('/-/status')));
      const isStarting = status.quorum === undefined;
      if (!isStarting) {
        const members = json(await get('/-/members'));
        const metrics = new TextDecoder().decode((await get('/-/metrics')).body);
        const now = performance.now();
        this.members = /** @type {{members: Member[]}} */ (members).members;
        this.#reading = parseMetrics(metrics, now);
        this.points = [...this.points.filter(({ time }) => time > now - HISTORY_MS), toPoint(before, this.#reading)];
      }
      this.status = status;
      this.updated = new Date();
      this.isStale = false;
    } catch (error) {
      this.isStale = !signal.aborted;
      throw error;
    } finally {
      this.dispatchEvent(new Event('change'));
    }
  }

  /** Forgets what the previous token was allowed to see. */
  clear() {
    this.status = null;
    this.members = [];
    this.points = [];
    this.isStale = false;
    this.#reading = null;
  }
}

export const monitor = new Monitor();

/**
 * @param {Member} member
 * @returns {string | null} the address of the current view on that member
 */
export function pageOf({ url }) {
  return url && /^https?:\/\//.test(url) ? `${url}/-/ui/${location.hash}` : null;
}
