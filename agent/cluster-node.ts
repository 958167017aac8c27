import { hostname } from 'node:os';
import { join } from 'node:path';
import type { Socket } from 'node:net';
import type { Clock, Log } from '../proto/base/index.ts';
import type { ManagerMessage } from '../proto/gen/tallship/v1/ManagerMessage.ts';
import { contentTunnelPrefix } from '../proto/model/content.ts';
import { moveTunnelAddress } from '../proto/model/volume-move.ts';
import { AppError } from '../proto/rpc/index.ts';
import type { Content } from './content/index.ts';
import type { ImageStore } from './image/index.ts';
import type { Member, Membership } from './membership/index.ts';
import type { HostNetwork } from './network/index.ts';
import { describeNode } from './node-description.ts';
import type { Runtime } from './runtime/index.ts';
import {
  dial,
  openBus,
  serveContentTunnel,
  serveMoveTunnel,
  serveTunnel,
  Session,
  type Bus,
  type DispatcherClient,
} from './session/index.ts';
import { NodeTelemetry, type TelemetryOptions } from './telemetry/index.ts';
import type { VolumeStore } from './volume/index.ts';
import { DiskMonitor, ImageCollector, retainedImages, type DiskOptions } from './worker/disk/index.ts';
import { dialTask, MoveSteps, NetworkSync, NodeStorage, Worker } from './worker/index.ts';

export interface ClusterNodeOptions extends DiskOptions, TelemetryOptions {
  readonly stateDirectory: string;
  readonly runDirectory: string;
  /** The agent's own API, at which tunnels end. */
  readonly socket: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly genericResources: readonly string[];
  /** See `probeCapabilities`. */
  readonly capabilities: readonly string[];
  readonly membership: () => Membership;
  readonly runtime: Runtime;
  readonly images: ImageStore;
  readonly volumes: VolumeStore;
  readonly content: Content;
  readonly network: HostNetwork;
  readonly clock: Clock;
  readonly log: Log;
}

const networkStateTimeoutMs = 10_000;
const leaveTimeoutMs = 2000;

/** Everything that this host does as a node of a cluster: it lives from joining to leaving, and across restarts of managers. */
export class ClusterNode {
  readonly #options: ClusterNodeOptions;
  readonly #member: Member;
  readonly #session: Session;
  readonly #bus: Bus;
  readonly #telemetry: NodeTelemetry;
  readonly #networks: NetworkSync;
  readonly #storage: NodeStorage;
  readonly #moves: MoveSteps;
  readonly #worker: Worker;
  #busAddresses: readonly string[] = [];
  readonly #disk: DiskMonitor;
  #client: DispatcherClient | undefined;

  constructor(member: Member, options: ClusterNodeOptions) {
    const { clock, log, network } = options;
    const context = { clock, log };
    const credentials = () => options.membership().credentials();
    const managers = () => options.membership().managerAddresses;
    this.#options = options;
    this.#member = member;
    this.#bus = openBus({
      name: `agent ${member.nodeId}`,
      credentials,
      spreadMs: () => this.#session.reconnectSpreadMs,
      ...context,
    });
    this.#networks = new NetworkSync({
      network,
      fetch: async (networkId) => {
        if (this.#client === undefined)
          throw new AppError('unavailable', 'cannot fetch the network state: not connected to the leader');
        return this.#client.getNetworkState({ networkId }, { timeoutMs: networkStateTimeoutMs });
      },
      onApplied: () => this.#session.acknowledge(),
      ...context,
    });
    this.#session = new Session({
      managers,
      credentials,
      hello: () => this.#hello(),
      acknowledged: () => this.#networks.acknowledged(),
      onMessage: (message, client) => this.#hear(message, client),
      onConnected: (client) => {
        this.#client = client;
        options.content.setSession({ client, report: (content) => this.#session.send({ content }) });
        for (const task of this.#worker.tasks()) this.#session.report(task.id, task.status);
      },
      onDisconnected: () => {
        options.content.setSession(undefined);
        options.membership().noteDisconnected();
      },
      onRefused: (error) =>
        log.error({ err: error }, 'this node is no longer a member of the cluster; run `tsctl cluster leave`'),
      random: Math.random,
      ...context,
    });
    const node = { nodeId: member.nodeId, hostname: hostname() };
    this.#storage = new NodeStorage({
      ...options,
      node,
      tasks: () => this.#worker.tasks(),
      onChange: () => this.#session.reportDescription(),
    });
    const collector = new ImageCollector({ ...options, retained: retainedImages(managers, credentials) });
    this.#disk = new DiskMonitor({ ...options, collector, onChange: () => this.#session.reportDescription() });
    this.#telemetry = new NodeTelemetry(member.nodeId, this.#bus, options);
    this.#moves = new MoveSteps({ ...options, storage: this.#storage });
    this.#worker = new Worker({
      ...options,
      managers,
      credentials,
      directory: join(options.stateDirectory, 'agent'),
      node,
      storage: this.#storage,
      networks: this.#networks,
      leader: () => (this.connected ? this.#client : undefined),
      serve: (containerId, serviceId) => network.serve(containerId, serviceId),
      publish: (subject, data) => this.#bus.publish(subject, data),
      report: (task) => this.#session.report(task.id, task.status),
    });
  }

  get nodeId(): string {
    return this.#member.nodeId;
  }

  get droppedFlowRecords(): number {
    return this.#telemetry.droppedRecords;
  }

  get connected(): boolean {
    return this.#session.connected;
  }

  async start(): Promise<void> {
    await this.#options.network.joinCluster(this.#member.nodeId);
    this.#telemetry.start();
    await this.#worker.start();
    this.#storage.start();
    await this.#disk.start();
    this.#options.network.onKeyChange(() => this.#session.reportDescription());
    this.#session.start();
    this.#options.membership().onRenewed(() => this.#session.reportDescription());
    this.#options.network.onUplinksChange(() => {
      this.#session.reportDescription();
      this.#options.membership().recheck();
    });
  }

  /** Containers and their network stay as they are. */
  async stop(): Promise<void> {
    await this.#session.stop();
    await this.#disk.stop();
    await this.#worker.stop();
    await this.#storage.stop();
    await this.#telemetry.stop();
    await this.#networks.stop();
    await this.#bus.close();
  }

  /** The node has left the cluster: its tasks and networks go. */
  async leave(): Promise<void> {
    // A leader that does not hear it will notice the silence.
    if (this.connected) await this.#client?.leave({}, { timeoutMs: leaveTimeoutMs }).catch(() => undefined);
    await this.#session.stop();
    await this.#disk.stop();
    await this.#worker.clear();
    await this.#storage.stop();
    await this.#telemetry.leave();
    await this.#networks.clear();
    await this.#bus.close();
  }

  #hello() {
    const { advertiseAddress, vtepAddress } = this.#member;
    const description = {
      ...describeNode(this.#options, this.#options.network.uplinks),
      wireguardKey: this.#options.network.publicKey(),
      storage: this.#storage.inventory(),
      ...this.#disk.describe(),
      trust: this.#options.membership().trust(),
    };
    return { description, address: advertiseAddress, vtepAddress, feeds: { digests: this.#networks.digests() } };
  }

  #hear(message: ManagerMessage, client: DispatcherClient): void {
    const { log, content } = this.#options;
    const membership = this.#options.membership();
    if (message.managers.length > 0) {
      membership
        .learnManagers(message.managers)
        .catch((error: unknown) => log.warn({ err: error }, 'failed to save the manager addresses'));
    }
    this.#followBus(message);
    // Networks first: tasks wait for theirs.
    if (message.assignments !== undefined) {
      this.#networks.apply(message.assignments);
      this.#worker.apply(message.assignments);
    }
    if (message.heartbeat !== undefined) this.#networks.observe(message.heartbeat.networks);
    if (message.node !== undefined) membership.observe(message.node);
    this.#storage.handle(message.node?.storageRequest);
    if (message.content !== undefined) content.apply(message.content);
    if (message.tunnel !== undefined) {
      this.#serveTunnel(client, message.tunnel).catch((error: unknown) => log.debug({ err: error }, 'tunnel failed'));
    }
  }

  /** A leader that has just moved may still name its old address in the welcome. */
  #followBus({ welcome, managers }: ManagerMessage): void {
    if (welcome === undefined && managers.length === 0) return;
    const known = welcome?.busAddresses ?? this.#busAddresses;
    const port = /:\d+$/.exec(known[0] ?? '')?.[0];
    const current = port === undefined ? [] : managers.map((address) => address.replace(/:\d+$/, port));
    const isStale = current.length > 0 && !current.some((address) => known.includes(address));
    this.#busAddresses = isStale ? current : known;
    this.#bus.use(this.#busAddresses);
  }

  #serveTunnel(client: DispatcherClient, tunnel: NonNullable<ManagerMessage['tunnel']>): Promise<void> {
    if (tunnel.address === moveTunnelAddress) return serveMoveTunnel(client, tunnel, this.#moves);
    return tunnel.address.startsWith(contentTunnelPrefix)
      ? serveContentTunnel(client, tunnel, (digest, blobs) => this.#options.content.store.read(digest, blobs))
      : serveTunnel(client, tunnel, (address) => this.#openTunnel(address));
  }

  /** Only what the leader may reach: this agent's API, and ports of this node's tasks. */
  async #openTunnel(address: string): Promise<Socket> {
    if (address === '') return dial({ path: this.#options.socket });
    return dialTask(address, this.#worker.tasks(), this.#options.runtime);
  }
}
