// The form that asks for a token, or for the name and the password of one of etcd's users, and the question
// before a logout.

import { connection, explain } from './api.js';
import { fill, h, icon, notice, openDialog } from './dom.js';
import { plural } from './format.js';
import { drafts } from './keys_drafts.js';
import { countDraftsOfOtherTabs } from './logins.js';

// The node's advice on the Authorization header is meant for programmers.
const HEADER_ADVICE = / Send (a token over HTTPS|the name and the password).*/;

/**
 * Names the logins that are not the page's, and that it cannot end.
 * @param {boolean} wasAutomatic whether the browser or a proxy supplied the credential
 */
export function explainLogout(wasAutomatic) {
  const remains = connection.isProxied ? ' A login at the proxy is separate, and continues.'
    : wasAutomatic ? ' The browser still has your certificate, with which anybody here can log in again.' : '';
  return `You are logged out in all tabs of ${location.host}.${remains}`;
}

/** @param {Error} error with which the node has refused a credential that it accepted before */
export function explainRefusal(error) {
  // The node has one code for all causes.
  const cause = /has expired|is suspended|cookie/.test(error.message)
    ? explain(error).replace(HEADER_ADVICE, '')
    : 'The cluster no longer accepts your credential. It may have been revoked or changed.';
  return drafts.all().length > 0 ? `${cause} Log in again to continue your unsaved edits.` : cause;
}

/**
 * A logout leaves no value behind for the next user, so it asks first if any tab has unsaved edits.
 * @param {string} label of the button that confirms
 * @param {() => void} logOut
 */
export function confirmLogout(label, logOut) {
  const elsewhere = countDraftsOfOtherTabs();
  const count = drafts.all().length + elsewhere;
  if (count === 0) {
    logOut();
    return;
  }
  const dialog = openDialog(`Discard ${plural(count, 'unsaved edit')}?`,
    h('p', {}, elsewhere > 0 && `Other tabs have ${plural(elsewhere, 'unsaved edit')}. `,
      'A discarded edit cannot be brought back.'),
    h('div', { class: 'actions' },
      h('button', { class: 'button', onclick: () => dialog.close() }, 'Cancel'),
      h('button', { class: 'button primary danger', onclick: logOut }, label)));
}

/**
 * @param {HTMLElement} root
 * @param {string} reason why the previous session ended, or empty
 * @param {(credential: import('./api.js').Credential) => Promise<void>} logIn rejects if the node refuses
 */
export function showLogin(root, reason, logIn) {
  const token = h('input', { class: 'input mono', type: 'password', required: true, autocomplete: 'off' });
  const label = h('span', {}, 'Token');
  const user = h('input', { class: 'input', autocomplete: 'off' });
  user.addEventListener('input', () => fill(label, user.value ? 'Password' : 'Token'));
  const message = h('div', { role: 'alert', hidden: !reason }, reason && notice('info', reason));

  /** @param {import('./api.js').Credential} credential */
  async function attempt(credential) {
    try {
      // A header cannot carry other characters.
      if (!credential.certificate && !credential.user && !/^[!-~]+$/.test(credential.token ?? '')) {
        throw new Error('This is not a token. Paste the whole line that "consens token add" printed.');
      }
      await logIn(credential);
    } catch (error) {
      message.hidden = false;
      fill(message, notice('error', explain(error).replace(HEADER_ADVICE, '')));
      token.focus();
      token.select();
    }
  }

  /** @param {SubmitEvent} event */
  function submit(event) {
    event.preventDefault();
    attempt(user.value ? { user: user.value, password: token.value } : { token: token.value.trim() });
  }

  fill(root,
    h('form', { class: 'card stack login', onsubmit: submit },
      h('span', { class: 'health-icon info' }, icon('lock')),
      h('div', {},
        h('h1', {}, 'Log in'),
        h('p', { class: 'muted' }, 'This cluster requires a token or a password. It stays in this tab.')),
      message,
      h('div', { class: 'field' },
        h('label', { class: 'field' }, 'User', user),
        h('p', { class: 'hint' }, 'Only for a user from ', h('code', {}, 'etcdctl user add'), '.')),
      h('div', { class: 'field' },
        h('label', { class: 'field' }, label, token),
        h('p', { class: 'hint' }, 'Create a token with ', h('code', {}, 'consens token add'), '.')),
      h('button', { class: 'button primary' }, 'Log in'),
      h('button', { type: 'button', class: 'button', onclick: () => attempt({ certificate: true }) },
        'Use a client certificate')));
  token.focus();
}
