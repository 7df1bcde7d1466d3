// The keys view, at #/keys?prefix=PREFIX&key=KEY. The prefix selects the tree, the feed and their one watch.
// With &find=PART, the keys whose names contain that part take the place of the tree.

import { display, fromJson, startsWith } from './bytes.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, icon } from './dom.js';
import { openClear } from './keys_clear.js';
import { Detail } from './keys_detail.js';
import { openEditor } from './keys_editor.js';
import { openExport } from './keys_export.js';
import { Feed } from './keys_feed.js';
import { Finder } from './keys_find.js';
import { PAGE_ENTRIES } from './keys_listing.js';
import { address, folderOf, foldersOf, isSame, keyName, parseKey, rootsOf } from './keys_names.js';
import { openRecent } from './keys_recent.js';
import { listRequest } from './keys_requests.js';
import { openSizes } from './keys_sizes.js';
import { Tree } from './keys_tree.js';
import { unsavedList } from './keys_unsaved.js';
import { watch } from './keys_watch.js';
import { currentRoute, navigate, onRoute } from './router.js';
import { covers } from './session.js';

/** @typedef {import('./session.js').Context} Context */

const SEARCH_DELAY_MS = 150;
const NO_PREFIX = new Uint8Array();

/** @param {Uint8Array} prefix */
function breadcrumbs(prefix) {
  const steps = [NO_PREFIX, ...foldersOf(prefix)];
  if (folderOf(prefix).length < prefix.length) steps.push(prefix);
  return steps.map((step, at) => {
    const label = at === 0 ? 'All keys' : keyName(step.subarray(steps[at - 1].length));
    const link = h('a', { href: address(step), 'aria-current': at === steps.length - 1 && 'location' }, label);
    return h('li', {}, at > 0 && icon('chevron'), link);
  });
}

/**
 * Stands in for the tree where the token may not list: the node refuses such a list rather than filter it.
 * @param {Uint8Array[]} roots
 * @param {Uint8Array} prefix
 */
function rootChooser(roots, prefix) {
  if (roots.length === 0) {
    return emptyState('lock', 'This token may read no keys', h('p', {}, 'Log in with one that has --read or --write.'));
  }
  const matching = roots.filter((root) => startsWith(root, prefix));
  const links = (matching.length > 0 ? matching : roots).map((root) => {
    return h('li', {}, h('a', { href: address(root) }, icon('folder'), keyName(root)));
  });
  const text = matching.length > 0 ? 'This token may read these prefixes:' : 'This token may read only these prefixes:';
  return h('div', { class: 'roots' }, h('p', { class: 'muted' }, text), h('ul', {}, ...links));
}

/** @param {string} label */
function searchField(label) {
  return h('input', {
    type: 'search', class: 'input mono', placeholder: label, 'aria-label': label,
    spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off',
  });
}

class KeysView {
  #search = searchField('Starts with');
  #find = searchField('Contains');
  #crumbs = h('ol');
  #prefixActions = h('div', { class: 'row keys-prefix-actions' });
  #browser = h('div', { class: 'keys-browser' });
  #pane = h('section', { class: 'card keys-pane live', 'aria-label': 'Selected key' });
  #feed = h('div', { class: 'keys-wide live' });
  #back = h('a', { class: 'button small quiet keys-back' }, icon('chevron'), 'Back to the list');

  /** @type {Uint8Array | null} */
  #prefix = null;
  /** @type {Uint8Array} */
  #part = NO_PREFIX;
  /** @type {Tree | Finder | null} */
  #list = null;
  /** @type {Detail | null} */
  #detail = null;
  #prefixEnd = new AbortController();
  #keyEnd = new AbortController();
  #searchTimer = 0;
  /** One search is one entry in the browser's history, however often it is refined. */
  #searchAddress = '';
  #context;
  #roots;

  /** @param {Context} context */
  constructor(context) {
    this.#context = context;
    this.#roots = rootsOf(context.rights.read);
    const create = context.rights.write.length > 0
      && h('button', { class: 'button primary', onclick: () => this.#create() }, icon('plus'), 'New key');
    this.element = h('div', { class: 'keys' },
      h('h1', { class: 'visually-hidden' }, 'Keys'),
      h('div', { class: 'keys-bar keys-wide' },
        h('nav', { class: 'crumbs', 'aria-label': 'Prefix' }, this.#crumbs), this.#back,
        h('div', { class: 'row' }, this.#prefixActions, create)),
      unsavedList(context),
      h('section', { class: 'card keys-list live', 'aria-label': 'List of keys' },
        h('div', { class: 'card-head keys-search', role: 'search' },
          h('div', {}, icon('folder'), this.#search), h('div', {}, icon('search'), this.#find)),
        this.#browser),
      this.#pane,
      this.#feed);
    for (const field of [this.#search, this.#find]) {
      field.addEventListener('input', () => {
        clearTimeout(this.#searchTimer);
        this.#searchTimer = setTimeout(() => this.#runSearch(), SEARCH_DELAY_MS);
      });
      field.addEventListener('keydown', (event) => {
        if (event.key !== 'Enter' && event.key !== 'ArrowDown') return;
        event.preventDefault();
        if (!this.#isShown(parseKey(this.#search.value), parseKey(this.#find.value))) this.#runSearch();
        this.#list?.focus();
      });
    }
  }

  close() {
    clearTimeout(this.#searchTimer);
    this.#prefixEnd.abort();
    this.#keyEnd.abort();
  }

  /** @param {import('./router.js').Route} route */
  show({ path, params }) {
    if (path !== '/keys') return;
    const key = params.get('key')?.length ? (params.get('key') ?? null) : null;
    const asked = params.get('prefix') ?? NO_PREFIX;
    const part = params.get('find') ?? NO_PREFIX;
    // Above the token's prefixes, the only one that can be meant takes the place of the requested one.
    const below = this.#roots.filter((root) => {
      return startsWith(root, asked) && (!key || part.length > 0 || startsWith(key, root));
    });
    const prefix = below.length === 1 ? below[0] : asked;

    const focused = document.activeElement;
    const hadFocus = this.element.contains(focused);
    const isTyped = (focused === this.#search || focused === this.#find) && location.hash === this.#searchAddress;
    if (!this.#isShown(prefix, part)) this.#showPrefix(prefix, part);
    if (!isTyped) {
      clearTimeout(this.#searchTimer);
      this.#search.value = display(prefix);
      this.#find.value = display(part);
      this.#searchAddress = '';
    }
    if (!key || !this.#detail || !isSame(key, this.#detail.key)) this.#showKey(key);
    this.#back.href = address(prefix, null, part);
    this.element.classList.toggle('has-key', key !== null);
    this.#list?.select(key);
    // The focused element may have been replaced, or hidden on a narrow screen.
    const isFocusLost = hadFocus && focused?.getClientRects().length === 0;
    if (isFocusLost) (this.#detail?.heading ?? this.#list ?? this.#search).focus();
  }

  /**
   * @param {Uint8Array} prefix
   * @param {Uint8Array} part
   */
  #isShown(prefix, part) {
    return this.#prefix !== null && isSame(prefix, this.#prefix) && isSame(part, this.#part);
  }

  #runSearch() {
    clearTimeout(this.#searchTimer);
    const replace = location.hash === this.#searchAddress;
    this.#searchAddress = address(parseKey(this.#search.value), null, parseKey(this.#find.value));
    navigate(this.#searchAddress, { replace });
  }

  #create() {
    const { write } = this.#context.rights;
    const prefix = this.#prefix ?? NO_PREFIX;
    const starts = [folderOf(prefix), prefix, ...write.filter((each) => startsWith(each, prefix)), ...write];
    openEditor({ key: starts.find((start) => covers(write, start)) ?? prefix, item: null }, this.#context);
  }

  /**
   * @param {Uint8Array} prefix
   * @param {Uint8Array} part
   */
  #showPrefix(prefix, part) {
    this.#prefixEnd.abort();
    this.#prefixEnd = new AbortController();
    const { signal } = this.#prefixEnd;
    this.#prefix = prefix;
    fill(this.#crumbs, ...breadcrumbs(prefix));
    this.#part = part;
    this.#list = null;
    fill(this.#feed);
    // Beside found keys, "Delete prefix" would seem to delete only those.
    fill(this.#prefixActions);
    const isCovered = covers(this.#roots, prefix);
    const readable = isCovered ? [prefix] : this.#roots.filter((root) => startsWith(root, prefix));
    if (part.length > 0 && readable.length > 0) {
      this.#list = new Finder(readable, part, (key) => address(prefix, key, part), signal);
      fill(this.#browser, this.#list.element);
    } else if (isCovered) {
      this.#showTree(prefix, signal);
    } else {
      fill(this.#browser, rootChooser(this.#roots, prefix));
    }
    if (part.length > 0 || readable.length === 0) return;
    const onclick = () => openRecent(readable, this.#context);
    this.#prefixActions.prepend(h('button', { class: 'button', onclick }, icon('clock'), 'Recent deletions'));
  }

  /**
   * @param {Uint8Array} prefix
   * @param {AbortSignal} signal
   */
  #showTree(prefix, signal) {
    // The page does not delete the whole store: that takes the option `all`.
    const mayClear = prefix.length > 0 && covers(this.#context.rights.write, prefix);
    const clear = () => openClear(prefix, this.#context);
    fill(this.#prefixActions,
      h('button', { class: 'button', onclick: () => openSizes(prefix) }, icon('bars'), 'Sizes'),
      h('button', { class: 'button', onclick: () => openExport(prefix) }, icon('download'), 'Export'),
      mayClear && h('button', { class: 'button danger', onclick: clear }, icon('trash'), 'Delete prefix'));
    const tree = new Tree(prefix, signal);
    const feed = new Feed(prefix);
    this.#list = tree;
    fill(this.#browser, tree.element,
      h('div', { class: 'keys-foot' }, curlBox(listRequest([{ prefix, limit: PAGE_ENTRIES }]))));
    fill(this.#feed, feed.element);
    const reload = () => {
      tree.listing.outdate();
      this.#detail?.outdate();
    };
    void watch(prefix, {
      onStart: () => {
        feed.onStart();
        reload();
      },
      onWait: () => {
        feed.onWait();
        reload();
      },
      onChanges: (revision, changes) => {
        feed.onChanges(revision, changes);
        for (const change of changes) {
          const key = fromJson(change.key ?? '');
          tree.listing.outdate(key);
          if (this.#detail && isSame(key, this.#detail.key)) this.#detail.outdate(change.reason);
        }
      },
      onGap: (after) => feed.onGap(after),
      onBreak: (error) => feed.onBreak(error),
    }, signal);
  }

  /** @param {Uint8Array | null} key */
  #showKey(key) {
    this.#keyEnd.abort();
    this.#keyEnd = new AbortController();
    this.#detail = key && covers(this.#roots, key) ? new Detail(key, this.#context, this.#keyEnd.signal) : null;
    if (this.#detail) {
      fill(this.#pane, this.#detail.element);
    } else if (key) {
      fill(this.#pane, emptyState('lock', 'This token may not read this key', h('p', {}, keyName(key))));
    } else {
      const help = h('p', {}, 'Select one in the list to see its value, revisions, TTL and owner.');
      fill(this.#pane, emptyState('key', 'No key selected', help));
    }
  }
}

/**
 * @param {HTMLElement} root
 * @param {Context} context
 * @returns {() => void} unmounts the view
 */
export function mount(root, context) {
  const view = new KeysView(context);
  fill(root, view.element);
  view.show(currentRoute());
  onRoute((route) => view.show(route), context.signal);
  return () => view.close();
}
