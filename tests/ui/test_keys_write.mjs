// The keys view's writes: exact bytes, conflicts, unknown outcomes and deletion.
import assert from 'node:assert/strict';
import {
    area, button, confirm, dialog, hexPathOf, pane, pathOf, runCurl, sharedNode, stored, text,
} from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

test('keys: any key can be created, read and deleted, also with the curl lines shown', async (rig) => {
    const node = await sharedNode(rig);
    const page = await rig.open(node, '#/keys');
    rig.allow(/status of 404/);
    const keys = [
        ['..', '..'],
        ['-/x', '-/x'],
        ['/odd//../', '/odd//../'],
        ['odd/<b>\'$(id)" ?#%+&[1]', 'odd/<b>\'$(id)" ?#%+&[1]'],
        ['odd/\\x{ff}\\x{00}\\\\u{202e}', Buffer.from('odd/\xff\0\\\xe2\x80\xae', 'latin1')],
    ];
    for (const [typed, key] of keys) {
        await button(page, 'New key').click();
        await page.getByLabel('Key', { exact: true }).fill(typed);
        await area(page).fill('first');
        if (typed.endsWith('/')) await button(dialog(page), 'Create').click();
        await confirm(page, typed.endsWith('/') ? 'Create it anyway' : 'Create');
        assert.equal(await text(node, key), 'first');
        await pane(page).getByRole('heading', { name: typed, exact: true }).waitFor();
        await page.getByRole('treeitem', { selected: true }).waitFor();
        assert.match(await runCurl(pane(page)), /first/);

        // The page's own request then repeats that of curl, so it is applied only once.
        await button(page, 'Edit').click();
        await area(page).fill('@it\'s\n$HOME');
        await runCurl(dialog(page));
        assert.equal(await text(node, key), '@it\'s\n$HOME');
        await confirm(page, 'Save');
        await pane(page).getByText('$HOME').waitFor();

        await button(page, 'Delete').click();
        await runCurl(dialog(page));
        assert.equal(await stored(node, key), null);
        await confirm(page, 'Delete');
    }
    assert.equal(await page.locator('main b').count(), 0);
});

test('keys: an edit keeps the TTL, the owner and every byte that it does not touch', async (rig) => {
    const node = await sharedNode(rig);
    await node.must('PUT', '/bytes/owner');
    const cases = [
        ['\ufeffa\r\nb\r\n', 'c\n', '\ufeffa\r\nb\r\nc\r\n'],
        ['a\r\nb\n\r', ' 63', 'a\r\nb\n\rc'],
        [Buffer.from([0, 0xff]), '80', Buffer.from([0, 0xff, 0x80])],
    ];
    const page = await rig.page();
    for (const [index, [before, typed, after]] of cases.entries()) {
        const key = `bytes/${index}`;
        await node.must('PUT', `/${key}?ttl=1h&owner=bytes/owner`, { body: before });
        await page.goto(`${node.url}/-/ui/#/keys?prefix=bytes/&key=${key}`);
        await pane(page).getByRole('heading', { name: key }).waitFor();
        await button(page, 'Edit').click();
        await page.keyboard.press('Control+End');
        await page.keyboard.type(typed);
        if (index === 2) await runCurl(dialog(page));
        await page.keyboard.press('Control+Enter');
        await dialog(page).waitFor({ state: 'detached' });
        const { bytes, headers } = await node.must('GET', pathOf(key));
        assert.deepEqual(bytes, Buffer.from(after));
        assert.deepEqual([headers['consens-ttl-ms'], headers['consens-owner']], ['3600000', 'bytes/owner']);
    }

    await pane(page).getByText('00 ff 80').waitFor();
    await button(page, 'Edit').click();
    await button(dialog(page), 'File').click();
    const buffer = Buffer.alloc(100_000, 0xfe);
    await page.getByLabel('File with the value').setInputFiles({ name: 'v', mimeType: 'text/plain', buffer });
    await page.getByText('Replace FILE with').waitFor();
    await confirm(page, 'Save');
    assert.ok(buffer.equals(await stored(node, 'bytes/2')));

    await page.goto(`${node.url}/-/ui/#/keys?prefix=bytes/&key=bytes/0`);
    await pane(page).getByRole('heading', { name: 'bytes/0' }).waitFor();
    await button(page, 'Edit').click();
    await page.getByLabel('End lines with CRLF').uncheck();
    await confirm(page, 'Save');
    assert.equal(await text(node, 'bytes/0'), '\ufeffa\nb\nc\n');
});

test('keys: a conflict shows both values, and only the user overwrites', async (rig) => {
    const node = await sharedNode(rig);
    await node.must('PUT', '/race/k', { body: 'old' });
    const page = await rig.open(node, '#/keys?prefix=race/&key=race/k');
    rig.allow(/status of (404|412)/);
    await button(page, 'Edit').click();
    await area(page).fill('mine');
    await node.must('PUT', '/race/k', { body: 'theirs' });
    await page.locator('.keys-pane').getByText('theirs').waitFor();
    await page.keyboard.press('Escape');
    await button(page, 'Save').click();
    await dialog(page).getByText('The key has changed').waitFor();
    assert.equal(await dialog(page).getByRole('group', { name: 'Stored value' }).textContent(), 'theirs');
    assert.equal(await area(page).inputValue(), 'mine');
    assert.equal(await text(node, 'race/k'), 'theirs');
    await screenshot(page, 'keys-conflict');
    await confirm(page, 'Overwrite with mine');
    assert.equal(await text(node, 'race/k'), 'mine');

    await button(page, 'New key').click();
    await page.keyboard.type('k\n');
    await dialog(page).getByText('This key exists already').waitFor();
    await confirm(page, 'Keep the stored value');
    await pane(page).getByText('mine').waitFor();

    await node.must('PUT', '/race/part?owner=race/k');
    await button(page, 'Delete').click();
    await dialog(page).getByText(/also deletes the 1 key that it owns.*race\/part/).waitFor();
    await node.must('PUT', '/race/k', { body: 'newer' });
    await button(dialog(page), 'Delete').click();
    await dialog(page).getByText('newer').waitFor();
    assert.equal(await text(node, 'race/k'), 'newer');
    await dialog(page).getByText('race/part').waitFor();
    await button(dialog(page), 'Delete anyway').waitFor();
    await node.must('PUT', '/race/part?owner=race/k', { body: 'unseen' });
    await button(dialog(page), 'Delete anyway').click();
    await dialog(page).getByText('The keys that it owns have changed').waitFor();
    await node.must('PUT', '/race/late?owner=race/k');
    await button(dialog(page), 'Delete').click();
    await dialog(page).getByText('race/late').waitFor();
    assert.equal(await text(node, 'race/k'), 'newer');
    await button(dialog(page), 'Delete with all that it owns').click();
    await confirm(page, 'Delete anyway');
    assert.equal(await stored(node, 'race/part'), null);
    await page.getByText('This key was deleted').waitFor();
    await until(() => pane(page).evaluate((element) => element.contains(document.activeElement)));
});

test('keys: a 504 is an unknown outcome until a retry settles it', async (rig) => {
    const node = await sharedNode(rig);
    const page = await rig.open(node, '#/keys?prefix=lost/');
    rig.allow(/status of 50[34]/);
    const problems = [
        { status: 503, applied: 'no', detail: 'first refusal' },
        { status: 504, applied: 'unknown', detail: 'no result' },
        { status: 503, applied: 'no', detail: 'second refusal' },
    ];
    await page.route(`**${hexPathOf('lost/k')}`, async (route) => {
        const problem = problems.shift();
        if (!problem) return route.continue();
        if (problem.status === 504) await route.fetch();
        return route.fulfill({ status: problem.status, json: problem, headers: { 'Consens-Node': 'n1' } });
    });
    await button(page, 'New key').click();
    await page.keyboard.type('k\n');
    await page.getByText('Nothing was changed. First refusal.').waitFor();
    await button(page, 'Create').click();
    await page.getByText(/The outcome is unknown.*No result/).waitFor();
    assert.ok(await area(page).isDisabled());
    await button(page, 'Send again').click();
    await page.getByText(/The outcome is unknown.*Second refusal/).waitFor();
    await confirm(page, 'Send again');
    assert.equal((await node.must('GET', '/lost/k')).headers['consens-version'], '1');
});

test('keys: a deletion does not conflict with the save just before it', async (rig) => {
    const node = await sharedNode(rig);
    await node.must('PUT', '/own/k', { body: 'old' });
    const page = await rig.open(node, '#/keys?prefix=own/&key=own/k');
    rig.allow(/status of 404/);
    await button(page, 'Edit').click();
    let releaseReads;
    const released = new Promise((resolve) => (releaseReads = resolve));
    let isSaved = false;
    await page.route(`**${hexPathOf('own/k')}*`, async (route) => {
        if (route.request().method() === 'PUT') isSaved = true;
        else if (isSaved) await released;
        await route.continue();
    });
    await confirm(page, 'Save');
    await button(page, 'Delete').click();
    releaseReads();
    await confirm(page, 'Delete');
    assert.equal(await stored(node, 'own/k'), null);
});
