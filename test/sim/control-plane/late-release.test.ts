/** What becomes of a release that is still under way when its deploy times out. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { exitCodes } from '../../../cli/base/exit-codes.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';

const { notConverged, rolledBack } = exitCodes;
/** An update to a `slow` image takes 30 seconds to reach the second task. */
const web = (image: string): object => ({
  web: { image, deploy: { replicas: 2, update_config: { delay: image.startsWith('slow') ? '30s' : '0s' } } },
});

/** Every task of `crash` fails, and so does the second one of `slow-crash`. */
async function start(t: TestContext): Promise<CheckpointCluster> {
  const shop = await CheckpointCluster.start(t);
  shop.sim.fate = ({ spec: { container }, createdAtMs }) => {
    const peers = shop.sim.store
      .view()
      .list('TASK')
      .filter(({ spec }) => spec.container.image === container.image);
    const isSecond = peers.some((task) => task.createdAtMs < createdAtMs);
    return container.image === 'crash' || (container.image === 'slow-crash' && isSecond) ? 'FAILED' : 'RUNNING';
  };
  await shop.deploy(web('v1'));
  return shop;
}

const history = ({ sim }: CheckpointCluster): string[] =>
  sim.store
    .view()
    .lookup('REVISION', 'stack', 'shop')
    .map(({ summary }) => summary.status);

describe('a release that outlasts the timeout', { concurrency: 4 }, () => {
  it('continues, becomes healthy, and is what a later failure returns to', async (t) => {
    const shop = await start(t);
    const said = await shop.deploy(web('slow'), '--timeout 10s', notConverged);
    assert.match(said, /the update of shop_web continues; .*\nto roll back, run: tsctl stack rollback shop 1\n/);
    assert.deepEqual(history(shop), ['healthy', 'failed']);
    await shop.sim.clock.advance(70_000);
    assert.deepEqual(history(shop), ['healthy', 'healthy']);
    const waited = await shop.run('stack wait shop --output json', { code: notConverged });
    assert.match(waited, /"outcome": "failed"[^]*tsctl: .* revision 2 has become healthy since\n$/);
    assert.doesNotMatch(waited, /of 2|\/2|stack rollback|continues/);
    assert.doesNotMatch(await shop.run('stack status shop'), /failed/);
    assert.match(await shop.deploy(web('crash'), '--rollback-on-failure', rolledBack), /rolled back to revision 2/);
    assert.deepEqual(shop.images(), ['slow', 'slow']);
  });

  it('stays failed if it crashes afterwards', async (t) => {
    const shop = await start(t);
    await shop.deploy(web('slow-crash'), '--timeout 10s', notConverged);
    await shop.sim.clock.advance(120_000);
    assert.deepEqual(history(shop), ['healthy', 'failed']);
    const waited = await shop.run('stack wait shop', { code: notConverged });
    assert.match(waited, /stack rollback shop 1/);
    assert.doesNotMatch(waited, /continues/);
  });

  it('stops being a problem once its new service works', async (t) => {
    const shop = await start(t);
    const notified = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
    const isListed = (): boolean => notified.problems().some(({ kind }) => kind === 'deploy-failed');
    const setAvailability = (availability: 'PAUSE' | 'ACTIVE') =>
      shop.sim.store.update((tx) => {
        for (const { id, spec } of tx.view.list('NODE')) tx.patch('NODE', id, { spec: { ...spec, availability } });
      });
    await setAvailability('PAUSE');
    await shop.deploy({ ...web('v1'), api: { image: 'v1' } }, '--timeout 2s', notConverged);
    assert.equal(isListed(), true);
    await setAvailability('ACTIVE');
    await shop.sim.clock.advance(120_000);
    assert.deepEqual([history(shop), isListed()], [['healthy', 'healthy'], false]);
  });

  it('is reported as unfinished if its deploy had more steps', async (t) => {
    const shop = await start(t);
    await shop.deploy({ ...web('slow'), api: { image: 'v1', depends_on: ['web'] } }, '--timeout 10s', notConverged);
    await shop.sim.clock.advance(120_000);
    assert.match(await shop.run('stack wait shop', { code: notConverged }), /its remaining steps did not run/);
  });

  it('is not verified while replicas that it has added wait for a node', async (t) => {
    const shop = await start(t);
    const limited = (replicas: number): object => ({
      web: { image: 'v1', deploy: { replicas, placement: { max_replicas_per_node: 1 } } },
    });
    await shop.deploy(limited(1));
    await shop.deploy(limited(9), '--timeout 2s', notConverged);
    await shop.sim.clock.advance(120_000);
    assert.deepEqual(history(shop), ['healthy', 'healthy', 'failed']);
  });

  it('is not verified while its job is running', async (t) => {
    const shop = await start(t);
    const job = { image: 'v1', deploy: { mode: 'replicated-job' } };
    await shop.deploy({ ...web('v1'), job }, '--timeout 10s', notConverged);
    await shop.sim.clock.advance(120_000);
    assert.deepEqual(history(shop), ['healthy', 'failed']);
  });
});
