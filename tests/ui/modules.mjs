// Loads the packages of package.json, which tests/tools/npm.sh installs outside the source tree.
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the repository. */
export const root = fileURLToPath(new URL('../..', import.meta.url));

export const load = createRequire(path.resolve(root, process.env.UI_MODULES ?? 'build/ui', 'package.json'));
