/** Reads the conditions of nodes. The scheduler, the proxies, failover, `doctor` and the status all decide by these functions. */
import type { Node } from '../objects.ts';
import { describeFault, knownFault, type Fault } from './faults/fault.ts';

interface Described {
  readonly description: Pick<Node['description'], 'conditions'>;
}

export function conditionsOf({ description }: Described): Fault[] {
  return description.conditions.flatMap((stored) => knownFault(stored) ?? []);
}

/** The conditions that say that something which tasks may need is broken. Tasks do not need their node's manager. */
export function sicknessOf(node: Described): Fault[] {
  return conditionsOf(node).filter((condition) => condition.kind !== 'manager-down' && !isInconclusive(condition));
}

/** Why a node's manager does not run, as its agent reports it. It is empty if the agent knows of no failure. */
export function managerFailureOf(node: Described): string {
  return describeConditions(conditionsOf(node).filter(({ kind }) => kind === 'manager-down'));
}

/** Whether a test was slow or could not run. That is a reason to alert, and bars nothing. */
export function isInconclusive({ kind }: Fault): boolean {
  return kind === 'test-inconclusive';
}

/** Whether some part of a node is broken. Such a node is still `READY`, because its agent answers. `isBarred` says what cannot run there. */
export function isSick(node: Described): boolean {
  return node.description.conditions.length > 0 && sicknessOf(node).length > 0;
}

/** The parts of a host that only some work needs. All work needs the main disk and the runtime. */
export type HostPart = 'pool' | 'sockets';

const partOf: Partial<Record<Fault['kind'], HostPart>> = { 'pool-unwritable': 'pool', 'socket-dead': 'sockets' };

/** The conditions that keep work off a node, if that work needs the parts `needs`. */
export function barsOf(node: Described, needs: readonly HostPart[] = []): Fault[] {
  return sicknessOf(node).filter(({ kind }) => {
    const part = partOf[kind];
    return part === undefined || needs.includes(part);
  });
}

export function isBarred(node: Described, needs: readonly HostPart[] = []): boolean {
  return node.description.conditions.length > 0 && barsOf(node, needs).length > 0;
}

export function hasBadPool(node: Described | undefined): boolean {
  return node !== undefined && conditionsOf(node).some(({ kind }) => kind === 'pool-unwritable');
}

/** Whether a node's pool has answered its test with an error. A pool that has not answered may only be slow. */
export function poolRefusesWrites(node: Described): boolean {
  return conditionsOf(node).some(({ kind, params }) => kind === 'pool-unwritable' && params.isRefused !== undefined);
}

export function isOfDisk({ kind }: Fault): boolean {
  return kind === 'disk-unwritable' || kind === 'pool-unwritable';
}

/** Whether a node cannot write to its main disk, or to its pool if that is needed. What it reports about its data may then be wrong. */
export function hasBadDisk(node: Described | undefined, needs: readonly HostPart[] = ['pool']): boolean {
  return node !== undefined && barsOf(node, needs).some(isOfDisk);
}

/** Whether starting or stopping a task on a node may never end, because it waits for a disk or the runtime. */
export function mayHang(node: Described | undefined, needs: readonly HostPart[] = []): boolean {
  return node !== undefined && barsOf(node, needs).some(({ kind }) => kind !== 'socket-dead');
}

export function describeConditions(conditions: readonly Fault[]): string {
  return conditions.map(describeFault).join('; ');
}

/**
 * Whether the visitors of a node, who need neither its pool nor its sockets, should go to one of `peers` instead. If all nodes are
 * barred, nothing leaves any of them, because what still works there would have nowhere to go.
 */
export function shouldEvacuate(node: Described, peers: readonly Pick<Node, 'description' | 'status'>[]): boolean {
  return isBarred(node) && peers.some((peer) => peer.status.state === 'READY' && !isBarred(peer));
}
