/** Clones volumes and directories for another stack on this node, while their containers keep running. */
import { basename, dirname, join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { clonedLabel, type CloneItem, type CloneStep } from '../../proto/model/data/clone-steps.ts';
import { isWithin } from '../../proto/model/images/content.ts';
import { describeSource, isBindSource, normalizeSource } from '../../proto/model/index.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Content } from '../content/index.ts';
import { fsyncPath } from '../host/index.ts';
import type { ImageStore } from '../image/index.ts';
import type { OpenData } from '../volume/index.ts';
import { anonymousLabel, writeVolume } from '../volume/volume-file.ts';
import type { NodeStorage } from '../worker/index.ts';
import { capture, groupByWriters, type CaptureParts } from './capture.ts';
import { originOf, stageCopy, stageVolume, type Origin } from './stage-copy.ts';
import type { RecordFiles } from './sync-records.ts';
import { writersOf } from './writers.ts';

export interface CloneStepsOptions extends CaptureParts {
  readonly content: { readonly files: RecordFiles & Pick<Content['files'], 'projectsDirectory'> };
  readonly storage: Pick<NodeStorage, 'receive' | 'forget'>;
  readonly images: Pick<ImageStore, 'resolve' | 'remove'>;
}

/** The open path of each of the clone's directories, by source. */
type OpenPaths = ReadonlyMap<string, string>;

const advice = 'set the label tallship.copies or tallship.backup.freeze-timeout on the original';

/**
 * Runs this node's steps of a stack clone. It writes to or deletes only the volumes that it has cloned for the stack, and the stack's
 * project files.
 */
export class CloneSteps {
  readonly #options: CloneStepsOptions;
  readonly #lock = new KeyedLock();
  readonly #running = new Map<string, AbortController>();

  constructor(options: CloneStepsOptions) {
    this.#options = options;
  }

  /**
   * Runs a clone step. It first cancels the stack's previous step, because the leader that sent that step may have died without closing its
   * connection.
   */
  async run(step: CloneStep, signal: AbortSignal): Promise<void> {
    const { stack } = step;
    const sources = step.type === 'clone' ? step.items.map(({ source }) => source) : step.sources;
    const superseded = new AbortController();
    this.#running.get(stack)?.abort();
    this.#running.set(stack, superseded);
    try {
      await this.#lock.run(stack, async () => {
        using opened = new DisposableStack();
        const paths = new Map(
          sources.filter(isBindSource).map((path) => [path, opened.use(this.#openOwn(stack, path)).path]),
        );
        for (const source of sources) await this.#discard(stack, source, paths);
        if (step.type === 'clone') await this.#clone(step, paths, AbortSignal.any([signal, superseded.signal]));
        else await this.#discardRemains(step);
      });
    } finally {
      if (this.#running.get(stack) === superseded) this.#running.delete(stack);
    }
  }

  /** Opens a path among the stack's own project files, and throws for any other. */
  #openOwn(stack: string, path: string): OpenData {
    const { content, volumes } = this.#options;
    const root = join(content.files.projectsDirectory, stack);
    if (basename(root) !== stack || normalizeSource(path) !== path || !isWithin(path, root))
      throw new AppError('failedPrecondition', `${path} is not among the project files of stack ${stack}, in ${root}`);
    return volumes.data.open(path, 'entry', root);
  }

  async #discard(stack: string, source: string, paths: OpenPaths): Promise<void> {
    const { volumes, runtime, storage } = this.#options;
    const path = paths.get(source);
    if (path === undefined) {
      const { labels = {} } = { ...volumes.find(source) };
      if (clonedLabel in labels && labels[stackLabel] === stack) await volumes.remove(source);
      return;
    }
    const [user] = writersOf(runtime, [source]).filter(({ mounts }) =>
      mounts.some((mount) => isWithin(mount.source, source)),
    );
    if (user !== undefined)
      throw new AppError('failedPrecondition', `${describeSource(source)} is in use by container ${user.name}`);
    await volumes.driver.remove(path, this.#stagingOf(source, paths));
    await storage.forget(source);
  }

  async #discardRemains({
    serviceIds = [],
    images: names = [],
  }: Extract<CloneStep, { type: 'discard' }>): Promise<void> {
    const { volumes, images } = this.#options;
    for (const id of serviceIds) await volumes.trash.waive(id);
    // Force the removal, because containers of ended tasks may still use the image. An image that is running, or has another name, is only
    // untagged.
    for (const name of names) if (images.resolve(name) !== undefined) await images.remove(name, { force: true });
  }

  /** Stages every item before it gives any of them its final name, so that most failures leave nothing to discard. */
  async #clone(
    { stack, items, freezeTimeoutMs }: Extract<CloneStep, { type: 'clone' }>,
    paths: OpenPaths,
    signal: AbortSignal,
  ): Promise<void> {
    const { volumes, storage } = this.#options;
    const taken = items.find(({ source }) => !isBindSource(source) && volumes.find(source) !== undefined);
    if (taken !== undefined) throw new AppError('failedPrecondition', `volume ${taken.source} already exists`);
    try {
      const usage = ({ original, services }: CloneItem) => ({ source: original, services });
      for (const group of groupByWriters(this.#options, items, usage)) {
        const sources = [...new Set(group.map(({ original }) => original))];
        const options = { sources, freezeTimeoutMs, advice, mayRepeat: true, signal };
        await capture(this.#options, options, async (captured) => {
          for (const item of group) {
            const at = sources.indexOf(item.original);
            await this.#stage(
              stack,
              item,
              paths,
              originOf(this.#options, captured, at, sources.length === group.length),
              signal,
            );
          }
        });
      }
      signal.throwIfAborted();
      for (const item of items) await this.#install(item, paths);
    } finally {
      for (const { source } of items) await this.#clearStaging(source, paths);
    }
    await storage.receive({ id: '', sources: items.map(({ source }) => source), anonymous: {}, replaceable: [] });
  }

  async #stage(stack: string, item: CloneItem, paths: OpenPaths, from: Origin, signal: AbortSignal): Promise<void> {
    const { path } = from;
    const { volumes, clock } = this.#options;
    const { driver } = volumes;
    const { original, source } = item;
    const staging = this.#stagingOf(source, paths);
    await this.#clearStaging(source, paths);
    if (isBindSource(source)) {
      driver.create(dirname(staging), 0o755);
      return stageCopy(this.#options, from, staging, signal);
    }
    if (driver.contentOf(path) === 'file')
      throw new AppError('failedPrecondition', `${original} is a single file, so it cannot become volume ${source}`);
    await stageVolume(this.#options, from, staging, signal);
    const own = { [stackLabel]: stack, [clonedLabel]: original, ...(item.isAnonymous && { [anonymousLabel]: '' }) };
    const createdAt = new Date(clock.now()).toISOString();
    const labels = { ...item.labels, ...own };
    await writeVolume(staging, { name: source, labels, options: {}, createdAt, usedByTask: true });
    if (from.isSnapshot) await volumes.pool?.sync();
  }

  async #install({ original, source, projectPaths }: CloneItem, paths: OpenPaths): Promise<void> {
    const { volumes, content } = this.#options;
    const [staging, place] = [this.#stagingOf(source, paths), paths.get(source)];
    if (place === undefined) {
      return volumes.replace(source, staging, async () => {
        if (volumes.find(source) === undefined) return undefined;
        throw new AppError('failedPrecondition', `volume ${source} already exists`);
      });
    }
    // Copy the project file records to the clone. They distinguish the files that a deploy delivered from those that the original's
    // containers wrote.
    const records = Object.entries(await content.files.exportRecords(projectPaths));
    await content.files.importRecords(
      Object.fromEntries(records.map(([path, record]) => [source + path.slice(original.length), record])),
    );
    volumes.driver.rename(staging, place);
    await fsyncPath(dirname(place));
  }

  #stagingOf(source: string, paths: OpenPaths): string {
    const path = paths.get(source);
    if (path === undefined) return this.#options.volumes.stagingOf(`clone ${source}`);
    return join(dirname(path), `.tallship-clone-${basename(source)}`);
  }

  async #clearStaging(source: string, paths: OpenPaths): Promise<void> {
    const { volumes } = this.#options;
    const staging = this.#stagingOf(source, paths);
    await (isBindSource(source) ? volumes.driver.remove(staging) : volumes.discard(staging));
  }
}
