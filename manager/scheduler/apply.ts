import { AppError } from '../../proto/rpc/index.ts';
import { volumeLocations, type Transaction } from '../store/index.ts';
import { copyOn, Locations } from './data/locations.ts';
import { explainMoving } from './data/messages.ts';
import { isWanted } from './node-load.ts';
import type { Decision } from './decision.ts';

/** Writes one decision. Throws `conflict` when the task or its node is no longer what the plan was made for. */
export function applyDecision(tx: Transaction, decision: Decision, nowMs: number): void {
  const task = tx.get('TASK', decision.task.id);
  if (task?.status.state !== 'PENDING' || !isWanted(task)) {
    throw new AppError('conflict', `task ${decision.task.id} is no longer pending`);
  }
  if (decision.type === 'explain') {
    tx.patch('TASK', task.id, { status: { ...task.status, message: decision.message } });
    if (decision.stopFirst === true)
      tx.patch('TASK', task.id, { storage: { required: [], adopted: [], warning: '', stopFirst: true } });
    return;
  }
  const { nodeId, warning = '', copies = [], stranded = [] } = decision;
  const node = tx.get('NODE', nodeId);
  if (node?.status.state !== 'READY' || node.spec.availability !== 'ACTIVE') {
    throw new AppError('conflict', `node ${nodeId} no longer accepts tasks`);
  }
  tx.patch('TASK', task.id, {
    nodeId,
    genericResources: decision.task.genericResources,
    status: { ...task.status, state: 'ASSIGNED', atMs: nowMs, message: warning || 'assigned' },
  });
  for (const { source } of copies) holdCopy(tx, source, nodeId);
  const required = copies.filter(({ isRequired }) => isRequired).map(({ source }) => source);
  const adopted = required.filter((source) => copyOn(new Locations(tx.view).get(source), nodeId)?.isAdopted);
  if (required.length > 0 || warning !== '') {
    tx.patch('TASK', task.id, { storage: { stopFirst: false, ...task.storage, required, adopted, warning } });
  }
  for (const { id } of stranded) tx.patch('TASK', id, { leaving: true });
  // Whoever sees the task on its node sees its addresses there, too.
  for (const endpointId of task.endpointIds) tx.patch('ENDPOINT', endpointId, { nodeId });
}

/** Makes the assignment conflict with a concurrent `volume forget`, `adopt` or `move`, whichever commits first. */
function holdCopy(tx: Transaction, source: string, nodeId: string): void {
  const location = volumeLocations.get(tx, source);
  if (location === undefined || (copyOn(location, nodeId)?.state ?? 'stale') === 'stale') {
    throw new AppError('conflict', `${source} is no longer on node ${nodeId}`);
  }
  const moving = explainMoving(source, nodeId, new Locations(tx.view));
  if (moving !== undefined) throw new AppError('conflict', moving);
  volumeLocations.touch(tx, source);
}
