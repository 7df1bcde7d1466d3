// The callers view.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { until } from './cluster.mjs';
import { pathOf } from './keys_support.mjs';
import { screenshot, test } from './rig.mjs';

const buttonOf = (parent, name) => parent.getByRole('button', { name, exact: true });
const brakesOf = async (node) =>
    (await node.must('GET', '/-/callers')).json().brakes.map(({ caller, rate, seconds }) => [caller, rate, seconds]);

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
    for (const part of await page.locator('html, .callers > .live').all()) {
        assert.ok(await part.evaluate((element) => element.scrollWidth <= element.clientWidth));
    }

    // Only the brake on the whole address also hits the viewer.
    await other.must('PUT', pathOf('jobs/a'), { token });
    await buttonOf(page, 'Brake batch@127.0.0.1').click();
    const dialog = page.getByRole('dialog');
    const warning = dialog.getByText('This brake applies to your own requests.');
    assert.ok(await dialog.getByLabel('batch at 127.0.0.1').isChecked());
    assert.equal(await dialog.getByText('your own requests').count(), 0);
    await dialog.getByLabel('Everybody at 127.0.0.1').check();
    await warning.waitFor();
    await dialog.getByLabel('batch at any address').check();
    await warning.waitFor({ state: 'detached' });
    await dialog.getByLabel('Rate').fill('0');
    await buttonOf(dialog, 'Brake').click();
    await dialog.getByText(`No answer from ${last.name}.`).waitFor();
    await screenshot(page, 'brake-unreached');
    await buttonOf(dialog, 'Close').click();
    assert.equal((await other.request('PUT', pathOf('jobs/a'), { token })).status, 429);
    await other.must('PUT', pathOf('jobs/a'));

    // A restart loses the brake.
    await last.start();
    await page.getByText(new RegExp(`batch is braked to 0/s .*, but not on ${last.name};`)).waitFor();
    await page.setViewportSize({ width: 1280, height: 800 });
    await buttonOf(page, 'Brake admin@127.0.0.1').click();
    await dialog.getByLabel('admin at any address').check();
    await warning.waitFor();
    await screenshot(page, 'brake');
});

test('callers: a brake warns the viewer before the first poll of the cluster has ended', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1 });
    await node.must('PUT', '/k');
    const page = await rig.page();
    await page.route('**/-/activity', () => {});
    await page.goto(`${node.url}/-/ui/#/callers`);
    await buttonOf(page, 'Brake 127.0.0.1').click();
    assert.match(await page.getByRole('dialog').innerText(), /This brake applies to your own requests/);
});

test('callers: the keyboard sets and releases a brake, also one that refuses the viewer', async (rig) => {
    const { nodes: [node] } = await rig.cluster({ nodes: 1 });
    const page = await rig.open(node, '#/callers', { colorScheme: 'dark', viewport: { width: 390, height: 800 } });
    await node.must('PUT', '/k', { body: Buffer.alloc(100_000) });
    await buttonOf(page, 'Brake 127.0.0.1').press('Enter');
    const dialog = page.getByRole('dialog');
    await dialog.getByText('This brake applies to your own requests.').waitFor();
    await dialog.getByText('{"caller":"127.0.0.1","rate":10,"seconds":900}').waitFor();
    await screenshot(page, 'brake-dark');
    assert.ok(await dialog.evaluate((element) => element.scrollWidth <= element.clientWidth));

    const submit = async (rate, duration) => {
        await dialog.getByLabel('Rate').fill(rate);
        await dialog.getByLabel('Duration').fill(duration);
        await page.keyboard.press('Enter');
    };
    for (const [rate, duration, problem] of [
        ['', '1m', 'The rate is'], ['1', '0s', 'The duration is'], ['1000001', '1m', 'The rate is'],
        ['1', '24h1s', 'The duration is'], ['-1', '1m', 'The rate is'], ['1', '15', 'The duration is'],
    ]) {
        await submit(rate, duration);
        await dialog.getByRole('alert').getByText(new RegExp(`^Nothing was sent. ${problem}`)).waitFor();
    }
    assert.deepEqual(await brakesOf(node), []);
    await submit('0', '1h30m');
    await page.getByText(`127.0.0.1 is braked on ${node.name}.`).waitFor();
    const [[caller, rate, seconds]] = await brakesOf(node);
    assert.deepEqual([caller, rate, Math.ceil(seconds / 60)], ['127.0.0.1', 0, 90]);
    assert.equal((await node.request('GET', '/k')).status, 429);
    assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Brake 127.0.0.1');
    await screenshot(page, 'callers-dark');

    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await buttonOf(dialog, 'Release').press('Space');
    await buttonOf(page, 'Release 127.0.0.1').waitFor({ state: 'detached' });
    assert.deepEqual(await brakesOf(node), []);
    await node.must('GET', '/k');
    await page.locator('.callers:focus-within').waitFor();

    // A heavier caller does not take the place under the pointer. Afterwards, the focus follows its row.
    await buttonOf(page, 'Brake 127.0.0.1').focus();
    await buttonOf(page, 'Brake 127.0.0.1').hover();
    await until(async () => {
        const put = http.request(`${node.url}/k`, { method: 'PUT', localAddress: '127.0.0.2', agent: false });
        const [response] = await once(put.end(Buffer.alloc(500_000)), 'response');
        response.resume();
        return buttonOf(page, 'Sort').isVisible();
    });
    assert.equal(await page.locator('button:hover').getAttribute('aria-label'), 'Brake 127.0.0.1');
    await page.mouse.move(0, 0);
    await page.locator('tbody th').first().getByText('127.0.0.2').waitFor();
    assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Brake 127.0.0.1');
    // Among callers without names, the page cannot tell which address is its own.
    await buttonOf(page, 'Brake 127.0.0.2').click();
    await dialog.getByText('This brake may apply to your own requests.').waitFor();

    rig.allow(/net::ERR_/);
    await node.kill();
    await page.getByText('These figures are from').waitFor();
});
