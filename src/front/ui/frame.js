// The header, the theme, and the banner that reports a node that does not answer.

import { ApiError, ROOT, explain } from './api.js';
import { visible } from './bytes.js';
import { h, icon, notice, patch, segmented } from './dom.js';
import { monitor, pageOf } from './monitor.js';

/**
 * @typedef {object} FrameState
 * @property {string} node the name of the page's node, or empty
 * @property {string | null} user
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

/** @param {FrameState} state */
function outage({ node, failure }) {
  const name = visible(node) || 'The node';
  const code = failure instanceof ApiError ? failure.code : '';
  // A reload would discard an unsaved edit.
  if (code === 'proxy_login') {
    return notice('warning',
      h('div', { class: 'row' },
        h('p', { class: 'outage-text' }, h('strong', {}, 'Log in at the proxy. '), explain(failure)),
        h('a', { class: 'button small', href: `${ROOT}/-/ui/`, target: '_blank' }, 'Log in again')));
  }
  const isSilent = code === 'unreachable' || code === 'proxy';
  // A script cannot tell a refused certificate from a dead node. A new tab, unlike a reload, keeps edits and the login.
  const mayBeCertificate = code === 'unreachable' && location.protocol === 'https:';
  const links = monitor.members.flatMap((member) => {
    const page = member.name === node ? null : pageOf(member);
    return page ? h('a', { class: 'button small', href: page }, `Open ${visible(member.name)}`) : [];
  });
  return notice(isSilent ? 'error' : 'warning',
    h('div', { class: 'row' },
      h('p', { class: 'outage-text' },
        h('strong', {}, isSilent ? `${name} is not answering. ` : `${name} cannot serve this page now. `),
        code !== 'unreachable' && `${explain(failure)} `,
        'The page continues by itself when the node is back.',
        mayBeCertificate && ' However, a restart or a renewal changes a certificate that you accepted in the browser.'
          + ' Accept the new one in another tab, or reload.'),
      h('div', { class: 'row' },
        mayBeCertificate
          && h('a', { class: 'button small', href: `${ROOT}/-/ui/`, target: '_blank' }, 'Check the certificate'),
        ...links)));
}

/** @param {() => void} logOut */
export function createFrame(logOut) {
  const place = h('span', { class: 'place' });
  const navigation = h('nav', { 'aria-label': 'Views' });
  const userName = h('span', { class: 'user-name muted' });
  const account = h('div', { class: 'account', hidden: true },
    userName, h('button', { type: 'button', class: 'button small', onclick: logOut }, 'Log out'));
  const banner = h('div', { class: 'banner', role: 'alert' });
  const main = h('main', { tabindex: -1 });
  document.body.prepend(
    h('header', { class: 'top' },
      h('div', { class: 'top-inner' },
        h('div', { class: 'brand' }, h('img', { src: 'icon.svg', alt: '' }), h('strong', {}, BRAND), place),
        navigation, account, themeSwitch())),
    banner, main);
  let cluster = '';

  /** @param {FrameState} state */
  function render(state) {
    const { node, user, views, path, failure } = state;
    cluster = monitor.status ? (monitor.status.name ?? cluster) : '';
    const names = [cluster === BRAND ? '' : cluster, node].filter(Boolean).map(visible);
    patch(place, ...names.map((name) => h('span', {}, name)));
    patch(navigation, ...views.map((view) =>
      h('a', { href: `#${view.path}`, 'aria-current': view.path === path && 'page' }, view.title)));
    patch(userName, user && visible(user));
    account.hidden = user === null;
    patch(banner, failure !== null && outage(state));
    document.body.classList.toggle('offline', failure !== null);
    const title = [views.find((view) => view.path === path)?.title, ...names, BRAND].filter(Boolean).join(' · ');
    if (document.title !== title) document.title = title;
  }

  return { main, render };
}
