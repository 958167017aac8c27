import { sumRequests } from '../../../proto/model/routes/request-stats.ts';
import { FlowTotals, type NodeReport } from '../../../proto/model/health/telemetry.ts';

/** The most healthy paths that a merged report keeps. Without a limit, healthy paths would fill most of a large cluster's history. */
const healthyPathsMax = 16;

/**
 * Merges consecutive reports of one node: counts are added, CPU usage and the containers' memory are averaged, and the last value of
 * everything else is kept.
 */
export function mergeReports(earlier: readonly NodeReport[], last: NodeReport): NodeReport {
  const reports = [...earlier, last];
  const sum = (value: (report: NodeReport) => number): number =>
    reports.reduce((total, report) => total + value(report), 0);
  const totals = new FlowTotals();
  for (const report of reports) {
    for (const flow of report.flows) totals.addFlow(flow);
    for (const failure of report.dnsFailures) totals.addDnsFailure(failure);
  }
  const { flows, dnsFailures, dropped } = totals.limited();
  const containers = new Map<string, NodeReport['containers'][number]>();
  for (const sample of reports.flatMap((report) => report.containers)) {
    // Average over all reports, or a task and its replacement would count as if they had run side by side for the whole interval.
    const { cpuCores = 0, memoryBytes = 0 } = containers.get(sample.name) ?? {};
    containers.set(sample.name, {
      ...sample,
      cpuCores: cpuCores + sample.cpuCores / reports.length,
      memoryBytes: memoryBytes + sample.memoryBytes / reports.length,
    });
  }
  return {
    ...last,
    startMs: (earlier[0] ?? last).startMs,
    droppedReports: sum((report) => report.droppedReports),
    droppedRecords: sum((report) => report.droppedRecords) + dropped,
    flows,
    dnsFailures,
    paths: [
      ...last.paths.filter(({ state }) => state !== 'up'),
      ...last.paths.filter(({ state }) => state === 'up').slice(0, healthyPathsMax),
    ],
    containers: [...containers.values()].map((one) => ({ ...one, memoryBytes: Math.round(one.memoryBytes) })),
    requests: sumRequests(reports.flatMap((report) => report.requests)),
    ...(last.stats && {
      stats: { ...last.stats, cpuCores: sum(({ stats }) => stats?.cpuCores ?? 0) / reports.length },
    }),
  };
}

/**
 * Returns a key made of the agent's run ID, its flow warning and its unhealthy paths. Only consecutive reports with the same key are
 * merged, so that the history shows when a path failed and recovered.
 */
export function mergeKey({ runId, paths, flowWarning }: NodeReport): string {
  const unhealthy = paths.filter(({ state }) => state !== 'up').map(({ peerNodeId, state }) => peerNodeId + state);
  return [runId, flowWarning, ...unhealthy.toSorted()].join();
}
