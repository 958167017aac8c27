import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { createLog, systemClock, VirtualClock } from '../proto/base/index.ts';
import { AppError } from '../proto/rpc/index.ts';
import { startMembers } from './members.ts';
import type { RaftMemberStatus, RaftStatus } from './raft/index.ts';
import { createMemoryStore } from './store/index.ts';

const log = createLog({ component: 'test', level: 'silent' });

function member(raftId: number): RaftMemberStatus {
  return { raftId, nodeId: `m${raftId}`, address: '', voter: true, joining: false, silentMs: 0, progress: undefined };
}

/** As manager 2, which leads, has it. */
function statusOf(members: readonly RaftMemberStatus[]): RaftStatus {
  return {
    raftId: 2,
    clusterId: 'c',
    epoch: 0,
    term: 2,
    role: 'leader',
    leading: true,
    leader: { raftId: 2, nodeId: 'm2', address: '' },
    committed: 0,
    applied: 0,
    lastIndex: 0,
    snapshotIndex: 0,
    diskFull: false,
    refusal: undefined,
    members,
  };
}

describe('members', () => {
  it('stay managers however long they are silent, and no worker takes their place', async () => {
    const clock = new VirtualClock();
    const store = createMemoryStore();
    await store.update((tx) => {
      tx.create('NODE', { id: 'm1', spec: { role: 'MANAGER' }, status: { state: 'DOWN' } });
      for (const id of ['m2', 'm3']) tx.create('NODE', { id, spec: { role: 'MANAGER' }, status: { state: 'READY' } });
      tx.create('NODE', { id: 'w', spec: { role: 'WORKER' }, status: { state: 'READY' } });
    });
    const removed: number[] = [];
    const raft = {
      status: () => statusOf([{ ...member(1), silentMs: 1e9 }, member(2), member(3)]),
      onMembersChange: () => () => undefined,
      remove: async (raftId: number) => void removed.push(raftId),
    };
    const running = startMembers({ store, clock, log, raft });
    await clock.advance(24 * 3_600_000);
    await running.stop();
    const voters = store
      .view()
      .list('NODE')
      .filter(({ spec, manager }) => spec.role === 'MANAGER' || manager?.voter);
    assert.deepEqual([removed, voters.map(({ id }) => id)], [[], ['m1', 'm2', 'm3']]);
  });

  it('finish a demotion although the node was promoted again', { timeout: 60_000 }, async () => {
    const store = createMemoryStore();
    await store.update((tx) => {
      tx.create('NODE', { id: 'm2', spec: { role: 'MANAGER' } });
      tx.create('NODE', { id: 'm3', spec: { role: 'MANAGER' }, retiredRaftId: 1 });
      tx.create('NODE', { id: 'm4', spec: { role: 'MANAGER' }, retiredRaftId: 4 });
    });
    const removed = Promise.withResolvers<number>();
    const raft = {
      status: () => statusOf([2, 3, 4].map(member)),
      onMembersChange: () => () => undefined,
      remove: async (raftId: number) => removed.resolve(raftId),
    };
    const running = startMembers({ store, clock: systemClock, log, raft });
    assert.equal(await removed.promise, 4);
    await running.stop();
  });

  it(
    'leave by force when their user said so, whoever leads by then, and past those that have to wait',
    { timeout: 60_000 },
    async () => {
      const store = createMemoryStore();
      await store.update((tx) => {
        tx.create('NODE', { id: 'm1', spec: { role: 'WORKER' }, demotedByForce: true });
        tx.create('NODE', { id: 'm2', spec: { role: 'MANAGER' } });
        tx.create('NODE', { id: 'm4', spec: { role: 'WORKER' } });
      });
      // Manager 3 was removed together with its node.
      let members = [4, 3, 2, 1].map(member);
      const left = Promise.withResolvers<void>();
      const running = startMembers({
        store,
        clock: systemClock,
        log,
        raft: {
          status: () => statusOf(members),
          onMembersChange: () => () => undefined,
          remove: async (raftId, { force = false } = {}) => {
            if (raftId !== 3 && !force) throw new AppError('failedPrecondition', 'too few would be left');
            members = members.filter((one) => one.raftId !== raftId);
            if (members.length === 2) left.resolve();
          },
        },
      });
      await left.promise;
      await running.stop();
      assert.deepEqual(
        members.map(({ raftId }) => raftId),
        [4, 2],
      );
    },
  );
});
