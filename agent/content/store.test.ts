import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { systemClock, VirtualClock } from '../../proto/base/index.ts';
import { digestOf } from '../host/index.ts';
import { ContentFetcher } from './fetcher.ts';
import { parseManifest } from './manifest.ts';
import { ContentStore } from './store.ts';
import { manifestOf, storeTree } from './testing/trees.ts';

describe('the content store', () => {
  const root = mkdtempSync(join(tmpdir(), 'content-store-'));
  const open = (name: string): Promise<ContentStore> => ContentStore.open(join(root, name));
  after(() => rmSync(root, { recursive: true }));

  it('keeps shared blobs until their last manifest is dropped, across restarts', async () => {
    const before = await open('shared');
    const first = await storeTree(before, { a: 'shared', b: 'first' });
    const second = await storeTree(before, { a: 'shared' });
    writeFileSync(before.blobPath(digestOf('interrupted')), 'inter');
    const store = await open('shared');
    await store.drop(first);
    assert.deepEqual(readdirSync(join(root, 'shared/blobs')), [digestOf('shared').slice(7)]);
    await store.drop(second);
    assert.deepEqual(readdirSync(join(root, 'shared/blobs')), []);
  });

  it('serves only the blobs of the requested manifest', async () => {
    const store = await open('private');
    const digest = await storeTree(store, { a: 'public' });
    await storeTree(store, { a: 'password' });
    await assert.rejects(store.read(digest, [digestOf('password')]).next(), { code: 'forbidden' });
  });

  it('does not commit a manifest without its blobs', async () => {
    await using ingest = (await open('partial')).ingest(manifestOf({ a: 'text' }));
    await assert.rejects(ingest.commit(), /is missing/);
  });

  it('refuses manifests whose paths leave the root', () => {
    for (const tree of [{ '../a': 'x' }, { '/a': 'x' }, { link: '->..', 'link/a': 'x' }, { '': '->..' }]) {
      assert.throws(() => parseManifest(manifestOf(tree)), { code: 'invalid' });
    }
  });

  it('fetches only missing blobs, and turns to the next holder when one is corrupt', async () => {
    const [corrupt, intact, store] = await Promise.all([open('corrupt'), open('intact'), open('fetching')]);
    const tree = { a: 'known', b: 'new', c: 'damaged', d: '' };
    await storeTree(store, { a: 'known' });
    await storeTree(corrupt, tree);
    const digest = await storeTree(intact, tree);
    writeFileSync(corrupt.blobPath(digestOf('damaged')), 'DAMAGED');
    const requests: string[][] = [];
    const fetcher = new ContentFetcher({
      store,
      findLocal: () => undefined,
      clock: systemClock,
      signal: new AbortController().signal,
      async *request({ blobs, attempt }) {
        requests.push(blobs);
        for await (const data of (attempt === 0 ? corrupt : intact).read(digest, blobs)) yield { data };
      },
    });
    await Promise.all([fetcher.fetch(digest), fetcher.fetch(digest)]);
    assert.deepEqual(requests, [[digest], ['new', 'damaged', ''].map(digestOf), ['damaged', ''].map(digestOf)]);
    assert.equal(readFileSync(store.blobPath(digestOf('damaged')), 'utf8'), 'damaged');
  });

  it('gives up a stalled transfer, and retries for longer than an election takes', async () => {
    const clock = new VirtualClock(0);
    const startedMs: number[] = [];
    const fetcher = new ContentFetcher({
      store: await open('stalled'),
      findLocal: () => undefined,
      clock,
      signal: new AbortController().signal,
      async *request({ attempt }, signal) {
        startedMs.push(clock.now());
        yield { data: Buffer.from('{') };
        if (attempt === 0) await once(signal, 'abort');
        throw new Error('no leader');
      },
    });
    const failed = assert.rejects(fetcher.fetch(digestOf('anything')), /no leader/);
    await clock.advance(60_000);
    await failed;
    assert.deepEqual(startedMs.slice(0, 3), [0, 20_060, 20_180]);
    assert.ok((startedMs.at(-1) ?? 0) > 30_000);
  });
});
