import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { moveVolume } from '../../../manager/api/data/volumes.ts';
import { watchBackups } from '../../../manager/backups/index.ts';
import { isRestoring } from '../../../manager/backups/restore/index.ts';
import { ProxyFeed } from '../../../manager/dispatcher/routes/proxy-feed.ts';
import { adoptCopy, markRestored } from '../../../manager/volumes/index.ts';
import { backupConfigId, describeUnlisted } from '../../../proto/model/backups/backups.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import type { RestoreStep } from '../../../proto/model/backups/restore.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { suggestion } from './cli-cluster.ts';
import { repository, RestoreCluster } from './restore-cluster.ts';

const labels = { [stackLabel]: 'shop' };
const dumps = { ...labels, 'tallship.backup.dump': '["dump"]', 'tallship.backup.restore': '["load"]' };
const onlyDumps = { ...dumps, 'tallship.backup.exclude': 'shop_data' };

/** Stack shop with a database on node 1 and files on node 2, backed up with the row `old` and now holding `new`. */
async function start(t: TestContext): Promise<RestoreCluster> {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  const write = (row: string): void => {
    data.agent(1).disk.rows.set('shop_data', [row]);
    data.agent(2).disk.rows.set('/srv/files', [row]);
  };
  await data.setDisk(1, 'shop_data', 'STORAGE_USED');
  await data.deploy('shop_db', ['shop_data'], { labels });
  await data.deploy('shop_web', ['/srv/files'], { labels, on: 2, ports: [{ targetPort: 80, publishedPort: 80 }] });
  write('old');
  await cluster.backUp();
  write('new');
  return cluster;
}

function seen(cluster: RestoreCluster, stack = 'shop', suffix = ''): string[] {
  return [...cluster.seenBy(`${stack}_db`, `${stack}_data`), ...cluster.seenBy(`${stack}_web`, `/srv/files${suffix}`)];
}

function onFirst(cluster: RestoreCluster, type: RestoreStep['type'], action: () => unknown): void {
  cluster.onStep = (step) => {
    if (step.type !== type) return;
    cluster.onStep = () => undefined;
    action();
  };
}

test('the command shows its plan, restores a volume, and prints an undo that works', async (t) => {
  const cluster = await start(t);
  const { out } = await cluster.tsctl('shop_data --dry-run');
  assert.match(out, /^Restoring volume shop_data from backup \w{12} of 2026-\S+Z \(.* ago\):\n/);
  assert.match(out, /replace volume shop_data on node1, from 0B of files\n {2}restart shop_db for the swap\n$/);
  assert.deepEqual(seen(cluster), ['node1: new', 'node2: new']);
  const generation = cluster.data.sim.store.view().get('VOLUME', 'shop_data')?.generation ?? 0;
  cluster.onStep = ({ type }) => type === 'download' && assert.deepEqual(cluster.data.nodesOf('shop_db'), [1]);
  const { code, err } = await cluster.tsctl('shop_data');
  assert.equal(code, 0, err);
  assert.deepEqual(seen(cluster), ['node1: old', 'node2: new']);
  assert.equal(cluster.data.sim.store.view().get('VOLUME', 'shop_data')?.generation, generation + 1);
  assert.deepEqual(cluster.kept.get(/is kept as volume (\S+)\.$/m.exec(err)?.[1] ?? ''), ['new']);
  const undone = await cluster.restore({ undo: /backup restore --undo (\w+)$/m.exec(err)?.[1] ?? '' });
  assert.deepEqual(
    [seen(cluster), cluster.kept.get(undone.items[0]?.kept ?? '')],
    [['node1: new', 'node2: new'], ['old']],
  );
  const again = await cluster.tsctl(/--undo \w+$/m.exec(err)?.[0] ?? '');
  const [, reversal = ''] =
    /^tsctl: .*already undone; .*restore (--undo \w+)`/.exec(again.err) ?? assert.fail(again.err);
  assert.deepEqual([(await cluster.tsctl(reversal)).code, seen(cluster)], [0, ['node1: old', 'node2: new']]);
  for (const [line, error] of [
    ['', /give one of VOLUME/],
    ['shop_data --as=', /--as is empty/],
    ['shop_data --time yesterday', /invalid time/],
    ['shop', /to restore the stack, use --stack shop/],
    ['--cluster --from /backups', /needs the recovery key/],
    ['--cancel', /has replaced the data already/],
  ] as const)
    assert.match((await cluster.tsctl(line)).err, error);
});

test('a time chooses the newest whole backup before it, and an ID chooses exactly', async (t) => {
  const cluster = await start(t);
  const [first = assert.fail()] = cluster.bucket.runs;
  const [second, partial] = [await cluster.backUp(), await cluster.backUp('/srv/files')];
  const plan = (request: object): Promise<{ backupId: string; warnings: string[] }> =>
    cluster.begin({ dryRun: true, stack: 'shop', ...request });
  assert.equal((await plan({ atMs: second.startedAtMs })).backupId, second.id);
  assert.equal((await plan({ atMs: second.startedAtMs - 1 })).backupId, first.id);
  assert.equal((await plan({ stack: '', source: 'shop_data' })).backupId, partial.id);
  const { backupId, warnings } = await plan({});
  assert.equal(backupId, second.id);
  assert.match(
    warnings.join(),
    new RegExp(`${partial.id.slice(0, 12)} is newer \\(\\S+Z\\), but lacks \\S+; restore the rest`),
  );
  assert.match(
    (await plan({ backup: partial.id.slice(0, 12) })).warnings.join(),
    /does not have \/srv\/files: the disk/,
  );
  await assert.rejects(
    plan({ atMs: first.startedAtMs - 1 }),
    /no backup of stack shop is that old; the oldest is from/,
  );
  await assert.rejects(plan({ backup: 'none' }), /no such backup/);
  await assert.rejects(plan({ stack: 'other' }), /no backup has any service or data of stack other/);
});

const faults: Record<string, (cluster: RestoreCluster) => unknown> = {
  'a node loses power': ({ data }) => data.agent(2).powerOff(),
  'the leader changes': (cluster) => cluster.elect(),
  'a user cancels': ({ requests }) => requests.cancel('', 'test').catch(() => undefined),
  'an agent refuses': () => {
    throw new AppError('failedPrecondition', 'not enough space');
  },
};

for (const [name, fault] of Object.entries(faults)) {
  test(`a stack has all of the backup or none of it if ${name} after any step`, async (t) => {
    for (const type of ['download', 'swap', 'finish'] as const) {
      const cluster = await start(t);
      onFirst(cluster, type, () => fault(cluster));
      const { id } = await cluster.restore({ stack: 'shop' }, 15_000);
      const row = type === 'finish' || name.includes('leader') ? 'old' : 'new';
      assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), [`node1: ${row}`], type);
      if (!cluster.data.agent(2).isOn) await cluster.data.power(2, 'on');
      assert.deepEqual(seen(cluster), [`node1: ${row}`, `node2: ${row}`], type);
      const view = cluster.data.sim.store.view();
      const { unclean, repository: credentials } = view.get('RESTORE', id) ?? assert.fail();
      assert.deepEqual([unclean, credentials, isRestoring(view)], [[], undefined, false]);
    }
  });
}

test('a restore has an event for its start and one for its end', async (t) => {
  const cluster = await start(t);
  const seenEvents: string[] = [];
  void (async () => {
    for await (const { type, action, message } of watchBackups(cluster.data.sim.store, t.signal))
      if (type !== undefined) seenEvents.push(`${type} ${action} ${message}`);
  })().catch(() => undefined);
  await cluster.restore({ source: 'shop_data' });
  onFirst(cluster, 'download', () => faults['an agent refuses']?.(cluster));
  await cluster.restore({ stack: 'shop' });
  assert.deepEqual(seenEvents, [
    'restore running volume shop_data',
    'restore complete volume shop_data',
    'restore running stack shop',
    'restore failed stack shop: not enough space',
  ]);
});

test('a second restore and a move are refused while one is under way', async (t) => {
  const cluster = await start(t);
  await cluster.begin({ source: 'shop_data' });
  await assert.rejects(cluster.begin({ stack: 'shop' }), /volume shop_data is being restored; follow it/);
  const move = { id: 'm1', source: 'shop_data', node: 'node3', from: '', force: false, cancel: false };
  await assert.rejects(moveVolume(cluster.data.sim.store, move), /being restored/);
  await cluster.data.settle();
  await moveVolume(cluster.data.sim.store, move);
  await assert.rejects(cluster.begin({ source: 'shop_data' }), /is being moved/);
});

test('the data of a lost node is restored together elsewhere, and the node keeps a stale copy', async (t) => {
  const cluster = await start(t);
  const { data } = cluster;
  await data.deploy('shop_db', ['shop_data', 'shop_log'], { labels });
  data.agent(1).disk.rows.set('shop_log', ['log']);
  await cluster.backUp();
  data.agent(1).disk.rows.set('shop_data', ['newest']);
  await data.power(1, 'off');
  data.assertWaits(
    'shop_db',
    /or restore the newest of 2 backups \(\d+s old at the failure\) with `tsctl backup restore shop_data`/,
  );
  const { id, warnings } = await cluster.restore({ source: 'shop_data' });
  assert.match(warnings.join(), /volume shop_log is used with shop_data on node1, and is restored too/);
  await assert.rejects(cluster.begin({ undo: id }), /is on node1, which is down/);
  await data.power(1, 'on');
  assert.deepEqual(
    [...cluster.seenBy('shop_db', 'shop_data'), ...cluster.seenBy('shop_db', 'shop_log')],
    ['node3: new', 'node3: log'],
  );
  assert.deepEqual(
    data.copies().filter((copy) => copy.startsWith('shop_data')),
    ['shop_data node1 stale', 'shop_data node3 active'],
  );
  await cluster.restore({ undo: id });
  assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), ['node1: newest']);
});

test('a service that is tied to a lost node needs --to', async (t) => {
  const cluster = await start(t);
  await cluster.data.power(2, 'off');
  await assert.rejects(cluster.begin({ source: '/srv/files' }), /node1 does not match node.hostname==node2.* --to/);
  await cluster.restore({ source: '/srv/files', node: 'node3' });
  await cluster.data.deploy('shop_web', ['/srv/files'], { labels });
  assert.deepEqual(cluster.seenBy('shop_web', '/srv/files'), ['node3: old']);
});

test('a rehearsal runs beside the original, and a removed stack comes back', async (t) => {
  const cluster = await start(t);
  const { data } = cluster;
  await assert.rejects(cluster.begin({ source: 'shop_data', name: '/srv/files/x' }), /service shop_web uses/);
  const tasks = data.agent(1).running();
  const { warnings } = await cluster.restore({ stack: 'shop', name: 'trial' });
  assert.match(
    warnings.join(),
    /backed up like any stack, until you run `tsctl stack rm --volumes trial` and delete its directories/,
  );
  assert.deepEqual(seen(cluster, 'trial', '-trial'), ['node1: old', 'node2: old']);
  assert.deepEqual(seen(cluster), ['node1: new', 'node2: new']);
  assert.equal(data.agent(1).running()[0]?.id, tasks[0]?.id);
  await assert.rejects(cluster.begin({ stack: 'shop', name: 'trial' }), /stack trial exists/);
  for (const name of ['shop_db', 'shop_web']) await data.remove(name);
  await cluster.backUp();
  await data.deploy('squatter', [], { ports: [{ targetPort: 80, publishedPort: 80 }] });
  await assert.rejects(cluster.begin({ stack: 'shop' }), /port 80/);
  await data.remove('squatter');
  const { created } = await cluster.restore({ stack: 'shop' });
  assert.deepEqual(
    [created, seen(cluster)],
    [
      ['service shop_db', 'service shop_web'],
      ['node1: new', 'node2: new'],
    ],
  );
});

test('a dump is loaded by a copy without a network, and a failed load changes nothing', async (t) => {
  const cluster = await start(t);
  await cluster.data.deploy('shop_db', ['shop_data'], {
    labels: onlyDumps,
    task: { networks: [{ network: 'net' }] },
  });
  await cluster.backUp();
  cluster.data.agent(1).disk.rows.set('shop_data', ['newest']);
  onFirst(cluster, 'load', () => faults['an agent refuses']?.(cluster));
  assert.match((await cluster.restore({ source: 'shop_data' })).error, /not enough space/);
  assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), ['node1: newest']);
  let running: unknown[] = [];
  onFirst(cluster, 'load', () => {
    running = cluster.data
      .agent(1)
      .running()
      .map(({ spec }) => [spec.networks.length, spec.container.mounts[0]?.volumeOptions['device']]);
  });
  await cluster.restore({ source: 'shop_data' });
  assert.deepEqual(running, [
    [1, undefined],
    [0, '/staging/shop_data'],
  ]);
  assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), ['node1: new']);
  assert.equal(cluster.data.sim.store.view().count('SERVICE'), 2);
});

test('a cluster comes back on fewer hosts, no service starts before its data, and backups stay paused', async (t) => {
  const old = await start(t);
  await old.data.sim.store.update((tx) => {
    tx.patch('NODE', 'node2', { spec: { role: 'WORKER', availability: 'ACTIVE', labels: { disk: 'ssd' } } });
    tx.patch('CLUSTER', 'c', { spec: { ...(tx.view.cluster() ?? assert.fail()).spec, taskHistory: 2 } });
    tx.put('NOTIFY_TARGET', { id: 'chat', spec: { name: 'chat', type: 'slack' } });
    tx.put('INGRESS_SETTINGS', { id: 'ingress', spec: { acmeDirectory: 'https://ca.test/dir' } });
    tx.put('ACME_ACCOUNT', { id: 'https://ca.test/dir', key: 'account key' });
    tx.patch('CLUSTER', tx.view.cluster()?.id ?? '', { delegated: { stacks: ['shop*'], domains: [], grants: [] } });
    tx.put('CERTIFICATE', { id: 'own/shop', names: ['shop.test'], key: 'key' });
    tx.create('SECRET', { spec: { name: 'unused', data: Buffer.from('text') } });
  });
  await old.data.deploy('cache', ['cache'], { task: { placement: { constraints: ['node.labels.disk==ssd'] } } });
  await old.data.deploy('migration', [], { mode: 'REPLICATED_JOB' });
  await old.data.deploy('shop_idle', [], { labels });
  await old.data.sim.store.update((tx) =>
    tx.patch('SERVICE', tx.view.byName('SERVICE', 'shop_idle')?.id ?? '', { stopped: true }),
  );
  old.data.agent(2).disk.rows.set('cache', ['cached']);
  await old.backUp();

  const cluster = await RestoreCluster.start(t, old.bucket);
  const { store } = cluster.data.sim;
  for (const node of [1, 2]) await cluster.data.power(node, 'off');
  await store.update((tx) => ['node1', 'node2'].map((id) => tx.remove('NODE', id)));
  await assert.rejects(cluster.begin({ cluster: true }), /this cluster has no backups; name a repository with --from/);
  await assert.rejects(
    cluster.begin({ cluster: true, repository: { ...repository, recoveryKey: 'x' } }),
    /key does not open/,
  );
  const services: number[] = [];
  cluster.onStep = ({ type }) => type !== 'finish' && services.push(store.view().count('SERVICE'));
  const { error, warnings } = await cluster.restore({ cluster: true, repository });
  assert.deepEqual([error, Math.max(...services)], ['', 0]);
  assert.deepEqual(
    [...seen(cluster), ...cluster.seenBy('cache', 'cache')],
    ['node3: new', 'node3: new', 'node3: cached'],
  );
  assert.match(
    warnings.join(),
    /migration is not created.*shop_web gets the constraint node.hostname==node3.*slack notification target chat is not restored.*stay paused/,
  );
  const view = store.view();
  assert.deepEqual(view.get('NODE', 'node3')?.spec.labels, { disk: 'ssd' });
  assert.deepEqual([view.cluster()?.spec.taskHistory, view.byName('SERVICE', 'shop_idle')?.stopped], [2, true]);
  assert.equal(Buffer.from(view.byName('SECRET', 'unused')?.spec.data ?? []).toString(), 'text');
  const directory = view.get('INGRESS_SETTINGS', 'ingress')?.spec.acmeDirectory ?? '';
  assert.equal(view.get('ACME_ACCOUNT', directory)?.key, 'account key');
  assert.deepEqual(view.cluster()?.delegated?.stacks, ['shop*']);
  assert.equal(view.lookup('CERTIFICATE', 'name', 'shop.test')[0]?.key, 'key');
  assert.deepEqual(
    [view.list('BACKUP_CONFIG')[0]?.paused, view.count('BACKUP_RUN')],
    ['the cluster was restored from a backup', 2],
  );
});

test('a restored secret is still known to have been rotated', async (t) => {
  const old = await start(t);
  const secret = { spec: { name: 'key', data: Buffer.from('new') }, rotation: { name: 'key', number: 2 } };
  await old.data.sim.store.update((tx) => void tx.create('SECRET', secret));
  await old.backUp();
  const cluster = await RestoreCluster.start(t, old.bucket);
  await cluster.restore({ cluster: true, repository });
  assert.equal(cluster.data.sim.store.view().byName('SECRET', 'key')?.rotation?.number, 2);
});

test("a restored stack has its domain's password, and a copy of it has no domain", async (t) => {
  const old = await RestoreCluster.start(t);
  const spec = { name: 'shop_users', labels, data: Buffer.from('ada:hunter2') };
  await old.data.sim.store.update((tx) => {
    tx.create('SECRET', { spec });
    tx.create('NETWORK', { spec: { name: 'shop_default', labels, driver: 'overlay' } });
  });
  const domain = { 'tallship.domain': 'a.test', 'tallship.domain.port': '80', 'tallship.domain.password': spec.name };
  const network = old.data.sim.store.view().byName('NETWORK', 'shop_default')?.id ?? '';
  const task = { container: { image: 'web' }, networks: [{ network }] };
  await old.data.sim.create({ name: 'shop_web', replicas: 1, labels: { ...labels, ...domain }, task });
  await old.backUp();
  const cluster = await RestoreCluster.start(t, old.bucket);
  const { store } = cluster.data.sim;
  await store.update((tx) => {
    tx.patch('CLUSTER', 'c', { formatVersion: 4 });
    for (const { id, description } of tx.view.list('NODE')) {
      const capabilities = [...description.capabilities, ...formatCapabilities];
      tx.patch('NODE', id, { description: { ...description, capabilities } });
    }
  });
  await cluster.restore({ stack: 'shop', repository }, 60_000);
  const copy = await cluster.restore({ stack: 'shop', name: 'trial', repository }, 60_000);
  assert.match(copy.warnings.join(), /trial_web does not get its domains/);
  assert.ok(store.view().byName('SERVICE', 'trial_web'));
  const { feed } = ProxyFeed.build(store.view());
  assert.deepEqual(
    feed.list('ingressServices').map(({ name, rules }) => [name, rules?.logins?.digests.length]),
    [['shop_web', 1]],
  );
});

test("a restored cluster has its stacks' variables, and keeps those that are newer", async (t) => {
  const old = await start(t);
  const inputs = { variables: { A: 'a' }, envFiles: [], blanks: [], fromFiles: [] };
  await old.data.sim.store.update((tx) => tx.put('STACK', { id: 'shop', variables: { A: 'a', B: 'old' }, inputs }));
  await old.backUp();
  const cluster = await RestoreCluster.start(t, old.bucket);
  const { store } = cluster.data.sim;
  await store.update((tx) => tx.put('STACK', { id: 'shop', variables: { B: 'new' } }));
  const { warnings } = await cluster.restore({ cluster: true, repository });
  assert.match(warnings.join(), /the stored variables B of stack shop differ from the backup's/);
  assert.partialDeepStrictEqual(store.view().get('STACK', 'shop'), { variables: { A: 'a', B: 'new' }, inputs });
});

test('a cluster can be restored without an item that fails, and its stack later', async (t) => {
  const old = await start(t);
  await old.data.deploy('blog', ['posts'], { on: 3 });
  old.data.agent(3).disk.rows.set('posts', ['post']);
  await old.backUp();
  const cluster = await RestoreCluster.start(t, old.bucket);
  cluster.onStep = (step) => {
    if (step.type === 'download' && step.item.data.source === 'shop_data')
      throw new AppError('failedPrecondition', 'damaged');
  };
  const whole = { cluster: true, repository };
  assert.equal((await cluster.restore(whole)).error, 'shop_data: damaged; to restore the rest, add --skip shop_data');
  await assert.rejects(cluster.begin({ ...whole, skip: ['shop_date'] }), /has no data of shop_date/);
  assert.match((await cluster.tsctl('--stack shop --skip shop_data')).err, /--skip needs --cluster/);
  const { error, created, warnings } = await cluster.restore({ ...whole, skip: ['shop_data'] });
  assert.match(warnings.join(), /shop_web is not created, because shop_data is left out with --skip/);
  assert.doesNotMatch(warnings.join(), /lacks|does not have/);
  assert.deepEqual([error, created], ['', ['service blog']]);
  cluster.onStep = () => undefined;
  await cluster.restore({ stack: 'shop' });
  assert.deepEqual(seen(cluster), ['node1: new', 'node2: new']);
});

test('a restored cluster lists all backups of the original, and none of other clusters', async (t) => {
  const old = await start(t);
  const [first, last] = [old.bucket.runs[0] ?? assert.fail(), await old.backUp()];
  old.bucket.runs.push({ ...last, id: 'staging', clusterId: 'staging' });
  const cluster = await RestoreCluster.start(t, old.bucket);
  const { store } = cluster.data.sim;
  const request = { cluster: true, repository, backup: last.id };

  const interrupt = new AbortController();
  cluster.onStep = (step) => {
    if (step.type !== 'runs' || step.prefix !== '') return;
    interrupt.abort();
    throw new AppError('cancelled', 'the call was cancelled');
  };
  await assert.rejects(cluster.begin(request, interrupt.signal), { name: 'AbortError' });
  assert.equal(store.view().count('RESTORE'), 0);
  const { warnings } = await cluster.begin({ ...request, dryRun: true });
  assert.match(warnings.join(), /other backups cannot be listed: the call was cancelled/);

  cluster.onStep = () => undefined;
  assert.equal((await cluster.restore(request)).error, '');
  const listed = store.view().list('BACKUP_RUN');
  assert.deepEqual(new Set(listed.map(({ id }) => id)), new Set([first.id, last.id]));
  assert.equal(store.view().list('BACKUP_CONFIG')[0]?.unlistedRuns, 1);
});

test('an interrupt after the question says how to learn whether the restore had begun', async (t) => {
  const cluster = await start(t);
  const interrupt = new AbortController();
  let plans = 0;
  cluster.onStep = ({ type }) => type === 'state' && ++plans === 2 && interrupt.abort();
  const { err } = await cluster.tsctl('--stack shop', { signal: interrupt.signal });
  assert.match(err, /^Interrupted. `tsctl backup restore --wait` tells/m);
  // The leader may or may not have seen the interrupt in time.
  const { err: outcome } = await cluster.run(suggestion(err, 'backup restore'));
  assert.match(outcome, seen(cluster)[0] === 'node1: old' ? /Restored stack shop/ : /there has been no restore/);
});

test("a new cluster with the old one's repository names a backup that fits, and restores it by ID", async (t) => {
  const old = await start(t);
  const { id } = await old.backUp();
  const cluster = await RestoreCluster.start(t, old.bucket);
  const { store } = cluster.data.sim;
  await store.update((tx) => tx.put('BACKUP_CONFIG', { id: backupConfigId, ...repository }));
  for (const scope of [{ cluster: true }, { stack: 'shop' }, { source: 'shop_data' }])
    await assert.rejects(cluster.begin(scope), new RegExp(`cluster old made one at .* --backup ${id}$`));
  await assert.rejects(cluster.begin({ source: 'shop_date' }), /no backup has volume shop_date/);
  assert.equal((await cluster.restore({ cluster: true, backup: id })).error, '');
  assert.deepEqual(seen(cluster), ['node1: new', 'node2: new']);
  assert.deepEqual([store.view().list('BACKUP_CONFIG')[0]?.paused, store.view().count('BACKUP_RUN')], ['', 2]);
});

test("a new cluster's own empty backups do not hide the old cluster's", async (t) => {
  const old = await start(t);
  const { id } = await old.backUp();
  const cluster = await RestoreCluster.start(t, old.bucket);
  const scopes = [{ cluster: true }, { stack: 'shop' }, { source: 'shop_data' }];
  const blank = await cluster.backUp();
  for (const scope of scopes) await assert.rejects(cluster.begin(scope), new RegExp(`--backup ${id}$`));
  await assert.rejects(cluster.begin({ stack: 'shop', backup: blank.id }), /does not have any service or data/);

  await cluster.data.setDisk(1, 'shop_data', 'STORAGE_USED');
  await cluster.data.deploy('shop_db', ['shop_data'], { labels });
  const empty = await cluster.backUp();
  await cluster.data.sim.store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { unlistedRuns: 2 }));
  for (const scope of scopes) {
    const { backupId, warnings } = await cluster.begin({ ...scope, dryRun: true });
    assert.equal(backupId, empty.id);
    assert.match(warnings.join(), new RegExp(`an unlisted backup fits too: .* --backup ${id} to use it`));
  }

  const { out } = await cluster.run(suggestion(describeUnlisted(2), 'backup restore'));
  assert.match(out, new RegExp(`--backup ${id}`));

  cluster.onStep = ({ type }) => assert.notEqual(type, 'runs');
  assert.equal((await cluster.begin({ source: 'shop_data', dryRun: true })).backupId, empty.id);
  cluster.onStep = (step) => {
    if (step.type === 'runs' && 'lost'.startsWith(step.prefix) && !step.skipsLost)
      throw new AppError('failedPrecondition', 'its list of contents is lost');
  };
  await assert.rejects(cluster.begin({ source: 'shop_data', backup: 'lost' }), /list of contents is lost/);
  assert.equal((await cluster.restore({ source: 'shop_data', backup: id })).error, '');
  assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), ['node1: new']);
});

test('a stack that does not start after a restore hides neither the other stacks nor the next step', async (t) => {
  const old = await start(t);
  for (const stack of ['alpha', 'zeta'])
    await old.data.sim.create({
      name: `${stack}_app`,
      labels: { [stackLabel]: stack },
      replicas: 1,
      task: { container: { image: 'unpullable' } },
    });
  await old.backUp();
  const cluster = await RestoreCluster.start(t, old.bucket);
  await cluster.data.sim.store.update((tx) => tx.put('BACKUP_CONFIG', { id: backupConfigId, ...repository }));
  const { code, err } = await cluster.tsctl(`--cluster --backup ${old.bucket.runs.at(-1)?.id}`);
  assert.equal(code, 1, err);
  assert.match(err, /^Stack shop is running\.$/m);
  assert.match(err, /stack alpha did not start: .*stack zeta did not start: .*another restore would replace the data/);
});

test("a lost node's copy never takes the place of another replica's", async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('agent', ['state'], { mode: 'GLOBAL', replicas: 0 });
  const write = (row: string): void =>
    [1, 2, 3].forEach((node) => data.agent(node).disk.rows.set('state', [row + node]));
  write('old');
  await cluster.backUp();
  write('new');
  await data.power(1, 'off');
  const { warnings } = await cluster.restore({ source: 'state' });
  assert.match(warnings.join(), /the copy of volume state from node1 is left out/);
  await data.power(1, 'on');
  assert.deepEqual(cluster.seenBy('agent', 'state'), ['node1: new1', 'node2: old2', 'node3: old3']);
});

test('the command asks on a terminal, and can cancel and follow a restore', async (t) => {
  const cluster = await start(t);
  const refused = await cluster.tsctl('shop_data', { interactive: true, stdin: 'n\n' });
  assert.match(refused.err, /Continue\?.*nothing was restored/s);
  assert.equal(cluster.data.sim.store.view().count('RESTORE'), 0);
  cluster.stepMs = 3_600_000;
  await cluster.begin({ source: 'shop_data' });
  await cluster.data.settle();
  cluster.stepMs = 0;
  const { code, err } = await cluster.tsctl('--cancel');
  assert.deepEqual([code, err], [0, 'The restore has ended; no data was replaced.\n']);
  assert.match((await cluster.tsctl('--wait')).err, /volume shop_data: it was cancelled; no data was replaced/);
  assert.deepEqual(seen(cluster), ['node1: new', 'node2: new']);
});

test('a removed stack is not created without all its data, and loses a constraint that no node meets', async (t) => {
  const cluster = await start(t);
  await cluster.data.deploy('shop_gpu', [], { labels, task: { placement: { constraints: ['node.labels.gpu==yes'] } } });
  const [whole, partial] = [await cluster.backUp(), await cluster.backUp('shop_data')];
  for (const name of ['shop_db', 'shop_web', 'shop_gpu']) await cluster.data.remove(name);
  const { created, warnings } = await cluster.begin({ stack: 'shop', backup: partial.id, dryRun: true });
  assert.deepEqual(created, []);
  assert.match(warnings.join(), /service shop_web is not created, because the backup lacks shop_data/);
  const restored = await cluster.restore({ stack: 'shop', backup: whole.id });
  assert.match(restored.warnings.join(), /shop_gpu loses the constraint node.labels.gpu==yes/);
  assert.equal(cluster.data.nodesOf('shop_gpu').length, 1);
});

test('a dump whose saved command fails can be loaded with another one', async (t) => {
  const cluster = await start(t);
  await cluster.data.deploy('shop_db', ['shop_data'], { labels: onlyDumps });
  await cluster.backUp();
  cluster.onStep = (step) => {
    if (step.type === 'load' && step.command.at(-1) !== 'load --db=a')
      throw new AppError('failedPrecondition', 'the restore command exited with 1');
  };
  assert.match((await cluster.restore({ source: 'shop_data' })).error, /with --load 'shop_db=COMMAND'/);
  assert.match((await cluster.tsctl('shop_data --load web=load')).err, /service web; it has dumps for shop_db/);
  assert.match((await cluster.tsctl('shop_data --load shop_db=')).err, /takes SERVICE=COMMAND/);
  const { code, err } = await cluster.tsctl("shop_data --load 'shop_db=load --db=a'");
  assert.equal(code, 0, err);
});

test('a load that is cut off starts again on empty directories', async (t) => {
  const cluster = await start(t);
  await cluster.data.deploy('shop_db', ['shop_data'], { labels: onlyDumps });
  await cluster.backUp();
  const steps: string[] = [];
  cluster.onStep = ({ type }) => {
    if (type !== 'state' && steps.push(type) === 2) throw new AppError('unavailable', 'the agent has restarted');
  };
  await cluster.restore({ source: 'shop_data' });
  assert.deepEqual(steps, ['clear', 'load', 'clear', 'load', 'seal', 'swap', 'finish']);
});

test('an undo refuses a stale copy that has been in use since, and a restored snapshot repeats no restore', async (t) => {
  const cluster = await start(t);
  const { data } = cluster;
  const { id } = await cluster.restore({ source: 'shop_data', node: 'node3' });
  await data.remove('shop_db');
  await data.sim.store.update((tx) => adoptCopy(tx, 'shop_data', tx.get('NODE', 'node1') ?? assert.fail()));
  await data.settle();
  await cluster.restore({ source: 'shop_data', node: 'node3' });
  await assert.rejects(cluster.begin({ undo: id }), /node1 no longer has the previous data/);
  await cluster.begin({ source: '/srv/files' });
  await data.sim.store.update(markRestored);
  await data.settle();
  assert.deepEqual(data.agent(2).disk.rows.get('/srv/files'), ['new']);
});

test('only the last 20 restores can be undone', async (t) => {
  const cluster = await start(t);
  const ids: string[] = [];
  while (ids.length < 21) ids.push((await cluster.restore({ source: 'shop_data' }, 3000)).id);
  await assert.rejects(cluster.begin({ undo: ids[0] ?? '' }), /no such restore/);
  assert.equal((await cluster.restore({ undo: ids[1] ?? '' })).error, '');
});
