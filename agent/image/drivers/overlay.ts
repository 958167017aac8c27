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
} from '../../host/index.ts';
import type { RootDriver, RootLocation } from './driver.ts';

/** mount(2) takes one page of options; this much is left for the layers. */
const lowerBytesMax = 3500;

/**
 * Plain upper directories only: with these features a renamed directory or a changed mode would leave marks there that a commit could
 * not turn into a layer.
 */
const features = 'index=off,redirect_dir=off,metacopy=off';

/** Union mounts by the kernel: nothing is copied before it is written to. */
export const overlayDriver: RootDriver = { check, prepare, reveal, release, remove, rootPath, changesPath };

function rootPath({ folder }: RootLocation): string {
  return join(folder, 'root');
}

function changesPath(place: RootLocation): string {
  return join(writableDirectory(place), 'upper');
}

/** A container with a limit writes to a disk of its own, which stays mounted as long as the container is there. */
function writableDirectory({ folder, sizeBytes }: RootLocation): string {
  return sizeBytes === undefined ? folder : join(folder, 'disk');
}

async function reveal(place: RootLocation): Promise<void> {
  const { folder, sizeBytes } = place;
  const disk = writableDirectory(place);
  if (sizeBytes === undefined || isMountPoint(disk)) return;
  const file = join(folder, 'disk.img');
  if (!existsSync(file)) await makeDiskFile(file, sizeBytes);
  mkdirSync(disk, { recursive: true });
  await runOrThrow('mount', ['-t', 'ext4', '-o', diskFileOptions.join(','), file, disk]);
}

async function check(root: string): Promise<void> {
  const folder = join(root, 'overlay-check');
  const place = { folder, lower: [join(folder, 'lower')] };
  try {
    mkdirSync(join(folder, 'lower'), { recursive: true });
    await prepare(place);
  } catch (error) {
    const text = `the overlay storage driver does not work in ${root}: ${toAppError(error).message}; set the driver to vfs or btrfs, or use another file system`;
    throw new AppError('failedPrecondition', text, error);
  } finally {
    await remove(place);
    await rm(folder, { recursive: true, force: true });
  }
}

async function prepare(place: RootLocation): Promise<{ path: string; mounted: boolean }> {
  const path = rootPath(place);
  if (isMountPoint(path)) return { path, mounted: false };
  await reveal(place);
  const upper = changesPath(place);
  const work = join(writableDirectory(place), 'work');
  if (!existsSync(upper)) makeUpper(place, upper);
  mkdirSync(work, { recursive: true });
  mkdirSync(path, { recursive: true });
  await mountLayers(place, path, `upperdir=${escaped(upper)},workdir=${escaped(work)},${features}`);
  return { path, mounted: true };
}

/** The union shows the upper directory's owner, mode and time as the root's: take them from the image. */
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

async function mountLayers(place: RootLocation, path: string, options: string): Promise<void> {
  const { folder, lower, idMap } = place;
  const empty = join(folder, 'empty');
  if (lower.length === 0) mkdirSync(empty, { recursive: true });
  const layers = lower.length === 0 ? [empty] : lower;
  if (idMap === undefined) return mountUnion(layers, path, options);
  // Each layer is mounted with the owners that the container's user namespace gives its files.
  using userNamespace = new Descriptor(await openUserNamespace(idMap));
  const mapped: string[] = [];
  try {
    for (const [index, layer] of layers.entries()) {
      const target = join(folder, 'mapped', String(index));
      mkdirSync(target, { recursive: true });
      mountIdMapped(layer, target, userNamespace.fd);
      mapped.push(target);
    }
    mountUnion(mapped, path, options);
  } finally {
    // The overlay mount keeps its own references to the layers.
    for (const layer of mapped) unmount(layer, { lazy: true, missingOk: true });
  }
}

/** An agent that died while it mounted a union has left the layers there: to delete them there would delete them for all. */
function dropMappedLayers(folder: string): void {
  const mapped = join(folder, 'mapped');
  if (!existsSync(mapped)) return;
  for (const { mountPoint } of mountInfo()) if (dirname(mountPoint) === mapped) unmount(mountPoint, { lazy: true });
}

function mountUnion(layers: readonly string[], path: string, options: string): void {
  const whole = layers.map(escaped).join(':');
  if (whole.length <= lowerBytesMax) return mount('overlay', path, 'overlay', 0, `lowerdir=${whole},${options}`);
  // All layers lie in one directory: name it by a descriptor, which is shorter.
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

async function release(place: RootLocation): Promise<void> {
  const path = rootPath(place);
  // A process that is just ending may still hold the root: it goes out of sight now and ends with its last user.
  if (isMountPoint(path)) unmount(path, { lazy: true, missingOk: true });
}

async function remove(place: RootLocation): Promise<void> {
  await release(place);
  unmount(join(place.folder, 'disk'), { lazy: true, missingOk: true });
  dropMappedLayers(place.folder);
  // Overlayfs leaves a directory without any rights in `work`; root may delete it all the same.
  const parts = ['root', 'work', 'upper', 'upper.new', 'empty', 'mapped', 'disk', 'disk.img'];
  await Promise.all(parts.map((part) => rm(join(place.folder, part), { recursive: true, force: true })));
}
