// The field for a value. It offers text only for bytes that a textarea returns unchanged, and otherwise hex or a file.
// It indents JSON, and says where JSON is broken. Each change of the value causes an input event.

import { explain } from './api.js';
import { fromBase64, fromText, hex, toBase64, toText } from './bytes.js';
import { fill, h, notice, update } from './dom.js';
import { formatBytes } from './format.js';
import { compactJson, findJsonError, indentJson, looksLikeJson } from './keys_json.js';
import { isSame } from './keys_names.js';
import { download, downloadButton } from './keys_value.js';

/** @typedef {'Text' | 'Hex' | 'File'} Mode */
/**
 * @typedef {{mode: Mode, text: string | null, mark: string, isCrlf: boolean}} InputState A file's `text` is base64, or
 *   null if the mode File has no value.
 */

/**
 * @typedef {object} Owner
 * @property {() => Uint8Array} key
 * @property {() => boolean} wasJson whether the value replaces JSON
 */

// A textarea gets slow beyond these sizes.
const TEXT_BYTES_MAX = 256 * 1024;
const HEX_BYTES_MAX = 64 * 1024;
// Above what a node accepts. It keeps a wrong choice out of the tab's memory.
const FILE_BYTES_MAX = 2 * 1024 * 1024;
// A replacement that Ctrl+Z can undo takes time for each line.
const UNDONE_LINES_MAX = 500;
const NOT_TEXT = 'As text, this value would change: it is binary, or mixes line endings.';
const NO_FILE = new Error('Choose a file, or enter the value as text.');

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
  // With autocomplete, a browser saves the text to disk, to restore the tab.
  area = h('textarea',
    { class: 'input mono', spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off', 'aria-label': 'Value' });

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
  #indent = h('button', { type: 'button', class: 'button small', onclick: () => this.#reformat(indentJson) },
    'Indent JSON');
  #compact = h('button', { type: 'button', class: 'button small', onclick: () => this.#reformat(compactJson) },
    'Compact');
  #json = h('div', { role: 'status' });
  /** @type {Uint8Array | Error} the value in the mode File, or the reason why there is none */
  #bytes = NO_FILE;
  /** @type {Uint8Array} */
  #beforeFile = new Uint8Array();
  /** @type {string | null} `#bytes` in base64, once a draft has needed it */
  #base64 = null;
  /** @type {Uint8Array | null} null if it continues a draft */
  #initial = null;
  #owner;

  /**
   * @param {Uint8Array | InputState} start
   * @param {Owner} owner
   */
  constructor(start, owner) {
    this.#owner = owner;
    const modes = this.#buttons.map(({ button }) => button);
    this.element = h('div', { class: 'value-view value-input' },
      h('div', { class: 'row' }, this.title, h('span', { class: 'spacer' }),
        h('div', { class: 'segmented', role: 'group', 'aria-label': 'Enter the value as' }, ...modes),
        downloadButton(() => this.#download())),
      this.area,
      h('div', { class: 'row' }, this.#endings, h('span', { class: 'spacer' }),
        h('div', { class: 'row' }, this.#indent, this.#compact)),
      this.#file, this.#hint, this.#json);
    this.area.addEventListener('input', () => this.checkJson());
    this.area.addEventListener('beforeinput', (event) => this.#keepIndentation(event));
    this.#file.addEventListener('change', () => void this.#readFile());
    if (start instanceof Uint8Array) {
      this.#bytes = this.#initial = start;
      const isText = asEditableText(start) !== null;
      this.#switchTo(isText ? 'Text' : start.length <= HEX_BYTES_MAX ? 'Hex' : 'File');
      if (!isText && this.#mode === 'Hex') this.#hint.prepend(`${NOT_TEXT} `);
    } else {
      this.#restore(start);
    }
  }

  /** @returns {InputState} also of invalid input */
  state() {
    const file = () => (this.#bytes instanceof Error ? null : (this.#base64 ??= toBase64(this.#bytes)));
    const text = this.#mode === 'File' ? file() : this.area.value;
    return { mode: this.#mode, text, mark: this.#mark, isCrlf: this.#crlf.checked };
  }

  /** @param {InputState} state */
  #restore({ mode, text, mark, isCrlf }) {
    this.#mode = mode;
    this.#mark = mark;
    this.#crlf.checked = isCrlf;
    if (text === null) fill(this.#hint, explain(NO_FILE));
    else if (mode === 'File') fill(this.#hint, this.#convert(fromBase64(text), mode));
    else this.area.value = text;
    this.#drawMode();
  }

  /** @param {Uint8Array} other */
  equals(other) {
    try {
      return isSame(this.bytes(), other);
    } catch {
      return false;
    }
  }

  isEdited() {
    return !this.#initial || !this.equals(this.#initial);
  }

  /** Null for input that is not UTF-8. */
  #text() {
    try {
      return this.#mode === 'Text' ? this.area.value : toText(this.bytes());
    } catch {
      return null;
    }
  }

  /** A sentence if the value replaces JSON or begins like it, but is not valid JSON. Otherwise it is empty. */
  jsonProblem() {
    const text = this.#text();
    if (!this.#owner.wasJson() && !looksLikeJson(text ?? '')) return '';
    if (text === null) return 'The value is not valid JSON: it is not UTF-8 text.';
    const error = findJsonError(text);
    return error ? `The value is not valid JSON at line ${error.line}, column ${error.column}: ${error.reason}.` : '';
  }

  checkJson() {
    const problem = this.jsonProblem();
    const isContainer = this.#mode === 'Text' && /^\s*[{[]/.test(this.area.value);
    const isValid = isContainer && !findJsonError(this.area.value);
    this.#indent.hidden = this.#compact.hidden = !isValid && !(isContainer && problem);
    this.#indent.disabled = this.#compact.disabled = !isValid;
    this.area.setAttribute('aria-invalid', String(problem !== ''));
    update(this.#json, problem && notice('warning', problem));
  }

  showJsonError() {
    this.focus();
    const error = this.#mode === 'Text' ? findJsonError(this.area.value) : null;
    if (!error) return;
    // A browser scrolls to the caret when the field gets the focus, but not to a selection.
    this.area.setSelectionRange(error.offset, error.offset);
    this.area.blur();
    this.area.focus();
    this.area.setSelectionRange(error.offset, error.offset + 1);
  }

  /** @param {(text: string, lengthMax: number) => string | null} format */
  #reformat(format) {
    const text = format(this.area.value, TEXT_BYTES_MAX);
    if (text === null || fromText(text).length > TEXT_BYTES_MAX) {
      fill(this.#hint, `The result would exceed the ${formatBytes(TEXT_BYTES_MAX)} of this editor.`);
      return;
    }
    this.area.focus();
    if (text === this.area.value) return;
    this.area.select();
    if (text.split('\n').length > UNDONE_LINES_MAX || !document.execCommand('insertText', false, text)) {
      this.area.value = text;
      this.area.dispatchEvent(new Event('input', { bubbles: true }));
    }
    this.area.setSelectionRange(0, 0);
    this.area.scrollTop = 0;
  }

  /**
   * Enter repeats the spaces and tabs that begin the line. With execCommand(), one Ctrl+Z undoes it.
   * @param {InputEvent} event
   */
  #keepIndentation(event) {
    if (event.inputType !== 'insertLineBreak') return;
    const before = this.area.value.slice(0, this.area.selectionStart);
    const indentation = /^[ \t]+/.exec(before.slice(before.lastIndexOf('\n') + 1))?.[0];
    if (!indentation || !document.execCommand('insertText', false, `\n${indentation}`)) return;
    event.preventDefault();
    // This scrolls to the caret.
    this.area.blur();
    this.area.focus();
  }

  #download() {
    try {
      download(this.#owner.key(), this.bytes());
    } catch (error) {
      fill(this.#hint, explain(error));
    }
  }

  /** Throws if the input is invalid. */
  bytes() {
    const newline = this.#crlf.checked ? '\r\n' : '\n';
    if (this.#mode === 'Text') return fromText(this.#mark + this.area.value.replaceAll('\n', newline));
    if (this.#mode === 'Hex') return parseHex(this.area.value);
    if (this.#bytes instanceof Error) throw this.#bytes;
    return this.#bytes;
  }

  focus() {
    (this.#mode === 'File' ? this.#file : this.area).focus();
  }

  /**
   * @param {Uint8Array | Error} bytes
   * @param {string} hint
   */
  #setFile(bytes, hint) {
    this.#bytes = bytes;
    this.#base64 = null;
    fill(this.#hint, hint);
    this.checkJson();
    this.element.dispatchEvent(new Event('input', { bubbles: true }));
  }

  /** The earlier value ends with the choice of a file, so that it is never stored in that file's place. */
  async #readFile() {
    const file = this.#file.files?.item(0);
    const waiting = file ? new Error('The file is still being read.') : NO_FILE;
    this.#setFile(waiting, explain(waiting));
    if (!file) return;
    try {
      if (file.size > FILE_BYTES_MAX) throw new Error(`A file of ${formatBytes(file.size)} is too large for a value.`);
      const bytes = new Uint8Array(await file.arrayBuffer());
      if (this.#bytes !== waiting) return;
      this.#setFile(bytes, `The value is the content of this file: ${formatBytes(bytes.length)}.`);
    } catch (error) {
      if (this.#bytes === waiting) this.#setFile(new Error(explain(error)), explain(error));
    }
  }

  /** @param {Mode} mode */
  #switchTo(mode) {
    try {
      // Without a file, the text that the field had before comes back.
      const hasNoFile = this.#mode === 'File' && this.#bytes instanceof Error;
      fill(this.#hint, this.#convert(hasNoFile ? this.#beforeFile : this.bytes(), mode));
      this.#mode = mode;
    } catch (error) {
      fill(this.#hint, explain(error));
    }
    this.#drawMode();
    this.element.dispatchEvent(new Event('input', { bubbles: true }));
  }

  #drawMode() {
    this.checkJson();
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
      this.#beforeFile = bytes;
      this.#bytes = bytes.length > 0 ? bytes : NO_FILE;
      this.#base64 = null;
      this.#file.value = '';
      if (bytes.length === 0) return explain(NO_FILE);
      return `This value has ${formatBytes(bytes.length)}. Choose a file only to replace it.`;
    }
    if (bytes.length > (mode === 'Hex' ? HEX_BYTES_MAX : TEXT_BYTES_MAX)) {
      throw new Error('The value is too large for this editor. Download it, edit it, and choose the file.');
    }
    if (mode === 'Hex') {
      this.area.value = Array.from(bytes, hex).join(' ');
      return 'Two hexadecimal digits for each byte. Spaces are ignored.';
    }
    const editable = asEditableText(bytes);
    if (!editable) throw new Error(NOT_TEXT);
    this.#crlf.checked = editable.newline === '\r\n';
    this.#mark = editable.text.startsWith('\ufeff') ? '\ufeff' : '';
    this.area.value = editable.text.slice(this.#mark.length);
    return this.#mark && 'The value keeps its byte order mark.';
  }
}
