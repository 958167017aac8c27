import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { restoresService } from '../../../manager/api/backups/restores.ts';
import { restoreFailed } from '../../../manager/health/checks/operations.ts';
import { listData } from '../../../manager/protection/data-status.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import { attachCli } from './cli-cluster.ts';
import { RestoreCluster } from './restore-cluster.ts';

/** A named and an anonymous volume on node 1. Both have the row `old`, also in a backup. */
async function start(t: TestContext): Promise<{ cluster: RestoreCluster; sources: string[] }> {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('db', ['data', { source: '', target: '/queue' }], { labels: { [stackLabel]: 'shop' } });
  const sources = listData(data.sim.store.view(), [], 0).map(({ source }) => source);
  for (const source of sources) data.agent(1).disk.rows.set(source, ['old']);
  await cluster.backUp();
  return { cluster, sources };
}

test('a move keeps the copies that an undone restore has left on the target', async (t) => {
  const { cluster, sources } = await start(t);
  const { id } = await cluster.restore({ source: 'data', node: 'node2' }, 20_000);
  const { rows } = cluster.data.agent(2).disk;
  for (const source of sources) rows.set(source, ['undone']);
  assert.equal((await cluster.tsctl(`--undo ${id} -f`)).code, 0);
  const { code, err } = await cluster.run('volume move data node2');
  const kept = [...err.matchAll(/set aside there as volume (\S+)/g)].map(([, name = '']) => name);
  assert.deepEqual(
    [code, ...[...sources, ...kept].flatMap((name) => rows.get(name))],
    [0, 'old', 'old', 'undone', 'undone'],
    err,
  );
});

test('a restore that fails is a problem until it is repeated, or for a day', async (t) => {
  const { cluster } = await start(t);
  const { store, clock } = cluster.data.sim;
  cluster.onStep = ({ type }) => {
    if (type === 'download') throw new AppError('failedPrecondition', 'damaged');
  };
  const { id } = await cluster.restore({ source: 'data' }, 20_000);
  const stateAfter = (hours: number): string =>
    restoreFailed(probesFor(store)).judge(store.view(), id, { nowMs: clock.now() + hours * 3600_000, isOpen: true })
      .state;
  assert.deepEqual([stateAfter(23), stateAfter(24)], ['failing', 'removed']);
  const Restores = restoresService({ restores: () => cluster.requests });
  const cli = await attachCli(cluster.data.sim, { Restores });
  const { err } = await cli.tsctl(`operation wait ${id}`);
  await cli.stop();
  assert.match(err, /damaged/);
  cluster.onStep = () => undefined;
  await cluster.restore({ source: 'data' }, 20_000);
  assert.equal(stateAfter(0), 'removed');
});

test('a restore to another node starts no second writer if the old node goes silent during the download', async (t) => {
  const { cluster, sources } = await start(t);
  const { data } = cluster;
  const writers = (): number[] => [1, 2, 3].filter((node) => data.agent(node).running().length > 0);
  for (const source of sources) data.agent(1).disk.rows.set(source, ['new']);
  cluster.stepMs = 10_000;
  const restoreWhileSilent = async (durationMs: number): Promise<string> => {
    const { id } = await cluster.begin({ source: 'data', node: 'node2' });
    data.agent(1).cut(true);
    await data.sim.clock.advance(durationMs);
    assert.deepEqual(writers(), [1]);
    data.agent(1).cut(false);
    await data.sim.clock.advance(90_000);
    return cluster.requests.get(id).error;
  };
  assert.match(await restoreWhileSilent(200_000), /service db may still be running, because node1 went down$/);
  assert.deepEqual(cluster.seenBy('db', 'data'), ['node1: new']);
  assert.equal(await restoreWhileSilent(60_000), '');
  assert.deepEqual([writers(), cluster.seenBy('db', 'data')], [[2], ['node2: old']]);
});
