import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { ContainerSpec } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import { retry } from '../../../proto/base/retry.ts';
import type { ImportReply, ImportStep } from '../../../proto/model/data/import-steps.ts';
import type { MoveAction } from '../../../proto/model/data/volume-move.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { readJsonIfValid, writeFileAtomic, type ByteStreams } from '../../host/index.ts';
import { anonymousLabel, singleFileName, writeVolume, type Tree } from '../../volume/index.ts';
import type { FoundPaths } from '../found-paths.ts';
import type { NodeStorage } from '../storage/node-storage.ts';
import { Item } from './item.ts';
import type { MoveSteps, MoveStepsOptions } from './steps.ts';

export interface ImportStepsOptions extends Omit<MoveStepsOptions, 'storage'> {
  readonly moves: MoveSteps;
  readonly storage: Pick<NodeStorage, 'expectImport' | 'markRemoved' | 'receive'>;
  readonly foundPaths: Pick<FoundPaths, 'add'>;
  readonly prefetch: (container: ContainerSpec, signal: AbortSignal) => Promise<void>;
}

/** What an unfinished import has on this node. */
interface Progress {
  /** The sources that have a staging directory. */
  readonly staged: readonly string[];
  /** The sources whose copy the current attempt has put in place. */
  readonly installed: readonly string[];
}

const removalWait = { attemptsMax: 300, delayMs: 200 };

type StepOf<Type> = ImportStep & { readonly type: Type };

/** Runs this node's steps of `stack import`. The node acts as the target of a volume move whose source is a Docker host. */
export class ImportSteps {
  readonly #options: ImportStepsOptions;
  readonly #lock = new KeyedLock();
  /** For each import whose closed stack is being removed, the function that releases its volumes. */
  readonly #reserved = new Map<string, () => void>();

  constructor(options: ImportStepsOptions) {
    this.#options = options;
  }

  /** Runs a step. The passes of different items run concurrently. */
  async run(step: ImportStep, streams: ByteStreams): Promise<ImportReply> {
    if (step.type === 'describe') return this.#describe(step, streams);
    if ('item' in step) return this.#lock.run(`${step.id} ${step.item}`, () => this.#copy(step, streams));
    if (step.type !== 'fetch') return this.#lock.run(step.id, () => this.#change(step, streams));
    await this.#options.prefetch(decode('ContainerSpec', encode('ContainerSpec', step.image)), streams.signal);
    return {};
  }

  async #change(step: ImportStep, streams: ByteStreams): Promise<ImportReply> {
    const { id } = step;
    if (step.type === 'withdraw') return this.#withdraw(step, streams).finally(() => this.#release(id));
    this.#release(id);
    // The reservation keeps the removal of the services from deleting their anonymous volumes.
    if (step.type === 'reserve') this.#reserved.set(id, this.#options.volumes.reserve(this.#read(id).installed, id));
    if (step.type === 'prepare') await this.#prepare(step, streams);
    if (step.type === 'install') await this.#install(step, streams);
    if (step.type === 'finish') {
      await this.#move(id, this.#read(id).staged, { type: 'finish' }, streams);
      await rm(this.#fileOf(id), { force: true });
    }
    return {};
  }

  /** Changes nothing. With `sizes`, it throws unless the node can receive that data. */
  async #describe({ id, sources, sizes }: StepOf<'describe'>, streams: ByteStreams): Promise<ImportReply> {
    const { volumes, moves, stateDirectory } = this.#options;
    const { driver } = volumes;
    const taken: string[] = [];
    const own: string[] = [];
    using opened = new DisposableStack();
    for (const item of this.#items(opened, id, sources).filter(({ hasData }) => hasData)) {
      // The node may delete the copy while it is read, because a stack's removal ends before its anonymous volumes are gone.
      const markedBy = await item.marker.unchangedSince(streams).catch((error: unknown) => {
        if (item.hasData) throw error;
      });
      if (item.hasData) (markedBy === id ? own : taken).push(item.source);
    }
    const incoming = this.#items(opened, id, Object.keys(sizes ?? {})).filter(({ hasData }) => !hasData);
    for (const item of incoming)
      if (driver.mounts().some(({ mountPoint }) => isWithin(mountPoint, item.hostPath)))
        throw item.refusal('is a mount point; name a directory inside that file system in the Compose file');
    if (incoming.length > 0) await driver.requireCopy();
    await moves.requireSpace(sizes, incoming, streams);
    const { bavail = 0, bsize = 0 } = { ...(await volumes.room.spaceOf(stateDirectory)) };
    return { taken, copied: [...new Set([...own, ...this.#read(id).staged])], freeBytes: bavail * bsize };
  }

  async #prepare({ id, sizes }: StepOf<'prepare'>, streams: ByteStreams): Promise<void> {
    const sources = Object.keys(sizes);
    await this.#write(id, { staged: [...new Set([...this.#read(id).staged, ...sources])], installed: [] });
    await this.#move(id, sources, { type: 'prepare', sizes }, streams);
    using opened = new DisposableStack();
    for (const item of this.#items(opened, id, sources))
      this.#options.volumes.driver.create(contentOf(item).root, 0o700);
  }

  async #copy(step: StepOf<'invalidate' | 'receive'>, streams: ByteStreams): Promise<ImportReply> {
    const { volumes, moves, clock } = this.#options;
    const { driver } = volumes;
    using item = new Item(step.id, step.item, this.#options);
    if (step.type === 'invalidate') return await driver.invalidate(contentOf(item), streams).then(() => ({}));
    const receive = (own: ByteStreams): Promise<void> =>
      moves
        .guardOf(item)
        .watch(own, clock, (guarded) =>
          item.holding(contentOf(item), (tree) => driver.receive(tree, step.pass, guarded)),
        );
    if (step.original === undefined) return await receive(streams).then(() => ({}));
    const [data, requests] = [new PassThrough(), new PassThrough()];
    const ended = new AbortController();
    const signal = AbortSignal.any([streams.signal, ended.signal]);
    let receivedBytes = 0;
    const writerOf = (target: PassThrough) => (chunk: Buffer) =>
      new Promise<void>((resolve) => {
        if (target === data) receivedBytes += chunk.length;
        target.write(chunk, () => resolve());
      });
    await Promise.all([
      driver.send(step.original, { input: requests, write: writerOf(data), signal }).then(() => data.end()),
      receive({ input: data, write: writerOf(requests), signal }).then(() => requests.end()),
    ]).finally(() => ended.abort());
    return { receivedBytes };
  }

  async #install(step: StepOf<'install'>, streams: ByteStreams): Promise<void> {
    const { id, items, inPlace, realPaths = [], records } = step;
    const { storage, clock } = this.#options;
    const sources = items.map(({ source }) => source);
    for (const { source, labels, anonymous } of items) {
      using item = new Item(id, source, this.#options);
      if (item.hasData) throw item.refusal('has received other data since the import began');
      storage.expectImport(source, anonymous);
      if (isBindSource(source)) continue;
      await writeVolume(item.staging.root, {
        name: source,
        labels: anonymous ? { [anonymousLabel]: '', ...labels } : labels,
        options: {},
        createdAt: new Date(clock.now()).toISOString(),
        usedByTask: false,
      });
    }
    const files = items.filter(({ isFile }) => isFile).map(({ source }) => source);
    await this.#write(id, { ...this.#read(id), installed: sources });
    await this.#move(id, sources, { type: 'install', files, records }, streams);
    await this.#options.foundPaths.add([...inPlace, ...realPaths]);
    await storage.receive({ id, sources: inPlace, anonymous: {}, replaceable: [] });
  }

  /**
   * Moves the installed copies back into their staging directories, where the next attempt brings them up to date. A copy that has changed
   * stays in place for good, unless only the import's own tasks have used it.
   */
  async #withdraw({ id, isUnserved }: StepOf<'withdraw'>, streams: ByteStreams): Promise<ImportReply> {
    const { volumes, storage } = this.#options;
    const { driver } = volumes;
    const { staged, installed } = this.#read(id);
    const copied: string[] = [];
    using opened = new DisposableStack();
    for (const item of this.#items(opened, id, installed).filter(({ exists }) => exists)) {
      const { source, staging, tree } = item;
      if (isUnserved) await this.#awaitUnused(item, streams);
      const isOwn = isUnserved || (await item.marker.unchangedSince(streams)) === id;
      if (!isOwn || item.users().length > 0 || (!isBindSource(source) && volumes.isPooled(source))) continue;
      await driver.remove(item.stagingDirectory, staging.work);
      driver.create(staging.work, 0o700);
      driver.create(staging.root, 0o700);
      const target = item.isFile ? join(staging.root, singleFileName) : contentOf(item).root;
      driver.rename(volumes.find(source)?.path ?? tree.root, target);
      await (isBindSource(source) ? storage.markRemoved(source) : volumes.replace(source, undefined, keepNothing));
      await item.marker.remove();
      copied.push(source);
    }
    if (installed.length > 0) await this.#write(id, { staged, installed: [] });
    return { copied };
  }

  /** Gives the worker time to delete the containers of the removed stack, which it does after the leader has seen them stop. */
  async #awaitUnused(item: Item, { signal }: ByteStreams): Promise<void> {
    await retry({ ...removalWait, clock: this.#options.clock, signal, isRetryable: () => true }, async () => {
      const [user] = item.users().filter(({ config }) => config.taskId);
      if (user !== undefined) throw item.refusal(`is in use by container ${user.name}`);
    });
  }

  #release(id: string): void {
    this.#reserved.get(id)?.();
    this.#reserved.delete(id);
  }

  #move(id: string, sources: readonly string[], action: MoveAction, streams: ByteStreams): Promise<unknown> {
    return this.#options.moves.run({ id, sources, anonymous: {}, replaceable: [], ...action }, streams);
  }

  #items(opened: DisposableStack, id: string, sources: readonly string[]): Item[] {
    return sources.map((source) => opened.use(new Item(id, source, this.#options)));
  }

  #read(id: string): Progress {
    return readJsonIfValid<Progress>(this.#fileOf(id)) ?? { staged: [], installed: [] };
  }

  #write(id: string, progress: Progress): Promise<void> {
    this.#options.volumes.driver.create(join(this.#options.stateDirectory, 'moves'), 0o700);
    return writeFileAtomic(this.#fileOf(id), JSON.stringify(progress));
  }

  #fileOf(id: string): string {
    return join(this.#options.stateDirectory, 'moves', `${id}.json`);
  }
}

async function keepNothing(): Promise<undefined> {
  return undefined;
}

/** Where the staged copy has the content. Unlike a node, Docker sends a volume without the directory around it. */
function contentOf({ source, staging }: Item): Tree {
  return isBindSource(source) ? staging : { ...staging, root: join(staging.root, '_data') };
}
