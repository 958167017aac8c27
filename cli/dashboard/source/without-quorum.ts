import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Host, Service, Snapshot, Task } from '../api.ts';
import { periodOf } from './report-period.ts';

type Objects = Pick<Snapshot, 'hosts' | 'services' | 'tasks'>;

/** For how many report periods a report confirms that its node and its containers run. */
const freshPeriods = 3;

export function freshReports(reports: readonly NodeReport[], nowMs: number): NodeReport[] {
  return reports.filter((report) => nowMs - report.endMs <= freshPeriods * periodOf(report));
}

/**
 * Keeps only the states that the nodes' reports confirm. Without a quorum the store does not change, so it has a dead host as ready and its
 * tasks as running. The reports still arrive, because the event bus needs no quorum. They are given oldest first.
 */
export function confirmedOnly(
  { hosts, services, tasks }: Objects,
  reports: readonly NodeReport[],
  nowMs: number,
): Objects {
  const latest = new Map(freshReports(reports, nowMs).map((report) => [report.nodeId, report]));
  const seen = new Set([...latest.values()].flatMap(({ containers }) => containers.map(({ taskId }) => taskId)));
  const confirmed = tasks.map((task): Task => {
    if (seen.has(task.id)) return task;
    const message = latest.has(task.hostId) ? 'its host reports no such container' : 'its host does not report';
    return { ...task, state: 'unknown', health: 'unknown', message };
  });
  const running = Map.groupBy(
    confirmed.filter(({ health }) => health === 'ok'),
    ({ serviceId }) => serviceId,
  );
  return {
    hosts: hosts.map((host): Host => {
      if (latest.has(host.id)) return { ...host, state: 'reporting', health: 'ok' };
      return host.state === 'down' ? host : { ...host, state: 'no contact', health: 'unknown' };
    }),
    services: services.map(({ replicas, ...stored }): Service => {
      const service = { ...stored, progress: undefined };
      const count = running.get(service.id)?.length ?? 0;
      if (replicas !== undefined && count >= replicas.wanted)
        return { ...service, state: `${count}/${replicas.wanted} running`, health: 'ok' };
      const state = replicas === undefined || count === 0 ? 'unknown' : `${count}/${replicas.wanted} confirmed`;
      return { ...service, state, health: 'unknown' };
    }),
    tasks: confirmed,
  };
}
