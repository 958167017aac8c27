import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tally } from '../tally.ts';
import { runKeptData } from './run.ts';
import { commandKinds, faultKinds } from './steps.ts';

const effects = [
  ...['upgrade', 'copy-data', 'rollback', 'move', 'failover'].map((kind) => `leftovers of ${kind}`),
  'leftovers removed',
  'migrations',
  'copies of a global service restored',
  'steps during a trial',
  'checkpoint copies evicted',
  'checkpoints that followed their volume',
  'upgrade (refused or failed)',
  'ways back that a deploy has left',
  'copies that a removal has left alone',
];

// In seed 3, the retries of a bad release need the room of the way back. In seed 7, a release crashes after a failover.
// Seed 9 has a trial, and seed 10 has jobs and a global service.
// In seed 44, an upgrade of a replicated volume needs the room of its own checkpoint. In seed 46, a revision lacks a copy without which its rollback is refused.
test('checkpoints and leftovers are as shown after random commands', async (t) => {
  const total = new Tally();
  for (const seed of [2, 3, 7, 9, 10, 44, 46])
    await t.test(`seed ${seed}`, async () => {
      const { violation, tally = assert.fail() } = await runKeptData({ seed });
      total.addAll(tally);
      assert.ifError(violation);
    });
  t.diagnostic(total.toString());
  // The tally counts a command that was refused or has failed under another name.
  for (const kind of [...commandKinds, ...faultKinds, ...effects])
    assert.ok(total.count(kind) > 0, `the seeds have no ${kind}, so add one:\n${total.toString()}`);
});
