import { isDockerSocket } from '../../../proto/model/docker-socket.ts';
import { readOnlyPathsOf, type Node, type Task } from '../../../proto/model/index.ts';
import { lackingPlacement } from '../filters.ts';
import { holdsSlot, pinsNothing, stateOn } from './inventory.ts';
import { followersOf, joinTargetsOf, newestFirst } from './joins.ts';
import type { Locations } from './locations.ts';
import {
  describePin,
  explainAmbiguity,
  explainConstraint,
  explainSplit,
  explainStale,
  explainStopped,
  explainUnavailable,
  explainUnusable,
} from './messages.ts';
import { commonNodes, isBinding, isEligible, pinOf, probePath, type DataContext, type Pin } from './pin.ts';
import { readOnlyPreferences } from './read-only.ts';
import { isSingle, mountsOf, mountsOfTask, slotsOf, type User } from './users.ts';

/** Where a task's data, and the tasks that it must run with, allow it to go. */
export interface Affinity {
  /** Empty when the task has to wait. */
  readonly nodes: readonly Node[];
  /** Why the other nodes are ruled out; empty when none is. */
  readonly reason: string;
  /** Sets of node ids, most important first. Each narrows the choice unless that would leave no node. */
  readonly preferences?: readonly (readonly string[])[];
  /** Services that will have to fit on the same node. */
  readonly group?: readonly User[];
}

function wait(reason: string): Affinity {
  return { nodes: [], reason };
}

/** `user` is the task's service, with the task's own spec. */
export function affinityOf(task: Task, user: User, context: DataContext): Affinity {
  const { locations, users } = context;
  const mounts = mountsOfTask(task, locations.view);
  const pins = task.slot === 0 ? [] : mounts.map((mount) => pinOf(user, task.slot, mount, context));
  const obstacle = explainStopped(task, locations) ?? findObstacle(user, pins, locations);
  if (obstacle !== undefined) return wait(obstacle);
  const readOnly = readOnlyPathsOf(task);
  // Even a read-only bind creates its source, which would hide that another service's data is missing.
  const sources = [...new Set([...mounts, ...pins].map(({ source }) => source)), ...readOnly];
  const own = withoutUnusable(requiredNodes(task, pins, locations), sources, pins, locations);
  const unknown = readOnly.filter((path) => probePath(user, path, own.nodes, context).length > 0);
  if (unknown.length > 0) return wait(`looking for ${unknown.join(', ')} on the nodes`);
  if (own.nodes.length <= 1) return own;
  const group = users.groupOf(user, (source) => isLocal(source, locations));
  const preferences = [
    mounts.flatMap(({ mount }) => mount.project?.nodeId || []),
    ...pins.filter(({ type }) => type === 'prefer').map(({ nodeIds }) => nodeIds),
    followersOf(task, users, locations.view).map(({ nodeId }) => nodeId),
    ...readOnlyPreferences(task, own.nodes, locations),
    [user, ...group].some(mountsDockerSocket) ? managersOf(own.nodes) : [],
  ].filter((nodeIds) => nodeIds.length > 0);
  const narrowed = group.reduce((affinity, peer) => narrowForPeer(affinity, { task, user, peer }, context), own);
  return { ...narrowed, preferences, group };
}

export function isLocal(source: string, locations: Locations): boolean {
  return locations.get(source).primary !== '' || !locations.nodes.some((node) => pinsNothing(stateOn(node, source)));
}

function findObstacle(user: User, pins: readonly Pin[], locations: Locations): string | undefined {
  const probing = pins.find(({ type }) => type === 'probing');
  if (probing !== undefined) return `looking for ${probing.source} on the nodes`;
  const ambiguous = pins.find(({ type }) => type === 'ambiguous');
  if (ambiguous !== undefined) return explainAmbiguity(ambiguous, locations);
  const contradiction = findContradiction(user, pins, locations);
  if (contradiction !== undefined) return contradiction;
  for (const { source, nodeIds } of pins.filter(isBinding)) {
    const reasons = nodeIds.map((nodeId) => explainUnavailable(source, nodeId, locations));
    if (!reasons.includes(undefined)) return reasons[0];
  }
  return undefined;
}

/** Why no node can satisfy both the service's spec and its data, even when all nodes are up. */
export function findContradiction(user: User, pins: readonly Pin[], locations: Locations): string | undefined {
  const data = pins.filter(({ type }) => type === 'data');
  if (data.length > 1 && commonNodes(data).length === 0) return explainSplit(data, locations);
  for (const pin of data) {
    const reasons = pin.nodeIds.map((nodeId) => {
      const node = locations.view.get('NODE', nodeId);
      return node === undefined ? undefined : lackingPlacement(node, user.spec.task)?.one;
    });
    const [reason] = reasons;
    if (reason !== undefined && !reasons.includes(undefined)) return explainConstraint(pin, reason, locations);
  }
  return undefined;
}

function requiredNodes(task: Task, pins: readonly Pin[], locations: Locations): Affinity {
  const { view } = locations;
  const joins = joinTargetsOf(task, view);
  const unplaced = joins.find(({ nodeIds }) => nodeIds.length === 0);
  if (unplaced !== undefined) return wait(`waiting for a task of service ${unplaced.name} to run next to`);
  const binding = pins.filter(isBinding);
  const rules = [...(task.nodeId === '' ? [] : [{ nodeIds: [task.nodeId] }]), ...binding, ...joins];
  if (rules.length === 0) return { nodes: locations.nodes, reason: '' };
  const reason = [
    ...binding.map((pin) => describePin(pin, locations)),
    ...joins.map(
      ({ name, nodeIds }) => `service ${name} runs on ${nodeIds.map((id) => locations.hostnameOf(id)).join(', ')}`,
    ),
  ].join(' and ');
  const nodes = commonNodes(rules).flatMap((nodeId) => view.get('NODE', nodeId) ?? []);
  return nodes.length === 0 ? wait(`no node has everything that the task needs: ${reason}`) : { nodes, reason };
}

function withoutUnusable(
  affinity: Affinity,
  sources: readonly string[],
  pins: readonly Pin[],
  locations: Locations,
): Affinity {
  if (sources.length === 0) return affinity;
  const problems = affinity.nodes.map((node) => {
    const avoided = pins.find(({ type, nodeIds }) => type === 'avoid' && nodeIds.includes(node.id));
    if (avoided !== undefined) return explainStale(avoided.source, node);
    return sources.map((source) => explainUnusable(source, node, locations)).find(Boolean);
  });
  const reason = problems.find(Boolean);
  return reason === undefined ? affinity : { nodes: affinity.nodes.filter((_, at) => !problems[at]), reason };
}

/** Keeps the nodes where a member of the task's group can run too. A member that can run on none of them is ignored. */
function narrowForPeer(
  affinity: Affinity,
  { task, user, peer }: { readonly task: Task; readonly user: User; readonly peer: User },
  context: DataContext,
): Affinity {
  const { locations } = context;
  const slot = isSingle(user) || isSingle(peer) ? (slotsOf(peer, locations.view)[0] ?? 1) : task.slot;
  const pins = mountsOf(peer, slot).map((mount) => pinOf(peer, slot, mount, context));
  const undecided = pins.filter(({ type }) => type === 'probing' || type === 'ambiguous');
  const obstacle = findObstacle(peer, undecided, locations);
  if (obstacle !== undefined) return wait(obstacle);
  const binding = pins.filter(isBinding);
  const sources = pins.filter((pin) => !binding.includes(pin)).map(({ source }) => source);
  const nodes = withoutUnusable(affinity, sources, pins, locations).nodes.filter(
    (node) => isEligible(peer, node) && binding.every(({ nodeIds }) => nodeIds.includes(node.id)),
  );
  if (nodes.length === affinity.nodes.length || !nodes.some((node) => isEligible(user, node))) return affinity;
  return { nodes, reason: `it must run on the same node as service ${peer.spec.name}` };
}

/** Only a manager's Docker socket shows the whole cluster. */
export function mountsDockerSocket({ spec }: User): boolean {
  return spec.task.container.mounts.some(({ type, source }) => type === 'BIND' && isDockerSocket(source));
}

function managersOf(nodes: readonly Node[]): string[] {
  return nodes.filter(({ spec }) => spec.role === 'MANAGER').map(({ id }) => id);
}

/** The node with the newest anonymous volumes of the task's slot. */
export function anonymousHomeOf(task: Task, { view, nodes }: Locations): Node | undefined {
  if (task.slot === 0) return undefined;
  const recent = newestFirst(view.tasksOfSlot(task.serviceId, task)).flatMap(
    ({ nodeId }) => view.get('NODE', nodeId) ?? [],
  );
  return recent.find((node) => holdsSlot(node, task)) ?? nodes.find((node) => holdsSlot(node, task));
}
