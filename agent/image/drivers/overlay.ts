import {
  chmodSync,
  chownSync,
  existsSync,
  lutimesSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import {
  Descriptor,
  diskFileOptions,
  hostOwner,
  makeDiskFile,
  mount,
  mountIdMapped,
  mountInfo,
  openUserNamespace,
  runOrThrow,
  unmount,
  unmountDisk,
} from '../../host/index.ts';
import type { RootDriver, RootLocation } from './driver.ts';

/** mount(2) takes one page of options; this much is left for the layers. */
const lowerBytesMax = 3500;

/**
 * With these features on, a renamed directory or a chmod would leave metadata in the upper directory that a commit cannot turn
 * into a layer.
 */
const features = 'index=off,redirect_dir=off,metacopy=off';

export const overlayDriver: RootDriver = { check, prepare, remount, release, remove, rootPath, changesPath };

function rootPath({ directory }: RootLocation): string {
  return join(directory, 'root');
}

function changesPath(location: RootLocation): string {
  return join(writableDirectory(location), 'upper');
}

/** A container with a size limit writes to its own loop device, which stays mounted while the container exists. */
function writableDirectory({ directory, sizeBytes }: RootLocation): string {
  return sizeBytes === undefined ? directory : join(directory, 'disk');
}

async function remount(location: RootLocation): Promise<void> {
  const { directory, sizeBytes } = location;
  const disk = writableDirectory(location);
  if (sizeBytes === undefined || isMountPoint(disk)) return;
  const file = join(directory, 'disk.img');
  if (!existsSync(file)) await makeDiskFile(file, sizeBytes);
  mkdirSync(disk, { recursive: true });
  await runOrThrow('mount', ['-t', 'ext4', '-o', diskFileOptions.join(','), file, disk]);
}

async function check(root: string): Promise<void> {
  const directory = join(root, 'overlay-check');
  const location = { directory, lower: [join(directory, 'lower')] };
  try {
    mkdirSync(join(directory, 'lower'), { recursive: true });
    await prepare(location);
  } catch (error) {
    const text = `the overlay storage driver does not work in ${root}: ${toAppError(error).message}; set the driver to vfs or btrfs, or use another file system`;
    throw new AppError('failedPrecondition', text, error);
  } finally {
    await remove(location);
    await rm(directory, { recursive: true, force: true });
  }
}

async function prepare(location: RootLocation): Promise<{ path: string; mounted: boolean }> {
  const path = rootPath(location);
  if (isMountPoint(path)) return { path, mounted: false };
  await remount(location);
  const upper = changesPath(location);
  const work = join(writableDirectory(location), 'work');
  if (!existsSync(upper)) makeUpper(location, upper);
  mkdirSync(work, { recursive: true });
  mkdirSync(path, { recursive: true });
  await mountLayers(location, path, `upperdir=${escaped(upper)},workdir=${escaped(work)},${features}`);
  return { path, mounted: true };
}

/** The overlay's root takes its owner, mode and times from the upper directory, so they are copied from the image. */
function makeUpper({ lower, idMap }: RootLocation, upper: string): void {
  const fresh = `${upper}.new`;
  rmSync(fresh, { recursive: true, force: true });
  mkdirSync(fresh, { recursive: true });
  const top = lower[0];
  const stat = statSync(top ?? fresh);
  const { uid, gid } = hostOwner(stat, idMap);
  chownSync(fresh, uid, gid);
  chmodSync(fresh, stat.mode & 0o7777);
  lutimesSync(fresh, stat.atime, stat.mtime);
  renameSync(fresh, upper);
}

async function mountLayers(location: RootLocation, path: string, options: string): Promise<void> {
  const { directory, lower, idMap } = location;
  const empty = join(directory, 'empty');
  if (lower.length === 0) mkdirSync(empty, { recursive: true });
  const layers = lower.length === 0 ? [empty] : lower;
  if (idMap === undefined) return mountOverlay(layers, path, options);
  // Each layer is mounted with the owners that the container's user namespace gives its files.
  using userNamespace = new Descriptor(await openUserNamespace(idMap));
  const mapped: string[] = [];
  try {
    for (const [index, layer] of layers.entries()) {
      const target = join(directory, 'mapped', String(index));
      mkdirSync(target, { recursive: true });
      mountIdMapped(layer, target, userNamespace.fd);
      mapped.push(target);
    }
    mountOverlay(mapped, path, options);
  } finally {
    // The overlay mount keeps its own references to the layers.
    for (const layer of mapped) unmount(layer, { lazy: true, missingOk: true });
  }
}

/** An agent that crashed while mounting may have left idmapped layers mounted. Deleting through them would destroy shared layers. */
function dropMappedLayers(directory: string): void {
  const mapped = join(directory, 'mapped');
  if (!existsSync(mapped)) return;
  for (const { mountPoint } of mountInfo()) if (dirname(mountPoint) === mapped) unmount(mountPoint, { lazy: true });
}

function mountOverlay(layers: readonly string[], path: string, options: string): void {
  const whole = layers.map(escaped).join(':');
  if (whole.length <= lowerBytesMax) return mount('overlay', path, 'overlay', 0, `lowerdir=${whole},${options}`);
  // All layers have one parent directory, whose path through a descriptor is shorter.
  using parent = new Descriptor(openSync(dirname(layers[0] ?? ''), 'r'));
  const short = layers.map((layer) => `/proc/self/fd/${parent.fd}/${basename(layer)}`).join(':');
  mount('overlay', path, 'overlay', 0, `lowerdir=${short},${options}`);
}

/** Overlayfs separates options by commas and layers by colons. */
function escaped(path: string): string {
  return path.replace(/[\\:,]/g, '\\$&');
}

function isMountPoint(path: string): boolean {
  const own = statSync(path, { throwIfNoEntry: false });
  return own !== undefined && own.dev !== statSync(dirname(path)).dev;
}

async function release(location: RootLocation): Promise<void> {
  const path = rootPath(location);
  if (isMountPoint(path)) await unmountDisk(path);
}

async function remove(location: RootLocation): Promise<void> {
  await release(location);
  const disk = join(location.directory, 'disk');
  if (existsSync(disk)) await unmountDisk(disk);
  dropMappedLayers(location.directory);
  // Overlayfs leaves a directory with mode 0 in `work`, which root can still delete.
  const parts = ['root', 'work', 'upper', 'upper.new', 'empty', 'mapped', 'disk', 'disk.img'];
  await Promise.all(parts.map((part) => rm(join(location.directory, part), { recursive: true, force: true })));
}
