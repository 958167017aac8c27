import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { Store } from '../store/index.ts';

const claims = [{ service: 'db', slot: 1, nodeId: 'b' }];
const spec = encode('ServiceSpec', decode('ServiceSpec', encode('ServiceSpec', { name: 'web', replicas: 2 })));

/** As format version 2 wrote them. */
const volume = {
  source: '/srv/a:b',
  primary: 'b',
  wasReset: true,
  copies: [
    { nodeId: 'a', hostname: 'h1', state: 'stale', isGlobal: false, isSuperseded: true },
    { nodeId: 'b', hostname: 'h2', state: 'present', isGlobal: false, isAdopted: true },
    { nodeId: 'c', hostname: 'h3', state: 'assumed', isGlobal: true },
    { nodeId: 'd', hostname: 'h4', state: 'reserved', isGlobal: true },
  ],
  claims,
  projectKey: 'shop/data',
};
const move = {
  id: 'm1',
  sources: ['/srv/a:b'],
  anonymous: { 's.1': { '/cache': 'f00' }, 's.2': {} },
  replaceable: ['/srv/a:b'],
  fromId: 'b',
  toId: 'a',
  members: [{ serviceId: 's', serviceName: 'db', slot: 1 }],
  phase: 'stopped',
  error: '',
  force: true,
  unclean: ['b', 'a'],
};
const upcoming = { name: 'web', stack: 'shop', spec: spec.toString('base64'), version: 77, expiresAtMs: 2e12 };
const records = { '~volume.v1:%2Fsrv%2Fa%3Ab': volume, '~move.v1:m1': move, '~upcoming.v1:web': upcoming };

function upgraded() {
  const configs = Object.entries(records).map(([id, json]) => ({
    config: { id, spec: { name: id, data: Buffer.from(JSON.stringify(json)) } },
  }));
  const actions = [{ cluster: { id: 'c' } }, ...configs].map((object) => ({ kind: 'STORE_CREATE' as const, object }));
  const log: Uint8Array[] = [];
  const store: Store = new Store({ proposer: { propose: async (data) => (log.push(data), store.apply([{ data }])) } });
  store.apply([{ data: encode('Transaction', { formatVersion: 2, actions }) }]);
  return { store, log };
}

test('volume records of format version 2 are read as typed objects', () => {
  const view = upgraded().store.view();
  const [found] = view.lookup('VOLUME', 'node', 'c');
  assert.deepEqual([found?.id, found?.ownerNodeId, found?.generation, found?.claims], ['/srv/a:b', 'b', 1, claims]);
  assert.deepEqual(
    found?.copies.map(({ state }) => state),
    ['COPY_STALE', 'COPY_PRESENT', 'COPY_ASSUMED', 'COPY_RESERVED'],
  );
  assert.equal(view.get('VOLUME_MOVE', 'm1')?.phase, 'MOVE_STOPPED');
  const [service] = view.lookup('UPCOMING_SERVICE', 'stack', 'shop');
  assert.deepEqual([service?.id, service?.spec.replicas, service?.announcedVersion], ['web', 2, 77]);
});

test('an older manager gets back every field that it wrote', async () => {
  const { store, log } = upgraded();
  await store.update((tx) => {
    tx.patch('VOLUME', '/srv/a:b', { generation: 5, accessMode: 'ACCESS_SINGLE_COPY' });
    tx.touch('VOLUME_MOVE', 'm1');
    tx.touch('UPCOMING_SERVICE', 'web');
  });
  const configs = decode('Transaction', log[0] ?? assert.fail()).actions.flatMap(({ object }) => object.config ?? []);
  const copies = volume.copies.map((copy) => ({ isSuperseded: false, isAdopted: false, ...copy }));
  assert.deepEqual(
    Object.fromEntries(configs.map(({ id, spec: { data } }) => [id, JSON.parse(Buffer.from(data).toString())])),
    {
      ...records,
      '~volume.v1:%2Fsrv%2Fa%3Ab': { ...volume, copies, generation: 5, accessMode: 'ACCESS_SINGLE_COPY' },
    },
  );
  assert.equal(store.view().get('VOLUME', '/srv/a:b')?.generation, 5);
});
