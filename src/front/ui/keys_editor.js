// Creates, edits or restores a key with compare-and-swap. A conflict shows both values, and the user decides.
// Each keystroke goes into a draft, which only a successful save or the user removes.

import { ActionDialog, choice, isConflict, randomId } from './action.js';
import { send } from './api.js';
import { display, toText, visible } from './bytes.js';
import { fill, h, openDialog, textField, toast } from './dom.js';
import { diffView } from './keys_diff.js';
import { DRAFTS_MAX, drafts } from './keys_drafts.js';
import { ValueInput } from './keys_input.js';
import { isJsonDocument } from './keys_json.js';
import { LifetimeInput, findRenewal, lifetimeOf, originOf } from './keys_lifetime.js';
import { lockWarning } from './keys_locks.js';
import { folderOf, isSame, keyAddress, keyName, parseKey } from './keys_names.js';
import { putRequest, readKey } from './keys_requests.js';
import { ValueView } from './keys_value.js';
import { navigate } from './router.js';
import { covers } from './session.js';

/** @typedef {import('./action.js').Attempt} Attempt */
/** @typedef {import('./action.js').Question} Question */
/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {import('./keys_drafts.js').Draft} Draft */
/** @typedef {import('./session.js').Context} Context */

/**
 * @typedef {object} Start
 * @property {Uint8Array} key only a suggestion if there is no item, `restored` or `draft`
 * @property {Item | null} item the key as it is now
 * @property {Item} [restored] an earlier state of the key, whose value, TTL and owner replace those of `item`
 * @property {Draft} [draft] stands in for `item`, so that it opens while the node is away
 */

const KEY_BYTES_MAX = 8192; // the node reports a lower limit of its own
const NO_BYTES = new Uint8Array();
const DIFF_DELAY_MS = 200;

class Editor {
  #name = textField('Key', 'Slashes make folders. Write a byte that is not text as \\x{ff}.');
  #values = h('div', { class: 'pair' });
  #diff = h('div');
  #review = h('details', { class: 'review' }, h('summary', {}, 'Differences from the stored value'), this.#diff);
  #lock = h('div', { role: 'status' });

  /** The state of the key at which the edit began. It never changes, so no conflict is forgotten. */
  #origin;
  /** @type {Item | null} the key as it was read last; null also while a draft has not read it */
  #stored = null;
  /** Whether that differs from the origin. */
  #hasConflict = false;
  /** @type {Draft | null} the latest draft of this editor; null while nothing is edited */
  #draft;
  #id;
  #isNew;
  #wasJson;
  #isSent;
  /** The fields of an edit that needs no draft. */
  #untouched;
  #isAskingToClose = false;
  #diffTimer = 0;
  #start;
  #context;
  #value;
  #lifetime;
  #write;

  /**
   * @param {Start} start
   * @param {Context} context
   * @param {() => void} [onSaved]
   */
  constructor(start, context, onSaved) {
    const { key, item, restored, draft } = start;
    this.#start = start;
    this.#context = context;
    this.#origin = draft?.origin ?? originOf(item);
    this.#draft = draft ?? null;
    this.#id = draft?.id ?? randomId();
    this.#isNew = draft?.isNew ?? (!item && !restored);
    this.#wasJson = draft?.wasJson ?? false;
    this.#isSent = draft?.isSent ?? false;
    this.#value = new ValueInput(draft?.value ?? (restored ?? item)?.value ?? NO_BYTES,
      { key: () => this.#key(), wasJson: () => this.#wasJson });
    this.#lifetime = new LifetimeInput(draft?.lifetime ?? lifetimeOf(restored ?? item));
    this.#name.input.value = draft?.key ?? display(key);
    this.#untouched = draft ? null : this.#fields();
    this.#values.append(this.#value.element);
    this.#review.open = Boolean(restored);

    this.#write = new ActionDialog({
      title: restored ? `Restore revision ${restored.revision}` : this.#isNew ? 'New key' : 'Edit key',
      verb: restored ? 'Restore' : this.#isNew ? 'Create' : 'Save',
      content: [
        this.#isNew ? this.#name.element : h('p', {}, keyName(key)),
        this.#lock, this.#values, this.#review, this.#lifetime.element,
      ],
      request: (attempt) => this.#request(attempt),
      check: (attempt) => this.#check(attempt),
      run: (request) => this.#save(request, onSaved),
      onRefused: async (refusal) => {
        this.#isSent = draft?.isSent ?? false;
        this.#amendDraft({ isSent: this.#isSent });
        if (!isConflict(refusal)) return null;
        return this.#onConflict(await readKey(this.#key(), null, context.signal), 'Nothing was written.');
      },
      mayClose: (cause) => this.#mayClose(cause),
    });
    this.dialog = this.#write.dialog;
    this.dialog.classList.add('wide');
    this.#showStored(item, false);
    this.#listen();
    if (this.#isNew && !draft) {
      this.#name.input.focus();
      this.#name.input.setSelectionRange(this.#name.input.value.length, this.#name.input.value.length);
    } else {
      this.#value.focus();
    }
    if (draft) void this.#resume(draft);
  }

  #listen() {
    // A conflict concerns one key only.
    this.#name.input.addEventListener('input', () => {
      if (!this.#hasConflict) return;
      this.#write.say('info', 'You have changed the key.', 'It is created only if it does not exist.');
      this.#wasJson = false;
      this.#showStored(null, false);
    });
    this.dialog.addEventListener('input', () => this.#onInput());
    this.#value.area.addEventListener('keydown', (event) => {
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) this.#write.submit.click();
    });
    this.#review.addEventListener('toggle', () => this.#drawDiff());
    this.dialog.addEventListener('close', () => {
      const isKept = this.#amendDraft({ isOpen: this.#context.signal.aborted });
      if (isKept && !this.#isSent && !this.#context.signal.aborted) toast('Your edit is kept in this tab');
    });
  }

  #key() {
    return this.#isNew ? parseKey(this.#name.input.value) : this.#start.key;
  }

  #fields() {
    return JSON.stringify([this.#name.input.value, this.#lifetime.state()]);
  }

  /** @param {Attempt} attempt */
  #request({ idempotencyKey, consents }) {
    const key = this.#key();
    const { write } = this.#context.rights;
    if (key.length === 0 || key.length > KEY_BYTES_MAX) throw new Error('A key has 1 to 8,192 bytes.');
    if (write.length === 0) throw new Error('This token may write no keys.');
    if (!covers(write, key)) {
      throw new Error(`This token may write only keys that start with ${write.map(display).join(' or ')}`);
    }
    const { revision, lifetime } = this.#replaced(consents);
    const isKept = revision > 0 && this.#lifetime.changesFrom(lifetime).length === 0;
    const value = this.#value.bytes();
    return putRequest({ key, value, revision, lifetime: isKept ? null : this.#lifetime.read() }, idempotencyKey);
  }

  /** @param {Set<string>} consents */
  #replaced(consents) {
    return consents.has('overwrite') ? originOf(this.#stored) : this.#origin;
  }

  /**
   * @param {Attempt} attempt
   * @returns {Promise<Question | null>}
   */
  async #check({ consents, signal }) {
    const key = this.#key();
    if (this.#hasConflict && !consents.has('overwrite')) return this.#askToOverwrite();
    const renewed = await findRenewal(key, this.#replaced(consents), this.#stored, signal);
    if (renewed) return this.#onConflict(renewed, 'Its TTL is new, and nothing was written.');
    const { restored } = this.#start;
    const lease = restored && !consents.has('lease')
      && await this.#lifetime.askAboutLease(restored, this.#stored, signal);
    if (lease) return lease;
    if (this.#isNew && !this.#hasConflict && isSame(folderOf(key), key) && !consents.has('folder')) {
      return {
        headline: 'Create a key whose name ends in a slash?',
        text: 'A folder needs no key of its own: it appears with the first key in it.',
        answer: 'Create it anyway', consent: 'folder',
      };
    }
    const isKnownBroken = (this.#origin.revision > 0 || this.#stored !== null) && !this.#wasJson;
    if (!this.#value.jsonProblem() || isKnownBroken || consents.has('broken')) return null;
    return {
      headline: 'Save a value that is not valid JSON?', text: 'Programs that read this key may fail.',
      answer: 'Save anyway', consent: 'broken', others: [choice('Go to the error', () => this.#value.showJsonError())],
    };
  }

  /** @returns {Question} */
  #askToOverwrite() {
    const stored = this.#stored;
    const consent = 'overwrite';
    if (!stored) return { headline: 'Create the key again?', text: 'It is gone now.', answer: 'Create it', consent };
    const author = stored.user ? visible(stored.user) : 'Another write';
    const changes = this.#lifetime.changesFrom(lifetimeOf(stored)).map((change) => ` This also changes ${change}.`);
    return {
      headline: 'Replace the stored value?', text: `${author} put it there.${changes.join('')}`,
      answer: 'Overwrite with mine', consent,
      others: [choice('Keep the stored value', () => this.#write.cancel.click())],
    };
  }

  /**
   * @param {import('./api.js').ApiRequest} request
   * @param {() => void} [onSaved]
   */
  async #save(request, onSaved) {
    this.#isSent = true;
    this.#keepDraft();
    await send(request);
    this.#forget();
    onSaved?.();
    if (this.#isNew && this.dialog.open) navigate(keyAddress(this.#key()));
    return this.#start.restored ? 'Value restored' : request.headers?.['If-Match'] ? 'Key saved' : 'Key created';
  }

  #onInput() {
    this.#isAskingToClose = false;
    this.#keepDraft();
    this.#lifetime.drawEffect(this.#stored);
    clearTimeout(this.#diffTimer);
    this.#diffTimer = setTimeout(() => this.#drawDiff(), DIFF_DELAY_MS);
  }

  #keepDraft() {
    if (this.#fields() === this.#untouched && !this.#value.isEdited()) {
      this.#forget();
      return;
    }
    this.#draft = {
      id: this.#id,
      user: this.#context.rights.name,
      key: this.#name.input.value,
      lifetime: this.#lifetime.state(),
      value: this.#value.state(),
      isNew: this.#isNew,
      origin: this.#origin,
      wasJson: this.#wasJson,
      isSent: this.#isSent,
      isOpen: true,
    };
    drafts.keep(this.#draft);
  }

  /** A save can end after its dialog has closed, and another editor has taken the draft further. */
  #ownDraft() {
    return drafts.find(this.#id) === this.#draft ? this.#draft : null;
  }

  /** @param {Partial<Draft>} fields */
  #amendDraft(fields) {
    const draft = this.#ownDraft();
    if (draft) drafts.keep((this.#draft = { ...draft, ...fields }));
    return draft !== null;
  }

  #forget() {
    if (this.#ownDraft()) drafts.discard(this.#id);
    this.#draft = null;
  }

  /** @param {'button' | 'escape'} cause */
  #mayClose(cause) {
    const isStored = this.#stored !== null && this.#value.equals(this.#stored.value);
    if (cause === 'button' && (isStored || !this.#value.isEdited())) this.#forget();
    if (!this.#draft || (cause === 'escape' && this.#isAskingToClose)) return true;
    const discard = () => {
      this.#forget();
      this.dialog.close();
    };
    this.#isAskingToClose = true;
    this.#write.offer('Your edit is not saved.',
      'A draft stays in this tab until you save it, discard it, or reload or close the tab.',
      choice('Keep as a draft', () => this.dialog.close()), choice('Discard', discard, 'danger'));
    return false;
  }

  /**
   * @param {Item | null} stored
   * @param {boolean} hasConflict
   */
  #showStored(stored, hasConflict) {
    const isCompared = hasConflict && stored !== null;
    this.#stored = stored;
    this.#hasConflict = hasConflict;
    this.#wasJson ||= stored !== null && isJsonDocument(toText(stored.value));
    this.#review.hidden = !stored;
    fill(this.#lock);
    if (stored) {
      void lockWarning(stored, 'overwrite', this.#context)
        .then((warning) => stored === this.#stored && fill(this.#lock, warning));
    }
    // Moving the textarea would end its undo history.
    if (this.#values.children.length > 1) this.#values.firstElementChild?.remove();
    if (isCompared) this.#values.prepend(new ValueView('Stored value').show(stored).element);
    fill(this.#value.title, isCompared ? 'Your value' : 'Value');
    this.#value.checkJson();
    this.#lifetime.drawEffect(stored);
    this.#drawDiff();
  }

  #drawDiff() {
    if (!this.#review.open || !this.#stored) return;
    try {
      fill(this.#diff, diffView(this.#stored.value, this.#value.bytes()));
    } catch {
      // The hex digits are incomplete, or no file is chosen.
      fill(this.#diff);
    }
  }

  /**
   * @param {Item | null} current
   * @param {string} outcome
   * @returns {Question | null} null if the key is as expected, so that the node's own message stands
   */
  #onConflict(current, outcome) {
    const hasConflict = JSON.stringify(originOf(current)) !== JSON.stringify(this.#origin);
    this.#showStored(current, hasConflict);
    if (!hasConflict) return null;
    if (!current) {
      this.#write.say('warning', 'The key no longer exists.', outcome);
    } else if (this.#value.isEdited() && this.#value.equals(current.value)) {
      this.#write.say('info', 'The key has your value already.', `It was written at revision ${current.revision}.`);
    } else {
      const headline = this.#isNew ? 'This key exists already.' : 'The key has changed since you opened it.';
      this.#write.say('warning', headline, `${outcome} It is now at revision ${current.revision}.`);
      this.#review.open = true;
    }
    return this.#askToOverwrite();
  }

  /** @param {Draft} draft */
  async #resume(draft) {
    this.#keepDraft();
    const doubt = draft.isSent ? ' An earlier attempt to save it may have been applied.' : '';
    this.#write.say('info', 'This is your unsaved edit.', doubt.trim());
    const key = this.#key();
    if (key.length === 0 || !covers(this.#context.rights.read, key)) return;
    const kept = this.#draft;
    let current;
    try {
      current = await readKey(key, null, this.#context.signal);
    } catch {
      // The save compares the revision in any case.
      return;
    }
    if (!this.#write.isIdle() || this.#hasConflict || !isSame(key, this.#key())) return;
    const question = this.#onConflict(current, `Your unsaved edit is below.${doubt}`);
    // The question would take the focus from a user who is typing already. Save asks it in any case.
    if (question && kept === this.#draft) this.#write.ask(question);
  }
}

/**
 * @param {Draft} draft
 * @param {Context} context
 * @param {() => void} [onSaved]
 */
export function resumeEditor(draft, context, onSaved) {
  return new Editor({ key: parseKey(draft.key), item: null, draft }, context, onSaved).dialog;
}

/**
 * Continues the key's draft instead, if it has one.
 * @param {Start} start
 * @param {Context} context
 * @param {() => void} [onSaved]
 */
export function openEditor(start, context, onSaved) {
  const draft = drafts.visibleTo(context.rights).find(({ key }) => key === display(start.key));
  if (draft && !start.restored) return resumeEditor(draft, context, onSaved);
  if (drafts.all().length < DRAFTS_MAX) return new Editor(start, context, onSaved).dialog;
  const dialog = openDialog('Too many unsaved edits',
    h('p', {}, `This tab keeps ${DRAFTS_MAX}. Save or discard one before you start another.`),
    h('div', { class: 'actions' }, h('button', { class: 'button', onclick: () => dialog.close() }, 'Close')));
  return dialog;
}
