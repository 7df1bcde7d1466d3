// Every button that writes, under a double click, a second Enter, and a dialog that closes during its request.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { area, button, dialog, pane, text } from './keys_support.mjs';
import { root } from './modules.mjs';
import { screenshot, test, until } from './rig.mjs';

const isTxn = (word) => (request) => request.url().includes('/-/txn') && request.postData().includes(`["${word}"`);
const is = (method, part) => (request) => request.method() === method && request.url().includes(part);
const go = (page, address) => page.evaluate((hash) => (location.hash = hash), address);
const formOf = (page) => page.locator('dialog:has(form)');
const status = async (node) => (await node.must('GET', '/-/status')).json();
const brakes = async (node) => (await node.must('GET', '/-/callers')).json().brakes.length;
const brake = (node, seconds) =>
    node.must('POST', '/-/brake', { body: JSON.stringify({ caller: 'admin@127.0.0.1', rate: 100_000, seconds }) });
const hasToken = async (node, name) =>
    (await node.must('GET', '/-/tokens')).json().tokens.some((token) => token.name === name);

/**
 * A row for each dialog. `prepare` gets a fresh name, and returns the address at which `opener` finds its button.
 * `fill` completes the form, `matches` recognizes its write, and `isDone` finds the effect in the cluster.
 */
const ACTIONS = [
    {
        name: 'create a key', file: 'keys_editor.js', verb: 'Create', matches: is('PUT', '/-/hex/'),
        prepare: ({ id }) => `#/keys?prefix=${id}/`,
        opener: ({ page }) => button(page, 'New key'),
        fill: ({ page, id }) => dialog(page).getByLabel('Key', { exact: true }).fill(`${id}/k`),
        isDone: async ({ node, id }) => await text(node, `${id}/k`) === '',
    },
    {
        name: 'edit a key', verb: 'Save', matches: is('PUT', '/-/hex/'),
        prepare: async ({ node, id }) => (await node.must('PUT', `/${id}/k`), `#/keys?prefix=${id}/&key=${id}/k`),
        opener: ({ page, id }) => button(pane(page).filter({ hasText: `${id}/k` }), 'Edit'),
        fill: ({ page }) => area(page).fill('new'),
        isDone: async ({ node, id }) => await text(node, `${id}/k`) === 'new',
    },
    {
        name: 'overwrite a key', verb: 'Overwrite with mine', matches: is('PUT', '/-/hex/'),
        prepare: async ({ node, id }) => (await node.must('PUT', `/${id}/k`), `#/keys?prefix=${id}/&key=${id}/k`),
        opener: ({ page, id }) => button(pane(page).filter({ hasText: `${id}/k` }), 'Edit'),
        fill: async ({ page, node, id }) => {
            await area(page).fill('new');
            await node.must('PUT', `/${id}/k`, { body: 'theirs' });
            await button(page, 'Save').click();
        },
        isDone: async ({ node, id }) => await text(node, `${id}/k`) === 'new',
    },
    {
        name: 'delete a key', file: 'keys_delete.js', verb: 'Delete', matches: is('DELETE', '/-/hex/'),
        prepare: async ({ node, id }) => (await node.must('PUT', `/${id}/k`), `#/keys?prefix=${id}/&key=${id}/k`),
        opener: ({ page, id }) => button(pane(page).filter({ hasText: `${id}/k` }), 'Delete'),
        isDone: async ({ node, id }) => await text(node, `${id}/k`) === undefined,
    },
    {
        name: 'delete a prefix', file: 'keys_clear.js', verb: 'Delete 1 key', matches: isTxn('clear'),
        prepare: async ({ node, id }) => (await node.must('PUT', `/${id}/k`), `#/keys?prefix=${id}/`),
        opener: ({ page, id }) => button(page.locator('.keys-bar', { hasText: id }), 'Delete prefix'),
        isDone: async ({ node, id }) => await text(node, `${id}/k`) === undefined,
    },
    {
        name: 'undo a deletion', file: 'keys_undo.js', verb: 'Undo', matches: is('POST', '&yes'),
        prepare: async ({ page, node, id }) => {
            await node.must('PUT', `/${id}/k`, { body: 'kept' });
            await node.must('DELETE', `/${id}/k`);
            await go(page, `#/keys?prefix=${id}/`);
            await button(page.locator('.keys-bar', { hasText: id }), 'Recent deletions').click();
        },
        opener: ({ page }) => button(page.getByRole('listitem'), 'Undo'),
        isDone: async ({ node, id }) => await text(node, `${id}/k`) === 'kept',
    },
    {
        name: 'create a token', file: 'tokens_forms.js', verb: 'Create', matches: is('PUT', '/-/tokens/'),
        prepare: () => '#/tokens',
        opener: ({ page }) => button(page, 'New token'),
        fill: ({ page, id }) => dialog(page).getByLabel('Name').fill(id),
        isDone: ({ node, id }) => hasToken(node, id),
    },
    {
        name: 'change a token', file: 'tokens_forms.js', verb: 'Save', matches: is('PATCH', '/-/tokens/'),
        prepare: async ({ node, id }) => (await node.must('PUT', `/-/tokens/${id}`, { body: '{}' }), '#/tokens'),
        opener: ({ page, id }) => button(page, `Change ${id}`),
        fill: ({ page }) => dialog(page).getByLabel('TTL').fill('1h'),
        isDone: async ({ node, id }) =>
            (await node.must('GET', '/-/tokens')).json().tokens.some(({ name, expires }) => name === id && expires),
    },
    {
        name: 'revoke a token', file: 'tokens_forms.js', verb: 'Revoke', matches: is('DELETE', '/-/tokens/'),
        prepare: async ({ node, id }) => (await node.must('PUT', `/-/tokens/${id}`, { body: '{}' }), '#/tokens'),
        opener: ({ page, id }) => button(page, `Revoke ${id}`),
        isDone: async ({ node, id }) => !await hasToken(node, id),
    },
    {
        name: 'set a brake', file: 'callers_brake.js', verb: 'Brake', matches: is('POST', '/-/brake'),
        prepare: async ({ node }) => (await brake(node, 0), '#/callers'),
        opener: ({ page }) => button(page, 'Brake admin@127.0.0.1'),
        fill: ({ page }) => dialog(page).getByLabel('Rate').fill('100000'),
        isDone: async ({ node }) => await brakes(node) === 1,
    },
    {
        name: 'release a brake', file: 'callers_brake.js', verb: 'Release', matches: is('POST', '/-/brake'),
        prepare: async ({ node }) => (await brake(node, 60), '#/callers'),
        opener: ({ page }) => button(page, 'Release admin@127.0.0.1'),
        isDone: async ({ node }) => await brakes(node) === 0,
    },
    {
        name: 'hand over', file: 'members.js', verb: 'Hand over', matches: is('POST', '/-/leader'),
        prepare: async (trial) => {
            trial.leader = (await trial.cluster.leader()).name;
            await go(trial.page, '#/');
            await trial.page.getByRole('listitem', { name: trial.leader }).getByText('Leader').waitFor();
        },
        opener: ({ page }) => button(page, 'Hand over leadership'),
        isDone: async ({ node, leader }) => ![leader, null].includes((await status(node)).leader),
    },
    {
        name: 'change members', file: 'members.js', verb: 'Change n3 anyway', matches: is('POST', '/-/members/'),
        prepare: () => '#/',
        opener: ({ page }) => button(page, 'Change members'),
        fill: async ({ page }) => {
            await page.getByRole('radio', { name: 'n3 voter' }).check();
            await page.getByRole('radio', { name: 'Make it a replica' }).check();
            await button(page, 'Apply').click();
        },
        isDone: async ({ node }) => (await node.must('GET', '/-/members')).text.includes('replica'),
        revert: ({ node }) => node.must('POST', '/-/members/n3/promote'),
    },
];

/** Calls `attempt` for each action, with a page that shows its opener and counts its writes. */
async function forEachAction(rig, label, attempt) {
    const cluster = await rig.sharedCluster({ nodes: 3, secure: true, settings: '# gestures' });
    const [node] = cluster.nodes;
    const page = await rig.open(node, '#/keys?prefix=none/', { viewport: { width: 1366, height: 650 } });
    rig.allow(/status of (401|404|412)/);
    await page.getByLabel('Token', { exact: true }).fill(cluster.adminToken);
    await page.keyboard.press('Enter');
    await button(page, 'Log out').waitFor();
    const requests = [];
    page.on('request', (request) => requests.push(request));
    for (const [index, action] of ACTIONS.entries()) {
        const trial = { page, cluster, node, id: `${label}-${index}` };
        const address = await action.prepare(trial);
        if (address) await go(page, address);
        const takeWrites = () => requests.splice(0).filter(action.matches).length;
        try {
            await attempt(action, trial, takeWrites);
        } catch (error) {
            throw new Error(`${action.name}: ${error.stack}`, { cause: error });
        }
        await action.revert?.(trial);
        await go(page, '#/keys?prefix=none/');
        await page.evaluate(() => document.querySelectorAll('dialog').forEach((each) => each.close()));
        await dialog(page).waitFor({ state: 'detached' });
    }
}

/** @param twice performs the repeated gesture on a locator */
function repeatedGesture(twice) {
    return async (action, trial, takeWrites) => {
        const { page } = trial;
        takeWrites();
        await twice(page, action.opener(trial));
        assert.equal(takeWrites(), 0);
        // On a slow machine the second Enter may count, and press Cancel.
        if (await formOf(page).count() === 0) await action.opener(trial).click();
        assert.equal(await formOf(page).count(), 1);
        await action.fill?.(trial);
        const submit = button(dialog(page), action.verb);
        await submit.click({ trial: true });
        takeWrites();
        const form = await dialog(page).elementHandle();
        await twice(page, submit);
        await form.waitForElementState('hidden');
        await until(() => action.isDone(trial));
        assert.equal(takeWrites(), 1);
    };
}

test('gestures: the table covers each file that has a dialog that writes', () => {
    const folder = path.join(root, 'src/front/ui');
    const files = fs.readdirSync(folder)
        .filter((file) => fs.readFileSync(path.join(folder, file), 'utf8').includes('new ActionDialog('));
    // The backup of admin.js only reads.
    assert.deepEqual(new Set([...ACTIONS.flatMap(({ file }) => file ?? []), 'admin.js']), new Set(files));
});

test('gestures: a double click on any button that writes sends one request', (rig) =>
    forEachAction(rig, 'click', repeatedGesture((_, control) => control.dblclick())));

test('gestures: two presses of Enter on any button that writes send one request', (rig) =>
    forEachAction(rig, 'enter', repeatedGesture(async (page, control) => {
        await control.click({ trial: true });
        await control.focus();
        const { keyboard } = page;
        await Promise.all([keyboard.down('Enter'), keyboard.up('Enter'), keyboard.down('Enter'), keyboard.up('Enter')]);
    })));

test('gestures: a dialog that closes during its write says so, and then reports the outcome', async (rig) => {
    const ways = [
        (page) => page.keyboard.press('Escape'),
        (page) => button(dialog(page), 'Close').click(),
        (page) => page.evaluate(() => (location.hash = location.hash === '#/' ? '#/callers' : '#/')),
    ];
    await forEachAction(rig, 'close', async (action, trial) => {
        const { page } = trial;
        await action.opener(trial).click();
        await action.fill?.(trial);
        await button(dialog(page), action.verb).click({ trial: true });
        const held = Promise.withResolvers();
        await page.route('**', (route) => (action.matches(route.request()) ? held.resolve(route) : route.continue()));
        await button(dialog(page), action.verb).click();
        const route = await held.promise;
        await ways[ACTIONS.indexOf(action) % ways.length](page);
        await formOf(page).waitFor({ state: 'detached' });
        if (await dialog(page).count() > 0) await page.keyboard.press('Escape');
        const report = page.locator('.outcome');
        await report.getByText('Its outcome is unknown').waitFor();
        assert.ok(!await action.isDone(trial));
        await route.continue();
        await page.unroute('**');
        await report.locator('.notice.ok').waitFor();
        await until(() => action.isDone(trial));
        if (action.name === 'create a token') {
            await screenshot(page, 'outcome');
            await button(report, 'Show the token').click();
            const token = await page.getByRole('group', { name: 'The new token' }).locator('code').textContent();
            assert.equal((await trial.node.must('GET', '/-/whoami', { token })).json().name, trial.id);
        } else {
            await report.getByRole('button').last().click();
        }
    });
});

test('gestures: a closed dialog reports a failure, ends its check, and stops a download', async (rig) => {
    const { nodes: [node] } = await rig.sharedCluster({ nodes: 1 });
    await node.must('PUT', '/closed/k');
    const page = await rig.open(node, '#/keys?prefix=closed/&key=closed/k');
    rig.allow(/status of 50[34]/);
    const hold = async (pattern, matches, act) => {
        const held = Promise.withResolvers();
        await page.route(pattern, (route) => (matches(route.request()) ? held.resolve(route) : route.continue()));
        await act();
        const route = await held.promise;
        await page.keyboard.press('Escape');
        await dialog(page).waitFor({ state: 'detached' });
        return route;
    };
    const submit = () => button(dialog(page), 'Delete').click();
    const failures = [[503, 'no', 'Nothing was changed'], [504, 'unknown', 'may have been applied']];
    for (const [code, applied, report] of failures) {
        await button(page, 'Delete').click();
        const route = await hold('**/-/hex/**', is('DELETE', ''), submit);
        const json = { applied, detail: 'no quorum' };
        await route.fulfill({ status: code, json, headers: { 'Consens-Node': 'n1' } });
        await page.locator('.outcome').getByText(new RegExp(`Delete this key: .*${report}. No quorum`)).waitFor();
        await button(page, 'Dismiss').click();
    }
    await page.unrouteAll();

    await button(page, 'Delete').click();
    await button(dialog(page), 'Delete').click({ trial: true });
    await hold('**/-/txn', (request) => request.postData().includes('owned_by'), submit);
    await page.unrouteAll();
    await page.getByRole('link', { name: 'Cluster' }).click();
    await button(page, 'Download backup').click();
    const aborted = page.waitForEvent('requestfailed', (request) => request.url().includes('/-/snapshot'));
    await hold('**/-/snapshot', () => true, () => button(dialog(page), 'Download').click());
    await aborted;
    assert.equal(await page.locator('.outcome .notice').count(), 0);
    assert.equal(await text(node, 'closed/k'), '');
});
