import { createInterface } from 'node:readline/promises';
import { buffer } from 'node:stream/consumers';
import { decodeText } from '../../proto/base/text/decode-text.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { isTerminal, note, wrapFor, type Io } from './io.ts';

/** Prompts without echo on a terminal; otherwise reads standard input. */
export async function readSecret(io: Io, prompt: string, cancelled = 'cancelled'): Promise<string> {
  if (!isTerminal(io.stdin)) return decodeText(await buffer(io.stdin)).replace(/\r?\n$/, '');
  // Give readline no output stream, so that it cannot echo the secret.
  const reader = createInterface({ input: io.stdin, terminal: true });
  io.stderr.write(prompt);
  try {
    return await new Promise<string>((resolve, reject) => {
      reader.once('close', () => reject(new AppError('cancelled', cancelled)));
      reader.question('', { signal: io.signal }).then(resolve, reject);
    });
  } finally {
    reader.close();
    note(io, '');
  }
}

/** Prompts for one line on a terminal. */
export async function readLine(io: Io, prompt: string): Promise<string> {
  const reader = createInterface({ input: io.stdin, output: io.stderr });
  // Wrap the prompt without its trailing space, which separates it from the answer.
  const wrapped = prompt.replace(/.*\S/s, (text) => wrapFor(io.stderr, text));
  return reader.question(wrapped, { signal: io.signal }).finally(() => reader.close());
}

/** Asks on a terminal. The default is no. */
export async function askYesNo(io: Io, question: string): Promise<boolean> {
  return /^y(es)?$/i.test((await readLine(io, `${question} [y/N] `)).trim());
}
