import { isWanted } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { acceptsTasks } from '../../proto/model/cluster/shutdown.ts';
import { faultFields, withoutFault } from '../../proto/model/health/recorded-faults.ts';
import { identityOf, sinceVersion5, type Transaction } from '../store/index.ts';
import type { Decision } from './decision.ts';

/** Stores one scheduling decision. Throws `conflict` if the task is no longer pending or the node no longer accepts tasks. */
export function applyDecision(tx: Transaction, decision: Decision, nowMs: number): void {
  const task = tx.get('TASK', decision.task.id);
  if (task?.status.state !== 'PENDING' || !isWanted(task)) {
    throw new AppError('conflict', `task ${decision.task.id} is no longer pending`);
  }
  const status = withoutFault(task.status);
  if (decision.type === 'explain') {
    const { message, fault } = decision;
    const details = fault && sinceVersion5(tx.view, faultFields(fault));
    tx.patch('TASK', task.id, { status: { ...status, message, blocked: true, ...details } });
    if (decision.stopFirst === true)
      tx.patch('TASK', task.id, { storage: { required: [], adopted: [], warning: '', stopFirst: true } });
    return;
  }
  const { nodeId, reservation } = decision;
  const node = tx.get('NODE', nodeId);
  if (node === undefined || !acceptsTasks(node)) {
    throw new AppError('conflict', `node ${nodeId} no longer accepts tasks`);
  }
  tx.patch('TASK', task.id, {
    nodeId,
    ...identityOf(tx.view, task, node),
    genericResources: decision.task.genericResources,
    status: {
      ...status,
      state: 'ASSIGNED',
      atMs: nowMs,
      message: reservation?.warning || 'assigned',
      blocked: false,
    },
  });
  reservation?.commit(tx);
  // Assign the task's endpoints to the node in the same transaction, so that no reader sees the task on the node without its addresses.
  for (const endpointId of task.endpointIds) tx.patch('ENDPOINT', endpointId, { nodeId });
}
