import { columnsOf, countRows, isTerminal, printable, rowsOf, setFooter, wrapFor, type Io } from '../base/io.ts';
import { screenWidth, wrap } from '../base/wrap.ts';

/**
 * Progress lines. A terminal shows them below all other output and redraws them in place, until they are disposed of and stay as ordinary
 * lines. Elsewhere, each changed line is printed once.
 */
export class LiveLines implements Disposable {
  readonly #io: Io;
  readonly isLive: boolean;
  #lines: readonly string[] = [];

  constructor(io: Io) {
    this.#io = io;
    this.isLive = isTerminal(io.stderr);
  }

  /** A screen that is too short for all lines shows those first for which `isUrgent` is true. */
  show(given: readonly string[], isUrgent: (index: number) => boolean = () => true): void {
    const [before, lines] = [this.#lines, given.map(printable)];
    if (lines.join('\n') === before.join('\n')) return;
    this.#lines = lines;
    const { stderr } = this.#io;
    if (this.isLive) return setFooter(this.#io, fitScreen(stderr, lines, isUrgent));
    for (const [index, line] of lines.entries()) if (line !== before[index]) stderr.write(`${line}\n`);
  }

  /** Removes the lines from a terminal. */
  erase(): void {
    if (this.isLive && this.#lines.length > 0) setFooter(this.#io, []);
    this.#lines = [];
  }

  /** Leaves the lines on a terminal in full. Later output, including that of `show`, appears below them. */
  keep(): void {
    const { stderr } = this.#io;
    const text = this.#lines.map((line) => `${wrapFor(stderr, line)}\n`).join('');
    this.erase();
    if (this.isLive && text !== '') stderr.write(text);
  }

  [Symbol.dispose](): void {
    this.keep();
  }
}

/** Wraps the lines, or else shortens them, or else leaves some out, so that the screen has a row left for the cursor. */
function fitScreen(
  terminal: NodeJS.WritableStream,
  lines: readonly string[],
  isUrgent: (index: number) => boolean,
): string[] {
  const [width, height] = [columnsOf(terminal), rowsOf(terminal) - 1];
  const wrapped = lines.map((line) => wrapFor(terminal, line));
  if (countRows(wrapped, width) <= height) return wrapped;
  if (lines.length <= height) return lines.map((line) => firstRow(line, width));
  const ordered = [...lines.filter((_, at) => isUrgent(at)), ...lines.filter((_, at) => !isUrgent(at))];
  const shown = ordered.slice(0, Math.max(0, height - 1));
  return [...shown, `and ${lines.length - shown.length} more`].slice(0, height).map((line) => firstRow(line, width));
}

/** The words of a line that fit into one row, followed by an ellipsis if there are more. A first word that is too long is cut. */
function firstRow(text: string, width: number): string {
  const line = text.replaceAll('\n', ' ');
  if (screenWidth(line) <= width) return line;
  const start = Array.from(wrap(line, width - 2)[0] ?? '').slice(0, width);
  while (start.length > 0 && screenWidth(start.join('')) > width - 2) start.pop();
  return `${start.join('')} …`;
}
