// Finds keys by a part of their name. A node has no index for this, so the page lists the names, in bounded steps.

import { explain } from './api.js';
import { fromJson, toText } from './bytes.js';
import { fill, h } from './dom.js';
import { formatCount, plural } from './format.js';
import { keyName } from './keys_names.js';
import { readNames } from './keys_requests.js';

const PAGE_KEYS = 10_000;
// Typing starts the first step, and only a click the longer ones.
const FIRST_STEP_PAGES = 10;
const STEP_PAGES = 100;
const STEP_MATCHES = 200;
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

export class Finder {
  #status = h('span', { role: 'status' });
  #more = h('button', { class: 'button small', onclick: () => void this.#step(STEP_PAGES) }, 'Search further');
  #list = h('ul', { 'aria-label': 'Found keys' });
  element = h('div', { class: 'finder' }, h('div', { class: 'row' }, this.#status, this.#more), this.#list);

  /** @type {Uint8Array | undefined} the last key that was searched under the first of the prefixes */
  #after;
  /** @type {number | null} */
  #total = null;
  #searched = 0;
  #found = 0;
  #selected = '';
  /** Those that are not yet searched to their end. */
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
    this.#prefixes = [...prefixes];
    this.#matches = matcherOf(part);
    this.#addressOf = addressOf;
    this.#signal = signal;
    void this.#step(FIRST_STEP_PAGES);
  }

  focus() {
    this.#list.querySelector('a')?.focus();
  }

  /** @param {Uint8Array | null} key */
  select(key) {
    this.#selected = key ? this.#addressOf(key) : '';
    for (const link of this.#list.querySelectorAll('a')) link.ariaCurrent = String(link.hash === this.#selected);
  }

  /** @param {number} pages */
  async #step(pages) {
    const foundMax = this.#found + STEP_MATCHES;
    let failure = '';
    this.#more.hidden = true;
    this.#status.ariaBusy = 'true';
    try {
      this.#total ??= await this.#count();
      for (let page = 0; page < pages && this.#prefixes.length > 0 && this.#found < foundMax; page++) {
        fill(this.#status, this.#summary(), ' Searching…');
        await this.#searchPage(foundMax);
      }
    } catch (error) {
      failure = ` The search has stopped. ${explain(error)}`;
    }
    fill(this.#status, this.#summary(), failure);
    this.#status.ariaBusy = 'false';
    this.#more.hidden = this.#prefixes.length === 0;
  }

  async #count() {
    let total = 0;
    for (const prefix of this.#prefixes) {
      const { count = 0 } = await readNames(prefix, { limit: 1, count: true }, this.#signal);
      total += count;
    }
    return total;
  }

  /** @param {number} foundMax */
  async #searchPage(foundMax) {
    const page = { after: this.#after, limit: PAGE_KEYS };
    const { items = [], more } = await readNames(this.#prefixes[0], page, this.#signal);
    let at = 0;
    for (; at < items.length && this.#found < foundMax; at++) {
      const { key = '' } = items[at];
      if (this.#matches(key)) this.#add(fromJson(key));
    }
    this.#searched += at;
    this.#after = more || at < items.length ? fromJson(items[at - 1].key ?? '') : undefined;
    if (!this.#after) this.#prefixes.shift();
  }

  /** @param {Uint8Array} key */
  #add(key) {
    const href = this.#addressOf(key);
    this.#list.append(h('li', {}, h('a', { href, 'aria-current': String(href === this.#selected) }, keyName(key))));
    this.#found++;
  }

  #summary() {
    if (this.#total === null) return '';
    const found = `Found ${this.#found > 0 ? formatCount(this.#found) : 'none'}`;
    if (this.#prefixes.length === 0) return `${found} in ${plural(this.#searched, 'key')}. The search is complete.`;
    // Keys may have been added since the count.
    const total = this.#total > this.#searched ? ` of ${formatCount(this.#total)}` : '';
    return `${found} in the first ${formatCount(this.#searched)}${total} keys.`;
  }
}
