import { columnsOf, isTerminal, printable, rowsOf, wrapFor, type Io } from '../base/io.ts';
import { screenRows, screenWidth, wrap } from '../base/wrap.ts';

/** Progress lines that are redrawn in place on a terminal. Elsewhere, each changed line is printed once. */
export class LiveLines {
  readonly #io: Io;
  readonly isLive: boolean;
  #before: readonly string[] = [];
  /** The number of rows that the lines take on the terminal. */
  #rows = 0;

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
      const wrapped = lines.map((line) => wrapFor(stderr, line));
      // Shorten the lines if wrapping makes them taller than the screen, because rows that have scrolled away cannot be redrawn.
      const shown = countRows(wrapped, width) < rowsOf(stderr) ? wrapped : lines.map((line) => firstRow(line, width));
      stderr.write(eraseRows(this.#rows) + shown.map((line) => `${line}\n`).join(''));
      this.#rows = countRows(shown, width);
    } else {
      for (const [index, line] of lines.entries()) {
        if (line !== this.#before[index]) stderr.write(`${line}\n`);
      }
    }
    this.#before = lines;
  }

  /** Removes the lines from a terminal. */
  erase(): void {
    if (this.#rows > 0) this.#io.stderr.write(eraseRows(this.#rows));
    this.#before = [];
    this.#rows = 0;
  }
}

/** The control sequence that erases the rows above the cursor, and leaves the cursor on the first of them. */
function eraseRows(count: number): string {
  return count === 0 ? '' : `\u001B[${count}A\r\u001B[J`;
}

function countRows(lines: readonly string[], width: number): number {
  return lines.flatMap((line) => line.split('\n')).reduce((sum, line) => sum + screenRows(line, width), 0);
}

/** The words of a line that fit into one row, followed by an ellipsis if there are more. */
function firstRow(line: string, width: number): string {
  return screenWidth(line) <= width ? line : `${wrap(line, width - 2)[0]} …`;
}
