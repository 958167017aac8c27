import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { newId, systemClock, type Clock } from '../../../../proto/base/index.ts';
import type {
  CheckpointTransferStep,
  ReplicaState,
  ReplicationReply,
  ReplicationStep,
} from '../../../../proto/model/data/replication-steps.ts';
import { findProgram, skipUnless } from '../../../../proto/testing/requirements.ts';
import { mountInfo, unmount, type ByteStreams } from '../../../host/index.ts';
import { BtrfsPool, openVolumeStore, type VolumeStore } from '../../../volume/index.ts';
import { connect } from '../convert.ts';
import type { VolumeContainer } from '../replica.ts';
import { ReplicaSteps } from '../steps.ts';

export const skip = skipUnless(
  findProgram('btrfs') && findProgram('rsync') && process.getuid?.() === 0,
  'needs btrfs-progs, rsync and root',
);
export const { signal } = new AbortController();
export const mebibyte = 1024 ** 2;
export const data = { name: 'data', generation: 1 };

export interface NodeOptions {
  readonly clock?: Clock;
  readonly directory?: string;
  readonly holdWriters?: (grown: Promise<void>) => void;
}

/** An agent's volumes and replication steps, on a real pool. */
export class TestNode {
  readonly containers: VolumeContainer[] = [];
  readonly freezes: (readonly string[])[] = [];
  onFreeze: (() => void) | undefined;
  readonly stateDirectory: string;
  readonly volumes: VolumeStore;
  readonly #steps: ReplicaSteps;

  constructor(stateDirectory: string, volumes: VolumeStore) {
    this.stateDirectory = stateDirectory;
    this.volumes = volumes;
    this.#steps = new ReplicaSteps({
      stateDirectory,
      volumes,
      clock: systemClock,
      log: { warn: () => undefined },
      storage: { receive: async () => undefined },
      runtime: {
        list: () => this.containers,
        remove: async (id) =>
          void this.containers.splice(
            this.containers.findIndex((one) => one.id === id),
            1,
          ),
        whileFrozen: (ids, _options, work) => {
          this.freezes.push(ids);
          this.onFreeze?.();
          return work(signal);
        },
      },
    });
  }

  static async open(stateDirectory: string, options: NodeOptions = {}): Promise<TestNode> {
    const { clock = systemClock, directory, holdWriters = () => undefined } = options;
    const common = { root: join(stateDirectory, 'volumes'), clock, log: { warn: () => undefined } };
    const pool = new BtrfsPool({ ...common, directory, holdWriters, hostReserve: () => 64 * mebibyte });
    return new TestNode(stateDirectory, await openVolumeStore({ ...common, pool }));
  }

  run(step: ReplicationStep, streams: ByteStreams = { signal }): Promise<ReplicationReply> {
    return this.#steps.run(step, streams);
  }

  async state(name = 'data'): Promise<ReplicaState | undefined> {
    return (await this.run({ type: 'inspect', names: [name] })).replicas?.[name];
  }

  async create(name = 'data', labels: Record<string, string> = { 'tallship.copies': '2' }): Promise<void> {
    await this.volumes.ensure({ name, driver: 'local', driverOptions: {}, labels });
  }

  /** Runs a script in a volume. */
  sh(script: string, name = 'data'): string {
    const cwd = this.volumes.inspect(name).path;
    return execFileSync('bash', ['--norc', '-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' });
  }

  async snapshot(id: string, volume = data): Promise<string | undefined> {
    return (await this.run({ type: 'snapshot', volumes: [volume], id })).snapshots?.[volume.name];
  }

  /** Returns the length of the stream. */
  async send(target: TestNode, snapshot: string, parent?: string, volume = data): Promise<number> {
    let bytes = 0;
    const step = { volume, snapshot, parent };
    await connect(
      async (streams) => void (bytes = (await this.run({ type: 'send', ...step }, streams)).bytes ?? 0),
      (streams) => target.run({ type: 'receive', ...step }, streams),
      signal,
    );
    return bytes;
  }

  /** Keeps a checkpoint of the volume, as a deploy does. */
  async keepCheckpoint(name: string): Promise<void> {
    const { volumes } = this;
    const staging = volumes.stagingOf(name);
    const snapshot = (await volumes.snapshot('data')) ?? assert.fail('the volume is not in the pool');
    await volumes.pool?.create(staging, { from: dirname(snapshot.path), isReadOnly: false });
    await snapshot.release();
    await volumes.checkpoints.add(name, staging);
  }

  /** Returns the length of the stream. `beforeChunk` may hold the stream back. */
  async sendCheckpoint(
    target: TestNode,
    step: Omit<CheckpointTransferStep, 'type' | 'snapshot'>,
    beforeChunk?: (signal: AbortSignal) => Promise<unknown>,
  ): Promise<number> {
    let bytes = 0;
    const transfer = { ...step, snapshot: newId() };
    const serve = (streams: ByteStreams): Promise<unknown> => {
      const write = async (chunk: Buffer): Promise<void> => {
        await beforeChunk?.(streams.signal);
        bytes += chunk.length;
        await streams.write?.(chunk);
      };
      return this.run({ type: 'serve', ...transfer }, { ...streams, write });
    };
    await connect(serve, (streams) => target.run({ type: 'load', ...transfer }, streams), signal);
    return bytes;
  }

  addContainer(id: string, status: VolumeContainer['status'], name = 'data', taskId = id): void {
    this.containers.push({ id, name: id, status, config: { taskId }, mounts: [{ type: 'volume', name }] });
  }
}

/** Mounts a small file system, and returns a function that starts an agent on it. */
export function makeHost(
  t: TestContext,
  mebibytes = 1024,
  type = 'ext4',
): { path: string; start(options?: NodeOptions): Promise<TestNode> } {
  const directory = mkdtempSync(join(tmpdir(), 'tallship pool $%'));
  const [disk, path] = [join(directory, 'disk'), join(directory, 'state')];
  const nodes: TestNode[] = [];
  writeFileSync(disk, '');
  truncateSync(disk, mebibytes * mebibyte);
  mkdirSync(path);
  execFileSync(`mkfs.${type}`, ['-q', ...(type === 'ext4' ? ['-m', '0', '-b', '4096'] : []), disk], { stdio: 'pipe' });
  execFileSync('mount', ['-o', 'loop', disk, path]);
  t.after(async () => {
    for (const { volumes } of nodes) await volumes.close();
    const mounts = mountInfo().filter(({ mountPoint }) => mountPoint.startsWith(path));
    for (const { mountPoint } of mounts.toReversed()) unmount(mountPoint, { lazy: true });
    rmSync(directory, { recursive: true });
  });
  return {
    path,
    async start(options) {
      await nodes.pop()?.volumes.close();
      const node = await TestNode.open(path, options);
      nodes.push(node);
      return node;
    },
  };
}

/** Files that a careless copy would change. */
export const awkwardFiles = String.raw`echo one >row; echo same >linked; ln linked twin; ln -s /etc outside; mkfifo pipe
  mkdir empty; echo old >$'-odd\n name'; head -c 20000 /dev/urandom >sparse; truncate -s 32M sparse
  chown 999:998 . row; chmod 4750 row; chmod 700 .`;

/** Prints everything about the files that a copy must preserve. */
export const describeFiles = String.raw`find . -printf '%p %y %m %U:%G %l\n' -type f -printf '%p %s %n %Ts\n' | sort
  find . -type f -exec md5sum {} + | sort; [ "$(du -k sparse | cut -f1)" -lt 100 ]`;
