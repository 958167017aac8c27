import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { runCoreChaos } from './chaos.ts';

describe('the Raft core under attack', () => {
  // Seeds 28 and 88 once began a campaign without knowing who votes.
  const seeds = [...Array.from({ length: 39 }, (_, at) => at + 1), 88];
  for (const seed of seeds) {
    it(`keeps its promises and recovers (world ${seed})`, async () => {
      const { violation } = await runCoreChaos({ seed });
      const replay = `replay it with: npm run sim -- --world core --seed ${seed}`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }
});
