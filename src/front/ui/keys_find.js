// Finds keys by a part of their name. A node has no index for this, so the page lists the names, in bounded steps.
// A watch then keeps the result current. Without one, the result says that it may be outdated.

import { explain } from './api.js';
import { compare, fromJson, toText } from './bytes.js';
import { fill, h, update } from './dom.js';
import { keepingFocus } from './focus.js';
import { formatCount, plural } from './format.js';
import { isSame, keyName } from './keys_names.js';
import { readNames } from './keys_requests.js';
import { watch } from './keys_watch.js';

/** @typedef {import('./keys_requests.js').Listed & {revision: number}} Change */
/** @typedef {import('./keys_requests.js').Result & {revision: number}} Page */

/**
 * @typedef {object} Search
 * @property {Uint8Array[]} prefixes those that are not yet searched to their end
 * @property {{last?: Uint8Array, revision: number}[]} pages the last page of a prefix has no last key
 * @property {{keys: number, revision: number} | null} count
 * @property {number} searched keys
 * @property {Uint8Array[]} found in the order of the list
 * @property {number} foundMax ends the step
 * @property {boolean} hasMissed some changes were not applied
 */

const PAGE_KEYS = 10_000;
// Typing starts the first step, and only a click the longer ones.
const FIRST_STEP_PAGES = 10;
const STEP_PAGES = 100;
const STEP_MATCHES = 200;
// The search starts after the watch, so that no change falls between them, unless the watch takes this long.
const WATCH_WAIT_MS = 2000;
const PENDING_CHANGES_MAX = 100_000;
const LOSSY = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * Ends in upper case, where a sigma does not depend on its place in the word. Turkish has a capital I with a dot.
 * @param {string} text
 */
function fold(text) {
  return text.normalize('NFD').toLowerCase().toUpperCase().replaceAll('I\u0307', 'I');
}

/**
 * Compares text without regard to case or composition, and anything else by bytes.
 * @param {Uint8Array} part
 * @returns {(key: import('./bytes.js').JsonBytes) => boolean}
 */
function matcherOf(part) {
  const text = fold(toText(part) ?? '');
  const spell = (/** @type {Uint8Array} */ bytes) => `,${bytes.join()},`;
  return (key) => {
    if (text) return fold(typeof key === 'string' ? key : LOSSY.decode(fromJson(key))).includes(text);
    return spell(fromJson(key)).includes(spell(part));
  };
}

/** @param {Search} search */
function summaryOf({ prefixes, count, searched, found }) {
  if (!count) return '';
  const start = `Found ${found.length > 0 ? formatCount(found.length) : 'none'}`;
  if (prefixes.length === 0) return `${start} in ${plural(searched, 'key')}.`;
  // Keys may have been added since the count.
  const total = count.keys > searched ? ` of ${formatCount(count.keys)}` : '';
  return `${start} in the first ${formatCount(searched)}${total} keys.`;
}

export class Finder {
  #status = h('span', { role: 'status', tabindex: -1 });
  #more = h('button', { class: 'button small', onclick: () => void this.#step(STEP_PAGES) }, 'Search further');
  #again = h('button', { class: 'button small', onclick: () => this.#start() }, 'Search again');
  #list = h('ul', { 'aria-label': 'Found keys' });
  element = h('div', { class: 'finder' },
    h('div', { class: 'row' }, this.#status, h('div', { class: 'row' }, this.#again, this.#more)), this.#list);

  /** @type {Search | null} null until it starts */
  #search = null;
  /** @type {Change[] | null} those that arrive during a step, which may or may not have seen them; else null */
  #pending = null;
  #isWatching = false;
  #wasSettled = false;
  #failure = '';
  #selected = '';
  #prefixes;
  #matches;
  #addressOf;
  #signal;

  /**
   * @param {Uint8Array[]} prefixes readable, and not overlapping
   * @param {Uint8Array} part
   * @param {(key: Uint8Array) => string} addressOf
   * @param {AbortSignal} signal
   */
  constructor(prefixes, part, addressOf, signal) {
    this.#prefixes = prefixes;
    this.#matches = matcherOf(part);
    this.#addressOf = addressOf;
    this.#signal = signal;
    // A page has only one watch.
    if (prefixes.length > 1) {
      this.#start();
      return;
    }
    const begin = () => this.#search ?? this.#start();
    const setWatching = (/** @type {boolean} */ isWatching) => {
      this.#isWatching = isWatching;
      begin();
      this.#draw();
    };
    setTimeout(begin, WATCH_WAIT_MS);
    this.#draw();
    void watch(prefixes[0], {
      onStart: () => setWatching(true),
      onWait: () => setWatching(false),
      onBreak: () => setWatching(false),
      onGap: () => {
        if (this.#search) this.#search.hasMissed = true;
      },
      onChanges: (revision, changes) => this.#take(changes.map((change) => ({ ...change, revision }))),
    }, signal);
  }

  focus() {
    (this.#list.querySelector('a') ?? this.#status).focus();
  }

  /** @param {Uint8Array | null} key */
  select(key) {
    this.#selected = key ? this.#addressOf(key) : '';
    for (const link of this.#list.querySelectorAll('a')) link.ariaCurrent = String(link.hash === this.#selected);
  }

  #start() {
    const prefixes = [...this.#prefixes];
    const hasMissed = !this.#isWatching;
    this.#search = { prefixes, pages: [], count: null, searched: 0, found: [], foundMax: 0, hasMissed };
    fill(this.#list);
    void this.#step(FIRST_STEP_PAGES);
  }

  /** @param {number} pages */
  async #step(pages) {
    const search = this.#search;
    if (!search) return;
    search.foundMax = search.found.length + STEP_MATCHES;
    this.#failure = '';
    this.#pending = [];
    try {
      this.#draw();
      search.count ??= await this.#count();
      for (let page = 0; page < pages && search.prefixes.length > 0 && search.found.length < search.foundMax; page++) {
        this.#draw();
        await this.#searchPage(search);
      }
    } catch (error) {
      this.#failure = ` The search has stopped. ${explain(error)}`;
    }
    const changes = this.#pending;
    this.#pending = null;
    this.#take(changes);
  }

  async #count() {
    const sum = { keys: 0, revision: 0 };
    const page = { limit: 1, count: true };
    for (const prefix of this.#prefixes) {
      const { count = 0, revision } = /** @type {Page} */ (await readNames(prefix, page, this.#signal));
      sum.keys += count;
      sum.revision = revision;
    }
    return sum;
  }

  /** @param {Search} search */
  async #searchPage(search) {
    const [prefix] = search.prefixes;
    const page = { after: search.pages.at(-1)?.last, limit: PAGE_KEYS };
    const { items = [], more, revision } = /** @type {Page} */ (await readNames(prefix, page, this.#signal));
    let at = 0;
    for (; at < items.length && search.found.length < search.foundMax; at++) {
      const { key = '' } = items[at];
      if (this.#matches(key)) this.#setFound(search, fromJson(key), true);
    }
    search.searched += at;
    const last = more || at < items.length ? fromJson(items[at - 1].key ?? '') : undefined;
    search.pages.push({ last, revision });
    if (!last) search.prefixes.shift();
  }

  /**
   * Applies each creation and deletion that is newer than the page which covers its key.
   * @param {Change[]} changes
   */
  #take(changes) {
    const search = this.#search;
    if (!search) return;
    if (this.#pending) {
      search.hasMissed ||= this.#pending.length > PENDING_CHANGES_MAX;
      if (!search.hasMissed) for (const change of changes) this.#pending.push(change);
      return;
    }
    keepingFocus(this.element, this.#status, () => {
      for (const { key: name = '', version, reason, revision } of changes) {
        // A busy prefix must not fill the page.
        search.hasMissed ||= search.found.length >= search.foundMax + STEP_MATCHES;
        if (search.hasMissed || (!reason && version !== 1)) continue;
        const key = fromJson(name);
        const page = search.pages.find(({ last }) => !last || compare(key, last) <= 0);
        if (search.count && revision > search.count.revision) search.count.keys += reason ? -1 : 1;
        if (!page || revision <= page.revision) continue;
        search.searched += reason ? -1 : 1;
        if (this.#matches(name)) this.#setFound(search, key, !reason);
      }
    });
    this.#draw();
  }

  /**
   * @param {Search} search
   * @param {Uint8Array} key
   * @param {boolean} exists
   */
  #setFound({ found }, key, exists) {
    const at = found.findLastIndex((each) => compare(each, key) < 0) + 1;
    if (exists === (at < found.length && isSame(found[at], key))) return;
    if (!exists) {
      found.splice(at, 1);
      this.#list.children[at].remove();
      return;
    }
    const href = this.#addressOf(key);
    const link = h('a', { href, 'aria-current': String(href === this.#selected) }, keyName(key));
    found.splice(at, 0, key);
    this.#list.insertBefore(h('li', {}, link), this.#list.children.item(at));
  }

  #draw() {
    const search = this.#search;
    const isBusy = !search || this.#pending !== null;
    const isStale = !isBusy && search.pages.length > 0 && (search.hasMissed || !this.#isWatching);
    const isComplete = search?.prefixes.length === 0;
    let state = isComplete ? ' The search is complete.' : '';
    if (isStale) state = ' Keys may have been added or deleted since.';
    keepingFocus(this.element, this.#status, () => {
      update(this.#status, search && summaryOf(search), isBusy ? ' Searching…' : this.#failure || state);
      this.#status.ariaBusy = String(isBusy);
      // On a busy prefix, the number of keys changes too often to be announced.
      this.#status.ariaLive = isBusy || isStale || this.#failure || !this.#wasSettled ? 'polite' : 'off';
      this.#wasSettled = !isBusy;
      this.#more.hidden = isBusy || isComplete;
      this.#again.hidden = !isStale;
    });
  }
}
