import type { StorageInventory } from '../../../proto/gen/tallship/v1/StorageInventory.ts';
import type { StorageRequest } from '../../../proto/gen/tallship/v1/StorageRequest.ts';
import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import { dataMountsOf, isBindSource, sourceOnNode, type Task } from '../../../proto/model/index.ts';
import type { MoveStep } from '../../../proto/model/volume-move.ts';

/** The volumes and host paths of a simulated host. They survive power failures. */
export class SimulatedDisk {
  readonly states = new Map<string, StorageState>();
  readonly anonymousSlots = new Set<string>();
  readonly formerNodeIds: string[] = [];
  readonly tracked = new Set<string>();
  /** What tasks have written to each source. */
  readonly rows = new Map<string, readonly string[]>();
  canMove = true;
  readonly #staged = new Map<string, readonly string[]>();
  readonly #installed = new Set<string>();
  #probePaths: readonly string[] = [];

  inventory(): StorageInventory {
    const volumes = [...this.states.keys()].filter((source) => !isBindSource(source));
    const sources = new Set([...volumes, ...this.tracked, ...this.#probePaths]);
    return {
      entries: [...sources].map((source) => ({ source, state: this.states.get(source) ?? 'STORAGE_ABSENT' })),
      anonymousSlots: [...this.anonymousSlots],
      formerNodeIds: [...this.formerNodeIds],
      canMove: this.canMove,
      projectsDirectory: '/projects',
    };
  }

  handle({ probePaths, removedServiceIds }: StorageRequest): void {
    this.#probePaths = probePaths;
    for (const slot of this.anonymousSlots) {
      if (removedServiceIds.some((id) => slot.startsWith(`${id}.`))) this.anonymousSlots.delete(slot);
    }
  }

  remove(sources: readonly string[]): void {
    for (const source of sources) {
      this.rows.delete(source);
      this.states.set(source, 'STORAGE_REMOVED');
    }
  }

  applyMoveStep(step: MoveStep, sender: SimulatedDisk | undefined): void {
    const { id, type, sources } = step;
    if (type === 'receive' && step.pass !== 'verify')
      this.#staged.set(id + step.item, sender?.rows.get(step.item) ?? []);
    if (type === 'discard' && this.#installed.delete(id)) this.remove(sources);
    if (type === 'install') this.#install(step);
  }

  #install({ id, sources }: MoveStep): void {
    this.#installed.add(id);
    for (const source of sources) {
      this.rows.set(source, this.#staged.get(id + source) ?? []);
      this.states.set(source, 'STORAGE_USED');
      this.tracked.add(source);
    }
  }

  /** Creates what the task mounts. Returns false when required data is missing. */
  prepare(task: Task, hostname: string): boolean {
    const local = (source: string): string => sourceOnNode(source, { nodeId: task.nodeId, hostname });
    if (task.storage?.required.some((source) => !this.states.has(local(source)))) return false;
    for (const source of dataMountsOf(task).map((mount) => local(mount.source))) {
      if (isBindSource(source)) this.tracked.add(source);
      if (this.states.get(source) !== 'STORAGE_SHARED') this.states.set(source, 'STORAGE_USED');
    }
    if (task.spec.container.mounts.some(({ type, source }) => type === 'VOLUME' && source === '')) {
      this.anonymousSlots.add(`${task.serviceId}.${task.slot}`);
    }
    return true;
  }
}
