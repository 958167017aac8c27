import { existsSync, mkdtempSync, readdirSync, rmSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { inspect } from 'node:util';
import { systemClock } from '../../../proto/base/index.ts';
import { TarReader } from '../../image/tar/reader.ts';
import type { ContainerDefaults } from '../../image/types.ts';
import { openLogs } from '../../logs/index.ts';
import type { ContainerNetwork } from '../../network/types.ts';
import { openVolumeStore } from '../../volume/index.ts';
import { openRuntime } from '../index.ts';
import type { Container, ContainerConfig, Runtime } from '../index.ts';
import { busyboxStore } from './fake-images.ts';
import { loopbackNetwork } from './fake-network.ts';

/** The directories and cgroups of a test host, which has real containers but no other part of the agent. */
export interface TestHost {
  readonly directory: string;
  /** What the runtime logged as a warning or an error. */
  readonly complaints: string[];
  /** An agent's runtime on this host; open another one after closing it, as a restarted agent does. */
  open(network?: ContainerNetwork): Promise<Runtime>;
  /** Removes all containers and the host. */
  destroy(runtime: Runtime): Promise<void>;
}

export function makeTestHost(defaults: ContainerDefaults = {}): TestHost {
  return loadTestHost(mkdtempSync(join(tmpdir(), 'ts-runtime-')), defaults);
}

/** The same host for another process. */
export function loadTestHost(directory: string, defaults: ContainerDefaults = {}): TestHost {
  const cgroupParent = `/${basename(directory)}`;
  const images = busyboxStore(directory, defaults);
  const complaints: string[] = [];
  const record = (details: object, message: string): void => {
    complaints.push(`${message}: ${inspect(details)}`);
  };
  return {
    directory,
    complaints,
    open: async (network = loopbackNetwork(join(directory, 'net'))) =>
      openRuntime({
        clock: systemClock,
        root: join(directory, 'containers'),
        runDirectory: join(directory, 'run'),
        images,
        volumes: await openVolumeStore({ clock: systemClock, root: join(directory, 'volumes') }),
        network,
        logs: openLogs({ clock: systemClock, log: { warn: record } }),
        readArchive: (sink) => new TarReader(sink),
        log: { info: () => {}, warn: record, error: record },
        cgroupParent,
      }),
    async destroy(runtime) {
      for (const { id } of runtime.list()) await runtime.remove(id, { force: true, volumes: true });
      await runtime.close();
      removeGroups(cgroupParent);
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** Empty cgroups can only be removed with rmdir. */
export function removeGroups(parent: string): void {
  for (const controller of readdirSync('/sys/fs/cgroup')) {
    const group = join('/sys/fs/cgroup', controller, parent);
    if (existsSync(group)) rmdirSync(group);
  }
  const unified = join('/sys/fs/cgroup', parent);
  if (existsSync(unified)) rmdirSync(unified);
}

/** Runs a container, and returns its output and exit code. */
export async function runToEnd(
  runtime: Runtime,
  config: Partial<ContainerConfig> & { readonly command: readonly string[] },
): Promise<{ container: Container; output: string }> {
  const { id } = await runtime.create({ name: '', image: 'busybox', ...config });
  await runtime.start(id);
  await runtime.wait(id);
  return { container: runtime.get(id), output: await logText(runtime, id) };
}

export async function logText(runtime: Runtime, id: string): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const { data } of runtime.logs(id)) chunks.push(data);
  return Buffer.concat(chunks).toString('utf8');
}
