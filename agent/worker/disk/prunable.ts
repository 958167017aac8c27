import type { Builder } from '../../build/index.ts';
import type { Image, ImageStore } from '../../image/index.ts';
import type { Container } from '../../runtime/index.ts';
import type { RetainedImages } from './retained.ts';

export interface PrunableOptions {
  readonly images: Pick<ImageStore, 'list' | 'resolve'>;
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
  if (!unused.every(isReplaceable)) return undefined;
  const layers = new Map(unused.flatMap((image) => image.layers).map(({ chainId, size }) => [chainId, size]));
  for (const { chainId } of kept.flatMap((image) => image.layers)) layers.delete(chainId);
  const cache = (await builder.cache.usage()).filter(({ inUse, shared }) => !inUse && !shared);
  return [...layers.values(), ...cache.map(({ bytes }) => bytes)].reduce((sum, bytes) => sum + bytes, 0);
}

/** Whether an image came from a registry or from the cluster. An image that a user has built, loaded or committed may be the only copy. */
function isReplaceable({ repoDigests, clusterUsedMs }: Image): boolean {
  return repoDigests.length > 0 || clusterUsedMs !== undefined;
}
