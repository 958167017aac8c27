import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { generateSequence } from '../data-safety/commands.ts';
import { LabPlayer } from '../data-safety/lab-player.ts';
import { describeOutcome, play } from '../data-safety/play.ts';
import { Tally } from '../sim/tally.ts';

const seeds = [2, 3];

describe('random commands while databases and plain files take writes', () => {
  let player: LabPlayer;
  before(async () => {
    const programs = process.env['TALLSHIP_TEST_BUNDLE'];
    player = await LabPlayer.start('data', { seed: seeds[0] ?? 0, repertoire: 'basic', managerCount: 1, programs });
  });
  after(() => player.stop());

  for (const seed of seeds) {
    it(`lose no acknowledged row (seed ${seed})`, async () => {
      const outcome = await play(player, generateSequence(seed, 'basic'), new Tally());
      assert.ok(outcome.problems.length === 0, describeOutcome(outcome));
    });
  }
});
