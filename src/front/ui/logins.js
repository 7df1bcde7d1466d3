// Keeps a tab's login across reloads, and lets one logout end the logins of all tabs.
//
// The tabs of a cluster share these items in localStorage. None of them reveals a token, a key or a value.
//
//   logout       a new random text at each logout. A tab that remembers another one has missed a logout, and ends its
//                login before it does anything else, however long it was frozen, closed or in the browser's history.
//   manual       the browser's certificate, or a token that a proxy adds, logs in only when the user asks for it
//   mask ID      half of a stored credential, whose other half is in sessionStorage. A logout deletes all masks, so
//                the storage of a tab that never runs again is worthless.
//   draft ID     some tab has this unsaved edit, so a logout must ask first

import { ROOT, setCredential, xor } from './api.js';
import { fromBase64, fromText, toBase64, toText } from './bytes.js';

// Several clusters can share an origin behind a proxy.
const PREFIX = `consens-login ${ROOT} `;
// A tab that closes leaves its mask behind.
const MASKS_MAX = 64;

/** The items of one cluster. If the browser blocks storage, there are none, and a reload asks for the token again. */
class Items {
  #area;

  /** @param {'localStorage' | 'sessionStorage'} area */
  constructor(area) {
    this.#area = area;
  }

  /**
   * @template T
   * @param {(storage: Storage) => T} action
   */
  use(action) {
    try {
      return action(window[this.#area]);
    } catch {
      return undefined;
    }
  }

  /** @param {string} name */
  get(name) {
    return this.use((storage) => storage.getItem(PREFIX + name)) ?? '';
  }

  /**
   * @param {string} name
   * @param {string} text empty to delete the item
   */
  set(name, text) {
    this.use((storage) => (text ? storage.setItem(PREFIX + name, text) : storage.removeItem(PREFIX + name)));
  }

  /** @param {string} start of the names */
  names(start) {
    const all = this.use(Object.keys) ?? [];
    return all.filter((name) => name.startsWith(PREFIX + start)).map((name) => name.slice(PREFIX.length)).sort();
  }
}

const shared = new Items('localStorage');
const own = new Items('sessionStorage');

/** The last logout that this tab has followed. A new tab has missed none. */
let followed = JSON.parse(own.get('followed') || JSON.stringify(shared.get('logout')));
own.set('followed', JSON.stringify(followed));
/** @type {string[]} */
let announced = [];

/** The texts sort by age. */
function uniqueText() {
  return `${Date.now()}-${crypto.getRandomValues(new Uint32Array(1))[0]}`;
}

/**
 * Keeps the credential in use until the tab closes. A password is not stored, so a reload asks for it again.
 * @param {import('./api.js').Credential} credential that the node has accepted
 */
export function keepLogin(credential) {
  if (credential.certificate) shared.set('manual', '');
  if (credential.user) return;
  const plain = fromText(JSON.stringify(credential));
  const mask = crypto.getRandomValues(new Uint8Array(plain.length));
  const name = `mask ${uniqueText()}`;
  shared.set(name, toBase64(mask));
  own.set('mask', name);
  own.set('masked', toBase64(xor(plain, mask)));
  for (const old of shared.names('mask ').slice(0, -MASKS_MAX)) shared.set(old, '');
}

export function restoreLogin() {
  const mask = shared.get(own.get('mask'));
  if (!mask) return;
  setCredential(JSON.parse(toText(xor(fromBase64(own.get('masked')), fromBase64(mask))) ?? '{}'));
}

/** Forgets the credential of this tab only. */
export function forgetLogin() {
  setCredential({});
  own.set('mask', '');
  own.set('masked', '');
  // A tab that was open during an upgrade may still have a token or drafts there.
  own.use((storage) => Object.keys(storage).filter((name) => /^consens-(credential|edit )/.test(name))
    .forEach((name) => storage.removeItem(name)));
}

/** Whether the user has logged out, and not chosen the browser's certificate since. */
export function isLoginManual() {
  return shared.get('manual') !== '';
}

/**
 * Each tab, this one too, then learns of it from takeLogout().
 * @param {boolean} hasUsers whether the cluster knows users, so that a certificate could log in
 */
export function announceLogout(hasUsers) {
  for (const name of [...shared.names('mask '), ...shared.names('draft ')]) shared.set(name, '');
  if (hasUsers) shared.set('manual', 'yes');
  shared.set('logout', uniqueText());
}

/** True once after each logout in any tab. */
export function takeLogout() {
  const latest = shared.get('logout');
  if (latest === followed) return false;
  followed = latest;
  own.set('followed', JSON.stringify(latest));
  return true;
}

/** @param {string[]} ids of all drafts of this tab */
export function announceDrafts(ids) {
  for (const id of announced) if (!ids.includes(id)) shared.set(`draft ${id}`, '');
  for (const id of ids) shared.set(`draft ${id}`, 'yes');
  announced = ids;
}

export function countDraftsOfOtherTabs() {
  return shared.names('draft ').filter((name) => !announced.includes(name.slice('draft '.length))).length;
}
