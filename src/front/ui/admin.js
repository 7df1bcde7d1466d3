// The dialog that downloads a backup, and a group of radio buttons for the other dialogs of administrators.

import { ActionDialog } from './action.js';
import { receive } from './api.js';
import { fill, h } from './dom.js';
import { formatBytes } from './format.js';
import { monitor } from './monitor.js';

// A node may take 10 minutes to write the file before it responds.
const BACKUP_TIMEOUT_MS = 11 * 60_000;
// Chunks are moved into blobs of this size, which the browser may keep on disk.
const BLOB_BYTES = 16 << 20;
const BLOB_URL_MS = 60_000;

/**
 * @template T
 * @param {string} title
 * @param {T[]} values the first one is selected
 * @param {(value: T) => string} label
 * @param {(value: T) => void} select
 */
export function radioGroup(title, values, label, select) {
  const choices = values.map((value, index) =>
    h('label', { class: 'choice' },
      h('input', { type: 'radio', name: title, checked: index === 0, onchange: () => select(value) }), label(value)));
  return h('div', { class: 'field', role: 'radiogroup', 'aria-label': title },
    title, h('div', { class: 'row' }, ...choices));
}

/**
 * Hands the file to the browser only after its last byte, so that a broken transfer leaves no file.
 * @type {import('./action.js').Action['run']}
 */
async function downloadBackup(request, { signal, progress }) {
  /** @type {Blob[]} */
  const blobs = [];
  /** @type {Uint8Array[]} */
  const chunks = [];
  const flush = () => blobs.push(new Blob(/** @type {BlobPart[]} */ (chunks.splice(0))));
  let bytes = 0;
  const { headers } = await receive(request, (chunk) => {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > (blobs.length + 1) * BLOB_BYTES) flush();
    fill(progress, `Received ${formatBytes(bytes)}`);
  }, { signal, timeoutMs: BACKUP_TIMEOUT_MS });
  flush();
  // Not every browser reports a body that ends early.
  const announced = headers.has('Content-Encoding') ? null : headers.get('Content-Length');
  if (announced !== null && Number(announced) !== bytes) throw new Error('The download is incomplete.');

  const name = /filename="(.+?)"/.exec(headers.get('Content-Disposition') ?? '')?.[1] ?? 'consens.snapshot';
  const url = URL.createObjectURL(new Blob(blobs, { type: 'application/octet-stream' }));
  h('a', { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), BLOB_URL_MS);
  return `Downloaded ${name} (${formatBytes(bytes)}).`;
}

export function openBackup() {
  const local = h('input', { type: 'checkbox' });
  new ActionDialog({
    title: 'Download a backup',
    verb: 'Download',
    content: [
      h('p', { class: 'muted' },
        'The file holds all keys at one revision, and is not encrypted. The cluster keeps serving meanwhile.'),
      monitor.status?.health === 'down' &&
        h('label', { class: 'choice' }, local, 'Take this node’s own copy, which may lack acknowledged writes'),
    ],
    request: () => ({
      path: `/-/snapshot${local.checked ? '?consistency=local' : ''}`,
      flags: ['-fo', 'keys.new'],
      after: '&& mv keys.new keys.snapshot',
    }),
    run: downloadBackup,
  });
}
