/** Carries out a deployment's STEP_REPLACE_DATA as a restore. The deployment has stopped the services, and starts them again. */
import type { Clock } from '../../../proto/base/index.ts';
import { describeSource, isWanted, occupiesNode, type Deployment } from '../../../proto/model/index.ts';
import { isUnderway, type Restore } from '../../../proto/model/backups/restore.ts';
import { isRollback } from '../../../proto/model/stacks/deployment.ts';
import { AppError, decode, encode, toAppError } from '../../../proto/rpc/index.ts';
import { dataChangeOf, DeploymentUpdate, predatesRestore, type StackWriter, errorOf } from '../../deployments/index.ts';
import type { Store, Transaction, View } from '../../store/index.ts';
import type { Job } from '../../store/jobs.ts';
import { operationIdOf } from '../../volumes/kept/index.ts';
import { isStaleOn } from '../../volumes/volumes.ts';
import { recordRestore } from './record.ts';
import { isUp } from './state.ts';
import { endRestore } from './transitions.ts';

interface Ports {
  readonly store: Store;
  readonly clock: Clock;
  readonly writer: StackWriter;
}

/** How long the step waits for another operation to release the data, such as the restore of a deployment that this one superseded. */
const busyMsMax = 60_000;

/** The deployment that waits for this restore, unless it has ended. */
function deploymentOf(source: Pick<View, 'get'>, { id, deploymentId = '' }: Restore): Deployment | undefined {
  const deployment = source.get('DEPLOYMENT', deploymentId);
  return deployment && dataChangeOf(deployment) && operationIdOf(deployment) === id ? deployment : undefined;
}

/** The jobs that begin a step's restore, report its failure to the deployment, and end it if the deployment has ended. */
export function deploymentJobsOf(view: View, options: Ports): [string, Job][] {
  const { store } = options;
  const waiting = view
    .lookup('DEPLOYMENT', 'running')
    .filter((one) => dataChangeOf(one) !== undefined && !predatesRestore(view, one));
  const abandoned = view
    .list('RESTORE')
    .filter((one) => one.deploymentId !== undefined && isUnderway(one) && !one.status.isSwitched)
    .filter((one) => deploymentOf(view, one) === undefined);
  return [
    ...waiting.flatMap((deployment): [string, Job][] => {
      const id = operationIdOf(deployment);
      const restore = view.get('RESTORE', id);
      if (restore === undefined) return [[`${id} begin`, () => begin(options, deployment)]];
      return isUnderway(restore) ? [] : [[`${id} report`, () => fail(options, deployment, restore.status.error)]];
    }),
    ...abandoned.map(({ id }): [string, Job] => [
      `${id} abandon`,
      () => store.update((tx) => endRestore(tx, id, 'its deployment has ended', { isCancelled: true })),
    ]),
  ];
}

async function begin(options: Ports, deployment: Deployment): Promise<void> {
  const { store, clock } = options;
  const { subject = '', items = [], upgrades = [] } = { ...dataChangeOf(deployment) };
  const id = operationIdOf(deployment);
  const readyNodeIds = [...new Set(items.map(({ nodeId }) => nodeId))];
  const content = { id, deploymentId: deployment.id, readyNodeIds, status: { id, subject, items }, work: { upgrades } };
  const restore = decode('Restore', encode('Restore', content));
  try {
    await store.update((tx) => {
      if (deploymentOf(tx, restore) === undefined) return;
      requireOrigins(tx.view, restore);
      recordRestore(tx, restore);
    }, deployment.status.actor);
  } catch (error) {
    const { code, message } = toAppError(error);
    if (code !== 'failedPrecondition') throw error;
    if (clock.now() >= deployment.stepStartedAtMs + busyMsMax) await fail(options, deployment, message);
  }
}

async function fail({ store, writer }: Ports, { id, requestId, status }: Deployment, reason: string): Promise<void> {
  await store.update((tx) => {
    const deployment = tx.get('DEPLOYMENT', id);
    const change = deployment?.requestId === requestId ? dataChangeOf(deployment) : undefined;
    if (deployment === undefined || change === undefined) return;
    const verb = isRollback(deployment) ? 'restore' : change.upgrades.length > 0 ? 'upgrade' : 'copy';
    const message = `cannot ${verb} ${change.subject}: ${reason}; no data was replaced`;
    const error = errorOf('failedPrecondition', message);
    new DeploymentUpdate(tx, writer, deployment).apply({ type: 'report', results: [], warnings: [], error });
  }, status.actor);
}

/** Throws unless each item's node still has the current copy of the data that the item is made from, or that it replaces. */
function requireOrigins(view: View, { status }: Restore): void {
  for (const { data, origin, from, nodeId, hostname } of status.items) {
    const source = origin === 'ORIGIN_COPY' || origin === 'ORIGIN_UPGRADE' ? from : data.source;
    const volume = view.get('VOLUME', source);
    if (!isUp(view.get('NODE', nodeId))) throw new AppError('failedPrecondition', `${hostname} is down`);
    if (isStaleOn(volume, nodeId) || (data.slot === 0 && ![nodeId, '', undefined].includes(volume?.ownerNodeId)))
      throw new AppError(
        'failedPrecondition',
        `${describeSource(source, volume?.anonymous)} has moved from ${hostname}`,
      );
  }
}

/**
 * Completes the deployment's step, in the transaction that makes the restored data current. So no task can meet the data of one version
 * with the spec of another. Throws if the deployment has ended, or if the data may have been written to since it was read.
 */
export function completeStep(tx: Transaction, id: string, writer: StackWriter): void {
  const restore = tx.get('RESTORE', id);
  if (restore?.deploymentId === undefined) return;
  const deployment = deploymentOf(tx, restore);
  if (deployment === undefined) throw new AppError('failedPrecondition', 'its deployment has ended');
  requireOrigins(tx.view, restore);
  const started = deployment.pausedIds
    .flatMap((serviceId) => tx.view.tasksOfService(serviceId))
    .find((task) => isWanted(task) && occupiesNode(task));
  if (started !== undefined)
    throw new AppError('failedPrecondition', `service ${started.serviceName} was started meanwhile`);
  new DeploymentUpdate(tx, writer, deployment).replaceData(restore.status.items);
}
