/** Takes the command from a message about data, runs it, and sees it help. The cases of a test share one cluster. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { forgetVolume } from '../../../manager/api/data/volumes.ts';
import { listData } from '../../../manager/protection/index.ts';
import { DataPreview } from '../../../manager/volumes/index.ts';
import { oneOffLabel } from '../../../proto/model/services/service-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { runOn, suggestion } from './cli-cluster.ts';
import { DataCluster, specOf } from './data-cluster.ts';
import { stateDirectory } from './disk.ts';
import { follow, refusalOf } from './follow-advice.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { RestoreCluster } from './restore-cluster.ts';
import { shownData } from './shown-status.ts';

interface Case {
  /** The service and its volume have this name, and the volume is on node 1. */
  readonly cause: (cluster: DataCluster, name: string) => Promise<unknown>;
  /** How the suggested command begins. */
  readonly command: string;
  /** Where the task then runs on its data. Absent if it starts empty. */
  readonly node?: number;
}

const target = '/var/lib/postgresql/data';
const postgres = { container: { image: 'postgres:17' } };
const drain: Case['cause'] = (cluster) => cluster.setAvailability(1, 'DRAIN');

function addVolumeOn(nodes: readonly number[]): Case['cause'] {
  return async (cluster, name) => {
    for (const node of nodes) await cluster.setDisk(node, `${name}-more`, 'STORAGE_USED');
    await cluster.deploy(name, [name, `${name}-more`]);
  };
}

const cases: Record<string, Case> = {
  'a drained node is activated': { cause: drain, command: 'node update', node: 1 },
  'the data leaves a drained node': { cause: drain, command: 'volume move', node: 2 },
  'the data follows a constraint': {
    cause: (cluster, name) => cluster.deploy(name, [name], { on: 2 }),
    command: 'volume move',
    node: 2,
  },
  'volumes on two nodes are brought together': { cause: addVolumeOn([2]), command: 'volume move', node: 2 },
  'one of two separate copies is chosen': { cause: addVolumeOn([1, 2]), command: 'volume adopt', node: 1 },
  'a restored copy replaces that of a lost node': {
    async cause(cluster, name) {
      await cluster.power(1, 'off');
      await cluster.setDisk(2, name, 'STORAGE_USED');
      cluster.agent(2).disk.rows.set(name, ['a']);
    },
    command: String.raw`volume adopt \S+ node2`,
    node: 2,
  },
  'a copy that the cluster has not recorded is named': {
    async cause(cluster, name) {
      await cluster.power(1, 'off');
      await cluster.setDisk(3, name, 'STORAGE_USED');
      cluster.agent(3).disk.rows.set(name, ['a']);
    },
    command: String.raw`volume adopt \S+ node3`,
    node: 3,
  },
  'the data of a lost node is given up': { cause: (cluster) => cluster.power(1, 'off'), command: 'volume forget' },
  'missing data is given up': {
    cause: (cluster, name) => cluster.setDisk(1, name, 'STORAGE_ABSENT').then(() => cluster.deploy(name, [name])),
    command: 'volume forget',
  },
  'a stale copy is used again': {
    async cause(cluster, name) {
      await cluster.deploy(name, [name], { replicas: 0 });
      await forgetVolume(cluster.sim.store, { source: name, node: 'node1' });
      await cluster.deploy(name, [name], { on: 1 });
    },
    command: 'volume adopt',
    node: 1,
  },
  'the copy of a host that was rolled back is accepted': {
    async cause(cluster, name) {
      await cluster.sim.store.update((tx) => {
        const copies = tx.get('VOLUME', name)?.copies.map((copy) => ({ ...copy, isRolledBack: true })) ?? [];
        tx.patch('VOLUME', name, { copies });
      });
      await cluster.deploy(name, [name]);
    },
    command: 'volume adopt',
    node: 1,
  },
  "a database's second replica is scaled away": {
    cause: (cluster, name) => cluster.deploy(name, [{ source: name, target }], { ...postgres, replicas: 2 }),
    command: 'service scale',
    node: 1,
  },
  'another server on the database is removed': {
    async cause(cluster, name) {
      await cluster.deploy(name, [name], { replicas: 0 });
      for (const service of ['rival', name]) await cluster.deploy(service, [{ source: name, target }], postgres);
    },
    command: 'service rm',
    node: 1,
  },
};

describe('the command in a message about data helps', { concurrency: true }, () => {
  it('a task that waits starts', async (t) => {
    const cluster = await DataCluster.start(t);
    for (const [at, [title, { cause, command, node }]] of Object.entries(cases).entries())
      await t.test(title, async (sub) => {
        const name = `db${at}`;
        sub.after(async () => {
          await cluster.remove(name);
          if (!cluster.agent(1).isOn) await cluster.power(1, 'on');
          if (cause === drain) await cluster.setAvailability(1, 'ACTIVE');
        });
        await cluster.setDisk(1, name, 'STORAGE_USED');
        await cluster.deploy(name, [name]);
        cluster.agent(1).disk.rows.set(name, ['a']);
        await cause(cluster, name);
        const line = suggestion(cluster.waitingMessages(name), command);
        await follow(cluster, line);
        const [found = 0, ...others] = cluster.nodesOf(name);
        assert.deepEqual(
          [cluster.waitingMessages(name), found, others, cluster.agent(found).disk.rows.get(name)],
          ['', node ?? found, [], node && ['a']],
        );
      });
  });

  it('a request that was refused is accepted', async (t) => {
    const cluster = await DataCluster.start(t);
    for (const [name, labels] of Object.entries({ shop_db: { [stackLabel]: 'shop' }, plain: {} }))
      await t.test(`a one-off command on the database of ${name}`, async () => {
        const mounts = [{ source: name, target }];
        await cluster.deploy(name, mounts, { ...postgres, labels });
        const job = specOf('repair', mounts, {
          ...postgres,
          mode: 'REPLICATED_JOB',
          labels: { [oneOffLabel]: 'shop' },
        });
        const errors = (): string => new DataPreview(cluster.sim.store.view(), [job]).errors().join();
        await follow(cluster, suggestion(errors(), '(?:stack stop|service scale)'));
        assert.deepEqual([errors(), cluster.nodesOf(name)], ['', []]);
      });

    await t.test('an update that leaves a database behind', async () => {
      await cluster.deploy('db', [{ source: 'old', target }], { ...postgres, on: 3 });
      cluster.agent(3).machine.disk.put(`${stateDirectory}/volumes/old/_data/PG_VERSION`, '17');
      await cluster.sim.clock.advance(20_000);
      const update = `service update -d --mount-add src=new,dst=${target} db`;
      const [advice = ''] = /to go on without it.*/.exec(await refusalOf(cluster, update)) ?? assert.fail();
      for (const command of ['service scale', 'volume forget']) await follow(cluster, suggestion(advice, command));
      await runOn(cluster.sim, update);
    });

    await t.test('copies of a volume that is split', async () => {
      await cluster.deploy('web', ['uploads'], { replicas: 2 });
      await cluster.deploy('web', ['uploads']);
      const update = 'volume update -d --label-add tallship.copies=2 uploads';
      await follow(cluster, suggestion(await refusalOf(cluster, update), 'volume forget'));
      await runOn(cluster.sim, update);
    });

    await t.test('a drain that cannot move the data of a removed service', async () => {
      await cluster.deploy('gone', ['left'], { on: 1 });
      await cluster.remove('gone');
      await cluster.setDisk(2, 'left', 'STORAGE_USED');
      await cluster.setDisk(3, 'left', 'STORAGE_USED');
      for (const name of ['shop_db', 'plain', 'web', 'db']) await cluster.remove(name);
      const line = 'node update --availability drain --move-volumes node1';
      await follow(cluster, suggestion(await refusalOf(cluster, line), 'volume forget'));
      await runOn(cluster.sim, line);
    });
  });

  it('a service whose node is lost starts on its backup', async (t) => {
    const cluster = await RestoreCluster.start(t);
    await cluster.data.deploy('db', ['data']);
    cluster.data.agent(1).disk.rows.set('data', ['a']);
    await cluster.backUp();
    await cluster.data.power(1, 'off');
    const { code, err } = await cluster.run(suggestion(cluster.data.waitingMessages('db'), 'backup restore'));
    assert.equal(code, 0, err);
    assert.match(cluster.seenBy('db', 'data').join(), /^node[23]: a$/);
  });

  it('a member whose node is lost starts empty, and no restore of the healthy members is suggested', async (t) => {
    const cluster = await RestoreCluster.start(t);
    const { data } = cluster;
    await data.deploy('db', ['data'], { replicas: 2, labels: { 'tallship.member-of': 'db' } });
    const [lost = 0, healthy = 0] = data.nodesOf('db');
    const spare = [1, 2, 3].find((node) => node !== lost && node !== healthy) ?? 0;
    assert.match(
      await refusalOf(data, `volume move --from node${lost} data node${healthy}`),
      /has the data of member db/,
    );
    await cluster.backUp();
    data.agent(healthy).disk.rows.set('data', ['newer']);
    await data.power(lost, 'off');
    const message = data.waitingMessages('db');
    assert.doesNotMatch(message, /restore/);
    await data.setAvailability(spare, 'DRAIN');
    await assert.rejects(
      cluster.begin({ source: 'data' }),
      /has member db\.\d, which needs its own node; add a node, and name it with --to$/,
    );
    await data.setAvailability(spare, 'ACTIVE');
    await follow(data, suggestion(message, 'volume forget'));
    assert.deepEqual([data.nodesOf('db').length, data.agent(healthy).disk.rows.get('data')], [2, ['newer']]);
  });

  for (const at of [0, 1])
    it(`a restore to a spare node takes the copy of lost replica ${at + 1}, and leaves the healthy one`, async (t) => {
      const cluster = await RestoreCluster.start(t);
      const { data } = cluster;
      await data.deploy('db', ['data'], { replicas: 2, labels: { 'tallship.member-of': 'db' } });
      const nodes = data.nodesOf('db');
      const [lost = 0, healthy = 0] = at === 0 ? nodes : nodes.toReversed();
      const spare = [1, 2, 3].find((node) => !nodes.includes(node)) ?? 0;
      for (const node of nodes) data.agent(node).disk.rows.set('data', [`row of ${node}`]);
      await cluster.backUp();
      data.agent(healthy).disk.rows.set('data', ['newer']);
      await data.power(lost, 'off');
      const runningIds = (): string[] =>
        data.sim.store
          .view()
          .list('TASK')
          .flatMap(({ id, status, desiredState }) =>
            status.state === 'RUNNING' && desiredState === 'RUNNING' ? id : [],
          );
      const before = runningIds();
      assert.notEqual(before.length, 0);
      assert.equal((await cluster.restore({ source: 'data', node: `node${spare}` }, 90_000)).error, '');
      assert.ok(!runningIds().some((id) => before.includes(id)), 'the healthy replica stopped for the swap');
      const rows = [spare, healthy].map((node) => data.agent(node).disk.rows.get('data'));
      assert.deepEqual(rows, [[`row of ${lost}`], ['newer']]);
      assert.deepEqual(new Set(data.nodesOf('db')), new Set([spare, healthy]));
    });

  it('a restore puts no member beside another, and the status names those that share a node', async (t) => {
    const cluster = await RestoreCluster.start(t);
    const { data } = cluster;
    for (const name of ['a', 'b', 'c'])
      await data.deploy(name, [`${name}_data`], { labels: { 'tallship.member-of': 'db' } });
    const [lost = 0, other = 0] = [...data.nodesOf('a'), ...data.nodesOf('b')];
    data.agent(lost).disk.rows.set('a_data', ['row']);
    await cluster.backUp();
    await data.power(lost, 'off');
    assert.doesNotMatch(data.waitingMessages('a'), /restore/);
    await assert.rejects(cluster.begin({ source: 'a_data' }), /has member [bc]\.1, which needs its own node/);
    assert.equal((await cluster.restore({ source: 'a_data', node: `node${other}` }, 90_000)).error, '');
    const problems = listData(data.sim.store.view(), [], data.sim.clock.now()).flatMap((one) => one.problems);
    assert.match(problems.join(), /the members [ab]\.1, [ab]\.1 share node/);
  });

  it("a node that stays down holds up neither a stack's removal nor a database on a network file system", async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [{ source: 'db', target, volumeOptions: { type: 'nfs', device: ':/db' } }], postgres);
    const [node = 0] = cluster.nodesOf('db');
    const labels = { [stackLabel]: 'blog' };
    await cluster.deploy('blog_db', [{ source: 'blog_data', volumeLabels: labels }], { on: node, labels });
    await cluster.remove('blog_db');
    await cluster.power(node, 'off');
    await follow(cluster, suggestion(await refusalOf(cluster, 'stack rm --volumes --force blog'), 'volume forget'));
    assert.deepEqual(
      cluster.copies().filter((copy) => copy.startsWith('blog_data') && !copy.endsWith('stale')),
      [],
    );
    await cluster.sim.clock.advance(7 * 60_000);
    await follow(cluster, suggestion(cluster.waitingMessages('db'), 'node rm'));
    assert.equal(cluster.nodesOf('db').length, 1);
  });

  it('a service starts on its standby copy', async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: { ...auto, 'tallship.copies': '3' }, managers: 1 });
    const status = (): string => String(shownData(cluster.sim.store)[0]?.problems);
    for (const message of [status, (): string => cluster.waitingMessages('db')]) {
      await cluster.power(cluster.nodesOf('db')[0] ?? 0, 'off');
      await cluster.wait(10);
      await follow(cluster, `${suggestion(message(), 'volume promote')} --host-is-off`);
      const nodes = cluster.nodesOf('db');
      assert.deepEqual(
        nodes.map((node) => cluster.rows(node)),
        [['a']],
      );
      await cluster.wait(40);
    }
  });
});
