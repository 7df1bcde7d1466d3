// Shows a request as a curl command for a POSIX shell.

import { ROOT, connection, getCredential } from './api.js';
import { fromText, toBase64, toText, visible } from './bytes.js';
import { fill, h, icon } from './dom.js';

/**
 * @typedef {import('./api.js').ApiRequest & {flags?: string[], after?: string}} CurlRequest
 * `flags` are further arguments, such as -N. `after` is shell code that follows the command, and is not quoted.
 */

// A larger body is read from a file: Linux limits an argument to 128 KiB, and nobody reads such a line.
const INLINE_BODY_BYTES = 8192;
const COPIED_MS = 2000;

/** @param {string} word */
export function quote(word) {
  return /^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/**
 * @param {Uint8Array} bytes
 * @returns {{pipe: string, data: string}} the command that feeds curl, if any, and curl's arguments
 */
function bodyWords(bytes) {
  if (bytes.length > INLINE_BODY_BYTES) return { pipe: '', data: '--data-binary @FILE' };
  const text = toText(bytes);
  // A terminal would act on pasted control characters.
  if (text === null || visible(text.replaceAll('\n', '')) !== text.replaceAll('\n', '')) {
    return { pipe: `echo ${toBase64(bytes)} | base64 -d |`, data: '--data-binary @-' };
  }
  return { pipe: '', data: `${text.startsWith('@') ? '--data-raw' : '-d'} ${quote(text)}` };
}

/**
 * The token never appears in the line: $CONSENS_TOKEN stands for it. curl asks for a password.
 * @param {CurlRequest} request
 */
export function curlLine({ method = 'GET', path, readablePath = path, headers = {}, body, flags = [], after }) {
  const url = ROOT + readablePath;
  const { token, user, certificate } = getCredential();
  const content = body === undefined ? null : bodyWords(typeof body === 'string' ? fromText(body) : body);
  const words = [
    content?.pipe,
    'curl',
    // A proxy's certificate does not come from the cluster's CA.
    ROOT.startsWith('https:') && !connection.isProxied && '--cacert "${CONSENS_CA:-ca.pem}"',
    token && '--oauth2-bearer "$CONSENS_TOKEN"',
    user && `-u ${quote(user)}`,
    certificate && '--cert client.pem --key client.key',
    /[[\]{}]/.test(url) && '-g',
    ...flags.map(quote),
    method !== 'GET' && (method === 'HEAD' ? '-I' : `-X${method}`),
    quote(url),
    ...Object.entries(headers).map(([name, value]) => `-H ${quote(`${name}: ${value}`)}`),
    content?.data,
    after,
  ];
  return words.filter(Boolean).join(' ');
}

/**
 * Browsers offer the clipboard API only on HTTPS and on localhost. Elsewhere, this copies a selection.
 * @param {HTMLElement} element
 * @returns {Promise<boolean>} false if the text could only be selected
 */
async function copyText(element) {
  try {
    await navigator.clipboard.writeText(element.textContent ?? '');
    return true;
  } catch {
    getSelection()?.selectAllChildren(element);
    return document.execCommand('copy');
  }
}

/**
 * A text with a button that copies it.
 * @param {string} text
 * @param {string} title for screen readers
 */
export function copyBox(text, title) {
  const code = h('code', { translate: 'no' }, text);
  const label = h('span', { 'aria-live': 'polite' }, 'Copy');
  const copy = async () => {
    fill(label, (await copyText(code)) ? 'Copied' : 'Press Ctrl+C');
    setTimeout(() => fill(label, 'Copy'), COPIED_MS);
  };
  const button = h('button', { type: 'button', class: 'button small quiet', onclick: copy }, icon('copy'), label);
  return h('div', { class: 'curl', role: 'group', 'aria-label': title }, code, button);
}

/** @param {CurlRequest} request */
export function curlBox(request) {
  return copyBox(curlLine(request), 'The same request with curl');
}
