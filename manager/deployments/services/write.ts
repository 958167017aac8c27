/** Carries out the steps that write, stop and start services. */
import type { DeploymentStep } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import { isEqual, isFinal, isJob, isWanted, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { isRelease } from '../../../proto/model/stacks/deployment.ts';
import { keepsScale } from '../../../proto/model/stacks/kept-scale.ts';
import { decode } from '../../../proto/rpc/index.ts';
import { declareReplicas, markCompleted, retainSettings } from '../../orchestrator/index.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { retryPreparationFor } from '../../volumes/index.ts';
import type { DeploymentDraft } from '../draft.ts';
import { remainderAfterStep } from '../remainder.ts';
import { heldRoutes } from '../routes/routes.ts';
import { changesOfStep } from '../steps.ts';
import { isSafeToRetry } from '../waits/progress.ts';
import { markImporting } from './imports.ts';
import { performLifecycle, resume } from './lifecycle.ts';
import { awaitsOldTasks } from './release.ts';

export function performStopOrStart(draft: DeploymentDraft, step: DeploymentStep): void {
  const { pausedIds } = draft.deployment;
  // In a deploy or a rollback, a stop is a pause for STEP_REPLACE_DATA. A service that the user has stopped stays stopped after it.
  const isPause = isRelease(draft.deployment);
  if (step.action === 'STEP_STOP') {
    const running = step.ids.filter((id) => draft.tx.get('SERVICE', id)?.stopped !== true);
    if (isPause) draft.set({ pausedIds: [...pausedIds, ...running] });
    return void performLifecycle(draft.tx, step);
  }
  const ids = step.ids.filter((id) => !isPause || pausedIds.includes(id));
  draft.expect(performLifecycle(draft.tx, { ...step, ids }));
}

export function performWrite(draft: DeploymentDraft, step: DeploymentStep): void {
  const { view } = draft.tx;
  const changes = changesOfStep(view, draft.deployment.status.stack, step);
  const written = draft.writer.change(draft.tx, changes, remainderAfterStep(view, draft.deployment));
  markImporting(draft.tx, draft.deployment, written);
  const awaitedDeployment = draft.deployment.status.number;
  if (step.action === 'STEP_CREATE_STOPPED')
    for (const { id } of written) draft.tx.patch('SERVICE', id, { stopped: true, awaitedDeployment });
  for (const { name } of step.services.filter((spec) => step.action === 'STEP_APPLY' && !keepsScale(spec)))
    declareReplicas(draft.tx, view.byName('SERVICE', name)?.id ?? '');
  if (step.action === 'STEP_RELEASE') return draft.expect(written);
  if (step.action === 'STEP_CREATE_STOPPED') {
    // Do not track the spec of a service that a later step only starts, because another client may update that service in the meantime.
    const waiting = draft.deployment.steps.flatMap((one) => (one.action === 'STEP_START' ? one.services : []));
    return draft.expect(written.filter(({ spec }) => !waiting.some(({ name }) => name === spec.name)));
  }
  if (step.action !== 'STEP_APPLY')
    return draft.set({ services: draft.deployment.services.filter(({ id }) => !step.ids.includes(id)) });
  retain(draft, written);
  awaitRoutes(draft, written);
  markCompleted(draft.tx, written, step.completedJobs);
  const ids = new Map(written.map(({ id, spec }) => [spec.name, id]));
  draft.expect(
    step.services.flatMap(({ name }) => resumed(draft, ids.get(name) ?? view.byName('SERVICE', name)?.id ?? '') ?? []),
  );
}

/**
 * Resumes a service that a deploy applies, and returns it. Deploying the same spec again retries a paused update, whose cause may have
 * been temporary, such as a registry outage.
 */
function resumed(draft: DeploymentDraft, id: string): Service | undefined {
  resume(draft.tx, id);
  const service = draft.tx.get('SERVICE', id);
  if (service !== undefined) retryPreparationFor(draft.tx, service);
  // A service that this deploy has stopped has no replica that a retry could take down.
  const isSafe = (one: Service): boolean =>
    draft.deployment.pausedIds.includes(id) || isSafeToRetry(one, draft.tx.view.tasksOfService(id));
  if (service?.update.state === 'UPDATE_PAUSED' && isSafe(service))
    draft.tx.patch('SERVICE', id, { specVersion: 0, update: decode('UpdateStatus', Buffer.alloc(0)) });
  for (const task of service && draft.deployment.options.rerunsExited ? exitedTasks(draft.tx.view, service) : [])
    draft.tx.patch('TASK', task.id, { desiredState: 'SHUTDOWN' });
  return draft.tx.get('SERVICE', id);
}

export function retain(draft: DeploymentDraft, written: readonly Service[]): void {
  if (!draft.deployment.steps.some(awaitsOldTasks)) return;
  for (const before of written.flatMap(({ id }) => draft.tx.view.get('SERVICE', id) ?? []))
    retainSettings(draft.tx, before, { isRelease: true });
}

export function awaitRoutes(draft: DeploymentDraft, written: readonly Service[]): void {
  if (clusterVersion(draft.tx.view) < 4) return;
  for (const service of written) {
    const names = heldRoutes(draft.tx.view, service);
    if (!isEqual(names, service.awaitedRoutes?.names ?? []))
      draft.tx.patch('SERVICE', service.id, { awaitedRoutes: { names } });
  }
}

/**
 * The tasks that have ended and that no restart policy or schedule replaces. Jobs are excluded, because they run once for each spec
 * version.
 */
export function exitedTasks(view: View, service: Service): Task[] {
  const { mode, task } = service.spec;
  if (isJob(mode) || task.restart.condition === 'RESTART_ANY' || optionsOf(service).schedule !== undefined) return [];
  return view.tasksOfService(service.id).filter((one) => isWanted(one) && isFinal(one.status.state));
}
