// Turns one node's successive samples from /-/activity into the points of the plots.

/**
 * @typedef {object} Sample The counts begin anew with each `boot`.
 * @property {number} boot
 * @property {number} clock_ms
 * @property {number} reads
 * @property {number} writes
 * @property {number} transactions
 * @property {number} refused
 * @property {number} unknown
 * @property {number[]} latencies counts up to each of `bounds_us`, and one for the rest
 * @property {number[]} syncs likewise
 * @property {number[]} bounds_us
 * @property {number | null} resident_bytes
 * @property {number} data_bytes
 * @property {number | null} disk_used_bytes
 * @property {number | null} disk_free_bytes
 * @property {number | null} log_bytes
 * @property {number} snapshot_bytes
 * @property {string[]} warnings
 */

const COUNTERS = /** @type {const} */ (['reads', 'writes', 'transactions', 'refused', 'unknown']);

/**
 * @typedef {typeof COUNTERS[number] | 'latency50' | 'latency99' | 'sync50' | 'sync99' | 'resident' | 'data' | 'used'
 *   | 'log' | 'snapshot' | 'free'} Figure rates per second, durations in ms, sizes in bytes
 */

/** @typedef {{time: number, follows: boolean} & {[_ in Figure]?: number | null}} Point `follows`: no gap before it */

export const HISTORY_MS = 15 * 60_000;
// Samples that are further apart have a gap between them: the node was away, or the page was hidden.
const GAP_MS = 4000;

/**
 * Interpolates within a bucket, as Prometheus does.
 * @param {number[]} counts
 * @param {number[]} boundsUs
 * @param {number} fraction
 * @returns {number | null} in ms, or null if nothing was measured
 */
function quantile(counts, boundsUs, fraction) {
  let rank = counts.reduce((sum, count) => sum + count, 0) * fraction;
  if (rank === 0) return null;
  let low = 0;
  for (const [i, high] of boundsUs.entries()) {
    if (counts[i] >= rank) return (low + ((high - low) * rank) / counts[i]) / 1000;
    rank -= counts[i];
    low = high;
  }
  return low / 1000;
}

/**
 * @param {Sample} before
 * @param {Sample} now
 * @returns {{[_ in Figure]?: number | null} | null} null across a gap or a restart
 */
function findRates(before, now) {
  const spanMs = now.clock_ms - before.clock_ms;
  const isContinued = now.boot === before.boot && COUNTERS.every((name) => now[name] >= before[name]);
  if (!isContinued || spanMs <= 0 || spanMs > GAP_MS) return null;
  const duration = (/** @type {'latencies' | 'syncs'} */ name, /** @type {number} */ fraction) =>
    quantile(now[name].map((count, i) => count - before[name][i]), now.bounds_us, fraction);
  return {
    ...Object.fromEntries(COUNTERS.map((name) => [name, ((now[name] - before[name]) * 1000) / spanMs])),
    latency50: duration('latencies', 0.5),
    latency99: duration('latencies', 0.99),
    sync50: duration('syncs', 0.5),
    sync99: duration('syncs', 0.99),
  };
}

/** The recent past of one node. Rates follow that node's clock, so the way that a sample took does not matter. */
export class Trace {
  /** @type {Point[]} The last one is current: it is empty while the node sends nothing. */
  points = [];
  /** @type {Sample | null} */
  sample = null;

  /**
   * @param {Sample | null} sample null if there is no recent one
   * @param {number} time when it was taken
   */
  add(sample, time) {
    const before = this.sample;
    // A poll may get the same sample again, or through another node an earlier one.
    const lateMs = before && sample?.boot === before.boot ? before.clock_ms - sample.clock_ms : -1;
    if (lateMs >= 0 && lateMs < GAP_MS) return;
    const rates = before && sample && findRates(before, sample);
    const sizes = sample && {
      resident: sample.resident_bytes,
      data: sample.data_bytes,
      used: sample.disk_used_bytes,
      log: sample.log_bytes,
      snapshot: sample.snapshot_bytes,
      free: sample.disk_free_bytes,
    };
    this.sample = sample;
    this.points = this.points.filter((point) => point.time > time - HISTORY_MS);
    this.points.push({ time, follows: rates !== null, ...rates, ...sizes });
  }
}
