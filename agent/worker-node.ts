import { join } from 'node:path';
import type { HelloInput } from '../proto/gen/tallship/v1/Hello.ts';
import type { ManagerMessage } from '../proto/gen/tallship/v1/ManagerMessage.ts';
import type { StorageInventory } from '../proto/gen/tallship/v1/StorageInventory.ts';
import { isBindSource } from '../proto/model/data/data-source.ts';
import { contentTunnelPrefix } from '../proto/model/images/content.ts';
import { checkpointProtocol } from '../proto/model/data/checkpoint-steps.ts';
import { cloneProtocol } from '../proto/model/data/clone-steps.ts';
import { deleteVolumeProtocol } from '../proto/model/data/delete-volume.ts';
import { probeTunnelAddress } from '../proto/model/cluster/host-probe.ts';
import { endLeaseProtocol } from '../proto/model/cluster/lease-end.ts';
import { revokeProtocol } from '../proto/model/cluster/standby-renewal.ts';
import { withSeen, type Seen } from '../proto/model/cluster/with-seen.ts';
import { keepaliveTunnelPrefix } from '../proto/model/stacks/one-off.ts';
import { isFinal, type Task } from '../proto/model/index.ts';
import { prefetchProtocol } from '../proto/model/images/prefetch.ts';
import { replicationProtocol } from '../proto/model/data/replication-steps.ts';
import { hasFailed } from '../proto/model/services/task-status.ts';
import { moveProtocol } from '../proto/model/data/volume-move.ts';
import { AppError } from '../proto/rpc/index.ts';
import { CheckpointSteps, CloneSteps, type CloneStepsOptions } from './backup/index.ts';
import type { Content } from './content/index.ts';
import { HandOver, type ExitOptions, type HandOverOptions } from './hand-over.ts';
import { probeHost } from './host-probe.ts';
import {
  dial,
  ManagerClients,
  serveContentTunnel,
  serveProbeTunnel,
  serveTunnel,
  Session,
  StepServer,
} from './session/index.ts';
import type { DispatcherClient, SessionPorts, TunnelRequest } from './session/index.ts';
import {
  ConditionMonitor,
  dialTask,
  FoundPaths,
  ImportSteps,
  MoveSteps,
  NetworkSync,
  NodeStorage,
  Promises,
  replicaNames,
  ReplicaSteps,
  Worker,
} from './worker/index.ts';
import type {
  ClusterNetwork,
  ConditionMonitorOptions,
  MoveStepsOptions,
  NodeStorageOptions,
  RenewalPort,
  ReplicaStepsOptions,
  WorkerOptions,
} from './worker/index.ts';

type Unchanged = Pick<Content['files']['unchanged'], 'has' | 'examine' | 'subscribe'>;

export type WorkerNodeOptions = Omit<SessionPorts, 'acknowledged'> &
  Partial<Pick<SessionPorts, 'acknowledged'>> &
  Omit<
    WorkerOptions,
    'directory' | 'networks' | 'storage' | 'foundPaths' | 'leader' | 'managerClients' | 'serve' | 'report'
  > &
  Omit<NodeStorageOptions, 'tasks' | 'onChange'> &
  Omit<ConditionMonitorOptions, 'hasFailover' | 'onChange'> &
  Omit<ReplicaStepsOptions, 'storage'> &
  Omit<CloneStepsOptions, 'storage'> &
  Omit<MoveStepsOptions, 'storage'> & {
    /** The path of the agent's own API socket, to which incoming tunnels are connected. */
    readonly socket: string;
    readonly seen?: Seen;
    readonly renewalPort: RenewalPort;
    readonly content: Pick<Content, 'read'> & { readonly files: { readonly unchanged: Unchanged } };
    readonly network: ClusterNetwork & Pick<WorkerOptions, 'serve'>;
  };

const networkStateTimeoutMs = 10_000;
const leaveTimeoutMs = 2000;

/** Connects the session to the node's tasks, networks and storage. The simulation runs this class too. */
export class WorkerNode {
  readonly session: Session;
  readonly worker: Worker;
  readonly storage: NodeStorage;
  readonly foundPaths: FoundPaths;
  readonly imports: ImportSteps;
  readonly monitor: ConditionMonitor;
  readonly steps = new StepServer();
  readonly #options: WorkerNodeOptions;
  #unsubscribe = (): void => undefined;
  readonly #networks: NetworkSync;
  readonly #replicas: ReplicaSteps;
  readonly #promises: Promises;
  readonly #managers: ManagerClients<'Dispatcher'>;
  #client: DispatcherClient | undefined;
  #handOver: Promise<void> | undefined;
  #lastDescription: HelloInput['description'];
  #isExiting = false;

  constructor(options: WorkerNodeOptions) {
    this.#options = options;
    this.#managers = new ManagerClients('Dispatcher', options.credentials);
    this.#networks = new NetworkSync({
      ...options,
      fetch: async (networkId) => {
        if (this.#client === undefined)
          throw new AppError('unavailable', 'cannot fetch the network state: not connected to the leader');
        return this.#client.getNetworkState({ networkId }, { timeoutMs: networkStateTimeoutMs });
      },
      onApplied: () => this.session.acknowledge(),
    });
    this.session = new Session({
      ...options,
      hello: () => this.#hello(),
      description: () => this.#description(),
      acknowledged: () => [...this.#networks.acknowledged(), ...(options.acknowledged?.() ?? [])],
      onMessage: (message, client) => this.#receive(message, client),
      onConnected: (client) => {
        this.#client = client;
        options.onConnected(client);
        for (const task of this.worker.tasks()) this.session.report(task.id, task.status);
      },
    });
    const onChange = (): void => this.session.reportDescription();
    this.monitor = new ConditionMonitor({ ...options, hasFailover: () => this.#hasFailover(), onChange });
    this.storage = new NodeStorage({ ...options, tasks: () => this.worker.tasks(), onChange });
    const foundPaths = (this.foundPaths = new FoundPaths({ ...options, storage: this.storage }));
    const moves = new MoveSteps({ ...options, storage: this.storage });
    this.steps.handle(moveProtocol, (step, streams) => moves.run(step, streams));
    this.#replicas = new ReplicaSteps({ ...options, storage: this.storage });
    this.steps.handle(replicationProtocol, (step, streams) => {
      if (step.type !== 'inspect') this.#serveRenewals();
      return this.monitor.checkOnFailure(this.#replicas.run(step, streams));
    });
    this.#promises = new Promises(options.clock);
    this.steps.handle(revokeProtocol, ({ ownerId }, { signal }) => this.#promises.revoke(ownerId, signal));
    this.steps.handle(endLeaseProtocol, async ({ taskId }) => this.worker.endLease(taskId));
    this.worker = new Worker({
      ...options,
      directory: join(options.stateDirectory, 'agent'),
      storage: this.storage,
      foundPaths,
      networks: this.#networks,
      leader: () => this.#leader(),
      managerClients: () =>
        options.managers().map((address) => ({
          renewLease: (request, call) => this.#managers.of(address).renewLease(withSeen(request, options.seen), call),
        })),
      serve: (...request) => options.network.serve(...request),
      report: (task) => this.#report(task),
    });
    const prefetch = this.worker.prefetch.bind(this.worker);
    this.imports = new ImportSteps({ ...options, storage: this.storage, foundPaths, moves, prefetch });
    this.steps.handle(deleteVolumeProtocol, ({ name }) => options.volumes.remove(name));
    const clones = new CloneSteps({ ...options, storage: this.storage });
    this.steps.handle(cloneProtocol, (step, { signal }) => clones.run(step, signal));
    const checkpoints = new CheckpointSteps(options);
    this.steps.handle(checkpointProtocol, (step, { signal }) => checkpoints.run(step, signal));
    this.steps.handle(prefetchProtocol, async ({ containers }, { signal }) => {
      for (const container of containers) await this.worker.prefetch(container, signal);
    });
  }

  async start(): Promise<void> {
    if (replicaNames(this.#options).length > 0) this.#serveRenewals();
    await this.worker.start();
    this.#distrust(this.worker.tasks());
    this.storage.start();
    this.foundPaths.start();
    this.#followUnchanged();
    // Test first, so that a restart of the agent does not make a sick node look healthy.
    await this.monitor.check();
    this.session.start();
  }

  /** Stops the session and the worker. Containers and their networks keep running. */
  async stop(): Promise<void> {
    this.#replicas.stop();
    for (const part of [this.monitor, this.session, this.worker, this.storage, this.#networks]) await part.stop();
    this.#managers.close();
  }

  /** Takes the node out of service until its agent restarts. */
  handOver(options: HandOverOptions): Promise<void> {
    return (this.#handOver ??= this.#newHandOver(options).run());
  }

  /** Keeps the leader from taking the agent's exit for a failure of the host. That matters only to replicated volumes. */
  async announceExit({ staysStopped, report }: ExitOptions): Promise<void> {
    const { volumes } = this.#options;
    // The agent's sockets are about to close.
    await this.monitor.stop();
    // A volume that has no task now can still fail over when its service is started.
    const mayFailOver = this.#hasFailover() || volumes.list().some(({ name }) => volumes.isPooled(name));
    if (this.#handOver !== undefined || !mayFailOver) return;
    this.#isExiting = true;
    await this.#newHandOver({ balancerDelayMs: 0, report }).announceExit(await staysStopped());
  }

  #hasFailover(): boolean {
    return this.worker.tasks().some(({ storage, status }) => storage?.isFenced === true && !isFinal(status.state));
  }

  #newHandOver(options: HandOverOptions): HandOver {
    return new HandOver({ ...options, leader: () => this.#leader(), worker: this.worker, clock: this.#options.clock });
  }

  /** Removes the node's tasks, networks and checkpoints after it has left the cluster. */
  async leave(): Promise<void> {
    // Tell the leader that this node is leaving. A failure is ignored, because the leader then notices the missing heartbeats.
    if (this.session.connected) await this.#client?.leave({}, { timeoutMs: leaveTimeoutMs }).catch(() => undefined);
    await this.monitor.stop();
    await this.session.stop();
    this.#replicas.stop();
    await this.worker.clear();
    this.#managers.close();
    this.#unsubscribe();
    await this.storage.stop();
    await this.#networks.clear();
    const { checkpoints } = this.#options.volumes;
    for (const name of checkpoints.list()) await checkpoints.remove(name);
  }

  /** Tests the host before it reports a failure, so that the leader knows whether the host is to blame. */
  #report(task: Task): void {
    const report = (): void => this.session.report(task.id, task.status, task.desiredState);
    if (hasFailed(task)) void this.monitor.check().then(report);
    else report();
  }

  /** Only a node with a replicated volume can be a standby, so no other listens for renewals. */
  #serveRenewals(): void {
    this.#options.renewalPort.serveRenewals((ownerId) => this.#promises.renew(ownerId));
  }

  #leader(): DispatcherClient | undefined {
    return this.session.connected ? this.#client : undefined;
  }

  /** Reports the conditions even if the host is too sick to read the rest of its description, such as without file descriptors. */
  #description(): HelloInput['description'] {
    try {
      return this.#hello().description;
    } catch (err) {
      this.#options.log.warn({ err }, 'cannot describe the node; sending its last description with its conditions');
      const ofManager = this.#lastDescription?.conditions?.filter(({ kind }) => kind === 'manager-down') ?? [];
      return { ...this.#lastDescription, conditions: [...this.monitor.conditions, ...ofManager] };
    }
  }

  #hello(): HelloInput {
    const hello = {
      ...this.#options.hello(),
      ...(this.#handOver !== undefined && { isShuttingDown: true }),
      ...(this.#isExiting && { isExiting: true }),
    };
    const description = {
      ...hello.description,
      storage: this.#inventory(),
      conditions: [...this.monitor.conditions, ...(hello.description?.conditions ?? [])],
    };
    this.#lastDescription = description;
    return { ...hello, description, feeds: { digests: { ...hello.feeds?.digests, ...this.#networks.digests() } } };
  }

  #receive(message: ManagerMessage, client: DispatcherClient): void {
    const { assignments, heartbeat, node, tunnel } = message;
    this.#distrust(assignments?.tasks ?? [], message.delegatedStacks, message.projectsDirectories);
    // Apply the assignments to the networks before the worker, because tasks wait for their networks.
    if (assignments !== undefined) for (const part of [this.#networks, this.worker]) part.apply(assignments);
    if (heartbeat !== undefined) this.#networks.observe(heartbeat.networks);
    this.storage.handle(node?.storageRequest);
    this.#options.onMessage(message, client);
    if (tunnel === undefined) return;
    this.#serveTunnel(client, tunnel).catch((err: unknown) => this.#options.log.debug({ err }, 'tunnel failed'));
  }

  /** Records the stacks that have had a deployer. A leader of format version 5 names them only by marking their tasks. */
  #distrust(tasks: readonly Task[], stacks: readonly string[] = [], directories: readonly string[] = []): void {
    const { volumes, log } = this.#options;
    const mounts = tasks.flatMap(({ hasUntrustedFiles, spec }) => (hasUntrustedFiles ? spec.container.mounts : []));
    volumes.data
      .distrust([...stacks, ...mounts.flatMap(({ project }) => project?.key.split('/', 1) ?? [])], directories)
      .catch((err: unknown) => log.warn({ err }, 'cannot record which stacks have had a deployer'));
  }

  /**
   * Serves a tunnel that the leader has opened. It can reach only steps, content, probes, this agent's API and the ports of this node's
   * tasks.
   */
  #serveTunnel(client: DispatcherClient, tunnel: TunnelRequest): Promise<void> {
    const { content, runtime, socket, volumes } = this.#options;
    if (tunnel.address === probeTunnelAddress)
      return serveProbeTunnel(client, tunnel, (probe) =>
        probeHost(probe, { runtime, volumes, tasks: this.worker.tasks() }),
      );
    const step = this.steps.serve(client, tunnel);
    if (step !== undefined) return step;
    if (tunnel.address.startsWith(contentTunnelPrefix))
      return serveContentTunnel(client, tunnel, (digest, blobs) => content.read(digest, blobs));
    const isKeepalive = tunnel.address.startsWith(keepaliveTunnelPrefix);
    if (isKeepalive) this.worker.oneOffs.keepAlive(tunnel.address.slice(keepaliveTunnelPrefix.length));
    return serveTunnel(client, tunnel, (address) =>
      address === '' || isKeepalive ? dial({ path: socket }) : dialTask(address, this.worker.tasks(), runtime),
    );
  }

  #followUnchanged(): void {
    const { unchanged } = this.#options.content.files;
    this.#unsubscribe = unchanged.subscribe(() => this.session.reportDescription());
    for (const { source, state } of this.storage.inventory().entries)
      if (isBindSource(source) && state === 'STORAGE_USED') void unchanged.examine(source);
  }

  #inventory(): StorageInventory {
    const { unchanged } = this.#options.content.files;
    const inventory = this.foundPaths.markIn(this.storage.inventory());
    const entries = inventory.entries.map((one) => (unchanged.has(one.source) ? { ...one, isUnchanged: true } : one));
    return { ...inventory, entries };
  }
}
