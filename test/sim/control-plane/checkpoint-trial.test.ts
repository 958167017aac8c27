import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { app, CheckpointCluster } from './checkpoint-cluster.ts';

describe('a node on trial, which reports the format version of its previous release', { concurrency: 4 }, () => {
  for (const version of [5, 6])
    for (const policy of ['auto', 'always'])
      it(`keeps and restores checkpoints at version ${version}, with tallship.checkpoint: ${policy}`, async (t) => {
        const shop = await CheckpointCluster.start(t);
        await shop.sim.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
        const newer = formatCapabilities.slice(version - 1);
        shop.host.capabilities = [...shop.host.capabilities.filter((one) => !newer.includes(one)), 'upgrade-trial'];
        shop.host.restart(100);
        await shop.sim.clock.advance(5000);
        const release = (image: string): object =>
          app(image, undefined, { deploy: { labels: { 'tallship.checkpoint': policy } } });
        await shop.deploy(release('app:1'));
        shop.write('shop_data', 'a');
        // The second failure and the rollback also tell the node which copies to spare.
        for (const image of ['app:2-bad', 'app:3-bad'])
          assert.doesNotMatch(await shop.deploy(release(image), '', 1), /too old/);
        await shop.run('stack rollback --with-data --force shop 1');
        assert.equal(shop.read('shop_data'), '1 a');
        // No leader can tell this node that the release has succeeded, so it keeps guarding its checkpoints.
        await shop.sim.clock.advance(10_000);
        const unguarded: string[][] = [];
        shop.host.inAgent(({ volumes }) => void unguarded.push(volumes.checkpoints.unguarded()));
        assert.notDeepEqual(shop.copies(), []);
        assert.deepEqual(unguarded, [[]]);
      });
});
