import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createLog, systemClock as clock } from '../../proto/base/index.ts';
import type { FetchContentRequest } from '../../proto/gen/tallship/v1/FetchContentRequest.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { digestOf, hostPlatform } from '../host/index.ts';
import { openImageStore } from '../image/index.ts';
import { imageOf, tarOf } from '../image/testing/images.ts';
import { startScriptedRegistry } from '../image/testing/scripted-registry.ts';
import { ImageFetcher } from '../worker/image-fetcher.ts';
import { Content } from './content.ts';

async function startNode(t: TestContext, peers: readonly Pick<Content, 'read'>[] = []) {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'pulled-images-'));
  const images = await openImageStore({ clock, root: join(stateDirectory, 'images') });
  t.after(() => images.close().then(() => rmSync(stateDirectory, { recursive: true })));
  const content = await Content.open({
    stateDirectory,
    images,
    clock,
    projectRootOf: () => undefined,
    log: createLog({ component: 'test' }),
  });
  async function* fetchContent({ image = '', blobs, attempt }: FetchContentRequest) {
    const peer = peers[attempt];
    if (peer === undefined) throw new AppError('notFound', 'no other node');
    const chunks = await Array.fromAsync(peer.read(image, blobs)).catch((error: unknown) => {
      throw new AppError('unavailable', String(error));
    });
    yield { data: Buffer.concat(chunks) };
  }
  content.setSession({ client: { fetchContent } as never, report: () => undefined });
  const fetch = (reference: string) => new ImageFetcher(images, clock, content).fetch(reference, undefined, t.signal);
  return { images, content, fetch, stateDirectory };
}

test('an image that its registry has lost passes from node to node, and no other image passes for it', async (t) => {
  let isLost = false;
  const registry = await startScriptedRegistry(
    ({ url }, response) => isLost && url !== '/v2/' && !!response.writeHead(404).end(),
  );
  t.after(() => registry.stop());
  const imageWith = (content: string) => imageOf([tarOf([{ path: 'file', content }])]);
  const [real, other] = [imageWith('real'), imageWith('other')];
  const entry = { digest: digestOf(real.manifest), size: real.manifest.length, platform: hostPlatform };
  const index = Buffer.from(JSON.stringify({ schemaVersion: 2, manifests: [entry] }));
  for (const [tag, image] of Object.entries({ real, other, index: { ...real, manifest: index } }))
    registry.add(tag, image);
  const nameOf = (body: Buffer): string => `${registry.host}/app:1@${digestOf(body)}`;
  const [first, empty] = [await startNode(t), await startNode(t)];
  await first.fetch(nameOf(index));
  await first.fetch(nameOf(other.manifest));
  isLost = true;

  const wrong = { read: (_: string, blobs: readonly string[]) => first.content.read(nameOf(other.manifest), blobs) };
  const misled = await startNode(t, [wrong]);
  await assert.rejects(misled.fetch(nameOf(index)), /cannot pull/);
  assert.deepEqual(misled.images.list(), []);

  await first.images.remove(first.images.resolve(nameOf(other.manifest))?.id ?? '');
  const second = await startNode(t, [empty.content, first.content]);
  await second.fetch(nameOf(index));
  const third = await startNode(t, [second.content]);
  await third.fetch(nameOf(index));
  assert.equal(third.images.resolve(nameOf(index))?.id, first.images.resolve(nameOf(index))?.id);
  assert.deepEqual(readdirSync(join(third.stateDirectory, 'content/blobs')), []);
});
