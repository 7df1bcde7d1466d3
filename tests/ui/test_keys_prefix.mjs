// Exporting, measuring and deleting a prefix. PREFIX_KEYS sets the size of the large one.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { button, confirm, dialog, pathOf, sharedNode, stored, transact } from './keys_support.mjs';
import { screenshot, test } from './rig.mjs';

const PREFIX_KEYS = Number(process.env.PREFIX_KEYS ?? 1500);
const count = async (node, prefix) => Number((await node.must('GET', `/${prefix}?count`)).text);

test('prefix: an export has one revision, and consens import restores every byte', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 1 });
    const [node] = cluster.nodes;
    const bytes = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
    await node.must('PUT', '/out/z?ttl=1h', { body: '{"n":1.0}\r\n' });
    await node.must('PUT', '/out/a?owner=out/z');
    await node.must('PUT', '/out/dir%2F', { body: '\ufeff\0\u2028' });
    for (const last of [1, 2, 3]) {
        const key = Buffer.from(`out/m//../%2f&\xff\n${last}`, 'latin1');
        await node.must('PUT', pathOf(key), { body: Buffer.alloc(700_000, bytes) });
    }
    await node.must('PUT', '/outside');
    const contents = async () => (await cluster.command('ls', 'out/', '--json', '--keys')).trim().split('\n')
        .map((line) => JSON.parse(line)).map(({ key, ttl_ms, owner }) => ({ key, ttl_ms, owner }));
    const values = async (items) => Promise.all(
        items.map(({ key }) => stored(node, key.base64 ? Buffer.from(key.base64, 'base64') : key)));
    const before = await contents();
    const valuesBefore = await values(before);

    const page = await rig.open(node, '#/keys?prefix=out/');
    await page.route(/after-hex/, async (route) => {
        await transact(node, [['put', 'out/y', 'late'], ['put', 'out/z', 'late']]);
        await route.continue();
    }, { times: 1 });
    const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Export').click()]);
    await page.getByText('Exported 6 keys').waitFor();
    assert.equal(await count(node, 'out/'), 7);
    await node.must('DELETE', '/out/?recurse');
    const lines = (await readFile(await download.path(), 'utf8')).trim().split('\n');
    assert.deepEqual(lines.map((line) => line.match(/, "export":"(.+)"}$/)?.[1] ?? '').join(), 'start,,,,,6 keys');
    await cluster.command('import', await download.path());
    assert.deepEqual(await contents(), before);
    assert.deepEqual(await values(before), valuesBefore);

    rig.allow(/status of 410/);
    await confirm(page, 'Close');
    const lost = { status: 410, json: {}, headers: { 'Consens-Node': 'n1' } };
    await page.route(/after-hex/, (route) => route.fulfill(lost));
    await button(page, 'Export').click();
    await page.getByText('No file was saved. The node dropped the revision').waitFor();
});

test('prefix: sizes are summed across pages, and the largest comes first', async (rig) => {
    const node = await sharedNode(rig);
    await transact(node, Array.from({ length: 120 }, (_, i) => ['put', `size/a${i}`, 'ü']));
    for (const i of [1, 2, 3]) await node.must('PUT', `/size/logs/${i}/x`, { body: Buffer.alloc(700 * 1024, 0xff) });
    await node.must('PUT', pathOf(Buffer.from('size/<b>\xff', 'latin1')), { body: 'x'.repeat(91) });
    const page = await rig.open(node, '#/keys?prefix=size/');
    await button(page, 'Sizes').click();
    await page.getByText('2.05 MiB in 124 keys under size/. These are the largest 100 of 122 entries.').waitFor();
    const cells = (index) => dialog(page).getByRole('row').nth(index).locator('th, td').allTextContents();
    assert.deepEqual(await cells(1), ['size/logs/', '3', '2.05 MiB', '100%']);
    assert.deepEqual(await cells(2), ['size/<b>\\x{ff}', '1', '100 B', '0%']);
    await screenshot(page, 'sizes');
    await dialog(page).getByRole('link', { name: 'size/logs/' }).click();
    await page.waitForURL(/prefix=size\/logs\/$/);
    await dialog(page).waitFor({ state: 'detached' });
});

test('prefix: a deletion counts first, and takes no key that it has not announced', async (rig) => {
    const node = await sharedNode(rig);
    for (let at = 0; at < PREFIX_KEYS - 4; at += 1000) {
        const length = Math.min(1000, PREFIX_KEYS - 4 - at);
        await transact(node, Array.from({ length }, (_, i) => ['put', `wipe/${at + i}`, '']));
    }
    await node.must('PUT', '/wipe/a?owner=wipe/999');
    await node.must('PUT', '/wiped-too/1?owner=wipe/999');
    await node.must('PUT', '/wipe0');
    const label = (less) => `Delete ${(PREFIX_KEYS - less).toLocaleString('en')} keys`;
    const page = await rig.open(node, '#/keys');
    rig.allow(/status of 412/);
    await button(page, 'Export').waitFor();
    assert.equal(await button(page, 'Delete prefix').count(), 0);
    await page.getByLabel('Starts with').fill('wipe/');
    await button(page, 'Delete prefix').click();
    await dialog(page).getByText(/also deletes 1 key that they own outside.*wiped-too\/1/).waitFor();

    await node.must('PUT', '/wipe/late');
    await button(page, label(2)).click();
    await page.getByText('Keys were added or changed').waitFor();
    await button(page, `${label(1)} anyway`).waitFor();
    await node.must('PUT', '/wiped-too/2?owner=wipe/7');
    await button(page, `${label(1)} anyway`).click();
    await page.getByText('The keys that they own have changed').waitFor();
    await dialog(page).getByText('wiped-too/2').waitFor();
    assert.equal(await count(node, 'wipe/'), PREFIX_KEYS - 2);

    await node.must('PUT', '/wipe/0', { body: 'a new value no longer stops it' });
    await confirm(page, `${label(0)} anyway`);
    assert.deepEqual([await count(node, 'wipe/'), await count(node, 'wiped-too/')], [0, 0]);
    assert.notEqual(await stored(node, 'wipe0'), null);
});

test('prefix: a deletion offers its undo', async (rig) => {
    const node = await sharedNode(rig);
    const page = await rig.open(node, '#/keys');
    const cases = [
        ['back/', 'back/a'], ["-it's $a/", "-it's $a/a"], ['odd\\x{ff}/', Buffer.from('odd\xff/a', 'latin1')],
    ];
    for (const [prefix, key] of cases) {
        await node.must('PUT', pathOf(key), { body: 'kept' });
        await page.getByLabel('Starts with').fill(prefix);
        await page.waitForURL(new RegExp(`prefix=${prefix.slice(0, 3)}`));
        await button(page, 'Delete prefix').click();
        await confirm(page, 'Delete 1 key');
        await screenshot(page, 'undo');
        assert.equal(await stored(node, key), null);
        await button(page, 'Undo').click();
        await page.getByText('1 key will be restored').waitFor();
        await confirm(page, 'Undo');
        assert.equal(String(await stored(node, key)), 'kept');
    }
});

test('prefix: a deletion that the history cannot hold asks first', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1, settings: 'server\n    limits\n        history = 8M' });
    const body = Buffer.alloc(1024 * 1024);
    await node.must('PUT', '/owner');
    for (let i = 0; i < 9; i++) {
        await node.must('PUT', `/large/${i}`, { body });
        await node.must('PUT', `/owned/${i}?owner=owner`, { body });
    }
    rig.allow(/status of 40[49]/); // the page may read the deleted key again
    const cases = [
        ['prefix=large/', 'Delete prefix', 'Delete 9 keys', 'large/'],
        ['key=owner', 'Delete', 'Delete', 'owned/'],
    ];
    for (const [query, opener, submit, prefix] of cases) {
        const page = await rig.open(node, `#/keys?${query}`);
        await button(page, opener).click();
        await button(dialog(page), submit).click();
        await dialog(page).filter({ hasText: /has room for.*Only a backup could bring these keys back/ }).waitFor();
        await screenshot(page, 'not-undoable');
        assert.equal(await count(node, prefix), 9);
        await confirm(page, 'Delete for good');
        assert.equal(await count(node, prefix), 0);
    }
});

test('prefix: a token exports what it may read, and deletes only what it may write', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    for (const key of ['p-ro/a', 'p-ro/%FF%FFa', 'p-ro0']) await node.must('PUT', `/${key}`);
    const page = await rig.open(node, '#/keys?prefix=p-ro/');
    rig.allow(/status of 40[01]/);
    const token = await cluster.addToken('prefix', '--read', 'p-ro/', '--write', 'p-ro/a', '--partial');
    await page.getByLabel('Token').fill(token);
    await page.keyboard.press('Enter');
    await button(page, 'Export').click();
    await page.getByText('Exported 2 keys').waitFor();
    await confirm(page, 'Close');
    assert.equal(await button(page, 'Delete prefix').count(), 0);
    await page.getByLabel('Starts with').fill('p-ro/a');
    await button(page, 'Delete prefix').click();
    await page.getByText('it also matches longer names').waitFor();
    await page.getByText('keys that this token cannot read').waitFor();
    await button(page, 'Delete 1 key').click();
    await page.getByText(/Nothing was changed.*does not end in/).waitFor();
    await page.getByLabel('Allow a partial prefix').check();
    await confirm(page, 'Delete 1 key');
    assert.equal(await count(node, 'p-ro/'), 1);
});
