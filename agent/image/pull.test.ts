import assert from 'node:assert/strict';
import { lstatSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { openImageStore } from './index.ts';
import type { ImageStore } from './index.ts';
import { busyboxLayer, imageOf, publish, tarOf } from './testing/images.ts';
import { startRegistry } from './testing/registry.ts';
import type { TestRegistry } from './testing/registry.ts';

const directory = mkdtempSync(join(tmpdir(), 'pull-test-'));
let registry: TestRegistry;
let store: ImageStore;

before(async () => {
  registry = await startRegistry(join(directory, 'registry'));
  store = await openImageStore({ clock: systemClock, root: join(directory, 'store') });
});

after(async () => {
  await store.close();
  await registry.stop();
  rmSync(directory, { recursive: true, force: true });
});

test('pulls an image and gives a container a root of its own', async () => {
  const upper = tarOf([
    { path: 'etc/.wh.group' },
    { path: 'etc/hello', content: 'from the image' },
    { path: 'var/', type: 'directory' },
    { path: 'var/.wh..wh..opq' },
  ]);
  const lower = tarOf([{ path: 'var/old', content: 'x' }]);
  const name = `${registry.host}/shop/web:1`;
  await publish(directory, imageOf([busyboxLayer(), lower, upper], { config: { Cmd: ['sh'] } }), name);

  const image = await store.pull(name);
  assert.deepEqual(image.repoTags, [name]);
  assert.deepEqual(image.config.config?.Cmd, ['sh']);
  assert.equal(store.resolve(name)?.id, image.id);
  assert.equal(store.resolve(image.id.slice(7, 19))?.id, image.id);

  const root = await store.prepareRoot('one', image.id);
  try {
    assert.equal(readFileSync(join(root.path, 'etc/hello'), 'utf8'), 'from the image');
    assert.deepEqual(readdirSync(join(root.path, 'etc')).toSorted(), ['hello', 'passwd']);
    assert.deepEqual(readdirSync(join(root.path, 'var')), []);
    assert.equal(lstatSync(join(root.path, 'tmp')).mode & 0o7777, 0o1777);
    writeFileSync(join(root.path, 'etc/mine'), 'kept');
    await store.releaseRoot('one');
    await store.prepareRoot('one', image.id);
    assert.equal(readFileSync(join(root.path, 'etc/mine'), 'utf8'), 'kept');
  } finally {
    await store.removeRoot('one');
  }
});
