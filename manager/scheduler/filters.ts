import { missingFeature } from '../../proto/gate/feature-gate.ts';
import { isBarred, type HostPart } from '../../proto/model/health/conditions.ts';
import { lackingPlacement, type Node, type Service, type Task } from '../../proto/model/index.ts';
import type { Reason } from '../../proto/model/services/constraint.ts';
import { appliesPolicies, whyNoPolicies } from '../../proto/model/network/policy-problems.ts';
import type { NodeLoad } from './node-load.ts';

/** The requirements that a node must meet to run a group of pending tasks with the same spec. */
export interface Requirements {
  readonly task: Task;
  /** The placement rules. For an up-to-date task, they come from the service's current spec. */
  readonly placement: Service['spec']['task']['placement'];
  /** The host capabilities, such as `vxlan`, that the task's networks require. */
  readonly capabilities: readonly string[];
  readonly parts: readonly HostPart[];
  /** True if the service has a network policy that is not in audit mode, so that the node must enforce policies. */
  readonly needsPolicies: boolean;
  /**
   * Returns why a node must be left to another member of the task's group. It is set only for group members, and is valid only for the slot
   * of `task`.
   */
  readonly memberRule?: ((load: NodeLoad, nodeId: string) => Reason | undefined) | undefined;
}

const mebibyte = 1024 * 1024;

/**
 * Returns why a node is unsuitable regardless of its load. Placing tasks does not change the result, so it is checked once per group and
 * node.
 */
export function permanentRejection(node: Node, requirements: Requirements): Reason | undefined {
  return (
    lackingReadiness(node) ??
    lackingPlacement(node, requirements) ??
    lackingCapability(node, requirements) ??
    lackingHealth(node, requirements)
  );
}

function lackingHealth(node: Node, { parts }: Requirements): Reason | undefined {
  if (isBarred(node, parts)) return { one: 'is sick', many: 'are sick' };
  if (node.description.diskPressure === undefined) return undefined;
  return { one: 'is under disk pressure', many: 'are under disk pressure' };
}

function lackingReadiness({ status, spec }: Node): Reason | undefined {
  if (status.state !== 'READY') return { one: 'is down', many: 'are down' };
  if (status.shutdown !== undefined) return { one: 'is shutting down', many: 'are shutting down' };
  if (spec.availability === 'DRAIN') return { one: 'is drained', many: 'are drained' };
  return spec.availability === 'PAUSE' ? { one: 'is paused', many: 'are paused' } : undefined;
}

function lackingCapability(node: Node, { task, capabilities, needsPolicies }: Requirements): Reason | undefined {
  const feature = missingFeature(node, task);
  if (feature !== undefined) return { one: `needs an upgrade ${feature}`, many: `need an upgrade ${feature}` };
  if (needsPolicies && !appliesPolicies(node)) {
    const reason = `cannot enforce network policies: ${whyNoPolicies(node)}`;
    return { one: reason, many: reason };
  }
  const known = node.description.capabilities;
  // An agent that reports no capabilities is assumed to have all.
  const missing = known.length === 0 ? undefined : capabilities.find((name) => !known.includes(name));
  if (missing === undefined) return undefined;
  return { one: `does not support ${missing} networks`, many: `do not support ${missing} networks` };
}

/** Returns why a node has no room for the task at its current load. This is checked again for every task. */
export function temporaryRejection(load: NodeLoad, node: Node, requirements: Requirements): Reason | undefined {
  const { task, placement, memberRule } = requirements;
  const rival = memberRule?.(load, node.id);
  if (rival !== undefined) return rival;
  const { reservations } = task.spec;
  const { resources } = node.description;
  if (reservations.memoryBytes > 0 && load.memoryBytes + reservations.memoryBytes > resources.memoryBytes) {
    const need = `memory: need ${Math.ceil(reservations.memoryBytes / mebibyte)} MiB`;
    return { one: `lacks ${need}`, many: `lack ${need}` };
  }
  if (reservations.nanoCpus > 0 && load.nanoCpus + reservations.nanoCpus > resources.nanoCpus) {
    const need = `CPU: need ${reservations.nanoCpus / 1e9} cores`;
    return { one: `lacks ${need}`, many: `lack ${need}` };
  }
  const short = load.generic.shortage(node, task);
  if (short !== undefined) return { one: `lacks ${short}`, many: `lack ${short}` };
  const taken = load.takenPorts(task);
  if (taken !== undefined) return { one: `has port ${taken} in use`, many: `have port ${taken} in use` };
  const most = placement.maxReplicasPerNode;
  if (most === 0 || load.countOf(task.serviceId) < most) return undefined;
  const replicas = `${most} ${most === 1 ? 'replica' : 'replicas'} of the service, the maximum per node`;
  return { one: `has ${replicas}`, many: `have ${replicas}` };
}

/** Counts the reasons for which nodes were rejected. */
export class Reasons {
  readonly #byNode = new Map<string, Reason>();

  /** A node can be rejected several times, and counts once, with its last reason. */
  add({ id }: Node, reason: Reason): void {
    this.#byNode.set(id, reason);
  }

  /** Summarizes the rejections, most frequent first, as in "no suitable node (2 lack memory: need 512 MiB, 1 is drained)". */
  describe(): string {
    const groups = [...Map.groupBy(this.#byNode.values(), ({ many }) => many)];
    const parts = groups
      .toSorted(([, a], [, b]) => b.length - a.length)
      .map(([many, same]) => `${same.length} ${same.length === 1 ? same[0]?.one : many}`);
    return `no suitable node (${parts.length === 0 ? 'the cluster has no nodes' : parts.join(', ')})`;
  }
}
