import { dirname, join } from 'node:path';
import { noUsage, type DiskUsage } from '../../../proto/base/free-space.ts';
import type { Clock } from '../../../proto/base/index.ts';
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import { itemsOf, type MoveReply, type MoveStep } from '../../../proto/model/data/volume-move.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Content } from '../../content/index.ts';
import { fsyncPath, type ByteStreams } from '../../host/index.ts';
import type { Container } from '../../runtime/index.ts';
import { singleFileName, type SpaceGuard, type StorageDriver } from '../../volume/index.ts';
import { minimumOf } from '../disk/space.ts';
import type { NodeStorage } from '../storage/node-storage.ts';
import { Item, workOf, type ItemOptions } from './item.ts';
import { Marker } from './marker.ts';

export interface MoveStepsOptions extends ItemOptions {
  readonly clock: Clock;
  readonly disk?: { readonly minFree?: string | undefined };
  readonly storage: Pick<NodeStorage, 'anonymousOf' | 'inventory' | 'receive'>;
  readonly content: { readonly files: Pick<Content['files'], 'exportRecords' | 'importRecords'> };
}

type StepOf<Type> = MoveStep & { readonly type: Type };

/** Runs this node's steps of a volume move, as the leader directs. No step changes the data on the source node. */
export class MoveSteps {
  readonly #options: MoveStepsOptions;
  readonly #driver: StorageDriver;
  readonly #lock = new KeyedLock();
  readonly #running = new Map<string, AbortController>();

  constructor(options: MoveStepsOptions) {
    this.#options = options;
    this.#driver = options.volumes.driver;
  }

  /**
   * Runs a step of a volume move. It first cancels the move's previous step, because the leader that sent that step may have died without
   * closing its connection.
   */
  async run(step: MoveStep, streams: ByteStreams): Promise<MoveReply> {
    const superseded = new AbortController();
    const signal = AbortSignal.any([streams.signal, superseded.signal]);
    this.#running.get(step.id)?.abort();
    this.#running.set(step.id, superseded);
    try {
      return await this.#lock.run(step.id, () => this.#run(step, { ...streams, signal }));
    } finally {
      if (this.#running.get(step.id) === superseded) this.#running.delete(step.id);
    }
  }

  async #run(step: MoveStep, streams: ByteStreams): Promise<MoveReply> {
    const sources = 'item' in step ? [step.item] : itemsOf(step);
    using opened = new DisposableStack();
    const items: Item[] = [];
    for (const source of sources) {
      const isEnd = step.type === 'discard' || step.type === 'retire' || step.type === 'finish';
      // Let the move end although a link has put the item out of reach. What the move has left there belongs to the stack.
      if (isEnd && isBindSource(source) && this.#options.volumes.data.leadsOut(source))
        await this.#driver.remove(workOf(step.id, new Marker(source, this.#options), this.#options));
      else items.push(opened.use(new Item(step.id, source, this.#options)));
    }
    for (const { tree } of items) this.#driver.create(tree.work, 0o700);
    if (step.type === 'describe') return await this.#describe(step, items, streams);
    if (step.type === 'seal') return await this.#seal(step, items, streams);
    if (step.type === 'prepare')
      for (const { guard, needed } of await this.requireSpace(step.sizes, items, streams)) await guard.secure(needed);
    if (step.type === 'install') return await this.#installAll(step, items, streams);
    for (const item of items) await this.#change(step, item, streams);
    return {};
  }

  async #change(step: MoveStep, item: Item, streams: ByteStreams): Promise<void> {
    if (step.type === 'scan') return this.#driver.scan(item.tree, step.pass, streams);
    if (step.type === 'invalidate') return this.#driver.invalidate(item.staging, streams);
    if (step.type === 'send') return item.holding(item.tree, (tree) => this.#driver.send(tree, streams));
    if (step.type === 'receive') {
      return this.guardOf(item).watch(streams, this.#options.clock, (guarded) =>
        item.holding(item.staging, (tree) => this.#driver.receive(tree, step.pass, guarded)),
      );
    }
    if (step.type === 'prepare') return this.#prepare(step, item, streams);
    if (step.type === 'discard') await this.#discard(step, item, streams);
    else if (step.type === 'retire') await this.#retire(step, item, streams);
    else if (step.type === 'finish') await item.marker.remove();
    else throw new AppError('unsupported', `unknown step ${step.type}; upgrade this node`);
    await this.#driver.remove(item.stagingDirectory, item.tree.work);
    // Sync the removal, because the leader does not repeat this step if a power failure brings the files back.
    for (const parent of [dirname(item.stagingDirectory), dirname(item.tree.work)])
      if (this.#driver.exists(parent)) await fsyncPath(parent);
  }

  async #describe(step: StepOf<'describe'>, items: readonly Item[], streams: ByteStreams): Promise<MoveReply> {
    const { storage } = this.#options;
    await this.#driver.requireCopy();
    const unmounted = storage.inventory().entries.filter(({ state }) => state === 'STORAGE_UNMOUNTED');
    for (const item of items) {
      if (unmounted.some(({ source }) => source === item.source)) throw item.refusal('is not mounted');
      if (!item.exists) throw item.refusal('does not exist');
      item.requirePlain('source');
      item.requireUnused(isTask);
    }
    const anonymous = storage.anonymousOf(step.slots);
    if (step.measure !== true) return { anonymous };
    const sizes = new Map<string, DiskUsage>();
    for (const source of itemsOf({ ...step, anonymous })) {
      using item = new Item(step.id, source, this.#options);
      const { tree, isFile } = item;
      const { bytes, inodes } = await this.#driver.measure(tree.root, streams);
      // A single file is sent from a temporary copy, so the source node needs space for that copy.
      if (isFile) await this.#options.volumes.room.guard(dirname(tree.work)).secure({ bytes, inodes });
      sizes.set(source, { bytes, inodes });
    }
    return { anonymous, sizes: Object.fromEntries(sizes) };
  }

  /**
   * Throws unless the target has space for the items, and returns what they need on each file system. It evicts no checkpoint. What an
   * interrupted attempt has already copied is subtracted.
   */
  async requireSpace(
    sizes: MoveReply['sizes'],
    items: readonly Item[],
    streams: ByteStreams,
  ): Promise<{ guard: SpaceGuard; needed: DiskUsage }[]> {
    const totals = new Map<number | undefined, { guard: SpaceGuard; needed: DiskUsage }>();
    for (const item of items) {
      const { root } = item.staging;
      const size = sizes?.[item.source] ?? noUsage;
      const copied = this.#driver.exists(root) ? await this.#driver.measure(root, streams) : noUsage;
      const device = this.#driver.spaceOf(root)?.device;
      const { bytes, inodes } = totals.get(device)?.needed ?? noUsage;
      const needed = { bytes: bytes + size.bytes - copied.bytes, inodes: inodes + size.inodes - copied.inodes };
      const guard = this.guardOf(item);
      totals.set(device, { guard, needed });
      await guard.check(needed);
    }
    return [...totals.values()];
  }

  /** Returns a guard that keeps the copy from causing disk pressure, under which the node would not start the moved services. */
  guardOf({ stagingDirectory, hostPath }: Item): SpaceGuard {
    const { stateDirectory, disk, volumes } = this.#options;
    const path = dirname(stagingDirectory);
    const space = this.#driver.spaceOf(path);
    const isWatched =
      isWithin(dirname(hostPath), stateDirectory) || this.#driver.spaceOf(stateDirectory)?.device === space?.device;
    return volumes.room.guard(path, space && isWatched ? minimumOf(space, disk?.minFree) : noUsage);
  }

  async #seal({ projectPaths }: StepOf<'seal'>, items: readonly Item[], streams: ByteStreams): Promise<MoveReply> {
    for (const item of items) {
      item.requireUnused();
      await this.#driver.requireUnchanged(item.tree, streams);
    }
    const files = items.filter(({ isFile }) => isFile).map(({ source }) => source);
    return { files, records: await this.#options.content.files.exportRecords(projectPaths) };
  }

  async #prepare(step: StepOf<'prepare'>, item: Item, streams: ByteStreams): Promise<void> {
    await this.#driver.requireCopy();
    await nameToKeep(step, item, streams);
    this.#driver.create(dirname(item.stagingDirectory), 0o755);
    this.#driver.create(item.staging.root, 0o700);
  }

  async #installAll(step: StepOf<'install'>, items: readonly Item[], streams: ByteStreams): Promise<MoveReply> {
    const setAside: string[] = [];
    for (const item of items) {
      const kept = await this.#install(step, item, streams);
      if (kept !== undefined) setAside.push(kept);
    }
    await this.#options.content.files.importRecords(step.records);
    await this.#options.storage.receive(step);
    return { setAside };
  }

  /**
   * Puts the staged copy in place on the target node. Returns the volume name or path under which this node's outdated copy was kept, if
   * any.
   */
  async #install(step: StepOf<'install'>, item: Item, streams: ByteStreams): Promise<string | undefined> {
    const { source, tree, staging } = item;
    const staged = step.files.includes(source) ? join(staging.root, singleFileName) : staging.root;
    const keepAs = await nameToKeep(step, item, streams);
    await item.marker.write(staged, step.id, streams);
    const { volumes } = this.#options;
    if (keepAs !== undefined && !isBindSource(source)) {
      await volumes.replace(source, staged, async () => keepAs);
      return keepAs;
    }
    const kept = keepAs === undefined ? join(item.stagingDirectory, 'replaced') : join(dirname(tree.root), keepAs);
    try {
      await volumes.swap({ incoming: staged, live: tree.root, kept }, () => item.requireUnused());
    } finally {
      // Reload the volume even after an error, because a swap can be complete although the removal of its journal has failed.
      if (!isBindSource(source) && !this.#driver.exists(staged) && this.#driver.exists(tree.root)) volumes.load(source);
    }
    return keepAs && volumes.data.hostPathOf(kept);
  }

  /** Deletes the copy on the target node, but only if this move put it there and nothing has used it. */
  async #discard({ id }: MoveStep, item: Item, streams: ByteStreams): Promise<void> {
    if ((await item.marker.unchangedSince(streams)) !== id || item.users().length > 0) return;
    if (isBindSource(item.source)) this.#driver.rename(item.tree.root, join(item.stagingDirectory, 'discarded'));
    else await this.#options.volumes.remove(item.source);
    await item.marker.remove();
  }

  async #retire({ id }: MoveStep, item: Item, streams: ByteStreams): Promise<void> {
    // Mark the source node's copy as redundant only if it has not changed since the final pass.
    await this.#driver.requireUnchanged(item.tree, streams).then(
      () => item.marker.write(item.tree.root, id, streams),
      () => streams.signal.throwIfAborted(),
    );
    // Remove the containers of finished tasks, which would block `volume rm`.
    const finished = item.users().filter((user) => isTask(user) && ['created', 'exited'].includes(user.status));
    for (const container of finished) await this.#options.runtime.remove(container.id);
  }
}

/**
 * Returns the name under which the target node keeps its existing data. Undefined if it has no data, or only data that another node has
 * too. Throws if its data is not an outdated copy of the data being moved.
 */
async function nameToKeep(
  step: StepOf<'prepare' | 'install'>,
  item: Item,
  streams: ByteStreams,
): Promise<string | undefined> {
  const { sources, replaceable, keepAs = {} } = step;
  item.requirePlain('target');
  item.requireUnused();
  if (!item.hasData) return undefined;
  const mayReplace = replaceable.includes(item.source) || !sources.includes(item.source);
  if (mayReplace && (await item.marker.unchangedSince(streams)) !== undefined) return undefined;
  if (Object.hasOwn(keepAs, item.source)) return keepAs[item.source];
  const advice = isBindSource(item.source)
    ? 'rename it there with `mv`'
    : `give it up with ${command('volume', 'forget', item.source, item.hostname)}`;
  throw item.refusal(`already exists on the target and holds other data; ${advice}, and repeat the move`);
}

function isTask({ config }: Container): boolean {
  return Boolean(config.taskId);
}
