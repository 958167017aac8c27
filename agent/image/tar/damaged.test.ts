import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { bounded, checkDamaged, chunksOf, damage, edits } from '../../../proto/testing/damage.ts';
import type { TarEntry } from './entry.ts';
import { paxRecord } from './pax.ts';
import { TarReader } from './reader.ts';

const clearError = /^(has an? |has too |is truncated)/;
const padded = (data: Buffer): Buffer => Buffer.concat([data], Math.ceil(data.length / 512) * 512);
const repeated = (data: Buffer, times: number): Buffer[] => Array.from({ length: times }, () => data);

/** A header with a correct checksum whatever its fields, which are given by offset, and its content. */
function member(type: string, content: Buffer | string = '', fields: Record<number, string> = {}): Buffer {
  const header = Buffer.alloc(512);
  const all = { 0: 'name', 124: content.length.toString(8), 156: type, 257: 'ustar  ', ...fields };
  for (const [offset, text] of Object.entries(all)) header.write(text, Number(offset), 'latin1');
  const sum = header.fill(' ', 148, 156).reduce((total, byte) => total + byte, 0);
  header.write(sum.toString(8), 148);
  return Buffer.concat([header, padded(Buffer.from(content))]);
}

function pax(records: Record<string, string>, type = 'x'): Buffer {
  return member(type, Buffer.concat(Object.entries(records).map(([key, value]) => paxRecord(key, Buffer.from(value)))));
}

function read(chunks: readonly Buffer[]): TarEntry[] {
  const entries: TarEntry[] = [];
  const reader = new TarReader({
    entry(entry) {
      for (const id of [entry.uid, entry.gid]) assert.ok(Number.isInteger(id) && id < 2 ** 32);
      entries.push(entry);
    },
    data: (chunk, position) => assert.ok(position >= 0 && position + chunk.length <= (entries.at(-1)?.size ?? 0)),
    end: () => undefined,
  });
  for (const chunk of chunks) reader.write(chunk);
  reader.finish();
  return entries;
}

const sparse = (size: number): Buffer => pax({ 'GNU.sparse.major': '1', 'GNU.sparse.realsize': String(size) });

test('damaged bytes give a clear error', async () => {
  const map = Buffer.concat([padded(Buffer.from('1\n5\n2\n')), Buffer.from('ab')]);
  const sample = Buffer.concat([member('L', 'long'), member('0', 'text'), sparse(9), member('0', map), member('5')]);
  assert.equal(read([sample]).length, 3);
  const inputs = fc.tuple(edits(['9', '-', '=']), fc.integer({ min: 50, max: 5000 }));
  await checkDamaged(inputs, ([list, size]) => read(chunksOf(damage(sample, list), size)), clearError);
});

test('absurd values behind correct checksums give a clear error', async () => {
  const number = fc.constantFrom('0', '1', '-1', '1.5', '1e300', '77777777777', '\xff'.repeat(12), '\x80\x01', '1,2');
  const keys = ['size', 'uid', 'mtime', ...['size', 'map', 'major', 'offset'].map((key) => `GNU.sparse.${key}`)];
  const header = fc
    .tuple(fc.constantFrom(...'0015SxgLK?'.split('')), fc.constantFrom(108, 124, 136, 386, 398, 483), number)
    .map(([type, offset, value]) => member(type, '1\n0\n', { [offset]: value }));
  const extended = fc
    .tuple(fc.constantFrom(...keys), number, fc.constantFrom('x', 'g'))
    .map(([key, value, type]) => Buffer.concat([pax({ [key]: value }, type), member('0', 'text')]));
  await checkDamaged(fc.array(fc.oneof(header, extended), { minLength: 1, maxLength: 3 }), read, clearError);
});

const manyRecords = Object.fromEntries(Array.from({ length: 2000 }, (_, index) => [index, 'x']));
const moreRanges = padded(Buffer.from(`${'0'.repeat(504)}\x01`));
const rejected: Record<string, [Buffer[], RegExp]> = {
  'a negative header size': [[member('L', '', { 124: '\xff'.repeat(12) }), member('0')], /invalid size/],
  'endless extended headers': [repeated(pax({ 'GNU.sparse.offset': '1'.repeat(500_000) }), 20), /too large/],
  'thousands of global records': [[pax(manyRecords, 'g')], /too many global/],
  'endless sparse blocks': [[member('S', '', { 482: '\x01' }), ...repeated(moreRanges, 50_000)], /sparse file map/],
  'an endless number in a sparse map': [[sparse(1), member('0', '1'.repeat(8 << 20))], /sparse file map/],
  'a zeroed header, which would hide the rest': [[member('5'), Buffer.alloc(512), member('5')], /zeroed header/],
};
for (const [name, [chunks, error]] of Object.entries(rejected)) {
  test(`rejects ${name}`, () =>
    assert.rejects(
      bounded(() => read(chunks)),
      error,
    ));
}

test('reads a long sparse map, and a sparse size in base 256', async () => {
  const map = padded(Buffer.from(`400000\n${'0\n'.repeat(800_000)}`));
  assert.equal((await bounded(() => read([sparse(7), member('0', map)])))[0]?.size, 7);
  assert.equal(read([member('S', '', { 483: '\x80', 490: '\x04' })])[0]?.size, 2 ** 34);
});
