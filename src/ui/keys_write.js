// The dialog of a conditional write: its curl line, its idempotency key, and an honest account of its outcome.

import { ApiError, explain, send } from './api.js';
import { hex } from './bytes.js';
import { curlBox } from './curl.js';
import { fill, h, notice, openDialog } from './dom.js';
import { readKey } from './keys_requests.js';

/** @typedef {import('./keys_requests.js').Item} Item */

/**
 * @typedef {object} Form
 * @property {(idempotencyKey: string) => import('./api.js').ApiRequest} request throws if the input is invalid
 * @property {() => Uint8Array} key
 * @property {(current: Item | null) => void} onConflict nothing was written, because the key is now as given
 * @property {() => Promise<boolean>} [check] runs before a new attempt; false leaves the user to confirm again
 * @property {() => void} onDone
 */

const IDEMPOTENCY_KEY_BYTES = 8;

// crypto.randomUUID() does not exist over plain HTTP.
function newIdempotencyKey() {
  return `ui-${Array.from(crypto.getRandomValues(new Uint8Array(IDEMPOTENCY_KEY_BYTES)), hex).join('')}`;
}

export class WriteDialog {
  fields = h('fieldset', { class: 'stack' });
  submit = h('button', { type: 'submit', class: 'button primary' });
  cancel = h('button', { type: 'button', class: 'button', onclick: () => this.dialog.close() }, 'Cancel');
  /** Escape does not discard what the user has typed. */
  isEdited = false;

  #message = h('div', { role: 'alert' });
  #curl = h('div', { class: 'value-view' });
  #idempotencyKey = newIdempotencyKey();
  #isBusy = false;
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
      this.#message, this.fields, this.#curl, h('div', { class: 'actions' }, this.cancel, this.submit)));
    this.dialog.addEventListener('cancel', (event) => {
      if (!event.cancelable || !(this.#isBusy || this.isEdited)) return;
      event.preventDefault();
      this.cancel.focus();
    });
    const open = new AbortController();
    this.dialog.addEventListener('close', () => open.abort());
    signal.addEventListener('abort', () => this.dialog.close(), { signal: open.signal });
    const askFirst = (/** @type {Event} */ event) => {
      if (this.isEdited) event.preventDefault();
    };
    window.addEventListener('beforeunload', askFirst, { signal: open.signal });
  }

  /** Shows the request as it would be sent now. A different request needs a new idempotency key. */
  refresh() {
    if (this.fields.disabled) return;
    this.#idempotencyKey = newIdempotencyKey();
    try {
      const box = curlBox(this.#form.request(this.#idempotencyKey));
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

  async #send() {
    if (this.#isBusy) return;
    let request;
    try {
      request = this.#form.request(this.#idempotencyKey);
    } catch (error) {
      this.say('error', 'Nothing was sent.', explain(error));
      return;
    }
    this.submit.focus();
    this.#setBusy(true);
    if (this.#unsettledLabel === null && this.#form.check && !(await this.#form.check())) {
      this.#setBusy(false);
      this.#focusMessage();
      return;
    }
    try {
      await send(request);
    } catch (error) {
      await this.#onFailure(error);
      this.#setBusy(false);
      this.refresh();
      return;
    }
    this.dialog.close();
    if (!this.#signal.aborted) this.#form.onDone();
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
    if (!isConflict) {
      this.say('error', 'Nothing was changed.', explain(error));
      return;
    }
    try {
      this.#form.onConflict(await readKey(this.#form.key(), null, this.#signal));
      this.#focusMessage();
    } catch (readError) {
      this.say('error', 'Nothing was changed: the key is not as expected, and cannot be read.', explain(readError));
    }
  }
}
