import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { installMachine } from '../../machine/hooks.ts';
import { Tally } from '../../tally.ts';

installMachine();
const { runReplicatedChaos } = await import('./chaos.ts');

describe('replicated volumes in simulated worlds full of trouble', () => {
  const total = new Tally();
  // World 9 has two volumes, and world 12 ends with an automatic failover. World 1000 has slow disks during an upgrade on trial.
  // In world 2003, services that update start-first share the volume. In world 3012, the leader revokes a lease that a standby renews.
  for (const seed of [2, 4, 9, 12, 1000, 2003, 3012]) {
    it(`lose only the rows that were reported, and keep those (world ${seed})`, async () => {
      const { violation, tally } = await runReplicatedChaos({ seed });
      if (tally !== undefined) total.addAll(tally);
      const replay = `replay it with: npm run sim -- --world replicated --seed ${seed} --trace`;
      assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
    });
  }

  it('meet every kind of event in these worlds', () => {
    for (const event of [
      'automatic failovers',
      'fault slowDisk',
      'moves',
      'backups',
      'restores',
      'fenced start-first updates',
      'renewals that a standby refused',
    ])
      assert.match(total.toString(), new RegExp(`\\d  ${event}$`, 'm'));
  });
});
