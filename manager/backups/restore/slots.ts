/** Keeps a slot's data together. An anonymous volume is known by its service, slot and target, because its name may have changed. */
import { isSaved, type BackupItem, type BackupRun, type BackupSource } from '../../../proto/model/backups.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { dataOf } from '../../volumes/data-inventory.ts';
import { moveGroupOf } from '../../volumes/move/group.ts';
import type { Volumes } from '../../volumes/volumes.ts';
import { currentHolder } from './hosts.ts';

/**
 * The volume that a saved anonymous one replaces, and the node of its slot. If no node reports a volume for the slot, for example
 * because that node was removed, the saved one keeps its name and follows the named data that was saved beside it.
 */
export function placeInSlot(
  saved: BackupSource,
  backup: BackupItem,
  run: BackupRun,
  volumes: Volumes,
): { source: string; nodeId: string } | undefined {
  const { anonymous } = saved;
  if (anonymous === undefined || !backup.services.includes(anonymous.service)) return undefined;
  const service = volumes.view.byName('SERVICE', anonymous.service);
  const current = (service ? dataOf(service, volumes.view) : []).find(
    (entry) => entry.exclusion === '' && isEqual(entry.anonymous, anonymous),
  );
  if (current !== undefined)
    return { source: current.source, nodeId: current.nodeId ?? volumes.get(current.source).ownerNodeId };
  const named = run.items
    .filter(({ nodeId, services }) => nodeId === backup.nodeId && services.includes(anonymous.service))
    .flatMap(({ sources }) => sources)
    .find((one) => one.anonymous === undefined);
  return named && { source: saved.source, nodeId: currentHolder(volumes, named, backup.nodeId) };
}

export interface Companions {
  /** The names to look for in the backup. */
  readonly saved: readonly string[];
  /** What the node has now. `pins` is false for an anonymous volume that a task would leave behind. */
  readonly current: readonly { readonly source: string; readonly pins: boolean }[];
}

/** The other data of the slots that use the source on that node. */
export function usedWith(source: string, nodeId: string, run: BackupRun, volumes: Volumes): Companions {
  const { view } = volumes;
  const { sources, members } = moveGroupOf([source], nodeId, volumes);
  const unrecorded = members.flatMap(({ serviceId, slot }) => {
    const service = view.get('SERVICE', serviceId);
    const entries = service === undefined ? [] : dataOf(service, view);
    return entries.filter((entry) => entry.nodeId === nodeId && entry.slot === slot && entry.exclusion === '');
  });
  const anonymous = run.items
    .filter(isSaved)
    .flatMap((item) => item.sources)
    .filter((one) =>
      members.some(({ serviceName, slot }) => one.anonymous?.service === serviceName && one.anonymous.slot === slot),
    );
  const current = [...sources, ...unrecorded.map((entry) => entry.source)].map((name) => {
    const volume = volumes.get(name);
    return { source: name, pins: sources.includes(name) && (!volume.anonymous || volume.database !== undefined) };
  });
  return { saved: [...new Set([...current, ...anonymous].map((one) => one.source))], current };
}
