// The dialog of every request that changes something. It shows the curl line, and keeps four rules for its form:
//
// - The submit button always means the same. Anything graver is the answer to a Question, which is a button of its own.
// - Nothing is sent while a field is invalid: request() throws, or the field fails the browser's validation.
// - Closing the dialog cannot take back a write. The page then says so, and reports the outcome when it is known.
// - After an unknown outcome, a request with an idempotency key can only be sent again as it was.

import { ApiError, explain, getCredential } from './api.js';
import { hex } from './bytes.js';
import { curlBox } from './curl.js';
import { fill, h, notice, openDialog, toast, update } from './dom.js';
import { createReport } from './outcomes.js';

/** @typedef {import('./curl.js').CurlRequest} Request */
/** @typedef {import('./outcomes.js').Outcome} Outcome */

/**
 * @typedef {object} Question
 * @property {string} headline
 * @property {string} text
 * @property {string} answer the label of the button that goes on
 * @property {string} consent which that button adds to the attempt
 * @property {HTMLElement[]} [others] further buttons, from choice()
 */

/**
 * @typedef {object} Attempt
 * @property {string} idempotencyKey
 * @property {Set<string>} consents the answers since the submit button was pressed. A conflict voids them.
 * @property {AbortSignal} signal aborts when the dialog closes, but not while it waits for a write
 * @property {HTMLElement} progress
 */

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} verb the label of the submit button
 * @property {boolean} [isDangerous]
 * @property {import('./dom.js').Child[]} content
 * @property {(attempt: Attempt) => Request} request as the fields stand; throws if they are invalid
 * @property {(attempt: Attempt) => Promise<Question | null> | Question | null} [check] runs before a request is sent.
 *   It must return its question until the attempt has that consent.
 * @property {(request: Request, attempt: Attempt) => Promise<Outcome | string>} run sends the request. The dialog may
 *   have closed by the time that it ends.
 * @property {(error: ApiError) => Promise<Question | null> | Question | null} [onRefused] nothing was changed. It may
 *   replace the message with say().
 * @property {string} [doubt] the advice after an unknown outcome, for a request without an idempotency key
 * @property {(cause: 'button' | 'escape') => boolean} [mayClose] a browser may ignore it at a second Escape
 */

const ID_BYTES = 8;
const UNKNOWN = 'The outcome is unknown: the change may have been applied.';
const UNSENT = 'Nothing was sent.';
const UNCHANGED = 'Nothing was changed.';

// crypto.randomUUID() does not exist over plain HTTP.
export function randomId() {
  return `ui-${Array.from(crypto.getRandomValues(new Uint8Array(ID_BYTES)), hex).join('')}`;
}

/**
 * A button below a question.
 * @param {string} label
 * @param {() => void} onclick
 */
export function choice(label, onclick, kind = '') {
  return h('button', { type: 'button', class: `button small ${kind}`, onclick }, label);
}

/**
 * Whether the cluster has found the condition of a write to be false.
 * @param {ApiError} error
 */
export function isConflict({ status }) {
  return status === 412 || status === 404;
}

/** @param {Request} request */
function isWrite({ method = 'GET' }) {
  return method !== 'GET';
}

export class ActionDialog {
  submit = h('button', { type: 'submit', class: 'button primary' });
  cancel = h('button', { type: 'button', class: 'button', onclick: () => this.#onCancel() }, 'Cancel');

  #fields = h('fieldset', { class: 'stack', oninput: () => this.onInput(), onchange: () => this.#drawCurl() });
  #message = h('div', { role: 'alert', tabindex: -1 });
  #question = h('div', { role: 'alert', tabindex: -1 });
  #curl = h('div', { class: 'value-view' });
  #closed = new AbortController();
  /** @type {Attempt} */
  #attempt = {
    idempotencyKey: randomId(),
    consents: new Set(),
    signal: this.#closed.signal,
    progress: h('span', { class: 'muted number spacer' }),
  };
  #isTouched = false;
  #isBusy = false;
  #isWriting = false;
  /** @type {Request | null} may have been applied, and has an idempotency key */
  #unsettled = null;
  /** @type {ReturnType<typeof createReport> | null} takes the place of a dialog that closed during a write */
  #report = null;
  #credential = getCredential();
  #form;
  #action;

  /** @param {Action} action */
  constructor(action) {
    this.#action = action;
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      if (!this.#isBusy && !this.#unsettled) this.#attempt.consents.clear();
      void this.#send();
    };
    // The Enter that opened the dialog may be pressed once more, while a field has the focus.
    this.#fields.addEventListener('keydown', (event) => {
      if (event.key === 'Enter' && !this.#isTouched && event.target instanceof HTMLInputElement) {
        event.preventDefault();
        this.submit.focus();
      }
    });
    fill(this.submit, action.verb);
    this.submit.classList.toggle('danger', action.isDangerous === true);
    fill(this.#fields, ...action.content);
    this.#form = h('form', { class: 'stack write', novalidate: true, onsubmit },
      this.#message, this.#fields, this.#curl,
      h('div', { class: 'actions' }, this.#question, this.#attempt.progress, this.cancel, this.submit));
    this.dialog = openDialog(action.title, this.#form);
    this.dialog.addEventListener('cancel', (event) => {
      if (event.cancelable && !this.#mayClose('escape')) event.preventDefault();
    });
    this.dialog.addEventListener('close', () => this.#onClose());
    if (action.isDangerous) this.cancel.focus();
    this.#drawCurl();
  }

  /** True while the dialog is open, and no attempt is under way or has an unknown outcome. */
  isIdle() {
    return this.dialog.open && !this.#fields.disabled;
  }

  /** The fields have changed, so a question and its answers no longer apply. Input events call this by themselves. */
  onInput() {
    if (!this.isIdle()) return;
    this.#isTouched = true;
    fill(this.#question);
    if (this.#message.querySelector('strong')?.textContent === UNSENT) fill(this.#message);
    this.#attempt.consents.clear();
    this.refresh();
  }

  /** Shows the request as it would be sent now. A different request needs a new idempotency key. */
  refresh() {
    if (this.#unsettled || this.#isWriting) return;
    this.#attempt.idempotencyKey = randomId();
    this.#drawCurl();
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
   * The focus goes to the text, so that no key press gives an answer by accident.
   * @param {string} headline
   * @param {string} text
   * @param {...HTMLElement} answers
   */
  offer(headline, text, ...answers) {
    fill(this.#question,
      notice('warning', h('p', {}, h('strong', {}, headline), ' ', text), h('div', { class: 'row' }, ...answers)));
    this.#question.focus({ preventScroll: true });
  }

  /** @param {Question} question */
  ask({ headline, text, answer, consent, others = [] }) {
    const agree = () => {
      this.#attempt.consents.add(consent);
      this.refresh();
      void this.#send();
    };
    this.offer(headline, text, ...others, choice(answer, agree, 'danger consent'));
  }

  #drawCurl() {
    try {
      const box = curlBox(this.#unsettled ?? this.#action.request(this.#attempt));
      const needsFile = box.querySelector('code')?.textContent?.endsWith('@FILE');
      update(this.#curl, box, needsFile && h('p', { class: 'hint' }, 'Replace FILE with a file that holds the value.'));
    } catch {
      // The message appears when the form is submitted.
      fill(this.#curl);
    }
  }

  /** @param {'button' | 'escape'} cause */
  #mayClose(cause) {
    return this.#isWriting || (this.#action.mayClose?.(cause) ?? true);
  }

  #onCancel() {
    if (this.#mayClose('button')) this.dialog.close();
  }

  #onClose() {
    const message = 'The request was sent, and cannot be taken back. Its outcome is unknown until the node answers.';
    if (this.#isWriting) this.#tell('warning', { message });
    else this.#closed.abort();
  }

  /**
   * Reports in place of the closed dialog, but not to another user.
   * @param {'ok' | 'warning' | 'error'} kind
   * @param {Outcome} outcome
   */
  #tell(kind, outcome) {
    if (getCredential() !== this.#credential) return;
    this.#report ??= createReport();
    this.#report(kind, { ...outcome, message: `${this.#action.title.replace(/\?$/, '')}: ${outcome.message}` });
  }

  /** @param {boolean} isBusy */
  #setBusy(isBusy) {
    this.#isBusy = isBusy;
    this.#fields.disabled = isBusy || this.#unsettled !== null;
    // A disabled button would lose the focus.
    this.submit.setAttribute('aria-disabled', String(isBusy));
    fill(this.#attempt.progress, isBusy && 'Waiting for the node…');
  }

  /** @param {boolean} isWriting */
  #setWriting(isWriting) {
    this.#isWriting = isWriting;
    fill(this.cancel, isWriting || this.#unsettled ? 'Close' : 'Cancel');
  }

  async #send() {
    if (this.#isBusy) return;
    fill(this.#question);
    let request = this.#unsettled;
    try {
      request ??= await this.#prepare();
    } catch (error) {
      this.say('error', UNSENT, explain(error));
    }
    if (request && this.dialog.open) await this.#run(request);
    this.#setBusy(false);
    this.refresh();
  }

  /** @returns {Promise<Request | null>} null if the user must first correct a field or answer a question */
  async #prepare() {
    this.#action.request(this.#attempt);
    if (!this.#form.reportValidity()) return null;
    this.submit.focus({ preventScroll: true });
    this.#setBusy(true);
    const question = await this.#action.check?.(this.#attempt);
    if (question) this.ask(question);
    return question ? null : this.#action.request(this.#attempt);
  }

  /** @param {Request} request */
  async #run(request) {
    const warn = (/** @type {Event} */ event) => event.preventDefault();
    addEventListener('beforeunload', warn);
    this.#setBusy(true);
    this.#setWriting(isWrite(request));
    let result;
    try {
      result = await this.#action.run(request, this.#attempt);
    } catch (error) {
      await this.#onFailure(request, error);
      return;
    } finally {
      removeEventListener('beforeunload', warn);
    }
    this.#setWriting(false);
    const outcome = typeof result === 'string' ? { message: result } : result;
    if (!this.dialog.open) {
      this.#tell('ok', outcome);
      return;
    }
    this.dialog.close();
    if (outcome.next) outcome.next.open();
    else toast(outcome.message, outcome.offer);
  }

  /**
   * @param {Request} request
   * @param {unknown} error
   */
  async #onFailure(request, error) {
    const refusal = error instanceof ApiError && error.applied === 'no' ? error : null;
    // A refused retry says nothing about the attempt before it, unless the cluster has evaluated it.
    const isSettled = refusal !== null && (!this.#unsettled || isConflict(refusal) || refusal.status === 409);
    const isUnknown = isWrite(request) && !isSettled;
    const wasUnsettled = this.#unsettled !== null;
    this.#unsettled = isUnknown && request.headers?.['Idempotency-Key'] ? request : null;
    this.#setWriting(false);
    if (this.#unsettled || wasUnsettled) fill(this.submit, this.#unsettled ? 'Send again' : this.#action.verb);
    const kind = isUnknown ? 'warning' : 'error';
    const headline = isUnknown ? UNKNOWN : isWrite(request) ? UNCHANGED : 'No file was saved.';
    const cause = explain(error).replace(` ${headline}`, '');
    const text = isUnknown && this.#action.doubt ? `${cause} ${this.#action.doubt}` : cause;
    if (!this.dialog.open) {
      if (isWrite(request)) this.#tell(kind, { message: `${headline} ${text}` });
      return;
    }
    const again = ' It is safe to send it again, because the cluster applies it only once.';
    this.say(kind, headline, this.#unsettled ? text + again : text);
    if (refusal && isSettled) await this.#onRefused(refusal);
  }

  /** @param {ApiError} refusal */
  async #onRefused(refusal) {
    if (isConflict(refusal)) this.#attempt.consents.clear();
    try {
      const question = await this.#action.onRefused?.(refusal);
      if (question) this.ask(question);
    } catch (error) {
      this.say('error', UNCHANGED, `${explain(refusal)} The present state cannot be read. ${explain(error)}`);
    }
  }
}
