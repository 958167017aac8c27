import {
  areRivals,
  overlaps,
  parseAccess,
  writersOf,
  type Access,
  type Writer,
} from '../../../proto/model/data/data-access.ts';
import { processOf } from '../../../proto/model/data/database-servers.ts';
import {
  describeSource,
  isGlobal,
  isJob,
  writableMountsOf,
  type SpecMount,
  type Task,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import { entriesBySource, storageOf } from '../../store/index.ts';
import { stateOn } from './node-inventory.ts';
import type { DataContext } from '../placement/pin.ts';
import type { Volumes } from '../volumes.ts';

export type SpecWriter = SpecMount & Writer;

/**
 * A mount that holds a database. Only one process may run on a `server` database. An `embedded` database locks its files, so processes on
 * the same node can share it.
 */
export type Database = SpecWriter & { readonly kind: 'server' | 'embedded' };

export function writersOfService(user: VolumeUser, volumes: Volumes, slot = 1): SpecWriter[] {
  const { name: serviceName, labels, mode, task: spec } = user.spec;
  const mounts = writableMountsOf({ serviceId: user.id, serviceName, labels, slot, spec }).map((mount) => ({
    ...mount,
    access: mount.access ?? labelledAccess(mount.source, volumes),
  }));
  return writersOf({ ...processOf(user.spec), isOneOff: isJob(mode) }, mounts);
}

/** The mounts that a task writes to. The service's current labels apply instead of the task's, because a label change replaces no task. */
export function writersOfTask(task: Task, volumes: Volumes): SpecWriter[] {
  const service = task.spec.container.mounts.length === 0 ? undefined : volumes.view.get('SERVICE', task.serviceId);
  if (service === undefined) return [];
  return writersOfService({ id: service.id, spec: { ...service.spec, task: task.spec } }, volumes, task.slot);
}

/** The databases that one slot of a service serves. A sidecar serves none. */
export function databasesOf(user: VolumeUser, context: DataContext, slot = 1): Database[] {
  return writersOfService(user, context.volumes, slot).flatMap((writer): Database[] => {
    if (writer.access === 'shared') return [];
    if (writer.access === 'single-writer' || writer.engine !== '') return [{ ...writer, kind: 'server' }];
    const { claims, database } = context.volumes.get(writer.source);
    // A global service that mounts another service's data is assumed to be a backup agent. An embedded database of its own is assumed to be
    // specific to each node.
    const isPerNode = isGlobal(user.spec.mode);
    if (writer.program === '' || (isPerNode && claims.length > 0)) return [];
    if (hasUnknownServer(writer, context)) return [{ ...writer, kind: 'server' }];
    return !isPerNode && database === 'DATABASE_EMBEDDED' ? [{ ...writer, kind: 'embedded' }] : [];
  });
}

export function areRivalsIn(context: DataContext, a: SpecWriter, b: SpecWriter): boolean {
  return areRivals(a, b, () => hasUnknownServer(a, context) || hasUnknownServer(b, context));
}

function hasUnknownServer(writer: SpecWriter, { users, volumes }: DataContext): boolean {
  if (!writer.isDatabasePath && volumes.get(writer.source).database !== 'DATABASE_SERVER') return false;
  const others = users.sharing(writer.source).flatMap((user) => writersOfService(user, volumes));
  return !others.some((other) => other.engine !== '' && overlaps(writer, other));
}

/** Whether tasks on different nodes see the same data. */
export function isOnNetwork({ isRemote, source }: SpecWriter, { view, nodes }: Volumes): boolean {
  return isRemote || nodes.some((node) => stateOn(view, node, source) === 'STORAGE_SHARED');
}

export function describeDatabase({ source, access, engine }: Writer): string {
  const what = engine === '' ? 'holds a database' : `holds a ${engine} database`;
  return `${describeSource(source)} ${access === 'single-writer' ? 'is labelled single-writer' : what}`;
}

/** The access label of a volume that was created by hand. The label comes from the nodes' inventories, because no spec has it. */
function labelledAccess(source: string, { view, nodes }: Volumes): Access | undefined {
  for (const node of nodes) {
    const label = entriesBySource(storageOf(view, node).entries).get(source)?.access;
    const access = label === undefined ? undefined : parseAccess(label);
    if (access !== undefined) return access;
  }
  return undefined;
}
