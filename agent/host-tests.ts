/** The tests behind a node's conditions. Whatever can hang runs in a child process, so that it blocks none of the agent's threads. */
import { constants, realpathSync, statfsSync, statSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { constants as os } from 'node:os';
import { dirname, join } from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import type { Fault } from '../proto/model/health/faults/fault.ts';
import { isWithin } from '../proto/model/images/content.ts';
import { errorCodeOf, KernelError, mountInfo, run, type MountEntry } from './host/index.ts';
import { dial } from './session/index.ts';
import type { Pool } from './volume/index.ts';
import type { HostTest } from './worker/index.ts';

export interface HostTestOptions {
  readonly stateDirectory: string;
  readonly runDirectory: string;
  readonly pool: Pick<Pool, 'snapshotRoot'> | undefined;
  /** The paths of the OCI runtime and of conmon. */
  readonly programs: readonly string[];
  /** The sockets that should accept connections now. */
  readonly sockets: () => readonly string[];
}

interface Directory {
  readonly path: string;
  readonly realPath: string;
  readonly conditionFor: (error: string) => Fault;
}

/** The directories below the state directory that tasks cannot do without. Each may be a separate mount. */
const stores = ['', 'containers', 'images', 'volumes'];
/** The stores ignore this name. It is a directory, because older releases take every entry of `containers` for one, and remove it. */
const testDirectory = '.write-test';
const blockBytes = 4096;
/** What the host has run out of, by the error of starting a program. Only the runtime's test reports it: the disks may be healthy. */
const shortages: Readonly<Record<string, string>> = {
  EAGAIN: 'process IDs',
  ENOMEM: 'memory',
  EMFILE: 'file descriptors',
  ENFILE: 'file descriptors',
};
/** When a program that hangs is killed, so that the test can pass again after a repair. It is later than the test's deadline. */
const killMs = 60_000;

/** Returns a function that lists the tests that apply at the moment. */
export function hostTestsOf(options: HostTestOptions): () => HostTest[] {
  // Resolve the stores only once, because the agent exits if one is replaced.
  const directories = stores.map((name): Directory => {
    const path = join(options.stateDirectory, name);
    const conditionFor = (error: string): Fault => ({ kind: 'disk-unwritable', params: { path, error } });
    return { path, realPath: realpathSync(path), conditionFor };
  });
  let mounts: readonly MountEntry[] = [];
  const readMounts = (): readonly MountEntry[] => {
    try {
      mounts = mountInfo();
    } catch (error) {
      // Go on with the known mounts, so that the runtime's test can report the shortage.
      if (shortages[errorCodeOf(error) ?? ''] === undefined) throw error;
    }
    return mounts;
  };
  return () => [
    ...diskTests([...directories, ...poolDirectory(options)], readMounts()),
    {
      key: 'runtime',
      run: () => testRuntime(options),
      conditionsFor: (error) => [{ kind: 'runtime-broken', params: { error } }],
    },
    ...options.sockets().map((path): HostTest => ({
      key: path,
      // A manager that has exited has a condition of its own.
      run: () => testSocket(path).then((error) => (options.sockets().includes(path) ? error : undefined)),
      conditionsFor: (error) => [{ kind: 'socket-dead', params: { path, error } }],
    })),
  ];
}

/** The pool's directory, if the pool is mounted. A pool that fails even this lookup is mounted too. */
function poolDirectory({ pool }: HostTestOptions): Directory[] {
  if (pool === undefined) return [];
  const path = dirname(pool.snapshotRoot);
  const conditionFor = (error: string): Fault => ({ kind: 'pool-unwritable', params: { error } });
  try {
    if (statSync(pool.snapshotRoot, { throwIfNoEntry: false }) === undefined) return [];
    return [{ path, realPath: realpathSync(path), conditionFor }];
  } catch {
    return [{ path, realPath: path, conditionFor }];
  }
}

/** One test for each file system. A read-only mount of a file system counts as another one. */
function diskTests(directories: readonly Directory[], mounts: readonly MountEntry[]): HostTest[] {
  const fileSystemOf = ({ realPath }: Directory): string => {
    const mount = mountOf(realPath, mounts);
    return `${mount?.device} ${mount?.options.includes('ro')}`;
  };
  return [...Map.groupBy(directories, fileSystemOf).values()].map((group) => ({
    key: group.map(({ path }) => path).join(),
    run: () => testWrite(group[0]?.path ?? ''),
    conditionsFor: (error) =>
      group
        .map(({ conditionFor }) => conditionFor(error))
        .filter(({ kind }, at, all) => all.findIndex((other) => other.kind === kind) === at),
  }));
}

/** A mount hides the earlier ones at and below its mount point, so the last one that contains the path has it. */
function mountOf(path: string, mounts: readonly MountEntry[]): MountEntry | undefined {
  return (
    mounts.findLast(({ mountPoint }) => mountPoint !== '/' && isWithin(path, mountPoint)) ??
    mounts.findLast(({ mountPoint }) => mountPoint === '/')
  );
}

/** Overwrites one block and syncs it. That needs no free space, and does not wait for the journal behind other programs' writes. */
async function testWrite(path: string): Promise<string | undefined> {
  const file = join(path, testDirectory, 'block');
  if (await canWrite(file)) return undefined;
  // `dd` has no error codes. It has returned, so the disk does not hang, and the agent can repeat the write to get the code.
  try {
    await createBlock(file);
    return undefined;
  } catch (error) {
    const code = errorCodeOf(error) ?? '';
    if (code === 'ENOENT') throw new Error(`${path} was unmounted or removed`, { cause: error });
    if (!hasErrno(error) || code in shortages) throw error;
    // A full disk is reported as disk pressure. Node has no name for `EDQUOT`.
    if (code === 'ENOSPC' || error.errno === -os.errno.EDQUOT) return undefined;
    return code === 'EIO' ? 'input/output error' : getSystemErrorMessage(error.errno);
  }
}

async function canWrite(file: string): Promise<boolean> {
  try {
    const { code } = await run('dd', [
      'if=/dev/zero',
      `of=${file}`,
      `bs=${blockBytes}`,
      'count=1',
      'conv=notrunc,fdatasync',
    ]);
    if (code === null) throw new Error('dd was killed');
    return code === 0;
  } catch (error) {
    // A root file system that has shut down cannot even be read.
    if (error instanceof KernelError && error.errno === 'EIO') return false;
    throw error;
  }
}

async function createBlock(file: string): Promise<void> {
  await mkdir(dirname(file)).catch((error: unknown) => {
    if (errorCodeOf(error) !== 'EEXIST') throw error;
  });
  await writeFile(file, Buffer.alloc(blockBytes), { flag: constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC });
}

function hasErrno(error: unknown): error is { readonly errno: number } {
  return error instanceof Error && 'errno' in error && typeof error.errno === 'number';
}

async function testRuntime({ programs, runDirectory }: HostTestOptions): Promise<string | undefined> {
  const { bfree, blocks, ffree, files } = statfsSync(runDirectory);
  if (blocks > 0 && bfree === 0) return `the file system of ${runDirectory} is full`;
  if (files > 0 && ffree === 0) return `the file system of ${runDirectory} has no inodes left`;
  for (const program of programs) {
    try {
      const { code, signal, stderr } = await run(program, ['--version'], { timeoutMs: killMs });
      if (code !== 0) return `${program} fails: ${stderr.split('\n')[0] || (signal ?? `exit code ${code}`)}`;
    } catch (error) {
      if (!(error instanceof KernelError)) throw error;
      const shortage = shortages[error.errno];
      return shortage === undefined ? error.message : `no program can start, for lack of ${shortage} (${error.errno})`;
    }
  }
  return undefined;
}

async function testSocket(path: string): Promise<string | undefined> {
  try {
    (await dial({ path })).destroy();
    return undefined;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return 'its file was deleted';
    if (errorCodeOf(error) === 'ECONNREFUSED') return 'its file was replaced';
    throw error;
  }
}
