// A lock with renewal and fencing: of all processes that run this program, one at a time does the work.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, Unavailable, run } from './client.mjs';

const CONDITION_FAILED = 412; // the lock is taken, or the fencing token is no longer valid
const SAFE_SHARE = 0.9; // of the TTL; the rest allows for clock drift and one step of work
const WAIT_MS = 2000; // short, because a hung node looks like a lock that is taken
const RELEASE_MS = 5000;

/** One acquisition of a lock. hold() creates it. */
class Lock {
    constructor(client, fence, ttlMs) {
        Object.assign(this, { client, fence, ttlMs, deadline: 0 });
    }

    /** Work only while this is positive: nobody can tell a holder that is cut off that its lock has expired. */
    leftMs() {
        return this.deadline - performance.now();
    }

    async renew(patienceMs, signal) {
        const sent = performance.now(); // the TTL restarts no earlier than this
        await this.client.call('json/renew', this.fence, { patienceMs, signal });
        this.deadline = sent + this.ttlMs * SAFE_SHARE;
    }

    async keep(signal) {
        try {
            for (;;) {
                await sleep(Math.max(0, this.leftMs() - this.ttlMs * 2 / 3), null, { signal });
                await this.renew(this.leftMs(), signal);
            }
        } catch (error) {
            this.deadline = 0;
            if (!signal.aborted) console.error(`the lock is lost: ${error.message}`);
        }
    }
}

async function acquire(client, request, signal) {
    for (;;) { // the same request keeps its place in the queue
        try {
            return (await client.call('json/lock', request, { waitMs: WAIT_MS, signal })).token;
        } catch (error) {
            if (error.status !== CONDITION_FAILED) throw error;
        }
    }
}

/** Reads the token, because a failed request may have acquired the lock without returning it. */
async function release(client, key, value) {
    const options = { patienceMs: RELEASE_MS };
    const held = await client.call('json/get', { key }, options);
    if (held.value === value) await client.call('json/unlock', { key, token: held.created }, options);
}

/** Waits for the lock, renews it while task(lock) runs, and releases it. `signal` ends the wait. */
async function hold(client, { key, name, ttlMs, signal }, task) {
    const value = `${name} ${randomUUID()}`;
    const released = new AbortController();
    try {
        const token = await acquire(client, { key, value, ttl_ms: ttlMs }, signal);
        const lock = new Lock(client, { key, token }, ttlMs);
        await lock.renew(ttlMs, signal); // the response that granted the lock may be older than the TTL
        lock.keep(released.signal);
        return await task(lock);
    } finally {
        released.abort();
        await release(client, key, value).catch(() => {}); // not ours, or it will expire
    }
}

/** Replace this with your work, in short steps. Blocking the event loop also blocks the renewals. */
async function work(client, lock, outputKey, signal) {
    try {
        while (lock.leftMs() > 0 && !signal.aborted) {
            console.log(`working ${lock.fence.token}`);
            // The process may be paused right here. With the fence, the cluster refuses the write of a former holder.
            const put = { key: outputKey, value: String(lock.fence.token), fence: lock.fence };
            await client.call('json/put', put, { patienceMs: lock.leftMs(), signal });
            await sleep(100);
        }
    } finally {
        console.log(`stopped ${lock.fence.token}`);
    }
}

await run('node lock.mjs URL,URL,... KEY OUTPUT_KEY NAME TTL_SECONDS', async (endpoints, key, outputKey, name, ttl) => {
    const client = new Client(endpoints);
    const stopping = new AbortController();
    const { signal } = stopping;
    for (const event of ['SIGINT', 'SIGTERM']) process.once(event, () => stopping.abort());
    const options = { key, name, ttlMs: Number(ttl) * 1000, signal };
    while (!signal.aborted) {
        try {
            await hold(client, options, (lock) => work(client, lock, outputKey, signal));
        } catch (error) {
            if (!(error instanceof Unavailable) && error.status !== CONDITION_FAILED) throw error;
            if (!signal.aborted) console.error(error.message);
        }
    }
});
