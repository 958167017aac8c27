import type { Service, Task } from '../../../proto/model/index.ts';
import { hasSameRuntime, isUpToDate } from '../../../proto/model/up-to-date.ts';
import type * as api from '../api.ts';
import { isFaulty } from '../view/health.ts';

export interface RatedTask {
  readonly task: Task;
  readonly health: api.Health;
}

export function imageOf({ container }: Task['spec']): string {
  return container.image.replace(/@.*/, '');
}

/** A service's current tasks by version: the target first, and then older ones, newest first. */
export function versionsOf(service: Service, tasks: readonly RatedTask[]): api.Version[] {
  const { target = [], old = [] } = Object.groupBy(tasks, ({ task }) => (isUpToDate(task, service) ? 'target' : 'old'));
  const groups: { spec: Task['spec']; tasks: RatedTask[] }[] = [];
  for (const one of old.toSorted((a, b) => b.task.specVersion - a.task.specVersion)) {
    const group = groups.find(({ spec }) => hasSameRuntime(spec, one.task.spec));
    if (group === undefined) groups.push({ spec: one.task.spec, tasks: [one] });
    else group.tasks.push(one);
  }
  return [{ spec: service.spec.task, tasks: target }, ...groups].map(({ spec, tasks: own }, index) => ({
    image: imageOf(spec),
    isTarget: index === 0,
    running: own.filter(({ health }) => health === 'ok').length,
    starting: own.filter(({ health }) => health === 'unknown').length,
    failed: own.filter(isFaulty).length,
    taskIds: own.map(({ task }) => task.id),
  }));
}
