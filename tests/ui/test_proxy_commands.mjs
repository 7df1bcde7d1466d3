// The commands work through the recipes of config/docs/proxies.md, which lead to no ZeroMQ port. No browser is needed.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { DEADLINE_MS, program } from './cluster.mjs';
import { LOGIN_TOKEN, PASSWORD, startProxy } from './proxies.mjs';
import { test, until } from './rig.mjs';

const KINDS = process.env.PROXIES?.split(' ') ?? ['nginx'];
let prefixCount = 0;

/** Runs commands with only these variables. SSL_CERT_FILE makes the proxy's certificate a public one. */
function commands(cluster, proxy, variables) {
    const env = { PATH: process.env.PATH, HOME: cluster.directory,
        CONSENS_SYSCONFDIR: path.join(cluster.directory, 'none'),
        SSL_CERT_FILE: proxy.certificate, CONSENS_ENDPOINTS: proxy.url, ...variables };
    const options = { cwd: cluster.directory, env, timeout: DEADLINE_MS };
    const run = (...words) => new Promise((resolve) => {
        execFile(program, words, options, (error, out, err) => resolve({ code: error ? error.code : 0, out, err }));
    });
    const must = async (...words) => {
        const { code, out, err } = await run(...words);
        assert.equal(code, 0, `${words.join(' ')}: ${err}`);
        return out;
    };
    return { run, must, start: (...words) => spawn(program, words, options) };
}

async function useEverything(rig, cluster, { must, start }) {
    const prefix = `commands-${++prefixCount}/`;
    const watch = start('watch', prefix, '--since', '0');
    rig.defer(() => watch.kill());
    let seen = '';
    watch.stdout.on('data', (chunk) => { seen += chunk; });
    await must('put', `${prefix}a`, '1');
    await until(() => seen.includes(`${prefix}a`));
    await must('lock', `${prefix}lock`, '--wait', '5s', '--', program, 'put', `${prefix}b`, '2');
    await until(() => seen.includes(`${prefix}b`));
    const value = 'v'.repeat(1 << 20);
    fs.writeFileSync(path.join(cluster.directory, 'value'), value);
    await must('put', 'large', '--file', 'value');
    assert.equal(await must('get', 'large'), value);
    assert.equal(await must('env', prefix, '--', 'sh', '-c', 'echo $a$b$CONSENS_PROXY_LOGIN'), '12\n');
    assert.match(await must('status'), /leader/);
    await must('ready');
    await must('snapshot', 'save', `backup-${prefixCount}`);
}

async function assertDenied({ run }, pattern) {
    const { code, err } = await run('put', 'denied', '1');
    assert.match(err, pattern);
    assert.equal(code, 6);
}

for (const kind of KINDS) {
    const start = (rig, index, cluster, edit) => startProxy(rig, kind, index, cluster, edit, 'localhost');

    test(`commands: ${kind}, the shortest recipe`, async (rig) => {
        const cluster = await rig.sharedCluster({ nodes: 1 });
        await useEverything(rig, cluster, commands(cluster, await start(rig, 0, cluster)));
    });

    test(`commands: ${kind}, under a path, with a password, to a secure cluster`, async (rig) => {
        const cluster = await rig.cluster({ nodes: 1, secure: true });
        const proxy = await start(rig, 1, cluster);
        const given = { CONSENS_ENDPOINTS: `${proxy.url}/kv`, CONSENS_TOKEN: cluster.adminToken, CONSENS_CA: 'ca.pem',
            CONSENS_PROXY_LOGIN: PASSWORD };
        const using = (variables) => commands(cluster, proxy, { ...given, ...variables });
        await useEverything(rig, cluster, using());

        const token = (await using().must('token', 'add', 'ci', '--write', 'ci/')).trim();
        assert.equal(token.split('_')[2], cluster.adminToken.split('_')[2]);
        await using({ CONSENS_TOKEN: token }).must('put', 'ci/a', '1');
        await assertDenied(using({ CONSENS_TOKEN: token }), /forbidden/);
        await using().must('token', 'rm', 'ci');
        await assertDenied(using({ CONSENS_TOKEN: token }), /unauthorized/);
        await assertDenied(using({ CONSENS_PROXY_LOGIN: undefined }), /a proxy refuses .*401.* CONSENS_PROXY_LOGIN/);
        await assertDenied(using({ CONSENS_PROXY_LOGIN: 'alice:wrong' }), /check CONSENS_PROXY_LOGIN/);

        await assertDenied(using({ SSL_CERT_FILE: 'ca.pem' }), /certificate is refused/);
        await using({ SSL_CERT_FILE: 'ca.pem', CONSENS_CA: proxy.certificate }).must('get', 'ci/a');
        // The secret's root token needs more than a public certificate.
        const asRoot = { CONSENS_TOKEN: undefined, CONSENS_SECRET: 'secret' };
        await assertDenied(using(asRoot), /certificate is refused/);
        await using({ ...asRoot, CONSENS_CA: proxy.certificate }).must('get', 'ci/a');
        // A CA file of the user's own replaces the system's CAs.
        const other = await start(rig, 1, cluster);
        await assertDenied(using({ CONSENS_CA: other.certificate }), /certificate is refused/);
        if (kind === 'nginx') { // the others have no certificate for an IP address at all
            await assertDenied(using({ CONSENS_ENDPOINTS: `https://127.0.0.1:${proxy.port}/kv` }), /address mismatch/);
        }
    });

    test(`commands: ${kind}, with single sign-on`, async (rig) => {
        const cluster = await rig.sharedCluster({ nodes: 1 });
        const proxy = await start(rig, 2, cluster);
        await assertDenied(commands(cluster, proxy), /redirects the request, probably to a login/);
        await useEverything(rig, cluster, commands(cluster, proxy, { CONSENS_PROXY_LOGIN: LOGIN_TOKEN }));
    });
}
