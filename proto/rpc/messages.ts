import type { Readable } from 'node:stream';
import { AppError } from './error.ts';

export interface MessagesOptions {
  /** The reader leaves before the end. */
  readonly onLeave?: () => void;
  /** What the reader gets in place of the stream's own error. */
  readonly toError?: (error: Error) => Error;
}

/** Messages that wait for their reader before the sender is held up. */
const waitingMax = 4;

/** The messages of a stream by iteration, for one reader: each is handed over as it comes. */
export class Messages implements AsyncIterableIterator<object, undefined> {
  readonly #source: Pick<Readable, 'pause' | 'resume'>;
  readonly #onLeave: (() => void) | undefined;
  readonly #waiting: object[] = [];
  #reader: PromiseWithResolvers<IteratorResult<object, undefined>> | undefined;
  #isPaused = false;
  #isEnded = false;
  /** Why it ended, until the reader knows. */
  #error: Error | undefined;

  /** `source` brings the messages, by `put`. */
  constructor(source: Pick<Readable, 'pause' | 'resume'>, onLeave?: () => void) {
    this.#source = source;
    this.#onLeave = onLeave;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  put(message: object): void {
    const reader = this.#reader;
    this.#reader = undefined;
    if (reader !== undefined) reader.resolve({ value: message });
    else if (this.#waiting.push(message) >= waitingMax && !this.#isPaused) {
      this.#isPaused = true;
      this.#source.pause();
    }
  }

  /** The first end counts; what came before is still read. */
  end(error?: Error): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#error = error;
    const reader = this.#reader;
    this.#reader = undefined;
    if (reader !== undefined) this.next().then(reader.resolve, reader.reject);
  }

  async next(): Promise<IteratorResult<object, undefined>> {
    const message = this.#waiting.shift();
    if (message !== undefined) {
      if (this.#waiting.length === 0 && this.#isPaused) {
        this.#isPaused = false;
        this.#source.resume();
      }
      return { value: message };
    }
    const error = this.#error;
    this.#error = undefined;
    if (error !== undefined) throw error;
    if (this.#isEnded) return { done: true, value: undefined };
    this.#reader = Promise.withResolvers();
    return this.#reader.promise;
  }

  async return(): Promise<IteratorResult<object, undefined>> {
    this.end();
    this.#onLeave?.();
    return { done: true, value: undefined };
  }
}

/** Those of a gRPC stream. Node's own iterator wakes up several times for each message, which small ones feel. */
export function messagesOf(stream: Readable, { onLeave, toError }: MessagesOptions = {}): Messages {
  const messages = new Messages(stream, onLeave);
  stream.on('end', () => messages.end());
  stream.on('error', (error) => messages.end(toError?.(error) ?? error));
  stream.on('close', () => messages.end(new AppError('cancelled', 'the stream ended unexpectedly')));
  stream.on('data', (message: object) => messages.put(message));
  return messages;
}
