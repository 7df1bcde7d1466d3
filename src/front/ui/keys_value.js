// Shows a value as text, indented JSON or hex. Only its beginning is shown, and a download has all of it.

import { hex, toText, visible } from './bytes.js';
import { fill, h, icon } from './dom.js';
import { formatBytes } from './format.js';
import { findJsonError, indentedTokens } from './keys_json.js';

/** @typedef {{parts: (Node | string)[], isCut: boolean}} Rendered */
/** @typedef {'Text' | 'JSON' | 'Hex'} Format */

const SHOWN_CHARACTERS = 32_768;
const SHOWN_HEX_BYTES = 4096;
// A line of 16 bytes in hex would not fit.
const NARROW = matchMedia('(max-width: 1100px)');
// Most file systems allow 255.
const FILE_NAME_BYTES = 200;
const DOWNLOAD_MS = 60_000;

/**
 * Invisible characters become marked escapes, so that they differ from text that looks like one.
 * @param {string} text
 */
export function marked(text) {
  return text.split(/([^\t\n -~]+)/).flatMap((run, index) => {
    if (index % 2 === 0 || visible(run) === run) return run;
    return [...run].map((each) => (visible(each) === each ? each : h('span', { class: 'escape' }, visible(each))));
  });
}

/**
 * @param {string} text
 * @returns {Rendered}
 */
function renderText(text) {
  return { parts: marked(text.slice(0, SHOWN_CHARACTERS)), isCut: text.length > SHOWN_CHARACTERS };
}

/**
 * @param {string} text valid JSON
 * @returns {Rendered}
 */
function renderJson(text) {
  /** @type {(Node | string)[]} */
  const parts = [];
  let left = SHOWN_CHARACTERS;
  for (const { token, shown, end } of indentedTokens(text)) {
    if (left <= 0) return { parts, isCut: true };
    let kind = /^[{}[\],:]/.test(token) ? '' : 'json-literal';
    if (token.startsWith('"')) kind = /^\s*:/.test(text.slice(end)) ? 'json-name' : 'json-string';
    parts.push(kind ? h('span', { class: kind }, ...marked(shown.slice(0, left))) : shown);
    left -= shown.length;
  }
  return { parts, isCut: left < 0 };
}

/**
 * @param {Uint8Array} bytes
 * @returns {Rendered}
 */
function renderHex(bytes) {
  const lineBytes = NARROW.matches ? 8 : 16;
  const parts = [];
  for (let at = 0; at < Math.min(bytes.length, SHOWN_HEX_BYTES); at += lineBytes) {
    const line = [...bytes.subarray(at, at + lineBytes)];
    const letters = line.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·')).join('');
    parts.push(
      h('span', { class: 'muted' }, `${at.toString(16).padStart(4, '0')}  `),
      line.map(hex).join(' ').padEnd(3 * lineBytes),
      h('span', { class: 'muted' }, ` ${letters}\n`),
    );
  }
  return { parts, isCut: bytes.length > SHOWN_HEX_BYTES };
}

/**
 * @param {string} name
 * @param {(Uint8Array | Blob)[]} parts
 */
export function saveFile(name, parts) {
  const url = URL.createObjectURL(new Blob(/** @type {BlobPart[]} */ (parts), { type: 'application/octet-stream' }));
  h('a', { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), DOWNLOAD_MS);
}

/**
 * The end of a key, as text for the name of a file.
 * @param {Uint8Array} key
 */
export function fileNameText(key) {
  return new TextDecoder().decode(key.subarray(-FILE_NAME_BYTES)).replace(/[\p{C}\ufffd]+/gu, '_');
}

/**
 * A browser drops the first dot of a name, so app/.env is saved as app.env.
 * @param {Uint8Array} key
 * @param {Uint8Array} value
 */
export function download(key, value) {
  const names = fileNameText(key).split('/').filter(Boolean);
  const name = names.pop() ?? 'value';
  const folder = names.pop()?.replace(/^\.+/, '') || 'value';
  saveFile(name.startsWith('.') ? folder + name : name, [value]);
}

/** @param {() => void} onclick */
export function downloadButton(onclick) {
  return h('button', { type: 'button', class: 'button small quiet', title: 'Download', onclick },
    icon('download'), h('span', { class: 'visually-hidden' }, 'Download'));
}

export class ValueView {
  /** @type {Format | null} the user's choice, which outlasts a change of the value */
  #chosen = null;
  /** @type {{key: Uint8Array, value: Uint8Array} | null} */
  #item = null;
  #size = h('span', { class: 'muted number' });
  #content = h('pre', { class: 'value', tabindex: 0, role: 'group', translate: 'no' });
  #note = h('p', { class: 'hint' });
  #buttons = /** @type {Format[]} */ (['Text', 'JSON', 'Hex']).map((format) => {
    const onclick = () => {
      this.#chosen = format;
      this.#draw();
    };
    return { format, button: h('button', { type: 'button', onclick }, format) };
  });

  /** @param {string} title */
  constructor(title) {
    const save = () => this.#item && download(this.#item.key, this.#item.value);
    const formats = this.#buttons.map(({ button }) => button);
    this.#content.setAttribute('aria-label', title);
    this.element = h('div', { class: 'value-view' },
      h('div', { class: 'row' },
        h('h3', {}, title), this.#size, h('span', { class: 'spacer' }),
        h('div', { class: 'segmented', role: 'group', 'aria-label': 'Format' }, ...formats),
        downloadButton(save)),
      this.#content,
      this.#note);
  }

  /** @param {{key: Uint8Array, value: Uint8Array}} item */
  show(item) {
    const isChanged = item.value !== this.#item?.value;
    this.#item = item;
    if (isChanged) this.#draw();
    return this;
  }

  #draw() {
    const value = this.#item?.value ?? new Uint8Array();
    const text = toText(value);
    const possible = { Text: text !== null, JSON: text !== null && !findJsonError(text), Hex: true };
    /** @type {Format} */
    let format = text === null || text.includes('\0') ? 'Hex' : 'Text';
    if (possible.JSON && /^\s*[{[]/.test(text ?? '')) format = 'JSON';
    if (this.#chosen && possible[this.#chosen]) format = this.#chosen;
    for (const each of this.#buttons) {
      each.button.disabled = !possible[each.format];
      each.button.setAttribute('aria-pressed', String(each.format === format));
    }
    const render = format === 'JSON' ? renderJson : renderText;
    const { parts, isCut } = format === 'Hex' ? renderHex(value) : render(text ?? '');
    this.#content.classList.toggle('hex', format === 'Hex');
    fill(this.#content, ...parts, value.length === 0 && h('span', { class: 'value-empty' }, 'The value is empty.'));
    fill(this.#size, formatBytes(value.length));
    fill(this.#note, isCut && 'This is only the beginning. Download the value to see all of it.');
  }
}
