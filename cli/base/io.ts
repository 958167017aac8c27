import type { Clock } from '../../proto/base/clock.ts';
import { hang, screenRows } from './wrap.ts';

/** A command's streams and environment: the process's own, or a test's. */
export interface Io {
  readonly stdin: NodeJS.ReadStream | NodeJS.ReadableStream;
  readonly stdout: NodeJS.WriteStream | NodeJS.WritableStream;
  readonly stderr: NodeJS.WriteStream | NodeJS.WritableStream;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  /** The source of a command's dates and timers. */
  readonly clock: Clock;
  /** Aborted by Ctrl-C and SIGTERM. */
  readonly signal: AbortSignal;
  /** Redirects signals to a command that forwards them to its container. Returns the function that undoes this. */
  readonly takeSignals: (handler: (signal: NodeJS.Signals) => void) => () => void;
}

/**
 * Prints a line to stdout with control characters escaped. The escaping does not change the values in JSON or YAML, which have control
 * characters only in quoted strings.
 */
export function print(io: Io, line: string): void {
  printVerbatim(io, printable(line));
}

/**
 * Prints a line to stdout without escaping. Use it for text whose data is already escaped and whose remaining control characters are
 * intended, such as colours or a template's own text.
 */
export function printVerbatim(io: Io, line: string): void {
  writeAboveFooter(io, io.stdout, `${line}\n`);
}

/** Prints a plan or a sentence to stdout, wrapped like a note. Use `print` for data, which must stay as it is on a terminal too. */
export function printMessage(io: Io, text: string): void {
  printVerbatim(io, wrapFor(io.stdout, printable(text)));
}

/** Prints progress, a hint or an error to stderr, so that it is never mixed into output that a script reads. A terminal gets it wrapped. */
export function note(io: Io, text: string): void {
  writeAboveFooter(io, io.stderr, `${wrapFor(io.stderr, printable(text))}\n`);
}

/** Like `note`, for text that must keep its lines, such as a container's log. */
export function noteUnwrapped(io: Io, text: string): void {
  writeAboveFooter(io, io.stderr, `${printable(text)}\n`);
}

/** The lines that are at the bottom of each terminal, by its standard error. */
const footers = new WeakMap<NodeJS.WritableStream, readonly string[]>();

/**
 * Replaces the terminal's footer: the lines that stay below everything that the functions above print. The footer must be shorter than the
 * screen, because rows that have scrolled away cannot be erased.
 */
export function setFooter({ stderr }: Io, lines: readonly string[]): void {
  // Count the rows now, because a terminal folds its lines again when it is resized.
  const rows = countRows(footers.get(stderr) ?? [], columnsOf(stderr));
  const text = eraseRows(rows) + lines.map((line) => `${line}\n`).join('');
  if (text !== '') stderr.write(text);
  footers.set(stderr, lines);
}

/**
 * The control sequence that erases the rows above the cursor, and leaves the cursor on the first of them. It erases them one by one, because
 * tmux copies the screen to its history when everything from the first row on is erased at once.
 */
function eraseRows(count: number): string {
  return count === 0 ? '' : `\r\u001B[K${'\u001B[1A\u001B[K'.repeat(count)}`;
}

function writeAboveFooter(io: Io, stream: NodeJS.WritableStream, text: string): void {
  const footer = isTerminal(stream) ? footers.get(io.stderr) : undefined;
  if (footer !== undefined) setFooter(io, []);
  stream.write(text);
  if (footer !== undefined) setFooter(io, footer);
}

/** The number of rows that lines take on a terminal of `width` columns. */
export function countRows(lines: readonly string[], width: number): number {
  return lines.flatMap((line) => line.split('\n')).reduce((sum, line) => sum + screenRows(line, width), 0);
}

/** Wraps each line of a message to the width of the terminal behind a stream. Text for files and pipes is returned unchanged. */
export function wrapFor(stream: NodeJS.WritableStream, text: string): string {
  const width = columnsOf(stream);
  if (!Number.isFinite(width)) return text;
  return text
    .split('\n')
    .flatMap((line) => hang(line, width))
    .join('\n');
}

/** Escapes the control characters that a terminal would act on. Newlines and tabs stay. */
export function printable(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replaceAll(/[^\P{Cc}\n\t]/gu, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

export function isTerminal(stream: NodeJS.WritableStream | NodeJS.ReadableStream): boolean {
  return 'isTTY' in stream && stream.isTTY === true;
}

/** The size that is assumed for a terminal whose size was never set, and which therefore reports 0. */
const defaultSize = { columns: 80, rows: 24 };

/** Width of the terminal behind a stream; unlimited for files and pipes. */
export function columnsOf(stream: NodeJS.WritableStream): number {
  return 'columns' in stream && typeof stream.columns === 'number'
    ? stream.columns || defaultSize.columns
    : Number.POSITIVE_INFINITY;
}

/** Height of the terminal behind a stream; unlimited for files and pipes. */
export function rowsOf(stream: NodeJS.WritableStream): number {
  return 'rows' in stream && typeof stream.rows === 'number'
    ? stream.rows || defaultSize.rows
    : Number.POSITIVE_INFINITY;
}
