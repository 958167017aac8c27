import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { writeFileAtomic, type ByteStreams } from '../../host/index.ts';
import { fingerprint } from './transfer.ts';

export interface Mark {
  readonly moveId: string;
  /** The copy is the original of a completed move, rather than one that a move has just installed. */
  readonly isRetired: boolean;
}

/** Records that another node has everything in this node's copy of a source. */
export class Marker {
  readonly key: string;
  readonly #path: string;

  constructor(stateDirectory: string, source: string) {
    this.key = hash('sha256', source).slice(0, 16);
    this.#path = join(stateDirectory, 'moves', `${this.key}.redundant`);
  }

  async write(root: string, { moveId, isRetired }: Mark, streams: ByteStreams): Promise<void> {
    const lines = [moveId, await this.#fingerprint(root, streams), isRetired ? 'retired' : ''];
    await writeFileAtomic(this.#path, lines.join('\n'));
  }

  /** Cheap, because it does not look at the copy. */
  get isRetired(): boolean {
    return this.#lines()[2] === 'retired';
  }

  /** The id of the move that marked the copy, provided that it has not changed since. */
  async unchangedSince(root: string, streams: ByteStreams): Promise<string | undefined> {
    const [moveId, marked] = this.#lines();
    if (marked === undefined || !existsSync(root)) return undefined;
    return marked === (await this.#fingerprint(root, streams)) ? moveId : undefined;
  }

  remove(): Promise<void> {
    return rm(this.#path, { force: true });
  }

  #fingerprint(root: string, streams: ByteStreams): Promise<string> {
    return fingerprint({ root, work: dirname(this.#path) }, streams);
  }

  #lines(): string[] {
    return existsSync(this.#path) ? readFileSync(this.#path, 'utf8').split('\n') : [];
  }
}
