import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import fs, { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createLog, VirtualClock } from '../../../proto/base/index.ts';
import type { Image } from '../../image/index.ts';
import { DiskMonitor } from './monitor.ts';
import { measurePrunable, type PrunableOptions } from './prunable.ts';

/** An image from a registry, with a shared base layer of 1000 bytes and a layer of its own. */
function image(id: string, size: number, fields: Partial<Image> = {}): Image {
  const layers = [
    { chainId: 'base', diffId: '', size: 1000 },
    { chainId: id, diffId: '', size },
  ];
  const names = { repoTags: [id], repoDigests: [`${id}@sha256:1`] };
  return {
    id,
    ...names,
    layers,
    size,
    config: {} as Image['config'],
    parent: '',
    hidden: false,
    lastTaggedMs: 0,
    ...fields,
  };
}

function manifestOf(id: string): object {
  return { kind: 'image', config: { digest: id, size: 1 }, layers: [] };
}

function measure(images: Image[], containers: object[] = [], cache: object[] = []): Promise<number | undefined> {
  const options = {
    images: {
      list: () => images,
      resolve: (name: string) => images.find(({ id }) => id === name),
      exportBlobs: (id: string, use: (manifest: object) => unknown) => use(manifestOf(id)),
    },
    runtime: { list: () => containers },
    builder: { cache: { usage: async () => cache } },
    retained: async () => ['service'],
  };
  return measurePrunable(options as unknown as PrunableOptions, new AbortController().signal);
}

test('only the layers and cache that nothing needs count as prunable', async () => {
  const built = image('built', 2, { repoDigests: [], clusterUsedMs: 1 });
  assert.equal(await measure([image('old', 1), built]), 1003);
  const cache = [{ bytes: 16 }, { bytes: 32, inUse: true }, { bytes: 64, shared: true }];
  const task = { imageId: 'used', pid: 0, config: { taskId: 't' } };
  assert.equal(await measure([image('old', 1), built, image('service', 4), image('used', 8)], [task], cache), 19);
});

test("nothing counts as prunable if the prune would delete a user's own image or container", async () => {
  const own = image('own', 2, { repoDigests: [] });
  assert.equal(await measure([image('old', 1), own]), undefined);
  assert.equal(await measure([image('old', 1), own], [{ imageId: 'own', pid: 7, config: {} }]), 1);
  assert.equal(await measure([image('old', 1), own], [{ imageId: 'own', pid: 0, config: {} }]), undefined);
});

test("a user's image does not count as being in a registry because a service ran it as the cluster's content", async () => {
  const content = `own@sha256:${hash('sha256', JSON.stringify(manifestOf('own')))}`;
  assert.equal(await measure([image('own', 2, { repoDigests: [content] })]), undefined);
  assert.equal(await measure([image('own', 2, { repoDigests: [content, 'own@sha256:1'] })]), 1002);
});

test('a node reports what a prune frees only if that ends the pressure on the fullest file system', async (t) => {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'ts-prunable-'));
  for (const name of ['images', 'volumes']) mkdirSync(join(stateDirectory, name));
  const real = { type: 0xef53, bsize: 1, files: 0, ffree: 0 };
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    rmSync(stateDirectory, { recursive: true });
  });
  const reported = async (free: { images: number; volumes: number }, bytes: number): Promise<number | undefined> => {
    t.mock.method(fs, 'statfsSync', (path: string) =>
      path.endsWith('volumes')
        ? { ...real, blocks: 1001, bfree: free.volumes, bavail: free.volumes }
        : { ...real, blocks: 1000, bfree: free.images, bavail: free.images },
    );
    syncBuiltinESMExports();
    const clock = new VirtualClock();
    const monitor = new DiskMonitor({
      stateDirectory,
      disk: { collectImages: false, unusedImageHours: 1 },
      collector: { collect: async () => undefined },
      prunable: async () => bytes,
      onChange: () => undefined,
      clock,
      log: createLog({ component: 'test', level: 'silent' }),
    });
    await monitor.start();
    await clock.advance(1000);
    await monitor.stop();
    return monitor.prunableUsage()?.prunableBytes;
  };
  assert.equal(await reported({ images: 50, volumes: 500 }, 80), 80);
  assert.equal(await reported({ images: 50, volumes: 500 }, 70), undefined);
  assert.equal(await reported({ images: 50, volumes: 90 }, 80), undefined);
  assert.equal(await reported({ images: 150, volumes: 140 }, 80), undefined);
  assert.equal(await reported({ images: 500, volumes: 600 }, 80), undefined);
});
