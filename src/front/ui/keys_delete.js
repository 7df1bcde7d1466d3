// Deletes a key with compare-and-swap, after saying which keys are deleted with it.

import { explain } from './api.js';
import { fill, h, notice, toast } from './dom.js';
import { formatCount, plural } from './format.js';
import { keyName, rootsOf } from './keys_names.js';
import { deleteRequest, readKey, readOwned } from './keys_requests.js';
import { ValueView } from './keys_value.js';
import { WriteDialog } from './keys_write.js';

/** @typedef {import('./keys_requests.js').Item} Item */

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
 * @param {Item} item
 * @param {import('./session.js').Context} context
 */
export function openDelete(item, { rights, signal }) {
  let base = item;
  /** @type {string | null} identifies the owned keys on the screen; null if they could not be listed */
  let shown = null;
  let isWarned = false;
  const roots = rootsOf(rights.read);
  const values = h('div', { class: 'pair' });
  const consequence = h('div', { class: 'stack', role: 'status' });
  const write = new WriteDialog('Delete this key?', {
    request: (idempotencyKey, isForced) => deleteRequest(base, idempotencyKey, isForced),
    check,
    onConflict: async () => onConflict(await readKey(item.key, null, signal)),
    onDone: () => toast('Key deleted'),
  }, signal);

  async function listOwned() {
    try {
      const owned = await readOwned(item.key, roots, signal);
      shown = [owned.count, ...owned.keys].join(' ');
      const isPartial = roots.every((root) => root.length > 0) && !base.owner;
      const headline = h('strong', {}, `This also deletes the ${plural(owned.count, 'key')} that it owns:`);
      fill(consequence,
        owned.count > 0 && notice('warning', headline, ownedList(owned, keyName)),
        isPartial && h('p', { class: 'hint' }, 'If it owns keys that this token cannot read, they are deleted too.'));
    } catch (error) {
      shown = null;
      const text = 'Any keys that it owns are deleted too, but cannot be listed. ';
      fill(consequence, notice('warning', text, explain(error)));
    }
  }

  async function showOwned() {
    write.submit.disabled = true;
    fill(consequence, h('p', { class: 'muted' }, 'Looking for keys that it owns…'));
    await listOwned();
    write.submit.disabled = false;
  }

  /** An owner's revision does not cover its keys. It asks only once, or a busy owner could never be deleted. */
  async function check() {
    if (isWarned) return true;
    const before = shown;
    await listOwned();
    if (shown === before) return true;
    isWarned = true;
    write.say('warning', `The keys that it owns ${shown === null ? 'may have' : 'have'} changed.`,
      'Nothing was deleted. If you confirm again, all keys that it owns by then are deleted too.');
    return false;
  }

  /** @param {Item | null} current */
  function onConflict(current) {
    if (!current) {
      write.dialog.close();
      toast('The key no longer exists');
      return;
    }
    write.say('warning', 'The key has changed since you opened it.',
      `Nothing was deleted. It is now at revision ${current.revision}.`);
    write.dialog.classList.add('wide');
    fill(values,
      new ValueView('Value you saw').show(base).element,
      new ValueView('Stored value').show(current).element);
    fill(write.submit, 'Delete anyway');
    fill(write.cancel, 'Keep the key');
    base = current;
    void showOwned();
  }

  write.submit.classList.add('danger');
  fill(write.submit, 'Delete');
  fill(write.fields, h('p', {}, keyName(item.key)), values, consequence);
  write.refresh();
  write.cancel.focus();
  void showOwned();
  return write.dialog;
}
