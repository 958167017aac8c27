import type { Endpoint, Node, Observation, Task } from '../../../proto/model/index.ts';
import type { NetworkOutage, TopologySnapshot } from '../../../proto/model/health/telemetry.ts';
import { observedLayout } from '../../../proto/model/network/layout.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { byNumber, type Host, type Topology } from '../../topology/model.ts';
import { localTime, parseHistoryTime } from './history-time.ts';

/** Extends the `--at` time to the end of its second, so that the start time that `network outages` prints falls within that outage. */
const restOfSecondMs = 999;

/** The topology for `--at`, and the records that it is made from. */
export interface Past {
  readonly topology: Topology;
  readonly snapshot: TopologySnapshot;
  /** The outages at that time, with only the paths that failed then. */
  readonly outages: readonly NetworkOutage[];
  /** The hosts without path measurements. */
  readonly unmeasured: string[];
}

export async function readPastTopology(context: Context, time: string): Promise<Past> {
  const atMs = parseHistoryTime('--at', time, context.io.clock.now());
  if (atMs > context.io.clock.now()) throw new AppError('invalid', `--at: ${localTime(atMs)} is in the future`);
  const control = await context.control();
  const { listOutages, readReports, topologyAt } = await import('../../client/telemetry.ts');
  const [snapshot, outages, reports] = await Promise.all([
    topologyAt(control, atMs),
    listOutages(control, { sinceMs: atMs, untilMs: atMs + restOfSecondMs }),
    readReports(control, 'flow', { sinceMs: atMs, untilMs: atMs }),
  ]);
  const measured = new Set(reports.filter(({ paths }) => paths.length > 0).map(({ nodeId }) => nodeId));
  const unmeasured = snapshot.nodes
    .filter(({ id }) => snapshot.nodes.length > 1 && !measured.has(id))
    .map(({ description }) => description.hostname)
    .toSorted(byNumber);
  note(context.io, `recorded state at ${localTime(atMs)}`);
  if (unmeasured.length > 0) {
    note(context.io, `warning: no path measurements for that time from ${unmeasured.join(', ')}`);
  }
  const current = outages.map((outage) => ({ ...outage, paths: pathsAt(outage, snapshot.atMs) }));
  return { topology: pastTopology(snapshot, outages), snapshot, outages: current, unmeasured };
}

function pathsAt({ paths }: NetworkOutage, atMs: number): NetworkOutage['paths'] {
  return paths.filter(({ startMs, endMs }) => startMs <= atMs + restOfSecondMs && atMs <= (endMs || Infinity));
}

/**
 * Builds the topology of a past time from the managers' history. The records are converted to the form in which agents report their kernel
 * state for the present topology.
 */
export function pastTopology(snapshot: TopologySnapshot, outages: readonly NetworkOutage[]): Topology {
  const running = snapshot.tasks.filter(({ status }) => status.state === 'RUNNING');
  const tasksByNode = Map.groupBy(running, ({ nodeId }) => nodeId);
  const endpointsByOwner = Map.groupBy(snapshot.endpoints, ({ taskId, nodeId }) => taskId || nodeId);
  const networks = networksOf(snapshot, running);
  const meshPorts = snapshot.services.flatMap(({ ports }) => ports.filter(({ mode }) => mode === 'INGRESS'));
  const observationOf = (node: Node): Observation => {
    const tasks = tasksByNode.get(node.id) ?? [];
    const standalone = Map.groupBy(endpointsByOwner.get(node.id) ?? [], ({ containerName }) => containerName);
    const containers = [
      ...tasks.map(({ id, serviceName, slot }) =>
        containerOf(`${serviceName}.${slot || node.id}.${id}`, endpointsByOwner.get(id) ?? []),
      ),
      ...[...standalone].map(([name, endpoints]) => containerOf(name, endpoints)),
    ].toSorted((a, b) => a.name.localeCompare(b.name));
    const used = new Set(containers.flatMap(({ devices }) => devices.map(({ networkId }) => networkId)));
    return {
      nodeId: node.id,
      vtep: node.network.vtepAddress,
      networks: networks.filter(({ id }) => used.has(id)),
      containers,
      publishedPorts: expandPorts([...meshPorts, ...tasks.flatMap(({ status }) => status.ports)]).map(
        ({ protocol, hostIp, publishedPort }) => ({
          protocol: protocol.toLowerCase(),
          hostIp,
          port: publishedPort,
          targets: [],
        }),
      ),
      differences: [
        ...(node.status.state === 'DOWN' ? ['the node was down'] : []),
        ...outages.flatMap((outage) => describeOutage(outage, node, snapshot.atMs)),
      ],
    };
  };
  const hosts = snapshot.nodes.map((node): Host => ({
    name: node.description.hostname,
    address: node.status.address,
    seen: observationOf(node),
  }));
  const names = snapshot.services.flatMap(({ spec, virtualAddresses }) =>
    virtualAddresses.flatMap(addressesOf).map((address) => [address, spec.name] as const),
  );
  return {
    atMs: snapshot.atMs,
    hosts: hosts.toSorted((a, b) => a.name.localeCompare(b.name)),
    services: Object.fromEntries(names),
  };
}

function describeOutage(outage: NetworkOutage, { id }: Node, atMs: number): string[] {
  const { state } = outage;
  const failing = pathsAt(outage, atMs).filter(({ nodeId, peerNodeId }) => [nodeId, peerNodeId].includes(id));
  if (failing.length === 0) return [];
  const peers = failing.map((path) => (path.nodeId === id ? path.peerHostname : path.hostname));
  const startMs = Math.min(...failing.map((path) => path.startMs));
  const endMs = Math.max(...failing.map((path) => path.endMs));
  const period = `from ${localTime(startMs)} ${endMs === 0 ? 'until now' : `to ${localTime(endMs)}`}`;
  const condition = state === 'mtu-blackhole' ? 'had an MTU black hole' : `was ${state}`;
  return [`the path to ${peers.toSorted().join(', ')} ${condition} ${period}`];
}

function containerOf(name: string, endpoints: readonly Endpoint[]): Observation['containers'][number] {
  return {
    id: name,
    name,
    devices: endpoints.map(({ networkId, mac, ...own }) => ({
      name: '',
      networkId,
      mac,
      up: true,
      addresses: addressesOf(own),
    })),
  };
}

function networksOf(
  { networks, services, endpoints }: TopologySnapshot,
  running: readonly Task[],
): Observation['networks'] {
  const ready = new Set(
    running.filter(({ status, desiredState }) => status.healthy && desiredState === 'RUNNING').map(({ id }) => id),
  );
  const backends = Map.groupBy(
    endpoints.filter(({ taskId }) => ready.has(taskId)),
    ({ serviceId, networkId }) => serviceId + networkId,
  );
  const vips = Map.groupBy(
    services.flatMap(({ id, virtualAddresses }) => virtualAddresses.map((vip) => ({ ...vip, serviceId: id }))),
    ({ networkId }) => networkId,
  );
  return networks.map(({ id, spec: { name, driver, internal }, vni, subnets, singleInterface }) => {
    const virtualAddresses = (vips.get(id) ?? []).flatMap((vip) =>
      (['ipv4', 'ipv6'] as const)
        .filter((family) => vip[family] !== '')
        .map((family) => ({
          address: vip[family],
          backends: (backends.get(vip.serviceId + id) ?? []).map((one) => one[family]),
        })),
    );
    const layout = observedLayout({ singleInterface, internal, subnets });
    return {
      id,
      name,
      driver,
      vni,
      subnets: subnets.map(({ cidr }) => cidr),
      ...layout,
      ports: [],
      remote: [],
      virtualAddresses,
    };
  });
}

function addressesOf({ ipv4, ipv6 }: Pick<Endpoint, 'ipv4' | 'ipv6'>): string[] {
  return [ipv4, ipv6].filter((address) => address !== '');
}
