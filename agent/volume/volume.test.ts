import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { mountInfo } from '../host/index.ts';
import { openVolumeStore } from './index.ts';
import type { VolumeRequest, VolumeStore } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'volume-test-'));
after(() => rmSync(folder, { recursive: true, force: true }));

let root: string;
let store: VolumeStore;
let containers: Record<string, string[]> = {};
const open = (): Promise<VolumeStore> =>
  openVolumeStore({ clock: systemClock, root, usersOf: (name) => containers[name] ?? [] });

beforeEach(async () => {
  root = mkdtempSync(join(folder, 'store-'));
  containers = {};
  store = await open();
});

function request(name: string, driverOptions: Record<string, string> = {}): VolumeRequest {
  return { name, driver: 'local', driverOptions, labels: {} };
}

test('keeps a volume and its content across a restart', async () => {
  const { path } = await store.ensure({ ...request('data'), labels: { a: 'b' } });
  writeFileSync(join(path, 'file'), 'kept');
  store = await open();
  const volume = store.inspect('data');
  assert.deepEqual([volume.labels, volume.anonymous], [{ a: 'b' }, false]);
  assert.equal(readFileSync(join(await store.mount('data', 'c1'), 'file'), 'utf8'), 'kept');
  assert.deepEqual(await store.ensure(request('data')), volume);
  assert.ok((await store.size('data')) >= 4);
});

test('refuses to remove a volume that a container has, running or not', async () => {
  await store.ensure(request('data'));
  await store.mount('data', 'c1');
  await assert.rejects(store.remove('data'), { code: 'conflict', message: 'remove data: volume is in use - [c1]' });
  await store.release('c1');
  containers = { data: ['c2'] };
  await assert.rejects(store.remove('data'), /in use - \[c2\]/);
  containers = {};
  await store.mount('data', 'backup-1');
  await assert.rejects(store.remove('data'), /in use - a backup is reading it; repeat the command/);
  await store.release('backup-1');
  await store.remove('data');
  assert.deepEqual(readdirSync(root), []);
  await store.remove('data');
  await assert.rejects(store.remove('data', { mustExist: true }), { code: 'notFound', message: /no such volume/ });
});

test('mounts a device for its first user and unmounts it after the last, also across a restart', async () => {
  const { path } = await store.ensure(request('fast', { type: 'tmpfs', device: 'tmpfs', o: 'size=1m,uid=7' }));
  const isMounted = (): boolean => mountInfo().some(({ mountPoint }) => mountPoint === path);
  assert.equal(isMounted(), false);
  await store.mount('fast', 'c1');
  await store.mount('fast', 'c2');
  writeFileSync(join(path, 'file'), 'x');
  await store.release('c1');
  store = await open();
  assert.deepEqual(store.users('fast'), ['c2']);
  await store.mount('fast', 'c3');
  assert.ok(existsSync(join(path, 'file')));
  await store.release('c2');
  await store.release('c3');
  assert.equal(isMounted(), false);
  assert.equal(await store.size('fast'), -1);
});

test('a plain volume holds no more than its limit', async () => {
  await store.ensure(request('small', { size: '4m' }));
  const path = await store.mount('small', 'c1');
  assert.throws(() => writeFileSync(join(path, 'large'), Buffer.alloc(8 << 20, 'x'), { flush: true }), /ENOSPC/);
  writeFileSync(join(path, 'large'), 'fits');
  await store.release('c1');
  assert.equal(readFileSync(join(await store.mount('small', 'c2'), 'large'), 'utf8'), 'fits');
  await store.release('c2');
  await store.remove('small');
});

test('shows a folder of the host as a volume', async () => {
  const source = join(folder, 'source');
  mkdirSync(source);
  writeFileSync(join(source, 'a'), 'from the host');
  await store.ensure(request('bound', { type: 'none', device: source, o: 'bind' }));
  const path = await store.mount('bound', 'c1');
  assert.equal(readFileSync(join(path, 'a'), 'utf8'), 'from the host');
  await store.release('c1');
  assert.deepEqual(readdirSync(path), []);
  await store.remove('bound');
  assert.ok(existsSync(join(source, 'a')));
});

test('says what is wrong with a request', async () => {
  const cases: [VolumeRequest, RegExp][] = [
    [request('/etc'), /includes invalid characters for a local volume name/],
    [request('..'), /includes invalid characters/],
    [request('x'.repeat(300)), /includes invalid characters/],
    [request('data', { quota: '1' }), /invalid option: "quota"/],
    [request('data', { size: 'much' }), /invalid size: 'much'/],
    [request('data', { type: 'nfs', o: 'addr=1.2.3.4' }), /missing device in volume options/],
    [{ ...request('data'), driver: 'cloud' }, /plugin "cloud" not found/],
  ];
  for (const [bad, reason] of cases) await assert.rejects(store.ensure(bad), reason);
  await store.ensure(request('data', { type: 'none', device: '/nowhere', o: 'bind' }));
  await assert.rejects(store.ensure(request('data', { type: 'none', device: '/else', o: 'bind' })), {
    code: 'conflict',
  });
  await assert.rejects(store.mount('data', 'c1'), /failed to mount volume "data".*\/nowhere/);
  assert.deepEqual(store.users('data'), []);
});

test('refuses a misspelled access label', async () => {
  const labels = { 'tallship.access': 'shard' };
  await assert.rejects(store.ensure({ ...request('data'), labels }), { code: 'invalid', message: /tallship.access/ });
});

test('remembers that a task has used a volume', async () => {
  for (const name of ['plain', 'used']) await store.ensure(request(name));
  await store.markUsedByTask('used');
  const reopened = await openVolumeStore({ clock: systemClock, root });
  for (const one of [store, reopened])
    assert.deepEqual(
      one.list().map(({ usedByTask }) => usedByTask),
      [false, true],
    );
});
