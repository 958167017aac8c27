import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isBindSource } from '../../../proto/model/index.ts';
import { writeFileAtomic, type ByteStreams } from '../../host/index.ts';
import type { OpenData, VolumeStore } from '../../volume/index.ts';

export interface MarkerOptions {
  readonly stateDirectory: string;
  readonly volumes: VolumeStore;
}

/** A marker file which records that this node's copy of a volume or path is redundant, because another node has all its data. */
export class Marker {
  readonly key: string;
  readonly #source: string;
  readonly #path: string;
  readonly #volumes: VolumeStore;

  constructor(source: string, { stateDirectory, volumes }: MarkerOptions) {
    this.#source = source;
    this.#volumes = volumes;
    this.key = hash('sha256', source).slice(0, 16);
    this.#path = join(stateDirectory, 'moves', `${this.key}.redundant`);
  }

  /** Opens the place of the copy. For a volume, that is its whole directory, so that its labels move too. */
  open(): OpenData {
    const source = this.#source;
    return this.#volumes.data.open(isBindSource(source) ? source : this.#volumes.directoryOf(source), 'place');
  }

  /**
   * Marks the copy at `root` as redundant. On the source node of a move, that is the copy in place, which is also marked as moved away
   * (`retired`). On the target node, it is the staged copy.
   */
  async write(root: string, moveId: string, streams: ByteStreams): Promise<void> {
    using place = this.open();
    const isInPlace = this.#volumes.data.hostPathOf(root) === place.hostPath;
    const lines = [moveId, await this.#fingerprint(root, streams), isInPlace ? 'retired' : ''];
    await writeFileAtomic(this.#path, lines.join('\n'));
  }

  /** Whether the marker says that the copy was moved away. This is cheap, because it does not check whether the copy has changed since. */
  get isRetired(): boolean {
    return this.#lines()[2] === 'retired';
  }

  /** Returns the ID of the move that marked the copy as redundant, provided that the copy has not changed since. */
  async unchangedSince(streams: ByteStreams): Promise<string | undefined> {
    const [moveId, marked] = this.#lines();
    if (marked === undefined) return undefined;
    using place = this.open();
    if (!this.#volumes.driver.exists(place.path)) return undefined;
    return marked === (await this.#fingerprint(place.path, streams)) ? moveId : undefined;
  }

  remove(): Promise<void> {
    return rm(this.#path, { force: true });
  }

  #fingerprint(root: string, streams: ByteStreams): Promise<string> {
    return this.#volumes.driver.fingerprint({ root, work: dirname(this.#path) }, streams);
  }

  #lines(): string[] {
    return existsSync(this.#path) ? readFileSync(this.#path, 'utf8').split('\n') : [];
  }
}
