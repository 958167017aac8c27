/** A user gives up the copy of an unreachable owner, whose task may still hold a lease. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attachCli } from './cli-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

test('the advice for data that is lost with its standby says to switch the host off, and works as printed', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  await cluster.sim.store.update((tx) => {
    const { spec } = tx.get('CLUSTER', 'c') ?? assert.fail();
    tx.patch('CLUSTER', 'c', { spec: { ...spec, standbyRenewal: true } });
  });
  await cluster.wait(10);
  for (const node of [1, 2]) cluster.agent(node).powerOff();
  await cluster.wait(90);
  const cli = await attachCli(cluster.sim);
  t.after(() => cli.stop());
  const { out } = await cli.tsctl('service ps --no-trunc db');
  assert.match(out, /db may still be running on node1, .* so switch node1 off before you give it up/);
  const [, forget = assert.fail(out)] = /`tsctl (volume forget .*?)`/.exec(out) ?? [];
  const { code, err } = await cli.tsctl(forget);
  assert.equal(code, 0, err);
  await cluster.wait(10);
  assert.deepEqual(cluster.nodesOf('db'), [3]);
});

test('a task without automatic failover waits once for the lease on the copy that a user has replaced', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const cli = await attachCli(cluster.sim);
  t.after(() => cli.stop());
  cluster.agent(1).cut(true);
  await cluster.wait(6);
  await cluster.label({ 'tallship.copies': '2', 'tallship.failover': 'manual' });
  const { code, err } = await cli.tsctl('volume forget --tasks-are-stopped data node1');
  assert.equal(code, 0, err);
  await cluster.deploy('app', [{ source: 'data' }]);
  await cluster.wait(5);
  const waiting = cluster.sim.store
    .view()
    .list('TASK')
    .filter(({ desiredState }) => desiredState === 'RUNNING');
  assert.deepEqual([cluster.nodesOf('db'), cluster.nodesOf('app')], [[1], []]);
  assert.deepEqual(
    waiting.map(({ leaving, status }) => [leaving, /may still be running/.test(status.error)]),
    [[false, true]],
  );
  await cluster.wait(40);
  assert.match(cluster.nodesOf('app').join(), /^[23]$/);
});
