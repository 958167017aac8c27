import { connect, type Socket } from 'node:net';
import type { Clock } from '../../../proto/base/index.ts';

const prompt = '\n> ';
const answerTimeoutMs = 2000;

/** An interactive session on HAProxy's command socket. It stays with its worker through a reload, and keeps that worker from exiting. */
export class WorkerConnection {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<string, undefined>;
  readonly #clock: Clock;
  #isInteractive = false;

  constructor(path: string, clock: Clock) {
    // Ignore socket errors here, because the next `ask` reports them.
    this.#socket = connect(path).on('error', () => undefined);
    this.#chunks = this.#socket.setEncoding('latin1')[Symbol.asyncIterator]();
    this.#clock = clock;
  }

  /** Returns one answer for each command. After a failure the connection is closed. */
  async ask(commands: readonly string[]): Promise<string[]> {
    const lines = this.#isInteractive ? commands : ['prompt', ...commands];
    this.#isInteractive = true;
    const cancel = this.#clock.after(answerTimeoutMs, () => this.#socket.destroy(new Error('HAProxy does not answer')));
    this.#socket.write(`${lines.join('\n')}\n`);
    try {
      for (let text = '', end = ''; ;) {
        const { value } = await this.#chunks.next();
        if (value === undefined) throw new Error('HAProxy closed the connection');
        text += value;
        // Look only at the end, because searching the text would copy all of a long answer for each chunk.
        end = (end + value).slice(-prompt.length);
        const answers = end === prompt ? text.split(prompt) : [];
        if (answers.length > lines.length) return answers.slice(-commands.length - 1, -1);
      }
    } finally {
      cancel();
    }
  }

  close(): void {
    this.#socket.destroy();
  }
}
