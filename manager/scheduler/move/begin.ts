import { describeSource, isBindSource, type Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { volumeLocations, type Transaction, type View } from '../../store/index.ts';
import { requirementsOf } from '../candidates.ts';
import { copiesOf } from '../data/copies.ts';
import { isMissing, stateOn } from '../data/inventory.ts';
import { currentTasks, isLive } from '../data/joins.ts';
import { copyOn, Locations, newCopy, withCopy } from '../data/locations.ts';
import { permanentRejection, temporaryRejection, lackingPlacement } from '../filters.ts';
import { SchedulerModel } from '../model.ts';
import { moveGroupOf, unfinishedTasks, type MoveGroup } from './group.ts';
import { involves, isActive, isReady, volumeMoves, type Member } from './record.ts';

export interface MoveOrder {
  readonly id: string;
  readonly source: string;
  readonly from?: Node | undefined;
  /** Absent: any suitable node. */
  readonly to?: Node | undefined;
  readonly force?: boolean;
}

/** Records a move for the mover to carry out, or throws why it cannot be done. */
export function beginMove(tx: Transaction, order: MoveOrder): void {
  const { id, source, force = false } = order;
  const locations = new Locations(tx.view);
  const from = holderOf(order, locations);
  const move = { id, fromId: from.id, anonymous: {}, replaceable: [], error: '', force };
  if (from.id === order.to?.id) {
    volumeMoves.put(tx, id, { ...move, toId: from.id, sources: [source], members: [], phase: 'done', unclean: [] });
    return;
  }
  const group = moveGroupOf([source], from.id, locations);
  const obstacle = nodeObstacle(from, group, locations) ?? sourceObstacle(from, group, locations);
  if (obstacle !== undefined) throw refusal(source, obstacle);
  const to = chooseTarget({ ...order, from }, group, locations);
  const replaceable = group.sources.filter((one) => copyOn(locations.get(one), to.id)?.isSuperseded);
  volumeMoves.put(tx, id, { ...move, ...group, replaceable, toId: to.id, phase: 'copying', unclean: [from.id, to.id] });
  // Writing the records makes this conflict with a concurrent move, `forget` or `adopt`.
  for (const location of group.sources.map((one) => locations.get(one))) {
    const copy = copyOn(location, from.id) ?? { ...newCopy(from, location.source), state: 'present' };
    volumeLocations.put(tx, location.source, withCopy(location, copy));
  }
}

function refusal(source: string, reason: string): AppError {
  return new AppError('failedPrecondition', `cannot move ${describeSource(source)}: ${reason}`);
}

function holderOf({ source, from }: MoveOrder, locations: Locations): Node {
  const copies = copiesOf(source, locations).filter(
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
  if (copy.status === 'unpinned')
    throw refusal(source, 'it is disposable or on a network file system, and pins no task');
  if (other !== undefined) {
    throw refusal(
      source,
      `${copies.map(({ hostname }) => hostname).join(', ')} have separate copies; choose one with --from`,
    );
  }
  const node = locations.view.get('NODE', copy.nodeId);
  if (node === undefined) throw refusal(source, `${copy.hostname} was removed from the cluster`);
  return node;
}

function isOutdated({ description }: Node): boolean {
  return description.storage?.canMove !== true;
}

function nodeObstacle(node: Node, { sources }: MoveGroup, locations: Locations): string | undefined {
  const { hostname } = node.description;
  if (!isReady(node.id, locations.view)) return `${hostname} is down`;
  // An old manager that became leader would start tasks on either copy.
  const managers = locations.nodes.filter(
    ({ spec, description }) => spec.role === 'MANAGER' && description.version !== '',
  );
  const old = [node, ...managers].find(isOutdated);
  if (old !== undefined) return `${old.description.hostname} is too old to move volumes; upgrade it`;
  const others = locations.moves.filter((move) => sources.some((source) => involves(move, source)));
  if (others.some(isActive)) return 'it is already being moved';
  const isUnclean = others.some(({ unclean }) => unclean.includes(node.id));
  return isUnclean ? `${hostname} is still cleaning up after the previous move; try again shortly` : undefined;
}

function sourceObstacle(from: Node, { sources, members }: MoveGroup, locations: Locations): string | undefined {
  const global = members.find(({ slot }) => slot === 0);
  if (global !== undefined) return `global service ${global.serviceName} uses it, and needs a copy on each node`;
  for (const source of sources) {
    const copy = copyOn(locations.get(source), from.id);
    if (source.includes('{{')) return `${describeSource(source)} is named after its node`;
    if (isMissing(from, source, copy) || copy?.state === 'reserved') {
      return `${describeSource(source)} does not exist on ${from.description.hostname}`;
    }
  }
  return undefined;
}

function chooseTarget({ source, from, to, force }: MoveOrder, group: MoveGroup, locations: Locations): Node {
  const { view } = locations;
  const loadOf = ({ id }: Node): number => unfinishedTasks(id, view).length;
  const others = locations.nodes.filter(({ id }) => id !== from?.id);
  const reasons: string[] = [];
  for (const node of to === undefined ? others.toSorted((a, b) => loadOf(a) - loadOf(b)) : [to]) {
    const reason =
      nodeObstacle(node, group, locations) ??
      occupied(node, group, locations) ??
      (force === true ? undefined : placementObstacle(node, group.members, view));
    if (reason === undefined) return node;
    reasons.push(reason);
  }
  throw refusal(source, reasons.join('\n') || 'there is no other node');
}

/** The agent checks the disk itself. This covers what the cluster already knows. */
function occupied(node: Node, { sources }: MoveGroup, locations: Locations): string | undefined {
  const { hostname } = node.description;
  const unmounted = sources.find((source) => stateOn(node, source) === 'STORAGE_UNMOUNTED');
  if (unmounted !== undefined) return `the file system of ${unmounted} is not mounted on ${hostname}`;
  const taken = sources.find((source) => {
    const copy = copyOn(locations.get(source), node.id);
    if (copy !== undefined) return copy.isSuperseded !== true;
    return !isBindSource(source) && stateOn(node, source) === 'STORAGE_USED';
  });
  return taken && `${hostname} already has other data in ${describeSource(taken)}; back it up and remove it first`;
}

/** Why the slots could not run on the node. */
export function placementObstacle(node: Node, members: readonly Member[], view: View): string | undefined {
  const model = SchedulerModel.of(view);
  const load = model.nodes.get(node.id);
  for (const { serviceId, serviceName, slot } of members) {
    const service = view.get('SERVICE', serviceId);
    if (service === undefined || load === undefined) continue;
    let reason = lackingPlacement(node, service.spec.task);
    for (const task of currentTasks(view.tasksOfSlot(serviceId, { slot, nodeId: '' })).filter(isLive)) {
      const needs = requirementsOf(task, service, view);
      reason ??= permanentRejection(node, needs) ?? temporaryRejection(load, node, needs);
      model.place(task, node.id);
    }
    if (reason === undefined) continue;
    return `service ${serviceName} cannot run on ${node.description.hostname}, which ${reason.one}; change that first, or use --force and let the service wait`;
  }
  return undefined;
}
