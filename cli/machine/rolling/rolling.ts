/** What `machine upgrade` and `machine reboot` share: the order of the hosts, and the health checks between them. */
import type { Clock } from '../../../proto/base/clock.ts';
import type { Node, Service, Task } from '../../../proto/model/index.ts';
import { waitsOnNode } from '../../../proto/model/services/member-groups.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Io } from '../../base/io.ts';
import { waitUntilClear, withProgress, type Report } from '../fleet.ts';
import { nodeProblem, recoveryProblem, taskProblem } from '../health.ts';

export interface RollingCluster {
  nodes(): Promise<Node[]>;
  services(): Promise<Service[]>;
  tasks(): Promise<Task[]>;
  /**
   * Checks that the node's agent answers through its session. The node's status is not enough, because a node stays ready for a while
   * without a session.
   */
  ping(nodeId: string): Promise<unknown>;
}

export interface RollingTarget {
  readonly name: string;
  readonly node: Node;
}

export interface RollingOptions {
  readonly timeoutMs: number;
  readonly stableMs: number;
}

/** Sorts the targets so that follower managers come first, then the leader, and then the workers. */
export function inRollingOrder<Target extends RollingTarget>(targets: readonly Target[]): Target[] {
  const rank = ({ node: { manager } }: Target): number => (manager === undefined ? 2 : Number(manager.leader));
  return targets.toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Explains why a task on the node must not be stopped yet, or returns undefined if all of its tasks may stop. The members of a clustered
 * application, such as etcd, must stop one at a time.
 */
export async function memberProblem(cluster: RollingCluster, { id }: Node, clock: Clock): Promise<string | undefined> {
  const [nodes, services, tasks] = [await cluster.nodes(), await cluster.services(), await cluster.tasks()];
  return waitsOnNode(id, { nodes, services, tasks }, clock.now())[0];
}

/** Checks the health of all managers and of the target nodes before and after each host is changed. */
export class HealthGate {
  readonly #cluster: RollingCluster;
  readonly #nodeIds: readonly string[];

  constructor(cluster: RollingCluster, targets: readonly RollingTarget[]) {
    this.#cluster = cluster;
    this.#nodeIds = targets.map(({ node }) => node.id);
  }

  /**
   * Says why no host may be taken out of service now, if there is a reason. If there is only one target, its own problems are ignored,
   * because the command may be what repairs it.
   */
  async obstacle(): Promise<string | undefined> {
    const exceptId = this.#nodeIds.length === 1 ? this.#nodeIds[0] : undefined;
    return (await this.#nodes())
      .filter(({ id }) => id !== exceptId)
      .map(nodeProblem)
      .find(Boolean);
  }

  /**
   * Waits until the node answers and is not sick, the nodes are healthy, and `slots`, which were serving on the node before, are serving
   * again. Other nodes may be sick, because the command may be what repairs them.
   */
  waitForRecovery(io: Io, { id }: Node, slots: readonly string[], options: RollingOptions): Promise<void> {
    return waitUntilClear(io, options, async () => {
      await this.#cluster.ping(id);
      const problems = (await this.#nodes()).map((node) =>
        node.id === id ? recoveryProblem(node) : nodeProblem(node),
      );
      return problems.find(Boolean) ?? taskProblem(slots, await this.#cluster.tasks());
    });
  }

  async #nodes(): Promise<Node[]> {
    return (await this.#cluster.nodes()).filter(
      ({ id, spec }) => spec.role === 'MANAGER' || this.#nodeIds.includes(id),
    );
  }
}

/** Works on one target at a time. The first failure stops the work, and `explainStop` gets the names of the remaining targets. */
export async function inTurn<Target extends RollingTarget>(
  io: Io,
  targets: readonly Target[],
  work: (target: Target, report: Report) => Promise<void>,
  explainStop: (remaining: string) => string,
): Promise<void> {
  for (const [at, target] of targets.entries()) {
    await withProgress(io, [target], work).catch((error: unknown) => {
      const { code, message } = toAppError(error);
      const remaining = targets.slice(at + 1).map(({ name }) => name);
      const advice = explainStop(remaining.join(', '));
      // Throw the cancellation without a `cause`, because after Ctrl-C tsctl prints only cancellation errors that have none.
      if (io.signal.aborted) throw new AppError('cancelled', `${target.name}: interrupted\n${advice}`);
      throw new AppError(code, `${message}\n${advice}`, error);
    });
  }
}
