import { accessLabel, accessOfMount } from '../../proto/model/data-access.ts';
import { isGlobal, type VolumeUser } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { anonymousMountsOf } from './anonymous.ts';
import { slotsOf } from './users.ts';

const none = { errors: [], warnings: [] };

/**
 * What it means that some replicas lack the database that others keep in an anonymous volume. Scaling up the only server is an
 * error. Any other service gets a warning, since its replicas cannot share an anonymous volume.
 */
export function anonymousReplicaProblems(user: VolumeUser, view: View): { errors: string[]; warnings: string[] } {
  const { name, labels, mode, replicas, task: spec } = user.spec;
  if (isGlobal(mode) || replicas <= 1 || view.lookup('VOLUME', 'anonymous', name).length === 0) return none;
  const bySlot = slotsOf(user, view).map((slot) =>
    anonymousMountsOf({ serviceId: user.id, serviceName: name, labels, slot, spec }, view).filter(
      ({ source, mount }) => view.get('VOLUME', source)?.database && accessOfMount(labels, [mount.target]) !== 'shared',
    ),
  );
  const [held] = bySlot.flat();
  if (held === undefined || bySlot.every((mounts) => mounts.length > 0)) return none;
  const { target } = held.mount;
  const problem = `service ${name} keeps a database in an anonymous volume at ${target}, and each new replica gets an empty one`;
  const isOnlyServer =
    view.get('VOLUME', held.source)?.database === 'DATABASE_SERVER' &&
    (view.byName('SERVICE', name)?.spec.replicas ?? 0) <= 1;
  if (!isOnlyServer) return { errors: [], warnings: [problem] };
  return {
    errors: [`${problem}; if that is intended, label the service ${accessLabel}=${target}=shared`],
    warnings: [],
  };
}
