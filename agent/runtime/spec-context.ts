import { existsSync, lstatSync, mkdirSync, readFileSync, unlinkSync } from 'node:fs';
import { hostname, release } from 'node:os';
import { join } from 'node:path';
import { hostPlatform, readInside, userNamespaceOf } from '../host/index.ts';
import type { Sandbox } from '../network/types.ts';
import { commandOf, initMount, writeEtcFiles, secretMounts } from './bundle.ts';
import type { Context } from './context.ts';
import { deviceAccess, deviceNumbers } from './resources/devices.ts';
import { joinedNamespaces } from './joined-namespaces.ts';
import { sharedMemoryMounts } from './data/shared-memory.ts';
import { namesOfMask } from './oci/capabilities.ts';
import type { SpecContext } from './oci/build-spec.ts';
import type { OciMount } from './oci/spec.ts';
import { resolveUser } from './oci/user.ts';
import type { ResolvedUser } from './oci/user.ts';
import { adaptReadOnlyMounts } from './data/read-only-mounts.ts';
import type { ContainerEntry } from './container-entry.ts';

export interface Prepared {
  readonly rootPath: string;
  readonly sandbox: Sandbox;
  /** The user's bind, volume and tmpfs mounts. */
  readonly mounts: readonly OciMount[];
}

/** Collects the host state, and creates the files, that the OCI spec refers to. */
export async function gatherSpecContext(
  context: Context,
  entry: ContainerEntry,
  prepared: Prepared,
): Promise<SpecContext> {
  const { config } = entry.container;
  replaceKernelSymlinks(prepared.rootPath);
  const bundle = context.paths.bundle(entry.id);
  const name = hostnameOf(context, entry);
  const own = writeEtcFiles(bundle, { hostname: name, readOnly: config.readonlyRootfs === true }, prepared.sandbox);
  const secrets = secretMounts(join(bundle, 'files'), config.files);
  const shared = sharedMemoryMounts(context, entry);
  const mounts = await adaptReadOnlyMounts(context, prepared.mounts);
  const access = deviceAccess(config);
  return {
    rootPath: prepared.rootPath,
    args: commandOf(config, context.initPath),
    user: userIn(prepared.rootPath, config.user ?? '', config.groups),
    hostname: name,
    mounts: sortMounts([...own, ...initMount(config, context.initPath), ...shared, ...mounts, ...secrets]),
    devices: access.devices,
    deviceRules: access.rules,
    deviceNumbers,
    networkNamespace: prepared.sandbox.namespacePath,
    userNamespace: heldUserNamespace(prepared.sandbox.namespacePath),
    joined: joinedNamespaces(context, config),
    cgroupsPath: cgroupPathOf(context, entry),
    cgroupVersion: context.facts.cgroupMode === 'v2' ? 2 : 1,
    ...context.seccomp.select(config.security),
    appArmorProfile: await context.appArmor.select(config.security),
    capabilities: ownCapabilities(),
    architecture: hostPlatform.architecture,
    kernel: release(),
  };
}

/**
 * Replaces symlinks at /dev, /proc and /sys in the root file system with directories, as Docker does. Such symlinks have led OCI runtimes
 * to the host's files (CVE-2026-41579, CVE-2023-28642).
 */
function replaceKernelSymlinks(rootPath: string): void {
  for (const name of ['dev', 'proc', 'sys']) {
    const path = `${rootPath}/${name}`;
    if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) continue;
    unlinkSync(path);
    mkdirSync(path, { mode: 0o755 });
  }
}

function heldUserNamespace(networkNamespace: string): string {
  const path = userNamespaceOf(networkNamespace);
  return existsSync(path) ? path : '';
}

let available: readonly string[] | undefined;

/** The agent's capability bounding set, which lacks some capabilities if the agent itself runs in a container. */
export function ownCapabilities(): readonly string[] {
  available ??= namesOfMask(/^CapBnd:\s*([0-9a-f]+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0');
  return available;
}

export function cgroupPathOf(context: Context, entry: ContainerEntry): string {
  return join('/', entry.container.config.cgroupParent ?? context.cgroupParent, entry.id);
}

/** Returns a container's hostname. Unless it sets its own, a container that shares a network namespace also shares the hostname. */
export function hostnameOf(context: Context, { id, container: { config } }: ContainerEntry): string {
  if (config.hostname !== undefined && config.hostname !== '') return config.hostname;
  const owner = config.network?.joins === undefined ? undefined : context.containers.find(config.network.joins);
  if (owner?.alive === true) return hostnameOf(context, owner);
  const shared = config.namespaces?.uts === 'host' || config.network?.mode === 'host';
  return shared ? hostname() : (config.defaultHostname ?? id.slice(0, 12));
}

/** Resolves a user with the image's files. Symlinks are followed only inside the image. */
export function userIn(rootPath: string, request: string, groups: readonly string[] = []): ResolvedUser {
  const files = {
    passwd: readInside(rootPath, '/etc/passwd') ?? '',
    group: readInside(rootPath, '/etc/group') ?? '',
  };
  return resolveUser(request, files, groups);
}

/** Sorts mounts so that parents are mounted before their children. Of several mounts at one path, only the last is kept. */
function sortMounts(mounts: readonly OciMount[]): OciMount[] {
  const byDestination = new Map(mounts.map((mount) => [mount.destination, mount]));
  const depth = ({ destination }: OciMount): number => destination.split('/').filter(Boolean).length;
  return [...byDestination.values()].toSorted((a, b) => depth(a) - depth(b));
}
