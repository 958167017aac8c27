/**
 * Detects published ports that do not answer the agents' probes (`agent/telemetry/port-prober.ts`). A firewall may close a port to the other
 * nodes and leave it open to visitors, so a failed probe alone is only a risk.
 */
import { listSome } from '../../../proto/base/text/list-some.ts';
import { failureCount, type Flow, type NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { portsAt, type PortRange } from '../../../proto/model/network/port-range.ts';
import { whyPortsAreUnreachable } from '../../../proto/model/network/unreachable-ports.ts';
import type { View } from '../../store/index.ts';
import { covered, flapMs, nameOf, need, suggest, type Check, type Description } from '../check.ts';
import { serviceOf, serviceRemoved } from '../checks/services.ts';
import { confirmMs, freshMs } from './audit-checks.ts';

const kind = 'port-blocked';
/** How late a visit may be reported that came before a port closed. */
const reportLagMs = 20_000;
/** Visits count as steady if this many reports within `spanMs` had some. Only steady visits can be seen to stop. */
const steady = { reports: 8, spanMs: 120_000 } as const;
/** How long steady visits must be missing to count as stopped. */
const quietMs = 45_000;

/** What the probes say about one port of one node. They come either from that node or from another one. */
interface PortState {
  readonly nodeId: string;
  readonly port: number;
  readonly fromId: string;
  readonly atMs: number;
  /** When a probe was last answered in this term. */
  readonly openAtMs: number | undefined;
  readonly isBlocked: boolean;
}

interface ServiceState {
  readonly ports: Map<string, PortState>;
  /** The times of the latest reports with visits, by the reporting node's ID and the container port. */
  readonly visits: Map<string, number[]>;
}

interface Fault extends PortState {
  readonly node: Node;
  /** Why visitors are known to be affected. Undefined if they may not be. */
  readonly harm: string | undefined;
}

export function portBlocked(): Check {
  const states = new Map<string, ServiceState>();
  /** The names of the services whose containers do not listen on a port, by the reporting node. `port-closed` lists those. */
  const closed = new Map<string, string[]>();
  let startedAtMs: number | undefined;
  return {
    kind,
    delayMs: (_, state) => (state === 'ok' ? flapMs : 60_000),
    subjects: () => [],
    affected: ({ kind: changed, action, object }) =>
      changed === 'SERVICE' && action === 'removed' && states.has(object.id) ? [object.id] : [],
    observeFlows(view, report, nowMs) {
      const names = report.audit?.closedPorts.map(({ service }) => service) ?? [];
      if (names.length > 0) closed.set(report.nodeId, names);
      else closed.delete(report.nodeId);
      if (states.size > 0) recordVisits(states, view, report, nowMs);
      return recordProbes(states, view, report, nowMs);
    },
    judge(view, id, { nowMs }) {
      const service = serviceOf(view, id);
      if (service === undefined) states.delete(id);
      if (service === undefined) return serviceRemoved;
      const state = states.get(id);
      if (tcpPortsOf(service).length === 0) return { state: 'removed', cause: 'the service publishes no TCP port' };
      if (state === undefined || [...closed.values()].flat().includes(service.spec.name)) return covered;
      if (!view.tasksOfService(id).some(isServing)) return covered;
      startedAtMs ??= nowMs;
      const stored = view.get('PROBLEM', `${kind}/${id}`);
      const wasProblem = stored !== undefined && stored.start.isRisk !== true;
      const faults = faultsOf(view, service, state, { nowMs, wasProblem });
      const description = describe(view, service, faults);
      // A new leader must not end an entry before the node that reported it has been heard.
      if (description === undefined && stored !== undefined && nowMs < startedAtMs + freshMs)
        return { ...covered, expiresAtMs: startedAtMs + freshMs };
      if (description === undefined) return { state: 'ok', cause: 'the published ports can be reached' };
      const delay = description.isRisk === true && { listDelayMs: confirmMs };
      return { state: 'failing', description, ...delay, expiresAtMs: nowMs + freshMs };
    },
  };
}

function tcpPortsOf({ ports }: Service): Service['ports'] {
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

/** Records a report's probes, and returns the IDs of the services whose verdict they can change. */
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

function faultsOf(
  view: View,
  service: Service,
  { ports, visits }: ServiceState,
  { nowMs, wasProblem }: { nowMs: number; wasProblem: boolean },
): Fault[] {
  const hosts = new Set(view.tasksOfService(service.id).flatMap((task) => (isServing(task) ? task.nodeId : [])));
  // Whether a node without a task accepts connections, and so may be where the visitors enter.
  const hasOtherEntry = (port: number): boolean =>
    ports
      .values()
      .some((one) => one.port === port && !one.isBlocked && !hosts.has(one.nodeId) && nowMs < one.atMs + freshMs);
  return [...ports.values()].flatMap((state): Fault[] => {
    const { nodeId, port, fromId, atMs, openAtMs, isBlocked } = state;
    const node = view.get('NODE', nodeId);
    const target = portsAt(tcpPortsOf(service), port)[0]?.targetPort;
    if (!isBlocked || nowMs >= atMs + freshMs || node?.status.state !== 'READY' || target === undefined) return [];
    // Another node's answered probe has come the visitors' way, so it outweighs the node's own.
    const outside = ports.get(`${nodeId} ${port} false`);
    if (outside?.isBlocked === false && nowMs < outside.atMs + freshMs) return [];
    // Visits are reported by the node of the task. A node without a task passes its visitors on to any of the others.
    const reporters = hosts.has(nodeId) ? [nodeId] : [...hosts];
    const times = reporters.flatMap((id) => visits.get(`${id} ${target}`) ?? []).toSorted((a, b) => a - b);
    const lastMs = times.at(-1) ?? -Infinity;
    // A visit after the port has closed to the probes shows that the firewall admits visitors.
    if (lastMs > (openAtMs ?? -Infinity) + reportLagMs || nowMs < lastMs + quietMs)
      return (hosts.has(nodeId) && !hasOtherEntry(port)) || openAtMs === undefined
        ? []
        : [{ ...state, node, harm: undefined }];
    if (openAtMs === undefined)
      return [{ ...state, node, harm: wasProblem ? 'no visitor has reached it since' : undefined }];
    if (fromId === nodeId) return [{ ...state, node, harm: 'it worked before' }];
    const wasSteady = (times.at(-steady.reports) ?? -Infinity) > openAtMs - steady.spanMs;
    return [{ ...state, node, harm: wasSteady ? 'its visitors have stopped arriving' : undefined }];
  });
}

function describe(view: View, service: Service, faults: readonly Fault[]): Description | undefined {
  const worst = faults.find(({ harm }) => harm !== undefined) ?? faults[0];
  if (worst === undefined) return undefined;
  const { node, nodeId, port, fromId, harm } = worst;
  const [name, host, from] = [service.spec.name, nameOf(node), nameOf(view.get('NODE', fromId) ?? node)];
  const names = [...new Set(faults.map((fault) => nameOf(fault.node)))].toSorted();
  const nodeIds = [...new Set(faults.map((fault) => fault.nodeId))];
  const symptom = `node ${from} cannot connect to ${fromId === nodeId ? `its own port ${port}` : `${host}:${port}`}`;
  const taskNodeIds = view.tasksOfService(service.id).flatMap((task) => (isServing(task) ? task.nodeId : []));
  const ruledOut = whyPortsAreUnreachable(service, (id) => view.get('NETWORK', id));
  return {
    object: name,
    title: `a published port of service ${name} cannot be reached on ${listSome(names, 3)}`,
    cause:
      ruledOut ??
      (harm === undefined
        ? `${symptom}; whether visitors can is unknown, because a firewall may close ${port}/tcp only to the nodes`
        : `${symptom}, and ${harm}; a firewall may block ${port}/tcp`),
    remedy:
      ruledOut === undefined
        ? suggest('network trace', from, `${host}:${port}`)
        : suggest('service inspect', '--pretty', name),
    serviceIds: [service.id],
    nodeIds,
    isRisk: harm === undefined,
    grade: Math.min(999, new Set(faults.map((fault) => fault.port)).size),
    needs: [
      ...[...new Set([fromId, ...taskNodeIds])].flatMap((id) => [need('node', id), need('link', nodeId, id)]),
      ...nodeIds.map((id) => need('network', id)),
    ],
  };
}
