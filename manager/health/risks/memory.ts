import type { ContainerStats } from '../../../proto/model/health/telemetry.ts';
import { isFinal } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { nameOf, suggest, suggestOn, type Check } from '../check.ts';
import { watchedServicesOn } from '../alert-history.ts';
import type { Facts } from '../facts/index.ts';
import { reportMsMax, type StatsReport } from '../facts/node-reports.ts';
import { nodeStatsCheck } from './node-stats.ts';
import { bytesText, minuteMs, risk, riskDelays } from './risk.ts';

/** The share of the memory at which a risk starts, the one below which it ends, and the one at which it has become worse. */
const usedShare = { start: 0.9, end: 0.85, worse: 0.97 } as const;
/** How long the use must stay high to be listed, because programs have short peaks, for example while they start. */
const sustainedMs = minuteMs;
const mebibyte = 1024 ** 2;

export function memoryLow(facts: Facts): Check {
  return nodeStatsCheck(
    facts,
    'memory-low',
    (node, { stats: { memoryBytes, memoryTotalBytes }, containers }, { isOpen }) => {
      const share = memoryTotalBytes === 0 ? 0 : memoryBytes / memoryTotalBytes;
      if (share < (isOpen ? usedShare.end : usedShare.start))
        return { state: 'ok', cause: 'the node has enough memory again' };
      const object = nameOf(node);
      const available = `${bytesText(memoryTotalBytes - memoryBytes)} of ${bytesText(memoryTotalBytes)} are available`;
      const [largest] = containers
        .filter((one) => one.memoryBytes > 0)
        .toSorted((a, b) => b.memoryBytes - a.memoryBytes);
      const user = largest && `; the largest container is ${largest.name}, with ${bytesText(largest.memoryBytes)}`;
      const description = {
        object,
        title: `node ${object} is almost out of memory`,
        cause: `${available}, and the kernel kills processes when none is left${user ?? ''}`,
        remedy: suggestOn(object, 'stats', '--no-stream'),
        nodeIds: [node.id],
        grade: Number(share >= usedShare.worse),
      };
      return risk(description, { listDelayMs: isOpen ? 0 : sustainedMs });
    },
  );
}

function shareOf({ memoryBytes, memoryLimitBytes }: ContainerStats): number {
  return memoryLimitBytes === 0 ? 0 : memoryBytes / memoryLimitBytes;
}

/** Detects services with a task that is near its memory limit. Its subjects are service IDs. */
export function memoryLimit({ nodes, verdicts }: Facts): Check {
  const kind = 'memory-limit';
  const isNear = (container: ContainerStats): boolean => shareOf(container) >= usedShare.end;
  return {
    kind,
    ...riskDelays,
    hasHysteresis: true,
    subjects: () => [],
    affected({ kind: changed, object }) {
      const id = changed === 'TASK' ? object.serviceId : object.id;
      return verdicts.isWatched(kind, id) ? [id] : [];
    },
    affectedByStats: (view, { report: { nodeId, containers } }) => [
      ...containers.filter(isNear).flatMap(({ taskId }) => view.get('TASK', taskId)?.serviceId ?? []),
      ...watchedServicesOn(view, verdicts, kind, nodeId),
    ],
    judge(view, serviceId, { nowMs, isOpen }) {
      const service = view.get('SERVICE', serviceId);
      if (service === undefined) return { state: 'removed', cause: 'the service was removed' };
      const tasks = view.tasksOfService(serviceId).filter(({ status, nodeId }) => nodeId && !isFinal(status.state));
      const reportOf = (nodeId: string): StatsReport | undefined => nodes.freshStatsOf(nodeId, nowMs)?.value;
      const [worst] = tasks
        .flatMap(({ id, nodeId }) => reportOf(nodeId)?.containers.find(({ taskId }) => taskId === id) ?? [])
        .filter(isNear)
        .toSorted((a, b) => shareOf(b) - shareOf(a));
      if (worst === undefined || (!isOpen && shareOf(worst) < usedShare.start)) {
        const isAwaited = (nodeId: string): boolean =>
          reportOf(nodeId) === undefined && view.get('NODE', nodeId)?.status.state !== 'DOWN';
        return isOpen && tasks.some(({ nodeId }) => isAwaited(nodeId))
          ? { state: 'unknown', expiresAtMs: nowMs + sustainedMs }
          : { state: 'ok', cause: 'its tasks are well below their memory limit' };
      }
      const { name } = service.spec;
      const usage = `${bytesText(worst.memoryBytes)} of ${bytesText(worst.memoryLimitBytes)}`;
      const inFile = stackOf(service.spec) === undefined ? '' : ', also in the Compose file';
      const raised = Math.max(1.5 * worst.memoryLimitBytes, service.spec.task.limits.memoryBytes);
      const description = {
        object: name,
        title: `service ${name} is near its memory limit`,
        cause: `a task uses ${usage}, and is killed if it needs more; unless it leaks memory, raise the limit${inFile}`,
        remedy: suggest('service update', '--limit-memory', `${Math.ceil(raised / mebibyte)}m`, name),
        serviceIds: [serviceId],
        grade: Number(shareOf(worst) >= usedShare.worse),
      };
      return risk(description, { listDelayMs: isOpen ? 0 : sustainedMs, expiresAtMs: nowMs + reportMsMax });
    },
  };
}
