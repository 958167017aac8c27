/** Uses the restic on PATH, with a repository in a directory. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import type { RepositoryKeys } from '../../../proto/model/backups/backups.ts';
import { keptLabel } from '../../../proto/model/data/replication-steps.ts';
import type { ItemAction, ItemReference, RestoreReply } from '../../../proto/model/backups/restore.ts';
import { decode } from '../../../proto/rpc/index.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { ContentStore } from '../../content/store.ts';
import type { Container } from '../../runtime/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { directoryDriver } from '../../volume/directory-driver.ts';
import { openVolumeStore, type VolumeStore } from '../../volume/index.ts';
import { saveManifest, saveTree } from '../repository.ts';
import { withRestic } from '../restic.ts';
import type { RecordFiles } from '../sync-records.ts';
import { RestoreSteps } from './steps.ts';
import { writeEmptyRepository } from '../testing/empty-repository.ts';

const { signal } = new AbortController();
const inventory = {
  entries: [],
  anonymousSlots: [],
  formerNodeIds: [],
  canMove: true,
  projectsDirectory: '',
  checkpoints: [],
  unguardedCheckpoints: [],
};
const sh = (cwd: string, script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
const listing = (path: string): string =>
  sh(
    path,
    String.raw`find . -name '.before-*' -prune -o -name lost+found -o -printf '%p %y %m %U %l\n' | sort; cat row`,
  );

/** One node. Each step runs in a new agent, as after a restart. */
class Host {
  readonly root: string;
  containers: Container[] = [];
  /** The agent dies right after this many more renames. */
  renamesLeft = Infinity;

  readonly records: Record<string, string> = {};
  readonly files: RecordFiles = {
    exportRecords: async (paths) => Object.fromEntries(paths.map((path) => [path, this.records[path] ?? ''])),
    importRecords: async (records) => void Object.assign(this.records, records),
  };

  constructor(root: string) {
    this.root = root;
  }

  volumes(): Promise<VolumeStore> {
    const rename = (from: string, to: string): void => {
      fs.renameSync(from, to);
      if ((this.renamesLeft -= 1) === 0) throw new Error('crashed');
    };
    return openVolumeStore({
      clock: systemClock,
      root: join(this.root, 'volumes'),
      driver: { ...directoryDriver, rename },
    });
  }

  async run(step: Parameters<RestoreSteps['run']>[0]): Promise<RestoreReply> {
    const unused = (): never => assert.fail();
    const steps = new RestoreSteps({
      stateDirectory: join(this.root, 'state'),
      runDirectory: join(this.root, 'run'),
      clock: systemClock,
      volumes: await this.volumes(),
      runtime: {
        list: () => this.containers,
        createExec: unused,
        startExec: unused,
        waitExec: unused,
        killExec: unused,
        getExec: unused,
        logs: unused,
        whileFrozen: unused,
      },
      content: { store: await ContentStore.open(join(this.root, 'state/content')), files: this.files },
      storage: { inventory: () => inventory, receive: async () => undefined },
    });
    return steps.run(step, { signal });
  }

  async each(reference: ItemReference, ...types: ItemAction[]): Promise<string> {
    let kept = '';
    for (const type of types) kept = (await this.run({ type, ...reference })).kept ?? kept;
    return kept;
  }
}

function referenceOf(source: string, item: Partial<ItemReference['item']> = {}, id = 'r1'): ItemReference {
  const data = { source, isFile: false, isAnonymous: false, labels: {}, options: {}, createdAt: '' };
  return { id, suffix: `before-restore-${id}`, item: { data, origin: 'ORIGIN_FILES', from: '', bytes: 0, ...item } };
}

if (inOwnMounts(import.meta.filename))
  describe('restore steps', { skip: skipUnless(findProgram('restic'), 'needs restic'), concurrency: true }, () => {
    const root = fs.mkdtempSync(join(tmpdir(), 'ts-restore-'));
    const original = join(root, 'original');
    const repositoryAt = (path: string): RepositoryKeys => ({
      target: { directory: { path, nodeId: '' } },
      password: 'key',
    });
    const repository = repositoryAt(join(root, 'repository'));
    const mounts: string[] = [];
    let from = '';

    function directory(tmpfs = ''): string {
      const path = join(fs.mkdtempSync(join(root, 'a b-')), 'own');
      fs.mkdirSync(path);
      if (tmpfs !== '') execFileSync('mount', ['-t', 'tmpfs', '-o', tmpfs, 'disk', path]);
      if (tmpfs !== '') mounts.push(path);
      return path;
    }

    /** Each gives a source, and the directory with its data. */
    const places: Record<string, (host: Host) => Promise<[string, string]>> = {
      'a volume': async (host) => {
        const labels = { 'tallship.copies': '2', own: 'label' };
        return [
          'data',
          (await (await host.volumes()).ensure({ name: 'data', driver: '', driverOptions: {}, labels })).path,
        ];
      },
      'a directory': async () => ((path) => [path, path])(directory()),
      'a mount point': async () => ((path) => [path, path])(directory('size=16m')),
      'a volume that binds a directory': async (host) => {
        const driverOptions = { type: 'none', o: 'bind', device: directory() };
        await (await host.volumes()).ensure({ name: 'data', driver: '', driverOptions, labels: {} });
        return ['data', driverOptions.device];
      },
    };

    before(async () => {
      fs.mkdirSync(original);
      sh(
        original,
        'echo old >row; mkdir sub; head -c 3M /dev/urandom >sub/big; ln -s /etc link; chown 9:9 . row; chmod 750 .',
      );
      await withRestic({ repository, runDirectory: join(root, 'run'), signal }, async (restic) => {
        writeEmptyRepository(repository.target.directory?.path ?? assert.fail());
        from = (
          await saveTree(restic, { clusterId: 'c', runId: 'run', name: 'data' }, original, [], '[["/sub", "old"]]')
        ).snapshotId;
      });
    });

    after(() => {
      for (const path of mounts) execFileSync('umount', [path]);
      fs.rmSync(root, { recursive: true });
    });

    it('lists the runs with a prefix that the leader does not know yet', async () => {
      const own = { ...repositoryAt(directory()), stateKey: 'state' };
      await withRestic({ repository: own, runDirectory: join(root, 'run'), signal }, async (restic) => {
        writeEmptyRepository(own.target.directory?.path ?? assert.fail());
        const blank = decode('BackupRun', Buffer.alloc(0));
        for (const id of ['a1', 'a2', 'b1']) await saveManifest(restic, { ...blank, id, clusterId: 'c' });
      });
      const step = { type: 'runs', prefix: 'a', knownIds: ['a1'], repository: own, isLinked: false } as const;
      const { runs = [] } = await new Host(directory()).run(step);
      assert.deepEqual(
        runs.map(({ id }) => id),
        ['a2'],
      );
    });

    for (const [name, create] of Object.entries(places)) {
      it(`replaces ${name} with a copy of itself, and keeps the original`, async () => {
        const host = new Host(directory());
        const [source, path] = await create(host);
        sh(path, 'echo new >row; mkdir sub; chown 9:9 row');
        const previous = listing(path);
        const reference = referenceOf(source, { origin: 'ORIGIN_KEPT_COPY', from: source });
        const kept = await host.each(reference, 'clone', 'swap', 'finish');
        assert.equal(listing(path), previous);
        sh(path, 'echo damage >row');
        assert.equal(listing((await host.volumes()).find(kept)?.path ?? kept), previous);
      });

      it(`restores ${name} with its metadata, keeps what it had, and undoes that`, async () => {
        const host = new Host(directory());
        const [source, path] = await create(host);
        sh(path, 'echo new >row; touch extra');
        const [previous, labels] = [listing(path), (await host.volumes()).find(source)?.labels];
        host.records[`${source}/sub`] = 'new';
        const reference = referenceOf(source, { from });
        await assert.rejects(host.each(reference, 'swap'), /no complete download|is gone/);
        await host.run({ type: 'download', repository, isLinked: false, ...reference });
        const kept = await host.each(reference, 'swap', 'swap', 'finish', 'revert');
        assert.equal(listing(path), listing(original));
        const volume = (await host.volumes()).find(kept);
        assert.equal(listing(volume?.path ?? kept), previous);
        if (volume !== undefined) assert.deepEqual(volume.labels, { own: 'label', [keptLabel]: 'data' });
        const undo = referenceOf(source, { origin: 'ORIGIN_KEPT', from: kept }, 'r2');
        await host.each(undo, 'seal', 'swap', 'revert');
        assert.deepEqual([listing(path), host.records[`${source}/sub`]], [listing(original), 'old']);
        const restored = await host.each(undo, 'seal', 'swap', 'finish');
        const volumes = await host.volumes();
        assert.deepEqual(
          [listing(path), volumes.find(source)?.labels, host.records[`${source}/sub`]],
          [previous, labels, 'new'],
        );
        assert.equal(listing(volumes.find(restored)?.path ?? restored), listing(original));
      });

      it(`keeps nothing of ${name} that was empty, and can still revert and undo`, async () => {
        const host = new Host(directory());
        const [source, path] = await create(host);
        sh(path, 'chown 7:8 .; chmod 2710 .');
        const emptiness = (): string => sh(path, String.raw`find . -printf '%p %m %U %G\n'`);
        const copies = (): string => sh(root, `find '${host.root}' '${dirname(path)}' -name '*before-restore-*'`);
        const [previous, reference] = [emptiness(), referenceOf(source, { from })];
        const download = (): Promise<unknown> =>
          host.run({ type: 'download', repository, isLinked: false, ...reference });
        await download();
        await host.each(reference, 'swap', 'revert');
        assert.equal(emptiness(), previous);
        await download();
        const kept = await host.each(reference, 'swap', 'swap', 'finish', 'finish');
        assert.deepEqual([listing(path), copies()], [listing(original), '']);
        const undo = referenceOf(source, { origin: 'ORIGIN_KEPT', from: kept }, 'r2');
        await host.each(undo, 'seal', 'swap', 'revert');
        assert.equal(listing(path), listing(original));
        const restored = await host.each(undo, 'seal', 'seal', 'swap', 'finish');
        assert.equal(emptiness().replaceAll(/^.*before-restore.*\n/gm, ''), previous);
        await host.each(referenceOf(source, { origin: 'ORIGIN_KEPT', from: restored }, 'r3'), 'seal', 'swap', 'finish');
        assert.deepEqual([listing(path), copies()], [listing(original), '']);
      });

      it(`does not replace ${name} with a dump that wrote nothing to it`, async () => {
        const host = new Host(directory());
        const [source, path] = await create(host);
        const reference = referenceOf(source, { origin: 'ORIGIN_DUMP' });
        await host.each(reference, 'clear', 'seal', 'revert');
        sh(path, 'echo photo >row');
        const { path: staged = '' } = await host.run({ type: 'clear', ...reference });
        await assert.rejects(host.each(reference, 'seal'), /would be emptied, because the dump wrote nothing to it/);
        sh(staged, 'echo loaded >row');
        await host.each(reference, 'seal', 'swap', 'finish');
        assert.equal(sh(path, 'cat row'), 'loaded\n');
      });

      it(`can finish or revert the swap of ${name} after a crash at any rename`, async () => {
        for (const [renames, next] of [1, 2, 3, 4, 5].flatMap((at) => [
          [at, 'swap'] as const,
          [at, 'revert'] as const,
        ])) {
          const host = new Host(directory());
          const [source, path] = await create(host);
          sh(path, 'echo new >row; touch extra');
          const [previous, reference] = [listing(path), referenceOf(source)];
          const { path: staged = '' } = await host.run({ type: 'clear', ...reference });
          sh(staged, `cp -a '${original}/.' .`);
          await host.each(reference, 'seal');
          host.renamesLeft = renames;
          // Whichever step the crash hits is repeated.
          await host.each(reference, 'swap', next).catch(() => host.each(reference, next));
          host.renamesLeft = Infinity;
          await host.each(reference, next === 'swap' ? 'finish' : 'revert');
          assert.equal(listing(path), next === 'swap' ? listing(original) : previous, `${next} after ${renames}`);
        }
      });
    }

    /** A host whose disk has a checkpoint of `original`, but no room for a copy of that. */
    async function crowdedHost(): Promise<{ host: Host; checkpoint: string }> {
      const host = new Host(directory('size=5m'));
      const volumes = await host.volumes();
      const staged = volumes.stagingOf('');
      sh(root, `mkdir '${staged}'; cp -a original '${staged}/_data'`);
      await volumes.checkpoints.add('c-0', staged);
      return { host, checkpoint: join(volumes.checkpoints.pathOf('c-0'), '_data') };
    }

    for (const name of ['a volume', 'a directory'])
      it(`uses up a checkpoint for ${name} on a full disk, or gives it back, after a crash at any rename`, async () => {
        for (const renames of [1, 2, 3, 4, 5, Infinity])
          for (const steps of [['revert'], ['swap', 'revert'], ['swap', 'finish']] as const) {
            const { host, checkpoint } = await crowdedHost();
            const bound = join(host.root, 'bound');
            const [source, path] = name === 'a volume' ? await (places[name] ?? assert.fail())(host) : [bound, bound];
            sh(root, `mkdir -p '${path}'; echo new >'${path}/row'`);
            const previous = listing(path);
            const reference = referenceOf(source, { origin: 'ORIGIN_CHECKPOINT', from: 'c-0' });
            host.renamesLeft = renames;
            let kept = '';
            for (const type of ['clone', ...steps] as const)
              kept += await host.each(reference, type).catch(() => host.each(reference, type));
            const volumes = await host.volumes();
            const isRestored = steps.at(-1) === 'finish';
            assert.deepEqual(
              [listing(path), listing(isRestored ? (volumes.find(kept)?.path ?? kept) : checkpoint)],
              isRestored ? [listing(original), previous] : [previous, listing(original)],
            );
            assert.deepEqual(volumes.checkpoints.list(), isRestored ? [] : ['c-0']);
          }
      });

    it('keeps a checkpoint whose directory is on another disk that is full', async () => {
      const { host, checkpoint } = await crowdedHost();
      const reference = referenceOf(join(directory('size=2m'), 'data'), { origin: 'ORIGIN_CHECKPOINT', from: 'c-0' });
      await assert.rejects(host.each(reference, 'clone'), { reason: 'noSpace' });
      await host.each(reference, 'revert');
      assert.equal(listing(checkpoint), listing(original));
    });

    it('reverts a restore whose checkpoint was deleted while its data was lent', async () => {
      const { host } = await crowdedHost();
      const reference = referenceOf('data', { origin: 'ORIGIN_CHECKPOINT', from: 'c-0' });
      await host.each(reference, 'clone', 'swap');
      await (await host.volumes()).checkpoints.remove('c-0');
      await host.each(reference, 'revert');
      assert.deepEqual(fs.readdirSync(join(host.root, 'volumes')), []);
    });

    it('creates a volume that is missing, and removes it again on a revert', async () => {
      const host = new Host(directory());
      const reference = referenceOf('data', { from });
      await host.run({ type: 'download', repository, isLinked: false, ...reference });
      assert.deepEqual((await host.volumes()).list(), []);
      assert.equal(await host.each(reference, 'swap'), '');
      assert.equal(listing((await host.volumes()).inspect('data').path), listing(original));
      await host.each(reference, 'revert');
      assert.deepEqual(fs.readdirSync(join(host.root, 'volumes')), []);
    });

    it('changes nothing on a full disk, from a damaged repository, or under a running container', async () => {
      const small = join(directory('size=2m'), 'data');
      const damaged = join(directory(), 'repository');
      sh(root, `mkdir '${small}'; echo new >'${small}/row'; cp -a repository '${damaged}'`);
      sh(
        damaged,
        'find data -size +1M -exec dd if=/dev/zero of={} bs=1k seek=900 count=1 conv=notrunc status=none ";"',
      );
      const [host, previous] = [new Host(directory()), listing(small)];
      const download = (source: string, bytes: number, at = repository): Promise<unknown> =>
        host.run({ type: 'download', repository: at, isLinked: false, ...referenceOf(source, { from, bytes }) });
      await assert.rejects(download(small, 3 << 20), /not enough space.* needed/);
      await assert.rejects(download(small, 0), /space/);
      await assert.rejects(host.each(referenceOf(small), 'swap'), /no complete download/);
      await host.each(referenceOf(small), 'revert');
      assert.deepEqual([listing(small), fs.readdirSync(join(small, '..'))], [previous, ['data']]);
      await assert.rejects(download(root, 0), /has a file system mounted at .*; restore it with --as/);
      await assert.rejects(download('data', 0, repositoryAt(damaged)), /restic failed/);
      await assert.rejects(host.each(referenceOf('data'), 'swap'), /no complete download/);
      await download('data', 0);
      host.containers = [{ name: 'tool', status: 'running', mounts: [{ type: 'volume', name: 'data' }] } as never];
      await assert.rejects(host.each(referenceOf('data'), 'swap'), /in use by container tool/);
    });
  });
