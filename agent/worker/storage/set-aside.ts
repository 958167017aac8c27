import { basename, dirname, join } from 'node:path';
import { boundDirectoryOf } from '../../../proto/model/data/bound-directory.ts';
import { isSetAsideFrom } from '../../../proto/model/data/set-aside.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import type { VolumeStore } from '../../volume/index.ts';
import type { StorageInspector } from './inspect.ts';

/**
 * Finds the directories in which restores and moves have set aside earlier data of a host path, or of a volume with driver options. They
 * are beside the data, or inside it if it is a mount point. Any other volume is set aside as a volume.
 */
export function findSetAside(source: string, volumes: VolumeStore, inspector: StorageInspector): string[] {
  const { driver } = volumes;
  const volume = volumes.find(source);
  const ofVolume = volume && Object.keys(volume.options).length > 0 ? (boundDirectoryOf(volume) ?? volume.path) : '';
  const given = isBindSource(source) ? source : ofVolume;
  if (given === '' || !inspector.isLocal(given)) return [];
  const path = volumes.data.tryLocate(given);
  if (path === undefined) return [];
  const [directory, origin] = inspector.isMounted(path) ? [path, ''] : [dirname(path), basename(path)];
  if (driver.contentOf(directory) !== 'filled') return [];
  return driver.list(directory).flatMap((name) => (isSetAsideFrom(name, origin) ? join(directory, name) : []));
}
