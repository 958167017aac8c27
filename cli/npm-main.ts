#!/usr/bin/env -S node --
// The npm package's tsctl, which runs on the user's own Node. Without the `--` above, Node would act on `tsctl run --env-file`.

if (typeof process.getBuiltinModule !== 'function') {
  console.error(`tsctl: Node.js 20.16, 22.3 or later is required; this is ${process.version}`);
  process.exit(1);
}
if (Number.parseInt(process.versions.node) < 24) await import('./distribution/polyfills.ts');
await import('./main.ts');
