import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createLog, newId, VirtualClock } from '../../proto/base/index.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { createMemoryStore } from '../store/index.ts';
import { StatusWriter } from './status-writer.ts';

it('writes a few statuses at once, and a flood of them in spaced batches', async (t) => {
  const clock = new VirtualClock();
  const store = createMemoryStore({ now: () => clock.now(), newId });
  const ids = Array.from({ length: 100 }, (_, index) => `t${index}`);
  await store.update((tx) => ids.forEach((id) => tx.create('TASK', { id, nodeId: 'n' })));
  const writes = t.mock.method(store, 'updateMany').mock;
  const writer = new StatusWriter({ store, clock, log: createLog({ component: 'test' }) });
  t.after(() => writer.stop());
  const stateOf = (id: string) => store.view().get('TASK', id)?.status.state;
  const report = async (taskId: string, state: 'RUNNING' | 'FAILED'): Promise<void> => {
    writer.add('n', [decode('TaskReport', encode('TaskReport', { taskId, status: { state } }))]);
    await clock.advance(0);
  };

  for (const id of ids) await report(id, 'RUNNING');
  assert.equal(ids.filter((id) => stateOf(id) === 'RUNNING').length, 10);
  await clock.advance(100);
  assert.ok(ids.every((id) => stateOf(id) === 'RUNNING'));
  assert.equal(writes.callCount(), 11);

  await clock.advance(100);
  await report('t0', 'FAILED');
  assert.equal(stateOf('t0'), 'FAILED');
});
