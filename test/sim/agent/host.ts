import type { VolumeStore } from '../../../agent/volume/index.ts';
import type { WorkerNode as Node, WorkerNodeOptions } from '../../../agent/worker-node.ts';
import { type Log } from '../../../proto/base/index.ts';
import type { AgentMessageInput } from '../../../proto/gen/tallship/v1/AgentMessage.ts';
import type { NetworkState } from '../../../proto/gen/tallship/v1/NetworkState.ts';
import type { SeenHistory } from '../../../proto/gen/tallship/v1/SeenHistory.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import type { Endpoint, Task } from '../../../proto/model/index.ts';
import { SimulatedDisk, stateDirectory } from '../control-plane/disk.ts';
import type { Machine } from '../machine/machine.ts';
import { createLog } from '../machine/modules/log.ts';
import type { Line } from '../machine/network.ts';
import { currentProcess, type SimProcess } from '../machine/process.ts';
import { Violation } from '../violation.ts';
import { runCommand, type ContainerCommand } from './commands.ts';
import { Containers, isHook, type ContainerOptions } from './containers.ts';
import { HostFaults } from './faults.ts';
import { FakeKernel } from './kernel.ts';
import { SimulatedPool } from './pool.ts';
import { openVolumeStore, WorkerNode } from './product.ts';
import { SimulatedRenewalPort } from './renewal-port.ts';
import { fakeImages, FakeRuntime } from './runtime.ts';
import { processClock } from '../machine/clock.ts';

export interface HostOptions extends ContainerOptions {
  /** `host:port` of all managers. */
  readonly managers: readonly string[];
  /** Gives it a pool, on which the agent's own steps of replication run. */
  readonly hasPool?: boolean;
  /** Called before each agent starts. */
  readonly onBoot?: (agent: RunningAgent) => void;
}

/** The parts of a running agent that a test may act on. */
export interface RunningAgent {
  readonly node: Node;
  readonly volumes: VolumeStore;
  readonly runtime: FakeRuntime;
}

/** What the agent runs beside its `WorkerNode`, such as the link to its proxy. It lasts as long as one agent process. */
export interface AgentExtension extends Pick<WorkerNodeOptions, 'onMessage' | 'onConnected' | 'acknowledged'> {
  /** Identifies the host's boot. Without it, the host plays a release that sends no claim. */
  readonly claim?: { readonly generation: number; readonly bootId: string };
  readonly describe: () => { readonly diskPressure?: string };
}

export const runDirectory = '/dev/null/run';

/** Simulated tasks have no project files. A test says which paths count as unchanged. */
const contentOf = (unchanged: ReadonlySet<string>): WorkerNodeOptions['content'] => ({
  localize: async (task) => task,
  read: () => unexpected('read content'),
  pullFromNodes: () => Promise.reject(new Error('simulated nodes exchange no images')),
  files: {
    projectsDirectory: '/projects',
    preview: () => unexpected('preview a project file'),
    exportRecords: async () => ({}),
    importRecords: async () => undefined,
    unchanged: { has: (path) => unchanged.has(path), examine: async () => undefined, subscribe: () => () => undefined },
  },
});

function unexpected(action: string): never {
  throw new Error(`a simulated agent cannot ${action}`);
}

/** A worker that runs the real agent on a fake runtime, kernel and storage driver. */
export class SimulatedHost {
  readonly machine: Machine;
  readonly containers: Containers;
  /** The project directories that the agent reports as unchanged. */
  readonly unchanged = new Set<string>();
  readonly disk: SimulatedDisk;
  readonly pool: SimulatedPool | undefined;
  readonly faults = new HostFaults();
  /** How often the host has been switched on. */
  boots = 0;
  /** The agent reads it when it starts. */
  architecture = 'amd64';
  capabilities = ['vxlan', 'macvlan', ...formatCapabilities];
  /** What the supervisor of this host's manager reports. */
  managerConditions: Fault[] = [];
  /** Called around each effect of the agent. It may crash the agent. */
  onEffect: SimProcess['onEffect'];
  /** Called in each agent process as it starts. */
  extend: (() => AgentExtension) | undefined;
  readonly #options: HostOptions;
  readonly #hostname: string;
  readonly #kernel = new FakeKernel();
  readonly #renewalPort: SimulatedRenewalPort;
  readonly images = new Set<string>();
  /** Keeps this host from playing an agent without feeds, whose proxy is never configured. */
  alwaysHasFeeds = false;
  /** The latest version of every task that an agent of this host has had. */
  readonly #knownTasks = new Map<string, Task>();
  /** The last position that a leader has sent. It outlasts the agent, like the record on a real host's disk. */
  #seen: SeenHistory | undefined;
  #process: SimProcess | undefined;
  #agent: RunningAgent | undefined;
  /** Resolves when the agent has loaded its tasks. */
  #started = Promise.resolve();
  /** How long the agent stays away after it has died by `crashAfter`. */
  #crashMs: number | undefined;
  /** Counts stops and starts, to cancel a restart that another one has overtaken. */
  #generation = 0;

  constructor(options: HostOptions) {
    const { machine } = options;
    this.machine = machine;
    this.#options = options;
    this.#hostname = machine.name;
    this.containers = new Containers(options, (id) => this.tasks.get(id) ?? this.#knownTasks.get(id));
    this.disk = new SimulatedDisk(this);
    this.#renewalPort = new SimulatedRenewalPort(machine);
    this.pool = options.hasPool === true ? new SimulatedPool(machine) : undefined;
    machine.isOn = false;
    const { tap } = machine.network;
    machine.network.tap = (service, request) => {
      if (currentProcess()?.machine === machine) this.#onRequest(request);
      tap(service, request);
    };
  }

  /** Changes when the host rejoins. Its first ID remains its hostname. */
  get nodeId(): string {
    return this.machine.name;
  }

  set nodeId(id: string) {
    this.machine.name = id;
  }

  get address(): string {
    return this.machine.address;
  }

  get isOn(): boolean {
    return this.machine.isOn;
  }

  get hasAgent(): boolean {
    return this.#agent !== undefined;
  }

  get isReachable(): boolean {
    return this.isOn && !this.#lines().some(({ isCut }) => isCut);
  }

  /** The tasks of the running agent, with its own statuses. */
  get tasks(): ReadonlyMap<string, Task> {
    return new Map(this.#readTasks().map((task) => [task.id, task]));
  }

  get networks(): ReadonlyMap<string, NetworkState> {
    return this.#kernel.networks;
  }

  /** The interfaces that the host lacks. */
  get absentInterfaces(): Set<string> {
    return this.#kernel.absentInterfaces;
  }

  /** Networks that were programmed during the current session. */
  get upToDate(): ReadonlySet<string> {
    return this.#kernel.upToDate;
  }

  /** The addresses that containers were created with, by endpoint ID. */
  get endpoints(): ReadonlyMap<string, Pick<Endpoint, 'ipv4' | 'ipv6'>> {
    const attachments = this.containers.list().flatMap(({ config }) => config.network?.attachments ?? []);
    return new Map(attachments.map(({ endpointId = '', ipv4 = '', ipv6 = '' }) => [endpointId, { ipv4, ipv6 }]));
  }

  /** The tasks whose containers run and are healthy, whether or not there is an agent. */
  running(): Task[] {
    this.#readTasks();
    return this.containers
      .list()
      .filter((one) => one.status === 'running' && (one.health?.status ?? 'healthy') === 'healthy' && !isHook(one))
      .map(({ config: { taskId = '' } }) => this.#knownTasks.get(taskId))
      .filter((task) => task !== undefined);
  }

  /** New connections to the task's addresses may still begin here. */
  sendsTo(task: Task): boolean {
    const known = [...this.networks.values()].flatMap((network) => network.endpoints);
    return this.isReachable && known.some((endpoint) => endpoint.ready && task.endpointIds.includes(endpoint.id));
  }

  powerOn(): void {
    if (this.isOn) return;
    this.boots += 1;
    this.machine.powerOn();
    this.machine.disk.moveTree(runDirectory);
    this.#start();
  }

  /** With `awayMs`, the host boots again after that time. */
  powerOff(awayMs?: number): void {
    if (!this.isOn) return;
    this.#crashMs = undefined;
    this.machine.powerOff();
    this.#afterStop(awayMs);
  }

  /** Kills the agent and starts it again later. Containers keep running. */
  restart(awayMs: number): void {
    if (!this.isOn) return;
    this.#crashMs = undefined;
    this.machine.kill();
    this.#afterStop(awayMs);
  }

  /** Kills the agent, or cuts the power, between two of its next effects. */
  crashAfter(effects: number, isPowerFailure: boolean, awayMs: number): void {
    this.#crashMs = awayMs;
    this.machine.fallAfter(effects, isPowerFailure);
  }

  /** The host keeps running, but nothing gets through. */
  cut(isCut: boolean): void {
    this.cutFromManagers(isCut);
    this.#renewalPort.isBlocked = isCut;
  }

  /** The host still reaches the other hosts. */
  cutFromManagers(isCut: boolean): void {
    for (const line of this.#lines()) line.isCut = isCut;
  }

  /** Stops the agent for a while, as an overloaded host does. Its containers, their watchdogs and the host's clock run on. */
  pause(durationMs: number): void {
    if (this.#process !== undefined) this.#process.pausedUntilMs = this.machine.world.nowMs + durationMs;
  }

  /** Runs code in the agent's process, if there is one. */
  inAgent(action: (agent: RunningAgent) => Promise<unknown> | void): void {
    const agent = this.#agent;
    if (agent !== undefined) void this.#process?.run(() => action(agent));
  }

  /**
   * Runs a Docker command on a container, as the Docker API does, and checks that a success is true. Resolves with the error's message, or
   * with an empty string for a success.
   */
  command(command: ContainerCommand, containerId: string): Promise<string> {
    const [process, agent] = [this.#process, this.#agent];
    if (process === undefined || agent === undefined) return Promise.resolve('the agent does not answer');
    const host = { process, agent, started: this.#started, containers: this.containers, report: this.#options.report };
    return runCommand(host, command, containerId);
  }

  /** Sends the inventory now. The agent finds changes on the disk at its next scan. */
  reportDisk(): void {
    this.inAgent(({ node }) => node.session.reportDescription());
  }

  /** Returns the tasks of the running agent, and records them in `#knownTasks`. */
  #readTasks(): readonly Task[] {
    const tasks = this.#agent?.node.worker.tasks() ?? [];
    for (const task of tasks) this.#knownTasks.set(task.id, task);
    return tasks;
  }

  #lines(): Line[] {
    const { network } = this.machine;
    const managers = network.machines.filter(({ role }) => role === 'manager');
    return managers.flatMap((other) => [network.line(other, this.machine), network.line(this.machine, other)]);
  }

  #afterStop(awayMs: number | undefined): void {
    const generation = (this.#generation += 1);
    if (!this.isOn) {
      for (const { id } of this.containers.list()) this.containers.exit(id, 255, 'its host went down');
      this.#kernel.networks.clear();
    }
    if (awayMs === undefined) return;
    this.machine.world.after(awayMs, () => {
      if (generation !== this.#generation) return;
      if (this.isOn) this.#start();
      else this.powerOn();
    });
  }

  #start(): void {
    const process = this.machine.start(this.#hostname);
    this.#generation += 1;
    this.#process = process;
    process.onEffect = (phase, effect) => this.onEffect?.(phase, effect);
    process.onEnd.add(() => {
      for (const [id, task] of this.tasks) this.#knownTasks.set(id, task);
      this.#agent = undefined;
      this.#kernel.upToDate = new Set();
      if (this.#crashMs !== undefined) this.#afterStop(this.#crashMs);
      this.#crashMs = undefined;
    });
    process.after(0, () => void this.#boot(process));
  }

  async #boot(process: SimProcess): Promise<void> {
    const { address, world } = this.machine;
    const common = { clock: processClock, log: this.#createLog() };
    const usersOf = (name: string): string[] =>
      this.containers.list().flatMap(({ id, mounts }) => (mounts.some((mount) => mount.name === name) ? [id] : []));
    const {
      pool,
      disk: { driver },
    } = this;
    const volumes = await openVolumeStore({
      ...common,
      root: `${stateDirectory}/volumes`,
      driver,
      usersOf,
      ...(pool && { pool }),
    });
    const runtime = new FakeRuntime(process, this.containers, volumes, this.faults);
    await runtime.open();
    const description = {
      hostname: this.#hostname,
      platform: { os: 'linux', architecture: this.architecture },
      resources: { nanoCpus: 4e9, memoryBytes: 4 * 2 ** 30 },
    };
    const extension = this.extend?.();
    const node = new WorkerNode({
      ...common,
      node: { nodeId: this.nodeId, hostname: this.#hostname },
      stateDirectory,
      runDirectory,
      socket: `${runDirectory}/agent.sock`,
      runtime,
      processEnd: (pid) => runtime.processEnd(pid),
      images: fakeImages(process, this.images),
      network: this.#kernel,
      volumes,
      content: contentOf(this.unchanged),
      random: world.random,
      managers: () => this.#options.managers,
      credentials: () => ({ certificate: '', key: '', root: '' }),
      seen: () => this.#seen,
      renewalPort: this.#renewalPort,
      publish: () => false,
      hostTests: () => this.faults.tests(),
      hello: () => {
        this.faults.openFile();
        return {
          address,
          vtepAddress: address,
          ...(this.#seen && { seen: this.#seen }),
          ...(extension?.claim && { claim: extension.claim }),
          description: {
            ...description,
            ...extension?.describe(),
            capabilities: this.capabilities,
            conditions: this.managerConditions,
          },
        };
      },
      acknowledged: () => extension?.acknowledged?.() ?? [],
      // The leader no longer waits for a node that it has told to remove a network.
      onMessage: (message, client) => {
        if (message.position !== undefined) this.#seen = { position: message.position, formerEpochs: [] };
        extension?.onMessage(message, client);
        const removed = new Set(message.assignments?.removedNetworkIds);
        if (removed.size > 0) this.#kernel.upToDate = this.#kernel.upToDate.difference(removed);
      },
      onConnected: (client) => extension?.onConnected(client),
      onDisconnected: () => void (this.#kernel.upToDate = new Set()),
      onRefused: () => undefined,
      onLeaderBehind: () => this.#options.report(new Violation('no node refuses a rightful leader', this.nodeId)),
    });
    if (!process.isAlive) return;
    this.#agent = { node, volumes, runtime };
    this.#options.onBoot?.(this.#agent);
    this.#started = node.start();
    await this.#started;
  }

  /** The agent logs an error only for a bug. */
  #createLog(): Log {
    const log = createLog({ component: 'agent' });
    const error = (fields: unknown, message?: string): void => {
      log.warn(fields, message);
      if (currentProcess()?.isAlive === true) this.#options.report(new Violation('no internal error', `${message}`));
    };
    return Object.assign(Object.create(log), { error });
  }

  /** Sees each request of the agent as it leaves, and changes it where this host plays an older version. */
  #onRequest({ hello, description = hello?.description, reports }: AgentMessageInput): void {
    // Every third host speaks the protocol without feeds.
    if (hello && !this.alwaysHasFeeds && Number(this.address.split('.').at(-1)) % 3 === 0)
      Object.assign(hello, { feeds: undefined });
    if (description?.storage && !this.disk.canMove) Object.assign(description.storage, { canMove: false });
    if (!reports) return;
    const effect = `report ${reports.map(({ taskId, status }) => `${taskId} ${status?.state}`).join(', ')}`;
    if (this.#process?.mayAct(effect) !== true) throw new Error('the agent has died');
    for (const { taskId = '', status } of reports)
      this.containers.checkReport(taskId, status?.state, status?.healthy === true);
  }
}
