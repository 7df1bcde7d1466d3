// Runs the recipes of config/docs/proxies.md with real proxies on loopback, and a stand-in for oauth2-proxy.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { reservePorts, until } from './cluster.mjs';
import { root } from './modules.mjs';

export const NAME = 'kv.corp.test';
export const PASSWORD = 'alice:wonderland';
export const LOGIN_TOKEN = 'token.of.a.job';
const PASSWORD_HASH = '$2a$04$abcdefghijklmnopqrstuujZkTwHUiJ9XdZPwKfcfDo7dMp5DjlTu';
// Together they exceed the 16 KiB that a node allows for other headers.
const COOKIES = [0, 1, 2, 3, 4].map((i) => `session_${i}=${'c'.repeat(3500)}`);

const manual = fs.readFileSync(path.join(root, 'config/docs/proxies.md'), 'utf8');

/** Each turns a recipe into the files and the command line of a proxy that uses only `port` on loopback. */
const PROXIES = {
    nginx: {
        language: 'nginx',
        files: (recipe, port) => ({
            'nginx.conf': `daemon off; master_process off; pid nginx.pid; events {} http { access_log off;
                ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path t;`).join(' ')}
                ${recipe.replace(/listen \d+/, `listen 127.0.0.1:${port}`)} }`,
        }),
        command: (directory) => ['/usr/sbin/nginx', '-p', directory, '-c', 'nginx.conf', '-e', 'stderr'],
    },
    caddy: {
        language: 'caddyfile',
        files: (recipe, port, name) => ({
            Caddyfile: (recipe.startsWith('{') ? recipe : `{\n}\n${recipe}`)
                .replace('{', '{\nadmin off\nauto_https off\nservers {\nprotocols h1 h2\n}')
                .replace(`${name} {`, `https://${name}:${port} {\nbind 127.0.0.1\ntls kv.pem kv.key`),
        }),
        command: () => ['caddy', 'run'],
    },
    traefik: {
        language: 'yaml',
        files: (recipe) => ({ 'kv.yml': `${recipe}tls: {certificates: [{certFile: kv.pem, keyFile: kv.key}]}\n` }),
        command: (_, port) => ['traefik', `--entrypoints.web.address=127.0.0.1:${port}`, '--log.level=debug',
            '--providers.file.filename=kv.yml', '--global.checknewversion=false', '--global.sendanonymoususage=false'],
        isReady: (log) => log().includes('Adding route for'),
    },
};

/** Behaves as oauth2-proxy does, and logs in whoever asks. After `expire()`, the cookies so far count no more. */
async function startLogin() {
    let session = 1;
    const server = http.createServer({ maxHeaderSize: 1 << 16 }, ({ url, headers }, response) => {
        const { pathname, searchParams } = new URL(url, 'http://login');
        const valid = [`session=${session}`, ...COOKIES];
        if (pathname === '/oauth2/start') {
            const cookies = valid.map((cookie) => `${cookie}; Path=/; HttpOnly`);
            response.writeHead(302, { 'Set-Cookie': cookies, Location: searchParams.get('rd') });
        } else if (headers.authorization === `Bearer ${LOGIN_TOKEN}` // as with --skip-jwt-bearer-tokens
            || valid.every((cookie) => headers.cookie?.split('; ').includes(cookie))) {
            response.writeHead(202, { Authorization: `Bearer ${'j'.repeat(3000)}` });
        } else if (pathname === '/oauth2/auth') {
            response.writeHead(401);
        } else {
            const start = `https://${headers['x-forwarded-host']}/oauth2/start`;
            response.writeHead(302, { Location: `${start}?rd=${headers['x-forwarded-uri']}` });
        }
        response.end();
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return { server, expire: () => { session++; } };
}

function isListening(port) {
    const socket = net.connect(port, '127.0.0.1');
    return once(socket, 'connect').finally(() => socket.destroy());
}

/**
 * Puts a proxy before the cluster's first node until the test ends. `index` counts that proxy's recipes from 0, and
 * `edit` may change the recipe. Resolves to {url, port, certificate, log(), expire()}.
 */
export async function startProxy(rig, kind, index, cluster, edit = (recipe) => recipe, name = NAME) {
    const { language, files, command, isReady = () => true } = PROXIES[kind];
    const recipes = [...manual.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms'))];
    assert.equal(recipes.length, 3);
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'consens-ui.'));
    const [port] = reservePorts(1);
    const login = await startLogin();
    const ports = { 3000: cluster.nodes[0].port, 4180: login.server.address().port };
    const recipe = edit(recipes[index][1])
        .replaceAll('kv.example.org', name)
        .replace(/:(3000|4180)\b/g, (_, old) => `:${ports[old]}`)
        .replaceAll('/etc/consens/ca.pem', path.join(cluster.directory, 'ca.pem'))
        .replace(/\/etc\/(ssl|consens)/g, directory)
        .replace('HASH', () => PASSWORD_HASH);
    for (const [file, text] of Object.entries({ ...files(recipe, port, name), htpasswd: `alice:${PASSWORD_HASH}\n` })) {
        fs.writeFileSync(path.join(directory, file), text);
    }
    execFileSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'group:P-256', '-noenc', '-subj', '/CN=proxy',
        '-addext', `subjectAltName=DNS:${name}`, '-keyout', 'kv.key', '-out', 'kv.pem'],
    { cwd: directory, stdio: 'pipe' });

    const [program, ...words] = command(directory, port);
    const child = spawn(program, words, { cwd: directory, env: { PATH: process.env.PATH, HOME: directory } });
    let output = '';
    const log = () => output;
    for (const pipe of [child.stdout, child.stderr]) pipe.on('data', (chunk) => { output += chunk; });
    child.on('error', (error) => { output += error; });
    const stop = () => {
        process.off('exit', stop);
        child.kill('SIGKILL');
        login.server.close().closeAllConnections();
        fs.rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    };
    process.on('exit', stop);
    rig.defer(stop);
    await until(async () => (await isListening(port)) && isReady(log)).catch(() => assert.fail(`${kind}: ${output}`));
    const scheme = recipe.includes('listen 80;') ? 'http' : 'https';
    const certificate = path.join(directory, 'kv.pem');
    return { url: `${scheme}://${name}:${port}`, port, certificate, log, expire: login.expire };
}
