// The differences between two values, line by line. Both the work and the rows on the screen are bounded.

import { hex, toText } from './bytes.js';
import { h } from './dom.js';
import { formatCount, plural } from './format.js';
import { indentJson, isJsonDocument } from './keys_json.js';
import { marked } from './keys_value.js';

/** @typedef {{sign: ' ' | '-' | '+', text: string, at: number}} Row `at` indexes the old lines for "-", else the new */
/** @typedef {{old: string[], next: string[], note: string, isHex: boolean}} Lines */

const EDITS_MAX = 1000;
const COMPARISONS_MAX = 5_000_000;
const INDENTED_CHARACTERS_MAX = 8 * 1024 * 1024;
const ROWS_MAX = 1000;
const CONTEXT_ROWS = 3;
const CONTEXT_CHARACTERS = 80;
const ROW_CHARACTERS = 400;
const HEX_ROW_BYTES = 8;

/**
 * The lengths of the common start, and of the common end of the rest.
 * @param {ArrayLike<unknown>} a
 * @param {ArrayLike<unknown>} b
 */
function commonEnds(a, b) {
  const shorter = Math.min(a.length, b.length);
  let start = 0;
  let end = 0;
  while (start < shorter && a[start] === b[start]) start++;
  while (start + end < shorter && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  return { start, end };
}

/**
 * Myers's algorithm. furthest[d][i] is how far d edits get in `a`, if i of them are removals.
 * @param {string[]} a
 * @param {string[]} b
 * @returns {Row['sign'][] | null} null if the lists differ too much
 */
function shortestEdit(a, b) {
  /** @type {number[][]} */
  const furthest = [];
  const isAddition = (/** @type {number} */ d, /** @type {number} */ i) => {
    return i === 0 || (i < d && furthest[d - 1][i - 1] < furthest[d - 1][i]);
  };
  const startOf = (/** @type {number} */ d, /** @type {number} */ i) => {
    if (d === 0) return 0;
    return isAddition(d, i) ? furthest[d - 1][i] : furthest[d - 1][i - 1] + 1;
  };
  const trace = (/** @type {number} */ d, /** @type {number} */ i) => {
    /** @type {Row['sign'][]} */
    const signs = [];
    for (; d >= 0; d--) {
      for (let x = startOf(d, i); x < furthest[d][i]; x++) signs.push(' ');
      if (d > 0) signs.push(isAddition(d, i) ? '+' : '-');
      if (!isAddition(d, i)) i--;
    }
    return signs.reverse();
  };
  let comparisons = 0;
  for (let d = 0; d <= EDITS_MAX && comparisons < COMPARISONS_MAX; d++) {
    furthest.push([]);
    for (let i = 0; i <= d; i++) {
      const shift = d - 2 * i;
      let x = startOf(d, i);
      for (; x < a.length && x + shift < b.length && a[x] === b[x + shift]; x++) comparisons++;
      furthest[d].push(x);
      if (x === a.length && x + shift === b.length) return trace(d, i);
    }
  }
  return null;
}

/**
 * @param {string[]} old
 * @param {string[]} next
 * @returns {{rows: Row[], isShortest: boolean}} otherwise all lines between the first and the last change are replaced
 */
export function diffLines(old, next) {
  const { start, end } = commonEnds(old, next);
  const [a, b] = [old, next].map((lines) => lines.slice(start, lines.length - end));
  const shortest = shortestEdit(a, b);
  const middle = shortest ?? Array(a.length).fill('-').concat(Array(b.length).fill('+'));
  let x = 0;
  let y = 0;
  const rows = Array(start).fill(' ').concat(middle, Array(end).fill(' ')).map((sign) => {
    if (sign !== '+') x++;
    if (sign !== '-') y++;
    return sign === '-' ? { sign, text: old[x - 1], at: x - 1 } : { sign, text: next[y - 1], at: y - 1 };
  });
  return { rows, isShortest: shortest !== null || a.length === 0 || b.length === 0 };
}

/**
 * Cuts the common end apart, so that an inserted byte does not shift all rows after it. A row has a character a byte.
 * @param {Uint8Array} bytes
 * @param {number} endBytes
 */
function byteRows(bytes, endBytes) {
  const rows = [];
  for (const part of [bytes.subarray(0, bytes.length - endBytes), bytes.subarray(bytes.length - endBytes)]) {
    for (let at = 0; at < part.length; at += HEX_ROW_BYTES) {
      rows.push(String.fromCharCode(...part.subarray(at, at + HEX_ROW_BYTES)));
    }
  }
  return rows;
}

/**
 * @param {Uint8Array} before
 * @param {Uint8Array} after
 * @returns {Lines}
 */
function linesOf(before, after) {
  const [a, b] = [toText(before), toText(after)];
  if (a === null || b === null || a.includes('\0') || b.includes('\0')) {
    const end = before.length === after.length ? 0 : commonEnds(before, after).end;
    return { old: byteRows(before, end), next: byteRows(after, end), note: 'Compared as bytes.', isHex: true };
  }
  const split = (/** @type {string} */ text) => (text ? text.split('\n') : []);
  const raw = { old: split(a), next: split(b), note: '', isHex: false };
  const validCount = [a, b].filter(isJsonDocument).length;
  // Broken JSON is indented too, unless both values have lines of their own.
  const areBracketed = [a, b].every((text) => /^(?:[{[]|$)/.test(text));
  const hasLongLine = [a, b].some((text) => text !== '' && !text.trimEnd().includes('\n'));
  if (validCount < (areBracketed && hasLongLine ? 1 : 2)) return raw;
  const [old, next] = [a, b].map((text) => indentJson(text.trimEnd(), INDENTED_CHARACTERS_MAX));
  if (old === null || next === null) return raw;
  if (old === next) return { ...raw, note: 'Only white space differs.' };
  return { old: split(old), next: split(next), note: 'Compared as indented JSON.', isHex: false };
}

/**
 * @param {string} text
 * @param {number} length
 */
function head(text, length) {
  return marked(text.length > length ? `${text.slice(0, length)}…` : text);
}

/**
 * Marks the part in which a line differs from the one that replaces it, and shortens the rest.
 * @param {string} text
 * @param {string | undefined} other
 */
function renderLine(text, other) {
  if (other === undefined) return head(text, ROW_CHARACTERS);
  let { start, end } = commonEnds(text, other);
  // Half of a surrogate pair is no character.
  if (/[\ud800-\udbff]/.test(text[start - 1] ?? '')) start--;
  if (/[\udc00-\udfff]/.test(text[text.length - end] ?? '')) end--;
  const changed = text.slice(start, text.length - end);
  return [
    start > CONTEXT_CHARACTERS && '…', ...marked(text.slice(Math.max(0, start - CONTEXT_CHARACTERS), start)),
    changed && h('mark', {}, ...head(changed, ROW_CHARACTERS)),
    ...head(text.slice(text.length - end), CONTEXT_CHARACTERS),
  ];
}

/**
 * Pairs the lines of each run of removals with those of an equally long run of additions after it.
 * @param {Row[]} rows
 */
function pairsOf(rows) {
  /** @type {Map<number, string>} */
  const pairs = new Map();
  for (const { 1: removed, 2: added, index } of rows.map(({ sign }) => sign).join('').matchAll(/(-+)(\+*)/g)) {
    if (pairs.size > ROWS_MAX) break;
    for (let at = index; at < index + removed.length && removed.length === added.length; at++) {
      pairs.set(at, rows[at + removed.length].text).set(at + removed.length, rows[at].text);
    }
  }
  return pairs;
}

/**
 * @param {Row[]} rows
 * @param {boolean} isHex
 */
function renderRows(rows, isHex) {
  const pairs = pairsOf(rows);
  const elements = [];
  const offsets = { '-': 0, '+': 0 };
  let skipped = 0;
  let run = 0;
  let isCut = false;
  const gap = () => h('div', { class: 'diff-gap' }, `${plural(skipped, 'line')} not shown`);
  for (const [index, { sign, text, at }] of rows.entries()) {
    const place = isHex ? offsets[sign === '-' ? '-' : '+'].toString(16).padStart(4, '0') : String(at + 1);
    if (sign !== '+') offsets['-'] += text.length;
    if (sign !== '-') offsets['+'] += text.length;
    run = sign === rows[index - 1]?.sign ? run + 1 : 0;
    const around = rows.slice(Math.max(0, index - CONTEXT_ROWS), index + CONTEXT_ROWS + 1);
    // A long removal leaves room for the addition after it.
    const hasRoom = elements.length < ROWS_MAX && (sign === ' ' || run < ROWS_MAX / 2);
    if (!hasRoom || around.every((row) => row.sign === ' ')) {
      isCut ||= sign !== ' ';
      skipped++;
      continue;
    }
    if (skipped > 0) elements.push(gap());
    skipped = 0;
    const parts = isHex ? [[...text].map((byte) => hex(byte.charCodeAt(0))).join(' ')]
      : renderLine(text, pairs.get(index));
    const tag = /** @type {const} */ ({ ' ': 'span', '-': 'del', '+': 'ins' })[sign];
    elements.push(h('div', { class: `diff-row diff-${tag}` },
      h('span', { class: 'diff-place', 'aria-hidden': 'true' }, place), h(tag, {}, ...parts)));
  }
  if (skipped > 0) elements.push(gap());
  return { elements, isCut };
}

/**
 * @param {Uint8Array} before
 * @param {Uint8Array} after
 */
export function diffView(before, after) {
  if (before.length === after.length && commonEnds(before, after).start === before.length) {
    return h('p', { class: 'hint' }, before.length === 0 ? 'The value is empty.' : 'The values are the same.');
  }
  const { old, next, note, isHex } = linesOf(before, after);
  const { rows, isShortest } = diffLines(old, next);
  const { elements, isCut } = renderRows(rows, isHex);
  const count = (/** @type {string} */ sign) => rows.filter((row) => row.sign === sign).length;
  const notes = [
    `${plural(count('-'), 'line')} removed, ${formatCount(count('+'))} added.`,
    note,
    !isShortest && 'The values differ too much to find the common lines.',
    isCut && 'Not all differences are shown.',
  ];
  return h('div', { class: 'value-view' },
    h('div', { class: 'diff', tabindex: 0, role: 'group', 'aria-label': 'Differences', translate: 'no' }, ...elements),
    h('p', { class: 'hint' }, notes.filter(Boolean).join(' ')));
}
