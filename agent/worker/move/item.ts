import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isWithin } from '../../../proto/model/content.ts';
import { describeSource, isBindSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { mountInfo, runOrThrow, type ByteStreams } from '../../host/index.ts';
import type { Container, Runtime } from '../../runtime/index.ts';
import type { VolumeStore } from '../../volume/index.ts';
import { contentOf, resolve } from '../storage/inspect.ts';
import { Marker } from './marker.ts';
import type { Tree } from './transfer.ts';

export interface ItemOptions {
  readonly stateDirectory: string;
  readonly volumes: VolumeStore;
  readonly runtime: Pick<Runtime, 'list' | 'remove'>;
}

/** One volume, directory or file of a move, as this node has it. */
export class Item {
  readonly source: string;
  /** For a volume, the root is its whole directory, so that its labels move too. */
  readonly tree: Tree;
  /** Where the target collects the copy: next to its final place, which it reaches by a rename. */
  readonly staging: Tree;
  readonly #moveId: string;
  readonly #marker: Marker;
  readonly #options: ItemOptions;

  constructor(moveId: string, source: string, options: ItemOptions) {
    this.#marker = new Marker(options.stateDirectory, source);
    const { key } = this.#marker;
    const root = resolve(isBindSource(source) ? source : options.volumes.directoryOf(source));
    const staging = join(dirname(root), `.tallship-move-${moveId}-${key}`);
    this.source = source;
    this.tree = { root, work: join(options.stateDirectory, 'moves', `${moveId}-${key}`) };
    this.staging = { root: join(staging, 'data'), work: staging };
    this.#moveId = moveId;
    this.#options = options;
  }

  get isFile(): boolean {
    return statSync(this.tree.root).isFile();
  }

  get hasData(): boolean {
    const content = contentOf(this.#options.volumes.find(this.source)?.path ?? this.tree.root);
    return content === 'file' || content === 'filled';
  }

  /** Containers that have the volume, or that can write to the path. Stopped ones are included. */
  users(): Container[] {
    const uses = ({ type, name, source, readOnly }: Container['mounts'][number]): boolean =>
      type === 'volume' ? name === this.source : !readOnly && isWithin(source, this.source);
    return this.#options.runtime.list().filter(({ mounts }) => mounts.some(uses));
  }

  refusal(reason: string): AppError {
    return new AppError('failedPrecondition', `${describeSource(this.source)} ${reason}`);
  }

  requireUnused(mayRun: (container: Container) => boolean = () => false): void {
    const user = this.users().find((one) => ['running', 'paused', 'restarting'].includes(one.status) && !mayRun(one));
    if (user !== undefined) throw this.refusal(`is in use by container ${user.name}; stop it first`);
  }

  requirePlain(side: 'source' | 'target'): void {
    const { root } = this.tree;
    const advice = 'use `tsctl volume backup`, `restore` and `adopt` instead';
    if (Object.keys(this.#options.volumes.find(this.source)?.options ?? {}).length > 0) {
      throw this.refusal(`has driver options; ${advice}`);
    }
    const mounted = mountInfo().find(
      ({ mountPoint }) => isWithin(mountPoint, root) && (side === 'target' || mountPoint !== root),
    );
    if (mounted !== undefined) throw this.refusal(`has a file system mounted at ${mounted.mountPoint}; ${advice}`);
    if (isWithin(this.tree.work, root)) throw this.refusal("contains the agent's own state");
  }

  /** Records that another node has everything in this copy, which is now at `root`: in place on the source, staged on the target. */
  async markRedundant(root: string, streams: ByteStreams): Promise<void> {
    await this.#marker.write(root, { moveId: this.#moveId, isRetired: root === this.tree.root }, streams);
  }

  /** The id of the move that marked the copy as redundant, provided that it has not changed since. */
  redundantSince(streams: ByteStreams): Promise<string | undefined> {
    return this.#marker.unchangedSince(this.tree.root, streams);
  }

  async unmark(): Promise<void> {
    await this.#marker.remove();
  }

  async removeTemporary(): Promise<void> {
    await runOrThrow('rm', ['-rf', '--one-file-system', this.staging.work, this.tree.work]);
  }
}
