import { hostname } from 'node:os';
import { backupProtocol } from '../proto/model/backups/backup-steps.ts';
import { dnsHookProtocol, hookDirectory } from '../proto/model/routes/provider-hooks.ts';
import { restoreProtocol } from '../proto/model/backups/restore.ts';
import type { Clock, Input, Log } from '../proto/base/index.ts';
import type { HelloInput } from '../proto/gen/tallship/v1/Hello.ts';
import type { ManagerMessage } from '../proto/gen/tallship/v1/ManagerMessage.ts';
import { needsLease } from '../proto/model/cluster/outage.ts';
import { isBarred, isInconclusive } from '../proto/model/health/conditions.ts';
import type { Fault } from '../proto/model/health/faults/fault.ts';
import type { RequestStats } from '../proto/model/routes/request-stats.ts';
import type { Attachments } from './worker/attachments/index.ts';
import { sweepStaging } from './backup/index.ts';
import type { RestoreSteps } from './backup/restore/steps.ts';
import { snapshotOf } from './backup/state.ts';
import type { Builder } from './build/index.ts';
import type { Content } from './content/index.ts';
import type { Keyring } from './encryption/index.ts';
import { FloatingLink } from './floating/index.ts';
import type { ExitOptions, HandOverOptions } from './hand-over.ts';
import { hooksIn, runDnsHook } from './host/index.ts';
import { hostTestsOf } from './host-tests.ts';
import type { ImageStore } from './image/index.ts';
import { IngressLink } from './ingress/index.ts';
import type { Member, Membership } from './membership/index.ts';
import type { HostNetwork } from './network/index.ts';
import { describeNode } from './node-description.ts';
import type { Runtime } from './runtime/index.ts';
import { openBus, TransferPort, type Bus, type Session } from './session/index.ts';
import { socketPaths } from './socket-mounts.ts';
import type { StateFormat } from './state-format.ts';
import { certificateStats, NodeTelemetry, type TelemetryOptions } from './telemetry/index.ts';
import type { VolumeStore } from './volume/index.ts';
import { WorkerNode } from './worker-node.ts';
import { DiskMonitor, ImageCollector, measurePrunable, retainedImages, type DiskOptions } from './worker/disk/index.ts';

export interface ClusterNodeOptions extends DiskOptions, TelemetryOptions {
  readonly stateDirectory: string;
  readonly runDirectory: string;
  /** The path of the agent's own API socket, to which incoming tunnels are connected. */
  readonly socket: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly genericResources: readonly string[];
  /** The features that this host supports, as found by `probeCapabilities`. */
  readonly capabilities: readonly string[];
  readonly format: StateFormat;
  /** The sources of changes to the node's description. Each change makes the node report its description again. */
  readonly inputs: readonly Input[];
  readonly membership: Membership;
  readonly keyring: Keyring;
  readonly runtime: Runtime;
  readonly builder: Builder;
  readonly images: ImageStore;
  readonly volumes: VolumeStore;
  readonly content: Content;
  readonly network: HostNetwork;
  readonly attachments: Attachments;
  readonly clock: Clock;
  readonly log: Log;
}

/** Everything that this host does as a node of a cluster. It lives from joining to leaving, across restarts of managers. */
export class ClusterNode {
  readonly #options: ClusterNodeOptions;
  readonly #member: Member;
  readonly #workerNode: WorkerNode;
  readonly #session: Session;
  readonly #transferPort: TransferPort;
  readonly #bus: Bus;
  readonly #ingress: IngressLink;
  readonly #floating: FloatingLink;
  readonly #telemetry: NodeTelemetry;
  readonly #diskMonitor: DiskMonitor;
  #busAddresses: readonly string[] = [];
  #unsubscribe: (() => void)[] = [];

  constructor(member: Member, options: ClusterNodeOptions) {
    const { log, content, membership, attachments } = options;
    const { nodeId } = member;
    const credentials = () => membership.credentials();
    const managers = () => membership.managerAddresses;
    const seen = () => membership.history.seen;
    this.#options = options;
    this.#member = member;
    const spreadMs = (): number => this.#session.reconnectSpreadMs;
    this.#bus = openBus({ ...options, name: `agent ${nodeId}`, credentials, spreadMs });
    const proxyStatus = () => this.#ingress.status();
    this.#floating = new FloatingLink({ ...options, nodeId, managers, credentials, seen, proxyStatus });
    this.#transferPort = new TransferPort({ ...options, credentials });
    this.#workerNode = new WorkerNode({
      ...options,
      managers,
      credentials,
      seen,
      transferPort: this.#transferPort,
      renewalPort: this.#transferPort,
      node: {
        nodeId,
        get hostname() {
          return hostname();
        },
      },
      hostTests: hostTestsOf({
        ...options,
        pool: options.volumes.pool,
        programs: options.runtime.programs,
        sockets: () => [
          ...Object.values(socketPaths(options)),
          ...(membership.manager.isReady ? [membership.managerSocket] : []),
        ],
      }),
      hello: () => this.#hello(),
      acknowledged: () => this.#ingress.acknowledged(),
      onMessage: (message) => this.#handleMessage(message),
      onConnected: (client) => {
        content.setSession({ client, report: (report) => this.#session.send({ content: report }) });
        attachments.leader.setSession({ client, send: (message) => this.#session.send(message) });
        this.#ingress.report(this.#session);
      },
      onDisconnected: () => {
        attachments.leader.setSession(undefined);
        content.setSession(undefined);
        membership.noteDisconnected();
      },
      onRefused: (error) =>
        error.reason === 'nodeTaken'
          ? membership.noteRefused(nodeId, error)
          : log.error({ err: error }, 'this node is no longer a member of the cluster; run `tsctl cluster leave`'),
      onLeaderBehind: (error) => {
        if (!membership.history.isAhead) log.error({ err: error }, 'this node does not obey an outdated leader');
        membership.history.isAhead = true;
      },
      publish: (subject, data) => this.#bus.publish(subject, data),
      random: Math.random,
    });
    this.#workerNode.steps.handle(backupProtocol, async (step, streams) => {
      const { runBackupStep } = await import('./backup/steps.ts');
      const state = () => snapshotOf(membership.managerSocket);
      return runBackupStep({ ...options, node: { nodeId, hostname: hostname() }, state }, step, streams);
    });
    let restores: RestoreSteps | undefined;
    this.#workerNode.steps.handle(restoreProtocol, async (step, streams) => {
      const { RestoreSteps } = await import('./backup/restore/steps.ts');
      restores ??= new RestoreSteps({ ...options, storage: this.#workerNode.storage });
      return restores.run(step, streams);
    });
    const hooks = hooksIn(hookDirectory, nodeId);
    this.#workerNode.steps.handle(dnsHookProtocol, (step, { signal }) => runDnsHook(hooks, step, signal));
    this.#session = this.#workerNode.session;
    const { worker, monitor } = this.#workerNode;
    this.#ingress = new IngressLink({
      ...options,
      shipper: worker.logs,
      isSick: () => isBarred({ description: { conditions: monitor.conditions } }),
      ownTasks: () =>
        worker.tasks().map((task) => ({
          containerId: task.status.containerId,
          isExpiring: !this.connected && needsLease(task),
          dependsOn: task.dependsOn?.names ?? [],
        })),
    });
    const disk = { ...options, retained: retainedImages(managers, credentials, seen) };
    this.#diskMonitor = new DiskMonitor({
      ...options,
      collector: new ImageCollector(disk),
      prunable: (signal) => measurePrunable(disk, signal),
      onChange: () => this.#session.reportDescription(),
    });
    const takeRequests = () => this.#ingress.requestCounter?.take();
    const otherStats = () => ({
      ...this.#diskMonitor.usage(),
      ...this.#diskMonitor.checkpointUsage(),
      ...this.#diskMonitor.prunableUsage(),
      ...this.#diskMonitor.inodeUsage(),
      ...this.#diskMonitor.poolUsage(),
      ...this.#diskMonitor.bindUsage(() => this.#workerNode.storage.writtenBinds()),
      ...certificateStats(credentials().certificate),
    });
    this.#telemetry = new NodeTelemetry(nodeId, this.#bus, { ...options, managers, otherStats, takeRequests });
  }

  get nodeId(): string {
    return this.#member.nodeId;
  }

  get droppedFlowRecords(): number {
    return this.#telemetry.droppedRecords;
  }

  get requestTotals(): readonly RequestStats[] {
    return this.#ingress.requestCounter?.totals ?? [];
  }

  get connected(): boolean {
    return this.#session.connected;
  }

  get conditions(): Fault[] {
    // Leave out inconclusive tests, because `doctor` takes each of these conditions for an error.
    const failures = this.#workerNode.monitor.conditions.filter((condition) => !isInconclusive(condition));
    return [...failures, ...this.#options.membership.manager.conditions];
  }

  get inconclusiveTests(): Fault[] {
    return this.#workerNode.monitor.inconclusiveTests;
  }

  get imports(): WorkerNode['imports'] {
    return this.#workerNode.imports;
  }

  get foundPaths(): WorkerNode['foundPaths'] {
    return this.#workerNode.foundPaths;
  }

  get worker(): WorkerNode['worker'] {
    return this.#workerNode.worker;
  }

  get storage(): WorkerNode['storage'] {
    return this.#workerNode.storage;
  }

  async start(): Promise<void> {
    const { network, inputs } = this.#options;
    const report = (): void => this.#session.reportDescription();
    await network.joinCluster(this.#member.nodeId);
    this.#telemetry.start();
    network.onKeyChange(report);
    const { model } = network;
    const isDown = (id: string): boolean => model.nodes.some(({ nodeId, down }) => nodeId === id && down === true);
    this.#unsubscribe = [
      ...inputs.map((input) => input.subscribe(report)),
      ...[model.changes.cluster, model.changes.peers].map((input) =>
        input.subscribe(() => this.#bus.leaveServerIf(isDown)),
      ),
    ];
    await this.#diskMonitor.start();
    await this.#ingress.start();
    await this.#workerNode.start();
    const { stateDirectory, volumes, log } = this.#options;
    sweepStaging(stateDirectory, volumes.driver).catch((err: unknown) =>
      log.warn({ err }, 'cannot delete old staging copies'),
    );
  }

  /** Stops the node's components. Containers and their networks keep running. */
  stop(): Promise<void> {
    return this.#end('stop');
  }

  /** Takes the node out of service for a shutdown of its host. */
  handOver(options: Omit<HandOverOptions, 'proxy'>): Promise<void> {
    return this.#workerNode.handOver({ ...options, proxy: this.#ingress.proxy });
  }

  announceExit(options: ExitOptions): Promise<void> {
    return this.#workerNode.announceExit(options);
  }

  /** Removes the node's tasks and networks after it has left the cluster. */
  leave(): Promise<void> {
    return this.#end('leave');
  }

  async #end(how: 'stop' | 'leave'): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    await this.#floating.end(how);
    if (how === 'leave') await this.#options.attachments.disconnectAll();
    await this.#ingress[how]();
    await this.#workerNode[how]();
    this.#transferPort.stopRenewals();
    await this.#diskMonitor.stop();
    await this.#telemetry[how]();
    await this.#bus.close();
  }

  #hello(): HelloInput {
    const { network, membership } = this.#options;
    const { advertiseAddress, vtepAddress } = this.#member;
    const description = {
      ...describeNode(this.#options, network.uplinks),
      wireguardKey: network.publicKey(),
      ...this.#diskMonitor.describe(),
      conditions: membership.manager.conditions,
      trust: membership.certificates.trust(),
    };
    const feeds = { digests: this.#ingress.digests() };
    const { seen } = membership.history;
    const claim = membership.claim.current;
    return { description, address: advertiseAddress, vtepAddress, feeds, claim, ...(seen && { seen }) };
  }

  #handleMessage(message: ManagerMessage): void {
    const { log, content, membership } = this.#options;
    const { managers, node, generation, claimSequence } = message;
    membership.history
      .observe(message)
      .catch((error: unknown) => log.warn({ err: error }, "failed to save the leader's position"));
    membership
      .learnManagers(managers)
      .catch((error: unknown) => log.warn({ err: error }, 'failed to save the manager addresses'));
    this.#followBus(message);
    this.#options.attachments.receive(message);
    if (message.assignments !== undefined) this.#ingress.receive(message.assignments);
    this.#floating.receive(message);
    if (node !== undefined) membership.observe(node);
    if (message.content !== undefined) content.apply(message.content);
    const warn = (error: unknown): void => log.warn({ err: error }, "failed to save this host's claim");
    if (generation !== undefined)
      membership.claim.advance(generation).then(() => this.#session.send({ generation }), warn);
    if (claimSequence !== undefined)
      membership.claim.advanceSequence(claimSequence).then(() => this.#session.send({ claimSequence }), warn);
  }

  /**
   * Updates the addresses of the NATS servers. If none of them matches a manager's address, they are derived from the managers' addresses,
   * because a leader whose IP address has just changed may still send its old address.
   */
  #followBus({ welcome, managers }: ManagerMessage): void {
    if (welcome === undefined && managers.length === 0) return;
    const known = welcome?.busAddresses ?? this.#busAddresses;
    const port = /:\d+$/.exec(known[0] ?? '')?.[0];
    const current = port === undefined ? [] : managers.map((address) => address.replace(/:\d+$/, port));
    const isStale = current.length > 0 && !current.some((address) => known.includes(address));
    this.#busAddresses = isStale ? current : known;
    this.#bus.use(this.#busAddresses);
  }
}
