/** A simulated cluster with the stack of the truth test, its visitors, and the leader's health checks, alerts and backups. */
import assert from 'node:assert/strict';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { setTarget, startNotifier, type SendWebhook } from '../../../manager/notifications/index.ts';
import { createLog, Notifier } from '../../../proto/base/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { reportPeriodMs, type NodeReport } from '../../../proto/model/health/telemetry.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { stack, type ServiceName } from '../../truth/plan.ts';
import type { Alert, Attempt } from '../../truth/player.ts';
import { BackupCluster } from '../control-plane/backup-cluster.ts';
import type { SimulatedCluster } from '../control-plane/cluster.ts';
import { raft } from '../control-plane/data-backups.ts';
import { DataCluster } from '../control-plane/data-cluster.ts';
import { Applications, images, memoryLimitBytes, type Request } from './applications.ts';
import { IngressHost } from './ingress-host.ts';

const stepMs = 1000;
/** How long the visitor and the writer wait for an answer. */
const timeoutMs = 10_000;
const domains = { web: 'shop.test', auth: 'auth.test' } as const;

export class Shop {
  readonly sim: SimulatedCluster;
  readonly applications: Applications;
  readonly hosts: readonly IngressHost[];
  readonly backups: BackupCluster;
  health: ReturnType<typeof startNotifier>;
  /** The messages that the target `chat` has accepted. */
  readonly alerts: Alert[] = [];
  /** Every report that has reached the leader. */
  readonly reports: NodeReport[] = [];
  /** The results that the observers have not taken yet. */
  readonly attempts: Readonly<Record<'visitor' | 'writer', Attempt[]>> = { visitor: [], writer: [] };
  /** The notification targets. */
  readonly send: SendWebhook = async ({ body }) => {
    if (this.applications.faults.has('alerts-fail')) return { reason: 'HTTP 500', blames: 'unknown' };
    if (body !== undefined) this.alerts.push(JSON.parse(body) as Alert);
    return undefined;
  };
  readonly #flows = new Notifier<NodeReport>();
  readonly #visitsPerSecond: number;
  readonly #rollsBack: boolean;
  #steps = 0;
  #deploys = 0;

  constructor(sim: SimulatedCluster) {
    const { clock, world } = sim;
    this.sim = sim;
    this.applications = new Applications(sim);
    this.hosts = sim.agents.map((host) => new IngressHost(host, this.applications));
    this.#visitsPerSecond = world.pick([2, 3, 6]) ?? 0;
    this.#rollsBack = world.chance(0.5);
    this.health = this.#startHealth();
    this.backups = new BackupCluster(new DataCluster(sim), clock);
    this.backups.onStep = (node) => {
      if (this.applications.faults.has('backups-fail')) throw new AppError('forbidden', 'access denied');
      if (!sim.agents.some((one) => one.nodeId === node && one.hasAgent && one.isReachable))
        throw new AppError('unavailable', `node ${node} is down`);
    };
  }

  /** Deploys the stack, and sets up the notification targets and the backups. */
  async open(): Promise<void> {
    const { store, agents, clock } = this.sim;
    const url = 'https://chat.test/';
    await store.update((tx) => {
      const manager = { raftId: 1, address: '', leader: true, voter: true, reachability: 'REACHABLE' } as const;
      tx.patch('NODE', 'node1', { manager });
      setTarget(tx, { name: 'chat', type: 'json', url, token: '', intervalMs: 0, clusterName: '' });
      setTarget(tx, { name: 'alerts', type: 'heartbeat', url, token: '', intervalMs: 60_000, clusterName: '' });
    });
    // The agents have started without their proxies.
    for (const agent of agents) agent.restart(1);
    await clock.advance(3000);
    const target = { directory: { path: '/backups', nodeId: '' } };
    await this.backups.leader.configure({ target }, 'user', new AbortController().signal);
    this.#step();
    await this.deploy(images.good);
  }

  async close(): Promise<void> {
    await Promise.all([this.health.stop(), this.backups.leader.stop(), this.sim.abdicate()]);
  }

  /** Replaces the leader, after a time without one. The backups go on as before. */
  async elect(gapMs: number): Promise<void> {
    await Promise.all([this.health.stop(), this.sim.abdicate()]);
    await this.sim.clock.advance(gapMs);
    this.sim.lead();
    this.health = this.#startHealth();
  }

  /** Starts a deploy of the whole stack, with this image for `web`. */
  async deploy(image: string): Promise<void> {
    const services = servicesOf(image);
    const groups = [
      { services: [`${stack}_db`, `${stack}_auth`, `${stack}_report`] },
      { services: [`${stack}_web`], dependencies: [{ name: `${stack}_db` }] },
    ];
    const request = encode('SubmitDeploymentRequest', {
      stack,
      requestId: String((this.#deploys += 1)),
      desired: { services, groups },
      options: { rollbackOnFailure: this.#rollsBack },
    });
    await submitDeployment(this.sim.store, raft, decode('SubmitDeploymentRequest', request), 'user');
  }

  #startHealth(): Shop['health'] {
    const { sim } = this;
    const { store, clock, stats, dispatcher = assert.fail() } = sim;
    sim.proxies = () => dispatcher.ingress.nodes();
    return startNotifier({
      store,
      clock,
      log: createLog({ component: 'notifications', level: 'error' }),
      reports: this.#flows,
      stats,
      requests: sim.requests,
      proxies: dispatcher.ingress,
      isHostAlive: async (address) => sim.agents.some((host) => host.address === address && host.isReachable),
      confirmTerm: async () => true,
      send: this.send,
    });
  }

  #step(): void {
    this.sim.clock.after(stepMs, () => this.#step());
    this.applications.step();
    for (const { proxy } of this.hosts) proxy.check();
    for (let count = 0; count < this.#visitsPerSecond; count += 1) this.#ask('web', 'page', this.attempts.visitor);
    this.#ask('auth', this.sim.world.chance(0.5) ? 'page' : 'missing page', this.attempts.visitor);
    this.#ask('web', 'write', this.attempts.writer);
    if (this.applications.faults.has('scanner'))
      for (let count = 0; count < 10; count += 1) this.#ask('web', 'missing page', []);
    if ((this.#steps += 1) % (reportPeriodMs / stepMs) === 0) this.#report();
  }

  /** Sends a request as a load balancer would, to one of the proxies that answer its health check. */
  #ask(service: keyof typeof domains, request: Request, results: Attempt[]): void {
    const { world, clock } = this.sim;
    const entrance = world.pick(
      this.hosts.filter(({ host, proxy }) => this.applications.isOnline(host) && proxy.isAnnounced),
    );
    if (entrance === undefined) return;
    const { status = 504, durationMs = timeoutMs } = entrance.proxy.forward(domains[service], request) ?? {};
    const isExpected = service === 'auth' ? status < 500 : status === 200;
    const result = isExpected ? (durationMs > 1000 ? 'slow' : 'ok') : 'failed';
    if (durationMs < stepMs) results.push({ subject: service, result });
    else clock.after(durationMs, () => results.push({ subject: service, result }));
  }

  #report(): void {
    const { agents, clock, stats } = this.sim;
    const connections = this.applications.connections.splice(0);
    const endMs = Math.floor(clock.now());
    for (const one of this.hosts.filter(({ host }) => host.hasAgent)) {
      const peers = agents.filter((peer) => peer !== one.host);
      const input = { ...one.report(peers, connections), startMs: endMs - reportPeriodMs, endMs };
      if (!one.host.isReachable) continue;
      const report = decode('NodeReport', encode('NodeReport', input));
      this.reports.push(report);
      this.#flows.notify(report);
      stats.notify(report);
    }
  }
}

function servicesOf(image: string): ServiceSpecInput[] {
  const spec = (name: ServiceName, { labels, task, ...rest }: ServiceSpecInput): ServiceSpecInput => ({
    name: `${stack}_${name}`,
    replicas: 1,
    labels: { [stackLabel]: stack, 'tallship.behavior': 'compose', ...labels },
    ...rest,
    task: {
      networks: [{ network: 'net', aliases: [name] }],
      ...task,
      container: { image: `${name}:1`, labels: { [stackLabel]: stack }, ...task?.container },
    },
  });
  const served = (domain: string): ServiceSpecInput => ({
    labels: { 'tallship.domain': domain, 'tallship.domain.port': '80', 'tallship.domain.https': 'off' },
    update: { order: 'START_FIRST' },
    rollback: { order: 'START_FIRST' },
  });
  const container = { image, env: ['DATABASE=db:5432'], healthCheck: { test: ['CMD', 'true'] } };
  return [
    spec('web', {
      ...served(domains.web),
      replicas: 3,
      task: { container, limits: { memoryBytes: memoryLimitBytes } },
    }),
    spec('auth', served(domains.auth)),
    spec('db', {
      task: {
        container: { mounts: [{ type: 'VOLUME', source: `${stack}_data`, target: '/data' }] },
        placement: { constraints: ['node.hostname!=node1'] },
      },
    }),
    spec('report', {
      mode: 'REPLICATED_JOB',
      labels: { 'tallship.schedule': '* * * * *' },
      task: { restart: { condition: 'RESTART_NONE' } },
    }),
  ];
}
