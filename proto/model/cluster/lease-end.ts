/** The end of a fenced task's lease. */
import type { EndLeaseStepRequest } from '../../gen/tallship/v1/EndLeaseStepRequest.ts';
import type { StepProtocol } from '../data/steps.ts';
import { describeFault } from '../health/faults/fault.ts';
import { faultFields } from '../health/recorded-faults.ts';
import type { Task } from '../objects.ts';

/** Makes a node end the lease of its own task at once. When the step has succeeded, the task runs no more, although it may never exit. */
export const endLeaseProtocol: StepProtocol<EndLeaseStepRequest, unknown> = {
  name: 'end-lease',
  step: { name: 'EndLeaseStepRequest' },
  reply: { name: 'EndLeaseStepResponse' },
};

/** The change to a task whose node has killed it for lack of a lease, and may not be able to report that. */
export function fencedOff({ desiredState, status }: Task, atMs: number): Pick<Task, 'desiredState' | 'status'> {
  const fault = { kind: 'fenced', params: {} } as const;
  const reason = { message: 'fenced', error: describeFault(fault), ...faultFields(fault) };
  return {
    desiredState: desiredState === 'REMOVE' ? 'REMOVE' : 'SHUTDOWN',
    status: { ...status, ...reason, state: 'SHUTDOWN', healthy: false, atMs },
  };
}
