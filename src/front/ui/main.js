// Starts the page: finds the user's rights, mounts the view that the address names, and polls the node.

import { ApiError, connection, getCredential, json, send, setCredential } from './api.js';
import { checkBootstrap } from './bootstrap.js';
import * as callers from './callers.js';
import * as cluster from './cluster.js';
import { emptyState, fill, h } from './dom.js';
import { createFrame } from './frame.js';
import { ignoreRepeatedGestures } from './gestures.js';
import * as keys from './keys.js';
import { drafts } from './keys_drafts.js';
import { confirmLogout, explainLogout, explainRefusal, showLogin } from './login.js';
import {
  announceDrafts, announceLogout, forgetLogin, isLoginManual, keepLogin, restoreLogin, takeLogout,
} from './logins.js';
import { PROBE, monitor } from './monitor.js';
import { clearReports } from './outcomes.js';
import { currentRoute, navigate } from './router.js';
import { ALL_RIGHTS, fetchIdentity } from './session.js';
import * as tokens from './tokens.js';

/** @typedef {import('./session.js').Rights} Rights */
/** @typedef {Rights | 'unknown' | 'logged out'} Access */

const POLL_MS = 1000;
// A token's rights and its expiry can change.
const IDENTITY_MS = 10_000;

const VIEWS = [
  { path: '/', title: 'Cluster', mount: cluster.mount, allows: (/** @type {Rights} */ { monitor }) => monitor },
  { path: '/keys', title: 'Keys', mount: keys.mount, allows: (/** @type {Rights} */ { read }) => read.length > 0 },
  { path: '/callers', title: 'Callers', mount: callers.mount, allows: (/** @type {Rights} */ { admin }) => admin },
  {
    path: '/tokens', title: 'Tokens', mount: tokens.mount,
    // A cluster without a secret has no tokens, though it may have etcd's users.
    allows: (/** @type {Rights} */ { delegate, name }) =>
      delegate && name !== null && monitor.status?.security !== 'open',
  },
];

/** @type {Access} */
let rights = 'unknown';
/** Aborts when `rights` change, so that no answer to the previous user is shown. */
let session = new AbortController();
/** @type {{path: string, unmount: () => void} | null} */
let mounted = null;
let node = '';
/** @type {number | undefined} */
let expiresInMs;
let identifiedAt = -Infinity;
/** @type {unknown} */
let failure = null;
let wake = () => {};

const frame = createFrame({
  logOut: () => confirmLogout('Discard and log out', logOut),
  // No logout at the other node's origin could reach this one.
  leave: (url) => confirmLogout('Discard and leave', () => {
    logOut();
    location.assign(url);
  }),
});

function allowedViews() {
  return VIEWS.filter((view) => typeof rights === 'object' && view.allows(rights));
}

function renderFrame() {
  const user = typeof rights === 'object' ? rights.name : null;
  frame.render({ node, user, expiresInMs, views: allowedViews(), path: mounted?.path, failure });
}

function unmount() {
  for (const dialog of document.querySelectorAll('dialog')) {
    dialog.close();
    // A hidden tab delays the event at which a dialog removes itself.
    dialog.remove();
  }
  mounted?.unmount();
  mounted = null;
  fill(frame.main);
}

function showRoute() {
  if (typeof rights !== 'object') return;
  const { path } = currentRoute();
  const views = allowedViews();
  const view = views.find((each) => each.path === path);
  if (mounted?.path !== path) unmount();
  if (view && !mounted) {
    const life = new AbortController();
    const stop = view.mount(frame.main, { rights, signal: life.signal });
    mounted = { path, unmount: () => (life.abort(), stop()) };
  } else if (views.length === 0) {
    fill(frame.main, emptyState('lock', `This ${getCredential().user ? 'user' : 'token'} has no rights here`,
      h('p', {}, 'The page needs the right to read a key prefix, or the monitor right.')));
  } else if (!view) {
    navigate(`#${views[0].path}`, { replace: true });
  }
  renderFrame();
}

/** @param {Access} next */
function setRights(next) {
  session.abort();
  session = new AbortController();
  rights = next;
  expiresInMs = undefined;
  identifiedAt = -Infinity;
  unmount();
  monitor.clear();
  clearReports();
  showRoute();
  renderFrame();
  wake();
}

/**
 * Ends the login of this tab, and removes all that it has shown.
 * @param {string} reason
 */
function askForLogin(reason) {
  forgetLogin();
  setRights('logged out');
  showLogin(frame.main, reason, async (credential) => {
    const { signal } = session;
    setCredential(credential);
    try {
      const identity = await fetchIdentity({ signal });
      // A second attempt has begun meanwhile.
      if (getCredential() !== credential) return;
      keepLogin(credential);
      setRights(identity.rights);
      frame.main.focus({ preventScroll: true });
    } catch (error) {
      if (getCredential() === credential) forgetLogin();
      throw error;
    }
  });
}

function logOut() {
  announceLogout(rights !== ALL_RIGHTS);
  followLogout();
}

/** Every logout takes effect here, whichever tab it was in, and however long ago. */
function followLogout() {
  if (!takeLogout()) return;
  // The address may name a key.
  history.replaceState(null, '', `#${currentRoute().path}`);
  const { token, user } = getCredential();
  forgetLogin();
  // A cluster without users has no form to log in.
  if (rights === ALL_RIGHTS) unmount();
  else if (rights === 'unknown') setRights('unknown');
  else askForLogin(explainLogout(rights !== 'logged out' && !token && !user));
  for (const { id } of drafts.all()) drafts.discard(id);
  showRoute();
}

function hasCredential() {
  return Object.keys(getCredential()).length > 0;
}

/** @param {unknown} error */
function isForbidden(error) {
  return error instanceof ApiError && error.code === 'forbidden';
}

/**
 * Asks /-/whoami only if the node has known users: without a secret, it would answer 403.
 * @param {AbortSignal} signal
 * @returns {Promise<Rights | null>} null if the user has yet to choose the credential that the browser presents
 */
async function identify(signal) {
  try {
    if (hasCredential() || isLoginManual()) {
      const identity = await fetchIdentity({ signal });
      return hasCredential() ? identity.rights : null;
    }
  } catch (error) {
    // The cluster has no secret any more.
    if (!isForbidden(error)) throw error;
    forgetLogin();
  }
  try {
    const reply = await send({ path: '/-/status' }, { ...PROBE, signal });
    // On a secure node, a client certificate or a proxy may have supplied the credential.
    if (/** @type {{security?: string}} */ (json(reply)).security !== 'secure') return ALL_RIGHTS;
  } catch (error) {
    if (!isForbidden(error)) throw error;
  }
  return (await fetchIdentity({ signal })).rights;
}

/** @param {AbortSignal} signal */
async function followIdentity(signal) {
  const identity = await fetchIdentity({ ...PROBE, signal });
  if (JSON.stringify(identity.rights) !== JSON.stringify(rights)) setRights(identity.rights);
  ({ node, expiresInMs } = identity);
  identifiedAt = performance.now();
}

/** Also notices a revoked token, and a node that has died or returned. */
async function poll() {
  const { signal } = session;
  if (rights === 'unknown') {
    const found = await identify(signal);
    if (found) setRights(found);
    else askForLogin('');
  } else if (rights === 'logged out') {
    if (node && connection.online && failure === null) return;
    node = (await send({ path: '/-/live' }, { ...PROBE, signal })).headers.get('Consens-Node') ?? node;
  } else if (!rights.monitor) {
    await followIdentity(signal);
  } else {
    if (rights.name !== null && (isForbidden(failure) || performance.now() > identifiedAt + IDENTITY_MS)) {
      await followIdentity(signal);
    }
    await monitor.poll(signal);
    node = monitor.status?.node ?? node;
  }
}

async function pollForever() {
  for (;;) {
    const before = session;
    if (!document.hidden) {
      try {
        await poll();
        failure = null;
      } catch (error) {
        // A change of user aborts the poll, which says nothing about the node.
        if (session !== before) continue;
        failure = error;
      }
      renderFrame();
      await checkBootstrap(rights === 'logged out', failure !== null);
      if (session !== before) continue;
    }
    await new Promise((resolve) => {
      wake = () => resolve(null);
      if (!document.hidden) setTimeout(wake, POLL_MS);
    });
  }
}

connection.addEventListener('unauthorized', (event) => {
  if (rights === 'logged out') return;
  const wasLoggedIn = hasCredential() || (rights !== 'unknown' && rights !== ALL_RIGHTS);
  askForLogin(wasLoggedIn ? explainRefusal(/** @type {ErrorEvent} */ (event).error) : '');
});
drafts.addEventListener('change', () => announceDrafts(drafts.all().map(({ id }) => id)));
// A page that the browser keeps in its history keeps its drafts.
window.addEventListener('pagehide', ({ persisted }) => persisted || announceDrafts([]));
// A tab that is frozen, or in the browser's history, gets no storage event, but becomes visible before it is used.
window.addEventListener('storage', followLogout);
document.addEventListener('visibilitychange', () => {
  followLogout();
  wake();
});
window.addEventListener('hashchange', showRoute);
ignoreRepeatedGestures();
followLogout();
restoreLogin();
pollForever();
