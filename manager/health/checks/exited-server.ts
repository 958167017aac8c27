import type { SlotFault } from '../../../proto/model/health/slot-fault.ts';
import { isJob, isUpToDate, isWanted, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { slotOf } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { lastRelease } from '../../deployments/index.ts';
import { isJobTask, type View } from '../../store/index.ts';

/**
 * The fault of a slot whose task has exited with code 0 and is not restarted, although the service is clearly meant to keep running.
 * Without such evidence the task counts as completed, because migrations use the same restart policies.
 */
export function exitedServerOf(view: View, service: Service): SlotFault | undefined {
  const { mode, task: spec } = service.spec;
  if (isJob(mode) || spec.restart.condition === 'RESTART_ANY' || optionsOf(service).schedule !== undefined)
    return undefined;
  const tasks = view.tasksOfService(service.id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
  for (const task of new Map(tasks.map((one) => [slotOf(one), one])).values()) {
    if (task.status.state !== 'COMPLETE' || !isWanted(task) || !isUpToDate(task, service)) continue;
    const evidence = isJobTask(view, service, task) ? undefined : serverEvidence(view, service, task);
    if (evidence === undefined) continue;
    const cause = `a task exited with code 0, so its restart policy does not restart it, although ${evidence}; use \`restart: always\` to keep it running`;
    return { kind: 'failed', cause, task };
  }
  return undefined;
}

function serverEvidence(view: View, service: Service, task: Task): string | undefined {
  const { name, ports } = service.spec;
  if (domainOf(service) !== undefined) return 'the service has a domain';
  if (ports.length > 0) return 'the service publishes a port';
  // A migration may inherit a server's health check through a YAML anchor, but does not pass it.
  if (task.status.goodSinceMs === 0) return undefined;
  const [test = 'NONE'] = task.spec.container.healthCheck?.test ?? [];
  if (test !== 'NONE') return 'it had passed a health check';
  const dependency = lastRelease(view, stackOf(service.spec) ?? '')?.dependencies.find(
    ({ on }) => on.name === name && on.until === 'UNTIL_HEALTHY' && !on.optional,
  );
  return dependency && `${dependency.service} needs the service to be healthy`;
}
