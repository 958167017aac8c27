import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { VirtualClock } from '../../proto/base/index.ts';
import type { Container } from '../runtime/index.ts';
import { directoryDriver } from '../volume/directory-driver.ts';
import { openVolumeStore } from '../volume/index.ts';
import { FoundPaths } from '../worker/found-paths.ts';
import { startStorage } from '../worker/storage/testing/start-storage.ts';
import { describeLeftover, removeDirectory, type LeftoverParts } from './leftovers.ts';

const suffix = 'before-restore-20260102-100000';

interface Host {
  readonly root: string;
  readonly parts: LeftoverParts;
  readonly containers: Container[];
  readonly mounts: { mountPoint: string; type: string }[];
  readonly faults: { canRemove: boolean };
  /** Creates a directory with a file. */
  fill(name: string): string;
  /** Has the node take a directory or volume as a task's data. */
  use(source: string): Promise<void>;
  /** Prepares a task that mounts a directory. */
  mount(source: string): Promise<void>;
  /** Records what an import in place does. */
  takeOver(source: string): Promise<void>;
  restart(): Promise<void>;
  /** The state of each directory that the node reports as set aside or removed. */
  reported(): string[];
}

async function openHost(t: TestContext): Promise<Host> {
  // Not in /tmp, where data is expected to vanish.
  const root = mkdtempSync('/var/tmp/tallship-leftovers-');
  const stateDirectory = join(root, 'lib/state');
  mkdirSync(join(stateDirectory, 'agent'), { recursive: true });
  const [mounts, faults, clock] = [[{ mountPoint: '/', type: 'ext4' }], { canRemove: true }, new VirtualClock()];
  const remove = async (...paths: string[]): Promise<unknown> =>
    faults.canRemove ? directoryDriver.remove(...paths) : assert.fail('crashed');
  const driver = { ...directoryDriver, mounts: () => mounts, remove };
  const volumes = await openVolumeStore({ root: join(stateDirectory, 'volumes'), clock, driver });
  const start = () => startStorage(root, { stateDirectory, volumes, clock });
  let storage = start();
  const content = { files: { projectsDirectory: join(root, 'projects'), preview: () => assert.fail() } };
  const node = { nodeId: 'first', hostname: 'h1' };
  const startFound = (): FoundPaths => {
    const found = new FoundPaths({ stateDirectory, volumes, storage, node, content });
    found.start();
    return found;
  };
  let foundPaths = startFound();
  t.after(() => storage.stop().then(() => rmSync(root, { recursive: true })));
  const containers: Container[] = [];
  return {
    root,
    parts: { stateDirectory, volumes, runtime: { list: () => containers }, node: () => ({ storage, foundPaths }) },
    containers,
    mounts,
    faults,
    fill(name) {
      mkdirSync(join(root, name), { recursive: true });
      writeFileSync(join(root, name, 'row'), 'x'.repeat(10_000));
      return join(root, name);
    },
    use: (source) => storage.receive({ id: '', sources: [source], anonymous: {}, replaceable: [] }),
    async mount(source) {
      const mounts = [{ type: 'BIND', source, target: '/data', volumeOptions: {}, volumeLabels: {} }];
      await foundPaths.examine({ labels: {}, spec: { container: { mounts } } } as never);
      mkdirSync(source, { recursive: true });
      await storage.receive({ id: '', sources: [source], anonymous: {}, replaceable: [] });
    },
    takeOver: (source) => foundPaths.add([source]),
    async restart() {
      await storage.stop();
      storage = start();
      foundPaths = startFound();
    },
    reported: () =>
      storage
        .inventory()
        .entries.filter(({ isSetAside, state }) => isSetAside ?? state === 'STORAGE_REMOVED')
        .map(({ source, state }) => `${source.slice(root.length + 1)} ${state.replace('STORAGE_', '')}`),
  };
}

/** Removes directories, and returns the owners that the node has reported for them. */
async function removeAll({ parts }: Host, paths: readonly string[]): Promise<unknown[]> {
  const usages = await Promise.all(paths.map((path) => describeLeftover(parts, path)));
  for (const path of paths) await removeDirectory(parts, path);
  assert.deepEqual(paths.filter(existsSync), []);
  return usages.map(({ owner }) => owner);
}

function containerOn(source: string, status = 'running'): Container {
  return { name: 'tool', status, config: {}, mounts: [{ type: 'bind', name: '', source, readOnly: true }] } as never;
}

test('a node reports the directories that were set aside, also those from before its start', async (t) => {
  const host = await openHost(t);
  const [db, disk, device] = [host.fill('db'), host.fill('disk'), host.fill('bound')];
  host.mounts.push({ mountPoint: disk, type: 'xfs' });
  const driverOptions = { type: 'none', o: 'bind', device };
  await host.parts.volumes.ensure({ name: 'bound', driver: '', driverOptions, labels: {} });
  for (const name of [`db.${suffix}`, `disk/.${suffix}`, `db2.${suffix}`, 'db.before-restore-mine']) host.fill(name);
  for (const source of [db, disk]) await host.use(source);
  assert.deepEqual(host.reported(), [`db.${suffix} FOUND`, `disk/.${suffix} FOUND`]);
  for (const name of [`bound.${suffix}`, 'db-diverged-h1-20260102-100000']) host.fill(name);
  host.mounts.pop();
  rmSync(disk, { recursive: true });
  await host.restart();
  assert.deepEqual(host.reported(), [
    `bound.${suffix} FOUND`,
    'db-diverged-h1-20260102-100000 FOUND',
    `db.${suffix} FOUND`,
    `disk/.${suffix} UNMOUNTED`,
  ]);
});

test('a directory that was set aside inside a mount point can be removed while the mount point is in use', async (t) => {
  const host = await openHost(t);
  const [disk, kept] = [host.fill('disk'), host.fill(`disk/.${suffix}`)];
  host.mounts.push({ mountPoint: disk, type: 'xfs' });
  host.containers.push(containerOn(disk));
  await host.use(disk);
  const { containers, sizeBytes = 0 } = await describeLeftover(host.parts, kept);
  assert.deepEqual([containers, sizeBytes >= 10_000], [[], true]);
  await removeDirectory(host.parts, kept);
  await host.restart();
  assert.deepEqual([readdirSync(disk), host.reported()], [['row'], [`disk/.${suffix} REMOVED`]]);
});

test('a node removes no directory that is mounted, or that is not only the data of a task', async (t) => {
  const host = await openHost(t);
  const refuses = async (path: string, reason: RegExp): Promise<void> => {
    await assert.rejects(removeDirectory(host.parts, path), reason);
    assert.ok(existsSync(join(path, 'row')));
  };
  const db = host.fill('srv/db');
  await refuses(db, /has no data in directory/);
  await host.use(db);
  for (const container of [containerOn(db, 'exited'), containerOn(join(db, 'sub')), containerOn(join(db, '..'))]) {
    host.containers.push(container);
    await refuses(db, /container tool mounts it/);
    host.containers.pop();
  }
  host.mounts.push({ mountPoint: join(db, 'sub'), type: 'xfs' });
  await refuses(db, /a file system is mounted at/);
  const [link, lib] = [join(host.root, 'link'), host.fill('lib')];
  symlinkSync(host.fill('target'), link);
  for (const path of [link, lib]) await host.use(path);
  await refuses(link, /symbolic link/);
  await refuses(lib, /the agent's own state/);
  const driverOptions = { type: 'none', o: 'bind', device: db };
  await host.parts.volumes.ensure({ name: 'bound', driver: '', driverOptions, labels: {} });
  await refuses(db, /volume bound keeps its data there/);
});

test('a node removes nothing that an import has taken over in place', async (t) => {
  const host = await openHost(t);
  const related = ['srv', 'srv/media', 'srv/media/thumbs'].map((name) => host.fill(name));
  for (const path of related) await host.use(path);
  await host.takeOver(join(host.root, 'srv/media'));
  await host.restart();
  for (const path of related) {
    assert.equal((await describeLeftover(host.parts, path)).owner, 'host');
    await assert.rejects(removeDirectory(host.parts, path), /no record of creating it/);
    assert.ok(existsSync(join(path, 'row')));
  }
});

test('a node still removes a directory that an older agent has used, but does not claim it', async (t) => {
  const host = await openHost(t);
  const [old, managed] = [host.fill('old'), host.fill('projects/shop/uploads')];
  for (const path of [old, managed]) await host.use(path);
  await host.restart();
  await host.mount(old);
  assert.deepEqual(await removeAll(host, [old, managed]), ['unknown', 'cluster']);
});

test('what the cluster has created stays removable if a task mounts a directory above or below it', async (t) => {
  const host = await openHost(t);
  const app = join(host.root, 'srv/app');
  await host.mount(app);
  const uploads = host.fill('srv/app/uploads');
  for (const path of [uploads, host.fill('srv')]) await host.mount(path);
  await host.restart();
  assert.deepEqual(await removeAll(host, [uploads, app]), ['unknown', 'cluster']);
  await assert.rejects(removeDirectory(host.parts, join(host.root, 'srv')), /no record of creating it/);
});

test('what an interrupted removal leaves is reported, and not under the name of the data', async (t) => {
  const host = await openHost(t);
  const db = host.fill('srv/db');
  await host.use(db);
  host.faults.canRemove = false;
  await assert.rejects(removeDirectory(host.parts, db), /crashed/);
  host.faults.canRemove = true;
  await host.restart();
  const [rest = ''] = readdirSync(join(host.root, 'srv'));
  assert.deepEqual(host.reported(), [`srv/${rest} FOUND`, 'srv/db REMOVED']);
  await removeDirectory(host.parts, join(host.root, 'srv', rest));
  assert.deepEqual([readdirSync(join(host.root, 'srv')), host.reported()], [[], ['srv/db REMOVED']]);
});
