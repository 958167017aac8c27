import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createLog, VirtualClock } from '../../proto/base/index.ts';
import { startOrchestrator } from '../orchestrator/index.ts';
import { getsAddressesWithout } from '../allocator/index.ts';
import { fitsBeside } from '../scheduler/index.ts';
import { RequestHistory } from '../routes/index.ts';
import type { RaftStatus } from '../raft/index.ts';
import { createMemoryStore } from '../store/index.ts';
import { startEvents } from './events.ts';

const log = createLog({ component: 'test', level: 'silent' });
const ids = Array.from({ length: 40 }, (_, at) => `s${at}`);

it('publishes the first events at once, a long series in batches, and the rest when it stops', async () => {
  const [store, clock] = [createMemoryStore(), new VirtualClock()];
  const published: string[] = [];
  const raft = { status: () => ({}) as RaftStatus };
  const events = startEvents({ store, raft, clock, log, publish: (subject) => published.push(subject) });
  const create = async (some: readonly string[]): Promise<void> => {
    for (const id of some) {
      await store.update((tx) => void tx.create('SERVICE', { id, spec: { name: id } }));
      await clock.advance(0);
    }
  };
  await create(ids.slice(0, 30));
  assert.equal(published.length, 10);
  await clock.advance(50);
  assert.equal(published.length, 30);
  await create(ids.slice(30));
  await events.stop();
  assert.deepEqual(
    published,
    ids.map((id) => `ts.event.service.${id}`),
  );
});

it('deletes the records of a long series of removed services in one transaction', async () => {
  const [store, clock] = [createMemoryStore(), new VirtualClock()];
  await store.updateMany(ids, (tx, id) => tx.create('SERVICE', { id, spec: { name: id, replicas: 0 } }));
  const orchestrator = startOrchestrator({
    store,
    clock,
    log,
    requests: new RequestHistory(clock),
    roomRules: { fitsBeside, getsAddressesWithout },
  });
  for (const id of ids) {
    await store.update((tx) => void tx.patch('SERVICE', id, { removing: true }));
    await clock.advance(0);
  }
  const before = store.view();
  await clock.advance(50);
  await orchestrator.stop();
  assert.deepEqual([before.count('SERVICE'), store.view().count('SERVICE')], [30, 0]);
  assert.equal(store.view().version, before.version + 1);
});
