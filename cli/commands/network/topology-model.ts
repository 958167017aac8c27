import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Observation, ObservedContainer, ObservedNetwork } from '../../../proto/model/index.ts';
import type { NetworkOutage } from '../../../proto/model/health/telemetry.ts';
import { isGatewayName } from '../../../proto/model/network/gateway-bridge.ts';
import type * as api from '../../dashboard/api.ts';
import { describeContainers } from '../../dashboard/source/containers.ts';
import { describeObjects, type StoredObjects } from '../../dashboard/source/objects.ts';
import { describeProblem } from '../../dashboard/source/problems.ts';
import { pathHealth } from '../../dashboard/source/traffic.ts';
import { modelOf, type Model } from '../../dashboard/view/model.ts';
import { isEncrypted, observationOf, outerAddresses, serviceNameOf, shortName } from '../../topology/model.ts';
import { withoutPrefix, type Host, type Topology } from '../../topology/model.ts';
import { pathProblem, pathsOf } from '../../topology/paths.ts';
import { labelsOfPorts } from '../../topology/port-labels.ts';
import { hostProblemsOf } from '../../topology/problems.ts';

type Objects = Pick<api.Snapshot, 'hosts' | 'networks' | 'services' | 'tasks' | 'containers'>;

const noTraffic = { context: '', windowMs: 0, flows: [], failedLookups: [], warnings: [] };

/** The dashboard's model of a past time. The outages are those of that time. */
export function pastModel(records: StoredObjects, outages: readonly NetworkOutage[], atMs: number): Model {
  const tunnels = outages.flatMap(({ state, paths }) =>
    paths.map(({ nodeId, peerNodeId, startMs }): api.Tunnel => ({
      hostIds: [nodeId, peerNodeId],
      health: pathHealth[state] ?? 'unknown',
      encrypted: false,
      sinceMs: startMs,
      loss: 0,
      blackHole: state === 'mtu-blackhole',
    })),
  );
  return modelOf({ ...noTraffic, ...recordedObjects({ ...records, isRecorded: true }, atMs), tunnels, atMs });
}

/**
 * The dashboard's model of the present, with what only the kernels show: the containers and networks of single hosts, and the faults that
 * were measured just now. Without a manager there are no records, and the kernel's state is all there is.
 */
export function presentModel(
  records: StoredObjects,
  topology: Topology,
  listed: readonly OpenProblem[],
  nowMs: number,
): Model {
  const objects = withKernels(recordedObjects(records, nowMs), topology, new Set(records.tasks.map(({ id }) => id)));
  const ids = new Map(topology.hosts.map((host) => [host.name, idOf(host)]));
  const paths = pathsOf(topology).map((path) => {
    const hostIds = [ids.get(path.from) ?? '', ids.get(path.to) ?? path.to] as const;
    const blackHole = path.blackHole === 'unrepaired';
    const health = pathHealth[blackHole && path.state === 'up' ? 'mtu-blackhole' : path.state] ?? 'unknown';
    return { tunnel: { ...path, hostIds, health, blackHole }, from: path.from, problem: pathProblem(topology, path) };
  });
  const measured = [
    ...hostProblemsOf(topology).map(({ host, problem }) =>
      measuredProblem('network-fault', `${host}: ${problem}`, 'failed', [ids.get(host) ?? '']),
    ),
    ...paths.flatMap(({ tunnel, from, problem }) =>
      problem === undefined ? [] : measuredProblem('link-down', `${from}: ${problem}`, tunnel.health, tunnel.hostIds),
    ),
  ];
  const known = listed.map(describeProblem);
  const isNew = ({ kind, nodeIds }: api.Problem): boolean =>
    !known.some(
      (one) =>
        (one.kind.startsWith('link-') ? kind === 'link-down' : one.kind === kind || one.kind === 'node-down') &&
        nodeIds.every((id) => one.nodeIds.includes(id)),
    );
  const tunnels = paths.map(({ tunnel }) => tunnel);
  return modelOf({ ...noTraffic, ...objects, tunnels, atMs: nowMs }, [...known, ...measured.filter(isNew)]);
}

function recordedObjects(records: StoredObjects, atMs: number): Objects {
  const objects = describeObjects(records, atMs);
  return { ...objects, containers: describeContainers(records.endpoints, objects.hosts, [], atMs) };
}

function measuredProblem(kind: string, title: string, health: api.Health, nodeIds: readonly string[]): api.Problem {
  return { id: title, kind, object: '', title, health, nodeIds, serviceIds: [], cause: '', command: '', sinceMs: 0 };
}

function idOf({ nodeId, name }: Host): string {
  return nodeId ?? name;
}

function withKernels(recorded: Objects, topology: Topology, taskIds: ReadonlySet<string>): Objects {
  // A local network has an ID of its own on each host, so networks are matched by name.
  const networks = new Map(recorded.networks.map((network) => [network.name, network]));
  const networkIdOf = ({ id, name, driver, subnets }: ObservedNetwork): string => {
    const network = networks.get(name) ?? { id, name, driver, subnets, encrypted: isEncrypted(topology, id) };
    networks.set(name, network);
    return network.id;
  };
  const seen = topology.hosts.flatMap((host) => {
    const observation = observationOf(host);
    return observation?.containers.map((one) => describeContainer(host, observation, one, networkIdOf)) ?? [];
  });
  const isTask = ({ name }: api.Container): boolean => serviceNameOf(name) !== undefined;
  const taskIdOf = ({ name }: api.Container): string => name.split('.').at(-1) ?? '';
  const downIds = new Set(seen.filter((one) => isTask(one) && one.health !== 'ok').map(taskIdOf));
  const unrecorded = Map.groupBy(
    seen.filter((one) => isTask(one) && !taskIds.has(taskIdOf(one))),
    ({ name }) => serviceNameOf(name) ?? '',
  );
  const services = new Map(recorded.services.map((service) => [service.name, service]));
  const tasks = [...unrecorded].flatMap(([name, own]) => {
    const service = services.get(name) ?? unrecordedService(name, own);
    services.set(name, service);
    return own.map((one) => ({ ...one, id: taskIdOf(one), name: shortName(one.name), serviceId: service.id }));
  });
  const answered = new Set(topology.hosts.filter(observationOf).map(idOf));
  const hosts = new Map(recorded.hosts.map((host) => [host.id, host]));
  return {
    hosts: topology.hosts.map((host) => describeHost(host, hosts.get(idOf(host)))),
    networks: [...networks.values()],
    services: [...services.values()],
    tasks: [...recorded.tasks.map((task) => (downIds.has(task.id) ? { ...task, ...interfaceDown } : task)), ...tasks],
    containers: [
      ...recorded.containers.filter(({ hostId }) => !answered.has(hostId)),
      ...seen.filter((one) => !isTask(one)),
    ],
  };
}

const interfaceDown = { state: 'interface down', health: 'failed' } as const;

function describeHost(host: Host, recorded: api.Host | undefined): api.Host {
  const { name, address } = host;
  const known = recorded ?? { id: idOf(host), name, address, role: '', state: 'ready', health: 'ok', labels: [] };
  return observationOf(host) !== undefined || known.state === 'down' ? known : { ...known, state: 'unreachable' };
}

function describeContainer(
  host: Host,
  observation: Observation,
  container: ObservedContainer,
  networkIdOf: (network: ObservedNetwork) => string,
): api.Container {
  const { name, devices } = container;
  const networks = observation.networks.filter(
    (network) => !isGatewayName(network.name) && devices.some(({ networkId }) => networkId === network.id),
  );
  const outer = outerAddresses(observation, container);
  const ports = observation.publishedPorts.filter(({ targets }) =>
    targets.some((target) => outer.includes(target.replace(/^\[?(.*?)\]?:\d+$/, '$1'))),
  );
  return {
    name,
    hostId: idOf(host),
    networkIds: networks.map(networkIdOf),
    addresses: devices.flatMap(({ addresses }) => addresses.map(withoutPrefix)),
    ports: labelsOfPorts(ports).join(', '),
    message: '',
    ...(devices.every(({ up }) => up) ? { state: 'running', health: 'ok' } : interfaceDown),
  };
}

/** A service of which only the containers are known. */
function unrecordedService(name: string, containers: readonly api.Container[]): api.Service {
  const networkIds = [...new Set(containers.flatMap((one) => one.networkIds))];
  const text = { stack: '', image: '', state: '', rollout: '', ports: '' };
  return { id: name, name, ...text, health: 'ok', domains: [], labels: [], networkIds };
}
