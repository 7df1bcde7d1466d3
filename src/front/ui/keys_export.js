// Saves all keys with a prefix, at one revision, in the format that `consens import` reads.

import { ApiError, explain, send } from './api.js';
import { fromJson, startsWith, toText } from './bytes.js';
import { quote } from './curl.js';
import { fill, h, notice, openDialog } from './dom.js';
import { formatBytes, plural } from './format.js';
import { idOf, keyName } from './keys_names.js';
import { exportRequest } from './keys_requests.js';
import { fileNameText, saveFile } from './keys_value.js';

/** @typedef {{revision: number, count: number, bytes: number}} Progress */

/**
 * @typedef {object} Ties What exported keys depend on, although the file does not have it.
 * @property {number} owned keys whose owner lies outside the prefix
 * @property {Map<string, Uint8Array>} owners the first of those, by their id
 * @property {number} leased keys with a lease of etcd's API
 */

// The browser holds the file until it is whole.
const EXPORT_BYTES_MAX = 512 * 1024 * 1024;
const OWNERS_SHOWN = 3;
const NEWLINE = 0x0a;

/**
 * Ends the line whose newline is at `end` with the mark by which `consens import` notices missing lines.
 * @param {Blob} lines
 * @param {number} end
 * @param {string} name
 */
function mark(lines, end, name) {
  return new Blob([lines.slice(0, end - 1), `, "export":"${name}"}`, lines.slice(end)]);
}

/**
 * @param {Ties} ties
 * @param {Uint8Array} page
 * @param {Uint8Array} prefix
 */
function addTies(ties, page, prefix) {
  for (const line of (toText(page) ?? '').split('\n')) {
    // Within a JSON string, these quotes would be escaped.
    if (!/"(owner|lease)":/.test(line)) continue;
    const item = JSON.parse(line);
    const owner = item.owner === undefined ? null : fromJson(item.owner);
    if (item.lease) ties.leased++;
    if (!owner || startsWith(owner, prefix)) continue;
    ties.owned++;
    if (ties.owners.size <= OWNERS_SHOWN) ties.owners.set(idOf(owner), owner);
  }
}

/** @param {Ties} ties */
function describeTies({ owned, owners, leased }) {
  const have = (/** @type {number} */ count) => `${plural(count, 'key')} ${count === 1 ? 'has' : 'have'}`;
  const flag = (/** @type {string} */ text) => h('code', { class: 'flag' }, text);
  const names = [...owners.values()]
    .flatMap((owner, at) => [at > 0 && ', ', at < OWNERS_SHOWN ? keyName(owner) : '…']);
  return [
    owned > 0 && notice('warning',
      h('p', {}, h('strong', {}, `${have(owned)} an owner outside this prefix:`), ' ', ...names),
      h('p', {}, 'The file does not have the owners. An import skips such a key unless its owner exists. ',
        flag('--drop owner'), ' stores all keys without their owners instead.')),
    leased > 0 && notice('warning',
      h('p', {}, h('strong', {}, `${have(leased)} a lease of etcd's API.`)),
      h('p', {}, 'The file does not have the leases, so an import refuses it. With ', flag('--keep-leases'),
        ' it skips the keys whose lease is gone. With ', flag('--drop lease'), ' they never expire.')),
  ];
}

/**
 * The node's lines go into the file as they are, except for the marks.
 * @param {Uint8Array} prefix
 * @param {(progress: Progress) => void} onProgress
 * @param {AbortSignal} signal
 */
async function readPages(prefix, onProgress, signal) {
  const progress = { revision: 0, count: 0, bytes: 0 };
  /** @type {Ties} */
  const ties = { owned: 0, owners: new Map(), leased: 0 };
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
    addTies(ties, body, prefix);
    firstEnd ||= body.indexOf(NEWLINE);
    if (!/rel="next"/.test(headers.get('Link') ?? '')) {
      const lines = new Blob(pages);
      const last = `${progress.count} keys`;
      const file = progress.count > 1 ? mark(mark(lines, lines.size - 1, last), firstEnd, 'start') : lines;
      return { ...progress, file, ties };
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
  const words = fileNameText(prefix).match(/[\p{L}\p{M}\p{N}]+/gu) ?? ['keys'];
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
      const { revision, count, bytes, file, ties } = await readPages(prefix, (so) => {
        fill(progress, `Reading… ${plural(so.count, 'key')}, ${formatBytes(so.bytes)}`);
      }, life.signal);
      const name = fileName(prefix, revision);
      if (count === 0) {
        fill(result, notice('info', 'There are no such keys, so no file was saved.'));
      } else {
        saveFile(name, [file]);
        fill(result, notice('ok', `Exported ${plural(count, 'key')} (${formatBytes(bytes)}) at revision ${revision}.`),
          ...describeTies(ties),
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
