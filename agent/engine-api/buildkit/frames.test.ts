import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readFrames, toFrame } from './frames.ts';

async function read(...chunks: readonly Buffer[]): Promise<string[]> {
  async function* source(): AsyncGenerator<Buffer> {
    yield* chunks;
  }
  const messages: string[] = [];
  for await (const message of readFrames(source())) messages.push(String(message));
  return messages;
}

test('finds messages wherever the stream is cut', async () => {
  const data = Buffer.concat(['one', '', 'three'].map((text) => toFrame(Buffer.from(text))));
  for (let at = 0; at <= data.length; at++)
    assert.deepEqual(await read(data.subarray(0, at), data.subarray(at)), ['one', '', 'three']);
  assert.deepEqual(await read(), []);
});

test('refuses what no honest client sends', async () => {
  const large = Buffer.from([0, 0x7f, 0, 0, 0]);
  await assert.rejects(read(large), /a gRPC message of \d+ bytes is too large/);
  await assert.rejects(read(Buffer.from([1, 0, 0, 0, 0])), /compressed/);
  await assert.rejects(read(toFrame(Buffer.from('text')).subarray(0, 7)), /truncated/);
});
