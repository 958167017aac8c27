import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { createLog, systemClock as clock } from '../../../proto/base/index.ts';
import { openBuilder, type Builder } from '../../build/index.ts';
import { forCluster, openImageStore, type ImageStore } from '../../image/index.ts';
import { tarOf } from '../../image/testing/images.ts';
import { ImageCollector } from './collector.ts';
import { margins, shortageOf, type Space } from './space.ts';

const hourMs = 3600_000;
const log = createLog({ component: 'disk', level: 'error' });
const gibibytes = (blocks: number, bavail: number): Space => ({ bsize: 2 ** 30, blocks, bavail, files: 0, ffree: 0 });

it('judges large disks by an amount, small ones by a share, and both by inodes', () => {
  assert.equal(shortageOf(gibibytes(4000, 5), undefined, margins.collection), undefined);
  assert.equal(shortageOf(gibibytes(4000, 1.9), undefined, margins.pressure), 'space');
  assert.equal(shortageOf(gibibytes(10, 1.1), undefined, margins.pressure), undefined);
  assert.equal(shortageOf(gibibytes(10, 1.1), undefined, margins.recovery), 'space');
  assert.equal(shortageOf(gibibytes(100, 19), '20%', margins.pressure), 'space');
  assert.equal(shortageOf(gibibytes(100, 0), '0', margins.pressure), undefined);
  assert.equal(shortageOf({ ...gibibytes(100, 50), files: 1000, ffree: 49 }, '5g', margins.pressure), 'inodes');
});

describe('image collection', () => {
  let root: string;
  let images: ImageStore;
  let builder: Builder;

  const open = async (): Promise<void> => {
    images = await openImageStore({ root: join(root, 'images'), driver: 'vfs', clock });
    builder = await openBuilder({
      root: join(root, 'build'),
      images,
      clock,
      log,
      runStep: () => assert.fail('no RUN here'),
    });
  };
  const build = (name: string): Promise<string> => {
    const files = [
      { path: 'Dockerfile', content: 'FROM scratch\nCOPY f /f' },
      { path: 'f', content: name },
    ];
    return builder.buildImage({ context: Readable.from([tarOf(files)]), tags: [name] });
  };
  const deploy = (name: string): Promise<string> => forCluster(() => build(name));
  const names = (): string[] =>
    images
      .list()
      .map(({ repoTags }) => repoTags[0]?.split(':')[0] ?? '')
      .toSorted();
  const collect = (hours: number, needed: string[] | Error, isLow = (): boolean => false): Promise<void> => {
    const retained = (): Promise<string[]> =>
      needed instanceof Error ? Promise.reject(needed) : Promise.resolve(needed);
    const collector = new ImageCollector({
      images,
      builder,
      log,
      retained,
      disk: { collectImages: true, unusedImageHours: 24 },
    });
    return collector.collect({
      nowMs: Date.now() + hours * hourMs,
      isLow: async () => isLow(),
      signal: new AbortController().signal,
    });
  };

  beforeEach(async () => {
    root = mkdtempSync(join(tmpdir(), 'ts-disk-'));
    await open();
  });

  afterEach(async () => {
    await images.close();
    rmSync(root, { recursive: true, force: true });
  });

  it("never takes a user's image, a retained one or one with a container", async () => {
    assert.equal(await build('before'), await deploy('before'));
    assert.equal(await deploy('after'), await build('after'));
    await images.tag(await deploy('tagged'), 'tagged:mine');
    await images.prepareRoot('c1', await deploy('stopped'));
    await images.releaseRoot('c1');
    await deploy('rollback');
    await deploy('unused');
    await collect(1000, ['rollback'], () => true);
    assert.deepEqual(names(), ['after', 'before', 'rollback', 'stopped', 'tagged']);
  });

  it('counts age from the last use, across restarts, and takes nothing without a manager', async () => {
    await deploy('a');
    await deploy('b');
    await collect(20, ['b']);
    await assert.rejects(collect(30, new Error('no manager')));
    assert.deepEqual(names(), ['a', 'b']);
    await images.close();
    await open();
    await collect(30, []);
    assert.deepEqual(names(), ['b']);
    await builder.pruneCache({ all: true, keepShared: true });
    assert.equal(builder.cacheEntries().length, 1);
  });

  it("takes only the cluster's idle images if the list is empty by mistake and the clock is years ahead", async () => {
    await build('mine');
    await images.prepareRoot('c1', await deploy('running'));
    await deploy('rollback');
    await collect(100_000, []);
    await images.releaseRoot('c1');
    assert.deepEqual(names(), ['mine', 'running']);
  });

  it('takes the least recently used while space is low, but not what was just built', async () => {
    for (const name of ['a', 'b', 'c']) await deploy(name);
    await collect(0, [], () => true);
    await collect(1, ['a']);
    await collect(2, [], () => names().length > 2);
    assert.deepEqual(names(), ['a', 'c']);
  });
});
