import { mkdirSync, readdirSync, rmdirSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Descriptor } from '../descriptors.ts';
import { KernelError } from '../libc.ts';
import { cloneMount, mount, mountFlags, moveMount, setMountAttributes, unmount } from './mount.ts';

type OpenFile = Pick<Descriptor, 'path'>;

/** Flags of struct mount_attr (mount_setattr(2)). */
const attributes = { noDevices: 0x4, noSymlinks: 0x200000 } as const;

/**
 * Bind-mounts an open file or directory, with the mounts below it, at `mountPoint`, which must not exist. Unless it `propagates`, the mount
 * is private. Otherwise a disk that is later mounted at the original covers this mount too, and is unmounted with it.
 */
export function mountOpenFile(file: OpenFile, mountPoint: string, { propagates = false } = {}): void {
  createMountPoint(file, mountPoint);
  mount(file.path, mountPoint, '', mountFlags.bind | mountFlags.recursive);
  if (!propagates) isolate(mountPoint);
}

/**
 * Like `mountOpenFile`, but the kernel follows no symbolic link and opens no device on the new mount, whichever program asks. Links can
 * still be read, created and deleted, so a copy keeps them.
 */
export function mountWithoutLinks(file: OpenFile, mountPoint: string): void {
  createMountPoint(file, mountPoint);
  using tree = cloneMount(file.path, { isRecursive: true });
  const action = `mount ${mountPoint} without symbolic links`;
  try {
    const fields = [attributes.noDevices | attributes.noSymlinks, 0, mountFlags.private, 0];
    setMountAttributes(tree, fields.map(BigInt), action, { isRecursive: true });
  } catch (error) {
    if (!(error instanceof KernelError && ['EINVAL', 'ENOSYS'].includes(error.errno))) throw error;
    // Before Linux 5.14, only a remount sets the flag, and it leaves out the file systems that are mounted below.
    const { remount, bind, noDevices, noSymlinks } = mountFlags;
    moveMount(tree, mountPoint, action);
    return mount('', mountPoint, '', remount | bind | noDevices | noSymlinks);
  }
  moveMount(tree, mountPoint, action);
}

/**
 * Makes a directory a private mount, so that mounts in it are not copied to a peer of its file system, such as the source of a bind mount.
 * A copy that has mounts below it would outlast `removeMountPoints`, and keep its mount point busy.
 */
export function mountPrivately(directory: string): void {
  mount(directory, directory, '', mountFlags.bind);
  isolate(directory);
}

/** Unmounts and removes the mount points in a directory. It never deletes recursively, which would destroy data if an unmount had failed. */
export function removeMountPoints(directory: string): void {
  if (statSync(directory, { throwIfNoEntry: false }) === undefined) return;
  for (const name of readdirSync(directory)) {
    const mountPoint = join(directory, name);
    isolate(mountPoint);
    unmount(mountPoint, { lazy: true, missingOk: true });
    if (statSync(mountPoint).isDirectory()) rmdirSync(mountPoint);
    else unlinkSync(mountPoint);
  }
}

function createMountPoint(file: OpenFile, mountPoint: string): void {
  if (statSync(file.path).isDirectory()) mkdirSync(mountPoint);
  else writeFileSync(mountPoint, '', { flag: 'wx' });
}

/** Keeps the unmount of a recursive bind from propagating to the file systems that are mounted below the original. */
function isolate(mountPoint: string): void {
  try {
    mount('', mountPoint, '', mountFlags.private | mountFlags.recursive);
  } catch (error) {
    // EINVAL means that nothing is mounted there.
    if (!(error instanceof KernelError && error.errno === 'EINVAL')) throw error;
  }
}
