/** How the entry of a failed deploy follows what happens to the stack afterwards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { chain, service, Stack } from './stack.ts';

for (const hasDependent of [false, true])
  test(`an update completes after its deploy gave up, with ${hasDependent ? 'a' : 'no'} step left`, async (t) => {
    const stack = await Stack.start(t);
    const { cluster } = stack;
    const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
    const release = (image: string) => chain(service('web', image), ...(hasDependent ? [service('api', image)] : []));
    const setAvailability = (availability: 'PAUSE' | 'ACTIVE') =>
      cluster.store.update((tx) => {
        for (const { id, spec } of tx.view.list('NODE')) tx.patch('NODE', id, { spec: { ...spec, availability } });
      });
    const failure = () => notified.problems().find(({ kind }) => kind === 'deploy-failed');
    await stack.mustDeploy(release('v1'));
    await setAvailability('PAUSE');
    await stack.deploy(release('v2'));
    await cluster.clock.advance(1000);
    assert.match(failure()?.cause ?? '', /no suitable node .*; the update continues when a node can take the task/);
    await setAvailability('ACTIVE');
    await cluster.clock.advance(120_000);
    if (!hasDependent) {
      await notified.expect(0, ['started deploy-failed s', 'ended deploy-failed s']);
      await setAvailability('PAUSE');
      await stack.submit({ desired: release('v3') });
      await notified.expect(5000, []);
      return assert.equal(failure(), undefined);
    }
    assert.match(failure()?.cause ?? '', /^the update of web has completed since, .*; deploy again to finish/);
    assert.equal(failure()?.command, 'tsctl stack history --no-trunc s');
  });

test('a deploy that leaves the stack broken is announced after one that was rolled back', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  await stack.mustDeploy(chain(service('web', 'v1')));
  await stack.deploy(chain(service('web', 'bad')), { rollbackOnFailure: true });
  await notified.expect(1000, ['started deploy-failed s']);
  await stack.deploy(chain(service('web', 'bad')));
  await notified.expect(1000, ['ended deploy-failed s', 'started deploy-failed s']);
  assert.equal(notified.last.title, 'the deploy of stack s failed');
});

test('a scheduled run that fails during a deploy is listed, but does not fail the deploy', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const job = service('report', 'bad');
  const report = {
    ...job,
    mode: 'REPLICATED_JOB',
    labels: { ...job.labels, 'tallship.schedule': '* * * * * *' },
  } as const;
  const slow = { ...service('web', 'v2'), replicas: 3, update: { parallelism: 1, delayMs: 30_000 } };
  await stack.mustDeploy(chain({ ...service('web', 'v1'), replicas: 3 }));
  await stack.mustDeploy({ services: [report, slow], groups: [{ services: ['report', 'web'] }] });
  await notified.expectListed(15_000, ['tasks-failing report']);
});

for (const hasDependent of [false, true])
  test(`an update completes after its rollback gave up, with ${hasDependent ? 'a' : 'no'} step left`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    const { sim } = shop;
    const notified = await Notified.start(t, sim.store, sim.clock, sim);
    const setAvailability = (availability: 'DRAIN' | 'ACTIVE') =>
      sim.store.update((tx) => {
        for (const { id, spec } of tx.view.list('NODE')) tx.patch('NODE', id, { spec: { ...spec, availability } });
      });
    const failure = () => notified.problems().find(({ kind }) => kind === 'deploy-failed');
    for (const image of ['app:1', 'app:2'])
      await shop.deploy({
        app: { image, volumes: ['data:/data'] },
        ...(hasDependent && { web: { image, depends_on: ['app'] } }),
      });
    await setAvailability('DRAIN');
    await sim.clock.advance(20_000);
    await shop.run('stack rollback --with-data', { code: 7 });
    await sim.clock.advance(1000);
    assert.equal(failure()?.title, 'the rollback of stack shop failed');
    await setAvailability('ACTIVE');
    await sim.clock.advance(60_000);
    if (!hasDependent) return assert.deepEqual([failure(), shop.images()], [undefined, ['app:1']]);
    assert.match(failure()?.cause ?? '', /completed since, but the rollback to revision 1 stopped before/);
    assert.equal(failure()?.command, 'tsctl stack status shop');
  });
