// The rig itself: if it missed a problem, all other tests would pass for nothing.
import assert from 'node:assert/strict';
import { test, until } from './rig.mjs';

test('the rig notices errors, exceptions, CSP violations and foreign requests', async (rig) => {
    const [node] = (await rig.sharedCluster({ nodes: 1 })).nodes;
    const page = await rig.page();
    const other = `http://localhost:${node.port}`;
    await page.route('**/mock', (route) => route.fulfill({
        contentType: 'text/html',
        headers: { 'Content-Security-Policy': "style-src 'none'" },
        body: `<link rel="icon" href="/-/live"><style>p {}</style><img src="${other}/-/live">
            <script>console.error('expected'); console.error('logged'); throw new Error('thrown')</script>`,
    }));
    rig.allow(/^console: expected/);
    await page.goto(`${node.url}/mock`);
    const problems = [];
    await until(() => {
        problems.push(...rig.takeProblems());
        for (const kind of [/^console: logged/m, /^exception: .*thrown/m, /^csp: style-src/m, /^foreign request/m]) {
            assert.match(problems.join('\n'), kind);
        }
    });
    assert.doesNotMatch(problems.join('\n'), /^console: expected/m);
    await page.close();
    rig.takeProblems();
});
