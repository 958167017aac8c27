import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import { isDockerSocket } from '../../../proto/model/containers/docker-socket.ts';
import {
  lackingPlacement,
  mountsOf,
  readOnlyPathsOf,
  type Node,
  type Task,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import type { DataConstraint } from '../../store/index.ts';
import {
  hostPeersOf,
  isAvailable,
  namedHostsOf,
  pathPreferences,
  probeHostPaths,
  withRequiredPaths,
  withSharedHost,
  type Assigned,
} from './host-ties.ts';
import { replicationHoldOn } from '../hold.ts';
import { pinsNothing, stateOn } from '../inventory/node-inventory.ts';
import { newestHoldersOf } from '../inventory/slot-holders.ts';
import { followersOf, joinTargetsOf, newestFirst } from '../tasks.ts';
import type { Volumes } from '../volumes.ts';
import {
  ambiguityOf,
  describePin,
  explainStopped,
  heldBy,
  misplacementOf,
  splitOf,
  stalenessOf,
  unavailabilityOf,
  unusabilityOf,
  type Wait,
} from './data-faults.ts';
import { commonNodes, isBinding, isEligible, pinOf, probePath, type DataContext, type Pin } from './pin.ts';
import { readOnlyPreferences } from './read-only-binds.ts';
import { needsOneCopy } from './sharing.ts';
import { isSingle, mountsOfTask, slotsOf } from '../inventory/users.ts';

function wait(why: Wait): DataConstraint {
  return typeof why === 'string' ? { nodes: [], reason: why } : { nodes: [], reason: describeFault(why), fault: why };
}

export function constraintOf(
  task: Task,
  user: VolumeUser,
  context: DataContext,
  assigned: Assigned = new Map(),
): DataConstraint {
  const { volumes, users } = context;
  const { view } = volumes;
  const mounts = mountsOfTask(task, volumes.view);
  const pins = task.slot === 0 ? [] : mounts.map((mount) => pinOf(user, task.slot, mount, context));
  const hold = mounts.map(({ source }) => replicationHoldOn(source, view)?.reason).find(Boolean);
  const obstacle = heldBy(hold ?? explainStopped(task, volumes)) ?? findObstacle(user, pins, volumes);
  if (obstacle !== undefined) return wait(obstacle);
  const readOnly = readOnlyPathsOf(task);
  // Check read-only bind mounts too. Even a read-only mount creates a missing source directory, which would hide that another service's
  // data is missing.
  const sources = [...new Set([...mounts, ...pins].map(({ source }) => source)), ...readOnly];
  const usable = withoutUnusable(requiredNodes(task, pins, volumes), sources, pins, volumes);
  const group =
    usable.nodes.length <= 1
      ? []
      : users.groupOf(
          user,
          (member, mount) => needsOneCopy(member, mount, context) && isLocal(mount.source, volumes),
          (member) => hostPeersOf(member, context),
        );
  const unknown = new Set([
    ...readOnly.filter((path) => probePath(user, path, usable.nodes, context).length > 0),
    ...[user, ...group].flatMap((member) => probeHostPaths(member, usable.nodes, context)),
  ]);
  if (unknown.size > 0) return wait(`looking for ${[...unknown].join(', ')} on the nodes`);
  const own = withRequiredPaths(usable, user, view);
  if (own.nodes.length <= 1) return own;
  const preferences = [
    mounts.flatMap(({ mount }) => mount.project?.nodeId || []),
    ...pins.filter(({ type }) => type === 'prefer').map(({ nodeIds }) => nodeIds),
    followersOf(task, users, volumes.view).map(({ nodeId }) => nodeId),
    ...readOnlyPreferences(task, own.nodes, volumes),
    ...[user, ...group].flatMap((member) => pathPreferences(member, own.nodes, view)),
    [user, ...group].some(mountsDockerSocket) ? managersOf(own.nodes) : [],
    [user, ...group].filter(isSingle).flatMap((member) => namedHostsOf(member, own.nodes).map(({ id }) => id)),
  ].filter((nodeIds) => nodeIds.length > 0);
  const narrowed = group.reduce((constraint, peer) => narrowForPeer(constraint, { task, user, peer }, context), own);
  const shared = withSharedHost(narrowed, { user, group, assigned }, context);
  // Stay on the node with the slot's anonymous volumes if possible, even if the other services that it should run with share another host.
  const home = shared === narrowed ? undefined : anonymousHomeOf(task, volumes);
  const staysHome = home !== undefined && !shared.nodes.includes(home) && isAvailable(home) && isEligible(user, home);
  return { ...(staysHome ? narrowed : shared), preferences, group };
}

export function isLocal(source: string, volumes: Volumes): boolean {
  return (
    volumes.get(source).ownerNodeId !== '' ||
    !volumes.nodes.some((node) => pinsNothing(stateOn(volumes.view, node, source)))
  );
}

function findObstacle(user: VolumeUser, pins: readonly Pin[], volumes: Volumes): Wait | undefined {
  const doubt = pins.find(({ type }) => type === 'doubt');
  if (doubt !== undefined) return doubt.wait ?? '';
  const probing = pins.find(({ type }) => type === 'probing');
  if (probing !== undefined) return `looking for ${probing.source} on the nodes`;
  const ambiguous = pins.find(({ type }) => type === 'ambiguous');
  if (ambiguous !== undefined) return ambiguityOf(ambiguous, volumes);
  const contradiction = findContradiction(user, pins, volumes);
  if (contradiction !== undefined) return contradiction;
  for (const { source, nodeIds } of pins.filter(isBinding)) {
    const faults = nodeIds.map((nodeId) => unavailabilityOf(source, nodeId, volumes));
    if (!faults.includes(undefined)) return faults[0];
  }
  return undefined;
}

/** Why no node can satisfy both the service's spec and its data, even when all nodes are up. */
export function findContradiction(
  user: VolumeUser,
  pins: readonly Pin[],
  volumes: Volumes,
): Fault<'data-misplaced'> | undefined {
  const data = pins.filter(({ type }) => type === 'data');
  const targets = (): Node[] =>
    volumes.nodes.filter((node) => acceptsTasks(node) && lackingPlacement(node, user.spec.task) === undefined);
  if (data.length > 1 && commonNodes(data).length === 0) return splitOf(data, targets(), volumes);
  for (const pin of data) {
    const reasons = pin.nodeIds.map((nodeId) => {
      const node = volumes.view.get('NODE', nodeId);
      return node === undefined ? undefined : lackingPlacement(node, user.spec.task)?.one;
    });
    const [reason] = reasons;
    if (reason !== undefined && !reasons.includes(undefined)) return misplacementOf(pin, reason, targets(), volumes);
  }
  return undefined;
}

function requiredNodes(task: Task, pins: readonly Pin[], volumes: Volumes): DataConstraint {
  const { view } = volumes;
  const joins = joinTargetsOf(task, view);
  const unplaced = joins.find(({ nodeIds }) => nodeIds.length === 0);
  if (unplaced !== undefined) return wait(`waiting for a task of service ${unplaced.name} to run next to`);
  const binding = pins.filter(isBinding);
  const rules = [...(task.nodeId === '' ? [] : [{ nodeIds: [task.nodeId] }]), ...binding, ...joins];
  if (rules.length === 0) return { nodes: volumes.nodes, reason: '' };
  const reason = [
    ...binding.map((pin) => describePin(pin, volumes)),
    ...joins.map(
      ({ name, nodeIds }) => `service ${name} runs on ${nodeIds.map((id) => volumes.hostnameOf(id)).join(', ')}`,
    ),
  ].join(' and ');
  const nodes = commonNodes(rules).flatMap((nodeId) => view.get('NODE', nodeId) ?? []);
  return nodes.length === 0 ? wait(`no node has everything that the task needs: ${reason}`) : { nodes, reason };
}

function withoutUnusable(
  constraint: DataConstraint,
  sources: readonly string[],
  pins: readonly Pin[],
  volumes: Volumes,
): DataConstraint {
  if (sources.length === 0) return constraint;
  const problems = constraint.nodes.map((node) => {
    const avoided = pins.find(({ type, nodeIds }) => type === 'avoid' && nodeIds.includes(node.id));
    if (avoided !== undefined) return stalenessOf(avoided.source, node, volumes);
    return sources.map((source) => unusabilityOf(source, node, volumes)).find(Boolean);
  });
  const fault = problems.find(Boolean);
  return fault === undefined
    ? constraint
    : { ...wait(fault), nodes: constraint.nodes.filter((_, at) => !problems[at]) };
}

/**
 * Narrows the constraint to the nodes where `peer`, a service that must run on the same node as the task, can run too. A peer that can run
 * on none of those nodes is ignored.
 */
function narrowForPeer(
  constraint: DataConstraint,
  { task, user, peer }: { readonly task: Task; readonly user: VolumeUser; readonly peer: VolumeUser },
  context: DataContext,
): DataConstraint {
  const { volumes } = context;
  const slot = isSingle(user) || isSingle(peer) ? (slotsOf(peer, volumes.view)[0] ?? 1) : task.slot;
  const pins = mountsOf(peer, slot).map((mount) => pinOf(peer, slot, mount, context));
  const undecided = pins.filter(({ type }) => type === 'probing' || type === 'ambiguous' || type === 'doubt');
  const obstacle = findObstacle(peer, undecided, volumes);
  if (obstacle !== undefined) return wait(obstacle);
  const binding = pins.filter(isBinding);
  const sources = pins.filter((pin) => !binding.includes(pin)).map(({ source }) => source);
  const usable = withoutUnusable(constraint, sources, pins, volumes);
  const nodes = withRequiredPaths(usable, peer, volumes.view).nodes.filter(
    (node) => isEligible(peer, node) && binding.every(({ nodeIds }) => nodeIds.includes(node.id)),
  );
  if (nodes.length === constraint.nodes.length || !nodes.some((node) => isEligible(user, node))) return constraint;
  return { nodes, reason: `it must run on the same node as service ${peer.spec.name}` };
}

/**
 * Whether a service mounts the Docker socket. Such a service prefers a manager, because only a manager's socket shows the whole cluster.
 */
export function mountsDockerSocket({ spec }: VolumeUser): boolean {
  return spec.task.container.mounts.some(({ type, source }) => type === 'BIND' && isDockerSocket(source));
}

function managersOf(nodes: readonly Node[]): string[] {
  return nodes.filter(({ spec }) => spec.role === 'MANAGER').map(({ id }) => id);
}

/** The node with the newest anonymous volumes of the task's slot. */
export function anonymousHomeOf(task: Task, { view, nodes }: Volumes): Node | undefined {
  if (task.slot === 0) return undefined;
  const holders = newestHoldersOf(view, task, nodes);
  const recent = newestFirst(view.tasksOfSlot(task.serviceId, task));
  return recent.flatMap(({ nodeId }) => holders.filter(({ id }) => id === nodeId))[0] ?? holders[0];
}
