/** Decides which copies are leftovers: data that was set aside, stale copies, and data that no service mounts any more. */
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { Leftover } from '../../../proto/gen/tallship/v1/Leftover.ts';
import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isUnderway } from '../../../proto/model/backups/restore.ts';
import { parseSetAside } from '../../../proto/model/data/set-aside.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isBindSource, type Node } from '../../../proto/model/index.ts';
import { undosThatNeed } from '../../backups/restore/index.ts';
import { dataOfRevision } from '../../deployments/index.ts';
import { storageOf, type View } from '../../store/index.ts';
import { holdOn } from '../../volumes/hold.ts';
import { needsAnonymous } from '../../volumes/inventory/anonymous.ts';
import { listCopies } from '../../volumes/inventory/copies.ts';
import { dataOf, isScaledAway } from '../../volumes/inventory/data-inventory.ts';
import { Mounters, type Mounter } from '../../volumes/inventory/mounters.ts';
import { claimsFormerId, currentNodes, entryOn } from '../../volumes/inventory/node-inventory.ts';
import { copyOfItem } from '../../volumes/kept/index.ts';
import { involves } from '../../volumes/move/state.ts';
import { hasCleanupOn } from '../../volumes/replication/state.ts';
import { withProtection } from '../../volumes/settings/index.ts';
import { withStacks } from '../../volumes/stack-ownership.ts';
import { copyOn, currentCopies } from '../../volumes/volumes.ts';

const onlyCopyWarning = 'it may have the only copy of some writes';

/**
 * The copies that `listCopies` leaves out although they are leftovers: directories that were set aside, and anonymous volumes in whose
 * place their service now mounts something else.
 */
function unlistedLeftovers(view: View, listed: readonly VolumeCopy[]): VolumeCopy[] {
  const sources = new Set(listed.map(({ source }) => source));
  const isDisplaced = ({ slotMount }: StorageEntry): boolean => {
    const service = slotMount && view.get('SERVICE', slotMount.serviceId);
    return slotMount !== undefined && service !== undefined && !needsAnonymous(service.spec, slotMount.target);
  };
  return currentNodes(view).flatMap((node) =>
    storageOf(view, node).entries.flatMap((entry): VolumeCopy[] => {
      const { source } = entry;
      if (sources.has(source)) return [];
      if (!exists(entry) || (entry.keptFrom === undefined && !isDisplaced(entry))) return [];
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
  return withLeftovers(withProtection(withStacks(sorted, view), view, Date.now()), view);
}

/**
 * Sets `leftover`, and corrects the copies that look as if they were in use. A volume's record keeps the services that have used it, so that
 * a rollback or a later deploy returns to the same copy.
 */
function withLeftovers(copies: readonly VolumeCopy[], view: View): VolumeCopy[] {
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
    const leftover = leftoverOf(view, copy, node, all);
    const isIdle = status === 'active' && present.length === 0;
    const mount = status === 'unpinned' ? view.get('VOLUME', source)?.anonymous : undefined;
    return {
      ...copy,
      services,
      ...(mount && { replica: `${mount.service}.${mount.slot}` }),
      ...(isIdle && { status: 'unassigned' }),
      ...(leftover && { leftover }),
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

function leftoverOf(view: View, copy: VolumeCopy, node: Node, mounters: readonly Mounter[]): Leftover | undefined {
  const { source, status } = copy;
  const entry = entryOn(view, node, source);
  if (entry === undefined || !exists(entry)) return undefined;
  // The services of a stale copy mount the current one, so only a task on this node can be using it.
  const users = mounters.filter((one) => (status === 'stale' ? one.nodeId === node.id : !one.isPast));
  if (users.length > 0 || isBusy(view, source, entry.keptFrom ?? source, node.id)) return undefined;
  const volume = view.get('VOLUME', source);
  const current = currentCopies(volume ?? { copies: [] });
  if (status === 'stale') {
    if (overlapsCurrent(view, source, node.id)) return undefined;
    const unpinned = unpinnedUseOf(view, source);
    const holders = unpinned ? [unpinned] : current.flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? []);
    const isSafe = holders.some(
      (one) => one.status.state === 'READY' && entryOn(view, one, source)?.state === 'STORAGE_USED',
    );
    const { hostname = unpinned?.description.hostname, sinceMs } = {
      ...(volume && copyOn(volume, volume.ownerNodeId)),
    };
    const origin = hostname === undefined ? 'given up' : `replaced by the copy on ${hostname}`;
    // Only a move passes all writes on. A restore, an adoption or a merge replaces the copy with other data.
    const isPassedOn = volume !== undefined && copyOn(volume, node.id)?.isSuperseded === true;
    const warnings = [
      ...(isSafe ? [] : ['no available node has a current copy, so this may be the only one']),
      ...(isPassedOn ? [] : [onlyCopyWarning, ...undosOf(view, source, node)]),
    ];
    return { kind: 'stale', origin, warnings, ...(sinceMs !== undefined && { sinceMs }) };
  }
  const warnings = waysBack(view, source, node, mounters);
  if (entry.keptFrom !== undefined && current.length === 0) {
    const name = parseSetAside(source);
    const cause =
      name === undefined
        ? 'kept from'
        : name.isFromRestore
          ? `${replacementOf(view, source)} of`
          : 'move or failover of';
    const sinceMs = Date.parse(name?.time ?? '');
    return {
      kind: 'set-aside',
      origin: `${cause} ${nameOf(view, node, entry.keptFrom)}`,
      warnings: warnings.length > 0 ? warnings : [onlyCopyWarning],
      ...(sinceMs > 0 && { sinceMs }),
    };
  }
  // Leave out a volume that a user has created, and that no service has used.
  const slotUser = view.get('SERVICE', entry.slotMount?.serviceId ?? '')?.spec.name;
  if (volume === undefined && (entry.stack ?? entry.anonymous ?? slotUser) === undefined) return undefined;
  const names = [...new Set([...copy.services, slotUser ?? entry.anonymous?.service ?? []].flat())];
  const origin = names.length > 0 ? `no longer mounted by ${names.join(', ')}` : 'no longer mounted';
  const removed = copy.services.filter((name) => view.byName('SERVICE', name) === undefined);
  const ofRemoved = removed.map(
    (name) => `it has the data of the removed service ${name}, which a deploy would use again`,
  );
  return { kind: 'unused', origin, warnings: [...warnings, ...ofRemoved] };
}

/** The operation that has set data aside under a restore's name. The data can outlive both kinds of record that tell. */
function replacementOf(view: View, name: string): string {
  for (const { status, deploymentId } of view.list('RESTORE')) {
    const item = status.items.find(({ kept }) => kept === name);
    if (item === undefined) continue;
    if (deploymentId === undefined) return 'restore';
    return item.origin === 'ORIGIN_UPGRADE' ? 'upgrade' : 'rollback';
  }
  for (const { id, checkpoints } of view.list('STACK')) {
    const record = checkpoints.find(({ items }) => items.some(({ kept }) => kept === name));
    if (record === undefined) continue;
    const isRollback = view.get('REVISION', `${id}/${record.revision + 1}`)?.summary.action === 'rollback';
    return isRollback || Object.keys(record.upgradedImages).length === 0 ? 'rollback' : 'upgrade';
  }
  return 'restore, rollback or upgrade';
}

/** The name of a volume or directory. An anonymous volume is named by its service and path, because its own name is random. */
function nameOf(view: View, node: Node, source: string): string {
  const { slotMount, anonymous = view.get('VOLUME', source)?.anonymous } = { ...entryOn(view, node, source) };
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

/** A sentence for each rollback or undo that would return to the data. */
function waysBack(view: View, source: string, node: Node, mounters: readonly Mounter[]): string[] {
  const isOwn = (item: CheckpointItem): boolean =>
    hasHadId(node, item.nodeId) && item.name + item.obstacle === '' && isWithin(item.kept || item.data.source, source);
  const withData = view.list('STACK').flatMap(({ id, checkpoints }) => {
    // Data that was mounted again after its record no longer belongs to that record's revision.
    const record = checkpoints.findLast((one) =>
      one.items.some((item) => isOwn(item) && copyOfItem(view, id, one, item) !== undefined),
    );
    if (record === undefined) return [];
    const target = view.lookup('REVISION', 'stack', id).findLast((revision) => {
      const data = dataOfRevision(view, revision);
      return (
        'saved' in data &&
        data.saved.some(
          ({ nodeId, copy }) =>
            nodeId === node.id && copy.form !== 'KEPT_CHECKPOINT' && isWithin(copy.location, source),
        )
      );
    });
    return target === undefined
      ? `it has data of revision ${record.revision} of stack ${id}, to which no rollback leads at present; ${onlyCopyWarning}`
      : `it is the way back to revision ${target.summary.revision} of stack ${id}, with its data`;
  });
  const last = mounters.findLast(({ isPast }) => isPast);
  return [
    ...new Set([
      ...(withData.length > 0 || last === undefined ? withData : [last.reason]),
      ...undosOf(view, source, node),
    ]),
  ];
}

/** A sentence for each restore whose undo would return to the data. After a restore to another node, that is the copy on the previous node. */
function undosOf(view: View, source: string, node: Node): string[] {
  return undosThatNeed(view, { source, nodeId: node.id }).map(
    ({ id }) => `it has the data from before restore ${id.slice(0, 12)}, which its undo needs`,
  );
}

function hasHadId(node: Node, nodeId: string): boolean {
  return nodeId === node.id || claimsFormerId(node, nodeId);
}
