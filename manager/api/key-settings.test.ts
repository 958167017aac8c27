import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatCapability } from '../../proto/model/format.ts';
import { createMemoryStore } from '../store/index.ts';
import { refuseOutdatedManager, setAutolock } from './key-settings.ts';

test('with autolock, only an upgraded node can become a manager', async () => {
  const store = createMemoryStore();
  const promote = (capability: string): Promise<unknown> =>
    store.update((tx) =>
      refuseOutdatedManager(tx.view, tx.create('NODE', { description: { capabilities: [capability] } })),
    );
  await promote('vxlan');
  await store.update((tx) => setAutolock(tx, true));
  await promote(formatCapability);
  await assert.rejects(promote('vxlan'), /unencrypted; upgrade it first/);
});
