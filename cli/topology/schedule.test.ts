import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Io } from '../base/io.ts';
import { replayScreen } from '../testing/screen.ts';
import { concurrentTests, Schedule } from './schedule.ts';

const items = Array.from({ length: 30 }, (_, index) => index);

test('all steps share one limit, and keep the order of their results', async () => {
  const schedule = new Schedule();
  let [running, most] = [0, 0];
  const count = async (item: number): Promise<number> => {
    most = Math.max(most, ++running);
    await nextTurn();
    running--;
    return item;
  };
  const results = await Promise.all(['a', 'b', 'c'].map((step) => schedule.run(step, items, count)));
  assert.deepEqual([most, results], [concurrentTests, [items, items, items]]);
});

test('tests that wait apart hold up no others', async () => {
  const schedule = new Schedule();
  const timeout = Promise.withResolvers<void>();
  const waiting = schedule.runApart('a', items, items.length, () => timeout.promise);
  assert.deepEqual(await schedule.run('b', items, async (item) => item), items);
  timeout.resolve();
  await waiting;
});

async function progressOn(terminal: object): Promise<string> {
  const stderr = Object.assign(new PassThrough({ encoding: 'utf8' }), terminal);
  {
    using schedule = new Schedule({ stderr } as unknown as Io);
    await schedule.run('reading nodes', ['a', 'b'], nextTurn);
    await schedule.run('testing policies', [], nextTurn);
    await schedule.run('testing node paths', ['a'], nextTurn);
  }
  return String(stderr.read() ?? '');
}

test('a terminal shows the progress of each step until the end, and a pipe gets none', async () => {
  const output = await progressOn({ isTTY: true, columns: 80 });
  assert.match(output, /reading nodes: 0 of 2\n.*reading nodes: 1 of 2\n.*2 of 2\n.*testing node paths: 1 of 1\n/s);
  assert.doesNotMatch(output, /policies/);
  assert.deepEqual(replayScreen(output, 80, 24), []);
  assert.equal(await progressOn({}), '');
});
