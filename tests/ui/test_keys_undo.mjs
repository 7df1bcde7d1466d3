// The list of recent deletions, and their undo.
import assert from 'node:assert/strict';
import { button, confirm, dialog, pathOf, sharedNode, stored, text, transact } from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const rows = (page) => page.getByRole('list', { name: 'Deletions, newest first' }).getByRole('listitem');
const hasFocus = (locator) => until(() => locator.evaluate((element) => element.contains(document.activeElement)));
const revisionOf = ({ headers }) => Number(headers['consens-revision']);

async function lifetime(node, key) {
    const { headers } = await node.must('GET', pathOf(key));
    return [headers['consens-ttl-ms'], headers['consens-owner']];
}

async function openList(page) {
    await button(page, 'Recent deletions').click();
    await page.getByText('are not listed').waitFor();
}

async function logIn(rig, node, token, fragment) {
    const page = await rig.open(node, fragment);
    await page.getByLabel('Token').fill(token);
    await page.keyboard.press('Enter');
    return page;
}

test('undo: a deletion by curl returns with TTLs and owners, but spares locks and later writes', async (rig) => {
    const node = await sharedNode(rig);
    const lock = (name) => [
        ['put', name, 'me', { ttl_ms: 3_600_000 }], ['put', `${name}/.consens-lock`, '', { owner: name }]];
    await transact(node, [
        ['put', 'undo/owner', 'o', { ttl_ms: 3_600_000 }], ['put', 'undo/a', 'a', { owner: 'undo/owner' }],
        ['put', 'undo-far', 'far', { owner: 'undo/owner' }], ['put', 'undo/early', '1'], ['put', 'undo/late', '1'],
        ...lock('undo/lock'), ...lock('undo/released'), ['put', 'undo/brief', '', { ttl_ms: 1 }],
    ]);
    await node.must('DELETE', '/undo/released?break-lock');
    await until(async () => await stored(node, 'undo/brief') === null);
    const revision = revisionOf(await node.must('POST', '/-/txn', {
        body: JSON.stringify({ then: [['delete', 'undo/lock', { break_lock: true }], ['clear', 'undo/']] }) }));
    await node.must('PUT', '/undo/early', { body: '2' });
    const page = await rig.open(node, '#/keys?prefix=undo/', { viewport: { width: 1366, height: 650 } });
    rig.allow(/status of 404/);
    await openList(page);
    assert.equal(await rows(page).count(), 1);
    assert.match(await rows(page).textContent(),
        new RegExp(`^6 keys.*undo/a.*\\d\\d:\\d\\d:\\d\\d.*revision ${revision}`));
    await button(rows(page), 'Undo').click();
    const preview = (name) => dialog(page).getByRole('list', { name }).getByRole('listitem');
    await preview('4 keys will be restored').getByText('undo-far owned by undo/owner').waitFor();
    assert.deepEqual(await preview('3 keys will not be restored').allTextContents(), [
        'undo/early it has changed since', 'undo/lock it was a lock, and would block others',
        'undo/lock/.consens-lock it was a lock, and would block others']);
    await screenshot(page, 'undo-preview');
    assert.equal(await stored(node, 'undo/a'), null);

    await node.must('PUT', '/undo/late', { body: '2' });
    await button(dialog(page), 'Undo').click();
    await page.getByRole('dialog', { name: 'Restored 3 of 7 keys' })
        .getByText('undo/late it has changed since').waitFor();
    await button(dialog(page), 'Close').click();
    await rows(page).getByText('Nothing left to restore').waitFor();
    await hasFocus(page.getByRole('dialog', { name: 'Recent deletions' }));
    const values = await Promise.all(
        ['/owner', '/a', '-far', '/early', '/late', '/lock'].map((key) => text(node, `undo${key}`)));
    assert.deepEqual(values, ['o', 'a', 'far', '2', '2', undefined]);
    assert.deepEqual(await lifetime(node, 'undo/owner'), ['3600000', undefined]);
    assert.deepEqual(await lifetime(node, 'undo-far'), [undefined, 'undo/owner']);
});

test('undo: 24 values of 900 kB return on default settings, also after a refused page', async (rig) => {
    const node = await sharedNode(rig);
    const values = Array.from({ length: 24 }, (_, i) => Buffer.alloc(900_000, 65 + i));
    for (const [i, body] of values.entries()) await node.must('PUT', `/undo-large/${i}`, { body });
    const page = await rig.open(node, '#/keys?prefix=undo-large/');
    rig.allow(/status of (404|503)/);
    await button(page, 'Delete prefix').click();
    await confirm(page, 'Delete 24 keys');
    await button(page, 'Undo').click();
    await page.getByText('24 keys will be restored').waitFor();
    let writes = 0;
    const refusal = { status: 503, headers: { 'Consens-Node': 'n1' }, json: { detail: 'no quorum', applied: 'no' } };
    await page.route(/\/-\/undo.*yes/, (route) => (++writes === 3 ? route.fulfill(refusal) : route.continue()));
    await button(dialog(page), 'Undo').click();
    await page.getByText(/The undo stopped after 2 of 24 keys. No quorum.*safe to undo it again/).waitFor();
    await confirm(page, 'Undo');
    await page.getByText('Restored 24 keys').waitFor();
    await hasFocus(page.locator('main'));
    for (const [i, value] of values.entries()) assert.ok(value.equals(await stored(node, `undo-large/${i}`)));
    await page.reload();
    await openList(page);
    await rows(page).getByText('Restored').waitFor();
    await node.must('DELETE', '/undo-large/?recurse');
});

test('undo: the list names the user, and the undo keeps to the rights of a token', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    const owned = ['u-a/k', 'u-read/k', 'u-hidden/k'].map((key) => ['put', key, 'v', { owner: 'u-b/owner' }]);
    await transact(node,
        [['put', 'u-b/owner', 'v'], ...owned, ['put', 'u-read/other', ''], ['put', 'u-hidden/other', '']]);
    for (const key of ['u-b/owner', 'u-read/other', 'u-hidden/other']) await node.must('DELETE', `/${key}`);
    const token = await cluster.addToken('undoer', '--write', 'u-a/', '--write', 'u-b/', '--read', 'u-read/');
    rig.allow(/status of (40[014]|410)/);
    const page = await logIn(rig, node, token, '#/keys');
    await openList(page);
    const [forbidden, own, ...rest] = await rows(page).allTextContents();
    assert.match(forbidden, /^1 key by admin.*u-read\/other.*You may not undo it/);
    assert.match(own, /^3 keys by admin \(2 with an owner\)/);
    assert.deepEqual(rest, []);
    await screenshot(page, 'undo-list');
    await button(rows(page), 'Details').click();
    await page.getByText('u-read/other you may not write it').waitFor();
    assert.ok(await button(dialog(page), 'Undo').isDisabled());
    await page.keyboard.press('Escape');
    await button(rows(page), 'Undo').click();
    await page.getByText('2 keys will be restored').waitFor();
    await page.getByText('keys that you may not read are neither listed nor restored').waitFor();
    await button(dialog(page), 'Undo').click();
    await page.getByText('Restored 2 of 3 keys').waitFor();
    assert.deepEqual(await lifetime(node, 'u-a/k'), [undefined, 'u-b/owner']);
    assert.deepEqual([await stored(node, 'u-read/k'), await stored(node, 'u-hidden/k')], [null, null]);
});

test('undo: the list goes back page by page, and says what the history has lost', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1, settings: 'server\n    limits\n        history = 8M' });
    const keys = Array.from({ length: 22 }, (_, i) => `k${i}`);
    await transact(node, keys.map((key) => ['put', key, '']));
    for (const key of keys) {
        await node.must('DELETE', `/${key}`);
        // The search needs a second window for the deletion before these writes.
        for (let i = 0; key === 'k0' && i < 11; i++) {
            await Promise.all(Array.from({ length: 100 }, () => node.must('PUT', '/busy')));
        }
    }
    const page = await rig.open(node, '#/keys');
    rig.allow(/status of (404|410)/);
    await openList(page);
    assert.equal(await rows(page).count(), 20);
    await button(page, 'Search further back').click();
    await page.getByText("This node's history is complete").waitFor();
    assert.deepEqual(await rows(page).locator('.key-name').allTextContents(), keys.toReversed());
    await hasFocus(button(dialog(page), 'Close'));

    for (let i = 0; i < 10; i++) await node.must('PUT', '/large', { body: Buffer.alloc(1 << 20) });
    await button(rows(page).first(), 'Undo').click();
    await page.getByText('history no longer has the deleted values').waitFor();
    assert.ok(await button(dialog(page), 'Undo').isDisabled());
    await page.reload();
    await openList(page);
    await page.getByText(/history begins at revision \d+/).waitFor();
    assert.equal(await rows(page).count(), 0);
});
