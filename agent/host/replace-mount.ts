import { closeSync, openSync, realpathSync } from 'node:fs';
import { checked, libc } from './libc.ts';
import { unmount } from './mount.ts';

const unshare: (flags: number) => number = libc.func('int unshare(int flags)');
const setns: (descriptor: number, type: number) => number = libc.func('int setns(int fd, int type)');
const fchdir: (descriptor: number) => number = libc.func('int fchdir(int fd)');
const chroot: (path: string) => number = libc.func('int chroot(const char *path)');
const syscall: (number: number, a: number, b: string, c: number, d: BigUint64Array | string, e: number) => number =
  libc.func('long syscall(long number, long a, const char *b, long c, void *d, long e)');

const calls = { openTree: 428, moveMount: 429, mountSetAttr: 442 } as const;
const cloneFs = 0x200;
const cloneNewNs = 0x20000;
const atCwd = -100;
const atEmptyPath = 0x1000;
const openTreeCloneCloexec = 1 | 0o2000000;
const moveFromEmptyPath = 4;
const privatePropagation = 1n << 18n;

export interface MountReplacement {
  /** A path on the host. */
  readonly source: string;
  /** An existing path in the process's mount namespace. */
  readonly target: string;
  readonly readOnly: boolean;
}

/** Bind-mounts a host file into a running process's mount namespace, in place of whatever is mounted at the target. */
export function replaceMount(pid: number, { source, target, readOnly }: MountReplacement): void {
  const tree = checked(
    syscall(calls.openTree, atCwd, source, openTreeCloneCloexec, '', 0),
    `clone the mount of ${source}`,
  );
  try {
    const attributes = BigUint64Array.from([readOnly ? 1n : 0n, 0n, privatePropagation, 0n]);
    checked(
      syscall(calls.mountSetAttr, tree, '', atEmptyPath, attributes, attributes.byteLength),
      `set the mount options of ${source}`,
    );
    inMountNamespace(pid, () => {
      const resolved = realpathSync.native(target);
      // The kernel refuses to mount over a mount whose source was deleted.
      unmount(resolved, { lazy: true, missingOk: true });
      checked(syscall(calls.moveMount, tree, '', atCwd, resolved, moveFromEmptyPath), `mount ${source} at ${target}`);
    });
  } finally {
    closeSync(tree);
  }
}

/** Moves only the calling thread. `work` must be synchronous and must not load code, because paths resolve inside the container. */
function inMountNamespace(pid: number, work: () => void): void {
  const descriptors: number[] = [];
  const open = (path: string): number => {
    const descriptor = openSync(path, 'r');
    descriptors.push(descriptor);
    return descriptor;
  };
  try {
    const [target, home, root, cwd] = [
      open(`/proc/${pid}/ns/mnt`),
      open('/proc/thread-self/ns/mnt'),
      open('/'),
      open('.'),
    ];
    // setns(2) rejects a thread that shares its root and working directory with other threads.
    checked(unshare(cloneFs), 'unshare file system attributes');
    checked(setns(target, cloneNewNs), `enter the mount namespace of process ${pid}`);
    try {
      work();
    } finally {
      // An agent left inside a container would write its state there.
      if ([setns(home, cloneNewNs), fchdir(root), chroot('.'), fchdir(cwd)].includes(-1)) process.abort();
    }
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
}
