// The latest changes under a prefix, newest first.

import { explain } from './api.js';
import { fromJson } from './bytes.js';
import { curlBox } from './curl.js';
import { emptyState, fill, h, icon, notice, update } from './dom.js';
import { formatCount, plural } from './format.js';
import { keyLink } from './keys_names.js';
import { userOf, watchRequest } from './keys_requests.js';
import { WATCHES_MAX } from './keys_turn.js';

/** @typedef {import('./keys_requests.js').Listed} Listed */
/** @typedef {{time: number, revision: number, change: Listed | null}} Line null: a gap after the revision */

const LINES_MAX = 100;
const DRAW_MS = 200;
const TONES = { Connecting: 'neutral', Paused: 'neutral', Waiting: 'neutral', Live: 'ok', Reconnecting: 'warning' };
const TIME = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });

/** @param {Listed} change */
function badgeOf({ reason, version }) {
  if (reason === 'expired') return h('span', { class: 'badge warning' }, 'expired');
  if (reason) return h('span', { class: 'badge error' }, 'deleted');
  return version === 1 ? h('span', { class: 'badge ok' }, 'created') : h('span', { class: 'badge info' }, 'updated');
}

/** @param {Line} line */
function render({ time, revision, change }) {
  const received = h('time', { class: 'muted', title: 'When this page received it' }, TIME.format(time));
  if (!change) {
    const text = `Changes after revision ${revision} are missing here: the node no longer had them.`;
    return h('li', {}, received, h('span', { class: 'badge warning' }, 'skipped'), h('span', {}, text));
  }
  const cause = change.reason === 'owner' && h('span', { class: 'muted' }, ' with its owner');
  const user = userOf(change);
  const author = user && h('span', { class: 'muted' }, ' by ', h('bdi', {}, user));
  return h('li', {}, received, badgeOf(change),
    h('span', {}, keyLink(fromJson(change.key ?? '')), cause, author),
    h('span', { class: 'muted feed-revision' }, `revision ${revision}`));
}

export class Feed {
  /** @type {Line[]} not drawn yet, oldest first */
  #pending = [];
  #count = 0;
  #drawnCount = 0;
  #gapCount = 0;
  #isPaused = false;
  #timer = 0;
  /** @type {'Connecting' | 'Live' | 'Reconnecting' | 'Waiting'} */
  #state = 'Connecting';

  #badge = h('span', { role: 'status' });
  #summary = h('span', { class: 'muted number' });
  #pause = h('button', { class: 'button small', onclick: () => this.#togglePause() });
  #problem = h('div', { class: 'feed-problem' });
  #lines = h('ol', { class: 'feed number', tabindex: 0, 'aria-label': 'Changes, newest first' });
  #empty = emptyState('clock', 'No changes since you opened this page',
    h('p', {}, 'Writes, deletions and expiries appear here live.'));

  /** @param {Uint8Array} prefix */
  constructor(prefix) {
    this.element = h('section', { class: 'card keys-feed', 'aria-label': 'Changes' },
      h('div', { class: 'card-head' },
        h('h2', {}, 'Changes'), this.#badge, this.#summary, h('span', { class: 'spacer' }), this.#pause),
      this.#problem, this.#empty, this.#lines,
      h('div', { class: 'keys-foot' }, curlBox({ ...watchRequest(prefix), flags: ['-N'] })));
    this.#draw();
  }

  onStart() {
    this.#state = 'Live';
    fill(this.#problem);
    this.#draw();
  }

  /** @param {unknown} error null if it needs no explanation */
  onBreak(error) {
    this.#state = 'Reconnecting';
    update(this.#problem, error !== null && notice('warning', explain(error), ' The feed resumes by itself.'));
    this.#draw();
  }

  onWait() {
    this.#state = 'Waiting';
    update(this.#problem, notice('info', `A browser has connections for only ${WATCHES_MAX} live pages of a node. `,
      'The feed resumes when you close or hide another one. Until then, the keys are read every second.'));
    this.#draw();
  }

  /** @param {number} after */
  onGap(after) {
    this.#gapCount++;
    this.#add(after, null);
  }

  /**
   * @param {number} revision
   * @param {Listed[]} changes
   */
  onChanges(revision, changes) {
    this.#count += changes.length;
    for (const change of changes.slice(-LINES_MAX)) this.#add(revision, change);
  }

  /**
   * @param {number} revision
   * @param {Listed | null} change
   */
  #add(revision, change) {
    if (this.#pending.push({ time: Date.now(), revision, change }) > LINES_MAX) this.#pending.shift();
    if (this.#timer !== 0) return;
    this.#timer = setTimeout(() => {
      this.#timer = 0;
      this.#draw();
    }, DRAW_MS);
  }

  #togglePause() {
    this.#isPaused = !this.#isPaused;
    this.#draw();
  }

  #draw() {
    if (!this.#isPaused) {
      this.#lines.prepend(...this.#pending.splice(0).reverse().map(render));
      for (const line of [...this.#lines.children].slice(LINES_MAX)) {
        if (line.contains(document.activeElement)) this.#lines.focus({ preventScroll: true });
        line.remove();
      }
      this.#drawnCount = this.#count;
    }
    this.#lines.hidden = this.#lines.children.length === 0;
    this.#empty.hidden = !this.#lines.hidden;
    const state = this.#isPaused ? 'Paused' : this.#state;
    const tone = TONES[state];
    update(this.#badge, h('span', { class: `badge ${tone}` }, state));
    update(this.#pause, icon(this.#isPaused ? 'play' : 'pause'), this.#isPaused ? 'Resume' : 'Pause');
    const waiting = this.#count - this.#drawnCount;
    update(this.#summary, [
      this.#drawnCount > LINES_MAX && `The latest ${LINES_MAX} of ${formatCount(this.#drawnCount)}`,
      waiting > 0 && plural(waiting, 'new change'),
      this.#gapCount > 0 && `skipped ${plural(this.#gapCount, 'time')}`,
    ].filter(Boolean).join(' · '));
  }
}
