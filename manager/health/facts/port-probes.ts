import { failureCount, type Flow, type NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Service } from '../../../proto/model/index.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import type { PortRange } from '../../../proto/model/network/port-range.ts';
import type { View } from '../../store/index.ts';

/** Visits count as steady if this many reports within `spanMs` had some. Only steady visits can be seen to stop. */
export const steady = { reports: 8, spanMs: 120_000 } as const;

/** What the probes say about one port of one node. They come either from that node or from another one. */
export interface PortState {
  readonly nodeId: string;
  readonly port: number;
  readonly fromId: string;
  readonly atMs: number;
  /** When a probe was last answered in this term. */
  readonly openAtMs: number | undefined;
  readonly isBlocked: boolean;
}

export interface ServiceState {
  readonly ports: Map<string, PortState>;
  /** The times of the latest reports with visits, by the reporting node's ID and the container port. */
  readonly visits: Map<string, number[]>;
}

/** Whether the agents' probes, and visitors, reach each service's published ports. */
export class PortProbes {
  readonly #states = new Map<string, ServiceState>();

  stateOf(serviceId: string): ServiceState | undefined {
    return this.#states.get(serviceId);
  }

  /** Returns the IDs of the services with a port that is blocked, or was not known to be open. */
  add(view: View, report: NodeReport, nowMs: number): string[] {
    if (this.#states.size > 0) recordVisits(this.#states, view, report, nowMs);
    return recordProbes(this.#states, view, report, nowMs);
  }

  forget(serviceId: string): void {
    this.#states.delete(serviceId);
  }
}

export function tcpPortsOf({ ports }: Service): Service['ports'] {
  return ports.filter(({ protocol, mode, hostIp }) => protocol === 'TCP' && mode === 'INGRESS' && hostIp === '');
}

type Owners = PortIndex<PortRange & { readonly serviceId: string }>;

/** The published ports with the IDs of their services. The index is built again only when a service changes. */
const ownersByStamp = new WeakMap<object, Owners>();

function ownerOf(view: View, port: number): string | undefined {
  const stamp = view.stamp('SERVICE');
  const owners =
    ownersByStamp.get(stamp) ??
    new PortIndex(
      view.list('SERVICE').flatMap((one) => tcpPortsOf(one).map((range) => ({ ...range, serviceId: one.id }))),
    );
  ownersByStamp.set(stamp, owners);
  return owners.overlapping({ protocol: 'TCP', publishedPort: port, targetPort: 0 }).at(-1)?.serviceId;
}

function recordProbes(states: Map<string, ServiceState>, view: View, report: NodeReport, atMs: number): string[] {
  const changed = new Set<string>();
  const fromId = report.nodeId;
  for (const { nodeId, openPorts, blockedPorts } of report.audit?.portProbes ?? []) {
    for (const port of [...openPorts, ...blockedPorts]) {
      const id = ownerOf(view, port);
      if (id === undefined) continue;
      const state = states.get(id) ?? { ports: new Map<string, PortState>(), visits: new Map<string, number[]>() };
      states.set(id, state);
      const key = `${nodeId} ${port} ${fromId === nodeId}`;
      const [last, isBlocked] = [state.ports.get(key), blockedPorts.includes(port)];
      state.ports.set(key, { nodeId, port, fromId, atMs, isBlocked, openAtMs: isBlocked ? last?.openAtMs : atMs });
      if (isBlocked || last?.isBlocked !== false) changed.add(id);
    }
  }
  return [...changed];
}

function recordVisits(states: Map<string, ServiceState>, view: View, report: NodeReport, nowMs: number): void {
  const isVisit = (flow: Flow): boolean =>
    flow.via === 'published' && flow.source.kind === 'external' && flow.connections > failureCount(flow);
  for (const { destination, port } of report.flows.filter(isVisit)) {
    const visits = states.get(view.byName('SERVICE', destination.service)?.id ?? '')?.visits;
    const times = visits?.get(`${report.nodeId} ${port}`) ?? [];
    if (times.at(-1) !== nowMs) visits?.set(`${report.nodeId} ${port}`, [...times, nowMs].slice(-steady.reports));
  }
}
