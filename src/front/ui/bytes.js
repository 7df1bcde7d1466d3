// Keys and values are bytes. This module converts them for URLs, for JSON and for display.

/** @typedef {string | {base64: string}} JsonBytes Bytes as the API writes them in JSON. */

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

// Controls, format characters (bidirectional and zero-width ones), all separators but the space, and two blank symbols.
const INVISIBLE = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\u2800\ufffc]/gu;
// A space can be seen only between two other characters of a name.
const HIDDEN_SPACE = /(?<=^|[/ ]) | (?=$|[/ ])/g;
// The braces keep ordinary text, such as C:\x86\bin, from being an escape.
export const ESCAPE = /\\x\{([0-9a-f]{2})\}|\\u\{((?:10|[0-9a-f])?[0-9a-f]{1,4})\}/gi;
// How far back a combining mark looks for its letter.
const MARKS_MAX = 32;

/** @param {string} text */
export function fromText(text) {
  return ENCODER.encode(text);
}

/**
 * @param {Uint8Array} bytes
 * @returns {string | null} null unless the bytes are valid UTF-8
 */
export function toText(bytes) {
  try {
    return DECODER.decode(bytes);
  } catch {
    return null;
  }
}

/** @param {string} base64 */
export function fromBase64(base64) {
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/** @param {Uint8Array} bytes */
export function toBase64(bytes) {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

/** @param {JsonBytes} json */
export function fromJson(json) {
  return typeof json === 'string' ? fromText(json) : fromBase64(json.base64);
}

/**
 * @param {Uint8Array} bytes
 * @returns {JsonBytes}
 */
export function toJson(bytes) {
  return toText(bytes) ?? { base64: toBase64(bytes) };
}

/** @param {number} byte */
export function hex(byte) {
  return byte.toString(16).padStart(2, '0');
}

/**
 * Encodes all but the unreserved characters of RFC 3986 and those in `keep`.
 * @param {Uint8Array} bytes
 */
export function percentEncode(bytes, keep = '') {
  return Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w.~-]/.test(character) || keep.includes(character) ? character : `%${hex(byte).toUpperCase()}`;
  }).join('');
}

/**
 * A "%" without two hexadecimal digits stands for itself, and so does "+".
 * @param {string} text
 */
export function percentDecode(text) {
  const parts = text.split(/%([0-9a-f]{2})/i);
  return Uint8Array.from(parts.flatMap((part, index) => (index % 2 ? parseInt(part, 16) : [...fromText(part)])));
}

/** @param {number} byte */
function escapeByte(byte) {
  return `\\x{${hex(byte)}}`;
}

/**
 * Escapes the characters that are invisible or that reorder the text around them.
 * @param {string} text
 */
export function visible(text) {
  return text.replace(INVISIBLE, (character) => {
    const code = character.codePointAt(0) ?? 0;
    return code < 0x80 ? escapeByte(code) : `\\u{${code.toString(16)}}`;
  });
}

/**
 * Escapes the characters that NFC would change: an "e" with a separate accent looks like the composed letter.
 * @param {string} text
 */
function escapeUncomposed(text) {
  if (text === text.normalize()) return text;
  return [...text].reduce((shown, character) => {
    const end = shown.slice(-MARKS_MAX) + character;
    return shown + (end === end.normalize() ? character : `\\u{${character.codePointAt(0)?.toString(16)}}`);
  }, '');
}

/**
 * A key as one line of text. Different keys yield different text. A control character, a hidden space, a byte outside
 * UTF-8 and a backslash that would begin an escape are \x{NN}. Any other invisible or uncomposed character is \u{N}.
 * @param {Uint8Array} bytes
 */
export function display(bytes) {
  const escape = (/** @type {string} */ text) => {
    return visible(text.replace(ESCAPE, (found) => escapeByte(found.charCodeAt(0)) + found.slice(1)));
  };
  let shown = '';
  let run = toText(bytes) ?? '';
  for (let at = run ? bytes.length : 0; at < bytes.length; ) {
    const first = bytes[at] ?? 0;
    const length = Math.max(1, Math.clz32(~(first << 24)));
    const character = toText(bytes.subarray(at, at + length));
    if (character === null) shown += escape(run) + escapeByte(first);
    run = character === null ? '' : run + character;
    at += character === null ? 1 : length;
  }
  return escapeUncomposed(shown + escape(run)).replace(HIDDEN_SPACE, escapeByte(0x20));
}

/**
 * The order of the store: negative if `a` sorts first.
 * @param {Uint8Array} a
 * @param {Uint8Array} b
 */
export function compare(a, b) {
  const at = a.findIndex((byte, index) => byte !== b[index]);
  return at < 0 || at >= b.length ? a.length - b.length : (a[at] ?? 0) - (b[at] ?? 0);
}

/**
 * @param {Uint8Array} bytes
 * @param {Uint8Array} prefix
 */
export function startsWith(bytes, prefix) {
  return prefix.every((byte, index) => byte === bytes[index]);
}
