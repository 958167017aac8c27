import { normalizeSource, type Task } from '../../../proto/model/index.ts';
import type { AnonymousSlots } from '../../../proto/model/volume-move.ts';
import type { MountSpec } from '../../runtime/config.ts';
import type { Container } from '../../runtime/index.ts';
import type { VolumeStore } from '../../volume/index.ts';
import type { StorageState } from './state.ts';

/** Passes a slot's anonymous volumes from each of its tasks to the next, until the service is removed. */
export class AnonymousVolumes {
  readonly #slots: StorageState['anonymous'];
  readonly #volumes: VolumeStore;

  constructor(state: StorageState, volumes: VolumeStore) {
    this.#slots = state.anonymous;
    this.#volumes = volumes;
  }

  /** Notes the anonymous volumes of a task's container. One that has never started only fills gaps. */
  record(task: Task, { mounts, config, startedAt }: Container): void {
    const own = mounts.filter(({ name }, at) => {
      const spec = config.mounts?.[at];
      return spec?.type === 'volume' && (spec.source === '' || Object.values(this.#of(slotOf(task))).includes(name));
    });
    if (own.length === 0) return;
    const found = Object.fromEntries(own.map(({ destination, name }) => [destination, name]));
    const known = this.#of(slotOf(task));
    this.#slots.set(slotOf(task), startedAt === '' ? { ...found, ...known } : { ...known, ...found });
  }

  select(slots: readonly string[]): AnonymousSlots {
    return Object.fromEntries(slots.filter((slot) => this.#slots.has(slot)).map((slot) => [slot, this.#of(slot)]));
  }

  has(task: Task): boolean {
    return this.#slots.has(slotOf(task));
  }

  /** The mounts, with the slot's volumes in place of new ones. `declared` are the image's `VOLUME` paths. */
  reuse(task: Task, mounts: readonly MountSpec[], declared: readonly string[]): MountSpec[] {
    const known = this.#of(slotOf(task));
    const targets = new Set(mounts.map(({ target }) => normalizeSource(target)));
    const implied = [...new Set(declared.map(normalizeSource))]
      .filter((target) => !targets.has(target) && Object.hasOwn(known, target))
      .map((target): MountSpec => ({ type: 'volume', source: '', target }));
    return [...mounts, ...implied].map((mount) =>
      mount.type === 'volume' && mount.source === '' && mount.target.startsWith('/')
        ? { ...mount, source: known[normalizeSource(mount.target)] ?? '' }
        : mount,
    );
  }

  /** Forgets slots whose volumes are gone, and lists the others. */
  slots(): string[] {
    for (const slot of this.#slots.keys()) if (Object.keys(this.#of(slot)).length === 0) this.#slots.delete(slot);
    return [...this.#slots.keys()];
  }

  /** Deletes those volumes of the services that no container uses. */
  async remove(serviceIds: readonly string[]): Promise<void> {
    const slots = [...this.#slots.keys()].filter((slot) => serviceIds.some((id) => slot.startsWith(`${id}.`)));
    for (const name of slots.flatMap((slot) => Object.values(this.#of(slot)))) {
      if (this.#volumes.users(name).length === 0) await this.#volumes.remove(name);
    }
  }

  #of(slot: string): Record<string, string> {
    const entries = Object.entries(this.#slots.get(slot) ?? {});
    return Object.fromEntries(entries.filter(([, name]) => this.#volumes.find(name) !== undefined));
  }
}

function slotOf({ serviceId, slot }: Task): string {
  return `${serviceId}.${slot}`;
}
