// The dialogs that hand over leadership and change members. They follow the cluster while they are open.

import { ActionDialog } from './action.js';
import { connection, send } from './api.js';
import { visible } from './bytes.js';
import { h, notice, update } from './dom.js';
import { monitor } from './monitor.js';
import { findDown, foreseeSameVoters, foreseeVoteChange, membersOf } from './tolerance.js';

/** @typedef {import('./monitor.js').Member} Member */
/** @typedef {keyof typeof CHANGES} Change */

const CHANGES = {
  promote: { label: 'Make it a voter', method: 'POST', suffix: '/promote', result: 'is now a voter' },
  demote: { label: 'Make it a replica', method: 'POST', suffix: '/demote', result: 'is now a replica' },
  remove: { label: 'Remove it', method: 'DELETE', suffix: '', result: 'was removed' },
};

let removed = '';
// A node that answers again after its exit has been taken back.
connection.addEventListener('change', () => connection.online && (removed = ''));

/** Whether this page has removed the node that serves it. */
export function hasRemovedOwnNode() {
  return removed === monitor.status?.node;
}

/**
 * Radio buttons whose choices change. A choice that goes away is never replaced by another.
 * @param {string} title
 * @param {string} [initial]
 */
function createChooser(title, initial = '') {
  const row = h('div', { class: 'row' });
  const element = h('div', { class: 'field', role: 'radiogroup', 'aria-label': title }, title, row);
  const chooser = {
    element,
    value: initial,
    /** @param {{value: string, label: string, hint?: string}[]} choices */
    offer(choices) {
      const focused = row.querySelector('input:focus')?.getAttribute('value');
      if (!choices.some(({ value }) => value === chooser.value)) chooser.value = '';
      update(row, ...choices.map(({ value, label, hint }) => h('label', { class: 'choice' },
        h('input', { type: 'radio', name: title, value }), label, hint && h('span', { class: 'hint' }, ` ${hint}`))));
      for (const input of row.querySelectorAll('input')) {
        input.checked = input.value === chooser.value;
        if (input.value === focused) input.focus();
      }
      element.hidden = choices.length === 0;
    },
  };
  row.addEventListener('input', ({ target }) => (chooser.value = /** @type {HTMLInputElement} */ (target).value));
  return chooser;
}

/**
 * Opens the dialog, and renders it after each input and poll. A question is withdrawn once its facts have changed.
 * @param {import('./action.js').Action} action
 * @param {() => void} render
 */
function openLive(action, render) {
  const fields = h('div', { class: 'stack', oninput: render }, ...action.content);
  render();
  const form = new ActionDialog({ ...action, content: [fields] });
  const onPoll = () => {
    if (!form.isIdle()) return;
    const before = fields.textContent;
    render();
    if (fields.textContent !== before) form.onInput();
  };
  monitor.addEventListener('change', onPoll);
  form.dialog.addEventListener('close', () => monitor.removeEventListener('change', onPoll));
}

/** The members that can become the leader. */
export function findCandidates() {
  return membersOf('voter').filter(({ role, report }) => role === 'follower' && report?.serves !== false);
}

export function openHandOver() {
  const target = createChooser('New leader', findCandidates()[0]?.name);
  const outlook = h('div', { role: 'status' });
  openLive({
    title: 'Hand over leadership',
    verb: 'Hand over',
    content: [
      h('p', { class: 'muted' }, 'Requests are delayed by a few milliseconds, but do not fail. No vote changes.'),
      target.element, outlook,
    ],
    request: () => {
      if (!target.value) throw new Error('Choose a voter that is up.');
      return { method: 'POST', path: `/-/leader?to=${encodeURIComponent(target.value)}` };
    },
    run: async (request) => {
      await send(request);
      return `${visible(target.value)} is now the leader.`;
    },
    doubt: 'The leader may still change.',
  }, () => {
    target.offer(findCandidates().map(({ name }) => ({ value: name, label: visible(name) })));
    update(outlook, foreseeSameVoters().element);
  });
}

/**
 * The node has the last word, and refuses more than this.
 * @param {Member} member
 * @returns {Change[] | string} the changes that make sense, or the reason why none does
 */
function findChanges({ name, role, membership }) {
  const isUp = role !== 'unheard';
  const down = findDown().map((each) => visible(each.name)).join(', ');
  if (membership === 'replica') return isUp ? ['promote', 'remove'] : ['remove'];
  if (membership === 'learner') return isUp ? ['promote', 'demote', 'remove'] : ['demote', 'remove'];
  if (membersOf('voter').length === 1) return `${visible(name)} is the only voter. Make another member a voter first.`;
  if (isUp && down) return `The cluster needs every working voter. Repair or remove ${down} first.`;
  return ['demote', 'remove'];
}

export function openMemberChange() {
  const target = createChooser('Member');
  const change = createChooser('Change');
  const outlook = h('div', { class: 'stack', role: 'status' });
  const removesOwn = () => change.value === 'remove' && target.value === monitor.status?.node;
  const chosen = () => CHANGES[/** @type {Change} */ (change.value)];
  let loss = '';
  // A change that was chosen for one member must not pass to the next.
  target.element.addEventListener('input', () => (change.value = ''));

  function render() {
    target.offer(monitor.members.map(({ name, role, membership }) =>
      ({ value: name, label: visible(name), hint: role === 'unheard' ? `${membership}, down` : membership })));
    const member = monitor.members.find(({ name }) => name === target.value);
    const changes = member ? findChanges(member) : [];
    change.offer(typeof changes === 'string' ? [] : changes.map((value) => ({ value, label: CHANGES[value].label })));
    const changesVote = member?.membership === 'voter' || change.value === 'promote';
    const ahead = member && change.value ? (changesVote ? foreseeVoteChange(member) : foreseeSameVoters()) : null;
    loss = ahead?.loss ?? '';
    update(outlook, typeof changes === 'string' && notice('info', changes), ahead?.element);
    outlook.hidden = !outlook.firstChild;
  }

  /** @type {import('./action.js').Action['check']} */
  const check = ({ consents }) => {
    const name = visible(target.value);
    const text = [loss, removesOwn() && `${name} serves this page, which stops working when it exits.`]
      .filter(Boolean).join(' ');
    if (!text || consents.has(text)) return null;
    const headline = loss ? 'This costs the cluster its tolerance of a failure.' : 'This removes the page’s own node.';
    const answer = `${change.value === 'remove' ? 'Remove' : 'Change'} ${name} anyway`;
    return { headline, text, answer, consent: text };
  };

  openLive({
    title: 'Change members',
    verb: 'Apply',
    content: [
      h('p', { class: 'muted' }, 'A replica serves requests, but has no vote. A removed node exits.'),
      target.element, change.element, outlook,
    ],
    request: () => {
      if (!change.value) throw new Error('Choose a member and a change.');
      return { method: chosen().method, path: `/-/members/${encodeURIComponent(target.value)}${chosen().suffix}` };
    },
    check,
    run: async (request) => {
      const isOwn = removesOwn();
      await send(request);
      if (isOwn) removed = target.value;
      return `${visible(target.value)} ${chosen().result}.`;
    },
    doubt: 'The change may still happen. A node that was removed exits.',
  }, render);
}
