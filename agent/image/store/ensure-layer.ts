import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import type { Digest } from '../digest.ts';
import type { Descriptor } from '../manifest.ts';
import { Semaphore } from '../work/semaphore.ts';
import type { RunOptions } from '../work/worker-pool.ts';
import type { LayerJob, LayerResult, LayerSource } from '../work/layer.ts';
import type { LayerRecord } from './layers.ts';
import type { StoreContext } from './context.ts';

export interface WantedLayer {
  readonly chainId: Digest;
  readonly diffId: Digest;
  readonly blob: Descriptor;
  /** Used when the blob is not on this host yet. */
  readonly source: LayerSource;
  /** Resolves when the layer below is in place; undefined for the lowest. */
  readonly below: Promise<LayerRecord> | LayerRecord | undefined;
}

const lock = new KeyedLock();

/** More at once fill the line no better, but take more memory; the lowest layers go first. */
const unpacking = new Semaphore(4);

/** Makes sure that a layer is unpacked and its blob kept. Two pulls that need the same layer fetch it once. */
export async function ensureLayer(parts: StoreContext, wanted: WantedLayer, options: RunOptions): Promise<LayerRecord> {
  return await lock.run(
    wanted.chainId,
    async () => parts.layers.get(wanted.chainId) ?? (await makeLayer(parts, wanted, options)),
  );
}

/** Unpacks an archive that is a blob already, on top of its parent. */
export async function unpackBlob(
  parts: StoreContext,
  { chainId, diffId, blob }: Pick<WantedLayer, 'chainId' | 'diffId' | 'blob'>,
  parent: LayerRecord | undefined,
): Promise<LayerRecord> {
  const source = { kind: 'file', path: parts.blobs.path(blob.digest) } as const;
  return await ensureLayer(parts, { chainId, diffId, blob, source, below: parent }, {});
}

async function makeLayer(parts: StoreContext, wanted: WantedLayer, options: RunOptions): Promise<LayerRecord> {
  const { blobs, layers } = parts;
  const stored = blobs.has(wanted.blob.digest);
  const blobPath = stored ? '' : blobs.incomingPath();
  const source: LayerSource = stored ? { kind: 'file', path: blobs.path(wanted.blob.digest) } : wanted.source;
  const folder = layers.newDirectory();
  const { digest, size } = wanted.blob;
  const job: LayerJob = {
    source,
    digest,
    size,
    diffId: wanted.diffId,
    blobPath,
    folder: layers.folder({ folder }),
    limits: parts.limits,
  };
  try {
    // Unpacking does not need the layer below; only the finishing touches do.
    const [result, below] = await allOrFirstError([
      unpacking.run(() => parts.helpers.run('unpackLayer', job, options)),
      wanted.below,
    ]);
    const record = { ...wanted, folder, bytes: result.bytes, parent: below?.chainId ?? '' };
    return await finish(parts, record, result, blobPath);
  } catch (error) {
    await layers.discard(folder);
    await blobs.discardIncoming(blobPath);
    throw error;
  }
}

/** Waits for the unpacking also when the layer below has failed: its directory may not vanish under it. */
async function allOrFirstError<A, B>(pair: [Promise<A>, Promise<B> | B]): Promise<[A, B]> {
  await Promise.allSettled(pair);
  return await Promise.all(pair);
}

async function finish(
  { blobs, layers, pins, helpers }: StoreContext,
  made: Omit<LayerRecord, 'blob'> & { readonly blob: Descriptor },
  result: LayerResult,
  blobPath: string,
): Promise<LayerRecord> {
  const { chainId, parent, diffId, folder, bytes } = made;
  if (result.implied.length > 0 && parent !== '') {
    const lower = layers.stack(parent).map((layer) => layers.folder(layer));
    const job = { folder: layers.folder({ folder }), implied: result.implied, lower: lower.toReversed() };
    await helpers.run('adoptImplied', job);
  }
  const blob = { mediaType: made.blob.mediaType, digest: result.digest, size: result.size };
  const record: LayerRecord = { chainId, parent, diffId, folder, bytes, blob };
  await pins.during(async (pin) => {
    pin(result.digest);
    if (blobPath !== '' && !blobs.has(result.digest)) blobs.adopt(blobPath, result.digest);
    layers.add(record);
  });
  await blobs.discardIncoming(blobPath);
  return record;
}
