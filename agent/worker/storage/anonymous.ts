import type { AnonymousMount } from '../../../proto/gen/tallship/v1/AnonymousMount.ts';
import type { SlotMount } from '../../../proto/gen/tallship/v1/SlotMount.ts';
import { normalizeSource, optionsOf, type Task } from '../../../proto/model/index.ts';
import { exactImageOf } from '../../../proto/model/data/database-upgrades.ts';
import { obstacleToCopies, volumeOptionsOf } from '../../../proto/model/data/replication-options.ts';
import type { AnonymousSlots } from '../../../proto/model/data/volume-move.ts';
import type { MountSpec } from '../../runtime/config.ts';
import type { Container } from '../../runtime/index.ts';
import type { VolumeStore } from '../../volume/index.ts';
import type { Copies } from './copies.ts';
import type { StorageState } from './state.ts';

/**
 * Passes a slot's anonymous volumes from each of its tasks to the next, until the service is removed. A volume that holds a database is
 * kept even then. A volume that a task does not mount stays the slot's, so that a rollback finds it.
 */
export class AnonymousVolumes {
  readonly #slots: StorageState['anonymous'];
  readonly #volumes: VolumeStore;
  readonly #copies: Copies;
  /** The slots whose removal is not yet on disk. They stay listed, so that the leader asks again after a power failure. */
  readonly #removing = new Set<string>();

  constructor(state: StorageState, volumes: VolumeStore, copies: Copies) {
    this.#copies = copies;
    this.#slots = state.anonymous;
    this.#volumes = volumes;
  }

  /** Records the anonymous volumes of a task's container. A container that has never started adds missing entries, but replaces none. */
  record(task: Task, { mounts, config, startedAt }: Container): void {
    for (const [target, name] of startedAt === '' ? [] : Object.entries(this.#of(slotOf(task)))) {
      // Another mount at the path says nothing about the image.
      const mayBeDeclared = mounts.some(({ destination }) => destination === target);
      this.#copies.update(name, { unmountedByImage: mayBeDeclared ? undefined : exactImageOf({ task: task.spec }) });
    }
    const own = mounts.filter(({ name }, at) => {
      const spec = config.mounts?.[at];
      return spec?.type === 'volume' && (spec.source === '' || Object.values(this.#of(slotOf(task))).includes(name));
    });
    if (own.length === 0) return;
    const found = Object.fromEntries(own.map(({ destination, name }) => [destination, name]));
    const known = this.#of(slotOf(task));
    this.#slots.set(slotOf(task), startedAt === '' ? { ...found, ...known } : { ...known, ...found });
    const { disposable, disposableMounts, oneOff } = optionsOf(task);
    for (const [target, name] of Object.entries(found)) {
      this.#copies.update(name, { isDisposable: disposable || disposableMounts.includes(target) || oneOff });
      if (disposable || disposableMounts.includes(target)) continue;
      this.#copies.update(name, { anonymous: { service: task.serviceName, slot: task.slot, target } });
    }
  }

  /**
   * Takes over the anonymous volumes that the leader has recorded for the task's slot, which may come from another node or an earlier
   * service.
   */
  assign(task: Task): void {
    const names = task.storage?.anonymous?.namesByTarget;
    if (names !== undefined) this.#slots.set(slotOf(task), { ...this.#of(slotOf(task)), ...names });
  }

  namesOf(task: Task): string[] {
    return Object.values(this.#of(slotOf(task)));
  }

  select(slots: readonly string[]): AnonymousSlots {
    return Object.fromEntries(slots.filter((slot) => this.#hasCurrent(slot)).map((slot) => [slot, this.#of(slot)]));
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

  /**
   * Whether a task with these mounts has a replicated volume. If so, its anonymous volumes are replicated too, and belong in the btrfs
   * pool.
   */
  belongsInPool(mounts: readonly MountSpec[]): boolean {
    return mounts.some(
      (mount) =>
        mount.type === 'volume' &&
        mount.source !== '' &&
        (volumeOptionsOf(mount.labels ?? {}).copies > 1 || this.#volumes.isPooled(mount.source)),
    );
  }

  /** Creates the slot's missing anonymous volumes in the btrfs pool, because moving them there later would restart the task. */
  async createInPool(task: Task, mounts: readonly MountSpec[], declared: readonly string[]): Promise<void> {
    const { disposable, disposableMounts } = optionsOf(task);
    const taken = new Set(mounts.map(({ target }) => normalizeSource(target)));
    const implied = declared
      .filter((target) => target.startsWith('/') && !taken.has(normalizeSource(target)))
      .map((target): MountSpec => ({ type: 'volume', source: '', target }));
    for (const mount of disposable || task.slot === 0 ? [] : [...mounts, ...implied]) {
      const target = normalizeSource(mount.target);
      const known = this.#of(slotOf(task));
      if (mount.type !== 'volume' || mount.source !== '' || Object.hasOwn(known, target)) continue;
      const { labels = {}, driver = '', driverOptions: options = {} } = mount;
      if (disposableMounts.includes(target) || obstacleToCopies(labels, { driver, options }) !== undefined) continue;
      const { name } = await this.#volumes.ensure({ name: '', driver, driverOptions: options, labels, isPooled: true });
      this.#slots.set(slotOf(task), { ...this.#slots.get(slotOf(task)), [target]: name });
    }
  }

  mountsByName(): Map<string, SlotMount> {
    const mounts = [...this.#slots.keys()].flatMap((key) => {
      const [serviceId = '', slot] = key.split('.');
      return Object.entries(this.#of(key)).map(([target, name]) => {
        const { unmountedByImage } = this.#copies.get(name);
        return [
          name,
          { serviceId, slot: Number(slot), target, ...(unmountedByImage && { unmountedByImage }) },
        ] as const;
      });
    });
    return new Map(mounts);
  }

  /**
   * Lists the slots that have a current anonymous volume. A slot is forgotten only when all its volumes are deleted, because an undo can
   * make an outdated volume current again.
   */
  slots(): string[] {
    for (const slot of this.#slots.keys()) {
      const names = Object.values(this.#slots.get(slot) ?? {});
      const isGone = names.every((name) => this.#volumes.find(name) === undefined);
      if (isGone && !this.#removing.has(slot)) this.#slots.delete(slot);
    }
    return [...this.#slots.keys()].filter((slot) => this.#removing.has(slot) || this.#hasCurrent(slot));
  }

  /**
   * Removes the services' anonymous volumes that no container uses, except databases. A failure in one slot does not hold up the others.
   * Calls `onDone` after each slot.
   */
  async remove(serviceIds: readonly string[], onDone: () => void): Promise<void> {
    const slots = [...this.#slots.keys()].filter(
      (slot) => !this.#removing.has(slot) && serviceIds.some((id) => slot.startsWith(`${id}.`)),
    );
    await Promise.all(
      slots.map(async (slot) => {
        if (this.#hasCurrent(slot)) this.#removing.add(slot);
        await this.#removeSlot(slot).finally(() => this.#removing.delete(slot));
        onDone();
      }),
    );
  }

  /**
   * Moves an anonymous volume of a removed service to the trash if no slot uses it. Such a volume is an outdated copy, or has had no task
   * since a failover.
   */
  async removeUnused(name: string, mount: AnonymousMount): Promise<void> {
    const isStale = this.#copies.get(name).mark?.isStale === true;
    const [slot = ''] = [...this.#slots].find(([, names]) => Object.values(names).includes(name)) ?? [];
    if (this.#volumes.find(name) === undefined || (slot !== '' && !isStale)) return;
    if (this.#volumes.users(name).length > 0 || this.#isDatabase(name)) return;
    await this.#volumes.remove(name, { keepFor: { ...mount, serviceId: slot.split('.')[0] ?? '', isStale } });
  }

  /** Removes a slot's unused volumes. They go to the trash unless they are disposable, because the user has not asked to delete them. */
  async #removeSlot(slot: string): Promise<void> {
    const [serviceId = '', number] = slot.split('.');
    const mounts = Object.entries(this.#of(slot));
    const unused = mounts.filter(([, name]) => this.#volumes.users(name).length === 0);
    for (const [target, name] of unused) {
      // Fall back to the service ID as the name, because a volume that was moved here has no record of its service's name until a task has
      // used it.
      const { anonymous, isDisposable = false } = this.#copies.get(name);
      const keepFor = { service: anonymous?.service ?? serviceId, serviceId, slot: Number(number), target };
      if (!this.#isDatabase(name)) await this.#volumes.remove(name, isDisposable ? {} : { keepFor });
    }
    if (unused.length === mounts.length) this.#slots.delete(slot);
  }

  #isDatabase(name: string): boolean {
    // Search the volume for a database again only if it has an `anonymous` record. A disposable volume is never searched, and a volume from
    // another node was searched when it arrived, even if no task has used it here.
    if (this.#copies.get(name).anonymous !== undefined) this.#copies.search(name);
    return this.#copies.get(name).database !== undefined;
  }

  #hasCurrent(slot: string): boolean {
    return Object.keys(this.#of(slot)).length > 0;
  }

  #of(slot: string): Record<string, string> {
    const entries = Object.entries(this.#slots.get(slot) ?? {});
    const isCurrent = (name: string): boolean =>
      this.#volumes.find(name) !== undefined && this.#copies.get(name).mark?.isStale !== true;
    return Object.fromEntries(entries.filter(([, name]) => isCurrent(name)));
  }
}

function slotOf({ serviceId, slot }: Task): string {
  return `${serviceId}.${slot}`;
}
