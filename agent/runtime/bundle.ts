import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { chmod, chown, mkdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { withSecretValues } from '../../proto/model/stacks/secret-variables.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { hostOwner, mount, mountFlags, unmount } from '../host/index.ts';
import type { Sandbox } from '../network/types.ts';
import type { ContainerConfig } from './config.ts';
import type { OciMount, OciProcess, OciSpec } from './oci/spec.ts';
import { idMapOf } from './security/user-namespace.ts';
import { pristineResolvConf } from './files/resolv-conf.ts';

/** The path in the container at which the init binary is mounted, as in Docker. */
const initTarget = '/sbin/docker-init';

/** The command line of PID 1. Throws if neither the image nor the user gives one. */
export function commandOf(config: ContainerConfig, initPath: string | undefined): string[] {
  const args = [...(config.entrypoint ?? []), ...(config.command ?? [])];
  if (args.length === 0 || args[0] === '') throw new AppError('invalid', 'no command specified');
  if (config.init !== true) return args;
  if (initPath === undefined) {
    throw new AppError(
      'unsupported',
      'no init binary found on this host: install tini (tini-static or catatonit with dnf) and restart tsagent, or omit --init',
    );
  }
  return [initTarget, '--', ...args];
}

/** The directory of a run's hostname, hosts and resolv.conf. */
export function etcDirectory(bundle: string): string {
  return join(bundle, 'etc');
}

/**
 * Writes /etc/hostname, /etc/hosts and /etc/resolv.conf, and returns their mounts. They have their own tmpfs, because a container
 * can write to them and could otherwise fill the host's /run.
 */
export function writeEtcFiles(
  bundle: string,
  { hostname, readOnly }: { readonly hostname: string; readonly readOnly: boolean },
  sandbox: Sandbox,
): OciMount[] {
  const directory = etcDirectory(bundle);
  mkdirSync(directory, { recursive: true });
  mount('tmpfs', directory, 'tmpfs', mountFlags.noSuid | mountFlags.noDevices | mountFlags.noExec, 'mode=0755,size=1m');
  const files = { hostname: `${hostname}\n`, hosts: sandbox.hosts, 'resolv.conf': sandbox.resolvConf };
  for (const [name, text] of Object.entries(files)) writeFileSync(`${directory}/${name}`, text, { mode: 0o644 });
  writeFileSync(join(directory, pristineResolvConf), sandbox.resolvConf);
  return Object.keys(files).map((name) => ({
    destination: `/etc/${name}`,
    type: 'bind',
    source: `${directory}/${name}`,
    options: ['rbind', 'rprivate', ...(readOnly ? ['ro'] : [])],
  }));
}

export function initMount(config: ContainerConfig, initPath: string | undefined): OciMount[] {
  if (config.init !== true || initPath === undefined) return [];
  return [{ destination: initTarget, type: 'bind', source: initPath, options: ['bind', 'ro'] }];
}

const tmpfsMagic = 0x01021994;
const isExecutable = ({ mode }: { readonly mode: number }): boolean => (mode & 0o111) !== 0;

/**
 * Writes a container's secrets and configs to a tmpfs, so that they stay in memory. A reboot loses them, and the container must then be
 * recreated.
 */
export async function writeSecretFiles(directory: string, config: ContainerConfig): Promise<void> {
  const { files = [] } = config;
  if (files.length === 0) return;
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const isInMemory = (await statfs(directory)).type === tmpfsMagic;
  // Secrets in environment variables need an in-memory run directory, because the OCI configuration that contains them is written there.
  if (!isInMemory && files.some(({ inEnv }) => inEnv))
    throw new AppError(
      'failedPrecondition',
      "secrets in environment variables need the node's runDirectory on a tmpfs",
    );
  // Mount a separate tmpfs if the directory is on disk or a file is executable. /run is often mounted noexec, which a bind mount in a user
  // namespace cannot undo.
  if (files.some(isExecutable) || !isInMemory) {
    mount('tmpfs', directory, 'tmpfs', mountFlags.noSuid | mountFlags.noDevices, 'mode=0700');
  }
  for (const [index, file] of files.entries()) {
    const path = join(directory, String(index));
    await writeFile(path, file.content, { mode: 0o600 });
    const { uid, gid } = hostOwner(file, idMapOf(config));
    await chown(path, uid, gid);
    await chmod(path, file.mode);
  }
}

export function secretMounts(directory: string, files: ContainerConfig['files'] = []): OciMount[] {
  return files.flatMap(({ path, mode, inEnv }, index) => {
    if (inEnv) return [];
    const source = secretFile(directory, index, path);
    const options = ['bind', 'ro', 'nosuid', 'nodev', ...(isExecutable({ mode }) ? [] : ['noexec'])];
    return { destination: path, type: 'bind', source, options };
  });
}

/** Puts the values of secrets into `env`. The result is only for the OCI runtime, and must not be stored or shown. */
export function withSecretEnv(bundle: string, config: ContainerConfig): ContainerConfig {
  const secrets = new Map<string, Uint8Array>();
  for (const [index, { path, inEnv }] of (config.files ?? []).entries())
    if (inEnv) secrets.set(path, readFileSync(secretFile(join(bundle, 'files'), index, path)));
  if (secrets.size === 0) return config;
  return { ...config, env: (config.env ?? []).map((entry) => withSecretValues(entry, secrets)) };
}

function secretFile(directory: string, index: number, path: string): string {
  const source = join(directory, String(index));
  if (existsSync(source)) return source;
  throw new AppError('failedPrecondition', `the content of ${path} was lost in a reboot: recreate the container`);
}

export async function removeSecretFiles(directory: string): Promise<void> {
  unmount(directory, { lazy: true, missingOk: true });
  await rm(directory, { recursive: true, force: true });
}

/**
 * Serializes an OCI spec as JSON. An unlimited rlimit (-1) is rewritten as the largest 64-bit integer, which a JavaScript number cannot
 * represent.
 */
export function specText(spec: OciSpec | OciProcess): string {
  return JSON.stringify(spec).replace(/"(soft|hard)":-1\b/g, '"$1":18446744073709551615');
}
