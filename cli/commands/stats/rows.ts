import type { Node, Service } from '../../../proto/model/index.ts';
import { requestRates, type RequestRates } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import type { ContainerStats, NodeReport } from '../../../proto/model/health/telemetry.ts';
import { ago } from '../../output/units.ts';
import { nodeStates } from '../shared/nodes.ts';

/** The resource usage of a node, service or task. A field is null if its value is unknown, or if there is no limit. */
export interface UsageRow {
  readonly id: string;
  readonly name: string;
  readonly cpuCores: number | null;
  readonly memoryBytes: number | null;
  readonly memoryLimitBytes: number | null;
}

export interface TaskRow extends UsageRow {
  readonly service: string;
  readonly node: string;
}

/** The total usage of a service's tasks. The request rates are present only if the service has a domain. */
export interface ServiceRow extends UsageRow, Partial<RequestRates> {
  readonly tasks: number;
}

export interface NodeRow extends UsageRow {
  readonly status: string;
  readonly cpuCount: number | null;
  readonly containers: number | null;
}

export interface NodeUsage {
  readonly node: Node;
  readonly report: NodeReport | undefined;
}

/** The age at which a node's usage report gets a warning. This is several report periods, even in a large cluster. */
const staleMs = 60_000;

/**
 * Pairs each node with its latest report. A node that is down gets no report, because its tasks would be counted beside their replacements.
 */
export function usageOf(nodes: readonly Node[], reports: readonly NodeReport[]): NodeUsage[] {
  const latest = new Map(reports.map((report) => [report.nodeId, report]));
  return nodes.map((node) => ({ node, report: node.status.state === 'DOWN' ? undefined : latest.get(node.id) }));
}

/** Warnings about nodes whose usage is missing or old. An old report is still used, because it may be the client's clock that is wrong. */
export function warningsOf(usage: readonly NodeUsage[], nowMs: number): string[] {
  return usage.flatMap(({ node: { status, description }, report }) => {
    const { hostname } = description;
    if (status.state === 'DOWN') return `${hostname} is down; its usage is not included`;
    if (report === undefined)
      return `${hostname} has not reported its usage: it has just started, needs an upgrade, or cannot reach the event bus`;
    return nowMs - report.endMs > staleMs ? `${hostname} last reported its usage ${ago(report.endMs, nowMs)}` : [];
  });
}

export function nodeRows(usage: readonly NodeUsage[]): NodeRow[] {
  return usage.map(({ node, report }) => ({
    id: node.id,
    name: node.description.hostname,
    status: nodeStates[node.status.state],
    containers: report?.containers.length ?? null,
    cpuCores: report?.stats?.cpuCores ?? null,
    cpuCount: report?.stats?.cpuCount ?? null,
    memoryBytes: report?.stats?.memoryBytes ?? null,
    memoryLimitBytes: report?.stats?.memoryTotalBytes ?? null,
  }));
}

export function taskRows(usage: readonly NodeUsage[], services: readonly Service[]): TaskRow[] {
  const names = new Set(services.map(({ spec }) => spec.name));
  const isWanted = ({ taskId, service }: ContainerStats): boolean => taskId !== '' && names.has(service);
  return usage.flatMap(({ node, report }) =>
    (report?.containers ?? []).filter(isWanted).map(({ taskId, name, service, ...used }) => ({
      id: taskId,
      name: name.replace(`.${taskId}`, ''),
      service,
      node: node.description.hostname,
      cpuCores: used.cpuCores,
      memoryBytes: used.memoryBytes || null,
      memoryLimitBytes: used.memoryLimitBytes || null,
    })),
  );
}

export function serviceRows(usage: readonly NodeUsage[], services: readonly Service[]): ServiceRow[] {
  const byService = Map.groupBy(taskRows(usage, services), ({ service }) => service);
  const reports = usage.flatMap(({ report }) => report ?? []);
  return services.map((service) => {
    const { name } = service.spec;
    const tasks = byService.get(name) ?? [];
    const sum = (key: 'cpuCores' | 'memoryBytes' | 'memoryLimitBytes'): number =>
      tasks.reduce((total, task) => total + (task[key] ?? 0), 0);
    const isLimited = tasks.length > 0 && tasks.every(({ memoryLimitBytes }) => memoryLimitBytes !== null);
    return {
      id: service.id,
      name,
      tasks: tasks.length,
      cpuCores: sum('cpuCores'),
      memoryBytes: tasks.some(({ memoryBytes }) => memoryBytes === null) ? null : sum('memoryBytes'),
      memoryLimitBytes: isLimited ? sum('memoryLimitBytes') : null,
      ...(domainOf(service) && requestRates(reports, name)),
    };
  });
}
