import { follow, type Clock, type Log, type Running } from '../../../proto/base/index.ts';
import type { Labels } from '../../../proto/model/data/replication-options.ts';
import { isBeingRestored } from '../../../proto/model/backups/restore.ts';
import { clusterVersion, type ChangeEvent, type Store, type Transaction, type View } from '../../store/index.ts';
import { declarationsOf, namedMountsOf } from './labels.ts';
import { isKnownVolume, liveServices } from './presence.ts';

export interface SettingsFollowerOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
}

type Write = (tx: Transaction) => void;

/**
 * Starts the component that updates `VolumeSettings` for changes that come from no request: labels that nodes report, and deleted
 * volumes.
 */
export function startSettingsFollower({ store, clock, log }: SettingsFollowerOptions): Running {
  let isAllDirty = true;
  let mayBeUnused = true;
  const dirtyNodes = new Set<string>();
  const note = ({ kind, action, object, previous }: ChangeEvent): void => {
    if (kind === 'NODE_STORAGE') dirtyNodes.add(object.id);
    if (kind === 'CLUSTER') isAllDirty ||= object.formatVersion !== previous?.formatVersion;
    if (kind === 'NODE_STORAGE' || kind === 'VOLUME' || (kind === 'SERVICE' && action === 'removed'))
      mayBeUnused = true;
    if (kind === 'RESTORE') mayBeUnused ||= object.work === undefined;
    if (kind === 'DEPLOYMENT') mayBeUnused ||= object.status.state !== 'DEPLOYMENT_RUNNING';
  };
  const work = async (): Promise<undefined> => {
    const view = store.view();
    if (clusterVersion(view) >= 3) {
      const nodeIds = isAllDirty ? view.list('NODE_STORAGE').map(({ id }) => id) : [...dirtyNodes];
      const writes = [
        ...(isAllDirty ? seedsOfServices(view) : []),
        ...nodeIds.flatMap((id) => seedsOfNode(id, view)),
        ...(mayBeUnused ? removals(view) : []),
      ];
      if (writes.length > 0) await store.updateMany(writes, (tx, write) => write(tx));
    }
    isAllDirty = mayBeUnused = false;
    dirtyNodes.clear();
    return undefined;
  };
  return follow({
    source: store.watch(),
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot update the labels of volumes; retrying'),
    follower: {
      observe(batch) {
        if (batch.overflow) isAllDirty = mayBeUnused = true;
        else for (const event of batch.events) note(event);
      },
      work,
    },
  });
}

/**
 * Creates a volume's settings record from the labels that it was created with. Those labels count only if the cluster has no record yet.
 */
function seed(view: View, id: string, labels: Labels, declared: Labels): Write[] {
  if (Object.keys(labels).length === 0 || view.get('VOLUME_SETTINGS', id) !== undefined) return [];
  return [(tx) => tx.get('VOLUME_SETTINGS', id) ?? tx.put('VOLUME_SETTINGS', { id, labels, declared })];
}

/** Creates settings records from the volume labels in existing service specs, which an earlier release stored without acting on them. */
function seedsOfServices(view: View): Write[] {
  const declarations = liveServices(view).flatMap((service) => [...declarationsOf(service, view)]);
  return declarations.flatMap(([name, labels]) => seed(view, name, labels, labels));
}

function seedsOfNode(nodeId: string, view: View): Write[] {
  const entries = view.get('NODE_STORAGE', nodeId)?.entries ?? [];
  return entries.flatMap(({ source, labels }) => seed(view, source, labels?.byKey ?? {}, {}));
}

/** Whether a restore is about to bring the volume back, or a service that mounts it is about to be created. */
function isAwaited(name: string, view: View): boolean {
  if (isBeingRestored(view.list('RESTORE'), name)) return true;
  const deploys = view.list('DEPLOYMENT').filter(({ status }) => status.state === 'DEPLOYMENT_RUNNING');
  return [...view.list('RESTORE').map(({ work }) => work), ...deploys.flatMap(({ steps }) => steps)]
    .flatMap((planned) => planned?.services ?? [])
    .some((spec) => namedMountsOf({ id: '', spec }, view).some(([source]) => source === name));
}

/** Removes the settings of volumes that are gone, so that a new volume of the same name does not inherit the labels. */
function removals(view: View): Write[] {
  const isUnused = (id: string, at: View): boolean => !isKnownVolume(id, at) && !isAwaited(id, at);
  return view
    .list('VOLUME_SETTINGS')
    .filter(({ id }) => isUnused(id, view))
    .map(
      ({ id }) =>
        (tx) =>
          isUnused(id, tx.view) && tx.remove('VOLUME_SETTINGS', id),
    );
}
