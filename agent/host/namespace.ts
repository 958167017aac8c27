import { mkdirSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Descriptor } from './descriptors.ts';
import { checked, libc } from './libc.ts';
import { mount, mountFlags, unmount } from './mount.ts';

export const unshare: (flags: number) => number = libc.func('int unshare(int flags)');
export const setns: (descriptor: number, type: number) => number = libc.func('int setns(int fd, int type)');

const newNetwork = 0x40000000;
/** The calling thread's own: Node runs JavaScript on one thread, the others never leave the agent's namespace. */
const ownNamespace = '/proc/thread-self/ns/net';
let home = -1;

/**
 * Calls `work` in a network namespace, or in the agent's own if `path` is undefined. Only its synchronous part runs there:
 * promises, timers and the first use of Node's thread pool do not.
 */
export function inNamespace<T>(path: string | undefined, work: () => T): T {
  if (path === undefined) return work();
  using target = new Descriptor(openSync(path, 'r'));
  return away(() => {
    checked(setns(target.fd, newNetwork), `enter network namespace ${path}`);
    return work();
  });
}

/** An agent that cannot come home would program the wrong host: then it must end, and its supervisor starts it anew. */
function away<T>(work: () => T): T {
  if (home === -1) home = openSync(ownNamespace, 'r');
  try {
    return work();
  } finally {
    if (setns(home, newNetwork) === -1) process.abort();
  }
}

/** Makes a network namespace that lives on as a file, like `ip netns add`, until `deleteNamespace`. */
export function createNamespace(path: string): void {
  away(() => {
    checked(unshare(newNetwork), `create network namespace ${path}`);
    holdNamespace(ownNamespace, path);
  });
}

/** Keeps a process's namespace alive as a file. */
export function holdNamespace(source: string, path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, '', { flag: 'wx', mode: 0o444 });
  try {
    mount(source, path, '', mountFlags.bind);
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  }
}

/** Where the user namespace is held that a network namespace belongs to, if that is not the host's. */
export function userNamespaceOf(path: string): string {
  return `${path}.user`;
}

/** Removes the file; the kernel ends the namespace with its last process and socket. Does nothing when there is none. */
export function deleteNamespace(path: string): void {
  for (const file of [path, userNamespaceOf(path)]) {
    unmount(file, { lazy: true, missingOk: true });
    rmSync(file, { force: true });
  }
}

/** Whether the path is a live network namespace, and not only the file that is left of one after a reboot. */
export function isNamespace(path: string): boolean {
  try {
    return inNamespace(path, () => true);
  } catch {
    return false;
  }
}
