import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftStatus } from './raft/index.ts';
import { SecondVoter } from './second-voter.ts';

const peers = [1, 2, 3].map((raftId) => ({ raftId, nodeId: `m${raftId}`, address: `m${raftId}:1` }));

/** The view of `m2` in a cluster whose first `voterCount` members vote. */
function onSecond(voterCount: number, leader?: RaftStatus['leader']): SecondVoter {
  const members = peers.map((peer) => ({ ...peer, voter: peer.raftId <= voterCount }));
  const status = { raftId: 2, epoch: 4, leader, members } as unknown as RaftStatus;
  return new SecondVoter({ status: () => status });
}

test('the other of two voters gets its Raft ID back once it has asked to rejoin, and only at its address', () => {
  const voter = onSecond(2);
  assert.equal(voter.admit('m1', 'm1:1'), undefined);
  assert.equal(voter.invite('m1'), true);
  assert.equal(voter.admit('m1', 'clone:1'), undefined);
  assert.deepEqual(voter.admit('m1', 'm1:1'), { raftId: 1, epoch: 4, members: peers });
});

test('no member returns with an empty log if it might have the only copy of an entry, or a leader can take it back', () => {
  assert.equal(onSecond(1).invite('m1'), false);
  assert.equal(onSecond(3).invite('m1'), false);
  assert.equal(onSecond(2).invite('m3'), false);
  assert.equal(onSecond(2, peers[1]).invite('m1'), false);
});
