/** Adds the present ways out to what the API returns about lost data. The store has only the faults, because the right advice changes. */
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import type { StoredObject, Task } from '../../../proto/model/index.ts';
import { describeVerifiedLate, isVerifiedLate } from '../../deployments/index.ts';
import { describeWaysOf, describeWithWays, nextStepsOf, type Present } from '../../health/index.ts';
import { awaitedLossOf } from '../../protection/index.ts';
import { waitFaultOf } from '../../volumes/index.ts';
import { lagOf, lossOf } from '../../volumes/placement/data-faults.ts';
import { Volumes } from '../../volumes/volumes.ts';

/** Gives a task that waits the released form of its status, in which the ways follow the sentence. */
export function withWaysOfTask(object: StoredObject, present: Present): StoredObject {
  const { task } = object;
  const ways = task === undefined ? '' : describeWaysOf(task, present);
  if (task === undefined || ways === '') return object;
  const { status } = task;
  const field = status.error === '' ? 'message' : 'error';
  const fact = status.fact ?? status[field];
  const released = isLoss(waitFaultOf(present.view, task)) && { fact };
  return { task: { ...task, status: { ...status, [field]: `${fact}; ${ways}`, ...released } } };
}

/** Whether a fault's ways may restore or give up data, which is what `fact` tells released clients. */
function isLoss(fault: Fault | undefined): boolean {
  if (fault?.kind === 'data-unavailable') return ['down', 'removed'].includes(fault.params.state);
  return fault?.kind === 'data-missing' || fault?.kind === 'data-outdated' || fault?.kind === 'node-awaited';
}

/** Sets the `problem` of the copies that are lost, and of those whose fault keeps a task waiting. */
export function withWaysOfCopies(copies: readonly VolumeCopy[], present: Present): VolumeCopy[] {
  const { view } = present;
  const waits = view.list('TASK').flatMap((task) => {
    const fault = waitFaultOf(view, task);
    return fault !== undefined && 'source' in fault.params ? { source: fault.params.source, fault, task } : [];
  });
  const volumes = new Volumes(view);
  const bySource = Map.groupBy(waits, ({ source }) => source);
  const isAbout = ({ params }: Fault, nodeId: string): boolean => !('nodeId' in params) || params.nodeId === nodeId;
  return copies.map((copy) => {
    const { source, nodeId, status, protection } = copy;
    const lag = protection && lagOf(source, nodeId, volumes);
    // The stored error of the replication is this fault's sentence.
    if (protection && lag) return { ...copy, protection: { ...protection, error: describeWithWays(lag, present) } };
    const wait = bySource.get(source)?.find(({ fault }) => isAbout(fault, nodeId));
    // The copy of a removed node makes every backup fail, even if no service needs it.
    const isOrphaned = status === 'unavailable' && view.get('NODE', nodeId) === undefined;
    const fault = wait?.fault ?? (isOrphaned ? lossOf(source, nodeId, volumes) : awaitedLossOf(copy, view));
    if (fault === undefined) return copy;
    const service = view.get('SERVICE', wait?.task.serviceId ?? '');
    return { ...copy, problem: describeWithWays(fault, { ...present, task: wait?.task, service }) };
  });
}

/** Gives a deployment that has ended its next steps, and adds to its error the ways out for the blamed tasks that still wait. */
export function withWaysOfDeployment(status: DeploymentStatus, present: Present): DeploymentStatus {
  const { view } = present;
  const deployment = view.get('DEPLOYMENT', `${status.stack}/${status.number}`);
  if (deployment === undefined) return status;
  const { error, state } = status;
  const steps = state !== 'DEPLOYMENT_RUNNING' && { nextSteps: { lines: nextStepsOf(deployment, present) } };
  if (isVerifiedLate(view, deployment)) return { ...withMessage(status, describeVerifiedLate(deployment)), ...steps };
  if (error === undefined) return { ...status, ...steps };
  const tasksOf = (name: string): readonly Task[] => view.tasksOfService(view.byName('SERVICE', name)?.id ?? '');
  const lines = deployment.blamedServices.flatMap(tasksOf).flatMap((task) => {
    const [fault, ways] = [waitFaultOf(view, task), describeWaysOf(task, present)];
    return fault === undefined || ways === '' ? [] : `${describeFault(fault)}; ${ways}`;
  });
  return { ...status, ...steps, error: { ...error, message: [error.message, ...new Set(lines)].join('\n') } };
}

/** Replaces what a failed deployment says about its tasks. Its state and its error code stay, because they decide a client's exit code. */
function withMessage(status: DeploymentStatus, message: string): DeploymentStatus {
  const { error, rollback } = status;
  return {
    ...status,
    progress: [],
    ...(error && { error: { ...error, message } }),
    ...(rollback?.error && { rollback: { ...rollback, error: { ...rollback.error, message } } }),
  };
}
