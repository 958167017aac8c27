import { copyFiles } from '../copy/copy.ts';
import { digestFiles } from '../copy/digest.ts';
import { unpackArchive } from '../copy/unpack.ts';
import { adoptImplied } from '../tree/implied.ts';
import { copyStack } from '../tree/materialize.ts';
import { compress, hashFile } from './compress.ts';
import { unpackLayer } from './layer.ts';
import { listChanges, measureChanges, packLayer } from './tree-jobs.ts';

/** What a worker thread can do. Only threads load this file; the main thread imports its type. */
export const jobs = {
  unpackLayer,
  adoptImplied,
  packLayer,
  compress,
  hashFile,
  listChanges,
  measureChanges,
  copyFiles,
  digestFiles,
  unpackArchive,
  copyStack,
};
