import assert from 'node:assert/strict';
import { runInThisContext } from 'node:vm';
import { fc } from './fast-check.ts';

/** `TALLSHIP_FUZZ_SEED` and `TALLSHIP_FUZZ_RUNS` explore beyond the inputs that every test run checks. */
const parameters = {
  numRuns: Number(process.env['TALLSHIP_FUZZ_RUNS'] ?? 200),
};

/** Far above what any parser needs: these catch endless loops and blow-ups, and measure no speed. */
const bounds = { hangMs: 60_000, cpuMs: 10_000, residentKiB: 768 * 1024 };
const binaryTokens = ['\0', '\n', '\x80', '\xff\xff\xff\xff', '\x7f\xff\xff\xff'];

export interface Edit {
  readonly kind: 'flip' | 'truncate' | 'delete' | 'insert' | 'overwrite';
  readonly at: number;
  readonly token: string;
  readonly times: number;
}

/** A few edits, which may repeat one of the format's `tokens` thousands of times. */
export function edits(tokens: readonly string[] = []): fc.Arbitrary<Edit[]> {
  const edit = fc.record({
    kind: fc.constantFrom('flip', 'truncate', 'delete', 'insert', 'insert', 'overwrite'),
    at: fc.noBias(fc.nat()),
    token: fc.constantFrom(...tokens, ...binaryTokens),
    times: fc.constantFrom(1, 1, 1, 2, 3, 40, 10_000),
  });
  return fc.array(edit, { minLength: 1, maxLength: 3 });
}

export function damage(sample: Uint8Array | string, list: readonly Edit[]): Buffer {
  return list.reduce(applyEdit, Buffer.from(sample));
}

function applyEdit(bytes: Buffer, { kind, at, token, times }: Edit): Buffer {
  const offset = at % (bytes.length + 1);
  const run = Buffer.from(token.repeat(times), 'latin1');
  const splice = (count: number, ...added: Buffer[]): Buffer =>
    Buffer.concat([bytes.subarray(0, offset), ...added, bytes.subarray(offset + count)]);
  switch (kind) {
    case 'flip':
      return splice(1, Buffer.of((bytes[offset] ?? 0) ^ (1 << ((at >> 16) % 8))));
    case 'truncate':
      return splice(bytes.length);
    case 'delete':
      return splice(times);
    case 'insert':
      return splice(0, run);
    case 'overwrite':
      return splice(run.length, run);
  }
}

export function chunksOf(bytes: Buffer, size: number): Buffer[] {
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, index) =>
    bytes.subarray(index * size, (index + 1) * size),
  );
}

export async function collect<T>(source: AsyncIterable<T>): Promise<T[]> {
  const items: T[] = [];
  for await (const item of source) items.push(item);
  return items;
}

/** Runs a parser, and fails if it exceeds the bounds. Unlike a test's timeout, this also interrupts synchronous code. */
export async function bounded<T>(parse: () => T): Promise<Awaited<T>> {
  const start = process.cpuUsage();
  Reflect.set(globalThis, 'boundedParse', parse);
  try {
    return await runInThisContext('boundedParse()', { timeout: bounds.hangMs });
  } finally {
    assert.ok(process.cpuUsage(start).user / 1000 < bounds.cpuMs, 'the parser took too much CPU time');
    assert.ok(process.resourceUsage().maxRSS < bounds.residentKiB, 'the parser took too much memory');
  }
}

/** For every input, `parse` must stay in bounds, and either succeed or throw an error that matches `clearError`. */
export async function checkDamaged<T>(
  inputs: fc.Arbitrary<T>,
  parse: (input: T) => unknown,
  clearError?: RegExp,
): Promise<void> {
  let rejected = 0;
  const property = fc.property(inputs, async (input) => {
    await bounded(() => parse(input)).catch((error: unknown) => {
      if (!(error instanceof Error) || error instanceof assert.AssertionError) throw error;
      const { cause, message } = error;
      const wrapsCrash = (cause instanceof RangeError || cause instanceof TypeError) && message.includes(cause.message);
      if (wrapsCrash || clearError?.test(message) !== true) throw error;
      rejected += 1;
    });
  });
  await fc.assert(property, parameters);
  assert.ok(clearError === undefined || rejected > 0, 'the parser rejected no input');
}
