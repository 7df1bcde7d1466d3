// The plots of the cluster view, and the choice of their node.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { screenshot, test, until } from './rig.mjs';

const LOAD_REQUESTS_MAX = 2000;
const LOAD_EVERY_MS = 20;

const choose = (page, node) => page.getByRole('group', { name: 'Node' }).getByText(node.name).click();
const notes = (page) => page.getByRole('region', { name: 'State of the chosen node' });
const plot = (page, name) => page.getByRole('figure', { name });
const figure = (page, name, label) => plot(page, name).locator(`dt:text-is("${label}") + dd`).textContent();
const rate = async (page, name, label) => Number(await figure(page, name, label));

/** Writes to `node` until the test ends, without waiting for the responses. */
function startLoad(rig, node) {
    let isOver = false;
    rig.defer(() => { isOver = true; });
    (async () => {
        for (let i = 0; i < LOAD_REQUESTS_MAX && !isOver; i++) {
            node.request('PUT', '/load?timeout=300ms', { body: 'v' }).catch(() => {}); // the node ends with the test
            await pause(LOAD_EVERY_MS);
        }
    })();
}

/** A proxy that passes each request for the activity to the next of `nodes`, and all others to the first. */
async function startProxy(rig, nodes) {
    let turn = 0;
    const server = http.createServer((request, response) => {
        const { port } = nodes[request.url === '/-/activity' ? turn++ % nodes.length : 0];
        const { method, url, headers } = request;
        const forwarded = http.request({ host: '127.0.0.1', port, method, path: url, headers }, (reply) => {
            reply.pipe(response.writeHead(reply.statusCode, reply.headers));
        });
        request.pipe(forwarded.on('error', () => response.destroy()));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    rig.defer(() => server.close().closeAllConnections());
    return { url: `http://127.0.0.1:${server.address().port}` };
}

test('plots: each node keeps its own figures behind a proxy, and an outage shows as refusals', async (rig) => {
    const { nodes: [n1, n2, n3] } = await rig.cluster({ nodes: 3 });
    const reached = [n1, n2, n3];
    const page = await rig.open(await startProxy(rig, reached), '', { viewport: { width: 1366, height: 650 } });
    const writes = plot(page, 'Served requests').locator('.series-1 .line');
    startLoad(rig, n1);

    await choose(page, n2);
    await until(async () => (await writes.getAttribute('d')).match(/L/g).length >= 2);
    assert.match(await writes.getAttribute('d'), /^M[\d.]+ 1000\.0(L[\d.]+ 1000\.0)+$/, 'one line at zero');
    await choose(page, n1);
    assert.ok(await rate(page, 'Served requests', 'Writes') > 0);
    assert.match(await figure(page, 'Latency', 'Median'), / ms$/);

    reached.splice(1);
    n3.signal('SIGSTOP');
    await choose(page, n3);
    await notes(page).getByText('No current figures: n1 cannot reach n3.').waitFor();
    assert.deepEqual(new Set(await page.locator('.legend dd').allTextContents()), new Set(['–']));
    await screenshot(page, 'plots-gap', { fullPage: true });
    await choose(page, n2);
    await notes(page).getByText(/^n2: .*n3/).waitFor();

    n2.signal('SIGSTOP'); // until n1 notices, it passes writes on, whose outcome stays unknown
    await choose(page, n1);
    await until(async () => await rate(page, 'Failed requests', 'Refused') > 0
        && await figure(page, 'Served requests', 'Writes') === '0');
    assert.equal(await figure(page, 'Latency', 'Median'), '–');
    const unknown = plot(page, 'Failed requests').locator('.series-1 .line');
    await until(async () => /\d (?!1000\.0)/.test(await unknown.getAttribute('d')));
    await screenshot(page, 'plots-outage', { fullPage: true });
});

test('plots: the disk agrees with the data directory', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 3 });
    const [n1, n2] = cluster.nodes;
    const body = Buffer.alloc(1 << 20, 'v');
    for (let i = 0; i < 4; i++) await n1.must('PUT', '/plots/large', { body });
    await n1.must('DELETE', '/plots/large');
    const page = await rig.open(n1, '', { colorScheme: 'dark', viewport: { width: 390, height: 800 } });
    await choose(page, n2);
    const directory = path.join(cluster.directory, 'consens-data', n2.name);
    await until(async () => {
        const mebibytes = parseInt(execFileSync('du', ['-sk', directory], { encoding: 'utf8' })) / 1024;
        const shown = await figure(page, 'Disk', 'All files');
        assert.ok(shown.endsWith(' MiB') && Math.abs(parseFloat(shown) - mebibytes) < 1, `${shown} of ${mebibytes}`);
    });
    await screenshot(page, 'plots-phone', { fullPage: true });
});

test('plots: rates and quantiles follow the node\'s clock, and never span a restart or a gap', async (rig) => {
    const { nodes: [node] } = await rig.sharedCluster({ nodes: 3 });
    const page = await rig.open(node);
    const sample = (boot, clockMs, count) => ({
        boot, clock_ms: clockMs, reads: 0, writes: count, transactions: 0, refused: 0, unknown: 0,
        bounds_us: [1000, 5000], latencies: [0, 0, 0], syncs: [0, count * 0.8, count * 0.2],
    });
    const points = await page.evaluate(async ([first, ...later]) => {
        const { Trace } = await import('/-/ui/metrics.js');
        return later.map((next) => {
            const trace = new Trace();
            trace.add(first, 0);
            trace.add(next, 1);
            return trace.points.slice(1)
                .map(({ follows, writes, sync50, sync99 }) => [follows, writes, sync50, sync99]);
        });
    }, [sample(1, 5000, 100), sample(1, 7000, 300), sample(1, 6000, 100), sample(1, 5000, 100), sample(1, 4000, 50),
        sample(2, 6000, 300), sample(1, 6000, 50), sample(1, 60_000, 300), null]);
    const gap = [[false, undefined, undefined, undefined]];
    assert.deepEqual(points, [[[true, 100, 3.5, 5]], [[true, 0, null, null]], [], [], gap, gap, gap, gap]);
});
