import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { installMachine } from '../../machine/hooks.ts';

installMachine();
const { runReplicatedChaos } = await import('./chaos.ts');

const troubleMs = 10_000;

describe('replicated volumes in simulated worlds with slow disks', () => {
  for (let seed = 1001; seed <= 1012; seed += 1) {
    it(`lose only the rows that were reported, and keep those (world ${seed})`, async () => {
      const { violation } = await runReplicatedChaos({ seed, troubleMs });
      const replay = `replay it with: npm run sim -- --world replicated --seed ${seed} --trouble ${troubleMs / 1000} --trace`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }
});

describe('replicated volumes in simulated worlds whose standbys renew leases', () => {
  // In world 3006, two standbys ask for the same snapshot of a pool that fails only its test. In world 3014, a user turns the
  // failover off and restores the volume elsewhere, while its owner is cut off. In world 3078, a report arrives after its session was
  // replaced.
  for (const seed of [...Array.from({ length: 15 }, (_, at) => 3001 + at), 3078]) {
    it(`are never in use on two copies (world ${seed})`, async () => {
      const { violation } = await runReplicatedChaos({ seed });
      const replay = `replay it with: npm run sim -- --world replicated --seed ${seed} --trace`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }
});
