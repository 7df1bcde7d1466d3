// Locators and checks that the tests of the keys view share.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export const pane = (page) => page.getByRole('region', { name: 'Selected key' });
export const row = (page, name) => page.getByRole('treeitem', { name, exact: true });
export const button = (scope, name) => scope.getByRole('button', { name, exact: true });
export const dialog = (page) => page.getByRole('dialog').last();
export const area = (page) => dialog(page).getByRole('textbox', { name: 'Value' });
export const hexPathOf = (key) => `/-/hex/${Buffer.from(key).toString('hex')}`;
export const text = async (node, key) => (await stored(node, key))?.toString();
export const transact = (node, then) => node.must('POST', '/-/txn', { body: JSON.stringify({ then }) });

/** Presses the dialog's button, and waits until no dialog is left. */
export async function confirm(page, name) {
    await button(dialog(page), name).click();
    await dialog(page).waitFor({ state: 'detached' });
}

/** The second click of a double click, on a control that the first one has put under the pointer. */
export async function secondClick(page, control) {
    await control.hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
}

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
