// run.mjs [FILE...]: runs these files of tests, or all test_*.mjs, in one process. run.sh starts it.
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from './modules.mjs';
import { runTests } from './rig.mjs';

// The handlers of `exit` end the nodes.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

const here = path.join(root, 'tests/ui');
const all = fs.readdirSync(here).filter((name) => /^test_.*\.mjs$/.test(name)).map((name) => path.join(here, name));
for (const file of process.argv.length > 2 ? process.argv.slice(2) : all.sort()) await import(pathToFileURL(file));
await runTests(new RegExp(process.env.NAMED ?? ''));
