/** Keeps a job from running on restored data that already has its result. */
import {
  hostPortsOf,
  isFinal,
  isGlobal,
  isJob,
  optionsOf,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { completedTasks } from '../../../proto/model/services/convergence.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { decode } from '../../../proto/rpc/index.ts';
import type { Transaction } from '../../store/index.ts';
import { globalSlots, replicatedSlots } from '../desired-slots.ts';
import { groupSlots, isAssigned, type FindNode } from '../slot.ts';

/** Whether all tasks of a service's present spec have completed. A scheduled job never has, because it runs again. */
export function hasCompleted(service: Service, tasks: readonly Task[]): boolean {
  if (optionsOf(service).schedule !== undefined || tasks.some(isActive)) return false;
  const { mode, replicas } = service.spec;
  const completed = completedTasks(service, tasks);
  if (!isGlobal(mode)) return completed.length >= Math.max(replicas, 1);
  const runs = isJob(mode) ? tasks.filter(({ specVersion }) => specVersion === service.specVersion) : tasks;
  return completed.length > 0 && runs.every(({ nodeId }) => completed.some((task) => task.nodeId === nodeId));
}

/**
 * Gives each slot of the `named` services a completed task of the spec that the transaction leaves, so that the orchestrator starts none,
 * and whatever waits for the job goes on. Idempotent.
 */
export function markCompleted(tx: Transaction, services: readonly Service[], named: readonly string[]): void {
  const { view, nowMs } = tx;
  const findNode: FindNode = (id) => view.get('NODE', id);
  for (const service of services.flatMap(
    ({ id, spec }) => (named.includes(spec.name) && tx.get('SERVICE', id)) || [],
  )) {
    const { id, spec, specVersion } = service;
    const tasks = view.tasksOfService(id);
    if (specVersion !== 0 && hasCompleted(service, tasks)) continue;
    for (const task of tasks.filter(({ status }) => !isFinal(status.state))) {
      if (isAssigned(task)) tx.patch('TASK', task.id, { desiredState: 'REMOVE' });
      else tx.remove('TASK', task.id);
    }
    const { slots } = isGlobal(spec.mode)
      ? globalSlots(service, [], view.list('NODE'), findNode)
      : replicatedSlots(
          service,
          groupSlots(tasks, findNode).filter(({ number }) => number !== 0),
        );
    for (const { number, nodeId } of slots)
      tx.create('TASK', {
        serviceId: id,
        serviceName: spec.name,
        slot: number,
        nodeId,
        spec: spec.task,
        specVersion,
        hostPorts: hostPortsOf(service),
        labels: spec.labels,
        desiredState: 'RUNNING',
        status: { state: 'COMPLETE', message: 'its result was restored', exitCode: 0, atMs: nowMs },
      });
    tx.patch('SERVICE', id, { update: decode('UpdateStatus', Buffer.alloc(0)) });
  }
}
