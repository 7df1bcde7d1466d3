// Explains the responses that a proxy sends in place of the node.

const LOG_IN = 'Your session there may have expired: log in again in another tab, and return to this one.';

/** @type {Record<number, string | undefined>} */
const LIMITS = {
  400: 'The proxy rejected the request (400). If its cookies are large, raise large_client_header_buffers in nginx.',
  413: 'The request is too large for the proxy (413). In nginx, raise client_max_body_size.',
  414: 'The URL is too long for the proxy (414). In nginx, raise large_client_header_buffers.',
  431: 'The headers are too large for the proxy (431). Raise its limit, or delete the cookies of this site.',
};

/** @type {Record<number, string | undefined>} */
const ADVICE = {
  404: ' It must forward all paths under its prefix to the node.',
  502: ' Check that the node runs, and that the proxy has its address and trusts its certificate.',
  504: ' The node is away, or needs longer than the proxy waits.',
};

/**
 * A redirect or a page may also replace the error of a request that was forwarded, so its outcome is unknown.
 * @param {Response} response without Consens-Node
 * @returns {import('./api.js').Problem} with the code proxy_login, proxy_limit or proxy
 */
export function proxyProblem({ type, status, ok }) {
  const limit = LIMITS[status];
  if (limit) return { code: 'proxy_limit', detail: limit, applied: 'no' };
  if (status === 401 || status === 403) {
    return { code: 'proxy_login', detail: `The proxy denied access (${status}). ${LOG_IN}`, applied: 'no' };
  }
  if (type === 'opaqueredirect' || ok) {
    const sent = ok ? 'a page of its own, or removed the header Consens-Node' : 'a redirect';
    return { code: 'proxy_login', detail: `The proxy sent ${sent}. ${LOG_IN}`, retryable: true };
  }
  return { code: 'proxy', detail: `The proxy answered with status ${status}.${ADVICE[status] ?? ''}`, retryable: true };
}

/**
 * A node speaks only HTTP/1.1 on this port, and sends neither of these headers.
 * @param {Response} response of the node
 */
export function isProxied({ headers }) {
  const [entry] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType('navigation'));
  return headers.has('Server') || headers.has('Via') || /^h[23]/.test(entry?.nextHopProtocol ?? '');
}
