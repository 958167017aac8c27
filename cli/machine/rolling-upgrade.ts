import type { Node, Task } from '../../proto/model/index.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Io } from '../base/io.ts';
import { waitUntilClear, withProgress, type Report } from './fleet.ts';
import { nodeProblem, taskProblem } from './health.ts';

export interface UpgradeCluster {
  nodes(): Promise<Node[]>;
  tasks(): Promise<Task[]>;
  /** Reaches the agent through its session. A node also counts as ready for a while without one. */
  ping(nodeId: string): Promise<unknown>;
  snapshot(file: string): Promise<unknown>;
}

export interface UpgradeTarget {
  readonly name: string;
  readonly node: Node;
  install(report: Report): Promise<void>;
}

export interface UpgradeOptions {
  readonly snapshotFile: string;
  readonly timeoutMs: number;
  readonly stableMs: number;
}

/** Takes a snapshot, then upgrades followers, the leader and workers, one at a time. Stops at the first failure. */
export async function upgradeInTurn(
  io: Io,
  cluster: UpgradeCluster,
  targets: readonly UpgradeTarget[],
  options: UpgradeOptions,
): Promise<void> {
  const rank = ({ node: { manager } }: UpgradeTarget): number => (manager === undefined ? 2 : Number(manager.leader));
  const ordered = targets.toSorted((a, b) => rank(a) - rank(b));
  const isWatched = ({ id, spec }: Node): boolean =>
    spec.role === 'MANAGER' || targets.some(({ node }) => node.id === id);
  const clusterProblem = async (exceptId?: string): Promise<string | undefined> =>
    (await cluster.nodes())
      .filter((node) => isWatched(node) && node.id !== exceptId)
      .map(nodeProblem)
      .find(Boolean);
  // Upgrading a broken host by itself is how it is repaired.
  const problem = await clusterProblem(targets.length === 1 ? targets[0]?.node.id : undefined);
  if (problem !== undefined) throw new AppError('failedPrecondition', `${problem}; no host was upgraded`);
  await cluster.snapshot(options.snapshotFile);
  for (const [at, target] of ordered.entries()) {
    await withProgress(io, [target], async ({ node }, report) => {
      const before = (await cluster.tasks()).filter(({ nodeId }) => nodeId === node.id);
      await target.install(report);
      report('checking health');
      await waitUntilClear(io, options, async () => {
        await cluster.ping(node.id);
        return (await clusterProblem()) ?? taskProblem(before, await cluster.tasks());
      });
      report('upgraded');
    }).catch((error: unknown) => {
      const { code, message } = toAppError(error);
      const rest = ordered.slice(at + 1).map(({ name }) => name);
      const untouched = rest.length === 0 ? '' : ` Not upgraded: ${rest.join(', ')}.`;
      throw new AppError(
        code,
        `${message}\nThe upgrade has stopped.${untouched} The snapshot is ${options.snapshotFile}`,
        error,
      );
    });
  }
}
