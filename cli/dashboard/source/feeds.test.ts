import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Feeds } from './feeds.ts';

test('a stream that was dropped between two reads is opened again, and fails only if that fails', async () => {
  const values = ['first', 'second'];
  const feeds = new Feeds(async function* () {
    yield* values.splice(0, 1);
    await setImmediate();
    throw new Error('dropped');
  });
  for (const expected of ['first', 'second']) {
    assert.equal(await feeds.readOrReopen(), expected);
    await setImmediate();
    await setImmediate();
  }
  await assert.rejects(feeds.readOrReopen(), /dropped/);
});
