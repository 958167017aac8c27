/**
 * Looks up the anonymous volumes that have a volume record under their generated name. Such a volume ties its slot to a node, as a named
 * volume does. See discovery.ts.
 */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SlotMount } from '../../../proto/gen/tallship/v1/SlotMount.ts';
import type { TaskStorage } from '../../../proto/gen/tallship/v1/TaskStorage.ts';
import { exactImageOf, ignoresPath } from '../../../proto/model/data/database-upgrades.ts';
import { dataMountsOf, normalizeSource, ownerOfSlot, type MountOwner } from '../../../proto/model/index.ts';
import type { DataMount, Task, Volume, VolumeUser } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';

const blankMount = decode('Mount', encode('Mount', { type: 'VOLUME' }));

/** The recorded anonymous volumes of a task slot, including those that were forgotten or replaced. */
export function anonymousVolumesOf({ serviceName, slot }: Pick<Task, 'serviceName' | 'slot'>, view: View): Volume[] {
  return view.lookup('VOLUME', 'anonymous', serviceName).filter(({ anonymous }) => anonymous?.slot === slot);
}

/** Whether a task would use an anonymous volume at `target`. False if the spec mounts something else there. */
export function mountsAnonymous({ container }: Task['spec'], target: string): boolean {
  return container.mounts.every(
    (mount) => normalizeSource(mount.target) !== target || (mount.type === 'VOLUME' && mount.source === ''),
  );
}

/** Whether the spec's server keeps its data in a mount above the path at which an earlier version kept it. */
export function hasLeftPath(spec: Pick<ServiceSpec, 'task'>, path: string): boolean {
  return (
    ignoresPath(spec, path) &&
    spec.task.container.mounts.some(({ target }) => path.startsWith(`${normalizeSource(target)}/`))
  );
}

export function hasMountAt({ task }: Pick<ServiceSpec, 'task'>, target: string): boolean {
  return task.container.mounts.some((mount) => normalizeSource(mount.target) === target);
}

/**
 * Like `mountsAnonymous`, but false for a path that only an earlier version's image declared as a volume. `reported` is what the volume's
 * node says about it. Any image but the one that it names may declare the path.
 */
export function needsAnonymous(spec: Pick<ServiceSpec, 'task'>, target: string, reported?: SlotMount): boolean {
  if (!mountsAnonymous(spec.task, target)) return false;
  return hasMountAt(spec, target) || (!hasLeftPath(spec, target) && exactImageOf(spec) !== reported?.unmountedByImage);
}

/** The mounts of a slot's anonymous volumes that have a volume record. */
export function anonymousMountsOf(owner: MountOwner, view: View): DataMount[] {
  const { spec } = owner;
  const mounts = anonymousVolumesOf(owner, view).flatMap(({ id, ownerNodeId, anonymous }) =>
    anonymous === undefined || ownerNodeId === '' || !needsAnonymous({ task: spec }, anonymous.target)
      ? []
      : [{ ...blankMount, source: id, target: anonymous.target }],
  );
  if (mounts.length === 0) return [];
  const found = dataMountsOf({ ...owner, spec: { ...spec, container: { ...spec.container, mounts } } });
  return found.map((mount) => ({ ...mount, perSlot: true }));
}

/** The slot's anonymous volumes that hold a database. Only these can cause a change to be refused. */
export function anonymousDatabasesOf(user: VolumeUser, slot: number, view: View): DataMount[] {
  return anonymousMountsOf(ownerOfSlot(user, slot), view).filter(({ source }) => view.get('VOLUME', source)?.database);
}

/**
 * The names of the recorded anonymous volumes that the agent mounts for this task instead of creating new ones. Anonymous volumes of other
 * services are left out, because the task can mount those only by name.
 */
export function anonymousNames(
  { serviceName }: Task,
  sources: readonly string[],
  view: View,
): Pick<TaskStorage, 'anonymous'> {
  const names = sources.flatMap((source) => {
    const mount = view.get('VOLUME', source)?.anonymous;
    return mount?.service === serviceName ? [[mount.target, source] as const] : [];
  });
  return names.length === 0 ? {} : { anonymous: { namesByTarget: Object.fromEntries(names) } };
}
