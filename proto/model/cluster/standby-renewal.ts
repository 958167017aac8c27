/** The rules by which standby nodes renew a lease in the leader's place. manager/dispatcher/README.md explains them. */
import type { RevokeStepRequest } from '../../gen/tallship/v1/RevokeStepRequest.ts';
import type { StepProtocol } from '../data/steps.ts';
import type { Task } from '../objects.ts';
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
