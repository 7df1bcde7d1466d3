// The keys view: its tree, a key, the feed, and rights. test_keys_write.mjs has the writes.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { program } from './cluster.mjs';
import { button, dialog, pane, row, runCurl, sharedNode, stored, transact } from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const labels = (page) => page.locator('.tree-label').allTextContents();
const hasLabels = (page, expected) => until(async () => assert.deepEqual(await labels(page), expected));
const activeLabel = (page) => page.getByRole('tree').evaluate(
    (tree) => document.getElementById(tree.getAttribute('aria-activedescendant')).textContent);
const setHidden = (page, hidden) => page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
}, hidden);

test('keys: the keyboard walks the tree, and addresses survive Back and a reload', async (rig) => {
    const node = await sharedNode(rig);
    await transact(node, ['walk/a/1', 'walk/a/2', 'walk/ab', 'walk/b/x/y'].map((key) => ['put', key, `is ${key}`]));
    const page = await rig.open(node, '#/keys?prefix=walk/');
    await hasLabels(page, ['a/', 'ab', 'b/']);
    const listed = await runCurl(page.getByRole('region', { name: 'List of keys' }));
    assert.equal(JSON.parse(listed).results[0].items.length, 3);

    await page.getByLabel('Starts with').press('ArrowDown');
    await page.keyboard.press('ArrowRight');
    await hasLabels(page, ['a/', '1', '2', 'ab', 'b/']);
    for (const key of ['ArrowRight', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
    await pane(page).getByText('is walk/a/2').waitFor();
    for (const key of ['ArrowLeft', 'ArrowLeft', 'End']) await page.keyboard.press(key);
    await hasLabels(page, ['a/', 'ab', 'b/']);
    assert.equal(await activeLabel(page), 'b/');
    await page.keyboard.press('Enter');
    await hasLabels(page, ['x/']);
    await page.keyboard.press('Space');
    await hasLabels(page, ['x/', 'y']);

    await page.goBack();
    await page.reload();
    await page.getByRole('treeitem', { name: '2', selected: true }).waitFor();
    await pane(page).getByText('is walk/a/2').waitFor();

    await page.getByLabel('Starts with').fill('walk/a');
    await hasLabels(page, ['a/', 'ab']);
    await page.getByLabel('Starts with').fill('walk/az');
    await page.getByText('No key has this prefix').waitFor();
    await page.goBack();
    await pane(page).getByText('is walk/a/2').waitFor();
    await page.getByRole('navigation', { name: 'Prefix' }).getByRole('link', { name: 'All keys' }).click();
    await row(page, 'walk/').waitFor();
});

test('keys: a long list loads on demand and follows changes with few requests', async (rig) => {
    const node = await sharedNode(rig);
    const name = (number) => String(number).padStart(4, '0');
    await transact(node, Array.from({ length: 500 }, (_, i) => ['put', `long/${name(i)}`, 'unlisted value']));
    const page = await rig.open(node, '#/keys?prefix=long/');
    const lists = [];
    page.on('response', (response) => response.url().endsWith('/-/txn') && lists.push(response));
    await row(page, '0000').waitFor();
    await until(async () => {
        await page.getByRole('tree').press('End');
        return await activeLabel(page) === '0499';
    });
    assert.ok((await labels(page)).length < 50);
    // The browser may have discarded the response, so the page's request is sent again.
    const listed = String((await node.must('POST', '/-/txn', { body: lists.at(-1).request().postData() })).bytes);
    assert.match(listed, /long\/0499/);
    assert.doesNotMatch(listed, /unlisted value/);

    const start = { lists: lists.length, ms: performance.now() };
    await transact(node, [['put', 'long/0000a', ''], ['put', 'long/0497/inner', ''], ['delete', 'long/0498']]);
    for (let i = 0; i < 120; i++) await node.must('PUT', '/long/0499');
    await page.getByText('The latest 100 of 123').waitFor();
    await until(async () => assert.deepEqual((await labels(page)).slice(-3), ['0497', '0497/', '0499']));
    assert.ok(lists.length - start.lists <= 2 + (performance.now() - start.ms) / 500);
    assert.equal(await page.locator('.feed li').count(), 100);
    await node.must('DELETE', '/long/0497/inner');
    await row(page, '0497/').waitFor({ state: 'detached' });
    await page.keyboard.press('Home');
    await row(page, '0000a').waitFor();
    await node.must('DELETE', '/long/?recurse');
    await page.getByText('No key has this prefix').waitFor();
});

test('keys: a value is shown exactly, never as markup, and only up to a limit', async (rig) => {
    const node = await sharedNode(rig);
    const markup = '<img src=x onerror=alert(1)>';
    const page = await rig.open(node, '#/keys?prefix=value/&key=value/v');
    rig.allow(/status of 404/);
    await page.getByText('This key does not exist').waitFor();
    const shown = () => pane(page).locator('pre').textContent();
    const shows = async (body, expected) => {
        await node.must('PUT', '/value/v', { body });
        await until(async () => assert.equal(await shown(), expected));
    };
    await shows('{"a":12345678901234567890,"a":[1.0, { }],"s":"\\",{"}',
        '{\n  "a": 12345678901234567890,\n  "a": [\n    1.0,\n    {}\n  ],\n  "s": "\\",{"\n}');
    await shows(`${markup}\r\n\u202e`, `${markup}\\x{0d}\n\\u{202e}`);
    assert.equal(await page.locator('main img').count(), 0);
    await shows(Buffer.from([0xff, 0x41]), `0000  ${'ff 41'.padEnd(48)} ·A\n`);
    assert.ok(await button(page, 'Text').isDisabled());

    await shows('x'.repeat(1 << 20), 'x'.repeat(32_768));
    await page.getByText('This is only the beginning').waitFor();
    const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Download').click()]);
    assert.ok(fs.readFileSync(await download.path()).equals(await stored(node, 'value/v')));
});

test('keys: a lock shows its holder, counts down, is renewed, and expires with its keys', async (rig) => {
    const node = await sharedNode(rig);
    const { headers } = await node.must('PUT', '/ttl/job?ttl=50s', { body: 'db1, id 0123456789abcdef, process 42' });
    await node.must('PUT', '/ttl/part?owner=ttl/job');
    const page = await rig.open(node, '#/keys?key=ttl/part');
    rig.allow(/status of 404/);
    await pane(page).getByText('with its owner').waitFor();
    await pane(page).getByRole('link', { name: 'ttl/job' }).click();
    await page.getByText('Lock held by db1, process 42.').waitFor();
    await page.getByText(`fencing token is ${headers['consens-created']}.`).waitFor();
    await pane(page).getByRole('link', { name: 'ttl/part' }).waitFor();
    const seconds = async () => Number(/\d+/.exec(await page.getByRole('timer').textContent()));
    const first = await seconds();
    assert.ok(first > 30 && first <= 50);
    await until(async () => await seconds() < first);
    await screenshot(page, 'keys-lock');
    await node.must('POST', '/ttl/job?touch&ttl=2h');
    await page.getByText(/Expires in (2 h|1 h 59)/).waitFor();
    await node.must('POST', '/ttl/job?touch&ttl=1ms');
    await page.getByText('This key has expired').waitFor();
    await page.locator('.feed li', { hasText: /deleted.*ttl\/part with its owner/ }).waitFor();
});

test('keys: the waiters of consens lock show, whichever nodes they wait on', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 3 });
    const [first, second, third] = cluster.nodes;
    const lock = async (job, ...words) => {
        const options = { cwd: cluster.directory, env: { PATH: process.env.PATH }, stdio: 'ignore', timeout: 60_000 };
        const child = spawn(program, ['lock', ...words, '--config', 'consens.cfg', '--', 'sh', '-c', job], options);
        return (await once(child, 'exit'))[0];
    };
    const exists = (key) => until(async () => await stored(first, key) !== null);
    const holders = [lock('sleep 60', 'w/one', '--value', 'db1:80'), lock('sleep 60', 'w/pool', '--holders', '1')];
    await exists('w/one');
    await until(async () => (await first.must('GET', '/w/pool.holders/')).bytes.length > 0);
    const waiters = [lock('true', 'w/one', '--every', '1d'), lock('true', 'w/pool', '--holders', '1')];
    const polls = [second, third].map((node) => {
        return node.must('PUT', '/w/one?wait=60s&ttl=1ms', { headers: { 'If-None-Match': '*' }, waitMs: 60_000 });
    });
    const page = await rig.open(first, '#/keys?prefix=w/&key=w/one');
    rig.allow(/status of 404/);
    await page.getByText('Lock held by db1:80. 3 waiters.').waitFor();
    await page.getByText('Waiting from 127.0.0.1.').waitFor();
    await pane(page).locator('time').waitFor();
    await screenshot(page, 'keys-waiters');
    const warns = async (name, text) => {
        await button(page, name).click();
        await dialog(page).getByText(text).waitFor();
        await screenshot(page, `keys-waiters-${name}`);
        await button(dialog(page), 'Cancel').click();
    };
    await warns('Delete', 'Only its holder or its TTL ends it, unless an administrator breaks it.');
    await warns('Edit', 'Only its holder can change it.');
    await warns('Delete prefix', 'This skips 3 held locks:');
    await row(page, /^pool TTL/).click();
    await page.getByText('Semaphore with 1 of 1 seats held. 1 waiter.').waitFor();
    await page.locator('.lock').getByRole('link').click();
    await page.getByText(/^Seat held by .*, process \d+\. 1 waiter\.$/).waitFor();

    await first.must('DELETE', '/w/pool?break-lock');
    await page.goto(`${first.url}/-/ui/#/keys?prefix=w/&key=w/one`);
    await page.getByText('Lock held by db1:80.').waitFor();
    rig.allow(/status of 409/);
    await button(page, 'Delete').click();
    await button(dialog(page), 'Delete').click();
    await dialog(page).getByText('A holder that is cut off goes on working beside the next one.').waitFor();
    assert.notEqual(await stored(first, 'w/one'), null);
    await button(dialog(page), 'Break the lock').click();
    assert.deepEqual(await Promise.all([...holders, ...waiters]), [3, 3, 0, 0]);
    await Promise.all(polls);
    await page.goto(`${first.url}/-/ui/#/keys?key=w/one.last`);
    await page.getByText('The periodic job w/one last succeeded at').waitFor();
});

test('keys: the tree scrolls to a linked key, however far down it is', async (rig) => {
    const node = await sharedNode(rig);
    const names = Array.from({ length: 900 }, (_, at) => `n${1000 + at}`);
    await transact(node, names.map((name) => ['put', `far/${name}`, '']));
    await transact(node, names.map((name) => ['put', `far/n1700/${name}`, '']));
    const page = await rig.open(node, '#/keys?prefix=far/&key=far/n1700/n1500');
    const selected = page.getByRole('treeitem', { selected: true });
    await until(async () => {
        const [frame, box] = [await page.getByRole('tree').boundingBox(), await selected.boundingBox()];
        return box.y >= frame.y && box.y + box.height <= frame.y + frame.height;
    });
    assert.equal(await selected.textContent(), 'n1500');

    rig.allow(/status of 404/);
    await page.getByRole('tree').focus();
    await node.must('DELETE', '/far/?recurse');
    await page.locator(':focus', { hasText: 'No key has this prefix' }).waitFor();
});

test('keys: a download has a readable name', async (rig) => {
    const node = await sharedNode(rig);
    await transact(node, [['put', 'настройки/.env', 'A=1']]);
    const page = await rig.open(node, '#/keys?prefix=настройки/&key=настройки/.env');
    const nameOf = async (name) => {
        const [download] = await Promise.all([page.waitForEvent('download'), button(page, name).click()]);
        return download.suggestedFilename();
    };
    assert.equal(await nameOf('Download'), 'настройки.env');
    assert.match(await nameOf('Export'), /^настройки-revision-\d+\.jsonl$/);
});

test('keys: the feed pauses, resumes after a break, and says when it has skipped', async (rig) => {
    const cluster = await rig.cluster({ nodes: 1, settings: 'server\n    limits\n        history = 8M' });
    const [node] = cluster.nodes;
    const page = await rig.open(node, '#/keys');
    rig.allow(/net::ERR_/, /status of (410|503)/);
    const feed = page.getByRole('region', { name: 'Changes' });
    const hasLines = (expected) => until(
        async () => assert.deepEqual(await feed.getByRole('link').allTextContents(), expected));
    await page.getByText('No keys yet').waitFor();
    await feed.getByText('Live', { exact: true }).waitFor();
    await node.must('PUT', '/a');
    await hasLines(['a']);
    assert.match(await runCurl(feed, { after: '-m 0.3 || true' }), /^{"sync":1}/);
    await button(feed, 'Pause').click();
    await node.must('PUT', '/b');
    await row(page, 'b').waitFor();
    await feed.getByText('1 new change').waitFor();
    await hasLines(['a']);
    await button(feed, 'Resume').click();

    await node.kill();
    await feed.getByText('Reconnecting').waitFor();
    await setHidden(page, true);
    node.start();
    await node.ready();
    await node.must('PUT', '/c');
    await setHidden(page, false);
    await hasLines(['c', 'b', 'a']);

    await setHidden(page, true);
    for (let i = 0; i < 12; i++) await node.must('PUT', '/large', { body: Buffer.alloc(1 << 20) });
    await setHidden(page, false);
    await feed.getByText('Changes after revision 3 are missing').waitFor();
    await row(page, 'large').waitFor();
});

test('keys: an etcd lock shows its holder and its queue', async (rig) => {
    const probe = net.createServer().listen(0, '127.0.0.1');
    await once(probe, 'listening');
    const etcd = `127.0.0.1:${probe.address().port}`;
    await once(probe.close(), 'close');
    const cluster = await rig.cluster({ nodes: 1, settings: `            etcd = "${etcd}"` });
    const [node] = cluster.nodes;
    const call = async (path, body) => {
        assert.ok((await fetch(`http://${etcd}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).ok);
    };
    for (const lease of [0xbb, 0xaa]) {
        await call('lease/grant', { ID: lease, TTL: 60 });
        await call('kv/put', { key: btoa(`job/${lease.toString(16)}`), lease });
    }
    const page = await rig.open(node, '#/keys?key=job/aa');
    await page.getByText('Waits for the lock job, held by job/bb.').getByRole('link').click();
    await page.getByText('Holds the lock job. 1 waiter.').waitFor();
    await page.getByText('with its etcd lease').waitFor();

    await cluster.command('put', 'job', 'held', '--ttl', '1m');
    await cluster.command('put', 'job/.consens-lock', '60000', '--owner', 'job');
    const marker = await rig.open(node, '#/keys?key=job/.consens-lock');
    await marker.getByText('Waits for the lock job, held by job/bb.').waitFor();
    await marker.goto(`${node.url}/-/ui/#/keys?key=job`);
    await marker.getByText('Lock held by job/bb. 2 waiters.').waitFor();

    // A released lock is no deletion, and Restore does not drop a lease in silence.
    rig.allow(/status of 404/);
    for (const key of ['free/1', 'free/lock/aa']) {
        await call('kv/put', { key: btoa(key), lease: 0xaa });
        await call('kv/deleterange', { key: btoa(key) });
    }
    await page.goto(`${node.url}/-/ui/#/keys?prefix=free/&key=free/1`);
    await button(page.locator('.keys-bar', { hasText: 'free' }), 'Recent deletions').click();
    await dialog(page).getByText('free/1').waitFor();
    assert.equal(await dialog(page).getByText('free/lock/aa').count(), 0);
    await button(dialog(page), 'Close').click();
    await button(page, 'History').click();
    await dialog(page).getByRole('button', { name: /^Restore/ }).click();
    await button(dialog(page), 'Restore').click();
    await button(dialog(page), 'Restore without a lease').waitFor();

    await node.must('PUT', '/host');
    await node.must('PUT', '/job/part?owner=host');
    await marker.goto(`${node.url}/-/ui/#/keys?prefix=job/`);
    await button(marker, 'Export').click();
    await marker.getByText('2 keys have an owner outside this prefix: job, host').waitFor();
    await marker.getByText("2 keys have a lease of etcd's API.").waitFor();
    await screenshot(marker, 'keys-export-ties');
});

test('keys: a token sees only its prefixes, and may write only where it has the right', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    await transact(node, ['k-ro/a', 'k-rw/a', 'k-secret/a'].map((key) => ['put', key, `is ${key}`]));
    const token = await cluster.addToken('keys', '--read', 'k-ro/', '--read', 'k-ro/sub/', '--write', 'k-rw/');
    const page = await rig.open(node, '#/keys', { viewport: { width: 360, height: 740 } });
    rig.allow(/status of 401/);
    await page.getByLabel('Token').fill(token);
    await page.keyboard.press('Enter');
    await until(async () => assert.deepEqual(await page.locator('.roots a').allTextContents(), ['k-ro/', 'k-rw/']));
    await page.getByRole('link', { name: 'k-ro/' }).click();
    await row(page, 'a').click();
    await pane(page).getByText('read-only').waitFor();
    await pane(page).getByText('Changed byadmin').waitFor();
    assert.equal(await button(page, 'Edit').count(), 0);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= 360));
    assert.ok(!(await page.content()).includes(token));
    assert.equal(await runCurl(pane(page), { env: { CONSENS_TOKEN: token }, cwd: cluster.directory }), 'is k-ro/a');

    await page.goto(`${node.url}/-/ui/#/keys?key=k-secret/a`);
    await page.getByText('This token may not read this key').waitFor();
    await button(page, 'New key').click();
    assert.equal(await page.getByLabel('Key', { exact: true }).inputValue(), 'k-rw/');
    await page.getByLabel('Key', { exact: true }).fill('k-ro/b');
    await page.keyboard.press('Enter');
    await page.getByText('may write only keys that start with k-rw/').waitFor();
    await page.getByLabel('Key', { exact: true }).fill('k-rw/b');
    await page.keyboard.press('Enter');
    await button(page, 'Edit').waitFor();
    await page.getByRole('link', { name: 'Back to the list' }).click();
    await hasLabels(page, ['a', 'b']);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= 360));
});

test('keys: more pages than the browser has connections all stay current', async (rig) => {
    const node = await sharedNode(rig);
    await node.must('PUT', '/pages/k', { body: 'before' });
    const pages = [await rig.open(node, '#/keys?prefix=pages/&key=pages/k')];
    while (pages.length < 6) {
        pages.push(await pages[0].context().newPage());
        await pages.at(-1).goto(pages[0].url());
        await pages.at(-1).getByText('Live', { exact: true }).waitFor();
    }
    await pages[1].getByText('Waiting', { exact: true }).waitFor();
    await transact(node, [['put', 'pages/k', 'after'], ['put', 'pages/new', '']]);
    for (const page of pages) await pane(page).getByText('after', { exact: true }).waitFor();
    await row(pages[0], 'new').waitFor();
    for (const page of pages.splice(4)) await page.close();
    await pages[0].getByRole('region', { name: 'Changes' }).getByText('pages/new').waitFor();
});

test('keys: a failed request restarts the watch, whose connection may be dead too', async (rig) => {
    const page = await rig.open(await sharedNode(rig), '#/keys?prefix=silent/');
    rig.allow(/ERR_FAILED/);
    await page.getByText('Live', { exact: true }).waitFor();
    await page.route('**/-/status', (route) => route.abort());
    await page.getByText('Reconnecting').waitFor();
    await Promise.all([page.waitForRequest(/\?watch/), page.unroute('**/-/status')]);
    await page.getByText('Live', { exact: true }).waitFor();
});
