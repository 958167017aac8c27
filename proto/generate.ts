/**
 * Writes the TypeScript types of all protos to `proto/gen` with proto-loader's generator: `npm run gen`. `--check` only says
 * whether the committed ones are fresh.
 *
 * The generator makes every message field nullable. Our codec fills in absent messages unless the proto says `optional`, so the
 * types say the same here.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = dirname(fileURLToPath(import.meta.url));
const target = join(here, 'gen');

function generateInto(folder: string): void {
  const protos = readdirSync(join(here, 'tallship/v1')).map((name) => `tallship/v1/${name}`);
  const generator = join(here, '../node_modules/@grpc/proto-loader/build/bin/proto-loader-gen-types.js');
  const options = ['--longs=Number', '--enums=String', '--defaults', '--includeComments', '--grpcLib=@grpc/grpc-js'];
  const names = ['--inputTemplate=%sInput', '--outputTemplate=%s', '--importFileExtension=.ts'];
  const command = [generator, ...options, ...names, `--includeDirs=${here}`, `--outDir=${folder}`, ...protos];
  execFileSync(process.execPath, command, { stdio: ['ignore', 'ignore', 'inherit'] });
  // Only the option declarations use these.
  for (const name of ['google', 'since.ts']) rmSync(join(folder, name), { recursive: true });
  for (const file of sourcesIn(folder))
    writeFileSync(join(folder, file), exact(readFileSync(join(folder, file), 'utf8')));
}

/** Restricted types (`'x': (T | null)`, `'x'?: (T | null)`) lose their null; permissive ones have `'x'?:` only and may lose it too. */
function exact(source: string): string {
  const exact = source
    .replace(/^\/\/ Original file: (.*\/)?/, '// Original file: ')
    .replace(/^import .*\/google\/.*\n|^ {2}google: \{\n(.*\n)*? {2}\}\n/gm, '')
    .replaceAll(' | null)', ')')
    .replace(/^ {2}'_\w+'\?: "\w+";\n/gm, '');
  // The generator leaves names that are not used.
  return `// @ts-nocheck\n${exact}`;
}

function sourcesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .toSorted();
}

function differences(fresh: string): string[] {
  const names = new Set([...sourcesIn(fresh), ...sourcesIn(target)]);
  const read = (folder: string, name: string): string => {
    try {
      return readFileSync(join(folder, name), 'utf8');
    } catch {
      return '';
    }
  };
  return [...names].filter((name) => read(fresh, name) !== read(target, name));
}

const fresh = mkdtempSync(join(here, '.gen-'));
try {
  generateInto(fresh);
  if (process.argv.includes('--check')) {
    const stale = differences(fresh);
    if (stale.length > 0) {
      console.error(`stale: ${stale.join(', ')}; run npm run gen`);
      process.exitCode = 1;
    }
  } else {
    rmSync(target, { recursive: true, force: true });
    renameSync(fresh, target);
  }
} finally {
  rmSync(fresh, { recursive: true, force: true });
}
