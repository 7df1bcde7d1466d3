// The page under the path prefix of a proxy that rewrites URLs.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { button, pane, pathOf, runCurl, stored } from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const dialog = (page) => page.getByRole('dialog');
const bytesOf = (text) => Buffer.from(text, 'latin1');
const escape = (character) => `%${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
const decode = (text) => text.replace(/%([0-9a-f]{2})/gi, (_, digits) => String.fromCharCode(parseInt(digits, 16)));

/** Everything at once that proxies are known to do to a URL, here also to its query. */
function rewrite(url) {
    const [, raw, query = ''] = /^([^?#]*)(\?[^#]*)?/s.exec(decode(decode(url)));
    const segments = [];
    for (const segment of raw.toLowerCase().split(/[/\\]/).map((each) => each.replace(/;.*/s, ''))) {
        if (segment === '..') segments.pop();
        else if (segment !== '' && segment !== '.') segments.push(segment.replace(/\.+$/, ''));
    }
    const path = `/${segments.join('/')}`.replace(/^\/-\/ui$/, '$&/');
    return (path + query.replace(/\/+/g, '/').replaceAll('+', ' ')).replace(/[^!-~]|%/g, escape);
}

/** Serves a node under /kv/ while `body` runs with that URL. */
async function withProxy(node, body) {
    const server = http.createServer((request, response) => {
        const path = rewrite(request.url.slice('/kv'.length));
        const { method, headers } = request;
        const onward = http.request({ host: '127.0.0.1', port: node.port, method, path, headers, agent: false });
        onward.on('response', (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)));
        onward.on('error', () => response.destroy());
        response.on('close', () => onward.destroy());
        request.pipe(onward);
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    try {
        await body(`http://127.0.0.1:${server.address().port}/kv`);
    } finally {
        server.close();
        server.closeAllConnections();
    }
}

async function confirm(page, name) {
    await button(dialog(page), name).click();
    await dialog(page).waitFor({ state: 'detached' });
}

// A key, and the one that the proxy makes of it. One revision writes both, so compare-and-swap cannot tell them apart.
const PAIRS = [
    ['/app//db/', 'app/db'],
    ['x/../dots/./a.', 'dots/a'],
    ['-/../esc%2Fa?b#c', 'esc/a'],
    ['back\\Slash;v=1', 'back/slash'],
    ['bytes/\xff/../\x00', 'bytes/\x00'],
    ['..', 'other'],
];

test('proxy: the page shows, edits and deletes only the chosen key', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1 });
    rig.allow(/status of 404/, /net::ERR_/);
    const put = (key, value) => ['put', { base64: bytesOf(key).toString('base64') }, value];
    const then = PAIRS.flatMap(([key, other], i) => [put(key, `chosen ${i}`), put(other, 'untouched')]);
    await node.must('POST', '/-/txn', { body: JSON.stringify({ then }) });
    await withProxy(node, async (root) => {
        assert.equal(await (await fetch(`${root}/%2Fapp%2F%2Fdb%2F`)).text(), 'untouched');
        const page = await rig.page();
        for (const [i, [key]] of PAIRS.entries()) {
            await page.goto(`${root}/-/ui/#/keys?key=${key.replace(/./gs, escape)}`);
            await pane(page).getByText(`chosen ${i}`).waitFor();
            assert.equal(await runCurl(pane(page)), `chosen ${i}`);
            await button(page, 'Edit').click();
            await dialog(page).getByRole('textbox', { name: 'Value' }).fill('edited');
            await confirm(page, 'Save');
            assert.equal(`${await stored(node, bytesOf(key))}`, 'edited');
            await button(page, 'Delete').click();
            await confirm(page, 'Delete');
            assert.equal(await stored(node, bytesOf(key)), null);
        }
    });
    const left = (await node.must('GET', '/', { headers: { Accept: 'application/json' } })).json();
    assert.deepEqual(left.map(({ value, version }) => [value, version]), PAIRS.map(() => ['untouched', 1]));
});

test('proxy: the page lists, watches and attaches only the chosen keys, and stores the largest value', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1, settings: 'server\n    limits\n        value = 1536K' });
    rig.allow(/status of 404/, /net::ERR_/);
    const prefix = 'a//%41+&/';
    for (const key of [`${prefix}lease`, 'a/A other']) await node.must('PUT', pathOf(key));
    await withProxy(node, async (root) => {
        const page = await rig.page();
        await page.goto(`${root}/-/ui/#/keys?prefix=${prefix.replace(/./g, escape)}`);
        const feed = page.getByRole('region', { name: 'Changes' });
        await feed.getByText('Live', { exact: true }).waitFor();
        await node.must('PUT', pathOf('a/A more'));

        const buffer = Buffer.alloc(1536 * 1024, 0xfe);
        await button(page, 'New key').click();
        await page.getByLabel('Key', { exact: true }).fill(`${prefix}large`);
        await page.getByLabel('Owner', { exact: true }).fill(`${prefix}lease`);
        await button(dialog(page), 'File').click();
        await page.getByLabel('File with the value').setInputFiles({ name: 'v', mimeType: 'text/plain', buffer });
        await page.getByText('Replace FILE with').waitFor();
        await confirm(page, 'Create');
        const { bytes, headers } = await node.must('GET', pathOf(`${prefix}large`));
        assert.ok(buffer.equals(bytes));
        assert.equal(decode(headers['consens-owner']), `${prefix}lease`);

        await until(async () => assert.deepEqual(await feed.getByRole('link').allTextContents(), [`${prefix}large`]));
        const labels = page.locator('.tree-label');
        await until(async () => assert.deepEqual(await labels.allTextContents(), ['large', 'lease']));
        await pane(page).getByRole('link', { name: `${prefix}lease` }).waitFor();
        await screenshot(page, 'proxy');
    });
});

test('proxy: a 404 that is not about the key does not say that the key is missing', async (rig) => {
    const { nodes: [node] } = await rig.sharedCluster({ nodes: 1 });
    rig.allow(/status of 404/);
    const page = await rig.page();
    const json = { status: 404, code: 'not_found', detail: 'this release has no such path' };
    await page.route('**/-/hex/*', (route) => route.fulfill({ status: 404, json, headers: { 'Consens-Node': 'n1' } }));
    await page.goto(`${node.url}/-/ui/#/keys?key=any`);
    await page.getByText('The key could not be read').waitFor();
});
