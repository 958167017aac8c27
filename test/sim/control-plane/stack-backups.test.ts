import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { backupsService } from '../../../manager/api/backups/backups.ts';
import { addBackupMetrics } from '../../../manager/backups/index.ts';
import { defaultRetention, expiredRuns } from '../../../manager/backups/retention.ts';
import { newId } from '../../../proto/base/index.ts';
import { Scrape } from '../../../proto/base/scrape.ts';
import { backupConfigId, backupProblem, type BackupRun } from '../../../proto/model/backups/backups.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { BackupCluster } from './backup-cluster.ts';
import { attachCli } from './cli-cluster.ts';
import type { DataCluster } from './data-cluster.ts';
import { repository, RestoreCluster } from './restore-cluster.ts';

const dayMs = 24 * 3_600_000;

async function deployStacks(data: DataCluster): Promise<void> {
  for (const stack of ['shop', 'blog'])
    await data.deploy(`${stack}_db`, [`${stack}_data`], { on: 2, labels: { [stackLabel]: stack } });
}

async function start(t: TestContext, flags = ''): Promise<BackupCluster> {
  const cluster = await BackupCluster.start(t);
  await deployStacks(cluster.data);
  const { code, err } = await cluster.tsctl(`configure /mnt/usb ${flags}`.trim());
  assert.equal(code, 0, err);
  return cluster;
}

async function runFor(cluster: BackupCluster, stack: string): Promise<BackupRun> {
  const { id } = await cluster.leader.run(newId(), 'test', stack);
  await cluster.clock.advance(1000);
  return cluster.runs().find((run) => run.id === id) ?? assert.fail();
}

test('a deployer backs up its own stack, and no other', async (t) => {
  const cluster = await start(t);
  const { sim } = cluster.data;
  const Backups = backupsService({ store: sim.store, backups: () => cluster.leader });
  const cli = await attachCli(sim, { Backups }, undefined, {}, { role: 'deployer', scope: { stacks: ['shop*'] } });
  try {
    const { code, out, err } = await cli.tsctl('backup run --stack shop');
    assert.equal(code, 0, err);
    assert.match(err, /Backup \w+ of stack shop is complete/);
    assert.match(out, /shop_data .* saved/);
    for (const [line, message] of [
      ['backup run', /needs an admin credential/],
      ['backup run --stack blog', /which do not include blog/],
      ['backup run --stack shop-typo', /stack shop-typo has no services or data/],
    ] as const) {
      const refused = await cli.tsctl(line);
      assert.notEqual(refused.code, 0, line);
      assert.match(refused.err, message);
    }
  } finally {
    await cli.stop();
  }
  const saved = [...cluster.manifests.values()].map(({ stack, items }) => [stack, ...items.map(({ name }) => name)]);
  assert.deepEqual(saved, [['shop', 'cluster state', 'shop_data']]);
  assert.match((await cluster.tsctl('ls')).out, /complete \(stack shop\)/);
  const whole = await cluster.run();
  await assert.rejects(cluster.leader.run(whole.id, 'test', 'shop'), { code: 'alreadyExists' });
});

test("a stack's backup neither expires a backup of the cluster nor hides its failure", async (t) => {
  const cluster = await start(t, '--keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0');
  const { store } = cluster.data.sim;
  const complete = await cluster.run();
  cluster.failingItem = 'blog_data';
  const partial = await cluster.run();
  const metrics = (): Promise<string> => {
    const scrape = new Scrape();
    addBackupMetrics(scrape, store.view());
    return scrape.text();
  };
  const before = await metrics();
  await runFor(cluster, 'shop');
  const last = await runFor(cluster, 'shop');
  assert.deepEqual([...cluster.manifests.keys()], [complete.id, partial.id, last.id]);
  assert.equal(await metrics(), before);
  const config = store.view().get('BACKUP_CONFIG', backupConfigId);
  assert.match(backupProblem(config, cluster.runs(), cluster.clock.now()) ?? '', /incomplete: blog_data/);
});

test('queued backups of a stack do not replace one of the cluster, or hold back the schedule', async (t) => {
  const cluster = await start(t);
  cluster.hangs = ({ action }) => action === 'save';
  await runFor(cluster, 'shop');
  await runFor(cluster, 'blog');
  await cluster.data.sim.store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { nextRunAtMs: 1 }));
  await cluster.clock.advance(1000);
  const scheduled = cluster.runs().find(({ isScheduled }) => isScheduled) ?? assert.fail('no run was scheduled');
  assert.equal(scheduled.stack, undefined);
  assert.equal((await cluster.leader.run(newId(), 'test')).id, scheduled.id);
});

test("a stack's last backup expires only long after it, and only beside complete backups of the cluster", async (t) => {
  const cluster = await start(t);
  const [whole, own] = [await cluster.run(), await runFor(cluster, 'shop')];
  const isExpired = (days: readonly number[], error = ''): boolean => {
    const items = whole.items.map((item) => ({ ...item, error }));
    const later = days.map((day) => ({ ...whole, id: `${day}`, items, startedAtMs: own.startedAtMs + day * dayMs }));
    return expiredRuns([own, ...later], own.clusterId, defaultRetention).includes(own);
  };
  assert.deepEqual([isExpired([1, 59, 600]), isExpired([60, 61], 'broken'), isExpired([60, 61])], [false, false, true]);
});

test("a stack's backup restores that stack and its volumes, but no other stack and not the cluster", async (t) => {
  const cluster = await RestoreCluster.start(t);
  await deployStacks(cluster.data);
  const whole = await cluster.backUp();
  const own = await cluster.backUp('', 'shop');
  const chosenFor = async (request: object): Promise<string> =>
    (await cluster.begin({ ...request, dryRun: true })).backupId;
  assert.equal(await chosenFor({ stack: 'shop' }), own.id);
  assert.equal(await chosenFor({ source: 'shop_data' }), own.id);
  assert.equal(await chosenFor({ stack: 'blog' }), whole.id);
  assert.equal(await chosenFor({ source: 'blog_data' }), whole.id);
  await assert.rejects(chosenFor({ stack: 'blog', backup: own.id }), /has only stack shop/);

  const fresh = await RestoreCluster.start(t, cluster.bucket);
  const all = { cluster: true, repository, dryRun: true };
  await assert.rejects(fresh.begin({ ...all, backup: own.id }), /has only stack shop/);
  const { backupId, warnings } = await fresh.begin(all);
  assert.equal(backupId, whole.id);
  assert.match(warnings.join('\n'), new RegExp(`backup restore --stack shop --backup ${own.id}`));
});
