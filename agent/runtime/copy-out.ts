import { basename } from 'node:path';
import { PassThrough } from 'node:stream';
import type { Readable } from 'node:stream';
import { AppError } from '../../proto/rpc/error.ts';
import { spawnPiped } from '../host/index.ts';
import { holdPath, resolveContainerPath, shownPath, statResolvedPath, viewFiles } from './container-files.ts';
import type { HeldName } from './container-files.ts';
import type { Context } from './context.ts';
import type { PathStat } from './port.ts';
import type { ContainerEntry } from './container-entry.ts';

/** Archives a file or directory of a container. Entry names start with the path's last component: `d/`, or `./` for `/d/.`. */
export async function copyOut(
  context: Context,
  entry: ContainerEntry,
  path: string,
): Promise<{ stat: PathStat; archive: Readable }> {
  const view = await viewFiles(context, entry);
  try {
    const resolved = resolveContainerPath(entry, view, path);
    const stat = statResolvedPath(resolved, shownPath(entry, path));
    const held = holdPath(resolved, shownPath(entry, path));
    const shown = basename(path) === '.' ? '.' : basename(resolved.inside) || '.';
    // GNU tar does not follow symlinks, and starts in a directory that is held open.
    const archive = pack(held, shown, () => {
      held[Symbol.dispose]();
      Promise.resolve(view[Symbol.asyncDispose]()).catch((error: unknown) => {
        context.log.warn({ id: entry.id, error }, 'failed to release a container file system');
      });
    });
    return { stat, archive };
  } catch (error) {
    await view[Symbol.asyncDispose]();
    throw error;
  }
}

function pack({ directory, name }: HeldName, shown: string, done: () => void): Readable {
  // Renames the first component of entry names, but not of symlink targets.
  const renamed = name === shown ? [] : [`--transform=s|^[^/]*|${shown.replace(/[\\&|]/g, '\\$&')}|S`];
  const format = ['--numeric-owner', '--format=pax', '--xattrs', '--xattrs-include=security.capability'];
  const args = ['--create', '--file=-', ...format, ...renamed, '--', name];
  const { stdout: output, exited } = spawnPiped('tar', args, ['stdout'], { cwd: directory });
  const archive = new PassThrough();
  output.pipe(archive, { end: false });
  archive.on('close', () => output.destroy());
  const ended = new Promise<void>((resolve) => output.on('close', () => resolve()));
  void Promise.all([exited, ended]).then(([{ code }]) => {
    done();
    // Exit code 1 means that a file changed while it was read, which is normal in a running container.
    if (code === 0 || code === 1) archive.end();
    else archive.destroy(new AppError('internal', `cannot archive ${name}: tar failed (${code ?? 'killed'})`));
  });
  return archive;
}
