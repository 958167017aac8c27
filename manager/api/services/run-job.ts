import type { RunJobRequest } from '../../../proto/gen/tallship/v1/RunJobRequest.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import { isGlobal, optionsOf, type Service } from '../../../proto/model/index.ts';
import { isActive, isOnNode } from '../../../proto/model/services/task-status.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { AppError, type Implementation } from '../../../proto/rpc/index.ts';
import type { Store, Transaction } from '../../store/index.ts';
import { actorOf } from '../rights/require-operator.ts';

export function jobsService(store: Store): Implementation<'Jobs'> {
  return {
    async RunJob(request, context) {
      await store.update((tx) => runJob(tx, request), actorOf(context));
      return { specVersion: find(store.view(), 'SERVICE', request.id).specVersion };
    },
  };
}

function runJob(tx: Transaction, { id, specVersion, restart }: RunJobRequest): void {
  const service = find(tx.view, 'SERVICE', id);
  const obstacle = obstacleOf(service);
  if (obstacle !== undefined) throw new AppError('failedPrecondition', obstacle);
  if (service.specVersion !== specVersion && !service.waits) return;
  const { name } = service.spec;
  const active = tx.view.tasksOfService(service.id).filter(isActive);
  if (active.length > 0 && !restart) {
    const advice = `to end that run and start another, use ${command('service', 'run', '--restart', name)}`;
    throw new AppError('failedPrecondition', `job ${name} is already running; ${advice}`);
  }
  // The orchestrator never interrupts a running job, so stop those tasks here. It removes the tasks that have no node by itself.
  for (const task of active.filter(isOnNode)) tx.patch('TASK', task.id, { desiredState: 'SHUTDOWN' });
  // A job runs once for each spec version, and 0 makes the store assign a new one.
  tx.patch('SERVICE', service.id, { specVersion: 0, waits: false });
}

function obstacleOf(service: Service): string | undefined {
  const { name, labels, mode, replicas } = service.spec;
  if (service.removing) return `service ${name} is being removed`;
  if (optionsOf(service).schedule === undefined)
    return `service ${name} has no schedule; to run its tasks again, use ${command('service', 'update', '--force', name)}`;
  if (service.stopped === true)
    return `job ${name} is stopped; start it with ${command('stack', 'start', '-p', labels[stackLabel] ?? '', name)}`;
  return !isGlobal(mode) && replicas === 0 ? `job ${name} has 0 replicas, so there is nothing to run` : undefined;
}
