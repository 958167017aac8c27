/** A task that waits stores only its fault, and each command that shows the wait gets the present ways out. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { runOn } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { refusalOf } from './follow-advice.ts';

for (const version of [5, formatVersion])
  test(`the store has no advice, and a list has the ways out (format version ${version})`, async (t) => {
    const cluster = await DataCluster.start(t, 'mixed');
    const { sim } = cluster;
    await sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: version }));
    const labels = { [outagePolicyLabel]: 'wait' };
    await cluster.deploy('db', ['data'], { on: 2 });
    await cluster.deploy('kept', ['files'], { on: 2, labels });
    await cluster.deploy('web', [], { on: 2, labels });
    await cluster.power(2, 'off');
    const tasks = sim.store.view().list('TASK');
    assert.doesNotMatch(JSON.stringify(tasks.map(({ status }) => status)), /tsctl|bring it back/);
    const kinds = ['data-unavailable', 'data-unavailable', 'node-awaited'];
    const storedKinds = (): string[] =>
      sim.store
        .view()
        .list('TASK')
        .flatMap(({ status }) => status.fault?.kind ?? [])
        .toSorted();
    assert.deepEqual(storedKinds(), version === 5 ? [] : kinds);
    const ways = { db: 'volume forget data', kept: 'volume forget files', web: 'node update --availability drain' };
    for (const [name, way] of Object.entries(ways)) {
      const { out } = await runOn(sim, `service ps ${name} -o json`);
      assert.match(out, new RegExp(`is down; bring it back, or .*tsctl ${way} node2`));
      assert.match(out, /"fact": ?"[^;"]* is down"/);
    }
    await sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
    await sim.clock.advance(1000);
    assert.deepEqual(storedKinds(), kinds, 'the end of an upgrade stores the faults');
  });

test('a scale and a deploy that wait for lost data fail with the present ways out', async (t) => {
  const cluster = await DataCluster.start(t);
  const notified = await Notified.start(t, cluster.sim.store, cluster.sim.clock, cluster.sim);
  const deploy = (image: string): { line: string; file: object } => ({
    line: 'stack deploy --no-resolve-image -p shop -f -',
    file: { services: { db: { image, volumes: ['data:/data'] } }, volumes: { data: {} } },
  });
  await runOn(cluster.sim, deploy('v1').line, deploy('v1').file);
  const [node = 0] = cluster.nodesOf('shop_db');
  await runOn(cluster.sim, 'service scale shop_db=0');
  await cluster.power(node, 'off');
  const forget = new RegExp(`which is down; bring it back, or .*tsctl volume forget shop_data node${node}`);
  assert.match(await refusalOf(cluster, 'service scale shop_db=1'), forget);
  assert.match(await refusalOf(cluster, deploy('v2')), forget);
  notified.isHostAlive = () => true;
  await cluster.sim.clock.advance(11_000);
  for (const command of ['service scale shop_db=1', deploy('v3')]) {
    const refusal = await refusalOf(cluster, command);
    assert.match(refusal, /systemctl restart tsagent/);
    assert.doesNotMatch(refusal, /volume forget/);
  }
});

test('a task whose data is on a sick node says so, under the entry of that node', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store, clock } = cluster.sim;
  const notified = await Notified.start(t, store, clock, cluster.sim);
  await cluster.deploy('db', ['data'], { on: 2 });
  await cluster.deploy('db', ['data'], { replicas: 0 });
  await store.update((tx) => {
    const { description } = tx.get('NODE', 'node2') ?? assert.fail();
    const conditions = [{ kind: 'runtime-broken', params: { error: 'crun is missing' } }];
    tx.patch('NODE', 'node2', { description: { ...description, conditions } });
  });
  await cluster.deploy('db', ['data']);
  cluster.assertWaits('db', /is on node2, which is sick; .*`tsctl volume move data node[13]`/);
  await notified.expectListed(10_000, ['host-sick node2', 'tasks-failing db']);
  assert.equal(notified.problems()[1]?.causedBy, 'host-sick/node2');
});
