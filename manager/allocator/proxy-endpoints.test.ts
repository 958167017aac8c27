import assert from 'node:assert/strict';
import { afterEach, beforeEach, it } from 'node:test';
import { createLog, createRandom, VirtualClock } from '../../proto/base/index.ts';
import type { NetworkWishInput } from '../../proto/gen/tallship/v1/NetworkWish.ts';
import { ingressCapability, isProxyEndpoint } from '../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsId } from '../../proto/model/routes/ingress-settings.ts';
import type { Endpoint } from '../../proto/model/index.ts';
import { createMemoryStore, type Store, type Transaction } from '../store/index.ts';
import { capacityProblems } from './check.ts';
import { startAllocator, type Allocator } from './loop.ts';

const clock = new VirtualClock();
const log = createLog({ component: 'test', level: 'fatal' });
const labels = { 'tallship.domain': 'shop.example.org', 'tallship.domain.port': '80' };
let store: Store;
let allocator: Allocator;
let acknowledged: number;

const lead = (): Allocator =>
  startAllocator({ store, clock, log, random: createRandom(1), acknowledged: () => acknowledged });

async function change(build: (tx: Transaction) => unknown): Promise<void> {
  await store.update((tx) => void build(tx));
  await clock.advance(1000);
}

const putNode = (id: string, state: 'READY' | 'DOWN' = 'READY', capabilities = [ingressCapability]): Promise<void> =>
  change((tx) => tx.put('NODE', { id, status: { state }, description: { hostname: id, capabilities } }));

const putService = (id: string, networks: NetworkWishInput[], own: Record<string, string> = labels): Promise<void> =>
  change((tx) => tx.put('SERVICE', { id, spec: { name: id, labels: own, task: { networks } } }));

const addTask = (id: string, serviceId: string, attachment: NetworkWishInput): Promise<void> =>
  change((tx) =>
    tx.create('TASK', {
      id,
      serviceId,
      desiredState: 'RUNNING',
      status: { state: 'NEW' },
      spec: { networks: [attachment] },
    }),
  );

const endTask = (id: string): Promise<void> => change((tx) => tx.remove('TASK', id));

const constrain = (...constraints: string[]): Promise<void> =>
  change((tx) => tx.put('INGRESS_SETTINGS', { id: ingressSettingsId, spec: { constraints } }));

const endpoints = (): Endpoint[] =>
  store
    .view()
    .list('ENDPOINT')
    .filter((one) => isProxyEndpoint(one) && !one.released);
const places = (): string[] => endpoints().map(({ nodeId, networkId }) => `${nodeId} ${networkId}`);
const addresses = (): string[] => endpoints().map(({ ipv4, mac }) => `${ipv4} ${mac}`);

beforeEach(async () => {
  store = createMemoryStore({ now: () => clock.now() });
  acknowledged = Infinity;
  allocator = lead();
  await change((tx) => {
    tx.create('CLUSTER', { id: 'c', formatVersion: 3 });
    tx.create('NETWORK', { id: 'host', spec: { name: 'host', driver: 'host' } });
    for (const [id, cidr] of Object.entries({ front: '10.8.0.0/24', back: '10.7.0.0/24', small: '10.9.0.0/29' }))
      tx.create('NETWORK', { id, spec: { name: id, driver: 'overlay', subnets: [{ cidr }] } });
  });
  for (const id of ['a', 'b']) await putNode(id);
});
afterEach(() => allocator.stop());

it("attaches ingress nodes to a routed service's first overlay, and to nothing else", async () => {
  await putNode('old', 'READY', ['vxlan']);
  await putService('db', [{ network: 'back' }], {});
  await putService('legacy', [{ network: 'host' }]);
  assert.deepEqual(places(), []);
  await putService('web', [{ network: 'front' }, { network: 'back' }]);
  assert.deepEqual(places(), ['a front', 'b front']);
  await putNode('old');
  assert.deepEqual(places(), ['a front', 'b front', 'old front']);
  await putService('web', [{ network: 'front' }], {});
  assert.deepEqual(store.view().list('ENDPOINT').filter(isProxyEndpoint), []);
});

it('keeps the addresses of a node that is down, also under a new leader, until the node is removed', async () => {
  await putService('web', [{ network: 'front' }]);
  const before = addresses();
  await allocator.stop();
  allocator = lead();
  await putNode('b', 'DOWN');
  await clock.advance(3600_000);
  assert.deepEqual(addresses(), before);
  await change((tx) => tx.remove('NODE', 'b'));
  assert.deepEqual(places(), ['a front']);
});

it('follows the constraints, and takes an endpoint back from the quarantine', async () => {
  await putService('web', [{ network: 'front' }]);
  const before = addresses();
  acknowledged = 0;
  await constrain('node.hostname == a');
  assert.deepEqual(places(), ['a front']);
  await constrain();
  acknowledged = Infinity;
  await clock.advance(60_000);
  assert.deepEqual(addresses(), before);
});

it('stays in a network until the tasks of a moved or removed service have ended', async () => {
  await putService('web', [{ network: 'front' }]);
  await addTask('old', 'web', { network: 'front' });
  await putService('web', [{ network: 'back' }]);
  await addTask('new', 'web', { network: 'back' });
  assert.deepEqual(places(), ['a back', 'a front', 'b back', 'b front']);
  await endTask('old');
  assert.deepEqual(places(), ['a back', 'b back']);
  await change((tx) => tx.patch('SERVICE', 'web', { removing: true }));
  assert.deepEqual(places(), ['a back', 'b back']);
  await endTask('new');
  assert.deepEqual(places(), []);
});

it("leaves half of a small network's addresses to the tasks", async () => {
  for (const id of ['c', 'd']) await putNode(id);
  await putService('web', [{ network: 'small' }]);
  for (const id of ['old', 'new']) await addTask(id, 'web', { network: 'small' });
  assert.deepEqual(places(), ['a small', 'b small']);
  assert.equal(store.view().get('TASK', 'new')?.status.state, 'PENDING');
  await change((tx) => tx.remove('NODE', 'a'));
  assert.deepEqual(places(), ['b small', 'c small']);
});

for (const order of ['stop-first', 'start-first'])
  it(`gives a freed address to a ${order} replacement before a waiting proxy`, async () => {
    const spec = { networks: [{ network: 'small' }] };
    const put = (id: string, slot: number): Promise<void> =>
      change((tx) => tx.create('TASK', { id, slot, serviceId: 'web', desiredState: 'RUNNING', spec }));
    const setState = (id: string, state: 'RUNNING' | 'FAILED'): Promise<void> =>
      change((tx) =>
        tx.put('TASK', {
          ...tx.get('TASK', id),
          id,
          nodeId: 'a',
          status: { state, goodSinceMs: 1, atMs: clock.now() },
        }),
      );
    const putWeb = (own: Record<string, string>): Promise<void> =>
      change((tx) =>
        tx.put('SERVICE', {
          ...tx.get('SERVICE', 'web'),
          id: 'web',
          spec: { name: 'web', labels: own, replicas: 4, task: spec },
        }),
      );
    await putWeb({});
    for (const slot of [1, 2, 3, 4]) {
      await put(`old${slot}`, slot);
      await setState(`old${slot}`, 'RUNNING');
    }
    await putWeb(labels);
    if (order === 'stop-first') await setState('old1', 'FAILED');
    await put('new', 1);
    if (order === 'start-first') await endTask('old4');
    assert.deepEqual([store.view().get('TASK', 'new')?.status.state, places()], ['PENDING', []]);
  });

it('counts the ingress nodes when it predicts that a network is too small', async () => {
  const before = store.view();
  await change((tx) =>
    tx.create('SERVICE', { spec: { name: 'web', labels, replicas: 3, task: { networks: [{ network: 'small' }] } } }),
  );
  assert.match(
    capacityProblems({ before, after: store.view(), services: store.view().list('SERVICE'), resumed: [] })[0]
      ?.message ?? '',
    /needs 6 addresses for its tasks, virtual IPs and ingress nodes, but has 5/,
  );
});

it('predicts as many ingress nodes in an ip_range as get an address', async () => {
  const subnets = [{ cidr: '10.88.0.0/24', range: '10.88.0.8/30' }];
  await change((tx) => tx.create('NETWORK', { id: 'narrow', spec: { name: 'narrow', driver: 'overlay', subnets } }));
  const before = store.view();
  await change((tx) =>
    tx.create('SERVICE', { spec: { name: 'web', labels, replicas: 9, task: { networks: [{ network: 'narrow' }] } } }),
  );
  const [problem] = capacityProblems({
    before,
    after: store.view(),
    services: store.view().list('SERVICE'),
    resumed: [],
  });
  assert.notEqual(places().length, 0);
  assert.match(problem?.message ?? '', new RegExp(`needs ${10 + places().length} addresses`));
});

it('gives up an address that a service asks for', async () => {
  await putService('web', [{ network: 'front' }]);
  const attachment = { network: 'front', ipv4: endpoints()[0]?.ipv4 ?? '' };
  await putService('db', [attachment], {});
  await addTask('fixed', 'db', attachment);
  assert.equal(store.view().endpointsOfTask('fixed')[0]?.ipv4, attachment.ipv4);
  assert.deepEqual(places(), ['a front', 'b front']);
});
