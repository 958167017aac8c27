/** Carries out STEP_RESTORE, which writes the specs of a revision. */
import type { DeploymentStep } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import { kindOf } from '../../../proto/model/stacks/deployment.ts';
import { planLines, stoppedWarnings } from '../../../proto/model/stacks/stack-changes.ts';
import { planStack } from '../../../proto/model/stacks/stack-plan.ts';
import { withNames, withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import { describeReruns, restoredSpecs } from '../waits/job-wait.ts';
import { remainderAfterStep } from '../remainder.ts';
import { retriedServices } from './rollback-jobs.ts';
import { namesIn, storedStack } from '../stored/stored-stack.ts';
import { type DeploymentDraft, expectationOf, changesFor } from '../draft.ts';
import { retain, awaitRoutes } from '../services/write.ts';

export function performRestore(draft: DeploymentDraft, step: DeploymentStep): void {
  const { targetRevision: revision, status } = draft.deployment;
  const reruns = describeReruns(draft.tx.view, draft.deployment, step);
  const skipped = step.services.map(({ name }) => name);
  const retried = retriedServices(draft.tx.view, draft.deployment);
  const remainder = remainderAfterStep(draft.tx.view, draft.deployment);
  const options = { skipped, retried, completed: step.completedJobs, remainder };
  const restored = draft.writer.restore(draft.tx, status.stack, revision, step.ids, options);
  const paused = stoppedWarnings(restored.services.filter(({ id }) => draft.deployment.pausedIds.includes(id)));
  const warnings = restored.warnings.filter((one) => !paused.includes(one));
  const services = restored.services.filter(({ spec }) => !skipped.includes(spec.name));
  // A later restore step adds nothing to the plan. It restores jobs that have waited for their dependencies, or only removes the services
  // that the first step left running.
  if (status.rollback?.restored) {
    if (skipped.length > 0) draft.expect(services);
    return draft.warn(warnings.filter((one) => !status.warnings.includes(one)));
  }
  retain(draft, services);
  awaitRoutes(draft, services);
  const others = { networks: [], secrets: [], configs: [] };
  const specs = [
    ...services.map(({ spec }) => withNames(spec, namesIn(draft.tx))),
    ...restoredSpecs(draft.tx.view, draft.deployment).filter(({ name }) => skipped.includes(name)),
  ].map(withoutRegistryAuth);
  const plan = planStack({ ...others, services: specs }, { ...storedStack(draft.tx.view, status.stack), ...others });
  draft.set({ services: services.map((service) => expectationOf(service, 0)) });
  draft.setStatus({
    rollback: { revision, restored: true, plan: [...planLines(plan, true), ...reruns] },
    progress: [],
  });
  // Show the rollback's changes only for a requested rollback. After a failed deploy, the status keeps the changes that failed.
  if (kindOf(draft.deployment) === 'KIND_ROLLBACK') draft.setStatus({ changes: changesFor(plan, true) });
  draft.warn(warnings);
}
