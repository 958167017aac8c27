/** What `service rollback` says about a rollback that has failed. Repeating the command undoes such a rollback instead of retrying it. */
import { tsctl } from '../../../proto/base/text/command-line.ts';
import { isEqual, type Service } from '../../../proto/model/index.ts';
import type { Control } from '../../client/control.ts';
import { withEnding } from '../../converge/rollout-error.ts';

/** Adds the command that retries a paused rollback to its error. The service already has the restored spec, so it only needs new tasks. */
export async function withRetryAdvice(control: Control, restored: Service, error: unknown): Promise<unknown> {
  const current = await control.get('SERVICE', restored.id).catch(() => undefined);
  if (current?.update.state !== 'ROLLBACK_PAUSED' || current.specVersion !== restored.specVersion) return error;
  const retry = tsctl('service', 'update', '--force', restored.spec.name);
  return withEnding(error, { next: `to retry the rollback, run: ${retry}` });
}

/** The warning for a rollback from `before` to `after`, if it undoes an earlier rollback that has not completed. */
export function describeUndoneRollback(before: Service, after: Service): string | undefined {
  const { spec, update } = before;
  if (!['ROLLING_BACK', 'ROLLBACK_PAUSED'].includes(update.state) || isEqual(spec, after.spec)) return undefined;
  const outcome = update.state === 'ROLLBACK_PAUSED' ? 'failed' : 'had not completed';
  const text = `the last rollback of ${spec.name} ${outcome}, and this one returns to the version that it was leaving`;
  if (isEqual(after.previousSpec, spec))
    return `${text}; to retry the first rollback, run: ${tsctl('service', 'rollback', spec.name)}`;
  // A service does not keep a spec that has failed, so no rollback leads back to it.
  const { image } = spec.task.container;
  return image === after.spec.task.container.image
    ? `${text}; to restore the first rollback's settings, undo the listed changes with \`tsctl service update\``
    : `${text}; to restore the first rollback's image, run: ${tsctl('service', 'update', '--image', image, spec.name)}`;
}
