import { featureRefusal, featuresOfChange, upgradeRefusal, versionRefusal } from '../../../proto/gate/feature-gate.ts';
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import { type Node } from '../../../proto/model/index.ts';
import { isOnNode } from '../../../proto/model/services/task-status.ts';
import { formatVersion, isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { clusterVersion, type View } from '../../store/index.ts';

/**
 * Refuses changes that need nodes to be upgraded, or the upgrade to be finished. Followers run this check too, because their leader
 * may be one of the outdated nodes.
 */
export function requireUpgraded(view: View, changes: readonly Change[]): void {
  const nodes = view.list('NODE');
  const version = clusterVersion(view);
  if (version >= formatVersion && !nodes.some((node) => isOlderThan(node, formatVersion))) return;
  for (const change of changes.filter((one) => featuresOfChange(one).length > 0)) {
    const name = change.object.service?.spec.name;
    // For a service, the affected nodes are those that have one of its tasks. An update would stop the task there, and the service's data
    // may keep it from starting elsewhere.
    const isAffected = ({ id, status }: Node): boolean =>
      name === undefined
        ? status.state !== 'DOWN'
        : view.tasksOfNode(id).some((task) => task.serviceName === name && isOnNode(task));
    const present = name === undefined ? undefined : view.byName('SERVICE', name)?.spec;
    const refusal =
      upgradeRefusal(change, nodes, isAffected, present) ??
      featureRefusal(featuresOfChange(change, present), version, nodes);
    if (refusal !== undefined) throw new AppError('failedPrecondition', refusal);
  }
}

/** Refuses a request that sets a field which the cluster cannot store until its upgrade is finished. */
export function requireSupported(view: View, typeName: string, request: object): void {
  const version = clusterVersion(view);
  if (version >= formatVersion) return;
  const refusal = versionRefusal(typeName, request, version, view.list('NODE'));
  if (refusal !== undefined) throw new AppError('failedPrecondition', refusal);
}
