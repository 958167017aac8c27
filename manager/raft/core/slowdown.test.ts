import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createMessage, emptyConfState, MemoryStorage, RawNode, type Message } from './index.ts';

/** One of two voters, whose peer never answers by itself. */
function createNode(): RawNode {
  const confState = { ...emptyConfState, voters: [1, 2] };
  const storage = new MemoryStorage({ metadata: { index: 1, term: 1, confState }, data: new Uint8Array(0) });
  storage.setHardState({ term: 1, vote: 0, commit: 1 });
  const timing = { electionTicks: 10, heartbeatTicks: 2, random: () => 0 };
  return new RawNode({ id: 1, storage, ...timing, inflightMessagesMax: 10, checkQuorum: true });
}

function drain(node: RawNode): readonly Message[] {
  const { messages } = node.ready();
  node.advance();
  return messages;
}

it('a slowdown delays a campaign by its factor', () => {
  for (const slowdown of [1, 4]) {
    const node = createNode();
    let ticks = 0;
    for (; node.role === 'follower'; ticks += 1) node.tick(slowdown);
    assert.equal(ticks, 10 * slowdown);
  }
});

it('a slowdown keeps a leader without a quorum for longer, and leaves its heartbeats as they are', () => {
  const node = createNode();
  node.campaign();
  drain(node);
  node.step(createMessage({ type: 'voteResponse', from: 2, to: 1, term: 2 }));
  drain(node);
  let [ticks, heartbeats] = [0, 0];
  for (; node.role === 'leader'; ticks += 1) {
    node.tick(4);
    heartbeats += drain(node).filter(({ type }) => type === 'heartbeat').length;
  }
  assert.deepEqual([ticks, heartbeats], [40, 19]);
});
