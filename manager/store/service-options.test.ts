import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { isUpToDate } from '../../proto/model/index.ts';
import { encode } from '../../proto/rpc/index.ts';
import { createMemoryStore, type Store } from './index.ts';

const labels = {
  'tallship.outage-policy': 'fence',
  'tallship.schedule': 'CRON_TZ=Europe/Berlin 0 3 * * *',
  'tallship.disposable': 'cache, /tmp//x/',
  'tallship.behavior': 'compose',
};
const options = {
  outagePolicy: 'OUTAGE_FENCE',
  schedule: { pattern: '0 3 * * *', timezone: 'Europe/Berlin' },
  disposable: false,
  disposableMounts: ['cache', '/tmp/x'],
  compose: true,
  oneOff: false,
};

function writtenByOlderLeader(): Store {
  const store = createMemoryStore();
  const objects = [
    { service: { id: 's', specVersion: 2, spec: { name: 'db', labels } } },
    { task: { id: 't', serviceId: 's', specVersion: 1, labels } },
  ];
  const actions = objects.map((object) => ({ kind: 'STORE_CREATE' as const, object }));
  store.apply([{ data: encode('Transaction', { formatVersion: 2, actions }) }]);
  return store;
}

test('what an older leader wrote gets its options, and its tasks stay up to date', async () => {
  const [store, restored] = [writtenByOlderLeader(), createMemoryStore()];
  await restored.restore(Readable.from(store.capture()));
  for (const view of [store.view(), restored.view()]) {
    const [service, task] = [view.get('SERVICE', 's') ?? assert.fail(), view.get('TASK', 't') ?? assert.fail()];
    assert.deepEqual([service.options, task.options], [options, options]);
    assert.ok(isUpToDate(task, service));
  }
});

test('options follow the labels, whoever changes them', async () => {
  const store = writtenByOlderLeader();
  const { spec } = store.view().get('SERVICE', 's') ?? assert.fail();
  await store.update((tx) =>
    tx.patch('SERVICE', 's', { spec: { ...spec, labels: { 'tallship.disposable': 'true' } } }),
  );
  const disposable = {
    outagePolicy: 'OUTAGE_REPLACE',
    disposable: true,
    disposableMounts: [],
    compose: false,
    oneOff: false,
  };
  assert.deepEqual(store.view().get('SERVICE', 's')?.options, disposable);
  await store.update((tx) => tx.patch('SERVICE', 's', { spec: { ...spec, labels: {} } }));
  assert.equal(store.view().get('SERVICE', 's')?.options, undefined);
});
