import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { describeSource, isBindSource, type Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Copy, Transaction, View } from '../../store/index.ts';
import { blocks, involves, isActive, isReady } from '../move/record.ts';
import { isMissing, pinsNothing, stateOn } from './inventory.ts';
import { copyOn, discardCopy, Locations, newCopy, withCopy, withoutCopy, withoutLineage } from './locations.ts';
import { tasksUsing } from './reconcile.ts';

/** Every copy of every named volume and pinned directory. */
export function listCopies(view: View): VolumeCopy[] {
  const locations = new Locations(view);
  const reported = locations.nodes
    .flatMap(({ description }) => description.storage?.entries ?? [])
    .filter(({ source, state }) => !isBindSource(source) || state === 'STORAGE_USED');
  const sources = new Set([...locations.startingWith(''), ...reported].map(({ source }) => source));
  return [...sources].toSorted().flatMap((source) => copiesOf(source, locations));
}

export function copiesOf(source: string, locations: Locations): VolumeCopy[] {
  const location = locations.get(source);
  const reported = locations.nodes.filter((node) =>
    isBindSource(source) ? stateOn(node, source) === 'STORAGE_USED' : exists(node, source) === true,
  );
  const nodeIds = new Set([...location.copies.map(({ nodeId }) => nodeId), ...reported.map(({ id }) => id)]);
  const copies = [...nodeIds].flatMap((nodeId) => {
    const node = locations.view.get('NODE', nodeId);
    const isMoving = locations.moves.some(
      (move) => isActive(move) && move.sources.includes(source) && [move.fromId, move.toId].includes(nodeId),
    );
    const status = isMoving ? 'moving' : statusOf(source, node, copyOn(location, nodeId));
    // This record only guards against the host joining again.
    if (node === undefined && status === 'stale') return [];
    const services = [
      ...new Set(location.claims.filter((claim) => claim.nodeId === nodeId).map(({ service }) => service)),
    ];
    const hostname = locations.hostnameOf(nodeId, source);
    return [{ source, nodeId, hostname, status, services, projectKey: location.projectKey }];
  });
  return copies.toSorted((a, b) => a.hostname.localeCompare(b.hostname));
}

function exists(node: Node, source: string): boolean | undefined {
  const state = stateOn(node, source);
  return state === undefined ? undefined : state !== 'STORAGE_ABSENT' && state !== 'STORAGE_REMOVED';
}

function statusOf(source: string, node: Node | undefined, copy: Copy | undefined): string {
  if (copy?.state === 'stale') return 'stale';
  if (node?.status.state !== 'READY') return 'unavailable';
  if (isMissing(node, source, copy)) return 'missing';
  if (copy === undefined) return pinsNothing(stateOn(node, source)) ? 'unpinned' : 'unassigned';
  return copy.state === 'reserved' ? 'reserved' : 'active';
}

/** Marks a node's copy as stale and releases its tasks. Deletes no data. The node may have been removed. */
export function forgetCopy(tx: Transaction, source: string, reference: string): void {
  const locations = new Locations(tx.view);
  let location = locations.get(source);
  refuseMoving(source, locations);
  // A task also waits for a node that has the source without a record, such as the node of a project directory.
  const unrecorded = locations.nodes.filter((node) => exists(node, source) ?? isProjectNode(node, source, tx.view));
  const named = (copies: readonly Copy[]): Copy[] =>
    copies.filter(({ nodeId }) => [nodeId, locations.hostnameOf(nodeId, source)].includes(reference));
  const recorded = named(location.copies);
  const copies = recorded.length > 0 ? recorded : named(unrecorded.map((node) => newCopy(node, source)));
  if (copies.length === 0) throw noCopy(source, reference);
  for (const copy of copies.filter(({ state }) => state !== 'stale')) {
    refuseInUse(source, copy, tx.view);
    location = withCopy(discardCopy(location, copy), { ...copy, state: 'stale' });
  }
  locations.write(tx, location);
}

function isProjectNode(node: Node, source: string, view: View): boolean {
  const mounts = view.list('SERVICE').flatMap(({ spec }) => spec.task.container.mounts);
  return mounts.some(({ project }) => project?.nodeId === node.id && project.dataRoot === source);
}

/**
 * Makes a node's copy the primary one. It takes over the claims on the previous primary copy, which becomes stale, and
 * the claims that lost their copy. Slots with a copy of their own keep it.
 */
export function adoptCopy(tx: Transaction, source: string, node: Node): void {
  const locations = new Locations(tx.view);
  let location = withoutLineage(locations.get(source));
  refuseMoving(source, locations, node.id);
  if (exists(node, source) === false) throw noCopy(source, node.description.hostname);
  const previous = location.primary === node.id ? undefined : copyOn(location, location.primary);
  if (previous !== undefined) {
    refuseInUse(source, previous, tx.view);
    location = withCopy(withoutCopy(location, previous, node.id), { ...previous, state: 'stale' });
  }
  const copy: Copy = { ...(copyOn(location, node.id) ?? newCopy(node, source)), state: 'present', isAdopted: true };
  const claims = location.claims.map((claim) => ({ ...claim, nodeId: claim.nodeId || node.id }));
  locations.write(tx, { ...withCopy(location, copy), claims, primary: node.id });
}

/** The target of a failed move is about to delete its copy, unless the source is down. */
function refuseMoving(source: string, { moves, view }: Locations, nodeId = ''): void {
  const busy = moves.filter((move) => isActive(move) || (blocks(move, nodeId) && isReady(move.fromId, view)));
  if (!busy.some((move) => involves(move, source))) return;
  throw new AppError(
    'failedPrecondition',
    `${describeSource(source)} is being moved; wait, or use \`tsctl volume move --cancel\``,
  );
}

function noCopy(source: string, node: string): AppError {
  return new AppError(
    'notFound',
    `${describeSource(source)} has no copy on ${node}; see \`tsctl volume ls --cluster\``,
  );
}

function refuseInUse(source: string, { nodeId, hostname }: Copy, view: View): void {
  if (view.get('NODE', nodeId)?.status.state !== 'READY') return;
  const services = new Set(tasksUsing(source, nodeId, view).map(({ serviceName }) => serviceName));
  if (services.size === 0) return;
  throw new AppError(
    'failedPrecondition',
    `${describeSource(source)} is in use on ${hostname} by ${[...services].join(', ')}; scale to 0 or drain the node first`,
  );
}
