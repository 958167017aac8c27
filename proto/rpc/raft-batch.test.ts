import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../testing/fast-check.ts';
import { decode, encode } from './protocol.ts';
import { decodeMessages, encodeMessages } from './raft-batch.ts';

describe('a batch of Raft messages', () => {
  const bytes = fc.oneof(fc.uint8Array({ maxLength: 300 }), fc.constant(new Uint8Array(20_000)));

  it('is the same by hand as by protobufjs', () => {
    const property = fc.property(fc.array(bytes, { minLength: 1 }), (messages) => {
      const plain = encode('RaftBatch', { messages: messages.map((message) => Buffer.from(message)) });
      assert.deepEqual(encodeMessages({ messages }), plain);
      assert.deepEqual({ ...decodeMessages(plain) }, { ...decode('RaftBatch', plain) });
    });
    fc.assert(property, { numRuns: 200 });
  });

  it('is left to protobufjs when it holds more, or nothing that makes sense', () => {
    const first = encode('RaftBatch', { clusterId: 'c', epoch: 1, messages: [Buffer.from('a')] });
    assert.equal(decodeMessages(first), undefined);
    assert.equal(encodeMessages({ epoch: 1, messages: [] }), undefined);
    const property = fc.property(fc.uint8Array(), (noise) => void decodeMessages(Buffer.from(noise)));
    fc.assert(property);
    const whole = encodeMessages({ messages: [Buffer.alloc(200)] });
    assert.ok(whole);
    for (let end = 1; end < whole.length; end += 1) assert.equal(decodeMessages(whole.subarray(0, end)), undefined);
  });
});
