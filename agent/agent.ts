import { existsSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Notifier, type Clock, type Log } from '../proto/base/index.ts';
import { connect } from '../proto/rpc/index.ts';
import { Attachments } from './worker/attachments/index.ts';
import { openBuilder, type Builder } from './build/index.ts';
import { watchCapabilities } from './capabilities.ts';
import { ClusterNode, type ClusterNodeOptions } from './cluster-node.ts';
import type { AgentConfig } from './config.ts';
import { Content } from './content/index.ts';
import { createNameServers, LookupCounter } from './dns/index.ts';
import { Keyring, StateEncryption } from './encryption/index.ts';
import { openImageStore, TarReader, type ImageStore, type RegistrySettings } from './image/index.ts';
import { subordinateIds } from './host/index.ts';
import { watchHostFacts } from './host-facts.ts';
import { discardIngress } from './ingress/index.ts';
import { openLogs } from './logs/index.ts';
import { Membership } from './membership/index.ts';
import type { MetricsSources } from './metrics/index.ts';
import { openNetwork, type HostNetwork } from './network/index.ts';
import { probeCapabilities } from './node-description.ts';
import { openRuntime, type Runtime } from './runtime/index.ts';
import { resolveBindSource } from './socket-mounts.ts';
import type { StateFormat } from './state-format.ts';
import { BtrfsPool, holdWriters, openVolumeStore, type VolumeStore } from './volume/index.ts';
import {
  markTaskVolumes,
  PruneGuard,
  remoteVolumes,
  retainedImages,
  retainedVolumes,
  taskDirectories,
  type RemoteVolumes,
} from './worker/disk/index.ts';
import { margins, minimumOf } from './worker/disk/space.ts';
import { StorageState } from './worker/storage/state.ts';
import { discardAssignments, followLeftovers, showLeftovers, type TaskRunner } from './worker/index.ts';

/** The components of a running agent. */
export interface Agent {
  readonly images: ImageStore;
  readonly volumes: VolumeStore;
  readonly network: HostNetwork;
  readonly attachments: Attachments;
  readonly runtime: Runtime;
  readonly builder: Builder;
  readonly content: Content;
  readonly hasDefaultRegistry: boolean;
  readonly remapsUsers: boolean;
  readonly keyring: Keyring;
  readonly encryption: StateEncryption;
  readonly membership: Membership;
  readonly pruneGuard: PruneGuard;
  readonly remoteVolumes: RemoteVolumes;
  readonly node: () => ClusterNode | undefined;
  readonly findRunner: (taskId: string) => Promise<TaskRunner | undefined>;
  readonly isLocked: () => boolean;
  readonly stateDirectory: string;
  readonly format: StateFormat;
  readonly clock: Clock;
  /** Resumes the cluster membership, if any. The API must be listening by then. */
  resume(): Promise<void>;
  /** Stops the agent's components. Containers and their networks keep running. */
  stop(): Promise<void>;
}

/** Opens the components in dependency order, and adopts the previous agent's containers. */
export async function openAgent(
  config: AgentConfig,
  socket: string,
  { format, clock, log }: Pick<ClusterNodeOptions, 'format' | 'clock' | 'log'>,
): Promise<Agent> {
  const { stateDirectory, runDirectory } = config;
  const context = { clock, log };
  await mkdir(join(stateDirectory, 'agent'), { recursive: true, mode: 0o700 });
  await mkdir(runDirectory, { recursive: true, mode: 0o755 });
  const images = await openImageStore({
    root: join(stateDirectory, 'images'),
    registries: registrySettings(config),
    driver: config.storageDriver,
    limits: config.layers,
    ...context,
  });
  // The volume store asks the runtime which containers use a volume, including stopped ones. The runtime is opened later, and is assigned
  // here then.
  let containers: Pick<Runtime, 'list' | 'whileFrozen'> | undefined = undefined;
  const usersOf = (volume: string): string[] => {
    const users = containers?.list().filter(({ status }) => status !== 'removing') ?? [];
    return users.flatMap(({ id, mounts }) => (mounts.some(({ name }) => name === volume) ? [id] : []));
  };
  const store = { root: join(stateDirectory, 'volumes'), ...context };
  const pool = new BtrfsPool({
    ...store,
    directory: config.volumePool,
    hostReserve: (space) => minimumOf(space, config.disk.minFree).bytes * margins.collection,
    holdWriters: (grown): void => containers && holdWriters({ runtime: containers, volumes, log }, grown),
  });
  const volumes = await openVolumeStore({ ...store, pool, usersOf });
  const lookups = new LookupCounter(clock);
  const network = await openHostNetwork(config, clock, log, lookups);
  const attachments = new Attachments({ network, ...context });
  const userNamespace = config.remapUsers === undefined ? {} : { userNamespace: subordinateIds(config.remapUsers) };
  const runtime = await openRuntime({
    root: join(stateDirectory, 'containers'),
    runDirectory: join(runDirectory, 'runtime'),
    images,
    volumes,
    network: attachments,
    readArchive: (sink) => new TarReader(sink),
    logs: openLogs({ defaults: config.log, ...context }),
    ...context,
    runtimePath: config.runtime,
    bindSource: (source, isTask) =>
      volumes.data.isUntrusted(source) ? source : resolveBindSource(config, source, isTask),
    defaults: {
      ...config.containers,
      ulimits: Object.entries(config.containers.ulimits).map(([name, limit]) => ({ name, ...limit })),
    },
    ...userNamespace,
  });
  containers = runtime;
  attachments.runtime = runtime;
  markTaskVolumes({ volumes, runtime }, (err) => log.warn({ err }, 'cannot record that a task uses a volume'));
  followLeftovers({ stateDirectory, volumes, runtime, ...context });
  const builder = await openBuilder({
    root: join(stateDirectory, 'build'),
    runDirectory: join(runDirectory, 'build'),
    images,
    runStep: (request) => runtime.runStep(request),
    ...userNamespace,
    ...context,
  });

  const containerGid = userNamespace.userNamespace?.gids[0]?.hostId;
  const projectRootOf = (path: string): string | undefined => volumes.data.projectRootOf(path);
  const content = await Content.open({ stateDirectory, images, containerGid, projectRootOf, ...context });
  content.files.followTasks(runtime);
  const parts = { ...context, attachments, builder, content, format, images, lookups, network, runtime, volumes };
  const { labels, flows, genericResources, disk } = config;
  const settings = { stateDirectory, runDirectory, socket, labels, flows, genericResources, disk };
  const cluster = await openMembership({ ...settings, ...parts });
  const metrics = await openMetrics(config, { ...parts, ...cluster });
  return {
    ...parts,
    ...cluster,
    stateDirectory,
    ...openGuards({ ...parts, ...cluster, stateDirectory }),
    isLocked: () => cluster.encryption.lockReason !== undefined,
    remapsUsers: containerGid !== undefined,
    hasDefaultRegistry: config.defaultRegistry !== undefined,
    async resume() {
      await cluster.resume();
      attachments.leader.setMembership(
        () => cluster.membership.member !== undefined || cluster.encryption.lockReason !== undefined,
      );
    },
    async stop() {
      metrics?.close();
      await cluster.stop();
      await attachments.stop();
      content.close();
      await runtime.close();
      await volumes.close();
      network.stop();
      await images.close();
    },
  };
}

/** Runs a `ClusterNode` while the host is a member of a cluster. */
async function openMembership(
  options: Omit<ClusterNodeOptions, 'membership' | 'keyring' | 'capabilities' | 'inputs'>,
): Promise<Pick<Agent, 'membership' | 'keyring' | 'encryption' | 'node' | 'findRunner' | 'resume' | 'stop'>> {
  const directory = join(options.stateDirectory, 'agent');
  let node: ClusterNode | undefined;
  /** Pending while the node's tasks are not loaded yet. The API listens meanwhile, and must not take them for ended. */
  let loaded = Promise.withResolvers<void>();
  const capabilities = await watchCapabilities(probeCapabilities, options.clock);
  const hostFacts = watchHostFacts(options.clock);
  const addresses = new Notifier();
  options.network.onUplinksChange(() => addresses.notify());
  const keyring = new Keyring(options);
  const membership: Membership = new Membership({
    ...options,
    keyring,
    managerCommand: [managerProgram()],
    addresses,
    finishUpgrade: () => options.format.finishUpgrade(),
    async onChange(member) {
      if (member === undefined) return replaceNode(member);
      const earlier = loaded;
      loaded = Promise.withResolvers();
      earlier.resolve(loaded.promise);
      await replaceNode(member).finally(loaded.resolve);
    },
    async onCopyLeaves() {
      await showLeftovers(options);
      const state = new StorageState(join(directory, 'storage.json'), options.log);
      state.nodeIds.clear();
      return state.save();
    },
  });
  async function replaceNode(member: Membership['member']): Promise<void> {
    const before = node;
    node = undefined;
    // If the node ID is unchanged, only the address has changed. In that case the old `ClusterNode` stops without leaving the cluster, so
    // that its containers keep running.
    await (member?.nodeId === before?.nodeId ? before?.stop() : before?.leave());
    // List the node's standby copies of replicated volumes as leftover volumes only if the host has really left. A host that the managers
    // refused may rejoin and use those copies again.
    if (member === undefined) return membership.refusal === undefined ? showLeftovers(options) : undefined;
    const inputs = [
      hostFacts,
      capabilities,
      options.format,
      addresses,
      membership.renewals,
      membership.manager.changes,
    ];
    node = new ClusterNode(member, {
      ...options,
      membership,
      keyring,
      inputs,
      get capabilities() {
        return capabilities.current();
      },
    });
    await node.start();
  }
  await membership.finishDemotion();
  const encryption = await StateEncryption.open({
    ...options,
    keyring,
    membership,
    async onDiscard() {
      await discardIngress({ ...options, keyring });
      await discardAssignments({ ...options, directory });
    },
    connect: () => connect('StateEncryption', { address: `unix:${membership.managerSocket}`, isDirect: true }),
  });
  return {
    membership,
    keyring,
    encryption,
    node: () => node,
    async findRunner(taskId) {
      await loaded.promise;
      return node?.worker.runnerOf(taskId);
    },
    // A node that is locked, or in no cluster, has no tasks to load.
    resume: () => encryption.resume().finally(loaded.resolve),
    async stop() {
      encryption.stop();
      await Promise.all([hostFacts.stop(), capabilities.stop()]);
      await node?.stop();
      await membership.close();
    },
  };
}

function openGuards(
  parts: Pick<Agent, 'images' | 'volumes' | 'membership' | 'node' | 'stateDirectory'>,
): Pick<Agent, 'pruneGuard' | 'remoteVolumes'> {
  const { membership, node } = parts;
  const cluster = [
    () => membership.managerAddresses,
    () => membership.credentials(),
    () => membership.history.seen,
  ] as const;
  const isMember = (): boolean => membership.member !== undefined;
  const pruneGuard = new PruneGuard({
    ...parts,
    retainedImages: retainedImages(...cluster),
    retainedVolumes: retainedVolumes(...cluster),
    isMember,
    storage: () => (node()?.connected === true ? node()?.storage : undefined),
  });
  const locate = remoteVolumes(...cluster);
  return { pruneGuard, remoteVolumes: async (names, signal) => (isMember() ? locate(names, signal) : []) };
}

async function openMetrics(
  { metricsAddress, stateDirectory }: AgentConfig,
  sources: Omit<MetricsSources, 'directories'>,
): Promise<{ close(): void } | undefined> {
  if (metricsAddress === undefined) return undefined;
  const { serveMetrics } = await import('./metrics/index.ts');
  const directories = [...taskDirectories, 'build', 'manager', 'bus'].map((name) => join(stateDirectory, name));
  return serveMetrics(metricsAddress, { ...sources, directories });
}

/** The path of `tsmanager`. It is next to this program in a bundle, and in manager/ when running from the sources. */
function managerProgram(): string {
  const bundled = fileURLToPath(new URL('tsmanager', import.meta.url));
  return existsSync(bundled) ? bundled : fileURLToPath(new URL('../manager/tsmanager', import.meta.url));
}

function registrySettings(config: AgentConfig): RegistrySettings {
  const { defaultRegistry, defaultNamespace, credentialsFile } = config;
  const entries = Object.entries(config.registries).map(([name, { caFile, ...setting }]) => {
    const caCertificates = caFile === undefined ? undefined : readFileSync(caFile, 'utf8');
    return [name, { ...setting, caCertificates }] as const;
  });
  return {
    useDockerHub: true,
    defaultRegistry,
    defaultNamespace,
    credentialsFile,
    registries: Object.fromEntries(entries),
  };
}

export function openHostNetwork(
  config: AgentConfig,
  clock: Clock,
  log: Log,
  lookups?: LookupCounter,
): Promise<HostNetwork> {
  return openNetwork({
    stateDirectory: join(config.stateDirectory, 'agent/network'),
    runDirectory: join(config.runDirectory, 'network'),
    nameServers: createNameServers(lookups, clock),
    addressPools: config.addressPools,
    dns: { servers: config.dns, search: config.dnsSearch, options: config.dnsOptions },
    clock,
    log,
  });
}
