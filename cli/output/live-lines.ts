import { columnsOf, isTerminal, printable, type Io } from '../base/io.ts';
import { shorten } from './units.ts';

/** Progress lines that are redrawn in place on a terminal. Elsewhere, each changed line is printed once. */
export class LiveLines {
  readonly #io: Io;
  readonly isLive: boolean;
  #before: readonly string[] = [];

  constructor(io: Io) {
    this.#io = io;
    this.isLive = isTerminal(io.stderr);
  }

  show(given: readonly string[]): void {
    const lines = given.map(printable);
    if (lines.join('\n') === this.#before.join('\n')) return;
    const { stderr } = this.#io;
    if (this.isLive) {
      const width = columnsOf(stderr);
      const up = this.#before.length === 0 ? '' : `\u001B[${this.#before.length}A`;
      stderr.write(`${up}${lines.map((line) => `\r\u001B[K${shorten(line, width)}\n`).join('')}`);
    } else {
      for (const [index, line] of lines.entries()) {
        if (line !== this.#before[index]) stderr.write(`${line}\n`);
      }
    }
    this.#before = lines;
  }

  /** Removes the lines from a terminal. */
  erase(): void {
    if (this.isLive && this.#before.length > 0) this.#io.stderr.write(`\u001B[${this.#before.length}A\r\u001B[J`);
    this.#before = [];
  }
}
