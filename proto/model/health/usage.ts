/** Sums up the nodes' statistics reports into time series of CPU, memory and requests. */
import type { ReadUsageRequest as UsageRequest } from '../../gen/tallship/v1/ReadUsageRequest.ts';
import type { UsageSample } from '../../gen/tallship/v1/UsageSample.ts';
import type { UsageSeries } from '../../gen/tallship/v1/UsageSeries.ts';
import { countRequests, quantile, type RequestRates } from '../routes/request-stats.ts';
import { historyMs, reportPeriodMs, type NodeReport } from './telemetry.ts';

export type { UsageRequest, UsageSample, UsageSeries };

const longestStepMs = 300_000;
const stepsMs = [reportPeriodMs, 10_000, 15_000, 30_000, 60_000, 120_000];
const stepsMax = 300;
/** How long the end of a range waits for a node's next report. It is longer than the report period of the largest clusters. */
const reportDelayMsMax = 4 * reportPeriodMs;

/** What was measured in one step. CPU and memory are multiplied by the time for which they were used. */
interface Sums {
  measuredMs: number;
  coreMs: number;
  byteMs: number;
  requests: number;
  errors: number;
  readonly latencies: number[];
}

type Identity = Pick<UsageSeries, 'key' | 'name'> & Partial<Omit<UsageSeries, 'stepMs' | 'samples' | 'total'>>;

interface Subject {
  identity: Identity;
  /** The end of the report that `identity` comes from. */
  seenMs: number;
  readonly steps: Map<number, Sums>;
}

/** Takes reports in any order, and keeps only their sums. */
export class UsageTotals {
  readonly range: { readonly startMs: number; readonly endMs: number };
  readonly #subject: UsageRequest['subject'];
  readonly #selected: ReadonlySet<string>;
  readonly #stepMs: number;
  readonly #subjects = new Map<string, Subject>();
  /** How much of each step each node's reports cover, by the step's start and the node's ID. */
  readonly #covered = new Map<number, Map<string, number>>();

  /**
   * `latest` has the newest report of each node. The range ends where every node that still reports has reported, or else the last sample
   * would lack the nodes whose report is yet to come.
   */
  constructor({ sinceMs, untilMs, subject, selected }: UsageRequest, latest: Iterable<NodeReport>, nowMs: number) {
    const ends = [...latest].map(({ endMs }) => endMs).filter((endMs) => endMs > nowMs - reportDelayMsMax);
    const endMs = Math.min(untilMs || nowMs, nowMs, ...ends);
    const startMs = Math.min(endMs, Math.max(sinceMs, endMs - historyMs));
    this.range = { startMs, endMs };
    this.#subject = subject;
    this.#selected = new Set(selected);
    this.#stepMs = stepsMs.find((stepMs) => endMs - startMs <= stepMs * stepsMax) ?? longestStepMs;
  }

  /** Divides a report among the steps that it overlaps. */
  add(report: NodeReport): void {
    const startMs = Math.max(report.startMs, this.range.startMs);
    const endMs = Math.min(report.endMs, this.range.endMs);
    if (startMs >= endMs) return;
    for (let atMs = startMs - (startMs % this.#stepMs); atMs < endMs; atMs += this.#stepMs) {
      const lengthMs = Math.min(endMs, atMs + this.#stepMs) - Math.max(startMs, atMs);
      const nodes = this.#covered.get(atMs) ?? new Map<string, number>();
      this.#covered.set(atMs, nodes.set(report.nodeId, (nodes.get(report.nodeId) ?? 0) + lengthMs));
      this.#addPart(report, atMs, lengthMs);
    }
  }

  *series(): Generator<UsageSeries> {
    const covered = [...this.#covered].map(([atMs, nodes]) => [atMs, Math.max(...nodes.values())] as const);
    for (const { identity, steps } of this.#subjects.values()) {
      const firstMs = Math.min(...steps.keys());
      // A service is averaged over the time in which any node reported. It thus uses nothing while it has no task, and a task that moves
      // to another node is counted once.
      const measured =
        this.#subject === 'USAGE_OF_SERVICES'
          ? covered
              .filter(([atMs]) => atMs >= firstMs)
              .map(([atMs, measuredMs]) => [atMs, { ...(steps.get(atMs) ?? noSums()), measuredMs }] as const)
          : [...steps];
      const total = noSums();
      for (const [, sums] of measured) addSums(total, sums);
      yield {
        service: '',
        hostname: '',
        memoryLimitBytes: 0,
        cpuCount: 0,
        ...identity,
        stepMs: this.#stepMs,
        samples: measured.toSorted(([a], [b]) => a - b).map(([atMs, sums]) => sampleOf(atMs, sums)),
        total: sampleOf(firstMs, total),
      };
    }
  }

  #addPart(report: NodeReport, atMs: number, lengthMs: number): void {
    const { nodeId, hostname, stats, containers, requests, startMs, endMs } = report;
    const isSelected = (name: string): boolean => this.#selected.size === 0 || this.#selected.has(name);
    const add = (identity: Identity, sums: Partial<Sums>): void => {
      const subject = this.#subjects.get(identity.key) ?? { identity, seenMs: endMs, steps: new Map<number, Sums>() };
      if (endMs > subject.seenMs) Object.assign(subject, { identity, seenMs: endMs });
      const step = subject.steps.get(atMs) ?? noSums();
      addSums(step, sums);
      subject.steps.set(atMs, step);
      this.#subjects.set(identity.key, subject);
    };
    const used = ({ cpuCores, memoryBytes }: { cpuCores: number; memoryBytes: number }): Partial<Sums> => ({
      measuredMs: lengthMs,
      coreMs: cpuCores * lengthMs,
      byteMs: memoryBytes * lengthMs,
    });
    if (this.#subject === 'USAGE_OF_NODES') {
      if (stats === undefined || !isSelected(nodeId)) return;
      const { cpuCount, memoryTotalBytes: memoryLimitBytes } = stats;
      return add({ key: nodeId, name: hostname, cpuCount, memoryLimitBytes }, used(stats));
    }
    const isOfTasks = this.#subject === 'USAGE_OF_TASKS';
    for (const container of containers) {
      const { taskId, name, service, memoryLimitBytes } = container;
      if (taskId === '' || !isSelected(service)) continue;
      const task = { key: taskId, name, service, hostname, memoryLimitBytes };
      add(isOfTasks ? task : { key: service, name: service }, used(container));
    }
    const share = lengthMs / (endMs - startMs);
    for (const reported of isOfTasks ? [] : requests) {
      const { service, latencies } = reported;
      if (!isSelected(service)) continue;
      const total = countRequests(reported);
      const counts = {
        requests: share * total.requests,
        errors: share * total.errors,
        latencies: latencies.map((count) => share * count),
      };
      add({ key: service, name: service }, counts);
    }
  }
}

export function ratesOf({ requests, errors, measuredMs, latencyP50Ms, latencyP95Ms }: UsageSample): RequestRates {
  return {
    requestsPerSecond: (1000 * requests) / measuredMs,
    errorPercent: requests === 0 ? null : (100 * errors) / requests,
    latencyP50Ms: latencyP50Ms ?? null,
    latencyP95Ms: latencyP95Ms ?? null,
  };
}

/** Sums up reports that are all at hand. */
export function sumUsage(request: UsageRequest, reports: readonly NodeReport[], nowMs: number): UsageSeries[] {
  const latest = new Map(reports.toSorted((a, b) => a.endMs - b.endMs).map((report) => [report.nodeId, report]));
  const totals = new UsageTotals(request, latest.values(), nowMs);
  for (const report of reports) totals.add(report);
  return [...totals.series()];
}

function noSums(): Sums {
  return { measuredMs: 0, coreMs: 0, byteMs: 0, requests: 0, errors: 0, latencies: [] };
}

function addSums(total: Sums, part: Partial<Sums>): void {
  for (const key of ['measuredMs', 'coreMs', 'byteMs', 'requests', 'errors'] as const) total[key] += part[key] ?? 0;
  for (const [index, count] of part.latencies?.entries() ?? [])
    total.latencies[index] = (total.latencies[index] ?? 0) + count;
}

function sampleOf(atMs: number, { measuredMs, coreMs, byteMs, requests, errors, latencies }: Sums): UsageSample {
  const [latencyP50Ms, latencyP95Ms] = [quantile(latencies, 0.5), quantile(latencies, 0.95)];
  return {
    atMs,
    measuredMs,
    cpuCores: coreMs / measuredMs,
    memoryBytes: Math.round(byteMs / measuredMs),
    requests,
    errors,
    ...(latencyP50Ms !== null && latencyP95Ms !== null && { latencyP50Ms, latencyP95Ms }),
  };
}
