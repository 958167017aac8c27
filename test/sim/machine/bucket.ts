import { buffer } from 'node:stream/consumers';
import type { ByteStreams } from '../../../agent/host/index.ts';
import { untilAborted } from '../../../proto/base/index.ts';
import type { Files } from './disk.ts';
import { requireProcess } from './process.ts';
import type { World } from './world.ts';
import { processClock } from './clock.ts';

export interface BucketSnapshot {
  readonly hostname: string;
  readonly time: string;
  readonly tags: readonly string[];
  /** A stream is one file without a name, with a character for each byte. */
  readonly files: Files;
}

/** The restic repository of a world. */
export class Bucket {
  static readonly #all = new WeakMap<World, Bucket>();
  readonly snapshots = new Map<string, BucketSnapshot>();
  isCreated = false;
  isDown = false;
  /** Factor on all times. */
  slowness = 1;

  static of(world: World): Bucket {
    const bucket = Bucket.#all.get(world) ?? new Bucket();
    Bucket.#all.set(world, bucket);
    return bucket;
  }
}

/** `tree` is the directory that is mounted for a backup. */
export async function runRestic(
  all: readonly string[],
  tree: string,
  streams: ByteStreams,
): Promise<{ code: number; stderr: string }> {
  const args = all.slice(all[0] === '--no-cache' ? 1 : 3);
  const command = new ResticCommand(args, streams);
  try {
    const output = await command.run(tree);
    if (output !== '') await streams.write?.(Buffer.from(output, args[0] === 'dump' ? 'latin1' : 'utf8'));
    return { code: 0, stderr: '' };
  } catch (error) {
    streams.signal.throwIfAborted();
    return { code: 1, stderr: String(error) };
  }
}

class ResticCommand {
  readonly #process = requireProcess();
  readonly #bucket = Bucket.of(this.#process.machine.world);
  readonly #args: readonly string[];
  readonly #streams: ByteStreams;

  constructor(args: readonly string[], streams: ByteStreams) {
    this.#args = args;
    this.#streams = streams;
  }

  async run(tree: string): Promise<string> {
    const [command = '', ...rest] = this.#args;
    const { snapshots } = this.#bucket;
    await this.#work();
    if (rest.includes('--help')) return '--sparse';
    if (command === 'init') this.#bucket.isCreated = true;
    else if (!this.#bucket.isCreated) throw new Error('repository does not exist');
    else if (command === 'cat') return JSON.stringify({ id: 'repository' });
    else if (command === 'snapshots')
      return JSON.stringify([...snapshots].map(([id, one]) => ({ ...one, id, files: [] })));
    else if (command === 'dump') return this.#filesOf(rest.at(-2))[0]?.[1] ?? '';
    else if (command === 'backup') return this.#backUp(tree);
    else if (command === 'restore') await this.#restore();
    else if (command === 'forget') for (const id of rest) snapshots.delete(id);
    else if (!['unlock', 'key', 'list', 'prune', 'stats', 'check'].includes(command))
      throw new Error(`unknown command ${command}`);
    return '';
  }

  /** It reads one file after the other. */
  async #backUp(tree: string): Promise<string> {
    const { disk, world } = this.#process.machine;
    const { input, signal } = this.#streams;
    const files: [string, string][] =
      input === undefined ? [] : [['', (await untilAborted(buffer(input), signal)).toString('latin1')]];
    for (const name of input === undefined ? disk.list(tree) : []) {
      await this.#work();
      files.push([name, disk.read(`${tree}/${name}`) ?? '']);
    }
    const id = `snapshot${world.count}.`;
    const [hostname = ''] = this.#valuesOf('--host');
    const time = new Date(processClock.now()).toISOString();
    this.#bucket.snapshots.set(id, { hostname, time, tags: this.#valuesOf('--tag'), files });
    return JSON.stringify({ message_type: 'summary', snapshot_id: id, total_bytes_processed: 1, data_added: 1 });
  }

  /** It syncs nothing. */
  async #restore(): Promise<void> {
    const files = this.#filesOf(this.#args.at(-1));
    for (const share of [0.5, 1]) {
      const part = files.map(([name, content]) => [name, content.slice(0, content.length * share)] as const);
      this.#process.machine.disk.writeTree(`${this.#valuesOf('--target')[0]}/data`, part);
      await this.#work();
    }
  }

  #filesOf(id = ''): Files {
    const files = this.#bucket.snapshots.get(id)?.files;
    if (files === undefined) throw new Error(`no matching ID found for prefix ${id}`);
    return files;
  }

  #valuesOf(flag: string): string[] {
    return this.#args.filter((_, at) => this.#args[at - 1] === flag);
  }

  async #work(): Promise<void> {
    const { world } = this.#process.machine;
    await this.#process.perform(`restic ${this.#args[0]}`, () => this.#bucket.slowness * world.between(5, 150));
    this.#streams.signal.throwIfAborted();
    if (this.#bucket.isDown) throw new Error('connection refused');
  }
}
