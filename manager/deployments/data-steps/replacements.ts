/** The deployments' side of STEP_PREPARE_DATA and STEP_REPLACE_DATA, which a restore carries out. */
import { isEqual, isWanted, occupiesNode, type Deployment } from '../../../proto/model/index.ts';
import { tasksToStop } from '../../../proto/model/services/stop-rule.ts';
import { defaultTimeoutMs } from '../../../proto/model/services/wait-rule.ts';
import { isRollback } from '../../../proto/model/stacks/deployment.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import type { Replacement, Replacements } from '../../volumes/index.ts';
import { operationIdOf } from '../../volumes/kept/index.ts';
import { DeploymentUpdate } from '../apply.ts';
import { errorOf } from '../plan.ts';
import type { StackWriter } from '../writer.ts';
import { earlierWaysBackOf } from '../data/checkpoints.ts';
import { predatesRestore } from '../data/replaced.ts';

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
  const find = (tx: Transaction, id: string): (Replacement & { readonly update: DeploymentUpdate }) | undefined => {
    const request = list(tx.view).find((one) => one.id === id);
    const deployment = request && tx.get('DEPLOYMENT', request.deploymentId);
    return request && deployment && { ...request, update: new DeploymentUpdate(tx, writer, deployment) };
  };
  return {
    list,
    explainWait(tx, id, reason) {
      const { update } = { ...find(tx, id) };
      if (update === undefined) return;
      const { stack, progress } = update.deployment.status;
      const line = { name: stack, summary: `${stack}: waiting for its turn`, detail: '', warning: reason };
      if (!isEqual(progress, [line])) update.apply({ type: 'explainWait', line });
    },
    proceed(tx, id) {
      const request = find(tx, id);
      if (request?.stage === 'preparing') request.update.endPreparation();
    },
    fail(tx, id, reason) {
      const request = find(tx, id);
      if (request === undefined) return;
      const { update, change } = request;
      const verb = isRollback(update.deployment) ? 'restore' : change.upgrades.length > 0 ? 'upgrade' : 'copy';
      const error = errorOf('failedPrecondition', `cannot ${verb} ${change.subject}: ${reason}; no data was replaced`);
      update.apply({ type: 'fail', error, progress: [] });
    },
    complete(tx, id, items) {
      const request = find(tx, id);
      if (request?.stage !== 'stopped') throw new AppError('failedPrecondition', 'its deployment has ended');
      const started = request.update.deployment.pausedIds
        .flatMap((serviceId) => tasksToStop(tx.view.tasksOfService(serviceId), (nodeId) => tx.view.get('NODE', nodeId)))
        .find((task) => isWanted(task) && occupiesNode(task));
      if (started !== undefined)
        throw new AppError('failedPrecondition', `service ${started.serviceName} was started meanwhile`);
      request.update.replaceData(items);
    },
  };
}
