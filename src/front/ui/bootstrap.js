// Says that the node waits for its bootstrap. It asks /-/live, because no token exists yet that could read the status.

import { connection, json, send } from './api.js';
import { visible } from './bytes.js';
import { copyBox } from './curl.js';
import { fill, h, icon } from './dom.js';
import { PROBE, monitor } from './monitor.js';

const title = h('h1', {});
const rootLogin = h('button', { type: 'button', class: 'button', onclick: showLoginForm }, 'Log in as root');

const content = h('div', {},
  h('div', { class: 'health' }, h('span', { class: 'health-icon warning' }, icon('clock')), title),
  h('div', { class: 'card-body stack' },
    h('p', {}, h('strong', {}, 'If it had data, '),
      'check that its volume is mounted. If other members have the data, start them: it joins them by itself.'),
    h('p', {}, h('strong', {}, 'For a new cluster, '),
      'start all nodes, and run this once on a machine with the settings and the secret:'),
    copyBox('consens bootstrap', 'The command that founds an empty cluster'),
    h('p', { class: 'muted' }, 'Add ', h('code', {}, '--from BACKUP'), ' to restore a backup instead, and ',
      h('code', {}, '--config FILE'), ' unless the settings are in ', h('code', {}, '/etc/consens'),
      '. The page then continues by itself.'),
    h('div', { class: 'row root-login' },
      h('p', { class: 'muted outage-text' }, 'Until then, the only token is the one that ',
        h('code', {}, 'consens token root'), ' prints. It shows which nodes are missing.'),
      rootLogin)));

/** While it is visible, the style sheet hides the login form. */
export const bootstrapCard = h('section', { class: 'card bootstrap', 'aria-label': 'Bootstrap', hidden: true });

function focusLoginForm() {
  /** @type {HTMLElement | null} */ (document.querySelector('.login [type=password], main:not(:has(.login))'))?.focus();
}

function showLoginForm() {
  bootstrapCard.classList.add('with-login');
  focusLoginForm();
}

/** Whether the node had a cluster when it was last asked. */
let hasCluster = false;

/**
 * Shows or hides the card. A node that has a cluster is asked again only if something is wrong.
 * @param {boolean} isLoggedOut
 * @param {boolean} hasPollFailed
 */
export async function checkBootstrap(isLoggedOut, hasPollFailed) {
  const mayWait = hasPollFailed || monitor.status?.health === 'down' || (isLoggedOut && !hasCluster);
  const reply = mayWait && connection.online && await send({ path: '/-/live' }, PROBE).catch(() => null);
  const live = /** @type {{node?: string, cluster_tag?: number, awaits_bootstrap?: true}} */ (reply ? json(reply) : {});
  if (mayWait) hasCluster = Boolean(live.cluster_tag);
  const waits = live.awaits_bootstrap === true;
  if (waits === !bootstrapCard.hidden) return;
  fill(title, `${visible(live.node ?? '')} has no data, and waits for a cluster`);
  fill(bootstrapCard, waits && content);
  bootstrapCard.hidden = !waits;
  if (!waits && !document.activeElement?.closest('main, header, dialog')) focusLoginForm();
}
