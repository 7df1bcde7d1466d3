// The editor: JSON, and edits that outlast everything but a save or the user's word.
import assert from 'node:assert/strict';
import {
    area, button, confirm, dialog, hexPathOf, pane, secondClick, sharedNode, stored, text,
} from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const hasValue = (page, expected) => until(async () => assert.equal(await area(page).inputValue(), expected));
const unsaved = (page) => page.getByRole('region', { name: 'Unsaved edits' });
const storage = (page) => page.evaluate(() => JSON.stringify([sessionStorage, localStorage]));

test('editor: JSON is indented token by token, and broken only on confirmation', async (rig) => {
    const node = await sharedNode(rig);
    const compact = '{"2":12345678901234567890,"1":[1.0,1e400,-0,{}],"1":"\\u00e9\\/ \\", {\u2028"}\n';
    const indented = '{\n  "2": 12345678901234567890,\n  "1": [\n    1.0,\n    1e400,\n    -0,\n    {}\n  ],\n'
        + '  "1": "\\u00e9\\/ \\", {\u2028"\n}\n';
    await node.must('PUT', '/json/k', { body: compact });
    const page = await rig.open(node, '#/keys?prefix=json/&key=json/k');
    await button(page, 'Edit').click();
    await button(page, 'Indent JSON').click();
    await hasValue(page, indented);
    await page.keyboard.press('Control+z');
    await hasValue(page, compact);
    await button(page, 'Indent JSON').click();
    await button(page, 'Compact').click();
    await hasValue(page, compact);

    const broken = indented.replace('-0,', '-0');
    await area(page).fill(broken);
    await page.getByText('not valid JSON at line 7, column 5: expected "," or "]"').waitFor();
    await button(page, 'Save').dblclick();
    await page.keyboard.press('Enter');
    await button(page, 'Go to the error').click();
    assert.equal(await area(page).evaluate((field) => field.selectionStart), broken.indexOf('{}'));
    await page.keyboard.press('Control+Enter');
    await button(page, 'Save anyway').waitFor();
    assert.equal(await text(node, 'json/k'), compact);
    await confirm(page, 'Save anyway');
    assert.equal(await text(node, 'json/k'), broken);

    // A value that was not JSON needs no confirmation.
    await button(page, 'Edit').click();
    await area(page).fill('[section]');
    await confirm(page, 'Save');
});

test('editor: Enter keeps the indentation, and can be undone', async (rig) => {
    const node = await sharedNode(rig);
    const yaml = 'pool:\n \tsize: 1';
    await node.must('PUT', '/indent/k', { body: yaml });
    const page = await rig.open(node, '#/keys?prefix=indent/&key=indent/k');
    await button(page, 'Edit').click();
    for (const [keys, expected] of [
        [['Control+End', 'Enter'], `${yaml}\n \t`],
        [['Control+z'], yaml],
        [['Home', 'Enter'], 'pool:\n\n \tsize: 1'],
        [['Control+z', 'End', 'Enter', 'x'], `${yaml}\n \tx`],
        [['Enter', 'Enter'], `${yaml}\n \tx\n \t\n \t`],
    ]) {
        for (const key of keys) await area(page).press(key);
        await hasValue(page, expected);
    }
    await page.keyboard.press('Control+Enter');
    await until(async () => assert.equal(await text(node, 'indent/k'), `${yaml}\n \tx\n \t\n \t`));

    // The view follows the caret.
    await dialog(page).waitFor({ state: 'detached' });
    await button(page, 'Edit').click();
    await area(page).fill('\n  x'.repeat(50));
    await area(page).evaluate((field) => { field.scrollTop = 0; });
    await page.keyboard.press('Enter');
    await until(() => area(page).evaluate((field) => field.scrollTop > 0));
});

test('editor: the JSON check agrees with JSON.parse, and a diff is a shortest one', async (rig) => {
    const page = await rig.open(await sharedNode(rig), '#/keys?prefix=none/');
    const failures = await page.evaluate(async () => {
        const { compactJson, findJsonError, indentJson } = await import('./keys_json.js');
        const { diffLines } = await import('./keys_diff.js');
        let seed = 1;
        const below = (count) => (seed = (seed * 48271) % 2147483647) % count;
        const pick = (items, most) => Array.from({ length: below(most + 1) }, () => items[below(items.length)]);
        const parses = (json) => {
            try {
                return JSON.stringify([JSON.parse(json)]);
            } catch {
                return null;
            }
        };
        const failed = [];
        const sample = '{"a": [0, -1.5e+3, true, null, {}, [ ]], "b\\"\\u00e9": {"c": "x, y"}}';
        for (let i = 0; i < 5000; i++) {
            const at = below(sample.length);
            const inserted = pick([...'{}[],:"\\ \t\n\u00a001.e-u'], 2).join('');
            const json = sample.slice(0, at) + inserted + sample.slice(at + below(3));
            const meaning = parses(json);
            const isKept = !meaning || parses(compactJson(indentJson(json, 1000))) === meaning;
            if (!meaning !== Boolean(findJsonError(json)) || !isKept) failed.push(json);
        }
        const deep = '['.repeat(5e5) + ']'.repeat(5e5);
        if (findJsonError(deep) || indentJson(deep, 2e6)) failed.push('deep');

        for (let i = 0; i < 2000; i++) {
            const [a, b] = [pick([...'abc'], 9), pick([...'abc'], 9)];
            let common = Array(b.length + 1).fill(0);
            for (const line of a) {
                common = b.reduce((row, other, j) => {
                    return [...row, line === other ? common[j] + 1 : Math.max(common[j + 1], row[j])];
                }, [0]);
            }
            const { rows } = diffLines(a, b);
            const without = (sign) => rows.filter((row) => row.sign !== sign).map((row) => row.text).join();
            const isShortest = rows.length === a.length + b.length - common.at(-1);
            if (without('+') !== a.join() || without('-') !== b.join() || !isShortest) failed.push([a, b]);
        }
        return failed;
    });
    assert.deepEqual(failures, []);
});

/** Visits another view, which closes the editor. An editor that was open opens again from its draft. */
async function leaveAndReturn(page) {
    await page.evaluate(() => (location.hash = '#/'));
    await pane(page).waitFor({ state: 'detached' });
    await dialog(page).waitFor({ state: 'detached' });
    await page.goBack();
}

test('editor: an edit outlasts Escape, Cancel, other views and a conflict, but is never stored', async (rig) => {
    const node = await sharedNode(rig);
    await node.must('PUT', '/draft/k?ttl=1h', { body: 'old' });
    const page = await rig.open(node, '#/');
    rig.allow(/status of (404|412)/);
    const prompts = [];
    page.on('dialog', (prompt) => (prompts.push(prompt.type()), prompt.accept()));
    await page.goto(`${node.url}/-/ui/#/keys?prefix=draft/&key=draft/k`);
    await button(page, 'Edit').click();
    await area(page).fill('mine');
    await page.mouse.click(2, 2);
    await page.keyboard.press('Escape');
    await page.getByText('Your edit is not saved.').waitFor();
    await page.keyboard.press('Escape');
    await dialog(page).waitFor({ state: 'detached' });
    await button(page, 'Edit').click();
    await hasValue(page, 'mine');
    await page.goBack();
    await dialog(page).waitFor({ state: 'detached' });
    await page.goForward();
    await hasValue(page, 'mine');
    await button(page, 'Cancel').click();
    await confirm(page, 'Keep as a draft');

    await node.must('PUT', '/draft/k?keep', { body: 'theirs' });
    assert.doesNotMatch(await storage(page), /mine/);
    await leaveAndReturn(page);
    await button(unsaved(page), 'Continue').click();
    await dialog(page).getByText('The key has changed').waitFor();
    await dialog(page).locator('del', { hasText: 'theirs' }).waitFor();
    await node.must('DELETE', '/draft/k');
    await leaveAndReturn(page);
    await dialog(page).getByText('The key no longer exists').waitFor();
    await confirm(page, 'Create it');
    const { text: value, headers } = await node.must('GET', '/draft/k');
    assert.deepEqual([value, headers['consens-ttl-ms']], ['mine', '3600000']);

    await button(page, 'Edit').click();
    await area(page).fill('unwanted');
    await button(page, 'Cancel').click();
    await confirm(page, 'Discard');
    await page.reload();
    await pane(page).getByText('mine').waitFor();
    assert.ok(await unsaved(page).isHidden());
    assert.deepEqual(prompts, []);

    await button(page, 'Edit').click();
    await area(page).fill('lost');
    await page.reload();
    await pane(page).getByText('mine').waitFor();
    assert.deepEqual(prompts, ['beforeunload']);
    assert.ok(await unsaved(page).isHidden());
    assert.doesNotMatch(await storage(page), /lost| draft /);
});

test('editor: an edit outlasts an unknown outcome, a dead node and closing the tab', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1 });
    await node.must('PUT', '/k', { body: 'old' });
    const page = await rig.open(node, '#/keys?key=k');
    rig.allow(/net::ERR_/, /status of 503/);
    await page.route(`**${hexPathOf('k')}?keep`, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await button(page, 'Edit').click();
    await area(page).fill('first');
    await button(page, 'Save').click();
    await page.getByText('The outcome is unknown').waitFor();
    await leaveAndReturn(page);
    await page.getByText('The key has your value already').waitFor();
    await confirm(page, 'Keep the stored value');

    await button(page, 'Edit').click();
    await area(page).fill('second');
    await node.kill();
    await button(page, 'Save').click();
    await button(dialog(page), 'Close').click();
    await confirm(page, 'Keep as a draft');
    const [prompt] = await Promise.all([page.waitForEvent('dialog'), page.close({ runBeforeUnload: true })]);
    await prompt.dismiss();
    await button(unsaved(page), 'Continue').click();
    await hasValue(page, 'second');
    node.start();
    await node.ready();
    await confirm(page, 'Save');
    assert.equal(await text(node, 'k'), 'second');
});

test('editor: an edit outlasts a revoked token, hides from other rights, and ends at a logout', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    await node.must('PUT', '/e-mine/k', { body: 'old' });
    const page = await rig.open(node, '#/keys?key=e-mine/k');
    rig.allow(/status of 401/);
    const logIn = async (name, prefix) => {
        await page.getByLabel('Token').fill(await cluster.addToken(name, '--write', prefix));
        await page.keyboard.press('Enter');
    };
    await logIn('e-first', 'e-mine/');
    await button(page, 'Edit').click();
    await area(page).fill('hunter2');
    await cluster.command('token', 'rm', 'e-first');
    await logIn('e-other', 'e-other/');
    await page.getByText('1 unsaved edit of keys that you may not read').waitFor();
    assert.equal(await dialog(page).count(), 0);
    await cluster.command('token', 'rm', 'e-other');
    await logIn('e-second', 'e-mine/');
    await hasValue(page, 'hunter2');
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify(localStorage)), /hunter2/);
    await button(page, 'Cancel').click();
    await confirm(page, 'Keep as a draft');
    await button(page, 'Log out').click();
    await confirm(page, 'Discard and log out');
    await page.getByLabel('Token').waitFor();
    assert.doesNotMatch(await storage(page), /hunter2/);
});

test('editor: no click, key or resumed draft turns a conflict into an overwrite', async (rig) => {
    const node = await sharedNode(rig);
    await node.must('PUT', '/twice/k', { body: 'old' });
    const page = await rig.open(node, '#/keys?prefix=twice/&key=twice/k', { viewport: { width: 1366, height: 650 } });
    rig.allow(/status of 412/);
    await button(page, 'Edit').click();
    await area(page).fill('mine');
    await node.must('PUT', '/twice/k', { body: 'theirs' });
    await button(page, 'Save').click();
    const overwrite = button(page, 'Overwrite with mine');
    await secondClick(page, overwrite);
    await page.keyboard.press('Enter');
    await button(page, 'Save').click();
    await screenshot(page, 'keys-conflict-low');

    await area(page).press('End');
    await page.keyboard.type('!');
    await leaveAndReturn(page);
    await dialog(page).getByText('The key has changed').waitFor();
    await button(page, 'Save').click();
    await overwrite.waitFor();
    assert.equal(await text(node, 'twice/k'), 'theirs');

    // The consent covers only the value on the screen.
    await node.must('PUT', '/twice/k', { body: 'a third' });
    await overwrite.click();
    await dialog(page).getByRole('group', { name: 'Stored value' }).getByText('a third').waitFor();
    assert.equal(await text(node, 'twice/k'), 'a third');
    await confirm(page, 'Overwrite with mine');
    assert.equal(await text(node, 'twice/k'), 'mine!');
});

test('editor: a field that shows an error sends nothing, also in a resumed draft', async (rig) => {
    const node = await sharedNode(rig);
    const page = await rig.open(node, '#/keys?prefix=refused/');
    rig.allow(/status of 404/);
    const refused = async (pattern) => {
        await button(dialog(page), 'Create').click();
        await dialog(page).getByRole('alert').filter({ hasText: pattern }).waitFor();
    };
    const choose = (size) => page.getByLabel('File with the value')
        .setInputFiles({ name: 'v', mimeType: 'text/plain', buffer: Buffer.alloc(size, 'x') });
    await button(page, 'New key').click();
    await page.keyboard.type('k');
    await button(dialog(page), 'File').click();
    await refused(/Nothing was sent. Choose a file/);
    await choose(3);
    await page.getByText('the content of this file: 3 B').waitFor();
    await choose(3 << 20);
    await refused(/Nothing was sent. A file of 3 MiB is too large/);
    await leaveAndReturn(page);
    await refused(/Nothing was sent. Choose a file/);
    await button(dialog(page), 'Hex').click();
    await area(page).fill('0');
    await refused(/Nothing was sent.*pairs of hexadecimal digits/);
    await area(page).fill('78');
    await dialog(page).getByLabel('TTL').fill('0s');
    await refused(/Nothing was sent. A TTL is longer than 0.*Leave it empty/);
    assert.equal(await stored(node, 'refused/k'), null);
    await dialog(page).getByLabel('TTL').fill('');
    await page.getByText('Nothing was sent').waitFor({ state: 'detached' });
    await confirm(page, 'Create');
    assert.equal(await text(node, 'refused/k'), 'x');
});

test('editor: a save stores the TTL and the owner that the form shows', async (rig) => {
    const node = await sharedNode(rig);
    await node.must('PUT', '/life/owner');
    await node.must('PUT', '/life/k?ttl=1h', { body: 'old' });
    const lifetime = async () => {
        const { headers } = await node.must('GET', '/life/k');
        return [headers['consens-ttl-ms'], headers['consens-owner']];
    };
    const page = await rig.open(node, '#/keys?prefix=life/');
    rig.allow(/status of (404|412)/);
    await button(page, 'New key').click();
    await page.keyboard.type('k\n');
    await page.getByText('Saving changes the TTL from 1h to none.').waitFor();
    await confirm(page, 'Overwrite with mine');
    assert.deepEqual(await lifetime(), [undefined, undefined]);

    await button(page, 'Edit').click();
    await dialog(page).getByLabel('TTL').fill('90m');
    await dialog(page).getByLabel('Owner').fill('life/owner');
    await page.getByText('Saving changes the TTL from none to 90m, and the owner from none to life/owner.').waitFor();
    await confirm(page, 'Save');
    assert.deepEqual(await lifetime(), ['5400000', 'life/owner']);

    await button(page, 'History').click();
    await dialog(page).getByText('old', { exact: true }).first().click();
    await dialog(page).getByRole('button', { name: /^Restore/ }).click();
    await page.getByText('Saving changes the TTL from 90m to 1h, and the owner from life/owner to none.').waitFor();
    await confirm(page, 'Restore');
    assert.deepEqual([await text(node, 'life/k'), ...await lifetime()], ['old', '3600000', undefined]);

    // A renewal makes no revision.
    await button(page, 'Edit').click();
    await area(page).fill('new');
    await node.must('POST', '/life/k?touch&ttl=20s');
    await button(page, 'Save').click();
    await page.getByText('This also changes the TTL from 20s to 1h.').waitFor();
    await confirm(page, 'Overwrite with mine');
    assert.deepEqual(await lifetime(), ['3600000', undefined]);
});
