/** The deployments' side of STEP_PREPARE_DATA and STEP_REPLACE_DATA, which a restore carries out. */
import { isEqual, isWanted, occupiesNode, type Deployment } from '../../../proto/model/index.ts';
import { tasksToStop } from '../../../proto/model/services/stop-rule.ts';
import { defaultTimeoutMs } from '../../../proto/model/services/wait-rule.ts';
import { isRollback } from '../../../proto/model/stacks/deployment.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import type { Replacement, Replacements } from '../../volumes/index.ts';
import { operationIdOf } from '../../volumes/kept/index.ts';
import { applyDecision } from '../apply.ts';
import { DeploymentDraft } from '../draft.ts';
import { errorOf } from '../plan.ts';
import type { StackWriter } from '../writer.ts';
import { earlierWaysBackOf } from '../data/checkpoints.ts';
import { predatesRestore } from '../data/replaced.ts';
import { endPreparation, replaceData } from './complete.ts';

/** How long a deployment without STEP_PREPARE_DATA waits for its turn. Its services are down meanwhile. */
const stoppedWaitMs = 60_000;

function requestOf(view: View, deployment: Deployment): Replacement | undefined {
  const { steps, status, options, stepStartedAtMs } = deployment;
  const at = steps.findIndex(({ dataChange }) => dataChange !== undefined);
  const change = steps[at]?.dataChange;
  if (change === undefined || predatesRestore(view, deployment)) return undefined;
  const prepareAt = steps.findIndex(({ action }) => action === 'STEP_PREPARE_DATA');
  const id = operationIdOf(deployment);
  // The request begins with STEP_PREPARE_DATA, which records the restore, or else with STEP_REPLACE_DATA.
  if (prepareAt !== 0 && at !== 0 && view.get('RESTORE', id) === undefined) return undefined;
  const stage = prepareAt === 0 ? 'preparing' : at === 0 ? 'stopped' : 'stopping';
  const waitsUntilMs =
    stepStartedAtMs + (stage === 'preparing' ? options.timeoutMs || defaultTimeoutMs : stoppedWaitMs);
  const evictedLast = earlierWaysBackOf(view, status.stack);
  return { id, deploymentId: deployment.id, actor: status.actor, change, stage, waitsUntilMs, evictedLast };
}

export function replacementsOf(writer: StackWriter): Replacements {
  const list = (view: View): Replacement[] =>
    view.lookup('DEPLOYMENT', 'running').flatMap((deployment) => requestOf(view, deployment) ?? []);
  const find = (tx: Transaction, id: string): (Replacement & { readonly draft: DeploymentDraft }) | undefined => {
    const request = list(tx.view).find((one) => one.id === id);
    const deployment = request && tx.get('DEPLOYMENT', request.deploymentId);
    return request && deployment && { ...request, draft: new DeploymentDraft(tx, writer, deployment) };
  };
  return {
    list,
    explainWait(tx, id, reason) {
      const { draft } = { ...find(tx, id) };
      if (draft === undefined) return;
      const { stack, progress } = draft.deployment.status;
      const line = { name: stack, summary: `${stack}: waiting for its turn`, detail: '', warning: reason };
      if (!isEqual(progress, [line])) applyDecision(draft, { type: 'explainWait', line });
    },
    proceed(tx, id) {
      const request = find(tx, id);
      if (request?.stage === 'preparing') endPreparation(request.draft);
    },
    fail(tx, id, reason) {
      const request = find(tx, id);
      if (request === undefined) return;
      const { draft, change } = request;
      const verb = isRollback(draft.deployment) ? 'restore' : change.upgrades.length > 0 ? 'upgrade' : 'copy';
      const error = errorOf('failedPrecondition', `cannot ${verb} ${change.subject}: ${reason}; no data was replaced`);
      applyDecision(draft, { type: 'fail', error, progress: [] });
    },
    complete(tx, id, items) {
      const request = find(tx, id);
      if (request?.stage !== 'stopped') throw new AppError('failedPrecondition', 'its deployment has ended');
      const started = request.draft.deployment.pausedIds
        .flatMap((serviceId) => tasksToStop(tx.view.tasksOfService(serviceId), (nodeId) => tx.view.get('NODE', nodeId)))
        .find((task) => isWanted(task) && occupiesNode(task));
      if (started !== undefined)
        throw new AppError('failedPrecondition', `service ${started.serviceName} was started meanwhile`);
      replaceData(request.draft, items);
    },
  };
}
