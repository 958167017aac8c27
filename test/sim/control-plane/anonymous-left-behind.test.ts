/** What becomes of an anonymous volume whose slot has started on another node without it. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { departureOf } from '../../../manager/api/cluster/departure.ts';
import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { retainedVolumes } from '../../../manager/volumes/index.ts';
import { newestFirst } from '../../../manager/volumes/tasks.ts';
import { enqueue, messagesOf, move, queue, queueOf } from './anonymous-queue.ts';
import { app, CheckpointCluster } from './checkpoint-cluster.ts';
import { suggestion } from './cli-cluster.ts';
import { DataCluster, specOf } from './data-cluster.ts';
import { follow, suggestions } from './follow-advice.ts';
import { RestoreCluster } from './restore-cluster.ts';

interface Left {
  readonly cluster: DataCluster;
  /** The volume with the row `old`. */
  readonly name: string;
  /** The node that the slot has now. Its volume has the row `new`. */
  readonly next: number;
}

async function leave(t: TestContext, how: 'power cut' | 'drain', managers?: 'mixed'): Promise<Left> {
  return leaveIn(await DataCluster.start(t, managers), how);
}

/** The slot leaves node 1, which is ready and active again afterwards. */
async function leaveIn(cluster: DataCluster, how: 'power cut' | 'drain'): Promise<Left> {
  await cluster.deploy('db', [queue], { on: 1 });
  await cluster.deploy('db', [queue]);
  enqueue(cluster, 'old');
  const { name } = queueOf(cluster);
  await (how === 'drain' ? cluster.setAvailability(1, 'DRAIN') : cluster.power(1, 'off'));
  enqueue(cluster, 'new');
  await (how === 'drain' ? cluster.setAvailability(1, 'ACTIVE') : cluster.power(1, 'on'));
  return { cluster, name, next: queueOf(cluster).node };
}

function recordsOf({ sim }: DataCluster): string[] {
  return sim.store
    .view()
    .list('KEPT_COPY')
    .filter(({ form }) => form === 'KEPT_LEFT_BEHIND')
    .map(({ hostname, location }) => `${hostname} ${location}`);
}

function serviceIdOf({ sim }: DataCluster): string {
  return sim.store.view().byName('SERVICE', 'db')?.id ?? assert.fail();
}

function warningOf({ sim }: DataCluster): string {
  return newestFirst(sim.store.view().list('TASK'))[0]?.storage?.warning ?? '';
}

describe('an anonymous volume that its slot has left', { concurrency: 4 }, () => {
  for (const how of ['power cut', 'drain'] as const) {
    it(`keeps its record after a ${how}, also through a new image`, async (t) => {
      const { cluster, name } = await leave(t, how);
      await cluster.deploy('db', [queue], { container: { image: 'app:2' } });
      assert.partialDeepStrictEqual(cluster.sim.store.view().list('KEPT_COPY'), [
        {
          hostname: 'node1',
          location: name,
          of: { anonymous: { service: 'db', slot: 1, target: '/queue' } },
          operation: { cause: 'CAUSE_RESCHEDULING' },
        },
      ]);
      assert.deepEqual([recordsOf(cluster).length, cluster.agent(1).disk.rows.get(name)], [1, ['old']]);
    });

    it(`does not take the place of the newer one after a ${how} and a scaling to 0`, async (t) => {
      const { cluster, next } = await leave(t, how);
      await cluster.deploy('db', [queue], { replicas: 0 });
      await cluster.deploy('db', [queue]);
      assert.deepEqual([messagesOf(cluster), warningOf(cluster)], [[next, ['new']], '']);
    });
  }

  it('is recorded in the transaction that assigns the task', async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [queue]);
    const watch = cluster.sim.store.watch();
    await cluster.power(queueOf(cluster).node, 'off');
    const events = (await watch.next()).value?.events ?? [];
    const record = events.find(({ kind }) => kind === 'KEPT_COPY');
    const assignment = events.find((one) => one.kind === 'TASK' && one.object.status.state === 'ASSIGNED');
    assert.equal(record?.object.version, assignment?.object.version ?? assert.fail());
  });

  it('is used again with a warning, and the newer one is recorded in its place', async (t) => {
    const { cluster, next } = await leave(t, 'drain');
    const { name } = queueOf(cluster);
    await cluster.deploy('db', [queue], { on: 1 });
    assert.deepEqual([messagesOf(cluster), recordsOf(cluster)], [[1, ['old']], [`node${next} ${name}`]]);
    assert.match(warningOf(cluster), /older/);
  });

  it('is used again with a warning if the node with the newer one has been removed', async (t) => {
    const { cluster, next } = await leave(t, 'drain');
    await cluster.deploy('db', [queue], { replicas: 0 });
    await cluster.power(next, 'off');
    await follow(cluster, `node rm node${next}`);
    await cluster.deploy('db', [queue]);
    assert.deepEqual([messagesOf(cluster), recordsOf(cluster)], [[1, ['old']], []]);
    assert.match(warningOf(cluster), /older/);
  });

  it('stays recorded when a move brings the newer one to its node', async (t) => {
    const { cluster, name } = await leave(t, 'drain');
    await cluster.deploy('db', ['data', queue]);
    await move(cluster, 'data', 1);
    assert.deepEqual(
      [messagesOf(cluster), recordsOf(cluster), warningOf(cluster)],
      [[1, ['new']], [`node1 ${name}`], ''],
    );
  });

  it('is current again if the new task fails while the previous one still runs', async (t) => {
    const cluster = await DataCluster.start(t);
    const { sim } = cluster;
    const update = { order: 'START_FIRST', failureAction: 'FAILURE_ROLLBACK' } as const;
    await cluster.deploy('db', [queue], { on: 3, update });
    enqueue(cluster, 'kept');
    const [{ id, serviceId } = assert.fail()] = cluster.agent(3).running();
    sim.fate = (task) => (task.nodeId === 'node1' ? 'FAILED' : 'RUNNING');
    await sim.update(serviceId, () => specOf('db', [queue], { on: 1, update }));
    await cluster.settle();
    assert.equal(cluster.agent(3).running()[0]?.id, id);
    assert.match(recordsOf(cluster).join(), /^node1 \S+$/);
    sim.fate = () => 'RUNNING';
    await cluster.deploy('db', [queue]);
    assert.deepEqual(messagesOf(cluster), [3, ['kept']]);
  });

  for (const replicas of [1, 0])
    it(`is current again after the undo of a restore, with ${replicas} replicas`, async (t) => {
      const backups = await RestoreCluster.start(t);
      const cluster = backups.data;
      await cluster.deploy('db', [queue]);
      enqueue(cluster, 'saved');
      await backups.backUp();
      enqueue(cluster, 'later');
      const first = queueOf(cluster);
      const { id } = await backups.restore({ source: first.name });
      for (const availability of ['DRAIN', 'ACTIVE'] as const) await cluster.setAvailability(first.node, availability);
      const second = queueOf(cluster);
      await cluster.deploy('db', [queue], { replicas });
      await backups.restore({ undo: id }, 20_000);
      assert.deepEqual(recordsOf(cluster), [`node${second.node} ${second.name}`]);
      for (const count of [0, 1]) await cluster.deploy('db', [queue], { replicas: count });
      assert.deepEqual([messagesOf(cluster), warningOf(cluster)], [[first.node, ['later']], '']);
    });

  it('gets its record when the cluster reaches format version 6', async (t) => {
    const { cluster, name } = await leave(t, 'drain', 'mixed');
    assert.deepEqual(recordsOf(cluster), []);
    await cluster.upgrade();
    await cluster.settle();
    assert.deepEqual(recordsOf(cluster), [`node1 ${name}`]);
  });

  it('has no record if it is disposable', async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [queue], { labels: { 'tallship.disposable': '/queue' } });
    await cluster.setAvailability(queueOf(cluster).node, 'DRAIN');
    assert.deepEqual([cluster.nodesOf('db').length, recordsOf(cluster)], [1, []]);
  });

  it('is a leftover that a prune keeps, and that the command of its risk deletes', async (t) => {
    const { cluster, name } = await leave(t, 'power cut');
    const { store, clock } = cluster.sim;
    // Another replica runs beside the leftover, and does not mount it.
    await cluster.deploy('db', [queue], { replicas: 3 });
    assert.ok(cluster.nodesOf('db').includes(1));
    const notified = await Notified.start(t, store, clock, cluster.sim);
    await clock.advance(60_000);
    const leftovers = listVolumeCopies(store.view()).filter(({ leftover }) => leftover?.operation);
    assert.partialDeepStrictEqual([leftovers.length, leftovers], [1, [{ source: name, leftover: { kind: 'stale' } }]]);
    assert.equal(retainedVolumes(store.view(), 'node1', [{ name, serviceIds: [serviceIdOf(cluster)] }]).length, 1);
    const riskOf = (): string | undefined => notified.risks().find(({ kind }) => kind === 'data-left-behind')?.cause;
    await follow(cluster, `${suggestion(riskOf() ?? '', '--node node1 volume rm')} --yes`);
    await clock.advance(60_000);
    assert.deepEqual([cluster.agent(1).disk.rows.get(name), riskOf(), notified.problems()], [undefined, undefined, []]);
  });

  it('is neither backed up nor restored to while its service is scaled to 0', async (t) => {
    const backups = await RestoreCluster.start(t);
    const { cluster, next } = await leaveIn(backups.data, 'drain');
    const { name } = queueOf(cluster);
    await backups.backUp();
    enqueue(cluster, 'later');
    await cluster.deploy('db', [queue], { replicas: 0 });
    await backups.restore({ source: name });
    const saved = (await backups.backUp()).items.filter(
      ({ kind, skipped }) => kind === 'BACKUP_DATA' && skipped === '',
    );
    await cluster.deploy('db', [queue]);
    assert.deepEqual([saved.map(({ name }) => name), messagesOf(cluster)], [[name], [next, ['new']]]);
  });

  it('is not what a rollback with data restores', async (t) => {
    const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
    const cluster = new DataCluster(shop.sim);
    for (const image of ['queue:1', 'queue:2']) await shop.deploy(app(image, ['/queue']));
    const { node } = queueOf(cluster, 'shop_app');
    for (const availability of ['DRAIN', 'ACTIVE'] as const) await cluster.setAvailability(node, availability);
    assert.match(await shop.run('stack rollback --with-data', { code: 1 }), /has no checkpoint/);
    await shop.run(`node update --availability drain node${3 - node}`);
    await cluster.settle();
    await shop.run('stack rollback --with-data');
  });

  for (const fault of ['drain', 'power cut'])
    it(`does not cost the database on another node its checkpoint, after a ${fault}`, async (t) => {
      const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
      const cluster = new DataCluster(shop.sim);
      const db = { image: 'db', volumes: ['data:/data'], deploy: { placement: { constraints: ['node.id==node1'] } } };
      await shop.deploy({ db });
      shop.write('shop_data', 'row');
      for (const image of ['queue:1', 'queue:2'])
        await shop.deploy({ db, ...app(image, ['/queue'], { depends_on: ['db'] }) });
      assert.equal(queueOf(cluster, 'shop_app').node, 2);
      const before = shop.read('shop_data');
      shop.write('shop_data', 'damage');
      await (fault === 'drain' ? cluster.setAvailability(2, 'DRAIN') : cluster.power(2, 'off'));
      await shop.sim.clock.advance(120_000);
      const ofRest = suggestions(await shop.run('stack rollback --with-data', { code: 1 })).at(-1) ?? '';
      assert.match(await shop.run(ofRest), /anonymous volume .* stays as it is now/);
      assert.equal(shop.read('shop_data'), before);
    });

  it('does not keep its dead host from being removed', async (t) => {
    const { cluster, name } = await leave(t, 'power cut');
    await cluster.power(1, 'off');
    const view = cluster.sim.store.view();
    const { onlyCopies, spareSources, unpinned } = departureOf(view, view.get('NODE', 'node1') ?? assert.fail());
    assert.deepEqual([onlyCopies, spareSources, unpinned.map(({ source }) => source)], [[], [], [name]]);
  });

  it('is named by the removal of its dead node', async (t) => {
    const { cluster, name } = await leave(t, 'power cut');
    await cluster.power(1, 'off');
    assert.ok((await follow(cluster, 'node rm node1')).includes(name));
  });
});
