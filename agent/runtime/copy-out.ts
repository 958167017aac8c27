import { basename } from 'node:path';
import { PassThrough } from 'node:stream';
import type { Readable } from 'node:stream';
import { AppError } from '../../proto/rpc/error.ts';
import { spawnPiped } from '../host/index.ts';
import { holdPath, resolveContainerPath, shownPath, statResolvedPath, viewFiles } from './container-files.ts';
import type { HeldName } from './container-files.ts';
import type { Context } from './context.ts';
import type { PathStat } from './port.ts';
import type { Unit } from './unit.ts';

/** Packs a file or folder of a container. The archive's names start with the path's last part: `d/`, and `./` for `/d/.`. */
export async function copyOut(
  context: Context,
  unit: Unit,
  path: string,
): Promise<{ stat: PathStat; archive: Readable }> {
  const view = await viewFiles(context, unit);
  try {
    const place = resolveContainerPath(unit, view, path);
    const stat = statResolvedPath(place, shownPath(unit, path));
    const held = holdPath(place, shownPath(unit, path));
    const shown = basename(path) === '.' ? '.' : basename(place.inside) || '.';
    // GNU tar never follows links while it packs a tree, and starts in a folder that we hold.
    const archive = pack(held, shown, () => {
      held[Symbol.dispose]();
      Promise.resolve(view[Symbol.asyncDispose]()).catch((error: unknown) => {
        context.log.warn({ id: unit.id, error }, 'failed to release a container file system');
      });
    });
    return { stat, archive };
  } catch (error) {
    await view[Symbol.asyncDispose]();
    throw error;
  }
}

function pack({ folder, name }: HeldName, shown: string, done: () => void): Readable {
  // All names start with the one that is packed; what links point to stays as it is.
  const renamed = name === shown ? [] : [`--transform=s|^[^/]*|${shown.replace(/[\\&|]/g, '\\$&')}|S`];
  const format = ['--numeric-owner', '--format=pax', '--xattrs', '--xattrs-include=security.capability'];
  const args = ['--create', '--file=-', ...format, ...renamed, '--', name];
  const { stdout: output, exited } = spawnPiped('tar', args, ['stdout'], { cwd: folder });
  const archive = new PassThrough();
  output.pipe(archive, { end: false });
  archive.on('close', () => output.destroy());
  const ended = new Promise<void>((resolve) => output.on('close', () => resolve()));
  void Promise.all([exited, ended]).then(([{ code }]) => {
    done();
    // 1 says that a file changed while it was read, which is normal in a running container.
    if (code === 0 || code === 1) archive.end();
    else archive.destroy(new AppError('internal', `cannot archive ${name}: tar failed (${code ?? 'killed'})`));
  });
  return archive;
}
