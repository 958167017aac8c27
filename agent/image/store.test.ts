import assert from 'node:assert/strict';
import {
  existsSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { systemClock } from '../../proto/base/index.ts';
import { openImageStore } from './index.ts';
import type { Image, ImageStore } from './index.ts';
import { onSmallDisk } from './testing/full-disk.ts';
import { tarOf } from './testing/images.ts';
import type { TestFile } from './testing/images.ts';

const directory = mkdtempSync(join(tmpdir(), 'store-test-'));
const root = join(directory, 'store');
let store: ImageStore;

before(async () => {
  store = await openImageStore({ clock: systemClock, root });
});

after(async () => {
  await store.close();
  rmSync(directory, { recursive: true, force: true });
});

async function importFiles(reference: string, files: readonly TestFile[]): Promise<Image> {
  return await store.import(Readable.from([gzipSync(tarOf(files))]), { reference, config: { Cmd: ['sh'] } });
}

async function saved(...references: string[]): Promise<Buffer> {
  const output = new PassThrough();
  const [data] = await Promise.all([buffer(output), store.save(references, output)]);
  return data;
}

/** Everything of the store that an image could leave behind. */
function leftovers(): string[] {
  return ['blobs/sha256', 'layers', 'l', 'images', 'incoming'].flatMap((name) => readdirSync(join(root, name)));
}

test('commits what a container changed as a new layer', async () => {
  const base = await importFiles('base', [
    { path: 'etc/', type: 'directory', mode: 0o755 },
    { path: 'etc/keep', content: 'same' },
    { path: 'etc/change', content: 'old' },
    { path: 'etc/drop', content: 'x' },
    { path: 'lost/deep/file', content: 'x' },
  ]);
  const { path } = await store.prepareRoot('c1', base.id);
  writeFileSync(join(path, 'etc/change'), 'new');
  unlinkSync(join(path, 'etc/drop'));
  rmSync(join(path, 'lost'), { recursive: true });
  symlinkSync('keep', join(path, 'etc/link'));
  assert.deepEqual(await store.diff('c1'), [
    { path: '/etc', kind: 0 },
    { path: '/etc/change', kind: 0 },
    { path: '/etc/drop', kind: 2 },
    { path: '/etc/link', kind: 1 },
    { path: '/lost', kind: 2 },
  ]);
  const image = await store.commit('c1', { reference: 'mine:2', message: 'why', config: { Cmd: ['ls'] } });
  assert.equal(image.parent, base.id);
  assert.deepEqual(image.repoTags, ['mine:2']);
  assert.deepEqual(
    store.history('mine:2').map(({ comment }) => comment),
    ['why', 'Imported from -'],
  );
  await store.removeRoot('c1');

  const again = await store.prepareRoot('c2', image.id);
  assert.deepEqual(readdirSync(again.path), ['etc']);
  assert.deepEqual(readdirSync(join(again.path, 'etc')).toSorted(), ['change', 'keep', 'link']);
  assert.equal(readFileSync(join(again.path, 'etc/link'), 'utf8'), 'same');
  assert.deepEqual(await store.diff('c2'), []);
  await store.removeRoot('c2');
  await store.remove('mine:2');
  await store.remove('base');
  assert.deepEqual(leftovers(), []);
});

test('removes names and images by the rules of Docker', async () => {
  const image = await importFiles('web:1', [{ path: 'a', content: '1' }]);
  await store.tag('web:1', 'web:2');
  await store.tag('web:1', 'other/web:1');
  await assert.rejects(store.remove(image.id), /must be forced.*referenced in multiple repositories/);
  assert.deepEqual(await store.remove('web:2'), [{ untagged: 'web:2' }]);
  assert.deepEqual(await store.remove('other/web:1'), [{ untagged: 'other/web:1' }]);

  await store.prepareRoot('c3', image.id);
  await assert.rejects(store.remove('web:1'), /must force.*container c3 is using/);
  await assert.rejects(store.remove(image.id.slice(7, 19), { force: true }), /cannot be forced.*running container c3/);
  await store.releaseRoot('c3');
  await assert.rejects(store.remove(image.id), /must be forced.*stopped container c3/);
  await store.remove(image.id, { force: true });
  assert.equal(store.resolve('web:1'), undefined);
  // The container still has its files.
  const { path } = await store.prepareRoot('c3', image.id);
  assert.equal(readFileSync(join(path, 'a'), 'utf8'), '1');
  await store.removeRoot('c3');
  await store.garbageCollect();
  assert.deepEqual(leftovers(), []);
  assert.throws(() => store.inspect('web:1'), /No such image: web:1/);
});

test('a parent image is protected, and is removed with its child if untagged', async () => {
  const base = await importFiles('base', [{ path: 'a', content: '1' }]);
  const { path } = await store.prepareRoot('c4', base.id);
  writeFileSync(join(path, 'b'), '2');
  await store.commit('c4', { reference: 'child' });
  await store.removeRoot('c4');
  await assert.rejects(store.remove(base.id, { force: true }), /cannot be forced.*dependent child images/);
  assert.deepEqual(await store.remove('base'), [{ untagged: 'base:latest' }]);
  const removed = await store.remove('child');
  assert.ok(removed.some((line) => 'deleted' in line && line.deleted === base.id));
  assert.deepEqual(leftovers(), []);
});

test('prunes dangling images, or all unused ones', async () => {
  const first = await importFiles('app', [{ path: 'a', content: '1' }]);
  const second = await importFiles('app', [{ path: 'a', content: '2' }]);
  const third = await importFiles('used', [{ path: 'a', content: '3' }]);
  await store.prepareRoot('c5', third.id);
  assert.deepEqual((await store.prune()).removed[0], { deleted: first.id });
  assert.deepEqual(
    store
      .list()
      .map(({ id }) => id)
      .toSorted(),
    [second.id, third.id].toSorted(),
  );
  const { removed, bytesReclaimed } = await store.prune({ all: true });
  assert.deepEqual(removed.slice(0, 2), [{ untagged: 'app:latest' }, { deleted: second.id }]);
  assert.ok(bytesReclaimed > 0);
  assert.equal(store.list().length, 1);
  await store.removeRoot('c5');
  await store.prune({ all: true });
  assert.deepEqual(leftovers(), []);
});

test('saves images and loads them again, several at once', async () => {
  const one = await importFiles('one:a', [{ path: 'a', content: '1' }]);
  await store.tag('one:a', 'one:b');
  const two = await importFiles('two', [{ path: 'a', content: '2' }]);
  const archive = await saved('one', two.id);
  await store.prune({ all: true });
  assert.deepEqual(
    (await store.load(Readable.from([gzipSync(archive)]))).toSorted(),
    ['one:a', 'one:b', two.id].toSorted(),
  );
  assert.deepEqual(store.inspect(one.id).repoTags, ['one:a', 'one:b']);
  assert.equal(store.inspect(two.id).size, 1);
  await store.prune({ all: true });
  assert.deepEqual(leftovers(), []);
});

test('exports a whole root file system', async () => {
  const image = await importFiles('x', [
    { path: 'dir/a', content: 'one' },
    { path: 'big', content: Buffer.alloc(300_000, 7) },
  ]);
  await store.prepareRoot('c6', image.id);
  await store.releaseRoot('c6');
  const output = new PassThrough();
  const [data] = await Promise.all([buffer(output), store.exportRoot('c6', output)]);
  const again = await store.import(Readable.from([data]), { reference: 'y' });
  assert.equal(again.size, image.size);
  assert.equal(existsSync(join(root, 'containers/c6/root/dir')), false);
  await store.removeRoot('c6');
  await store.prune({ all: true });
});

test('rejects archives that are not images, and cleans up', async () => {
  const cases: [string, Buffer, RegExp][] = [
    ['no archive', Buffer.from('x'.repeat(1000)), /wrong checksum|invalid number/],
    ['not an image', tarOf([{ path: 'a', content: 'x' }]), /neither manifest.json nor index.json/],
    [
      'missing file',
      tarOf([{ path: 'manifest.json', content: '[{"Config":"c.json","Layers":[]}]' }]),
      /is missing the referenced file "c.json"/,
    ],
    ['bad JSON', tarOf([{ path: 'manifest.json', content: '[{' }]), /not valid JSON/],
    ['damaged gzip', gzipSync(Buffer.alloc(5000)).subarray(0, 30), /damaged compressed data/],
  ];
  for (const [name, data, reason] of cases) {
    await assert.rejects(
      store.load(Readable.from([data])),
      { name: 'AppError', code: 'invalid', message: reason },
      name,
    );
  }
  await assert.rejects(store.import(Readable.from([tarOf([{ path: '../x', content: 'x' }])])), /escapes the root/);
  assert.deepEqual(leftovers(), []);
});

test('a full disk is emptied by removing images', async () => {
  await onSmallDisk(join(directory, 'small'), '8m', async (fill) => {
    const options = { clock: systemClock, root: join(directory, 'small/store'), driver: 'vfs' } as const;
    const small = await openImageStore(options);
    await small.import(Readable.from([tarOf([{ path: 'f', content: 'x' }])]), { reference: 'a:1' });
    fill();
    await small.remove('a:1');
    await small.close();
    const again = await openImageStore(options);
    assert.deepEqual(again.list(), []);
    await again.close();
  });
});

test('the store is locked to one process and keeps its content when reopened', async () => {
  const image = await importFiles('kept:1', [{ path: 'a', content: '1' }]);
  await assert.rejects(openImageStore({ clock: systemClock, root }), /in use by another process/);
  await store.close();
  writeFileSync(join(root, 'incoming/rubbish'), 'x');
  store = await openImageStore({ clock: systemClock, root });
  assert.deepEqual(store.inspect('kept:1'), { ...image });
  await assert.rejects(
    store.close().then(() => openImageStore({ clock: systemClock, root, driver: 'vfs' })),
    /created with the overlay driver/,
  );
  store = await openImageStore({ clock: systemClock, root });
  await store.prune({ all: true });
  assert.deepEqual(leftovers(), []);
});

test('after a power cut, torn layers are unpacked again and torn images dropped', async () => {
  const good = await importFiles('good', [{ path: 'a', content: 'whole' }]);
  const bad = await importFiles('bad', [{ path: 'a', content: 'torn' }]);
  const { path } = await store.prepareRoot('c7', good.id);
  await store.releaseRoot('c7');
  await store.close();
  for (const layer of readdirSync(join(root, 'l'))) writeFileSync(join(root, 'l', layer, 'a'), '');
  writeFileSync(join(root, 'blobs/sha256', bad.layers[0]?.diffId.slice(7) ?? ''), '');
  writeFileSync(join(root, 'unsynced'), 'the id of another boot');
  utimesSync(join(root, 'unsynced'), 1, 1);
  store = await openImageStore({ clock: systemClock, root });
  assert.equal(store.resolve('bad'), undefined);
  await store.prepareRoot('c7', good.id);
  assert.equal(readFileSync(join(path, 'a'), 'utf8'), 'whole');
  await store.removeRoot('c7');
  await store.prune({ all: true });
  assert.deepEqual(leftovers(), []);
});
