import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { installMachine } from '../machine/hooks.ts';

installMachine();
const { runChaos } = await import('./chaos.ts');

const troubleMs = 15_000;

describe('Raft in simulated worlds full of trouble', () => {
  for (const seed of [1, 2, 3, 6]) {
    it(`keeps all its promises (world ${seed})`, async () => {
      const { violation } = await runChaos({ seed, troubleMs });
      const replay = `replay it with: npm run sim -- --world raft --seed ${seed} --trouble ${troubleMs / 1000} --trace`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }

  for (const seed of [1, 3]) {
    it(`keeps them while disks hang and fill up (world ${seed})`, async () => {
      const { violation } = await runChaos({ seed, troubleMs, only: ['hangingDisk', 'fullDisk', 'powerOff'] });
      assert.ifError(violation);
    });
  }

  it('gives the same run for the same seed', async () => {
    const digests = [];
    for (let run = 0; run < 2; run += 1) digests.push((await runChaos({ seed: 4, troubleMs: 5000 })).digest);
    assert.equal(digests[0], digests[1]);
  });
});
