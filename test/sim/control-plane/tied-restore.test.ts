import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import { attachCli, runOn } from './cli-cluster.ts';
import { RestoreCluster } from './restore-cluster.ts';

for (const policy of ['replace', 'wait'])
  for (const isRestoredFirst of [false, true])
    test(`the advice for a service tied to a lost node gets it running (${policy}, ${isRestoredFirst ? 'restore' : 'update'} first)`, async (t) => {
      const cluster = await RestoreCluster.start(t);
      const { data } = cluster;
      await data.deploy('db', ['data'], { on: 2, labels: { [outagePolicyLabel]: policy } });
      await data.setDisk(2, 'data', 'STORAGE_USED');
      data.agent(2).disk.rows.set('data', ['row']);
      await cluster.backUp();
      const notified = await Notified.start(t, data.sim.store, data.sim.clock, data.sim);
      const advice = async (): Promise<{ cause: string; command: string }> => {
        await data.sim.clock.advance(40_000);
        return notified.problems().find(({ kind }) => kind === 'tasks-failing') ?? assert.fail();
      };
      await data.power(2, 'off');
      const { command } = await advice();
      const { out: ways } = await runOn(data.sim, 'volume ls --cluster -o json');
      const [, update = '', restore = ''] =
        /`tsctl ([^`]+)` and then `tsctl backup restore ([^`]+)`/.exec(ways) ?? assert.fail(ways);
      const succeeds = ({ code, err }: { code: number; err: string }): void => assert.equal(code, 0, err);
      succeeds(await cluster.tsctl(command.replace('tsctl backup restore ', '')));
      if (isRestoredFirst) {
        await cluster.restore({ source: 'data', node: 'node1' });
        assert.equal((await advice()).command, `tsctl ${update}`);
      }
      const cli = await attachCli(data.sim, {});
      const updated = await cli.tsctl(update);
      await cli.stop();
      succeeds(updated);
      if (!isRestoredFirst) {
        assert.equal((await advice()).command, 'tsctl backup restore --dry-run data');
        succeeds(await cluster.tsctl(restore));
      }
      await data.settle();
      assert.deepEqual(cluster.seenBy('db', 'data'), ['node1: row']);
    });
