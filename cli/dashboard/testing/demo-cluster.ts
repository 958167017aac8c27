import type { Flow, Peer, Progress, Service, Snapshot, Task, Version } from '../api.ts';
import { sampleCluster } from './sample-cluster.ts';

export interface DemoOptions {
  readonly services: number;
  /** 0 leaves every service without a stack. The default gives stacks of about five to eight services. */
  readonly stacks?: number | undefined;
  readonly hosts?: number | undefined;
  /** Adds a crash loop, failing requests, refused connections, denials, rollouts and a scheduled job. */
  readonly faults?: boolean | undefined;
  /** Gives each stack a second network for its back end. */
  readonly backNetworks?: boolean | undefined;
  /** Links that are down, such as `h1 h2`. */
  readonly cuts?: readonly string[] | undefined;
}

const stackNames =
  `shop blog monitoring auth billing search analytics mail wiki chat ci registry media crm support status maps
  forum payments inventory shipping reports notifications customer-portal-staging vault`.split(/\s+/);

/** Name, image, replicas, port and the roles that it calls. */
const roles: readonly (readonly [string, string, number, number, ...string[]])[] = [
  ['web', 'registry.example/web:2.4.0', 3, 8080, 'api'],
  ['api', 'registry.example/api:1.8.2', 4, 3000, 'db', 'cache', 'queue', 'search'],
  ['db', 'postgres:17', 1, 5432],
  ['cache', 'redis:7', 1, 6379],
  ['worker', 'registry.example/worker:1.8.2', 2, 9000, 'db', 'queue'],
  ['queue', 'rabbitmq:4', 1, 5672],
  ['search', 'opensearch:2', 2, 9200],
  ['image-thumbnailer', 'registry.example/thumbnailer:0.9', 2, 8000, 'queue'],
];

interface Member {
  readonly service: Service;
  readonly tasks: readonly Task[];
  readonly port: number;
  /** Service IDs. */
  readonly calls: readonly string[];
}

/** A cluster that looks like a real one: stacks of unequal size, domains, and traffic within and between stacks. */
export function demoCluster(options: DemoOptions): Snapshot {
  const { services: count, faults = false, cuts = [] } = options;
  const { stacks: stackCount = Math.ceil(count / (count > 50 ? 8 : 5)), hosts = count > 50 ? 10 : 4 } = options;
  const stacks = stackCount === 0 ? [''] : Array.from({ length: stackCount }, (_, index) => nth(stackNames, index));
  const members = stacks.flatMap((stack, index) => {
    // Each even stack takes a service from the next one.
    const start = (at: number): number =>
      Math.floor((at * count) / stacks.length) + (at < stacks.length && count >= 3 * stacks.length ? at % 2 : 0);
    return Array.from({ length: start(index + 1) - start(index) }, (_, position) =>
      memberOf(stack, position, start(index) + position, hosts),
    );
  });
  const snapshot: Snapshot = {
    ...sampleCluster({ hosts, stacks: 0, replicas: 0, cuts }),
    networks: stacks.map((stack, index) => ({
      id: `network_${stack}`,
      name: stack ? `${stack}_default` : 'backend',
      driver: 'overlay',
      subnets: [`10.0.${index}.0/24`],
      encrypted: index === 0,
    })),
    services: members.map(({ service }) => service),
    tasks: members.flatMap(({ tasks }) => tasks),
    flows: flowsOf(members),
  };
  const attached = options.backNetworks ? withBackNetworks(snapshot) : snapshot;
  return faults ? withFaults(attached, members) : attached;
}

/** Only `web` and `api` stay on the default network, and all but `web` join the new one. */
function withBackNetworks({ networks, services, ...rest }: Snapshot): Snapshot {
  const back = networks.map((network, index) => ({
    ...network,
    id: `${network.id}_back`,
    name: `${network.name.replace(/_default$/, '')}_back`,
    subnets: [`10.1.${index}.0/24`],
  }));
  const idsOf = ({ labels, networkIds: [id = ''] }: Service): string[] =>
    labels.includes('tier=web') ? [id] : labels.includes('tier=api') ? [id, `${id}_back`] : [`${id}_back`];
  return {
    ...rest,
    networks: [...networks.map((network) => ({ ...network, encrypted: false })), ...back],
    services: services.map((service) => ({ ...service, networkIds: idsOf(service) })),
  };
}

/** Repeats the names with a number once they are used up. */
function nth(names: readonly string[], index: number): string {
  return `${names[index % names.length]}${index < names.length ? '' : Math.floor(index / names.length) + 1}`;
}

function memberOf(stack: string, position: number, serial: number, hostCount: number): Member {
  const [role = '', image = '', replicas = 1, port = 0, ...calls] = roles[position % roles.length] ?? [];
  const copy = position < roles.length ? '' : Math.floor(position / roles.length) + 1;
  const nameOf = (other: string): string => `${stack && `${stack}_`}${other}${copy}`;
  const [name, id] = [nameOf(role), idOf(nameOf(role))];
  const service: Service = {
    id,
    name,
    stack,
    image,
    state: `${replicas}/${replicas} running`,
    replicas: { running: replicas, wanted: replicas, isGlobal: false },
    health: 'ok',
    rollout: 'none',
    ports: role === 'search' ? `${port + serial} → ${port}/tcp` : '',
    domains: role === 'web' ? [`${stack || 'www'}${copy}.example.com`] : [],
    networkIds: [`network_${stack}`],
    labels: [`tier=${role}`],
    ...(role === 'db' && {
      policy: { isAudit: false, allowFrom: ['api:5432', 'worker:5432'], allowTo: [] },
    }),
    ...(role === 'web' && {
      requests: { perSecond: 12 + serial, count: 60 * (12 + serial), errors: 0, latencyP95Ms: 38 + serial },
      autoscale: {
        health: 'ok',
        min: 2,
        max: 10,
        targets: 'cpu 60%',
        message: 'scaled from 2 to 3: CPU at 84%, target 60%',
      },
    }),
  };
  const tasks = Array.from({ length: replicas }, (_, slot): Task => ({
    id: `${id}.${slot + 1}`,
    name: `${name}.${slot + 1}`,
    serviceId: id,
    hostId: `h${((serial + slot) % hostCount) + 1}`,
    state: 'running',
    health: 'ok',
    message: '',
    addresses: [`10.0.${serial}.${slot + 2}`],
  }));
  const shared = role === 'api' && serial % 3 !== 0 ? ['auth_api', `${stack}_api`] : [];
  return {
    service,
    tasks,
    port,
    calls: [...new Set([...calls.map(nameOf), ...shared].map(idOf))].filter((to) => to !== id),
  };
}

function idOf(name: string): string {
  return name.replaceAll('-', '_');
}

function flowsOf(members: readonly Member[]): Flow[] {
  const byId = new Map(members.map((member) => [member.service.id, member]));
  const clients: Peer = { id: 'clients', name: 'Clients', hostId: '' };
  const outside: Peer = { id: 'outbound', name: '203.0.113.25', hostId: '' };
  return members.flatMap((member) => [
    ...(member.service.ports === '' ? [] : [flowOf(clients, peerOf(member), member.port)]),
    ...(member.service.name.endsWith('worker') ? [flowOf(peerOf(member), outside, 443)] : []),
    ...member.calls.flatMap((id) => byId.get(id) ?? []).map((to) => flowOf(peerOf(member), peerOf(to), to.port)),
  ]);
}

function peerOf({ service: { id, name }, tasks }: Member): Peer {
  return { id, name, hostId: tasks[0]?.hostId ?? '' };
}

function flowOf(from: Peer, to: Peer, port: number): Flow {
  const counts = { connections: 120, bytesPerSecond: (port * from.name.length * 7) % 400_000 };
  const trace = { kind: 'connection', from: from.name, to: `${to.name}:${port}` } as const;
  return { from, to, protocol: 'tcp', port, ...counts, refused: 0, unanswered: 0, stalled: 0, trace };
}

function version(tag: string, running: number, starting = 0, failed = 0): Omit<Version, 'isTarget'> {
  return { image: `registry.example/api:${tag}`, running, starting, failed, taskIds: [] };
}

function progressOf(state: string, message: string, ...versions: Omit<Version, 'isTarget'>[]): Progress {
  const marked = versions.map((one, index) => ({ ...one, isTarget: index === 0 }));
  return { state, message, startedAtMs: Date.now() - 90_000, wanted: 4, versions: marked };
}

const crash = 'task failed: exit code 1';
const rollouts: readonly Progress[] = [
  progressOf('updating', '', version('1.9.0', 2, 1), version('1.8.2', 2)),
  progressOf('update paused', crash, version('1.9.0', 0, 0, 1), version('1.8.2', 3)),
  {
    ...progressOf('updating', '0 of 212 requests failed', version('1.9.0', 1), version('1.8.2', 4)),
    canaryPercent: 10,
  },
  progressOf('rolling back', crash, version('1.8.2', 3, 1), version('1.9.0', 0, 0, 1)),
];

/** Changes the first few services of each role. */
function withFaults(snapshot: Snapshot, members: readonly Member[]): Snapshot {
  const withRole = (role: string): Member[] => members.filter(({ service }) => service.labels.includes(`tier=${role}`));
  const [crashing] = withRole('cache');
  const changes = new Map<string | undefined, Partial<Service>>();
  changes.set(crashing?.service.id, {
    state: '0/1 running',
    health: 'failed',
    replicas: { running: 0, wanted: 1, isGlobal: false },
  });
  for (const [index, { service }] of withRole('api').slice(0, rollouts.length).entries()) {
    const progress = rollouts[index];
    const health = progress?.state === 'update paused' ? 'degraded' : 'ok';
    changes.set(service.id, {
      progress,
      health,
      state: `${progress?.versions.reduce((sum, { running }) => sum + running, 0)}/4 · ${progress?.state}`,
      rollout: progress?.state ?? '',
    });
  }
  const erring = withRole('web')[4]?.service;
  if (erring?.requests)
    changes.set(erring.id, {
      health: 'degraded',
      requests: { ...erring.requests, errors: 0.37 * erring.requests.count, latencyP95Ms: 1240 },
    });
  const lastNightMs = new Date().setHours(3, 0, 0, 0);
  const last = { state: 'complete', startedAtMs: lastNightMs, endedAtMs: lastNightMs + 42_000 } as const;
  changes.set(withRole('worker')[1]?.service.id, {
    state: '2/2 complete',
    replicas: undefined,
    job: { last, schedule: '0 3 * * * (UTC)', nextAtMs: lastNightMs + 86_400_000 },
  });
  const denials = [0, 1].flatMap((index): Flow[] => {
    const [from, to] = [withRole('web')[index], withRole('db')[index]];
    if (from === undefined || to === undefined) return [];
    const isAudit = index === 1;
    changes.set(to.service.id, { policy: { ...to.service.policy, isAudit } });
    const rule = `allow-from of ${to.service.name}`;
    const flow = flowOf(peerOf(from), peerOf(to), to.port);
    return [{ ...flow, connections: 12, bytesPerSecond: isAudit ? 900 : 0, denied: { count: 12, rule, isAudit } }];
  });
  const isCrashing = (id: string): boolean => id === crashing?.service.id;
  return {
    ...snapshot,
    services: snapshot.services.map((service) => ({ ...service, ...changes.get(service.id) })),
    tasks: snapshot.tasks.map((task) =>
      isCrashing(task.serviceId) ? { ...task, state: 'failing', health: 'failed', message: 'exit code 137' } : task,
    ),
    flows: [
      ...snapshot.flows.map((flow) => (isCrashing(flow.to.id) ? { ...flow, refused: 120, bytesPerSecond: 0 } : flow)),
      ...denials,
    ],
  };
}
