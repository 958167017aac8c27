import { isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import {
  cdiCapabilityPrefix,
  hostLabel,
  hostTiesOf,
  isNamedHost,
  needSameNode,
  noTies,
  type HostPath,
  type HostTies,
} from '../../../proto/model/stacks/host-ties.ts';
import type { Node, VolumeUser } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { DataConstraint, View } from '../../store/index.ts';
import { stateOn } from '../inventory/node-inventory.ts';
import { isEligible, probePath, type DataContext } from './pin.ts';
import { isLive } from '../tasks.ts';

/**
 * The node to which the current scheduling pass has assigned a task, by service name. The pass's view of the store does not show these
 * assignments yet.
 */
export type Assigned = ReadonlyMap<string, string>;

const tiesOfSpec = new WeakMap<VolumeUser['spec'], HostTies>();

export function tiesOf({ spec }: VolumeUser, view: View): HostTies {
  const networkOf = (reference: string) => (view.get('NETWORK', reference) ?? view.byName('NETWORK', reference))?.spec;
  const ties = tiesOfSpec.get(spec) ?? hostTiesOf(spec, networkOf);
  tiesOfSpec.set(spec, ties);
  return ties;
}

/** The services of the same stack that this service reaches through the host, and that must therefore run on the same node. */
export function hostPeersOf(user: VolumeUser, { users, volumes: { view } }: DataContext): VolumeUser[] {
  const ties = tiesOf(user, view);
  if (ties === noTies) return [];
  return users
    .inStack(stackOf(user.spec) ?? '')
    .filter((peer) => peer.spec.name !== user.spec.name && needSameNode(ties, tiesOf(peer, view)));
}

/** Asks the nodes about the service's host paths. Returns the paths that still lack an answer. */
export function probeHostPaths(user: VolumeUser, nodes: readonly Node[], context: DataContext): string[] {
  return tiesOf(user, context.volumes.view)
    .paths.map(({ path }) => path)
    .filter((path) => probePath(user, path, nodes, context).length > 0);
}

/** Keeps the nodes that have the devices and directories without which the service cannot start. */
export function withRequiredPaths(constraint: DataConstraint, user: VolumeUser, view: View): DataConstraint {
  const { paths, cdiDevices } = tiesOf(user, view);
  const required = paths.filter(({ isRequired }) => isRequired);
  const needs = [
    ...required.map((path) => ({
      name: path.name,
      // Prefer the nodes where the directory has files, and accept an empty directory only if there are none.
      tests: [false, path.mayBeEmpty].map((mayBeEmpty) => (node: Node) => hasPath(view, node, { ...path, mayBeEmpty })),
      isUnknown: (node: Node) => node.description.storage === undefined,
    })),
    ...cdiDevices.map((name) => ({
      name: `CDI device ${name}`,
      tests: [({ description }: Node) => description.capabilities.includes(cdiCapabilityPrefix + name)],
      isUnknown: (node: Node) => isOlderThan(node, 3),
    })),
  ];
  return needs.reduce((before, { name, tests, isUnknown }): DataConstraint => {
    const eligible = before.nodes.filter((node) => isEligible(user, node));
    if (eligible.length === 0) return before;
    const nodes = [...tests, isUnknown].map((test) => eligible.filter(test)).find(({ length }) => length > 0) ?? [];
    if (nodes.length === eligible.length) return before;
    const lack = eligible.length > 3 ? 'any eligible node' : hostnamesOf(eligible);
    const reason = nodes.length > 0 ? `${name} is on ${hostnamesOf(nodes)}` : `${name} was not found on ${lack}`;
    const reasons = [reason, before.reason].filter(Boolean).join(', and ');
    const isHeld = before.fault?.kind === 'data-held';
    const missing = { kind: 'path-missing', params: { detail: reasons } } as const;
    return { nodes, reason: reasons, fault: nodes.length > 0 || isHeld ? before.fault : missing };
  }, constraint);
}

/** For each host path or address that the service can start without, the nodes that have it. */
export function pathPreferences(user: VolumeUser, nodes: readonly Node[], view: View): string[][] {
  const { paths, addresses } = tiesOf(user, view);
  return [
    ...addresses.map((address) => nodes.filter(({ description }) => description.addresses.includes(address))),
    ...paths.filter(({ isRequired }) => !isRequired).map((path) => nodes.filter((node) => hasPath(view, node, path))),
  ].map((found) => found.map(({ id }) => id));
}

/** The nodes that match the service's host label, which `stack deploy` sets. */
export function namedHostsOf({ spec }: VolumeUser, nodes: readonly Node[]): Node[] {
  const name = spec.labels[hostLabel];
  return name === undefined ? [] : nodes.filter((node) => isNamedHost(node, name));
}

/**
 * Narrows a constraint to the host that the service's group shares: the one that `host-gateway` stands for, or else the one where its peers
 * run. Earlier constraints take precedence.
 */
export function withSharedHost(
  constraint: DataConstraint,
  {
    user,
    group,
    assigned,
  }: { readonly user: VolumeUser; readonly group: readonly VolumeUser[]; readonly assigned: Assigned },
  context: DataContext,
): DataConstraint {
  const { view } = context.volumes;
  const eligible = constraint.nodes.filter((node) => isEligible(user, node));
  for (const member of [user, ...group].filter((one) => tiesOf(one, view).usesGateway)) {
    const nodes = namedHostsOf(member, eligible);
    // The service that uses `host-gateway` waits for its host even if that is unavailable, because on another node the name would silently
    // lead to another machine. The rest of the group follows only if the host is available.
    if (member === user ? nodes.length > 0 : nodes.some(isAvailable)) {
      const advice = `to change that, set the label ${hostLabel} or a placement constraint`;
      return { nodes, reason: `host-gateway of service ${member.spec.name} means ${hostnamesOf(nodes)}; ${advice}` };
    }
  }
  const tied = [user, ...group].flatMap((member) => hostPeersOf(member, context));
  for (const peer of new Set(tied.filter(({ spec }) => spec.name !== user.spec.name))) {
    const nodeIds = nodeIdsOf(peer, assigned, view);
    const node = eligible.find((one) => nodeIds.includes(one.id) && isAvailable(one));
    if (node !== undefined)
      return { nodes: [node], reason: `it must run on the same node as service ${peer.spec.name}` };
  }
  return constraint;
}

/** Warns if constraints or data have kept a task off the host that `host-gateway` stands for. */
export function gatewayWarnings(user: VolumeUser, node: Node, view: View): string[] {
  const name = user.spec.labels[hostLabel];
  if (name === undefined || isNamedHost(node, name) || !tiesOf(user, view).usesGateway) return [];
  return [`host-gateway means ${node.description.hostname} for it, because it cannot run on ${name}`];
}

function nodeIdsOf({ id, spec }: VolumeUser, assigned: Assigned, view: View): string[] {
  const latest = assigned.get(spec.name);
  if (latest !== undefined) return [latest];
  const tasks = view.tasksOfService(id).filter((task) => isLive(task) && !task.leaving);
  return tasks.flatMap(({ nodeId }) => nodeId || []);
}

export function isAvailable({ status, spec }: Node): boolean {
  return status.state === 'READY' && spec.availability !== 'DRAIN';
}

function hasPath(view: View, node: Node, { path, mayBeEmpty }: HostPath): boolean {
  const state = stateOn(view, node, path);
  if (state === 'STORAGE_EMPTY') return mayBeEmpty;
  return state === 'STORAGE_FOUND' || state === 'STORAGE_USED' || state === 'STORAGE_SHARED';
}

function hostnamesOf(nodes: readonly Node[]): string {
  const names = nodes.map(({ description }) => description.hostname).toSorted();
  return names.length > 3 ? `${names.length} nodes` : names.join(', ');
}
