import { SerialQueue, type Clock, type Log } from '../../../proto/base/index.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { noRequests } from '../../../proto/model/health/request-health.ts';
import {
  addTwoCounts,
  countRequests,
  sumRequests,
  type RequestStats,
} from '../../../proto/model/routes/request-stats.ts';
import { UnansweredRequests, type TimedFailures, type WaitingRequest } from '../../../proto/model/routes/unanswered.ts';
import {
  countOpen,
  failuresBetween,
  openRequests,
  parseReading,
  readingCommands,
  requestsBetween,
  type CountedService,
  type Reading,
} from './counters.ts';
import { forgetServedCommand } from './known-requests.ts';
import { parseWaiting, streamsCommand } from './waiting.ts';
import { WorkerConnection } from './worker-connection.ts';

export interface RequestCounterOptions {
  readonly files: { readonly workerSocket: string; readonly tasksMap: string };
  readonly services: () => readonly CountedService[];
  /** Receives successive readings of the current worker. */
  readonly onReading?: (before: Reading | undefined, after: Reading) => void;
  /** Called when no current worker has answered. */
  readonly onSilence?: (() => void) | undefined;
  readonly clock: Clock;
  readonly log: Pick<Log, 'debug'>;
}

/** How many streams are listed for each report, on average. A proxy that has more lists them less often. */
const streamsPerReportMax = 10_000;

/**
 * Counts the requests of this node's proxy. Every reload starts an HAProxy worker whose counters are zero, while the old worker finishes
 * its requests. Each worker is therefore read on a connection of its own, until it has no requests left.
 */
export class RequestCounter {
  readonly #options: RequestCounterOptions;
  readonly #queue = new SerialQueue();
  readonly #workers = new Map<WorkerConnection, Reading>();
  /** The last reading of the current worker, which may outlive its connection. */
  #current: Reading | undefined;
  #unreported: RequestStats[] = [];
  #failures: TimedFailures[] = [];
  #totals: RequestStats[] = [];
  /** The sums of `countRequests` over all reports, by service ID. */
  readonly #results = new Map<string, RequestCounts>();
  readonly #unanswered = new UnansweredRequests();
  #reportsUntilListing = 0;
  #isClosed = false;

  constructor(options: RequestCounterOptions) {
    this.#options = options;
  }

  /** The request totals since the agent started, as of the last `read`. Their `total` is as of the last `take`. */
  get totals(): readonly RequestStats[] {
    return this.#totals.map((stats) => ({ ...stats, total: this.#results.get(stats.serviceId) ?? noRequests }));
  }

  /** Reads the counters of all workers. Call it before and after every reload, so that no worker is missed. It never throws. */
  read(): Promise<void> {
    return this.#queue.run(() => this.#readWorkers());
  }

  /** Returns the request counts since the last call, and the requests that are open. */
  take(): Promise<RequestStats[]> {
    return this.#queue.run(async () => {
      const { services, clock } = this.#options;
      await this.#readWorkers();
      const waiting = await this.#listWaiting();
      const open = openRequests([...this.#workers.values()], services());
      const counted = sumRequests([...this.#unreported.splice(0), ...open]);
      const failures = this.#failures.splice(0);
      const all = waiting === undefined ? counted : this.#unanswered.count(counted, waiting, clock.now(), failures);
      for (const stats of all)
        this.#results.set(stats.serviceId, addTwoCounts(countRequests(stats), this.#results.get(stats.serviceId)));
      return all;
    });
  }

  /** Call it when the code behind a task has changed; see `forgetServedCommand`. It never throws. */
  forgetServed(): Promise<void> {
    return this.#queue.run(async () => {
      await this.#readWorkers();
      await Promise.allSettled(this.#workers.keys().map((connection) => connection.ask([forgetServedCommand])));
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#queue.settled();
    for (const connection of this.#workers.keys()) connection.close();
    this.#workers.clear();
  }

  async #readWorkers(): Promise<void> {
    await Promise.all([...this.#workers.keys()].map((connection) => this.#readWorker(connection)));
    const hasCurrent = (): boolean => this.#workers.values().some(({ isStopping }) => !isStopping);
    if (this.#isClosed || hasCurrent()) return;
    await this.#readWorker(new WorkerConnection(this.#options.files.workerSocket, this.#options.clock));
    if (!hasCurrent()) this.#options.onSilence?.();
  }

  /** Returns undefined if it is unknown which requests wait. Workers without open requests are not asked. */
  async #listWaiting(): Promise<WaitingRequest[] | undefined> {
    if (this.#workers.size === 0 || --this.#reportsUntilListing > 0) return undefined;
    const busy = [...this.#workers].filter(([, { servers }]) => servers.values().some((one) => countOpen(one) > 0));
    const streams = busy
      .flatMap(([, { backends }]) => [...backends.values()])
      .reduce((sum, one) => sum + one.inFlight, 0);
    this.#reportsUntilListing = streams / streamsPerReportMax;
    try {
      const lists = busy.map(async ([connection, reading]) =>
        parseWaiting((await connection.ask([streamsCommand])).join(), reading),
      );
      return (await Promise.all(lists)).flat();
    } catch (error) {
      this.#options.log.debug({ err: error }, "cannot list the proxy's streams");
      return undefined;
    }
  }

  async #readWorker(connection: WorkerConnection): Promise<void> {
    const { files, services, log } = this.#options;
    try {
      const reading = parseReading(await connection.ask(readingCommands(files.tasksMap)));
      const known = this.#workers.get(connection);
      // Close a new connection that reached a worker that is already known. During a reload, the socket can still lead to the old worker.
      if (known === undefined && this.#workers.values().some(({ pid }) => pid === reading.pid))
        return connection.close();
      const before = known ?? this.#baselineOf(reading);
      this.#add(requestsBetween(before, reading, services()));
      this.#failures.push(...failuresBetween(before, reading));
      if (!reading.isStopping) this.#options.onReading?.(before, reading);
      this.#workers.set(connection, reading);
      if (!reading.isStopping || this.#current?.pid === reading.pid) this.#current = reading;
      if (!reading.isStopping || services().some(({ id }) => reading.backends.get(id)?.inFlight)) return;
    } catch (error) {
      log.debug({ err: error }, "cannot read the proxy's counters");
    }
    connection.close();
    this.#workers.delete(connection);
  }

  /**
   * Returns the reading from which a newly connected HAProxy worker's requests are counted. For the first worker that this agent sees, that
   * is its present reading: the worker may predate the agent, and its earlier requests were already reported or are too old.
   */
  #baselineOf(reading: Reading): Reading | undefined {
    if (this.#current === undefined) return reading;
    return this.#current.pid === reading.pid ? this.#current : undefined;
  }

  #add(requests: readonly RequestStats[]): void {
    const routed = new Set(this.#options.services().map(({ id }) => id));
    const kept = this.#totals.filter(({ serviceId }) => routed.has(serviceId));
    for (const id of this.#results.keys()) if (!routed.has(id)) this.#results.delete(id);
    this.#unreported = sumRequests([...this.#unreported, ...requests]);
    this.#totals = sumRequests([...kept, ...requests.map((stats) => ({ ...stats, tasks: {} }))]);
  }
}
