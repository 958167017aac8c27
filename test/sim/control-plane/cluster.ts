import { createLog, Notifier, type Running, type Input } from '../../../proto/base/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { TaskState } from '../../../proto/gen/tallship/v1/TaskState.ts';
import type { StepCall } from '../../../proto/model/data/steps.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { getsAddressesWithout, startAllocator } from '../../../manager/allocator/index.ts';
import { serviceScaler, stackWriter, startSweeper } from '../../../manager/api/index.ts';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { startAutoscaler } from '../../../manager/autoscaler/index.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import {
  checkpointProtocol,
  type CheckpointReply,
  type CheckpointStep,
} from '../../../proto/model/data/checkpoint-steps.ts';
import { cloneProtocol } from '../../../proto/model/data/clone-steps.ts';
import { deleteVolumeProtocol } from '../../../proto/model/data/delete-volume.ts';
import {
  restoreVolumes,
  startCheckpointer,
  startCloner,
  startDeployer,
  startVolumeDeleter,
} from '../../../manager/deployments/index.ts';
import { startPreviewExpiry } from '../../../manager/previews/index.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { StepRelay, dispatcherService, startDispatcher, type Dispatcher } from '../../../manager/dispatcher/index.ts';
import { startOrchestrator } from '../../../manager/orchestrator/index.ts';
import { RequestHistory } from '../../../manager/routes/index.ts';
import { startRebalancer } from '../../../manager/rebalancer/index.ts';
import type { Proxies } from '../../../manager/routes/index.ts';
import { fitsBeside, startScheduler, tryPlacement } from '../../../manager/scheduler/index.ts';
import { Shutdowns } from '../../../manager/shutdowns/index.ts';
import { createMemoryStore, type Store } from '../../../manager/store/index.ts';
import { startMover, startReplicator, trackVolumes, volumeLeaseOf } from '../../../manager/volumes/index.ts';
import { endLeaseProtocol } from '../../../proto/model/cluster/lease-end.ts';
import { revokeProtocol } from '../../../proto/model/cluster/standby-renewal.ts';
import { startSettingsFollower } from '../../../manager/volumes/settings/index.ts';
import { untilAborted } from '../../../proto/base/abort.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { MoveStep } from '../../../proto/model/data/volume-move.ts';
import { SimulatedHost, type RunningAgent } from '../agent/host.ts';
import { observeMoveSteps } from '../agent/move-steps.ts';
import { FakeReplicas } from '../agent/replicas.ts';
import { clockOf, type SimClock } from '../machine/clock.ts';
import { Machine } from '../machine/machine.ts';
import { Network } from '../machine/network.ts';
import type { SimProcess } from '../machine/process.ts';
import { World, type Listener } from '../machine/world.ts';
import type { Violation } from '../violation.ts';
import { Checker } from './checker.ts';

export interface ClusterOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly listener?: Listener | undefined;
  /** How often the hosts are inspected and health checks run. A long run saves most of its time with a longer period. */
  readonly pollMs?: number;
  /** Called before each agent starts. */
  readonly onBoot?: (agent: RunningAgent, nodeId: string) => void;
  /** Starts further components of each leader. */
  readonly onLead?: (cluster: SimulatedCluster, relay: StepRelay) => readonly Running[];
}

const leaderAddress = '192.168.1.1';

/** The leader's components on an in-memory store, and real agents on simulated hosts. A seed always gives the same run. */
export class SimulatedCluster {
  /** How a deploy's plan asks the nodes about its checkpoint. Without it, the plan takes their agreement for granted. */
  checkpointSteps?: Steps<CheckpointStep, CheckpointReply>;
  /** What the deployer and the orchestrator hear of the proxies, which the simulated agents do not run. */
  proxies: Proxies['nodes'] | undefined;
  onMoveStep: ((step: MoveStep) => void) | undefined;
  /** The step begins only once the result has resolved. */
  delayMoveStep: ((step: MoveStep) => Promise<void> | undefined) | undefined;
  readonly world: World;
  /** The process of the leader's components and API. The test shares its store. */
  readonly leader: SimProcess;
  readonly clock: SimClock;
  readonly agents: readonly SimulatedHost[];
  readonly replicas: FakeReplicas;
  readonly store: Store;
  /** Tells the leader that the result of `proxies` has changed. */
  readonly proxyChanges = new Notifier();
  /** Most tests compute `proxies` from the time, and announce nothing. So their proxies report every 100 ms while someone listens. */
  readonly proxyReports: Input = {
    subscribe: (onChange) => {
      const report = (): void => {
        cancel = this.clock.after(100, report);
        onChange();
      };
      let cancel = this.clock.after(100, report);
      return () => cancel();
    },
  };
  /** Delivers a node's statistics to the leader. */
  readonly stats = new Notifier<NodeReport>();
  /** The present leader's history. It begins with the earlier statistics, as a real leader's does. */
  requests: RequestHistory;
  readonly #pastStats: NodeReport[] = [];
  /** Decides what becomes of containers; they run on unless a test says otherwise. */
  fate: (task: Task) => TaskState = () => 'RUNNING';
  /** Containers that were stopped while some host still sent them connections. */
  stoppedInService = 0;
  #dispatcher: Dispatcher | undefined;
  #components: readonly Running[] = [];
  #ids = 0;
  readonly #checker: Checker;
  readonly #onLead: ClusterOptions['onLead'];

  constructor({ seed, nodes, listener, pollMs, onBoot, onLead }: ClusterOptions) {
    this.#onLead = onLead;
    const world = new World(seed);
    world.listener = listener ?? world.listener;
    this.world = world;
    const network = new Network(world);
    const machine = new Machine(network, { name: 'leader', address: leaderAddress, role: 'manager', clusterId: 'c' });
    this.leader = machine.start('leader');
    this.clock = clockOf(this.leader);
    const newId = (): string => `id${String((this.#ids += 1)).padStart(6, '0')}`;
    this.store = createMemoryStore({ now: () => this.clock.now(), newId });
    this.requests = new RequestHistory(this.clock);
    this.stats.subscribe((report) => {
      if (report.requests.length > 0) this.#pastStats.push({ ...report, endMs: this.clock.now() });
    });
    const service = dispatcherService({ dispatcher: () => this.#dispatcher, leader: () => undefined });
    network.listen(`${leaderAddress}:2377`, this.leader, { Dispatcher: service });
    this.agents = Array.from({ length: nodes }, (_, at) => {
      const address = `192.168.0.${at + 1}`;
      return new SimulatedHost({
        machine: new Machine(network, { name: `node${at + 1}`, address, role: 'worker', clusterId: 'c' }),
        managers: [`${leaderAddress}:2377`],
        probePeriodMs: pollMs,
        onBoot: (agent) => onBoot?.(agent, `node${at + 1}`),
        fate: (task) => this.fate(task),
        onStop: (task) => {
          if (this.agents.some((agent) => agent.sendsTo(task))) this.stoppedInService += 1;
        },
        report: ({ checker, message }) => this.#checker.report(`${checker}: ${message}`, checker),
      });
    });
    this.replicas = new FakeReplicas(this.agents, this.clock);
    this.#checker = new Checker(this.store, this.agents, this.clock, pollMs);
  }

  /** A cluster with all nodes ready. */
  static async start(options: ClusterOptions): Promise<SimulatedCluster> {
    const cluster = new SimulatedCluster(options);
    await cluster.store.update((tx) => {
      tx.create('CLUSTER', { id: 'c', spec: { name: 'test' } });
      for (const { nodeId } of cluster.agents) tx.create('NODE', { id: nodeId });
      tx.create('NETWORK', { id: 'net', spec: { name: 'net', driver: 'overlay', subnets: [{ cidr: '10.9.0.0/26' }] } });
    });
    cluster.lead();
    for (const agent of cluster.agents) agent.powerOn();
    await cluster.clock.advance(1000);
    return cluster;
  }

  get dispatcher(): Dispatcher | undefined {
    return this.#dispatcher;
  }

  get violations(): readonly Violation[] {
    return this.#checker.violations;
  }

  /** A new leader begins its term. */
  lead({ followsOutage = false } = {}): void {
    this.leader.run(() => this.#startComponents(followsOutage));
  }

  #startComponents(followsOutage: boolean): void {
    const { store, clock } = this;
    const log = createLog({ component: 'sim', level: process.env['SIM_LOG'] ?? 'error' });
    const shutdowns = new Shutdowns({ store, clock, log });
    const dispatcher = startDispatcher({
      shutdowns,
      followsOutage,
      volumeLeaseOf,
      store,
      clock,
      log,
      busAddresses: () => [],
      isHostAlive: async (address) => this.agents.some((agent) => agent.address === address && agent.isReachable),
    });
    this.#dispatcher = dispatcher;
    const acknowledged = (networkId: string): number => dispatcher.acknowledgedVersion(networkId);
    const atOnce = observeMoveSteps(
      () => dispatcher,
      (nodeId) => this.store.view().get('NODE', nodeId),
      this.agents,
      clock,
      (step) => this.onMoveStep?.(step),
    );
    const delayed = <T>({ step }: StepCall<MoveStep>, signal: AbortSignal, run: () => Promise<T>): Promise<T> => {
      const delay = this.delayMoveStep?.(step);
      return delay ? untilAborted(delay, signal).then(run) : run();
    };
    const steps: typeof atOnce = {
      run: (call, signal) => delayed(call, signal, () => atOnce.run(call, signal)),
      pair: (call, peer, signal) => delayed(call, signal, () => atOnce.pair(call, peer, signal)),
    };
    const raft = { status: () => ({}) as RaftStatus };
    const writer = stackWriter(raft);
    const relay = new StepRelay({
      openTunnel: (nodeId, address) => dispatcher.openTunnel(nodeId, address),
      findNode: (nodeId) => this.store.view().get('NODE', nodeId),
    });
    const replication = {
      steps: this.replicas.steps,
      prefetchSteps: this.replicas.prefetchSteps,
      revokeSteps: relay.steps(revokeProtocol),
      endLeaseSteps: relay.steps(endLeaseProtocol),
    };
    const proxies = { nodes: () => this.proxies?.() ?? [], changes: this.proxyChanges };
    const past = [...this.#pastStats];
    const requests = new RequestHistory(clock, this.stats, store, async function* () {
      yield* past;
    });
    this.requests = requests;
    this.#components = [
      requests,
      shutdowns,
      dispatcher,
      startReplicator({ store, clock, log, ...replication, tryPlacement }),
      startOrchestrator({
        store,
        clock,
        log,
        proxies,
        requests,
        restoreVolumes,
        roomRules: { fitsBeside, getsAddressesWithout },
      }),
      startAutoscaler({ store, clock, log, scale: serviceScaler(raft), stats: this.stats }),
      startRebalancer({ store, clock, log }),
      startSweeper({ store, clock, log }),
      startPreviewExpiry({
        store,
        clock,
        date: clock,
        log,
        submit: (request, actor) => submitDeployment(store, raft, request, actor),
      }),
      startDeployer({ store, clock, log, proxies: { ...proxies, changes: this.proxyReports }, writer, requests }),
      startVolumeDeleter({ store, clock, log, writer, steps: relay.steps(deleteVolumeProtocol) }),
      startCloner({ store, clock, log, writer, steps: relay.steps(cloneProtocol) }),
      startCheckpointer({ store, clock, date: clock, log, writer, steps: relay.steps(checkpointProtocol) }),
      startAllocator({ store, clock, log, random: this.world.random, acknowledged }),
      startScheduler({ store, clock, log, createDataRules: trackVolumes }),
      startSettingsFollower({ store, clock, log }),
      startMover({ store, clock, log, steps, replication, tryPlacement }),
      ...(this.#onLead?.(this, relay) ?? []),
    ];
  }

  /** The leader loses its office. */
  async abdicate(): Promise<void> {
    const components = this.#components;
    this.#dispatcher = undefined;
    await Promise.all(components.map((component) => component.stop()));
  }

  /** Ends the run; throws what the checker has found. */
  async stop(): Promise<void> {
    await this.abdicate();
    await this.#checker.stop();
  }

  async create(spec: ServiceSpecInput): Promise<string> {
    let id = '';
    await this.store.update((tx) => ({ id } = tx.create('SERVICE', { spec })));
    return id;
  }

  /** A new spec, as the API stores it. */
  async update(id: string, change: (spec: Service['spec']) => ServiceSpecInput): Promise<void> {
    await this.store.update((tx) => {
      const service = tx.get('SERVICE', id);
      if (service === undefined) throw new Error(`no service ${id}`);
      const { spec } = decode('Service', encode('Service', { spec: change(service.spec) }));
      tx.update('SERVICE', { ...service, previousSpec: service.spec, spec, specVersion: 0 });
    });
  }

  tasks(serviceId: string): Task[] {
    return this.store.view().tasksOfService(serviceId);
  }

  /** Running tasks per node, as the hosts themselves see it. */
  spread(serviceId: string): number[] {
    return this.agents.map((agent) => agent.running().filter((task) => task.serviceId === serviceId).length);
  }
}
