/** The order and the health checks of an upgrade and of its rollback, and the end of an upgrade. */
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { unfinishedUpgradeOf } from '../../../proto/model/cluster/upgrade-state.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Io } from '../../base/io.ts';
import { waitUntilClear, withProgress, type Report } from '../fleet.ts';
import { servingSlots } from '../health.ts';
import { HealthGate, inRollingOrder, inTurn, memberProblem } from './rolling.ts';
import type { RollingCluster, RollingOptions, RollingTarget } from './rolling.ts';

export interface UpgradeCluster extends RollingCluster {
  snapshot(file: string): Promise<unknown>;
  formatVersion(): Promise<number>;
  /** Makes a node give up its previous release. */
  finishUpgrade(nodeId: string, timeoutMs: number): Promise<unknown>;
}

export interface UpgradeTarget extends RollingTarget {
  install(report: Report): Promise<void>;
}

/** Takes a snapshot, then upgrades one host at a time. Stops at the first failure, and then adds `advice` to the error. */
export async function upgradeInTurn(
  io: Io,
  cluster: RollingCluster & Pick<UpgradeCluster, 'snapshot'>,
  targets: readonly UpgradeTarget[],
  options: RollingOptions & { readonly snapshotFile: string; readonly advice: string },
): Promise<void> {
  const install = await prepareInstalls(io, cluster, targets, { ...options, done: 'upgraded' });
  await cluster.snapshot(options.snapshotFile);
  const explainStop = (remaining: string): string =>
    `The upgrade has stopped.${remaining && ` Not upgraded: ${remaining}.`} The snapshot is ${options.snapshotFile}${options.advice}`;
  await inTurn(io, inRollingOrder(targets), install, explainStop);
}

/** Rolls back one host at a time. The workers come first, so that no agent is newer than its managers, and the leader is last. */
export async function rollBackInTurn(
  io: Io,
  cluster: RollingCluster,
  targets: readonly UpgradeTarget[],
  options: RollingOptions,
): Promise<void> {
  const install = await prepareInstalls(io, cluster, targets, { ...options, done: 'rolled back' });
  const isManager = ({ node }: UpgradeTarget): number => Number(node.manager !== undefined);
  const inOrder = inRollingOrder(targets).toSorted((a, b) => isManager(a) - isManager(b));
  const explainStop = (remaining: string): string =>
    `The rollback has stopped.${remaining && ` Not rolled back: ${remaining}.`} Run the command again to continue.`;
  await inTurn(io, inOrder, install, explainStop);
}

/** Throws if no host may be restarted now. Otherwise returns the function that installs a release on a host, and waits for its health. */
async function prepareInstalls(
  io: Io,
  cluster: RollingCluster,
  targets: readonly UpgradeTarget[],
  options: RollingOptions & { readonly done: string },
): Promise<(target: UpgradeTarget, report: Report) => Promise<void>> {
  const gate = new HealthGate(cluster, targets);
  const problem = await gate.obstacle();
  if (problem !== undefined) throw new AppError('failedPrecondition', `${problem}; no host was ${options.done}`);
  return async (target, report) => {
    await waitUntilClear(io, { timeoutMs: options.timeoutMs }, async () => {
      const wait = await memberProblem(cluster, target.node, io.clock);
      if (wait !== undefined) report(`waiting, because ${wait}`);
      return wait;
    });
    const slots = servingSlots(target.node, await cluster.tasks());
    await target.install(report);
    report('checking health');
    await gate.waitForRecovery(io, target.node, slots, options);
    report(options.done);
  };
}

/**
 * Finishes the upgrade on the nodes, and waits until the cluster has its managers' format version. A node that does not answer fails the
 * command, but does not hold up the others. Returns false if no node's upgrade was unfinished.
 */
export async function finishUpgrade(
  io: Io,
  cluster: UpgradeCluster,
  chosen: readonly Node[],
  timeoutMs: number,
): Promise<boolean> {
  const isUnfinished = (node: Node): boolean =>
    node.status.hasLeft !== true && unfinishedUpgradeOf(node) !== undefined && chosen.some(({ id }) => id === node.id);
  const targets = chosen.filter(isUnfinished).map((node) => ({ name: nameOf(node), id: node.id }));
  if (targets.length === 0) return false;
  await withProgress(io, targets, async ({ id }, report) => {
    await cluster.finishUpgrade(id, timeoutMs);
    report('finished');
  });
  await waitUntilClear(io, { timeoutMs }, async () => {
    const nodes = await cluster.nodes();
    const late = nodes.find(isUnfinished);
    if (late !== undefined) return `${nameOf(late)} has not reported that its upgrade is finished`;
    const version = Math.min(...nodes.filter(({ spec, manager }) => spec.role === 'MANAGER' || manager).map(versionOf));
    return (await cluster.formatVersion()) < version ? "the cluster's format version has not been raised" : undefined;
  });
  return true;
}

function nameOf({ description }: Node): string {
  return description.hostname;
}
