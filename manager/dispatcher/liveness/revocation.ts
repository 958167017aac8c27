import { sleep, timeoutSignal, type Clock } from '../../../proto/base/index.ts';
import type { RevokeStepRequest } from '../../../proto/gen/tallship/v1/RevokeStepRequest.ts';
import { expiryMsOf, standbyLeaseMs } from '../../../proto/model/cluster/outage.ts';
import { renewingSetsOf } from '../../../proto/model/cluster/standby-renewal.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import type { Store } from '../../store/index.ts';

export interface RevocationPorts {
  readonly store: Store;
  readonly clock: Clock;
  readonly revokeSteps: Steps<RevokeStepRequest, unknown>;
  /**
   * Asks a Raft quorum whether this manager is still the leader of its term. The confirmation must be obtained after the call begins. A
   * store without Raft omits this option.
   */
  readonly confirmTerm?: () => Promise<boolean>;
}

const retryMs = 1000;
/** Ends a step whose node has fallen silent, so that a node which has returned since is asked too. */
const stepMsMax = 2 * expiryMsOf(standbyLeaseMs);

/**
 * Resolves once no standby nodes can be keeping a task alive, which the leader has stopped renewing. That takes an answer from one node of
 * each of the task's sets, however long it takes. Only the removal of the task's node gives up a set that is down.
 */
export async function revokeRenewals(taskId: string, ports: RevocationPorts, signal: AbortSignal): Promise<void> {
  while (!(await tryToRevoke(taskId, ports, signal))) await sleep(ports.clock, retryMs, signal);
}

async function tryToRevoke(taskId: string, ports: RevocationPorts, stopped: AbortSignal): Promise<boolean> {
  const { store, clock, revokeSteps, confirmTerm } = ports;
  const view = store.view();
  const task = view.get('TASK', taskId);
  if (task === undefined) return true;
  const isOwnerRemoved = view.get('NODE', task.nodeId) === undefined;
  const sets = renewingSetsOf(task)
    .map((nodeIds) => nodeIds.filter((id) => view.get('NODE', id)?.status.state === 'READY'))
    .filter((readyIds) => readyIds.length > 0 || !isOwnerRemoved);
  if (sets.length === 0) return true;
  if (sets.some((readyIds) => readyIds.length === 0)) return false;
  const ended = new AbortController();
  const signal = AbortSignal.any([stopped, ended.signal, timeoutSignal(clock, stepMsMax)]);
  const revoke = (nodeId: string): Promise<unknown> =>
    revokeSteps.run({ nodeId, step: { ownerId: task.nodeId } }, signal);
  try {
    // A leader without a quorum could not replace the task that it would kill.
    if ((await confirmTerm?.()) === false) return false;
    await Promise.all(sets.map((readyIds) => Promise.any(readyIds.map(revoke))));
    return true;
  } catch {
    return false;
  } finally {
    ended.abort();
  }
}
