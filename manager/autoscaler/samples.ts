import { reportPeriodMs, type ContainerStats, type NodeReport } from '../../proto/model/health/telemetry.ts';
import { countRequests } from '../../proto/model/routes/request-stats.ts';

const samplesMax = 3;
/** The period over which load is averaged. A node that has sent no report in this period counts as silent. */
export const averagingMs = samplesMax * reportPeriodMs;
/** How late a node's report may arrive before it counts as missing. */
const lateMs = reportPeriodMs / 2;

/** The data about autoscaled services in one node report. */
export interface Sample {
  /** When the leader received the report. Using the leader's clock avoids any dependence on the nodes' clocks. */
  readonly receivedAtMs: number;
  readonly durationMs: number;
  /** The CPU and memory usage of each task, by task ID. */
  readonly tasks: ReadonlyMap<string, Pick<ContainerStats, 'cpuCores' | 'memoryBytes'>>;
  /** The number of requests that the node's proxy got, answered or not, by service name. */
  readonly requests: ReadonlyMap<string, number>;
}

/** The last few reports of each node. */
export class Samples {
  readonly startedAtMs: number;
  readonly #byNode = new Map<string, Sample[]>();

  constructor(nowMs: number) {
    this.startedAtMs = nowMs;
  }

  add(report: NodeReport, isWanted: (service: string) => boolean, nowMs: number): void {
    const { nodeId, startMs, endMs, containers, requests } = report;
    const sample = {
      receivedAtMs: nowMs,
      durationMs: Math.max(1000, endMs - startMs),
      tasks: new Map(containers.filter(({ service }) => isWanted(service)).map((one) => [one.taskId, one])),
      requests: new Map(requests.map((stats) => [stats.service, countRequests(stats).requests])),
    };
    this.#byNode.set(nodeId, [...this.recent(nodeId, nowMs), sample].slice(-samplesMax));
  }

  /** Returns a node's recent samples, oldest first. The list is empty if the node has stopped reporting. */
  recent(nodeId: string, nowMs: number): Sample[] {
    const all = this.#byNode.get(nodeId) ?? [];
    return all.filter(({ receivedAtMs }) => Math.abs(nowMs - receivedAtMs) < averagingMs + lateMs);
  }
}
