import { hash } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { mapLimited } from '../../../../proto/base/map-limited.ts';
import { quoteForShell } from '../../../../proto/base/text/command-line.ts';
import { decimalSize } from '../../../../proto/base/text/size.ts';
import { scanScript, sendScript, unchangedScript } from '../../../../proto/model/data/copy-scripts.ts';
import type { CopyPass, SyncRecords } from '../../../../proto/model/data/volume-move.ts';
import { isWithin } from '../../../../proto/model/images/content.ts';
import type { Node } from '../../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import { retry } from '../../../client/retry.ts';
import { LiveLines } from '../../../output/live-lines.ts';
import { listVolumeCopies } from '../../volume/cluster.ts';
import { runStep, type Import } from './node-steps.ts';
import { sizesOf, type PlacedItem } from './placement.ts';

/** How many items are copied at a time. sshd allows ten sessions on one connection by default. */
const itemsMax = 4;
/** A live pass is repeated until it is this short, because the last pass takes about as long. */
const shortPassMs = 3000;
const catchUpsMax = 2;
const redrawMs = 250;

/** Copies the data of an import with the passes of a volume move. This process relays the bytes, unless the node is the Docker host. */
export class Transfer {
  readonly #run: Import;
  readonly #items: readonly PlacedItem[];
  readonly #copied: readonly PlacedItem[];
  readonly #local: Node | undefined;
  #bytes = 0;
  #onProgress: (() => void) | undefined;

  constructor(run: Import, items: readonly PlacedItem[], local: Node | undefined) {
    this.#run = run;
    this.#items = items;
    this.#copied = items.filter(({ action }) => action === 'copy');
    this.#local = local;
  }

  /** Copies whatever the nodes lack, while the project runs. */
  async copyAll(): Promise<void> {
    if (this.#copied.length === 0) return;
    const { io } = this.#run.context;
    const total = decimalSize(this.#copied.reduce((sum, { size }) => sum + size.bytes, 0));
    note(io, `copying ${total} while the project runs`);
    for (const [node, items] of Map.groupBy(this.#copied, (item) => item.node))
      await runStep(this.#run, node, { type: 'prepare', sizes: sizesOf(items) });
    using lines = new LiveLines(io);
    let drawnMs = 0;
    this.#onProgress = (): void => {
      if (!lines.isLive || io.clock.now() - drawnMs < redrawMs) return;
      drawnMs = io.clock.now();
      lines.show([`transferred ${decimalSize(this.#bytes)}`]);
    };
    await this.#each((item) => this.#pass(item, 'first')).finally(() => (this.#onProgress = undefined));
    lines.show([`transferred ${decimalSize(this.#bytes)}`]);
  }

  /** Copies the changes since `copyAll`, while the project runs. */
  async catchUp(): Promise<void> {
    for (let round = 0; round <= catchUpsMax; round += 1) {
      const startMs = this.#run.context.io.clock.now();
      await this.#each((item) => this.#pass(item, round === 0 ? 'checksum' : 'catchUp'));
      if (this.#run.context.io.clock.now() - startMs <= shortPassMs) return;
    }
  }

  /** Copies the last changes of the stopped project, and compares each copy with its original. */
  async finish(): Promise<void> {
    await this.#each(async (item) => {
      // Another program may keep writing to what the project only reads, such as a directory of logs.
      if (!item.isWritten) return this.#pass(item, 'catchUp');
      await this.#pass(item, 'final');
      await this.#pass(item, 'verify');
    });
  }

  /** A script that fails if an original has changed since `finish`. */
  get unchangedScript(): string {
    const written = this.#copied.filter(({ isWritten }) => isWritten);
    return written.map((item) => this.#scriptFor(item, unchangedScript('containers'))).join('\n');
  }

  /** Puts the copies in place, and waits until the leader knows them. Otherwise it could start a task on an empty volume elsewhere. */
  async install(records: SyncRecords): Promise<void> {
    const { context } = this.#run;
    const items = this.#items.filter(({ action }) => action !== 'own');
    for (const [node, own] of Map.groupBy(items, (item) => item.node)) {
      const { copy = [], inPlace = [] } = Object.groupBy(own, ({ action }) => action);
      await runStep(this.#run, node, {
        type: 'install',
        items: copy.map(({ source, isFile, labels, anonymous }) => ({ source, isFile, labels, anonymous })),
        inPlace: inPlace.map(({ source }) => source),
        realPaths: inPlace.map(({ from }) => from),
        records: Object.fromEntries(
          Object.entries(records).filter(([path]) => copy.some(({ source }) => isWithin(path, source))),
        ),
      });
    }
    const requireListed = async (): Promise<void> => {
      const copies = await listVolumeCopies(await context.control());
      const isListed = ({ source, node, anonymous }: PlacedItem): boolean =>
        copies.some(
          (one) => one.source === source && one.nodeId === node.id && one.anonymousTarget === anonymous?.target,
        );
      const missing = items.find((item) => !isListed(item));
      if (missing !== undefined)
        throw new AppError('timeout', `${missing.node.description.hostname} has not reported ${missing.name}`);
    };
    await retry(requireListed, ({ code }) => code === 'timeout', context.io);
    await this.#adoptForgotten(items);
  }

  /**
   * Adopts the paths that a user has given up with `volume forget`, as the plan asks after an earlier import. The cluster would take any
   * other copy of such a path for a stale one.
   */
  async #adoptForgotten(items: readonly PlacedItem[]): Promise<void> {
    const control = await this.#run.context.control();
    const copies = await listVolumeCopies(control);
    const stale = copies.filter(({ status }) => status === 'stale');
    for (const source of new Set(stale.map((copy) => copy.source))) {
      const node = items.find((item) => isWithin(source, item.source))?.node.id;
      if (node === undefined) continue;
      const other = copies.find((one) => one.source === source && one.nodeId !== node && one.status !== 'stale');
      if (other !== undefined)
        throw new AppError('conflict', `${source} has been used on ${other.hostname} since the import began`);
      await control.call((api, options) => api.adoptVolume({ source, node }, options));
    }
  }

  /** Starts no further item after a failure, and waits for the running ones, so that none still runs when the import is taken back. */
  async #each(copy: (item: PlacedItem) => Promise<void>): Promise<void> {
    const errors: AppError[] = [];
    await mapLimited(this.#copied, itemsMax, async (item) => {
      if (errors.length > 0) return;
      await copy(item).catch((error: unknown) => {
        const { code, message } = toAppError(error);
        errors.push(new AppError(code, `cannot copy ${item.name}: ${message}`, error));
      });
    });
    if (errors[0] !== undefined) throw errors[0];
  }

  async #pass(item: PlacedItem, pass: CopyPass): Promise<void> {
    const run = this.#run;
    const step = { item: item.source, pass };
    if (pass !== 'verify') {
      const scan = this.#scriptFor(item, `mkdir -p "$WORK"\n${scanScript(pass)}`);
      await runStep(run, item.node, { type: 'invalidate', ...step }, (_, input) => run.host.stream(scan, [], input));
    }
    if (item.node === this.#local) {
      const original = { root: item.from, work: this.#workOf(item) };
      const { receivedBytes = 0 } = await runStep(run, item.node, { type: 'receive', ...step, original });
      return this.#count(receivedBytes);
    }
    await runStep(run, item.node, { type: 'receive', ...step }, (output, input) => {
      const counted = new PassThrough().on('data', ({ length }: Buffer) => this.#count(length));
      counted.pipe(input).once('close', () => counted.destroy());
      return run.host.stream(this.#scriptFor(item, sendScript), output, counted);
    });
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#onProgress?.();
  }

  #scriptFor(item: PlacedItem, script: string): string {
    const work = quoteForShell(this.#workOf(item));
    return `export ROOT=${quoteForShell(item.from)} WORK=${work} TMPDIR=${work}\n${script}`;
  }

  #workOf({ source }: PlacedItem): string {
    return `${this.#run.host.directory}/work/${hash('sha256', source).slice(0, 16)}`;
  }
}
