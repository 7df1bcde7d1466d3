// The address of a view is the URL's fragment: #/ or #/keys?prefix=a/&key=a/b, with percent-encoded bytes.

import { fromText, percentDecode, percentEncode } from './bytes.js';

/** @typedef {{path: string, params: Map<string, Uint8Array>}} Route */
/** @typedef {Record<string, Uint8Array | string | null | undefined>} Params null and undefined are left out */

/** @returns {Route} */
export function currentRoute() {
  const [path, ...query] = location.hash.slice(1).split('?');
  const params = new Map();
  for (const pair of query.join('?').split('&')) {
    const [name, ...value] = pair.split('=');
    if (name) params.set(name, percentDecode(value.join('=')));
  }
  return { path: path || '/', params };
}

/**
 * @param {string} path
 * @param {Params} [params]
 */
export function href(path, params = {}) {
  const pairs = Object.entries(params).flatMap(([name, value]) => {
    if (value === null || value === undefined) return [];
    return `${name}=${percentEncode(typeof value === 'string' ? fromText(value) : value, '/')}`;
  });
  return `#${path}${pairs.length ? '?' : ''}${pairs.join('&')}`;
}

/**
 * @param {string} address from href()
 * @param {{replace?: boolean}} [options] `replace` adds no entry to the browser's history
 */
export function navigate(address, { replace = false } = {}) {
  if (replace) location.replace(address);
  else location.assign(address);
}

/**
 * Calls the listener whenever the address changes, until the signal aborts.
 * @param {(route: Route) => void} listener
 * @param {AbortSignal} signal
 */
export function onRoute(listener, signal) {
  window.addEventListener('hashchange', () => listener(currentRoute()), { signal });
}
