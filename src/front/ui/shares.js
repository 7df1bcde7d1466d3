// The part of the cluster view that shows each user's share of the store.

import { visible } from './bytes.js';
import { h, notice } from './dom.js';
import { formatBytes, formatCount } from './format.js';

/**
 * @typedef {{user: string, keys: number, bytes: number, quota_bytes: number | null}} Share
 * @typedef {import('./monitor.js').Status & {shares?: Share[], reserve_bytes?: number, history_cut_by?: string}} Status
 */

// The node prefers such users in its list, too.
const NEAR_QUOTA = 0.8;

/**
 * @param {Share} share
 * @param {number | null | undefined} storeQuota
 */
function row({ user, keys, bytes, quota_bytes: quota }, storeQuota) {
  const limit = quota ?? storeQuota;
  const part = limit ? bytes / limit : 0;
  const percent = part > 0 && part < 0.01 ? '< 1%' : `${Math.floor(part * 100)}%`;
  return h('tr', {},
    h('th', { scope: 'row', class: 'mono' }, visible(user)),
    h('td', { class: 'number' }, formatCount(keys)),
    h('td', { class: 'number' }, formatBytes(bytes)),
    h('td', {}, Boolean(limit) && h('div', { class: 'share' },
      h('progress', { class: part > NEAR_QUOTA ? 'warning' : 'info', value: part, 'aria-hidden': 'true' }),
      h('span', {}, `${percent} of ${quota === null ? 'the store' : `its quota of ${formatBytes(quota)}`}`))));
}

/** @param {Status} status */
function reserve({ bytes = 0, bytes_max: quota, reserve_bytes: size }) {
  if (!quota || !size) return null;
  const rule = `Above ${formatBytes(quota - size)}, each user gets only a small part of the last ${formatBytes(size)}.`;
  return bytes > quota - size
    ? notice('warning', h('strong', {}, 'The store has reached its reserve. '), rule, ' Delete keys or add space.')
    : h('p', { class: 'hint' }, `The store has a reserve. ${rule}`);
}

/**
 * The node names users only to a caller with a credential and the right to monitor.
 * @param {Status | null} status
 * @returns {import('./dom.js').Child[]} none if it has named no user
 */
export function describeShares(status) {
  if (!status?.shares && !status?.history_cut_by) return [];
  const { shares = [], history_cut_by: cutter } = status;
  const rest = (status.keys ?? 0) - shares.reduce((sum, { keys }) => sum + keys, 0);
  return [
    h('div', { class: 'row section-head' }, h('h2', {}, 'Shares of the store')),
    h('div', { class: 'card live' },
      h('table', { class: 'table ranking' },
        h('thead', {}, h('tr', {}, h('th', {}, 'User'), h('th', { class: 'number' }, 'Keys'),
          h('th', { class: 'number' }, 'Data'), h('th', {}, 'Share'))),
        h('tbody', {}, ...shares.map((share) => row(share, status.bytes_max)))),
      h('div', { class: 'card-body' },
        cutter && notice('info', h('strong', {}, `${visible(cutter)} writes the most. `),
          'This node’s history is full, so it reaches back less far than its retention. ',
          'To undo older changes, throttle that user, or enlarge the history.'),
        reserve(status),
        h('p', { class: 'hint' }, 'A key counts for the user that wrote it last, and a child token’s for its parent.',
          rest > 0 && ` Keys of smaller users, or of none: ${formatCount(rest)}.`))),
  ];
}
