import { hash } from 'node:crypto';
import type { Builder } from '../../build/index.ts';
import type { Image, ImageStore } from '../../image/index.ts';
import type { Container } from '../../runtime/index.ts';
import type { RetainedImages } from './retained.ts';

export interface PrunableOptions {
  readonly images: Pick<ImageStore, 'list' | 'resolve' | 'exportBlobs'>;
  readonly runtime: { list(): readonly Pick<Container, 'imageId' | 'pid' | 'config'>[] };
  readonly builder: { readonly cache: Pick<Builder['cache'], 'usage'> };
  readonly retained: RetainedImages;
}

/**
 * Returns how many bytes of images and build cache `system prune --all` would free at least. Returns undefined if that prune would also
 * delete something that cannot be pulled or built again: a user's stopped container, or a user's image that is in no registry.
 */
export async function measurePrunable(
  { images, runtime, builder, retained }: PrunableOptions,
  signal: AbortSignal,
): Promise<number | undefined> {
  const containers = runtime.list();
  if (containers.some(({ pid, config }) => pid === 0 && !config.taskId)) return undefined;
  const needed = (await retained(false, signal)).map((reference) => images.resolve(reference)?.id);
  const keptIds = new Set([...needed, ...containers.map(({ imageId }) => imageId)]);
  const { kept = [], unused = [] } = Object.groupBy(images.list(), ({ id }) => (keptIds.has(id) ? 'kept' : 'unused'));
  for (const image of unused) if (!(await isReplaceable(images, image))) return undefined;
  const layers = new Map(unused.flatMap((image) => image.layers).map(({ chainId, size }) => [chainId, size]));
  for (const { chainId } of kept.flatMap((image) => image.layers)) layers.delete(chainId);
  const cache = (await builder.cache.usage()).filter(({ inUse, shared }) => !inUse && !shared);
  return [...layers.values(), ...cache.map(({ bytes }) => bytes)].reduce((sum, bytes) => sum + bytes, 0);
}

/** Whether an image came from a registry or from the cluster. An image that a user has built, loaded or committed may be the only copy. */
async function isReplaceable(
  images: PrunableOptions['images'],
  { id, repoDigests, clusterUsedMs }: Image,
): Promise<boolean> {
  if (clusterUsedMs !== undefined) return true;
  if (repoDigests.length === 0) return false;
  // A deploy whose build yields a user's image names it by the digest of its content manifest, which no registry knows.
  const contentHex = await images.exportBlobs(id, async (manifest) => hash('sha256', JSON.stringify(manifest)));
  return repoDigests.some((name) => !name.endsWith(contentHex));
}
