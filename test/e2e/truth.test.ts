import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tally } from '../sim/tally.ts';
import { LabPlayer } from '../truth/lab-player.ts';
import type { Fault } from '../truth/plan.ts';
import { describeOutcome, play } from '../truth/play.ts';

const where = { host: 'h3', peer: 'h2', share: 0.37, delayMs: 0 } as const;
const plan: readonly Fault[] = [
  { kind: 'agent-dead', ...where },
  { kind: 'some-requests-fail', ...where },
];

test('the list names a stopped agent and failing requests, and its advice repairs or explains them', async (t) => {
  const player = await LabPlayer.start('truth', process.env['TALLSHIP_TEST_BUNDLE']);
  t.after(() => player.stop());
  const tally = new Tally();
  const outcome = await play(player, plan, tally);
  assert.ok(outcome.findings.length === 0, describeOutcome(outcome));
  for (const seen of [/harm that lasted a minute/, /advice for node-down helped/])
    assert.match(tally.toString(), seen, describeOutcome(outcome));
});
