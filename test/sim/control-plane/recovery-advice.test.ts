/** Like `waiting-advice.test.ts`, for advice that takes several commands, a standby copy, a backup or a node's API. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { volumeUnavailable } from '../../../manager/health/checks/volumes.ts';
import { markRolledBack } from '../../../manager/volumes/index.ts';
import { keptLabel } from '../../../proto/model/data/replication-steps.ts';
import { commandOf } from '../../../proto/model/health/remedy.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import { BackupCluster } from './backup-cluster.ts';
import { runOn, suggestion } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { stateDirectory } from './disk.ts';
import { follow, refusalOf, suggestions } from './follow-advice.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, repository, RestoreCluster } from './restore-cluster.ts';
import { shownData, shownTasks } from './shown-status.ts';

const target = '/var/lib/postgresql/data';
const postgres = { container: { image: 'postgres:17' } };

/** The column NOTE of `stack status`. */
function statusOf({ sim }: DataCluster, source = 'data'): string {
  const rows = shownData(sim.store, sim.clock.now()).filter((row) => row.source === source);
  return rows.flatMap(({ problems }) => problems).join('; ');
}

function notifiedCommand({ sim }: DataCluster): string {
  const context = { nowMs: sim.clock.now(), isOpen: false };
  const verdict = volumeUnavailable(probesFor(sim.store)).judge(sim.store.view(), 'data', context);
  return 'description' in verdict ? `\`${commandOf(verdict.description.remedy)}\`` : assert.fail();
}

/** What the running task of the service has in the source. */
function seen(cluster: DataCluster, service = 'db', source = 'data'): string[] {
  return cluster.nodesOf(service).map((node) => `node${node}: ${cluster.agent(node).disk.rows.get(source)?.join()}`);
}

async function rollBack(cluster: DataCluster): Promise<void> {
  await cluster.sim.store.update((tx) => markRolledBack(tx, 'node1'));
  await cluster.settle();
}

/** Starts a server on node 3 whose database has the row `a`, and returns the name of its volume. */
async function startDatabase(cluster: DataCluster, name: string, source: string, options = {}): Promise<string> {
  const { containers, disk, machine } = cluster.agent(3);
  await cluster.deploy(name, [{ source, target }], { ...postgres, on: 3, ...options });
  const volume = containers.list().find((one) => one.name.startsWith(`${name}.`))?.mounts[0]?.name ?? assert.fail();
  disk.rows.set(volume, ['a']);
  machine.disk.put(`${stateDirectory}/volumes/${volume}/_data/PG_VERSION`, '17');
  await cluster.sim.clock.advance(20_000);
  return volume;
}

describe('a promotion is suggested only if it works', { concurrency: true }, () => {
  for (const policy of ['replace', 'wait'])
    it(`after the data without a standby copy is given up, with the outage policy ${policy}`, async (t) => {
      const labels = policy === 'wait' ? { 'tallship.outage-policy': policy } : {};
      const cluster = await ReplicatedCluster.create(t, { managers: 1, labels: policy === 'wait' ? {} : auto });
      await cluster.deploy('db', ['data', 'files'], { labels });
      assert.doesNotMatch(statusOf(cluster), /volume promote/);
      await cluster.power(1, 'off');
      await cluster.wait(20);
      const ofTasks = (): string =>
        shownTasks(cluster.sim.store)
          .map(({ status }) => status.message + status.error)
          .join('\n');
      const refusal = await refusalOf(cluster, 'volume promote --host-is-off data');
      assert.doesNotMatch(statusOf(cluster) + ofTasks() + notifiedCommand(cluster), /volume promote/);
      const forget = suggestion(refusal, 'volume forget files');
      for (const message of [statusOf(cluster), ofTasks()]) assert.ok(suggestions(message).includes(forget), message);
      await follow(cluster, forget);
      assert.equal(suggestion(notifiedCommand(cluster), 'volume promote'), 'volume promote data');
      await follow(cluster, `${suggestion(statusOf(cluster), 'volume promote')} --host-is-off`);
      assert.deepEqual(seen(cluster), ['node2: a']);
    });

  it('on a standby node that is up, also in the status of a volume whose node was removed', async (t) => {
    const cluster = await ReplicatedCluster.create(t, { managers: 1, labels: { 'tallship.copies': '3' } });
    await new RestoreCluster(t, cluster, new FakeRepository()).backUp();
    for (const node of [1, 2]) await cluster.power(node, 'off');
    await cluster.wait(20);
    await cluster.sim.store.update((tx) => tx.remove('NODE', 'node1'));
    await cluster.settle();
    for (const message of [statusOf(cluster), cluster.waitingMessages('db')])
      assert.deepEqual(
        suggestions(message).filter((line) => line.includes('promote')),
        ['volume promote data node3'],
      );
    await follow(cluster, `${suggestion(statusOf(cluster), 'volume promote')} --host-is-off`);
    assert.deepEqual(seen(cluster), ['node3: a']);
  });

  it('in the plan of a restore', async (t) => {
    const cluster = await ReplicatedCluster.create(t);
    const restores = new RestoreCluster(t, cluster, new FakeRepository());
    await restores.backUp();
    cluster.write(1, 'b');
    await cluster.wait(35);
    await cluster.power(1, 'off');
    await cluster.wait(10);
    const { out } = await restores.tsctl('data --dry-run');
    await follow(cluster, `${suggestion(out, 'volume promote')} --host-is-off`);
    assert.deepEqual(seen(cluster), ['node2: a,b']);
  });
});

describe('a node that is up has lost the newest data', { concurrency: true }, () => {
  const losses = {
    missing: (cluster: DataCluster) =>
      cluster.setDisk(1, 'data', 'STORAGE_ABSENT').then(() => cluster.deploy('db', ['data'])),
    outdated: rollBack,
  };
  for (const [state, lose] of Object.entries(losses)) {
    it(`a standby copy replaces a volume that is ${state}`, async (t) => {
      const cluster = await ReplicatedCluster.create(t);
      await lose(cluster);
      await follow(cluster, suggestion(cluster.waitingMessages('db'), 'volume promote'));
      assert.deepEqual(seen(cluster), ['node2: a']);
    });

    it(`a backup replaces a volume that is ${state}`, async (t) => {
      const restores = await RestoreCluster.start(t);
      const { data: cluster } = restores;
      await cluster.deploy('db', ['data'], { on: 1 });
      cluster.agent(1).disk.rows.set('data', ['a']);
      await restores.backUp();
      cluster.agent(1).disk.rows.set('data', ['older']);
      await lose(cluster);
      const { code, err } = await restores.run(suggestion(cluster.waitingMessages('db'), 'backup restore'));
      assert.deepEqual([code, seen(cluster)], [0, ['node1: a']], err);
    });
  }

  it('the adoption that a refused move names says what it gives up', async (t) => {
    const cluster = await ReplicatedCluster.create(t);
    cluster.agent(1).disk.rows.set('data', ['a', 'b']);
    await cluster.wait(35);
    cluster.agent(1).disk.rows.set('data', ['a']);
    await rollBack(cluster);
    const ways = (await runOn(cluster.sim, suggestion(await refusalOf(cluster, 'volume move data node3'), 'volume ls')))
      .out;
    const said = await follow(cluster, suggestion(ways, 'volume adopt'));
    assert.match(said, /warning: volume data lacks the writes after the disk snapshot of node1/);
    const [, kept] =
      /standby copy on node2, from \S+, can no longer be promoted.* as volume (\S+)/.exec(said) ?? assert.fail(said);
    assert.deepEqual([seen(cluster), cluster.rows(2, kept)], [['node1: a'], ['a', 'b']]);
    await follow(cluster, 'volume move data node3');
    assert.deepEqual(seen(cluster), ['node3: a']);
  });
});

async function inOneCluster(
  t: TestContext,
  cases: Record<string, (cluster: DataCluster) => Promise<void>>,
): Promise<void> {
  const cluster = await DataCluster.start(t);
  for (const [title, run] of Object.entries(cases))
    await t.test(title, async (sub) => {
      sub.after(async () => {
        for (const { spec } of cluster.sim.store.view().list('SERVICE')) await cluster.remove(spec.name);
      });
      await run(cluster);
    });
}

describe('the commands in a message about data help', { concurrency: true }, () => {
  it('a change that would leave a database behind', (t) => {
    const copyTo = (name: string, source: string) => async (cluster: DataCluster) => {
      await startDatabase(cluster, name, `${name}-old`);
      const type = source.startsWith('/') ? 'bind' : 'volume';
      const update = `service update -d --replicas 1 --mount-add type=${type},src=${source},dst=${target} ${name}`;
      const [advice = ''] = /to copy it.*/.exec(await refusalOf(cluster, update)) ?? assert.fail();
      const archiveIn = (text: string): string => / -o (\S+\.tar\.gz)/.exec(text)?.[1] ?? assert.fail(text);
      assert.notEqual(
        archiveIn(await refusalOf(cluster, update)),
        archiveIn(advice),
        'the name of the archive repeats',
      );
      await follow(cluster, ...suggestions(advice));
      await follow(cluster, update);
      assert.deepEqual(seen(cluster, name, source), ['node3: a']);
    };
    return inOneCluster(t, {
      'the database is copied to a volume': copyTo('one', 'new'),
      'the database is copied to a directory': copyTo('two', '/srv/new'),
      async 'the service is removed, because its program finds the data elsewhere'(cluster) {
        await startDatabase(cluster, 'three', 'kept');
        const refusal = await refusalOf(cluster, `service update -d --env-add PGDATA=${target}/17 three`);
        await follow(cluster, suggestion(refusal, 'service rm'));
        const mount = `--mount src=kept,dst=${target} --env PGDATA=${target}/17`;
        await follow(cluster, `service create -d --no-resolve-image --name three ${mount} postgres:17`);
        assert.deepEqual(seen(cluster, 'three', 'kept'), ['node3: a']);
      },
      async 'a server whose database has not been found yet is removed'(cluster) {
        await cluster.deploy('four', [{ source: '', target }], postgres);
        const mount = `src=fresh,dst=${target}`;
        await follow(
          cluster,
          suggestion(await refusalOf(cluster, `service update -d --mount-add ${mount} four`), 'service rm'),
        );
        await follow(cluster, `service create -d --no-resolve-image --name four --mount ${mount} postgres:17`);
        assert.equal(cluster.nodesOf('four').length, 1);
      },
    });
  });

  it('copies that are stale or in doubt', (t) =>
    inOneCluster(t, {
      async 'a stale copy is removed with the containers of its ended tasks'(cluster) {
        await cluster.deploy('web', ['uploads'], { on: 1 });
        cluster.agent(1).disk.rows.set('uploads', ['a']);
        const busy = await refusalOf(cluster, '--node node1 volume rm uploads');
        assert.match(busy, /volume is in use by service web; remove the service first/);
        await cluster.setAvailability(1, 'DRAIN');
        await follow(cluster, 'volume forget uploads node1');
        await cluster.setAvailability(1, 'ACTIVE');
        const removal = suggestion(cluster.waitingMessages('web'), '--node node1 volume rm');
        await follow(cluster, removal);
        assert.deepEqual(seen(cluster, 'web', 'uploads'), ['node1: undefined']);
      },
      async 'a volume that was set aside is removed after its stack'(cluster) {
        const labels = { [stackLabel]: 'blog' };
        const request = {
          name: 'aside',
          driver: '',
          driverOptions: {},
          labels: { ...labels, [keptLabel]: 'blog_data' },
        };
        cluster.agent(2).inAgent(({ volumes }) => volumes.ensure(request));
        await cluster.deploy('blog_web', [], { labels });
        await follow(
          cluster,
          `${suggestion(await follow(cluster, 'stack rm --volumes --force blog'), '--node')} --yes`,
        );
        assert.doesNotMatch(cluster.copies().join(), /aside/);
      },
      async 'an archive that was restored on another node is adopted'(cluster) {
        await cluster.deploy('web', ['archived'], { on: 1 });
        cluster.agent(1).disk.rows.set('archived', ['a']);
        await cluster.deploy('web', ['archived'], { replicas: 0 });
        const said = await follow(
          cluster,
          'volume backup archived -o a.tar',
          '--node node2 volume restore archived -i a.tar',
        );
        await follow(cluster, suggestion(said, 'volume adopt'), 'service scale -d web=1');
        assert.deepEqual(seen(cluster, 'web', 'archived'), ['node2: a']);
      },
      async 'the data that a drain has left is moved'(cluster) {
        await cluster.deploy('web', ['left'], { on: 1 });
        cluster.agent(1).disk.rows.set('left', ['a']);
        await cluster.deploy('web', ['left']);
        const said = await follow(cluster, 'node update --availability drain node1');
        await follow(cluster, suggestion(said, 'node update'));
        await cluster.setAvailability(1, 'ACTIVE');
        assert.deepEqual(seen(cluster, 'web', 'left'), ['node2: a']);
      },
      async 'a copy that its node knows to have moved away is adopted'(cluster) {
        const { store, clock } = cluster.sim;
        await cluster.deploy('web', ['moved'], { on: 1 });
        cluster.agent(1).disk.rows.set('moved', ['a']);
        await cluster.deploy('web', ['moved'], { replicas: 0 });
        const before = store.view().get('VOLUME', 'moved') ?? assert.fail();
        await follow(cluster, 'volume move moved node2');
        // As in a cluster that has lost the move and the nodes' marks.
        const copies = before.copies.map((copy) => ({ ...copy, sinceMs: Math.floor(clock.now()) }));
        await store.update((tx) => tx.put('VOLUME', { ...before, copies }));
        await cluster.deploy('web', ['moved']);
        const errors = store
          .view()
          .list('TASK')
          .map(({ status }) => status.error);
        const adopt = suggestion(errors.join(), 'volume adopt');
        await follow(cluster, 'service scale web=0', adopt, 'service scale -d web=1');
        assert.deepEqual(seen(cluster, 'web', 'moved'), ['node1: a']);
      },
      async 'one of two anonymous databases is chosen'(cluster) {
        const { store } = cluster.sim;
        const first = await startDatabase(cluster, 'pg', '');
        const mounts = [{ source: '', target }];
        await cluster.deploy('pg', mounts, { ...postgres, replicas: 0 });
        await cluster.setDisk(2, 'rival', 'STORAGE_USED');
        const { copies, claims, ...record } = store.view().get('VOLUME', first) ?? assert.fail();
        const there = { nodeId: 'node2', hostname: 'node2' };
        const rival = {
          copies: copies.map((copy) => ({ ...copy, ...there })),
          claims: claims.map((claim) => ({ ...claim, nodeId: 'node2' })),
        };
        await store.update((tx) => tx.create('VOLUME', { ...record, ...rival, id: 'rival', ownerNodeId: 'node2' }));
        await cluster.deploy('pg', mounts, postgres);
        await follow(cluster, suggestion(cluster.waitingMessages('pg'), `volume adopt ${first}`));
        assert.deepEqual(seen(cluster, 'pg', first), ['node3: a']);
      },
    }));

  it("a rehearsal's scheduled job is started, and its stack removed", async (t) => {
    const restores = await RestoreCluster.start(t);
    const { data: cluster } = restores;
    const labels = { [stackLabel]: 'shop' };
    await cluster.deploy('shop_db', [{ source: 'shop_data', volumeLabels: labels }], { labels, on: 1 });
    cluster.agent(1).disk.rows.set('shop_data', ['a']);
    await cluster.deploy('shop_mail', [], {
      labels: { ...labels, 'tallship.schedule': '0 0 1 1 *' },
      mode: 'REPLICATED_JOB',
    });
    await restores.backUp();
    const warnings = (await restores.restore({ stack: 'shop', name: 'trial' })).warnings.join();
    const job = (): boolean =>
      (cluster.sim.store.view().byName('SERVICE', 'trial_mail') ?? assert.fail()).stopped === true;
    assert.equal(job(), true);
    await follow(cluster, suggestion(warnings, 'stack start'));
    assert.equal(job(), false);
    await follow(cluster, `${suggestion(warnings, 'stack rm')} --force`);
    const { items } = await restores.backUp();
    assert.deepEqual(
      items.map(({ name }) => name),
      ['shop_data', 'cluster state'],
    );
  });

  it('a backup in which the lost copy failed is not suggested, but the copy that it saved is', async (t) => {
    const restores = await RestoreCluster.start(t);
    const { data: cluster } = restores;
    await cluster.deploy('db', ['data'], { on: 1 });
    await cluster.deploy('db', ['data']);
    await cluster.setDisk(2, 'data', 'STORAGE_USED');
    cluster.agent(2).disk.rows.set('data', ['a']);
    await restores.backUp('data');
    await cluster.power(1, 'off');
    await assert.rejects(restores.begin({ source: 'data' }), /no backup has all/);
    const message = cluster.waitingMessages('db');
    assert.doesNotMatch(message, /tsctl backup restore/);
    await follow(cluster, suggestion(message, 'volume adopt'));
    assert.deepEqual(seen(cluster), ['node2: a']);
  });

  it('a deploy gets its external volume', async (t) => {
    const cluster = await DataCluster.start(t);
    const db = {
      image: 'app',
      volumes: ['data:/data'],
      deploy: { placement: { constraints: ['node.hostname==node2'] } },
    };
    const file = { services: { db }, volumes: { data: { external: true } } };
    const deploy = { line: 'stack deploy -d --no-resolve-image -p shop -f -', file };
    await follow(cluster, `--node node1 ${suggestion(await refusalOf(cluster, deploy), 'volume create')}`);
    cluster.agent(1).disk.rows.set('data', ['a']);
    await cluster.settle();
    await follow(cluster, suggestion(await refusalOf(cluster, deploy), 'volume move'));
    await follow(cluster, deploy);
    assert.deepEqual(seen(cluster, 'shop_db'), ['node2: a']);
  });

  it('a new cluster gets what its restore has left out', async (t) => {
    const old = await RestoreCluster.start(t);
    await old.data.deploy('web', []);
    await follow(old.data, 'cluster notify set --type heartbeat ops http://127.0.0.1:1/');
    await old.backUp();
    const restores = await RestoreCluster.start(t, old.bucket);
    const warnings = (await restores.restore({ cluster: true, repository })).warnings.join();
    const notify = suggestion(warnings, 'cluster notify').replace('URL', 'http://127.0.0.1:1/');
    await follow(restores.data, notify);
    const targets = restores.data.sim.store.view().list('NOTIFY_TARGET');
    assert.deepEqual(
      targets.map(({ spec }) => `${spec.name} ${spec.type}`),
      ['ops heartbeat'],
    );
    const backups = await BackupCluster.attach(t, restores.data);
    const { code, err } = await backups.tsctl(suggestion(warnings, 'backup configure').replace('backup ', ''));
    assert.deepEqual([code, restores.data.sim.store.view().list('BACKUP_CONFIG')[0]?.paused], [0, ''], err);
  });
});
