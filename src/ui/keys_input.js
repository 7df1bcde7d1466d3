// The field for a value. It offers text only for bytes that a textarea returns unchanged, and otherwise hex or a file.

import { explain } from './api.js';
import { fromText, hex, toText } from './bytes.js';
import { fill, h } from './dom.js';
import { formatBytes } from './format.js';

/** @typedef {'Text' | 'Hex' | 'File'} Mode */

// A textarea gets slow beyond these sizes.
const TEXT_BYTES_MAX = 256 * 1024;
const HEX_BYTES_MAX = 64 * 1024;
// Far above what a node accepts. It keeps a wrong choice out of the tab's memory.
const FILE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * A textarea turns each CR and CRLF into LF. That can be undone only if all lines end alike.
 * @param {Uint8Array} bytes
 * @returns {{text: string, newline: string} | null}
 */
function asEditableText(bytes) {
  const whole = bytes.length <= TEXT_BYTES_MAX ? toText(bytes) : null;
  if (whole === null) return null;
  const newline = whole.includes('\r\n') ? '\r\n' : '\n';
  const text = whole.replaceAll('\r\n', '\n');
  const isExact = text.replaceAll('\n', newline) === whole && !/(?![\t\n])\p{Cc}/u.test(text);
  return isExact ? { text, newline } : null;
}

/** @param {string} text */
function parseHex(text) {
  const digits = text.replace(/\s/g, '');
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) {
    throw new Error('The value must consist of pairs of hexadecimal digits, such as 00 ff.');
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

export class ValueInput {
  title = h('h3', {}, 'Value');
  area = h('textarea', { class: 'input mono', spellcheck: 'false', autocapitalize: 'off', 'aria-label': 'Value' });

  /** @type {Mode} */
  #mode = 'File';
  /** A byte order mark is invisible, and would be lost by accident. */
  #mark = '';
  #file = h('input', { type: 'file', class: 'input', 'aria-label': 'File with the value' });
  #hint = h('p', { class: 'hint', role: 'status' });
  #crlf = h('input', { type: 'checkbox' });
  #endings = h('label', { class: 'row hint' }, this.#crlf, 'End lines with CRLF');
  #buttons = /** @type {Mode[]} */ (['Text', 'Hex', 'File']).map((mode) => {
    return { mode, button: h('button', { type: 'button', onclick: () => this.#switchTo(mode) }, mode) };
  });
  /** The value in the mode File. */
  #bytes;

  /**
   * @param {Uint8Array} bytes
   * @param {() => void} onInput
   */
  constructor(bytes, onInput) {
    this.#bytes = bytes;
    const modes = this.#buttons.map(({ button }) => button);
    this.element = h('div', { class: 'value-view' },
      h('div', { class: 'row' }, this.title, h('span', { class: 'spacer' }),
        h('div', { class: 'segmented', role: 'group', 'aria-label': 'Enter the value as' }, ...modes)),
      this.area, this.#endings, this.#file, this.#hint);
    this.#crlf.addEventListener('change', onInput);
    this.area.addEventListener('input', onInput);
    this.#file.addEventListener('change', () => void this.#readFile().then(onInput));
    if (asEditableText(bytes)) this.#switchTo('Text');
    else this.#switchTo(bytes.length <= HEX_BYTES_MAX ? 'Hex' : 'File');
  }

  /** Throws if the input is invalid. */
  bytes() {
    const newline = this.#crlf.checked ? '\r\n' : '\n';
    if (this.#mode === 'Text') return fromText(this.#mark + this.area.value.replaceAll('\n', newline));
    return this.#mode === 'Hex' ? parseHex(this.area.value) : this.#bytes;
  }

  focus() {
    (this.#mode === 'File' ? this.#file : this.area).focus();
  }

  async #readFile() {
    const file = this.#file.files?.item(0);
    try {
      if (!file) return;
      if (file.size > FILE_BYTES_MAX) throw new Error(`A file of ${formatBytes(file.size)} is too large for a value.`);
      this.#bytes = new Uint8Array(await file.arrayBuffer());
      fill(this.#hint, `The value is the content of this file: ${formatBytes(this.#bytes.length)}.`);
    } catch (error) {
      this.#file.value = '';
      fill(this.#hint, explain(error));
    }
  }

  /** @param {Mode} mode */
  #switchTo(mode) {
    try {
      fill(this.#hint, this.#convert(this.bytes(), mode));
      this.#mode = mode;
    } catch (error) {
      fill(this.#hint, explain(error));
    }
    this.area.hidden = this.#mode === 'File';
    this.#endings.hidden = this.#mode !== 'Text';
    this.#file.hidden = this.#mode !== 'File';
    for (const each of this.#buttons) each.button.setAttribute('aria-pressed', String(each.mode === this.#mode));
  }

  /**
   * Throws if the mode cannot hold the bytes.
   * @param {Uint8Array} bytes
   * @param {Mode} mode
   * @returns {string} a hint
   */
  #convert(bytes, mode) {
    if (mode === 'File') {
      this.#bytes = bytes;
      this.#file.value = '';
      return `Choose a file to replace the value of ${formatBytes(bytes.length)}.`;
    }
    if (bytes.length > (mode === 'Hex' ? HEX_BYTES_MAX : TEXT_BYTES_MAX)) {
      throw new Error('The value is too large for this editor. Download it, edit it, and choose the file.');
    }
    if (mode === 'Hex') {
      this.area.value = Array.from(bytes, hex).join(' ');
      return 'Two hexadecimal digits for each byte. Spaces are ignored.';
    }
    const editable = asEditableText(bytes);
    if (!editable) throw new Error('As text, this value would change: it is binary, or mixes line endings.');
    this.#crlf.checked = editable.newline === '\r\n';
    this.#mark = editable.text.startsWith('\ufeff') ? '\ufeff' : '';
    this.area.value = editable.text.slice(this.#mark.length);
    return this.#mark && 'The value keeps its byte order mark.';
  }
}
