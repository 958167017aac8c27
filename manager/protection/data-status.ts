import type { DataStatus } from '../../proto/gen/tallship/v1/DataStatus.ts';
import {
  isFinished,
  isRestorable,
  isSaved,
  itemsBySource,
  newestFirst,
  type BackupRun,
} from '../../proto/model/backups/backups.ts';
import type { Node, Service } from '../../proto/model/index.ts';
import { divergedAdvice } from '../../proto/model/data/recovery-advice.ts';
import { describeFault, type Fault } from '../../proto/model/health/faults/fault.ts';
import { dataCopiesOf, dumpCandidates, type DataCopy } from '../backups/index.ts';
import { membersOn } from '../scheduler/index.ts';
import type { View } from '../store/index.ts';
import { keptDataOf, type DataEntry } from '../volumes/inventory/data-inventory.ts';
import { holdOn } from '../volumes/hold.ts';
import { currentNodes, hasUnrecordedData, stateOn, successorOf } from '../volumes/inventory/node-inventory.ts';
import { lagOf, lossOf } from '../volumes/placement/data-faults.ts';
import { protectionOf, shortfallsByVolume } from '../volumes/settings/index.ts';
import { Volumes } from '../volumes/volumes.ts';
import { explainNoBackups, explainUnreachable, hasBackups } from './shortfalls.ts';

/**
 * The protection status of the services' data: one row for each copy of each volume or directory. Data without a copy gets one row without
 * a node. `explain` describes the fault of a copy that is lost.
 */
export function listData(
  view: View,
  serviceIds: readonly string[],
  nowMs: number,
  explain: (fault: Fault) => string = describeFault,
): DataStatus[] {
  const services =
    serviceIds.length === 0 ? view.list('SERVICE') : serviceIds.flatMap((id) => view.get('SERVICE', id) ?? []);
  const entries = services.filter(({ removing }) => !removing).flatMap((service) => entriesOf(service, view));
  if (entries.length === 0) return [];
  const all = dataCopiesOf(view);
  const copies = Map.groupBy(all, ({ source }) => source);
  const dumps = dumpCandidates(view, all);
  const shortfalls = shortfallsByVolume(view);
  const noBackups = explainNoBackups(view);
  const runs = hasBackups(view) ? newestFirst(view.list('BACKUP_RUN')).filter(isFinished) : [];
  return entries.flatMap(({ service, entry }) => {
    const { source, target, anonymous } = entry;
    const found = copiesOfEntry(entry, copies.get(source) ?? [], view);
    return (found.length === 0 ? [undefined] : found).map((copy): DataStatus => {
      const exclusion = copy ? exclusionOf(copy, dumps) : entry.exclusion;
      // If the volume has only one copy, accept a backup from any node, so that backups still count after a move.
      const isOnly = found.length === 1 && entry.exclusion === '';
      const newestBackup = isOnly
        ? newestBackupOf(view, source, undefined)
        : copy && newestBackupOf(view, source, copy.nodeId);
      const { standbys = [], error = '' } = (copy && protectionOf(source, view, nowMs)) ?? {};
      const [newestCopy] = standbys
        .filter(({ nodeId, takenAtMs }) => takenAtMs !== undefined && view.get('NODE', nodeId) !== undefined)
        .toSorted((a, b) => Number(b.takenAtMs) - Number(a.takenAtMs));
      const ofStandbys = standbys.map((one) => one.error && `copy on ${one.hostname}: ${one.error}`);
      // Show the replication errors only if there is no shortfall, because they would repeat it in other words.
      const lag = copy && lagOf(source, copy.nodeId, new Volumes(view));
      const ofCopies = shortfalls.get(source)?.length
        ? shortfalls.get(source)
        : [lag ? explain(lag) : error, ...ofStandbys];
      const ofBackups = exclusion === '' && (noBackups ?? (copy && (copy.error || explainUnreachable(copy, view))));
      const unsaved = exclusion === '' && copy && explainUnsaved(service, copy, runs);
      const loss = copy && awaitedLossOf(copy, view);
      return {
        service,
        source,
        target,
        isAnonymous: anonymous !== undefined,
        slot: anonymous?.slot ?? 0,
        nodeId: copy?.nodeId ?? '',
        hostname: copy?.hostname ?? '',
        ...(newestCopy && { newestCopy }),
        ...(newestBackup && { newestBackup }),
        exclusion,
        problems: [
          ...new Set([
            loss && explain(loss),
            copy && explainSharedNode(service, copy, view),
            ...(ofCopies ?? []),
            ofBackups || unsaved,
          ]),
        ].flatMap((text) => text || []),
        ...(loss && { fact: describeFault(loss) }),
        otherData: describeOtherData(source, view),
      };
    });
  });
}

/**
 * Says which part of a copy the newest backup that tried to save it lacks. The age of the newest backup hides that if the other part was
 * saved. The error itself is in the entry `backup-failed`.
 */
function explainUnsaved(service: string, { source, nodeId }: DataCopy, runs: readonly BackupRun[]): string | undefined {
  // A dump that can be loaded into no particular volume belongs to all data of its service.
  const isOwn = ({ kind, sources, services, nodeId: itemNodeId }: BackupRun['items'][number]): boolean =>
    itemNodeId === nodeId &&
    (sources.length > 0
      ? sources.some((one) => one.source === source)
      : kind === 'BACKUP_DUMP' && services.includes(service));
  const items = runs.find((run) => run.items.some(isOwn))?.items ?? [];
  const failed = items.filter((item) => item.error !== '' && isOwn(item));
  const parts = new Set(failed.map(({ kind }) => (kind === 'BACKUP_DUMP' ? 'dump' : 'files')));
  return parts.size === 0 ? undefined : `the last backup failed to save its ${[...parts].join(' and ')}`;
}

/**
 * Why a copy is left out of backups, or empty if it is not. A copy whose dump is saved in place of its files does not count as left out.
 */
function exclusionOf(copy: DataCopy, dumps: readonly (readonly DataCopy[])[]): string {
  const candidates = copy.isExcluded ? dumps.find((one) => one.includes(copy)) : undefined;
  if (candidates === undefined) return copy.skipped;
  return candidates.length === 1 ? '' : `${copy.skipped}, but its dump may have this data`;
}

/** Why a copy that a slot needs is lost. An anonymous volume without a database has no fault, because it follows the service's named data. */
export function awaitedLossOf({ source, nodeId }: Pick<DataCopy, 'source' | 'nodeId'>, view: View): Fault | undefined {
  const { claims, anonymous, database } = { ...view.get('VOLUME', source) };
  if (anonymous !== undefined && database === undefined) return undefined;
  const isClaimed = claims?.some((claim) => claim.nodeId === nodeId);
  return isClaimed ? lossOf(source, nodeId, new Volumes(view)) : undefined;
}

export function explainSharedNode(service: string, { nodeId, hostname }: DataCopy, view: View): string | undefined {
  const members = membersOn(nodeId, service, view);
  if (members.length < 2) return undefined;
  return `the members ${members.join(', ')} share ${hostname}, and would fail together; move the volume of one to another node`;
}

/**
 * Notes about diverged or separate copies of a replicated volume, which are shown until the user removes them. Such a copy may hold writes
 * that the volume lacks.
 */
function describeOtherData(source: string, view: View): string[] {
  const record = view.get('REPLICATION', source);
  // Report nothing while an operation such as a move or a promotion is working on the volume, because the target node has the volume before
  // the store records that.
  if (record === undefined || holdOn(source, view) !== undefined) return [];
  const diverged = divergedVolumesOf(source, view).map(({ name, hostname, isPending }) =>
    isPending
      ? `it failed over from ${hostname}, which may have later writes`
      : `${hostname} keeps diverged data in volume ${name}; ${divergedAdvice(name, hostname)}`,
  );
  const separate = separateHoldersOf(source, view);
  return [
    ...diverged,
    ...separate.map(({ description }) => `${description.hostname} has a separate volume of this name`),
  ];
}

/** The nodes that have a volume with a replicated volume's name, which is not one of its copies. There are none during an operation. */
export function separateHoldersOf(source: string, view: View): Node[] {
  if (view.get('REPLICATION', source) === undefined || holdOn(source, view) !== undefined) return [];
  return currentNodes(view).filter((node) => hasUnrecordedData(view, node, source));
}

export interface DivergedVolume {
  readonly name: string;
  readonly nodeId: string;
  readonly hostname: string;
  /** Whether the node has yet to set the data aside under `name`, which it does when it returns. */
  readonly isPending: boolean;
}

/** The volumes that keep, or will keep, writes that a replicated volume lacks. */
export function divergedVolumesOf(source: string, view: View): DivergedVolume[] {
  const { lastFailover: last, cleanups = [], kept = [] } = view.get('REPLICATION', source) ?? {};
  const pending = cleanups
    .filter(
      ({ keepAs, snapshotAtMs }) => snapshotAtMs !== undefined || (keepAs !== '' && keepAs === last?.divergedVolume),
    )
    .map(({ keepAs: name, nodeId, hostname }) => ({ name, nodeId, hostname, isPending: true }));
  const present = kept.flatMap(({ name, hostname }) =>
    view
      .nodesWithHostname(hostname)
      .filter((node) => successorOf(view, node.id, hostname) === undefined)
      .filter((node) => stateOn(view, node, name) === 'STORAGE_USED')
      .map(({ id: nodeId }) => ({ name, nodeId, hostname, isPending: false })),
  );
  return [...pending, ...present];
}

/** The items of the restorable backups by source, newest first. They are indexed again only when a backup run changes. */
const itemsByStamp = new WeakMap<object, ReturnType<typeof itemsBySource>>();

/** The newest backup of a volume or directory: of its copy on the node `nodeId`, or of any copy if that is undefined. */
export function newestBackupOf(view: View, source: string, nodeId: string | undefined): DataStatus['newestBackup'] {
  const stamp = view.stamp('BACKUP_RUN');
  const items = itemsByStamp.get(stamp) ?? itemsBySource(newestFirst(view.list('BACKUP_RUN')).filter(isRestorable));
  itemsByStamp.set(stamp, items);
  const saved = items.get(source)?.find(({ item }) => isSaved(item) && (nodeId ?? item.nodeId) === item.nodeId);
  return saved && { id: saved.run.id, capturedAtMs: saved.item.capturedAtMs };
}

/** The data entries of a service, sorted by slot. Slots that share a volume have one entry. */
function entriesOf(service: Service, view: View): { service: string; entry: DataEntry }[] {
  const unique = new Map(keptDataOf(service, view).map((entry) => [`${entry.nodeId} ${entry.source}`, entry]));
  return [...unique.values()]
    .toSorted((a, b) => a.slot - b.slot)
    .map((entry) => ({ service: service.spec.name, entry }));
}

/** Selects the copies that the entry really uses, because a node may have an unrelated volume of the same name. */
function copiesOfEntry({ source, nodeId }: DataEntry, copies: readonly DataCopy[], view: View): DataCopy[] {
  const nodeIds =
    nodeId === undefined ? (view.get('VOLUME', source)?.copies.map((copy) => copy.nodeId) ?? []) : [nodeId];
  return copies.filter((copy) => nodeIds.length === 0 || nodeIds.includes(copy.nodeId));
}
