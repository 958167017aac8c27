/** What the containers of the `kept` world do to their data, and the record of it. */
import assert from 'node:assert/strict';
import { Writable } from 'node:stream';
import { describeSource } from '../../../proto/model/index.ts';
import type { SimulatedHost } from '../agent/host.ts';
import type { Run } from '../incidents/programs.ts';
import { sizeMiBOf } from './small-disk.ts';
import { logged, roles, stacks } from './steps.ts';

export const services = stacks.flatMap((stack) => roles.map((role) => `${stack}_${role}`));
export const globalService = `${logged}_log`;

/** A container has found some rows in its mount, and has added one. */
export interface Write {
  readonly atMs: number;
  readonly hostname: string;
  readonly image: string;
  readonly found: string;
  readonly rows: string;
}

export function serviceOf(data: string): string {
  return data.replace(/[@:].*/, '');
}

export function stackOf(data: string): string {
  return data.replace(/_.*/, '');
}

/** Data is named by its service and mount point, such as `shop_db:/data`, whichever volume has it. A global service's has the host too. */
export class Writers {
  /** The sizes that the next writes give the data. */
  readonly resizes = new Map<string, number>();
  /** The data that `tsctl` means by a subject such as `volume shop_data`. */
  readonly dataBySubject = new Map<string, string>();
  /** The writes that jobs have had a database make, with the job's image. */
  readonly migrations: Write[] = [];
  readonly #writes = new Map<string, Write[]>();
  #count = 0;

  /** Adds a row to each mount of a container, unless it is frozen or an upgrade's temporary one. */
  write({ host, container, task }: Pick<Run, 'host' | 'container' | 'task'>, atMs: number): void {
    const service = task.serviceName;
    const isGlobal = service === globalService;
    if (
      !(isGlobal || services.includes(service)) ||
      [...host.containers.frozen].some(({ ids }) => ids.includes(container.id))
    )
      return;
    const { disk } = host.machine;
    for (const { name = '', source, destination: target } of container.mounts) {
      const data = `${service}${isGlobal ? `@${host.nodeId}` : ''}:${target}`;
      const found = disk.read(`${source}/rows`) ?? data;
      const rows = `${found}\n${(this.#count += 1)} ${this.resizes.get(data) ?? sizeMiBOf(found)}`;
      this.resizes.delete(data);
      disk.put(`${source}/rows`, rows);
      disk.syncNames();
      this.#writes.set(data, [
        ...this.of(data),
        { atMs, hostname: host.nodeId, image: task.spec.container.image, found, rows },
      ]);
      const isAnonymous = task.spec.container.mounts.some((one) => one.target === target && one.source === '');
      const anonymous = isAnonymous ? { service, target, slot: 1 } : undefined;
      const subject = describeSource(name || source, anonymous);
      this.dataBySubject.set(subject, data);
      if (isGlobal) this.dataBySubject.set(`${subject} on ${host.nodeId}`, data);
    }
  }

  /** Has a database add a row for a job's image. Returns false if the database is frozen. */
  migrate(database: Pick<Run, 'host' | 'container' | 'task'>, image: string, atMs: number): boolean {
    const data = `${database.task.serviceName}:/data`;
    const { length } = this.of(data);
    this.write(database, atMs);
    const added = this.of(data).slice(length);
    this.migrations.push(...added.map((write) => ({ ...write, image })));
    return added.length > 0;
  }

  all(): string[] {
    return [...this.#writes.keys()];
  }

  of(data: string): readonly Write[] {
    return this.#writes.get(data) ?? [];
  }

  /** The writes since a time that have not found the rows of the write before. */
  jumpsOf(data: string, sinceMs: number): Write[] {
    return this.of(data).filter(({ atMs, found }, at, all) => atMs > sinceMs && found !== (all[at - 1]?.rows ?? data));
  }

  /** Whether these are all rows that the data had at a time, or all that a failover has left of them. Later ones may follow. */
  hasAllOf(data: string, rows: string, atMs: number): boolean {
    const all = this.of(data);
    const at = all.findLastIndex((write) => write.atMs < atMs);
    const [last, next] = [all[at], all[at + 1]];
    return rows.startsWith(last?.rows ?? data) || (next?.hostname !== last?.hostname && rows === next?.found);
  }
}

/** A runtime's exec methods. `dump` prints the rows of its container, and `load` stores what it reads. */
export function databaseCommands(host: SimulatedHost): object {
  const execs = new Map<string, { path: string; isDump: boolean; end: PromiseWithResolvers<number> }>();
  const execOf = (id: string) => execs.get(id) ?? assert.fail();
  const { disk } = host.machine;
  async function* dump(id: string): AsyncGenerator<{ stream: string; data: Buffer }> {
    const { path, isDump, end } = execOf(id);
    if (!isDump) return;
    yield { stream: 'stdout', data: Buffer.from(disk.read(path) ?? '') };
    end.resolve(0);
  }
  const load = (id: string): Writable =>
    new Writable({
      write(data: Buffer, _encoding, done) {
        disk.put(execOf(id).path, `${disk.read(execOf(id).path) ?? ''}${data.toString()}`);
        done();
      },
    }).on('finish', () => execOf(id).end.resolve(0));
  return {
    createExec(containerId: string, { command }: { readonly command: readonly string[] }) {
      const { config } = host.containers.find(containerId) ?? assert.fail();
      const { spec } = host.tasks.get(config.taskId ?? '') ?? assert.fail();
      const path = `${spec.container.mounts[0]?.volumeOptions['device']}/rows`;
      const id = String(execs.size);
      execs.set(id, { path, isDump: /\bdump\b/.test(command.join(' ')), end: Promise.withResolvers() });
      return { id };
    },
    startExec: async (id: string) => ({ stdin: load(id), output: dump(id), close: () => undefined }),
    waitExec: (id: string) => execOf(id).end.promise,
    getExec: () => ({ error: '' }),
    killExec: (id: string) => execOf(id).end.resolve(137),
  };
}
