import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../proto/testing/fast-check.ts';
import { decodeMessage, encodeMessage } from './codec.ts';
import { createMessage, type Entry, type Message } from './core/index.ts';
import { decodeContent, encodeContent } from './snapshots/snapshot-file.ts';

const count = fc.maxSafeNat();
const id = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const bytes = fc.uint8Array({ maxLength: 300 });
const ids = fc.array(id, { maxLength: 5 });

const entry: fc.Arbitrary<Entry> = fc.record({
  term: count,
  index: count,
  type: fc.constantFrom('normal', 'confChangeV1', 'confChange'),
  data: bytes,
});

const numbers = { to: id, from: id, term: count, logTerm: count, index: count, commit: count, rejectHint: count };
const message: fc.Arbitrary<Message> = fc
  .record({
    ...numbers,
    type: fc.constantFrom('append', 'appendResponse', 'vote', 'heartbeat', 'readIndexResponse'),
    reject: fc.boolean(),
    context: bytes,
    entries: fc.array(entry, { maxLength: 5 }),
  })
  .map(createMessage);

const snapshotMessage = fc
  .record({
    metadata: fc.record({
      index: count,
      term: count,
      confState: fc.record({
        voters: ids,
        votersOutgoing: ids,
        learners: ids,
        learnersNext: ids,
        autoLeave: fc.boolean(),
      }),
    }),
    data: bytes,
  })
  .map((snapshot) => createMessage({ type: 'snapshot', to: 1, from: 2, snapshot }));

/** Buffers and arrays with the same bytes are the same here. */
function plain(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value, (_key, part: unknown) => (part instanceof Uint8Array ? [...part] : part)));
}

function plainMessage(value: Message | undefined): unknown {
  const toBytes = (data: Uint8Array): Uint8Array => Uint8Array.from(data);
  return plain(
    value && {
      ...value,
      context: toBytes(value.context),
      entries: value.entries.map((one) => ({ ...one, data: toBytes(one.data) })),
      snapshot: value.snapshot && { ...value.snapshot, data: toBytes(value.snapshot.data) },
    },
  );
}

describe('the codec of Raft messages', () => {
  it('gives back what went in', async () => {
    await fc.assert(
      fc.property(fc.oneof(message, snapshotMessage), (sent) => {
        assert.deepEqual(plainMessage(decodeMessage(encodeMessage(sent))), plainMessage(sent));
      }),
    );
  });

  it('takes no message that is cut off or has more behind it', async () => {
    await fc.assert(
      fc.property(fc.oneof(message, snapshotMessage), fc.nat(), (sent, at) => {
        const encoded = encodeMessage(sent);
        assert.equal(decodeMessage(encoded.subarray(0, at % encoded.length)), undefined);
        assert.equal(decodeMessage(Buffer.concat([encoded, Buffer.from([0])])), undefined);
      }),
    );
  });

  it('never throws on what strangers send', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (noise) => {
        decodeMessage(noise);
        decodeContent(noise);
      }),
      { numRuns: 2000 },
    );
  });

  it('keeps who the members are', () => {
    const members = [
      { raftId: 1, nodeId: 'a', address: 'a:1', joining: false },
      { raftId: 7, nodeId: 'ü', address: '[::1]:2377', joining: true },
    ];
    const roster = { highestId: 9, members: new Map(members.map((member) => [member.raftId, member])) };
    const content = { roster, stateBytes: 5, stateCrc: 2 ** 32 - 1 };
    assert.deepEqual(decodeContent(encodeContent(content)), content);
  });
});
