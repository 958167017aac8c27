#!/usr/bin/env -S node --
// The npm package's tsctl, which runs on the user's own Node. Without the `--` above, Node would act on `tsctl run --env-file`.

if (typeof process.getBuiltinModule !== 'function') {
  console.error(`tsctl: Node.js 20.16, 22.3 or later is required; this is ${process.version}`);
  process.exit(1);
}
// Node 22.8 and later keep compiled code between runs, as cli/tsctl arranges on hosts. The default directory is not private.
const home = process.env['XDG_CACHE_HOME'] || (process.env['HOME'] && `${process.env['HOME']}/.cache`);
if (home) process.getBuiltinModule('node:module').enableCompileCache?.(`${home}/tallship`);
if (Number.parseInt(process.versions.node) < 24) await import('./distribution/polyfills.ts');
await import('./main.ts');
