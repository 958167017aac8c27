import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLog, VirtualClock } from '../../../proto/base/index.ts';
import { oneOffLabel } from '../../../proto/model/services/service-options.ts';
import { createMemoryStore } from '../../store/index.ts';
import { startOneOffCollector } from './one-off-collector.ts';

test('one-off jobs are removed when they have ended or found no node, and others stay', async (t) => {
  const clock = new VirtualClock();
  const store = createMemoryStore({ now: () => clock.now() });
  const oneOff = { [oneOffLabel]: 'shop' };
  await store.update((tx) => {
    for (const [name, labels, nodeId, state, openStdin] of [
      ['ended', oneOff, 'n', 'FAILED', true],
      ['unplaced', oneOff, '', 'PENDING', true],
      ['detached', oneOff, 'n', 'COMPLETE', false],
      ['abandoned', oneOff, 'n', 'COMPLETE', true],
      ['running', oneOff, 'n', 'RUNNING', true],
      ['ordinary', {}, 'n', 'COMPLETE', true],
    ] as const) {
      const { id: serviceId } = tx.create('SERVICE', { spec: { name, labels } });
      const status = { state, ...(state === 'COMPLETE' && { exitCode: 0 }) };
      tx.create('TASK', { serviceId, slot: 1, labels, nodeId, status, spec: { container: { openStdin } } });
    }
  });
  const collector = startOneOffCollector({ store, clock, log: createLog({ component: 'test' }) });
  t.after(() => collector.stop());
  const removedAfter = async (ms: number): Promise<string[]> => {
    await clock.advance(ms);
    const services = store.view().list('SERVICE');
    return services.flatMap(({ removing, spec }) => (removing ? spec.name : [])).toSorted();
  };
  assert.deepEqual(await removedAfter(1000), []);
  assert.deepEqual(await removedAfter(30_000), ['ended']);
  assert.deepEqual(await removedAfter(60_000), ['ended', 'unplaced']);
  assert.deepEqual(await removedAfter(7_200_000), ['abandoned', 'detached', 'ended', 'unplaced']);
});
