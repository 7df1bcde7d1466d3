// The callers view.
import assert from 'node:assert/strict';
import { until } from './cluster.mjs';
import { pathOf } from './keys_support.mjs';
import { screenshot, test } from './rig.mjs';

test('callers: only an admin sees the callers of all nodes, the brakes, and a silent node', async (rig) => {
    rig.allow(/status of 401/);
    const cluster = await rig.cluster({ nodes: 3, secure: true });
    const token = await cluster.addToken('batch', '--write', 'jobs/', '--monitor');
    const leader = await cluster.leader();
    const [other, last] = cluster.nodes.filter((node) => node !== leader);
    const open = async (credential) => {
        const page = await rig.open(leader, '#/callers');
        await page.getByLabel('Token', { exact: true }).fill(credential);
        await page.keyboard.press('Enter');
        await page.getByRole('link', { name: 'Keys' }).waitFor();
        return page;
    };
    const limited = await open(token);
    assert.equal(await limited.getByRole('link', { name: 'Callers' }).count(), 0);
    await limited.close();

    const page = await open(cluster.adminToken);
    await cluster.command('brake', 'batch', '500', '--for', '10m');
    await page.getByText(/batch is braked to 500\/s for \d+ min/).waitFor();
    await last.kill();
    await page.getByText(`Not reached: ${last.name}.`).waitFor();
    await until(async () => {
        await other.must('PUT', pathOf('jobs/<b>report'), { token, body: Buffer.alloc(100_000) });
        const cells = await page.getByRole('row', { name: /^batch@127.0.0.1/ }).locator('th, td').allTextContents();
        assert.ok(cells[0].includes(other.name));
        assert.match(cells.join('|'), /\|[1-9].*iB\|0\|\d\|\d+\|[^|]+B\|put jobs\/<b>report$/);
    });
    await screenshot(page, 'callers');
    await page.setViewportSize({ width: 360, height: 700 });
    await screenshot(page, 'callers-narrow');
    assert.ok(await page.locator('html').evaluate((html) => html.scrollWidth <= html.clientWidth));
});
