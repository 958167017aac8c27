import type { Service } from '../../../proto/model/index.ts';
import { domainPortLabel } from '../../../proto/model/routes/domain-labels.ts';
import { portOfSpec, portOfTask } from '../../../proto/model/routes/routes.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { suggest, type Remedy } from '../check.ts';

/**
 * The advice for a domain whose port was changed under running tasks, which refuse connections to the new port. A task keeps the port that
 * its domain had when the task was created, and became ready only once it listened on that port.
 */
export function portAdvice(view: View, service: Service): { finding: string; remedy: Remedy } | undefined {
  const port = portOfSpec(service.spec);
  const tasks = view.tasksOfService(service.id).filter(isServing);
  const [listening, ...others] = new Set(tasks.map(({ labels }) => labels[domainPortLabel]));
  if (listening === undefined || others.length > 0 || listening === String(port)) return undefined;
  if (tasks.some((task) => portOfTask(service, task) !== port)) return undefined;
  const file = stackOf(service.spec) === undefined ? '' : ', also in the Compose file';
  return {
    finding: `its tasks listen on port ${listening}, so correct the label ${domainPortLabel}${file}`,
    remedy: suggest('service update', '--label-add', `${domainPortLabel}=${listening}`, service.spec.name),
  };
}
