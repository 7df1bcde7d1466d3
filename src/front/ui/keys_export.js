// Saves all keys with a prefix, at one revision, in the format that `consens import` reads.

import { ApiError, explain, send } from './api.js';
import { display, fromJson, toText } from './bytes.js';
import { quote } from './curl.js';
import { fill, h, notice, openDialog } from './dom.js';
import { formatBytes, plural } from './format.js';
import { keyName } from './keys_names.js';
import { exportRequest } from './keys_requests.js';
import { saveFile } from './keys_value.js';

/** @typedef {{revision: number, count: number, bytes: number}} Progress */

// The browser holds the file until it is whole.
const EXPORT_BYTES_MAX = 512 * 1024 * 1024;
const NAME_CHARACTERS = 60;
const NEWLINE = 0x0a;

/**
 * Ends the line whose newline is at `end` with the mark by which `consens import` notices a cut file.
 * @param {Blob} lines
 * @param {number} end
 * @param {'first' | 'last'} name
 */
function mark(lines, end, name) {
  return new Blob([lines.slice(0, end - 1), `, "export":"${name}"}`, lines.slice(end)]);
}

/**
 * The node's lines go into the file as they are, except for the marks.
 * @param {Uint8Array} prefix
 * @param {(progress: Progress) => void} onProgress
 * @param {AbortSignal} signal
 */
async function readPages(prefix, onProgress, signal) {
  const progress = { revision: 0, count: 0, bytes: 0 };
  const pages = [];
  /** @type {Uint8Array | null} */
  let after = null;
  let firstEnd = 0;
  for (;;) {
    const { body, headers } = await send(exportRequest(prefix, progress.revision, after), { signal });
    progress.revision = Number(headers.get('Consens-Revision'));
    progress.bytes += body.length;
    for (let at = body.indexOf(NEWLINE); at >= 0; at = body.indexOf(NEWLINE, at + 1)) progress.count++;
    if (progress.bytes > EXPORT_BYTES_MAX) {
      throw new Error(`The page exports at most ${formatBytes(EXPORT_BYTES_MAX)}.`);
    }
    pages.push(new Blob([/** @type {BlobPart} */ (body)]));
    firstEnd ||= body.indexOf(NEWLINE);
    if (!/rel="next"/.test(headers.get('Link') ?? '')) {
      const lines = new Blob(pages);
      const file = progress.count > 1 ? mark(mark(lines, lines.size - 1, 'last'), firstEnd, 'first') : lines;
      return { ...progress, file };
    }
    onProgress(progress);
    after = fromJson(JSON.parse(toText(body.subarray(body.lastIndexOf(NEWLINE, -2) + 1)) ?? '').key);
  }
}

/**
 * @param {Uint8Array} prefix
 * @param {number} revision
 */
function fileName(prefix, revision) {
  const words = display(prefix).slice(0, NAME_CHARACTERS).match(/\w+/g) ?? ['keys'];
  return `${words.join('-')}-revision-${revision}.jsonl`;
}

/** @param {unknown} error */
function describeFailure(error) {
  if (!(error instanceof ApiError && error.status === 410)) return explain(error);
  return 'The node dropped the revision from its history before the export was complete. Try again when fewer keys '
    + 'change, or raise server/limits/history.';
}

/**
 * Starts at once. Closing the dialog stops it.
 * @param {Uint8Array} prefix
 */
export function openExport(prefix) {
  const life = new AbortController();
  const progress = h('p', { class: 'muted number' });
  const result = h('div', { class: 'stack', role: 'status' });
  const close = h('button', { class: 'button', onclick: () => dialog.close() });
  const again = h('button', { class: 'button primary', onclick: run }, 'Try again');
  const subject = prefix.length > 0 ? ['All keys that start with ', keyName(prefix)] : ['All keys'];
  const dialog = openDialog('Export', h('p', {}, ...subject),
    h('div', {}, progress, result), h('div', { class: 'actions' }, close, again));
  dialog.addEventListener('close', () => life.abort());

  async function run() {
    close.focus();
    again.hidden = true;
    fill(close, 'Cancel');
    fill(result);
    fill(progress, 'Reading…');
    try {
      const { revision, count, bytes, file } = await readPages(prefix, (so) => {
        fill(progress, `Reading… ${plural(so.count, 'key')}, ${formatBytes(so.bytes)}`);
      }, life.signal);
      const name = fileName(prefix, revision);
      if (count === 0) {
        fill(result, notice('info', 'There are no such keys, so no file was saved.'));
      } else {
        saveFile(name, [file]);
        fill(result, notice('ok', `Exported ${plural(count, 'key')} (${formatBytes(bytes)}) at revision ${revision}.`),
          h('p', { class: 'hint' }, 'The file has the values unencrypted. To load it, run ',
            h('code', {}, `consens import ${quote(name)}`)));
      }
    } catch (error) {
      again.hidden = false;
      fill(result, notice('error', h('strong', {}, 'No file was saved.'), ' ', describeFailure(error)),
        h('p', { class: 'hint' }, h('code', {}, 'consens export'), ' writes the same format, of any size.'));
    }
    fill(progress);
    fill(close, 'Close');
  }

  void run();
  return dialog;
}
