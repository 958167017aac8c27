import { promoteVolume } from '../../../../manager/api/data/volume-replication.ts';
import { tryPlacement } from '../../../../manager/scheduler/index.ts';
import { applyMoveRequest } from '../../../../manager/volumes/index.ts';
import { updateVolumeLabels } from '../../../../manager/volumes/settings/index.ts';
import { newId } from '../../../../proto/base/index.ts';
import type { StartRestoreRequestInput } from '../../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import type { Node } from '../../../../proto/model/index.ts';
import type { Labels } from '../../../../proto/model/data/replication-options.ts';
import { decode, encode } from '../../../../proto/rpc/index.ts';
import { ask, type UserAction, type UserContext } from '../users.ts';

/** What stays the same during a run. */
export interface Setup {
  readonly managers: number;
  /** The volumes of the database. */
  readonly sources: readonly string[];
  readonly maxAgeMs: number;
  readonly intervalMs: number;
  /** Whether the interval is the cluster's setting instead of a label. */
  readonly isIntervalOfCluster?: boolean;
  /** The labels at the beginning, and again once the faults have ended. */
  readonly copies: number;
  readonly failover: 'auto' | 'fast' | 'manual';
  /** Otherwise the volumes begin outside the pool. */
  readonly isLabelledAtFirst: boolean;
  readonly hasBackups: boolean;
  /** Whether an app and a read-only proxy, of two replicas each, share the database's first volume. All three then have this update order. */
  readonly sharedOrder?: 'START_FIRST' | 'STOP_FIRST';
  /** Whether the standbys renew leases, which then have a new cluster's length. */
  readonly standbyRenewal?: boolean;
}

export const fenceLeaseMs = 10_000;
const { signal } = new AbortController();

export function labelsOf({ copies, failover, intervalMs, isIntervalOfCluster, maxAgeMs }: Setup): Labels {
  return {
    'tallship.copies': String(copies),
    ...(isIntervalOfCluster !== true && { 'tallship.copies.interval': `${intervalMs / 1000}s` }),
    'tallship.failover': failover,
    'tallship.failover.max-age': `${maxAgeMs / 1000}s`,
  };
}

export function createDatabase(setup: Setup): UserAction {
  return async (audience) => {
    await audience.store.update((tx) => {
      const cluster = tx.view.cluster();
      const lease = setup.standbyRenewal === true ? { standbyRenewal: true } : { fenceLeaseMs };
      const settings = { ...lease, copyIntervalMs: setup.intervalMs };
      if (cluster !== undefined) tx.patch('CLUSTER', cluster.id, { spec: { ...cluster.spec, ...settings } });
    });
    const volumeLabels = setup.isLabelledAtFirst ? labelsOf(setup) : {};
    const { sources, sharedOrder: order } = setup;
    // The path tells the cluster that this service, and no other, is a database server.
    const targetOf = (source: string): string => (order && source === sources[0] ? '/var/lib/mysql' : `/${source}`);
    const mounts = sources.map(
      (source) => ({ type: 'VOLUME', source, target: targetOf(source), volumeLabels }) as const,
    );
    const task = { container: { image: 'image:1', mounts }, restart: { delayMs: 500 } };
    // A reboot may fail an update, which would then rightly stay paused.
    const update = { failureAction: 'FAILURE_CONTINUE', ...(order && { order }) } as const;
    await ask(audience, 'CREATE', { service: { spec: { name: 'db', replicas: 1, task, update } } });
    for (const name of order === undefined ? [] : ['app', 'proxy']) {
      const shared = mounts.slice(0, 1).map((mount) => ({ ...mount, target: '/files', readOnly: name === 'proxy' }));
      const container = { image: name, mounts: shared, healthCheck: { test: ['CMD', 'true'] } };
      const spec = { name, replicas: 2, task: { ...task, container }, update };
      await ask(audience, 'CREATE', { service: { spec } });
    }
    return `a database: ${JSON.stringify(setup)}`;
  };
}

export function label({ sources }: Setup, addLabels: Labels): UserAction {
  return async ({ store }) => {
    for (const name of sources)
      await store.update((tx) => updateVolumeLabels(tx, { name, addLabels, removeLabels: [] }));
    return `the labels ${JSON.stringify(addLabels)}`;
  };
}

export const configureBackups: UserAction = async ({ term }) => {
  const s3 = { url: 'http://127.0.0.1/bucket', accessKeyId: 'id', secretAccessKey: 'secret' };
  const request = decode('ConfigureBackupsRequest', encode('ConfigureBackupsRequest', { target: { s3 } }));
  await term.backups.configure(request, 'user', signal);
  return 'backups';
};

export const backUp: UserAction = async ({ term }) => `backup ${(await term.backups.run(newId(), 'user')).id}`;

export function promote({ sources }: Setup): UserAction {
  return async (audience) => {
    const { store, world } = audience;
    const node = world.chance(0.3) ? (pickWorker(audience)?.id ?? '') : '';
    // Users also confirm that a host is off when it is only cut off.
    const request = { id: newId(), source: world.pick(sources) ?? '', node, isConfirmed: world.chance(0.6) };
    const { phase, to } = await promoteVolume(store, { ...request, dryRun: false });
    return `promotion ${request.id} on ${to}: ${String(phase)}`;
  };
}

function pickWorker({ store, world }: UserContext): Node | undefined {
  return world.pick(
    store
      .view()
      .list('NODE')
      .filter(({ spec }) => spec.role === 'WORKER'),
  );
}

async function restore({ term }: UserContext, fields: StartRestoreRequestInput): Promise<string> {
  const request = decode('StartRestoreRequest', encode('StartRestoreRequest', { id: newId(), ...fields }));
  const { id, subject, items } = await term.restores.start(request, 'user', signal);
  return `restore ${id} of ${subject} on ${items[0]?.hostname}`;
}

/** A restore of one of two volumes would leave the database with files of different times. */
function restoreActions({ sources: [source = '', other] }: Setup): UserAction[] {
  const rehearse: UserAction = (audience) => restore(audience, { source, name: `trial${audience.world.count}` });
  const replace: UserAction = (audience) => {
    const { store, world } = audience;
    const backup = world.chance(0.5) ? (world.pick(store.view().list('BACKUP_RUN'))?.id ?? '') : '';
    return restore(audience, { source, backup, node: world.chance(0.4) ? (pickWorker(audience)?.id ?? '') : '' });
  };
  const undo: UserAction = async (audience) => {
    const earlier = audience.world.pick(audience.store.view().list('RESTORE'));
    return earlier && restore(audience, { undo: earlier.id });
  };
  const cancel: UserAction = async ({ term }) => `an end of restore ${(await term.restores.cancel('', 'user')).id}`;
  return [
    backUp,
    rehearse,
    ...(other === undefined ? [backUp, replace, replace, replace, replace, undo, undo, cancel] : []),
  ];
}

export function userActionsOf(setup: Setup): UserAction[] {
  const [source = ''] = setup.sources;
  const move: UserAction = async (audience) => {
    const cancel = audience.world.chance(0.2);
    const request = { id: newId(), source, to: cancel ? undefined : pickWorker(audience), cancel, tryPlacement };
    await audience.store.update((tx) => applyMoveRequest(tx, request));
    return cancel ? 'no move' : `move ${request.id} to ${request.to?.id}`;
  };
  const drain: UserAction = async (audience) => {
    const { store, world } = audience;
    const view = store.view();
    const drained = view.list('NODE').find(({ spec }) => spec.role === 'WORKER' && spec.availability === 'DRAIN');
    const owner = view.get('NODE', view.get('VOLUME', source)?.ownerNodeId ?? '');
    const node = drained ?? (world.chance(0.7) ? owner : pickWorker(audience));
    const availability = drained === undefined ? 'DRAIN' : 'ACTIVE';
    if (node === undefined) return undefined;
    await ask(audience, 'UPDATE', { node: { id: node.id, spec: { ...node.spec, availability } } });
    return `node ${node.id} to be ${availability}`;
  };
  const redeploy =
    (name: string): UserAction =>
    async (audience) => {
      const service = audience.store.view().byName('SERVICE', name);
      if (service === undefined) return undefined;
      const task = { ...service.spec.task, forceUpdate: service.spec.task.forceUpdate + 1 };
      await ask(audience, 'UPDATE', { service: { id: service.id, spec: { ...service.spec, task } } });
      return name === 'db' ? 'a new task' : `new tasks of ${name}`;
    };
  const relabel: UserAction = (audience) => {
    const { world } = audience;
    const copies = world.pick([1, 2, 2, 3]) ?? 1;
    const failover = copies > 1 && world.chance(0.7) ? setup.failover : 'manual';
    return label(setup, labelsOf({ ...setup, copies, failover }))(audience);
  };
  const restores = setup.hasBackups ? restoreActions(setup) : [];
  const updates = setup.sharedOrder === undefined ? [] : ['app', 'app', 'proxy', 'proxy'].map(redeploy);
  return [move, move, drain, redeploy('db'), relabel, relabel, promote(setup), promote(setup), ...restores, ...updates];
}
