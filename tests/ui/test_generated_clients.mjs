// Two independent generators make clients from the description that a node serves. No browser is needed.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { load, root } from './modules.mjs';
import { test } from './rig.mjs';

const modules = path.resolve(load.resolve('typescript/package.json'), '../..');

test('generated clients put, get, list and lock with their defaults', async (rig) => {
    const cluster = await rig.cluster({ nodes: 1, secure: true });
    const [node] = cluster.nodes;
    const cwd = cluster.directory;
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: path.join(cwd, 'ca.pem') };
    const run = (...words) => promisify(execFile)(process.execPath, words, { cwd, env }).catch((error) => {
        throw new Error(`${words.join(' ')}: ${error.stdout}${error.stderr}`);
    });
    // The tools end before optimized code pays off.
    const tool = (name, ...words) => run('--no-opt', path.join(modules, '.bin', name), ...words);

    fs.symlinkSync(modules, path.join(cwd, 'node_modules'));
    fs.copyFileSync(path.join(root, 'tests/ui/generated_clients.ts'), path.join(cwd, 'main.ts'));
    fs.writeFileSync(path.join(cwd, 'openapi.json'), (await node.must('GET', '/-/openapi.json')).bytes);
    await Promise.all([
        tool('openapi-typescript', 'openapi.json', '--output', 'schema.d.ts'),
        tool('openapi', '--input', 'openapi.json', '--output', 'codegen'),
    ]);
    await run(path.join(modules, 'typescript-7/bin/tsc'), '--strict', '--skipLibCheck', '--target', 'es2022',
        '--module', 'node16', '--lib', 'es2022,dom', '--types', 'openapi-fetch', 'main.ts');
    const token = await cluster.addToken('app', '--write', '', '--all');
    assert.equal((await run('main.js', node.url, token)).stdout, 'done\n');
});
