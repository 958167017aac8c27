import { writableMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { isUpToDate, type Service } from '../../../proto/model/index.ts';
import { isActive, isServing } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { RouteFault } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { suggest, type Remedy } from '../check.ts';

/**
 * The restart for a task that hangs, or that the proxies avoid. Such a task passes its health check, so nothing else replaces it. The restart
 * is returned only if other tasks show that the same version works, and if it can neither spread a release nor interrupt a writer of data.
 */
export function restartRemedy(
  view: View,
  service: Service,
  { hasHealthyTasks }: Pick<RouteFault, 'hasHealthyTasks'>,
): Remedy | undefined {
  const { name } = service.spec;
  const stack = stackOf(service.spec);
  const tasks = view.tasksOfService(service.id).filter((task) => isActive(task) && task.desiredState === 'RUNNING');
  const isSettled = tasks.every((task) => isServing(task) && isUpToDate(task, service));
  const isDeploying = view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stack);
  const writes = tasks.some((task) => writableMountsOf(task).length > 0);
  if (hasHealthyTasks !== true || !isSettled || isDeploying || writes) return undefined;
  // Any other order, and `stack restart` too, may stop the healthy tasks before their successors serve.
  return service.spec.update.order === 'START_FIRST' ? suggest('service update', '--force', name) : undefined;
}
