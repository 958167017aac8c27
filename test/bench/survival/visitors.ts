import assert from 'node:assert/strict';
import { visit } from '../../e2e/reboots/traffic.ts';

const periodMs = 200;
/** A slower answer counts as an error. */
const requestTimeoutMs = 5000;

export interface Experience {
  /** The number of seconds in which a request was sent that failed. */
  readonly errorSeconds: number;
  /** The acknowledged rows and files that are missing, in seconds of visitors' writes. */
  readonly lostRowSeconds: number;
  readonly lostFileSeconds: number;
}

/** Adds five pictures to the gallery each second, and fetches an old one as often. No request waits for another, or is repeated. */
export class Visitors {
  readonly #home: string;
  readonly #timer: NodeJS.Timeout;
  readonly #requests: Promise<void>[] = [];
  readonly #acknowledged: number[] = [];
  readonly #failedSeconds = new Set<number>();
  #failedAtMs = -Infinity;

  /** `oldPicture` must be in every copy of the uploads. */
  constructor(home: string, oldPicture: number) {
    this.#home = home;
    this.#timer = setInterval(() => {
      const number = Date.now();
      const write = this.#send('POST', `/pictures/${number}`, () => this.#acknowledged.push(number));
      this.#requests.push(write, this.#send('GET', `/uploads/${oldPicture}`));
    }, periodMs);
  }

  /** When a request last turned out to have failed. */
  get failedAtMs(): number {
    return this.#failedAtMs;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#requests);
  }

  /** Call this after `stop`, once the site answers. */
  async experience(): Promise<Experience> {
    const answer = await visit(this.#home, '/pictures');
    assert.ok(answer.startsWith('200 '), answer);
    const { rows, files }: Record<'rows' | 'files', number[]> = JSON.parse(answer.slice('200 '.length));
    const lostSeconds = (kept: readonly number[]): number =>
      (new Set(this.#acknowledged).difference(new Set(kept)).size * periodMs) / 1000;
    return {
      errorSeconds: this.#failedSeconds.size,
      lostRowSeconds: lostSeconds(rows),
      lostFileSeconds: lostSeconds(files),
    };
  }

  async #send(method: string, path: string, onSuccess?: () => unknown): Promise<void> {
    const second = Math.floor(Date.now() / 1000);
    if ((await visit(this.#home, path, { method, timeoutMs: requestTimeoutMs })).startsWith('200 ')) {
      onSuccess?.();
      return;
    }
    this.#failedSeconds.add(second);
    this.#failedAtMs = Date.now();
  }
}
