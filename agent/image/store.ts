import { closeSync, lstatSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import { tryLock, writeFileAtomic } from '../host/index.ts';
import type { RootDriver } from './drivers/driver.ts';
import { importImage } from './archive/import.ts';
import { receiveArchive } from './archive/incoming.ts';
import { loadImages } from './archive/load.ts';
import { saveImages, wantedImages } from './archive/save.ts';
import { sendArchive } from './archive/stream.ts';
import { blobTransfers } from './blob-transfer.ts';
import { commitContainer, containerChanges, requireRoot } from './commit.ts';
import { btrfsDriver } from './drivers/btrfs.ts';
import { overlayDriver } from './drivers/overlay.ts';
import { vfsDriver } from './drivers/vfs.ts';
import { historyOf } from './history.ts';
import { pushImage } from './push.ts';
import { normalize, parseReference, storedName } from './reference.ts';
import { checkLogin, describeRemote, listVersions, searchRepositories, type DescriptionCache } from './remote.ts';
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

function driverOf(name: StorageDriverName, root: string, workers: WorkerPool): RootDriver {
  switch (name) {
    case 'overlay':
      return overlayDriver;
    case 'vfs':
      return vfsDriver(workers);
    case 'btrfs':
      return btrfsDriver(root, workers);
  }
}

/** The limits for unpacking a layer. The defaults are far above any real layer, and far below what would exhaust a host's inodes. */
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
  const { root, log = silent, clock } = options;
  mkdirSync(root, { recursive: true, mode: 0o711 });
  const lock = lockStore(root);
  try {
    const workers = new WorkerPool(clock);
    const driver = await chooseDriver(root, options.driver, workers);
    const blobs = new BlobStore(root);
    const layers = new LayerStore(root);
    const catalog = new Catalog(root, blobs, layers, clock);
    const roots = new RootStore(root, layers, driver);
    const store: StoreContext = {
      blobs,
      layers,
      catalog,
      roots,
      log,
      clock,
      workers,
      durability: new Durability(root, clock, log),
      pins: new Pins(),
      registries: options.registries ?? {},
      limits: limitsOf(options.limits),
    };
    await restore(store);
    return makeStore(store, lock);
  } catch (error) {
    closeSync(lock);
    throw error;
  }
}

/** Loads and repairs the state that an earlier process left. */
async function restore(store: StoreContext): Promise<void> {
  const { blobs, layers, catalog, roots, durability, log } = store;
  await blobs.open();
  await layers.open((layer) => blobs.has(layer.blob.digest));
  const damagedSince = durability.damagedSince();
  if (damagedSince !== undefined) await repairAfterPowerCut(store, damagedSince);
  durability.takeOver();
  catalog.open(log);
  catalog.normalizeNames((name) => storedName(normalize(parseReference(name), store.registries)));
  await roots.open();
  // Remove the temporary roots that an interrupted squash left.
  const leftovers = roots.all().filter(({ containerId }) => containerId.startsWith(squashPrefix));
  await Promise.all(leftovers.map(({ containerId }) => roots.remove(containerId)));
  await collectGarbage(store);
}

function lockStore(root: string): number {
  const descriptor = openSync(join(root, 'lock'), 'a', 0o600);
  if (tryLock(descriptor)) return descriptor;
  closeSync(descriptor);
  throw new AppError('conflict', `image store ${root} is in use by another process`);
}

/**
 * Selects the storage driver. An existing store must keep its driver, because the layout of container roots differs between drivers,
 * although that of layers does not.
 */
async function chooseDriver(
  root: string,
  wanted: StorageDriverName | undefined,
  workers: WorkerPool,
): Promise<RootDriver> {
  const path = join(root, 'driver');
  const stored = lstatSync(path, { throwIfNoEntry: false }) && readFileSync(path, 'utf8').trim();
  const name = wanted ?? (stored === undefined ? 'overlay' : driverName(stored));
  if (stored !== undefined && stored !== name) {
    throw new AppError(
      'failedPrecondition',
      `image store ${root} was created with the ${stored} driver: set storageDriver to match, or use another stateDirectory`,
    );
  }
  const driver = driverOf(name, root, workers);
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

function makeStore(store: StoreContext, lock: number): ImageStore {
  return {
    resolve: (reference) => resolveImage(store, reference),
    inspect: (reference) => requireImage(store, reference),
    list: ({ all = false } = {}) => listImages(store, all),
    history: (reference) => historyOf(requireImage(store, reference)),
    tag: (source, target) => store.durability.during(() => nameImage(store, requireImage(store, source).id, target)),
    remove: async (reference, options = {}) => {
      const removed = await removeImage(store, reference, options);
      await collectGarbage(store);
      await store.catalog.settle();
      return removed;
    },
    prune: async (options = {}) => {
      const removed = await pruneImages(store, options);
      const reclaimed = await collectGarbage(store);
      await store.catalog.settle();
      return { removed, ...reclaimed };
    },
    markUsed: (ids, nowMs) => {
      const used = new Set([...ids, ...store.roots.all().map(({ imageId }) => imageId)]);
      for (const id of used) store.catalog.markUsed(id, nowMs);
    },
    rootBytes: (containerId) => writableBytes(store, containerId),
    diskUsage: () => diskUsage(store),
    garbageCollect: () => collectGarbage(store),
    close: async () => {
      store.durability.close();
      await store.workers.close();
      closeSync(lock);
    },
    ...transfers(store),
    ...blobTransfers(store),
    ...containerRoots(store),
    ...buildTools(store),
  };
}

function transfers(
  store: StoreContext,
): Pick<
  ImageStore,
  | 'pull'
  | 'push'
  | 'checkLogin'
  | 'search'
  | 'listVersions'
  | 'describeRemote'
  | 'save'
  | 'imagesToSave'
  | 'load'
  | 'import'
> {
  const descriptions: DescriptionCache = new Map();
  return {
    pull: (reference, options = {}) => collectingOnFailure(store, () => pullImage(store, reference, options)),
    push: (reference, options = {}) => store.durability.during(() => pushImage(store, reference, options)),
    checkLogin: (registry, auth) => checkLogin(store, registry, auth),
    search: (term, options = {}) => searchRepositories(store, term, options),
    listVersions: (reference, options = {}) => listVersions(store, reference, options),
    describeRemote: (reference, options = {}) => describeRemote(store, descriptions, reference, options),
    imagesToSave: (references) => [...wantedImages(store, references).keys()],
    save: (references, output) => saveImages(store, references, output),
    load: (input, { platform } = {}) => collectingOnFailure(store, () => loadImages(store, input, platform)),
    import: (input, options = {}) => collectingOnFailure(store, () => importImage(store, input, options)),
  };
}

type Roots = Pick<
  ImageStore,
  'rootIds' | 'prepareRoot' | 'visitRoot' | 'releaseRoot' | 'removeRoot' | 'commit' | 'diff' | 'exportRoot'
>;

function containerRoots(store: StoreContext): Roots {
  return {
    prepareRoot: async (containerId, imageId, options = {}) => {
      // Reuse an existing root without looking up its image, which `rmi --force` may have removed. The layers stay as long as the root
      // exists.
      const known = store.roots.get(containerId);
      if (known !== undefined && known.imageId === imageId) return { path: await store.roots.prepare(known) };
      const image = requireImage(store, imageId);
      const top = image.layers.at(-1)?.chainId ?? '';
      return await store.pins.during(async (pin) => {
        for (const { chainId } of image.layers) pin(chainId);
        return { path: await store.roots.prepare({ containerId, imageId: image.id, top, ...options }) };
      });
    },
    visitRoot: (containerId) => store.roots.visit(requireRoot(store, containerId)),
    rootIds: () => store.roots.all().map(({ containerId }) => containerId),
    releaseRoot: (containerId) => store.roots.release(containerId),
    removeRoot: (containerId) => store.roots.remove(containerId),
    commit: (containerId, options = {}) =>
      collectingOnFailure(store, () => commitContainer(store, containerId, options)),
    diff: (containerId) => containerChanges(store, containerId),
    exportRoot: async (containerId, output) => {
      const root = requireRoot(store, containerId);
      const { path, leave } = await store.roots.visit(root);
      try {
        await sendArchive(packTree(path, { idMap: root.idMap }), output);
      } finally {
        await leave();
      }
    },
  };
}

function buildTools(
  store: StoreContext,
): Pick<ImageStore, 'create' | 'squash' | 'copyFiles' | 'digestFiles' | 'unpackArchive'> {
  const { workers, blobs, limits } = store;
  return {
    create: (request) => store.durability.during(() => assembleImage(store, request)),
    squash: (image, onto) => collectingOnFailure(store, () => squashImage(store, image, onto)),
    copyFiles: async (containerId, { signal, ...request }) => {
      const root = requireRoot(store, containerId);
      const target = store.roots.driver.rootPath(store.roots.location(root));
      const to = cleanPath(toByteString(request.to), true);
      const job = { unpack: false, parents: false, ...request, to: toText(to), toDirectory: request.to.endsWith('/') };
      await using scratch = blobs.incoming();
      await workers.run('copyFiles', { ...job, target, scratch: scratch.path, limits, idMap: root.idMap }, { signal });
    },
    digestFiles: ({ root, paths, ignore, owners, parents, isPortable }, signal) =>
      workers.run('digestFiles', { root, paths, ignore, owners, parents, isPortable }, { signal }),
    unpackArchive: (input, directory) =>
      withErrorContext('cannot unpack: the archive', async () => {
        await using incoming = blobs.incoming();
        await receiveArchive(input, incoming.path);
        await workers.run('unpackArchive', { path: incoming.path, directory, limits });
      }),
  };
}

/** Runs `work`, and if it fails, garbage collects the layers that it has already added. */
async function collectingOnFailure<T>(store: StoreContext, work: () => Promise<T>): Promise<T> {
  try {
    return await store.durability.during(work);
  } catch (error) {
    await collectGarbage(store);
    throw error;
  }
}

function listImages({ catalog }: StoreContext, all: boolean): Image[] {
  const shown = catalog.all().filter(({ hidden }) => all || !hidden);
  return shown.toSorted((left, right) => ((left.config.created ?? '') < (right.config.created ?? '') ? 1 : -1));
}
