// A client for the HTTP API of consens that fails over. It needs Node, and no package.
//
// For a secure cluster, use https:// and set CONSENS_TOKEN and NODE_EXTRA_CA_CERTS (the path of ca.pem).
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

const ATTEMPT_MS = 2000; // a node that is silent for this long counts as hung; raise it for slow disks
const PATIENCE_MS = 30_000; // must stay below the 5 minutes for which the cluster keeps an idempotency key
const PAUSE_MS = 250;
const REPEATABLE = ['json/get', 'json/list', 'json/renew']; // these need no idempotency key

/** A retry would get the same response. After 401 or 403, an earlier attempt may have been applied. */
export class Refused extends Error {
    constructor(status, reason) {
        super(reason);
        this.status = status;
    }
}

/** No node gave a result in time. A write may have been applied, or may still be. */
export class Unavailable extends Error {}

/** Stays with one node until that fails. */
export class Client {
    constructor(endpoints, token = process.env.CONSENS_TOKEN) {
        this.nodes = endpoints.split(',').map((url) => url.trim().replace(/\/$/, ''));
        this.index = 0;
        this.headers = { 'Content-Type': 'application/json', ...(token && { Authorization: `Bearer ${token}` }) };
    }

    /** Makes one attempt. After any error but Refused, another node may do better. */
    async open(index, path, options) {
        const response = await fetch(this.nodes[index] + path, { headers: this.headers, ...options });
        if (response.ok) return response;
        const reason = `${response.status} ${(await response.text()).trim()}`;
        throw response.status === 429 || response.status >= 500 ? new Error(reason)
            : new Refused(response.status, reason);
    }

    /** Moves to the next node, or throws the error if that cannot help. */
    async failOver(index, error) {
        if (error instanceof Refused) throw error;
        console.error(`${this.nodes[index]}: ${error.cause?.message || error.cause?.code || error.message}`);
        this.index = (index + 1) % this.nodes.length;
        await sleep(PAUSE_MS);
    }

    /**
     * Sends a request such as 'json/put' or 'txn', and returns the decoded response. `signal` ends the retries.
     *
     * A timeout does not tell whether a write was applied. All attempts therefore carry the same idempotency key:
     * the cluster applies one of them, and gives its response to the others.
     */
    async call(verb, request, { waitMs = 0, patienceMs = PATIENCE_MS, signal } = {}) {
        const query = waitMs ? [`wait=${waitMs}ms`] : [];
        if (!REPEATABLE.includes(verb)) query.push(`idempotency-key=${randomUUID()}`);
        const path = `/-/${verb}?${query.join('&')}`;
        const body = JSON.stringify(request);
        const deadline = performance.now() + patienceMs;
        for (let leftMs = patienceMs; leftMs > 0 && !signal?.aborted; leftMs = deadline - performance.now()) {
            const index = this.index;
            const timeout = AbortSignal.timeout(Math.ceil(Math.min(leftMs, waitMs + ATTEMPT_MS)));
            try {
                const response = await this.open(index, path, { method: 'POST', body, signal: timeout });
                return await response.json();
            } catch (error) {
                await this.failOver(index, error);
            }
        }
        throw new Unavailable(`${verb}: no node gave a result in time, so the outcome is unknown`);
    }
}

/** Calls main() with the arguments of the command line, and prints the reason if a request fails. */
export async function run(usage, main) {
    const args = process.argv.slice(2);
    if (args.length !== main.length) {
        console.error(`usage: ${usage}`);
        process.exit(2);
    }
    try {
        await main(...args);
    } catch (error) {
        console.error(error instanceof Refused || error instanceof Unavailable ? error.message : error);
        process.exitCode = 1;
    }
}
