/** Reports how a change to a service affects its anonymous volumes, whatever they hold. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { accessLabel, accessOfMount } from '../../../proto/model/data/data-access.ts';
import { disposableLabel, isGlobal, isJob, type Service, type VolumeUser } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { anonymousDatabasesOf, hasMountAt, mountsAnonymous } from '../inventory/anonymous.ts';
import { dataOf, disposesOf, explainExcluded, isScaledAway, type DataEntry } from '../inventory/data-inventory.ts';
import { slotsOf } from '../inventory/users.ts';
import type { Volumes } from '../volumes.ts';

/**
 * Checks a change of the replica count, because replicas cannot share an anonymous volume. Scaling up a single database server on such a
 * volume is an error, and any other scaling gets a warning.
 */
export function anonymousReplicaProblems(user: VolumeUser, view: View): { errors: string[]; warnings: string[] } {
  const { name, labels, mode, replicas } = user.spec;
  const stored = view.byName('SERVICE', name);
  const isShared = (target: string): boolean => accessOfMount(labels, [target]) === 'shared';
  const bySlot = (isGlobal(mode) || replicas <= 1 ? [] : slotsOf(user, view)).map((slot) =>
    anonymousDatabasesOf(user, slot, view).filter(({ mount }) => !isShared(mount.target)),
  );
  const [held] = bySlot.flat();
  if (held === undefined || bySlot.every((mounts) => mounts.length > 0))
    return { errors: [], warnings: stored === undefined ? [] : scalingWarnings(stored, user.spec, view) };
  const { target } = held.mount;
  const problem = `service ${name} keeps a database in an anonymous volume at ${target}, and each new replica gets an empty one`;
  const isOnlyServer =
    view.get('VOLUME', held.source)?.database === 'DATABASE_SERVER' && (stored?.spec.replicas ?? 0) <= 1;
  if (!isOnlyServer) return { errors: [], warnings: [problem] };
  return {
    errors: [`${problem}; if that is intended, label the service ${accessLabel}=${target}=shared`],
    warnings: [],
  };
}

/**
 * Warns that scaling gives new replicas empty anonymous volumes, or leaves volumes behind. The old count is the number of slots that have a
 * volume, because `stored` may already have the new count.
 */
function scalingWarnings(stored: Service, spec: ServiceSpec, view: View): string[] {
  const { name, labels, mode, replicas } = spec;
  if (replicas === 0 || isJob(mode)) return [];
  const byTarget = Map.groupBy(otherAnonymousOf(stored, spec, view), ({ target }) => target);
  return [...byTarget].flatMap(([target, entries]) => {
    const used = entries.filter(({ exclusion }) => exclusion === '');
    const slots = new Set(used.map(({ slot }) => slot)).size;
    if (
      slots === 0 ||
      slots === replicas ||
      !mountsAnonymous(spec.task, target) ||
      accessOfMount(labels, [target]) === 'shared'
    )
      return [];
    const reuse = used.length < entries.length ? ', or one that an earlier replica has left' : '';
    const effect = slots < replicas ? `new replica gets an empty one${reuse}` : 'removed replica leaves its own behind';
    return `service ${name} keeps data in an anonymous volume at ${target}, and each ${effect}; replicas share only a named volume; if the data is a cache, label the service ${disposableLabel}=${target}`;
  });
}

/** Names the anonymous volumes that `specs` no longer mount, and those that go with the `pruned` services. */
export function anonymousLeftBehind(
  specs: readonly ServiceSpec[],
  pruned: readonly string[],
  volumes: Volumes,
): string[] {
  const { view } = volumes;
  const left = (name: string, next?: ServiceSpec): DataEntry[] => {
    const stored = view.byName('SERVICE', name);
    return stored?.removing === false ? otherAnonymousOf(stored, next ?? stored.spec, view) : [];
  };
  // Include the volume's generated name in the warning, because the user needs it to mount the volume again.
  const place = ({ source, slot, exclusion, nodeId = volumes.get(source).ownerNodeId }: DataEntry): string =>
    `volume ${source}${exclusion && ` of the former replica ${slot}`} is on ${volumes.hostnameOf(nodeId, source)}`;
  const isDropped = (spec: ServiceSpec, target: string): boolean =>
    !hasMountAt(spec, target) && hasMountAt(view.byName('SERVICE', spec.name)?.spec ?? spec, target);
  const replaced = specs.flatMap((spec) =>
    left(spec.name, spec)
      .filter(({ target }) => !mountsAnonymous(spec.task, target) || isDropped(spec, target))
      .filter(({ source }) => spec.task.container.mounts.every((mount) => mount.source !== source))
      .map(
        (entry) =>
          `service ${spec.name} no longer mounts its data at ${entry.target}${isDropped(spec, entry.target) ? ', unless its image declares that volume' : ''}; ${place(entry)}, and is kept until the service is removed`,
      ),
  );
  const removed = pruned.flatMap((name) =>
    left(name).map(
      (entry) => `service ${name} is removed, and so is its anonymous volume at ${entry.target}; ${place(entry)}`,
    ),
  );
  return [...replaced, ...removed];
}

/**
 * The anonymous volumes without a database that the service uses, or would use again after a scale-up. Leaves out those that the new spec
 * `next` marks as disposable.
 */
function otherAnonymousOf(stored: Service, next: ServiceSpec, view: View): DataEntry[] {
  return dataOf(stored, view).filter(
    ({ source, target, slot, anonymous, exclusion }) =>
      anonymous !== undefined &&
      (exclusion === '' || (explainExcluded(stored, source, target) === '' && isScaledAway(stored, slot, view))) &&
      view.get('VOLUME', source)?.database === undefined &&
      !disposesOf(next, [source, target]),
  );
}
