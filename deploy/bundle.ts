/**
 * Builds what is installed on a host, in `dist/tallship`: one folder with the three programs, the Node that runs them and the two things
 * that cannot be bundled (protos, and koffi's machine code). `deploy/install` copies it to /usr/lib/tallship.
 */
import { chmod, copyFile, cp, mkdir, realpath, rm } from 'node:fs/promises';
import { isBuiltin } from 'node:module';
import { join, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';

const project = resolve(import.meta.dirname, '..');
const target = join(project, 'dist/tallship');
const programs = join(target, 'bin');

/** Output name -> source. The image thread is loaded by name beside the agent. */
const entryPoints = {
  tsctl: 'cli/main.ts',
  tsagent: 'agent/main.ts',
  tsmanager: 'manager/main.ts',
  'image-thread': 'agent/image/work/thread.ts',
};

/**
 * Takes from Node's own modules only what the programs name. An `import` asks for every export at once, also for those that Node loads
 * when they are first used: `import … from 'node:http'` alone brings a whole WebSocket client, 14 MB and 70 ms that nobody here needs.
 */
const lazyBuiltins: Plugin = {
  name: 'lazy-builtins',
  setup(hooks) {
    hooks.onResolve({ filter: /^node:/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'builtin', sideEffects: false } : undefined,
    );
    hooks.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({ contents: builtinModule(path) }));
  },
};

/** A module whose exports are read one by one, so that esbuild leaves out those that nobody imports. */
function builtinModule(name: string): string {
  const exports = Object.keys(process.getBuiltinModule(name) ?? {}).filter((key) => key !== 'default');
  return [
    `const builtin = process.getBuiltinModule(${JSON.stringify(name)});`,
    'const read = (key) => builtin[key];',
    'export default builtin;',
    ...exports.map((key, index) => `const _${index} = /* @__PURE__ */ read('${key}'); export { _${index} as ${key} };`),
  ].join('\n');
}

/**
 * esbuild gives a dynamically imported CommonJS package only a default export, so `const { x } = await import('package')` works in the
 * sources and is undefined in the bundle. This routes such imports through a module that re-exports every name Node would provide.
 */
const dynamicPackages: Plugin = {
  name: 'dynamic-packages',
  setup(hooks) {
    hooks.onResolve({ filter: /^[^./]/ }, ({ path, kind, importer }) =>
      kind === 'dynamic-import' && !isBuiltin(path) && !importer.includes('/node_modules/')
        ? { path, namespace: 'package' }
        : undefined,
    );
    hooks.onLoad({ filter: /./, namespace: 'package' }, async ({ path }) => {
      // @peculiar/x509 refuses to load without this polyfill.
      await import('reflect-metadata');
      const names = Object.keys((await import(path)) as object).filter((name) => /^(?!__)[\w$]+$/.test(name));
      return { contents: `export { ${names.join(', ')} } from ${JSON.stringify(path)};`, resolveDir: project };
    });
  },
};

await rm(target, { recursive: true, force: true });
await build({
  absWorkingDir: project,
  entryPoints,
  outdir: programs,
  bundle: true,
  // Verbs of the command line are loaded lazily: each becomes a file of its own.
  splitting: true,
  // In the same folder, because some code looks for files beside its own.
  chunkNames: '[name]-[hash]',
  format: 'esm',
  platform: 'node',
  target: 'node24',
  // The agent holds its own text in memory. Names stay, and lines are short enough for an error to name one.
  minifySyntax: true,
  minifyWhitespace: true,
  lineLimit: 120,
  legalComments: 'none',
  external: ['koffi'],
  plugins: [lazyBuiltins, dynamicPackages],
  logLevel: 'warning',
  // Packages of the older module kind ask for `require` when they run.
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
  },
});

for (const name of ['cli/tsctl', 'agent/tsagent', 'manager/tsmanager']) {
  await copyFile(join(project, name), join(programs, name.split('/')[1] ?? name));
}
await copyFile(await realpath(join(project, 'node_modules/.bin/node')), join(programs, 'node'));
await chmod(join(programs, 'node'), 0o755);
await cp(join(project, 'proto/tallship'), join(target, 'tallship'), { recursive: true });
const leftOut = /node_modules\/koffi\/(vendor|doc)$/;
for (const name of ['koffi', '@koromix']) {
  await mkdir(join(programs, 'node_modules'), { recursive: true });
  const filter = (path: string): boolean => !leftOut.test(path);
  await cp(join(project, 'node_modules', name), join(programs, 'node_modules', name), { recursive: true, filter });
}
for (const name of ['package.json', 'LICENSE', 'README.md']) await copyFile(join(project, name), join(target, name));
// With these the folder installs itself on any host that it is copied to.
for (const name of ['install', 'install-packages', 'packages', 'agent.yaml', 'systemd']) {
  await cp(join(import.meta.dirname, name), join(target, name), { recursive: true });
}
console.log(`built ${target}`);
