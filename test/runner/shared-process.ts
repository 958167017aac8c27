/**
 * Runs the test files in the arguments in this process. Each file is loaded inside a suite of its own, so that its top-level hooks apply
 * only to its own tests. With Node's `--test-isolation=none`, they would apply to all files.
 */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { describe } from 'node:test';

const require = createRequire(import.meta.url);

for (const file of process.argv.slice(2)) {
  describe(file, () => {
    // A file that is loaded with `import()` would register its tests outside the suite.
    require(resolve(file));
  });
}
