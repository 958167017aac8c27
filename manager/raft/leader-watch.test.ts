import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Message } from './core/index.ts';
import { LeaderWatch } from './leader-watch.ts';
import { Cores } from './testing/cores.ts';

for (const ahead of [2, 3]) {
  it(`followers replace a dead leader in the first turn, if only member ${ahead} has its last entry`, () => {
    const cores = new Cores();
    cores.get(1).propose(Uint8Array.of(1));
    for (const message of cores.take(1)) if (message.to === ahead) cores.step(message);
    const watches = new Map([2, 3].map((id) => [id, new LeaderWatch(cores.get(id), 10)]));
    const deliver = (message: Message): void => {
      if (message.to === 1) return;
      cores.get(message.to).step(message);
      watches.get(message.to)?.noteHeard(message);
      for (const next of cores.take(message.to)) deliver(next);
    };
    for (const watch of watches.values()) watch.noteLost(1);
    for (let tick = 0; tick < 2; tick += 1) for (const watch of watches.values()) watch.tick();
    for (const message of [...cores.take(2), ...cores.take(3)]) deliver(message);
    assert.equal(cores.get(ahead).role, 'leader');
  });
}
