import type { Node, Service } from '../../../proto/model/index.ts';
import { judgeConnection, nameRules, partyOfService } from '../../../proto/model/network/policy.ts';
import {
  failureCount,
  FlowTotals,
  isCopy,
  type Flow,
  type NodeReport,
  type PathSample,
} from '../../../proto/model/health/telemetry.ts';
import { portsTo } from '../../../proto/model/network/port-range.ts';
import type * as api from '../api.ts';
import { worstFirst } from '../view/health.ts';
import { pairKey } from '../view/model.ts';
import { counted, shortList } from '../view/text.ts';
import type { StoredObjects } from './objects.ts';

type Traffic = Pick<api.Snapshot, 'tunnels' | 'windowMs' | 'flows' | 'failedLookups' | 'warnings'>;
type Services = ReadonlyMap<string, Service>;

export const pathHealth: Readonly<Record<string, api.Health>> = {
  up: 'ok',
  'mtu-blackhole': 'degraded',
  lossy: 'degraded',
  down: 'failed',
};

/** Sums up the nodes' last few reports, given oldest first. Changes of a path after `atMs` are ignored. */
export function describeTraffic(reports: readonly NodeReport[], objects: StoredObjects, atMs = Infinity): Traffic {
  const services = new Map(objects.services.map((service) => [service.spec.name, service]));
  const byNode = [...Map.groupBy(withoutDeniedFailures(reports, services), ({ nodeId }) => nodeId).values()];
  // Both ends of a tunnel may report its state. Sort the worse report first, because that is the one shown.
  const tunnels = Map.groupBy(
    worstFirst(byNode.flatMap((own) => tunnelsOf(own, atMs))),
    ({ hostIds, encrypted }) => `${pairKey(...hostIds)} ${encrypted}`,
  );
  return {
    tunnels: [...tunnels.values()].flatMap((both) => both.slice(0, 1)),
    windowMs: Math.max(0, ...byNode.map(coveredMs)),
    flows: byNode.flatMap((own) => flowsOf(own, services, objects)),
    failedLookups: failedLookupsOf(reports, services),
    warnings: warningsOf(reports, objects),
  };
}

/**
 * Removes attempts that a network policy denied from the flows' failure counts, so that they are shown as denials and not as faults. The
 * source node counts such attempts as refused or unanswered.
 */
function withoutDeniedFailures(reports: readonly NodeReport[], services: Services): NodeReport[] {
  const keyOf = ({ source: from, destination: to, protocol, port }: Flow): string =>
    `${from.service || from.name || from.address} ${to.service || to.address} ${protocol} ${port}`;
  const denied = new Set(
    reports.flatMap(({ flows }) => flows.filter(({ denial }) => denial?.audit === false).map(keyOf)),
  );
  const settle = (flow: Flow): Flow => {
    const attempts = flow.refused + flow.unanswered;
    if (attempts === 0) return flow;
    const cleared = { ...flow, refused: 0, unanswered: 0 };
    if (denied.has(keyOf(flow))) return cleared;
    const rule = denyingRule(flow, services);
    return rule === undefined ? flow : { ...cleared, denial: { rule, audit: false, attempts } };
  };
  return reports.map((report) => ({ ...report, flows: report.flows.map(settle) }));
}

/**
 * The policy rule that would deny a flow, computed from the service specs. The denial may not have been reported yet, because the
 * destination's node can report it some seconds after the source reports the failure.
 */
function denyingRule(
  { source, destination, protocol, port, network, via }: Flow,
  services: Services,
): string | undefined {
  const [from, to] = [services.get(source.service), services.get(destination.service)];
  if (from === undefined || to === undefined || network === '' || via === 'published') return undefined;
  const { outcome, cause } = judgeConnection({
    source: partyOfService(from, source.address),
    destination: partyOfService(to, destination.address),
    protocol,
    port,
    isOverlay: true,
  });
  return outcome === 'denied' && cause ? nameRules(cause) : undefined;
}

function coveredMs(reports: readonly NodeReport[]): number {
  return reports.reduce((sum, { startMs, endMs }) => sum + endMs - startMs, 0);
}

function tunnelsOf(reports: readonly NodeReport[], atMs: number): api.Tunnel[] {
  const tunnels = new Map<string, api.Tunnel>();
  for (const { nodeId, paths } of reports) {
    for (const path of paths)
      if (path.sinceMs <= atMs) tunnels.set(`${path.peerNodeId} ${path.encrypted}`, tunnelOf(nodeId, path));
  }
  return [...tunnels.values()];
}

function tunnelOf(nodeId: string, { peerNodeId, state, encrypted, sinceMs, loss, rttMs, mtu }: PathSample): api.Tunnel {
  return {
    hostIds: [nodeId, peerNodeId],
    health: pathHealth[state] ?? 'unknown',
    encrypted,
    sinceMs,
    loss,
    rttMs: rttMs || undefined,
    mtu,
    blackHole: state === 'mtu-blackhole',
  };
}

/** One node's flows, merged across the tasks that a service has on each host. */
function flowsOf(reports: readonly NodeReport[], services: Services, { nodes }: StoredObjects): api.Flow[] {
  const seconds = Math.max(1, coveredMs(reports) / 1000);
  const node = nodes.find(({ id }) => id === reports[0]?.nodeId);
  const groups = Map.groupBy(
    reports.flatMap(({ flows }) => flows),
    ({ source, destination: to, protocol, port, via, denial }) =>
      `${source.service || source.name} ${isCopy({ via }) && source.nodeId} ${to.service || to.address} ${to.nodeId} ${protocol} ${port} ${denial?.rule} ${denial?.audit}`,
  );
  return [...groups.values()].map((flows) => {
    const worst = flows.reduce((a, b) => (failureCount(b) > failureCount(a) ? b : a));
    const sum = (count: (flow: Flow) => number): number => flows.reduce((total, flow) => total + count(flow), 0);
    // For a denial or a copy, take the source host from the flow itself, because the reporting node may be the destination's.
    const { denial } = worst;
    return {
      from: {
        ...sourceOf(worst, services),
        hostId: ((denial !== undefined || isCopy(worst)) && worst.source.nodeId) || (node?.id ?? ''),
      },
      to: destinationOf(worst, services),
      protocol: worst.protocol,
      port: worst.port,
      connections: sum((flow) => flow.connections),
      bytesPerSecond: Math.ceil(sum((flow) => flow.bytesSent + flow.bytesReceived) / seconds),
      refused: sum((flow) => flow.refused),
      unanswered: sum((flow) => flow.unanswered),
      stalled: sum((flow) => flow.stalled),
      denied: denial && { count: sum((flow) => flow.denial?.attempts ?? 0), rule: denial.rule, isAudit: denial.audit },
      trace: traceOf(worst, services, node),
    };
  });
}

function sourceOf({ source: { kind, name, service } }: Flow, services: Services): api.Named {
  if (kind !== 'container' && service === '') return { id: 'clients', name: 'Clients' };
  return { id: services.get(service)?.id ?? 'containers', name: service || name };
}

function destinationOf({ destination: { kind, name, address, service, nodeId } }: Flow, services: Services): api.Peer {
  const id = services.get(service)?.id ?? (kind === 'container' ? 'containers' : 'outbound');
  // Leave `hostId` empty for traffic to a node's own address, which does not go through a tunnel.
  return { id, name: service || name || address, hostId: kind === 'node' ? '' : nodeId };
}

/**
 * The trace request that reproduces a flow. If the flow's source is not a container, the reporting node connects in its place, because an
 * outside client cannot be made to connect.
 */
function traceOf(
  { source, destination, protocol, port, via, unanswered }: Flow,
  services: Services,
  node: Node | undefined,
): api.TraceRequest {
  const hostname = node?.description.hostname ?? '';
  // For unanswered traffic from a published port to another node, trace the tunnel to that node. The routing mesh might send a new
  // connection to a different, reachable node.
  if (
    via === 'published' &&
    source.kind !== 'container' &&
    unanswered > 0 &&
    !['', node?.id].includes(destination.nodeId)
  ) {
    return { kind: 'tunnel', from: hostname, to: destination.nodeId };
  }
  const published = via === 'published' ? portsTo(services.get(destination.service)?.ports ?? [], port)[0] : undefined;
  const address = published && node ? node.status.address : destination.address;
  const withPort = `${address.includes(':') ? `[${address}]` : address}:${published?.publishedPort ?? port}`;
  return {
    kind: 'connection',
    from: source.kind === 'container' ? source.name : hostname,
    to: protocol === 'tcp' ? withPort : address,
    ...(protocol === 'tcp' || protocol === 'icmp' ? {} : { untestedPort: `${port}/${protocol}` }),
  };
}

function failedLookupsOf(reports: readonly NodeReport[], services: Services): api.FailedLookup[] {
  const totals = new FlowTotals();
  for (const {
    source: { service },
    ...failure
  } of reports.flatMap(({ dnsFailures }) => dnsFailures)) {
    totals.addDnsFailure({ ...failure, source: { kind: 'service', name: service, service, address: '', nodeId: '' } });
  }
  return totals.limited().dnsFailures.map(({ source, name, code, count }) => ({
    serviceId: services.get(source.service)?.id ?? '',
    name,
    reason: code,
    count,
  }));
}

function warningsOf(reports: readonly NodeReport[], { nodes }: StoredObjects): string[] {
  const reporting = new Set(reports.map(({ nodeId }) => nodeId));
  const silent = nodes.filter(({ id, status }) => status.state === 'READY' && !reporting.has(id));
  const dropped = reports.reduce((sum, { droppedRecords }) => sum + droppedRecords, 0);
  const limited = Map.groupBy(
    reports.filter(({ flowWarning }) => flowWarning !== ''),
    ({ flowWarning }) => flowWarning,
  );
  return [
    ...(silent.length === 0
      ? []
      : [`No traffic data from ${shortList(silent.map(({ description }) => description.hostname))}.`]),
    ...(dropped === 0 ? [] : [`Traffic is incomplete: the nodes dropped ${counted(dropped, 'record')}.`]),
    ...[...limited]
      .slice(0, 2)
      .map(([warning, own]) => `${shortList(own.map(({ hostname }) => hostname))}: ${warning}`),
  ];
}
