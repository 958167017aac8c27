import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { installMachine } from '../../machine/hooks.ts';

installMachine();
const { runReplicatedChaos } = await import('./chaos.ts');

describe('replicated volumes in simulated worlds full of trouble', () => {
  for (const seed of [3, 4, 6, 7, 9]) {
    it(`lose only the rows that were reported, and keep those (world ${seed})`, async () => {
      const { violation } = await runReplicatedChaos({ seed });
      const replay = `replay it with: npm run sim -- --world replicated --seed ${seed} --trace`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }
});
