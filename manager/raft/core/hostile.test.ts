import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../../proto/testing/fast-check.ts';
import {
  createMessage,
  emptyConfState,
  MemoryStorage,
  RawNode,
  type Entry,
  type Message,
  type MessageType,
  type Snapshot,
} from './index.ts';

/** What a broken or malicious peer may send: the core answers, or drops it with a reason, and goes on as before. */

const start: Snapshot = {
  metadata: { index: 1, term: 1, confState: { ...emptyConfState, voters: [1, 2, 3] } },
  data: new Uint8Array(0),
};

function startNode(): { node: RawNode; storage: MemoryStorage; work: () => void } {
  const storage = new MemoryStorage(start);
  storage.setHardState({ term: 1, vote: 0, commit: 1 });
  const node = new RawNode({
    id: 1,
    storage,
    random: () => 0,
    electionTicks: 5,
    heartbeatTicks: 1,
    inflightMessagesMax: 4,
    messageBytesMax: 100,
  });
  const work = (): void => {
    while (node.hasReady()) {
      const ready = node.ready();
      if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
      if (ready.snapshot !== undefined) storage.applySnapshot(ready.snapshot);
      storage.append(ready.entries);
      node.advance();
    }
  };
  return { node, storage, work };
}

/** A leader at term 2 with the entries 2 (its own, committed) and 3 (not committed). */
function startLeader(): ReturnType<typeof startNode> {
  const started = startNode();
  started.node.campaign();
  started.work();
  started.node.step(createMessage({ type: 'voteResponse', from: 2, to: 1, term: 2 }));
  started.work();
  started.node.step(createMessage({ type: 'appendResponse', from: 2, to: 1, term: 2, index: 2 }));
  started.node.propose(Uint8Array.of(7));
  started.work();
  assert.deepEqual([started.node.role, started.node.committed, started.node.lastIndex], ['leader', 2, 3]);
  return started;
}

function entry(index: number, term: number): Entry {
  return { index, term, type: 'normal', data: new Uint8Array(0) };
}

const append = { type: 'append', from: 2, to: 1, term: 2, index: 1, logTerm: 1 } as const;

describe('a message that makes no sense', () => {
  const cases: readonly [string, Partial<Message> & Pick<Message, 'type' | 'to' | 'from'>, string][] = [
    ['is for another node', { ...append, to: 3 }, 'misaddressed'],
    ['claims to come from the receiver', { ...append, from: 1 }, 'misaddressed'],
    ['belongs to the storage threads', { ...append, type: 'storageAppendResponse', from: -1 }, 'unknownType'],
    ['has no sender', { ...append, from: 0 }, 'malformed'],
    ['has no term', { ...append, term: 0 }, 'malformed'],
    ['has a negative index', { ...append, index: -1 }, 'malformed'],
    ['has a fraction as index', { ...append, index: 1.5 }, 'malformed'],
    ['has a commit index beyond all numbers', { ...append, commit: 2 ** 60 }, 'malformed'],
    ['has entries with a gap', { ...append, entries: [entry(2, 2), entry(4, 2)] }, 'malformed'],
    ['has an entry 0', { ...append, index: 0, logTerm: 0, entries: [entry(0, 1)] }, 'malformed'],
    ['has entries whose terms fall', { ...append, entries: [entry(2, 2), entry(3, 1)] }, 'malformed'],
    ['has entries of a later term than its own', { ...append, entries: [entry(2, 3)] }, 'malformed'],
    ['would use up all terms', { ...append, term: Number.MAX_SAFE_INTEGER }, 'implausibleTerm'],
    ['is a snapshot without a snapshot', { ...append, type: 'snapshot' }, 'malformed'],
    [
      'is a snapshot whose members contradict each other',
      {
        ...append,
        type: 'snapshot',
        snapshot: {
          ...start,
          metadata: { index: 9, term: 2, confState: { ...emptyConfState, voters: [1], learners: [1] } },
        },
      },
      'malformed',
    ],
    ['is an answer from nobody it knows', { type: 'appendResponse', from: 9, to: 1, term: 9 }, 'unknownPeer'],
    ['proposes nothing', { type: 'propose', from: 2, to: 1 }, 'malformed'],
    ['asks for a read without a context', { type: 'readIndex', from: 2, to: 1 }, 'malformed'],
  ];
  for (const [what, fields, reason] of cases) {
    it(`is dropped as ${reason} if it ${what}`, () => {
      const { node } = startNode();
      const before = node.status();
      assert.equal(node.step(createMessage(fields)), reason);
      assert.deepEqual(node.status(), before);
      assert.equal(node.hasReady(), false);
    });
  }

  it('is dropped as unknownType if its type is the name of something that every object has', () => {
    const message = { ...createMessage(append), type: 'constructor' } as unknown as Message;
    assert.equal(startNode().node.step(message), 'unknownType');
  });
});

describe('a message that contradicts the log', () => {
  it('cannot replace a committed entry', () => {
    const { node, storage, work } = startNode();
    node.step(createMessage({ ...append, entries: [entry(2, 2), entry(3, 2)], commit: 3 }));
    work();
    const other = { ...append, from: 3, term: 3, index: 3, logTerm: 2 } as const;
    assert.equal(node.step(createMessage({ ...other, index: 1, logTerm: 1, entries: [entry(2, 3)] })), 'diverged');
    assert.deepEqual([node.term, node.leader], [2, 2]);
    work();
    assert.equal(storage.term(2), 2);
  });

  it('cannot commit what is not there', () => {
    const { node } = startNode();
    assert.equal(node.step(createMessage({ type: 'heartbeat', from: 2, to: 1, term: 2, commit: 50 })), 'beyondLog');
    assert.equal(node.committed, 1);
  });

  it('cannot make a leader believe in entries that it does not have', () => {
    const { node } = startLeader();
    for (const reject of [true, false]) {
      const response = createMessage({ type: 'appendResponse', from: 2, to: 1, term: 2, index: 99, reject });
      assert.equal(node.step(response), 'beyondLog');
    }
    assert.equal(node.committed, 2);
  });
});

const requests = [
  'propose',
  'append',
  'vote',
  'preVote',
  'snapshot',
  'heartbeat',
  'transferLeader',
  'readIndex',
] as const;
const responses = [
  'appendResponse',
  'voteResponse',
  'preVoteResponse',
  'heartbeatResponse',
  'readIndexResponse',
] as const;
const types: readonly MessageType[] = [...requests, ...responses, 'timeoutNow'];

const few = fc.oneof(
  { weight: 20, arbitrary: fc.nat(6) },
  { weight: 1, arbitrary: fc.constantFrom(-1, 0.5, NaN, Infinity, 2 ** 53 - 1) },
);
const entries = fc.array(fc.record({ term: few, gap: fc.nat(20) }), { maxLength: 4 });

const messages = fc.record({
  type: fc.constantFrom(...types),
  from: fc.constantFrom(2, 2, 3, 3, 4),
  term: few,
  index: few,
  logTerm: few,
  commit: few,
  rejectHint: few,
  reject: fc.boolean(),
  entries,
  voters: fc.constantFrom([1, 2, 3], [1], [2, 3], [1, 1], []),
});

function build(fields: typeof messages extends fc.Arbitrary<infer Value> ? Value : never): Message {
  const { voters, entries: list, ...rest } = fields;
  const { index, term } = rest;
  return createMessage({
    ...rest,
    to: 1,
    context: Uint8Array.of(1),
    // Mostly without gaps, so that a good part gets through the first checks.
    entries: list.map((item, at) => entry(index + at + 1 + (item.gap === 0 ? 1 : 0), item.term)),
    snapshot: { metadata: { index, term, confState: { ...emptyConfState, voters } }, data: new Uint8Array(0) },
  });
}

describe('any sequence of messages', () => {
  for (const [role, begin] of [
    ['follower', startNode],
    ['leader', startLeader],
  ] as const) {
    it(`leaves a ${role} working, with its committed entries as they were`, async () => {
      await fc.assert(
        fc.property(fc.array(messages, { maxLength: 30 }), (list) => {
          const { node, storage, work } = begin();
          for (const fields of list) {
            const committed = node.committed;
            const term = storage.term(committed);
            node.step(build(fields));
            work();
            assert.ok(node.committed >= committed && node.committed <= node.lastIndex);
            if (storage.firstIndex() <= committed) assert.equal(storage.term(committed), term);
          }
          for (let ticks = 0; ticks < 12; ticks += 1) node.tick();
          work();
        }),
        { numRuns: 400 },
      );
    });
  }
});
