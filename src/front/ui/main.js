// Starts the page: finds the user's rights, mounts the view that the address names, and polls the node.

import { ApiError, connection, getCredential, json, send } from './api.js';
import * as callers from './callers.js';
import * as cluster from './cluster.js';
import { emptyState, fill, h } from './dom.js';
import { createFrame } from './frame.js';
import { ignoreRepeatedGestures } from './gestures.js';
import * as keys from './keys.js';
import { logOutWithoutDrafts } from './keys_drafts.js';
import { showLogin } from './login.js';
import { PROBE, monitor } from './monitor.js';
import { clearReports } from './outcomes.js';
import { currentRoute, navigate } from './router.js';
import { ALL_RIGHTS, fetchRights, restoreCredential, storeCredential } from './session.js';
import * as tokens from './tokens.js';

/** @typedef {import('./session.js').Rights} Rights */
/** @typedef {Rights | 'unknown' | 'logged out'} Access */

const POLL_MS = 1000;

const VIEWS = [
  { path: '/', title: 'Cluster', mount: cluster.mount, allows: (/** @type {Rights} */ { monitor }) => monitor },
  { path: '/keys', title: 'Keys', mount: keys.mount, allows: (/** @type {Rights} */ { read }) => read.length > 0 },
  { path: '/callers', title: 'Callers', mount: callers.mount, allows: (/** @type {Rights} */ { admin }) => admin },
  {
    path: '/tokens', title: 'Tokens', mount: tokens.mount,
    allows: (/** @type {Rights} */ { admin, name }) => admin && name !== null,
  },
];

/** @type {Access} */
let rights = 'unknown';
/** Aborts when `rights` change, so that no answer to the previous user is shown. */
let session = new AbortController();
/** @type {{path: string, unmount: () => void} | null} */
let mounted = null;
let node = '';
/** @type {unknown} */
let failure = null;
let wake = () => {};

const frame = createFrame(() => logOutWithoutDrafts(() => logOut('')));

function allowedViews() {
  return VIEWS.filter((view) => typeof rights === 'object' && view.allows(rights));
}

function renderFrame() {
  const user = typeof rights === 'object' ? rights.name : null;
  frame.render({ node, user, views: allowedViews(), path: mounted?.path, failure });
}

function unmount() {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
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
  unmount();
  monitor.clear();
  clearReports();
  showRoute();
  renderFrame();
  wake();
}

/** @param {string} reason */
function logOut(reason) {
  storeCredential({});
  setRights('logged out');
  showLogin(frame.main, reason, async (credential) => {
    storeCredential(credential);
    try {
      setRights(await fetchRights());
      frame.main.focus({ preventScroll: true });
    } catch (error) {
      if (getCredential() === credential) storeCredential({});
      throw error;
    }
  });
}

function hasCredential() {
  return Object.keys(getCredential()).length > 0;
}

/** @param {unknown} error */
function isForbidden(error) {
  return error instanceof ApiError && error.code === 'forbidden';
}

/** Asks /-/whoami only if the node knows the caller: without a secret, it would answer 403. */
async function identify() {
  try {
    if (hasCredential()) return await fetchRights();
  } catch (error) {
    // The cluster has no secret any more.
    if (!isForbidden(error)) throw error;
    storeCredential({});
  }
  try {
    const { security } = /** @type {{security?: string}} */ (json(await send({ path: '/-/status' }, PROBE)));
    // On a secure node, a client certificate or a proxy may have supplied the credential.
    if (security !== 'secure') return ALL_RIGHTS;
  } catch (error) {
    if (!isForbidden(error)) throw error;
  }
  return fetchRights();
}

/** Also notices a revoked token, and a node that has died or returned. */
async function poll() {
  if (rights === 'unknown') setRights(await identify());
  const { signal } = session;
  if (typeof rights === 'object' && rights.monitor) {
    await monitor.poll(signal);
    node = monitor.status?.node ?? node;
  } else if (rights !== 'logged out' || !node || !connection.online || failure !== null) {
    const { headers } = await send({ path: rights === 'logged out' ? '/-/live' : '/-/whoami' }, { ...PROBE, signal });
    node = headers.get('Consens-Node') ?? node;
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
    }
    await new Promise((resolve) => {
      wake = () => resolve(null);
      if (!document.hidden) setTimeout(wake, POLL_MS);
    });
  }
}

connection.addEventListener('unauthorized', () => {
  if (rights === 'logged out') return;
  logOut(hasCredential() ? 'The cluster no longer accepts your credential. It may have been revoked.' : '');
});
document.addEventListener('visibilitychange', () => wake());
window.addEventListener('hashchange', showRoute);
ignoreRepeatedGestures();
restoreCredential();
pollForever();
