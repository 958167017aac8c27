/** An owner and its standby are lost together, so nothing can revoke a lease that the standby may be renewing. */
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
