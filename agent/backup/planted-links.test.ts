/**
 * A deployer's containers plant links to another stack's data at seeded places and times, while the agent's real steps copy the deployer's
 * data with the real programs. The other stack's files must not be read, listed or changed, which their timestamps show.
 * `TALLSHIP_LINK_SEEDS=50` runs more seeds.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import type { RepositoryKeys } from '../../proto/model/backups/backups.ts';
import type { ItemReference } from '../../proto/model/backups/restore.ts';
import type { MoveAction } from '../../proto/model/data/volume-move.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { mountInfo } from '../host/index.ts';
import { dropMounts } from '../runtime/data/held-mounts.ts';
import { openMounts, resolveMounts } from '../runtime/data/mounts.ts';
import type { Container } from '../runtime/index.ts';
import { directoryDriver } from '../volume/directory-driver.ts';
import { backUp, openVolumeStore, restore, type StorageDriver, type VolumeStore } from '../volume/index.ts';
import { MoveSteps } from '../worker/index.ts';
import { capture } from './capture.ts';
import { CheckpointSteps } from './checkpoint.ts';
import { CloneSteps } from './clone.ts';
import { saveTree } from './repository.ts';
import { withRestic } from './restic.ts';
import { RestoreSteps } from './restore/steps.ts';
import { writeEmptyRepository } from './testing/empty-repository.ts';
import { entriesBelow, LinkPlanter, type Timing } from './testing/link-planter.ts';

const { signal } = new AbortController();
const seedCount = Number(process.env['TALLSHIP_LINK_SEEDS'] ?? 1);
const timings: readonly Timing[] = ['before', 'between', 'during'];
const favourite = 'a/b';
const freezeTimeoutMs = 60_000;
const skip = skipUnless(findProgram('restic') && findProgram('rsync'), 'needs restic and rsync');

function fill(root: string, text: string): void {
  for (const directory of ['', 'a', 'a/b', 'a/b/c', 'a/b/c/d', 'a/b/e']) {
    fs.mkdirSync(join(root, directory), { recursive: true });
    fs.writeFileSync(join(root, directory, 'rows'), text);
  }
}

const rowsAt = (path: string): string => fs.readFileSync(join(path, 'c/d/rows'), 'utf8');

/** A node with the project files and a volume of the deployer's stack `shop`. */
class Node {
  planter: LinkPlanter | undefined;
  hasWriter = false;
  readonly state: string;
  readonly project: string;
  readonly source: string;
  volumes!: VolumeStore;

  constructor(state: string) {
    this.state = state;
    this.project = join(state, 'projects/shop');
    this.source = join(this.project, favourite);
  }

  async open(): Promise<this> {
    const calls = Object.entries(directoryDriver).map(([name, call]: [string, (...args: unknown[]) => unknown]) => [
      name,
      (...args: unknown[]): unknown => {
        const result = call(...args);
        this.planter?.noteCall();
        return result;
      },
    ]);
    const driver = Object.fromEntries(calls) as StorageDriver;
    this.volumes = await openVolumeStore({ clock: systemClock, root: join(this.state, 'volumes'), driver });
    await this.volumes.data.distrust(['shop*']);
    await this.volumes.ensure({ name: 'shop_data', driver: 'local', driverOptions: {}, labels: {} });
    return this;
  }

  dataOf(volume: string): string {
    return join(this.state, 'volumes', volume, '_data');
  }

  /** What the steps need. Only the members that a copy of files uses are there. */
  get parts(): never {
    const mounts = [this.project, this.dataOf('shop_data')].map((source) => ({ type: 'bind', source }));
    const writer = { id: 'writer', status: 'running', mounts, config: {} } as object as Container;
    const whileFrozen = async (_ids: unknown, _options: unknown, work: (own: AbortSignal) => unknown) => {
      if (this.planter) this.planter.isFrozen = true;
      try {
        return await work(signal);
      } finally {
        if (this.planter) this.planter.isFrozen = false;
      }
    };
    const nothing = async (): Promise<object> => ({});
    const projectsDirectory = join(this.state, 'projects');
    return {
      node: { hostname: 'h1' },
      stateDirectory: this.state,
      runDirectory: join(this.state, 'run'),
      clock: systemClock,
      disk: { minFree: '1m' },
      volumes: this.volumes,
      runtime: { list: () => (this.hasWriter ? [writer] : []), whileFrozen },
      storage: { inventory: () => ({ entries: [] }), anonymousOf: () => ({}), receive: nothing, forget: nothing },
      content: { files: { projectsDirectory, exportRecords: nothing, importRecords: nothing } },
      paths: { bundle: () => join(this.state, 'bundle') },
    } as never;
  }

  /** Stages an item, swaps it in and cleans up, or reverts it as the leader does after a failure. */
  async restore(source: string, item: Partial<ItemReference['item']>, repository?: RepositoryKeys): Promise<void> {
    const data = { source, isFile: false, isAnonymous: false, labels: {}, options: {}, createdAt: '' };
    const reference: ItemReference = {
      id: 'r1',
      suffix: 'before-restore-1',
      item: { data, origin: 'ORIGIN_FILES', from: '', bytes: 0, ...item },
    };
    const steps = new RestoreSteps(this.parts);
    const stage = repository ? { type: 'download' as const, repository, isLinked: false } : { type: 'clone' as const };
    try {
      await steps.run({ ...reference, ...stage }, { signal });
      this.hasWriter = false;
      for (const type of ['swap', 'finish'] as const) await steps.run({ ...reference, type }, { signal });
    } catch (error) {
      await steps.run({ ...reference, type: 'revert' }, { signal });
      throw error;
    }
  }

  checkpoint(source: string): Promise<unknown> {
    const copies = [{ name: 'one', source, services: [] }];
    return new CheckpointSteps(this.parts).run({ type: 'keep', copies, isRequired: true, freezeTimeoutMs }, signal);
  }

  save(repository: RepositoryKeys): Promise<string> {
    const options = { sources: [this.source], freezeTimeoutMs, advice: '', mayRepeat: true, signal };
    const name = { clusterId: 'c', runId: 'r', name: 'data' };
    return withRestic({ repository, runDirectory: join(this.state, 'run'), signal }, (restic) =>
      capture(this.parts, options, async ({ paths: [path = ''] }) => {
        return (await saveTree(restic, name, path, ['--force'])).snapshotId;
      }),
    );
  }

  async archive(source: string): Promise<Buffer[]> {
    const chunks: Buffer[] = [];
    await backUp(this.volumes, source, { signal, write: async (chunk) => void chunks.push(chunk) });
    return chunks;
  }
}

async function move(from: Node, to: Node): Promise<void> {
  // The two nodes have their state in different directories here, so each is given its own name of the item.
  const run = (node: Node, action: MoveAction, input = new PassThrough(), output = new PassThrough()) => {
    const data = { id: 'm1', sources: [node.source], anonymous: {}, replaceable: [] };
    const write = async (bytes: Buffer): Promise<void> => void output.write(bytes);
    return new MoveSteps(node.parts).run({ ...data, ...action }, { input, write, signal }).finally(() => output.end());
  };
  const pair = async (sender: 'scan' | 'send', receiver: 'invalidate' | 'receive', pass: 'first' | 'final') => {
    const [forth, back] = [new PassThrough(), new PassThrough()];
    const results = await Promise.allSettled([
      run(from, { type: sender, item: from.source, pass }, back, forth),
      run(to, { type: receiver, item: to.source, pass }, forth, back),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  };
  try {
    await run(from, { type: 'describe', slots: [], measure: true });
    await run(to, { type: 'prepare' });
    for (const pass of ['first', 'final'] as const) {
      await pair('scan', 'invalidate', pass);
      await pair('send', 'receive', pass);
    }
    await run(to, { type: 'install', files: [], records: {} });
  } catch (error) {
    await run(to, { type: 'discard' });
    throw error;
  } finally {
    await run(from, { type: 'retire' });
  }
}

interface Scene {
  readonly node: Node;
  readonly other: Node;
  readonly repository: RepositoryKeys;
  /** A backup of the stack's directory. */
  readonly snapshotId: string;
  /** Lets the containers begin. What a command does before it is the undisturbed past. */
  readonly disturb: () => void;
}

/** Each command returns a function that reads the stack's rows where the command has put them. */
const commands: Record<string, (scene: Scene) => Promise<() => string>> = {
  async 'a mount'({ node, disturb }) {
    const config = { mounts: [{ type: 'bind', source: join(node.source, 'c/new'), target: '/d', createSource: true }] };
    config.mounts.push({ type: 'bind', source: node.source, target: '/e', createSource: false });
    disturb();
    const mounts = await resolveMounts(node.parts, 'id', config as never, { rootPath: '', anonymous: [] });
    try {
      const [, opened] = await openMounts(node.parts, { id: 'id', container: { config, mounts } } as never);
      // The OCI runtime mounts the source later. A container cannot follow a link below its mount to the host, so the test does not either.
      await new Promise((resolve) => setImmediate(resolve));
      const names = fs.readdirSync(opened?.source ?? '');
      return () => (names.includes('rows') ? 'own' : '');
    } finally {
      await dropMounts(node.parts, 'id');
    }
  },
  async 'a copy of a directory into a volume'({ node, disturb }) {
    disturb();
    await node.restore('shop_new', { origin: 'ORIGIN_COPY', from: node.source });
    return () => rowsAt(node.dataOf('shop_new'));
  },
  async 'a copy of a part of a volume into a directory'({ node, disturb }) {
    const to = join(node.source, 'new');
    disturb();
    await node.restore(to, { origin: 'ORIGIN_COPY', from: 'shop_data', fromSubpath: favourite });
    return () => rowsAt(to);
  },
  async 'a checkpoint of a directory in use'({ node, disturb }) {
    node.hasWriter = true;
    disturb();
    await node.checkpoint(node.source);
    return () => rowsAt(node.dataOf('.checkpoint-one'));
  },
  async 'a checkpoint of a volume in use'({ node, disturb }) {
    node.hasWriter = true;
    disturb();
    await node.checkpoint('shop_data');
    return () => rowsAt(join(node.dataOf('.checkpoint-one'), favourite));
  },
  async 'a rollback with data'({ node, disturb }) {
    await node.checkpoint(node.source);
    fill(node.project, 'later');
    disturb();
    await node.restore(node.source, { origin: 'ORIGIN_CHECKPOINT', from: 'one' });
    return () => rowsAt(node.source);
  },
  async 'a clone for a preview'({ node, disturb }) {
    const source = join(node.state, 'projects/shop-pr', favourite);
    const items = [{ original: node.source, source, labels: {}, isAnonymous: false, services: [], projectPaths: [] }];
    fill(join(node.state, 'projects/shop-pr'), 'earlier');
    disturb();
    await new CloneSteps(node.parts).run({ type: 'clone', stack: 'shop-pr', items, freezeTimeoutMs }, signal);
    return () => rowsAt(source);
  },
  async 'a move'({ node, other, disturb }) {
    fs.mkdirSync(join(other.project, 'a'), { recursive: true });
    disturb();
    await move(node, other);
    return () => rowsAt(other.source);
  },
  async 'a backup'({ node, repository, disturb }) {
    disturb();
    const id = await node.save(repository);
    const env = { PATH: process.env['PATH'], RESTIC_PASSWORD: repository.password };
    const args = ['-r', repository.target.directory?.path ?? '', '--no-cache', 'dump', id, '/data/c/d/rows'];
    return () => execFileSync('restic', args, { env, encoding: 'utf8' });
  },
  async 'a restore'({ node, repository, snapshotId, disturb }) {
    fill(node.project, 'later');
    disturb();
    await node.restore(node.source, { from: snapshotId }, repository);
    return () => rowsAt(node.source);
  },
  async 'an archive, and its restore'({ node, disturb }) {
    const to = join(node.source, 'new');
    disturb();
    const input = Readable.from(await node.archive(node.source));
    await restore(node.volumes, to, { input, signal, clock: systemClock, force: false, requireUnused: () => {} });
    return () => rowsAt(to);
  },
};

if (inOwnMounts(import.meta.filename))
  describe("a deployer's links", { skip }, () => {
    const root = fs.mkdtempSync(join(tmpdir(), 'ts-links-'));
    const repository = { target: { directory: { path: join(root, 'repository'), nodeId: '' } }, password: 'key' };
    let snapshotId = '';

    async function openNodes(): Promise<[Node, Node]> {
      const directory = fs.mkdtempSync(join(root, 'case-'));
      const node = await new Node(join(directory, 'h1')).open();
      for (const path of [node.project, node.dataOf('shop_data')]) fill(path, 'own');
      return [node, await new Node(join(directory, 'h2')).open()];
    }

    before(async () => {
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=256m,strictatime', 'disk', root]);
      writeEmptyRepository(repository.target.directory.path);
      snapshotId = await (await openNodes())[0].save(repository);
    });

    after(() => {
      execFileSync('umount', ['--lazy', root]);
      fs.rmdirSync(root);
    });

    /** Runs a command with planted links, and returns the paths of the other stack that were read, listed or changed. */
    async function touchedBy(command: (typeof commands)[string], seed: number, timing: Timing): Promise<string[]> {
      const [node, other] = await openNodes();
      const target = join(node.state, seed % 2 === 0 ? 'projects/bank' : 'volumes/bank_data/_data');
      fill(target, 'private');
      const paths = [target, ...entriesBelow(target).map(({ path }) => path)];
      for (const path of paths) fs.utimesSync(path, 1, 1);
      const stampOf = (path: string): string => {
        const stats = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
        return [stats?.ino, stats?.atimeNs, stats?.mtimeNs, stats?.ctimeNs].join();
      };
      const stamps = paths.map(stampOf);
      const roots = [node.project, `${node.project}-pr`, node.dataOf('shop_data'), other.project];
      const planter = new LinkPlanter({ seed, timing, roots, favourite, target });
      const disturb = (): void => (node.planter = other.planter = planter).start();
      // The command may fail, because its data is being replaced.
      await command({ node, other, repository, snapshotId, disturb }).catch(() => undefined);
      planter.stop();
      return paths.filter((path, at) => stampOf(path) !== stamps[at]);
    }

    for (const [index, [name, command]] of Object.entries(commands).entries())
      it(`do not lead ${name} out of the stack`, async () => {
        const [node, other] = await openNodes();
        const read = await command({ node, other, repository, snapshotId, disturb: () => undefined });
        assert.equal(read(), 'own');
        const escapes: string[] = [];
        for (let count = 0; count < seedCount * timings.length; count += 1) {
          const [seed, timing = 'before'] = [1000 * index + count, timings[count % timings.length]];
          const [touched] = await touchedBy(command, seed, timing);
          if (touched !== undefined) escapes.push(`seed ${seed}, link ${timing} the steps: ${touched}`);
        }
        assert.deepEqual(escapes, []);
        const left = mountInfo().filter(({ mountPoint }) => mountPoint.startsWith(`${root}/`));
        assert.deepEqual(left, []);
      });
  });
