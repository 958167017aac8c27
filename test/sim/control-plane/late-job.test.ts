/** What the list of problems says about a deploy that timed out while a migration ran. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

test('a job that completes after the timeout is reported as completed, with the advice to deploy again', async (t) => {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  cluster.fate = ({ spec }) => (spec.container.image === 'quick' ? 'COMPLETE' : 'RUNNING');
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  t.after(() => cluster.stop());
  const deploy = async (image: string, status: number): Promise<void> => {
    const web = { image: 'web', depends_on: { migrate: { condition: 'service_completed_successfully' } } };
    const cli = await attachCli(cluster);
    const line = 'stack deploy --no-resolve-image --timeout 10s -c - shop';
    const { code, err } = await cli.tsctl(line, { services: { migrate: { image }, web } });
    await cli.stop();
    assert.equal(code, status, err);
    await cluster.clock.advance(10_000);
  };
  const failure = () => notified.problems().find(({ kind }) => kind === 'deploy-failed');
  await deploy('quick', 0);
  await deploy('slow', 5);
  assert.match(failure()?.cause ?? '', /if it hangs/);
  const host = cluster.agents[0] ?? assert.fail();
  const job = host.running().find(({ spec }) => spec.container.image === 'slow') ?? assert.fail();
  host.containers.exit(job.status.containerId, 0);
  await cluster.clock.advance(10_000);
  assert.match(failure()?.cause ?? '', /job shop_migrate has completed since; deploy again to finish/);
  assert.equal(failure()?.command, 'tsctl service logs --tail 50 shop_migrate');
  await deploy('slow', 0);
  assert.equal(failure(), undefined);
});
