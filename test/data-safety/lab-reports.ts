import * as lab from '../../deploy/lab/index.ts';
import type { BackupItem, BackupRun } from '../../proto/model/backups.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { RestoreStatus } from '../../proto/model/restore.ts';
import { connect, toAppError } from '../../proto/rpc/index.ts';
import { tsctl, waitLimitMs, type Cluster } from '../e2e/cluster.ts';
import { databases, volumeName, type Database } from './commands.ts';
import type { Ledgers, Loss, Rows } from './ledger.ts';
import { rewindOfFailover, rewindOfRestore } from './reports.ts';

/** Reading a kept copy starts a container, so older losses are no longer checked. */
const lossesMax = 3;

interface Request {
  readonly sinceMs: number;
  /** The ID of the restore that it undoes. */
  readonly undo?: string;
  readonly isRehearsal?: boolean;
}

/** Tells the ledgers which losses a lab's cluster reports, and reads the copies that it keeps. */
export class LabReports {
  readonly #cluster: Cluster;
  readonly #ledgers: Ledgers;
  readonly #restores = new Map<string, Request>();
  #request: Request = { sinceMs: 0 };

  constructor(cluster: Cluster, ledgers: Ledgers) {
    this.#cluster = cluster;
    this.#ledgers = ledgers;
  }

  /** The IDs of the restores that can be undone, oldest first. */
  get restoreIds(): string[] {
    return [...this.#restores].flatMap(([id, { isRehearsal }]) => (isRehearsal ? [] : id));
  }

  /** Call this before a restore command. The next new restore is taken for its result. */
  expectRestore(request: Omit<Request, 'sinceMs'>): void {
    this.#request = { ...request, sinceMs: Date.now() };
  }

  /** Returns the latest restore. */
  async collect(): Promise<RestoreStatus | undefined> {
    const [status, copies] = await Promise.all([
      this.#latestRestore(),
      this.#json<VolumeCopy[]>('volume', 'ls', '--cluster'),
    ]);
    const failover = copies.find(({ source, protection }) => source === volumeName && protection)?.protection
      ?.lastFailover;
    if (failover !== undefined) this.#ledgers.postgres.rewound(rewindOfFailover(failover));
    if (status === undefined) return undefined;
    const request = this.#restores.get(status.id) ?? this.#request;
    this.#restores.set(status.id, request);
    // A rehearsal excuses no loss.
    if (status.isSwitched && request.isRehearsal !== true) await this.#report(status, request);
    return status;
  }

  backups(): Promise<BackupRun[]> {
    return this.#json('backup', 'ls');
  }

  async checkKept(image: string, sqliteSource: string): Promise<void> {
    for (const database of databases) {
      const ledger = this.#ledgers[database];
      for (const loss of ledger.losses.slice(-lossesMax))
        ledger.expectKept(loss, await this.#read(database, loss, image, sqliteSource));
    }
  }

  async #report({ id, backupId, items }: RestoreStatus, { sinceMs, undo }: Request): Promise<void> {
    const saved: BackupItem[] = (await this.backups()).find((run) => run.id === backupId)?.items ?? [];
    for (const item of items) {
      const { source } = item.data;
      const timeMs = saved.find(({ sources }) => sources[0]?.source === source)?.capturedAtMs ?? NaN;
      const to = undo === undefined ? { timeMs } : { undo: `restore ${undo}` };
      const rewind = rewindOfRestore(item, { id: `restore ${id}`, sinceMs, atMs: Date.now(), to });
      if (source === volumeName) this.#ledgers.postgres.rewound(rewind);
      else if (source.endsWith('/data')) this.#ledgers.sqlite.rewound(rewind);
    }
  }

  async #read(database: Database, { rewind }: Loss, image: string, path: string): Promise<Map<string, Rows>> {
    const { keptOn, keptAs } = rewind;
    const list = database === 'postgres' ? `tsctl volume ls --quiet | grep ^${volumeName}` : `ls -d ${path}*`;
    const { stdout } = await lab.execResult(this.#cluster.lab, keptOn, ['sh', '-c', list]);
    const names = stdout.split('\n').filter(Boolean);
    const copies = new Map<string, Rows>();
    for (const name of names.includes(keptAs) ? [keptAs] : names) {
      const run = ['run', '--rm', '--network', 'none', '-v', `${name}:/kept:ro`, image, `read-${database}`];
      // Only `--node` lets a container mount a stale copy.
      const line = ['tsctl', '--node', keptOn, ...run];
      const result = await lab.execResult(this.#cluster.lab, 'h1', line, { timeoutMs: waitLimitMs });
      if (result.code !== 0 && name === keptAs) throw new Error(`cannot read ${name} on ${keptOn}: ${result.stderr}`);
      copies.set(name, parseRows(result.stdout.trim().split('\n')));
    }
    return copies;
  }

  /** The command prints a restore only as text, and only if it has waited for it. */
  async #latestRestore(): Promise<RestoreStatus | undefined> {
    const address = `unix:/proc/${await lab.initOf(this.#cluster.lab, 'h1')}/root/run/tallship/manager.sock`;
    const client = connect('Restores', { address });
    try {
      return await client.getRestore({}, { signal: AbortSignal.timeout(waitLimitMs) });
    } catch (error) {
      if (toAppError(error).code === 'notFound') return undefined;
      throw error;
    } finally {
      client.close();
    }
  }

  async #json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await tsctl(this.#cluster, [...args, '-o', 'json']));
  }
}

/** From lines such as `12|writer`. */
export function parseRows(lines: readonly string[]): Rows {
  return new Map(lines.map((line) => line.split('|')).map(([row, writer = '']) => [Number(row), writer]));
}
