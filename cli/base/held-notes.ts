import { Writable } from 'node:stream';
import { columnsOf, type Io } from './io.ts';

/**
 * Runs an action that prints one block of text. The notes that it writes to stderr are held back and printed after the block, even if the
 * action throws.
 */
export async function withHeldNotes(context: { io: Io }, action: () => Promise<void>): Promise<void> {
  const { io } = context;
  const held: Buffer[] = [];
  const stderr = new Writable({
    write(chunk: Buffer, _encoding, done) {
      held.push(chunk);
      done();
    },
  });
  context.io = { ...io, stderr: Object.assign(stderr, { columns: columnsOf(io.stderr) }) };
  try {
    await action();
  } finally {
    context.io = io;
    for (const chunk of held) io.stderr.write(chunk);
  }
}
