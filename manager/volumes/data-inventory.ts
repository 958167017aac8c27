/** Lists what a service writes to. All of it is data, unless the user has said otherwise or it is not the cluster's to keep. */
import type { AnonymousMount } from '../../proto/gen/tallship/v1/AnonymousMount.ts';
import type { StorageEntry } from '../../proto/gen/tallship/v1/StorageEntry.ts';
import { dataMountsOf, defaultOptions, isGlobal, normalizeSource, optionsOf } from '../../proto/model/index.ts';
import type { DataMount, Service, Task } from '../../proto/model/index.ts';
import { storageOf, type View } from '../store/index.ts';
import { anonymousMountsOf, mountsAnonymous } from './anonymous.ts';
import { newestFirst } from './tasks.ts';
import { slotsOf } from './users.ts';
import { writtenFilesOf } from './written-files.ts';

export interface DataEntry {
  readonly source: string;
  readonly target: string;
  readonly slot: number;
  /** Set for an anonymous volume. */
  readonly anonymous?: AnonymousMount;
  /** Set for an anonymous volume without a record, which only its node knows. */
  readonly nodeId?: string;
  /** Why the cluster does not protect it; empty if it does. */
  readonly exclusion: string;
}

const slotEntries = new WeakMap<readonly StorageEntry[], ReadonlyMap<string, readonly StorageEntry[]>>();

/** For each slot: its volumes and directories, the project files that it has written, and its anonymous volumes. */
export function dataOf(service: Service, view: View): DataEntry[] {
  const { name: serviceName, labels, task: spec, mode } = service.spec;
  const { disposable, disposableMounts } = optionsOf(service);
  const recorded = (isGlobal(mode) ? [0] : [...new Set([1, ...slotsOf(service, view)])]).flatMap((slot) => {
    const owner = { serviceId: service.id, serviceName, labels, slot, nodeId: '', spec, options: defaultOptions };
    return [...dataMountsOf(owner), ...writtenFilesOf(owner, view), ...anonymousMountsOf(owner, view)].map(
      ({ source, mount }: DataMount): DataEntry => {
        const { anonymous } = { ...view.get('VOLUME', source) };
        return { source, target: normalizeSource(mount.target), slot, exclusion: '', ...(anonymous && { anonymous }) };
      },
    );
  });
  const others = view
    .list('NODE')
    .flatMap(({ id }) => slotVolumesOn(id, service, view))
    .filter(({ source }) => !recorded.some((entry) => entry.source === source));
  return [...recorded, ...others].map((entry) =>
    disposable || [entry.source, entry.target].some((name) => disposableMounts.includes(name))
      ? { ...entry, exclusion: 'it is disposable' }
      : entry,
  );
}

/** The anonymous volumes that a node keeps for the service's slots. */
export function slotVolumesOn(nodeId: string, service: Service, view: View): DataEntry[] {
  const node = view.get('NODE', nodeId);
  if (node === undefined) return [];
  const { entries } = storageOf(view, node);
  const byService = slotEntries.get(entries) ?? Map.groupBy(entries, ({ slotMount }) => slotMount?.serviceId ?? '');
  slotEntries.set(entries, byService);
  return (byService.get(service.id) ?? []).flatMap(
    ({ source, slotMount: { slot, target } = { slot: 0, target: '' } }) => {
      const anonymous = { service: service.spec.name, slot, target };
      return { source, target, slot, anonymous, nodeId, exclusion: explainUnused(anonymous, nodeId, service, view) };
    },
  );
}

/** Whether the task mounts this anonymous volume, recorded or not. */
export function usesSlotVolume({ serviceId, slot, nodeId }: Task, source: string, view: View): boolean {
  const service = view.get('SERVICE', serviceId);
  if (service === undefined) return false;
  return slotVolumesOn(nodeId, service, view).some((entry) => entry.source === source && entry.slot === slot);
}

function explainUnused({ slot, target }: AnonymousMount, nodeId: string, service: Service, view: View): string {
  const { mode, replicas, task } = service.spec;
  if (isGlobal(mode)) return 'it is an anonymous volume of a global service; give it a name';
  if (optionsOf(service).oneOff) return 'it belongs to a one-off command';
  if (!mountsAnonymous(task, target)) return `the service now mounts something else at ${target}`;
  const tasks = view
    .tasksOfSlot(service.id, { slot, nodeId: '' })
    .filter(({ desiredState }) => desiredState !== 'REMOVE');
  const [latest] = newestFirst(tasks.filter((one) => one.nodeId !== ''));
  if (latest !== undefined) return latest.nodeId === nodeId ? '' : 'its task has moved to another node';
  return tasks.length > 0 || replicas === 0 || service.stopped ? '' : 'its replica was scaled away';
}
