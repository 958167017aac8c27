import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { installMachine } from '../machine/hooks.ts';

installMachine();
const { runWholeChaos } = await import('./chaos.ts');

const troubleMs = 12_000;

describe('whole clusters in simulated worlds full of trouble', () => {
  // Worlds 1001 and 1003 end with a restored disk, the latter during an upgrade on trial.
  for (const seed of [5, 6, 1001, 1003]) {
    it(`keep all rules and are as asked at the end (world ${seed})`, async () => {
      const { violation } = await runWholeChaos({ seed, troubleMs });
      const replay = `replay it with: npm run sim -- --world cluster --seed ${seed} --trouble ${troubleMs / 1000} --trace`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }
});
