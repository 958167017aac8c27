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
  for (let seed = 3001; seed <= 3010; seed += 1) {
    it(`are never in use on two copies (world ${seed})`, async () => {
      const { violation } = await runReplicatedChaos({ seed });
      const replay = `replay it with: npm run sim -- --world replicated --seed ${seed} --trace`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }
});
