// The expiry, the children and the changes of tokens.
import assert from 'node:assert/strict';
import { button, confirm, dialog } from './keys_support.mjs';
import { screenshot, test, until } from './rig.mjs';

const row = (page, name) => page.locator(`tr[data-name="${name}"]`);
const field = (page, label) => dialog(page).getByLabel(label, { exact: true });
const focusedLabel = (page) =>
    page.evaluate(() => document.activeElement.ariaLabel ?? document.activeElement.textContent);

async function openTokens(rig, node, token) {
    const page = await rig.open(node, '#/tokens', { viewport: { width: 1366, height: 650 } });
    await page.getByLabel('Token', { exact: true }).fill(token);
    await page.keyboard.press('Enter');
    return page;
}

async function listed(node, name) {
    return (await node.must('GET', '/-/tokens')).json().tokens.find((token) => token.name === name);
}

test("tokens: a change spares a colleague's, and a revocation names the children that it takes", async (rig) => {
    rig.allow(/status of (400|401|412)/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    const page = await openTokens(rig, node, cluster.adminToken);
    await button(page, 'New token').click();
    await field(page, 'Name').fill('t-pay');
    await field(page, 'Read and write').fill('t-pay/*');
    await dialog(page).getByLabel('Allow partial prefixes').check();
    await field(page, 'Delegate').check();
    await field(page, 'TTL').fill('90');
    await button(page, 'Create').click();
    await page.getByText(/Nothing was sent.*The TTL must be/).waitFor();
    await field(page, 'TTL').fill('90d');
    await field(page, 'Quota').fill('1.5M');
    await button(page, 'Create').click();
    await page.getByText('as in web/ instead of web/*').waitFor();
    await assert.rejects(cluster.addToken('t-star', '--read', 'web/*', '--partial'), /no wildcard/);
    await field(page, 'Read and write').fill('t-pay/');
    await button(page, 'Create').click();
    await confirm(page, 'Done');
    await until(async () => assert.match(await row(page, 't-pay').textContent(),
        /Created .* ago by admin@127\.0\.0\.1DelegateWrite t-pay\/in (89|90) dNone known0 B of 1\.5 MiB/));
    assert.equal(await focusedLabel(page), 'New token');

    await button(page, 'Change t-pay').click();
    await field(page, 'Read').fill('mine/');
    await cluster.command('token', 'set', 't-pay', '--write', 't-pay/', '--write', 'theirs/');
    await cluster.addToken('t-pay/ci', '--write', 'theirs/');
    await button(page, 'Save').click();
    await dialog(page).getByText(/has changed since.*Write theirs\//).waitFor();
    await screenshot(page, 'token-conflict');
    const theirs = await listed(node, 't-pay');
    assert.deepEqual([theirs.read, theirs.write.toSorted()], [[], ['t-pay/', 'theirs/']]);
    await button(page, 'Start again from that').click();
    await until(async () => await page.locator('dialog').count() === 1);
    await field(page, 'Read and write').fill('t-pay/');
    await field(page, 'Quota').fill('');
    await confirm(page, 'Save');
    const { write, quota_bytes: quota, expires, delegate } = await listed(node, 't-pay');
    assert.deepEqual([write, quota, expires, delegate], [['t-pay/'], undefined, theirs.expires, true]);
    await row(page, 't-pay/ci').getByText('Limited by its parent').waitFor();
    assert.equal(await focusedLabel(page), 'Change t-pay');
    await screenshot(page, 'tokens');

    await button(page, 'Revoke t-pay').click();
    await dialog(page).getByText('This also revokes 1 child token: t-pay/ci').waitFor();
    await cluster.addToken('t-pay/late');
    await button(dialog(page), 'Revoke').click();
    await dialog(page).getByText('1 new child token: t-pay/late').waitFor();
    await confirm(page, 'Revoke them too');
    await row(page, 't-pay').waitFor({ state: 'detached' });
    assert.equal(await focusedLabel(page), 'New token');
});

test('tokens: a team manages its children, and learns that its own token expires', async (rig) => {
    rig.allow(/status of 40[13]/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    const page = await openTokens(rig, node, await cluster.addToken('t-team', '--write', 't-team/', '--delegate'));
    await page.getByText('No child tokens yet').waitFor();
    await button(page, 'New token').click();
    assert.equal(await field(page, 'Admin').count(), 0);
    await field(page, 'Name').fill('ci');
    await field(page, 'Read').fill('other/');
    await button(page, 'Create').click();
    await page.getByText('only rights that its parent has').waitFor();
    await field(page, 'Read').fill('t-team/app/');
    await button(page, 'Create').click();
    await confirm(page, 'Done');
    await row(page, 't-team/ci').getByText(/^in (23 h|1 d)$/).waitFor();
    assert.equal(await page.locator('tbody tr').count(), 1);

    assert.ok(await page.getByText('Your token expires').isHidden());
    await cluster.command('token', 'set', 't-team', '--ttl', '10m');
    await page.getByRole('banner').getByText(/Your token expires in (9|10) min/).waitFor();
    await page.setViewportSize({ width: 390, height: 740 });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    await screenshot(page, 'tokens-phone');
    await cluster.command('token', 'set', 't-team', '--ttl', '1ms');
    await page.getByText('The token has expired').waitFor();
});

test('tokens: a list on one line, and the revocation of a replaced token, ask first', async (rig) => {
    rig.allow(/status of 401/);
    const cluster = await rig.sharedCluster({ nodes: 1, secure: true });
    const page = await rig.open(cluster.nodes[0], '#/tokens');
    const form = page.getByRole('dialog');
    await cluster.addToken('twice', '--read', 'old/');
    await page.getByLabel('Token', { exact: true }).fill(cluster.adminToken);
    await page.keyboard.press('Enter');
    await button(page, 'New token').click();
    await form.getByLabel('Name').fill('list');
    await form.getByLabel('Read', { exact: true }).fill('app/, shared/');
    await button(form, 'Create').click();
    await form.getByText('Is "app/, shared/" one prefix?').waitFor();
    await button(form, 'Cancel').click();

    await button(page, 'Revoke twice').click();
    await cluster.command('token', 'rm', 'twice');
    const token = await cluster.addToken('twice', '--write', 'new/');
    await button(form, 'Revoke').click();
    await form.getByText(/changed or replaced.*Write new\//).waitFor();
    await cluster.nodes[0].must('GET', '/-/whoami', { token });
    await button(form, 'Revoke it anyway').click();
    await page.getByText('twice was revoked.').waitFor();
});
