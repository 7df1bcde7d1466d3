// Creates, edits or restores a key with compare-and-swap. A conflict shows both values, and the user decides.
// Each keystroke goes into a draft, which only a successful save or the user removes.

import { display, toText } from './bytes.js';
import { fill, h, notice, openDialog, textField, toast } from './dom.js';
import { durationText, parseDuration } from './format.js';
import { diffView } from './keys_diff.js';
import { DRAFTS_MAX, drafts } from './keys_drafts.js';
import { ValueInput } from './keys_input.js';
import { isJsonDocument } from './keys_json.js';
import { isSame, keyAddress, keyName, parseKey } from './keys_names.js';
import { putRequest, readKey } from './keys_requests.js';
import { ValueView } from './keys_value.js';
import { WriteDialog, randomId } from './keys_write.js';
import { navigate } from './router.js';
import { covers } from './session.js';

/** @typedef {import('./keys_requests.js').Item} Item */
/** @typedef {import('./keys_drafts.js').Draft} Draft */
/** @typedef {import('./session.js').Context} Context */

/**
 * @typedef {object} Start
 * @property {Uint8Array} key only a suggestion if there is no item, `restored` or `draft`
 * @property {Item | null} item the key as it is now
 * @property {Item} [restored] an earlier state of the key, whose value replaces that of `item`
 * @property {Draft} [draft] stands in for `item`, so that it opens while the node is away
 */

const KEY_BYTES_MAX = 8192; // the node reports a lower limit of its own
const NO_BYTES = new Uint8Array();
const DIFF_DELAY_MS = 200;

/**
 * @param {string} label
 * @param {() => void} onclick
 */
function choice(label, onclick, kind = '') {
  return h('button', { type: 'button', class: `button small ${kind}`, onclick }, label);
}

class Editor {
  #name = textField('Key', 'Slashes make folders. \\xff is any byte, and \\\\ a backslash.');
  #ttl = textField('TTL', 'Optional, such as 30s, 1h30m or 7d.');
  #owner = textField('Owner', 'Optional. The key is deleted with its owner.');
  #lifetime = h('div', { class: 'pair' }, this.#ttl.element, this.#owner.element);
  #kept = h('p', { class: 'hint' }, 'The key keeps its TTL and its owner. Saving restarts its own TTL.');
  #values = h('div', { class: 'pair' });
  #diff = h('div');
  #review = h('details', { class: 'review' }, h('summary', {}, 'Differences from the stored value'), this.#diff);
  #storage = h('div', { role: 'status' });

  /** @type {Item | null} the state of the key that the write replaces; null also while a draft has not read it */
  #base = null;
  /** The revision of that state, or 0. */
  #revision = 0;
  /** @type {Draft | null} the latest draft of this editor; null while nothing is edited */
  #draft;
  #id;
  #isNew;
  #wasJson;
  #isSent;
  #isBrokenJsonConfirmed = false;
  /** The fields of an edit that needs no draft. */
  #untouched;
  #diffTimer = 0;
  #start;
  #context;
  #value;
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
    this.#draft = draft ?? null;
    this.#id = draft?.id ?? randomId();
    this.#isNew = draft?.isNew ?? (!item && !restored);
    this.#wasJson = draft?.wasJson ?? false;
    this.#isSent = draft?.isSent ?? false;
    this.#value = new ValueInput(draft?.value ?? (restored ?? item)?.value ?? NO_BYTES, {
      onInput: () => this.#onInput(),
      key: () => this.#key(),
      wasJson: () => this.#wasJson,
    });
    this.#name.input.value = draft?.key ?? display(key);
    // These apply only if the key has to be created again.
    const { ttlMs, owner } = item ?? restored ?? {};
    this.#ttl.input.value = draft?.ttl ?? (ttlMs ? durationText(ttlMs) : '');
    this.#owner.input.value = draft?.owner ?? (owner ? display(owner) : '');
    this.#untouched = draft ? null : this.#fields();

    const title = restored ? `Restore revision ${restored.revision}` : this.#isNew ? 'New key' : 'Edit key';
    this.#write = new WriteDialog(title, {
      request: (idempotencyKey) => this.#request(idempotencyKey),
      check: async () => this.#check(),
      onConflict: async () => {
        this.#onConflict(await readKey(this.#key(), null, context.signal), 'Nothing was written.');
      },
      onRefused: () => {
        this.#isSent = draft?.isSent ?? false;
        this.#amendDraft({ isSent: this.#isSent });
      },
      onApplied: () => this.#forget(),
      onDone: () => {
        onSaved?.();
        toast(restored ? 'Value restored' : this.#revision > 0 ? 'Key saved' : 'Key created');
        if (this.#isNew) navigate(keyAddress(this.#key()));
      },
      mayClose: (cause) => this.#mayClose(cause),
    }, context.signal);
    this.dialog = this.#write.dialog;
    this.dialog.classList.add('wide');
    fill(this.#write.fields, this.#isNew ? this.#name.element : h('p', {}, keyName(key)),
      this.#values, this.#storage, this.#review, this.#lifetime, this.#kept);
    this.#review.open = Boolean(restored);
    this.#revision = draft?.revision ?? item?.revision ?? 0;
    this.#rebase(item, false);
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
      if (this.#revision === 0) return;
      this.#write.say('info', 'You have changed the key.', 'It is created only if it does not exist.');
      this.#revision = 0;
      this.#wasJson = false;
      this.#rebase(null, false);
    });
    for (const { input } of [this.#name, this.#ttl, this.#owner]) {
      input.addEventListener('input', () => this.#onInput());
    }
    this.#value.area.addEventListener('keydown', (event) => {
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) this.#write.submit.click();
    });
    this.#review.addEventListener('toggle', () => this.#drawDiff());
    this.dialog.addEventListener('close', () => {
      if (this.#amendDraft({ isOpen: this.#context.signal.aborted })) toast('Your edit is kept in this tab');
    });
  }

  #key() {
    return this.#isNew ? parseKey(this.#name.input.value) : this.#start.key;
  }

  #fields() {
    return JSON.stringify([this.#name, this.#ttl, this.#owner].map(({ input }) => input.value));
  }

  /** @param {string} idempotencyKey */
  #request(idempotencyKey) {
    const key = this.#key();
    const { write } = this.#context.rights;
    if (key.length === 0 || key.length > KEY_BYTES_MAX) throw new Error('A key has 1 to 8,192 bytes.');
    if (write.length === 0) throw new Error('This token may write no keys.');
    if (!covers(write, key)) {
      throw new Error(`This token may write only keys that start with ${write.map(display).join(' or ')}`);
    }
    const ttlText = this.#lifetime.hidden ? '' : this.#ttl.input.value.trim();
    const ownerText = this.#lifetime.hidden ? '' : this.#owner.input.value;
    if (ttlText && !parseDuration(ttlText)) throw new Error('A TTL needs units, as in 500ms, 1.5s, 1h30m or 7d.');
    return putRequest({
      key,
      value: this.#value.bytes(),
      revision: this.#revision,
      ttlMs: parseDuration(ttlText) || null,
      owner: ownerText ? parseKey(ownerText) : null,
    }, idempotencyKey);
  }

  #onInput() {
    this.#isBrokenJsonConfirmed = false;
    this.#write.withdrawQuestion();
    this.#keepDraft();
    this.#write.refresh();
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
      ttl: this.#ttl.input.value,
      owner: this.#owner.input.value,
      value: this.#value.state(),
      isNew: this.#isNew,
      revision: this.#revision,
      wasJson: this.#wasJson,
      isSent: this.#isSent,
      isOpen: true,
    };
    fill(this.#storage, !drafts.keep(this.#draft)
      && notice('warning', 'The browser has no room for this edit, so a reload would lose it. Save or download it.'));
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
    const isStored = this.#base !== null && this.#value.equals(this.#base.value);
    if (cause === 'button' && (isStored || !this.#value.isEdited())) this.#forget();
    if (!this.#draft || (cause === 'escape' && this.#write.isAsking())) return true;
    const discard = () => {
      this.#forget();
      this.dialog.close();
    };
    this.#write.ask('Your edit is not saved.',
      'A draft stays in this tab until you save it, discard it or close the tab.',
      choice('Keep as a draft', () => this.dialog.close()), choice('Discard', discard, 'danger'));
    return false;
  }

  #check() {
    const problem = this.#value.jsonProblem();
    const isKnownBroken = this.#revision > 0 && !this.#wasJson;
    if (problem && !isKnownBroken && !this.#isBrokenJsonConfirmed) {
      const confirm = () => {
        this.#isBrokenJsonConfirmed = true;
        this.#write.submit.click();
      };
      this.#write.ask('Save a value that is not valid JSON?', 'Programs that read this key may fail.',
        choice('Go to the error', () => this.#value.showJsonError()), choice('Save anyway', confirm, 'danger'));
      return false;
    }
    this.#isSent = true;
    this.#keepDraft();
    return true;
  }

  /**
   * @param {Item | null} base
   * @param {boolean} isCompared whether its value is shown beside the user's
   */
  #rebase(base, isCompared) {
    const { cancel, submit } = this.#write;
    this.#base = base;
    this.#wasJson ||= base !== null && isJsonDocument(toText(base.value));
    this.#lifetime.hidden = !this.#isNew && this.#revision > 0;
    this.#kept.hidden = !this.#lifetime.hidden || !base || (base.expiresAt === null && base.owner === null);
    this.#review.hidden = !base;
    // Moving the textarea would end its undo history.
    if (this.#values.children.length > 1) this.#values.firstElementChild?.remove();
    if (this.#values.children.length === 0) this.#values.append(this.#value.element);
    if (isCompared && base) this.#values.prepend(new ValueView('Stored value').show(base).element);
    fill(this.#value.title, isCompared ? 'Your value' : 'Value');
    fill(cancel, isCompared ? 'Keep the stored value' : 'Cancel');
    if (isCompared) fill(submit, 'Overwrite with mine');
    else fill(submit, this.#start.restored ? 'Restore' : this.#revision > 0 ? 'Save' : 'Create');
    this.#value.checkJson();
    this.#drawDiff();
    this.#write.refresh();
  }

  #drawDiff() {
    if (!this.#review.open || !this.#base) return;
    try {
      fill(this.#diff, diffView(this.#base.value, this.#value.bytes()));
    } catch {
      // The hex digits are incomplete.
      fill(this.#diff);
    }
  }

  /**
   * @param {Item | null} current
   * @param {string} outcome
   */
  #onConflict(current, outcome) {
    if (!current) {
      this.#write.say('warning', 'The key no longer exists.', `${outcome} You can create it again.`);
    } else if (this.#value.isEdited() && this.#value.equals(current.value)) {
      this.#write.say('info', 'The key has your value already.', `It was written at revision ${current.revision}.`);
    } else {
      const headline = this.#revision > 0 ? 'The key has changed since you opened it.' : 'This key exists already.';
      this.#write.say('warning', headline, `${outcome} It is now at revision ${current.revision}.`);
      this.#review.open = true;
    }
    this.#revision = current?.revision ?? 0;
    this.#isBrokenJsonConfirmed = false;
    this.#rebase(current, current !== null);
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
    if (!this.#write.isIdle() || !isSame(key, this.#key()) || this.#revision !== draft.revision) return;
    if ((current?.revision ?? 0) === this.#revision) this.#rebase(current, false);
    // A user who is typing already must not find Save turned into Overwrite.
    else if (kept === this.#draft) this.#onConflict(current, `Your unsaved edit is below.${doubt}`);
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
