// A key's history: its changes, their differences, its end, and restoring.
import assert from 'node:assert/strict';
import { button, confirm, dialog, sharedNode, stored, text } from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const options = (page) => page.getByRole('option');
const hasTexts = (locator, expected) => until(async () => assert.deepEqual(await locator.allTextContents(), expected));

test('history: it lists values and deletions, compares them, and restores one by compare-and-swap', async (rig) => {
    const node = await sharedNode(rig);
    const first = '{"pool":5,"id":12345678901234567890,"hosts":["a","b"]}';
    await node.must('PUT', '/past/k', { body: first });
    await node.must('PUT', '/past/k', { body: first.replace(':5', ':50') });
    await node.must('DELETE', '/past/k');
    await node.must('PUT', '/past/owner');
    await node.must('PUT', '/past/k?owner=past/owner', { body: Buffer.from([0xff, 1, 2]) });
    await node.must('DELETE', '/past/owner');
    await node.must('PUT', '/past/k?ttl=1h', { body: Buffer.from([0xff, 0, 1, 2]) });
    await node.must('DELETE', '/past/k');
    const page = await rig.open(node, '#/keys?prefix=past/k');
    rig.allow(/status of (404|412)/);
    await page.getByRole('link', { name: 'Look for a deleted key' }).click();
    await button(page, 'History').click();
    await page.getByText('This is the whole history').waitFor();
    await hasTexts(options(page).locator('.badge'),
        ['deleted', 'created', 'deleted with its owner', 'created', 'deleted', 'updated', 'created']);
    await page.getByRole('button', { name: /^Restore revision/ }).click();
    await confirm(page, 'Restore');
    assert.deepEqual(await stored(node, 'past/k'), Buffer.from([0xff, 0, 1, 2]));
    assert.equal((await node.must('GET', '/past/k')).headers['consens-ttl-ms'], '3600000');

    await button(page, 'History').click();
    await options(page).nth(4).click();
    await button(page, 'Since then').click();
    await hasTexts(page.locator('del, ins'), ['ff', 'ff 00']);
    await button(page, 'Change').click();
    await page.getByRole('listbox').press('End');
    await page.keyboard.press('ArrowUp');
    await hasTexts(page.locator('del, ins'), ['  "pool": 5,', '  "pool": 50,']);
    await page.keyboard.press('ArrowDown');
    await page.getByRole('button', { name: /^Restore revision/ }).click();
    await node.must('PUT', '/past/k', { body: 'theirs' });
    await button(dialog(page), 'Restore').click();
    await dialog(page).getByText('The key has changed').waitFor();
    assert.equal(await text(node, 'past/k'), 'theirs');
    await confirm(page, 'Overwrite with mine');
    assert.equal(await text(node, 'past/k'), first);
});

test('history: it shows the times that the node has recorded', async (rig) => {
    const node = await sharedNode(rig);
    const timeOf = async (method) => {
        const { headers } = await node.must(method, '/timed');
        return (await node.request('GET', `/timed?revision=${headers['consens-revision']}`)).headers['consens-time'];
    };
    let times;
    await until(async () => { // a node that stalls records nothing
        times = [await timeOf('PUT'), await timeOf('DELETE'), await timeOf('PUT')].reverse();
        assert.ok(times.every(Boolean));
    });
    const page = await rig.open(node, '#/keys?key=timed');
    rig.allow(/status of 404/);
    await button(page, 'History').click();
    for (const [index, time] of times.entries()) {
        const shown = options(page).nth(index).locator('time');
        assert.equal(await shown.getAttribute('datetime'), time);
        assert.match(await shown.textContent(), new RegExp(`\\d\\d:\\d\\d:${time.slice(17, 19)} `));
    }
});

test('history: it loads page by page, bounds a diff, and says where it ends', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1, settings: 'server\n    limits\n        history = 8M' });
    await node.must('PUT', '/gone');
    await node.must('DELETE', '/gone');
    const large = (i) => Array.from({ length: 80_000 }, (_, line) => `${i} ${line}\n`).join('').padEnd(1 << 20, '.');
    for (let i = 0; i < 12; i++) await node.must('PUT', '/k', { body: large(i) });
    for (let i = 0; i < 19; i++) await node.must('PUT', '/k', { body: `small ${i}` });
    const page = await rig.open(node, '#/keys?key=k');
    rig.allow(/status of (404|410)/);
    await button(page, 'History').click();
    await button(page, 'Show older').waitFor();
    assert.equal(await options(page).count(), 20);
    await button(page, 'Show older').click();
    const { headers } = await node.request('GET', '/k?revision=1');
    const begins = `history begins at revision ${headers['consens-oldest-revision']}. `;
    await page.getByText(begins).waitFor();
    await page.getByText(`The key had ${31 - await options(page).count()} earlier values`).waitFor();
    await options(page).nth(19).click();
    await page.getByText('Not all differences are shown').waitFor();
    const rows = [await page.locator('del').count(), await page.locator('ins').count()];
    assert.ok(rows.every((count) => count > 400 && count <= 500));
    await confirm(page, 'Close');

    await page.goto(`${node.url}/-/ui/#/keys?key=gone`);
    await page.getByText('This key does not exist').waitFor();
    await button(page, 'History').click();
    await page.getByText(`${begins}The key has not existed since then.`).waitFor();
});

test('history: it shows who wrote each state, and a change of only the TTL or the owner', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    const token = await cluster.addToken('author', '--write', 'who/');
    const page = await rig.open(node, '#/keys?prefix=who/&key=who/k');
    rig.allow(/status of (40[014]|410)/);
    await page.getByLabel('Token').fill(token);
    await page.keyboard.press('Enter');
    const feed = page.getByRole('region', { name: 'Changes' });
    await feed.getByText('Live', { exact: true }).waitFor();
    await node.must('PUT', '/who/owner');
    await node.must('PUT', '/who/k?ttl=1h', { body: 'same' });
    await node.must('PUT', '/who/k?ttl=2h', { body: 'same', token });
    await node.must('PUT', '/who/k?owner=who/owner', { body: 'same' });
    await node.must('DELETE', '/who/k', { token });
    await hasTexts(feed.locator('li bdi'), ['author', 'admin', 'author', 'admin', 'admin']);
    await button(page, 'History').click();
    await hasTexts(options(page).locator('bdi'), ['author', 'admin', 'author', 'admin']);
    await hasTexts(options(page).getByText(/^(TTL|Owner) /), ['Owner who/owner', 'TTL 2 h 0 min', 'TTL 1 h 0 min']);
    await page.getByText('This is the whole history').waitFor(); // of a cluster that began at a large revision
    await options(page).nth(2).click();
    await hasTexts(dialog(page).locator('dd'), ['1 h 0 min → 2 h 0 min', 'none']);
    await options(page).nth(1).click();
    await hasTexts(dialog(page).locator('dd'), ['2 h 0 min → none', 'none → who/owner']);
    await screenshot(page, 'history-lifetime');
});
