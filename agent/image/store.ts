import { closeSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../proto/base/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { readTextIfReadable, tryLock, writeFileAtomic } from '../host/index.ts';
import type { RootDriver } from './drivers/driver.ts';
import { importImage } from './archive/import.ts';
import { receiveArchive } from './archive/incoming.ts';
import { loadImages } from './archive/load.ts';
import { saveImages } from './archive/save.ts';
import { sendArchive } from './archive/stream.ts';
import { blobTransfers } from './blob-transfer.ts';
import { commitContainer, containerChanges, requireRoot } from './commit.ts';
import { btrfsDriver } from './drivers/btrfs.ts';
import { overlayDriver } from './drivers/overlay.ts';
import { vfsDriver } from './drivers/vfs.ts';
import { historyOf } from './history.ts';
import { pushImage } from './push.ts';
import { normalize, parseReference, storedName } from './reference.ts';
import { checkLogin, describeRemote, listVersions, searchRepositories } from './remote.ts';
import { pruneImages, removeImage } from './remove.ts';
import { squashImage, squashPrefix } from './squash.ts';
import { nameImage } from './tag.ts';
import { toByteString, toText } from './tar/entry.ts';
import { packTree } from './tree/pack.ts';
import { cleanPath } from './tree/paths.ts';
import { diskUsage, writableBytes } from './usage.ts';
import { pullImage } from './pull.ts';
import { BlobStore } from './store/blobs.ts';
import { Catalog } from './store/catalog.ts';
import { collectGarbage } from './store/collect.ts';
import { Durability } from './store/durability.ts';
import { LayerStore } from './store/layers.ts';
import { assembleImage } from './store/create-image.ts';
import { Pins, withErrorContext } from './store/context.ts';
import type { StoreContext } from './store/context.ts';
import { repairAfterPowerCut } from './store/repair.ts';
import { requireImage, resolveImage } from './store/resolve.ts';
import { RootStore } from './store/roots.ts';
import type { TreeLimits } from './tree/writer.ts';
import type { Image, ImageLog, ImageStore, ImageStoreOptions, StorageDriverName, UnpackLimits } from './types.ts';
import { WorkerPool } from './work/worker-pool.ts';

const silent: ImageLog = { warn: () => undefined };

function driverOf(name: StorageDriverName, root: string, helpers: WorkerPool): RootDriver {
  switch (name) {
    case 'overlay':
      return overlayDriver;
    case 'vfs':
      return vfsDriver(helpers);
    case 'btrfs':
      return btrfsDriver(root, helpers);
  }
}

/** Far above real layers, far below what fills a host's inodes. */
function limitsOf(limits: UnpackLimits = {}): TreeLimits {
  return {
    entriesMax: limits.layerEntriesMax ?? 2_000_000,
    bytesMax: limits.layerBytesMax ?? 128 * 2 ** 30,
    allowDevices: limits.allowDevices ?? true,
    allowAbsoluteNames: limits.allowAbsoluteNames ?? false,
  };
}

/**
 * Opens the store, repairs interrupted operations and collects garbage. Throws `conflict` if another process has it open, and
 * `failedPrecondition` if the driver does not work there.
 */
export async function openImageStore(options: ImageStoreOptions): Promise<ImageStore> {
  const { root, log = silent, clock = systemClock } = options;
  mkdirSync(root, { recursive: true, mode: 0o711 });
  const lock = lockStore(root);
  try {
    const helpers = new WorkerPool(clock);
    const driver = await chooseDriver(root, options.driver, helpers);
    const blobs = new BlobStore(root);
    const layers = new LayerStore(root);
    const catalog = new Catalog(root, blobs, layers, clock);
    const roots = new RootStore(root, layers, driver);
    const parts: StoreContext = {
      blobs,
      layers,
      catalog,
      roots,
      log,
      clock,
      helpers,
      durability: new Durability(root, clock, log),
      pins: new Pins(),
      registries: options.registries ?? {},
      limits: limitsOf(options.limits),
    };
    await restore(parts);
    return makeStore(parts, lock);
  } catch (error) {
    closeSync(lock);
    throw error;
  }
}

/** Loads and repairs the state that an earlier process left. */
async function restore(parts: StoreContext): Promise<void> {
  const { blobs, layers, catalog, roots, durability, log } = parts;
  await blobs.open();
  await layers.open((layer) => blobs.has(layer.blob.digest));
  const damagedSince = durability.damagedSince();
  if (damagedSince !== undefined) await repairAfterPowerCut(parts, damagedSince);
  durability.takeOver();
  catalog.open(log);
  catalog.normalizeNames((name) => storedName(normalize(parseReference(name), parts.registries)));
  await roots.open();
  // Left by an interrupted squash.
  const rubbish = roots.all().filter(({ containerId }) => containerId.startsWith(squashPrefix));
  await Promise.all(rubbish.map(({ containerId }) => roots.remove(containerId)));
  await collectGarbage(parts);
}

function lockStore(root: string): number {
  const descriptor = openSync(join(root, 'lock'), 'a', 0o600);
  if (tryLock(descriptor)) return descriptor;
  closeSync(descriptor);
  throw new AppError('conflict', `image store ${root} is in use by another process`);
}

/** Layers are the same for all drivers, but containers' roots are not: a store keeps its driver. */
async function chooseDriver(
  root: string,
  wanted: StorageDriverName | undefined,
  helpers: WorkerPool,
): Promise<RootDriver> {
  const path = join(root, 'driver');
  const stored = readTextIfReadable(path)?.trim();
  const name = wanted ?? (stored === undefined ? 'overlay' : driverName(stored));
  if (stored !== undefined && stored !== name) {
    throw new AppError(
      'failedPrecondition',
      `image store ${root} was created with the ${stored} driver: set storageDriver to match, or use another stateDirectory`,
    );
  }
  const driver = driverOf(name, root, helpers);
  if (stored === undefined) {
    await driver.check(root);
    await writeFileAtomic(path, name);
  }
  return driver;
}

function driverName(text: string): StorageDriverName {
  if (text === 'overlay' || text === 'vfs' || text === 'btrfs') return text;
  throw new AppError('invalid', `unknown storage driver "${text}"`);
}

function makeStore(parts: StoreContext, lock: number): ImageStore {
  return {
    resolve: (reference) => resolveImage(parts, reference),
    inspect: (reference) => requireImage(parts, reference),
    list: ({ all = false } = {}) => listImages(parts, all),
    history: (reference) => historyOf(requireImage(parts, reference)),
    tag: (source, target) => parts.durability.during(() => nameImage(parts, requireImage(parts, source).id, target)),
    remove: async (reference, options = {}) => {
      const removed = await removeImage(parts, reference, options);
      await collectGarbage(parts);
      await parts.catalog.settle();
      return removed;
    },
    prune: async (options = {}) => {
      const removed = await pruneImages(parts, options);
      const reclaimed = await collectGarbage(parts);
      await parts.catalog.settle();
      return { removed, ...reclaimed };
    },
    markUsed: (ids, nowMs) => {
      const used = new Set([...ids, ...parts.roots.all().map(({ imageId }) => imageId)]);
      for (const id of used) parts.catalog.markUsed(id, nowMs);
    },
    rootBytes: (containerId) => writableBytes(parts, containerId),
    diskUsage: () => diskUsage(parts),
    garbageCollect: () => collectGarbage(parts),
    close: async () => {
      parts.durability.close();
      await parts.helpers.close();
      closeSync(lock);
    },
    ...transfers(parts),
    ...blobTransfers(parts),
    ...containerRoots(parts),
    ...buildTools(parts),
  };
}

function transfers(
  parts: StoreContext,
): Pick<
  ImageStore,
  'pull' | 'push' | 'checkLogin' | 'search' | 'listVersions' | 'describeRemote' | 'save' | 'load' | 'import'
> {
  return {
    pull: (reference, options = {}) => cleaning(parts, () => pullImage(parts, reference, options)),
    push: (reference, options = {}) => parts.durability.during(() => pushImage(parts, reference, options)),
    checkLogin: (registry, auth) => checkLogin(parts, registry, auth),
    search: (term, options = {}) => searchRepositories(parts, term, options),
    listVersions: (reference, options = {}) => listVersions(parts, reference, options),
    describeRemote: (reference, options = {}) => describeRemote(parts, reference, options),
    save: (references, output) => saveImages(parts, references, output),
    load: (input, { platform } = {}) => cleaning(parts, () => loadImages(parts, input, platform)),
    import: (input, options = {}) => cleaning(parts, () => importImage(parts, input, options)),
  };
}

type Roots = Pick<
  ImageStore,
  'rootIds' | 'prepareRoot' | 'visitRoot' | 'releaseRoot' | 'removeRoot' | 'commit' | 'diff' | 'exportRoot'
>;

function containerRoots(parts: StoreContext): Roots {
  return {
    prepareRoot: async (containerId, imageId, options = {}) => {
      // The image may be gone by now (`rmi --force`): its layers stay as long as the root.
      const known = parts.roots.get(containerId);
      if (known !== undefined && known.imageId === imageId) return { path: await parts.roots.prepare(known) };
      const image = requireImage(parts, imageId);
      const top = image.layers.at(-1)?.chainId ?? '';
      return await parts.pins.during(async (pin) => {
        for (const { chainId } of image.layers) pin(chainId);
        return { path: await parts.roots.prepare({ containerId, imageId: image.id, top, ...options }) };
      });
    },
    visitRoot: (containerId) => parts.roots.visit(requireRoot(parts, containerId)),
    rootIds: () => parts.roots.all().map(({ containerId }) => containerId),
    releaseRoot: (containerId) => parts.roots.release(containerId),
    removeRoot: (containerId) => parts.roots.remove(containerId),
    commit: (containerId, options = {}) => cleaning(parts, () => commitContainer(parts, containerId, options)),
    diff: (containerId) => containerChanges(parts, containerId),
    exportRoot: async (containerId, output) => {
      const root = requireRoot(parts, containerId);
      const { path, leave } = await parts.roots.visit(root);
      try {
        await sendArchive(packTree(path, { idMap: root.idMap }), output);
      } finally {
        await leave();
      }
    },
  };
}

function buildTools(
  parts: StoreContext,
): Pick<ImageStore, 'create' | 'squash' | 'copyFiles' | 'digestFiles' | 'unpackArchive'> {
  const { helpers, blobs, limits } = parts;
  return {
    create: (request) => parts.durability.during(() => assembleImage(parts, request)),
    squash: (image, onto) => cleaning(parts, () => squashImage(parts, image, onto)),
    copyFiles: async (containerId, { signal, ...request }) => {
      const root = requireRoot(parts, containerId);
      const target = parts.roots.driver.rootPath(parts.roots.place(root));
      const to = cleanPath(toByteString(request.to), true);
      const job = { unpack: false, parents: false, ...request, to: toText(to), toDirectory: request.to.endsWith('/') };
      await using scratch = blobs.incoming();
      await helpers.run('copyFiles', { ...job, target, scratch: scratch.path, limits, idMap: root.idMap }, { signal });
    },
    digestFiles: ({ root, paths, ignore, owners, parents }, signal) =>
      helpers.run('digestFiles', { root, paths, ignore, owners, parents }, { signal }),
    unpackArchive: (input, folder) =>
      withErrorContext('cannot unpack: the archive', async () => {
        await using incoming = blobs.incoming();
        await receiveArchive(input, incoming.path);
        await helpers.run('unpackArchive', { path: incoming.path, folder, limits });
      }),
  };
}

/** After a failure, collects the layers that the operation has already added. */
async function cleaning<T>(parts: StoreContext, work: () => Promise<T>): Promise<T> {
  try {
    return await parts.durability.during(work);
  } catch (error) {
    await collectGarbage(parts);
    throw error;
  }
}

function listImages({ catalog }: StoreContext, all: boolean): Image[] {
  const shown = catalog.all().filter(({ hidden }) => all || !hidden);
  return shown.toSorted((left, right) => ((left.config.created ?? '') < (right.config.created ?? '') ? 1 : -1));
}
