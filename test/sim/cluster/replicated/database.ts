import type { Container } from '../../../../agent/runtime/index.ts';
import type { Task } from '../../../../proto/model/index.ts';
import type { SimulatedHost } from '../../agent/host.ts';
import type { Inode } from '../../machine/disk.ts';
import { fileOf, volumeRoot, type Row, type Rows } from './rows.ts';

/** The history of a service's volumes between two failovers or restores. */
export interface History {
  last: Row;
}

const pauseMsMax = 800;

/** A process that appends each row to all of its volumes at once, and syncs it. It keeps its files open, so they may be renamed. */
export class Database {
  readonly host: SimulatedHost;
  readonly task: Task;
  readonly history: History;
  readonly #containerId: string;
  readonly #files: readonly Inode[];
  readonly #rows: Rows;

  constructor(host: SimulatedHost, task: Task, container: Container, history: History, rows: Rows) {
    const { disk } = host.machine;
    const paths = container.mounts.map(({ name }) => fileOf(`${volumeRoot}/${name}`));
    this.host = host;
    this.task = task;
    this.history = history;
    this.#containerId = container.id;
    this.#files = paths.map((path) => disk.find(path) ?? disk.create(path));
    this.#rows = rows;
    disk.syncNames();
    // Between the snapshots of two volumes is the worst moment.
    if (paths.length > 1 && host.pool !== undefined) host.pool.onCreate = () => this.#append();
    this.#write();
  }

  get isRunning(): boolean {
    return this.host.isOn && this.host.containers.find(this.#containerId)?.status === 'running';
  }

  #write(): void {
    if (!this.isRunning) return;
    const { world } = this.host.machine;
    world.after(world.between(0, pauseMsMax), () => this.#write());
    this.#append();
  }

  #append(): void {
    if (!this.isRunning || [...this.host.containers.frozen].some(({ ids }) => ids.includes(this.#containerId))) return;
    const row = this.#rows.append(this.history.last, this.host.machine.world.nowMs);
    this.history.last = row;
    for (const file of this.#files) {
      file.write(file.live.length, Buffer.from(`${row.number}\n`));
      file.sync();
    }
  }
}
