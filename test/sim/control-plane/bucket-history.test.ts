/** What the leader and `tsctl` do with a bucket's protection and history. `agent/backup/s3` tests the requests to the bucket. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { BucketProtection } from '../../../proto/gen/tallship/v1/BucketProtection.ts';
import { backupConfigId } from '../../../proto/model/backups/backups.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { BackupCluster } from './backup-cluster.ts';
import { repository, RestoreCluster } from './restore-cluster.ts';

const env = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const dayMs = 24 * 3_600_000;
const open: BucketProtection = { state: 'BUCKET_UNPROTECTED', reason: 'versioning is not enabled' };
const safe: BucketProtection = { state: 'BUCKET_PROTECTED', reason: '', historyDays: 30 };
const unclear: BucketProtection = { state: 'BUCKET_UNKNOWN', reason: 'no answer' };

/** Configures a bucket whose test gives `protection`, and returns the command's line about it. */
async function configure(backups: BackupCluster, protection: BucketProtection | undefined): Promise<string> {
  answerWith(backups, protection);
  const { out, err } = await backups.tsctl('configure s3:host/bucket', { env });
  return /^Bucket: +(.*)/m.exec(out)?.[1] ?? assert.fail(err);
}

function answerWith(backups: BackupCluster, protection: BucketProtection | undefined): void {
  backups.onStep = (_node, step, reply) => {
    if (step.action === 'init' && step.checksProtection) Object.assign(reply, { protection });
  };
}

test('only a bucket that is known to be unprotected is a risk, and the probe tests it again daily', async (t) => {
  const backups = await BackupCluster.start(t);
  const { sim } = backups.data;
  const notified = await Notified.start(t, sim.store, sim.clock, sim);
  notified.openRepository = () => backups.leader.open();
  const risksAfter = async (seconds: number): Promise<string[]> => {
    await sim.clock.advance(seconds * 1000);
    return notified
      .risks()
      .flatMap(({ kind, cause }) => (kind === 'backup-unprotected' ? (cause.split(';')[0] ?? '') : []));
  };
  assert.match(await configure(backups, undefined), /^cannot tell: the node .* once its upgrade is finished/);
  assert.equal(await configure(backups, unclear), 'cannot tell: no answer');
  assert.deepEqual(await risksAfter(45), []);
  assert.equal(await configure(backups, safe), 'protected: it keeps deleted and overwritten files for 30 days');
  assert.deepEqual(await risksAfter(310), []);

  answerWith(backups, open);
  assert.deepEqual(await risksAfter(310), [], 'not every probe tests the bucket');
  for (const [protection, risks] of [
    [open, [open.reason]],
    [unclear, [open.reason]],
    [safe, []],
  ] as const) {
    answerWith(backups, protection);
    await backups.clock.advance(dayMs);
    assert.deepEqual(await risksAfter(320), risks);
  }
  assert.equal(await configure(backups, open), 'not protected: versioning is not enabled');
  assert.match((await backups.tsctl('configure')).out, /^Bucket: +not protected/m);
  assert.deepEqual(await risksAfter(11), [open.reason]);
  assert.doesNotMatch((await backups.tsctl('configure /mnt/backups')).out, /Bucket/);
  assert.deepEqual(await risksAfter(11), []);
});

test('a cluster whose upgrade is not finished reports the protection without storing it', async (t) => {
  const backups = await BackupCluster.start(t);
  const { store } = backups.data.sim;
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  assert.equal(await configure(backups, open), 'not protected: versioning is not enabled');
  assert.equal(store.view().get('BACKUP_CONFIG', backupConfigId)?.protection, undefined);
});

test('a node on trial tests the bucket, although it reports the previous format version', async (t) => {
  const backups = await BackupCluster.start(t);
  await backups.data.sim.store.update((tx) => {
    for (const { id, description } of tx.view.list('NODE'))
      tx.patch('NODE', id, { description: { ...description, capabilities: ['format-5', 'upgrade-trial'] } });
  });
  assert.match(await configure(backups, safe), /^protected/);
});

/** A cluster with one backup, whose nodes have the present format version unless they are named in `oldNodes`. */
async function backedUp(t: TestContext, oldNodes: readonly string[] = []): Promise<RestoreCluster> {
  const cluster = await RestoreCluster.start(t);
  await cluster.data.deploy('db', ['data'], { on: 1 });
  await cluster.backUp();
  await cluster.data.sim.store.update((tx) => {
    for (const { id, description } of tx.view.list('NODE')) {
      const others = description.capabilities.filter((name) => !formatCapabilities.includes(name));
      const formats = oldNodes.includes(id) ? ['format-5'] : formatCapabilities;
      tx.patch('NODE', id, { description: { ...description, capabilities: [...others, ...formats] } });
    }
  });
  return cluster;
}

const s3 = { url: 'https://host/bucket', region: '', accessKeyId: 'id', secretAccessKey: 'secret', caCertificate: '' };
const past = { source: 'data', asOfMs: 1000, repository: { ...repository, target: { s3 } } };

test('every read of a restore has the earlier time, and a cluster prefers its own backups of that time', async (t) => {
  const cluster = await backedUp(t);
  const [foreign = assert.fail()] = cluster.bucket.runs;
  const own = await cluster.backUp();
  cluster.bucket.runs.splice(0, 2, foreign, { ...own, clusterId: 'c' });
  const reads = new Set<string>();
  cluster.onStep = (step) => 'repository' in step && reads.add(`${step.type} ${step.repository.asOfMs}`);
  const { error, backupId } = await cluster.restore(past);
  assert.deepEqual([error, backupId, [...reads]], ['', own.id, ['runs 1000', 'state 1000', 'download 1000']]);
});

test('--as-of is refused where it would be ignored', async (t) => {
  const cluster = await backedUp(t, ['node1']);
  await assert.rejects(cluster.begin(past), /node node1 is too old for --as-of/);
  for (const [flags, message] of Object.entries({
    'data --as-of 1s': /--as-of needs an S3 repository/,
    'data --as-of 2999-01-01T00:00:00Z': /is not a time in the past/,
    'data --as-of soon': /--as-of: invalid time 'soon'/,
    'data --as-of=': /--as-of is empty/,
    '--undo x --as-of 1s': /cannot be used with/,
  }))
    assert.match((await cluster.tsctl(flags)).err, message);
  await cluster.data.sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  assert.match((await cluster.tsctl('data --as-of 1s')).err, /would ignore \(--as-of\)/);
});
