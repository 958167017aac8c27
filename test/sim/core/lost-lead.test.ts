import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Entry } from '../../../manager/raft/core/index.ts';
import { Proposals } from '../../../manager/raft/proposals.ts';
import { createRandom } from '../../../proto/base/random.ts';
import { Host } from './host.ts';
import { Witness } from './witness.ts';

class Listener extends Witness {
  readonly applied = new Set<string>();

  override sawApplied(id: number, entry: Entry): void {
    super.sawApplied(id, entry);
    this.applied.add(Buffer.from(entry.data).toString());
  }
}

it('a write that its leader lost can still commit, and is not reported as failed', async () => {
  const witness = new Listener();
  const options = { async: false, random: createRandom(1), witness, voters: [1, 2, 3, 4, 5] };
  const hosts = [1, 2, 3, 4, 5].map((id) => new Host(id, options));
  const [first, friend, rival] = hosts as [Host, Host, Host];
  /** Delivers messages only within `side`. */
  const work = (side: readonly number[], isOver: () => boolean = () => false): void => {
    for (let round = 0; round < 20 && !isOver(); round += 1) {
      const sent = hosts.flatMap((host) => host.handleReady(false));
      for (const message of sent.filter(({ from, to }) => side.includes(from) && side.includes(to))) {
        hosts[message.to - 1]?.node.step(message);
      }
      for (const { node } of hosts) if (node.role === 'leader') node.tick();
    }
  };
  /** A host with a stale term needs a second attempt. */
  const elect = (host: Host, side: readonly number[]): void => {
    for (let attempt = 0; attempt < 2 && host.node.role !== 'leader'; attempt += 1) {
      for (const { node } of hosts) node.forgetLeader();
      host.node.campaign();
      work(side, () => host.node.role === 'leader');
    }
    assert.equal(host.node.role, 'leader');
  };
  elect(first, [1, 2, 3, 4, 5]);
  work([1, 2, 3, 4, 5]);
  const proposals = new Proposals(first.node, () => undefined, 1000);
  const writes = ['a', 'b', 'c', 'd'].map((text) => proposals.add(Buffer.from(text)));
  const outcomes = Promise.allSettled(writes);
  proposals.flush();
  work([1, 2], () => friend.node.lastIndex === first.node.lastIndex);
  // The rival overwrites the writer's entries, but cannot reach the follower that also has them.
  elect(rival, [3, 4, 5]);
  work([1, 3], () => first.node.lastIndex === rival.node.lastIndex && first.node.term === rival.node.term);
  elect(first, [1, 4, 5]);
  proposals.flush();
  elect(friend, [2, 4, 5]);
  work([2, 4, 5]);
  assert.ok(witness.applied.has('d'));
  proposals.giveUp();
  const last = (await outcomes).at(-1);
  assert.match(last?.status === 'rejected' ? String(last.reason) : 'confirmed', /check whether it took effect/);
});
