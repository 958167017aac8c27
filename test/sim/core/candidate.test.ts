import assert from 'node:assert/strict';
import { it } from 'node:test';
import { appendThread, type Message } from '../../../manager/raft/core/index.ts';
import { createRandom } from '../../../proto/base/random.ts';
import { Host } from './host.ts';
import { Witness } from './witness.ts';

it('a candidate that loses unsynced writes does not lead twice in one term', () => {
  const witness = new Witness();
  const options = { async: true, random: createRandom(1), witness, voters: [1, 2, 3] };
  const hosts = [1, 2, 3].map((id) => new Host(id, options));
  const [first] = hosts as [Host, Host, Host];
  /** `stuck` stalls the first host's disk. Messages are delivered only within `side`. */
  const work = (side: readonly number[], stuck: boolean, rounds = 10): void => {
    let waiting: Message[] = [];
    for (let round = 0; round < rounds; round += 1) {
      for (const host of hosts) {
        waiting.push(...host.handleReady(false));
        if (host !== first || !stuck) waiting.push(...host.finishWork(appendThread));
        host.takeAnswers();
      }
      const heard = waiting.filter(({ from, to }) => side.includes(from) && side.includes(to));
      waiting = [];
      for (const message of heard) {
        witness.sawSent(message);
        hosts[message.to - 1]?.node.step(message);
      }
    }
  };
  first.node.campaign();
  // After two rounds it has every vote but its own. Only one follower receives its entries.
  work([1, 2, 3], true, 2);
  first.node.propose(Uint8Array.of(1));
  work([1, 2], true);
  first.crash();
  first.node.campaign();
  work([1, 3], false);
  first.node.propose(Uint8Array.of(2));
  work([1, 3], false);
  assert.equal(first.node.role, 'leader');
});
