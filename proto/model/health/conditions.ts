/** Reads the conditions of nodes. The scheduler, the proxies, failover, `doctor` and the status all decide by these functions. */
import type { Node } from '../objects.ts';
import { describeFault, knownFault, type Fault } from './faults/fault.ts';

type Described = Pick<Node, 'description'>;

export function conditionsOf({ description }: Described): Fault[] {
  return description.conditions.flatMap((stored) => knownFault(stored) ?? []);
}

/** The conditions that keep a node from running tasks. Tasks do not need their node's manager. */
export function sicknessOf(node: Described): Fault[] {
  return conditionsOf(node).filter(({ kind }) => kind !== 'manager-down');
}

/** Why a node's manager does not run, as its agent reports it. It is empty if the agent knows of no failure. */
export function managerFailureOf(node: Described): string {
  return describeConditions(conditionsOf(node).filter(({ kind }) => kind === 'manager-down'));
}

/** Whether a node lacks something that tasks need. Such a node is still `READY`, because its agent answers. */
export function isSick(node: Described): boolean {
  return node.description.conditions.length > 0 && sicknessOf(node).length > 0;
}

export function isOfDisk({ kind }: Fault): boolean {
  return kind === 'disk-unwritable' || kind === 'pool-unwritable';
}

/** Whether a node cannot write to one of its disks. What it reports about its data may then be wrong. */
export function hasBadDisk(node: Described | undefined): boolean {
  return node !== undefined && conditionsOf(node).some(isOfDisk);
}

/** Whether starting or stopping a task on a node may never end, because both need its disks and its runtime. */
export function mayHang(node: Described | undefined): boolean {
  return node !== undefined && sicknessOf(node).some(({ kind }) => kind !== 'socket-dead');
}

export function describeConditions(conditions: readonly Fault[]): string {
  return conditions.map(describeFault).join('; ');
}

/**
 * Whether work that a node already has, such as a volume or a balancer's requests, should go to one of `peers` instead. If all nodes are
 * sick, nothing leaves any of them, because what still works there would have nowhere to go.
 */
export function shouldEvacuate(node: Described, peers: readonly Pick<Node, 'description' | 'status'>[]): boolean {
  return isSick(node) && peers.some((peer) => peer.status.state === 'READY' && !isSick(peer));
}
