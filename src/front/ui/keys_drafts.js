// Edits that are not saved yet. A value may be a secret, so a draft stays where the token does: in this tab's memory
// and session storage, never in storage that outlasts the tab.

import { ROOT } from './api.js';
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
// Holds the largest value in base64, and leaves the token room in a browser's quota.
const STORED_CHARACTERS_MAX = 2_400_000;
// Several clusters can share an origin behind a proxy.
const STORAGE_PREFIX = `consens-edit ${ROOT} `;

/** Emits "change". */
class Drafts extends EventTarget {
  /** @type {Map<string, {draft: Draft, storedCharacters: number}>} */
  #entries = new Map();

  constructor() {
    super();
    try {
      for (const [name, text] of Object.entries(sessionStorage)) {
        if (!name.startsWith(STORAGE_PREFIX)) continue;
        const draft = /** @type {Draft} */ (JSON.parse(text));
        this.#entries.set(draft.id, { draft, storedCharacters: text.length });
      }
    } catch {
      // The browser blocks storage.
    }
    window.addEventListener('beforeunload', (event) => {
      if (this.#entries.size > 0) event.preventDefault();
    });
  }

  all() {
    return [...this.#entries.values()].map(({ draft }) => draft);
  }

  /**
   * Another user of this tab sees only the drafts of keys that they may read.
   * @param {import('./session.js').Rights} rights
   */
  visibleTo({ name, read }) {
    return this.all().filter(({ user, key }) => user === name || covers(read, parseKey(key)));
  }

  /**
   * @param {Draft} draft
   * @returns {boolean} false if it is only in memory, and so would not survive a reload
   */
  keep(draft) {
    const entry = { draft, storedCharacters: 0 };
    this.#entries.set(draft.id, entry);
    const text = JSON.stringify(draft);
    const total = [...this.#entries.values()].reduce((sum, each) => sum + each.storedCharacters, text.length);
    try {
      // An earlier state must not pass for the latest.
      sessionStorage.removeItem(STORAGE_PREFIX + draft.id);
      if (total <= STORED_CHARACTERS_MAX) {
        sessionStorage.setItem(STORAGE_PREFIX + draft.id, text);
        entry.storedCharacters = text.length;
      }
    } catch {
      // The storage is full or blocked.
    }
    this.dispatchEvent(new Event('change'));
    return entry.storedCharacters > 0;
  }

  /** @param {string} id */
  find(id) {
    return this.#entries.get(id)?.draft;
  }

  /** @param {string} id */
  discard(id) {
    if (!this.#entries.delete(id)) return;
    try {
      sessionStorage.removeItem(STORAGE_PREFIX + id);
    } catch {
      // It was never stored.
    }
    this.dispatchEvent(new Event('change'));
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
