/**
 * The one way to open a stack's data on this node. Containers and uploads can put a symbolic link anywhere below the data's root, at any
 * time, so no path is checked first and used later. README.md explains the rule.
 */
import { basename, dirname, join, normalize, relative } from 'node:path';
import { SerialQueue } from '../../proto/base/index.ts';
import { isWithin } from '../../proto/model/images/content.ts';
import { hasStack } from '../../proto/model/rights/rights.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { KernelError, readJsonIfValid, writeFileAtomic } from '../host/index.ts';
import type { HeldPath, StorageDriver } from './driver.ts';

/**
 * What the caller does with the data:
 *
 * - `content`: reads or fills the directory or file. The path stays that directory or file, even if it is renamed.
 * - `place`: creates, replaces or deletes it, or works beside it. It need not exist.
 * - `entry`: the same, but a link at the end of the path is the entry itself.
 * - `mount`: bind-mounts it. Links work in the mount, because a container resolves them in its own root.
 */
export type DataUse = 'content' | 'place' | 'entry' | 'mount';

export interface OpenData extends Disposable {
  /** The path for system calls and programs. It is valid until the data is disposed, so it must not be stored or reported. */
  readonly path: string;
  /** Where the data is on the host, for messages, records and comparisons. It must not be opened. */
  readonly hostPath: string;
  /** Whether `path` is held by a mount or a descriptor, because a deployer can change the way to the data or what is below it. */
  readonly isHeld: boolean;
  /** The path to use for another host path in the same place, such as a directory that was set aside. */
  readonly beside: (hostPath: string) => string;
}

/** A link leads a path out of the data that its owner may use. */
export class LeadsOutError extends AppError {
  constructor(path: string, root: string) {
    super('forbidden', `a symbolic link in ${path} leads out of ${root}`);
  }
}

/** What the node has learned from leaders. Nothing is ever removed, because a deployer's links outlive its credential. */
interface Delegated {
  /** The patterns of the stacks that a deployer has had access to. */
  readonly stacks: readonly string[];
  /** The directories for project files. A deployer may bind its stack's part of any node's directory, on every node. */
  readonly directories: readonly string[];
}

export class DataPaths {
  readonly #driver: StorageDriver;
  readonly #volumes: string;
  /** Has the copies of old data that the temporary tasks of an upgrade mount. */
  readonly #restores: string;
  readonly #mountPoints: string;
  readonly #file: string;
  readonly #writes = new SerialQueue();
  /** The host path of each held path. */
  readonly #held = new Map<string, string>();
  #delegated: Delegated;

  /** `volumes` is the volume store's directory, in the agent's state directory. */
  constructor(volumes: string, driver: StorageDriver) {
    const stateDirectory = dirname(volumes);
    this.#driver = driver;
    this.#volumes = volumes;
    this.#delegated = { stacks: [], directories: [join(stateDirectory, 'projects')] };
    this.#restores = join(stateDirectory, 'restores');
    this.#mountPoints = join(stateDirectory, 'open');
    this.#file = join(stateDirectory, 'delegated-stacks.json');
  }

  /** Reads what an earlier agent knew, and releases what it held. */
  load(): void {
    this.#learn(readJsonIfValid<Delegated>(this.#file) ?? {});
    this.#driver.releaseAll(this.#mountPoints);
  }

  /** Records stacks that a deployer has had access to, and other nodes' directories for project files. Both apply at once. */
  async distrust(stacks: readonly string[], directories: readonly string[] = []): Promise<void> {
    if (!this.#learn({ stacks, directories })) return;
    await this.#writes.run(() => writeFileAtomic(this.#file, JSON.stringify(this.#delegated)));
  }

  /**
   * Opens the data at a host path. The path may not lead out of `root`, which by default is the directory of the path's owner. Throws a
   * `LeadsOutError` if it does, and `notFound` if held `content` or a held `mount` does not exist.
   */
  open(path: string, use: DataUse, root = this.#rootOf(path)): OpenData {
    const driver = this.#driver;
    const isEntry = use === 'entry' && (root === undefined || ![root, driver.resolve(root)].includes(path));
    const hostPath = isEntry ? join(this.locate(dirname(path), root), basename(path)) : this.locate(path, root);
    const plain = { ...unheld(hostPath), ...(use === 'mount' && root === undefined && { path }) };
    if (root === undefined || this.#delegated.stacks.length === 0) return plain;
    if (use === 'content') return this.#hold(hostPath, hostPath, () => driver.confine(hostPath, this.#mountPoints));
    // No container can replace the root itself, or reach what is beside it. A mount point has its staging directories inside it, though.
    const top = driver.resolve(root);
    if (use === 'mount') return hostPath === top ? plain : this.#hold(hostPath, hostPath, () => driver.pin(hostPath));
    if (hostPath === top && !driver.mounts().some(({ mountPoint }) => mountPoint === top)) return plain;
    if (!driver.exists(top)) driver.create(top, 0o755);
    return this.#hold(hostPath, top, () => driver.confine(top, this.#mountPoints));
  }

  /** Where `open` would find the data now, for a decision that opens nothing. Throws a `LeadsOutError` as `open` does. */
  locate(path: string, root = this.#rootOf(path)): string {
    const hostPath = this.tryLocate(path, root);
    if (hostPath === undefined) throw new LeadsOutError(path, root ?? '');
    return hostPath;
  }

  /** Like `locate`, but returns undefined for a path that leads out. */
  tryLocate(path: string, root = this.#rootOf(path)): string | undefined {
    const hostPath = this.#driver.resolve(path);
    return root === undefined || isWithin(hostPath, this.#driver.resolve(root)) ? hostPath : undefined;
  }

  /** Whether a link leads the source of a mount out of its owner's directory now. */
  leadsOut(path: string): boolean {
    const root = this.#rootByName(path);
    return root !== undefined && this.tryLocate(path, root) === undefined;
  }

  /** Whether a deployer may have made the links in a path. */
  isUntrusted(path: string): boolean {
    return this.#rootOf(path) !== undefined;
  }

  /** The directory of a deployer's stack that holds the project files at `path`. The normalized path begins with it. */
  projectRootOf(path: string): string | undefined {
    return this.#namedProjectOf(path) ?? this.#linkedProjectOf(path);
  }

  /** Turns a path at or below an `OpenData.path` into the host path, which can be stored and reported. Any other path stays as it is. */
  hostPathOf(path: string): string {
    for (const [held, hostPath] of this.#held) if (isWithin(path, held)) return hostPath + path.slice(held.length);
    return path;
  }

  /** Holds `top`, and returns the data at `hostPath`, which is `top` or lies below it. */
  #hold(hostPath: string, top: string, hold: () => HeldPath): OpenData {
    const held = explaining(hostPath, hold);
    const beside = (other: string): string => {
      if (!isWithin(other, top)) throw new LeadsOutError(other, top);
      return join(held.path, relative(top, other));
    };
    this.#held.set(held.path, this.hostPathOf(top));
    const release = (): void => {
      if (this.#held.delete(held.path)) held[Symbol.dispose]();
    };
    return { path: beside(hostPath), hostPath, isHeld: true, beside, [Symbol.dispose]: release };
  }

  /**
   * The directory of the path's owner: the project files of a deployer's stack, or one volume. Only the administrator can have made the
   * links down to it. Undefined for a path that no deployer can change.
   */
  #rootOf(path: string): string | undefined {
    return this.#rootByName(path) ?? this.#linkedProjectOf(path);
  }

  #rootByName(path: string): string | undefined {
    return this.#namedProjectOf(path) ?? this.#volumeOf(path);
  }

  #namedProjectOf(path: string): string | undefined {
    for (const directory of this.#delegated.directories) {
      const [base = '', stack] = this.#split(path, directory);
      if (stack !== undefined && this.#isDelegated(stack)) return join(base, stack);
    }
    return undefined;
  }

  #volumeOf(path: string): string | undefined {
    for (const directory of [this.#volumes, this.#restores]) {
      const [, entry, next] = this.#split(path, directory);
      if (entry !== undefined) return join(directory, entry, next === '_data' ? next : '');
    }
    return undefined;
  }

  /** The administrator may have linked a stack's directory to another disk, and a restore reports the paths that it has there. */
  #linkedProjectOf(path: string): string | undefined {
    const driver = this.#driver;
    if (this.#delegated.stacks.length === 0) return undefined;
    return this.#delegated.directories
      .filter((directory) => driver.contentOf(directory) === 'filled')
      .flatMap((directory) =>
        driver.list(directory).flatMap((one) => (this.#isDelegated(one) ? join(directory, one) : [])),
      )
      .map((root) => driver.resolve(root))
      .find((root) => isWithin(normalize(path), root));
  }

  /** Splits a path into its spelling of `directory` and the names below that. The result is empty elsewhere, and without a deployer. */
  #split(path: string, directory: string): string[] {
    if (this.#delegated.stacks.length === 0) return [];
    // The managers judge the normalized path, so every spelling of it must have the same owner.
    const normal = normalize(path);
    const base = [directory, this.#driver.resolve(directory)].find((one) => normal.startsWith(`${one}/`));
    return base === undefined ? [] : [base, ...(normal.slice(base.length).match(/[^/]+/g) ?? [])];
  }

  /** Returns whether anything was new. */
  #learn({ stacks = [], directories = [] }: Partial<Delegated>): boolean {
    const known = this.#delegated;
    if (stacks.every((one) => this.#isDelegated(one)) && directories.every((one) => known.directories.includes(one)))
      return false;
    this.#delegated = {
      stacks: [...new Set([...known.stacks, ...stacks])],
      directories: [...new Set([...known.directories, ...directories])],
    };
    return true;
  }

  #isDelegated(stack: string): boolean {
    return hasStack({ stacks: [...this.#delegated.stacks], domains: [], grants: [] }, stack);
  }
}

function unheld(hostPath: string): OpenData {
  return { path: hostPath, hostPath, isHeld: false, beside: (other) => other, [Symbol.dispose]: () => undefined };
}

function explaining(hostPath: string, hold: () => HeldPath): HeldPath {
  try {
    return hold();
  } catch (error) {
    const errno = error instanceof KernelError ? error.errno : '';
    if (errno === 'ENOENT' || errno === 'ENOTDIR') throw new AppError('notFound', `${hostPath} does not exist`, error);
    if (errno !== 'ELOOP') throw error;
    throw new AppError('forbidden', `${hostPath} has a symbolic link that is broken or has just changed`, error);
  }
}
