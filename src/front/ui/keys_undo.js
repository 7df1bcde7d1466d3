// The dialog that previews the undo of a deletion, and then writes it.

import { ActionDialog } from './action.js';
import { ApiError, explain } from './api.js';
import { fill, h, notice, openDialog } from './dom.js';
import { formatCount, formatDuration, plural } from './format.js';
import { keyName } from './keys_names.js';
import { isLost } from './keys_replay.js';
import { undoRequest } from './keys_requests.js';
import { carryOut, isSkip, preview } from './keys_undo_plan.js';
import { covers } from './session.js';

/** @typedef {import('./keys_undo_plan.js').Plan} Plan */
/** @typedef {import('./keys_undo_plan.js').Step} Step */
/** @typedef {import('./session.js').Context} Context */

const KEYS_SHOWN = 100;

/** @param {Step} step */
function noteOf({ action, detail, ttlLeftMs, owner }) {
  if (action === 'skip') return [detail];
  return [ttlLeftMs ? `expires in ${formatDuration(ttlLeftMs)}` : null,
    owner && h('span', {}, ttlLeftMs ? ', ' : '', 'owned by ', keyName(owner))];
}

/**
 * @param {string} headline
 * @param {Step[]} steps
 */
function stepList(headline, steps) {
  const rest = steps.length - KEYS_SHOWN;
  return h('div', { class: 'value-view' }, h('strong', {}, headline),
    h('ul', { class: 'owned', tabindex: 0, 'aria-label': headline },
      ...steps.slice(0, KEYS_SHOWN).map((step) => {
        return h('li', {}, keyName(step.key), ' ', h('span', { class: 'hint' }, ...noteOf(step)));
      }),
      rest > 0 && h('li', { class: 'muted' }, `and ${formatCount(rest)} more`)));
}

/**
 * @param {Plan} plan
 * @param {import('./session.js').Rights} rights
 */
function describe({ steps, isPaged, isFinal }, rights) {
  const group = (/** @type {Step['action']} */ action, /** @type {string} */ text) => {
    const members = steps.filter((step) => step.action === action);
    return members.length > 0 && stepList(text.replace('#', plural(members.length, 'key')), members);
  };
  const warn = (/** @type {HTMLElement | false} */ list) => list && notice('warning', list);
  const isPossible = !steps.every(isSkip);
  return [
    steps.length === 0 && notice('info', 'There is nothing to undo: the keys are as they were before the deletion.'),
    group('create', '# will be restored:'),
    warn(group('update', 'The same transaction changed #, which will be changed back:')),
    warn(group('delete', 'The same transaction created #, which will be deleted:')),
    warn(group('skip', '# will not be restored:')),
    isFinal && notice('warning', 'The history has no room for the values that this replaces, so it cannot be undone.'),
    isPossible && h('p', { class: 'hint' }, 'A key that has been written since is never overwritten.',
      isPaged && ' The undo takes several requests, of which the curl line is the first.',
      !covers(rights.read, new Uint8Array()) && ' Deleted keys that you may not read are neither listed nor restored.'),
  ];
}

/**
 * @param {string} message
 * @param {Step[]} missed
 */
function openMissed(message, missed) {
  const close = h('button', { class: 'button', onclick: () => dialog.close() }, 'Close');
  const headline = `${plural(missed.length, 'key')} of the preview could no longer be restored:`;
  const dialog = openDialog(message,
    notice('warning', stepList(headline, missed)), h('div', { class: 'actions' }, close));
  close.focus();
}

/**
 * @param {number} revision of the deletion
 * @param {Context} context
 * @param {() => void} [onWritten] keys may have been restored
 */
export function openUndo(revision, { rights, signal }, onWritten) {
  /** @type {Plan | null} */
  let plan = null;
  const shown = h('div', { class: 'stack', role: 'status' });
  const life = new AbortController();
  const action = new ActionDialog({
    title: `Undo the deletion in revision ${revision}?`,
    verb: 'Undo',
    content: [shown],
    request() {
      if (!plan?.scopes.length) throw new Error('The preview has no key to restore.');
      return undoRequest(revision, plan.scopes[0], { asOf: plan.asOf, isConfirmed: true });
    },
    run: (_, { progress }) => run(/** @type {Plan} */ (plan), progress).finally(onWritten),
    doubt: 'It is safe to undo it again, which restores the keys that are still missing.',
  });

  /**
   * @param {Plan} confirmed
   * @param {HTMLElement} progress
   */
  async function run(confirmed, progress) {
    const total = confirmed.steps.filter((step) => !isSkip(step)).length;
    let written = 0;
    let missed;
    try {
      missed = await carryOut(confirmed, (count) => {
        written += count;
        fill(progress, `${formatCount(written)} of ${plural(total, 'key')}…`);
      });
    } catch (error) {
      // A refusal holds only for the last request.
      if (written === 0) throw error;
      const text = `The undo stopped after ${formatCount(written)} of ${plural(total, 'key')}. ${explain(error)}`;
      throw new Error(text, { cause: error });
    }
    const count = total - missed.length;
    const all = confirmed.steps.length;
    const message = `Restored ${count < all ? `${formatCount(count)} of ` : ''}${plural(all, 'key')}`;
    if (missed.length === 0) return message;
    return { message, next: { label: 'Show the others', open: () => openMissed(message, missed) } };
  }

  async function load() {
    const counter = h('span', { 'aria-hidden': 'true' });
    fill(shown, h('p', { class: 'muted' }, 'Preparing the preview… ', counter));
    try {
      plan = await preview(revision, rights, (count) => fill(counter, plural(count, 'key')), life.signal);
    } catch (error) {
      fill(shown, failureOf(error));
      return;
    }
    fill(shown, ...describe(plan, rights));
    action.submit.disabled = plan.scopes.length === 0;
    action.refresh();
  }

  /** @param {unknown} error */
  function failureOf(error) {
    if (isLost(error)) {
      return notice('warning', h('strong', {}, "This node's history no longer has the deleted values."),
        ' Another node may still have them. Otherwise only a backup can bring them back.');
    }
    const isForbidden = error instanceof ApiError && error.status === 403;
    return notice('error', 'The preview failed. ', explain(error), ' ',
      !isForbidden && h('button', { type: 'button', class: 'button small', onclick: load }, 'Try again'));
  }

  action.submit.disabled = true;
  action.cancel.focus();
  action.dialog.addEventListener('close', () => life.abort());
  signal.addEventListener('abort', () => action.dialog.close(), { signal: life.signal });
  void load();
}

/**
 * The outcome of a deletion that the history holds, with a button that opens its undo.
 * @param {string} message
 * @param {number} revision of the deletion
 * @param {Context} context
 * @returns {import('./outcomes.js').Outcome}
 */
export function undoable(message, revision, context) {
  return { message, offer: { label: 'Undo', open: () => openUndo(revision, context) } };
}
