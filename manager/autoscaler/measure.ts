import { pastTime } from '../../proto/base/index.ts';
import type { AutoscalePolicy } from '../../proto/gen/tallship/v1/AutoscalePolicy.ts';
import { fullUsageOf } from '../../proto/model/services/autoscale.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { runsProxy } from '../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../proto/model/routes/ingress-settings.ts';
import { isServing } from '../../proto/model/services/task-status.ts';
import type { View } from '../store/index.ts';
import type { Metric } from './plan.ts';
import { averagingMs, type Samples } from './samples.ts';

/**
 * How long a new task's CPU and memory usage is ignored. Programs often use more CPU at startup than under load, which would add further
 * replicas, each with its own startup peak.
 */
export const warmUpMs = 30_000;

export interface Measurement {
  readonly metrics: readonly Metric[];
  /** True if every replica was measured for every target, and no node's statistics are overdue. */
  readonly isComplete: boolean;
  /** The IDs of the nodes whose statistics are overdue. */
  readonly silent: readonly string[];
  /** The IDs of the nodes that report a replica without its memory, although the policy has a memory target. */
  readonly withoutMemory: readonly string[];
  /** True if no target has any measurement, so the count can move in neither direction. */
  readonly isUnknown: boolean;
}

/** Computes a service's load from the nodes' recent reports. Has no side effects. */
export function measure(
  view: View,
  { id, spec }: Service,
  policy: AutoscalePolicy,
  samples: Pick<Samples, 'recent'>,
  nowMs: number,
): Measurement {
  const silent = new Set<string>();
  const withoutMemory = new Set<string>();
  const usageOf = (task: Task): { cpu: number; memory: number } | undefined => {
    const goodSinceMs = pastTime(task.status.goodSinceMs, nowMs);
    const reported = samples.recent(task.nodeId, nowMs).filter(({ tasks }) => tasks.has(task.id));
    if (reported.length === 0 && nowMs - goodSinceMs > averagingMs) silent.add(task.nodeId);
    const fromMs = goodSinceMs + (policy.cpuPercent + policy.memoryPercent > 0 ? warmUpMs : 0);
    const stats = reported.flatMap(({ receivedAtMs, tasks }) =>
      receivedAtMs < fromMs ? [] : (tasks.get(task.id) ?? []),
    );
    if (stats.length === 0) return undefined;
    if (policy.memoryPercent > 0 && stats.some(({ memoryBytes }) => memoryBytes === 0)) withoutMemory.add(task.nodeId);
    const full = fullUsageOf(task.spec);
    const percent = (key: keyof typeof full): number =>
      full[key] && (100 * sum(stats.map((one) => one[key]))) / stats.length / full[key];
    return { cpu: percent('cpuCores'), memory: percent('memoryBytes') };
  };
  const slots = Map.groupBy(view.tasksOfService(id).filter(isServing), ({ slot }) => slot);
  const usages = [...slots.values()].map((tasks) => tasks.flatMap((task) => usageOf(task) ?? []));
  const measured = usages.filter(({ length }) => length > 0);
  // Sums the usage over all slots. During an update a slot may have two tasks, and only the higher usage counts.
  const total = (key: 'cpu' | 'memory'): number => sum(measured.map((own) => Math.max(...own.map((one) => one[key]))));

  const settings = ingressSettingsOf(view);
  const proxies = (policy.requestsPerSecond > 0 ? view.list('NODE') : []).filter((node) => runsProxy(node, settings));
  const rates = proxies.flatMap(({ id: nodeId, status }) => {
    const recent = samples.recent(nodeId, nowMs);
    // A proxy without recent reports blocks scaling down, because its request rate is unknown. That ends when its node is marked down, or a
    // node that never returns would block scaling down forever.
    if (recent.length === 0 && status.state !== 'DOWN') silent.add(nodeId);
    const requests = sum(recent.map((one) => one.requests.get(spec.name) ?? 0));
    return recent.length === 0 ? [] : (1000 * requests) / sum(recent.map(({ durationMs }) => durationMs));
  });
  const hasNoRate = policy.requestsPerSecond > 0 && rates.length === 0;
  if (hasNoRate) for (const proxy of proxies) silent.add(proxy.id);
  const metrics: Metric[] = [
    { name: 'cpu', target: policy.cpuPercent, total: total('cpu') },
    { name: 'memory', target: policy.memoryPercent, total: total('memory') },
    { name: 'rps', target: policy.requestsPerSecond, total: sum(rates) },
  ];
  return {
    metrics: metrics.filter(({ target }) => target > 0),
    isComplete: measured.length >= spec.replicas && silent.size + withoutMemory.size === 0 && !hasNoRate,
    silent: [...silent],
    withoutMemory: [...withoutMemory],
    isUnknown:
      !(policy.cpuPercent > 0 && measured.length > 0) &&
      total('memory') * policy.memoryPercent === 0 &&
      rates.length === 0,
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0);
}
