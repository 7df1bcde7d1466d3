// Changes of members, a node that waits for its bootstrap, and the users' shares.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { Cluster, program } from './cluster.mjs';
import { button, pathOf } from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const heading = (page, name) => page.getByRole('heading', { name, level: 1 }).waitFor();

/** Starts a node whose cluster nobody has founded. */
async function startWaiting(rig, options) {
    const cluster = new Cluster({ nodes: 1, ...options });
    rig.defer(() => cluster.destroy());
    const [node] = cluster.nodes;
    node.start();
    await until(async () => (await node.must('GET', '/-/live')).json().awaits_bootstrap === true);
    return [cluster, node];
}

test('members: a change that costs the tolerance of a failure says so, and needs a second gesture', async (rig) => {
    rig.allow(/net::ERR_/, /status of 503/);
    const { nodes: [n1, n2, n3] } = await rig.cluster({ nodes: 3 });
    const page = await rig.open(n1, '', { viewport: { width: 1366, height: 650 } });
    const dialog = page.getByRole('dialog');
    const choose = async (...names) => {
        for (const name of names) await dialog.getByRole('radio', { name }).check();
    };
    const outlook = (tone, text) => dialog.getByRole('status').locator(`.${tone}`, { hasText: text }).waitFor();
    const voters = async () => (await n1.must('GET', '/-/members')).json().members
        .filter(({ membership }) => membership === 'voter').length;
    await heading(page, /^All 3 nodes/);
    await button(page, 'Change members').click();
    await choose('n2', 'Remove it', 'n3');
    assert.deepEqual(await dialog.getByRole('radiogroup', { name: 'Change' }).locator('label').allTextContents(),
        ['Make it a replica', 'Remove it']);
    await button(dialog, 'Apply').click();
    await dialog.getByText('Choose a member and a change').waitFor();

    await choose('Make it a replica');
    await outlook('error', '1 now, 0 afterwards');
    await button(dialog, 'Apply').dblclick();
    await button(dialog, 'Change n3 anyway').waitFor();
    await screenshot(page, 'members-loss');
    assert.equal(await voters(), 3);

    // The open dialog follows the cluster, and withdraws its question.
    await n2.kill();
    await outlook('info', 'Repair or remove n2 first');
    assert.equal(await button(dialog, 'Change n3 anyway').count(), 0);
    await choose('n2', 'Remove it');
    await outlook('warning', /0 now, 0 afterwards. Down now: n2. With all voters healthy, it would be 1 now and 0/);
    await screenshot(page, 'members-down');
    n2.start();
    await outlook('error', '1 now, 0 afterwards. The failure of any voter then stops the cluster.');

    await choose('n3', 'Make it a replica');
    await button(dialog, 'Apply').click();
    await button(dialog, 'Change n3 anyway').click();
    await page.getByRole('listitem', { name: n3.name }).getByText('Replica').waitFor();
    assert.equal(await page.locator(':focus').textContent(), 'Change members');
    await button(page, 'Change members').click();
    assert.equal(await dialog.locator(':checked').count(), 0);
    await choose('n3', 'Make it a voter');
    await outlook('ok', '0 now, 1 afterwards');
    await screenshot(page, 'members-gain');
    await button(dialog, 'Apply').click();
    await page.getByText('n3 is now a voter').waitFor();
    assert.equal(await voters(), 3);

    await button(page, 'Change members').click();
    await choose('n1', 'Remove it');
    await outlook('error', '1 now, 0 afterwards');
    await button(dialog, 'Apply').click();
    await dialog.getByText('n1 serves this page').waitFor();
    await button(dialog, 'Remove n1 anyway').click();
    await until(() => !n1.isRunning);
    await page.getByRole('alert').getByText('n1 was removed from the cluster, and has exited').waitFor();
    await heading(page, 'n1 is no longer a member');
    assert.equal(await page.getByText('continues by itself').filter({ visible: true }).count(), 0);
    await screenshot(page, 'members-removed');
});

test('members: the form for a new member accepts the same names and addresses as the node', async (rig) => {
    const cluster = await rig.sharedCluster({ nodes: 3 });
    const [node] = cluster.nodes;
    const page = await rig.open(node, '', { viewport: { width: 390, height: 800 }, colorScheme: 'dark' });
    await heading(page, /^All 3 nodes/);
    await button(page, 'Add member').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('1 now, 1 afterwards').waitFor();
    const isOffered = async (name, address) => {
        await dialog.getByLabel('Name').fill(name);
        await dialog.getByLabel('Address').fill(address);
        return dialog.locator('code').isVisible();
    };
    const names = ['a.b_c-4', '.n', 'a b', 'a/b', 'né', 'n'.repeat(63), 'n'.repeat(64)];
    const addresses = ['127.0.0.1:0', '127.0.0.1:45535', '127.0.0.1:45536', '127.0.0.1', '127.1:80', '127.0.0.256:80',
        '127.0.0.01:80', '0.0.0.0:80', '[::]:80', '[::1]:80', '::1:80', '[1::2::3]:80', '[fe80::1]:80', 'localhost:80'];
    for (const [name, address] of [...names.map((n) => [n, '127.0.0.1:80']), ...addresses.map((a) => ['n4', a])]) {
        const env = { CONSENS_NODE: name, CONSENS_HTTP: address, CONSENS_JOIN: node.url, CONSENS_INSECURE: '1' };
        const { status } = spawnSync(program, ['config', 'show'], { env });
        assert.equal(await isOffered(name, address), status === 0, `${name} at ${address}`);
    }
    await screenshot(page, 'add-member-phone');
    assert.equal(await isOffered('n4', `localhost:${node.port}`), false);
    await dialog.getByText('n1 has this address').waitFor();
});

test('members: an insecure node asks for its bootstrap, and a message locates its manual', async (rig) => {
    const [cluster, node] = await startWaiting(rig, { settings: '    insecure = 1' });
    const page = await rig.open(node, '', { viewport: { width: 390, height: 800 }, colorScheme: 'dark' });
    await heading(page, /^n1 has no data/);
    await screenshot(page, 'bootstrap-open');
    await cluster.command('bootstrap');
    await page.getByRole('region', { name: 'Bootstrap' }).waitFor({ state: 'hidden' });

    const explain = (text) => page.evaluate(async (each) => (await import('/-/ui/api.js')).explain(each), text);
    assert.match(await explain('if the disks are lost, see recovery.md'), /see recovery\.md\. .*share\/doc\/consens/);
    assert.equal(await explain('the key "docs/a.md" exists'), 'The key "docs/a.md" exists.');
});

test('members: a secure node asks for a bootstrap instead of a token, and then shows the shares', async (rig) => {
    rig.allow(/status of 401/);
    const settings = 'server\n    limits\n        memory = 8M';
    const [cluster, node] = await startWaiting(rig, { secure: true, settings });
    const page = await rig.open(node, '', { viewport: { width: 1366, height: 650 } });
    const field = page.getByLabel('Token', { exact: true });
    await page.getByRole('region', { name: 'Bootstrap' }).getByText('consens bootstrap', { exact: true }).waitFor();
    await field.waitFor({ state: 'hidden' });
    await screenshot(page, 'bootstrap-secure');
    const root = await rig.open(node);
    await button(root, 'Log in as root').click();
    await root.keyboard.insertText((await cluster.command('token', 'root')).trim());
    await root.keyboard.press('Enter');
    await heading(root, /waiting for the cluster to form/);
    await root.close();
    await cluster.command('bootstrap');
    await field.waitFor();
    assert.ok(await field.evaluate((input) => input === document.activeElement));

    const pay = await cluster.addToken('pay', '--write', 'pay/', '--quota', '100K', '--monitor');
    const logs = await cluster.addToken('logs', '--write', 'logs/');
    await node.must('PUT', pathOf('pay/a'), { token: pay, body: Buffer.alloc(90_000) });
    await field.fill(pay);
    await page.keyboard.press('Enter');
    const shares = page.getByRole('region', { name: 'Shares of the store' });
    await shares.getByRole('row', { name: /^pay 1 \d\d(\.\d)? KiB (8|9)\d% of its quota of 100 KiB$/ }).waitFor();
    await shares.getByText('The store has a reserve. Above 7.5 MiB').waitFor();
    const put = (i, size) => node.request('PUT', pathOf(`logs/${i}`), { token: logs, body: Buffer.alloc(size) });
    // The history of the smallest memory budget takes 64 MiB.
    for (let i = 0; i < 72; i++) await put(0, 1_000_000);
    await shares.getByText('logs writes the most').waitFor();
    await shares.getByRole('row', { name: /^logs 1 .* 1\d% of the store$/ }).waitFor();
    for (let i = 0, size = 1_000_000; size > 1000 && i < 100; i++) {
        if ((await put(i, size)).status === 507) size >>= 2;
    }
    await shares.getByText('The store has reached its reserve').waitFor();
    await screenshot(page, 'shares', { fullPage: true });
    await page.setViewportSize({ width: 360, height: 740 });
    await screenshot(page, 'shares-phone', { fullPage: true });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
});
