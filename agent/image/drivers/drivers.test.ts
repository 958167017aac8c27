import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { getAttribute, mount, mountFlags, unmount } from '../../host/index.ts';
import { openImageStore } from '../index.ts';
import type { Image, ImageStore, StorageDriverName } from '../index.ts';
import { imageOf, tarOf } from '../testing/images.ts';
import { startScriptedRegistry } from '../testing/scripted-registry.ts';

/** Every driver must give a container the same files: this suite runs for each. */

const directory = mkdtempSync(join(tmpdir(), 'drivers-test-'));
after(() => rmSync(directory, { recursive: true, force: true }));

const capability = Buffer.from('0100000200040000000000000000000000000000', 'hex');
const latin = Buffer.from([0x6e, 0xe9, 0x65]);

const lower = tarOf([
  { path: './', type: 'directory', mode: 0o751, mtime: 1_600_000_000 },
  { path: 'bin/', type: 'directory', mode: 0o755 },
  { path: 'bin/tool', mode: 0o4755, uid: 12, gid: 34, content: 'tool', mtime: 1_500_000_000 },
  { path: 'bin/same', type: 'hardlink', linkPath: 'bin/tool' },
  { path: 'bin/ping', mode: 0o755, content: 'ping', attributes: new Map([['security.capability', capability]]) },
  { path: 'dev/null', type: 'character', mode: 0o666, deviceMajor: 1, deviceMinor: 3 },
  { path: 'run/pipe', type: 'fifo' },
  { path: latin.toString('latin1'), content: 'bytes' },
  { path: 'tmp/', type: 'directory', mode: 0o1777, uid: 5 },
  { path: 'gone/a', content: 'x' },
  { path: 'kept/old', content: 'x' },
]);
const upper = tarOf([
  // Parents without entries of their own must look as they did below.
  { path: 'tmp/new', content: 'x' },
  { path: '.wh.gone' },
  { path: 'kept/', type: 'directory' },
  { path: 'kept/.wh..wh..opq' },
  { path: 'kept/new', type: 'symlink', linkPath: '../bin/tool' },
]);

async function pullTestImage(store: ImageStore, layers: readonly Buffer[]): Promise<Image> {
  const registry = await startScriptedRegistry();
  try {
    registry.add('1', imageOf(layers));
    return await store.pull(`${registry.host}/files:1`);
  } finally {
    await registry.stop();
  }
}

async function checkDriver(driver: StorageDriverName, root: string): Promise<void> {
  const store = await openImageStore({ clock: systemClock, root, driver });
  try {
    const image = await pullTestImage(store, [lower, upper]);
    const { path } = await store.prepareRoot('c', image.id);
    checkFiles(path);
    await checkChanges(store, path);
    await checkUserNamespace(store, image.id);
    if (driver !== 'vfs') await checkLimit(store, image.id);
    else await assert.rejects(store.prepareRoot('g', image.id, { sizeBytes: 1 }), /vfs .*cannot limit/);
    await store.removeRoot('g');
    await store.removeRoot('c');
    assert.deepEqual(readdirSync(join(root, 'containers')), []);
    await store.prune({ all: true });
    assert.deepEqual(readdirSync(join(root, 'l')), []);
  } finally {
    for (const id of ['c', 'd', 'e', 'f', 'g']) await store.removeRoot(id);
    await store.close();
  }
}

function checkFiles(path: string): void {
  const tool = lstatSync(join(path, 'bin/tool'));
  assert.deepEqual([tool.mode & 0o7777, tool.uid, tool.gid, tool.mtimeMs, tool.nlink], [0o4755, 12, 34, 15e11, 2]);
  assert.equal(lstatSync(join(path, 'bin/same')).ino, tool.ino);
  assert.deepEqual(getAttribute(join(path, 'bin/ping'), 'security.capability'), capability);
  assert.equal(lstatSync(join(path, 'dev/null')).rdev, 0x103);
  assert.ok(lstatSync(join(path, 'run/pipe')).isFIFO());
  assert.equal(readFileSync(Buffer.concat([Buffer.from(`${path}/`), latin]), 'utf8'), 'bytes');
  const tmp = lstatSync(join(path, 'tmp'));
  assert.deepEqual([tmp.mode & 0o7777, tmp.uid], [0o1777, 5]);
  assert.equal(lstatSync(path).mode & 0o7777, 0o751);
  assert.ok(!existsSync(join(path, 'gone')));
  assert.deepEqual(readdirSync(join(path, 'kept')), ['new']);
  assert.equal(readlinkSync(join(path, 'kept/new')), '../bin/tool');
}

async function checkChanges(store: ImageStore, path: string): Promise<void> {
  assert.deepEqual(await store.diff('c'), []);
  writeFileSync(join(path, 'tmp/new'), 'other');
  rmSync(join(path, 'kept/new'));
  mkdirSync(join(path, 'fresh'));
  chmodSync(join(path, 'fresh'), 0o700);
  const changes = (await store.diff('c')).map(({ path: name, kind }) => `${'CAD'[kind]} ${name}`);
  assert.deepEqual(changes, ['A /fresh', 'C /kept', 'D /kept/new', 'C /tmp', 'C /tmp/new']);
  await store.commit('c', { reference: 'changed' });
  const second = await store.prepareRoot('d', 'changed');
  assert.equal(readFileSync(join(second.path, 'tmp/new'), 'utf8'), 'other');
  assert.deepEqual(readdirSync(join(second.path, 'kept')), []);
  assert.equal(lstatSync(join(second.path, 'fresh')).mode & 0o7777, 0o700);
  await store.removeRoot('d');
}

/** On the host's disk the files belong to the ids of the user namespace, in images made of it to the container's own. */
async function checkUserNamespace(store: ImageStore, image: string): Promise<void> {
  const range = [{ containerId: 0, hostId: 100_000, size: 65_536 }];
  const { path } = await store.prepareRoot('e', image, { idMap: { uids: range, gids: range } });
  assert.deepEqual(ownerOf(path, 'bin/tool'), [100_012, 100_034]);
  assert.equal(lstatSync(path).uid, 100_000);
  assert.deepEqual(await store.diff('e'), []);
  writeFileSync(join(path, 'new'), 'x');
  chownSync(join(path, 'new'), 100_007, 100_000);
  chmodSync(join(path, 'tmp/new'), 0o600);
  await store.releaseRoot('e');
  await store.prepareRoot('e', image);
  await store.commit('e', { reference: 'mapped' });
  const plain = await store.prepareRoot('f', 'mapped');
  assert.deepEqual(ownerOf(plain.path, 'new'), [7, 0]);
  assert.deepEqual(ownerOf(plain.path, 'tmp/new'), [0, 0]);
  assert.deepEqual(ownerOf(plain.path, 'bin/tool'), [12, 34]);
  // As an agent leaves it that dies while it mounts: the layer is everybody's.
  const location = join(dirname(path), 'mapped/0');
  const layer = join(dirname(path), '../../l', readdirSync(join(dirname(path), '../../l'))[0] ?? '');
  const files = readdirSync(layer);
  if (existsSync(location)) mount(layer, location, '', mountFlags.bind);
  await store.removeRoot('e');
  assert.deepEqual(readdirSync(layer), files);
  await store.removeRoot('f');
}

/** A container writes up to its limit, also after a reboot, and what it wrote can be seen while it is down. */
async function checkLimit(store: ImageStore, image: string): Promise<void> {
  const sizeBytes = 16 << 20;
  const { path } = await store.prepareRoot('g', image, { sizeBytes });
  writeFileSync(join(path, 'small'), Buffer.alloc(1 << 20));
  // Node has no name for btrfs's EDQUOT.
  const full = /ENOSPC|unknown error, write/;
  assert.throws(() => writeFileSync(join(path, 'large'), randomBytes(sizeBytes), { flush: true }), full);
  rmSync(join(path, 'large'));
  await store.releaseRoot('g');
  assert.deepEqual(await store.diff('g'), [{ path: '/small', kind: 1 }]);
}

function ownerOf(root: string, name: string): number[] {
  const { uid, gid } = lstatSync(join(root, name));
  return [uid, gid];
}

test('overlay keeps files as the image has them', () => checkDriver('overlay', join(directory, 'overlay')));

test('vfs keeps files as the image has them', () => checkDriver('vfs', join(directory, 'vfs')));

test('btrfs keeps files as the image has them', async () => {
  const disk = join(directory, 'disk');
  const mountPoint = join(directory, 'btrfs');
  writeFileSync(disk, '');
  truncateSync(disk, 256 << 20);
  execFileSync('mkfs.btrfs', ['-q', disk]);
  mkdirSync(mountPoint);
  execFileSync('mount', ['-o', 'loop', disk, mountPoint]);
  try {
    await checkDriver('btrfs', join(mountPoint, 'store'));
    assert.deepEqual(readdirSync(join(mountPoint, 'store/subvolumes')), []);
  } finally {
    unmount(mountPoint);
  }
});

test('btrfs says what it needs where it cannot work', async () => {
  const error = { code: 'failedPrecondition', message: /the btrfs storage driver needs btrfs/ };
  await assert.rejects(openImageStore({ clock: systemClock, root: join(directory, 'none'), driver: 'btrfs' }), error);
});

test('overlay mounts images of very many layers', async () => {
  const deep = join(directory, 'a-long-name-for-a-folder'.repeat(4));
  const store = await openImageStore({ clock: systemClock, root: deep });
  try {
    const layers = Array.from({ length: 120 }, (_, index) => tarOf([{ path: `f${index}`, content: `${index}` }]));
    const image = await pullTestImage(store, layers);
    const { path } = await store.prepareRoot('c', image.id);
    assert.equal(readdirSync(path).length, 120);
    await store.removeRoot('c');
  } finally {
    await store.close();
  }
});
