import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { deletedVolumeDays, type DeletedVolume } from '../../proto/model/data/deleted-volume.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { fsyncPath, readJsonIfValid, writeFileAtomic } from '../host/index.ts';
import type { StorageDriver } from './driver.ts';
import { checkName } from './options.ts';
import type { Staging } from './staging.ts';
import type { VolumeOrigin, VolumeStoreOptions } from './types.ts';
import { markKept } from './volume-file.ts';

/**
 * The prefix of deleted volumes; no volume's name starts with a dot. They stay in the store's directory, because the link to a subvolume of
 * the pool is relative.
 */
const prefix = '.deleted-';
const recordName = 'deleted.json';
const periodMs = 3600_000;
/**
 * How many IDs are remembered of services whose volumes skip the trash (see `waive`). They are kept only in memory, because losing one only
 * means that data is kept for longer.
 */
const waiversMax = 1000;

type TrashRecord = VolumeOrigin &
  Pick<DeletedVolume, 'deletedAt'> & { readonly volume: string; readonly leftMs: number };
type TrashOptions = VolumeStoreOptions & { readonly driver: StorageDriver; readonly staging: Staging };

/**
 * Keeps removed volumes for a while if the user did not ask to delete them. Each entry counts down with a timer, so a wrong system date
 * neither shortens nor extends its time.
 */
export class Trash {
  readonly #options: TrashOptions;
  /** The timer of each entry, by name. */
  readonly #entries = new Map<string, { readonly startedAtMs: number; readonly cancel: () => void }>();
  readonly #waivedServiceIds = new Set<string>();
  readonly #lock = new KeyedLock();

  constructor(options: TrashOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  open(): void {
    const { driver, root } = this.#options;
    for (const entry of driver.list(root)) if (entry.startsWith(prefix)) this.#schedule(entry.slice(prefix.length));
  }

  async close(): Promise<void> {
    await this.#lock.settled();
    for (const { cancel } of this.#entries.values()) cancel();
  }

  /** Lists the deleted volumes, except those in a pool that is not mounted. */
  async list(): Promise<DeletedVolume[]> {
    const { driver } = this.#options;
    const found: DeletedVolume[] = [];
    for (const [name, { startedAtMs }] of new Map(this.#entries)) {
      const record = this.#read(name);
      if (record === undefined) continue;
      const { volume: _, leftMs, ...origin } = record;
      const sizeBytes = await driver.sizeBytes(`${this.#pathOf(name)}/`);
      const expiresAt = new Date(startedAtMs + leftMs).toISOString();
      found.push({ name, ...origin, sizeBytes, expiresAt });
    }
    return found.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Writes the trash record into a volume's directory, before `add`. The record has no effect until `add` has renamed the directory. */
  async prepare(volume: string, origin: VolumeOrigin): Promise<void> {
    // Write no record if the user asked to delete the volumes, because a removal that is meant to free a full disk must not need to write.
    if (this.#waivedServiceIds.has(origin.serviceId)) return;
    const deletedAt = new Date(this.#options.clock.now()).toISOString();
    const record = { ...origin, volume, deletedAt, leftMs: deletedVolumeDays * 24 * 3600_000 };
    await writeRecord(join(this.#options.root, volume), record);
  }

  /**
   * Moves a volume into the trash. It renames the directory synchronously or throws, and the promise resolves once the rename is durable.
   */
  add(volume: string, { service, serviceId, isStale }: VolumeOrigin): Promise<void> {
    const { driver, root, staging } = this.#options;
    if (this.#waivedServiceIds.has(serviceId)) return staging.discard(join(root, volume));
    // Give an outdated copy of a volume a different name from the current copy, so that it cannot take the current copy's place after
    // `volume undelete`.
    const wanted = `${service}-${volume.slice(0, 12)}${isStale === true ? '-stale' : ''}`;
    let name = wanted;
    for (let count = 2; this.#entries.has(name); count += 1) name = `${wanted}-${count}`;
    checkName(name);
    driver.rename(join(root, volume), this.#pathOf(name));
    this.#schedule(name);
    return fsyncPath(root);
  }

  /** Moves an entry out of the trash, to the directory of a volume with the same name. The caller must have locked that volume. */
  takeOut(name: string): Promise<void> {
    const { driver, root, pool } = this.#options;
    return this.#lock.run(name, async () => {
      const [record, directory] = [this.#read(name), join(root, name)];
      if (record === undefined) throw noSuchEntry(name);
      if (driver.exists(directory) || pool?.holds(directory) === true)
        throw new AppError('conflict', `volume ${name} already exists`);
      await markKept(this.#pathOf(name), record.volume, { named: true });
      driver.rename(this.#pathOf(name), directory);
      this.#forget(name);
    });
  }

  remove(name: string): Promise<void> {
    return this.#lock.run(name, async () => {
      if (!this.#entries.has(name)) throw noSuchEntry(name);
      await this.#delete(name);
    });
  }

  /**
   * Deletes a removed service's volumes from the trash, as the user has asked. Volumes that its containers still use will skip the trash.
   */
  async waive(serviceId: string): Promise<void> {
    const [oldest = ''] = this.#waivedServiceIds.add(serviceId);
    if (this.#waivedServiceIds.size > waiversMax) this.#waivedServiceIds.delete(oldest);
    for (const name of this.#entries.keys())
      await this.#lock.run(name, async () => this.#read(name)?.serviceId === serviceId && this.#delete(name));
  }

  /**
   * Schedules the next reduction of an entry's remaining time. `elapsedMs` includes earlier periods that could not be recorded, for example
   * on a full disk.
   */
  #schedule(name: string, elapsedMs = periodMs): void {
    const { clock, log } = this.#options;
    const countDown = async (): Promise<void> => {
      const record = this.#read(name);
      if (record !== undefined && record.leftMs <= elapsedMs) return this.#delete(name);
      if (record !== undefined) await writeRecord(this.#pathOf(name), { ...record, leftMs: record.leftMs - elapsedMs });
      if (this.#entries.has(name)) this.#schedule(name);
    };
    const retry = (error: unknown): void => {
      log?.warn({ err: error, volume: name }, 'cannot update or remove a deleted volume');
      if (this.#entries.has(name)) this.#schedule(name, elapsedMs + periodMs);
    };
    const cancel = clock.after(periodMs, () => void this.#lock.run(name, () => countDown().catch(retry)));
    this.#entries.set(name, { startedAtMs: clock.now(), cancel });
  }

  async #delete(name: string): Promise<void> {
    const { staging, driver } = this.#options;
    await staging.discard(this.#pathOf(name)).finally(() => {
      if (!driver.exists(this.#pathOf(name))) this.#forget(name);
    });
  }

  #forget(name: string): void {
    this.#entries.get(name)?.cancel();
    this.#entries.delete(name);
  }

  #read(name: string): TrashRecord | undefined {
    return this.#entries.has(name) ? readJsonIfValid(join(this.#pathOf(name), recordName)) : undefined;
  }

  #pathOf(name: string): string {
    return join(this.#options.root, prefix + name);
  }
}

function writeRecord(directory: string, record: TrashRecord): Promise<void> {
  return writeFileAtomic(join(directory, recordName), JSON.stringify(record));
}

function noSuchEntry(name: string): AppError {
  return new AppError('notFound', `no such deleted volume: ${name}`);
}
