/** Counts the tasks of a service that need an address at the same time. */
import { isFinal, isGlobal, isJob, lackingPlacement, type Service } from '../../proto/model/index.ts';
import { mayRestart } from '../../proto/model/services/restart-policy.ts';
import { claimKeyOf, keepsSlots, type View } from '../store/index.ts';

/** The tasks that a service's spec asks for. A job counts as none, because its tasks can run one after another. */
export function declaredTasks(view: View, { spec }: Service): number {
  if (isJob(spec.mode)) return 0;
  if (!isGlobal(spec.mode)) return spec.replicas;
  const nodes = view.list('NODE').filter((node) => node.status.state === 'READY' && node.spec.availability !== 'DRAIN');
  return nodes.filter((node) => lackingPlacement(node, spec.task) === undefined).length;
}

/** The tasks that run or will run. A stopped service has none unless it `isResumed`, and neither has a slot that is not restarted. */
export function expectedTasks(view: View, service: Service, isResumed = false): number {
  if (!isResumed && !keepsSlots(view, service)) return 0;
  const ended = Map.groupBy(view.tasksOfService(service.id), claimKeyOf)
    .values()
    .map((tasks) => tasks.reduce((a, b) => (b.createdAtMs > a.createdAtMs ? b : a)))
    .filter((newest) => isFinal(newest.status.state) && !mayRestart(newest, service.spec.task.restart));
  return Math.max(0, declaredTasks(view, service) - [...ended].length);
}
