import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { checkDamaged, chunksOf, collect, damage, edits } from '../../../proto/testing/damage.ts';
import { readFrames, toFrame } from './frames.ts';

test('damaged gRPC frames are rejected, or read as they were sent', async () => {
  const sample = Buffer.concat(['first message', '', 'last message'].map((text) => toFrame(Buffer.from(text))));
  await checkDamaged(
    edits(),
    async (list) => {
      const sent = damage(sample, list);
      const messages = await collect(readFrames(Readable.from(chunksOf(sent, 33))));
      assert.deepEqual(Buffer.concat(messages.map(toFrame)), sent);
    },
    /gRPC message/,
  );
});
