/** The risks that need services and data, and what `tsctl status` does with risks. Each suggested command is typed as it is printed. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Outcome } from '../../../cli/testing/run-tsctl.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { listData } from '../../../manager/protection/index.ts';
import type { ClientCredentialInput } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { oneOffLabel } from '../../../proto/model/services/service-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { queue, queueOf } from './anonymous-queue.ts';
import { BackupCluster } from './backup-cluster.ts';
import { attachCli, suggestion } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { follow } from './follow-advice.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

const dayMs = 24 * 3600_000;
const mebibyte = 1024 ** 2;

/** Runs the health checks on a cluster, and waits until a new leader's list is complete. */
async function watch(t: TestContext, data: DataCluster) {
  const { sim } = data;
  const notified = await Notified.start(t, sim.store, sim.clock, sim);
  await sim.clock.advance(31_000);
  const tsctl = async (line: string, credential?: ClientCredentialInput): Promise<Outcome> => {
    const services = { Notifications: notificationsService(sim.store, () => notified.detector) };
    const cli = await attachCli(sim, services, undefined, {}, credential);
    const outcome = await cli.tsctl(line);
    await cli.stop();
    return outcome;
  };
  const type = async (command: string): Promise<void> => {
    const { code, err } = await tsctl(command.replace(/^tsctl /, ''));
    assert.equal(code, 0, `${command}: ${err}`);
  };
  const entries = (): OpenProblem[] => [...notified.problems(), ...notified.risks()];
  const listed = async (seconds = 11): Promise<string[]> => {
    await sim.clock.advance(seconds * 1000);
    return entries().map(({ severity, kind, object }) => `${severity} ${kind} ${object}`);
  };
  const entry = (kind: string): OpenProblem => entries().find((one) => one.kind === kind) ?? assert.fail(`no ${kind}`);
  return { notified, tsctl, type, listed, entry };
}

/** Deploys a service of a stack on node 1, and writes to its volumes. */
async function deployData(data: DataCluster, stack: string, volumes: readonly string[], labels = {}): Promise<void> {
  await data.deploy(`${stack}_db`, volumes, { on: 1, labels: { [stackLabel]: stack, ...labels } });
  for (const volume of volumes) await data.setDisk(1, volume, 'STORAGE_USED');
}

test('a risk leaves the exit code and the JSON alone, and stays acknowledged until it gets worse or ends', async (t) => {
  const data = await DataCluster.start(t);
  await deployData(data, 'shop', ['shop_a']);
  const { notified, tsctl, type, listed } = await watch(t, data);
  const json = async (flags: string): Promise<unknown> => {
    const { code, out } = await tsctl(`status -o json${flags}`);
    const rows = JSON.parse(out) as (OpenProblem & { acknowledged?: boolean })[];
    return [code, ...rows.map(({ severity, kind, acknowledged = false }) => `${severity} ${kind} ${acknowledged}`)];
  };
  const { code, out } = await tsctl('status');
  assert.match(
    `${code} ${out}`,
    /^0 △ risk: stack shop has data without a backup [^]*\n1 risk found.\nNo problems found.\n$/,
  );
  assert.deepEqual([await json(''), await json(' --strict')], [[0], [1, 'risk no-backup false']]);
  const printed = (text: string, label: string): string =>
    new RegExp(`^  ${label}: (.*)`, 'm').exec(text)?.[1] ?? assert.fail(text);
  await type(printed(out, 'run'));
  const accept = printed(out, 'or accept it');
  await type(accept);
  await notified.elect();
  assert.deepEqual(await listed(31), []);
  assert.match((await tsctl('status')).out, /^1 entry is acknowledged; .*\nNo problems found.\n$/);
  assert.deepEqual([await json(' --strict'), await json(' --all')], [[0], [0, 'risk no-backup true']]);
  await type(printed((await tsctl('status --all')).out, 'to list it again'));
  assert.deepEqual(await listed(0), ['risk no-backup shop']);
  await type(accept);
  await deployData(data, 'shop', ['shop_a', 'shop_b']);
  assert.deepEqual(await listed(), ['risk no-backup shop']);
  await type(accept);
  await deployData(data, 'shop', ['shop_a', 'shop_b'], { 'tallship.backup': 'false' });
  assert.deepEqual(await listed(31), []);
  await deployData(data, 'shop', ['shop_a']);
  assert.deepEqual(await listed(), ['risk no-backup shop']);
  assert.match((await tsctl('status ack no-backup/blog')).err, /no problem or risk is called no-backup\/blog/);
});

test('during a problem, an unrelated risk is only counted', async (t) => {
  const data = await DataCluster.start(t);
  await deployData(data, 'shop', ['shop_a']);
  const { tsctl, listed } = await watch(t, data);
  await data.power(2, 'off');
  assert.ok((await listed(60)).includes('risk no-backup shop'));
  const { code, out } = await tsctl('status');
  assert.match(`${code} ${out}`, /^1 [^]*\n1 risk found.\n1 problem found.\n$/);
  assert.doesNotMatch(out, /without a backup/);
  assert.match((await tsctl('status --all')).out, /without a backup/);
});

test("a one-off command that mounts a stack's volume adds no risk", async (t) => {
  const data = await DataCluster.start(t);
  await deployData(data, 'shop', ['shop_data']);
  await data.deploy('shop_db-run-1', ['shop_data'], { on: 1, labels: { [oneOffLabel]: 'shop' } });
  const { listed } = await watch(t, data);
  assert.deepEqual(await listed(), ['risk no-backup shop']);
});

test('a limited credential sees only the risks of its stacks, and acknowledges none', async (t) => {
  const data = await DataCluster.start(t);
  for (const stack of ['shop', 'blog']) await deployData(data, stack, [`${stack}_data`]);
  const { tsctl, listed } = await watch(t, data);
  const deployer = { role: 'deployer', scope: { stacks: ['shop'] } };
  const { out, err } = await tsctl('status --all', deployer);
  assert.match(out, /stack shop has data without a backup[^]*\n1 risk found/);
  assert.doesNotMatch(out + err, /blog|status ack/);
  assert.equal((await tsctl('status ack no-backup/shop', deployer)).code, 1);
  assert.deepEqual((await listed(0)).toSorted(), ['risk no-backup blog', 'risk no-backup shop']);
});

test('a format 4 cluster lists risks but stores none, and its targets get them only if they ask', async (t) => {
  const data = await DataCluster.start(t, 'mixed');
  const { store } = data.sim;
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 4 }));
  await deployData(data, 'shop', ['shop_a']);
  const { notified, tsctl, type, listed } = await watch(t, data);
  const set = (name: string, flags = ''): string => `cluster notify set ${flags}${name} http://127.0.0.1/${name}`;
  await type(set('old'));
  for (const line of ['status ack no-backup/shop', set('old', '--risks ')])
    assert.match((await tsctl(line)).err, /the managers are too old/);
  assert.deepEqual([await listed(301), store.view().count('PROBLEM')], [['risk no-backup shop'], 0]);
  await data.upgrade();
  for (const line of [set('old'), set('new'), set('quiet', '--no-risks ')]) await type(line);
  await listed(301);
  const told = (): string[] => ['old', 'new', 'quiet'].filter((name) => notified.payloads(name).length > 0);
  assert.deepEqual(told(), ['new']);
  await type(set('old', '--risks '));
  await listed(1);
  assert.deepEqual(told(), ['old', 'new']);
  assert.partialDeepStrictEqual(notified.payloads('old'), [{ event: 'started', kind: 'no-backup', isRisk: true }]);
});

test('backups that are missing, on the same host, off, paused or out of reach are listed', async (t) => {
  const backups = await BackupCluster.start(t);
  const { data } = backups;
  const { store } = data.sim;
  await deployData(data, 'shop', ['shop_a', 'shop_b']);
  const { tsctl, listed, entry } = await watch(t, data);
  const type = async (command: string): Promise<void> => {
    const { code, err } = await backups.tsctl(command.replace(/^tsctl backup /, ''));
    assert.equal(code, 0, `${command}: ${err}`);
  };
  assert.equal(entry('no-backup').cause, 'backups are not set up, so none has volume shop_a, volume shop_b');
  await type('configure /mnt/backups');
  assert.deepEqual(await listed(), ['risk no-backup shop', 'risk backup-on-same-host shop']);
  await type(entry('no-backup').command);
  assert.deepEqual(await listed(), ['risk backup-on-same-host shop']);
  backups.disks.clear();
  backups.disks.set('node2', 'usb');
  await type('configure /mnt/backups');
  assert.deepEqual(await listed(), []);
  await type('configure --off');
  assert.deepEqual(await listed(1), ['risk backup-paused backups']);
  await store.update((tx) =>
    tx.patch('BACKUP_CONFIG', 'backups', { paused: 'the cluster was restored from a backup' }),
  );
  const { code, out } = await tsctl('status');
  assert.match(`${code} ${out}`, /^1 ! backups are paused [^]*1 problem found/);
  await type(entry('backup-paused').command);
  assert.deepEqual(await listed(1), []);
  await data.power(2, 'off');
  assert.deepEqual(await listed(20), ['critical node-down node2', 'warning backup-unreachable backups']);
  assert.equal(entry('backup-unreachable').causedBy, 'node-down/node2');
  await store.update((tx) => tx.remove('NODE', 'node2'));
  assert.deepEqual(await listed(), ['warning backup-unreachable backups']);
  assert.match(entry('backup-unreachable').cause, /is no longer in the cluster/);
});

test('lost writes are listed from the failover until their diverged volume is deleted', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { 'tallship.backup': 'false' } });
  const { notified, listed, entry } = await watch(t, cluster);
  cluster.write(1, 'late');
  await cluster.power(1, 'off');
  await cluster.wait(10);
  await cluster.promote({ isConfirmed: true });
  await cluster.wait(20);
  assert.match(entry('lost-writes').wait ?? '', /when node1 works again/);
  await cluster.power(1, 'on');
  await notified.elect();
  const name = cluster.record().lastFailover?.divergedVolume;
  assert.deepEqual(await listed(60), [`risk lost-writes ${name}`]);
  assert.match(String(listData(cluster.sim.store.view(), [], 0)[0]?.otherData), /node1 keeps diverged data/);
  const { command, cause } = entry('lost-writes');
  await follow(cluster, command.replace('tsctl ', ''));
  assert.deepEqual([await listed(0), cluster.rows(1, name)], [[`risk lost-writes ${name}`], ['a', 'late']]);
  await follow(cluster, `${suggestion(cause, '--node')} --yes`);
  assert.deepEqual(await listed(), []);
});

for (const isBack of [true, false])
  test(`lost writes keep their time after another failover, ${isBack ? 'once' : 'before'} their host is back`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: { ...auto, 'tallship.backup': 'false' } });
    const { notified } = await watch(t, cluster);
    cluster.write(1, 'late');
    await cluster.power(1, 'off');
    await cluster.wait(90);
    const { id, divergedVolume, snapshotAtMs } = cluster.record().lastFailover ?? assert.fail();
    if (isBack) await cluster.power(1, 'on');
    await cluster.wait(60);
    await cluster.power(cluster.nodesOf('db')[0] ?? assert.fail(), 'off');
    await cluster.wait(90);
    assert.notEqual(cluster.record().lastFailover?.id, id);
    const { cause = '' } = notified.risks().find(({ object }) => object === divergedVolume) ?? {};
    assert.match(cause, new RegExp(`the writes after ${new Date(snapshotAtMs).toISOString().slice(0, 19)}Z`));
  });

test('the alert of a failover says that an owner which was cut off may have written until its fence', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const { entry } = await watch(t, cluster);
  await cluster.setAvailability(3, 'PAUSE');
  cluster.agent(1).cut(true);
  await cluster.wait(60);
  assert.match(
    entry('failover').cause,
    /after \S+Z are missing; .* writes for \d+s after that time, until its fence stopped it; /,
  );
});

test('an automatic failover without enough managers is a risk, in the words of the notes of stack status', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { ...auto, 'tallship.backup': 'false' } });
  const { store } = cluster.sim;
  const { listed, entry, type } = await watch(t, cluster);
  assert.deepEqual(await listed(0), ['risk failover-unready db']);
  assert.deepEqual([entry('failover-unready').cause], listData(store.view(), [], 0)[0]?.problems);
  await type(entry('failover-unready').command);
  assert.match(entry('failover-unready').title, /data cannot fail over as requested$/);
  await store.update((tx) =>
    tx.patch('REPLICATION', 'data', { lastFailover: { id: 'f', from: 'node3', to: 'node1' } as never }),
  );
  await listed(1);
  assert.match(entry('failover-unready').title, /data cannot fail over again at present$/);
  await store.update((tx) => {
    for (const { id, spec } of tx.view.list('NODE')) tx.patch('NODE', id, { spec: { ...spec, role: 'MANAGER' } });
  });
  assert.deepEqual(await listed(), []);
});

test('replicas on one node are a risk only while a rebalance can spread them', async (t) => {
  const data = await DataCluster.start(t);
  for (const node of [2, 3]) await data.setAvailability(node, 'DRAIN');
  const labels = { [stackLabel]: 'shop', 'tallship.backup': 'false' };
  for (const name of ['api', 'web']) await data.deploy(name, [], { replicas: 2, labels });
  await data.deploy('pinned', [], { replicas: 2, on: 1, labels });
  await data.deploy('files', ['uploads'], { replicas: 2, labels });
  const { listed, entry, type } = await watch(t, data);
  assert.deepEqual(await listed(0), ['risk node-drained node2', 'risk node-drained node3']);
  await data.setAvailability(2, 'ACTIVE');
  assert.deepEqual(await listed(), ['risk single-host shop', 'risk node-drained node3']);
  assert.equal(entry('single-host').command, 'tsctl service rebalance api web');
  await type(entry('single-host').command);
  assert.deepEqual(
    [await listed(), data.nodesOf('web').toSorted((a, b) => a - b)],
    [['risk node-drained node3'], [1, 2]],
  );
});

test('a task that stays near its memory limit is a risk until the limit is raised', async (t) => {
  const data = await DataCluster.start(t);
  const { store, clock } = data.sim;
  await data.deploy('web', [], { on: 1, task: { limits: { memoryBytes: 100 * mebibyte } } });
  const { notified, listed, entry, type } = await watch(t, data);
  const after = async (seconds: number): Promise<string[]> => {
    const containers = data
      .agent(1)
      .running()
      .map(({ id, spec }) => ({ taskId: id, memoryBytes: 95 * mebibyte, memoryLimitBytes: spec.limits.memoryBytes }));
    const report = { nodeId: 'node1', endMs: clock.now(), stats: {}, containers };
    notified.stats.notify(decode('NodeReport', encode('NodeReport', report)));
    return listed(seconds);
  };
  assert.deepEqual([await after(40), await after(40)], [[], ['risk memory-limit web']]);
  await type(entry('memory-limit').command);
  assert.equal(store.view().byName('SERVICE', 'web')?.spec.task.limits.memoryBytes, 150 * mebibyte);
  assert.deepEqual(await after(1), []);
});

test('the advice for an expiring credential creates one with the same rights, and then revokes the old one', async (t) => {
  const data = await DataCluster.start(t);
  const { store, clock } = data.sim;
  const manager = { raftId: 1, address: 'vm1:2377', leader: true, voter: true, reachability: 'REACHABLE' } as const;
  const scope = { stacks: ['shop*'], domains: ['*.shop.test'], grants: ['network:proxy'] };
  const times = { createdAtMs: clock.now() - 88 * dayMs, expiresAtMs: clock.now() + 2 * dayMs };
  await store.update((tx) => {
    tx.patch('NODE', 'node1', { manager });
    tx.put('CREDENTIAL', { id: 'ci', details: { name: 'ci', role: 'deployer', scope, ...times } });
  });
  const { listed, entry, type } = await watch(t, data);
  await type(entry('credential-expiring').command);
  assert.deepEqual(store.view().get('CREDENTIAL', 'ci-2')?.details.scope, scope);
  assert.deepEqual(await listed(1), ['risk credential-expiring ci']);
  await type(entry('credential-expiring').command);
  assert.deepEqual(
    [
      await listed(1),
      store
        .view()
        .list('CREDENTIAL')
        .map(({ id }) => id),
    ],
    [[], ['ci-2']],
  );
});

test('the status names the anonymous volume that stays on a dead host, and the stale copy of a plain one', async (t) => {
  const data = await DataCluster.start(t);
  await data.deploy('queue', [queue]);
  await data.deploy('db', ['data']);
  const { name, node: first } = queueOf(data, 'queue');
  const [stale = 0] = data.nodesOf('db');
  const lost = [1, 2, 3].find((node) => node !== first && node !== stale) ?? 0;
  data.agent(first).disk.rows.set(name, ['row']);
  data.agent(first).reportDisk();
  await data.setDisk(stale, 'data', 'STORAGE_USED');
  const { type, listed, entry } = await watch(t, data);
  for (const source of [name, 'data']) await type(`volume move ${source} node${lost}`);
  assert.doesNotMatch((await listed()).join(), /data-left-behind/);
  await data.power(lost, 'off');
  assert.match((await listed(60)).join(), /risk data-left-behind queue/);
  await type(entry('data-left-behind').command);
  await type(suggestion(data.waitingMessages('db'), 'volume adopt data'));
  await data.power(lost, 'on');
  await listed();
  assert.deepEqual(data.nodesOf('db'), [stale]);
  assert.match(
    entry('data-left-behind').command,
    new RegExp(`^tsctl --node node${lost} volume backup -o \\S+ --keep-existing ${name}$`),
  );
  await type(`status ack data-left-behind/queue@node${lost}`);
  const second = queueOf(data, 'queue');
  data.agent(second.node).disk.rows.set(second.name, ['row']);
  data.agent(second.node).reportDisk();
  for (const node of [6 - lost - second.node, second.node]) await data.setAvailability(node, 'DRAIN');
  assert.match((await listed(60)).join(), new RegExp(`risk data-left-behind queue@node${second.node}`));
  await data.power(second.node, 'off');
  await type(`node rm --force node${second.node}`);
  assert.doesNotMatch((await listed(50)).join(), /data-left-behind/);
});
