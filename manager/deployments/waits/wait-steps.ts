/** Plans the steps that wait for services. */
import type { DeploymentStep, DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { WaitConditionInput } from '../../../proto/gen/tallship/v1/WaitCondition.ts';
import { isWanted, type Service, type Task } from '../../../proto/model/index.ts';
import { stableRunMs } from '../../../proto/model/services/crash-loop.ts';
import { hasFailed, isActive } from '../../../proto/model/services/task-status.ts';
import { settleMs } from '../../../proto/model/services/wait-rule.ts';
import type { View } from '../../store/index.ts';

export function waitSteps(conditions: readonly WaitConditionInput[]): DeploymentStepInput[] {
  return conditions.length === 0 ? [] : [{ action: 'STEP_WAIT', conditions: [...conditions] }];
}

/** The wait for the `judged` services to be healthy. Those among `jobs` must complete, even if no service that waits for them has changed. */
export function verifyStep(
  specs: readonly ServiceSpec[],
  judged: ReadonlySet<string>,
  optional: readonly string[],
  jobs: readonly string[] = [],
): DeploymentStepInput {
  const conditions = specs.map(({ name }) => ({
    name,
    optional: optional.includes(name),
    unchanged: !judged.has(name),
    ...(judged.has(name) && jobs.includes(name) && { until: 'UNTIL_COMPLETED' as const }),
  }));
  return { action: 'STEP_WAIT', conditions, settleMs: conditions.some(({ unchanged }) => !unchanged) ? settleMs : 0 };
}

/** The jobs that have a run in progress. A deployment waits for them even if it does not change them, because the run may still fail. */
export function unfinished(view: View, jobs: readonly string[]): string[] {
  return jobs.filter((name) => view.tasksOfService(view.byName('SERVICE', name)?.id ?? '').some(isActive));
}

/** The wait step that fails the deploy if an unchanged service is down. It comes last, so that it holds up no other step. */
export function runningSteps(view: View, unchanged: readonly Service[]): DeploymentStepInput[] {
  const watchMs = unchanged.reduce((most, { id }) => Math.max(most, watchMsOf(view.tasksOfService(id))), 0);
  const conditions = unchanged.map(({ id, spec: { name } }) => ({ id, name, until: 'UNTIL_ANY_RUNNING' as const }));
  return waitSteps(conditions).map((step) => ({ ...step, settleMs: watchMs }));
}

/**
 * How long to watch an unchanged service, or 0 if it is not crashing. A service that keeps crashing counts as running only once a task has
 * outlived those that crashed.
 */
function watchMsOf(tasks: readonly Task[]): number {
  if (!tasks.some((task) => isWanted(task) && task.crashes)) return 0;
  const runsMs = tasks.filter(hasFailed).map(({ status: { atMs, goodSinceMs } }) => goodSinceMs && atMs - goodSinceMs);
  return settleMs + runsMs.reduce((most, ms) => (ms < stableRunMs ? Math.max(most, ms) : most), 0);
}

export function isRunningCheck(step: DeploymentStep | undefined): boolean {
  return step?.conditions[0]?.until === 'UNTIL_ANY_RUNNING';
}
