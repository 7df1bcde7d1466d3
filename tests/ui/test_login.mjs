// Logins of all kinds, and the logout that ends them in all tabs.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { reservePorts } from './cluster.mjs';
import { area, button, confirm, dialog, text } from './keys_support.mjs';
import { PASSWORD, startProxy } from './proxies.mjs';
import { screenshot, test, until } from './rig.mjs';

const REFUSED = /status of 40[13]/;
const form = (page) => page.getByRole('heading', { name: 'Log in' });
const user = (page, name) => page.getByRole('banner').getByText(name, { exact: true });
const storage = (page) => page.evaluate(() => JSON.stringify([{ ...sessionStorage }, { ...localStorage }]));
const hasFocus = (page) => page.evaluate(() => document.activeElement !== document.body);

async function logIn(page, token) {
    await page.getByLabel('Token', { exact: true }).fill(token);
    await page.keyboard.press('Enter');
    await button(page, 'Log out').waitFor();
}

async function edit(page, value) {
    await button(page, 'Edit').click();
    await area(page).fill(value);
}

async function keepDraft(page, value) {
    await edit(page, value);
    await button(dialog(page), 'Cancel').click();
    await confirm(page, 'Keep as a draft');
}

async function assertLoggedOut(page, ...secrets) {
    await form(page).waitFor();
    const left = [await page.content(), await storage(page), page.url()].join();
    for (const secret of secrets) assert.ok(!left.includes(secret), `${secret} is left in ${left}`);
    assert.equal(await page.locator('dialog').count(), 0);
}

/** Opens a tab whose session storage is a copy, as the browser does to duplicate or restore a tab. */
async function restoreTab(context, url, items) {
    const tab = await context.newPage();
    await tab.goto(new URL('icon.svg', url).href);
    await tab.evaluate((copy) => Object.assign(sessionStorage, copy), items);
    await tab.goto(url);
    return tab;
}

/** Clicks a link that opens a tab, and returns that. */
async function follow(page, link) {
    const [tab] = await Promise.all([page.context().waitForEvent('page'), link.click()]);
    return tab;
}

test('login: one logout ends new, duplicated, frozen and restored tabs, and asks about their edits', async (rig) => {
    rig.allow(REFUSED);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    await node.must('PUT', '/l-tabs/hidden-name', { body: 'stored-secret' });
    const page = await rig.open(node, '#/keys?key=l-tabs/hidden-name');
    const [context, url] = [page.context(), page.url()];
    await logIn(page, cluster.adminToken);
    assert.ok(!(await storage(page)).includes(cluster.adminToken));
    const items = await page.evaluate(() => ({ ...sessionStorage }));

    const frozen = await restoreTab(context, url, items);
    await edit(frozen, 'typed-secret');
    const closedItems = await frozen.evaluate(() => ({ ...sessionStorage }));
    assert.doesNotMatch(await storage(frozen), /typed-secret/);
    const tools = await context.newCDPSession(frozen);
    await tools.send('Page.setWebLifecycleState', { state: 'frozen' });
    const separate = await context.newPage();
    await separate.goto(`${node.url}/-/ui/#/tokens`);
    await logIn(separate, cluster.adminToken);
    await button(separate, 'New token').click();
    await dialog(separate).getByLabel('Name').fill('l-tabs');
    await button(dialog(separate), 'Create').click();
    const created = await separate.getByRole('group', { name: 'The new token' }).locator('code').textContent();

    await button(page, 'Log out').click();
    await dialog(page).getByText('Other tabs have 1 unsaved edit').waitFor();
    await confirm(page, 'Discard and log out');
    await tools.send('Page.setWebLifecycleState', { state: 'active' });
    const secrets = ['stored-secret', 'typed-secret', 'hidden-name', created];
    for (const tab of [page, separate, frozen]) await assertLoggedOut(tab, ...secrets);
    assert.ok(await hasFocus(page));

    // A later login does not revive the tabs of an earlier one.
    await logIn(page, cluster.adminToken);
    await assertLoggedOut(await restoreTab(context, url, closedItems), ...secrets);
    await button(page, 'Log out').waitFor();
});

test('login: a new certificate is accepted during an edit, and leaving for another node logs out', async (rig) => {
    rig.allow(/net::ERR_/, REFUSED, /status of 503/, /^foreign request: data:/); // the last is of Chromium's warning
    const cluster = await rig.cluster({ nodes: 2, secure: true });
    const [n1, n2] = cluster.nodes;
    await n1.must('PUT', '/k', { body: 'old' });
    const accept = async (tab) => {
        await tab.locator('#details-button').click();
        await tab.locator('#proceed-link').click();
    };
    const page = await rig.page({ ignoreHTTPSErrors: false });
    await assert.rejects(page.goto(`${n1.url}/-/ui/#/keys?key=k`), /ERR_CERT_AUTHORITY_INVALID/);
    await accept(page);
    await logIn(page, cluster.adminToken);
    await edit(page, 'kept');

    await n1.kill();
    const refusal = page.waitForEvent('requestfailed', (request) => /ERR_CERT/.test(request.failure().errorText));
    n1.start();
    await refusal;
    const tab = await follow(page, dialog(page).getByRole('link', { name: 'Check the certificate' }));
    await accept(tab);
    await logIn(tab, cluster.adminToken);
    await page.bringToFront();
    await page.getByText('not answering').waitFor({ state: 'detached' });
    assert.ok(await hasFocus(page));
    await n1.ready();
    await confirm(page, 'Save');
    assert.equal(await text(n1, 'k'), 'kept');

    await keepDraft(page, 'typed-secret');
    n1.signal('SIGSTOP');
    await button(page, 'Open n2').click();
    await button(dialog(page), 'Cancel').click();
    await page.getByText('Unsaved edit of').waitFor();
    await button(page, 'Open n2').click();
    await button(dialog(page), 'Discard and leave').click({ noWaitAfter: true });
    n1.signal('SIGCONT');
    await accept(page);
    await form(page).waitFor();
    assert.equal(page.url(), `${n2.url}/-/ui/#/keys?key=k`);
    await page.goBack({ waitUntil: 'commit' });
    await until(() => page.url().startsWith(n1.url));
    for (const each of [page, tab]) await assertLoggedOut(each, 'typed-secret');
});

test('login: a client certificate logs in by itself, but not after a logout', async (rig) => {
    rig.allow(REFUSED);
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'consens-ui.'));
    rig.defer(() => fs.rmSync(directory, { recursive: true }));
    execFileSync('sh', ['-ec', `new='openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc'
        $new -subj /CN=clients -keyout ca.key -out ca.pem
        $new -subj /CN=alice -keyout alice.key -out alice.pem -CA ca.pem -CAkey ca.key \\
            -addext basicConstraints=CA:FALSE`], { cwd: directory, stdio: 'pipe' });
    const settings = `server\n    tls\n        client-ca = "${directory}/ca.pem"`;
    const cluster = await rig.cluster({ nodes: 1, secure: true, settings });
    const [node] = cluster.nodes;
    await cluster.addToken('alice', '--write', 'web/');
    await node.must('PUT', '/web/k', { body: 'old' });
    const certificate = { origin: node.url, certPath: `${directory}/alice.pem`, keyPath: `${directory}/alice.key` };
    const page = await rig.open(node, '#/keys?key=web/k', { clientCertificates: [certificate] });
    await user(page, 'alice').waitFor();
    await edit(page, 'by certificate');
    await confirm(page, 'Save');
    assert.equal(await text(node, 'web/k'), 'by certificate');

    await button(page, 'Log out').click();
    await page.getByText('The browser still has your certificate').waitFor();
    await screenshot(page, 'login-logged-out');
    await page.reload();
    await logIn(page, cluster.adminToken);
    await user(page, 'admin').waitFor();
    const tab = await page.context().newPage();
    await tab.goto(page.url());
    await button(tab, 'Use a client certificate').click();
    await user(tab, 'alice').waitFor();
    await tab.reload();
    await user(tab, 'alice').waitFor();
    await cluster.command('token', 'rm', 'alice');
    await tab.getByText('may have been revoked').waitFor();
});

test("login: one of etcd's users has its roles' rights, and its password is never stored", async (rig) => {
    rig.allow(REFUSED);
    const address = `127.0.0.1:${reservePorts(1)[0]}`;
    const { nodes: [node] } = await rig.cluster({ nodes: 1, settings: `            etcd = "${address}"` });
    await node.must('PUT', '/web/k', { body: 'old' });
    const call = async (name, body) => {
        const response = await fetch(`http://${address}/v3/auth/${name}`,
            { method: 'POST', body: JSON.stringify(body) });
        assert.equal(response.status, 200, await response.text());
    };
    const password = 'pass: wörd';
    await call('role/add', { name: 'web' });
    const perm = { permType: 'READWRITE', key: btoa('web/'), range_end: btoa('web0') };
    await call('role/grant', { name: 'web', perm });
    for (const name of ['root', 'web']) {
        await call('user/add', { name, password });
        await call('user/grant', { user: name, role: name });
    }
    await call('enable', {});
    const page = await rig.open(node, '#/keys?key=web/k');
    const logInAs = async (name, typed) => {
        await page.getByLabel('User', { exact: true }).fill(name);
        await page.getByLabel('Password', { exact: true }).fill(typed);
        await page.keyboard.press('Enter');
    };
    const views = () => page.getByRole('navigation', { name: 'Views' }).getByRole('link').allTextContents();
    await logInAs('web', 'wrong');
    await page.locator('.notice.error').getByText(/password/).waitFor();
    await logInAs('web', password);
    await edit(page, 'kept');
    assert.deepEqual(await views(), ['Keys']);
    assert.doesNotMatch(await storage(page), /wörd|mask/);

    page.once('dialog', (question) => question.accept());
    await page.reload();
    await logInAs('web', password);
    await edit(page, 'kept'); // the reload has discarded the draft
    await confirm(page, 'Save');
    const headers = { Authorization: `Basic ${Buffer.from(`web:${password}`).toString('base64')}` };
    assert.equal((await node.must('GET', '/web/k', { headers })).text, 'kept');

    await button(page, 'Log out').click();
    await assertLoggedOut(page, 'kept', 'wörd');
    await logInAs('root', password);
    await user(page, 'root').waitFor();
    await until(async () => assert.deepEqual(await views(), ['Cluster', 'Keys', 'Callers']));
});

test("login: behind a proxy's password, each path has its own login", async (rig) => {
    rig.allow(REFUSED, /net::ERR_/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    // The page cannot tell that both paths lead to one cluster.
    const { url } = await startProxy(rig, 'nginx', 1, cluster,
        (recipe) => recipe.replace(/location \/kv\/ \{.*?\}\n/s, (block) => block + block.replace('/kv/', '/kv2/')));
    const [username, password] = PASSWORD.split(':');
    const page = await rig.page({ httpCredentials: { username, password } });
    const sent = [];
    page.on('request', (request) => request.headers()['x-consens-masked'] && sent.push(request.url()));
    await page.goto(`${url}/kv/-/ui/`);
    await logIn(page, cluster.adminToken);
    await page.goto(`${url}/kv2/-/ui/`);
    await form(page).waitFor();
    assert.ok(sent.length > 0 && sent.every((each) => each.startsWith(`${url}/kv/`)));

    await logIn(page, await cluster.addToken('l-second', '--monitor'));
    await button(page, 'Log out').click();
    await page.getByText('A login at the proxy is separate').waitFor();
    await page.goto(`${url}/kv/-/ui/`);
    await user(page, 'admin').waitFor();
});

test("login: a proxy's session expires during an edit, and the edit and the token are kept", async (rig) => {
    // Chromium may log a redirect that the page does not follow as a breach of CORS.
    rig.allow(REFUSED, /net::ERR_/, /oauth2\/start.*CORS/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    await node.must('PUT', '/l-session/k', { body: 'old' });
    const { url, expire } = await startProxy(rig, 'nginx', 2, cluster,
        (recipe) => recipe.replace('http://127.0.0.1:3000;', 'https://127.0.0.1:3000; proxy_ssl_protocols TLSv1.3;'));
    const page = await rig.page();
    await page.goto(`${url}/-/ui/#/keys?key=l-session/k`);
    await logIn(page, cluster.adminToken);
    await edit(page, 'kept');
    expire();
    const tab = await follow(page, dialog(page).getByRole('link', { name: 'Log in again' }));
    await logIn(tab, cluster.adminToken);
    await page.bringToFront();
    await page.getByText('Log in at the proxy').waitFor({ state: 'detached' });
    await confirm(page, 'Save');
    assert.equal(await text(node, 'l-session/k'), 'kept');
    await button(page, 'Log out').click();
    await assertLoggedOut(tab, 'kept');
});
