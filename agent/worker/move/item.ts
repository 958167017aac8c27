import { dirname, join } from 'node:path';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Container, Runtime } from '../../runtime/index.ts';
import type { Tree } from '../../volume/index.ts';
import { Marker, type MarkerOptions } from './marker.ts';

export interface ItemOptions extends MarkerOptions {
  readonly runtime: Pick<Runtime, 'list' | 'remove'>;
  readonly node: { readonly hostname: string };
}

/** One volume, directory or file of a move, as this node has it. */
export class Item {
  readonly source: string;
  readonly tree: Tree;
  /** Where the target node builds the copy. It is next to the final location, so that a rename puts it in place. */
  readonly staging: Tree;
  readonly marker: Marker;
  readonly #options: ItemOptions;

  constructor(moveId: string, source: string, options: ItemOptions) {
    this.marker = new Marker(source, options);
    const { key, root } = this.marker;
    const staging = join(dirname(root), `.tallship-move-${moveId}-${key}`);
    this.source = source;
    this.tree = { root, work: join(options.stateDirectory, 'moves', `${moveId}-${key}`) };
    this.staging = { root: join(staging, 'data'), work: staging };
    this.#options = options;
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
    const { root } = this.tree;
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
