// What the node's headers mean to a real browser.
import assert from 'node:assert/strict';
import { until } from './cluster.mjs';
import { test } from './rig.mjs';

test('origin: opening / leads to the page, also without a token, and fetch still lists keys', async (rig) => {
    rig.allow(/status of 401/);
    for (const [options, status] of [[{ nodes: 3 }, 200], [{ nodes: 1, secure: true }, 401]]) {
        const { nodes: [node] } = await rig.sharedCluster(options);
        const page = await rig.page();
        await page.goto(`${node.url}/`);
        assert.equal(new URL(page.url()).pathname, '/-/ui/');
        const list = () => fetch('/', { credentials: 'omit', redirect: 'error' }).then((response) => response.status);
        assert.equal(await page.evaluate(list), status);
    }
});

test('origin: a stored value never runs, and another origin cannot act as an admin', async (rig) => {
    rig.allow(/MIME type/, /status of 403/, /NotSameOrigin/, /^foreign request: /);
    const { nodes: [node, other] } = await rig.sharedCluster({ nodes: 3 });
    await node.must('PUT', '/origin/a.html', { body: '<script>sessionStorage.ran = 1</script>' });
    await node.must('PUT', '/origin/a.js', { body: 'sessionStorage.ran = 1' });
    const page = await rig.open(node);
    assert.equal(await page.evaluate(() => import('/origin/a.js').then(() => 'ran', () => 'refused')), 'refused');
    await Promise.all([page.waitForEvent('download'), page.evaluate(() => location.assign('/origin/a.html'))]);
    assert.equal(await page.evaluate(() => sessionStorage.getItem('ran')), null);

    // Another node's port is another origin, and its list of keys is sandboxed.
    await page.goto(`${other.url}/origin/`);
    assert.equal(await page.evaluate(() => window.origin), 'null');
    // The browser blocks these responses, so only its network layer sees their status.
    const network = await page.context().newCDPSession(page);
    const statuses = [];
    network.on('Network.responseReceivedExtraInfo', ({ statusCode }) => statuses.push(statusCode));
    await network.send('Network.enable');
    for (const url of [`${node.url}/-/leader?to=n2`, `${node.url}/-/txn`]) {
        statuses.length = 0;
        await page.evaluate((target) => fetch(target, { method: 'POST', mode: 'no-cors' }).catch(() => {}), url);
        await until(() => statuses.includes(403));
    }

    const gif = Buffer.from('R0lGODlhAQABAAAAACH5BAEKAAEALAAAAAABAAEAAAICTAEAOw==', 'base64');
    await node.must('PUT', '/origin/a.gif', { body: gif });
    const show = (src) => page.evaluate((source) => Object.assign(new Image(), { src: source }).decode()
        .then(() => 'shown', () => 'refused'), src);
    assert.equal(await show(`${node.url}/origin/a.gif`), 'refused');
    await page.goto(`${node.url}/-/ui/`);
    assert.equal(await show('/origin/a.gif'), 'shown');
});
