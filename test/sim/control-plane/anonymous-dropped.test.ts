/** What becomes of an anonymous volume whose path neither its service nor the image declares any more. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import type { Leftover } from '../../../proto/gen/tallship/v1/Leftover.ts';
import { enqueue, messagesOf, queue, queueOf, replicated } from './anonymous-queue.ts';
import { app, CheckpointCluster } from './checkpoint-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { follow } from './follow-advice.ts';

function leftoversOf({ sim }: DataCluster): (Leftover & { source: string })[] {
  return listVolumeCopies(sim.store.view()).flatMap(({ source, leftover }) =>
    leftover ? { source, ...leftover } : [],
  );
}

function unmountedOf({ sim }: DataCluster): string[] {
  return sim.store
    .view()
    .list('KEPT_COPY')
    .flatMap(({ form, location }) => (form === 'KEPT_UNMOUNTED' ? location : []));
}

async function deployed(t: TestContext, first: object): Promise<[CheckpointCluster, DataCluster, string]> {
  const shop = await CheckpointCluster.start(t);
  const cluster = new DataCluster(shop.sim);
  await shop.deploy(first);
  const { name } = queueOf(cluster, 'shop_app');
  shop.host.disk.rows.set(name, ['message']);
  return [shop, cluster, name];
}

describe('an anonymous volume that its service has dropped', { concurrency: 4 }, () => {
  for (const [what, first, second] of [
    ['mount', app('queue:1', ['/queue']), app('queue:1', [])],
    ['image', app('volumes:1', []), app('queue:1', [])],
  ] as const)
    it(`with its ${what} is a leftover of that deploy, until a rollback mounts it again`, async (t) => {
      const [shop, cluster, name] = await deployed(t, first);
      await shop.deploy(second);
      await cluster.settle();
      const [{ operation } = assert.fail('it is not listed')] = leftoversOf(cluster);
      assert.partialDeepStrictEqual(leftoversOf(cluster), [
        {
          source: name,
          kind: 'unused',
          origin: 'no longer mounted by shop_app',
          warnings: ['revision 1 of stack shop needs it'],
          operation: { description: 'before the deploy', subject: 'shop_app:/queue', stack: 'shop' },
        },
      ]);
      await shop.deploy(app('queue:2', []));
      await cluster.settle();
      assert.deepEqual(
        leftoversOf(cluster).map((one) => one.operation),
        [operation],
      );
      await shop.run('stack rollback shop 1');
      await cluster.settle();
      assert.deepEqual(
        [queueOf(cluster, 'shop_app').name, shop.read(name), leftoversOf(cluster), unmountedOf(cluster)],
        [name, 'message', [], []],
      );
    });

  it('is warned about, and is no leftover if the image declares it', async (t) => {
    const [shop, cluster, name] = await deployed(t, app('volumes:1', ['/queue']));
    assert.match(await shop.deploy(app('volumes:1', [])), /no longer mounts its data at \/queue, unless its image/);
    await cluster.settle();
    assert.deepEqual([queueOf(cluster, 'shop_app').name, leftoversOf(cluster), unmountedOf(cluster)], [name, [], []]);
  });

  it("is needed by a revision whose image declares it, although another mount has covered the image's path", async (t) => {
    const [shop, cluster] = await deployed(t, app('volumes:1', []));
    await shop.deploy(app('volumes:1', ['data:/queue']));
    await cluster.settle();
    assert.partialDeepStrictEqual(leftoversOf(cluster), [{ warnings: ['revision 1 of stack shop needs it'] }]);
  });

  it('is no leftover from the moment that another image may declare it', async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [], { container: { image: 'volumes:1' } });
    enqueue(cluster, 'message');
    const { node } = queueOf(cluster);
    await cluster.deploy('db', []);
    assert.partialDeepStrictEqual(leftoversOf(cluster), [{ operation: { description: 'before the service update' } }]);
    await cluster.deploy('db', [], { container: { image: 'volumes:1' }, replicas: 0 });
    assert.deepEqual(leftoversOf(cluster), []);
    await cluster.deploy('db', [], { container: { image: 'volumes:1' } });
    assert.deepEqual([messagesOf(cluster), unmountedOf(cluster)], [[node, ['message']], []]);
  });

  it('is recorded as left behind when its slot leaves the node', async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [queue]);
    enqueue(cluster, 'message');
    const { node, name } = queueOf(cluster);
    await cluster.deploy('db', []);
    await cluster.setAvailability(node, 'DRAIN');
    await cluster.deploy('db', [queue]);
    assert.partialDeepStrictEqual(leftoversOf(cluster), [{ source: name, origin: 'left behind by db:/queue' }]);
  });

  it('can be deleted beside a replicated volume, and its service still starts and fails over', async (t) => {
    const cluster = await replicated(t, { 'tallship.copies': '2', 'tallship.failover': 'auto' });
    const { node, name } = queueOf(cluster);
    await cluster.deploy('db', ['data']);
    await follow(cluster, `volume rm --leftover --yes ${name}`);
    await cluster.deploy('db', ['data']);
    await cluster.wait(60);
    assert.deepEqual([cluster.nodesOf('db'), leftoversOf(cluster)], [[node], []]);
    await cluster.power(node, 'off');
    await cluster.wait(90);
    assert.equal(cluster.nodesOf('db').length, 1);
  });
});
