import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { overviewOf } from '../../../manager/backups/settings.ts';
import { backupFailed } from '../../../manager/health/checks/backups.ts';
import { commandOf } from '../../../proto/model/health/remedy.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import { BackupCluster } from './backup-cluster.ts';

async function configured(t: TestContext): Promise<BackupCluster> {
  const cluster = await BackupCluster.start(t);
  assert.equal((await cluster.tsctl('configure /mnt/usb')).code, 0);
  return cluster;
}

const errorsOf = ({ data }: BackupCluster): string =>
  overviewOf(data.sim.store.view()).verification?.errors.join() ?? assert.fail();

it('a backup verifies a repository that it has repaired, as thoroughly as the verification that failed', async (t) => {
  const cluster = await configured(t);
  const percents: number[] = [];
  cluster.onStep = (_, step) => {
    if (step.action === 'verify') percents.push(step.readPercent);
  };
  await cluster.run();
  cluster.damage = { isInIndex: true, errors: ['an old blob is missing'] };
  assert.match((await cluster.tsctl('run')).err, /warning: .*an old blob is missing/);
  await cluster.leader.verify(100, t.signal);
  cluster.damage.errors = [];
  await cluster.run();
  cluster.damage.isInIndex = false;
  await cluster.run();
  assert.deepEqual([percents, errorsOf(cluster)], [[0, 100, 100], '']);
});

it('a backup fails if the index cannot be checked', async (t) => {
  const cluster = await configured(t);
  cluster.onStep = (_, { action }) => assert.notEqual(action, 'repair', 'it is locked');
  assert.match((await cluster.run()).error, /cannot check or repair the index.*it is locked/);
  assert.equal(cluster.manifests.size, 0);
});

it('damaged backups are removed without pruning the repository', async (t) => {
  const cluster = await configured(t);
  cluster.damage = { isInIndex: true, errors: ['an old blob is missing'] };
  const { id } = await cluster.run();
  cluster.onStep = (_, step) => assert.ok(step.action !== 'forget' || !step.prune, 'the integrity check failed');
  await cluster.leader.remove(id, 'admin', t.signal);
  assert.equal(cluster.manifests.size, 0);
});

it("the settings say that the repository's node was removed", async (t) => {
  const cluster = await configured(t);
  const target = { directory: { path: '/mnt/usb', nodeId: 'gone' } };
  await cluster.data.sim.store.update((tx) => tx.patch('BACKUP_CONFIG', 'backups', { target }));
  assert.match((await cluster.tsctl('configure')).out, /usb on a node that was removed; add its host again/);
});

const hourMs = 3_600_000;
const verifications = ({ steps }: BackupCluster): number => steps.filter((step) => step.endsWith('verify')).length;

async function verifiedHourly(t: TestContext): Promise<BackupCluster> {
  const cluster = await configured(t);
  await cluster.tsctl("configure --schedule '0 0 1 6 *' --verify-schedule '30 * * * *'");
  await cluster.run();
  return cluster;
}

it('only a first configuration gets a weekly verification', async (t) => {
  assert.match((await (await configured(t)).tsctl('configure')).out, /Verify: +0 5 \* \* 0 .*\nRehearse: +off/);
  const cluster = await BackupCluster.start(t);
  await cluster.data.sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 4 }));
  await cluster.tsctl('configure /mnt/usb');
  assert.match((await cluster.tsctl('configure --verify-schedule @daily')).err, /too old/);
  await cluster.data.upgrade();
  assert.match((await cluster.tsctl('configure /mnt/usb')).out, /Verify: +off/);
  assert.match((await cluster.tsctl('configure --verify-schedule often')).err, /not a cron expression/);
});

it('a scheduled verification waits for restores and paused backups, and survives an election', async (t) => {
  const cluster = await verifiedHourly(t);
  cluster.isRestoring = true;
  await cluster.clock.advance(hourMs);
  await cluster.tsctl('configure --off');
  cluster.isRestoring = false;
  await cluster.clock.advance(hourMs);
  assert.equal(verifications(cluster), 0);
  cluster.hangs = ({ action }) => action === 'verify';
  await cluster.tsctl('configure --resume');
  await cluster.clock.advance(1000);
  cluster.hangs = () => false;
  await cluster.elect();
  await cluster.clock.advance(1000);
  assert.deepEqual([verifications(cluster), errorsOf(cluster), cluster.runs().length], [2, '', 1]);
  cluster.onStep = () => assert.fail('no route');
  await cluster.clock.advance(hourMs);
  assert.match((await cluster.tsctl('configure')).out, /the last attempt failed: .*no route/);
  await cluster.tsctl('configure --verify-schedule off');
  await cluster.clock.advance(hourMs);
  assert.equal(verifications(cluster), 3);
});

it('a scheduled verification has lost data uploaded again', async (t) => {
  const cluster = await verifiedHourly(t);
  cluster.damage = { isInIndex: true, errors: ['a pack is missing'] };
  cluster.alteredPackIds = ['ab'];
  cluster.onStep = (_, step) => {
    if (step.action === 'repair') assert.deepEqual(step.alteredPackIds, cluster.alteredPackIds.splice(0));
    if (step.action === 'commit') cluster.damage = { isInIndex: false, errors: [] };
  };
  await cluster.clock.advance(hourMs);
  assert.deepEqual([cluster.runs().length, errorsOf(cluster)], [2, '']);
});

function adviceOf(cluster: BackupCluster): string {
  const verdict = backupFailed(probesFor(cluster.data.sim.store)).judge(cluster.data.sim.store.view(), 'backups', {
    nowMs: cluster.clock.now(),
    isOpen: false,
  });
  return verdict.state === 'failing'
    ? commandOf(verdict.description.remedy).replace('tsctl backup ', '')
    : verdict.state;
}

it('a backup without a manifest and without a record is removed by the suggested command', async (t) => {
  const cluster = await verifiedHourly(t);
  const forgotten: string[] = [];
  cluster.damage.errors = ['its list of contents is lost'];
  cluster.unreadableRunIds = ['0123456789abcdef'];
  await cluster.clock.advance(hourMs);
  cluster.onStep = (_, step) => {
    if (step.action === 'forget') forgotten.push(...step.runIds);
  };
  const removal = `${adviceOf(cluster)} --force`;
  const warning = 'the damaged backup 0123456789ab, which may belong to another cluster, with its intact volumes';
  const declined = await cluster.tsctl(adviceOf(cluster), { interactive: true, stdin: 'n\n' });
  assert.deepEqual([declined.err, forgotten], [`Delete ${warning}? [y/N] `, []]);
  const { code, err } = await cluster.tsctl(removal);
  assert.deepEqual([code, err], [0, `warning: deleting ${warning}\n`]);
  assert.deepEqual([forgotten, cluster.runs().length], [cluster.unreadableRunIds, 2]);
  assert.match((await cluster.tsctl(removal)).err, /not found/);
  assert.match(adviceOf(cluster), /^verify/);
});

it('lasting damage starts one backup, is listed, and ends with the suggested commands', async (t) => {
  const cluster = await verifiedHourly(t);
  const { id, manifestId } = cluster.runs()[0] ?? assert.fail();
  cluster.damage.errors = ['a blob is missing'];
  cluster.damagedManifestIds = [manifestId];
  await cluster.clock.advance(4 * hourMs);
  await cluster.tsctl('verify');
  assert.deepEqual([cluster.runs().length, adviceOf(cluster)], [2, `rm ${id.slice(0, 12)}`]);
  assert.match((await cluster.tsctl('ls')).out, /complete {2}.*\n.*complete \(damaged\)/);
  assert.match((await cluster.tsctl('ls -o json')).out, /"isDamaged": ?true/);
  assert.match((await cluster.tsctl(`ls ${id}`)).err, /is damaged/);
  assert.doesNotMatch((await cluster.tsctl(`${adviceOf(cluster)} --force`)).err, /another cluster/);
  cluster.damage.errors = [];
  await cluster.tsctl(adviceOf(cluster));
  assert.equal(adviceOf(cluster), 'ok');
});

it('a new leader verifies after a repair whose reply was lost', async (t) => {
  const cluster = await configured(t);
  cluster.hangs = ({ action }) => action === 'repair';
  await cluster.run();
  cluster.hangs = () => false;
  await cluster.elect();
  await cluster.clock.advance(1000);
  assert.equal(verifications(cluster), 1);
});

it('`backup rehearse` fails if there is nothing to check, and `backup ls` shows that', async (t) => {
  const cluster = await configured(t);
  assert.equal((await cluster.tsctl('rehearse')).code, 1);
  assert.match((await cluster.tsctl('ls')).err, /The rehearsal of .* failed: there is no backup/);
  await cluster.data.deploy('a_web', [], { labels: { [stackLabel]: 'a' } });
  assert.match((await cluster.tsctl('configure --rehearse-stacks a,b')).err, /stack b not found/);
  assert.match((await cluster.tsctl('configure --rehearse-stacks a')).out, /only a\nRehearsed: .*failed/);
  assert.doesNotMatch((await cluster.tsctl('configure --rehearse-schedule off')).out, /Rehearsed/);
});
