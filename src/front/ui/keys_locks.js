// Shows a lock with its holder and its waiters, and warns of what a write would do to it.

import { visible } from './bytes.js';
import { h, icon, notice } from './dom.js';
import { formatCount, plural } from './format.js';
import { readLock } from './keys_lock_roles.js';
import { keyLink, keyName } from './keys_names.js';

export { HeldLocks, hasEtcdLease } from './keys_lock_roles.js';

/** @typedef {import('./keys_lock_roles.js').Lock} Lock */
/** @typedef {import('./keys_lock_roles.js').Role} Role */
/** @typedef {import('./keys_requests.js').Item} Item */

const KEYS_SHOWN = 20;
const GUARDED = 'Only its holder or its TTL ends it, unless an administrator breaks it.';
const UNWRITABLE = 'Only its holder can change it.';

/**
 * The effect of deleting a key.
 * @type {Record<Role, string>}
 */
const DELETIONS = {
  command: GUARDED,
  semaphore: GUARDED,
  seat: GUARDED,
  holder: 'Deleting it gives the lock to the next waiter at once. The holder may go on working until it notices.',
  waiter: 'Deleting it takes the waiter out of the queue.',
  marker: 'It cannot be deleted while its lock is held.',
  record: 'Deleting it lets the job run again in this period.',
  awaited: 'Deleting it may let them succeed.',
};

/**
 * The further effect of a new value. A key keeps its fencing token, and so its holder.
 * @type {Partial<Record<Role, string>>}
 */
const OVERWRITES = {
  command: UNWRITABLE,
  semaphore: UNWRITABLE,
  seat: UNWRITABLE,
  marker: UNWRITABLE,
  record: 'This time decides whether the job runs again in this period.',
  awaited: 'A new value may let them succeed.',
};
const HOLDER_STAYS = 'A new value releases nothing: the holder keeps running, but readers of the key get your value.';

/** @param {Lock} lock */
function describeWaiters({ waiters }) {
  if (waiters === undefined) return '';
  if (waiters === null) return ' The waiters could not be counted.';
  const count = plural(waiters.count, 'waiter');
  if (waiters.unreached > 0) return ` At least ${count}: not all nodes have reported.`;
  return waiters.count > 0 ? ` ${count}.` : ' No waiters.';
}

/**
 * @param {Uint8Array[]} keys
 * @param {(key: Uint8Array) => HTMLElement} render
 */
function keyList(keys, render) {
  return keys.length > 0 && h('ul', { class: 'owned' },
    ...keys.slice(0, KEYS_SHOWN).map((key) => h('li', {}, render(key))),
    keys.length > KEYS_SHOWN && h('li', { class: 'muted' }, `and ${formatCount(keys.length - KEYS_SHOWN)} more`));
}

/** @param {Lock} lock */
export function describeLock(lock) {
  const callers = [...new Set(lock.waiters?.callers)].sort().map((caller) => visible(caller));
  return h('div', { class: 'notice info lock' }, icon('lock'), h('div', {},
    h('p', {}, ...lock.headline, describeWaiters(lock)),
    keyList(lock.keys ?? [], keyLink),
    callers.length > 0 && h('p', { class: 'hint' }, `Waiting from ${callers.join(', ')}.`),
    lock.hint && h('p', { class: 'hint' }, lock.hint)));
}

/**
 * The warning for a dialog that deletes or overwrites the key. It never throws.
 * @param {Item} item
 * @param {'delete' | 'overwrite'} action
 * @param {{rights: {read: Uint8Array[]}, signal: AbortSignal}} context
 * @returns {Promise<HTMLElement | null>} null if the key belongs to no lock
 */
export async function lockWarning(item, action, { rights, signal }) {
  try {
    const lock = await readLock(item, rights.read, signal);
    if (!lock) return null;
    const effect = action === 'delete' ? DELETIONS[lock.role] : (OVERWRITES[lock.role] ?? HOLDER_STAYS);
    const warning = notice('warning',
      h('p', {}, ...lock.headline, describeWaiters(lock)), h('p', {}, h('strong', {}, effect)));
    // A link would change the view behind the dialog.
    for (const link of warning.querySelectorAll('a')) link.replaceWith(...link.childNodes);
    return warning;
  } catch {
    return notice('warning', 'This key may be a lock that somebody holds. That could not be checked.');
  }
}

/**
 * The notices for a dialog that deletes a prefix.
 * @param {{released: Uint8Array[], guarded: Uint8Array[]}} locks their names, from HeldLocks
 */
export function locksNotices({ released, guarded }) {
  return [
    guarded.length > 0 && notice('info',
      h('strong', {}, `This skips ${plural(guarded.length, 'held lock')}:`), keyList(guarded, keyName)),
    released.length > 0 && notice('warning',
      h('strong', {}, `This releases ${plural(released.length, 'held lock')}:`), keyList(released, keyName),
      h('p', {}, 'The next waiters get them, and the holders may go on working.')),
  ];
}
