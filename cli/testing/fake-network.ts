import type { Observation, PathHealth } from '../../proto/model/index.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { FakeEngine } from './fake-engine.ts';
import { FakeManager } from './fake-manager.ts';
import { serveTunnel } from './serve-tunnel.ts';
import { AppError, type Implementation } from '../../proto/rpc/index.ts';

export interface FakeNetworkOptions {
  readonly hosts: number;
  /** The number of a host that is down. */
  readonly down?: number;
  /** The number of a host whose tunnels carry nothing. */
  readonly cut?: number;
  /** What comes before the number in a hostname. */
  readonly prefix?: string;
}

export interface FakeNetwork {
  readonly manager: FakeManager;
  /** The environment of a client on the first host, if that were a worker. */
  readonly workerEnv: Record<string, string>;
  stop(): Promise<void>;
}

interface SampleTask {
  readonly id: string;
  readonly service: (typeof services)[number];
  readonly slot: number;
  readonly host: number;
  /** The last byte of the task's addresses. */
  readonly byte: number;
}

const networks = ['shop_back', 'shop_front', 'blog_default'];
/** `replicas` is the count at 20 hosts. The last byte of a service's virtual IPs is `byte`. */
const services = [
  { name: 'blog_db', byte: 2, replicas: 1, networks: ['blog_default'] },
  { name: 'blog_web', byte: 3, replicas: 2, networks: ['blog_default'], calls: 'blog_db' },
  { name: 'shop_db', byte: 4, replicas: 1, networks: ['shop_back'] },
  { name: 'shop_api', byte: 5, replicas: 46, networks: ['shop_back', 'shop_front'], calls: 'shop_db' },
  { name: 'shop_web', byte: 6, replicas: 150, networks: ['shop_front'], calls: 'shop_api' },
];

const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
const addressOn = (network: string, byte: number): string => `10.0.${networks.indexOf(network)}.${byte}`;
const hostAddress = (host: number, byte = host): string => `192.168.${host > 12 ? 92 : 91}.${byte}`;
const nameOf = ({ service, slot, id }: SampleTask): string => `${service.name}.${slot}.${id}`;

/** A manager and agents that report two stacks, with 200 tasks at 20 hosts. Hosts above the twelfth are in a second subnet. */
export async function startFakeNetwork(options: FakeNetworkOptions): Promise<FakeNetwork> {
  const { hosts } = options;
  const tasks = services
    .flatMap((service) =>
      numbers(hosts > 2 ? service.replicas : Math.min(2, service.replicas)).map((slot) => ({ service, slot })),
    )
    .map((task, index) => ({ ...task, id: `${index}`.padStart(25, 't'), host: (index % hosts) + 1, byte: index + 10 }));
  const engines: Record<string, FakeEngine> = {};
  for (const host of numbers(hosts))
    engines[`n${host}`] = await FakeEngine.start({ 'GET /tallship/network': observe(host, tasks, options) });
  const manager: FakeManager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, engines),
    telemetry: telemetryOf(tasks, () => manager),
  });
  putObjects(manager, tasks, options);
  return {
    manager,
    workerEnv: engines['n1']?.env ?? {},
    async stop() {
      await Promise.all([manager, ...Object.values(engines)].map((one) => one.stop()));
    },
  };
}

function putObjects(
  manager: FakeManager,
  tasks: readonly SampleTask[],
  { hosts, down, prefix = 'h' }: FakeNetworkOptions,
): void {
  for (const host of numbers(hosts))
    manager.put('NODE', {
      id: `n${host}`,
      description: {
        hostname: prefix + host,
        networks: ['192.168.0.0/16', `${hostAddress(host, 0)}/24`, `${hostAddress(host)}/32`],
      },
      status: { state: host === down ? 'DOWN' : 'READY', address: hostAddress(host) },
    });
  for (const [index, name] of networks.entries())
    manager.put('NETWORK', {
      id: name,
      spec: { name, driver: 'overlay' },
      vni: 4097 + index,
      encrypted: name === 'shop_back',
    });
  for (const { name, byte, networks: own } of services)
    manager.put('SERVICE', {
      id: name,
      spec: {
        name,
        labels: { [stackLabel]: name.split('_')[0] },
        task: { networks: own.map((network) => ({ network })) },
      },
      virtualAddresses: own.map((networkId) => ({ networkId, ipv4: addressOn(networkId, byte) })),
      ports: name === 'shop_web' ? [{ publishedPort: 8080, targetPort: 80, mode: 'INGRESS' }] : [],
    });
  for (const { id, service, slot, host, byte } of tasks) {
    const owner = { serviceId: service.name, nodeId: `n${host}` };
    const status = { state: 'RUNNING', healthy: true };
    manager.put('TASK', { ...owner, id, serviceName: service.name, slot, desiredState: 'RUNNING', status });
    for (const networkId of service.networks)
      manager.put('ENDPOINT', { ...owner, taskId: id, networkId, ipv4: addressOn(networkId, byte) });
  }
}

function observe(host: number, tasks: readonly SampleTask[], { hosts, down, cut }: FakeNetworkOptions): Observation {
  const own = tasks.filter((task) => task.host === host).toReversed();
  const pathTo = (peer: number, encrypted: boolean): PathHealth => {
    const path = { nodeId: `n${peer}`, vtep: hostAddress(peer), encrypted, sinceMs: 0, sent: 20 };
    if (peer === down || peer === cut || host === cut) return { ...path, state: 'down', loss: 1 };
    return { ...path, state: 'up', loss: 0, rttMs: host > 12 === peer > 12 ? 0.3 : 1.8, mtu: encrypted ? 1420 : 1500 };
  };
  const virtualAddresses = (network: string): Observation['networks'][number]['virtualAddresses'] =>
    services
      .filter((service) => service.networks.includes(network))
      .map((service) => ({
        address: addressOn(network, service.byte),
        backends: tasks.filter((task) => task.service === service).map(({ byte }) => addressOn(network, byte)),
      }));
  return {
    nodeId: `n${host}`,
    vtep: hostAddress(host),
    networks: [...new Set(own.flatMap(({ service }) => service.networks))].map((name) => ({
      id: name,
      name,
      driver: 'overlay',
      vni: 4097 + networks.indexOf(name),
      subnets: [`${addressOn(name, 0)}/24`],
      ports: [],
      remote: [],
      virtualAddresses: virtualAddresses(name),
    })),
    containers: own.map((task) => ({
      id: task.id,
      name: nameOf(task),
      devices: task.service.networks.map((networkId) => ({
        name: '',
        networkId,
        mac: '',
        up: true,
        addresses: [`${addressOn(networkId, task.byte)}/24`],
      })),
    })),
    publishedPorts: [{ protocol: 'tcp', hostIp: '', port: 8080, targets: [] }],
    paths: numbers(hosts).flatMap((peer) => (peer === host ? [] : [pathTo(peer, false), pathTo(peer, true)])),
    encryption: {
      all: false,
      networkIds: ['shop_back'],
      peers: [],
      implementation: 'kernel',
      port: 4790,
      tunnelAddress: '',
      mtu: 1420,
      error: '',
    },
    differences: [],
  };
}

/** Each task has made one connection to the first task of the service that it calls. The past equals the present. */
function telemetryOf(tasks: readonly SampleTask[], manager: () => FakeManager): Implementation<'Telemetry'> {
  const peerOf = (task: SampleTask): object => ({
    kind: 'container',
    name: nameOf(task),
    service: task.service.name,
    nodeId: `n${task.host}`,
  });
  const flowsOf = (task: SampleTask): object[] => {
    const target = tasks.find(({ service }) => service.name === task.service.calls);
    const counts = { protocol: 'tcp', port: 5000, via: 'vip', connections: 1, bytesSent: 900, bytesReceived: 7000 };
    return target
      ? [{ ...counts, source: peerOf(task), destination: peerOf(target), network: task.service.networks[0] }]
      : [];
  };
  async function* readReports(): AsyncGenerator<object> {
    const reports = Array.from(
      Map.groupBy(tasks, ({ host }) => `n${host}`),
      ([nodeId, own]) => ({
        nodeId,
        runId: nodeId,
        sequence: 1,
        endMs: Date.now(),
        flows: own.flatMap(flowsOf),
        requests: [{ serviceId: 'shop_web', service: 'shop_web', responses: [0, 5, 0, 0, 0] }],
      }),
    );
    yield { reports, caughtUp: true };
  }
  const unused = (): never => {
    throw new AppError('unsupported', 'the fake network has no such records');
  };
  return {
    ReadFlows: readReports,
    ReadStats: readReports,
    GetTopology: async ({ atMs }) => ({
      atMs,
      nodes: manager().all('NODE'),
      services: manager().all('SERVICE'),
      tasks: manager().all('TASK'),
      networks: manager().all('NETWORK'),
      endpoints: manager().all('ENDPOINT'),
      ...manager()
        .all('CLUSTER')
        .map((cluster) => ({ cluster }))[0],
    }),
    ListOutages: async () => ({}),
    ReadUsage: unused,
    GetTimeline: unused,
  };
}
