import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import { systemClock } from '../../../proto/base/index.ts';
import { openBuilder } from '../../build/index.ts';
import { createNameServers } from '../../dns/index.ts';
import { cgroupControllers } from '../../host/index.ts';
import { openImageStore, TarReader } from '../../image/index.ts';
import { openLogs } from '../../logs/index.ts';
import { openNetwork } from '../../network/index.ts';
import { openRuntime, type Runtime } from '../../runtime/index.ts';
import { removeGroups } from '../../runtime/testing/test-host.ts';
import { openVolumeStore, type VolumeStore } from '../../volume/index.ts';
import { openEngineApi } from '../index.ts';

export interface TestEngine {
  readonly socketPath: string;
  readonly runtime: Runtime;
  readonly volumes: VolumeStore;
  /** What the cluster needs and why, by volume name or image ID. */
  readonly kept: Map<string, string>;
  readonly node: { isLocked: boolean };
  /** Removes every container and the host's folders. */
  close(): Promise<void>;
}

const applets =
  'sh echo cat sleep true false ls id env pwd ps stty touch mkdir rm test head seq wget httpd hostname grep mount'.split(
    ' ',
  );

/** A whole agent for clients of the API, with one image, `box`. Needs namespaces of its own. */
export async function startEngine(
  cgroupVersion: '1' | '2' = '1',
  controllers = cgroupControllers(),
): Promise<TestEngine> {
  const directory = mkdtempSync(join(tmpdir(), 'ts-engine-'));
  const cgroupParent = `/${basename(directory)}`;
  const at = (name: string): string => join(directory, name);
  const complaints: unknown[] = [];
  const log = {
    info: () => {},
    warn: (...all: unknown[]) => complaints.push(all),
    error: (...all: unknown[]) => complaints.push(all),
  };
  const images = await openImageStore({ root: at('images'), clock: systemClock, log });
  const network = await openNetwork({
    stateDirectory: at('network'),
    runDirectory: at('run-network'),
    nameServers: createNameServers(undefined, systemClock),
    clock: systemClock,
    log,
  });
  const volumes = await openVolumeStore({
    root: at('volumes'),
    clock: systemClock,
    log,
    usersOf: (name) => usersOf(name),
  });
  const runtime = await openRuntime({
    root: at('containers'),
    runDirectory: at('run'),
    images,
    volumes,
    network,
    logs: openLogs({ clock: systemClock, log }),
    clock: systemClock,
    readArchive: (sink) => new TarReader(sink),
    log,
    cgroupParent,
  });
  const usersOf = (name: string): string[] =>
    runtime
      .list()
      .filter(({ status }) => status !== 'removing')
      .flatMap(({ id, mounts }) => (mounts.some((mount) => mount.name === name) ? [id] : []));
  const builder = await openBuilder({ root: at('build'), images, runStep: runtime.runStep, clock: systemClock, log });
  const kept = new Map<string, string>();
  const node = { isLocked: false };
  const socketPath = at('engine.sock');
  const api = await openEngineApi({
    images,
    runtime,
    volumes,
    pruneGuard: { keptVolumes: async () => kept, keptImages: async () => kept },
    isLocked: () => node.isLocked,
    networks: network,
    builder,
    host: { ...description(directory, cgroupVersion), cgroupControllers: controllers },
    socketPath,
    clock: systemClock,
    log,
  });
  await images.import(Readable.from([boxArchive(at('box'))]), {
    reference: 'box',
    config: { Cmd: ['sh'], Env: ['PATH=/bin'] },
  });
  return {
    socketPath,
    runtime,
    volumes,
    kept,
    node,
    async close() {
      await api.close();
      for (const { id } of runtime.list()) await runtime.remove(id, { force: true, volumes: true });
      await runtime.close();
      await network.destroy();
      await images.close();
      removeGroups(cgroupParent);
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

function description(directory: string, cgroupVersion: '1' | '2') {
  return {
    version: '1.2.3',
    id: 'test',
    rootDirectory: directory,
    runDirectory: join(directory, 'run'),
    storageDriver: 'overlay2',
    logDriver: 'local',
    labels: [],
    runtime: 'crun',
    cgroupVersion,
    insecureRegistries: [],
    mirrors: [],
  } as const;
}

function boxArchive(root: string): Buffer {
  for (const folder of ['bin', 'etc', 'tmp', 'root']) mkdirSync(join(root, folder), { recursive: true });
  copyFileSync('/usr/bin/busybox', join(root, 'bin/busybox'));
  for (const applet of applets) symlinkSync('busybox', join(root, 'bin', applet));
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0:root:/root:/bin/sh\n');
  writeFileSync(join(root, 'etc/group'), 'root:x:0:\n');
  return execFileSync('tar', ['--create', '--directory', root, '.'], { maxBuffer: 1 << 28 });
}
