import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { once } from 'node:events';
import { createPipe, streamOf } from './descriptors.ts';
import type { IdMap, IdRange } from './id-map.ts';
import { checked, libc } from './libc.ts';
import { holdNamespace, userNamespaceOf } from './namespace.ts';
import { spawnProcess } from './spawn.ts';

const call: (number: number, a: number, b: string, c: number, d: BigUint64Array | string, e: number) => number =
  libc.func('long syscall(long number, long a, const char *b, long c, void *d, long e)');

/** The same on every architecture that Node runs on. */
const openTreeNumber = 428;
const moveMountNumber = 429;
const mountSetAttributesNumber = 442;

const currentDirectory = -100;
const cloneTree = 1;
const closeOnExec = 0o2000000;
const emptyPath = 0x1000;
const moveFromEmptyPath = 4;
const idMap = 0x00100000n;

/** A user namespace with these ranges, as a descriptor for `mountIdMapped` that the caller closes. */
export function openUserNamespace(ids: IdMap): Promise<number> {
  return inNewNamespaces(ids, ['--user'], (folder) => openSync(`${folder}/user`, 'r'));
}

/**
 * Makes a network namespace at `path` that belongs to a user namespace with these ranges, which is found at `userNamespaceOf(path)`:
 * only processes in there have rights over that network.
 */
export async function createOwnedNamespace(path: string, ids: IdMap): Promise<void> {
  await inNewNamespaces(ids, ['--user', '--net'], (folder) => {
    holdNamespace(`${folder}/net`, path);
    holdNamespace(`${folder}/user`, userNamespaceOf(path));
  });
}

/** Only a new process can make a user namespace: `cat` answers from inside as soon as it is there. `work` gets its `/proc/PID/ns`. */
async function inNewNamespaces<T>(
  { uids, gids }: IdMap,
  kinds: readonly string[],
  work: (folder: string) => T,
): Promise<T> {
  const [input, output] = [createPipe(), createPipe()];
  const child = spawnProcess('unshare', [...kinds, 'cat'], { descriptors: { 0: input.read, 1: output.write } });
  closeSync(input.read);
  closeSync(output.write);
  const answer = streamOf(output.read, 'read');
  try {
    writeSync(input.write, '.');
    await Promise.race([once(answer, 'data'), child.exited]);
    const lines = (ranges: readonly IdRange[]): string =>
      ranges.map(({ containerId, hostId, size }) => `${containerId} ${hostId} ${size}\n`).join('');
    writeFileSync(`/proc/${child.pid}/uid_map`, lines(uids));
    writeFileSync(`/proc/${child.pid}/gid_map`, lines(gids));
    return work(`/proc/${child.pid}/ns`);
  } finally {
    closeSync(input.write);
    answer.destroy();
    await child.exited;
  }
}

/** Shows a directory at a second place with its owners moved by a user namespace's ranges (mount_setattr(2), MOUNT_ATTR_IDMAP). */
export function mountIdMapped(source: string, target: string, userNamespace: number): void {
  const none = new BigUint64Array(1);
  const tree = checked(
    call(openTreeNumber, currentDirectory, source, cloneTree | closeOnExec, none, 0),
    `open mount tree ${source}`,
  );
  try {
    const attributes = BigUint64Array.from([idMap, 0n, 0n, BigInt(userNamespace)]);
    checked(
      call(mountSetAttributesNumber, tree, '', emptyPath, attributes, attributes.byteLength),
      `create an idmapped mount of ${source} (requires Linux 5.19 and file system support)`,
    );
    checked(
      call(moveMountNumber, tree, '', currentDirectory, target, moveFromEmptyPath),
      `attach the idmapped mount of ${source} at ${target}`,
    );
  } finally {
    closeSync(tree);
  }
}
