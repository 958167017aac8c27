import type { Flow, Host, Network, Peer, Service, Snapshot, Task, Tunnel } from '../api.ts';

interface SampleOptions {
  readonly hosts: number;
  readonly stacks: number;
  readonly replicas: number;
  /** Links that are down, such as `h1 h2`. */
  readonly cuts?: readonly string[];
}

const tiers = ['web', 'api', 'cache', 'db'];
const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

/** A synthetic cluster in which IDs equal names. Each stack has four services, and each task calls one task of the next. */
export function sampleCluster({ hosts: hostCount, stacks: stackCount, replicas, cuts = [] }: SampleOptions): Snapshot {
  const atMs = Date.now();
  const hosts = numbers(hostCount).map((n): Host => ({
    id: `h${n}`,
    name: `h${n}`,
    address: `192.0.2.${n}`,
    role: 'worker',
    state: 'ready',
    health: 'ok',
    labels: [],
  }));
  const stacks = numbers(stackCount).map((n) => `app${n}`);
  const networks = stacks.map((id, index): Network => ({
    id,
    name: `${id}_default`,
    driver: 'overlay',
    subnets: [`10.0.${index}.0/24`],
    encrypted: index === 0,
  }));
  const services = stacks.flatMap((stack) => tiers.map((tier) => sampleService(stack, tier, replicas)));
  const tasks = services.flatMap(({ id }, index) =>
    numbers(replicas).map((slot): Task => ({
      id: `${id}.${slot}`,
      name: `${id}.${slot}`,
      serviceId: id,
      hostId: `h${((index * replicas + slot - 1) % hostCount) + 1}`,
      state: 'running',
      health: 'ok',
      message: '',
      addresses: [`10.0.${index}.${slot}`],
    })),
  );
  const tunnels = hosts.flatMap((a, index) =>
    hosts.slice(index + 1).map((b): Tunnel => ({
      hostIds: [a.id, b.id],
      encrypted: false,
      health: cuts.includes(`${a.id} ${b.id}`) ? 'failed' : 'ok',
      sinceMs: atMs,
      loss: 0,
      rttMs: 0.4,
    })),
  );
  const flows = tasks.flatMap((task, index) => {
    const next = tasks[index + replicas];
    return next === undefined || task.serviceId.endsWith('_db') ? [] : [sampleFlow(task, next)];
  });
  return {
    context: 'sample',
    atMs,
    hosts,
    networks,
    services,
    tasks,
    containers: [],
    tunnels,
    windowMs: 15_000,
    flows,
    failedLookups: [],
    warnings: [],
  };
}

function sampleService(stack: string, tier: string, replicas: number): Service {
  const id = `${stack}_${tier}`;
  const state = `${replicas}/${replicas} running`;
  return {
    id,
    name: id,
    stack,
    image: `registry.example/${tier}`,
    state,
    health: 'ok',
    rollout: 'none',
    ports: '',
    domains: [],
    networkIds: [stack],
    labels: [`tier=${tier}`],
  };
}

function sampleFlow(from: Task, to: Task): Flow {
  const peer = ({ serviceId, hostId }: Task): Peer => ({ id: serviceId, name: serviceId, hostId });
  const counts = { connections: 100, bytesPerSecond: 2000, refused: 0, unanswered: 0, stalled: 0 };
  return {
    from: peer(from),
    to: peer(to),
    protocol: 'tcp',
    port: 80,
    ...counts,
    trace: { kind: 'connection', from: from.name, to: to.name },
  };
}
