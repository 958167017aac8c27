import { columnsOf, rowsOf, type Io } from '../base/io.ts';
import { shorten } from './units.ts';

/** A page that is drawn again and again; drawn once it is plain output. */
export class Screen {
  readonly #io: Io;

  constructor(io: Io) {
    this.#io = io;
  }

  show(lines: readonly string[], redraws: boolean): void {
    const { stdout } = this.#io;
    if (!redraws) {
      for (const line of lines) stdout.write(`${line}\n`);
      return;
    }
    // What does not fit would move the page up, each time anew.
    const room = rowsOf(stdout) - 1;
    const more = lines.length > room ? [`… and ${lines.length - room + 1} more`] : [];
    const shown = [...lines.slice(0, room - more.length), ...more].map((line) => shorten(line, columnsOf(stdout)));
    // From the top, each line cleared to its end, the rest below: no flicker, unlike clearing first.
    stdout.write(`\u001B[H${shown.map((line) => `${line}\u001B[K\n`).join('')}\u001B[J`);
  }
}
