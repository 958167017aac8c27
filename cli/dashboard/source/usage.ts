import { reportPeriodMs, type NodeReport } from '../../../proto/model/telemetry.ts';
import type { UsageSample } from '../api.ts';
import { periodOf } from './report-period.ts';

export const usageSpanMs = 5 * 60_000;

/** A node's last report counts for this many periods after its end, because the nodes do not report in step. */
const gracePeriods = 2;

/** One service's CPU and memory over time, summed across nodes. The reports are given oldest first. */
export function usageOf(reports: readonly NodeReport[], service: string, untilMs: number): UsageSample[] {
  const byNode = [...Map.groupBy(reports, ({ nodeId }) => nodeId).values()];
  const samples: UsageSample[] = [];
  for (let atMs = untilMs - usageSpanMs; atMs <= untilMs; atMs += reportPeriodMs) {
    const containers = byNode
      .flatMap(
        (own) =>
          own.findLast((one) => one.startMs <= atMs && atMs <= one.endMs + gracePeriods * periodOf(one))?.containers ??
          [],
      )
      .filter((container) => container.service === service);
    if (containers.length === 0) continue;
    samples.push({
      atMs,
      cpuPercent: containers.reduce((sum, { cpuCores }) => sum + 100 * cpuCores, 0),
      memoryBytes: containers.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
    });
  }
  return samples;
}
