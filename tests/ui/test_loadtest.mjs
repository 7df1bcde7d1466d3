// The load test's page begins with the verdict.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { DEADLINE_MS, reservePorts } from './cluster.mjs';
import { root } from './modules.mjs';
import { screenshot, test } from './rig.mjs';

const loadtest = path.resolve(root, process.env.LOADTEST ?? 'build/loadtest');

test('loadtest: the page begins with the check and with what did not run as asked', async (rig) => {
    const clusters = await Promise.all([rig.cluster({ nodes: 1 }), rig.cluster({ nodes: 1 })]);
    const [one, unrelated] = clusters.map(({ nodes }) => nodes[0].url);
    const dead = `127.0.0.1:${reservePorts(1)[0]}`;
    for (const [name, options, headings, words] of [
        ['passed', [one, '--check'], ['Linearizable: yes', 'Ran as asked: yes'], 'passed the check'],
        ['violated', [`${one},${unrelated}`, '--check'], ['Linearizable: NO', 'Ran as asked: yes'], 'VIOLATED'],
        ['unchecked', [`${one},http://${dead}`], ['Linearizable: not checked', 'Ran as asked: NO'],
            `${dead} served nothing`],
    ]) {
        const { stdout, error } = spawnSync(loadtest, ['--html', '-', '--warmup', '0', '--duration', '1500ms',
            '--clients', '4', '--keys', '3', '--mix', 'put,get', '--endpoints', ...options],
        { env: { TMPDIR: clusters[0].directory }, encoding: 'utf8', timeout: DEADLINE_MS });
        assert.ifError(error);
        const page = await rig.page();
        await page.setContent(stdout);
        assert.deepEqual((await page.locator('h2').allInnerTexts()).slice(0, 2), headings);
        await page.locator('.verdict').getByText(words).waitFor();
        await screenshot(page, `loadtest-${name}`);
    }
});
