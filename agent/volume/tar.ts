import { Transform } from 'node:stream';
import { finished } from 'node:stream/promises';
import { AppError } from '../../proto/rpc/error.ts';
import { runOrThrow, runStreaming } from '../host/index.ts';
import type { StorageDriver } from './driver.ts';

const metadataFlags = ['--numeric-owner', '--acls', '--xattrs', '--xattrs-include=*'];
const endOfArchive = Buffer.alloc(1024);

export const exportArchive: StorageDriver['exportArchive'] = async (cwd, streams) => {
  const args = ['-cf', '-', '--format=posix', '--sparse', ...metadataFlags, '.'];
  const { code, stderr } = await runStreaming('tar', args, { ...streams, cwd });
  // 1 means that files changed while they were read, which is to be expected of a running service.
  if (code !== 0 && code !== 1) throw new AppError('failedPrecondition', `cannot back up ${cwd}: ${stderr}`);
};

export const importArchive: StorageDriver['importArchive'] = async (cwd, { input, signal }) => {
  let tail = Buffer.alloc(0);
  const observed = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      tail = Buffer.concat([tail, chunk.subarray(-endOfArchive.length)]).subarray(-endOfArchive.length);
      done(null, chunk);
    },
  });
  const { code, stderr } = await runStreaming('tar', ['-xpf', '-', ...metadataFlags], {
    input: input.pipe(observed),
    signal,
    cwd,
  });
  observed.resume();
  // An attribute that cannot be set is only a warning to tar.
  if (code !== 0 || stderr.includes('Cannot ')) throw new AppError('invalid', `cannot extract the archive: ${stderr}`);
  await finished(observed, { signal });
  // tar accepts an archive that is cut off between two files.
  if (!tail.equals(endOfArchive)) throw new AppError('invalid', 'the archive is truncated, or is not a tar archive');
  await runOrThrow('sync', ['-f', cwd]);
};
