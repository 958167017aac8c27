/**
 * Moves an ordinary volume into the btrfs pool, by copying it in passes as a volume move does. The original is only read, until one rename
 * replaces it.
 */
import { once } from 'node:events';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { Clock } from '../../../proto/base/index.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { obstacleToCopies } from '../../../proto/model/data/replication-options.ts';
import type { CopyPass } from '../../../proto/model/data/volume-move.ts';
import type { ByteStreams } from '../../host/index.ts';
import type { Tree } from '../../volume/index.ts';
import type { Replica } from './replica.ts';

type End = (streams: ByteStreams) => Promise<unknown>;

export class Conversion {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #staging: string;
  readonly #work: string;

  constructor(replica: Replica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
    this.#staging = replica.volumes.stagingOf(`convert ${replica.name}`);
    this.#work = replica.volumes.stagingOf(`convert lists ${replica.name}`);
  }

  async run(isFinal: boolean, signal: AbortSignal): Promise<void> {
    const { name, volumes } = this.#replica;
    if (volumes.isPooled(name)) return;
    this.#requireConvertible();
    if (isFinal) this.#replica.requireUnused();
    try {
      if (!volumes.driver.exists(this.#staging)) await this.#begin(signal);
      else if (!isFinal) await this.#copy('catchUp', signal);
      if (isFinal) await volumes.replace(name, this.#staging, () => this.#finish(signal));
    } catch (error) {
      // Discard the partial copy, because an interrupted pass has used up its list of changed files, and a copy that did not fit must not
      // fill the pool.
      await this.discard();
      throw error;
    }
    if (isFinal) await volumes.discard(this.#work);
  }

  async discard(): Promise<void> {
    for (const path of [this.#staging, this.#work]) await this.#replica.volumes.discard(path);
  }

  #requireConvertible(): void {
    const { name, volumes, directory } = this.#replica;
    const { driver } = volumes;
    const { labels, options, path } = volumes.inspect(name);
    const obstacle = obstacleToCopies(labels, { options });
    if (obstacle !== undefined) throw this.#replica.refusal(`cannot be replicated: it is ${obstacle}`);
    if (!driver.exists(path)) throw this.#replica.refusal(`has no data at ${path}`);
    const root = driver.resolve(directory);
    const mounted = driver.mounts().find(({ mountPoint }) => isWithin(mountPoint, root))?.mountPoint;
    if (mounted !== undefined)
      throw this.#replica.refusal(`cannot be replicated: a file system is mounted at ${mounted}`);
    if (driver.resolve(path) !== join(root, '_data'))
      throw this.#replica.refusal(`cannot be replicated: ${path} is a symbolic link`);
  }

  async #begin(signal: AbortSignal): Promise<void> {
    const { volumes, pool } = this.#replica;
    await this.discard();
    await volumes.driver.requireCopy();
    await pool.reserve((await volumes.driver.measure(this.#source.root, { signal })).bytes);
    await pool.create(this.#staging);
    volumes.driver.create(this.#work, 0o700);
    for (const pass of ['first', 'checksum', 'catchUp'] as const) await this.#copy(pass, signal);
  }

  async #finish(signal: AbortSignal): Promise<undefined> {
    const { volumes, pool } = this.#replica;
    this.#replica.requireUnused();
    for (const pass of ['final', 'verify'] as const) await this.#copy(pass, signal);
    await pool.sync();
    await volumes.driver.requireUnchanged(this.#source, { signal });
    return undefined;
  }

  get #source(): Tree {
    return { root: this.#replica.volumes.driver.resolve(this.#replica.directory), work: this.#work };
  }

  async #copy(pass: CopyPass, signal: AbortSignal): Promise<void> {
    const { driver } = this.#replica.volumes;
    const source = this.#source;
    const target = { root: driver.resolve(this.#staging), work: this.#work };
    if (pass !== 'verify')
      await connect(
        (streams) => driver.scan(source, pass, streams),
        (streams) => driver.invalidate(target, streams),
        signal,
      );
    const guard = this.#replica.volumes.room.guard(target.root);
    await connect(
      (streams) => driver.send(source, streams),
      (streams) => guard.watch(streams, this.#clock, (guarded) => driver.receive(target, pass, guarded)),
      signal,
    );
  }
}

/** Runs two stream functions, each with the other's output as its input. If one fails, the other is cancelled. */
export async function connect(first: End, second: End, outer: AbortSignal): Promise<void> {
  const failed = new AbortController();
  const signal = AbortSignal.any([outer, failed.signal]);
  const run = async (end: End, input: PassThrough, output: PassThrough): Promise<void> => {
    const write = async (data: Buffer): Promise<void> => {
      if (!output.write(data)) await once(output, 'drain', { signal });
    };
    try {
      await end({ input, write, signal });
      output.end();
      input.resume();
    } catch (error) {
      failed.abort(error);
    }
  };
  const [forth, back] = [new PassThrough(), new PassThrough()];
  await Promise.all([run(first, back, forth), run(second, forth, back)]);
  signal.throwIfAborted();
}
