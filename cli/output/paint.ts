import { isRecord } from '../../proto/template/fields.ts';
import { isTerminal, printable, printVerbatim, wrapFor, type Io } from '../base/io.ts';

const codes = { red: 31, green: 32, yellow: 33, cyan: 36 } as const;

export type Paint = (color: keyof typeof codes, text: string) => string;

/**
 * The function that colours text. It adds no colours unless stdout is a terminal and `NO_COLOR` is unset or empty (https://no-color.org).
 */
export function painterOf({ stdout, env }: Io): Paint {
  const wantsNone = env['NO_COLOR'] !== undefined && env['NO_COLOR'] !== '';
  if (!isTerminal(stdout) || wantsNone) return (_color, text) => text;
  return (color, text) => `\u001B[${codes[color]}m${text}\u001B[39m`;
}

/**
 * Prints JSON data as the lines that `draw` makes of it. Control characters are escaped in the data rather than in those lines, so that
 * they keep their colours and their layout.
 */
export function printDrawing<Data>(io: Io, data: Data, draw: (data: Data, paint: Paint) => readonly string[]): void {
  for (const line of draw(escaped(data) as Data, painterOf(io))) printVerbatim(io, wrapFor(io.stdout, line));
}

function escaped(value: unknown): unknown {
  if (typeof value === 'string') return printable(value);
  if (Array.isArray(value)) return value.map(escaped);
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [printable(key), escaped(item)]));
}
