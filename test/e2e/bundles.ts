import { join, resolve } from 'node:path';
import { run } from '../../deploy/lab/run.ts';

const project = resolve(import.meta.dirname, '../..');

/**
 * Bundles a commit in an empty directory, and returns the directory of its programs. It uses this checkout's modules, so `package.json`
 * keeps those that only a release needs: `elkjs` for `dd273dc`.
 */
export async function buildRelease(commit: string, directory: string): Promise<string> {
  const build = 'git -C "$1" archive "$2" | tar -x; ln -s "$1/node_modules" .; node_modules/.bin/node deploy/bundle.ts';
  await run('env', ['-C', directory, 'sh', '-ec', build, 'sh', project, commit]);
  return join(directory, 'dist/tallship/bin');
}

/** The programs of the working tree, which are bundled now unless `test/run` has done so. */
export async function currentPrograms(): Promise<string> {
  const bundle = process.env['TALLSHIP_TEST_BUNDLE'];
  if (bundle === undefined) await run(process.execPath, [join(project, 'deploy/bundle.ts')]);
  return bundle ?? join(project, 'dist/tallship/bin');
}
