import { existsSync, renameSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import { itemsOf, type MoveReply, type MoveStep } from '../../../proto/model/volume-move.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Content } from '../../content/index.ts';
import { fsyncDirectory, runOrThrow, type ByteStreams } from '../../host/index.ts';
import type { Container } from '../../runtime/index.ts';
import type { NodeStorage } from '../storage/node-storage.ts';
import { Item, type ItemOptions } from './item.ts';
import { invalidate, receive, requireUnchanged, scan, send } from './transfer.ts';

export interface MoveStepsOptions extends ItemOptions {
  readonly storage: Pick<NodeStorage, 'anonymousOf' | 'receive'>;
  readonly content: { readonly files: Pick<Content['files'], 'exportRecords' | 'importRecords'> };
}

type StepOf<Type> = MoveStep & { readonly type: Type };

/** A single file travels under this name in a directory of its own. */
const fileName = 'file';

/** This node's part in volume moves. The leader decides; no step changes the data on the source. */
export class MoveSteps {
  readonly #options: MoveStepsOptions;
  readonly #lock = new KeyedLock();
  readonly #running = new Map<string, AbortController>();

  constructor(options: MoveStepsOptions) {
    this.#options = options;
  }

  /** Cancels the move's previous step, whose leader may have died without closing the tunnel. */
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
    const items = sources.map((source) => new Item(step.id, source, this.#options));
    for (const { tree } of items) await mkdir(tree.work, { recursive: true, mode: 0o700 });
    if (step.type === 'describe') return this.#describe(step, items);
    if (step.type === 'seal') return this.#seal(step, items, streams);
    for (const item of items) await ('item' in step ? copy(step, item, streams) : this.#change(step, item, streams));
    if (step.type === 'install') {
      await this.#options.content.files.importRecords(step.records);
      await this.#options.storage.receive(step);
    }
    return {};
  }

  async #change(step: MoveStep, item: Item, streams: ByteStreams): Promise<void> {
    if (step.type === 'prepare') return prepare(step, item, streams);
    if (step.type === 'install') return this.#install(step, item, streams);
    if (step.type === 'discard') await this.#discard(step, item, streams);
    else if (step.type === 'retire') await this.#retire(item, streams);
    else if (step.type === 'finish') await item.unmark();
    else throw new AppError('unsupported', `unknown step ${step.type}; upgrade this node`);
    await item.removeTemporary();
  }

  async #describe({ slots }: StepOf<'describe'>, items: readonly Item[]): Promise<MoveReply> {
    await requireRsync();
    for (const item of items) {
      if (!existsSync(item.tree.root)) throw item.refusal('does not exist');
      item.requirePlain('source');
      item.requireUnused(isTask);
    }
    return { anonymous: this.#options.storage.anonymousOf(slots) };
  }

  async #seal({ projectPaths }: StepOf<'seal'>, items: readonly Item[], streams: ByteStreams): Promise<MoveReply> {
    for (const item of items) {
      item.requireUnused();
      await requireUnchanged(item.tree, streams);
    }
    const files = items.filter(({ isFile }) => isFile).map(({ source }) => source);
    return { files, records: await this.#options.content.files.exportRecords(projectPaths) };
  }

  async #install(step: StepOf<'install'>, item: Item, streams: ByteStreams): Promise<void> {
    const { source, tree, staging } = item;
    const staged = step.files.includes(source) ? join(staging.root, fileName) : staging.root;
    await requireVacant(step, item, streams);
    await item.markRedundant(staged, streams);
    item.requireUnused();
    // Synchronous: an inventory without the data, arriving after the switch, would read as `volume rm`.
    if (existsSync(tree.root)) renameSync(tree.root, join(staging.work, 'replaced'));
    renameSync(staged, tree.root);
    if (!isBindSource(source)) this.#options.volumes.load(source);
    await fsyncDirectory(dirname(tree.root));
  }

  /** Deletes an installed copy only if this move put it there and nothing has used it. */
  async #discard({ id }: MoveStep, item: Item, streams: ByteStreams): Promise<void> {
    if ((await item.redundantSince(streams)) !== id || item.users().length > 0) return;
    if (isBindSource(item.source)) renameSync(item.tree.root, join(item.staging.work, 'discarded'));
    else await this.#options.volumes.remove(item.source);
    await item.unmark();
  }

  async #retire(item: Item, streams: ByteStreams): Promise<void> {
    // A copy that has changed since the final pass is not redundant.
    await requireUnchanged(item.tree, streams).then(
      () => item.markRedundant(item.tree.root, streams),
      () => streams.signal.throwIfAborted(),
    );
    // The containers of finished tasks would block `volume rm`.
    const finished = item.users().filter((user) => isTask(user) && ['created', 'exited'].includes(user.status));
    for (const { id } of finished) await this.#options.runtime.remove(id);
  }
}

async function copy(step: Extract<MoveStep, { item: string }>, item: Item, streams: ByteStreams): Promise<void> {
  const { tree, staging } = item;
  const { signal } = streams;
  if (step.type === 'invalidate') return invalidate(staging, streams);
  if (step.type === 'receive') return receive(staging, step.pass, streams);
  if (!item.isFile) return step.type === 'scan' ? scan(tree, step.pass, streams) : send(tree, streams);
  const root = join(tree.work, 'snapshot');
  if (step.type === 'send') return send({ ...tree, root }, streams);
  await scan(tree, step.pass, { signal });
  await mkdir(root, { recursive: true });
  await runOrThrow('cp', ['-a', '--reflink=auto', '--remove-destination', tree.root, join(root, fileName)], { signal });
  await streams.write?.(Buffer.from(`${fileName}\0`));
}

async function prepare(step: MoveStep, item: Item, streams: ByteStreams): Promise<void> {
  await requireRsync();
  await requireVacant(step, item, streams);
  await mkdir(dirname(item.staging.work), { recursive: true });
  await mkdir(item.staging.root, { recursive: true, mode: 0o700 });
}

async function requireVacant({ sources, replaceable }: MoveStep, item: Item, streams: ByteStreams): Promise<void> {
  item.requirePlain('target');
  item.requireUnused();
  if (!item.hasData) return;
  const mayReplace = replaceable.includes(item.source) || !sources.includes(item.source);
  if (mayReplace && (await item.redundantSince(streams)) !== undefined) return;
  throw item.refusal('already exists and holds other data; back it up and remove it first');
}

async function requireRsync(): Promise<void> {
  await runOrThrow('rsync', ['--version']).catch((error: unknown) => {
    throw new AppError('failedPrecondition', 'cannot run rsync; install it on this node', error);
  });
}

function isTask({ config }: Container): boolean {
  return Boolean(config.taskId);
}
