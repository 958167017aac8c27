import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addressPools as poolsOf, newClusterPools } from '../../../proto/model/network/address-plan.ts';
import { repository, RestoreCluster } from './restore-cluster.ts';

test("a restored cluster keeps an earlier release's address range, unless the new one has a chosen range", async (t) => {
  const old = await RestoreCluster.start(t);
  await old.data.deploy('web', []);
  await old.backUp();
  for (const [addressPools, expected] of [
    [newClusterPools(), '10.0.0.0/8'],
    [[{ cidr: '10.9.0.0/16', subnetPrefix: 24 }], '10.9.0.0/16'],
  ] as const) {
    const cluster = await RestoreCluster.start(t, old.bucket);
    const { store } = cluster.data.sim;
    const { id, spec } = store.view().cluster() ?? assert.fail();
    await store.update((tx) => void tx.patch('CLUSTER', id, { spec: { ...spec, addressPools: [...addressPools] } }));
    assert.equal((await cluster.restore({ cluster: true, repository })).error, '');
    const [pool] = poolsOf(store.view().cluster() ?? assert.fail());
    assert.equal(pool?.cidr, expected);
  }
});
