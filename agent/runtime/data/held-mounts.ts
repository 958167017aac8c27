import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { mountOpenFile, removeMountPoints, type Descriptor } from '../../host/index.ts';
import type { Context } from '../context.ts';

function directoryOf(context: Context, id: string): string {
  return join(context.paths.bundle(id), 'mounts');
}

/**
 * Bind-mounts an open file or directory into the bundle until `dropMounts`, and returns the new path. The original path could be replaced
 * with a symlink before the OCI runtime mounts it.
 */
export function holdMount(
  context: Context,
  id: string,
  name: string,
  file: Pick<Descriptor, 'path'>,
  options: { readonly propagates?: boolean } = {},
): string {
  const mountPath = join(directoryOf(context, id), name);
  mkdirSync(directoryOf(context, id), { recursive: true });
  mountOpenFile(file, mountPath, options);
  return mountPath;
}

/** Unmounts and removes what `holdMount` created. */
export async function dropMounts(context: Context, id: string): Promise<void> {
  removeMountPoints(directoryOf(context, id));
}
