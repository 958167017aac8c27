/** An anonymous volume that holds a database is recorded under its generated name, and pins its slot like a named one. */
import type { TaskStorage } from '../../proto/gen/tallship/v1/TaskStorage.ts';
import { dataMountsOf, normalizeSource } from '../../proto/model/index.ts';
import type { DataMount, Task, Volume } from '../../proto/model/index.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import type { View } from '../store/index.ts';

type Owner = Parameters<typeof dataMountsOf>[0];

const blankMount = decode('Mount', encode('Mount', { type: 'VOLUME' }));

/** Includes those that were given up. */
export function anonymousVolumesOf({ serviceName, slot }: Pick<Task, 'serviceName' | 'slot'>, view: View): Volume[] {
  return view.lookup('VOLUME', 'anonymous', serviceName).filter(({ anonymous }) => anonymous?.slot === slot);
}

/** The slot's anonymous databases, except where the spec now mounts something else. */
export function anonymousMountsOf(owner: Owner, view: View): DataMount[] {
  const { spec } = owner;
  const isReplaced = (target: string): boolean =>
    spec.container.mounts.some(
      (mount) => normalizeSource(mount.target) === target && (mount.type !== 'VOLUME' || mount.source !== ''),
    );
  const mounts = anonymousVolumesOf(owner, view).flatMap(({ id, ownerNodeId, anonymous }) =>
    anonymous === undefined || ownerNodeId === '' || isReplaced(anonymous.target)
      ? []
      : [{ ...blankMount, source: id, target: anonymous.target }],
  );
  if (mounts.length === 0) return [];
  const found = dataMountsOf({ ...owner, spec: { ...spec, container: { ...spec.container, mounts } } });
  return found.map((mount) => ({ ...mount, perSlot: true }));
}

/** Tells the agent which of the sources to mount in place of new anonymous volumes. */
export function anonymousNames(sources: readonly string[], view: View): Pick<TaskStorage, 'anonymous'> {
  const names = sources.flatMap((source) => {
    const target = view.get('VOLUME', source)?.anonymous?.target;
    return target === undefined ? [] : [[target, source] as const];
  });
  return names.length === 0 ? {} : { anonymous: { namesByTarget: Object.fromEntries(names) } };
}
