import { constants, fstatSync, openSync, statfsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { promisify } from 'node:util';
import { AppError } from '../../../proto/rpc/error.ts';
import { readBootId } from '../boot-id.ts';
import { Descriptor } from '../descriptors.ts';
import { hasErrorCode } from '../errors.ts';
import { checked, libc } from '../libc.ts';

const ioctl: (descriptor: number, request: number, data: Buffer) => number = libc.func(
  'int ioctl(int fd, ulong request, void *data)',
);

const slowIoctl = libc.func('int ioctl(int fd, ulong request, void *data)');
const syncfs = libc.func('int syncfs(int fd)');

const btrfsMagic = 0x9123683e;
const subvolumeInode = 256;
/** BTRFS_IOC_GET_SUBVOL_INFO and its structure, from linux/btrfs.h. `btrfs subvolume show` does not print the ctransid. */
const getInfo = { request: 0x81f8943c, bytes: 504, flags: 288, uuid: 296, receivedUuid: 328, ctransid: 344 } as const;
/** BTRFS_IOC_GET_SUBVOL_ROOTREF. It fails with EOVERFLOW if there are more children than fit. */
const getChildren = { request: 0xd000943d, bytes: 4096, count: 4088 } as const;
/** BTRFS_IOC_SNAP_DESTROY. */
const destroy = { request: 0x5000940f, bytes: 4096, name: 8 } as const;

export interface Subvolume {
  readonly uuid: string;
  /**
   * Identifies the subvolume's contents by the boot ID and the last committed transaction that changed a file (ctransid). A new snapshot
   * has the same value as its origin. The boot ID is included because the transaction alone would miss the writes that btrfs replays from
   * its log after a power failure.
   */
  readonly changeId: string;
  /** Whether `btrfs receive` has finished, which means that the subvolume is read-only and has the sender's UUID. */
  readonly isReceived: boolean;
  /** Whether the subvolume contains nested subvolumes, which appear as empty directories in its snapshots. */
  readonly hasChildren?: boolean;
}

export function isBtrfs(path: string): boolean {
  return statfsSync(path).type >>> 0 === btrfsMagic;
}

/** Commits the file system of a directory, like `sync -f` without a process. It occupies a thread of libuv's pool meanwhile. */
export async function syncFileSystem(path: string): Promise<void> {
  using directory = new Descriptor(openSync(path, constants.O_RDONLY | constants.O_DIRECTORY));
  const result: unknown = await promisify(syncfs.async)(directory.fd);
  if (result !== 0)
    throw new AppError('failedPrecondition', `cannot sync the file system of ${path}; see the kernel log`);
}

/**
 * Deletes a subvolume if it can. The kernel resolves the path, so this follows no link on a `nosymfollow` mount, as `btrfs subvolume delete`
 * would. A file system that is mounted at the path is not affected.
 */
export async function tryDeleteSubvolume(path: Buffer): Promise<void> {
  const slash = path.lastIndexOf('/');
  const request = Buffer.alloc(destroy.bytes);
  path.copy(request, destroy.name, slash + 1);
  await using parent = await open(path.subarray(0, slash + 1), constants.O_RDONLY | constants.O_DIRECTORY).catch(
    () => undefined,
  );
  if (parent !== undefined) await promisify(slowIoctl.async)(parent.fd, destroy.request, request);
}

/** Describes the btrfs subvolume whose root is `path`, following symbolic links. Returns undefined for any other path. */
export function subvolumeAt(path: string): Subvolume | undefined {
  try {
    using directory = new Descriptor(openSync(path, constants.O_RDONLY | constants.O_DIRECTORY));
    if (fstatSync(directory.fd).ino !== subvolumeInode || !isBtrfs(path)) return undefined;
    const info = Buffer.alloc(getInfo.bytes);
    checked(ioctl(directory.fd, getInfo.request, info), `inspect the subvolume ${path}`);
    const uuidAt = (offset: number): string => info.toString('hex', offset, offset + 16);
    const isReadOnly = (info.readBigUInt64LE(getInfo.flags) & 1n) !== 0n;
    const children = Buffer.alloc(getChildren.bytes);
    return {
      uuid: uuidAt(getInfo.uuid),
      changeId: `${readBootId()} ${info.readBigUInt64LE(getInfo.ctransid)}`,
      isReceived: isReadOnly && /[^0]/.test(uuidAt(getInfo.receivedUuid)),
      hasChildren: ioctl(directory.fd, getChildren.request, children) !== 0 || children[getChildren.count] !== 0,
    };
  } catch (error) {
    if (hasErrorCode(error, 'ENOENT') || hasErrorCode(error, 'ENOTDIR')) return undefined;
    throw error;
  }
}
