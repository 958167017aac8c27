import type { DeploymentStep } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Deployment } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { restoredSpecs } from './waits/job-wait.ts';

/** What a deploy or a rollback has yet to do to services after the present transaction. */
export interface Remainder {
  /** The final specs of the services that it has yet to write. */
  readonly specs: readonly ServiceSpec[];
  /** The names of the services that it has yet to remove. */
  readonly removed: readonly string[];
}

export const noRemainder: Remainder = { specs: [], removed: [] };

/** What a deployment has yet to do after its present step. */
export function remainderAfterStep(view: View, deployment: Deployment): Remainder {
  return remainderOf(view, deployment.status.stack, deployment.steps.slice(1), restoredSpecs(view, deployment));
}

/** What these steps do to the services of a stack. `restored` are the specs of the revision that a rollback restores. */
export function remainderOf(
  view: View,
  stack: string,
  steps: readonly DeploymentStep[],
  restored: readonly ServiceSpec[] = [],
): Remainder {
  if (steps.some(({ action }) => action === 'STEP_RESTORE')) {
    const names = new Set(restored.map(({ name }) => name));
    const stored = view.lookup('SERVICE', 'stack', stack).map(({ spec }) => spec.name);
    return { specs: restored, removed: stored.filter((name) => !names.has(name)) };
  }
  const written = steps.flatMap(({ action, services }) =>
    action === 'STEP_APPLY' || action === 'STEP_CREATE_STOPPED' ? services : [],
  );
  const removed = steps
    .flatMap(({ action, ids }) => (action === 'STEP_PRUNE' ? ids : []))
    .flatMap((id) => view.get('SERVICE', id)?.spec.name ?? []);
  return { specs: [...new Map(written.map((spec) => [spec.name, spec])).values()], removed };
}
