import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { addReplicationMetrics } from '../../../manager/volumes/settings/index.ts';
import { Scrape } from '../../../proto/base/scrape.ts';
import { attachCli } from './cli-cluster.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';

type Run = (line: string, code?: number) => Promise<string>;

async function withCli(cluster: ReplicatedCluster, use: (run: Run) => Promise<void>): Promise<void> {
  const cli = await attachCli(cluster.sim);
  await use(async (line, expected = 0) => {
    const { code, out, err } = await cli.tsctl(line);
    assert.equal(code, expected, out + err);
    return err + out;
  }).finally(() => cli.stop());
}

async function loseOwner(t: TestContext): Promise<ReplicatedCluster> {
  const cluster = await ReplicatedCluster.create(t);
  cluster.write(1, 'lost');
  await cluster.power(1, 'off');
  return cluster;
}

describe('commands for replicated volumes', { concurrency: true }, () => {
  it('volume ls keeps one row for the volume, with the age and error of each standby', async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: { 'tallship.copies': '3' } });
    await withCli(cluster, async (run) => {
      const table =
        /^NAME +NODE +STATUS +SERVICES +STANDBYS\ndata +node1 +active +db +node2 \(.+ ago\), node3 \(.+ ago\)\n$/;
      assert.match(await run('volume ls --cluster'), table);
      assert.match(await run('volume ls --cluster -o wide'), /tallship.copies=3/);
    });
    await cluster.power(3, 'off');
    await withCli(cluster, async (run) => {
      assert.match(await run('volume ls --cluster'), /ERROR\n.*copy on node3: node3 is down\n$/);
      const [{ hostname, protection }, other] = JSON.parse(await run('volume ls --cluster -o json'));
      assert.deepEqual([hostname, other, protection.standbys[1].error], ['node1', undefined, 'node3 is down']);
      assert.ok(protection.standbys[0].ageMs > 0);
    });
    const scrape = new Scrape();
    const takenAtMs = cluster.record().standbys.find(({ nodeId }) => nodeId === 'node3')?.snapshot?.takenAtMs ?? 0;
    addReplicationMetrics(scrape, cluster.sim.store.view(), takenAtMs + 90_000);
    const lines = (await scrape.text()).split('\n');
    for (const line of [
      'desired_copies{volume="data"} 3',
      'copies{volume="data"} 2',
      'copy_interval_seconds{volume="data"} 30',
      'copy_age_seconds{volume="data",node="node3"} 90',
      'copy_failing{volume="data",node="node3"} 1',
      'copy_failing{volume="data",node="node2"} 0',
    ])
      assert.ok(lines.includes(`tallship_volume_${line}`), line);
  });

  it('promote needs a confirmation without a fence, says what is lost, and waits for the service', async (t) => {
    const cluster = await loseOwner(t);
    await withCli(cluster, async (run) => {
      assert.match(
        await run('volume promote --dry-run data'),
        /^data would start from the copy on node2, and lose the writes after .* UTC, \d+s before node1 failed\n$/,
      );
      assert.match(await run('volume promote data', 1), /node1 does not answer.*--host-is-off/);
      assert.match(await run('volume promote --host-is-off data node3', 1), /node3 has no complete standby copy/);
      assert.deepEqual(cluster.nodesOf('db'), []);
      const output = await run('volume promote --host-is-off data');
      assert.match(
        output,
        /promoted data on node2; lost the writes after .*\n.*kept there as volume data-diverged-node1-/,
      );
      assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a']]);
    });
  });

  it('promote with the owner up, and a plain drain, move the volume while its service runs', async (t) => {
    const cluster = await ReplicatedCluster.create(t);
    cluster.write(1, 'b');
    await withCli(cluster, async (run) => {
      assert.match(await run('volume promote --dry-run data'), /would move to node2 and lose nothing/);
      assert.match(await run('volume promote data'), /moved data to node2 with all writes\n.*nothing was lost/s);
      assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
      const atSend: number[] = [];
      cluster.sim.replicas.beforeStep = ({ type }) => type === 'snapshot' && atSend.push(cluster.nodesOf('db').length);
      assert.doesNotMatch(await run('node update --availability drain node2'), /stays on|warning/);
      assert.deepEqual([cluster.nodesOf('db'), cluster.rows(1), atSend[0]], [[1], ['a', 'b'], 1]);
      await run('node update --availability pause node3');
      assert.match(
        await run('node update --availability drain node1'),
        /warning: cannot move volume data.*stays on node1/s,
      );
      assert.equal(cluster.sim.store.view().get('NODE', 'node1')?.spec.availability, 'DRAIN');
    });
  });
});
