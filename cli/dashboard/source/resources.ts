import type { NodeReport } from '../../../proto/model/telemetry.ts';
import { serviceRows, usageOf } from '../../commands/stats/rows.ts';
import type { HostUsage, Resources, ServiceUsage } from '../tables-api.ts';
import type { StoredObjects } from './objects.ts';

const reportAgeMsMax = 60_000;

/** The figures of `tsctl service stats` and `tsctl node stats`. The reports are given oldest first. */
export function resourcesOf(
  { nodes, services }: Pick<StoredObjects, 'nodes' | 'services'>,
  reports: readonly NodeReport[],
  nowMs: number,
): Resources {
  const recent = reports.filter(({ endMs }) => nowMs - endMs <= reportAgeMsMax);
  const usage = usageOf(nodes, recent);
  const ofServices = serviceRows(usage, services).map((row): [string, ServiceUsage] => [
    row.id,
    {
      // A sum over no task is no measurement.
      ...(row.tasks > 0 && { cpuPercent: 100 * (row.cpuCores ?? 0), memoryBytes: row.memoryBytes ?? 0 }),
      memoryLimitBytes: row.memoryLimitBytes ?? undefined,
      requestsPerSecond: recent.length === 0 ? undefined : row.requestsPerSecond,
      errorPercent: row.errorPercent ?? undefined,
      latencyP95Ms: row.latencyP95Ms ?? undefined,
    },
  ]);
  const ofHosts = usage.flatMap(({ node, report }) => (report?.stats ? [[node.id, hostUsageOf(report.stats)]] : []));
  return { services: Object.fromEntries(ofServices), hosts: Object.fromEntries(ofHosts) };
}

function hostUsageOf(stats: NonNullable<NodeReport['stats']>): HostUsage {
  const { diskBytes = 0, diskTotalBytes } = stats;
  return {
    cores: { used: stats.cpuCores, total: stats.cpuCount },
    memoryBytes: { used: stats.memoryBytes, total: stats.memoryTotalBytes },
    diskBytes: diskTotalBytes ? { used: diskBytes, total: diskTotalBytes } : undefined,
  };
}
