import type { Service } from '../../../proto/model/index.ts';
import { domainPortLabel } from '../../../proto/model/routes/domain-labels.ts';
import { portOfSpec, portOfTask } from '../../../proto/model/routes/routes.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { suggest, type Remedy } from '../check.ts';

/**
 * The port on which the tasks listen, if their domain's port was changed while they ran. A task keeps the port that
 * its domain had when the task was created, and became ready only once it listened on that port.
 */
export function listeningPortOf(view: View, service: Service): string | undefined {
  const port = portOfSpec(service.spec);
  const tasks = view.tasksOfService(service.id).filter(isServing);
  const [listening, ...others] = new Set(tasks.map(({ labels }) => labels[domainPortLabel]));
  if (listening === undefined || others.length > 0 || listening === String(port)) return undefined;
  return tasks.every((task) => portOfTask(service, task) === port) ? listening : undefined;
}

export function portAdvice(service: Service, listening: string): { finding: string; remedy: Remedy } {
  const file = stackOf(service.spec) === undefined ? '' : ', also in the Compose file';
  return {
    finding: `its tasks listen on port ${listening}, so correct the label ${domainPortLabel}${file}`,
    remedy: suggest('service update', '--label-add', `${domainPortLabel}=${listening}`, service.spec.name),
  };
}
