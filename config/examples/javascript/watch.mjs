// A watch that resumes on any node: keeps a copy of the keys with a prefix, and prints it when it changes.
import { Client, run } from './client.mjs';

const SILENCE_MS = 3000; // three missed heartbeats: the node hangs, or has no quorum

/** A key or value that is not UTF-8 arrives in base64. */
const textOf = (field) => typeof field === 'string' ? field : Buffer.from(field.base64, 'base64').toString('latin1');

/** Yields the events of one connection, and throws when it ends or falls silent. */
async function* events(client, index, path) {
    const connection = new AbortController();
    const timer = setTimeout(() => connection.abort(new Error('the node is silent')), SILENCE_MS);
    try {
        const response = await client.open(index, path, { signal: connection.signal });
        const decoder = new TextDecoder();
        let rest = '';
        for await (const chunk of response.body) {
            timer.refresh();
            const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
            rest = lines.pop();
            yield* lines.map((line) => JSON.parse(line));
        }
        throw new Error('the node ended the watch');
    } finally {
        clearTimeout(timer);
    }
}

/** Groups events into whole updates, so that a broken stream leaves none half applied. */
async function* updates(stream) {
    let [changes, isReset, isCatchingUp] = [[], false, false];
    for await (const event of stream) {
        if (event.code) throw new Error(event.detail); // if the error lasts, the next request is refused
        // The history was compacted, or the watch is new: all keys follow.
        if (event.reset) [changes, isReset] = [[], true];
        isCatchingUp ||= isReset || 'skipped' in event;
        changes = changes.concat(event.changes ?? []);
        if ('sync' in event || (event.changes?.length && !isCatchingUp && !event.more)) {
            yield { revision: event.sync ?? event.revision, isReset, changes };
            [changes, isReset, isCatchingUp] = [[], false, false];
        }
    }
}

/** Yields the keys as the store had them at one revision. After an outage, it skips to the current state. */
async function* follow(client, prefix) {
    const keys = new Map();
    let since = 0;
    for (;;) {
        const index = client.index;
        const path = `/?watch&prefix=${encodeURIComponent(prefix)}&since=${since}&heartbeat=1s&latest`;
        try {
            for await (const { revision, isReset, changes } of updates(events(client, index, path))) {
                if (isReset) keys.clear();
                for (const { key, value, reason } of changes) {
                    if (reason) keys.delete(textOf(key)); // deleted or expired
                    else keys.set(textOf(key), textOf(value));
                }
                since = revision;
                if (isReset || changes.length > 0) yield keys;
            }
        } catch (error) {
            await client.failOver(index, error);
        }
    }
}

await run('node watch.mjs URL,URL,... PREFIX', async (endpoints, prefix) => {
    for await (const keys of follow(new Client(endpoints), prefix)) {
        console.log(['keys:', ...[...keys].map(([key, value]) => `${key}=${value}`).sort()].join(' '));
    }
});
