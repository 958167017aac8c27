import { mkdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { bandwidthOf, hasBandwidthLimit } from '../../../proto/model/network/bandwidth.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { prepareCgroupMove, readSmallFile, unmount } from '../../host/index.ts';
import type { LogTarget } from '../../logs/types.ts';
import type { PortBinding, Sandbox, SandboxRequest } from '../../network/types.ts';
import { etcDirectory, removeSecretFiles, specText, withSecretEnv } from '../bundle.ts';
import { addCdiDevices } from '../resources/cdi.ts';
import type { NetworkConfig } from '../config.ts';
import { timestamp } from '../context.ts';
import { removeCgroups } from '../resources/cgroups.ts';
import { dropMounts } from '../data/held-mounts.ts';
import type { Context } from '../context.ts';
import {
  deleteContainer,
  launchContainer,
  removeMonitorDirectory,
  shellExitCode,
  startProcess,
} from '../processes/conmon.ts';
import { buildSpec } from '../oci/build-spec.ts';
import { capabilityNames } from '../oci/capabilities.ts';
import type { OciSpec } from '../oci/spec.ts';
import { layerOf, ownRootsOf, refuseBusyLayer } from '../files/layers.ts';
import { openMounts } from '../data/mounts.ts';
import { saveState, saveDesiredState } from '../records.ts';
import { findHiddenRival, findRival } from '../data/rival-writers.ts';
import { processIds } from '../resources/stats.ts';
import { cgroupPathOf, gatherSpecContext, hostnameOf } from '../spec-context.ts';
import type { ContainerEntry } from '../container-entry.ts';
import { idMapOf } from '../security/user-namespace.ts';
import { endWatchdog, startWatchdog } from './watchdog.ts';

/** Sets up a run and starts the main process. The caller holds the container's lock. A failure leaves nothing behind. */
export async function startContainer(context: Context, entry: ContainerEntry): Promise<void> {
  try {
    refuseBusyLayer(context, entry);
    await refuseSecondServer(context, entry);
    if (entry.container.startedAt !== '') await endWatchdog(context.clock, entry.container.config.leaseFile);
    const { sandbox, spec, appArmorProfile } = await setUpRun(context, entry);
    const pid = await context.seccompCache.launch(entry.id, spec, (filtered) => launch(context, entry, filtered));
    entry.markRunning();
    entry.rememberAddresses(sandbox);
    entry.change(
      {
        ...freshRun,
        pid,
        appArmorProfile,
        startedAt: timestamp(context.clock),
        endpoints: sandbox.endpoints,
        ports: sandbox.ports,
        sandboxPath: sandbox.namespacePath,
      },
      { pidTicks: await startTicks(pid), stoppedByHand: false },
    );
    connectPending(context, entry);
    enforceLease(context, entry);
    await startProcess(context.tools, entry.id, spec.hooks?.poststart !== undefined);
    await saveDesiredState(context, entry);
    context.events.emit(entry.container, 'start');
  } catch (error) {
    await failStart(context, entry, error);
    throw error;
  } finally {
    entry.isStarting = false;
  }
}

async function refuseSecondServer(context: Context, entry: ContainerEntry): Promise<void> {
  const { containers, volumes } = context;
  entry.isStarting = entry.container.mounts.every(({ readOnly }) => readOnly);
  if (entry.isStarting) return;
  const all = containers
    .all()
    .map(({ container, alive, isStarting }) => ({ container, isActive: alive || isStarting }));
  // There is no await between this check and setting `isStarting`, so if two containers start at the same time, the second sees the first.
  const known = findRival(entry.container, all, volumes);
  entry.isStarting = known === undefined;
  const running = all.flatMap(({ container }) => (container.pid === 0 ? [] : [container]));
  const rival =
    known ?? (await findHiddenRival(entry.container, running, volumes, (other) => programsIn(context, other.id)));
  if (rival !== undefined) throw new AppError('conflict', rival.reason);
}

async function programsIn(context: Context, id: string): Promise<string[]> {
  const entry = context.containers.find(id);
  const pids = entry === undefined ? [] : await processIds(context, entry);
  return Promise.all(pids.map((pid) => readSmallFile(`/proc/${pid}/comm`, 'utf8').catch(() => '')));
}

function enforceLease(
  context: Context,
  { id, container: { config, pid }, internal: { pidTicks } }: ContainerEntry,
): void {
  if (config.leaseFile === undefined) return;
  startWatchdog(context.tools, {
    id,
    pid,
    pidTicks,
    inUseMarker: inUseMarker(context, id),
    leaseFile: config.leaseFile,
  });
}

const freshRun = { status: 'running', exitCode: 0, error: '', oomKilled: false } as const;

/** Connects the clients that attached before the start. This happens before the main process starts, so that they miss no output. */
function connectPending(context: Context, entry: ContainerEntry): void {
  for (const streams of entry.pendingStreams) streams.connect(join(context.paths.bundle(entry.id), 'attach'));
  entry.pendingStreams.clear();
}

async function setUpRun(
  context: Context,
  entry: ContainerEntry,
): Promise<{ sandbox: Sandbox; spec: OciSpec; appArmorProfile: string }> {
  const bundle = context.paths.bundle(entry.id);
  mkdirSync(bundle, { recursive: true, mode: 0o710 });
  writeFileSync(inUseMarker(context, entry.id), '');
  const [root, sandbox] = await Promise.all([
    context.images.prepareRoot(layerOf(entry.container), entry.container.imageId),
    context.network.setUp(sandboxRequest(context, entry)),
  ]);
  prepareCgroupMove();
  const mounts = await openMounts(context, entry);
  const environment = await gatherSpecContext(context, entry, { rootPath: root.path, sandbox, mounts });
  const config = withSecretEnv(bundle, entry.container.config);
  const spec = addCdiDevices(buildSpec(config, environment), config.cdiDevices ?? []);
  return { sandbox, spec, appArmorProfile: environment.appArmorProfile };
}

async function launch(context: Context, entry: ContainerEntry, spec: OciSpec): Promise<number> {
  const { config } = entry.container;
  const bundle = context.paths.bundle(entry.id);
  writeFileSync(join(bundle, 'config.json'), specText(spec));
  return launchContainer(context.tools, {
    id: entry.id,
    bundle,
    tty: config.tty === true,
    stdin: config.openStdin === true,
    keepStdinOpen: config.stdinOnce !== true || config.tty === true,
    log: await context.logs.begin(logTarget(context, entry)),
  });
}

const netAdmin = 'CAP_NET_ADMIN';

export function sandboxRequest(context: Context, entry: ContainerEntry): SandboxRequest {
  const { network = { mode: 'networks' }, sysctls = {}, security = {}, limits, taskId } = entry.container.config;
  const bound = entry.container.ports;
  const requested = [...(network.ports ?? []), ...(network.publishAll === true ? unpublished(network) : [])];
  const own = Object.entries(sysctls).filter(([name]) => name.startsWith('net.'));
  return {
    containerId: entry.id,
    containerName: entry.container.name,
    hostname: hostnameOf(context, entry),
    mode: network.mode,
    ...(network.joins === undefined ? {} : { joins: context.containers.get(network.joins).id }),
    attachments: network.attachments ?? [],
    // A task keeps the host ports that were chosen for its first run.
    ports: taskId && bound.length > 0 ? bound : requested,
    dns: {
      servers: network.dns?.servers ?? [],
      search: network.dns?.search ?? [],
      options: network.dns?.options ?? [],
    },
    extraHosts: [...(network.extraHosts ?? []), ...(network.linkHosts ?? [])],
    sysctls: Object.fromEntries(own),
    idMap: idMapOf(entry.container.config),
    previous: entry.internal.addresses,
    ...(hasBandwidthLimit(limits) ? { bandwidth: bandwidthOf(limits) } : {}),
    ...(capabilityNames(security, [netAdmin]).includes(netAdmin) ? { ownMaster: true } : {}),
  };
}

/** Returns the bindings for `-P`, which gives a free host port to each exposed port that is not yet published. */
function unpublished({ exposedPorts = [], ports = [] }: NetworkConfig): PortBinding[] {
  const taken = new Set(ports.map(({ containerPort, protocol }) => `${containerPort}/${protocol}`));
  return exposedPorts.flatMap((text) => {
    const [port = '', protocol = 'tcp'] = text.split('/');
    const known = (['tcp', 'udp', 'sctp'] as const).find((name) => name === protocol);
    if (known === undefined || Number(port) === 0 || taken.has(`${port}/${protocol}`)) return [];
    return [{ protocol: known, containerPort: Number(port), hostPort: 0, hostIp: '' }];
  });
}

export function logTarget(context: Context, entry: ContainerEntry): LogTarget {
  const { config, name, imageId, createdAt, path, args } = entry.container;
  return {
    id: entry.id,
    name,
    image: config.image,
    imageId,
    command: [path, ...args].join(' '),
    createdAt,
    labels: config.labels ?? {},
    env: config.env ?? [],
    driver: config.log?.driver ?? 'local',
    options: config.log?.options ?? {},
    directory: `${context.paths.home(entry.id)}/logs`,
    controlPath: `${context.paths.bundle(entry.id)}/ctl`,
  };
}

/**
 * Returns a process's start time (field 22 of /proc/PID/stat), or an empty string if it has exited. Fields are counted from the last `)`,
 * because the command name may contain spaces and parentheses.
 */
export async function startTicks(pid: number): Promise<string> {
  const text = await readSmallFile(`/proc/${pid}/stat`, 'utf8').catch(() => '');
  return text.slice(text.lastIndexOf(')') + 2).split(' ')[19] ?? '';
}

/** Releases a run's host resources, even for a container without a record. Every step is idempotent. */
export async function clearRun(context: Context, id: string): Promise<void> {
  // Run every step even if another fails. After a failure the in-use marker stays, so the cleanup is repeated later.
  const [ended] = await Promise.allSettled([deleteContainer(context.tools, id)]);
  const bundle = context.paths.bundle(id);
  for (const directory of [join(bundle, 'shm'), etcDirectory(bundle)])
    unmount(directory, { lazy: true, missingOk: true });
  const others = await Promise.allSettled([
    dropMounts(context, id),
    removeStrayCgroup(context, id),
    context.network.tearDown(id),
    ...ownRootsOf(context, id, 'release').map((root) => context.images.releaseRoot(root)),
    context.logs.end(id),
    context.volumes.release(id),
  ]);
  for (const step of [ended, ...others]) if (step.status === 'rejected') throw step.reason;
  await rm(join(context.paths.exits, id), { force: true });
  await rm(inUseMarker(context, id), { force: true });
}

/**
 * Removes the directory that crun leaks under /sys/fs/cgroup/unified on a cgroup v1 host. If the v2 hierarchy is not mounted there, crun
 * writes its control files as plain files.
 */
async function removeStrayCgroup(context: Context, id: string): Promise<void> {
  if (context.facts.cgroupMode !== 'v1') return;
  await rm(join('/sys/fs/cgroup/unified', context.cgroupParent, id), { recursive: true, force: true });
}

/**
 * The path of the marker file which shows that a run may hold host resources. It is created before the run's first resource, and removed
 * after its last.
 */
export function inUseMarker(context: Context, id: string): string {
  return join(context.paths.bundle(id), 'in-use');
}

/** Deletes a container's bundle. This happens only when the container is removed, because the bundle keeps its secrets between runs. */
export async function removeBundle(context: Context, id: string): Promise<void> {
  const bundle = context.paths.bundle(id);
  await dropMounts(context, id);
  await removeSecretFiles(join(bundle, 'files'));
  await removeMonitorDirectory(bundle);
}

async function failStart(context: Context, entry: ContainerEntry, error: unknown): Promise<void> {
  const { message } = toAppError(error);
  const exitCode = (error instanceof AppError ? shellExitCode(message) : undefined) ?? 128;
  await clearRun(context, entry.id).catch((failure: unknown) => {
    context.log.warn({ id: entry.id, error: failure }, 'cannot clean up after a failed start');
  });
  await removeCgroups(cgroupPathOf(context, entry));
  const status = entry.container.startedAt === '' || entry.container.finishedAt === '' ? 'created' : 'exited';
  entry.change({ status, pid: 0, error: message, exitCode, sandboxPath: '' }, { pidTicks: '' });
  for (const streams of entry.pendingStreams) streams.close();
  entry.pendingStreams.clear();
  entry.ended();
  await saveState(context, entry);
}
