// The dialog of a conditional write: its curl line, its idempotency key, and an honest account of its outcome.

import { ApiError, explain, send } from './api.js';
import { hex } from './bytes.js';
import { curlBox } from './curl.js';
import { fill, h, notice, openDialog } from './dom.js';

/**
 * @typedef {object} Form
 * @property {(idempotencyKey: string, isForced: boolean) => import('./api.js').ApiRequest} request throws if the input
 *   is invalid. `isForced`: the user has agreed to a deletion that cannot be undone
 * @property {() => Promise<void>} onConflict nothing was written, because the condition was false; may throw
 * @property {() => Promise<boolean>} [check] runs before a new attempt; false leaves the user to confirm again
 * @property {() => void} [onRefused] none of this dialog's attempts was applied
 * @property {() => void} [onApplied] runs even if the view has gone meanwhile, unlike onDone
 * @property {(reply: import('./api.js').Reply, isForced: boolean) => void} onDone
 * @property {(cause: 'button' | 'escape') => boolean} [mayClose] a browser may ignore it at a second Escape
 */

const ID_BYTES = 8;

// crypto.randomUUID() does not exist over plain HTTP.
export function randomId() {
  return `ui-${Array.from(crypto.getRandomValues(new Uint8Array(ID_BYTES)), hex).join('')}`;
}

export class WriteDialog {
  fields = h('fieldset', { class: 'stack' });
  submit = h('button', { type: 'submit', class: 'button primary' });
  cancel = h('button', { type: 'button', class: 'button', onclick: () => this.#onCancel() }, 'Cancel');

  #message = h('div', { role: 'alert' });
  #question = h('div', { role: 'alert', tabindex: -1 });
  #curl = h('div', { class: 'value-view' });
  #idempotencyKey = randomId();
  #isBusy = false;
  #isForced = false;
  /** @type {string | null} the submit button's usual label, while an attempt may have been applied */
  #unsettledLabel = null;
  #form;
  #signal;

  /**
   * @param {string} title
   * @param {Form} form
   * @param {AbortSignal} signal closes the dialog
   */
  constructor(title, form, signal) {
    this.#form = form;
    this.#signal = signal;
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      void this.#send();
    };
    this.dialog = openDialog(title, h('form', { class: 'stack write', novalidate: true, onsubmit },
      this.#message, this.fields, this.#curl,
      h('div', { class: 'actions' }, this.#question, this.cancel, this.submit)));
    this.dialog.addEventListener('cancel', (event) => {
      if (event.cancelable && (this.#isBusy || form.mayClose?.('escape') === false)) event.preventDefault();
    });
    const open = new AbortController();
    this.dialog.addEventListener('close', () => open.abort());
    signal.addEventListener('abort', () => this.dialog.close(), { signal: open.signal });
  }

  #onCancel() {
    if (this.#form.mayClose?.('button') !== false) this.dialog.close();
  }

  /** True while the dialog is open, and no attempt is under way or has an unknown outcome. */
  isIdle() {
    return this.dialog.open && !this.fields.disabled;
  }

  /** Shows the request as it would be sent now. A different request needs a new idempotency key. */
  refresh() {
    if (this.fields.disabled) return;
    this.#idempotencyKey = randomId();
    try {
      const box = curlBox(this.#form.request(this.#idempotencyKey, this.#isForced));
      const needsFile = box.querySelector('code')?.textContent?.endsWith('@FILE');
      fill(this.#curl, box, needsFile && h('p', { class: 'hint' }, 'Replace FILE with a file that holds the value.'));
    } catch {
      // The message appears when the form is submitted.
      fill(this.#curl);
    }
  }

  /**
   * @param {'warning' | 'error' | 'info'} kind
   * @param {string} headline
   * @param {string} text
   */
  say(kind, headline, text) {
    fill(this.#message, notice(kind, h('strong', {}, headline), ' ', text));
    this.#message.scrollIntoView({ block: 'nearest' });
  }

  /**
   * The answers are buttons of their own, so that neither a double click nor a second Enter gives one.
   * @param {string} headline
   * @param {string} text
   * @param {...HTMLElement} answers
   */
  ask(headline, text, ...answers) {
    fill(this.#question,
      notice('warning', h('p', {}, h('strong', {}, headline), ' ', text), h('div', { class: 'row' }, ...answers)));
    this.#question.focus();
    this.#question.scrollIntoView({ block: 'nearest' });
  }

  isAsking() {
    return this.#question.hasChildNodes();
  }

  withdrawQuestion() {
    fill(this.#question);
  }

  async #send() {
    if (this.#isBusy) return;
    this.withdrawQuestion();
    let request;
    try {
      request = this.#form.request(this.#idempotencyKey, this.#isForced);
    } catch (error) {
      this.say('error', 'Nothing was sent.', explain(error));
      return;
    }
    this.submit.focus();
    this.#setBusy(true);
    if (this.#unsettledLabel === null && this.#form.check && !(await this.#form.check())) {
      this.#setBusy(false);
      this.refresh();
      if (!this.isAsking()) this.#focusMessage();
      return;
    }
    let reply;
    try {
      reply = await send(request);
    } catch (error) {
      await this.#onFailure(error);
      this.#setBusy(false);
      this.refresh();
      return;
    }
    this.#form.onApplied?.();
    this.dialog.close();
    if (!this.#signal.aborted) this.#form.onDone(reply, this.#isForced);
  }

  /** A second press of Enter must not confirm what the user has not seen yet. */
  #focusMessage() {
    this.#message.tabIndex = -1;
    this.#message.focus();
  }

  /** @param {boolean} isBusy */
  #setBusy(isBusy) {
    this.#isBusy = this.cancel.disabled = isBusy;
    this.submit.setAttribute('aria-disabled', String(isBusy));
    // Only the very same request may follow an unknown outcome.
    this.fields.disabled = isBusy || this.#unsettledLabel !== null;
  }

  /** @param {ApiError} error */
  #askToForce(error) {
    const onclick = () => {
      this.#isForced = true;
      this.refresh();
      void this.#send();
    };
    fill(this.#message);
    this.ask('Only a backup could bring these keys back.', explain(error),
      h('button', { type: 'button', class: 'button small danger', onclick }, 'Delete for good'));
  }

  /** @param {unknown} error */
  async #onFailure(error) {
    const isRefused = error instanceof ApiError && error.applied === 'no';
    const isConflict = isRefused && (error.status === 412 || error.status === 404);
    // A refused retry says nothing about the attempt before it, unless the cluster has evaluated it.
    const isSettled = isConflict || (isRefused && error.status === 409);
    if (!isSettled && (!isRefused || this.#unsettledLabel !== null)) {
      this.#unsettledLabel ??= this.submit.textContent;
      fill(this.submit, 'Send again');
      fill(this.cancel, 'Close');
      this.say('warning', 'The outcome is unknown: the change may have been applied.',
        `${explain(error)} It is safe to send it again, because the cluster applies it only once.`);
      return;
    }
    if (this.#unsettledLabel !== null) fill(this.submit, this.#unsettledLabel);
    this.#unsettledLabel = null;
    this.#form.onRefused?.();
    if (error instanceof ApiError && error.code === 'not_undoable') {
      this.#askToForce(error);
      return;
    }
    if (!isConflict) {
      this.say('error', 'Nothing was changed.', explain(error));
      return;
    }
    try {
      await this.#form.onConflict();
      this.#focusMessage();
    } catch (readError) {
      this.say('error', 'Nothing was changed: the key is not as expected, and cannot be read.', explain(readError));
    }
  }
}
