import { readFileSync } from 'node:fs';
import { SerialQueue } from '../../../proto/base/index.ts';
import { Descriptor } from '../descriptors.ts';
import { checked, closeOnExec, KernelError, lastErrno, libc, type Asynchronous } from '../libc.ts';

const mountCall: (source: string, target: string, type: string | null, flags: number, data: string | null) => number =
  libc.func('int mount(const char *source, const char *target, const char *type, ulong flags, const char *data)');
const umount2: Asynchronous<[string, number]> = libc.func('int umount2(const char *target, int flags)');

/** The kernel's mount flags (mount(2)), to be combined with `|`. */
export const mountFlags = {
  noSuid: 2,
  noDevices: 4,
  noExec: 8,
  remount: 32,
  noSymlinks: 256,
  bind: 4096,
  recursive: 16384,
  private: 262144,
} as const;

/** Calls mount(2). On failure, it throws a `KernelError` that names the target. */
export function mount(source: string, target: string, type: string, flags = 0, data = ''): void {
  const result = mountCall(source, target, type === '' ? null : type, flags, data === '' ? null : data);
  checked(result, `mount ${source} at ${target}`);
}

const mountApi: (number: number, a: number, b: string, c: number, d: BigUint64Array | string, e: number) => number =
  libc.func('long syscall(long number, long a, const char *b, long c, void *d, long e)');

/** The system call numbers of the new mount API, which are the same on every architecture that Node runs on. */
const calls = { openTree: 428, moveMount: 429, mountSetAttr: 442 } as const;
const atCwd = -100;
const atRecursive = 0x8000;

/** A detached bind mount of `source` (open_tree(2)). */
export function cloneMount(source: string, { isRecursive = false } = {}): Descriptor {
  const clone = 1 | (isRecursive ? atRecursive : 0);
  return new Descriptor(
    checked(mountApi(calls.openTree, atCwd, source, clone | closeOnExec, '', 0), `clone the mount of ${source}`),
  );
}

/** `attributes` are the fields of struct mount_attr: flags to set, flags to clear, propagation, user namespace. */
export function setMountAttributes(
  tree: Descriptor,
  attributes: readonly bigint[],
  action: string,
  { isRecursive = false } = {},
): void {
  const [emptyPath, struct] = [0x1000, BigUint64Array.from(attributes)];
  const flags = emptyPath | (isRecursive ? atRecursive : 0);
  checked(mountApi(calls.mountSetAttr, tree.fd, '', flags, struct, struct.byteLength), action);
}

export function moveMount(tree: Descriptor, target: string, action: string): void {
  const fromEmptyPath = 4;
  checked(mountApi(calls.moveMount, tree.fd, '', atCwd, target, fromEmptyPath), action);
}

export interface UnmountOptions {
  /** Detach the mount immediately, even if it is busy (MNT_DETACH). */
  readonly lazy?: boolean;
  /** Do not fail if nothing is mounted at the target. */
  readonly missingOk?: boolean;
}

const unmountFlags = { detach: 2, noFollow: 8 } as const;

/** Unmounts synchronously, which suits bind mounts and in-memory file systems. Use `unmountDisk` for file systems on a disk. */
export function unmount(target: string, options: UnmountOptions = {}): void {
  if (umount2(target, unmountFlags.noFollow | (options.lazy === true ? unmountFlags.detach : 0)) === 0) return;
  const error = new KernelError(`unmount ${target}`, lastErrno());
  const missing = error.errno === 'EINVAL' || error.errno === 'ENOENT';
  if (!(missing && options.missingOk === true)) throw error;
}

/** Disk unmounts run one at a time, so that they occupy only one thread of libuv's pool even when many containers stop together. */
const diskUnmounts = new SerialQueue();

/**
 * Unmounts on another thread, because the kernel first writes back the file system, which takes seconds on a busy disk. For an overlay,
 * that is the whole file system of its upper directory. The unmount is lazy, and does nothing if nothing is mounted.
 */
export function unmountDisk(target: string): Promise<void> {
  return diskUnmounts.run(async () => {
    const hasSucceeded = await new Promise<boolean>((resolve) =>
      umount2.async(target, unmountFlags.noFollow | unmountFlags.detach, (error, result) =>
        resolve(error === null && result === 0),
      ),
    );
    // Repeat a failed unmount on this thread to learn the cause, because the errno of another thread cannot be read.
    if (!hasSucceeded) unmount(target, { lazy: true, missingOk: true });
  });
}

/** One line of /proc/PID/mountinfo (proc_pid_mountinfo(5)). */
export interface MountEntry {
  readonly id: number;
  readonly parentId: number;
  /** `major:minor` of the file system's device. */
  readonly device: string;
  /** The directory of the file system that is mounted. */
  readonly root: string;
  readonly mountPoint: string;
  readonly options: readonly string[];
  /** Propagation: `shared:N`, `master:N` ...; empty for private. */
  readonly propagation: readonly string[];
  readonly type: string;
  readonly source: string;
  readonly superOptions: readonly string[];
}

/** Returns this process's mounts in the kernel's order, in which a later mount at the same path hides an earlier one. */
export function mountInfo(): MountEntry[] {
  return parseMountInfo(readFileSync('/proc/self/mountinfo', 'utf8'));
}

export function parseMountInfo(text: string): MountEntry[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map(parseLine);
}

function parseLine(line: string): MountEntry {
  const [left = '', right = ''] = line.split(' - ');
  const [id = '', parentId = '', device = '', root = '', mountPoint = '', options = '', ...propagation] =
    left.split(' ');
  const [type = '', source = '', superOptions = ''] = right.split(' ');
  return {
    id: Number(id),
    parentId: Number(parentId),
    device,
    root: unescapeOctal(root),
    mountPoint: unescapeOctal(mountPoint),
    options: options.split(','),
    propagation,
    type,
    source: unescapeOctal(source),
    superOptions: superOptions.split(','),
  };
}

/** Decodes the octal escapes, such as `\040`, that mountinfo and fstab use for space, tab, newline and backslash. */
export function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}
