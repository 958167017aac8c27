/** Finds new standby nodes for volumes that have too few. */
import type { Node } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import { currentNodes, hasUnrecordedData } from '../inventory/node-inventory.ts';
import { inspect, update, type Inspection, type JobContext } from './context.ts';
import { groupOf, obstacleOn, standbyNodesOf, type Group } from './group.ts';
import { deleteStandbys, shortageOf, standbysOf } from './standbys.ts';
import { edit, hasCleanupOn, hostnameOf, standbyOn, withReceiver } from './state.ts';
import { keepUnlisted } from './unlisted.ts';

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

/** Prepares a node to become a standby. Returns the reason if it cannot. */
async function prepareCandidate(
  context: JobContext,
  group: Group,
  node: Node,
  owner: Inspection,
): Promise<string | undefined> {
  const known = obstacleOn(group, node, context.tryPlacement) ?? explainOccupied(group, node);
  if (known !== undefined) return known;
  const { hostname } = node.description;
  try {
    const disk = await inspect(context, node.id, group.sources, inspectMsMax);
    if (disk.obstacle !== undefined) return `${hostname}: ${disk.obstacle}`;
    await keepUnlisted(context, group.sources, { nodeId: node.id, disk, owner });
    return undefined;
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
    const reason = await prepareCandidate(context, group, node, owner);
    if (reason === undefined) {
      const emptyIds = unfit.flatMap(({ nodeId, isEmpty }) => (isEmpty ? nodeId : []));
      await addStandby(context, group, node, emptyIds);
      return 0;
    }
    reasons.push(reason);
  }
  const listed =
    reasons.length > reasonsMax ? [...reasons.slice(0, reasonsMax), `${reasons.length - reasonsMax} more`] : reasons;
  const shortage = `no node for another copy: ${listed.join('; ') || 'the cluster has too few nodes'}`;
  await update(context, (tx) => group.sources.forEach((one) => edit(tx, one, (record) => ({ ...record, shortage }))));
  return retryMs;
}

/**
 * Adds a standby node to all volumes of a group. It replaces the nodes in `emptyIds`, unless they have received a snapshot in the meantime.
 */
function addStandby(context: JobContext, { sources }: Group, node: Node, emptyIds: readonly string[]): Promise<void> {
  return update(context, (tx) => {
    for (const source of sources) {
      deleteStandbys(
        tx,
        source,
        emptyIds.filter((id) => !standbyOn(tx.get('REPLICATION', source), id)?.snapshot),
      );
      edit(tx, source, (record) =>
        standbyOn(record, node.id) === undefined ? withReceiver(tx, record, node.id) : record,
      );
    }
  });
}
