/** Decides which copies are leftovers: data that was set aside, stale copies, and data that no service mounts any more. */
import type { Leftover } from '../../../proto/gen/tallship/v1/Leftover.ts';
import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isUnderway } from '../../../proto/model/backups/restore.ts';
import { leftoverIdOf } from '../../../proto/model/data/set-aside.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isBindSource, type Node } from '../../../proto/model/index.ts';
import { isNeededByUndo } from '../../backups/restore/index.ts';
import { isRefillable } from '../../volumes/inventory/unchanged.ts';
import { dataOfRevision, withWhatIsLeft } from '../../deployments/index.ts';
import { storageOf, type View } from '../../store/index.ts';
import { holdOn } from '../../volumes/hold.ts';
import { needsAnonymous } from '../../volumes/inventory/anonymous.ts';
import { listCopies } from '../../volumes/inventory/copies.ts';
import { dataOf, isScaledAway } from '../../volumes/inventory/data-inventory.ts';
import { Mounters, type Mounter } from '../../volumes/inventory/mounters.ts';
import { currentNodes, entryOn } from '../../volumes/inventory/node-inventory.ts';
import {
  checkpointsOf,
  copiesOfCheckpoint,
  describeCause,
  describeOperation,
  isOn,
  keptOn,
  recordOn,
  stacksWithCheckpoints,
  type Kept,
} from '../../volumes/kept/index.ts';
import { involves } from '../../volumes/move/state.ts';
import { hasCleanupOn, standbysOutliveRemoval } from '../../volumes/replication/state.ts';
import { withProtection } from '../../volumes/settings/index.ts';
import { withStacks } from '../../volumes/stack-ownership.ts';
import { copyOn, currentCopies } from '../../volumes/volumes.ts';

const onlyCopyWarning = 'it may have the only copy of some writes';

/**
 * The copies that `listCopies` leaves out although they are leftovers: directories that were set aside, and anonymous volumes that their
 * service no longer mounts.
 */
function unlistedLeftovers(view: View, listed: readonly VolumeCopy[]): VolumeCopy[] {
  const sources = new Set(listed.map(({ source }) => source));
  const isDisplaced = ({ slotMount }: StorageEntry): boolean => {
    const service = slotMount && view.get('SERVICE', slotMount.serviceId);
    return (
      slotMount !== undefined && service !== undefined && !needsAnonymous(service.spec, slotMount.target, slotMount)
    );
  };
  return currentNodes(view).flatMap((node) =>
    storageOf(view, node).entries.flatMap((entry): VolumeCopy[] => {
      const { source } = entry;
      if (sources.has(source)) return [];
      const isKept = entry.keptFrom !== undefined || isDisplaced(entry) || recordOn(view, node, source) !== undefined;
      if (!exists(entry) || !isKept) return [];
      const status = node.status.state === 'READY' ? 'unassigned' : 'unavailable';
      const { hostname } = node.description;
      return [{ source, nodeId: node.id, hostname, status, services: [], projectKey: '', images: {} }];
    }),
  );
}

/** The copies of `ListVolumes`, sorted by name. */
export function listVolumeCopies(view: View): VolumeCopy[] {
  const listed = listCopies(view);
  const all = [...listed, ...unlistedLeftovers(view, listed)];
  const sorted = all.toSorted((a, b) => Number(a.source > b.source) - Number(a.source < b.source));
  const nowMs = Date.now();
  return withLeftovers(withProtection(withStacks(sorted, view), view, nowMs), view, nowMs);
}

/**
 * Sets `leftover`, and corrects the copies that look as if they were in use. A volume's record keeps the services that have used it, so that
 * a rollback or a later deploy returns to the same copy.
 */
function withLeftovers(copies: readonly VolumeCopy[], view: View, nowMs: number): VolumeCopy[] {
  const mounters = new Mounters(view);
  return copies.map((copy) => {
    const { source, nodeId, status } = copy;
    const node = view.get('NODE', nodeId);
    if (node === undefined) return copy;
    const all = mounters.of(source, node);
    const present = all.filter(({ isPast }) => !isPast);
    const services = copy.services.filter(
      (name) => view.byName('SERVICE', name) === undefined || present.some(({ spec }) => spec.name === name),
    );
    const leftover = leftoverOf(view, copy, node, all, nowMs);
    const isIdle = status === 'active' && present.length === 0;
    const mount = status === 'unpinned' ? view.get('VOLUME', source)?.anonymous : undefined;
    return {
      ...copy,
      services,
      ...(mount && { replica: `${mount.service}.${mount.slot}` }),
      ...(isIdle && { status: 'unassigned' }),
      ...(leftover && { leftover }),
      ...(isRefillable(source, nodeId, view) && { isRefillable: true }),
    };
  });
}

/** Where a service keeps an anonymous volume that has moved. Its record has only the stale copies, so that it ties no task to a node. */
function unpinnedUseOf(view: View, source: string): Node | undefined {
  const service = view.byName('SERVICE', view.get('VOLUME', source)?.anonymous?.service ?? '');
  if (service === undefined || service.removing) return undefined;
  const entry = dataOf(service, view).find(
    (one) => one.source === source && (one.exclusion === '' || isScaledAway(service, one.slot, view)),
  );
  return view.get('NODE', entry?.nodeId ?? '');
}

function exists({ state }: StorageEntry): boolean {
  return ['STORAGE_USED', 'STORAGE_EMPTY', 'STORAGE_FOUND', 'STORAGE_DISPOSABLE'].includes(state);
}

function leftoverOf(
  view: View,
  copy: VolumeCopy,
  node: Node,
  mounters: readonly Mounter[],
  nowMs: number,
): Leftover | undefined {
  const { source, status } = copy;
  const entry = entryOn(view, node, source);
  if (entry === undefined || !exists(entry)) return undefined;
  // The services of a stale copy mount the current one, so only a task on this node can be using it.
  const users = mounters.filter((one) => (status === 'stale' ? one.nodeId === node.id : !one.isPast));
  if (users.length > 0 || isBusy(view, source, entry.keptFrom ?? source, node.id)) return undefined;
  const kept = keptOn(view, node, source);
  const details = detailsOf(view, { copy, node, entry, kept, mounters });
  const [{ id, stack }, description] = [kept.operation, describeOperation(kept)];
  return (
    details && {
      ...details,
      warnings: [...details.warnings, ...standbyWarnings(view, copy, nowMs)],
      ...(kept.keptAtMs > 0 && { sinceMs: kept.keptAtMs }),
      ...(description !== undefined && {
        operation: {
          id: leftoverIdOf(id),
          description,
          subject: nameOf(view, node, kept.of),
          ...(stack !== undefined && { stack }),
        },
      }),
    }
  );
}

/** A copy that no service uses. */
interface Candidate {
  readonly copy: VolumeCopy;
  readonly node: Node;
  readonly entry: StorageEntry;
  readonly kept: Kept;
  readonly mounters: readonly Mounter[];
}

function detailsOf(view: View, candidate: Candidate): Leftover | undefined {
  const { copy, node, entry, kept } = candidate;
  if (kept.form === 'KEPT_STALE') return staleDetailsOf(view, candidate);
  if (kept.form === 'KEPT_LEFT_BEHIND') {
    // A node sets the volume aside when its slot returns with a newer one.
    const kind = entry.keptFrom === undefined ? 'stale' : 'set-aside';
    return { kind, origin: `left behind by ${nameOf(view, node, kept.of)}`, warnings: [onlyCopyWarning] };
  }
  const warnings = waysBack(view, candidate);
  if (kept.form === 'KEPT_SET_ASIDE') {
    const origin = `${describeCause(kept)} ${nameOf(view, node, kept.of)}`;
    return { kind: 'set-aside', origin, warnings: warnings.length > 0 ? warnings : [onlyCopyWarning] };
  }
  const user = kept.of.anonymous?.service ?? view.get('SERVICE', entry.slotMount?.serviceId ?? '')?.spec.name;
  // Leave out a volume that a user has created, and that no service has used.
  if (view.get('VOLUME', copy.source) === undefined && (entry.stack ?? entry.anonymous ?? user) === undefined)
    return undefined;
  const names = [...new Set([...copy.services, user ?? entry.anonymous?.service ?? []].flat())];
  const origin = names.length > 0 ? `no longer mounted by ${names.join(', ')}` : 'no longer mounted';
  const ofRemoved = copy.services
    .filter((name) => view.byName('SERVICE', name) === undefined)
    .map((name) => `it has the data of the removed service ${name}, which a deploy would use again`);
  return { kind: 'unused', origin, warnings: [...warnings, ...ofRemoved] };
}

function staleDetailsOf(view: View, { copy: { source }, node, entry, kept }: Candidate): Leftover | undefined {
  if (overlapsCurrent(view, source, node.id)) return undefined;
  const { copies = [], ownerNodeId = '' } = { ...view.get('VOLUME', source) };
  const unpinned = unpinnedUseOf(view, source);
  const holders = unpinned
    ? [unpinned]
    : currentCopies({ copies }).flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? []);
  const isSafe = holders.some(
    (one) => one.status.state === 'READY' && entryOn(view, one, source)?.state === 'STORAGE_USED',
  );
  const hostname = copyOn({ copies }, ownerNodeId)?.hostname ?? unpinned?.description.hostname;
  // A node that is down may have writes that it could not report.
  const hasWrites = entry.isUnchanged !== true || node.status.state !== 'READY';
  const warnings = [
    ...(hasWrites && !isSafe ? ['no available node has a current copy, so this may be the only one'] : []),
    ...(hasWrites && !kept.writesPassedOn ? [onlyCopyWarning] : []),
    ...(kept.writesPassedOn ? [] : undoWarnings(view, kept)),
  ];
  return {
    kind: 'stale',
    origin: hostname === undefined ? 'given up' : `replaced by the copy on ${hostname}`,
    warnings,
  };
}

/** The name of a volume or directory. An anonymous volume is named by its service and path, because its own name is random. */
function nameOf(view: View, node: Node, { source, anonymous: recorded }: Kept['of']): string {
  const { slotMount, anonymous = recorded } = { ...entryOn(view, node, source) };
  const service = anonymous?.service ?? view.get('SERVICE', slotMount?.serviceId ?? '')?.spec.name;
  return service === undefined ? source : `${service}:${(anonymous ?? slotMount)?.target}`;
}

/** Whether an operation works on the data, or on the data that it was set aside from, which a failed restore puts back. */
function isBusy(view: View, source: string, origin: string, nodeId: string): boolean {
  const touches = (other: string): boolean =>
    [source, origin].some((one) => isWithin(one, other) || isWithin(other, one));
  const items = [
    ...view.list('RESTORE').flatMap((one) => (isUnderway(one) || one.unclean.includes(nodeId) ? one.status.items : [])),
    ...view.lookup('DEPLOYMENT', 'running').flatMap(({ steps }) => steps.flatMap((one) => one.dataChange?.items ?? [])),
  ];
  return (
    holdOn(source, view) !== undefined ||
    hasCleanupOn(view.get('REPLICATION', source), nodeId) ||
    view.list('VOLUME_MOVE').some((move) => move.unclean.includes(nodeId) && involves(move, source)) ||
    items.some(({ data, from }) => touches(data.source) || touches(from))
  );
}

/** Whether the node has a current copy of a directory above or below this one. */
function overlapsCurrent(view: View, source: string, nodeId: string): boolean {
  return (
    isBindSource(source) &&
    view
      .lookup('VOLUME', 'node', nodeId)
      .filter(({ id }) => isWithin(id, source) || isWithin(source, id))
      .some((volume) => currentCopies(volume).some((copy) => copy.nodeId === nodeId))
  );
}

/** A sentence for each rollback or undo that would return to the data, or to data inside it. */
function waysBack(view: View, { copy: { source }, node, kept, mounters }: Candidate): string[] {
  const isInside = (one: Kept): boolean =>
    one.form !== 'KEPT_CHECKPOINT' && isOn(one, node) && isWithin(one.location, source);
  const withData = stacksWithCheckpoints(view).flatMap((id) => {
    const record = checkpointsOf(view, id).findLast((one) => copiesOfCheckpoint(view, id, one).some(isInside));
    if (record === undefined) return [];
    const target = view.lookup('REVISION', 'stack', id).findLast((revision) => {
      const data = dataOfRevision(view, withWhatIsLeft(view, revision));
      return 'saved' in data && data.saved.some(({ copy }) => isInside(copy));
    });
    return target === undefined
      ? `it has data of revision ${record.revision} of stack ${id}, to which no rollback leads at present; ${onlyCopyWarning}`
      : `it is the way back to revision ${target.summary.revision} of stack ${id}, with its data`;
  });
  const last = mounters.findLast(({ isPast }) => isPast);
  return [...(withData.length > 0 || last === undefined ? withData : [last.reason]), ...undoWarnings(view, kept)];
}

function undoWarnings(view: View, kept: Kept): string[] {
  return isNeededByUndo(view, kept)
    ? [`it has the data from before restore ${leftoverIdOf(kept.operation.id)}, which its undo needs`]
    : [];
}

/** Names the standby copies that are deleted together with the owner's copy. */
function standbyWarnings(view: View, { source, nodeId }: VolumeCopy, nowMs: number): string[] {
  const record = view.get('VOLUME', source)?.ownerNodeId === nodeId ? view.get('REPLICATION', source) : undefined;
  if (record === undefined || standbysOutliveRemoval(record, nowMs)) return [];
  const hosts = record.standbys.flatMap(({ hostname, snapshot }) => (snapshot ? hostname : [])).toSorted();
  if (hosts.length === 0) return [];
  return [`removing it also deletes its standby ${hosts.length === 1 ? 'copy' : 'copies'} on ${hosts.join(', ')}`];
}
