/** The rules by which standby nodes renew a lease in the leader's place. manager/dispatcher/README.md explains them. */
import { command } from '../../base/text/command-line.ts';
import type { RevokeStepRequest } from '../../gen/tallship/v1/RevokeStepRequest.ts';
import type { StepProtocol } from '../data/steps.ts';
import type { Node, Task } from '../objects.ts';
import { holdsLease } from './outage.ts';

/**
 * Makes a standby node refuse to renew the leases of an owner node while the step runs. The step ends once every lease that the standby has
 * renewed for that owner must have expired.
 */
export const revokeProtocol: StepProtocol<RevokeStepRequest, unknown> = {
  name: 'revoke',
  step: { name: 'RevokeStepRequest' },
  reply: { name: 'RevokeStepResponse' },
};

/** The IDs of the nodes in each set that may be keeping a task alive without the leader. */
export function renewingSetsOf(task: Task): (readonly string[])[] {
  if (task.standbySets === undefined || !holdsLease(task)) return [];
  return task.standbySets.sets.map(({ nodeIds }) => nodeIds).filter((nodeIds) => nodeIds.length > 0);
}

type FindNode = (id: string) => Node | undefined;

/** Whether a task's node is unreachable together with a whole set of the standby nodes that renew its lease. A removed node is given up. */
export function isBeyondRevocation(task: Task, findNode: FindNode): boolean {
  const isReady = (id: string): boolean => findNode(id)?.status.state === 'READY';
  if (findNode(task.nodeId) === undefined || isReady(task.nodeId)) return false;
  return renewingSetsOf(task).some((nodeIds) => !nodeIds.some(isReady));
}

/** Why the lease of a task on an unreachable node does not expire by itself, and what ends it. Undefined if it does expire. */
export function explainLastingLease(task: Task, findNode: FindNode): string | undefined {
  if (!isBeyondRevocation(task, findNode)) return undefined;
  const hostname = findNode(task.nodeId)?.description.hostname ?? '';
  const remove = command('node', 'rm', '--force', hostname);
  return `${describeRenewedTask(task, hostname)}; start one of the two hosts, or switch ${hostname} off and run ${remove}`;
}

export function describeRenewedTask({ serviceName }: Task, hostname: string): string {
  return `${serviceName} may still be running on ${hostname}, because the standby that renews its lease is unreachable too`;
}
