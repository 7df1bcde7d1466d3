// A key's earlier values and deletions, their differences, and the way to restore one.

import { explain } from './api.js';
import { display, toText, visible } from './bytes.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, notice, openDialog, segmented } from './dom.js';
import { durationText, formatBytes, formatDuration, formatTime, plural } from './format.js';
import { diffView } from './keys_diff.js';
import { openEditor } from './keys_editor.js';
import { keyName } from './keys_names.js';
import { Past } from './keys_past.js';
import { readRequest } from './keys_requests.js';
import { ValueView } from './keys_value.js';
import { covers } from './session.js';

/** @typedef {import('./keys_past.js').Change} Change */
/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {'Change' | 'Since then' | 'Value'} Aspect */

// The node may drop a value at any time, so the dialog holds those that it lists.
const PAGE_CHANGES = 20;
const PAGE_BYTES = 8 * 1024 * 1024;
const CHANGES_MAX = 1000;
const BYTES_MAX = 64 * 1024 * 1024;
const PREVIEW_CHARACTERS = 80;
/** @type {Aspect[]} */
const ASPECTS = ['Change', 'Since then', 'Value'];
const NO_BYTES = new Uint8Array();
const REMOVALS = new Map([['expired', 'expired'], ['owner', 'deleted with its owner']]);

/** @param {Change} change */
function badgeOf({ item, reason = '' }) {
  if (!item) return h('span', { class: 'badge error' }, REMOVALS.get(reason) ?? 'deleted');
  if (item.version === 1) return h('span', { class: 'badge ok' }, 'created');
  return h('span', { class: 'badge info' }, 'updated');
}

/** @param {Change} change */
function originOf({ time, user }) {
  return h('div', { class: 'hint' },
    time ? h('time', { datetime: time, title: time }, formatTime(time)) : 'Time not recorded by this node',
    user && h('div', {}, 'by ', h('bdi', {}, user)));
}

/**
 * The TTL and the owner of a state as text, each empty if it has none.
 * @param {Item | null | undefined} item
 */
function lifetimeOf(item) {
  return { TTL: item?.ttlMs ? formatDuration(item.ttlMs) : '', Owner: item?.owner ? display(item.owner) : '' };
}

/** @param {Item} item */
function lifetimeLine(item) {
  const parts = Object.entries(lifetimeOf(item)).flatMap(([name, text]) => (text ? [`${name} ${text}`] : []));
  return parts.length > 0 && h('div', { class: 'history-preview muted', translate: 'no' }, parts.join(' · '));
}

/**
 * Shows the TTL and the owner, and how they differ between two states of a key.
 * @param {Item | null | undefined} from
 * @param {Item | null | undefined} to
 */
function lifetimeFacts(from, to) {
  const [before, after] = [lifetimeOf(from ?? to), lifetimeOf(to ?? from)];
  // Two TTLs may differ by less than their texts show.
  if (from?.ttlMs && to?.ttlMs && from.ttlMs !== to.ttlMs && before.TTL === after.TTL) {
    [before.TTL, after.TTL] = [durationText(from.ttlMs), durationText(to.ttlMs)];
  }
  const facts = /** @type {const} */ (['TTL', 'Owner']).map((name) => {
    const [old, next] = [before[name], after[name]].map((text) => h('bdi', {}, text || 'none'));
    const isChanged = before[name] !== after[name];
    return h('div', {}, h('dt', {}, name, isChanged && ' changed'),
      isChanged ? h('dd', { class: 'history-changed' }, old, ' → ', next) : h('dd', {}, next));
  });
  return [before, after].some(({ TTL, Owner }) => TTL || Owner) && h('dl', { class: 'facts' }, ...facts);
}

/** @param {Uint8Array} value */
function preview(value) {
  const text = toText(value);
  if (text === null || text === '') return text === null ? `${formatBytes(value.length)}, binary` : 'empty';
  return visible(text.slice(0, 10 * PREVIEW_CHARACTERS).replace(/\s+/g, ' ').slice(0, PREVIEW_CHARACTERS));
}

class History {
  /** @type {Change[]} newest first */
  #changes = [];
  #bytes = 0;
  #selected = 0;
  /** @type {Aspect} */
  #aspect = 'Change';
  #isLoading = false;
  #life = new AbortController();

  #list = h('div', { class: 'history-list', role: 'listbox', tabindex: 0, 'aria-label': 'Changes, newest first' });
  #older = h('button', { class: 'button small', onclick: () => void this.#load() }, 'Show older');
  #end = h('div', { role: 'status' });
  #title = h('h3');
  #shown = h('div', { class: 'value-view' });
  #curl = h('div');
  #restore = h('button', { class: 'button primary', hidden: true, onclick: () => this.#openRestore() });
  #close = h('button', { class: 'button', onclick: () => this.dialog.close() }, 'Close');
  #panes;
  #key;
  #context;
  #onSaved;
  #past;

  /**
   * @param {Uint8Array} key
   * @param {import('./session.js').Context} context
   * @param {() => void} onSaved
   */
  constructor(key, context, onSaved) {
    this.#key = key;
    this.#context = context;
    this.#onSaved = onSaved;
    this.#past = new Past(key, this.#life.signal);
    const aspects = ASPECTS.map((value) => ({ value, content: value }));
    const choice = segmented('Show', aspects, this.#aspect, (aspect) => {
      this.#aspect = aspect;
      this.#drawSelected();
    });
    this.#panes = h('div', { class: 'history', hidden: true },
      h('div', { class: 'value-view' }, this.#list, this.#older),
      h('div', { class: 'value-view' },
        h('div', { class: 'row' }, this.#title, h('span', { class: 'spacer' }), choice), this.#shown));
    this.dialog = openDialog('History', h('div', { class: 'stack write' },
      h('p', {}, keyName(key)), this.#panes, this.#end, this.#curl,
      h('div', { class: 'actions' }, this.#close, this.#restore)));
    this.dialog.classList.add('wide');
    this.dialog.addEventListener('close', () => this.#life.abort());
    this.#list.addEventListener('keydown', (event) => {
      const steps = new Map([['ArrowUp', -1], ['ArrowDown', 1], ['Home', -Infinity], ['End', Infinity]]);
      const step = steps.get(event.key);
      if (step === undefined) return;
      event.preventDefault();
      this.#select(Math.max(0, Math.min(this.#selected + step, this.#changes.length - 1)));
    });
    void this.#load().then(() => document.activeElement === this.#close && this.#list.focus());
  }

  #isFull() {
    return this.#changes.length >= CHANGES_MAX || this.#bytes >= BYTES_MAX;
  }

  async #load() {
    if (this.#isLoading) return;
    this.#isLoading = true;
    if (this.#end.contains(document.activeElement)) this.#close.focus();
    fill(this.#end, h('p', { class: 'hint' }, 'Loading…'));
    const [countEnd, bytesEnd] = [this.#changes.length + PAGE_CHANGES, this.#bytes + PAGE_BYTES];
    let failure = null;
    try {
      while (this.#changes.length < countEnd && this.#bytes < bytesEnd) {
        const change = await this.#past.older();
        if (!change) break;
        this.#add(change);
      }
    } catch (error) {
      failure = notice('error', 'The history could not be read. ', explain(error), ' ',
        h('button', { class: 'button small', onclick: () => void this.#load() }, 'Try again'));
    }
    this.#isLoading = false;
    const hadFocus = document.activeElement === this.#older;
    this.#older.hidden = this.#past.end !== null || this.#isFull();
    this.#panes.hidden = this.#changes.length === 0;
    if (hadFocus && this.#older.hidden) this.#list.focus();
    fill(this.#end, failure ?? this.#describeEnd());
    if (this.#changes.length > 0) this.#select(this.#selected);
  }

  #describeEnd() {
    const { end } = this.#past;
    const count = this.#changes.length;
    if (end === null) {
      return this.#isFull() && notice('info', `This list ends after ${plural(count, 'change')}. `,
        'To read older values, lower the revision in the curl line.');
    }
    if (end === 0 && count === 0) return emptyState('clock', 'This key has never existed');
    if (end === 0) return h('p', { class: 'hint' }, 'This is the whole history of the key.');
    const writes = (this.#changes.at(-1)?.item?.version ?? 1) - 1;
    let before = writes > 0 ? `The key had ${plural(writes, 'earlier value')}, which this node no longer has.`
      : 'It no longer knows what the key was before.';
    if (count === 0) before = `The key has not existed since then. ${before}`;
    return notice('info', `This node's history begins at revision ${end}. ${before}`);
  }

  /** @param {Change} change */
  #add(change) {
    const index = this.#changes.push(change) - 1;
    this.#bytes += change.item?.value.length ?? 0;
    const attributes = { role: 'option', id: `change-${index}`, 'aria-selected': 'false' };
    this.#list.append(h('div', { ...attributes, onclick: () => this.#select(index) },
      h('div', { class: 'row number' }, `Revision ${change.revision}`, ' ', badgeOf(change),
        index === 0 && change.item && h('span', { class: 'badge' }, 'current')),
      originOf(change),
      change.item && lifetimeLine(change.item),
      change.item && h('div', { class: 'history-preview mono muted', translate: 'no' }, preview(change.item.value))));
  }

  /** @param {number} index */
  #select(index) {
    const option = this.#list.children[index];
    this.#list.children[this.#selected].setAttribute('aria-selected', 'false');
    option.setAttribute('aria-selected', 'true');
    if (index !== this.#selected) option.scrollIntoView({ block: 'nearest' });
    this.#list.setAttribute('aria-activedescendant', option.id);
    this.#selected = index;
    this.#drawSelected();
  }

  /** For the current value and for a deletion, this is the value before, so that restoring it undoes the change. */
  #restorable() {
    return this.#changes.slice(Math.max(1, this.#selected)).find(({ item }) => item)?.item;
  }

  #drawSelected() {
    const { revision, item } = this.#changes[this.#selected];
    const valueOf = (/** @type {Change | undefined} */ change) => change?.item?.value ?? NO_BYTES;
    const hint = (/** @type {string} */ text) => h('p', { class: 'hint' }, text);
    const whole = () => (item ? new ValueView('Value').show(item).element : hint('The key did not exist after this.'));
    const previous = this.#changes[this.#selected + 1];
    if (this.#aspect === 'Value') {
      fill(this.#title, `Revision ${revision}`);
      fill(this.#shown, lifetimeFacts(item, item), whole());
    } else if (this.#aspect === 'Since then') {
      fill(this.#title, `From revision ${revision} to now`);
      const [now] = this.#changes;
      fill(this.#shown, lifetimeFacts(item, now.item), diffView(item?.value ?? NO_BYTES, valueOf(now)));
    } else if (previous || item?.version === 1) {
      fill(this.#title, `The change in revision ${revision}`);
      fill(this.#shown, lifetimeFacts(previous?.item, item), diffView(valueOf(previous), item?.value ?? NO_BYTES));
    } else {
      fill(this.#title, `Revision ${revision}`);
      const why = this.#past.end === null ? 'is not loaded yet' : 'is no longer in the history';
      fill(this.#shown, lifetimeFacts(item, item), whole(), hint(`The value before it ${why}.`));
    }
    fill(this.#curl, curlBox(readRequest(this.#key, revision)));
    const restorable = this.#restorable();
    this.#restore.hidden = !restorable || !covers(this.#context.rights.write, this.#key);
    fill(this.#restore, `Restore revision ${restorable?.revision}`);
  }

  #openRestore() {
    const start = { key: this.#key, item: this.#changes[0].item, restored: this.#restorable() ?? undefined };
    openEditor(start, this.#context, () => {
      this.dialog.close();
      this.#onSaved();
    });
  }
}

/**
 * @param {Uint8Array} key
 * @param {import('./session.js').Context} context
 * @param {() => void} onSaved a value was restored
 */
export function openHistory(key, context, onSaved) {
  return new History(key, context, onSaved).dialog;
}
