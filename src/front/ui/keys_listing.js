// The data of the tree: the pages of each open folder that have been looked at.
//
// A change is never applied to a folder. It only outdates it, and outdated rows are listed again while they are on
// the screen. So the cost depends on the size of the screen, and not on the number of keys or changes.

import { connection } from './api.js';
import { compare, fromJson, startsWith } from './bytes.js';
import { idOf } from './keys_names.js';
import { listRequest, resultsOf } from './keys_requests.js';

/**
 * @typedef {object} Entry
 * @property {Uint8Array} name the whole key or prefix
 * @property {string} id
 * @property {boolean} isFolder
 * @property {number} ttlMs 0 without a TTL
 * @property {boolean} isOwned
 * @property {number} listedAt the clock when this entry, and the gap before it, were listed
 */

/**
 * @typedef {object} Folder
 * @property {Uint8Array} prefix
 * @property {Entry[]} entries
 * @property {boolean} hasMore entries may follow the last one
 * @property {number} listedAt the clock of the last list
 * @property {number} changedAt the clock of the last change
 */

/**
 * @typedef {object} Row
 * @property {string} id
 * @property {Folder} folder
 * @property {number} index in the folder
 * @property {Entry | null} entry null stands for the next page, or for the content of an empty folder
 * @property {Row | null} parent
 * @property {number} level from 1
 */

export const PAGE_ENTRIES = 200;
// Keeps a response of the longest keys and owners below the node's limit.
const FOLDERS_PER_REQUEST = 8;
// Keys that arrive above the rows on the screen push the others down. Those beyond this distance are dropped.
const ENTRIES_AHEAD_MAX = 5000;
// A node cannot list backwards, so the way to a linked key leads through all entries before it.
const SEEK_PAGE_ENTRIES = 2000;
const SEEK_ENTRIES_MAX = 100_000;
// A watch reports no new TTL, and may be refused, or held back by a proxy.
const POLL_MS = 5000;
const REFRESH_MS = 500;
const RETRY_MS = 2000;

/**
 * @param {Uint8Array} prefix
 * @returns {Folder}
 */
function newFolder(prefix) {
  return { prefix, entries: [], hasMore: true, listedAt: 0, changedAt: 0 };
}

/**
 * Replaces the entries that the page covers.
 * @param {Folder} folder
 * @param {number} from the index after whose predecessor the page starts
 * @param {import('./keys_requests.js').Result} page
 * @param {number} listedAt
 */
function merge(folder, from, { items = [], more = false }, listedAt) {
  // All rows on the screen are gone. Those above them are probably gone too, and must not take their place.
  if (items.length === 0 && from > 0 && from + 1 < folder.entries.length) {
    Object.assign(folder, { entries: [], hasMore: true });
    return;
  }
  const entries = items.map((item) => {
    const name = fromJson(item.key ?? item.prefix ?? '');
    const isFolder = item.key === undefined;
    const id = `${isFolder ? 'folder' : 'key'}:${idOf(name)}`;
    return { name, id, isFolder, ttlMs: item.ttl_ms ?? 0, isOwned: item.owner !== undefined, listedAt };
  });
  const last = entries.at(-1);
  const rest = more && last ? folder.entries.slice(from).filter((old) => compare(old.name, last.name) > 0) : [];
  folder.hasMore = rest.length === 0 ? more : folder.hasMore || rest.length > ENTRIES_AHEAD_MAX;
  folder.entries = folder.entries.slice(0, from).concat(entries, rest.slice(0, ENTRIES_AHEAD_MAX));
  folder.listedAt = listedAt;
}

export class Listing {
  /** @type {Row[]} */
  rows = [];
  /** @type {unknown} why the last request failed; null if it did not */
  error = null;
  /** @type {Uint8Array | null} the open folders are listed up to this key, even off the screen */
  sought = null;

  /** @type {Map<string, Folder>} the open folders below the root, by the id of their entry */
  #open = new Map();
  /** @type {Row[]} */
  #onScreen = [];
  #clock = 0;
  #isLoading = false;
  #refreshAt = 0;
  #timer = 0;
  #onChange;
  #signal;

  /**
   * @param {Uint8Array} prefix
   * @param {() => void} onChange called when `rows` or `error` have changed
   * @param {AbortSignal} signal
   */
  constructor(prefix, onChange, signal) {
    this.root = newFolder(prefix);
    this.#onChange = onChange;
    this.#signal = signal;
    const poll = setInterval(() => document.hidden || this.outdate(), POLL_MS);
    signal.addEventListener('abort', () => clearInterval(poll));
    this.#flatten();
  }

  /** @param {Entry} entry */
  isOpen(entry) {
    return this.#open.has(entry.id);
  }

  /** @param {Uint8Array[]} prefixes of folders, which need not be listed yet */
  open(prefixes) {
    for (const prefix of prefixes) {
      const id = `folder:${idOf(prefix)}`;
      if (!this.#open.has(id)) this.#open.set(id, newFolder(prefix));
    }
    this.#flatten();
    this.#onChange();
  }

  /** @param {Uint8Array} prefix */
  close(prefix) {
    for (const [id, folder] of this.#open) if (startsWith(folder.prefix, prefix)) this.#open.delete(id);
    this.#flatten();
    this.#onChange();
  }

  /** @param {Uint8Array} [key] a key under the root that has changed; without one, any key may have */
  outdate(key) {
    this.root.changedAt = ++this.#clock;
    for (const folder of this.#open.values()) {
      if (!key || startsWith(key, folder.prefix)) folder.changedAt = this.#clock;
    }
    this.#schedule();
  }

  /** @param {Row[]} rows those on the screen, which are loaded and kept current */
  show(rows) {
    this.#onScreen = rows;
    const isIncomplete = rows.some((row) => !row.entry && row.folder.hasMore) || this.#folderToSeek();
    if (!this.error && isIncomplete) void this.#load();
    else this.#schedule();
  }

  #schedule() {
    if (this.#timer !== 0) return;
    this.#timer = setTimeout(() => {
      this.#timer = 0;
      if (performance.now() < this.#refreshAt) this.#schedule();
      else void this.#load();
    }, this.#refreshAt - performance.now());
  }

  /** An open folder that has the sought key, and is not yet listed that far. */
  #folderToSeek() {
    const key = this.sought;
    return key && [this.root, ...this.#open.values()].find(({ prefix, entries, hasMore }) => {
      const last = entries.at(-1);
      const isPassed = last && (compare(last.name, key) >= 0 || (last.isFolder && startsWith(key, last.name)));
      return hasMore && !isPassed && startsWith(key, prefix) && entries.length < SEEK_ENTRIES_MAX;
    });
  }

  /** The first index to list in each folder. */
  #wanted() {
    /** @type {Map<Folder, number>} */
    const wanted = new Map();
    for (const row of this.#onScreen) if (!row.entry && row.folder.hasMore) wanted.set(row.folder, row.index);
    for (const shown of this.#onScreen) {
      for (let row = /** @type {Row | null} */ (shown); row; row = row.parent) {
        const { folder, entry, index } = row;
        const isOutdated = (entry ?? folder).listedAt < folder.changedAt;
        if (isOutdated) wanted.set(folder, Math.min(index, wanted.get(folder) ?? index));
      }
    }
    // The longest wait goes first, so that no folder starves under constant change.
    return [...wanted].sort(([a], [b]) => a.listedAt - b.listedAt).slice(0, FOLDERS_PER_REQUEST);
  }

  async #load() {
    if (this.#isLoading || this.#signal.aborted) return;
    const seeking = this.#folderToSeek();
    /** @type {[Folder, number][]} */
    const wanted = seeking ? [[seeking, seeking.entries.length]] : this.#wanted();
    // A long page of the longest keys may exceed the node's limit.
    const limit = seeking?.entries.length && !this.error ? SEEK_PAGE_ENTRIES : PAGE_ENTRIES;
    if (wanted.length === 0) return;
    this.#isLoading = true;
    const listedAt = this.#clock;
    const pages = wanted.map(([{ prefix, entries }, from]) => ({ prefix, after: entries[from - 1]?.name, limit }));
    try {
      const results = await resultsOf(listRequest(pages), AbortSignal.any([this.#signal, connection.unchanged]));
      wanted.forEach(([folder, from], at) => merge(folder, from, results[at], listedAt));
      this.error = null;
    } catch (error) {
      this.error = error;
    }
    if (this.#signal.aborted) return;
    this.#isLoading = false;
    this.#refreshAt = performance.now() + (this.error ? RETRY_MS : REFRESH_MS);
    this.#flatten();
    this.#onChange();
  }

  #flatten() {
    /** @type {Row[]} */
    const rows = [];
    const add = (/** @type {Folder} */ folder, /** @type {Row | null} */ parent) => {
      const level = (parent?.level ?? 0) + 1;
      folder.entries.forEach((entry, index) => {
        const row = { id: entry.id, folder, index, entry, parent, level };
        rows.push(row);
        const child = entry.isFolder && this.#open.get(entry.id);
        if (child) add(child, row);
      });
      const index = folder.entries.length;
      if (folder.hasMore || index === 0) {
        rows.push({ id: `rest:${index}:${idOf(folder.prefix)}`, folder, index, entry: null, parent, level });
      }
    };
    add(this.root, null);
    this.rows = rows;
  }
}
