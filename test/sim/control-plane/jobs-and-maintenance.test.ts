/** A drain, a volume move, a restore and a shutdown wait for a running job. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { runOn, suggestion } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';
import { RestoreCluster } from './restore-cluster.ts';

const labels = { [stackLabel]: 'shop' };
const waiting = /waiting for job shop_migrate to end; if it hangs, end it with `tsctl stack stop -p shop shop_migrate`/;

/** A database on node 1, and a migration of the same stack. */
async function startJob(data: DataCluster, on: number, mode: 'REPLICATED_JOB' | 'GLOBAL_JOB' = 'REPLICATED_JOB') {
  await data.sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  await data.setDisk(1, 'shop_data', 'STORAGE_USED');
  await data.deploy('shop_db', ['shop_data'], { labels });
  await data.deploy('shop_migrate', [], { labels, on, mode });
  const running = (): string[] => data.sim.agents.flatMap((agent) => agent.running().map(({ id }) => id));
  const before = running();
  return {
    assertUndisturbed: (): void =>
      assert.deepEqual(
        running().filter((id) => before.includes(id)),
        before,
      ),
    async complete(): Promise<void> {
      const host = data.agent(on);
      const job = host.running().find(({ serviceName }) => serviceName === 'shop_migrate') ?? assert.fail();
      host.containers.exit(job.status.containerId, 0);
      await data.sim.clock.advance(20_000);
    },
  };
}

for (const [on, mode] of [
  [1, 'REPLICATED_JOB'],
  [1, 'GLOBAL_JOB'],
  [2, 'REPLICATED_JOB'],
] as const)
  test(`a drain of node1 waits for a ${mode} on node${on}, and moves other tasks at once`, async (t) => {
    const data = await DataCluster.start(t);
    const job = await startJob(data, on, mode);
    await data.deploy('shop_web', [], { labels, mode: 'GLOBAL' });
    assert.match((await runOn(data.sim, 'node update --availability drain node1')).err, waiting);
    await data.sim.abdicate();
    data.sim.lead();
    await data.sim.clock.advance(30_000);
    job.assertUndisturbed();
    assert.deepEqual(
      data.nodesOf('shop_web').toSorted((a, b) => a - b),
      [2, 3],
    );
    assert.match((await runOn(data.sim, 'service ps --no-trunc shop_db')).out, waiting);
    await job.complete();
    assert.deepEqual([data.agent(1).running(), data.nodesOf('shop_migrate')], [[], []]);
  });

test('a volume move waits for a job, until the suggested command ends it', async (t) => {
  const data = await DataCluster.start(t);
  const job = await startJob(data, 2);
  const { err } = await runOn(data.sim, 'volume move --detach shop_data node3');
  assert.match(err, waiting);
  await data.sim.clock.advance(100_000);
  job.assertUndisturbed();
  await runOn(data.sim, suggestion(err, 'stack stop'));
  await data.sim.clock.advance(20_000);
  assert.deepEqual(data.nodesOf('shop_db'), [3]);
});

test('a restore waits for a job, and says so', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const job = await startJob(cluster.data, 2);
  const { rows } = cluster.data.agent(1).disk;
  rows.set('shop_data', ['old']);
  await cluster.backUp();
  rows.set('shop_data', ['new']);
  const { id, phase } = await cluster.restore({ source: 'shop_data' }, 30_000);
  assert.equal(phase, 'RESTORE_STAGING');
  const stop = new AbortController();
  const onOutput = (text: string): void => (waiting.test(text) ? stop.abort() : undefined);
  assert.match((await cluster.tsctl('--wait', { onOutput, signal: stop.signal })).err, waiting);
  job.assertUndisturbed();
  await job.complete();
  assert.equal(cluster.requests.get(id).phase, 'RESTORE_DONE');
  assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), ['node1: old']);
});

for (const ends of [true, false])
  test(`a shutdown waits ${ends ? 'until a job has ended' : 'a minute for a job that hangs'}`, async (t) => {
    const data = await DataCluster.start(t);
    const job = await startJob(data, 1);
    const lines: string[] = [];
    data.agent(1).inAgent(({ node }) => node.handOver({ balancerDelayMs: 0, report: (line) => void lines.push(line) }));
    await data.sim.clock.advance(ends ? 10_000 : 55_000);
    job.assertUndisturbed();
    assert.match(lines.join('\n'), /job shop_migrate to end, which the shutdown interrupts.*`tsctl stack stop /);
    await (ends ? job.complete() : data.sim.clock.advance(30_000));
    assert.deepEqual([lines.at(-1), data.agent(1).running()], ['the node is out of service', []]);
  });

test('turning replication on waits for a job, and a waiting move keeps copying the writes', async (t) => {
  const deployJob = (data: DataCluster): Promise<void> =>
    data.deploy('shop_migrate', [], { labels, on: 3, mode: 'REPLICATED_JOB' });
  const cluster = await ReplicatedCluster.create(t, { spec: { labels }, prepare: deployJob });
  const database = (): string | undefined => cluster.agent(1).running()[0]?.id;
  const completeJob = (): Promise<void> => {
    const host = cluster.agent(3);
    host.containers.exit(host.running()[0]?.status.containerId ?? '', 0);
    return cluster.wait(60);
  };
  assert.match(cluster.record().error, waiting);
  assert.deepEqual([cluster.standbys(), cluster.nodesOf('db')], [[], [1]]);
  await completeJob();
  assert.equal(cluster.standbys().length, 1);

  await deployJob(cluster);
  const before = database();
  await runOn(cluster.sim, 'volume move --detach data node2');
  await cluster.wait(5);
  const snapshotOnTarget = () => cluster.record().standbys.find(({ hostname }) => hostname === 'node2')?.snapshot;
  const snapshot = snapshotOnTarget();
  cluster.write(1, 'b');
  await cluster.wait(40);
  assert.notEqual(snapshotOnTarget(), snapshot);
  assert.equal(database(), before);
  await completeJob();
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
});
