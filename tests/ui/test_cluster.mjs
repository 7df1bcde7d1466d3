// The page's frame, its log-in and the cluster view.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { promisify } from 'node:util';
import { screenshot, test, until } from './rig.mjs';

const BROKEN_CONNECTION = /ERR_(CONNECTION_\w+|EMPTY_RESPONSE|SOCKET_NOT_CONNECTED|CONTENT_LENGTH_MISMATCH)/;

const heading = (page, name) => page.getByRole('heading', { name, level: 1 }).waitFor();
const button = (scope, name) => scope.getByRole('button', { name, exact: true });
const card = (page, node) => page.getByRole('listitem', { name: node.name });
const plot = (page, name) => page.getByRole('figure', { name });
const focusedText = (page) => page.evaluate(() => document.activeElement.textContent);
const nextPoll = (page) => page.waitForResponse(/activity$/);

/** Runs a curl line of the page in a shell, in the cluster's directory. */
async function shell(cluster, line, variables = {}) {
    const env = { PATH: process.env.PATH, ...variables };
    return (await promisify(execFile)('sh', ['-c', line], { cwd: cluster.directory, env })).stdout;
}

/** Passes the URL of a server on loopback to `body`. */
async function withServer(handler, body) {
    const server = http.createServer(handler).listen(0, '127.0.0.1');
    await once(server, 'listening');
    try {
        await body(`http://127.0.0.1:${server.address().port}`);
    } finally {
        server.close().closeAllConnections();
    }
}

async function logIn(page, token) {
    await page.getByLabel('Token', { exact: true }).fill(token);
    await page.keyboard.press('Enter');
}

test('the cluster view follows the death and the return of nodes, also of its own', async (rig) => {
    rig.allow(BROKEN_CONNECTION, /status of 503/);
    const { nodes: [n1, n2, n3] } = await rig.cluster({ nodes: 3 });
    const page = await rig.open(n1);
    const tolerated = () => page.locator('dt:text("Failures tolerated") + dd').textContent();
    await heading(page, /^All 3 nodes/);
    assert.equal(await tolerated(), '1');
    assert.equal(await page.getByText('Leader', { exact: true }).count(), 1);
    const { version } = (await n1.must('GET', '/-/version')).json();
    for (const node of [n1, n2, n3]) await card(page, node).getByText(version).waitFor();
    await page.getByText('No earlier revision').waitFor();
    await n1.must('PUT', '/k');
    await page.getByText(/^Back to revision 1; times since .* \d\d:\d\d:\d\d /).waitFor();
    await page.getByText('None known').waitFor();
    await n2.must('GET', '/-/snapshot');
    await page.locator('dt:text("Last backup") + dd').getByText('ago').waitFor();

    await n2.kill();
    await heading(page, /^n2 is unreachable/);
    await card(page, n2).getByText('Unreachable').waitFor();
    await page.getByRole('region', { name: 'Warnings' }).getByText('n2').first().waitFor();
    assert.equal(await tolerated(), '0');
    assert.equal(await page.locator('dt:text("Voters up") + dd').textContent(), '2 of 3 2 needed');
    assert.equal(await card(page, n2).getByText('Unknown').count(), 2);
    await screenshot(page, 'cluster-degraded');

    await n1.kill();
    await page.getByRole('alert').getByText('n1 is not answering').waitFor();
    await heading(page, /unknown/);
    await button(page, 'Open n3').waitFor();
    await until(() => page.locator('.nodes').evaluate((nodes) => getComputedStyle(nodes).opacity < 1));
    assert.ok(await button(page, 'Download backup').isDisabled());
    await screenshot(page, 'cluster-offline');

    n1.start();
    n2.start();
    await heading(page, /^All 3 nodes/);
    await page.getByText('not answering').waitFor({ state: 'detached' });
    const memory = await plot(page, 'Memory').locator('.series-0 .line').getAttribute('d');
    assert.ok(memory.match(/M/g).length >= 2, `no gap in ${memory}`);
});

test('the keyboard hands over leadership, and polling keeps the focus and the selection', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 3 });
    const [n1] = cluster.nodes;
    const old = await cluster.leader();
    const target = cluster.nodes.findLast((node) => node !== old);
    const page = await rig.open(n1);
    await card(page, target).getByText('Follower').waitFor();
    await until(async () => {
        await page.keyboard.press('Tab');
        return (await focusedText(page)) === 'Hand over leadership';
    });
    await page.keyboard.press('Enter');
    await page.keyboard.press('ArrowDown');
    assert.equal(await page.locator('dialog code').textContent(),
        `curl -XPOST '${n1.url}/-/leader?to=${target.name}'`);
    assert.equal(await cluster.leader(), old);
    await screenshot(page, 'hand-over');
    await page.keyboard.press('Enter');
    await page.getByText(`${target.name} is now the leader`).waitFor();
    assert.equal(await cluster.leader(), target);
    assert.equal(await focusedText(page), 'Hand over leadership');

    assert.equal(await page.locator('.nodes a').count(), 0);
    await card(page, target).getByRole('heading').evaluate((name) => getSelection().selectAllChildren(name));
    await n1.must('PUT', '/cluster-view/key', { body: 'v' });
    await until(async () => /^[\d.]+ ms$/.test(await plot(page, 'Latency').locator('dd').first().textContent()));
    await card(page, target).getByText('Leader').waitFor();
    assert.equal(await focusedText(page), 'Hand over leadership');
    assert.equal(await page.evaluate(() => String(getSelection())), target.name);
});

test('behind a path prefix, a whole backup is saved and a truncated one is not', async (rig) => {
    rig.allow(BROKEN_CONNECTION);
    const cluster = await rig.sharedCluster({ nodes: 3 });
    const [node] = cluster.nodes;
    await node.must('PUT', '/cluster-view/backup', { body: 'v' });
    let truncates = true;
    const proxy = ({ url, method, headers }, response) => {
        if (!url.startsWith('/store/')) return response.writeHead(404).end();
        return http.request(node.url + url.slice('/store'.length), { method, headers }, (answer) => {
            response.writeHead(answer.statusCode, answer.headers);
            if (!truncates || !url.endsWith('/snapshot')) answer.pipe(response);
            else answer.once('data', (chunk) => response.write(chunk.subarray(0, 20), () => response.destroy()));
        }).on('error', () => response.destroy()).end();
    };
    await withServer(proxy, async (url) => {
        const page = await rig.page();
        const downloads = [];
        page.on('download', (download) => downloads.push(download));
        await page.goto(`${url}/store/-/ui/`);
        await button(page, 'Download backup').click();
        await button(page, 'Download').click();
        await page.getByRole('dialog').getByText('No file was saved').waitFor();
        await screenshot(page, 'backup-failed');

        truncates = false;
        await shell(cluster, await page.locator('dialog code').textContent());
        await button(page, 'Download').click();
        await page.getByText(/^Downloaded consens-/).waitFor();
        await until(() => downloads.length > 0);
        assert.equal(downloads.length, 1);
        assert.match(downloads[0].suggestedFilename(), /^consens-\d+\.snapshot$/);
        const saved = fs.readFileSync(await downloads[0].path());
        assert.ok(saved.includes('cluster-view/backup'));
        assert.deepEqual(saved, fs.readFileSync(path.join(cluster.directory, 'keys.snapshot')));
        await page.goto(`${node.url}/-/live`);
    });
});

test('a secure cluster asks for a token, and offers only what its rights allow', async (rig) => {
    rig.allow(/status of 401/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const watcher = await cluster.addToken('frame-watcher', '--monitor');
    const reader = await cluster.addToken('frame-reader', '--read', 'frame/');
    const page = await rig.open(cluster.nodes[0]);
    const views = () => page.getByRole('navigation', { name: 'Views' }).getByRole('link').allTextContents();
    const stored = () => page.evaluate(() => JSON.stringify([{ ...sessionStorage }, { ...localStorage }]));
    await logIn(page, 'ключ');
    await page.getByText('This is not a token').waitFor();
    await logIn(page, 'wrong');
    await page.getByText('This is not a token').waitFor({ state: 'detached' });
    await page.locator('.notice.error').waitFor();
    await screenshot(page, 'log-in');

    await logIn(page, watcher);
    await heading(page, /node/);
    assert.deepEqual(await views(), ['Cluster']);
    assert.equal(await page.getByRole('button', { name: /backup|leadership/ }).count(), 0);
    await button(page, 'Log out').click();
    await heading(page, 'Log in');
    assert.ok(!(await stored()).includes(watcher));

    await logIn(page, reader);
    await page.waitForURL(/#\/keys/);
    await page.reload();
    await page.getByText('frame-reader').waitFor();
    assert.deepEqual(await views(), ['Keys']);
    await cluster.command('token', 'rm', 'frame-reader');
    await page.getByText('may have been revoked').waitFor();
    assert.ok(!(await stored()).includes(reader));

    await logIn(page, cluster.adminToken);
    await page.getByRole('link', { name: 'Cluster' }).click();
    await button(page, 'Download backup').click();
    const line = await page.locator('dialog code').textContent();
    assert.ok(!(await page.content()).includes(cluster.adminToken));
    await shell(cluster, line, { CONSENS_TOKEN: cluster.adminToken });
    assert.ok(fs.statSync(path.join(cluster.directory, 'keys.snapshot')).size > 0);
});

test('the page fits a phone, keeps its theme, copies on plain HTTP, and rests while hidden', async (rig) => {
    const { nodes: [node] } = await rig.sharedCluster({ nodes: 3 });
    const page = await rig.page({ viewport: { width: 360, height: 740 }, colorScheme: 'dark' });
    await page.addInitScript(() => delete Navigator.prototype.clipboard);
    await page.clock.install();
    await page.goto(`${node.url}/-/ui/`);
    await card(page, node).waitFor();
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    await screenshot(page, 'cluster-phone', { fullPage: true });

    const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    const dark = await background();
    await button(page, 'Use the light theme').click();
    await page.reload();
    await button(page, 'Download backup').click();
    assert.notEqual(await background(), dark);

    const line = await page.locator('dialog code').textContent();
    await button(page, 'Copy').click();
    await button(page, 'Copied').waitFor();
    await page.keyboard.press('Escape');
    await page.evaluate(() => document.body.appendChild(document.createElement('textarea')).focus());
    await page.keyboard.press('Control+V');
    assert.equal(await page.locator('textarea').inputValue(), line);

    const setHidden = (value) => page.evaluate((hidden) => {
        Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'));
    }, value);
    await nextPoll(page);
    await setHidden(true);
    let polls = 0;
    page.on('request', (request) => { polls += request.url().endsWith('/-/status'); });
    await page.clock.runFor(2500);
    await page.evaluate(() => fetch('../live').then((response) => response.text()));
    assert.equal(polls, 0);
    await Promise.all([nextPoll(page), setHidden(false)]);
});

test('another site cannot frame the page', async (rig) => {
    rig.allow(/frame-ancestors|X-Frame-Options/, /^foreign request: .*\/-\/ui\/$/, /ERR_BLOCKED_BY_RESPONSE/);
    const { nodes: [node] } = await rig.sharedCluster({ nodes: 3 });
    const site = (_, response) =>
        response.writeHead(200, { 'Content-Type': 'text/html' }).end(`<iframe src="${node.url}/-/ui/"></iframe>`);
    await withServer(site, async (url) => {
        const page = await rig.page();
        const [refused] = await Promise.all([page.waitForEvent('requestfailed'), page.goto(url)]);
        assert.equal(refused.failure().errorText, 'net::ERR_BLOCKED_BY_RESPONSE');
    });
});

test('a curl line stores exactly its bytes, and a key is shown without ambiguity', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 3 });
    const [node] = cluster.nodes;
    const page = await rig.open(node);
    const values = ['', '@file', 'it\'s "$HOME" `id` \\ !\n', '\x1b[2J\r\0', 'é\u202e'].map((s) => Buffer.from(s));
    values.push(Buffer.from([0xff, 0x41, 0xc3, 0xa9, 0xc3]));
    const results = await page.evaluate(async (all) => {
        const { curlLine } = await import('/-/ui/curl.js');
        const { display, percentEncode, percentDecode } = await import('/-/ui/bytes.js');
        return all.map((value) => Uint8Array.from(value)).map((body) => {
            const target = `/cluster-view/curl${percentEncode(body)}`;
            const line = curlLine({ method: 'PUT', path: target, body, headers: { 'If-Match': '"0"' } });
            return { target, line, shown: display(percentDecode(percentEncode(body))) };
        });
    }, values.map((value) => [...value]));
    for (const [i, { target, line }] of results.entries()) {
        assert.match(line, /^[\n -~]+$/);
        assert.equal(await shell(cluster, line), 'created\n');
        assert.deepEqual((await node.must('GET', target)).bytes, values[i]);
    }
    assert.deepEqual(results.slice(2).map(({ shown }) => shown),
        ['it\'s "$HOME" `id` \\ !\\x{0a}', '\\x{1b}[2J\\x{0d}\\x{00}', 'é\\u{202e}', '\\x{ff}Aé\\x{c3}']);
});
