// @ts-check
// npm runs this before it packs the project or installs it from git. It builds dist/npm, because Node strips no types below
// node_modules. It is JavaScript because the user's Node may strip none at all.
import { execFileSync, execSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, rmSync, unlinkSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';

const { npm_command: command, npm_config_global: isGlobal, INIT_CWD: calledIn } = process.env;
const isTemporaryClone = basename(process.cwd()).startsWith('git-clone');
// Installing dependencies needs no build. In its own clone, npm runs this script again when it packs.
if (
  (command === 'install' || command === 'ci') &&
  (isGlobal !== 'true' || isTemporaryClone) &&
  calledIn === process.cwd()
)
  process.exit(0);

// Standard output belongs to npm: `npm pack` prints the file name there.
const options = { stdio: [0, 2, 2] };
if (!existsSync('node_modules/esbuild')) {
  // The flags override what the calling npm passes on in the environment.
  const local = '--global=false --location=project --prefix=. --dry-run=false --include=dev --include=optional';
  execSync(
    `npm install ${local} --ignore-scripts --no-save --no-audit --no-fund --prefer-offline --loglevel=error`,
    options,
  );
}

const { build } = await import('esbuild');
const outfile = resolve('dist/bundle.js');
await build({
  entryPoints: ['deploy/bundle.ts'],
  outfile,
  bundle: true,
  packages: 'external',
  platform: 'node',
  format: 'esm',
});
rmSync('dist/npm', { recursive: true, force: true });
execFileSync(process.execPath, [outfile, '--portable', 'dist/npm'], options);

// `npm install --global GIT-URL` passes --global on to the npm that should install the clone's dependencies, which instead replaces the
// destination with a link to the clone. Restore the directory, or the package is unpacked into the clone and deleted with it.
// Dependencies that npm unpacks there meanwhile would be damaged. package.json therefore has `bundleDependencies`: npm unpacks such a
// package before its dependencies. The entry is a development dependency, so it adds no files.
const prefix = process.env['npm_config_global_prefix'];
if (isTemporaryClone && prefix !== undefined) {
  const destination = join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules/tallship');
  if (
    existsSync(destination) &&
    lstatSync(destination).isSymbolicLink() &&
    realpathSync(destination) === realpathSync('.')
  ) {
    unlinkSync(destination);
    mkdirSync(destination);
  }
}
