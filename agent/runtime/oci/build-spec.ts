import { withoutV1Limits } from '../../../proto/model/containers/cgroup-limits.ts';
import type { ContainerConfig, Limits, Namespaces } from '../config.ts';
import { capabilityNames, capabilitySets } from './capabilities.ts';
import { anyDevice, deviceRules, kernelMounts, maskedPaths, readonlyPaths } from './defaults.ts';
import { toResources } from './resources.ts';
import type { DeviceNumbers } from './resources.ts';
import { withDockerRestrictions } from './seccomp-defaults.ts';
import { resolveProfile } from './seccomp.ts';
import type { SeccompProfile } from './seccomp.ts';
import type { OciDevice, OciDeviceRule, OciMount, OciNamespace, OciProcess, OciSeccomp, OciSpec } from './spec.ts';
import type { ResolvedUser } from './user.ts';

/** The host state that the OCI spec depends on. */
export interface SpecContext {
  readonly rootPath: string;
  /** Program and arguments, init included. */
  readonly args: readonly string[];
  readonly user: ResolvedUser;
  readonly hostname: string;
  /** The container's own mounts, already sorted so that parents come first. */
  readonly mounts: readonly OciMount[];
  readonly devices: readonly OciDevice[];
  readonly deviceRules: readonly OciDeviceRule[];
  readonly deviceNumbers: DeviceNumbers;
  /** Path of the network namespace; empty for the host's. */
  readonly networkNamespace: string;
  /** The path of the user namespace that owns the network namespace, or empty to create a new user namespace. */
  readonly userNamespace: string;
  /** Paths of namespaces of other containers, by type. */
  readonly joined: Readonly<Partial<Record<'pid' | 'ipc', string>>>;
  readonly cgroupsPath: string;
  readonly cgroupVersion: 1 | 2;
  readonly seccomp: SeccompProfile | undefined;
  /** Whether the seccomp profile is the distribution's default, and not one that the user wrote. */
  readonly seccompIsDefault: boolean;
  /** The name of the AppArmor profile; empty or `unconfined` for none. */
  readonly appArmorProfile: string;
  /** The agent's own capability bounding set. */
  readonly capabilities: readonly string[];
  readonly architecture: string;
  readonly kernel: string;
}

/** Builds a container's OCI spec. It is a pure function. */
export function buildSpec(config: ContainerConfig, host: SpecContext): OciSpec {
  const security = config.security ?? {};
  const privileged = security.privileged === true;
  return {
    ociVersion: '1.0.2',
    ...(config.namespaces?.uts === 'host' ? {} : { hostname: host.hostname }),
    root: { path: host.rootPath, readonly: config.readonlyRootfs === true },
    process: buildProcess(config, host),
    mounts: allMounts(host, privileged),
    ...(config.annotations === undefined ? {} : { annotations: config.annotations }),
    linux: {
      namespaces: namespaces(config, host),
      ...idMappings(config.namespaces?.user),
      devices: host.devices,
      cgroupsPath: host.cgroupsPath,
      resources: {
        // Drop the v1-only limits on cgroup v2, because the container may have been created before the host switched to v2.
        ...toResources(
          host.cgroupVersion === 2 ? withoutV1Limits(config.limits ?? {}) : (config.limits ?? {}),
          host.deviceNumbers,
        ),
        devices: privileged ? anyDevice : [...deviceRules, ...host.deviceRules],
      },
      rootfsPropagation: rootPropagation(host.mounts),
      ...seccompOf(config, host),
      sysctl: sysctls(config, host),
      maskedPaths: security.maskedPaths ?? (privileged ? [] : maskedPaths),
      readonlyPaths: security.readonlyPaths ?? (privileged ? [] : readonlyPaths),
    },
  };
}

/** The process section for the main process or an exec. */
export function buildProcess(
  config: ContainerConfig,
  host: Pick<SpecContext, 'args' | 'user' | 'hostname' | 'capabilities' | 'appArmorProfile'>,
): OciProcess {
  const security = config.security ?? {};
  return {
    terminal: config.tty === true,
    ...consoleSize(config),
    cwd: config.workingDir === undefined || config.workingDir === '' ? '/' : config.workingDir,
    args: host.args,
    env: environment(config, host),
    user: { uid: host.user.uid, gid: host.user.gid, additionalGids: host.user.additionalGids },
    capabilities: capabilitySets(capabilityNames(security, host.capabilities), host.user.uid),
    rlimits: rlimits(config.limits),
    noNewPrivileges: security.noNewPrivileges === true,
    ...(['', 'unconfined'].includes(host.appArmorProfile) ? {} : { apparmorProfile: host.appArmorProfile }),
    oomScoreAdj: config.oomScoreAdj ?? 0,
  };
}

function consoleSize({ tty, terminalSize }: ContainerConfig): Pick<OciProcess, 'consoleSize'> {
  if (tty !== true || terminalSize === undefined || terminalSize.rows === 0) return {};
  return { consoleSize: { height: terminalSize.rows, width: terminalSize.columns } };
}

const defaultPath = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * Builds a process's environment. As in Docker, the defaults come first and the user's variables override them. The last duplicate wins,
 * and a name without `=` unsets the variable.
 */
function environment(config: ContainerConfig, host: Pick<SpecContext, 'hostname' | 'user'>): string[] {
  const own = [defaultPath, `HOSTNAME=${host.hostname}`, ...(config.tty === true ? ['TERM=xterm'] : [])];
  const desired = new Map((config.env ?? []).map((entry) => [variableName(entry), entry]));
  if (desired.get('HOME') === 'HOME=') desired.delete('HOME');
  const home = desired.has('HOME') ? [] : [`HOME=${host.user.home}`];
  const given = [...desired.values()].filter((entry) => entry.includes('='));
  return [...own.filter((entry) => !desired.has(variableName(entry))), ...given, ...home];
}

function variableName(entry: string): string {
  return entry.split('=', 1)[0] ?? '';
}

function rlimits({ ulimits = [] }: Limits = {}): NonNullable<OciProcess['rlimits']> {
  return ulimits.map(({ name, soft, hard }) => ({ type: `RLIMIT_${name.toUpperCase()}`, soft, hard }));
}

/** Combines the default mounts with the user's mounts. A user's mount replaces the default one at the same path. */
function allMounts(host: SpecContext, privileged: boolean): OciMount[] {
  const taken = new Set(host.mounts.map(({ destination }) => destination));
  return [...kernelMounts({ privileged }).filter(({ destination }) => !taken.has(destination)), ...host.mounts];
}

function namespaces(config: ContainerConfig, host: SpecContext): OciNamespace[] {
  const request = config.namespaces ?? {};
  const list: OciNamespace[] = [{ type: 'mount' }];
  if (host.networkNamespace !== '') list.push({ type: 'network', path: host.networkNamespace });
  list.push(...ownOrJoined('pid', request.pid, host.joined.pid), ...ownOrJoined('ipc', request.ipc, host.joined.ipc));
  if (request.uts !== 'host') list.push({ type: 'uts' });
  if (cgroupNamespace(request, host.cgroupVersion) === 'private') list.push({ type: 'cgroup' });
  if (request.user !== undefined && request.user !== 'host') {
    // Join the user namespace that owns the network namespace. In any other, the container would have no capabilities over its network.
    list.push(host.userNamespace === '' ? { type: 'user' } : { type: 'user', path: host.userNamespace });
  }
  return list;
}

function ownOrJoined(type: 'pid' | 'ipc', request: string | undefined, path: string | undefined): OciNamespace[] {
  if (request === 'host') return [];
  return [path === undefined ? { type } : { type, path }];
}

/** The container's cgroup namespace mode. As in Docker, the default is `private` only on cgroup v2. */
export function cgroupNamespace(request: Namespaces, version: 1 | 2): 'private' | 'host' {
  return request.cgroup ?? (version === 2 ? 'private' : 'host');
}

function idMappings(user: Namespaces['user']): Pick<OciSpec['linux'], 'uidMappings' | 'gidMappings'> {
  if (user === undefined || user === 'host') return {};
  const map = (ranges: typeof user.uids) =>
    ranges.map(({ containerId, hostId, size }) => ({ containerID: containerId, hostID: hostId, size }));
  return { uidMappings: map(user.uids), gidMappings: map(user.gids) };
}

/** Returns the propagation mode of the container's root mount. A bind mount with propagation needs a root with the same propagation. */
function rootPropagation(mounts: readonly OciMount[]): string {
  const options = new Set(mounts.flatMap(({ options: list = [] }) => list));
  if (options.has('shared') || options.has('rshared')) return 'shared';
  return options.has('slave') || options.has('rslave') ? 'rslave' : 'private';
}

/** The last result for each profile. Most containers have the same profile and capabilities, and so share one object. */
const lastResolved = new WeakMap<object, { readonly key: string; readonly seccomp: OciSeccomp }>();

function seccompOf(config: ContainerConfig, host: SpecContext): { seccomp?: OciSeccomp } {
  if (host.seccomp === undefined) return {};
  const capabilities = capabilityNames(config.security ?? {}, host.capabilities);
  const target = { architecture: host.architecture, capabilities, kernel: host.kernel };
  const key = JSON.stringify([target, host.seccompIsDefault]);
  const last = lastResolved.get(host.seccomp);
  if (last?.key === key) return { seccomp: last.seccomp };
  const resolved = resolveProfile(host.seccomp, target);
  const seccomp = host.seccompIsDefault ? withDockerRestrictions(resolved, capabilities) : resolved;
  lastResolved.set(host.seccomp, { key, seccomp });
  return { seccomp };
}

/**
 * The sysctls for the OCI spec. `net.*` sysctls are left out if the container has its own network namespace, where the agent has already
 * set them. In a user namespace, the OCI runtime may not be allowed to set them.
 */
function sysctls(config: ContainerConfig, host: SpecContext): Record<string, string> {
  const owned = host.networkNamespace !== '' && config.network?.mode !== 'container';
  const domain = config.domainname ?? '';
  const named = domain === '' || config.namespaces?.uts === 'host' ? {} : { 'kernel.domainname': domain };
  const desired = Object.entries(config.sysctls ?? {}).filter(([name]) => !owned || !name.startsWith('net.'));
  return { ...named, ...Object.fromEntries(desired) };
}
