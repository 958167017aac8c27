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
const getInfo = {
  request: 0x81f8943c,
  bytes: 504,
  flags: 288,
  uuid: 296,
  receivedUuid: 328,
  ctransid: 344,
  otransid: 352,
} as const;
/** BTRFS_IOC_GET_SUBVOL_ROOTREF. It fails with EOVERFLOW if there are more children than fit. */
const getChildren = { request: 0xd000943d, bytes: 4096, count: 4088 } as const;
/** BTRFS_IOC_TREE_SEARCH, which returns items after its key, each with a header. */
const search = { request: 0xd0009411, bytes: 4096, items: 104 } as const;
const searchKey = { minId: 8, maxId: 16, minTransid: 40, maxTransid: 48, itemCount: 64 } as const;
const itemHeader = { bytes: 32, id: 8, type: 24, length: 28 } as const;
const inodeItem = { type: 1, generation: 0, mode: 52 } as const;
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
  /**
   * Whether `btrfs send` would mistake an inode that was created in this subvolume for one in another of these. It takes two inodes with the
   * same number and transaction for the same, and so sends no change of their type or of a link's target. Sync the file system first.
   */
  readonly clashesWith?: (others: readonly string[]) => Promise<boolean>;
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
      clashesWith: (others) => haveClash(path, others, info.readBigUInt64LE(getInfo.otransid)),
    };
  } catch (error) {
    if (hasErrorCode(error, 'ENOENT') || hasErrorCode(error, 'ENOTDIR')) return undefined;
    throw error;
  }
}

async function haveClash(path: string, others: readonly string[], sinceTransid: bigint): Promise<boolean> {
  // Open them all at once, because a snapshot may be replaced by a newer one meanwhile.
  using opened = new DisposableStack();
  const openRoot = (root: string): Descriptor =>
    opened.use(new Descriptor(openSync(root, constants.O_RDONLY | constants.O_DIRECTORY)));
  const [own, rest] = [openRoot(path), others.filter((one) => subvolumeAt(one) !== undefined).map(openRoot)];
  const types = await inodesSince(own, sinceTransid);
  if (types.size === 0) return false;
  for (const other of rest)
    for (const [key, type] of await inodesSince(other, sinceTransid)) {
      const isHarmless = types.get(key) === type && (type === constants.S_IFREG || type === constants.S_IFDIR);
      if (types.has(key) && !isHarmless) return true;
    }
  return false;
}

/** The file types of a subvolume's inodes that were created since a transaction, by number and transaction. It skips older tree blocks. */
async function inodesSince({ fd }: Descriptor, transid: bigint): Promise<Map<string, number>> {
  const types = new Map<string, number>();
  for (let id = BigInt(subvolumeInode); ; id += 1n) {
    const data = Buffer.alloc(search.bytes);
    data.writeBigUInt64LE(id, searchKey.minId);
    data.writeBigUInt64LE(BigInt(Number.MAX_SAFE_INTEGER), searchKey.maxId);
    data.writeBigUInt64LE(transid, searchKey.minTransid);
    data.writeBigUInt64LE(BigInt(Number.MAX_SAFE_INTEGER), searchKey.maxTransid);
    data.writeUInt32LE(search.bytes, searchKey.itemCount);
    if ((await promisify(slowIoctl.async)(fd, search.request, data)) !== 0)
      throw new AppError('failedPrecondition', 'cannot list the new inodes of a btrfs subvolume');
    const count = data.readUInt32LE(searchKey.itemCount);
    if (count === 0) return types;
    for (let index = 0, at: number = search.items; index < count; index += 1) {
      const item = at + itemHeader.bytes;
      // An inode's own item comes before its others, so the next search may skip the rest of them.
      id = data.readBigUInt64LE(at + itemHeader.id);
      const isInode = data.readUInt32LE(at + itemHeader.type) === inodeItem.type;
      const generation = isInode ? data.readBigUInt64LE(item + inodeItem.generation) : -1n;
      if (generation >= transid)
        types.set(`${id} ${generation}`, data.readUInt32LE(item + inodeItem.mode) & constants.S_IFMT);
      at = item + data.readUInt32LE(at + itemHeader.length);
    }
  }
}
