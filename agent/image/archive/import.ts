import { hostPlatform } from '../manifest.ts';
import { addLayer, createImage, isEmptyLayer, plainLayerType, withStep } from '../store/create-image.ts';
import { withErrorContext } from '../store/context.ts';
import type { StoreContext } from '../store/context.ts';
import { nameImage } from '../tag.ts';
import type { Image, ImageConfig, ImportOptions } from '../types.ts';
import { receiveArchive } from './incoming.ts';

/** Makes an image of one layer out of a root file system's archive. */
export async function importImage(
  parts: StoreContext,
  input: NodeJS.ReadableStream,
  options: ImportOptions,
): Promise<Image> {
  return await withErrorContext('cannot import an image: the archive', () =>
    parts.pins.during(async (pin) => {
      const { path, size, digest } = await receiveArchive(parts.blobs, input);
      pin(digest);
      parts.blobs.adopt(path, digest);
      const blob = { mediaType: plainLayerType, digest, size };
      if (!isEmptyLayer(digest)) pin((await addLayer(parts, [], { diffId: digest, blob })).chainId);
      const created = new Date().toISOString();
      const start: ImageConfig = {
        ...(options.platform ?? hostPlatform()),
        config: options.config ?? {},
        rootfs: { type: 'layers', diff_ids: [] },
      };
      const config = withStep(start, { created, comment: options.message ?? 'Imported from -' }, digest);
      const image = await createImage(parts, pin, { config, parent: '', hidden: false });
      if (options.reference === undefined) return image;
      await nameImage(parts, image.id, options.reference);
      return parts.catalog.get(image.id) ?? image;
    }),
  );
}
