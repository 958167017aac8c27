// @ts-check
// npm runs this before it packs the project or installs it from git. It builds dist/npm, because Node strips no types below
// node_modules. It is JavaScript because the user's Node may strip none at all.
import { execFileSync, execSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';

const { npm_command: command, npm_config_global: isGlobal, INIT_CWD: calledIn } = process.env;
// Installing a checkout's dependencies needs no build.
if ((command === 'install' || command === 'ci') && isGlobal !== 'true' && calledIn === process.cwd()) process.exit(0);

// Standard output belongs to npm: `npm pack` prints the file name there.
const options = { stdio: [0, 2, 2] };
if (!existsSync('node_modules/esbuild')) {
  // The flags override what the calling npm passes on in the environment.
  const local = '--global=false --location=project --prefix=. --dry-run=false --include=dev --include=optional';
  execSync(`npm install ${local} --ignore-scripts --no-save --no-audit --no-fund --loglevel=error`, options);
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
