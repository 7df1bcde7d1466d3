// The cost of loading the page from a secure node, where each connection is a TLS handshake.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from './rig.mjs';

const BROWSER_CONNECTIONS = 6;
const HANDSHAKE_BYTES_MAX = 4096;

/** Forwards a port to the node, and returns {url, upstreams}, with a socket to the node for each connection. */
async function forward(rig, node) {
    const upstreams = [];
    const server = net.createServer((client) => {
        const upstream = net.connect(node.port, '127.0.0.1');
        upstreams.push(upstream);
        client.pipe(upstream).pipe(client);
        client.on('error', () => upstream.destroy());
        upstream.on('error', () => client.destroy());
    }).listen(0, '127.0.0.1');
    rig.defer(() => server.close());
    await once(server, 'listening');
    return { url: `https://127.0.0.1:${server.address().port}`, upstreams };
}

test('load: the files of the page share a few connections, and a reload fetches none again', async (rig) => {
    rig.allow(/status of 401/);
    const { nodes: [node] } = await rig.sharedCluster({ nodes: 1, secure: true });
    const { url, upstreams } = await forward(rig, node);
    const received = () => upstreams.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
    const page = await rig.page();
    const form = page.getByRole('heading', { name: 'Log in' });
    let refusals = 0; // each closes its connection
    page.on('response', (response) => { refusals += response.status() === 401; });
    await page.goto(`${url}/-/ui/`);
    await form.waitFor();
    // Chromium drops connections at an unknown certificate before it accepts that.
    const used = upstreams.filter(({ bytesRead }) => rig.browserName !== 'chromium' || bytesRead > HANDSHAKE_BYTES_MAX);
    assert.ok(used.length <= BROWSER_CONNECTIONS + refusals, `${used.length} connections`);

    const loaded = received();
    await page.reload();
    await form.waitFor();
    assert.ok(received() - loaded < loaded / 5, `${loaded} bytes, then ${received() - loaded}`);
});
