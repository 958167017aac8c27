import { Readable, Writable } from 'node:stream';
import { systemClock, type Clock } from '../../proto/base/clock.ts';
import { splitWords } from '../values/words.ts';
import type { Io } from '../base/io.ts';
import { run } from '../run.ts';

export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface TsctlOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** A stream lets a test answer several prompts in turn. */
  readonly stdin?: string | Readable;
  readonly cwd?: string;
  readonly clock?: Clock;
  /** Makes standard output a terminal. */
  readonly terminal?: boolean;
  /** The width of that terminal. */
  readonly columns?: number;
  /** Makes standard error a terminal. */
  readonly errorTerminal?: boolean;
  /** Makes standard input a terminal, on which `stdin` is typed. */
  readonly interactive?: boolean;
  readonly signal?: AbortSignal;
  /** Lets the test send signals to a command that handles them itself. */
  readonly takeSignals?: Io['takeSignals'];
  /** Is given each piece of output as the command writes it. */
  readonly onOutput?: (text: string) => void;
}

/** Runs one command line inside the test's process; blanks and quotes separate words as in a shell. */
export async function runTsctl(line: string, options: TsctlOptions = {}): Promise<Outcome> {
  const text = { out: '', err: '' };
  const collect = (name: keyof typeof text): Writable =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        text[name] += chunk.toString();
        options.onOutput?.(chunk.toString());
        done();
      },
    });
  const io: Io = {
    stdin: Object.assign(
      options.stdin instanceof Readable
        ? options.stdin
        : Readable.from(options.stdin === undefined ? [] : [Buffer.from(options.stdin)]),
      options.interactive ? { isTTY: true } : {},
    ),
    stdout: Object.assign(
      collect('out'),
      options.terminal ? { isTTY: true, columns: options.columns ?? 200, rows: 50 } : {},
    ),
    stderr: Object.assign(collect('err'), options.errorTerminal ? { isTTY: true } : {}),
    env: options.env ?? {},
    cwd: options.cwd ?? '/',
    clock: options.clock ?? systemClock,
    signal: options.signal ?? new AbortController().signal,
    takeSignals: options.takeSignals ?? (() => () => undefined),
  };
  const code = await run(splitWords(line) ?? [], io);
  return { code, ...text };
}
