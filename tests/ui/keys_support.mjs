// Locators and checks that the tests of the keys view share.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export const pane = (page) => page.getByRole('region', { name: 'Selected key' });
export const row = (page, name) => page.getByRole('treeitem', { name, exact: true });
export const button = (scope, name) => scope.getByRole('button', { name, exact: true });

export async function sharedNode(rig) {
    return (await rig.sharedCluster({ nodes: 1 })).nodes[0];
}

/** The path of any key, given as a string or a Buffer. */
export function pathOf(key) {
    return `/-/kv/${Buffer.from(key).toString('hex').replace(/../g, '%$&')}`;
}

/** The key's value, or null if the key is missing. */
export async function stored(node, key) {
    const { status, bytes } = await node.request('GET', pathOf(key));
    return status === 404 ? null : bytes;
}

/** Runs the last curl line within a locator in a shell, followed by `after`, and returns its output. */
export async function runCurl(scope, { after = '', env = {}, cwd } = {}) {
    const line = await scope.locator('.curl code').last().textContent();
    const options = { env: { PATH: process.env.PATH, ...env }, cwd, timeout: 10_000 };
    return (await promisify(execFile)('sh', ['-c', `${line} ${after}`], options)).stdout;
}
