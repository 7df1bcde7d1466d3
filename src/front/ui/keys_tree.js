// The tree of keys, with the keyboard of the ARIA tree pattern. Only the rows on the screen are elements.

import { ApiError, explain } from './api.js';
import { display, startsWith } from './bytes.js';
import { emptyState, h, icon, notice, update } from './dom.js';
import { keepingFocus } from './focus.js';
import { durationText } from './format.js';
import { Listing } from './keys_listing.js';
import { address, folderOf, foldersOf, idOf } from './keys_names.js';
import { navigate } from './router.js';

/** @typedef {import('./keys_listing.js').Row} Row */

// The height of .tree-row in keys.css.
const ROW_PX = 32;
const SPARE_ROWS = 10;
const REVEALED_LEVELS_MAX = 16;
const TAIL_CHARACTERS = 12;
const CONTEXT_CHARACTERS = 4;

/**
 * Splits a long name into a head, which gives way in a narrow row, and a tail. The tail is the name's end, and starts
 * earlier if the name differs from its most similar neighbour there.
 * @param {string} name
 * @param {string[]} neighbours
 */
function headAndTail(name, neighbours) {
  const characters = [...name];
  const end = characters.length - TAIL_CHARACTERS;
  if (end <= CONTEXT_CHARACTERS) return [h('span', {}, name)];
  const shared = Math.max(...neighbours.map(([...other]) => {
    return [...characters, ''].findIndex((character, at) => character !== other[at]);
  }));
  const cut = shared > 2 * CONTEXT_CHARACTERS ? Math.min(shared - CONTEXT_CHARACTERS, end) : end;
  return [characters.slice(0, cut), characters.slice(cut)].map((part) => h('span', {}, part.join('')));
}

/** @param {Row} row */
function contentOf({ entry, folder, index }) {
  if (!entry) return [h('span', { class: 'tree-label muted' }, folder.hasMore ? 'Loading…' : 'No keys')];
  const [name, ...neighbours] = [entry, folder.entries[index - 1], folder.entries[index + 1]]
    .map((each) => (each ? display(each.name.subarray(folderOf(folder.prefix).length)) : ''));
  const label = name
    ? h('span', { class: 'tree-label key-name', translate: 'no', title: display(entry.name), 'aria-label': name },
      ...headAndTail(name, neighbours))
    : h('span', { class: 'tree-label muted' }, 'the key ', h('span', { class: 'key-name' }, display(entry.name)));
  if (entry.isFolder) {
    const enter = h('span', { class: 'tree-enter', title: 'Go to this prefix', 'aria-hidden': 'true' }, icon('arrow'));
    return [h('span', { class: 'tree-twist' }, icon('chevron')), icon('folder'), label, enter];
  }
  return [
    h('span', { class: 'tree-twist' }),
    icon('key'),
    label,
    entry.ttlMs > 0 && h('span', { class: 'badge' }, `TTL ${durationText(entry.ttlMs)}`),
    entry.isOwned && h('span', { class: 'badge' }, 'owned'),
  ];
}

export class Tree {
  #rows = h('div', { class: 'tree-rows', role: 'none' });
  #tree = h('div', { class: 'tree', role: 'tree', tabindex: 0, 'aria-label': 'Keys' }, this.#rows);
  #message = h('div', { class: 'tree-message', role: 'status', tabindex: -1 });
  element = h('div', { class: 'tree-frame' }, this.#message, this.#tree);

  /** @type {Map<string, HTMLElement>} */
  #elements = new Map();
  /** @type {Row[]} */
  #drawn = [];
  /** The index of the row that has the keyboard's focus. */
  #active = 0;
  #selectedId = '';
  #elementCount = 0;
  #prefix;

  /**
   * @param {Uint8Array} prefix
   * @param {AbortSignal} signal
   */
  constructor(prefix, signal) {
    this.#prefix = prefix;
    this.listing = new Listing(prefix, () => this.#onRows(), signal);
    this.#tree.addEventListener('scroll', () => this.#draw());
    this.#tree.addEventListener('keydown', (event) => this.#onKey(event));
    this.#tree.addEventListener('click', (event) => this.#onClick(event));
    this.#tree.addEventListener('wheel', () => (this.listing.sought = null), { passive: true });
    const resize = new ResizeObserver(() => this.#reveal());
    resize.observe(this.#tree);
    signal.addEventListener('abort', () => resize.disconnect());
    this.#onRows();
  }

  focus() {
    (this.element.classList.contains('bare') ? this.#message : this.#tree).focus();
  }

  /**
   * Marks the key, opens its folders, and scrolls to it once it is listed.
   * @param {Uint8Array | null} key
   */
  select(key) {
    this.#selectedId = key ? `key:${idOf(key)}` : '';
    this.listing.sought = key && startsWith(key, this.#prefix) ? key : null;
    const folders = key ? foldersOf(key).filter((folder) => folder.length > this.#prefix.length) : [];
    this.listing.open(folders.slice(0, REVEALED_LEVELS_MAX));
  }

  /** Keeps the first row on the screen and the active row in place while others come and go. */
  #onRows() {
    const { rows } = this.listing;
    const moved = (/** @type {number} */ index) => {
      const id = this.#drawn[index]?.id;
      const found = rows.findIndex((row) => row.id === id);
      return found < 0 ? Math.min(index, rows.length - 1) : found;
    };
    const { scrollTop } = this.#tree;
    const top = Math.floor(scrollTop / ROW_PX);
    const shift = scrollTop > 0 ? moved(top) - top : 0;
    this.#active = moved(this.#active);
    this.#drawn = rows;
    this.#rows.style.height = `${rows.length * ROW_PX}px`;
    if (shift !== 0) this.#tree.scrollTop = scrollTop + shift * ROW_PX;
    keepingFocus(this.element, this.#message, () => this.#drawMessage());
    if (document.activeElement === this.#message) this.focus();
    this.#reveal();
  }

  /** Draws the rows. A selected key that is off the screen comes to its middle, once it is listed. */
  #reveal() {
    const { scrollTop, clientHeight } = this.#tree;
    const isDue = this.listing.sought !== null && clientHeight > 0;
    const index = isDue ? this.#drawn.findIndex((row) => row.id === this.#selectedId) : -1;
    if (index < 0) {
      this.#draw();
      return;
    }
    const top = index * ROW_PX;
    if (top + ROW_PX <= scrollTop || top >= scrollTop + clientHeight) this.#tree.scrollTop = top - clientHeight / 2;
    this.#moveTo(index);
  }

  #drawMessage() {
    const { root, error } = this.listing;
    const isBare = root.entries.length === 0;
    // The frame says so if the node is away.
    const isAway = error instanceof ApiError && error.status === 0;
    let message = null;
    if (error && isBare) {
      message = emptyState('error', 'The keys could not be listed', h('p', {}, explain(error), ' Trying again…'));
    } else if (error && !isAway) {
      message = notice('warning', 'This list may be outdated. ', explain(error));
    } else if (isBare && !root.hasMore) {
      message = this.#prefix.length === 0
        ? emptyState('folder', 'No keys yet', h('p', {}, 'Keys appear here as soon as they are written.'))
        : emptyState('search', 'No key has this prefix',
          h('a', { href: address(new Uint8Array(), null, this.#prefix) }, 'Find it anywhere in a name'),
          h('a', { href: address(this.#prefix, this.#prefix) }, 'Look for a deleted key of this name'));
    }
    update(this.#message, message);
    this.element.classList.toggle('bare', isBare && message !== null);
  }

  #draw() {
    const { scrollTop, clientHeight } = this.#tree;
    const first = Math.max(0, Math.floor(scrollTop / ROW_PX) - SPARE_ROWS);
    const onScreen = this.#drawn.slice(first, Math.ceil((scrollTop + clientHeight) / ROW_PX) + SPARE_ROWS);
    const indexes = onScreen.map((_, at) => first + at);
    // aria-activedescendant needs its element.
    if (this.#active < first) indexes.unshift(this.#active);
    else if (!indexes.includes(this.#active)) indexes.push(this.#active);

    // Elements are kept, or a refresh would swallow a click.
    const elements = new Map(indexes.map((index) => [this.#drawn[index].id, this.#drawRow(index)]));
    for (const [id, element] of this.#elements) if (!elements.has(id)) element.remove();
    [...elements.values()].forEach((element, at) => {
      const there = this.#rows.children.item(at);
      if (there !== element) this.#rows.insertBefore(element, there);
    });
    this.#elements = elements;
    this.listing.show(onScreen);
  }

  /** @param {number} index */
  #drawRow(index) {
    const row = this.#drawn[index];
    const { id, entry, folder, level } = row;
    const element = this.#elements.get(id)
      ?? h('div', { class: 'tree-row', role: 'treeitem', id: `tree-row-${this.#elementCount++}`, 'aria-level': level });
    element.dataset.index = String(index);
    element.style.top = `${index * ROW_PX}px`;
    element.style.setProperty('--level', String(level));
    element.setAttribute('aria-posinset', String(row.index + 1));
    element.setAttribute('aria-setsize', String(folder.hasMore || !entry ? -1 : folder.entries.length));
    element.setAttribute('aria-selected', String(id === this.#selectedId));
    if (entry?.isFolder) element.setAttribute('aria-expanded', String(this.listing.isOpen(entry)));
    element.classList.toggle('active', index === this.#active);
    if (index === this.#active) this.#tree.setAttribute('aria-activedescendant', element.id);
    update(element, ...contentOf(row));
    return element;
  }

  /** @param {number} index */
  #moveTo(index) {
    this.listing.sought = null;
    this.#active = Math.max(0, Math.min(index, this.#drawn.length - 1));
    const top = this.#active * ROW_PX;
    const { scrollTop, clientHeight } = this.#tree;
    if (clientHeight > 0) this.#tree.scrollTop = Math.min(top, Math.max(scrollTop, top + ROW_PX - clientHeight));
    this.#draw();
  }

  /**
   * Selects a key, or opens or closes a folder.
   * @param {Row} row
   */
  #toggle({ entry }) {
    if (!entry) return;
    if (!entry.isFolder) navigate(address(this.#prefix, entry.name));
    else if (this.listing.isOpen(entry)) this.listing.close(entry.name);
    else this.listing.open([entry.name]);
  }

  /**
   * Selects a key, or makes a folder the root.
   * @param {Row} row
   */
  #enter(row) {
    if (row.entry?.isFolder) navigate(address(row.entry.name));
    else this.#toggle(row);
  }

  /** @param {MouseEvent} event */
  #onClick({ target }) {
    const element = target instanceof Element ? target.closest('.tree-row') : null;
    if (!(element instanceof HTMLElement)) return;
    const isEnter = /** @type {Element} */ (target).closest('.tree-enter') !== null;
    const index = Number(element.dataset.index);
    const row = this.#drawn[index];
    this.#moveTo(index);
    if (isEnter) this.#enter(row);
    else this.#toggle(row);
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    const at = this.#active;
    const row = this.#drawn[at];
    const isOpen = row.entry !== null && this.listing.isOpen(row.entry);
    const page = Math.max(1, Math.floor(this.#tree.clientHeight / ROW_PX) - 1);
    switch (event.key) {
      case 'ArrowDown': this.#moveTo(at + 1); break;
      case 'ArrowUp': this.#moveTo(at - 1); break;
      case 'PageDown': this.#moveTo(at + page); break;
      case 'PageUp': this.#moveTo(at - page); break;
      case 'Home': this.#moveTo(0); break;
      case 'End': this.#moveTo(Infinity); break;
      case 'Enter': this.#enter(row); break;
      case ' ': this.#toggle(row); break;
      case 'ArrowRight':
        if (isOpen) this.#moveTo(at + 1);
        else if (row.entry?.isFolder) this.#toggle(row);
        break;
      case 'ArrowLeft':
        if (isOpen) this.#toggle(row);
        else if (row.parent) this.#moveTo(this.#drawn.indexOf(row.parent));
        break;
      default: return;
    }
    event.preventDefault();
  }
}
