import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type { ReadReportsRequest } from '../../../proto/gen/tallship/v1/ReadReportsRequest.ts';
import type { ReadUsageRequest } from '../../../proto/gen/tallship/v1/ReadUsageRequest.ts';
import type { ReportBatch } from '../../../proto/gen/tallship/v1/ReportBatch.ts';
import {
  reportSubject,
  resendSubject,
  type NodeReport,
  type ReportKind,
} from '../../../proto/model/health/telemetry.ts';
import { UsageTotals, type UsageSeries } from '../../../proto/model/health/usage.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { overlaps, type Archive, type Interval } from './archive.ts';
import { NodeReports, reportId, unpackReport, type PackedReport } from './node-reports.ts';
import { ReportSequence } from './report-sequence.ts';

export interface ReportLogOptions {
  readonly kind: ReportKind;
  readonly archive: Archive;
  readonly now: () => number;
  readonly publish: (subject: string, data: Uint8Array) => void;
  /** Returns a node's host name, or undefined if the node is not a member of the cluster. */
  readonly hostnameOf: (nodeId: string) => string | undefined;
  /** Called with each node's reports, once per report and in order. */
  readonly onReport?: (report: NodeReport) => void;
}

const detailBytesMax = 16 * 1024 * 1024;
const followerBacklogMax = 10_000;
const batchBytes = 64 * 1024;
const reportsPerTurn = 20;
const readMsMax = 120_000;

type Batch = Omit<ReportBatch, 'packedReports'> & { packedReports?: Buffer[] };

/** Receives one kind of report from all nodes, and answers queries from memory and the archive. */
export class ReportLog {
  readonly #options: ReportLogOptions;
  readonly #nodes = new Map<string, { readonly sequence: ReportSequence; readonly reports: NodeReports }>();
  readonly #loading = new Set<string>();
  readonly #followers = new Set<Readable>();

  constructor(options: ReportLogOptions) {
    this.#options = options;
  }

  /**
   * Processes a report from the bus. `nodeId` comes from the subject, which NATS authenticates. A report that cannot be processed yet is
   * dropped, and the node is later asked to resend it.
   */
  async receive(nodeId: string, data: Uint8Array): Promise<void> {
    const { hostnameOf, now, onReport } = this.#options;
    const hostname = hostnameOf(nodeId);
    if (hostname === undefined || this.#loading.has(nodeId)) return;
    const received = decode('NodeReport', data);
    if (!this.#nodes.has(nodeId)) await this.#load(nodeId);
    const node = this.#nodes.get(nodeId);
    const droppedReports = node?.sequence.accept(received, now());
    if (node === undefined || droppedReports === undefined) return;
    const report = { ...received, nodeId, hostname, droppedReports };
    const packed = node.reports.add(report, now());
    onReport?.(report);
    for (const follower of this.#followers) {
      if (follower.push(packed)) continue;
      this.#followers.delete(follower);
      follower.push(null);
    }
  }

  async *read(request: ReadReportsRequest, signal: AbortSignal): AsyncGenerator<Batch> {
    const { sinceMs, untilMs, follow, acceptsPacked = false } = request;
    const range = { startMs: sinceMs, endMs: untilMs || Infinity };
    const live = new Readable({ objectMode: true, highWaterMark: followerBacklogMax, read: () => undefined, signal });
    live.on('error', () => this.#followers.delete(live));
    if (follow) this.#followers.add(live);
    try {
      if (sinceMs === 0) for (const report of this.latest(range)) yield { reports: [report], caughtUp: false };
      else yield* this.#stored(range, acceptsPacked, signal);
      yield { reports: [], caughtUp: true };
      if (!follow) return;
      for await (const report of live as AsyncIterable<PackedReport>) {
        if (overlaps(report, range)) yield { reports: [unpackReport(report)], caughtUp: false };
      }
      throw new AppError('failedPrecondition', 'the client reads reports more slowly than the nodes produce them');
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.#followers.delete(live);
      live.destroy();
    }
  }

  /** Sums up the statistics of a time range. A day has 1,440 records for each node, so the event loop gets a turn between them. */
  async *usage(request: ReadUsageRequest, signal: AbortSignal): AsyncGenerator<UsageSeries> {
    const totals = new UsageTotals(request, this.latest(), this.#options.now());
    let count = 0;
    for await (const { reports } of this.#stored(totals.range, false, signal)) {
      for (const report of reports) totals.add(report);
      if (++count % reportsPerTurn === 0) await setImmediate();
    }
    // The archive ends its records early for an aborted call, and a part of the range must not pass for the whole.
    if (!signal.aborted) yield* totals.series();
  }

  /** The reports since a time, for this manager's own use. The event loop gets a turn between them. */
  async *since(startMs: number): AsyncGenerator<NodeReport> {
    let count = 0;
    for await (const { reports } of this.#stored({ startMs, endMs: Infinity }, false, AbortSignal.timeout(readMsMax))) {
      yield* reports;
      if (++count % reportsPerTurn === 0) await setImmediate();
    }
  }

  /** Drops old reports from memory, and archives and forgets the reports of removed nodes. Call this every few seconds. */
  expire(): void {
    for (const [nodeId, { reports }] of this.#nodes) {
      reports.expire(this.#options.now(), detailBytesMax / this.#nodes.size);
      if (this.#options.hostnameOf(nodeId) !== undefined) continue;
      reports.flush();
      this.#nodes.delete(nodeId);
    }
  }

  flush(): void {
    for (const { reports } of this.#nodes.values()) reports.flush();
  }

  /** Each node's newest report. */
  latest(range: Interval = { startMs: 0, endMs: Infinity }): Iterable<NodeReport> {
    const latest = [...this.#nodes.values()].flatMap(({ reports }) => reports.latest ?? []);
    return latest
      .filter((report) => overlaps(report, range))
      .values()
      .map(unpackReport);
  }

  async *#stored(range: Interval, acceptsPacked: boolean, signal: AbortSignal): AsyncGenerator<Batch> {
    const recent = [...this.#nodes.values()].flatMap(({ reports }) => reports.recent());
    const covered = new Set(recent.map(({ id }) => id));
    for await (const record of this.#options.archive.read(this.#options.kind, '*', range, signal)) {
      const report = decode('NodeReport', record.data());
      if (!covered.has(reportId(report))) yield { reports: [report], caughtUp: false };
    }
    const wanted = recent.filter((report) => overlaps(report, range));
    if (acceptsPacked) yield* packedBatches(wanted);
    else for (const report of wanted) yield { reports: [unpackReport(report)], caughtUp: false };
  }

  /**
   * Sets up a node's report sequence to continue after its last archived report. The node then resends the reports that an earlier manager
   * process held only in memory.
   */
  async #load(nodeId: string): Promise<void> {
    const { kind, archive, publish } = this.#options;
    this.#loading.add(nodeId);
    const last = await archive.last(kind, nodeId).finally(() => this.#loading.delete(nodeId));
    const subject = reportSubject(kind, nodeId);
    this.#nodes.set(nodeId, {
      sequence: new ReportSequence(last && decode('NodeReport', last.data()), (runId, fromSequence) =>
        publish(resendSubject(nodeId), encode('ResendRequest', { subject, runId, fromSequence })),
      ),
      reports: new NodeReports((merged) => archive.write(kind, nodeId, merged, encode('NodeReport', merged))),
    });
  }
}

/**
 * Groups reports into batches without unpacking them. Five minutes of history for 20 nodes is 1,200 reports, and decoding and encoding them
 * here would delay Raft's heartbeats.
 */
function* packedBatches(reports: readonly PackedReport[]): Generator<Batch> {
  let [packedReports, bytes]: [Buffer[], number] = [[], 0];
  for (const [index, { packed }] of reports.entries()) {
    packedReports.push(Buffer.from(packed, 'latin1'));
    bytes += packed.length;
    if (bytes < batchBytes && index < reports.length - 1) continue;
    yield { reports: [], packedReports, caughtUp: false };
    [packedReports, bytes] = [[], 0];
  }
}
