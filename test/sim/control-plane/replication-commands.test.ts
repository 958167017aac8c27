import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { listCopies, retainedVolumes, standbyContainers } from '../../../manager/volumes/index.ts';
import { addReplicationMetrics, withProtection } from '../../../manager/volumes/settings/index.ts';
import { Scrape } from '../../../proto/base/scrape.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { auto, probeReport, ReplicatedCluster } from './replicated-cluster.ts';

type Run = (line: string, code?: number) => Promise<string>;

async function withCli(cluster: ReplicatedCluster, use: (run: Run) => Promise<void>): Promise<void> {
  const cli = await attachCli(cluster.sim);
  try {
    await use(async (line, expected = 0) => {
      const { code, out, err } = await cli.tsctl(line);
      assert.equal(code, expected, out + err);
      return err + out;
    });
  } finally {
    await cli.stop();
  }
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
        /^data would start from the copy on node2, and lose the writes after .* UTC \(\d+s of them, or more if node1 was only cut off\)\n$/,
      );
      assert.match(await run('volume promote data', 1), /node1 does not answer.*--host-is-off/);
      assert.match(await run('volume promote --host-is-off data node3', 1), /node3 has no complete standby copy/);
      assert.deepEqual(cluster.nodesOf('db'), []);
      const output = await run('volume promote --host-is-off data');
      assert.match(
        output,
        /promoted data on node2; lost the writes after .*\n.*will keep any other data as volume data-diverged-node1-/,
      );
      assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a']]);
    });
  });

  it('promote asks on a terminal, and only a yes promotes', async (t) => {
    const cluster = await loseOwner(t);
    const cli = await attachCli(cluster.sim);
    try {
      for (const typed of ['\n', 'no\n']) {
        const { code, err } = await cli.answer('volume promote data', typed);
        assert.match(err, /lose the writes after .*Is node1 switched off\? \[y\/N\].*nothing was promoted/s);
        assert.deepEqual([code === 0, cluster.record().promotion], [false, undefined]);
      }
      const { code } = await cli.answer('volume promote data', 'y\n');
      assert.deepEqual([code, cluster.nodesOf('db')], [0, [2]]);
    } finally {
      await cli.stop();
    }
  });

  it('volume forget gives up the copy that its argument names, whatever --node says', async (t) => {
    const cluster = await loseOwner(t);
    await cluster.setDisk(3, 'data', 'STORAGE_USED');
    const cli = await attachCli(cluster.sim);
    try {
      await cli.tsctl('volume forget data node3 --node node1');
      assert.deepEqual(cluster.copies(), ['data node1 unavailable', 'data node3 stale']);
    } finally {
      await cli.stop();
    }
  });

  for (const [line, flag, version] of [
    ['volume promote --host-is-off data', '--force', 4],
    ['volume promote --host-is-off data', '--force', 3],
    ['volume forget data node1', '--tasks-are-stopped', 4],
    ['volume adopt data node3', '--tasks-are-stopped', 4],
  ] as const)
    for (const remedy of ['switching it off', flag])
      it(`${line} at version ${version} is refused while a node reaches the owner, until ${remedy}`, async (t) => {
        const cluster = await loseOwner(t);
        if (line.includes('adopt')) await cluster.setDisk(3, 'data', 'STORAGE_USED');
        await cluster.sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: version }));
        let state = 'up';
        const reports = () => [probeReport('node2', 'node1', state), probeReport('removed', 'node1', 'up')];
        const unused = (): never => assert.fail();
        const Telemetry = {
          async *ReadFlows() {
            yield { reports: reports(), caughtUp: true };
          },
          ReadStats: unused,
          ReadUsage: unused,
          GetTopology: unused,
          ListOutages: unused,
          GetTimeline: unused,
        };
        // An older leader does not check, so tsctl reads the reports.
        const cli = await (version === 3 ? attachCli(cluster.sim, { Telemetry }) : attachCli(cluster.sim, {}, reports));
        const ownerOf = () => cluster.sim.store.view().get('VOLUME', 'data')?.ownerNodeId;
        try {
          const { code, err } = await cli.tsctl(line);
          assert.match(err, new RegExp(`node1 is not off: it answers the probes of node2; .* add ${flag}`));
          assert.deepEqual([code, cluster.record().promotion, ownerOf()], [1, undefined, 'node1']);
          if (remedy !== flag) state = 'down';
          const repeated = await cli.tsctl(remedy === flag ? `${line} ${flag}` : line);
          assert.equal(repeated.code, 0, repeated.err);
          assert.notEqual(ownerOf(), 'node1');
          if (line.includes('promote')) assert.deepEqual(cluster.nodesOf('db'), [2]);
        } finally {
          await cli.stop();
        }
      });

  it('volume update warns when it ends the failover of another volume', async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: auto, volumes: ['data', 'files'] });
    await withCli(cluster, async (run) => {
      const output = await run('volume update --label-rm tallship.failover files');
      assert.match(output, /warning: volume data: service db cannot fail over while it also keeps data in files/);
    });
  });

  it('prunes keep a replicated volume without a service, and the images of a standby', async (t) => {
    const { store } = (await ReplicatedCluster.create(t)).sim;
    const imagesOn = (nodeId: string): string[] => standbyContainers(store.view(), nodeId).map(({ image }) => image);
    assert.deepEqual([imagesOn('node2'), imagesOn('node3')], [['app'], []]);
    await store.update((tx) => tx.put('VOLUME_SETTINGS', { id: 'unused', labels: { 'tallship.copies': '2' } }));
    const volumes = ['unused', 'plain'].map((name) => ({ name, serviceIds: [] }));
    assert.deepEqual(
      retainedVolumes(store.view(), 'node1', volumes).map(({ name }) => name),
      ['unused'],
    );
  });

  it('a lost connection is reported by hostname, and does not count as a failed conversion', async (t) => {
    const cluster = await ReplicatedCluster.create(t);
    const { steps } = cluster.sim.replicas;
    const run = steps.run.bind(steps);
    const cut = t.mock.method(steps, 'run', ((call, signal) =>
      call.nodeId === 'node1'
        ? Promise.reject(new AppError('nodeDisconnected', 'node 0jcou is not connected; wait until it is ready'))
        : run(call, signal)) satisfies typeof run);
    await cluster.sim.store.update((tx) => tx.patch('REPLICATION', 'data', { pooledNodeId: '' }));
    await cluster.wait(130);
    const { error, conversionFailedAtMs } = cluster.record();
    assert.deepEqual([error, conversionFailedAtMs], ['the leader has no connection to node1', undefined]);
    cut.mock.restore();
    await cluster.wait(31);
    assert.deepEqual([cluster.record().error, cluster.record().pooledNodeId], ['', 'node1']);
  });

  it('volume ls announces an automatic failover', async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: auto });
    const errorOf = (): string | undefined => {
      const view = cluster.sim.store.view();
      return withProtection(listCopies(view), view, 0).find(({ protection }) => protection)?.protection?.error;
    };
    await cluster.wait(10);
    assert.equal(errorOf(), '');
    await cluster.power(1, 'off');
    assert.equal(errorOf(), 'fails over by itself once the leases of node1 have expired');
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
      assert.doesNotMatch(
        await run('node update --availability drain node2'),
        /stays on|warning: (?!volume data: it has 1 of 2 usable copies)/,
      );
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
