import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { checkDamaged, chunksOf, collect, damage, edits } from '../../testing/damage.ts';
import { encodeFrame, FrameReader } from '../direct/direct-frames.ts';
import { encode } from '../protocol.ts';
import { readSnapshot } from '../objects/snapshot.ts';
import { readWholeSection } from '../tunnel/tunnel-sections.ts';

const inputs = fc.tuple(edits(['\x1a', '\x0b']), fc.integer({ min: 7, max: 500 }));

test('damaged frames are rejected, or read as they were sent', async () => {
  const sample = Buffer.concat(
    (['method', 'message', 'end'] as const).map((kind) => encodeFrame(kind, Buffer.from(kind))),
  );
  await checkDamaged(
    inputs,
    ([list, size]) => {
      const sent = damage(sample, list);
      const reader = new FrameReader(100);
      const frames = chunksOf(sent, size).flatMap((chunk) => [...reader.read(chunk)]);
      const read = Buffer.concat(frames.map(({ kind, bytes }) => encodeFrame(kind, bytes)));
      assert.deepEqual(read, sent.subarray(0, read.length));
      assert.ok(sent.length - read.length < 105, 'more than one frame is buffered');
    },
    /^(frame too large|unknown frame type)$/,
  );
});

test('a damaged snapshot never yields other objects', async () => {
  const framed = (body: Buffer): Buffer => Buffer.concat([Buffer.of(body.length), body]);
  const first = framed(encode('SnapshotRecord', { objects: [{ config: { id: 'c', spec: { name: 'name' } } }] }));
  const sample = Buffer.concat([first, framed(encode('SnapshotRecord', { end: { objects: 1, crc32: crc32(first) } }))]);
  const read = (chunks: Buffer[]): Promise<unknown> => collect(readSnapshot(Readable.from(chunks)));
  const whole = await read([sample]);
  await checkDamaged(
    inputs,
    async ([list, size]) => assert.deepEqual(await read(chunksOf(damage(sample, list), size)), whole),
    /is damaged|is truncated/,
  );
});

test('an endless text section of a tunnel is rejected', async () => {
  const value = { data: Buffer.alloc(1 << 20), end: false, error: '' };
  await assert.rejects(readWholeSection({ next: async () => ({ value }) }), /larger than 128 MiB/);
});
