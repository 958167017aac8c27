import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Endpoint } from '../../../proto/model/index.ts';
import { isStandalone } from '../../../proto/model/network/attachable.ts';
import type { Container, Host } from '../api.ts';
import { freshReports } from './without-quorum.ts';

/**
 * The standalone containers. The managers record those on attachable networks, and the nodes' statistics name the others, without their
 * networks. The reports are given oldest first.
 */
export function describeContainers(
  endpoints: readonly Endpoint[],
  hosts: readonly Host[],
  reports: readonly NodeReport[],
  nowMs: number,
): Container[] {
  const attached = Map.groupBy(endpoints.filter(isStandalone), ({ nodeId }) => nodeId);
  const latest = new Map(freshReports(reports, nowMs).map((report) => [report.nodeId, report]));
  return hosts.flatMap((host) => {
    const byName = Map.groupBy(attached.get(host.id) ?? [], ({ containerName }) => containerName);
    const reported = latest.get(host.id)?.containers.flatMap(({ name, taskId }) => (taskId === '' ? name : [])) ?? [];
    return Array.from(new Set([...byName.keys(), ...reported]), (name) => ({
      name,
      hostId: host.id,
      networkIds: byName.get(name)?.map(({ networkId }) => networkId) ?? [],
      addresses: byName.get(name)?.flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6].filter(Boolean)) ?? [],
      ...stateOn(host),
    }));
  });
}

function stateOn({ state }: Host): Pick<Container, 'state' | 'health' | 'message'> {
  if (state === 'down') return { state: 'unreachable', health: 'failed', message: 'its host is down' };
  if (state === 'no contact') return { state: 'unknown', health: 'unknown', message: 'its host does not report' };
  return { state: 'running', health: 'ok', message: '' };
}
