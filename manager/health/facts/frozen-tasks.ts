import { reportPeriodMs, type NodeReport } from '../../../proto/model/health/telemetry.ts';

/** A node reports flows and usage apart, so a connection that is reported this soon after CPU time may have come before it. */
const reportLagMs = 2 * reportPeriodMs;

interface Activity {
  /** When the task was last reported to have used CPU time. */
  readonly ranAtMs: number;
  /** When the first connection was reported that the task has not run for. */
  calledAtMs?: number;
  isFrozen?: boolean;
}

/**
 * Finds the tasks whose processes are stopped or deadlocked. The kernel still completes their TCP handshakes, so no connection fails. But a
 * process must run to accept a connection, and these use no CPU time at all.
 */
export class FrozenTasks {
  /** By node ID and task ID. A task is known once it has used CPU time, which shows that its node can measure that. */
  readonly #nodes = new Map<string, Map<string, Activity>>();

  /** Records a node's usage, and returns the IDs of its tasks that are frozen or were until now. */
  addStats({ nodeId, containers }: Pick<NodeReport, 'nodeId' | 'containers'>, nowMs: number): string[] {
    const [before, tasks] = [this.#nodes.get(nodeId), new Map<string, Activity>()];
    for (const { taskId, cpuCores } of containers) {
      const activity: Activity | undefined = cpuCores > 0 ? { ranAtMs: nowMs } : before?.get(taskId);
      if (activity === undefined || taskId === '') continue;
      if (nowMs >= (activity.calledAtMs ?? Infinity) + reportLagMs) activity.isFrozen = true;
      tasks.set(taskId, activity);
    }
    this.#nodes.set(nodeId, tasks);
    return [...(before ?? [])].flatMap(([id, { isFrozen }]) => (isFrozen === true ? id : []));
  }

  addFlows({ flows }: Pick<NodeReport, 'flows'>, nowMs: number): void {
    for (const { destination, protocol, via, connections, refused, unanswered, bytesReceived } of flows) {
      if (protocol !== 'tcp' || via === 'routed' || bytesReceived === 0 || connections <= refused + unanswered)
        continue;
      const { nodeId, name } = destination;
      const activity = this.#nodes.get(nodeId)?.get(name.slice(name.lastIndexOf('.') + 1));
      if (activity !== undefined && nowMs > activity.ranAtMs + reportLagMs) activity.calledAtMs ??= nowMs;
    }
  }

  has({ id, nodeId }: { readonly id: string; readonly nodeId: string }): boolean {
    return this.#nodes.get(nodeId)?.get(id)?.isFrozen === true;
  }
}
