import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { createMemoryStore } from '../../store/index.ts';
import { ProxyFeed } from './proxy-feed.ts';

/** How a node is doing. `old` is a node that is up, but cannot run the proxy. */
type ProxyState = 'up' | 'down' | 'sick' | 'no manager' | 'old';

const conditions = {
  sick: [{ kind: 'runtime-broken', params: { error: 'crun is missing' } }],
  'no manager': [{ kind: 'manager-down', params: { error: 'it exited' } }],
};

test('tells the proxies which of them are sick, and whether another can take over', async () => {
  const store = createMemoryStore({ now: () => 1, newId: () => 'unused' });
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c', formatVersion: 6 });
    const labels = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
    tx.create('NETWORK', { id: 'n', spec: { name: 'n', driver: 'overlay' } });
    tx.create('SERVICE', { id: 's', spec: { name: 'web', labels, task: { networks: [{ network: 'n' }] } } });
  });
  const proxies = ProxyFeed.build(store.view());
  const watcher = store.watch();
  const poolWith = async (states: Record<string, ProxyState>): Promise<unknown> => {
    await store.update((tx) => {
      for (const [id, state] of Object.entries(states)) {
        const description = {
          hostname: id,
          capabilities: state === 'old' ? [] : [ingressCapability],
          conditions: state === 'sick' || state === 'no manager' ? conditions[state] : [],
        };
        tx.put('NODE', { id, description, status: { state: state === 'down' ? 'DOWN' : 'READY' } });
      }
    });
    for (const event of (await watcher.next()).value?.events ?? []) proxies.note(event, store.view());
    proxies.update(store.view());
    return proxies.feed.get('proxySettings', '')?.pool;
  };
  assert.equal(await poolWith({ a: 'up', b: 'old' }), undefined);
  assert.deepEqual(await poolWith({ b: 'no manager' }), { sickNodeIds: [], hasSpare: true });
  assert.deepEqual(await poolWith({ a: 'sick' }), { sickNodeIds: ['a'], hasSpare: false });
  assert.equal(await poolWith({ b: 'sick' }), undefined);
  assert.deepEqual(await poolWith({ a: 'up', c: 'up' }), { sickNodeIds: ['b'], hasSpare: true });
  assert.equal(await poolWith({ a: 'down', c: 'down' }), undefined);
});
