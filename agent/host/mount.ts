import { readFileSync } from 'node:fs';
import { KernelError, checked, lastErrno, libc } from './libc.ts';

const mountCall: (source: string, target: string, type: string | null, flags: number, data: string | null) => number =
  libc.func('int mount(const char *source, const char *target, const char *type, ulong flags, const char *data)');
const umount2: (target: string, flags: number) => number = libc.func('int umount2(const char *target, int flags)');

/** The kernel's mount flags (mount(2)), to be combined with `|`. */
export const mountFlags = {
  readOnly: 1,
  noSuid: 2,
  noDevices: 4,
  noExec: 8,
  synchronous: 16,
  remount: 32,
  noAccessTime: 1024,
  bind: 4096,
  move: 8192,
  recursive: 16384,
  unbindable: 1 << 17,
  private: 1 << 18,
  slave: 1 << 19,
  shared: 1 << 20,
  relativeAccessTime: 1 << 21,
} as const;

/** mount(2) as it is. Throws a `KernelError` that names the target. */
export function mount(source: string, target: string, type: string, flags = 0, data = ''): void {
  const result = mountCall(source, target, type === '' ? null : type, flags, data === '' ? null : data);
  checked(result, `mount ${source} at ${target}`);
}

export interface BindOptions {
  readonly recursive?: boolean;
  readonly readOnly?: boolean;
}

/** Shows a file or directory at a second place. Read-only needs a second call: the kernel ignores the flag in the first. */
export function bindMount(source: string, target: string, options: BindOptions = {}): void {
  const depth = options.recursive === true ? mountFlags.recursive : 0;
  mount(source, target, '', mountFlags.bind | depth);
  if (options.readOnly !== true) return;
  try {
    mount(source, target, '', mountFlags.bind | mountFlags.remount | mountFlags.readOnly);
  } catch (error) {
    unmount(target, { lazy: true });
    throw error;
  }
}

export interface UnmountOptions {
  /** Take it out of sight now and end it with its last user. */
  readonly lazy?: boolean;
  /** Do nothing when nothing is mounted there. */
  readonly missingOk?: boolean;
}

export function unmount(target: string, options: UnmountOptions = {}): void {
  const detach = 2;
  const noFollow = 8;
  if (umount2(target, noFollow | (options.lazy === true ? detach : 0)) === 0) return;
  const error = new KernelError(`unmount ${target}`, lastErrno());
  const missing = error.errno === 'EINVAL' || error.errno === 'ENOENT';
  if (!(missing && options.missingOk === true)) throw error;
}

/** One line of /proc/PID/mountinfo (proc_pid_mountinfo(5)). */
export interface MountEntry {
  readonly id: number;
  readonly parentId: number;
  /** `major:minor` of the file system's device. */
  readonly device: string;
  /** The part of the file system that is shown here. */
  readonly root: string;
  readonly mountPoint: string;
  readonly options: readonly string[];
  /** Propagation: `shared:N`, `master:N` ...; empty for private. */
  readonly propagation: readonly string[];
  readonly type: string;
  readonly source: string;
  readonly superOptions: readonly string[];
}

/** All mounts that this process sees, in the kernel's order: a later one at the same place covers the earlier. */
export function mountInfo(path = '/proc/self/mountinfo'): MountEntry[] {
  return parseMountInfo(readFileSync(path, 'utf8'));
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

/** The kernel writes space, tab, newline and backslash as `\040` and so on; other bytes are the path's own. */
function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}
