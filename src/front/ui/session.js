// Who uses the page: the stored credential and its rights.

import { json, send, setCredential } from './api.js';
import { fromJson, startsWith } from './bytes.js';

/**
 * @typedef {object} Rights
 * @property {string | null} name of the token, or null if the cluster asks for none
 * @property {Uint8Array[]} read the readable prefixes, including those of `write`; the empty one covers all keys
 * @property {Uint8Array[]} write
 * @property {boolean} monitor
 * @property {boolean} admin
 */

/**
 * @typedef {object} Context The second argument of a view's mount().
 * @property {Rights} rights fixed while the view is mounted
 * @property {AbortSignal} signal aborts when the view is unmounted
 */

/** @typedef {import('./bytes.js').JsonBytes} JsonBytes */
/**
 * @typedef {{name: string, read: JsonBytes[], write: JsonBytes[], monitor: boolean, admin: boolean, roles?: unknown}}
 *   Whoami
 */

const STORAGE_KEY = 'consens-credential';
const ALL_KEYS = [new Uint8Array()];

/** @type {Rights} */
export const ALL_RIGHTS = { name: null, read: ALL_KEYS, write: ALL_KEYS, monitor: true, admin: true };

/**
 * @param {Uint8Array[]} prefixes `read` or `write` of the rights
 * @param {Uint8Array} key or a prefix
 */
export function covers(prefixes, key) {
  return prefixes.some((prefix) => startsWith(key, prefix));
}

/** @returns {Promise<Rights>} */
export async function fetchRights() {
  const { name, read, write, monitor, admin, roles } = /** @type {Whoami} */ (json(await send({ path: '/-/whoami' })));
  if (admin) return { ...ALL_RIGHTS, name };
  // A token may read where it may write, but one of etcd's users may not.
  return { name, read: [...read, ...(roles ? [] : write)].map(fromJson), write: write.map(fromJson), monitor, admin };
}

/**
 * Uses the credential, and keeps it until the tab closes. A password is not stored, so a reload asks for it again.
 * @param {import('./api.js').Credential} credential empty to log out
 */
export function storeCredential(credential) {
  setCredential(credential);
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(credential.user ? {} : credential));
  } catch {
    // The browser blocks storage, so a reload asks for the token again.
  }
}

export function restoreCredential() {
  try {
    setCredential(JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '{}'));
  } catch {
    setCredential({});
  }
}
