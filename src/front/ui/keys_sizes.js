// Shows how many bytes each folder of a prefix takes. It reads all values, as `consens ls --sizes` does.

import { explain, send } from './api.js';
import { fromJson, toText } from './bytes.js';
import { fill, h, notice, openDialog } from './dom.js';
import { formatBytes, formatCount, formatTime, plural } from './format.js';
import { address, isSame, keyAddress, keyName } from './keys_names.js';
import { exportRequest } from './keys_requests.js';

/** @typedef {{name: Uint8Array, isFolder: boolean, keys: number, bytes: number}} Group */
/** @typedef {{largest: Group[], groups: number, keys: number, bytes: number}} Sizes */

const ROWS_MAX = 100;
const SLASH = 0x2f;

/**
 * All pages are read at the revision of the first.
 * @param {Uint8Array} prefix
 * @param {(sizes: Sizes) => void} onProgress
 * @param {AbortSignal} signal
 */
async function measure(prefix, onProgress, signal) {
  /** @type {Sizes} */
  const sizes = { largest: [], groups: 0, keys: 0, bytes: 0 };
  /** @type {Group | null} */
  let group = null;
  /** @type {Uint8Array | null} */
  let key = null;
  for (let hasMore = true, revision = 0; hasMore;) {
    const { body, headers } = await send(exportRequest(prefix, revision, key), { signal });
    revision = Number(headers.get('Consens-Revision'));
    for (const line of (toText(body) ?? '').split('\n').filter(Boolean)) {
      const item = JSON.parse(line);
      key = fromJson(item.key);
      const end = key.indexOf(SLASH, prefix.length) + 1;
      const name = key.subarray(0, end || key.length);
      if (!group || !isSame(group.name, name)) {
        if (group) sizes.largest.push(group);
        group = { name, isFolder: end > 0, keys: 0, bytes: 0 };
        sizes.groups++;
      }
      const bytes = key.length + fromJson(item.value).length;
      for (const sum of [group, sizes]) {
        sum.keys++;
        sum.bytes += bytes;
      }
    }
    hasMore = /rel="next"/.test(headers.get('Link') ?? '');
    if (group && !hasMore) sizes.largest.push(group);
    sizes.largest.sort((a, b) => b.bytes - a.bytes).splice(ROWS_MAX);
    onProgress(sizes);
  }
  return sizes;
}

/**
 * @param {Sizes} sizes
 * @param {() => void} onclick of a link
 */
function table({ largest, bytes: total }, onclick) {
  const rows = largest.map(({ name, isFolder, keys, bytes }) => h('tr', {},
    h('th', { scope: 'row' }, h('a', { href: isFolder ? address(name) : keyAddress(name), onclick }, keyName(name))),
    ...[formatCount(keys), formatBytes(bytes), `${Math.round(100 * bytes / total)}%`]
      .map((text) => h('td', { class: 'number' }, text))));
  const titles = ['Keys', 'Size', 'Share'].map((title) => h('th', { class: 'number' }, title));
  return h('table', { class: 'table ranking' },
    h('thead', {}, h('tr', {}, h('th', {}, 'Name'), ...titles)), h('tbody', {}, ...rows));
}

/**
 * Starts at once. Closing the dialog stops it.
 * @param {Uint8Array} prefix
 */
export async function openSizes(prefix) {
  const life = new AbortController();
  const summary = h('p', { class: 'muted number' }, 'Reading…');
  const result = h('div', { class: 'sizes' });
  const close = () => dialog.close();
  const dialog = openDialog('Sizes', summary, result,
    h('div', { class: 'actions' }, h('button', { class: 'button', onclick: close }, 'Close')));
  dialog.addEventListener('close', () => life.abort());
  const total = (/** @type {Sizes} */ { keys, bytes }) => `${formatBytes(bytes)} in ${plural(keys, 'key')}`;
  const start = new Date().toISOString();
  try {
    const sizes = await measure(prefix, (so) => fill(summary, `Reading… ${total(so)}`), life.signal);
    fill(summary, total(sizes), ...(prefix.length > 0 ? [' under ', keyName(prefix)] : []), '.',
      sizes.groups > ROWS_MAX && ` These are the largest ${ROWS_MAX} of ${formatCount(sizes.groups)} entries.`);
    fill(result, sizes.keys > 0 && table(sizes, close));
    result.after(h('p', { class: 'hint' }, `Measured at ${formatTime(start)}. Later changes are not included.`));
  } catch (error) {
    fill(summary);
    fill(result, notice('error', explain(error)));
  }
}
