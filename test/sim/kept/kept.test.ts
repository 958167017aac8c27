import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runKeptData } from './run.ts';

test('checkpoints and leftovers are as shown after random commands (the first five steps of seed 1)', async () => {
  const { violation, tally = assert.fail() } = await runKeptData({ seed: 1 }, 5);
  assert.ifError(violation);
  for (const kind of ['promises kept', 'copies restored and compared', 'checkpoints that followed their volume'])
    assert.ok(tally.count(kind) > 0, `the steps have no ${kind}, so choose another seed:\n${tally.toString()}`);
});
