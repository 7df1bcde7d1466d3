// Administrators manage tokens and add members.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { program, reservePorts } from './cluster.mjs';
import { button, runCurl } from './keys_support.mjs';
import { screenshot, test } from './rig.mjs';

const dialog = (page) => page.getByRole('dialog');

async function openAsAdmin(rig, cluster, fragment) {
    const page = await rig.open(cluster.nodes[0], fragment);
    await page.getByLabel('Token', { exact: true }).fill(cluster.adminToken);
    await page.keyboard.press('Enter');
    return page;
}

test('admin: a token is created with its rights, shown once, and revoked', async (rig) => {
    rig.allow(/status of 40[01]/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    const page = await openAsAdmin(rig, cluster, '#/tokens');
    await page.getByRole('row', { name: /^admin .*In use here/ }).waitFor();
    assert.equal(await button(page, 'Revoke admin').count(), 0);

    await button(page, 'New token').click();
    await dialog(page).getByLabel('Name').fill('../x');
    await button(page, 'Create').click();
    await page.getByText(/Nothing was sent.*A name has up to 64/).waitFor();
    await dialog(page).getByLabel('Name').fill('web@shop');
    await page.getByLabel('Read', { exact: true }).fill('shared/\n\n\\x{ff}/\n');
    await page.getByLabel('Read and write').fill('web');
    await button(page, 'Create').click();
    await page.getByText(/Nothing was changed.*does not end in/).waitFor();
    await page.getByLabel('Allow partial prefixes').check();
    await dialog(page).getByLabel('Monitor').check();
    await screenshot(page, 'token-new');
    await button(page, 'Create').click();
    const token = await page.getByRole('group', { name: 'The new token' }).locator('code').textContent();
    const { read, write, monitor, admin } = (await node.must('GET', '/-/whoami', { token })).json();
    assert.deepEqual([new Set(read), write, monitor, admin],
        [new Set(['shared/', { base64: '/y8=' }]), ['web'], true, false]);
    await page.keyboard.press('Escape');
    await button(page, 'Done').click();
    await button(page, 'Revoke web@shop').click();
    assert.ok(!(await page.content()).includes(token));
    await button(dialog(page), 'Revoke').click();
    await button(page, 'Revoke web@shop').waitFor({ state: 'detached' });
    assert.equal((await node.request('GET', '/-/whoami', { token })).status, 401);
});

test('admin: a lost response to a token is an unknown outcome, and the curl line works', async (rig) => {
    rig.allow(/status of (401|404|412)/, /net::ERR_/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const page = await openAsAdmin(rig, cluster, '#/tokens');
    const shell = { env: { CONSENS_TOKEN: cluster.adminToken }, cwd: cluster.directory };
    const loseResponse = async (verb) => {
        await runCurl(dialog(page), shell);
        await page.route('**/-/tokens/lost', (route) => route.abort(), { times: 1 });
        await button(dialog(page), verb).click();
    };
    await button(page, 'New token').click();
    await dialog(page).getByLabel('Name').fill('lost');
    await loseResponse('Create');
    await page.getByText('The token may exist').waitFor();
    await button(page, 'Create').click();
    await page.getByText('its secret is lost').waitFor();
    await button(page, 'Cancel').click();
    await button(page, 'Revoke lost').click();
    await loseResponse('Revoke');
    await page.getByText('may have been revoked').waitFor();
    await button(dialog(page), 'Revoke').click();
    await page.getByText('lost was revoked already').waitFor();
});

test("admin: the page's command adds a member, and the only voter keeps its vote", async (rig) => {
    rig.allow(/status of 401/);
    const cluster = await rig.cluster({ nodes: 1, secure: true });
    const page = await openAsAdmin(rig, cluster, '#/');
    await page.getByRole('listitem', { name: 'n1' }).waitFor();
    await button(page, 'Add member').click();
    await page.getByLabel('Address').fill(`127.0.0.1:${reservePorts(1)[0]}`);
    await dialog(page).getByLabel('Name').fill('n1');
    await page.getByText('n1 is a member already').waitFor();
    await dialog(page).getByLabel('Name').fill('n2');
    await page.getByLabel('A replica').check();
    const line = await dialog(page).locator('code').textContent();
    const cwd = path.join(cluster.directory, 'new');
    fs.mkdirSync(cwd);
    fs.copyFileSync(path.join(cluster.directory, 'secret'), path.join(cwd, 'secret'));
    const env = { PATH: `${path.dirname(program)}:${process.env.PATH}` };
    const child = spawn('sh', ['-c', `exec ${line}`], { cwd, env, stdio: 'ignore' });
    rig.defer(() => child.kill('SIGKILL'));
    await page.getByText('n2 has joined as a replica').waitFor();
    await screenshot(page, 'add-member');
    await button(page, 'Close').click();

    await button(page, 'Change members').click();
    await page.getByRole('radio', { name: 'n1' }).check();
    await dialog(page).getByText('n1 is the only voter').waitFor();
    await page.getByRole('radio', { name: 'n2' }).check();
    await page.getByRole('radio', { name: 'Make it a voter' }).check();
    await dialog(page).getByText('0 now, 0 afterwards. With two voters, the cluster needs both').waitFor();
});
