/** The remedies for a task that has a node. */
import { suggest } from '../../../proto/model/health/remedy.ts';
import type { Advice, Present, Remedies } from './advice.ts';

/** For a task that has no log, because its program never ran. */
function listTasks(_: unknown, { service }: Present): Advice[] {
  return service === undefined ? [] : [{ remedy: suggest('service ps', '--no-trunc', service.spec.name) }];
}

export const taskRemedies: Remedies = {
  'pull-failed': listTasks,
  'start-failed': listTasks,
};
