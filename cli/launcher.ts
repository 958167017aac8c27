#!/usr/bin/env -S node --
// Starts the bundled tsctl, on hosts and from the npm package. Without the `--` in the shebang line, Node itself would act on the
// `--env-file` of `tsctl run --env-file`.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { cacheFileOf, compileWithCache, useOf } from './distribution/code-cache.ts';

/** The file and digest of the bundled program. `deploy/bundle-client.ts` defines this constant when it builds the bundle. */
declare const TALLSHIP_PROGRAM: { readonly file: string; readonly digest: string };

type Program = (require: NodeJS.Require, meta: Pick<ImportMeta, 'url' | 'dirname'>) => Promise<void>;

// The manual asks for Node 26. Refuse only what cannot run the bundle, because pipelines for earlier releases may use Node 20.16 or 22.3.
if (typeof process.getBuiltinModule !== 'function') {
  console.error(`tsctl: Node.js 26 or later is required; this is ${process.version}`);
  process.exit(1);
}
const { url, dirname } = import.meta;
const { script, save } = compileWithCache({
  sourceFile: join(dirname, TALLSHIP_PROGRAM.file),
  digest: TALLSHIP_PROGRAM.digest,
  cacheFile: cacheFileOf(process.env, dirname),
  use: useOf(process.argv.slice(2)),
});
process.on('exit', save);
void (script.runInThisContext() as Program)(createRequire(url), { url, dirname });
