import { hostPlatform } from '../../host/index.ts';
import { addLayer, createImage, isEmptyLayer, plainLayerType, withStep } from '../store/create-image.ts';
import { withErrorContext } from '../store/context.ts';
import type { StoreContext } from '../store/context.ts';
import { withName } from '../tag.ts';
import type { Image, ImageConfig, ImportOptions } from '../types.ts';
import { receiveArchive } from './incoming.ts';

/** Creates a single-layer image from the archive of a root file system. */
export async function importImage(
  store: StoreContext,
  input: NodeJS.ReadableStream,
  options: ImportOptions,
): Promise<Image> {
  return await withErrorContext('cannot import an image: the archive', () =>
    store.pins.during(async (pin) => {
      await using incoming = store.blobs.incoming();
      const { size, digest } = await receiveArchive(input, incoming.path);
      pin(digest);
      store.blobs.adopt(incoming.path, digest);
      const blob = { mediaType: plainLayerType, digest, size };
      if (!isEmptyLayer(digest)) pin((await addLayer(store, [], { diffId: digest, blob })).chainId);
      const created = new Date(store.clock.now()).toISOString();
      const start: ImageConfig = {
        ...(options.platform ?? hostPlatform),
        config: options.config ?? {},
        rootfs: { type: 'layers', diff_ids: [] },
      };
      const config = withStep(start, { created, comment: options.message ?? 'Imported from -' }, digest);
      const image = await createImage(store, pin, { config, parent: '', hidden: false });
      return await withName(store, image, options.reference);
    }),
  );
}
