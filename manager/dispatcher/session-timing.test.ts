import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createMemoryStore } from '../store/index.ts';
import { sessionTiming } from './session-timing.ts';

it('the heartbeat period grows from 500 nodes on, unless it is configured', async () => {
  const store = createMemoryStore();
  const periods = (): number[] =>
    [3, 499, 500, 2000].map((nodes) => sessionTiming(store.view(), nodes).heartbeatPeriodMs);
  assert.deepEqual(periods(), [1000, 1000, 1250, 5000]);
  await store.update((tx) => tx.create('CLUSTER', { spec: { heartbeatPeriodMs: 2000 } }));
  assert.deepEqual(periods(), [2000, 2000, 2000, 2000]);
});
