import { stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { Transform } from 'node:stream';
import { finished } from 'node:stream/promises';
import { AppError } from '../../proto/rpc/error.ts';
import { runOrThrow, runStreaming } from '../host/index.ts';
import type { StorageDriver } from './driver.ts';
import { ignoreHostLabel } from './host-attributes.ts';

const metadataFlags = ['--numeric-owner', '--acls', '--xattrs', '--xattrs-include=*'];
/**
 * The pax comment that marks the archive of a single file. It is in a global header in the first two blocks, and other programs ignore it.
 */
const singleFileComment = 'comment=tallship-single-file';
const headBytes = 1024;

export const exportArchive: StorageDriver['exportArchive'] = async (path, streams) => {
  const isFile = (await stat(path)).isFile();
  const members = isFile ? [`--pax-option=${singleFileComment}`, '--no-unquote', `./${basename(path)}`] : ['.'];
  const args = ['-cf', '-', '--format=posix', '--sparse', ...metadataFlags, ...members];
  const { code, stderr } = await runStreaming('tar', args, { ...streams, cwd: isFile ? dirname(path) : path });
  // Accept tar's exit code 1, which means that files changed while they were read, as is expected with a running service.
  if (code !== 0 && code !== 1) throw new AppError('failedPrecondition', `cannot back up ${path}: ${stderr}`);
};

export const importArchive: StorageDriver['importArchive'] = async (cwd, { input, signal }) => {
  let head = Buffer.alloc(0);
  let report = '';
  const observed = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      if (head.length < headBytes) head = Buffer.concat([head, chunk]).subarray(0, headBytes);
      done(null, chunk);
    },
  });
  const args = ['-xpf', '-', '--block-number', ...metadataFlags, ignoreHostLabel.tar];
  const { code, stderr } = await runStreaming('tar', args, {
    env: { PATH: process.env['PATH'], LC_ALL: 'C' },
    write: async (data) => void (report += data.toString()),
    input: input.pipe(observed),
    signal,
    cwd,
  });
  observed.resume();
  // Check the error output too, because tar only warns about an attribute that it cannot set.
  if (code !== 0 || stderr.includes('Cannot ')) throw new AppError('invalid', `cannot extract the archive: ${stderr}`);
  await finished(observed, { signal });
  // tar accepts an archive that is cut off between two files, but reports whether it saw the end marker.
  if (!report.includes('Block of NULs'))
    throw new AppError('invalid', 'the archive is truncated, or is not a tar archive');
  await runOrThrow('sync', ['-f', cwd]);
  return head.includes(singleFileComment) ? 'file' : 'directory';
};
