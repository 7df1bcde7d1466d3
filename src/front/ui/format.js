// Numbers with their units.

const THREE_DIGITS = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** @param {number} count */
export function formatCount(count) {
  return count.toLocaleString('en');
}

/**
 * @param {number} count
 * @param {string} noun in the singular
 */
export function plural(count, noun) {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** @param {number} value */
export function formatRounded(value) {
  return THREE_DIGITS.format(value);
}

/** @param {number} bytes */
export function formatBytes(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), BYTE_UNITS.length - 1);
  return `${formatRounded(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`;
}

/**
 * "0.25 ms", "4.2 s", "3 min 20 s", "5 h 2 min" or "2 d 4 h".
 * @param {number} ms
 */
export function formatDuration(ms) {
  if (ms < 1000) return `${formatRounded(ms)} ms`;
  if (ms < 10_000) return `${Math.floor(ms / 100) / 10} s`;
  const seconds = Math.floor(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes === 0) return `${seconds} s`;
  if (hours === 0) return `${minutes} min ${seconds % 60} s`;
  return hours < 24 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

const LOCAL_TIME = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'long', hourCycle: 'h23' });

/** @param {string} time in RFC 3339. The result is in a form that `--at` reads. */
export const formatTime = (time) => LOCAL_TIME.format(new Date(time));

const UNITS_MS = new Map([['d', 86_400_000], ['h', 3_600_000], ['m', 60_000], ['s', 1000], ['ms', 1]]);
const DURATION_PART = /(?=\.?\d)(\d*)(?:\.(\d*))? *(ms|s|m|h|d) */gy;
const DURATION_LENGTH_MAX = 64;

/**
 * A duration as the API takes it, such as "90m".
 * @param {number} ms
 */
export function durationText(ms) {
  const [unit, size] = [...UNITS_MS].find(([, each]) => ms % each === 0) ?? ['ms', 1];
  return `${ms / size}${unit}`;
}

/**
 * Reads what src/base/duration.h does, such as "1.5s" or "1h30m", and also allows spaces.
 * @param {string} typed
 * @returns {number} milliseconds, rounded up, or 0 if the text is no duration
 */
export function parseDuration(typed) {
  const text = typed.trim();
  if (text.length > DURATION_LENGTH_MAX || text.replace(DURATION_PART, '') !== '') return 0;
  // Floating point would turn 1.1h into 3960001 ms.
  const scale = 10n ** BigInt(DURATION_LENGTH_MAX);
  let sum = 0n;
  for (const [, whole, fraction = '', unit] of text.matchAll(DURATION_PART)) {
    sum += BigInt(whole + fraction.padEnd(DURATION_LENGTH_MAX, '0')) * BigInt(UNITS_MS.get(unit) ?? 0);
  }
  const ms = Number((sum + scale - 1n) / scale);
  return Number.isSafeInteger(ms) ? ms : 0;
}
