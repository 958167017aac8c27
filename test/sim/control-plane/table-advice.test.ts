/** The tables of tasks and of a stack give the advice and the counts of `tsctl status`. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { BackupCluster } from './backup-cluster.ts';
import { attachCli } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';

const tables = ['service ps db', 'stack ps s', 'task ls', 'stack status s', 'volume ls --cluster'];

async function start(t: TestContext, policy = 'replace') {
  const data = await DataCluster.start(t);
  const { sim: cluster } = data;
  await data.deploy('db', ['data'], { on: 2, labels: { [stackLabel]: 's', [outagePolicyLabel]: policy } });
  await data.setDisk(2, 'data', 'STORAGE_USED');
  const backups = await BackupCluster.attach(t, data);
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  notified.openRepository = () => backups.leader.open();
  assert.equal((await backups.tsctl('configure /mnt/backups')).code, 0);
  await backups.run();
  const type = async (command: string): Promise<string> => {
    const cli = await attachCli(cluster, {
      Notifications: notificationsService(cluster.store, () => notified.detector),
    });
    const { code, out, err } = await cli.tsctl(command);
    await cli.stop();
    assert.equal(code, 0, `${command}: ${err}`);
    return `${out} ${err}`.replaceAll(/\s+/g, ' ');
  };
  const expectTables = async (wanted: RegExp, unwanted: RegExp): Promise<void> => {
    for (const command of tables) {
      const text = await type(command);
      assert.match(text, wanted, `${command}: ${text}`);
      assert.doesNotMatch(text, unwanted, `${command}: ${text}`);
    }
  };
  const task = cluster.store.view().list('TASK').find(isServing) ?? assert.fail();
  return { data, cluster, backups, notified, task, type, expectTables };
}

for (const policy of ['replace', 'wait'])
  test(`no table gives up data whose host answers or may be rebooting (outage policy ${policy})`, async (t) => {
    const { data, cluster, notified, task, expectTables } = await start(t, policy);
    const givingUp = /backup restore|volume forget/;
    notified.isHostAlive = () => true;
    await data.power(2, 'off');
    await cluster.clock.advance(40_000);
    await expectTables(
      /its host still answers, so restart its agent with `tsctl machine ssh node2 sudo systemctl restart tsagent`/,
      givingUp,
    );
    notified.isHostAlive = () => false;
    await cluster.clock.advance(60_000);
    await expectTables(
      /node2 db` and then `tsctl backup restore --to node1 data`.*, or give up the data/,
      /still answers/,
    );
    await cluster.store.update((tx) => {
      const { status } = tx.get('NODE', task.nodeId) ?? assert.fail();
      tx.patch('NODE', task.nodeId, { status: { ...status, shutdown: { startedAtMs: Math.floor(tx.nowMs) } } });
    });
    await cluster.clock.advance(11_000);
    await expectTables(/node2 may be rebooting|node2, which is shutting down/, givingUp);
  });

test('no entry or table offers a restore while the repository cannot be read', async (t) => {
  const { data, cluster, backups, notified, expectTables } = await start(t);
  const { password } = backups;
  await data.power(2, 'off');
  backups.password = undefined;
  await notified.expectListed(200_000, ['node-down node2', 'tasks-failing db', 'backup-unreachable backups']);
  assert.doesNotMatch(JSON.stringify(notified.problems()), /backup restore/);
  await expectTables(/down; bring it back; no restore works until the backups can be reached/, /backup restore|forget/);
  backups.password = password;
  await cluster.clock.advance(40_000);
  assert.equal(notified.problems()[1]?.command, 'tsctl backup restore --dry-run --to node1 data');
  await expectTables(/then `tsctl backup restore --to node1 data`/, /can be reached/);
});

test('a running task without its data has its entry below the table, but not in the forms for scripts', async (t) => {
  const { data, cluster, backups, notified, type } = await start(t);
  assert.doesNotMatch(await type('service ps db'), /run:/);
  data.agent(2).disk.states.delete('data');
  data.agent(2).reportDisk();
  await notified.expectListed(120_000, ['data-missing data']);
  assert.match(
    await type('service ps db'),
    /Running .*volume data is missing on node2 .*run: tsctl backup restore data/,
  );
  for (const flag of ['-o json', '-q']) assert.doesNotMatch(await type(`service ps db ${flag}`), /run:/);
  assert.match(await type('service ls'), /volume data is missing on node2 .*run: tsctl backup restore data/);
  for (const flag of ['-o json', '-q', '-f name=other']) assert.doesNotMatch(await type(`service ls ${flag}`), /run:/);
  backups.password = undefined;
  await cluster.clock.advance(200_000);
  assert.match(await type('service ps db'), /no restore works until the backups can be reached run: tsctl backup ls/);
});

test('a row whose replica runs but is not ready has the count of the list', async (t) => {
  const { cluster, notified, task, type } = await start(t);
  await cluster.store.update((tx) => {
    tx.patch('TASK', task.id, { status: { ...task.status, healthy: false, error: 'the container is unhealthy' } });
  });
  await notified.expectListed(4000, ['tasks-failing db']);
  assert.match(notified.problems()[0]?.title ?? '', /0 of 1 tasks ready/);
  assert.match(await type('stack status s'), /1\/1 unhealthy .*; 0 of 1 tasks ready, although 1 is running/);
  assert.doesNotMatch(await type('stack status s -o json'), /although/);
});
