import { command } from '../../../proto/base/text/command-line.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import {
  describeSource,
  isBindSource,
  isEqual,
  type Copy,
  type Node,
  type Volume,
} from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { entriesBySource, storageOf, type Transaction, type View } from '../../store/index.ts';
import { operationOf } from '../kept/operations.ts';
import { anonymousVolumesOf } from './anonymous.ts';
import { dataOf, dataOfSlot, goesWithService } from './data-inventory.ts';
import { blocks, involves, isActive, isReady } from '../move/state.ts';
import { requireNoHold } from '../hold.ts';
import { describeData, entryOn, isMissing, isRolledBack, pinsNothing, stateOn } from './node-inventory.ts';
import { recordOf, rivalsOf } from './discovery.ts';
import { servicesWith } from './users.ts';
import {
  copyOn,
  currentCopies,
  isStaleOn,
  newCopy,
  Volumes,
  withCopy,
  withoutCurrentCopies,
  withNoneSuperseded,
  withReplacedCopy,
  withStaleCopy,
} from '../volumes.ts';
import { acceptStopped, requireNoOtherWriter, type LatestReports } from '../recovery/other-writer.ts';
import { tasksUsing } from '../reconcile.ts';
import { hasCleanupOn, noteReplaced } from '../replication/state.ts';

const accessModeNames = {
  ACCESS_UNKNOWN: '',
  ACCESS_SINGLE_COPY: 'single-copy',
  ACCESS_COPY_PER_NODE: 'copy-per-node',
};

/**
 * Lists every copy of every named volume, and of every directory that ties tasks to a node. With `only`, lists just the copies of those
 * volumes and directories.
 */
export function listCopies(view: View, only?: readonly string[]): VolumeCopy[] {
  const volumes = new Volumes(view);
  const recorded = only?.flatMap((source) => view.get('VOLUME', source) ?? []) ?? view.list('VOLUME');
  const reported = volumes.nodes
    .map((node) => storageOf(view, node).entries)
    .flatMap((entries) => only?.flatMap((source) => entriesBySource(entries).get(source) ?? []) ?? entries)
    .filter(({ slotMount, database }) => slotMount === undefined || database !== undefined)
    .filter(({ source, state }) => (isBindSource(source) ? state === 'STORAGE_USED' : state !== 'STORAGE_REMOVED'));
  const sources = new Set([...recorded.map(({ id }) => id), ...reported.map(({ source }) => source)]);
  return [...sources].toSorted().flatMap((source) => copiesOf(source, volumes));
}

export function copiesOf(source: string, volumes: Volumes): VolumeCopy[] {
  const volume = volumes.get(source);
  const reported = volumes.nodes.filter((node) =>
    isBindSource(source)
      ? stateOn(volumes.view, node, source) === 'STORAGE_USED'
      : exists(volumes.view, node, source) === true,
  );
  const nodeIds = new Set([...volume.copies.map(({ nodeId }) => nodeId), ...reported.map(({ id }) => id)]);
  const accessMode = accessModeNames[volume.accessMode];
  const held = volume.claims.flatMap(({ service, isHeldByImport }) => (isHeldByImport ? service : []));
  const details = {
    images: Object.fromEntries(volume.claims.flatMap(({ service, image }) => (image ? [[service, image]] : []))),
    ...(held.length > 0 && { heldByImport: { names: [...new Set(held)] } }),
    ...(volume.version > 0 && { generation: volume.generation }),
    ...(accessMode && { accessMode }),
    ...(volume.database && { isDatabase: true }),
    ...(volume.anonymous && { anonymousTarget: volume.anonymous.target }),
  };
  const copies = [...nodeIds].flatMap((nodeId) => {
    const node = volumes.view.get('NODE', nodeId);
    const isMoving = volumes.moves.some(
      (move) => isActive(move) && move.sources.includes(source) && [move.fromId, move.toId].includes(nodeId),
    );
    const status = isMoving ? 'moving' : statusOf(volumes.view, source, node, copyOn(volume, nodeId));
    const hostname = volumes.hostnameOf(nodeId, source);
    // Hide the stale copy of a removed node. Its record exists only in case the host joins again.
    if (node === undefined && status === 'stale' && !isRejoining(volumes.view, hostname)) return [];
    const services = [
      ...new Set(volume.claims.filter((claim) => claim.nodeId === nodeId).map(({ service }) => service)),
    ];
    return [{ source, nodeId, hostname, status, services, projectKey: volume.projectKey, ...details }];
  });
  return copies.toSorted((a, b) => a.hostname.localeCompare(b.hostname));
}

/**
 * Whether the host has joined again as a new node that has not reported its storage yet. With its first report, that node takes over the
 * copies of the former node.
 */
function isRejoining(view: View, hostname: string): boolean {
  return view
    .nodesWithHostname(hostname)
    .some(({ status, description }) => status.state !== 'READY' && description.storage === undefined);
}

function exists(view: View, node: Node, source: string): boolean | undefined {
  const state = stateOn(view, node, source);
  return state === undefined ? undefined : state !== 'STORAGE_ABSENT' && state !== 'STORAGE_REMOVED';
}

function statusOf(view: View, source: string, node: Node | undefined, copy: Copy | undefined): string {
  if (copy?.state === 'COPY_STALE') return 'stale';
  if (node?.status.state !== 'READY') return 'unavailable';
  if (isMissing(view, node, source, copy)) return 'missing';
  if (isRolledBack(copy)) return 'outdated';
  const isUnpinned = view.get('VOLUME', source)?.anonymous && entryOn(view, node, source)?.slotMount;
  if (copy === undefined) return isUnpinned || pinsNothing(stateOn(view, node, source)) ? 'unpinned' : 'unassigned';
  return copy.state === 'COPY_RESERVED' ? 'reserved' : 'active';
}

/**
 * Carries out `volume forget`: marks a node's copy as stale, so that its tasks may start elsewhere. Deletes no data. The node may have been
 * removed.
 */
export function forgetCopy(tx: Transaction, source: string, reference: string, reports?: LatestReports): void {
  const volumes = new Volumes(tx.view);
  let volume = volumes.get(source);
  refuseHeld(source, volumes);
  // Also consider nodes that have the volume or directory without a record, such as the node of a project directory, because a task waits
  // for those too.
  const unrecorded = volumes.nodes.filter(
    (node) =>
      volumes.silentNodes.includes(node) ||
      (exists(volumes.view, node, source) ?? isProjectNode(node, source, tx.view)),
  );
  const named = (copies: readonly Copy[]): Copy[] =>
    copies.filter(({ nodeId }) => [nodeId, volumes.hostnameOf(nodeId, source)].includes(reference));
  const recorded = named(volume.copies);
  const copies = recorded.length > 0 ? recorded : named(unrecorded.map((node) => newCopy(volumes.view, node, source)));
  if (copies.length === 0) throw noCopy(source, reference);
  const operation = operationOf(tx, 'CAUSE_CHOICE', source);
  for (const copy of copies) {
    if (copy.state !== 'COPY_STALE') refuseInUse(tx, source, copy, reports);
    else if (!volumes.silentNodes.some(({ id }) => id === copy.nodeId)) continue;
    if (copy.nodeId === volume.ownerNodeId) noteReplaced(tx, source, operation);
    volume = withStaleCopy(volume, copy);
  }
  volumes.write(tx, volume, operation);
}

function isProjectNode(node: Node, source: string, view: View): boolean {
  const mounts = view.list('SERVICE').flatMap(({ spec }) => spec.task.container.mounts);
  return mounts.some(({ project }) => project?.nodeId === node.id && project.dataRoot === source);
}

/**
 * Carries out `volume adopt`: makes a node's copy the authoritative one, and that node the owner. The previous owner's copy becomes stale.
 * The slots that were tied to it move to the new owner, as do the slots that have no copy. Slots with a copy of their own keep it.
 */
export function adoptCopy(tx: Transaction, source: string, node: Node, reports?: LatestReports): void {
  const volumes = new Volumes(tx.view);
  const operation = operationOf(tx, 'CAUSE_CHOICE', node.id);
  const companions = isStaleOn(volumes.get(source), node.id) ? staleCompanionsOf(source, node, volumes) : [];
  if (goesWithService(volumes.get(source), node, tx.view)) recordSlotVolumes(source, node, volumes);
  const { isUnverified: _, ...stored } = volumes.get(source);
  let volume = withNoneSuperseded(stored);
  refuseHeld(source, volumes, node.id);
  if (exists(volumes.view, node, source) === false) throw noCopy(source, node.description.hostname);
  const replication = tx.get('REPLICATION', source);
  if (hasCleanupOn(replication, node.id) && isReady(node.id, tx.view)) {
    const reason = `${node.description.hostname} is setting its earlier copy of ${describeData(source, tx.view)} aside`;
    throw new AppError('failedPrecondition', `${reason}; see \`tsctl volume ls --cluster\``);
  }
  const own = copyOn(volume, node.id) ?? newCopy(volumes.view, node, source);
  const { sinceMs: _sinceMs, isRolledBack: _isRolledBack, ...before } = own;
  const copy: Copy = { ...before, state: 'COPY_PRESENT', isAdopted: true };
  if (isRolledBack(own)) {
    // If the copy's host was restored from a disk snapshot, adopting the copy only accepts its older content. It returns to the slots that
    // had it, and the copies on other nodes stay as they are.
    if (volume.ownerNodeId === node.id) noteReplaced(tx, source, operation);
    return volumes.write(tx, withCopy(volume, copy));
  }
  if (volume.ownerNodeId !== node.id || replication?.isOwnerBehind) noteReplaced(tx, source, operation);
  const previous = volume.ownerNodeId === node.id ? undefined : copyOn(volume, volume.ownerNodeId);
  if (previous !== undefined) {
    refuseInUse(tx, source, previous, reports);
    volume = withReplacedCopy(volume, previous, node.id);
  }
  for (const rival of rivalsOf(volume, volumes)) {
    for (const copy of currentCopies(rival)) refuseInUse(tx, rival.id, copy, reports);
    volumes.write(tx, withoutCurrentCopies(rival), operation);
  }
  const claims = volume.claims.map((claim) => ({ ...claim, nodeId: claim.nodeId || node.id }));
  volumes.write(tx, { ...withCopy(volume, copy), claims, ownerNodeId: node.id }, operation);
  for (const { id } of companions) adoptCopy(tx, id, node, reports);
}

/** Warnings about data that a `volume forget` or `volume adopt` gave up or left behind, and that is not visible as a stale copy. */
export function describeGivenUp(source: string, before: View, after: Pick<View, 'get'>): string[] {
  const current = currentCopies(after.get('VOLUME', source) ?? { copies: [] });
  const outdated = new Volumes(before)
    .get(source)
    .copies.filter(
      (copy) => isRolledBack(copy) && current.some((one) => one.nodeId === copy.nodeId && !isRolledBack(one)),
    )
    .map(({ hostname }) => `${describeData(source, before)} lacks the writes after the disk snapshot of ${hostname}`);
  const standbys = (before.get('REPLICATION', source)?.standbys ?? []).flatMap(({ nodeId, hostname, snapshot }) => {
    const kept = after
      .get('REPLICATION', source)
      ?.cleanups.find((one) => one.nodeId === nodeId && one.snapshotId === snapshot?.id);
    if (snapshot === undefined || kept === undefined) return [];
    const time = new Date(snapshot.takenAtMs).toISOString();
    return `the standby copy on ${hostname}, from ${time}, can no longer be promoted, and is kept there as volume ${kept.keepAs}`;
  });
  return [...outdated, ...standbys, ...describeSplits(source, before, after)];
}

/** A warning for each volume or directory that stays on another node, although a slot needs it together with the adopted one. */
function describeSplits(source: string, before: View, after: Pick<View, 'get'>): string[] {
  const { claims = [], ownerNodeId = '' } = { ...after.get('VOLUME', source) };
  const node = before.get('NODE', ownerNodeId);
  if (node === undefined) return [];
  const { hostname } = node.description;
  const warnings = claims.flatMap(({ service, slot, nodeId }) => {
    const user = nodeId === node.id && slot !== 0 ? before.byName('SERVICE', service) : undefined;
    const sources = (user === undefined ? [] : dataOfSlot(user, slot, before)).map((one) => one.source);
    return (sources.includes(source) ? sources : []).flatMap((other) => {
      const volume = after.get('VOLUME', other);
      const claim = volume?.claims.find((one) => one.service === service && one.slot === slot);
      const holder = volume && claim && copyOn(volume, claim.nodeId);
      if (holder === undefined || holder.nodeId === node.id) return [];
      const adopt = command('volume', 'adopt', other, hostname);
      const ways = [
        ...(isReady(holder.nodeId, before) ? [`move it with ${command('volume', 'move', other, hostname)}`] : []),
        ...(stateOn(before, node, other) === 'STORAGE_USED'
          ? [`use the copy on ${hostname}, which may be older, with ${adopt}`]
          : []),
      ];
      return (
        `service ${service} also needs ${describeData(other, before)}, which is on ${holder.hostname}, and cannot start until its data is on one node; ` +
        (ways.join(', or ') || `restore it on ${hostname} too`)
      );
    });
  });
  return [...new Set(warnings)];
}

/**
 * The stale anonymous volumes that the slots of a named volume have left on the node, the newest for each mount. They are adopted together
 * with the named volume.
 */
function staleCompanionsOf(source: string, node: Node, volumes: Volumes): Volume[] {
  const { anonymous, claims, ownerNodeId } = volumes.get(source);
  const slots = anonymous ? [] : claims.filter(({ nodeId }) => nodeId === '' || nodeId === ownerNodeId);
  const stale = slots
    .flatMap(({ service, slot }) =>
      servicesWith(service, volumes.view).map(({ spec }) => ({ serviceName: spec.name, slot })),
    )
    .flatMap((slot) => anonymousVolumesOf(slot, volumes.view))
    .filter((one) => goesWithService(one, node, volumes.view) && exists(volumes.view, node, one.id))
    .toSorted((a, b) => a.createdAtMs - b.createdAtMs);
  return [...new Map(stale.map((one) => [JSON.stringify(one.anonymous), one])).values()];
}

/**
 * Records the volume that the slot currently uses in place of the anonymous volume being adopted, so that the adoption marks it as stale.
 */
function recordSlotVolumes(source: string, node: Node, volumes: Volumes): void {
  const { anonymous: mount } = volumes.get(source);
  const service = mount && volumes.view.byName('SERVICE', mount.service);
  for (const { source: name, anonymous, nodeId = '' } of service ? dataOf(service, volumes.view) : []) {
    const holder = volumes.view.get('NODE', nodeId);
    if (!anonymous || !holder || !isEqual(anonymous, mount) || (name === source && nodeId === node.id)) continue;
    if (volumes.get(name).ownerNodeId === '') volumes.set(recordOf(name, anonymous, holder, volumes));
  }
}

/**
 * Throws if an operation has exclusive use of the volume or directory. Also throws while the target of a failed move is about to delete its
 * copy, unless the move's source node is down.
 */
function refuseHeld(source: string, { moves, view }: Volumes, nodeId = ''): void {
  requireNoHold(source, view);
  if (moves.some((move) => involves(move, source) && blocks(move, nodeId) && isReady(move.fromId, view)))
    throw new AppError('failedPrecondition', `${describeData(source, view)} is being moved; try again shortly`);
}

function noCopy(source: string, node: string): AppError {
  return new AppError(
    'notFound',
    `${describeSource(source)} has no copy on ${node}; see \`tsctl volume ls --cluster\``,
  );
}

/** Advice on reducing separate copies to one. `volume forget` refuses a copy that is in use, so it is offered only where it can work. */
export function keepOneAdvice(
  source: string,
  copies: readonly Pick<Copy, 'nodeId' | 'hostname'>[],
  view: View,
): string {
  const unused = copies.filter(({ nodeId }) => !isReady(nodeId, view) || tasksUsing(source, nodeId, view).length === 0);
  const needsStop = copies.length - unused.length > 1;
  const commands = (needsStop ? copies : unused).map(({ hostname }) => command('volume', 'forget', source, hostname));
  const stop = needsStop ? 'scale its services to 0, ' : '';
  return `${stop}keep one copy, and give up each other with ${commands.toSorted().join(' or ')}`;
}

function refuseInUse(tx: Transaction, source: string, { nodeId, hostname }: Copy, reports: LatestReports): void {
  const { view } = tx;
  if (!isReady(nodeId, view))
    return reports === undefined
      ? acceptStopped(tx, source, nodeId)
      : requireNoOtherWriter(source, nodeId, view, reports);
  const services = new Set(tasksUsing(source, nodeId, view).map(({ serviceName }) => serviceName));
  if (services.size === 0) return;
  throw new AppError(
    'failedPrecondition',
    `${describeData(source, view)} is in use on ${hostname} by ${[...services].join(', ')}; scale to 0 or drain the node first`,
  );
}
