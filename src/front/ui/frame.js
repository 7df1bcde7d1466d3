// The header, the theme, and the banner that reports a node that does not answer.

import { ApiError, ROOT, explain } from './api.js';
import { bootstrapCard } from './bootstrap.js';
import { visible } from './bytes.js';
import { h, icon, notice, patch, segmented } from './dom.js';
import { hasRemovedOwnNode } from './members.js';
import { monitor } from './monitor.js';
import { formatSpan } from './session.js';

/**
 * @typedef {object} FrameState
 * @property {string} node the name of the page's node, or empty
 * @property {string | null} user
 * @property {number | undefined} expiresInMs of the user's token, if that is soon
 * @property {{path: string, title: string}[]} views those that the user may open
 * @property {string | undefined} path of the open view
 * @property {unknown} failure of the last poll, or null
 */

// Also the default name of a cluster, which the header does not repeat.
const BRAND = 'consens';
const THEME_KEY = 'consens-theme';
const THEMES = /** @type {const} */ (['system', 'light', 'dark']);

function themeSwitch() {
  const { dataset } = document.documentElement;
  /** @type {Storage | undefined} */
  let storage;
  try {
    storage = localStorage;
  } catch {
    // The browser blocks storage, so the choice lasts until a reload.
  }
  dataset.theme = storage?.getItem(THEME_KEY) ?? 'system';
  const choices = THEMES.map((value) => ({ value, content: icon(value), title: `Use the ${value} theme` }));
  return segmented('Theme', choices, dataset.theme, (theme) => {
    dataset.theme = theme;
    storage?.setItem(THEME_KEY, theme);
  });
}

/**
 * The link that lets the browser through again, if one may help. A new tab, unlike a reload, keeps edits and the login.
 * @param {unknown} failure
 */
function remedy(failure) {
  const code = failure instanceof ApiError ? failure.code : '';
  // A script cannot tell a refused certificate from a dead node.
  const mayBeCertificate = code === 'unreachable' && location.protocol === 'https:';
  return (mayBeCertificate || code === 'proxy_login')
    && h('a', { class: 'button small', href: `${ROOT}/-/ui/`, target: '_blank' },
      mayBeCertificate ? 'Check the certificate' : 'Log in again');
}

/**
 * Buttons, because a link could be opened in a new tab, and leave this one logged in.
 * @param {string} node
 */
function otherNodes(node) {
  return monitor.members.filter(({ name, url }) => name !== node && /^https?:\/\//.test(url ?? ''))
    .map(({ name, url }) =>
      h('button', { type: 'button', class: 'button small', value: url }, `Open ${visible(name)}`));
}

/** @param {FrameState} state */
function outage({ node, user, failure }) {
  const name = visible(node) || 'The node';
  const code = failure instanceof ApiError ? failure.code : '';
  const link = remedy(failure);
  if (code === 'proxy_login') {
    return notice('warning',
      h('div', { class: 'row' },
        h('p', { class: 'outage-text' }, h('strong', {}, 'Log in at the proxy. '), explain(failure)), link));
  }
  const isSilent = code === 'unreachable' || code === 'proxy';
  const others = otherNodes(node);
  if (hasRemovedOwnNode()) {
    return notice('info',
      h('div', { class: 'row' },
        h('p', { class: 'outage-text' }, h('strong', {}, `${name} was removed from the cluster, and has exited. `),
          'Disable its service, and go on at another node.'),
        h('div', { class: 'row' }, ...others)));
  }
  return notice(isSilent ? 'error' : 'warning',
    h('div', { class: 'row' },
      h('p', { class: 'outage-text' },
        h('strong', {}, isSilent ? `${name} is not answering. ` : `${name} cannot serve this page now. `),
        code !== 'unreachable' && `${explain(failure)} `,
        'The page continues by itself if the node comes back.',
        link && ' However, a restart or a renewal changes a certificate that you accepted in the browser.'
          + ' Accept the new one in another tab, or reload.',
        user !== null && others.length > 0 && ' Opening another node logs you out of this one.'),
      h('div', { class: 'row' }, link, ...others)));
}

/** @param {{logOut: () => void, leave: (url: string) => void}} actions */
export function createFrame({ logOut, leave }) {
  const place = h('span', { class: 'place' });
  const navigation = h('nav', { 'aria-label': 'Views' });
  const userName = h('span', { class: 'user-name muted' });
  const expiry = h('span', { class: 'badge warning', hidden: true });
  const account = h('div', { class: 'account', hidden: true },
    expiry, userName, h('button', { type: 'button', class: 'button small', onclick: logOut }, 'Log out'));
  const banner = h('div', { class: 'banner', role: 'alert' });
  banner.addEventListener('click', ({ target }) => {
    if (target instanceof HTMLButtonElement) leave(`${target.value}/-/ui/${location.hash}`);
  });
  // A dialog makes the banner inert, so it gets the banner's link.
  const dialogHelp = h('div', { class: 'row outage-help' });
  const main = h('main', { tabindex: -1 });
  document.body.prepend(
    h('header', { class: 'top' },
      h('div', { class: 'top-inner' },
        h('div', { class: 'brand' }, h('img', { src: 'icon.svg', alt: '' }), h('strong', {}, BRAND), place),
        navigation, account, themeSwitch())),
    banner, bootstrapCard, main);
  let cluster = '';

  /** @param {FrameState} state */
  function renderOutage(state) {
    patch(banner, state.failure !== null && outage(state));
    const link = remedy(state.failure);
    const dialog = [...document.querySelectorAll('dialog')].findLast(({ open }) => open);
    patch(dialogHelp, link && h('span', { class: 'hint' }, 'No connection.'), link);
    if (link && dialog && !dialog.contains(dialogHelp)) {
      (dialog.querySelector('.actions') ?? dialog).prepend(dialogHelp);
    }
  }

  /** @param {FrameState} state */
  function render(state) {
    const { node, user, expiresInMs, views, path, failure } = state;
    cluster = monitor.status ? (monitor.status.name ?? cluster) : '';
    const names = [cluster === BRAND ? '' : cluster, node].filter(Boolean).map(visible);
    patch(place, ...names.map((name) => h('span', {}, name)));
    patch(navigation, ...views.map((view) =>
      h('a', { href: `#${view.path}`, 'aria-current': view.path === path && 'page' }, view.title)));
    patch(userName, user && visible(user));
    account.hidden = user === null;
    expiry.hidden = expiresInMs === undefined;
    patch(expiry, expiresInMs !== undefined && `Your token expires in ${formatSpan(expiresInMs)}`);
    renderOutage(state);
    document.body.classList.toggle('offline', failure !== null);
    const title = [views.find((view) => view.path === path)?.title, ...names, BRAND].filter(Boolean).join(' · ');
    if (document.title !== title) document.title = title;
  }

  return { main, render };
}
