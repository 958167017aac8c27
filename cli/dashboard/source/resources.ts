import type { ContainerStats, NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { HostUsage, Resources, ServiceUsage } from '../tables-api.ts';
import type { StoredObjects } from './objects.ts';

const reportAgeMsMax = 60_000;

/** The resource usage that `tsctl service stats` and `tsctl node stats` show. `reports` must be sorted oldest first. */
export function resourcesOf(
  { nodes, services }: Pick<StoredObjects, 'nodes' | 'services'>,
  reports: readonly NodeReport[],
  nowMs: number,
): Resources {
  // Skip the reports of nodes that are down, or their tasks would be counted in addition to their replacements.
  const upIds = new Set(nodes.filter(({ status }) => status.state !== 'DOWN').map(({ id }) => id));
  const recent = reports.filter(({ nodeId, endMs }) => upIds.has(nodeId) && nowMs - endMs <= reportAgeMsMax);
  const latest = [...new Map(recent.map((report) => [report.nodeId, report])).values()];
  const tasks = Map.groupBy(
    latest.flatMap(({ containers }) => containers),
    ({ service }) => service,
  );
  const ofServices = services.map(({ id, spec }) => [id, taskUsageOf(tasks.get(spec.name) ?? [])] as const);
  const ofHosts = latest.flatMap(({ nodeId, stats }) => (stats ? [[nodeId, hostUsageOf(stats)] as const] : []));
  return { services: Object.fromEntries(ofServices), hosts: Object.fromEntries(ofHosts) };
}

function taskUsageOf(tasks: readonly ContainerStats[]): ServiceUsage {
  // Report no usage, rather than zero, if no task was measured.
  if (tasks.length === 0) return {};
  const sum = (key: 'cpuCores' | 'memoryBytes' | 'memoryLimitBytes'): number =>
    tasks.reduce((total, task) => total + task[key], 0);
  const isLimited = tasks.every(({ memoryLimitBytes }) => memoryLimitBytes > 0);
  return {
    cpuPercent: 100 * sum('cpuCores'),
    memoryBytes: tasks.every(({ memoryBytes }) => memoryBytes > 0) ? sum('memoryBytes') : undefined,
    memoryLimitBytes: isLimited ? sum('memoryLimitBytes') : undefined,
  };
}

function hostUsageOf(stats: NonNullable<NodeReport['stats']>): HostUsage {
  const { diskBytes = 0, diskTotalBytes } = stats;
  return {
    cores: { used: stats.cpuCores, total: stats.cpuCount },
    memoryBytes: { used: stats.memoryBytes, total: stats.memoryTotalBytes },
    diskBytes: diskTotalBytes ? { used: diskBytes, total: diskTotalBytes } : undefined,
  };
}
