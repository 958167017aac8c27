import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AddressPool } from '../proto/gen/tallship/v1/AddressPool.ts';
import { newClusterPools } from '../proto/model/network/address-plan.ts';
import { createRoot } from '../proto/rpc/tls/certificates.ts';
import { chooseSubnets, subnetContext } from './allocator/subnets.ts';
import { seedCluster } from './seed.ts';
import { createMemoryStore } from './store/index.ts';

const root = await createRoot('c', Date.now());

/** The first overlay's IPv4 subnet in a new cluster, whose hosts have these networks. */
async function firstSubnet(
  addressPools: readonly AddressPool[],
  hostNetworks: readonly string[] = [],
): Promise<string> {
  let ids = 0;
  const store = createMemoryStore({ now: () => 1, newId: () => `id${++ids}` });
  const init = { clusterId: 'c', rootKey: root.key, rootCertificate: root.certificate, spec: { addressPools } };
  await seedCluster(store, { nodeId: 'n', hostname: 'n', init });
  await store.update((tx) => void tx.create('NETWORK', { id: 'net', spec: { name: 'net', driver: 'overlay' } }));
  const view = store.view();
  const context = subnetContext(view, { cluster: view.cluster() ?? assert.fail(), networks: [], mesh: '' });
  const subnets = chooseSubnets(view.get('NETWORK', 'net') ?? assert.fail(), { ...context, hostNetworks });
  return typeof subnets === 'string' ? subnets : subnets.map(({ cidr }) => cidr).join();
}

test("a new cluster's overlays start in a rarely used range, or in the next one that its hosts leave free", async () => {
  assert.equal(await firstSubnet([], ['10.0.0.0/24']), '10.213.0.0/24');
  assert.equal(await firstSubnet([], ['10.128.0.0/9']), '10.64.0.0/24');
  assert.equal(await firstSubnet([], ['10.0.0.0/8']), '172.16.0.0/24');
  assert.equal(await firstSubnet([{ cidr: 'fd42::/48', subnetPrefix: 64 }]), '10.213.0.0/24');
});

test('a chosen range or size stays', async () => {
  assert.equal(await firstSubnet([{ cidr: '10.0.0.0/8', subnetPrefix: 24 }]), '10.0.0.0/24');
  assert.match(await firstSubnet([{ cidr: '10.9.0.0/16', subnetPrefix: 24 }], ['10.9.0.0/16']), /exhausted/);
  const bySize = await Promise.all([26, 14, 10].map((size) => firstSubnet(newClusterPools(size))));
  assert.deepEqual(bySize, ['10.213.0.0/26', '10.64.0.0/14', '10.0.0.0/10']);
});
