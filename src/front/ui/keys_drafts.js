// Edits that are not saved yet. A value may be a secret, so a draft stays in this tab's memory. A browser writes any
// storage to disk, where a logout cannot reach that of a closed tab.

import { h, openDialog } from './dom.js';
import { plural } from './format.js';
import { parseKey } from './keys_names.js';
import { covers } from './session.js';

/**
 * @typedef {object} Draft It is replaced, never changed.
 * @property {string} id
 * @property {string | null} user
 * @property {string} key as it is typed
 * @property {import('./keys_lifetime.js').Lifetime} lifetime
 * @property {import('./keys_input.js').InputState} value
 * @property {boolean} isNew whether the user chooses the key
 * @property {import('./keys_lifetime.js').Origin} origin
 * @property {boolean} wasJson
 * @property {boolean} isSent a save has started, and may have been applied
 * @property {boolean} isOpen the user has not closed its editor
 */

export const DRAFTS_MAX = 20;

/** Emits "change". */
class Drafts extends EventTarget {
  /** @type {Map<string, Draft>} */
  #entries = new Map();

  constructor() {
    super();
    window.addEventListener('beforeunload', (event) => {
      if (this.#entries.size > 0) event.preventDefault();
    });
  }

  all() {
    return [...this.#entries.values()];
  }

  /**
   * Another user of this tab sees only the drafts of keys that they may read.
   * @param {import('./session.js').Rights} rights
   */
  visibleTo({ name, read }) {
    return this.all().filter(({ user, key }) => user === name || covers(read, parseKey(key)));
  }

  /** @param {Draft} draft */
  keep(draft) {
    this.#entries.set(draft.id, draft);
    this.dispatchEvent(new Event('change'));
  }

  /** @param {string} id */
  find(id) {
    return this.#entries.get(id);
  }

  /** @param {string} id */
  discard(id) {
    if (this.#entries.delete(id)) this.dispatchEvent(new Event('change'));
  }
}

export const drafts = new Drafts();

/**
 * Asks before it discards these drafts.
 * @param {Draft[]} chosen
 * @param {string} label of the button that confirms
 * @param {() => void} [onDiscarded] runs at once if there are none
 */
export function confirmDiscard(chosen, label, onDiscarded) {
  if (chosen.length === 0) {
    onDiscarded?.();
    return;
  }
  const discard = () => {
    dialog.close();
    for (const { id } of chosen) drafts.discard(id);
    onDiscarded?.();
  };
  const dialog = openDialog(`Discard ${plural(chosen.length, 'unsaved edit')}?`,
    h('p', {}, 'Only this tab has what you typed, so it cannot be brought back.'),
    h('div', { class: 'actions' },
      h('button', { class: 'button', onclick: () => dialog.close() }, 'Cancel'),
      h('button', { class: 'button primary danger', onclick: discard }, label)));
}
