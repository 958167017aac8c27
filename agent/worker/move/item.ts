import { basename, dirname, join } from 'node:path';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Container, Runtime } from '../../runtime/index.ts';
import type { OpenData, Tree } from '../../volume/index.ts';
import { Marker, type MarkerOptions } from './marker.ts';

export interface ItemOptions extends MarkerOptions {
  readonly runtime: Pick<Runtime, 'list' | 'remove'>;
  readonly node: { readonly hostname: string };
}

/** The private directory for the lists of an item's files. */
export function workOf(moveId: string, { key }: Marker, { stateDirectory }: MarkerOptions): string {
  return join(stateDirectory, 'moves', `${moveId}-${key}`);
}

/** One volume, directory or file of a move, as this node has it. Its trees are open paths, until the item is disposed. */
export class Item implements Disposable {
  readonly source: string;
  readonly tree: Tree;
  /** Where the target node builds the copy. It is next to the final location, so that a rename puts it in place. */
  readonly staging: Tree;
  /** The directory around the staged copy. */
  readonly stagingDirectory: string;
  readonly marker: Marker;
  readonly #place: OpenData;
  readonly #options: ItemOptions;

  constructor(moveId: string, source: string, options: ItemOptions) {
    this.marker = new Marker(source, options);
    this.#place = this.marker.open();
    const { path: root, isHeld } = this.#place;
    const work = workOf(moveId, this.marker, options);
    this.source = source;
    this.tree = { root, work };
    this.stagingDirectory = join(dirname(root), `.tallship-move-${basename(work)}`);
    // Keep the lists of files out of a deployer's reach, because programs take their arguments from them.
    this.staging = { root: join(this.stagingDirectory, 'data'), work: isHeld ? work : this.stagingDirectory };
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#place[Symbol.dispose]();
  }

  /** Where the data is on the host. */
  get hostPath(): string {
    return this.#place.hostPath;
  }

  /** Calls `copy` with one of the item's trees, whose root cannot be replaced meanwhile. rsync resolves the links in its arguments itself. */
  async holding(tree: Tree, copy: (tree: Tree) => Promise<void>): Promise<void> {
    if (!this.#place.isHeld) return copy(tree);
    const { data } = this.#options.volumes;
    using content = data.open(data.hostPathOf(tree.root), 'content');
    await copy({ ...tree, root: content.path });
  }

  /**
   * Whether the data exists on this node. For a volume, this checks the data directory, which can be missing while the volume's directory
   * remains.
   */
  get exists(): boolean {
    const { volumes } = this.#options;
    return volumes.driver.exists(volumes.find(this.source)?.path ?? this.tree.root);
  }

  get isFile(): boolean {
    return this.#options.volumes.driver.contentOf(this.tree.root) === 'file';
  }

  get hasData(): boolean {
    const { volumes } = this.#options;
    const content = volumes.driver.contentOf(volumes.find(this.source)?.path ?? this.tree.root);
    return content === 'file' || content === 'filled';
  }

  /** Containers that have the volume, or that can write to the path. Stopped ones are included. */
  users(): Container[] {
    const uses = ({ type, name, source, readOnly }: Container['mounts'][number]): boolean =>
      type === 'volume' ? name === this.source : !readOnly && isWithin(source, this.source);
    return this.#options.runtime.list().filter(({ mounts }) => mounts.some(uses));
  }

  /** The hostname of this node. */
  get hostname(): string {
    return this.#options.node.hostname;
  }

  refusal(reason: string): AppError {
    return new AppError('failedPrecondition', `${describeSource(this.source)} ${reason}`);
  }

  requireUnused(mayRun: (container: Container) => boolean = () => false): void {
    const user = this.users().find((one) => ['running', 'paused', 'restarting'].includes(one.status) && !mayRun(one));
    if (user !== undefined) throw this.refusal(`is in use by container ${user.name}; stop it first`);
  }

  requirePlain(side: 'source' | 'target'): void {
    const { volumes } = this.#options;
    const root = this.hostPath;
    const advice = 'use `tsctl volume backup`, `restore` and `adopt` instead';
    if (Object.keys(volumes.find(this.source)?.options ?? {}).length > 0) {
      throw this.refusal(`has driver options; ${advice}`);
    }
    const isOwn = (path: string): boolean => isWithin(path, root) && (side === 'target' || path !== root);
    const mounted = volumes.driver.mounts().find(({ mountPoint }) => isOwn(mountPoint));
    if (mounted !== undefined) throw this.refusal(`has a file system mounted at ${mounted.mountPoint}; ${advice}`);
    if (isWithin(this.tree.work, root)) throw this.refusal("contains the agent's own state");
  }
}
