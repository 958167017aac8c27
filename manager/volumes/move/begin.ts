import { command } from '../../../proto/base/text/command-line.ts';
import type { MoveMember } from '../../../proto/gen/tallship/v1/MoveMember.ts';
import { describeSource, isBindSource, optionsOf, type Node } from '../../../proto/model/index.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { seeWaysOut } from '../../../proto/model/data/recovery-advice.ts';
import { describeFault } from '../../../proto/model/health/faults/fault.ts';
import { hasBadDisk } from '../../../proto/model/health/conditions.ts';
import { clusterVersion, type Transaction, type TryPlacement, type View, partsForVolume } from '../../store/index.ts';
import { copiesOf } from '../inventory/copies.ts';
import { explainExcluded, unpinnedDataOf } from '../inventory/data-inventory.ts';
import { recordOf } from '../inventory/discovery.ts';
import { explainHold, holdOn } from '../hold.ts';
import { describeData, isMissing, stateOn } from '../inventory/node-inventory.ts';
import { rollbackOf } from '../placement/data-faults.ts';
import { hasCleanupOn, standbyOn } from '../replication/state.ts';
import { isLive, unfinishedTasks } from '../tasks.ts';
import { copyOn, Volumes, newCopy, withCopy } from '../volumes.ts';
import { explainUnplaceable, moveGroupOf, type MoveGroup } from './group.ts';
import { replicatedOf } from './replicated.ts';
import { canSetAside } from './set-aside.ts';
import { involves, isReady } from './state.ts';

export interface MoveOptions {
  readonly id: string;
  readonly source: string;
  readonly from?: Node | undefined;
  /** The target node. If it is absent, any suitable node is chosen. */
  readonly to?: Node | undefined;
  readonly force?: boolean;
  /** Lets a standby node set aside another volume of the same name, as in a failover. The default is true without `to`. */
  readonly maySetAside?: boolean;
  readonly tryPlacement: TryPlacement;
}

/** Records a move for the mover to carry out. Throws with the reason if the volume cannot be moved. */
export function beginMove(tx: Transaction, options: MoveOptions): void {
  const { id, source, force = false } = options;
  const volumes = new Volumes(tx.view);
  const from = holderOf(options, volumes);
  const move = { id, fromId: from.id, force };
  if (from.id === options.to?.id) {
    tx.put('VOLUME_MOVE', { ...move, toId: from.id, sources: [source], phase: 'MOVE_DONE' });
    return;
  }
  const group = moveGroupOf([source], from.id, volumes);
  const obstacle = nodeObstacle(from, group, volumes) ?? sourceObstacle(from, group, volumes);
  if (obstacle !== undefined) throw refusal(source, obstacle);
  const to = chooseTarget({ ...options, from }, group, volumes);
  const anonymous = clusterVersion(tx.view) < 4 || versionOf(to) < 4 ? [] : recordAnonymous(group, from, volumes);
  const sources = [...new Set([...group.sources, ...anonymous])].toSorted();
  // The sources whose old copy on the target may be replaced. Anonymous volumes without a recorded copy are included, because earlier
  // releases did not record the ones they left behind. The target's agent checks whether such a copy is redundant.
  const replaceable = sources.filter((one) => copyOn(volumes.get(one), to.id)?.isSuperseded ?? anonymous.includes(one));
  tx.put('VOLUME_MOVE', {
    ...move,
    members: group.members,
    sources,
    replaceable,
    replicated: replicatedOf(group.sources, from.id, tx.view),
    toId: to.id,
    phase: 'MOVE_COPYING',
    unclean: [from.id, to.id],
  });
  // Write the volume records, so that this transaction conflicts with a concurrent move, `forget` or `adopt`.
  for (const volume of sources.map((one) => volumes.get(one))) {
    const copy = copyOn(volume, from.id) ?? { ...newCopy(volumes.view, from, volume.id), state: 'COPY_PRESENT' };
    volumes.write(tx, withCopy(volume, copy));
  }
}

/** Records the group's anonymous volumes, so that they move and leave a stale copy like its other data. Returns their names. */
function recordAnonymous({ members }: MoveGroup, from: Node, volumes: Volumes): string[] {
  const { view } = volumes;
  return unpinnedDataOf(members, from.id, view).flatMap(({ source, target, anonymous }) => {
    const service = view.byName('SERVICE', anonymous?.service ?? '');
    // Agents also move the anonymous volumes that the spec excludes. Include such a volume if it has a record, or its copy would count as
    // stale on the target.
    const isData = service !== undefined && explainExcluded(service, source, target) === '';
    if (!isData && view.get('VOLUME', source) === undefined) return [];
    if (anonymous === undefined || stateOn(view, from, source) !== 'STORAGE_USED') return [];
    volumes.set(recordOf(source, anonymous, from, volumes));
    return source;
  });
}

function refusal(source: string, reason: string): AppError {
  return new AppError('failedPrecondition', `cannot move ${describeSource(source)}: ${reason}`);
}

function holderOf({ source, from }: MoveOptions, volumes: Volumes): Node {
  const copies = copiesOf(source, volumes).filter(
    ({ status, nodeId }) => status !== 'stale' && (from === undefined || from.id === nodeId),
  );
  const claimed = copies.filter(({ services }) => services.length > 0);
  const [copy, other] = claimed.length > 0 ? claimed : copies;
  if (copy === undefined) {
    const place = from?.description.hostname ?? 'any node';
    throw new AppError(
      'notFound',
      `no current copy of ${describeSource(source)} on ${place}; see \`tsctl volume ls --cluster\``,
    );
  }
  const isOfSlot = copy.anonymousTarget !== undefined && moveGroupOf([source], copy.nodeId, volumes).members.length > 0;
  if (copy.status === 'unpinned' && !isOfSlot)
    throw refusal(source, 'it is disposable, anonymous or on a network file system, and pins no task');
  if (other !== undefined) {
    throw refusal(
      source,
      `${copies.map(({ hostname }) => hostname).join(', ')} have separate copies; choose one with --from`,
    );
  }
  const node = volumes.view.get('NODE', copy.nodeId);
  if (node === undefined) throw refusal(source, `${copy.hostname} was removed from the cluster`);
  return node;
}

function nodeObstacle(node: Node, { sources }: MoveGroup, volumes: Volumes): string | undefined {
  const { hostname } = node.description;
  if (!isReady(node.id, volumes.view)) return `${hostname} is down`;
  const parts = sources.flatMap((source) => partsForVolume(source, volumes.view));
  if (hasBadDisk(node, parts)) return `${hostname} cannot write to its disk`;
  // Require all managers to be upgraded too, because an old manager that became leader would start tasks on either copy.
  const managers = volumes.nodes.filter(
    ({ spec, description }) => spec.role === 'MANAGER' && description.version !== '',
  );
  const old = [node, ...managers].find((one) => versionOf(one) < 2);
  if (old !== undefined) return `${old.description.hostname} is too old to move volumes; upgrade it`;
  const others = volumes.moves.filter((move) => sources.some((source) => involves(move, source)));
  const hold = sources.map((source) => holdOn(source, volumes.view)).find(Boolean);
  if (hold !== undefined) return explainHold(hold);
  const records = sources.flatMap((source) => volumes.view.get('REPLICATION', source) ?? []);
  const isUnclean =
    others.some(({ unclean }) => unclean.includes(node.id)) || records.some((record) => hasCleanupOn(record, node.id));
  return isUnclean ? `${hostname} is still cleaning up after the previous move; try again shortly` : undefined;
}

function sourceObstacle(from: Node, { sources, members }: MoveGroup, volumes: Volumes): string | undefined {
  const global = members.find(({ slot }) => slot === 0);
  if (global !== undefined) return `global service ${global.serviceName} uses it, and needs a copy on each node`;
  for (const source of sources) {
    const copy = copyOn(volumes.get(source), from.id);
    if (source.includes('{{')) return `${describeData(source, volumes.view)} is named after its node`;
    const rollback = rollbackOf(source, from.id, volumes);
    if (rollback !== undefined) return `${describeFault(rollback)}; ${seeWaysOut}`;
    if (isMissing(volumes.view, from, source, copy) || copy?.state === 'COPY_RESERVED') {
      return `${describeData(source, volumes.view)} does not exist on ${from.description.hostname}`;
    }
  }
  return undefined;
}

function chooseTarget(
  { source, from, to, force, maySetAside = to === undefined, tryPlacement }: MoveOptions,
  group: MoveGroup,
  volumes: Volumes,
): Node {
  const { view } = volumes;
  const loadOf = ({ id }: Node): number => unfinishedTasks(id, view).length;
  const replicated = replicatedOf(group.sources, from?.id ?? '', view);
  const standbysOn = ({ id }: Node): string[] =>
    replicated.filter((one) => standbyOn(view.get('REPLICATION', one), id)?.snapshot);
  const byFitness = (a: Node, b: Node): number => standbysOn(b).length - standbysOn(a).length || loadOf(a) - loadOf(b);
  const isTooOld = (node: Node): boolean => replicated.length > 0 && versionOf(node) < 3;
  const others = volumes.nodes.filter(({ id }) => id !== from?.id);
  const reasons: string[] = [];
  for (const node of to === undefined ? others.toSorted(byFitness) : [to]) {
    const reason =
      nodeObstacle(node, group, volumes) ??
      (isTooOld(node) ? `${node.description.hostname} is too old for replicated volumes; upgrade it` : undefined) ??
      occupied(node, group, maySetAside && versionOf(node) >= 4 ? standbysOn(node) : [], volumes) ??
      (force === true ? undefined : placementObstacle(node, group.members, view, tryPlacement)) ??
      // Check separately that the node accepts tasks, because the placement check finds no obstacle for a service without a task.
      (to !== undefined || force === true || acceptsTasks(node)
        ? undefined
        : `${node.description.hostname} accepts no tasks`);
    if (reason === undefined) return node;
    reasons.push(reason);
  }
  throw refusal(source, reasons.join('\n') || 'there is no other node');
}

/**
 * Why existing data on the target node blocks the move, as far as the store knows. The agent also checks the disk itself. Unrecorded data
 * under the names in `renamable` is no obstacle, because it can be set aside.
 */
function occupied(
  node: Node,
  { sources }: MoveGroup,
  renamable: readonly string[],
  volumes: Volumes,
): string | undefined {
  const { hostname } = node.description;
  const unmounted = sources.find((source) => stateOn(volumes.view, node, source) === 'STORAGE_UNMOUNTED');
  if (unmounted !== undefined) return `the file system of ${unmounted} is not mounted on ${hostname}`;
  const taken = sources.filter((source) => {
    const copy = copyOn(volumes.get(source), node.id);
    if (copy === undefined && renamable.includes(source)) return false;
    if (copy?.state === 'COPY_STALE' && canSetAside(node, volumes.view)) return false;
    if (copy !== undefined) return copy.isSuperseded !== true;
    return !isBindSource(source) && stateOn(volumes.view, node, source) === 'STORAGE_USED';
  });
  if (taken.length === 0) return undefined;
  const claim = taken.flatMap((source) => volumes.get(source).claims).find(({ nodeId }) => nodeId === node.id);
  if (claim !== undefined && optionsOf(volumes.view.byName('SERVICE', claim.service) ?? { labels: {} }).memberOf)
    return `${hostname} has the data of member ${claim.service}.${claim.slot}, and each member needs its own node; add a node`;
  const listed = taken.map((source) => {
    const status = copiesOf(source, volumes).find(({ nodeId }) => nodeId === node.id)?.status;
    return `${describeData(source, volumes.view)}, listed as ${status}`;
  });
  const advice = taken.map((source) => adviceFor(source, node, volumes));
  return `${hostname} already has other data in ${listed.join(', and ')} by \`tsctl volume ls --cluster\`; ${[...new Set(advice)].join('; ')}`;
}

/** Advice on how to clear the target node's copy for a move without losing its data. */
function adviceFor(source: string, node: Node, volumes: Volumes): string {
  const { hostname } = node.description;
  if (!canSetAside(node, volumes.view))
    return `back that data up and remove it first${isBindSource(source) ? '' : `, with ${command('--node', hostname, 'volume', 'rm', source)}`}`;
  if (volumes.get(source).claims.some(({ nodeId }) => nodeId === node.id))
    return `services use both copies, which ${command('volume', 'merge', source)} combines`;
  return `after ${command('volume', 'forget', source, hostname)}, a move keeps that data under another name`;
}

/** Why the slots of a move could not run on the node, or undefined if they could. */
export function placementObstacle(
  node: Node,
  members: readonly MoveMember[],
  view: View,
  tryPlacement: TryPlacement,
): string | undefined {
  const reason = explainUnplaceable(node, members, view, tryPlacement, isLive);
  return reason && `${reason}; change that first, or give \`volume move\` the flag --force and let the service wait`;
}
