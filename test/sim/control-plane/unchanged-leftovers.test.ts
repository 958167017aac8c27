/** The copy of a project directory that a failover has left on the old host. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

const conf = '/srv/shop/conf';
const onlyCopy = 'it may have the only copy of some writes';

for (const [name, isWritten] of [
  ['an unchanged copy gets no warning once its host is back', false],
  ['a written copy keeps its warning', true],
] as const)
  test(name, async (t) => {
    const project = { key: 'shop/conf', nodeId: 'node1', dataRoot: conf, digest: 'sha256:1' };
    const cluster = await ReplicatedCluster.create(t, {
      labels: auto,
      async prepare(one) {
        one.agent(1).disk.states.set(conf, 'STORAGE_EMPTY');
        one.agent(1).disk.rows.set(conf, ['setting']);
        for (const agent of one.sim.agents) agent.unchanged.add(conf);
        await one.deploy('db', ['data', { source: conf, createHostPath: true, project }]);
      },
    });
    const warningsOnOldHost = (): (readonly string[])[] =>
      listVolumeCopies(cluster.sim.store.view()).flatMap(({ source, hostname, leftover }) =>
        source.startsWith(conf) && hostname === 'node1' && leftover ? [leftover.warnings] : [],
      );
    await cluster.wait(60);
    if (isWritten) cluster.write(1, 'unheard', conf);
    await cluster.power(1, 'off');
    await cluster.wait(90);
    assert.deepEqual(warningsOnOldHost(), [[onlyCopy]]);
    if (isWritten) cluster.agent(1).unchanged.delete(conf);
    await cluster.power(1, 'on');
    await cluster.wait(60);
    assert.deepEqual(warningsOnOldHost(), [isWritten ? [onlyCopy] : []]);
  });
