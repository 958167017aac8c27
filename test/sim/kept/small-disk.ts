import { dirname } from 'node:path';
import type { SimulatedHost } from '../agent/host.ts';
import { stateDirectory } from '../control-plane/disk.ts';

export const mebibyte = 2 ** 20;
export const capacityMiB = 9 * 1024;
/** What an agent leaves free by default. */
export const reserveMiB = capacityMiB / 10;
const volumesRoot = `${stateDirectory}/volumes`;

/** A directory with the rows of a service's mount. */
export interface Copy {
  readonly hostname: string;
  /** The volume or path, as `tsctl` names it. */
  readonly name: string;
  readonly directory: string;
  /** The service and its mount point, which the first row names. */
  readonly data: string;
  readonly rows: string;
  readonly isCheckpoint: boolean;
  readonly isPooled: boolean;
}

/** The last row ends with the size that the data is taken to have. */
export function sizeMiBOf(rows: string): number {
  return Number(rows.slice(rows.lastIndexOf(' ') + 1)) || 0;
}

/** Gives a host's disk a size, which its agent sees. The pool is another disk, which never fills. */
export class SmallDisk {
  /** The most that the disk has held. */
  peakMiB = 0;
  /** The checkpoints' copies that were there whenever the agent asked for the free space or deleted data. */
  readonly seen = new Map<string, Copy>();
  /** The data that has taken more of the disk from one such moment to the next. */
  readonly grown = new Set<string>();
  readonly host: SimulatedHost;
  #usedMiBByData = new Map<string, number>();

  constructor(host: SimulatedHost) {
    this.host = host;
    const { driver } = host.disk;
    const [measure, remove] = [driver.measure.bind(driver), driver.remove.bind(driver)];
    Object.assign(driver, {
      // Look before each deletion too, because an upgrade's copies come and go between two questions for the free space.
      remove: (...paths: string[]) => {
        if (paths.some((path) => this.#below(path).length > 0)) this.freeMiB();
        return remove(...paths);
      },
      measure: async (path: string) => ({ ...(await measure(path)), bytes: sum(this.#below(path)) * mebibyte }),
      spaceOf: (path: string) => {
        const disk = { bsize: mebibyte, files: 0, ffree: 0 };
        if (this.#isPooled(path)) return { ...disk, device: 2, blocks: 1e6, bavail: 1e6 };
        return { ...disk, device: 1, blocks: capacityMiB, bavail: Math.max(0, this.freeMiB()) };
      },
    });
  }

  /** Includes what is being staged, but not the snapshots of replication. */
  copies(): Copy[] {
    return this.#below('').filter(({ directory }) => !directory.startsWith(`${this.host.pool?.snapshotRoot}/`));
  }

  freeMiB(): number {
    const plain = this.copies().filter(({ isPooled }) => !isPooled);
    for (const copy of plain) if (copy.isCheckpoint) this.seen.set(copy.name, copy);
    const byData = new Map([...Map.groupBy(plain, ({ data }) => data)].map(([data, own]) => [data, sum(own)]));
    for (const [data, ownMiB] of byData) if (ownMiB > (this.#usedMiBByData.get(data) ?? 0)) this.grown.add(data);
    this.#usedMiBByData = byData;
    const usedMiB = sum(plain);
    this.peakMiB = Math.max(this.peakMiB, usedMiB);
    return capacityMiB - usedMiB;
  }

  /** The space that is free, or that checkpoints take. */
  roomMiB(): number {
    return capacityMiB - sum(this.copies().filter(({ isPooled, isCheckpoint }) => !isPooled && !isCheckpoint));
  }

  #below(root: string): Copy[] {
    const { machine, nodeId: hostname } = this.host;
    return machine.disk
      .list(root)
      .filter((name) => name === 'rows' || name.endsWith('/rows'))
      .map((file) => {
        const [directory, rows] = [dirname(`${root}/${file}`), machine.disk.read(`${root}/${file}`) ?? ''];
        const name = directory.replace(`${volumesRoot}/`, '').replace(/\/_data$/, '');
        const [data, isCheckpoint] = [rows.slice(0, rows.indexOf('\n')), name.startsWith('.checkpoint-')];
        return { hostname, name, directory, data, rows, isCheckpoint, isPooled: this.#isPooled(directory) };
      });
  }

  #isPooled(path: string): boolean {
    const { pool } = this.host;
    return path !== '/' && (path === pool?.snapshotRoot || pool?.holds(path) === true || this.#isPooled(dirname(path)));
  }
}

function sum(copies: readonly Copy[]): number {
  return copies.reduce((total, { rows }) => total + sizeMiBOf(rows), 0);
}
