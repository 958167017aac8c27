import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { importStateDirectory } from '../../proto/model/data/import-steps.ts';
import { readTextIfReadable } from './files.ts';

/** The Compose projects that `stack import` has moved out of this host's Docker. `root` is the root of the host's file system. */
export function importedStacks(root = '/'): string[] {
  const directory = join(root, importStateDirectory);
  return (existsSync(directory) ? readdirSync(directory) : [])
    .filter((name) => /^(deploying|done) /.test(readTextIfReadable(join(directory, name, 'phase')) ?? ''))
    .map((name) => decodeURIComponent(name));
}
