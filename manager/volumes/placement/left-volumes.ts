/**
 * Records the anonymous volumes that slots have left behind. The rule is that a slot has left its volumes on all nodes but that of its
 * newest live task. The records outlast the tasks, which a scaling removes.
 */
import type { Node, Task } from '../../../proto/model/index.ts';
import { clusterVersion, storageOf, type Transaction, type View, type Write } from '../../store/index.ts';
import { anonymousMountsOf } from '../inventory/anonymous.ts';
import { explainExcluded } from '../inventory/data-inventory.ts';
import { currentNodes, holdsSlot } from '../inventory/node-inventory.ts';
import { leftBehindOn, volumesOfSlot, type Slot } from '../inventory/slot-holders.ts';
import { operationOf } from '../kept/operations.ts';
import { dataOfVolume, forget, keep, recordOn } from '../kept/table.ts';
import { isLive, newestFirst } from '../tasks.ts';
import { currentCopies, isStaleOn, type Volumes } from '../volumes.ts';

/** The volumes that the task's slot has left on the node, and that the task would use again there. */
export function regainedVolumesOf(view: View, task: Task, node: Node): string[] {
  const left = volumesOfSlot(view, node, task).filter(({ source }) => leftBehindOn(view, node, source));
  // A volume that has moved or failed over to the node takes the place of the one that was left there.
  const pinned = left.length === 0 ? [] : anonymousMountsOf(task, view).map(({ mount }) => mount.target);
  return left.filter(({ slotMount }) => !pinned.includes(slotMount?.target ?? '')).map(({ source }) => source);
}

/** The writes that make the records agree with the task being on `node`. */
export function recordSlotOn(task: Task, node: Node, { view, nodes }: Pick<Volumes, 'view' | 'nodes'>): Write[] {
  const service = view.get('SERVICE', task.serviceId);
  if (service === undefined || service.removing || clusterVersion(view) < 6) return [];
  const leave = (former: Node): Write[] =>
    volumesOfSlot(view, former, task).flatMap(({ source, slotMount: { target } = { target: '' } }) => {
      if (isTracked(view, former, source) || explainExcluded(service, source, target) !== '') return [];
      const of = dataOfVolume(source, { anonymous: { service: task.serviceName, slot: task.slot, target } });
      const place = { nodeId: former.id, hostname: former.description.hostname, location: source };
      return (tx: Transaction): void => {
        const operation = operationOf(tx, 'CAUSE_RESCHEDULING', `${service.id} ${former.id}`);
        keep(tx, { ...place, form: 'KEPT_LEFT_BEHIND', of, operation, keptAtMs: tx.nowMs, writesPassedOn: false });
      };
    });
  return [
    ...regainedVolumesOf(view, task, node).map((source) => (tx: Transaction) => forget(tx, node.id, source)),
    ...nodes.filter((other) => other.id !== node.id && holdsSlot(view, other, task)).flatMap(leave),
  ];
}

/** Whether a record says already what the copy is. A volume that is being moved has a current copy, and is on two nodes. */
function isTracked(view: View, node: Node, source: string): boolean {
  const volume = view.get('VOLUME', source);
  if (volume !== undefined && (currentCopies(volume).length > 0 || isStaleOn(volume, node.id))) return true;
  return recordOn(view, node, source) !== undefined;
}

/**
 * Applies the rule where no assignment does: when a slot's new task ends while the previous one still runs, and when a node reports a
 * volume late, as after it has joined the cluster again.
 */
export class LeftVolumes {
  /** As `<service id>.<slot>`. */
  readonly #dirtySlots = new Set<string>();
  #version = 0;

  taskEnded({ serviceId, slot }: Slot): void {
    this.#dirtySlots.add(`${serviceId}.${slot}`);
  }

  slotsReported(slots: readonly string[], previous: readonly string[]): void {
    for (const key of new Set(slots).difference(new Set(previous))) this.#dirtySlots.add(key);
  }

  takeWrites(volumes: Volumes): Write[] {
    const { view } = volumes;
    if (this.#version !== clusterVersion(view))
      for (const node of currentNodes(view)) this.slotsReported(storageOf(view, node).anonymousSlots, []);
    this.#version = clusterVersion(view);
    const writes = [...this.#dirtySlots].flatMap((key) => {
      const [serviceId = '', slot] = key.split('.');
      const tasks = slot === '0' ? [] : view.tasksOfSlot(serviceId, { slot: Number(slot), nodeId: '' });
      const [task] = newestFirst(tasks.filter((one) => isLive(one) && one.nodeId !== ''));
      const node = task && view.get('NODE', task.nodeId);
      return task === undefined || node === undefined ? [] : recordSlotOn(task, node, volumes);
    });
    this.#dirtySlots.clear();
    return writes;
  }
}
