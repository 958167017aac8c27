import { join } from 'node:path';
import { Reconciler } from '../../proto/base/index.ts';
import { isEqual, type Task } from '../../proto/model/index.ts';
import { publishLog, type BusLog, type BusLogPorts } from '../legacy/bus-logs.ts';
import type { LogSource } from '../logs/index.ts';
import type { Container, Runtime } from '../runtime/index.ts';
import { LogLink, type LogLinkPorts } from './log-link.ts';
import { LogSpool, type LogOwner } from './log-spool.ts';

export interface LogShipperPorts extends LogLinkPorts, BusLogPorts {
  readonly runtime: Pick<Runtime, 'logSource'>;
  /** The agent's state directory, `/var/lib/tallship/agent` by default. */
  readonly directory: string;
  /** `host:port` of every manager. */
  readonly managers: () => readonly string[];
}

/** The copying of one task's log to one destination. */
interface Transfer {
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

interface TaskLog extends BusLog {
  /** Set while the transfers are stopped, for example to move the log's files to the spool. */
  isPaused: boolean;
  readonly transfers: Map<string, Transfer>;
  /** The destinations that have received the log's last line. */
  readonly complete: Set<string>;
}

/** The destination that stands for all managers that predate LogStore. */
const bus = 'bus';
const reviewPeriodMs = 1000;

/**
 * Copies the logs of tasks to every manager. The container's log files are the queue and each manager remembers its own cursor, so
 * a restart or an outage on either side neither loses nor repeats a line, and a slow manager delays no other.
 */
export class LogShipper {
  readonly #ports: LogShipperPorts;
  readonly #spool: LogSpool;
  readonly #links = new Map<string, LogLink>();
  readonly #logs = new Map<string, TaskLog>();
  readonly #startedMs: number;
  readonly #reviews: Reconciler;
  #destinations: readonly string[] = [];
  /** Whether a transfer has ended or a manager has restarted since the last `#review`, so that transfers may need to be started. */
  #mayLackTransfers = false;

  constructor(ports: LogShipperPorts) {
    const { clock } = ports;
    this.#ports = ports;
    this.#spool = new LogSpool(join(ports.directory, 'unsent-logs'), ports.nodeId, clock);
    this.#startedMs = clock.now();
    const onError = (error: unknown): void => ports.log.warn({ err: error }, 'cannot ship task logs');
    this.#reviews = new Reconciler({ clock, reconcile: () => this.#review(), periodMs: reviewPeriodMs, onError });
  }

  async start(): Promise<void> {
    for (const { owner, source } of await this.#spool.load()) this.add(owner, source);
    await this.#reviews.run();
  }

  /** Starts shipping a task's log once its container has started. Call it at every change of the task's status. */
  follow({ id: taskId, serviceId, slot, status }: Task): void {
    if (this.#logs.has(taskId) || status.containerId === '') return;
    const source = this.#ports.runtime.logSource(status.containerId);
    if (source !== undefined) this.add({ serviceId, taskId, slot }, source);
  }

  /** Continues a task's log when its container has started again, because a source ends with its run. */
  reopen({ id, config }: Container): void {
    const log = this.#logs.get(config.taskId ?? '');
    if (log === undefined || log.isPaused) return;
    log.source = this.#ports.runtime.logSource(id) ?? log.source;
    log.complete.clear();
    this.#reconcile(log);
  }

  /**
   * Prepares for the removal of a task's stopped container, and resolves when it may be removed. Log lines that a manager still lacks are
   * then sent from the spool, a directory that keeps the logs of removed tasks.
   */
  async stop(taskId: string): Promise<void> {
    const log = this.#logs.get(taskId);
    if (log === undefined || log.isPaused) return;
    await pause(log);
    if (this.#isComplete(log)) return this.#forget(taskId);
    try {
      log.source = await this.#spool.save(log.owner, log.source);
      log.isPaused = false;
      this.#reconcile(log);
    } catch (error) {
      this.#ports.log.warn({ err: error, task: taskId }, 'cannot keep the unsent logs of a removed task');
      await this.#forget(taskId);
    }
  }

  async close(): Promise<void> {
    await this.#reviews.stop();
    this.#destinations = [];
    await Promise.all([...this.#logs.values()].map(pause));
    for (const link of this.#links.values()) link.close();
  }

  /** Starts shipping a log from any source, including one that is not a container's. */
  add(owner: LogOwner, source: LogSource): void {
    const published = { position: '', atMs: this.#startedMs, stdout: '', stderr: '' };
    const log: TaskLog = { owner, source, published, isPaused: false, transfers: new Map(), complete: new Set() };
    this.#logs.set(owner.taskId, log);
    this.#reconcile(log);
  }

  async #forget(taskId: string): Promise<void> {
    const log = this.#logs.get(taskId);
    this.#logs.delete(taskId);
    if (log !== undefined) await pause(log);
    await this.#spool.remove(taskId).catch((error: unknown) => {
      this.#ports.log.warn({ err: error, task: taskId }, 'cannot delete the spooled logs of a task');
    });
  }

  #isComplete({ complete }: TaskLog): boolean {
    return this.#destinations.length > 0 && this.#destinations.every((one) => complete.has(one));
  }

  /** Follows changes of the managers, restarts failed transfers and trims the spool. */
  #review(): void {
    const managers = this.#ports.managers();
    for (const [address, link] of this.#links) {
      if (managers.includes(address)) continue;
      link.close();
      this.#links.delete(address);
    }
    for (const address of managers.filter((one) => !this.#links.has(one))) {
      this.#links.set(address, new LogLink(address, this.#ports, () => this.#rewind(address)));
    }
    const before = this.#destinations;
    this.#destinations = [...this.#links.values()].some(({ isLegacy }) => isLegacy) ? [...managers, bus] : managers;
    if (this.#mayLackTransfers || !isEqual(before, this.#destinations))
      for (const log of this.#logs.values()) this.#reconcile(log);
    this.#mayLackTransfers = false;
    this.#trimSpool();
  }

  /** Makes every task's transfer ask the manager again where its copy of the log ends. */
  #rewind(address: string): void {
    this.#mayLackTransfers = true;
    for (const { complete, transfers } of this.#logs.values()) {
      complete.delete(address);
      transfers.get(address)?.abort.abort();
    }
  }

  #trimSpool(): void {
    for (const taskId of this.#spool.taskIds()) {
      const log = this.#logs.get(taskId);
      if (log !== undefined && this.#isComplete(log)) void this.#forget(taskId);
    }
    for (const taskId of this.#spool.overflow(this.#ports.clock.now())) {
      this.#ports.log.warn({ task: taskId }, 'discarding logs of a removed task that not every manager has received');
      void this.#forget(taskId);
    }
  }

  #reconcile(log: TaskLog): void {
    const { transfers, complete } = log;
    for (const [destination, { abort }] of transfers) if (!this.#destinations.includes(destination)) abort.abort();
    for (const destination of complete) if (!this.#destinations.includes(destination)) complete.delete(destination);
    for (const destination of this.#destinations) {
      if (log.isPaused || transfers.has(destination) || complete.has(destination)) continue;
      const abort = new AbortController();
      transfers.set(destination, { abort, ended: this.#transfer(log, destination, abort.signal) });
    }
  }

  async #transfer(log: TaskLog, destination: string, signal: AbortSignal): Promise<void> {
    const link = this.#links.get(destination);
    const { source } = log;
    try {
      const hasEnded = await (link === undefined ? publishLog(log, this.#ports, signal) : send(log, link, signal));
      if (hasEnded && log.source === source) log.complete.add(destination);
    } catch (error) {
      if (!signal.aborted) this.#ports.log.warn({ err: error, task: log.owner.taskId }, 'cannot read the task log');
    } finally {
      log.transfers.delete(destination);
      this.#mayLackTransfers = true;
    }
  }
}

/**
 * Sends a log to one manager until its end. Returns false if the manager's copy does not end where expected, as after a power loss; the
 * next transfer then starts from the manager's cursor.
 */
async function send({ owner, source }: TaskLog, link: LogLink, signal: AbortSignal): Promise<boolean> {
  link.open();
  // Wait for output before asking the manager where its copy of the log ends. That costs each manager three lookups, which need not compete
  // with starting containers.
  if ((await source.hasOutput?.(signal)) === false) return true;
  let start = await link.append(owner, signal);
  for await (const batch of source.lines(start, signal)) {
    start = await link.append({ ...owner, ...batch, start }, signal);
    if (start.position !== batch.end.position) return false;
  }
  return true;
}

async function pause(log: TaskLog): Promise<void> {
  log.isPaused = true;
  const transfers = [...log.transfers.values()];
  for (const { abort } of transfers) abort.abort();
  await Promise.all(transfers.map(({ ended }) => ended));
}
