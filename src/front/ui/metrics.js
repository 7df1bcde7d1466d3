// Turns successive readings of /-/metrics into the points of the plots.

/** @typedef {{time: number, values: Map<string, number>}} Reading by series, such as name{label="x"}; time in ms */

/**
 * @typedef {'reads' | 'writes' | 'transactions' | 'latency50' | 'latency99' | 'sync50' | 'sync99' | 'resident'
 *   | 'data' | 'log' | 'snapshot' | 'free'} Figure rates per second, durations in ms, sizes in bytes
 */

/** @typedef {{time: number, follows: boolean} & Record<Figure, number | null>} Point `follows`: no gap before it */

// Readings that are further apart have a gap between them: the node was away, or the page was hidden.
const GAP_MS = 4000;

// Requests for the status, the members and the metrics are left out: this page sends them.
const READS = /^consens_requests_total\{operation="(get|head|list|lease|leases)"/;
const WRITES = /^consens_requests_total\{operation="(put|delete|incr|touch|add|clear|lease_(grant|renew|revoke))"/;
const TRANSACTIONS = /^consens_requests_total\{operation="txn"/;

/**
 * @param {string} text in the Prometheus text format
 * @param {number} time
 * @returns {Reading}
 */
export function parseMetrics(text, time) {
  const samples = [...text.matchAll(/^([^#\n].*) (\S+)$/gm)];
  return { time, values: new Map(samples.map(([, series, value]) => [series, Number(value)])) };
}

/**
 * @param {Reading} before
 * @param {Reading} now
 * @returns {Map<string, number> | null} the growth of each counter, or null across a gap or a restart
 */
function findGrowth(before, now) {
  const start = 'process_start_time_seconds';
  if (now.time - before.time > GAP_MS || before.values.get(start) !== now.values.get(start)) return null;
  const counters = [...now.values].filter(([series]) => /^consens_\w+_(total|bucket)\{/.test(series));
  const growth = new Map(counters.map(([series, value]) => [series, value - (before.values.get(series) ?? 0)]));
  return [...growth.values()].some((value) => value < 0) ? null : growth;
}

/**
 * Interpolates within a bucket, as Prometheus does.
 * @param {Map<string, number>} growth
 * @param {string} histogram
 * @param {number} fraction
 * @returns {number | null} in ms, or null if nothing was measured
 */
function quantile(growth, histogram, fraction) {
  /** @type {Map<number, number>} */
  const buckets = new Map();
  for (const [series, count] of growth) {
    const bound = series.startsWith(`${histogram}_bucket{`) && /le="(.*?)"/.exec(series)?.[1];
    if (!bound) continue;
    const ms = bound === '+Inf' ? Infinity : Number(bound) * 1000;
    buckets.set(ms, (buckets.get(ms) ?? 0) + count);
  }
  const rank = (buckets.get(Infinity) ?? 0) * fraction;
  if (rank === 0) return null;
  let [low, below] = [0, 0];
  for (const [high, count] of buckets) {
    if (high === Infinity) break;
    if (count >= rank) return low + ((high - low) * (rank - below)) / (count - below);
    [low, below] = [high, count];
  }
  return low;
}

/**
 * @param {Reading | null} before null if the previous attempt failed
 * @param {Reading} now
 * @returns {Point}
 */
export function toPoint(before, now) {
  const growth = before && findGrowth(before, now);
  const gauge = (/** @type {string} */ name) => now.values.get(name) ?? null;
  const duration = (/** @type {string} */ name, /** @type {number} */ fraction) =>
    growth && quantile(growth, `consens_${name}_duration_seconds`, fraction);
  const rate = (/** @type {RegExp} */ pattern) => {
    if (!before || !growth) return null;
    const count = [...growth].reduce((sum, [series, value]) => sum + (pattern.test(series) ? value : 0), 0);
    return (count * 1000) / (now.time - before.time);
  };
  return {
    time: now.time,
    follows: growth !== null,
    reads: rate(READS),
    writes: rate(WRITES),
    transactions: rate(TRANSACTIONS),
    latency50: duration('request', 0.5),
    latency99: duration('request', 0.99),
    sync50: duration('log_sync', 0.5),
    sync99: duration('log_sync', 0.99),
    resident: gauge('process_resident_memory_bytes'),
    data: gauge('consens_state_bytes'),
    log: gauge('consens_log_bytes'),
    snapshot: gauge('consens_snapshot_bytes'),
    free: gauge('consens_disk_free_bytes'),
  };
}
