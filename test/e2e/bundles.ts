import { join, resolve } from 'node:path';
import { run } from '../../deploy/lab/run.ts';

const project = resolve(import.meta.dirname, '../..');

/** The directory of a release's programs. All tests on the machine share the directory, so treat it as read-only. */
export async function releasePrograms(commit: string): Promise<string> {
  return (await run('bash', [join(project, 'test/build-release'), commit])).trim();
}

/** The programs of the working tree, which are bundled now unless `test/run` has done so. */
export async function currentPrograms(): Promise<string> {
  const bundle = process.env['TALLSHIP_TEST_BUNDLE'];
  if (bundle === undefined) await run(process.execPath, [join(project, 'deploy/bundle.ts')]);
  return bundle ?? join(project, 'dist/tallship/bin');
}
