/**
 * Records the anonymous volumes that slots have left behind. The rule is that a slot has left its volumes on all nodes but that of its
 * newest live task. The records outlast the tasks, which a scaling removes.
 */
import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import type { Node, Task, Volume } from '../../../proto/model/index.ts';
import { clusterVersion, storageOf, type Transaction, type View, type Write } from '../../store/index.ts';
import { anonymousVolumesOf } from '../inventory/anonymous.ts';
import { explainExcluded } from '../inventory/data-inventory.ts';
import { currentNodes, holdsSlot } from '../inventory/node-inventory.ts';
import { leftBehindOn, volumesOfSlot, type Slot } from '../inventory/slot-holders.ts';
import { operationOf } from '../kept/operations.ts';
import { dataOfVolume, forget, keep, recordOn } from '../kept/table.ts';
import { isLive, newestFirst } from '../tasks.ts';
import { currentCopies, isStaleOn, type Volumes } from '../volumes.ts';
import { recordDropped } from './dropped-volumes.ts';

/** Whether the task would start on volumes that its slot has left on the node, and that no user has chosen. */
export function returnsToOlder(view: View, task: Task, node: Node): boolean {
  return regainedOn(view, task, node).some(({ source }) => leftBehindOn(view, node, source));
}

/** The volumes that the slot has left on the node, except those whose place a move or a failover has given to another. */
function regainedOn(view: View, slot: Slot & Pick<Task, 'serviceName'>, node: Node): StorageEntry[] {
  const isDisplaced = ({ source, slotMount }: StorageEntry): boolean =>
    anonymousVolumesOf(slot, view).some(
      ({ id, anonymous, ownerNodeId }) =>
        id !== source && ownerNodeId === node.id && anonymous?.target === slotMount?.target,
    );
  return volumesOfSlot(view, node, slot).filter(
    (entry) => recordOn(view, node, entry.source)?.form === 'KEPT_LEFT_BEHIND' && !isDisplaced(entry),
  );
}

/** The writes that make the records agree with the slot being on `node`. */
export function recordSlotOn({ serviceId, slot }: Slot, node: Node, { view, nodes }: Volumes): Write[] {
  const service = view.get('SERVICE', serviceId);
  if (service === undefined || service.removing || slot === 0 || clusterVersion(view) < 6) return [];
  const own = { serviceId, serviceName: service.spec.name, slot };
  const leave = (former: Node): Write[] =>
    volumesOfSlot(view, former, own).flatMap(({ source, slotMount }) => {
      const { target = '' } = { ...slotMount };
      if (isTracked(view, former, source) || explainExcluded(service, source, target) !== '') return [];
      const of = dataOfVolume(source, { anonymous: { service: own.serviceName, slot, target } });
      const place = { nodeId: former.id, hostname: former.description.hostname, location: source };
      return (tx: Transaction): void => {
        const operation = operationOf(tx, 'CAUSE_RESCHEDULING', `${serviceId} ${former.id}`);
        keep(tx, { ...place, form: 'KEPT_LEFT_BEHIND', of, operation, keptAtMs: tx.nowMs, writesPassedOn: false });
      };
    });
  const regain =
    ({ source }: StorageEntry): Write =>
    (tx) =>
      forget(tx, node.id, source);
  return [
    ...regainedOn(view, own, node).map(regain),
    ...nodes.filter((other) => other.id !== node.id && holdsSlot(view, other, own)).flatMap(leave),
  ];
}

/** Whether a record says already what the copy is. A volume that is being moved has a current copy, and is on two nodes. */
function isTracked(view: View, node: Node, source: string): boolean {
  const volume = view.get('VOLUME', source);
  if (volume !== undefined && (currentCopies(volume).length > 0 || isStaleOn(volume, node.id))) return true;
  // An unmounted volume is left behind too, because a task that mounts the path again gets a new one.
  return ![undefined, 'KEPT_UNMOUNTED'].includes(recordOn(view, node, source)?.form);
}

/**
 * Applies the rule where no assignment does: when a slot's new task ends while the previous one still runs, when a node reports a volume
 * late, and when a restore or a move leads a slot without a task to a node.
 */
export class LeftVolumes {
  /** As `<service id>.<slot>`. */
  readonly #dirtySlots = new Set<string>();
  readonly #arrivals: Volume[] = [];
  readonly #reports: { readonly nodeId: string; readonly sources: readonly string[] }[] = [];
  #version = 0;

  taskEnded({ serviceId, slot }: Slot): void {
    this.#dirtySlots.add(`${serviceId}.${slot}`);
  }

  slotsReported(slots: readonly string[], previous: readonly string[]): void {
    for (const key of new Set(slots).difference(new Set(previous))) this.#dirtySlots.add(key);
  }

  entriesChanged(nodeId: string, sources: readonly string[]): void {
    if (sources.length > 0) this.#reports.push({ nodeId, sources });
  }

  volumeChanged(volume: Volume, previous: Volume | undefined): void {
    if (volume.anonymous && volume.ownerNodeId !== (previous?.ownerNodeId ?? '')) this.#arrivals.push(volume);
  }

  takeWrites(volumes: Volumes): Write[] {
    const { view } = volumes;
    if (this.#version !== clusterVersion(view))
      for (const node of currentNodes(view)) {
        const { anonymousSlots, entries } = storageOf(view, node);
        this.slotsReported(anonymousSlots, []);
        this.entriesChanged(
          node.id,
          entries.map(({ source }) => source),
        );
      }
    this.#version = clusterVersion(view);
    const ownerIds = new Map(
      this.#arrivals.splice(0).map(({ anonymous, ownerNodeId }) => {
        const service = view.byName('SERVICE', anonymous?.service ?? '');
        return [`${service?.id}.${anonymous?.slot}`, ownerNodeId];
      }),
    );
    const writes = [...this.#dirtySlots.union(ownerIds)].flatMap((key) => {
      const [serviceId = '', number] = key.split('.');
      const slot = Number(number);
      const tasks = view.tasksOfSlot(serviceId, { slot, nodeId: '' });
      const [task] = newestFirst(tasks.filter((one) => isLive(one) && one.nodeId !== ''));
      const node = view.get('NODE', task?.nodeId ?? ownerIds.get(key) ?? '');
      return node === undefined ? [] : recordSlotOn({ serviceId, slot }, node, volumes);
    });
    this.#dirtySlots.clear();
    const dropped = this.#reports.splice(0).flatMap(({ nodeId, sources }) => {
      const node = view.get('NODE', nodeId);
      return node === undefined || this.#version < 6
        ? []
        : sources.flatMap((source) => recordDropped(view, node, source));
    });
    return [...dropped, ...writes];
  }
}
