import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { app, CheckpointCluster, start } from './checkpoint-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { follow } from './follow-advice.ts';

/** The revisions whose checkpoints the node keeps until its disk is at the minimum. */
async function guardedRevisions(shop: CheckpointCluster): Promise<unknown[]> {
  await shop.sim.clock.advance(3000);
  const unguarded =
    shop.sim.store.view().get('NODE', shop.host.nodeId)?.description.storage?.unguardedCheckpoints ?? [];
  const copies = shop.sim.store.view().lookup('KEPT_COPY', 'of', 'shop_data');
  return copies
    .filter(({ form, location }) => form === 'KEPT_CHECKPOINT' && !unguarded.includes(location))
    .map(({ revision }) => revision)
    .toSorted((a = 0, b = 0) => a - b);
}

describe('the checkpoint of a deploy', { concurrency: 4 }, () => {
  it('is guarded while the deploy runs and after it has failed, but not once a release works', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    assert.deepEqual(await guardedRevisions(shop), []);
    const usual = shop.sim.fate;
    shop.sim.fate = (task) => (task.spec.container.image === 'app:3-bad' ? 'STARTING' : usual(task));
    await shop.deploy(app('app:3-bad'), '--detach');
    assert.deepEqual(await guardedRevisions(shop), [2]);
    shop.sim.fate = usual;
    await shop.deploy(app('app:4-bad'), '', 1);
    assert.deepEqual(await guardedRevisions(shop), [2, 3]);
    shop.host.restart(100);
    await shop.sim.clock.advance(10_000);
    assert.deepEqual(await guardedRevisions(shop), [2, 3]);
    await shop.deploy(app('app:5'));
    assert.deepEqual(await guardedRevisions(shop), []);
  });

  it('stays guarded after the deploy has rolled itself back without the data', async (t) => {
    const services = (image: string): object => ({
      db: { image, volumes: ['data:/data'], command: image === 'db:2' ? 'fail' : 'run' },
    });
    const shop = await start(t, services('db:1'));
    await shop.deploy(services('db:2'), '--rollback-on-failure', 6);
    assert.deepEqual(await guardedRevisions(shop), [1]);
  });

  it('stays guarded after a rollback without the data, until a new image works', async (t) => {
    const services = (image: string): object => ({
      db: { image, volumes: ['data:/data'], command: image === 'db:2' ? 'fail' : 'run' },
    });
    const shop = await start(t, services('db:1'));
    await shop.deploy(services('db:2'), '', 1);
    await shop.run('stack rollback shop 1');
    assert.deepEqual(await guardedRevisions(shop), [1]);
    await shop.deploy(services('db:3'));
    assert.deepEqual(await guardedRevisions(shop), []);
  });

  it('is reported as lost by the deploy that fails after its eviction', async (t) => {
    const shop = await start(t, app('app:1'));
    const usual = shop.sim.fate;
    shop.sim.fate = (task) => {
      if (task.spec.container.image !== 'app:2-bad') return usual(task);
      for (const name of shop.copies()) shop.host.inAgent(({ volumes }) => volumes.checkpoints.remove(name));
      return shop.copies().length > 0 ? 'RUNNING' : usual(task);
    };
    const said = await shop.deploy(app('app:2-bad'), '', 1);
    assert.match(said, /the checkpoint of revision 1 cannot be restored: node1 has deleted it/);
    assert.doesNotMatch(said, /--with-data/);
  });
});

describe('a checkpoint that would stay behind is named beforehand', { concurrency: 2 }, () => {
  for (const [mount, line] of [
    ['data:/data', 'volume move shop_data node2'],
    ['data:/data', 'node update --availability drain --move-volumes node1'],
    ['/data', 'node update --availability drain node1'],
  ] as const)
    it(`by ${line}`, async (t) => {
      const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
      const cluster = new DataCluster(shop.sim);
      await cluster.setAvailability(2, 'PAUSE');
      await shop.deploy(app('app:1', [mount]));
      await shop.deploy(app('app:2', [mount]));
      await cluster.setAvailability(2, 'ACTIVE');
      const said = await follow(cluster, line);
      assert.match(said, /^warning: .* leaves its checkpoint on node1, .* of revision 1 of stack shop /);
      assert.equal(said.match(/leaves its checkpoint/g)?.length, 1);
      assert.match(await shop.run('stack history'), /^1 .* unavailable: it is on node1/m);
    });
});
