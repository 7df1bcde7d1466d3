// The dialogs that hand over leadership, change members and download a backup.

import { ApiError, explain, receive, send } from './api.js';
import { visible } from './bytes.js';
import { curlBox } from './curl.js';
import { fill, h, notice, openDialog, toast, update } from './dom.js';
import { formatBytes } from './format.js';
import { monitor } from './monitor.js';

// A node may take 10 minutes to write the file before it responds.
const BACKUP_TIMEOUT_MS = 11 * 60_000;
// Chunks are moved into blobs of this size, which the browser may keep on disk.
const BLOB_BYTES = 16 << 20;
const BLOB_URL_MS = 60_000;

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} verb the label of the button that confirms
 * @property {boolean} [isDangerous]
 * @property {import('./dom.js').Child[]} content
 * @property {() => import('./curl.js').CurlRequest} request as the content's fields stand; throws if they are invalid
 * @property {(request: import('./api.js').ApiRequest, signal: AbortSignal, progress: HTMLElement) =>
 *   Promise<string | (() => void)>} run resolves to the message of success, or to a function that shows the result
 * @property {(error: unknown) => string} consequence what a failure leaves behind
 */

/**
 * Asks for confirmation, runs the action, and stays open if it fails. Closing the dialog aborts the request.
 * @param {Action} action
 */
export function confirmAction({ title, verb, isDangerous, content, request, run, consequence }) {
  const closed = new AbortController();
  const curl = h('div', {});
  const progress = h('span', { class: 'muted number spacer' });
  const failure = h('div', { role: 'alert', hidden: true });
  const fields = h('fieldset', { class: 'stack', oninput: showCurl, onchange: showCurl }, ...content);
  const confirm = h('button', { class: `button primary${isDangerous ? ' danger' : ''}` }, verb);

  function showCurl() {
    try {
      update(curl, curlBox(request()));
    } catch {
      // The message appears when the form is submitted.
      fill(curl);
    }
    curl.hidden = !curl.firstChild;
  }

  /** @param {boolean} isBusy */
  function setBusy(isBusy) {
    fields.disabled = isBusy;
    // A disabled button would lose the focus.
    confirm.setAttribute('aria-disabled', String(isBusy));
    fill(progress, isBusy && 'Waiting for the node…');
  }

  /** @param {SubmitEvent} event */
  async function submit(event) {
    event.preventDefault();
    if (fields.disabled) return;
    confirm.focus();
    failure.hidden = true;
    setBusy(true);
    let isSent = false;
    try {
      const built = request();
      isSent = true;
      const result = await run(built, closed.signal, progress);
      dialog.close();
      if (typeof result === 'string') toast(result);
      else result();
    } catch (error) {
      failure.hidden = false;
      const [cause, result] = [explain(error), isSent ? consequence(error) : 'Nothing was sent.'];
      fill(failure, notice('error', cause, !cause.endsWith(result) && ` ${result}`));
      setBusy(false);
    }
  }

  const cancel = h('button', { type: 'button', class: 'button', onclick: () => dialog.close() }, 'Cancel');
  const dialog = openDialog(title,
    h('form', { class: 'stack', onsubmit: submit },
      fields, curl, failure, h('div', { class: 'actions' }, progress, cancel, confirm)));
  dialog.addEventListener('close', () => closed.abort());
  showCurl();
  return dialog;
}

/**
 * Whether a failed request has certainly changed nothing.
 * @param {unknown} error
 */
export function isRefused(error) {
  return error instanceof ApiError && error.applied === 'no';
}

/** The members that can become the leader. */
export function findCandidates() {
  return monitor.members.filter(({ role, membership }) => role === 'follower' && membership === 'voter');
}

export function openHandOver() {
  const candidates = findCandidates();
  if (candidates.length === 0) return;
  let target = candidates[0].name;
  confirmAction({
    title: 'Hand over leadership',
    verb: 'Hand over',
    content: [
      h('p', { class: 'muted' }, 'Requests are delayed by a few milliseconds, but do not fail.'),
      radioGroup('New leader', candidates.map(({ name }) => name), visible, (name) => (target = name)),
    ],
    request: () => ({ method: 'POST', path: `/-/leader?to=${encodeURIComponent(target)}` }),
    run: async (request, signal) => {
      await send(request, { signal });
      return `${visible(target)} is now the leader.`;
    },
    consequence: (error) => (isRefused(error) ? 'Nothing was changed.' : 'The leader may still change.'),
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
  confirmAction({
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
    run: async (request, signal) => {
      await send(request, { signal });
      return `${visible(target)} ${change.result}.`;
    },
    consequence: (error) => (isRefused(error) ? 'Nothing was changed.' : 'The change may still happen.'),
  });
}

/**
 * Hands the file to the browser only after its last byte, so that a broken transfer leaves no file.
 * @type {Action['run']}
 */
async function downloadBackup(request, signal, progress) {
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
  confirmAction({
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
    consequence: () => 'No file was saved.',
  });
}
