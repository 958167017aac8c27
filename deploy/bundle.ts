/**
 * bundle.ts                  builds `dist/tallship`, which runs on this machine and which `deploy/install` copies to /usr/lib/tallship
 * bundle.ts --output DIR     builds the same in a new directory
 * bundle.ts --portable DIR   builds the same in a new directory, without Node and koffi's native code, for any architecture
 * bundle.ts --dashboard DIR  builds only the dashboard's page, for a tsctl that runs from the sources
 */
import { execFile } from 'node:child_process';
import { chmod, copyFile, cp, mkdir, readFile, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { build, type BuildOptions } from 'esbuild';
import { bundleClient } from './bundle-client.ts';
import { sourceCommit } from './bundle-commit.ts';
import { bundleDashboard } from './bundle-dashboard.ts';
import { bundledPackages, joinNotices, noticeOf } from './bundle-licences.ts';
import { dynamicPackages, lazyBuiltins, parsedProtos } from './bundle-plugins.ts';

const { output, portable, dashboard } = parseArgs({
  options: { output: { type: 'string' }, portable: { type: 'string' }, dashboard: { type: 'string' } },
}).values;
const project = resolve(import.meta.dirname, '..');
const target = resolve(output ?? portable ?? join(project, 'dist/tallship'));
const programs = join(target, 'bin');

/** Output name -> source. The agent finds the shipped hooks by name, beside its own file. */
const entryPoints = {
  lab: 'deploy/lab/main.ts',
  quickstart: 'deploy/quickstart.ts',
  tsagent: 'agent/main.ts',
  tsmanager: 'manager/main.ts',
  hook: 'deploy/hooks/main.ts',
  'supply-nats-server': 'cli/distribution/supply-nats-server.ts',
};

if (dashboard !== undefined) {
  await bundleDashboard(project, resolve(dashboard));
  process.exit(0);
}

if (output === undefined && portable === undefined) await rm(target, { recursive: true, force: true });
const shared: BuildOptions = {
  absWorkingDir: project,
  bundle: true,
  format: 'esm',
  platform: 'node',
  // Hosts run Node 26, but the npm package's client runs on the user's Node.
  target: 'node20.16',
  // The bundle is minified, because the agent keeps its source text in memory. Names are kept and lines stay short, so that stack traces
  // remain useful.
  minifySyntax: true,
  minifyWhitespace: true,
  lineLimit: 120,
  legalComments: 'eof',
  define: { TALLSHIP_COMMIT: JSON.stringify(sourceCommit(project)) ?? 'undefined' },
  external: ['koffi'],
  plugins: [lazyBuiltins, dynamicPackages, parsedProtos],
  logLevel: 'warning',
};
/** Bundled CommonJS packages call `require` at run time, and ES modules do not define it. */
const banner = {
  js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
};
const { metafile } = await build({
  ...shared,
  entryPoints,
  outdir: programs,
  metafile: true,
  // Features that are loaded lazily become files of their own.
  splitting: true,
  // Chunks go into the same directory as the programs, because some code looks for files beside its own file.
  chunkNames: '[name]-[hash]',
  banner,
});
// Most pulls have to start this thread, and a single file loads faster than chunks. The agent finds it by name, beside its own file.
const thread = await build({
  ...shared,
  entryPoints: { 'image-thread': 'agent/image/work/thread.ts' },
  outdir: programs,
  metafile: true,
  banner,
});
const clientMetafile = await bundleClient(shared, programs);

for (const name of ['cli/tsctl', 'agent/tsagent', 'manager/tsmanager', 'deploy/lab/boot', 'deploy/lab/as-service']) {
  await copyFile(join(project, name), join(programs, basename(name)));
}
const dashboardNotices = await bundleDashboard(project, join(target, 'dashboard'));
await writeFile(join(target, 'LICENSE.third-party'), joinNotices([...dashboardNotices, ...(await programNotices())]));
await copy('proto/tallship', 'tallship');
await copy('node_modules/koffi', 'bin/node_modules/koffi', /koffi[/\\](vendor|doc|lib)$|\.(cc|hh|inc|S|asm)$/);
for (const name of ['LICENSE', 'README.md', 'deploy/docs']) await copy(name, name);
// Copy the installer's files, so that the bundle can install itself on any host that it is copied to.
for (const name of [
  'install',
  'install-packages',
  'check-host',
  'configure-host',
  'docker-shim',
  'packages',
  'agent.yaml',
  'prometheus/alerts.yaml',
  'systemd',
  'stacks',
]) {
  await copy(`deploy/${name}`, name, /\.ts$/);
}
await writeManifest();
await mkdir(join(target, 'completions'));
await Promise.all(['bash', 'zsh', 'fish'].map(writeCompletion));
if (portable === undefined) {
  await copyFile(await realpath(join(project, 'node_modules/.bin/node')), join(programs, 'node'));
  await chmod(join(programs, 'node'), 0o755);
  await copy('node_modules/@koromix', 'bin/node_modules/@koromix');
  await copy(`node_modules/node-linux-${process.arch}/LICENSE`, 'LICENSE.node');
  console.log(`built ${target}`);
}

/**
 * The licence notices of the libraries in the programs. Three are added by hand, because esbuild does not see them: koffi, the libraries in
 * koffi's native code, and the sources of cli/schema/validate.ts.
 */
async function programNotices(): Promise<string[]> {
  const modules = join(project, 'node_modules');
  const inputs = { ...metafile.inputs, ...thread.metafile.inputs, ...clientMetafile.inputs };
  const packages = [...bundledPackages({ inputs, outputs: {} }, project), join(modules, 'koffi'), join(modules, 'ajv')];
  const vendor = join(modules, 'koffi/vendor');
  return [
    ...packages.map((directory) => noticeOf(directory)),
    ...(await readdir(vendor)).map((name) => noticeOf(join(vendor, name), `${name}, in koffi`)),
    noticeOf(join(project, 'cli/schema'), 'compose-spec schema'),
  ];
}

function copy(from: string, to: string, exclude?: RegExp): Promise<void> {
  return cp(join(project, from), join(target, to), { recursive: true, filter: (path) => exclude?.test(path) !== true });
}

interface LockFile {
  readonly name: string;
  readonly version: string;
  readonly packages: Record<string, { version: string; integrity: string; optionalDependencies?: object }>;
}

/**
 * Writes the bundle's package.json. Its `hostRuntime` key pins the native packages, so that tsctl can complete the bundle for any
 * architecture.
 */
async function writeManifest(): Promise<void> {
  const { name, version, packages } = JSON.parse(
    await readFile(join(project, 'package-lock.json'), 'utf8'),
  ) as LockFile;
  const pins = Object.keys(packages['']?.optionalDependencies ?? {}).map((dependency) => {
    const locked = packages[`node_modules/${dependency}`];
    return [dependency, { version: locked?.version, integrity: locked?.integrity }];
  });
  const manifest = { name, version, type: 'module', hostRuntime: Object.fromEntries(pins) };
  await writeFile(join(target, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

async function writeCompletion(shell: string): Promise<void> {
  const { stdout } = await promisify(execFile)(process.execPath, [join(programs, 'tsctl.cjs'), 'completion', shell]);
  await writeFile(join(target, 'completions', shell), stdout);
}
