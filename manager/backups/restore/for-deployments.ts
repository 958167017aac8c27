/** Replaces data for a deployment, as a restore. The deployment stops the services once the restore is prepared, and starts them again. */
import type { Clock } from '../../../proto/base/index.ts';
import { describeSource } from '../../../proto/model/index.ts';
import { isUnderway, readsLiveData, type Restore, type RestoreItem } from '../../../proto/model/backups/restore.ts';
import { AppError, decode, encode, toAppError } from '../../../proto/rpc/index.ts';
import type { Store, Transaction, View } from '../../store/index.ts';
import type { Job } from '../../store/jobs.ts';
import type { Replacement, Replacements } from '../../volumes/index.ts';
import { isStaleOn } from '../../volumes/volumes.ts';
import { recordRestore } from './record.ts';
import { isUp } from './state.ts';
import { endRestore } from './transitions.ts';

interface Ports {
  readonly store: Store;
  readonly clock: Clock;
  readonly replacements: Replacements;
}

/** The jobs that begin a deployment's restore, report its failure to the deployment, and end it if the deployment has ended. */
export function deploymentJobsOf(view: View, ports: Ports): [string, Job][] {
  const { store, replacements } = ports;
  const requests = replacements.list(view);
  const abandoned = view
    .list('RESTORE')
    .filter((one) => one.deploymentId !== undefined && isUnderway(one) && !one.status.isSwitched)
    .filter((one) => !requests.some(({ id }) => id === one.id));
  return [
    ...requests.flatMap((request): [string, Job][] => {
      const { id, actor } = request;
      const restore = view.get('RESTORE', id);
      if (restore === undefined) return [[`${id} begin`, () => begin(ports, request)]];
      if (isUnderway(restore)) return [];
      return [[`${id} report`, () => store.update((tx) => replacements.fail(tx, id, restore.status.error), actor)]];
    }),
    ...abandoned.map(({ id }): [string, Job] => [
      `${id} abandon`,
      () => store.update((tx) => endRestore(tx, id, 'its deployment has ended', { isCancelled: true })),
    ]),
  ];
}

/** Tries to take the turn, by recording the restore. From then on, no other restore begins, and no other operation takes its data. */
async function begin({ store, clock, replacements }: Ports, request: Replacement): Promise<void> {
  const { id, deploymentId, actor, change, waitsUntilMs } = request;
  const { subject, items, upgrades } = change;
  const readyNodeIds = [...new Set(items.map(({ nodeId }) => nodeId))];
  const content = { id, deploymentId, readyNodeIds, status: { id, subject, items }, work: { upgrades } };
  const restore = decode('Restore', encode('Restore', content));
  try {
    await store.update((tx) => {
      if (!replacements.list(tx.view).some((one) => one.id === id)) return;
      requireOrigins(tx.view, restore);
      recordRestore(tx, restore);
    }, actor);
  } catch (error) {
    const { code, message } = toAppError(error);
    if (code !== 'failedPrecondition') throw error;
    const isHopeless = clock.now() >= waitsUntilMs || items.some((item) => explainMove(store.view(), item));
    await store.update((tx) => replacements[isHopeless ? 'fail' : 'explainWait'](tx, id, message), actor);
  }
}

/** Says so if the item's node no longer has the current copy of the data that the item is made from, or that it replaces. */
function explainMove(view: View, item: RestoreItem): string | undefined {
  const { data, from, nodeId, hostname } = item;
  const source = readsLiveData(item) ? from : data.source;
  const volume = view.get('VOLUME', source);
  const hasOtherOwner = data.slot === 0 && ![nodeId, '', undefined].includes(volume?.ownerNodeId);
  return isStaleOn(volume, nodeId) || hasOtherOwner
    ? `${describeSource(source, volume?.anonymous)} has moved from ${hostname}`
    : undefined;
}

function requireOrigins(view: View, { status }: Restore): void {
  for (const item of status.items) {
    const obstacle = isUp(view.get('NODE', item.nodeId)) ? explainMove(view, item) : `${item.hostname} is down`;
    if (obstacle !== undefined) throw new AppError('failedPrecondition', obstacle);
  }
}

/** Completes the request of the restore's deployment, if it has one. Throws if the data may have been written to since it was read. */
export function completeReplacement(tx: Transaction, id: string, replacements: Replacements): void {
  const restore = tx.get('RESTORE', id);
  if (restore?.deploymentId === undefined) return;
  requireOrigins(tx.view, restore);
  replacements.complete(tx, id, restore.status.items);
}
