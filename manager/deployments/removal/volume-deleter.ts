/** Deletes the volumes of a stack that is being removed (the deployment step STEP_DELETE_VOLUMES). */
import { type Running } from '../../../proto/base/index.ts';
import { waitToRetry } from '../../../proto/base/retry.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import type { DeleteVolumeStepRequest } from '../../../proto/gen/tallship/v1/DeleteVolumeStepRequest.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { Deployment } from '../../../proto/model/index.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { startJobs, stepDeadline, stepLimitsMs, untilStored, withDeadline } from '../../store/jobs.ts';
import { existingEntryOf, forgetCopy, listCopies, requireNoHold } from '../../volumes/index.ts';
import { applyDecision } from '../apply.ts';
import { DeploymentDraft } from '../draft.ts';
import type { DeployerOptions } from '../loop.ts';
import { errorOf } from '../plan.ts';
import { describeKept, keyOf, reasonToKeep } from './removal.ts';

export interface VolumeDeleterOptions extends Omit<DeployerOptions, 'requests'> {
  readonly steps: Steps<DeleteVolumeStepRequest, unknown>;
}

/**
 * How long to retry the deletion of a volume. Agents remove the containers of ended tasks with a delay, and may need 30 seconds to find a
 * new leader.
 */
const retries = { attemptsMax: 160, delayMs: 250 };

/**
 * Starts the component that deletes the volumes of removed stacks. It runs on the leader for one term. A deployment that supersedes the
 * removal cancels the deletion.
 */
export function startVolumeDeleter(options: VolumeDeleterOptions): Running {
  return startJobs({
    ...options,
    onError: (error) => options.log.warn({ err: error }, "cannot delete a stack's volumes; retrying"),
    jobsOf: (view) =>
      view
        .lookup('DEPLOYMENT', 'running')
        .filter(({ steps }) => steps[0]?.action === 'STEP_DELETE_VOLUMES')
        .map((deployment) => [deployment.id, (signal) => deleteVolumes(options, deployment, signal)]),
  });
}

async function deleteVolumes(
  options: VolumeDeleterOptions,
  deployment: Deployment,
  signal: AbortSignal,
): Promise<void> {
  const { store, writer } = options;
  const { id, status, steps } = deployment;
  const { ids: names = [], copies: confirmed = [], epoch } = { ...steps[0] };
  const sources = [...names, ...confirmed.map((key) => key.slice(key.indexOf('/') + 1))];
  const copiesIn = (view: View): VolumeCopy[] =>
    listCopies(view, sources).filter(
      (copy) =>
        confirmed.includes(keyOf(copy)) ||
        (names.includes(copy.source) && existingEntryOf(view, copy)?.stack === status.stack),
    );
  const isRestored = store.view().cluster()?.epoch !== epoch;
  const errors = isRestored
    ? [new AppError('conflict', 'the cluster was restored during the removal, so its volumes are kept')]
    : [];
  const deleted: VolumeCopy[] = [];
  const warnings: string[] = [];
  for (const copy of isRestored ? [] : copiesIn(store.view())) {
    try {
      const reason = await deleteCopy(options, deployment, copy, signal);
      if (reason === undefined) deleted.push(copy);
      else warnings.push(describeKept(copy, reason));
    } catch (error) {
      signal.throwIfAborted();
      errors.push(toAppError(error));
    }
  }
  // Wait until the deleted copies are gone from the store, so that an immediate redeploy starts with empty volumes instead of waiting for
  // them.
  const isDeleted = (copy: VolumeCopy): boolean => deleted.some((one) => keyOf(one) === keyOf(copy));
  const timeoutMs = retries.attemptsMax * retries.delayMs;
  await untilStored((view) => !copiesIn(view).some(isDeleted), { ...options, signal, timeoutMs });
  const results = deleted.map(({ source, hostname }) => `removed volume ${source} on ${hostname}`);
  const last = errors.at(-1);
  const error = last && errorOf(last.code, errors.map(({ message }) => message).join('\n'));
  // If a volume was kept, skip the remaining removal step. It removes only rotated secrets and configs, which the kept volume may need.
  const left = warnings.length === 0 ? steps : steps.filter(({ action }) => action !== 'STEP_REMOVE');
  await store.update((tx) => {
    if (tx.get('DEPLOYMENT', id)?.version === deployment.version)
      applyDecision(new DeploymentDraft(tx, writer, { ...deployment, steps: left }), {
        type: 'report',
        results,
        warnings,
        error,
      });
  }, status.actor);
}

/** Deletes one copy of a volume. If the copy must be kept, returns the reason instead. */
async function deleteCopy(
  { store, clock, steps }: VolumeDeleterOptions,
  { id, version, status }: Deployment,
  copy: VolumeCopy,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { source, nodeId, hostname } = copy;
  for (let attempt = 1; ; attempt += 1) {
    const view = store.view();
    if (view.get('DEPLOYMENT', id)?.version !== version) return 'the removal was superseded';
    // Keep the volume if the stack has a service again. Docker's clients create services without a deployment, which would not supersede
    // this removal.
    const [successor] = view.lookup('SERVICE', 'stack', status.stack);
    const reason = successor ? `service ${successor.spec.name} is new` : reasonToKeep(view, status.stack, copy);
    if (reason !== undefined) return reason;
    requireNoHold(source, view);
    if ((view.get('NODE', nodeId)?.status.state ?? 'DOWN') === 'DOWN') {
      // The advice differs for a preview, because the leader retries its removal automatically unless the cluster was restored.
      const preview = view.get('STACK', status.stack)?.preview;
      const isRepeated = preview !== undefined && preview.epoch === view.cluster()?.epoch;
      const advice = isRepeated
        ? `the removal finishes by itself when it is back; if it is lost, use ${command('volume', 'forget', source, hostname)}`
        : `run this again when it is back, or use ${command('volume', 'forget', source, hostname)}`;
      throw new AppError(
        'failedPrecondition',
        `volume ${source} was not deleted, because ${hostname} is down; ${advice}`,
      );
    }
    try {
      await withDeadline({ clock, signal }, stepDeadline(view, nodeId, 'delete', stepLimitsMs.other), (own) =>
        steps.run({ nodeId, step: { name: source } }, own),
      );
      break;
    } catch (error) {
      const { code, message } = toAppError(error);
      const failure = new AppError('conflict', `volume ${source} on ${hostname} was not deleted: ${message}`, error);
      await waitToRetry({ ...retries, clock, signal, isRetryable: () => code !== 'timeout' }, failure, attempt);
    }
  }
  // Also delete the record of a copy that was missing, or only reserved for a task, because the record would keep the next deploy waiting
  // for the data.
  if (copy.status === 'missing' || copy.status === 'reserved')
    await store.update((tx) => {
      if (tx.get('VOLUME', source)?.copies.some((one) => one.nodeId === nodeId)) forgetCopy(tx, source, nodeId);
    }, status.actor);
  return undefined;
}
