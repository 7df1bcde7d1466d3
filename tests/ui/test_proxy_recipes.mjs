// The recipes of config/docs/proxies.md. PROXIES names the proxies, and all recipes then run with each of them.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { button, pane, stored } from './keys_support.mjs';
import { NAME, PASSWORD, startProxy } from './proxies.mjs';
import { screenshot, test } from './rig.mjs';

const KINDS = process.env.PROXIES?.split(' ') ?? ['nginx', 'caddy'];
const LISTED = { nodes: 1, settings: `server\n    http\n        names = "${NAME}"` };
// Chromium ignores that policy over plain HTTP, and says so.
const ENDED = /net::ERR_|Cross-Origin-Opener-Policy/;

const dialog = (page) => page.getByRole('dialog');
const withHostAndPassword = (recipe) => recipe.replace('Host $http_host;',
    'Host $host; auth_basic kv; auth_basic_user_file /etc/consens/htpasswd;');
const withPassword = (url) => url.replace('//', `//${PASSWORD}@`);
let keyCount = 0;

async function beginKey(page, key, value) {
    await button(page, 'New key').click();
    await page.getByLabel('Key', { exact: true }).fill(key);
    await dialog(page).getByRole('textbox', { name: 'Value' }).fill(value);
}

/** Downloads a backup, writes and reads a key, and sees a change in the live feed. Begins in the cluster view. */
async function useEverything(page, node) {
    await button(page, 'Download backup').click();
    assert.doesNotMatch(await dialog(page).locator('.curl code').textContent(), /--cacert/);
    const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Download').click()]);
    assert.ok(fs.statSync(await download.path()).size > 0);

    const key = `recipes/${++keyCount}`;
    await page.getByRole('link', { name: 'Keys' }).click();
    const feed = page.getByRole('region', { name: 'Changes' });
    await feed.getByText('Live', { exact: true }).waitFor();
    await node.must('PUT', `/${key}-outside`);
    await feed.getByRole('link', { name: `${key}-outside` }).waitFor();
    await beginKey(page, key, 'through the proxy');
    await button(dialog(page), 'Create').click();
    await pane(page).getByText('through the proxy').waitFor();
    assert.equal(`${await stored(node, key)}`, 'through the proxy');
    await page.locator('.tree-label').first().waitFor();
}

for (const kind of KINDS) {
    test(`recipes: ${kind}, the shortest`, async (rig) => {
        rig.allow(ENDED);
        const cluster = await rig.sharedCluster(kind === 'nginx' ? LISTED : { nodes: 1 });
        for (const edit of kind === 'nginx' ? [undefined, withHostAndPassword] : [undefined]) {
            const { url } = await startProxy(rig, kind, 0, cluster, edit);
            const page = await rig.page();
            await page.goto(edit ? withPassword(url) : url);
            await useEverything(page, cluster.nodes[0]);
        }
    });

    test(`recipes: ${kind}, under a path, with a password, to a secure cluster`, async (rig) => {
        rig.allow(ENDED, /status of (403|502)/);
        const cluster = await rig.cluster({ nodes: 1, secure: true });
        const { url, log } = await startProxy(rig, kind, 1, cluster);
        const page = await rig.page();
        // The browser gets the password only once, as from a person.
        await page.goto(`${withPassword(url)}/kv/`);
        await page.getByRole('heading', { name: 'Log in' }).waitFor();
        for (const entry of ['/kv/-/ui', '/kv']) {
            await page.goto(url + entry);
            assert.equal(page.url(), `${url}/kv/-/ui/`);
        }
        for (const token of ['wrong', cluster.adminToken]) {
            await page.getByLabel('Token', { exact: true }).fill(token);
            await page.keyboard.press('Enter');
            if (token === 'wrong') await page.getByText('does not begin with cs1_').waitFor();
        }
        await useEverything(page, cluster.nodes[0]);
        await cluster.nodes[0].kill();
        await page.getByRole('alert').getByText('The proxy answered with status 502').waitFor();
        assert.ok(!log().includes(cluster.adminToken));
        const cookies = JSON.stringify(await page.context().cookies());
        assert.ok(cookies.includes('consens-mask-') && !cookies.includes(cluster.adminToken));
    });

    if (kind !== 'nginx' && !process.env.PROXIES) continue;
    test(`recipes: ${kind}, with single sign-on that expires during an edit`, async (rig) => {
        rig.allow(ENDED);
        const cluster = await rig.sharedCluster({ nodes: 1 });
        const [node] = cluster.nodes;
        const { url, expire } = await startProxy(rig, kind, 2, cluster);
        const page = await rig.page();
        await page.goto(url);
        await useEverything(page, node);
        const key = `recipes/expired-${kind}`;
        await beginKey(page, key, 'kept');
        expire();
        await button(dialog(page), 'Create').click();
        await dialog(page).getByText('log in again in another tab').waitFor();
        await page.getByText('Log in at the proxy').waitFor();
        assert.equal(await stored(node, key), null);
        await screenshot(page, 'proxy-expired');

        const [tab] = await Promise.all([
            page.context().waitForEvent('page'), dialog(page).getByRole('link', { name: 'Log in again' }).click(),
        ]);
        await tab.getByRole('link', { name: 'Keys' }).waitFor();
        await tab.close();
        await button(dialog(page), 'Send again').click();
        await dialog(page).waitFor({ state: 'detached' });
        assert.equal(`${await stored(node, key)}`, 'kept');
        await page.getByText('Log in at the proxy').waitFor({ state: 'detached' });
    });
}

test('recipes: other sites cannot read or write through nginx or to the node, also by DNS rebinding', async (rig) => {
    rig.allow(ENDED, /status of 40[34]/, /CORS|Fetch API cannot load/, /^foreign request: /);
    const cluster = await rig.sharedCluster(LISTED);
    const [node] = cluster.nodes;
    // A page without the node's Content-Security-Policy, under any name and on the proxy's port.
    const { url, port } = await startProxy(rig, 'nginx', 0, cluster,
        (recipe) => recipe.replace('location /', 'location /site { default_type text/html; return 200 "site"; } $&'));
    const other = await startProxy(rig, 'nginx', 0, cluster,
        (recipe) => recipe.replace(/proxy_pass .*/, 'default_type text/html; return 200 "site";'));
    const page = await rig.page();
    const attack = async (site, target) => {
        await page.goto(`${site}/site`);
        await page.evaluate(async (base) => {
            const body = '{"then":[["put","forged","x"]]}';
            const headers = { 'X-Consens-Page': '1', 'X-Forwarded-Proto': 'https', 'X-Forwarded-Host': 'localhost' };
            const forms = [{}, { headers }, { mode: 'no-cors', headers },
                { mode: 'same-origin', referrerPolicy: 'no-referrer', headers }];
            await Promise.allSettled(forms.flatMap((form) => [
                fetch(`${base}/-/txn`, { method: 'POST', body, ...form }),
                fetch(`${base}/forged`, { method: 'PUT', body, ...form }),
            ]));
        }, target);
        return stored(node, 'forged');
    };
    const rebound = `http://evil.test:${port}`;
    for (const site of [other.url, `http://wiki.corp.test:${port}`, `http://127.0.0.1:${other.port}`, rebound]) {
        for (const target of [url, node.url, `http://${NAME}:${node.port}`]) {
            assert.equal(await attack(site, target), null, `${site} to ${target}`);
        }
    }
    assert.equal(await attack(rebound, rebound), null);
    assert.notEqual(await attack(url, url), null);
    const read = async (site) => {
        await page.goto(`${site}/site`);
        return page.evaluate(async () => (await fetch('/forged', { referrerPolicy: 'no-referrer' })).status);
    };
    assert.deepEqual([await read(url), await read(rebound)], [200, 403]);
    await page.goto(`${rebound}/-/ui/#/keys`);
    await page.getByText('add the name to the setting server/http/names').first().waitFor();
});

test('recipes: no response of a proxy counts as a value or a success', async (rig) => {
    rig.allow(ENDED, /status of/);
    const { nodes: [node] } = await rig.sharedCluster({ nodes: 1 });
    const page = await rig.open(node);
    await page.route('**/answer/*', (route) => route.fulfill({
        status: Number(route.request().url().split('/').pop()), contentType: 'text/html', body: '<h1>Sign in</h1>',
    }));
    const outcomes = await page.evaluate(async () => {
        const { send } = await import('/-/ui/api.js');
        return Promise.all([200, 401, 404, 412, 413, 504].map((status) =>
            send({ method: 'PUT', path: `/answer/${status}` }).catch((e) => `${e.status} ${e.code} ${e.applied}`)));
    });
    assert.deepEqual(outcomes, ['0 proxy_login unknown', '0 proxy_login no', '0 proxy unknown', '0 proxy unknown',
        '0 proxy_limit no', '0 proxy unknown']);
});
