// Deletes a key with compare-and-swap, after saying which keys are deleted with it.

import { ActionDialog, isConflict } from './action.js';
import { explain, send } from './api.js';
import { fill, h, notice, toast } from './dom.js';
import { formatCount, plural } from './format.js';
import { isMarker } from './keys_lock_roles.js';
import { lockWarning } from './keys_locks.js';
import { keyName, rootsOf } from './keys_names.js';
import { deleteRequest, readKey, readOwned } from './keys_requests.js';
import { undoable } from './keys_undo.js';
import { ValueView } from './keys_value.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {import('./action.js').Question} Question */

/**
 * @param {import('./keys_requests.js').Owned} owned
 * @param {(key: Uint8Array) => HTMLElement} render
 */
export function ownedList({ keys, count }, render) {
  return h('ul', { class: 'owned' },
    ...keys.map((key) => h('li', {}, render(key))),
    count > keys.length && h('li', { class: 'muted' }, `and ${formatCount(count - keys.length)} more`));
}

/**
 * @param {import('./api.js').ApiError} refusal
 * @returns {Question | null}
 */
export function askToForce({ code }) {
  if (code !== 'not_undoable') return null;
  return {
    headline: 'Only a backup could bring these keys back.', text: 'The history has no room for them.',
    answer: 'Delete for good', consent: 'force',
  };
}

/**
 * @param {Item} item
 * @param {import('./session.js').Context} context
 */
export function openDelete(item, context) {
  const { rights, signal } = context;
  /** The key as it was read last. */
  let current = item;
  /** @type {string | null} identifies the owned keys that the dialog showed first; null if it could not list them */
  let announced = null;
  const roots = rootsOf(rights.read);
  const values = h('div', { class: 'pair' });
  const lock = h('div', { role: 'status' });
  const consequence = h('div', { class: 'stack', role: 'status' });
  const write = new ActionDialog({
    title: 'Delete this key?',
    verb: 'Delete',
    isDangerous: true,
    content: [h('p', {}, keyName(item.key)), lock, values, consequence],
    request: ({ idempotencyKey, consents }) =>
      deleteRequest(consents.has('changed') ? current : item, idempotencyKey,
        { isForced: consents.has('force'), breaksLock: consents.has('break') }),
    check,
    run: async (request, { consents }) => {
      const revision = Number((await send(request)).headers.get('Consens-Revision'));
      if (consents.has('break')) return 'Lock broken';
      return consents.has('force') ? 'Key deleted' : undoable('Key deleted', revision, context);
    },
    onRefused: async (refusal) => {
      if (refusal.code === 'locked') return askToBreak();
      return isConflict(refusal) ? onConflict(await readKey(item.key, null, signal)) : askToForce(refusal);
    },
  });

  /** @returns {Question | null} */
  function askToBreak() {
    if (!rights.admin || isMarker(item.key)) return null;
    return {
      headline: 'Break the lock?', answer: 'Break the lock', consent: 'break',
      text: 'A holder that is cut off goes on working beside the next one. Waiting for the TTL is always safe.',
    };
  }

  /** @returns {Promise<string | null>} identifies the keys that it has drawn */
  async function drawOwned() {
    try {
      const owned = await readOwned(item.key, roots, signal);
      const isPartial = roots.every((root) => root.length > 0) && !current.owner;
      const headline = h('strong', {}, `This also deletes the ${plural(owned.count, 'key')} that it owns:`);
      fill(consequence,
        owned.count > 0 && notice('warning', headline, ownedList(owned, keyName)),
        isPartial && h('p', { class: 'hint' }, 'If it owns keys that this token cannot read, they are deleted too.'));
      return [owned.count, owned.revision, ...owned.keys].join(' ');
    } catch (error) {
      const text = 'Any keys that it owns are deleted too, but cannot be listed. ';
      fill(consequence, notice('warning', text, explain(error)));
      return null;
    }
  }

  async function announceOwned() {
    write.submit.disabled = true;
    fill(consequence, h('p', { class: 'muted' }, 'Looking for keys that it owns…'));
    const warning = lockWarning(current, 'delete', { rights, signal });
    announced = await drawOwned();
    fill(lock, await warning);
    write.submit.disabled = false;
  }

  /**
   * An owner's revision does not cover its keys. It asks only once, or a busy owner could never be deleted.
   * @param {import('./action.js').Attempt} attempt
   * @returns {Promise<Question | null>}
   */
  async function check({ consents }) {
    if (consents.has('owned')) return null;
    const [owned, latest] = await Promise.all([drawOwned(), readKey(item.key, current, signal).catch(() => current)]);
    // A lock that has changed hands also has other owned keys, and the new holder matters more.
    if (owned !== announced && latest && latest.revision !== current.revision) return onConflict(latest);
    if (owned === announced) return null;
    return {
      headline: `The keys that it owns ${owned === null ? 'may have' : 'have'} changed.`,
      text: 'Nothing was deleted. All keys that it owns when you confirm are deleted too.',
      answer: 'Delete with all that it owns', consent: 'owned',
    };
  }

  /**
   * @param {Item | null} found
   * @returns {Promise<Question | null>}
   */
  async function onConflict(found) {
    if (!found) {
      write.dialog.close();
      toast('The key no longer exists');
      return null;
    }
    current = found;
    write.say('warning', 'The key has changed since you opened it.',
      `Nothing was deleted. It is now at revision ${current.revision}.`);
    write.dialog.classList.add('wide');
    fill(values,
      new ValueView('Value you saw').show(item).element,
      new ValueView('Stored value').show(current).element);
    await announceOwned();
    return { headline: 'Delete the stored value?', text: '', answer: 'Delete anyway', consent: 'changed' };
  }

  void announceOwned();
  return write.dialog;
}
