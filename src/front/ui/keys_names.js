// Keys as names: their folders, their addresses, and how a person types them.

import { ESCAPE, compare, display, fromText, percentEncode, startsWith } from './bytes.js';
import { h } from './dom.js';
import { currentRoute, href } from './router.js';

const SLASH = 0x2f;

/**
 * @param {Uint8Array} a
 * @param {Uint8Array} b
 */
export function isSame(a, b) {
  return a.length === b.length && compare(a, b) === 0;
}

/**
 * The key up to and including its last slash.
 * @param {Uint8Array} key
 */
export function folderOf(key) {
  return key.subarray(0, key.lastIndexOf(SLASH) + 1);
}

/**
 * All prefixes of the key that end in a slash, shortest first.
 * @param {Uint8Array} key
 */
export function foldersOf(key) {
  return [...key].flatMap((byte, at) => (byte === SLASH ? [key.subarray(0, at + 1)] : []));
}

/**
 * The prefixes that no other one covers, in order.
 * @param {Uint8Array[]} prefixes
 */
export function rootsOf(prefixes) {
  /** @type {Uint8Array[]} */
  const roots = [];
  for (const prefix of prefixes.toSorted(compare)) {
    if (!roots.some((root) => startsWith(prefix, root))) roots.push(prefix);
  }
  return roots;
}

/**
 * The inverse of display(). A backslash that begins no escape stands for itself.
 * @param {string} text
 */
export function parseKey(text) {
  // The split yields a text, the digits of a byte, those of a character, a text, and so on.
  return Uint8Array.from(text.split(ESCAPE).flatMap((part, index) => {
    if (!part) return [];
    if (index % 3 === 1) return parseInt(part, 16);
    return [...fromText(index % 3 === 2 ? String.fromCodePoint(parseInt(part, 16)) : part)];
  }));
}

/**
 * @param {Uint8Array} prefix
 * @param {Uint8Array | null} [key]
 * @param {Uint8Array} [part] of the names to find
 */
export function address(prefix, key, part) {
  return href('/keys', { prefix: prefix.length > 0 ? prefix : null, find: part?.length ? part : null, key });
}

/**
 * The address of a key. It keeps the current prefix if that covers the key.
 * @param {Uint8Array} key
 */
export function keyAddress(key) {
  const prefix = currentRoute().params.get('prefix') ?? new Uint8Array();
  return address(startsWith(key, prefix) ? prefix : folderOf(key), key);
}

/** @param {Uint8Array} key */
export function keyName(key) {
  return h('span', { class: 'key-name', translate: 'no' }, display(key));
}

/** @param {Uint8Array} key */
export function keyLink(key) {
  return h('a', { href: keyAddress(key) }, keyName(key));
}

/**
 * A string that identifies the bytes in a Map.
 * @param {Uint8Array} bytes
 */
export function idOf(bytes) {
  return percentEncode(bytes);
}
