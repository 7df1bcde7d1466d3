// Failover: increments a counter COUNT times, each exactly once, while nodes crash or hang.
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, run } from './client.mjs';

await run('node counter.mjs URL,URL,... KEY COUNT', async (endpoints, key, count) => {
    const client = new Client(endpoints);
    for (let i = 0; i < Number(count); i++) {
        console.log((await client.call('json/incr', { key })).value);
        await sleep(100);
    }
});
