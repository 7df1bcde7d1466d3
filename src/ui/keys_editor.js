// Creates or edits a key with compare-and-swap. A conflict shows both values, and the user decides.

import { display } from './bytes.js';
import { fill, h, toast } from './dom.js';
import { ValueInput } from './keys_input.js';
import { keyAddress, keyName, parseKey } from './keys_names.js';
import { durationText, parseDuration, putRequest } from './keys_requests.js';
import { ValueView } from './keys_value.js';
import { WriteDialog } from './keys_write.js';
import { navigate } from './router.js';
import { covers } from './session.js';

/** @typedef {import('./keys_requests.js').Item} Item */

const KEY_BYTES_MAX = 8192; // the node reports a lower limit of its own

/**
 * @param {string} label
 * @param {string} value
 * @param {string} hint
 */
function textField(label, value, hint) {
  const id = `hint-${label}`;
  const input = h('input', {
    class: 'input mono', value, spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off', 'aria-describedby': id,
  });
  const element = h('div', { class: 'field' },
    h('label', { class: 'field' }, label, input), h('span', { class: 'hint', id }, hint));
  return { input, element };
}

/**
 * @param {{key: Uint8Array, item: Item | null}} start without an item, the key is only a suggestion
 * @param {import('./session.js').Context} context
 * @param {() => void} [onSaved]
 */
export function openEditor({ key, item }, { rights, signal }, onSaved) {
  /** The state of the key that the write replaces. */
  let base = item;
  const name = textField('Key', display(key), 'Slashes make folders. \\xff is any byte, and \\\\ a backslash.');
  const ttl = textField('TTL', '', 'Optional, such as 30s, 10m or 24h.');
  const owner = textField('Owner', '', 'Optional. The key is deleted with its owner.');
  const lifetime = h('div', { class: 'pair' }, ttl.element, owner.element);
  const kept = h('p', { class: 'hint' }, 'The key keeps its TTL and its owner. Saving restarts its own TTL.');
  const value = new ValueInput(item?.value ?? new Uint8Array(), onInput);
  const values = h('div', { class: 'pair' }, value.element);
  const currentKey = () => (item ? key : parseKey(name.input.value));
  const form = { request, key: currentKey, onConflict, onDone };
  const write = new WriteDialog(item ? 'Edit key' : 'New key', form, signal);

  /** @param {string} idempotencyKey */
  function request(idempotencyKey) {
    const target = currentKey();
    if (target.length === 0 || target.length > KEY_BYTES_MAX) throw new Error('A key has 1 to 8,192 bytes.');
    if (!covers(rights.write, target)) {
      throw new Error(`This token may write only keys that start with ${rights.write.map(display).join(' or ')}`);
    }
    const ttlText = lifetime.hidden ? '' : ttl.input.value.trim();
    const ownerText = lifetime.hidden ? '' : owner.input.value;
    if (ttlText && !parseDuration(ttlText)) throw new Error('A TTL is a whole number with one unit: ms, s, m or h.');
    return putRequest({
      key: target,
      value: value.bytes(),
      revision: base?.revision ?? 0,
      ttlMs: parseDuration(ttlText) || null,
      owner: ownerText ? parseKey(ownerText) : null,
    }, idempotencyKey);
  }

  function onInput() {
    write.isEdited = true;
    write.refresh();
  }

  /**
   * @param {Item | null} next
   * @param {boolean} isCompared whether its value is shown beside the user's
   */
  function rebase(next, isCompared) {
    base = next;
    lifetime.hidden = item !== null && next !== null;
    kept.hidden = !lifetime.hidden || (next?.expiresAt === null && next.owner === null);
    fill(values, isCompared && next && new ValueView('Stored value').show(next).element, value.element);
    fill(value.title, isCompared ? 'Your value' : 'Value');
    fill(write.cancel, isCompared ? 'Keep the stored value' : 'Cancel');
    if (isCompared) fill(write.submit, 'Overwrite with mine');
    else fill(write.submit, next ? 'Save' : 'Create');
    write.refresh();
  }

  /** @param {Item | null} current */
  function onConflict(current) {
    if (current) {
      const headline = base ? 'The key has changed since you opened it.' : 'This key exists already.';
      write.say('warning', headline, `Nothing was written. It is now at revision ${current.revision}.`);
    } else {
      write.say('warning', 'The key no longer exists.', 'Nothing was written. You can create it again.');
      if (item && base?.ttlMs) ttl.input.value = durationText(base.ttlMs);
      if (item && base?.owner) owner.input.value = display(base.owner);
    }
    rebase(current, current !== null);
  }

  function onDone() {
    onSaved?.();
    toast(base ? 'Key saved' : 'Key created');
    if (!item) navigate(keyAddress(currentKey()));
  }

  // A conflict concerns one key only.
  name.input.addEventListener('input', () => {
    if (!base) return;
    write.say('info', 'You have changed the key.', 'It is created only if it does not exist.');
    rebase(null, false);
  });
  for (const { input } of [name, ttl, owner]) input.addEventListener('input', onInput);
  value.area.addEventListener('keydown', (event) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) write.submit.click();
  });
  write.dialog.classList.add('wide');
  fill(write.fields, item ? h('p', {}, keyName(key)) : name.element, values, lifetime, kept);
  rebase(item, false);
  if (item) {
    value.focus();
  } else {
    name.input.focus();
    name.input.setSelectionRange(name.input.value.length, name.input.value.length);
  }
  return write.dialog;
}
