// Durations that people type: the page, the node and openapi.json must agree.
import assert from 'node:assert/strict';
import { test } from './rig.mjs';

test('durations: the page, the HTTP API and its description read the same texts', async (rig) => {
    const { nodes: [node] } = await rig.sharedCluster();
    const page = await rig.open(node, '#/keys');
    const { pattern } = (await node.must('GET', '/-/openapi.json')).json().components.schemas.Duration;
    const good = { '90m': 5_400_000, '1h30m': 5_400_000, '7d': 604_800_000, '1.1h': 3_960_000, '.5d': 43_200_000,
        '5.m': 300_000, '1m0.1ms': 60_001, '1d1h1m1s1ms': 90_061_001 };
    const bad = ['', '5', 'h', '.s', '1h30', '1.2.3s', '-1s', '1e3s', '5us', '5min', '1H', 'x1s'];
    for (const [text, ms] of [...Object.entries(good), ...bad.map((each) => [each, 0])]) {
        const read = await page.evaluate(async (typed) => (await import('./format.js')).parseDuration(typed), text);
        const { status } = await node.request('PUT', `/durations/k?ttl=${text}`);
        const stored = status === 400 ? 0 : Number((await node.must('GET', '/durations/k')).headers['consens-ttl-ms']);
        assert.deepEqual([text, read, stored, new RegExp(pattern).test(text)], [text, ms, ms, ms > 0]);
    }

    await page.getByRole('button', { name: 'New key' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Key', { exact: true }).fill('durations/typed');
    await dialog.getByLabel('TTL').fill('1h 30 m');
    await page.keyboard.press('Enter');
    await dialog.waitFor({ state: 'detached' });
    assert.equal((await node.must('GET', '/durations/typed')).headers['consens-ttl-ms'], '5400000');
});
