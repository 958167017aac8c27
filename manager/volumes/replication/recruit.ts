/** Finds new standby nodes for volumes that have too few. */
import type { ReplicaSnapshot } from '../../../proto/gen/tallship/v1/ReplicaSnapshot.ts';
import type { Node } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { currentNodes, hasUnrecordedData } from '../inventory/node-inventory.ts';
import { inspect, update, type Inspection, type JobContext } from './context.ts';
import { groupOf, obstacleOn, standbyNodesOf, type Group } from './group.ts';
import { deleteStandbys, shortageOf, standbysOf } from './standbys.ts';
import {
  createdAtMsOf,
  divergedGeneration,
  edit,
  hasCleanupOn,
  hasLostHistory,
  hostnameOf,
  newestSnapshotOf,
  newStandby,
  standbyOn,
  withDivergedStandby,
  withStandby,
} from './state.ts';

const retryMs = 30_000;
const inspectMsMax = 10_000;
const reasonsMax = 5;

/**
 * The nodes that could become a standby, best first. Nodes with the owner's CPU architecture are preferred, because data files may depend
 * on it, and then nodes with few standby copies.
 */
function candidatesOf(group: Group): Node[] {
  const { view, ownerId } = group;
  const taken = [ownerId, ...standbyNodesOf(group)];
  const held = Map.groupBy(
    view.list('REPLICATION').flatMap(({ standbys }) => standbys),
    ({ nodeId }) => nodeId,
  );
  const loadOf = ({ id }: Node): number => held.get(id)?.length ?? 0;
  const { architecture } = { ...view.get('NODE', ownerId)?.description.platform };
  const differs = ({ description }: Node): number => Number(description.platform.architecture !== architecture);
  return currentNodes(view)
    .filter(({ id }) => !taken.includes(id))
    .toSorted((a, b) => differs(a) - differs(b) || loadOf(a) - loadOf(b));
}

function explainOccupied({ view, records }: Group, node: Node): string | undefined {
  const { hostname } = node.description;
  if (records.some((record) => hasCleanupOn(record, node.id)))
    return `${hostname} is still cleaning up an earlier copy`;
  const other = records.find(({ id }) => hasUnrecordedData(view, node, id));
  return other && `${hostname} has other data in a volume named ${other.id}`;
}

/** What a node has of the group's volumes, or the reason why it cannot become a standby. */
async function inspectCandidate(context: JobContext, group: Group, node: Node): Promise<Inspection | string> {
  const known = obstacleOn(group, node, context.tryPlacement) ?? explainOccupied(group, node);
  if (known !== undefined) return known;
  const { hostname } = node.description;
  try {
    const disk = await inspect(context, node.id, group.sources, inspectMsMax);
    return disk.obstacle === undefined ? disk : `${hostname}: ${disk.obstacle}`;
  } catch (error) {
    return toAppError(error).message;
  }
}

/** Adds one standby node, or records why there is none. */
export async function recruit(context: JobContext, source: string): Promise<number> {
  const group = groupOf(source, context.store.view());
  const nowMs = context.clock.now();
  if (group === undefined || shortageOf(group, nowMs) === 0) return retryMs;
  const unfit = standbysOf(group, nowMs).filter(({ unfitAtMs }) => unfitAtMs <= nowMs);
  const reasons = unfit.map(({ reason }) => reason);
  const owner = await inspect(context, group.ownerId, group.sources);
  // Stop adding nodes if transfers to several in a row have failed, because the cause is then unlikely to be on those nodes.
  const isFutile = unfit.filter(({ obstacle, isEmpty }) => obstacle === '' && !isEmpty).length > group.standbysWanted;
  if (owner.obstacle !== undefined) reasons.unshift(`${hostnameOf(group.view, group.ownerId)}: ${owner.obstacle}`);
  for (const node of owner.obstacle !== undefined || isFutile ? [] : candidatesOf(group)) {
    const disk = await inspectCandidate(context, group, node);
    if (typeof disk !== 'string') {
      const emptyIds = unfit.flatMap(({ nodeId, isEmpty }) => (isEmpty ? nodeId : []));
      await addStandby(context, group, { node, disk, owner }, emptyIds);
      return 0;
    }
    reasons.push(disk);
  }
  const listed =
    reasons.length > reasonsMax ? [...reasons.slice(0, reasonsMax), `${reasons.length - reasonsMax} more`] : reasons;
  const shortage = `no node for another copy: ${listed.join('; ') || 'the cluster has too few nodes'}`;
  await update(context, (tx) => group.sources.forEach((one) => edit(tx, one, (record) => ({ ...record, shortage }))));
  return retryMs;
}

interface Recruit {
  readonly node: Node;
  readonly disk: Inspection;
  readonly owner: Inspection;
}

/**
 * A snapshot on the new node that another owner may have sent, in a state that the managers have given up. In their own state, a member of
 * the cluster deletes its snapshots when it stops being a standby.
 */
function unexplainedSnapshotOf(
  source: string,
  { node, disk, owner }: Recruit,
  view: View,
): ReplicaSnapshot | undefined {
  const replica = disk.of(source);
  const id = newestSnapshotOf(source, replica, view);
  // A host that has left the cluster and joined again has already kept its earlier snapshots as a volume.
  if (id === undefined || createdAtMsOf(id) < node.createdAtMs) return undefined;
  const hasSeenOtherOwner = replica.generation > 1;
  if (!hasSeenOtherOwner || owner.of(source).snapshots.includes(id)) return undefined;
  // Leave a certain divergence to the first round, which lets the user choose a copy.
  if (hasLostHistory(source, replica, view, undefined)) return undefined;
  return { id, takenAtMs: createdAtMsOf(id), generation: divergedGeneration };
}

/**
 * Adds a standby node to all volumes of a group. It replaces the nodes in `emptyIds`, unless they have received a snapshot in the meantime.
 */
function addStandby(
  context: JobContext,
  { sources }: Group,
  found: Recruit,
  emptyIds: readonly string[],
): Promise<void> {
  const { node } = found;
  const standby = newStandby({ nodeId: node.id, hostname: node.description.hostname });
  return update(context, (tx) => {
    for (const source of sources) {
      deleteStandbys(
        tx,
        source,
        emptyIds.filter((id) => !standbyOn(tx.get('REPLICATION', source), id)?.snapshot),
      );
      const snapshot = unexplainedSnapshotOf(source, found, tx.view);
      edit(tx, source, (record) => {
        if (standbyOn(record, node.id) !== undefined) return record;
        // The node becomes a standby once it has kept the snapshot as a volume.
        return snapshot === undefined
          ? withStandby(record, standby)
          : withDivergedStandby(record, { ...standby, snapshot });
      });
    }
  });
}
