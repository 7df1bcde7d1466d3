// The commonest events, as the cluster view words them. tests/system/status/transcripts.sh reads the terminal.
import assert from 'node:assert/strict';
import { screenshot, test, until } from './rig.mjs';

const START = 'Start any node that is down; otherwise check its log and the network.';

/** The headline, the notices and each node's state. */
const read = (page) => page.evaluate(() => {
    const texts = (selector) => [...document.querySelectorAll(selector)].map((node) => node.textContent.trim());
    return [...texts('.health h1'), ...texts('.warnings > *'), ...texts('.node dl > :last-child dd')].join('\n');
});

async function reads(page, name, ...lines) {
    const expected = lines.join('\n');
    await until(async () => await read(page) === expected).catch(async () => assert.equal(await read(page), expected));
    await screenshot(page, `event-${name}`);
}

test('an outage blames only the nodes that are down', async (rig) => {
    rig.allow(/status of 503/);
    const { nodes: [n1, n2, n3] } = await rig.cluster({ nodes: 3 });
    const page = await rig.open(n2);
    const healthy = ['All 3 nodes are healthy, and the cluster can lose 1.', 'Up', 'Up', 'Up'];
    await reads(page, 'healthy', ...healthy);

    await n1.kill('SIGTERM');
    await reads(page, 'restart', 'n1 is unreachable: the cluster works, but cannot lose another node.',
        `n1 cannot be reached from n2. ${START}`, 'Unknown', 'Up', 'Up');

    await n3.kill();
    await reads(page, 'lost-majority', 'n2 has no quorum and cannot serve: n1 and n3 are unreachable.',
        '2 of 3 nodes cannot be reached from n2 (no response from n1, n3); writes and linearizable reads need a '
        + 'quorum of 2. Start or reconnect the missing nodes; local reads (consistency=local) still work. If their '
        + 'disks are permanently lost, see recovery.md. The package has the manuals in /usr/share/doc/consens, and '
        + 'the source in config/docs.', 'Unknown', 'Cannot serve', 'Unknown');

    n1.start();
    n3.start();
    await reads(page, 'returned', ...healthy);
});

test('a new cluster says that it needs all of its nodes', async (rig) => {
    rig.allow(/status of 503/);
    const cluster = await rig.cluster({ nodes: 3 });
    const [, n2] = cluster.nodes;
    await cluster.wipe();
    n2.start();
    await until(async () => (await n2.request('GET', '/-/members')).status === 200);
    await reads(await rig.open(n2), 'new-cluster',
        'n2 is waiting for the cluster to form: n1 and n3 are unreachable.',
        `n1, n3 cannot be reached from n2. A new cluster needs all of its nodes. ${START}`,
        'Unknown', 'Cannot serve', 'Unknown');
});

test('a nearly full store is one warning, and no fault of a node', async (rig) => {
    const { nodes: [, n2] } = await rig.cluster({ nodes: 3, settings: 'server\n    limits\n        memory = 32M' });
    for (let i = 0; i < 29; i++) await n2.must('PUT', `/large/${i}`, { body: Buffer.alloc(1 << 20) });
    await reads(await rig.open(n2), 'nearly-full',
        'All 3 nodes are up, and the cluster can lose 1; 1 warning needs attention.',
        'The store is nearly full: the data takes 29.0 of the 32.0 MiB for which n2 has memory. At that quota, writes '
        + 'that add data fail with 507. Delete keys, or raise server/limits/memory there and on each node with the '
        + 'same limit. `consens ls --sizes` shows the size of each prefix.', 'Up', 'Up', 'Up');
});

test('the same warning on all nodes is one message', async (rig) => {
    const { nodes: [, n2] } = await rig.cluster({ nodes: 3, settings: 'server\n    log\n        durability = none' });
    const problem = 'a log that is not synced on each write';
    await reads(await rig.open(n2), 'same-warning',
        'All 3 nodes are up, and the cluster can lose 1; 1 warning needs attention.',
        `Durability is not sync: a power failure can lose acknowledged writes. n1 and n3 also have ${problem}.`,
        ...Array(3).fill(`Has ${problem}`));
});
