// Finding keys by a part of their name, and telling similar names apart.
import assert from 'node:assert/strict';
import { button, pane, row, sharedNode, transact } from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const found = (page) => page.getByRole('list', { name: 'Found keys' }).getByRole('link');
const hasFound = (page, expected) => until(async () => assert.deepEqual(await found(page).allTextContents(), expected));
const says = (page, text) => page.getByText(text, { exact: true }).waitFor();
const putAll = (node, keys) => transact(node, keys.map((key) => ['put', key, 'its value']));

test('find: a part matches anywhere in a name, and the address keeps the search', async (rig) => {
    const node = await sharedNode(rig);
    await putAll(node, ['find/a/Needle', 'find/hay', 'find/needle ', { base64: btoa('find/\xffneedle') }]);
    const all = ['find/a/Needle', 'find/needle\\x{20}', 'find/\\x{ff}needle'];
    const page = await rig.open(node, '#/keys?prefix=needle');
    await page.getByRole('link', { name: 'Find it anywhere in a name' }).click();
    await hasFound(page, all);
    await page.getByLabel('Starts with').fill('find/');
    await says(page, 'Found 3 in 4 keys. The search is complete.');
    assert.equal(await button(page, 'Delete prefix').count(), 0);
    await page.getByLabel('Contains').press('ArrowDown');
    await page.keyboard.press('Enter');
    await pane(page).getByText('its value').waitFor();
    await page.reload();
    await hasFound(page, all);
    for (const [part, key] of [['e ', all[1]], ['\\x{ff}', all[2]]]) {
        await page.getByLabel('Contains').fill(part);
        await hasFound(page, [key]);
    }
    await page.getByLabel('Contains').fill('');
    await row(page, 'hay').waitFor();
});

test('find: the result follows changes, or says that it does not', async (rig) => {
    const node = await sharedNode(rig);
    await putAll(node, ['live/a-db', 'live/c-db', 'live/web']);
    const page = await rig.open(node, '#/keys?prefix=live/&find=db');
    await says(page, 'Found 2 in 3 keys. The search is complete.');
    await found(page).first().focus();
    await putAll(node, ['live/b-db', 'live/c-db', 'live/mail']);
    await node.must('DELETE', '/live/a-db');
    await hasFound(page, ['live/b-db', 'live/c-db']);
    await page.locator(':focus', { hasText: 'Found 2 in 4 keys. The search is complete.' }).waitFor();

    await putAll(node, Array.from({ length: 500 }, (_, at) => `live/db${at}`));
    await page.getByText('Keys may have been added or deleted since.').waitFor();
    await button(page, 'Search again').click();
    await says(page, 'Found 200 in the first 200 of 504 keys.');
});

test('names: text stays text, and every key can be typed back as it is shown', async (rig) => {
    const node = await sharedNode(rig);
    const plain = [String.raw`C:\x64\bin`, String.raw`C:\x86\bin`, String.raw`\\server\share`, 'end\\'];
    const odd = new Map([['\\x{41}', '\\x{5c}x{41}'], ['\\\xff', '\\\\x{ff}'], ['\xff\\u{41}', '\\x{ff}\\x{5c}u{41}']]);
    const names = [...plain.map((name) => [name, name]), ...odd];
    await putAll(node, names.map(([name]) => ({ base64: btoa(`typed/${name}`) })));
    const page = await rig.open(node, '#/keys?prefix=typed/');
    for (const [, shown] of names) {
        await page.getByLabel('Contains').fill(`typed/${shown}`);
        await hasFound(page, [`typed/${shown}`]);
    }
});

test('find: case and composition do not matter in any script', async (rig) => {
    const node = await sharedNode(rig);
    await putAll(node, ['f/ΟΔΟΣΑ', 'f/İstanbul', 'f/caf\u00e9', 'f/cafe\u0301', { base64: btoa('f/\xffAB') }]);
    const page = await rig.open(node, '#/keys?prefix=f/');
    const both = ['f/cafe\\u{301}', 'f/caf\u00e9'];
    for (const [part, keys] of [['ΟΔΟΣ', ['f/ΟΔΟΣΑ']], ['caf\u00e9', both], ['istanbul', ['f/İstanbul']],
        ['cafe\\u{301}', both], ['ab', ['f/\\x{ff}AB']]]) {
        await page.getByLabel('Contains').fill(part);
        await hasFound(page, keys);
    }
});

test('find: a search is bounded, says how far it came, and continues after a failure', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1 });
    const name = (number) => `k${String(number).padStart(6, '0')}`;
    for (let at = 0; at < 101_000; at += 1000) await putAll(node, Array.from({ length: 1000 }, (_, i) => name(at + i)));
    const page = await rig.open(node, '#/keys?find=100999');
    rig.allow(/ERR_FAILED/);
    await says(page, 'Found none in the first 100,000 of 101,000 keys.');
    await page.route('**/-/json/list', (route) => route.abort());
    await button(page, 'Search further').click();
    await page.getByText('of 101,000 keys. The search has stopped.').waitFor();
    await page.unroute('**/-/json/list');
    await button(page, 'Search further').click();
    await says(page, 'Found 1 in 101,000 keys. The search is complete.');
    await page.getByLabel('Contains').fill('k');
    await says(page, 'Found 200 in the first 200 of 101,000 keys.');
    await button(page, 'Search further').click();
    await hasFound(page, Array.from({ length: 400 }, (_, i) => name(i)));

    // These names exceed the 8 MiB that a transaction may return.
    for (let at = 0; at < 8500; at += 500) {
        await putAll(node, Array.from({ length: 500 }, (_, i) => `long/${at + i}`.padEnd(1000, 'x')));
    }
    await page.getByLabel('Starts with').fill('long/');
    await says(page, 'Found none in 8,500 keys. The search is complete.');
});

test('find: a token searches all of its prefixes, and no other', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    await putAll(cluster.nodes[0], ['f-a/db', 'f-b/db', 'f-c/db', 'f-c/web']);
    const token = await cluster.addToken('find', '--read', 'f-a/', '--read', 'f-c/');
    const page = await rig.open(cluster.nodes[0], '#/keys', { viewport: { width: 360, height: 740 } });
    rig.allow(/status of 401/);
    await page.getByLabel('Token').fill(token);
    await page.keyboard.press('Enter');
    await page.getByLabel('Contains').fill('db');
    await says(page, 'Found 2 in 3 keys. Keys may have been added or deleted since.');
    await putAll(cluster.nodes[0], ['f-c/mail']);
    await button(page, 'Search again').press('Enter');
    await page.locator(':focus', { hasText: 'Found 2 in 4 keys.' }).waitFor();
    await screenshot(page, 'keys-find-stale');
    await found(page).last().click();
    await page.getByRole('link', { name: 'Back to the list' }).click();
    await hasFound(page, ['f-a/db', 'f-c/db']);
});

test('names: similar keys differ on a narrow screen', async (rig) => {
    const node = await sharedNode(rig);
    const long = 'long-'.repeat(20);
    const names = ['a', 'a ', 'a  ', 'a\u00a0', 'a\u200b', 'a\u2800', `${long}1`, `${long}2`, `m${long}1${long}`,
        `m${long}2${long}`, '\u00c5', 'A\u030a', '\u212b'];
    await putAll(node, names.map((name) => `alike/${name}`));
    const page = await rig.open(node, '#/keys?prefix=alike/', { viewport: { width: 360, height: 740 } });
    await row(page, 'a\\x{20}').waitFor();
    const pictures = new Set();
    for (const label of await page.locator('.tree-label').all()) pictures.add((await label.screenshot()).join());
    assert.equal(pictures.size, names.length);
});
