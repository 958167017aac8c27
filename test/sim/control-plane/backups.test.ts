import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { describe, it, type TestContext } from 'node:test';
import { addBackupMetrics, watchBackups } from '../../../manager/backups/index.ts';
import { overviewOf } from '../../../manager/backups/settings.ts';
import { listShortfalls } from '../../../manager/protection/index.ts';
import { newId } from '../../../proto/base/index.ts';
import { Scrape } from '../../../proto/base/scrape.ts';
import type { BackupEvent } from '../../../proto/gen/tallship/v1/BackupEvent.ts';
import { deriveKey } from '../../../proto/rpc/backups/backup-keys.ts';
import {
  backupConfigId,
  backupProblem,
  problemOf,
  statusOf,
  type BackupRun,
} from '../../../proto/model/backups/backups.ts';
import { keptLabel } from '../../../proto/model/data/replication-steps.ts';
import { BackupCluster } from './backup-cluster.ts';
import { runOn, suggestion } from './cli-cluster.ts';

const theirKey = `TSKEY-1-${'a'.repeat(48)}`;
const hourMs = 3_600_000;
const aws = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'hidden' };

async function ok(cluster: BackupCluster, ...command: Parameters<BackupCluster['tsctl']>): Promise<string> {
  const { code, out, err } = await cluster.tsctl(...command);
  assert.equal(code, 0, err);
  return out + err;
}

async function fails(cluster: BackupCluster, line: string, reason: RegExp, stdin = ''): Promise<string> {
  const { code, err } = await cluster.tsctl(line, { stdin });
  assert.notEqual(code, 0, line);
  assert.match(err, reason);
  return err;
}

/** Runs the `backup configure` that the message suggests. */
function configureAsTold(cluster: BackupCluster, message: string, repository = ''): Promise<string> {
  return ok(cluster, suggestion(message, 'backup configure').replace('backup ', '').replace('REPOSITORY', repository));
}

/** With a database on node 2. */
async function configured(t: TestContext, flags = ''): Promise<BackupCluster> {
  const cluster = await BackupCluster.start(t);
  await cluster.data.deploy('db', ['pgdata'], { on: 2 });
  await ok(cluster, `configure /mnt/usb ${flags}`.trim());
  return cluster;
}

function outcomes({ items }: BackupRun): Record<string, string> {
  return Object.fromEntries(items.map(({ name, error, skipped, hostname }) => [name, error || skipped || hostname]));
}

function problem({ data, clock }: BackupCluster): string {
  const view = data.sim.store.view();
  return backupProblem(view.get('BACKUP_CONFIG', backupConfigId), view.list('BACKUP_RUN'), clock.now()) ?? '';
}

const onlyLast = '--keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0';

describe('backup configure', () => {
  it('says on a terminal that it is opening the repository', async (t) => {
    const cluster = await BackupCluster.start(t);
    assert.match(await ok(cluster, 'configure /mnt/usb', { errorTerminal: true }), /^Opening the repository/m);
    assert.doesNotMatch(await ok(cluster, 'configure /mnt/usb'), /Opening/);
  });

  it('prints the key once, keeps other settings, and shows no credential', async (t) => {
    const cluster = await BackupCluster.start(t);
    assert.match(await ok(cluster, 'configure'), /not configured/);
    await fails(cluster, 'run', /not configured/);
    const first = await ok(cluster, 'configure s3:s3.example.com/bucket', { env: aws });
    assert.match(
      first,
      new RegExp(`Recovery key: ${await ok(cluster, 'key')}.*checked it from node1, node2, node3`, 's'),
    );
    assert.equal(await ok(cluster, 'key --restic'), `${cluster.password}\n`);
    const stdin = '[default]\naws_access_key_id = id\naws_secret_access_key = "hidden"\n';
    const later = [
      await ok(cluster, "configure --schedule '0 * * * *' --keep-hourly 24"),
      await ok(cluster, 'configure s3:s3.example.com/bucket --credentials-file -', { stdin }),
      await ok(cluster, 'configure -o json'),
    ];
    assert.match(later[1] ?? '', /0 \* \* \* \* .*3 last, 24 hourly, 7 daily.*Opened/s);
    assert.doesNotMatch(later.join(), /TSKEY|hidden/);
  });

  it('takes the keys of exactly one profile from a credentials file', async (t) => {
    const cluster = await BackupCluster.start(t);
    const keys = (id: string): string => `aws_access_key_id = ${id}\naws_secret_access_key = ${id}/+=\n`;
    const both = `[a]\n${keys('a')}region = eu\n[default]\n${keys('d')}[temporary]\n${keys('t')}aws_session_token = x\n`;
    const cases: [string, string, string | RegExp][] = [
      [both, '', 'd d/+= '],
      [both, 'a', 'a a/+= eu'],
      [`\uFEFF${both.replace('[a]', '[profile a] ; mine').replaceAll('\n', ' # note\r\n')}`, 'a', 'a a/+= eu'],
      [`[only]\n#${keys('x').replace('\n', '\n;')}${keys('o').replaceAll(' =', ':')}`, '', 'o o/+= '],
      [`export AWS_ACCESS_KEY_ID="e" # id\nAWS_SECRET_ACCESS_KEY='s #;'\nAWS_REGION=us`, 'other', 'e s #; us'],
      [keys('x') + both, '', /settings before its first/],
      [both, 'temporary', /AWS_SESSION_TOKEN expire/],
      [`${keys('a')}aws_security_token: x`, '', /AWS_SESSION_TOKEN expire/],
      [both, 'A', /no profile A; set AWS_PROFILE to one of: a, default, temporary/],
      [`[a]\n${keys('a')}[b]\n${keys('b')}`, '', /no profile default/],
      [`[default]\nregion = eu\n[b]\n${keys('b')}`, 'default', /no aws_access_key_id in profile default/],
      [`[default]\nregion = eu\n[b]\n${keys('b')}`, '', 'b b/+= '],
      ['[default]\naws_access_key_id = d\n[b]\naws_secret_access_key = b', '', /needs AWS_ACCESS_KEY_ID and/],
      [`[default]\n${keys('d')}#[b]\n${keys('b')}`, '', /several values for AWS_ACCESS_KEY_ID/],
      [`[default]\n${keys('d')}role_arn = arn:aws:iam::1:role/r`, '', /has a role/],
    ];
    for (const [stdin, AWS_PROFILE, expected] of cases) {
      const options = { stdin, env: { ...aws, AWS_PROFILE } };
      const { err } = await cluster.tsctl('configure s3:host/bucket --credentials-file -', options);
      const s3 = cluster.data.sim.store.view().get('BACKUP_CONFIG', backupConfigId)?.target?.s3;
      if (expected instanceof RegExp) assert.match(err, expected);
      else assert.equal(`${s3?.accessKeyId} ${s3?.secretAccessKey} ${s3?.region}`, expected, err);
    }
  });

  it('refuses bad input before it touches a repository', async (t) => {
    const cluster = await BackupCluster.start(t);
    await writeFile(`${cluster.directory}/key`, '-----BEGIN RSA PRIVATE KEY-----\n');
    for (const [line, reason] of Object.entries({
      backups: /must be s3:HOST/,
      's3://bucket/path': /must be s3:HOST/,
      's3:host/bucket': /needs AWS_ACCESS_KEY_ID/,
      's3:https://id:secret@host/bucket': /without credentials in the address\n$/,
      'sftp:me@nas:backups': /needs a private key/,
      'sftp:me@nas:backups --ssh-key key': /--host-key/,
      'sftp:me@-oProxyCommand=x:backups --ssh-key key': /not a host name/,
      '/mnt/usb --region eu': /--region needs the address of an S3/,
      '--on node1': /--on needs the address of a directory/,
      '/mnt/usb --on nowhere': /node nowhere not found/,
      '/mnt/usb --schedule nightly': /not a cron expression/,
      "/mnt/usb --schedule '0 0 30 2 *'": /not a cron expression/,
      '/mnt/usb --keep-daily=-1': /from 0 to 999/,
      [`/mnt/usb ${onlyLast.replace('1', '0')}`]: /would keep no backup/,
      '/mnt/usb --key-file TSKEY-1-abc': /takes a file/,
      '--off': /not configured/,
    }))
      await fails(cluster, `configure ${line}`, reason);
    assert.equal(cluster.password, undefined);
    const first = await configureAsTold(cluster, await fails(cluster, 'run', /not configured/), '/mnt/usb');
    assert.match(await ok(cluster, suggestion(first, 'backup run').replace('backup ', '')), /is complete/);
    await fails(await BackupCluster.start(t, 'mixed'), 'configure /mnt/usb', /too old/);
  });

  it('tells a shared directory from one on a single node, and from several with one path', async (t) => {
    const cluster = await BackupCluster.start(t);
    cluster.disks.set('node2', 'other');
    await fails(cluster, 'configure /mnt/usb', /not the same directory on node1, node2/);
    assert.equal(cluster.password, undefined);
    assert.match(await ok(cluster, 'configure /mnt/usb --on node2'), /\/mnt\/usb on node2/);
    assert.ok(cluster.steps.includes('node1 check via node2'));
    cluster.disks.set('node2', 'usb').set('node3', 'usb');
    assert.match(await ok(cluster, 'configure /mnt/usb'), /\/mnt\/usb\n/);
  });

  it('changes nothing if a node has no access, and can still open the repository that it created', async (t) => {
    const cluster = await BackupCluster.start(t);
    cluster.onStep = (node, { action }) => assert.ok(node !== 'node3' || action !== 'check', 'node3: no route');
    await fails(cluster, 'configure /mnt/usb', /not every node can use the repository: node3: no route/);
    assert.match(await ok(cluster, 'configure'), /not configured/);
    cluster.onStep = () => undefined;
    assert.ok((await ok(cluster, 'configure /mnt/usb')).includes(`Recovery key: ${await ok(cluster, 'key')}`));
  });

  it('does not create a repository where the configured one is missing, unless backups are off', async (t) => {
    const cluster = await configured(t);
    cluster.password = undefined;
    await configureAsTold(cluster, await fails(cluster, 'configure /mnt/usb', /mount its disk/));
    assert.match(await ok(cluster, 'configure /mnt/usb'), /Created/);
  });

  it("needs the key of an existing repository, and leaves another cluster's runs alone", async (t) => {
    const theirs = { ...(await (await configured(t)).run()), clusterId: 'other' };
    const cluster = await BackupCluster.start(t);
    cluster.password = deriveKey(theirKey, 'restic');
    cluster.manifests.set(theirs.id, theirs);
    await fails(cluster, 'configure /mnt/usb', /another key; give that with --key-file/);
    await fails(cluster, 'configure /mnt/usb --key-file -', /does not open/, theirKey.replaceAll('a', 'b'));
    await fails(cluster, 'configure /mnt/usb --key-file -', /48 hexadecimal digits/, 'my passphrase');
    const env = { TALLSHIP_RECOVERY_KEY: theirKey };
    for (const line of [`configure /mnt/usb ${onlyLast}`, 'ls']) {
      const { code, err } = await cluster.tsctl(line, { env });
      assert.equal(code, 0, err);
      assert.match(err, /warning: the repository also has 1 backup of another cluster/);
    }
    assert.match(await ok(cluster, 'verify'), /No errors in 1 backup;/);
    await cluster.run();
    const own = await cluster.run();
    assert.deepEqual([...cluster.manifests.keys()], [theirs.id, own.id]);
    // As after a restore of their cluster.
    await cluster.data.sim.store.update((tx) => tx.put('BACKUP_RUN', theirs));
    const next = await cluster.run();
    assert.deepEqual(new Set(cluster.runs().map(({ id }) => id)), new Set([theirs.id, next.id]));
    assert.equal((await cluster.tsctl('ls')).err, '');
    await ok(cluster, `rm --force ${theirs.id}`);
    assert.deepEqual([...cluster.manifests.keys()], [next.id]);
  });
});

describe('backup key', () => {
  it("derives both keys without a cluster, as the manual's openssl command does", async (t) => {
    const cluster = await BackupCluster.start(t);
    await writeFile(`${cluster.directory}/recovery.key`, `${theirKey}\n`);
    const manual = await readFile(new URL('../../../deploy/docs/reference/backups.md', import.meta.url), 'utf8');
    for (const purpose of ['restic', 'state']) {
      const script = /^openssl kdf .*/m.exec(manual)?.[0].replace('restic', purpose) ?? '';
      const key = execFileSync('sh', ['-c', script], { cwd: cluster.directory, encoding: 'utf8' });
      const env = { TALLSHIP_MANAGER_SOCKET: `${cluster.directory}/none` };
      assert.equal(await ok(cluster, `key --${purpose} --key-file recovery.key`, { env }), `${key.trim()}\n`);
    }
    await fails(cluster, 'key --key-file recovery.key', /needs --restic or --state/);
  });
});

describe('a backup', () => {
  it("takes no name of a path or command from a worker's reply", async (t) => {
    const cluster = await configured(t);
    cluster.onStep = (node, _, { items: [item] = [] }) => {
      if (node !== 'node2' || item === undefined) return;
      Object.assign(item, { restoreCommand: ['other'], sources: [{ ...item.sources[0], source: '/srv/other' }] });
    };
    const item = (await cluster.run()).items.at(-1);
    assert.deepEqual([item?.sources[0]?.source, item?.restoreCommand, item?.bytes], ['pgdata', [], 1000]);
  });

  it('covers each copy of data, images and the state, and says what it leaves out', async (t) => {
    const cluster = await configured(t);
    const { data } = cluster;
    const image = { image: 'app', imageContent: `app@sha256:${'a'.repeat(64)}` };
    await data.deploy('web', ['/srv/uploads', '/srv/media', '/var/run/docker.sock'], {
      on: 3,
      labels: { 'tallship.backup.exclude': '/mount1' },
      container: image,
    });
    await data.deploy('cache', ['cache'], { on: 1, labels: { 'tallship.disposable': 'true' } });
    await data.deploy('quiet', ['quiet'], { on: 1, labels: { 'tallship.backup': 'false' } });
    await data.deploy('logs', ['logs'], { mode: 'GLOBAL' });
    await data.deploy('sql', ['sql'], {
      on: 3,
      labels: { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': '["load"]' },
    });
    await data.setDisk(1, 'loose', 'STORAGE_USED');
    await data.setDisk(1, 'temporary', 'STORAGE_USED');
    await data.sim.store.update((tx) =>
      tx.put('VOLUME_SETTINGS', { id: 'temporary', labels: { 'tallship.backup': 'false' } }),
    );
    const run = await cluster.run();
    assert.equal(run.state, 'BACKUP_COMPLETE');
    assert.deepEqual(outcomes(run), {
      'cluster state': 'node1',
      'images and files': 'node2',
      '/srv/uploads': 'node3',
      '/srv/media': 'service web excludes it',
      cache: 'it is disposable',
      quiet: 'service quiet excludes it',
      temporary: 'the volume has the label tallship.backup=false',
      sql: 'node3',
      'dump of sql': 'node3',
      'logs@node1': 'node1',
      'logs@node2': 'node2',
      'logs@node3': 'node3',
      loose: 'node1',
      pgdata: 'node2',
    });
    const dump = run.items.find(({ kind }) => kind === 'BACKUP_DUMP');
    assert.deepEqual([dump?.sources[0]?.source, dump?.restoreCommand], ['sql', ['load']]);
  });

  it('names the label that leaves only the dump, and saves the files after all while there is no dump', async (t) => {
    const cluster = await configured(t);
    const labels = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };
    await cluster.data.deploy('sql', ['tables'], { on: 3, labels });
    cluster.failingItem = 'tables';
    const advice = /tables: broken; the dump of sql is saved, .* set the label (\S+)=(\S+) on sql$/;
    const [, key = '', value = ''] = advice.exec(problemOf(await cluster.run())) ?? assert.fail();
    await cluster.data.deploy('sql', ['tables'], { on: 3, labels: { ...labels, [key]: value } });
    const run = await cluster.run();
    assert.deepEqual([run.state, outcomes(run)['tables']], ['BACKUP_COMPLETE', 'service sql excludes it']);
    cluster.failingItem = '';
    await cluster.data.deploy('sql', ['tables'], { on: 3, labels: { ...labels, [key]: value }, replicas: 0 });
    const stopped = await cluster.run();
    assert.deepEqual(
      [stopped.state, outcomes(stopped)['tables'], outcomes(stopped)['dump of sql']],
      ['BACKUP_COMPLETE', 'node3', 'service sql is not running'],
    );
  });

  it('is partial while a service that should run cannot make its dump, and keeps the last dump', async (t) => {
    const cluster = await configured(t);
    const labels = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };
    await cluster.data.deploy('sql', ['tables'], { on: 3, labels });
    const dumped = await cluster.run();
    // The constraint allows no other node, so the new task stays pending.
    await cluster.data.setAvailability(3, 'DRAIN');
    for (let count = 0; count < 4; count++) await cluster.run();
    const run = await cluster.run();
    assert.deepEqual([run.state, outcomes(run)['tables']], ['BACKUP_PARTIAL', 'node3']);
    assert.match(problemOf(run), /^dump of sql: service sql has no running task .*`tsctl service ps sql`$/);
    assert.equal(run.items.find(({ kind }) => kind === 'BACKUP_DUMP')?.sources[0]?.source, 'tables');
    assert.ok(cluster.manifests.has(dumped.id));
  });

  it('goes on when a node is down, and is partial', async (t) => {
    const cluster = await configured(t);
    await cluster.data.deploy('web', ['uploads'], { on: 3 });
    assert.match(await ok(cluster, 'run'), /pgdata +node2 +1kB +10B +saved.*is complete: 3kB/s);
    await cluster.data.power(2, 'off');
    await cluster.data.sim.clock.advance(30_000);
    await cluster.clock.advance(1000);
    await fails(cluster, 'run', /is partial: pgdata: node node2 is down/);
    assert.match(await ok(cluster, 'ls'), /partial +2\/3 +2kB .*node2 is down\n.*complete +3\/3/);
    assert.match(await ok(cluster, 'ls latest'), /uploads +node3 .*saved/);
    assert.equal((JSON.parse(await ok(cluster, 'ls -o json')) as BackupRun[])[0]?.state, 'BACKUP_PARTIAL');
    assert.match(problem(cluster), /incomplete: pgdata/);
    const scrape = new Scrape();
    addBackupMetrics(scrape, cluster.data.sim.store.view());
    assert.match(await scrape.text(), /tallship_backup_last_run_success 0\n.*item_size_bytes\{item="pgdata"\} 1000/s);
    await runOn(cluster.data.sim, 'node rm -f node2');
    const { out } = await runOn(cluster.data.sim, suggestion(problemOf(await cluster.run()), 'volume ls'));
    await runOn(cluster.data.sim, suggestion(out, 'volume forget'));
    assert.equal((await cluster.run()).state, 'BACKUP_COMPLETE');
  });

  it('leaves out what was set aside unless something uses it, and so is complete while its node is down', async (t) => {
    const cluster = await configured(t);
    const { data } = cluster;
    data.agent(3).inAgent(async ({ volumes, runtime }) => {
      for (const name of ['old', 'mounted', 'opened'])
        await volumes.ensure({ name, driver: 'local', driverOptions: {}, labels: { [keptLabel]: 'pgdata' } });
      const mounts = [{ type: 'volume', source: 'opened', target: '/data' }] as const;
      await runtime.create({ name: 'by-hand', image: 'own', command: ['sh'], mounts });
      await runtime.start('by-hand');
    });
    await data.setDisk(3, 'old', 'STORAGE_USED');
    await data.deploy('web', ['mounted'], { on: 3, replicas: 0 });
    await data.setDisk(3, 'mounted', 'STORAGE_USED');
    const skipped = 'it was set aside or undeleted, and nothing uses it';
    const live = { 'cluster state': 'node1', pgdata: 'node2', old: skipped };
    assert.deepEqual(outcomes(await cluster.run()), { ...live, mounted: 'node3', opened: 'node3' });

    const { containers } = data.agent(3);
    containers.exit(containers.find('by-hand')?.id ?? '', 0);
    await data.remove('web');
    // A recorded anonymous volume, which its node would keep for seven days.
    await data.sim.store.update((tx) =>
      tx.put('VOLUME_SETTINGS', { id: 'jobs', labels: { 'tallship.copies': '2', 'tallship.backup': 'false' } }),
    );
    await data.deploy('queue', ['jobs', { target: '/queue' }], { on: 3 });
    assert.ok(
      data.sim.store
        .view()
        .list('VOLUME')
        .some(({ anonymous }) => anonymous),
    );
    await data.power(3, 'off');
    await data.sim.clock.advance(30_000);
    await data.remove('queue');
    const run = await cluster.run();
    assert.deepEqual([run.state, problemOf(run), outcomes(run)['old']], ['BACKUP_COMPLETE', '', skipped]);
    assert.doesNotMatch(listShortfalls(data.sim.store.view()).shortfalls.join(), /backed up/);
  });

  it('saves a volume that was set aside from the time that a service has used it', async (t) => {
    const cluster = await configured(t);
    const { data } = cluster;
    data.agent(3).inAgent(async ({ volumes }) => {
      await volumes.ensure({ name: 'kept', driver: 'local', driverOptions: {}, labels: { [keptLabel]: 'pgdata' } });
    });
    await data.setDisk(3, 'kept', 'STORAGE_USED');
    assert.match(outcomes(await cluster.run())['kept'] ?? '', /set aside/);
    await data.deploy('web', ['kept'], { on: 3 });
    await data.remove('web');
    await data.sim.clock.advance(120_000);
    assert.equal(outcomes(await cluster.run())['kept'], 'node3');
  });

  it('does not wait for a node that goes down during its step', async (t) => {
    const cluster = await configured(t);
    cluster.hangs = (step) => step.action === 'save' && step.requests[0]?.item.name === 'pgdata';
    assert.equal((await cluster.run()).state, 'BACKUP_RUNNING');
    await cluster.data.power(2, 'off');
    await cluster.clock.advance(1000);
    assert.deepEqual(cluster.runs().map(problemOf), ['pgdata: node node2 is down']);
  });

  it('has an event for its start and one for its end', async (t) => {
    const cluster = await configured(t);
    cluster.failingItem = 'pgdata';
    const events = watchBackups(cluster.data.sim.store, t.signal);
    await events.next();
    const first = events.next();
    await cluster.run();
    const seen = [(await first).value, (await events.next()).value] as BackupEvent[];
    assert.deepEqual(
      seen.map(({ type, action, message }) => `${type} ${action} ${message}`),
      ['backup running ', 'backup partial pgdata: broken'],
    );
  });

  it('fails without a manifest, and only the last few failures are kept', async (t) => {
    const cluster = await configured(t, onlyLast);
    const good = await cluster.run();
    cluster.onStep = (_, { action }) => assert.notEqual(action, 'prepare', 'no repository');
    for (let count = 0; count < 7; count += 1) assert.equal((await cluster.run()).error, 'no repository');
    assert.equal(cluster.runs().length, 6);
    assert.deepEqual([...cluster.manifests.keys()], [good.id]);
  });

  it('runs on schedule, once for all missed times, and not while off or restoring', async (t) => {
    const cluster = await configured(t, "--schedule '0 * * * *' --keep-last 99");
    const countAfter = (hours: number): Promise<number> =>
      cluster.clock.advance(hours * hourMs).then(() => cluster.manifests.size);
    assert.equal(await countAfter(2), 2);
    await cluster.elect(5 * hourMs);
    assert.equal(await countAfter(0), 3);
    cluster.isRestoring = true;
    assert.equal(await countAfter(2), 3);
    assert.match(problem(cluster), /late/);
    cluster.isRestoring = false;
    assert.equal(await countAfter(0.1), 4);
    await ok(cluster, 'configure --off');
    const off = await fails(cluster, 'run', /backups are off/);
    assert.equal(await countAfter(3), 4);
    await configureAsTold(cluster, off);
    assert.ok((await countAfter(1)) > 4);
  });

  it('is retried within minutes if it was scheduled, also by the next leader, until one is complete', async (t) => {
    const cluster = await configured(t);
    const nextMs = (): number => overviewOf(cluster.data.sim.store.view()).nextRunAtMs - cluster.clock.now();
    const states = (): string => cluster.runs().map(statusOf).join();
    cluster.onStep = (_, { action }) => assert.notEqual(action, 'prepare', 'no repository');
    await cluster.run();
    for (const minutes of [2, 10, 30]) {
      await cluster.clock.advance(nextMs());
      assert.equal(nextMs(), minutes * 60_000);
      await cluster.elect();
    }
    cluster.onStep = () => undefined;
    await cluster.clock.advance(12 * hourMs);
    assert.equal(states(), 'complete,failed,failed,failed,failed');
    cluster.failingItem = 'pgdata';
    await cluster.clock.advance(nextMs());
    assert.equal(nextMs(), 120_000);
    cluster.failingItem = '';
    await cluster.run();
    assert.ok(nextMs() > 23 * hourMs);
  });

  it('is retried five times for an item that fails for good, and the retries count as one backup', async (t) => {
    const cluster = await configured(t, onlyLast.replace('1', '2'));
    await cluster.run();
    cluster.failingItem = 'pgdata';
    const commits = (): number => cluster.steps.filter((step) => step.endsWith('commit')).length - 1;
    await cluster.clock.advance(overviewOf(cluster.data.sim.store.view()).nextRunAtMs - cluster.clock.now());
    await cluster.clock.advance(23 * hourMs);
    assert.equal(commits(), 6);
    assert.equal(cluster.runs().map(statusOf).join(), 'partial,complete');
    await cluster.clock.advance(48 * hourMs);
    assert.equal(commits(), 8);
  });

  it('stops when a restore begins, and saves no copy that a failed restore has yet to put back', async (t) => {
    const cluster = await configured(t);
    const { store } = cluster.data.sim;
    cluster.saveMs = 60_000;
    await cluster.run();
    cluster.isRestoring = true;
    const items = [{ data: { source: 'pgdata' }, nodeId: 'node2', previousNodeId: 'node2' }];
    await store.update((tx) =>
      tx.create('RESTORE', { status: { phase: 'RESTORE_FAILED', items }, unclean: ['node2'], mayHaveSwapped: true }),
    );
    await cluster.clock.advance(hourMs);
    assert.equal(cluster.manifests.size, 0);
    cluster.isRestoring = false;
    await cluster.clock.advance(hourMs);
    const [run = assert.fail()] = cluster.manifests.values();
    assert.match(outcomes(run)['pgdata'] ?? '', /node2 has not yet put back/);
  });

  it('gives way to any number of restores', async (t) => {
    const cluster = await configured(t);
    cluster.saveMs = 600_000;
    await cluster.run();
    for (let change = 0; change < 6; change += 1) {
      cluster.isRestoring = !cluster.isRestoring;
      await cluster.data.sim.store.update((tx) => tx.create('RESTORE', { status: { phase: 'RESTORE_FAILED' } }));
      await cluster.clock.advance(10_000);
    }
    await cluster.clock.advance(hourMs);
    assert.deepEqual(
      cluster.runs().map(({ state, attempts }) => [state, attempts]),
      [['BACKUP_COMPLETE', 4]],
    );
  });

  it('is finished by the next leader, also if the last one had saved the manifest', async (t) => {
    const cluster = await configured(t);
    cluster.saveMs = 60_000;
    const { id } = await cluster.run();
    await cluster.elect();
    cluster.saveMs = 0;
    cluster.onStep = (_, { action }) => void (action === 'commit' && cluster.leader.stop());
    await cluster.clock.advance(1000);
    assert.equal(cluster.runs()[0]?.manifestId, '');
    await cluster.elect();
    await cluster.clock.advance(1000);
    assert.deepEqual(
      cluster.runs().map((run) => [run.id, run.state, run.attempts]),
      [[id, 'BACKUP_COMPLETE', 2]],
    );
    assert.equal(cluster.steps.filter((step) => step.endsWith('commit')).length, 1);
  });

  it('fails after three attempts that elections have interrupted', async (t) => {
    const cluster = await configured(t);
    cluster.saveMs = 60_000;
    await cluster.run();
    for (const _ of [1, 2, 3]) await cluster.elect().then(() => cluster.clock.advance(1000));
    assert.deepEqual(
      cluster.runs().map(({ state, error }) => [state, error]),
      [['BACKUP_FAILED', 'it was interrupted 3 times']],
    );
  });

  it('has the repository to itself, and is cancelled by --off', async (t) => {
    const cluster = await configured(t);
    cluster.saveMs = 60_000;
    await cluster.run();
    const queued = await cluster.leader.run(newId(), '');
    assert.equal((await cluster.leader.run(newId(), '')).id, queued.id);
    await fails(cluster, 'configure /mnt/usb', /a backup is running/);
    const verified = cluster.leader.verify(100, new AbortController().signal);
    await cluster.clock.advance(1000);
    assert.ok(!cluster.steps.includes('node1 verify'));
    await ok(cluster, 'configure --off');
    await verified;
    await cluster.clock.advance(1000);
    assert.deepEqual(
      cluster.runs().map(({ state }) => state),
      ['BACKUP_FAILED', 'BACKUP_FAILED'],
    );
  });
});

describe('retention', () => {
  it('keeps the last good backup of a failing item until a user removes it', async (t) => {
    const cluster = await configured(t, onlyLast);
    await cluster.run();
    const good = await cluster.run();
    cluster.failingItem = 'pgdata';
    await cluster.run();
    const last = await cluster.run();
    assert.deepEqual([...cluster.manifests.keys()], [good.id, last.id]);
    await fails(cluster, `rm ${good.id}`, /--force/);
    await ok(cluster, `rm --force ${good.id.slice(0, 12)}`);
    assert.deepEqual([...cluster.manifests.keys()], [last.id]);
  });

  it('does not call a repository without backups verified', async (t) => {
    await fails(await configured(t, "--schedule '0 0 1 1 *'"), 'verify', /there is no backup to verify/);
  });

  it('frees space at most once in 20 hours, and with each `backup rm`', async (t) => {
    const cluster = await configured(t, `${onlyLast} --schedule '0 0 1 1 *'`);
    const prunes: boolean[] = [];
    cluster.onStep = (_, step) => step.action === 'forget' && prunes.push(step.prune);
    for (const hours of [24, 0, 19, 2]) await cluster.clock.advance(hours * hourMs).then(() => cluster.run());
    const { id, startedAtMs } = cluster.runs()[0] ?? assert.fail();
    await ok(cluster, 'verify');
    const scrape = new Scrape();
    addBackupMetrics(scrape, cluster.data.sim.store.view());
    const lines = (await scrape.text()).split('\n');
    for (const line of [
      'enabled 1',
      'runs 1',
      `last_success_timestamp_seconds ${startedAtMs / 1000}`,
      'verify_errors 0',
    ])
      assert.ok(lines.includes(`tallship_backup_${line}`), line);
    await ok(cluster, `rm --force ${id}`);
    assert.deepEqual(prunes, [false, true, false, true, true]);
  });

  it('does not count a run that has vanished from the repository', async (t) => {
    const cluster = await configured(t, onlyLast.replace('1', '2'));
    const older = await cluster.run();
    cluster.manifests.delete((await cluster.run()).id);
    await cluster.run();
    assert.ok(cluster.manifests.has(older.id));
    assert.match(await ok(cluster, 'verify --read-data 10%'), /No errors in 2 backups; read 10%/);
    cluster.manifests.delete(older.id);
    await fails(cluster, 'verify', /has disappeared/);
    assert.match(problem(cluster), /failed verification/);
  });
});
