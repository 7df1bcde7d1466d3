// The latest facts about the node and its cluster. main.js polls them in every view, so the plots have no gaps.

import { ApiError, json, send } from './api.js';
import { Trace } from './metrics.js';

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

/** @typedef {{name: string, age_ms?: number, sample?: import('./metrics.js').Sample}} Activity */

// A node answers these requests from memory, even under overload.
export const PROBE = { timeoutMs: 3000 };

/** Emits "change" after each poll. */
class Monitor extends EventTarget {
  /** @type {Status | null} */
  status = null;
  /** @type {Member[]} */
  members = [];
  /** @type {Map<string, Trace>} by the member's name */
  traces = new Map();
  /** The time of `status`. */
  updated = new Date();
  /** Whether the last poll failed. */
  isStale = false;

  /** @param {AbortSignal} signal */
  async poll(signal) {
    const get = (/** @type {string} */ path) => send({ path }, { ...PROBE, signal });
    /** @type {Activity[]} */
    let activity = [];
    try {
      const status = /** @type {Status} */ (json(await get('/-/status')));
      const isStarting = status.quorum === undefined;
      if (!isStarting) {
        const members = json(await get('/-/members'));
        activity = await get('/-/activity').then(
          (reply) => /** @type {{members: Activity[]}} */ (json(reply)).members,
          (error) => {
            // During an upgrade, a proxy may pick a node that lacks this page.
            if (error instanceof ApiError && error.status === 404) return [];
            throw error;
          });
        this.members = /** @type {{members: Member[]}} */ (members).members;
      }
      this.status = status;
      this.updated = new Date();
      this.isStale = false;
    } catch (error) {
      this.isStale = !signal.aborted;
      throw error;
    } finally {
      this.#record(activity);
      this.dispatchEvent(new Event('change'));
    }
  }

  /** @param {Activity[]} activity a member that it lacks gets a gap */
  #record(activity) {
    this.traces = new Map(this.members.map(({ name }) => {
      const trace = this.traces.get(name) ?? new Trace();
      const { sample = null, age_ms: ageMs = 0 } = activity.find((each) => each.name === name) ?? {};
      trace.add(sample, performance.now() - ageMs);
      return [name, trace];
    }));
  }

  /** Forgets what the previous token was allowed to see. */
  clear() {
    this.status = null;
    this.members = [];
    this.traces.clear();
    this.isStale = false;
  }
}

export const monitor = new Monitor();
