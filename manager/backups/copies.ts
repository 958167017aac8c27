/** Finds the copies of volumes and directories that a backup run covers, and the services that use them. */
import type { AnonymousMount } from '../../proto/gen/tallship/v1/AnonymousMount.ts';
import { backupLabelsOf, type BackupLabels } from '../../proto/model/backups/backup-labels.ts';
import { isBindSource, type Copy, type Node, type Service, type Volume } from '../../proto/model/index.ts';
import { holdsCopy } from '../../proto/model/backups/restore.ts';
import { seeWaysOut } from '../../proto/model/data/recovery-advice.ts';
import { describeFault } from '../../proto/model/health/faults/fault.ts';
import { storageOf, type View } from '../store/index.ts';
import { dataOf } from '../volumes/inventory/data-inventory.ts';
import { currentNodes, entryOn, isMissing, isRolledBack, localSource } from '../volumes/inventory/node-inventory.ts';
import { slotOfCopy } from '../volumes/recovery/marks.ts';
import { lossOf } from '../volumes/placement/data-faults.ts';
import { settingsOf } from '../volumes/settings/index.ts';
import { Volumes } from '../volumes/volumes.ts';

export interface DataUser {
  readonly service: Service;
  readonly labels: BackupLabels;
  readonly anonymous: AnonymousMount | undefined;
  /** Why this service does not want the data backed up. Empty if it does. */
  readonly exclusion: string;
  /** Whether `exclusion` comes from the service's backup labels. */
  readonly isExcluded: boolean;
}

export interface DataCopy {
  readonly source: string;
  readonly nodeId: string;
  readonly hostname: string;
  /** The replica number that the copy belongs to; see `BackupSource.slot`. */
  readonly slot: number | undefined;
  readonly isDatabase: boolean;
  readonly users: readonly DataUser[];
  readonly skipped: string;
  /** Whether the copy is skipped because of its services' labels, and not because of the kind of data that it holds. */
  readonly isExcluded: boolean;
  /** Why the copy cannot be read, as far as the store can tell. Empty if no problem is known. */
  readonly error: string;
}

/**
 * The services that use each piece of data. The key is the source, or the node ID and the source for an anonymous volume without a record.
 */
type Users = ReadonlyMap<string, readonly DataUser[]>;

/** Why data that outlives its nodes is skipped. Restores recognize such data by this text, which backups store. */
export const sharedReason = 'it is on a network file system, or is a file of the host';

export function dataCopiesOf(view: View): DataCopy[] {
  const users = usersBySource(view, view.list('SERVICE'));
  const nodes = currentNodes(view);
  const recorded = new Set<string>();
  const copies = view.list('VOLUME').flatMap((volume) =>
    volume.copies.flatMap((copy) => {
      const node = view.get('NODE', copy.nodeId);
      if (node !== undefined) recorded.add(`${node.id} ${localSource(node, volume.id)}`);
      return recordedCopy(view, users, volume, copy);
    }),
  );
  // Add the data in the nodes' inventories that has no volume record: volumes of standalone containers, and disposable data.
  const others = nodes.flatMap((node) =>
    storageOf(view, node)
      .entries.filter(({ source, mark }) => !recorded.has(`${node.id} ${source}`) && mark?.isStale !== true)
      .filter(({ source }) => !isBindSource(source) || users.has(source))
      // Leave out the anonymous volumes of a removed service unless they hold a database, because the node is about to discard them.
      .filter(({ source, slotMount, database }) => !slotMount || database || users.has(`${node.id} ${source}`))
      .flatMap(({ source }) => copyOn(view, users, node, source, undefined)),
  );
  const counts = Map.groupBy([...copies, ...others], ({ source }) => source);
  // Whether this is the only copy of its volume or directory that is saved. A move leaves an anonymous volume on both nodes, but only one
  // of the two copies is saved.
  const isOnly = ({ source, users: [user], skipped }: DataCopy): boolean =>
    counts.get(source)?.length === 1 || (user?.anonymous !== undefined && skipped === '');
  return [...copies, ...others.map((copy) => (isOnly(copy) ? { ...copy, slot: 0 } : copy))];
}

/**
 * The copies of the data that some services use. Unlike `dataCopiesOf`, it reads no other service or volume, so `users` has only these
 * services, and a copy without a volume record has no `slot`.
 */
export function dataCopiesOfServices(view: View, services: readonly Service[]): DataCopy[] {
  const users = usersBySource(view, services);
  const entries = new Map(
    services.flatMap((service) => dataOf(service, view)).map((entry) => [`${entry.nodeId} ${entry.source}`, entry]),
  );
  return [...entries.values()].flatMap(({ source, nodeId }) => {
    const [node, volume] = [view.get('NODE', nodeId ?? ''), view.get('VOLUME', source)];
    if (node !== undefined) return copyOn(view, users, node, source, undefined);
    return volume?.copies.flatMap((copy) => recordedCopy(view, users, volume, copy)) ?? [];
  });
}

function recordedCopy(view: View, users: Users, volume: Volume, copy: Copy): DataCopy[] {
  if (copy.state === 'COPY_STALE') return [];
  const { id: source } = volume;
  const { nodeId, hostname } = copy;
  const slot = copy.isGlobal && volume.accessMode !== 'ACCESS_SINGLE_COPY' ? undefined : slotOfCopy(volume, nodeId);
  const node = view.get('NODE', nodeId);
  if (node !== undefined) return copyOn(view, users, node, source, copy).map((found) => ({ ...found, slot }));
  const loss = lossOf(source, nodeId, new Volumes(view));
  const error = loss === undefined ? '' : `${describeFault(loss)}; ${seeWaysOut}`;
  return [
    { source, nodeId, hostname, slot, isDatabase: false, error, ...usage(view, users.get(source), source, source) },
  ];
}

function copyOn(view: View, users: Users, node: Node, source: string, copy: Copy | undefined): DataCopy[] {
  const entry = entryOn(view, node, source);
  const own = users.get(`${node.id} ${source}`) ?? users.get(source);
  const base = {
    source,
    nodeId: node.id,
    hostname: node.description.hostname,
    slot: undefined,
    isDatabase: entry?.database !== undefined,
    error: '',
    ...usage(view, own, source, localSource(node, source)),
  };
  const skip = (skipped: string): DataCopy[] => [{ ...base, skipped, isExcluded: false }];
  // Skip an unused copy that was set aside, because retention would keep the last run that has it forever. Once a service uses the copy, it
  // has a record and is ordinary data.
  if (own === undefined && copy === undefined && entry?.isSetAside === true)
    return skip('it was set aside or undeleted, and nothing uses it');
  if (view.list('RESTORE').some((restore) => holdsCopy(restore, source, node.id)))
    return [{ ...base, error: `${base.hostname} has not yet put back what a failed restore replaced` }];
  // Do not save a copy whose node was rolled back to an older disk, because its backup would be mistaken for the newest data.
  if (isRolledBack(copy)) return [{ ...base, error: `the copy on ${base.hostname} is outdated; restore or adopt it` }];
  // Plan the copy if it is in use, and also if the node reports no storage. That node's agent is too old, and the backup step will report
  // that.
  if (entry?.state === 'STORAGE_USED' || node.description.storage === undefined) return [base];
  if (entry?.state === 'STORAGE_DISPOSABLE') return skip('it is disposable or a tmpfs');
  if (entry?.state === 'STORAGE_SHARED') return skip(sharedReason);
  if (entry?.state === 'STORAGE_REMOVED' || !isMissing(view, node, source, copy)) return [];
  const error = entry?.state === 'STORAGE_UNMOUNTED' ? 'its file system is not mounted' : 'it is missing';
  return [{ ...base, error: `${error} on ${base.hostname}` }];
}

/** Decides whether data is skipped. It is skipped if the volume's label disables backups, or if every service that uses it excludes it. */
function usage(
  view: View,
  all: readonly DataUser[] | undefined,
  source: string,
  local: string,
): Pick<DataCopy, 'users' | 'skipped' | 'isExcluded'> {
  const users = all ?? [];
  if (!settingsOf(view, source).backup || !settingsOf(view, local).backup)
    return { users, skipped: 'the volume has the label tallship.backup=false', isExcluded: false };
  const [first] = users.every(({ exclusion }) => exclusion !== '') ? users : [];
  return { users, skipped: first?.exclusion ?? '', isExcluded: first?.isExcluded === true };
}

function usersBySource(view: View, services: readonly Service[]): Users {
  const users = new Map<string, DataUser[]>();
  for (const service of services.filter(({ removing }) => !removing)) {
    const labels = backupLabelsOf(service.spec.labels);
    for (const { source, target, anonymous, nodeId, exclusion } of dataOf(service, view)) {
      const key = nodeId === undefined ? source : `${nodeId} ${source}`;
      const known = users.get(key) ?? [];
      if (known.at(-1)?.service === service) continue;
      const isListed = [source, target].some((name) => labels.excluded.includes(name));
      const isExcluded = exclusion === '' && (!labels.isEnabled || isListed);
      const reason = isExcluded ? `service ${service.spec.name} excludes it` : exclusion;
      users.set(key, [...known, { service, labels, anonymous, exclusion: reason, isExcluded }]);
    }
  }
  return users;
}
