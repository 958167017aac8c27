import type { Observation, PathHealth } from '../../proto/model/index.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { AppError, type Implementation } from '../../proto/rpc/index.ts';
import { FakeEngine } from './fake-engine.ts';
import { FakeManager } from './fake-manager.ts';
import type { FakeNetwork } from './fake-network.ts';
import { serveTunnel } from './serve-tunnel.ts';

export interface PlacementOptions {
  readonly hosts: number;
  /** The last host is down, the link between the first two is cut, `shop_cache` has crashed, and no host takes `blog_db`. */
  readonly faults?: boolean;
  /** What comes before and after the number in a hostname. */
  readonly hostname?: readonly [string, string];
  /** Is added to the names of the standalone container, of a network and of a service. */
  readonly suffix?: string;
}

interface SampleService {
  readonly name: string;
  readonly networks: readonly string[];
  /** The replicas for every three hosts. The default is one in all. */
  readonly replicas?: number | 'global';
  readonly ports?: readonly object[];
  readonly owner?: string;
}

interface SampleTask {
  readonly id: string;
  readonly service: SampleService;
  readonly slot: number;
  /** Counted from 1. It is 0 for a task without a host. */
  readonly host: number;
  readonly state: string;
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
const nodeIdOf = (host: number): string => (host === 0 ? '' : `n${host}`);
const addressOf = (host: number): string => `192.0.2.${host}`;
const networks = [
  ...['shop_front', 'shop_back', 'blog_default'].map((id) => ({ id, driver: 'overlay' })),
  { id: 'lan', driver: 'macvlan' },
  ...['host', 'bridge'].map((id) => ({ id, driver: id })),
].map((network, index) => ({ ...network, subnets: index < 4 ? [`10.0.${index}.0/24`] : [] }));

const services: readonly SampleService[] = [
  { name: 'shop_web', networks: ['shop_front'], replicas: 4, ports: [{ publishedPort: 8080, targetPort: 80 }] },
  {
    name: 'shop_api',
    networks: ['shop_front', 'shop_back'],
    replicas: 2,
    ports: [{ publishedPort: 3000, targetPort: 3000 }],
  },
  { name: 'shop_db', networks: ['shop_back'] },
  { name: 'shop_cache', networks: ['shop_back'] },
  { name: 'shop_worker', networks: ['shop_back'], replicas: 2 },
  { name: 'shop_vpn', networks: ['shop_back'] },
  { name: 'shop_sync', networks: [], owner: 'shop_vpn' },
  {
    name: 'blog_web',
    networks: ['blog_default'],
    replicas: 2,
    ports: [{ publishedPort: 9000, targetPort: 9000, count: 10 }],
  },
  { name: 'blog_db', networks: ['blog_default'] },
  { name: 'blog_import', networks: ['blog_default'], replicas: 0 },
  { name: 'ops_dns', networks: ['lan'] },
  { name: 'ops_exporter', networks: ['host'], replicas: 'global' },
];

/** A manager and agents that report twelve services with every kind of network, and a standalone container. The past equals the present. */
export async function startFakePlacement(options: PlacementOptions): Promise<FakeNetwork> {
  const tasks = tasksOf(options);
  const engines: Record<string, FakeEngine> = {};
  for (const host of numbers(options.hosts))
    engines[nodeIdOf(host)] = await FakeEngine.start({ 'GET /tallship/network': observe(host, tasks, options) });
  const manager: FakeManager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, engines),
    telemetry: telemetryOf(options, () => manager),
    notifications: {
      ListProblems: async () => ({ problems: problemsOf(options) }),
      SetTarget: unused,
      RemoveTarget: unused,
      TestTarget: unused,
      GetNotifications: unused,
      Acknowledge: unused,
    },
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

function unused(): never {
  throw new AppError('unsupported', 'the fake cluster has no such records');
}

function replicasOf({ replicas }: SampleService, hosts: number): number {
  return replicas === 'global' ? hosts : replicas === undefined ? 1 : Math.ceil((replicas * hosts) / 3);
}

function nameOf(name: string, { suffix = '' }: PlacementOptions): string {
  return ['shop_worker', 'lan', 'debug'].includes(name) ? name + suffix : name;
}

function hostnameOf(host: number, { hostname: [before, after] = ['vm', ''] }: PlacementOptions): string {
  return before + host + after;
}

function tasksOf({ hosts, faults }: PlacementOptions): SampleTask[] {
  const tasks = services.flatMap((service) => {
    const start = services.findIndex(({ name }) => name === (service.owner ?? service.name));
    return numbers(replicasOf(service, hosts)).map((slot) => {
      const isPending = faults && service.name === 'blog_db';
      const state = isPending ? 'PENDING' : faults && service.name === 'shop_cache' ? 'FAILED' : 'RUNNING';
      const host = isPending ? 0 : ((start + slot - 1) % hosts) + 1;
      return { service, slot: service.replicas === 'global' ? 0 : slot, host, state };
    });
  });
  return tasks.map((task, index) => ({ ...task, id: `${index}`.padStart(25, 't') }));
}

function putObjects(manager: FakeManager, tasks: readonly SampleTask[], options: PlacementOptions): void {
  const { hosts, faults } = options;
  for (const host of numbers(hosts))
    manager.put('NODE', {
      id: nodeIdOf(host),
      description: { hostname: hostnameOf(host, options) },
      status: { state: faults && host === hosts ? 'DOWN' : 'READY', address: addressOf(host) },
    });
  for (const { id, driver, subnets } of networks)
    manager.put('NETWORK', {
      id,
      spec: { name: nameOf(id, options), driver },
      subnets: subnets.map((cidr) => ({ cidr })),
      encrypted: id === 'shop_back',
    });
  for (const service of services) {
    const { name, owner, ports, replicas } = service;
    const task = {
      networks: service.networks.map((network) => ({ network })),
      container: { networkMode: owner && `service:${owner}` },
    };
    const mode = replicas === 'global' ? { mode: 'GLOBAL' } : { replicas: replicasOf(service, hosts) };
    const labels = { [stackLabel]: name.split('_')[0] };
    manager.put('SERVICE', { id: name, spec: { name: nameOf(name, options), labels, task, ...mode }, ports });
    for (const { id, slot, host, state } of tasks.filter((one) => one.service === service)) {
      const status = { state, healthy: state === 'RUNNING', atMs: Date.now() };
      const own = { id, slot, status, spec: task, desiredState: 'RUNNING', nodeId: nodeIdOf(host) };
      manager.put('TASK', { ...own, serviceId: name, serviceName: nameOf(name, options) });
    }
  }
  manager.put('ENDPOINT', { networkId: 'shop_back', nodeId: 'n1', containerName: nameOf('debug', options) });
}

function problemsOf(options: PlacementOptions): object[] {
  const [first, second, last] = [1, 2, options.hosts].map((host) => hostnameOf(host, options));
  const problems = [
    { kind: 'node-down', title: `node ${last} is down`, nodeIds: [nodeIdOf(options.hosts)] },
    { kind: 'link-down', title: `the link between ${first} and ${second} is down`, nodeIds: ['n1', 'n2'] },
    { kind: 'crash-loop', title: 'service shop_cache keeps crashing', serviceIds: ['shop_cache'] },
    { kind: 'tasks-failing', title: 'no node can run service blog_db', serviceIds: ['blog_db'], severity: 'warning' },
  ];
  const common = { severity: 'critical', command: 'tsctl status', sinceMs: Date.now() };
  return options.faults ? problems.map((one) => ({ ...common, id: one.kind, ...one })) : [];
}

function pathsFrom(host: number, { hosts, faults }: PlacementOptions): PathHealth[] {
  return numbers(hosts)
    .filter((peer) => peer !== host)
    .map((peer) => ({
      nodeId: nodeIdOf(peer),
      vtep: addressOf(peer),
      encrypted: false,
      sinceMs: 0,
      sent: 20,
      ...(faults && (peer === hosts || host + peer === 3) ? { state: 'down', loss: 1 } : { state: 'up', loss: 0 }),
    }));
}

/** A host observes only the containers that have a network namespace of their own. */
function observe(host: number, tasks: readonly SampleTask[], options: PlacementOptions): Observation {
  const containers = [
    ...tasks
      .filter((task) => task.host === host && task.state === 'RUNNING')
      .map(({ service, slot, id }) => ({ ...service, name: `${nameOf(service.name, options)}.${slot}.${id}` })),
    ...(host === 1 ? [{ name: nameOf('debug', options), networks: ['shop_back'] }] : []),
  ].filter((one) => one.networks.some((id) => id !== 'host'));
  return {
    nodeId: nodeIdOf(host),
    vtep: addressOf(host),
    networks: networks.map((one) => ({
      ...one,
      name: nameOf(one.id, options),
      vni: 0,
      ports: [],
      remote: [],
      virtualAddresses: [],
    })),
    containers: containers.map(({ name, networks: own }) => ({
      id: name,
      name,
      devices: own.map((networkId) => ({ name: '', networkId, mac: '', up: true, addresses: [] })),
    })),
    publishedPorts: [{ protocol: 'tcp', hostIp: '', port: 8080, targets: [] }],
    paths: pathsFrom(host, options),
    differences: [],
  };
}

function telemetryOf(options: PlacementOptions, manager: () => FakeManager): Implementation<'Telemetry'> {
  const peerOf = (service: string): object => ({ kind: 'container', name: service, service, nodeId: 'n1' });
  const calls = ['shop_web shop_api', 'shop_api shop_db', 'shop_api shop_cache', 'blog_web blog_db'];
  const flows = calls.map((call, index) => {
    const [source, destination] = call.split(' ').map(peerOf);
    const counts = { connections: 12, bytesSent: 9000, refused: options.faults && index > 1 ? 12 : 0 };
    return { source, destination, protocol: 'tcp', port: 5000, via: 'vip', ...counts };
  });
  async function* readReports(): AsyncGenerator<object> {
    const reports = numbers(options.hosts - (options.faults ? 1 : 0)).map((host) => ({
      nodeId: nodeIdOf(host),
      runId: nodeIdOf(host),
      sequence: 1,
      hostname: hostnameOf(host, options),
      startMs: Date.now() - 300_000,
      endMs: Date.now(),
      flows: host === 1 ? flows : [],
      paths: pathsFrom(host, options).map((path) => ({ ...path, peerNodeId: path.nodeId })),
    }));
    yield { reports, caughtUp: true };
  }
  const outage = { state: 'down', startMs: 1, paths: [{ nodeId: 'n1', peerNodeId: 'n2', startMs: 1 }] };
  return {
    ReadFlows: readReports,
    ReadStats: readReports,
    GetTopology: async ({ atMs }) => ({
      atMs: atMs || Date.now(),
      oldestMs: Date.now() - 3_600_000,
      nodes: manager().all('NODE'),
      services: manager().all('SERVICE'),
      tasks: manager().all('TASK'),
      networks: manager().all('NETWORK'),
      endpoints: manager().all('ENDPOINT'),
    }),
    ListOutages: async () => ({ outages: options.faults ? [outage] : [] }),
    ReadUsage: unused,
    GetTimeline: unused,
  };
}
