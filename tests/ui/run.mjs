// run.mjs [FILE...]: runs these files of tests, or all test_*.mjs. It prints a line for each test, and then
// `N passed, N failed`. run.sh starts it, and README.md has the variables.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { LAUNCHERS } from './browsers.mjs';
import { MAIN_PATHS } from './main_paths.mjs';
import { declared, Lane, Rig } from './rig.mjs';

const TEST_TIMEOUT_MS = 180_000; // a test of all buttons takes over a minute on slow cores

const { UI_BROWSER, UI_JOBS, NAMED = '' } = process.env;
const counts = { passed: 0, failed: 0 };

function fail(name, error, evidence = []) {
    counts.failed++;
    console.log([...evidence, `FAIL ${name}`, String(error?.stack ?? error).replace(/^/gm, '     ')].join('\n'));
}

async function runTest(lane, { name, body }) {
    const label = lane.browserName === 'chromium' ? name : `${lane.browserName}: ${name}`;
    const rig = new Rig(lane);
    const start = performance.now();
    const timeout = Promise.withResolvers();
    const timer = setTimeout(timeout.reject, TEST_TIMEOUT_MS, new Error(`still running after ${TEST_TIMEOUT_MS} ms`));
    try {
        await Promise.race([body(rig), timeout.promise]);
        assert.deepEqual(rig.takeProblems(), []);
        counts.passed++;
        console.log(`ok   ${label} (${((performance.now() - start) / 1000).toFixed(1)} s)`);
    } catch (error) {
        fail(label, error, await rig.evidence(name));
    }
    clearTimeout(timer);
    await rig.release();
}

/** Runs the files, each a list of tests. A lane takes the next whole file when it has finished one. */
async function runLanes(browserName, count, files) {
    const queue = files.values();
    await Promise.all(Array.from({ length: count }, async () => {
        const lane = new Lane(browserName);
        for (const tests of queue) {
            for (const test of tests.filter(({ name }) => new RegExp(NAMED).test(name))) await runTest(lane, test);
        }
        await lane.release();
    }));
}

/** The tests of a file that main_paths.mjs chooses. */
function mainPathsOf(file, tests) {
    const parts = MAIN_PATHS[path.basename(file)] ?? [];
    for (const part of parts.filter((each) => !tests.some(({ name }) => name.includes(each)))) {
        fail('main_paths.mjs', `No test of ${path.basename(file)} has "${part}" in its name.`);
    }
    return tests.filter(({ name }) => parts.some((part) => name.includes(part)));
}

assert.ok(!UI_BROWSER || Object.hasOwn(LAUNCHERS, UI_BROWSER), 'UI_BROWSER must be chromium or firefox');
// The handlers of `exit` end the nodes.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
process.on('uncaughtException', (error) => fail('an exception outside any test', error));
process.exitCode = 1; // unless the last line is reached

// A file that main_paths.mjs names must exist.
const all = new Set([...fs.globSync('test_*.mjs', { cwd: import.meta.dirname }), ...Object.keys(MAIN_PATHS)]);
const files = process.argv.length > 2 ? process.argv.slice(2)
    : [...all].sort().map((name) => path.join(import.meta.dirname, name));
const everything = [];
const mainPaths = [];
for (const file of files) {
    await import(pathToFileURL(file));
    everything.push(declared.splice(0));
    mainPaths.push(mainPathsOf(file, everything.at(-1)));
}

await Promise.all([
    runLanes(UI_BROWSER || 'chromium', Number(UI_JOBS || Math.min(os.availableParallelism(), 4)), everything),
    UI_BROWSER || runLanes('firefox', 1, mainPaths),
]);
console.log(`${counts.passed} passed, ${counts.failed} failed`);
// A test that has timed out may have left timers or servers.
process.stdout.write('', () => process.exit(counts.failed > 0 || counts.passed === 0 ? 1 : 0));
