import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { mountInfo, mountOpenFile, removeMountPoints } from '../host/index.ts';
import { dropMounts } from '../runtime/data/held-mounts.ts';
import { openMounts } from '../runtime/data/mounts.ts';
import { findSetAside } from '../worker/storage/set-aside.ts';
import { directoryDriver } from './directory-driver.ts';
import { openVolumeStore, type StorageDriver, type VolumeStore } from './index.ts';

const uses = ['content', 'place', 'mount'] as const;

interface Host {
  readonly root: string;
  /** The project files of a deployer's stack. */
  readonly shop: string;
  readonly volumes: VolumeStore;
  readonly sh: (script: string) => void;
  readonly restart: (driver?: StorageDriver) => Promise<VolumeStore>;
}

/** `layout` is a script with which an administrator has prepared the host. */
async function openHost(t: TestContext, layout = ''): Promise<Host> {
  const root = fs.mkdtempSync(join(tmpdir(), 'ts-data-'));
  const sh = (script: string): void => void execFileSync('sh', ['-ec', script], { cwd: root });
  sh(`mount -t tmpfs disk ${root}; mount --make-shared ${root}`);
  t.after(() => execFileSync('sh', ['-ec', `umount --lazy ${root}; rmdir ${root}`]));
  sh(
    `${layout}\nmkdir -p state/projects/shop/a/b private; echo own >state/projects/shop/a/b/rows; echo private >private/rows`,
  );
  const restart = (driver = directoryDriver): Promise<VolumeStore> =>
    openVolumeStore({ clock: systemClock, root: join(root, 'state/volumes'), driver });
  const volumes = await restart();
  await volumes.data.distrust(['shop*']);
  return { root, shop: join(root, 'state/projects/shop'), volumes, sh, restart };
}

const rowsIn = (path: string): string => fs.readFileSync(join(path, 'rows'), 'utf8').trim();
const mountsIn = (root: string): string[] =>
  mountInfo().flatMap(({ mountPoint }) => (mountPoint.startsWith(`${root}/`) ? mountPoint.slice(root.length + 1) : []));

if (inOwnMounts(import.meta.filename)) {
  test("a link may stay in a deployer's stack, but not lead out of it, also after a restart", async (t) => {
    const { root, shop, sh, restart } = await openHost(t);
    sh(`cd ${shop}; ln -s a/b current; ln -s ${root} host; ln -s ../.. other; ln -s ${root}/new new`);
    const { data } = await restart();
    for (const use of uses) {
      for (const name of ['host', 'host/private', 'host/missing/directory', 'other'])
        assert.throws(() => data.open(join(shop, name), use), /leads out of .*projects\/shop$/, name);
      for (const path of [
        `/${shop}/host`,
        `${root}/./state/projects/shop/host/`,
        `${shop}/host/private/../state`,
        `${shop}/host/..`,
      ])
        assert.throws(() => data.open(path, use), /leads out/, path);
      using current = data.open(join(shop, 'current'), use);
      assert.deepEqual([rowsIn(current.path), current.hostPath], ['own', join(shop, 'a/b')]);
    }
    assert.throws(() => data.open(join(shop, 'new/directory'), 'mount'), /has a symbolic link that is broken/);
    using place = data.open(join(shop, 'new/directory'), 'place');
    assert.throws(() => fs.mkdirSync(place.path, { recursive: true }));
    assert.equal(fs.existsSync(join(root, 'new')), false);
  });

  test('a link that appears later is not followed, at the data, above it or below it', async (t) => {
    const { root, shop, volumes, sh } = await openHost(t);
    const source = join(shop, 'a/b');
    using content = volumes.data.open(source, 'content');
    using mount = volumes.data.open(source, 'mount');
    using place = volumes.data.open(source, 'place');
    sh(`cd ${shop}; ln -s ${root}/private a/b/below; mknod a/b/null c 1 3; mv a/b a/c; ln -s ${root}/private a/b`);
    assert.deepEqual([rowsIn(content.path), rowsIn(mount.path)], ['own', 'own']);
    for (const path of [place.path, join(content.path, 'below')]) assert.throws(() => rowsIn(path), /ELOOP/);
    assert.throws(() => fs.writeFileSync(join(content.path, 'null'), ''), /EACCES/);
    assert.equal(fs.readlinkSync(join(content.path, 'below')), join(root, 'private'));
  });

  test("an administrator's links are followed: to the state, a stack's directory or a volume, and in other paths", async (t) => {
    const { root, shop, volumes, sh } = await openHost(
      t,
      'mkdir -p disk/state/projects/blog disk/shop; ln -s disk/state state; ln -s "$PWD/disk/shop" state/projects/shop',
    );
    const { path } = await volumes.ensure({ name: 'shop_data', driver: '', driverOptions: {}, labels: {} });
    sh(`mv ${path} disk/data; ln -s ${root}/disk/data ${path}; echo own >${path}/rows
      for link in state/projects/blog/data srv ${shop}/out; do ln -s ${root}/private $link; done`);
    const expected = { [join(shop, 'a/b')]: 'own', [path]: 'own', [join(root, 'srv')]: 'private' };
    expected[join(root, 'state/projects/blog/data')] = 'private';
    for (const use of uses) {
      for (const [source, rows] of Object.entries(expected)) {
        using data = volumes.data.open(source, use);
        assert.equal(rowsIn(data.path), rows, `${use} of ${source}`);
      }
      // A restore reports the real path, which a temporary task then mounts.
      assert.throws(() => volumes.data.open(join(root, 'disk/shop/out'), use), /leads out/);
    }
  });

  test("a stack's part of another node's projects directory has the same rule, also after a restart", async (t) => {
    const { root, volumes, sh, restart } = await openHost(t);
    sh(
      `for stack in shop blog; do mkdir -p other/projects/$stack; ln -s ${root}/private other/projects/$stack/link; done`,
    );
    await volumes.data.distrust([], [join(root, 'other/projects')]);
    const { data } = await restart();
    for (const use of uses) assert.throws(() => data.open(join(root, 'other/projects/shop/link'), use), /leads out/);
    assert.equal(data.projectRootOf(`${root}/other//projects/shop/link`), join(root, 'other/projects/shop'));
    assert.equal(data.locate(join(root, 'other/projects/blog/link')), join(root, 'private'));
  });

  test("the search for data that was set aside skips a link out of a stack's directory on another disk", async (t) => {
    const layout = 'mkdir -p disk/shop state/projects; ln -s "$PWD/disk/shop" state/projects/shop';
    const { root, shop, volumes, sh } = await openHost(t, layout);
    sh(`ln -s ${root}/private ${shop}/out; mkdir private.before-restore-20260101-000000`);
    const inspector = { isLocal: () => true, isMounted: () => false } as never;
    assert.equal(findSetAside(join(root, 'private'), volumes, inspector).length, 1);
    assert.deepEqual(findSetAside(join(root, 'disk/shop/out'), volumes, inspector), []);
  });

  test('a volume that binds a staging directory is not led out by a link either', async (t) => {
    const { root, shop, volumes, sh } = await openHost(t);
    sh(`ln -s ${root}/private ${shop}/link`);
    const mount = async (name: string, device: string): Promise<string> => {
      await volumes.ensure({ name, driver: '', driverOptions: { type: 'none', o: 'bind', device }, labels: {} });
      return volumes.mount(name, 'loader');
    };
    assert.equal(rowsIn(await mount('own', join(shop, 'a/b'))), 'own');
    await assert.rejects(mount('linked', join(shop, 'link')), /leads out/);
  });

  test('a disk that is mounted below the data is part of it, and stays mounted', async (t) => {
    const { root, shop, volumes, sh, restart } = await openHost(t);
    sh(
      `cd ${shop}/a; mkdir disk ${root}/bundle; mount -t tmpfs disk disk; echo own >disk/rows; ln -s ${root}/private disk/link`,
    );
    const { path } = volumes.data.open(join(shop, 'a'), 'content');
    assert.equal(rowsIn(join(path, 'disk')), 'own');
    assert.throws(() => rowsIn(join(path, 'disk/link')), /ELOOP/);
    using source = volumes.data.open(join(shop, 'a'), 'mount');
    mountOpenFile(source, join(root, 'bundle/0'));
    removeMountPoints(join(root, 'bundle'));
    // The agent has died with the data open.
    await restart();
    assert.deepEqual([mountsIn(root), fs.readdirSync(join(root, 'state/open'))], [['state/projects/shop/a/disk'], []]);
  });

  test('data with a disk below it is released if the state directory is a bind mount', async (t) => {
    const { root, shop, volumes, sh, restart } = await openHost(t, 'mkdir big state; mount --bind big state');
    sh(`mount -t tmpfs disk ${shop}/a/b`);
    const before = mountsIn(root);
    volumes.data.open(join(shop, 'a'), 'place')[Symbol.dispose]();
    // The agent has died with the data open.
    volumes.data.open(join(shop, 'a'), 'content');
    await restart();
    assert.deepEqual([mountsIn(root), fs.readdirSync(join(root, 'state/open'))], [before, []]);
  });

  for (const [propagation, disk] of [
    ['rprivate', 'a'],
    ['rprivate', 'a/b'],
    ['rslave', 'a/b'],
    ['rshared', 'a/b'],
  ] as const)
    test(`a disk that is mounted at ${disk} outlasts a running container that binds a with ${propagation}`, async (t) => {
      const { root, shop, volumes, sh } = await openHost(t);
      const context = { volumes, paths: { bundle: () => join(root, 'bundle') } } as never;
      const config = { mounts: [{ type: 'bind', source: join(shop, 'a'), target: '/data', propagation }] };
      const container = { config, mounts: [{ destination: '/data' }] };
      const [bind] = await openMounts(context, { id: 'id', container } as never);
      sh(`cd ${shop}; mount -t tmpfs disk ${disk}; echo disk >${disk}/rows`);
      assert.equal(rowsIn(join(bind?.source ?? '', 'b')), propagation === 'rprivate' ? 'own' : 'disk');
      await dropMounts(context, 'id');
      assert.deepEqual(mountsIn(root), [`state/projects/shop/${disk}`]);
    });

  test('a swap in an open place is taken back by the next agent, which has other mounts', async (t) => {
    const { shop, sh, restart } = await openHost(t);
    sh(`cd ${shop}/a; mkdir new; echo new >new/rows`);
    let renamesLeft = 3;
    const rename = (from: string, to: string): void => {
      if ((renamesLeft -= 1) < 0) throw new Error('crashed');
      fs.renameSync(from, to);
    };
    const dying = await restart({ ...directoryDriver, rename, exchange: () => false });
    {
      using place = dying.data.open(join(shop, 'a/b'), 'place');
      const paths = { live: place.path, incoming: join(dirname(place.path), 'new'), kept: `${place.path}.old` };
      await assert.rejects(
        dying.swap(paths, () => undefined),
        /crashed/,
      );
    }
    assert.equal(fs.existsSync(join(shop, 'a/b')), false);
    await restart();
    assert.equal(rowsIn(join(shop, 'a/b')), 'own');
  });
}
