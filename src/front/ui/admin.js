// The dialogs that hand over leadership, change members and download a backup.

import { ActionDialog } from './action.js';
import { receive, send } from './api.js';
import { visible } from './bytes.js';
import { fill, h } from './dom.js';
import { formatBytes } from './format.js';
import { monitor } from './monitor.js';

// A node may take 10 minutes to write the file before it responds.
const BACKUP_TIMEOUT_MS = 11 * 60_000;
// Chunks are moved into blobs of this size, which the browser may keep on disk.
const BLOB_BYTES = 16 << 20;
const BLOB_URL_MS = 60_000;

/** The members that can become the leader. */
export function findCandidates() {
  return monitor.members.filter(({ role, membership }) => role === 'follower' && membership === 'voter');
}

export function openHandOver() {
  const candidates = findCandidates();
  if (candidates.length === 0) return;
  let target = candidates[0].name;
  new ActionDialog({
    title: 'Hand over leadership',
    verb: 'Hand over',
    content: [
      h('p', { class: 'muted' }, 'Requests are delayed by a few milliseconds, but do not fail.'),
      radioGroup('New leader', candidates.map(({ name }) => name), visible, (name) => (target = name)),
    ],
    request: () => ({ method: 'POST', path: `/-/leader?to=${encodeURIComponent(target)}` }),
    run: async (request) => {
      await send(request);
      return `${visible(target)} is now the leader.`;
    },
    doubt: 'The leader may still change.',
  });
}

const CHANGES = [
  { label: 'Make it a voter', method: 'POST', suffix: '/promote', result: 'is now a voter' },
  { label: 'Make it a replica', method: 'POST', suffix: '/demote', result: 'is now a replica' },
  { label: 'Remove it', method: 'DELETE', suffix: '', result: 'was removed' },
];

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

export function openMemberChange() {
  const names = monitor.members.map(({ name }) => name);
  let [target] = names;
  let [change] = CHANGES;
  const own = monitor.status?.node ?? '';
  const consent = h('input', { type: 'checkbox' });
  const guard = h('label', { class: 'choice', hidden: true }, consent,
    `${visible(own)} serves this page, which stops working when it exits. Remove it anyway.`);
  const updateGuard = () => {
    consent.required = target === own && change.method === 'DELETE';
    guard.hidden = !consent.required;
  };
  new ActionDialog({
    title: 'Change members',
    verb: 'Apply',
    content: [
      h('p', { class: 'muted' },
        'A replica serves requests, but has no vote. A removed node exits. A change that could stop the cluster is ',
        'refused.'),
      h('div', { class: 'stack', onchange: updateGuard },
        radioGroup('Member', names, visible, (name) => (target = name)),
        radioGroup('Change', CHANGES, ({ label }) => label, (chosen) => (change = chosen))),
      guard,
    ],
    request: () => ({ method: change.method, path: `/-/members/${encodeURIComponent(target)}${change.suffix}` }),
    run: async (request) => {
      await send(request);
      return `${visible(target)} ${change.result}.`;
    },
    doubt: 'The change may still happen.',
  });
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
