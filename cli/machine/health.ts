import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { optionsOf, type Node, type Task } from '../../proto/model/index.ts';
import { volumeOptionsOf } from '../../proto/model/data/replication-options.ts';
import { sicknessOf } from '../../proto/model/health/conditions.ts';
import { describeFault } from '../../proto/model/health/faults/fault.ts';
import { isServing } from '../../proto/model/services/task-status.ts';

/**
 * Describes why a node cannot be relied on at this instant. The node must come from the leader's API, which alone fills in `reachability`.
 * The list of problems cannot take this function's place: stopping a host needs proof that the others work, and the list has no entry for
 * a node whose state is unknown, as after an election.
 */
export function nodeProblem({ description: { hostname }, status, spec, manager }: Node): string | undefined {
  if (status.state !== 'READY') return `${hostname} is not ready${status.message && ` (${status.message})`}`;
  if (status.shutdown !== undefined) return `${hostname} is shutting down`;
  const votes = manager?.voter === true && manager.reachability !== 'UNREACHABLE';
  return spec.role === 'MANAGER' && !votes ? `the manager on ${hostname} is not voting` : undefined;
}

/** Describes why an upgrade or a reboot has not left a node working. A sick node still votes, so counts of the quorum use `nodeProblem`. */
export function recoveryProblem(node: Node): string | undefined {
  const [fault] = sicknessOf(node);
  return nodeProblem(node) ?? (fault && `${node.description.hostname} is sick: ${describeFault(fault)}`);
}

export function slotOf({ serviceName, slot, nodeId }: Task): string {
  return `${serviceName}.${slot || nodeId}`;
}

/** The slots whose tasks are serving on a node. One-off jobs are left out, because they are never started again. */
export function servingSlots({ id }: Node, tasks: readonly Task[]): string[] {
  return tasks.filter((task) => task.nodeId === id && isServing(task) && !optionsOf(task).oneOff).map(slotOf);
}

/**
 * Describes the first slot in `before` that has not recovered: it has no serving task, and its task has neither completed nor been removed.
 */
export function taskProblem(before: readonly string[], now: readonly Task[]): string | undefined {
  const wanted = now.filter(({ desiredState }) => desiredState !== 'REMOVE');
  const slots = Map.groupBy(wanted, slotOf);
  for (const slot of before) {
    const tasks = slots.get(slot) ?? [];
    const latest = tasks.toSorted((a, b) => b.createdAtMs - a.createdAtMs)[0];
    if (latest === undefined || latest.status.state === 'COMPLETE' || tasks.some(isServing)) continue;
    const state = latest.status.state === 'RUNNING' ? 'not healthy' : latest.status.state.toLowerCase();
    return `task ${slot} is ${state}; see \`tsctl service ps ${latest.serviceName}\``;
  }
  return undefined;
}

/** The time allowed for sending a standby copy. A copy's age counts from its snapshot, so it grows during the transfer. */
const copyTransferMsMax = 60_000;

/** Describes the first volume with a copy on this node that is being moved, or whose standby copies on other nodes are out of date. */
export function copyProblem({ id }: Node, copies: readonly VolumeCopy[]): string | undefined {
  for (const { source, nodeId, status, protection } of copies) {
    const { standbys = [], labels = {} } = protection ?? {};
    if (nodeId !== id && !standbys.some((standby) => standby.nodeId === id)) continue;
    if (status === 'moving') return `volume ${source} is being moved`;
    // Skip a volume whose node is down. That node sends no copies, and the reboot may be what repairs it.
    if (status === 'unavailable') continue;
    const ageMsMax = volumeOptionsOf(labels).intervalMs + copyTransferMsMax;
    const late = standbys.find((one) => one.nodeId !== id && (one.error !== '' || (one.ageMs ?? Infinity) > ageMsMax));
    if (late !== undefined)
      return `the copy of ${source} on ${late.hostname} is not up to date${late.error && ` (${late.error})`}`;
  }
  return undefined;
}
