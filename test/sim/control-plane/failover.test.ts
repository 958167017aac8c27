import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchObjects } from '../../../manager/api/objects/watch.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { adoptCopy, forgetCopy } from '../../../manager/volumes/index.ts';
import { protectionOf } from '../../../manager/volumes/settings/index.ts';
import { newCopy, withCopy } from '../../../manager/volumes/volumes.ts';
import { needsLease } from '../../../proto/model/cluster/outage.ts';
import { attachCli } from './cli-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { shownTasks } from './shown-status.ts';

/** Waits until the service runs on the node, and checks all the while that it runs nowhere else at the same time. */
async function untilOn(cluster: ReplicatedCluster, node: number, secondsMax: number): Promise<void> {
  for (let seconds = 0; !cluster.nodesOf('db').includes(node); seconds += 0.1) {
    assert.ok(seconds < secondsMax, `db does not run on node${node}: ${JSON.stringify(cluster.record())}`);
    await cluster.wait(0.1);
  }
  assert.deepEqual(cluster.nodesOf('db'), [node]);
}

function watchEvents({ sim }: ReplicatedCluster, signal: AbortSignal): string[] {
  const events: string[] = [];
  const request = { kinds: [], serviceIds: [], nodeIds: [], changesOnly: true, withReplication: true };
  const collect = async (): Promise<void> => {
    for await (const { replication } of watchObjects(
      sim.store,
      request,
      () => ({ members: [] }) as unknown as RaftStatus,
      signal,
    ))
      if (replication !== undefined) events.push(`${replication.action} ${replication.message}`);
  };
  void collect();
  return events;
}

test('a power failure that also takes the leader is over within a minute, and the old host returns as a standby', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  await cluster.setAvailability(3, 'PAUSE');
  const [before, events] = [cluster.record(), watchEvents(cluster, t.signal)];
  cluster.write(1, 'late');
  cluster.agent(1).powerOff();
  await cluster.sim.abdicate();
  await cluster.wait(5);
  cluster.sim.lead();
  await untilOn(cluster, 2, 40);
  const { lostMs = 0, divergedVolume, generation, snapshotAtMs } = cluster.record().lastFailover ?? {};
  assert.deepEqual([cluster.rows(2), generation, snapshotAtMs], [['a'], 2, before.standbys[0]?.snapshot?.takenAtMs]);
  // The new leader cannot tell a dead host from one that writes until its fence.
  assert.ok(lostMs > 40_000 && lostMs < 55_000, String(lostMs));
  cluster.write(2, 'b');
  await cluster.power(1, 'on');
  assert.deepEqual([cluster.rows(1, divergedVolume), cluster.record().kept[0]?.name], [['a', 'late'], divergedVolume]);
  assert.deepEqual(cluster.copies(), ['data node2 active', `${divergedVolume} node1 unassigned`]);
  assert.deepEqual([cluster.standbys(), cluster.pool(1).snapshotsOf('data')], [['node1'], [['a', 'b']]]);
  assert.match(
    events.join('\n'),
    /^failover from node1 to node2; the copy is from \S+, and later writes are missing; .* until its fence stopped it; [^]*^diverge node1 keeps [^]*^add-copy node1 /m,
  );
  cluster.agent(2).cut(true);
  await untilOn(cluster, 1, 40);
  assert.deepEqual([cluster.rows(1), cluster.record().lastFailover?.generation], [['a', 'b'], 3]);
});

test('a volume still shows the loss of a promotion that followed the end of its replication', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { 'tallship.copies': '2' } });
  await cluster.power(1, 'off');
  await cluster.label({});
  await cluster.promote({ isConfirmed: true });
  await untilOn(cluster, 2, 40);
  const { labels, standbys, lastFailover } = protectionOf('data', cluster.sim.store.view(), 0) ?? {};
  assert.deepEqual([labels, standbys, lastFailover?.from], [{}, [], 'node1']);
});

test('the fence holds for an owner that is cut off and removed, while its service is removed and created again', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  cluster.agent(1).cut(true);
  await cluster.settle();
  await cluster.sim.store.update((tx) => tx.remove('NODE', 'node1'));
  await cluster.remove('db');
  await cluster.deploy('db', ['data']);
  assert.equal((await cluster.promote({ isConfirmed: true })).phase, 'PROMOTION_FENCING');
  await cluster.settle();
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[1], undefined]);
  await assert.rejects(
    cluster.sim.store.update((tx) => forgetCopy(tx, 'data', 'node1')),
    /is being promoted on node2/,
  );
  await untilOn(cluster, 2, 20);
});

test('an owner that returns in time keeps the volume, and so does one whose service is not meant to run', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  cluster.write(1, 'late');
  await cluster.power(1, 'off');
  const { id = '' } = await cluster.promote();
  await cluster.power(1, 'on');
  assert.match((await cluster.promote({ id })).error ?? '', /node1 is back/);
  await untilOn(cluster, 1, 10);
  await cluster.remove('db');
  await cluster.power(1, 'off');
  await cluster.wait(40);
  assert.deepEqual([cluster.copies(), cluster.rows(1)], [['data node1 unavailable'], ['a', 'late']]);
  await cluster.deploy('db', ['data']);
  await untilOn(cluster, 2, 5);
});

test('there is no automatic failover with fewer than three managers, to an old copy, or without a fence', async (t) => {
  const few = await ReplicatedCluster.create(t, { labels: auto, managers: 2 });
  assert.deepEqual(
    [few.record().failoverError, few.agent(1).running().map(needsLease)],
    ['no automatic failover: it needs 3 managers', [false]],
  );
  const old = await ReplicatedCluster.create(t, {
    labels: { ...auto, 'tallship.copies.interval': '2s', 'tallship.failover.max-age': '10s' },
  });
  old.sim.replicas.beforeStep = ({ type }) => assert.notEqual(type, 'snapshot');
  await old.wait(10);
  await old.power(1, 'off');
  const unfenced = await ReplicatedCluster.create(t);
  unfenced.agent(1).cut(true);
  await unfenced.settle();
  await unfenced.label({ ...auto, 'tallship.copies': '2' });
  for (const cluster of [old, unfenced]) await cluster.wait(40);
  assert.match(
    old.record().failoverError,
    /the copy on node2 was 1\ds old at the time of the failure, and tallship.failover.max-age is 10s/,
  );
  assert.match(unfenced.record().failoverError, /a task without a fence may still be writing/);
  assert.deepEqual([old.nodesOf('db'), unfenced.nodesOf('db')], [[], [1]]);
  await old.promote();
  await untilOn(old, 2, 5);
});

test('there is no automatic failover to a node that cannot get the image, until it can', async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    labels: auto,
    prepare: (one) => void (one.pool(2).imageError = 'no such image'),
  });
  await cluster.power(1, 'off');
  await cluster.wait(35);
  assert.deepEqual(
    [cluster.nodesOf('db'), cluster.record().failoverError],
    [[], 'no automatic failover: node2: no such image'],
  );
  cluster.pool(2).imageError = undefined;
  await untilOn(cluster, 2, 20);
});

test('turning failover on and off replaces the task with one that has a fence, or none', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  for (const labels of [auto, {}]) {
    await cluster.label({ ...labels, 'tallship.copies': '2' });
    assert.deepEqual(
      [cluster.agent(1).running().map(needsLease), cluster.record().isFenced],
      [[labels === auto], labels === auto],
    );
  }
});

test('the fence is lifted once too few managers are left for a failover, and returns with them', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const { store } = cluster.sim;
  const { manager, ...third } = store.view().get('NODE', 'node3') ?? assert.fail();
  for (const isManager of [false, true]) {
    await store.update((tx) => tx.put('NODE', { ...third, ...(isManager && manager && { manager }) }));
    await cluster.wait(10);
    assert.deepEqual([cluster.agent(1).running().map(needsLease), cluster.record().isFenced], [[isManager], isManager]);
  }
});

test("a standby prefers a node with the owner's CPU architecture", async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    prepare: ({ sim }) =>
      sim.store.update((tx) => {
        const { description } = tx.get('NODE', 'node2') ?? assert.fail();
        tx.patch('NODE', 'node2', {
          description: { ...description, platform: { os: 'linux', architecture: 's390x' } },
        });
      }),
  });
  assert.deepEqual(cluster.standbys(), ['node3']);
});

test('without a fence a promotion needs confirmation, and a returning host stops its task and keeps its data', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  assert.equal((await cluster.promote({ dryRun: true })).phase, 'PROMOTION_MOVE');
  await assert.rejects(cluster.promote({ node: 'node3' }), /node3 has no complete standby copy/);
  cluster.agent(1).cut(true);
  await cluster.settle();
  assert.equal((await cluster.promote()).phase, 'PROMOTION_UNCONFIRMED');
  assert.equal(cluster.record().promotion, undefined);
  const { id = '' } = await cluster.promote({ isConfirmed: true });
  await cluster.settle();
  cluster.write(1, 'late');
  const { phase, to, divergedVolumes } = await cluster.promote({ id });
  assert.deepEqual([phase, to], ['PROMOTION_DONE', 'node2']);
  cluster.agent(1).cut(false);
  await cluster.wait(15);
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(1, divergedVolumes?.['data'])], [[2], ['a', 'late']]);
});

test('volumes that are used together start from the same instant, and never without the rest of their data', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto, volumes: ['data', 'wal'] });
  await cluster.deploy('db', ['data', 'wal', 'other']);
  assert.match(cluster.record().failoverError, /it is used together with volume other, which no other node has/);
  for (const source of ['data', 'wal']) cluster.write(1, 'b', source);
  cluster.afterFirst('receive', () => cluster.agent(1).powerOff());
  await cluster.wait(65);
  assert.deepEqual([cluster.nodesOf('db'), cluster.pool(2).snapshotsOf('data').length], [[], 2]);
  await assert.rejects(cluster.promote(), /first run `tsctl volume forget other node1`/);
  await cluster.sim.store.update((tx) => forgetCopy(tx, 'other', 'node1'));
  await untilOn(cluster, 2, 5);
  assert.deepEqual([cluster.rows(2, 'data'), cluster.rows(2, 'wal')], [['a'], ['a']]);
});

const faults: Record<string, [(cluster: ReplicatedCluster) => unknown, number]> = {
  'the leader changes': [(cluster) => cluster.changeLeader(), 3],
  'the target loses power': [(cluster) => cluster.agent(3).powerOff(12_000), 2],
  'the owner returns': [(cluster) => cluster.agent(1).cut(false), 1],
};

for (const [name, [fault, node]] of Object.entries(faults)) {
  test(`one copy stays in use if ${name} during the activation`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, {
      labels: { ...auto, 'tallship.copies': '3' },
      volumes: ['data', 'wal'],
    });
    // The second volume takes long enough for the leader to notice the fault.
    cluster.afterFirst('activate', () => {
      cluster.sim.replicas.beforeStep = ({ type }) =>
        type === 'activate' && new Promise<void>((resolve) => cluster.sim.clock.after(8000, resolve));
      return fault(cluster);
    });
    await cluster.wait(1);
    cluster.agent(1).cut(true);
    await cluster.wait(36);
    assert.equal(cluster.record().promotion?.toId, 'node3');
    await untilOn(cluster, node, 50);
    cluster.agent(1).cut(false);
    cluster.write(node, 'b');
    await cluster.wait(35);
    assert.deepEqual(cluster.copies(), [`data node${node} active`, `wal node${node} active`]);
    for (const one of [1, 2, 3]) assert.deepEqual(cluster.pool(one).snapshotsOf('data'), [['a', 'b']]);
  });
}

test('a newer copy that was not promoted is kept, and an old owner that is adopted keeps its volume', async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    labels: { 'tallship.copies': '3', 'tallship.copies.interval': '2s' },
  });
  await cluster.power(3, 'off');
  cluster.write(1, 'b');
  await cluster.settle();
  await cluster.power(1, 'off');
  await cluster.power(3, 'on');
  assert.equal((await cluster.promote()).to, 'node2');
  await cluster.promote({ node: 'node3', isConfirmed: true });
  await cluster.wait(10);
  assert.deepEqual([cluster.rows(3), cluster.rows(2, cluster.record().kept[0]?.name)], [['a'], ['a', 'b']]);
  await cluster.remove('db');
  await cluster.sim.store.update((tx) => adoptCopy(tx, 'data', tx.get('NODE', 'node1') ?? assert.fail()));
  await cluster.power(1, 'on');
  await cluster.deploy('db', ['data']);
  assert.deepEqual(
    [cluster.nodesOf('db'), cluster.rows(1), cluster.pool(2).snapshotsOf('data')],
    [[1], ['a', 'b'], [['a', 'b']]],
  );
});

test('a copy whose pool is not mounted for a while can still be promoted, and is kept by forget', async (t) => {
  for (const choice of ['promote', 'forget']) {
    const cluster = await ReplicatedCluster.create(t);
    const pool = cluster.pool(2);
    const { replicas } = pool;
    Object.assign(pool, { replicas: new Map(), obstacle: 'cannot mount the pool' });
    await cluster.power(1, 'off');
    if (choice === 'forget') await cluster.sim.store.update((tx) => forgetCopy(tx, 'data', 'node1'));
    else await cluster.promote({ isConfirmed: true });
    await cluster.settle();
    const { promotion, cleanups } = cluster.record();
    assert.match(promotion?.error ?? cleanups[0]?.error ?? '', /node2: cannot mount the pool/);
    Object.assign(pool, { replicas, obstacle: undefined });
    if (choice === 'promote') await cluster.promote({ isConfirmed: true });
    await cluster.wait(35);
    const name = choice === 'promote' ? 'data' : /^data-diverged-node2-\S+/m.exec(cluster.copies().join('\n'))?.[0];
    assert.deepEqual(cluster.rows(2, name ?? 'none'), ['a']);
  }
});

test('a waiting task announces the automatic failover, and offers choices only if there is none', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const messages = (): string =>
    shownTasks(cluster.sim.store)
      .map(({ status }) => status.error || status.message)
      .join('\n');
  await cluster.power(1, 'off');
  assert.match(messages(), /is on node1, which is down; wait for the automatic failover$/m);
  await cluster.setAvailability(2, 'PAUSE');
  assert.match(messages(), /tsctl volume forget data node1`; no automatic failover: node2 is paused/);
});

test('a waiting task advises freeing space on a standby that is under disk pressure, which then takes over', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const { store, clock } = cluster.sim;
  const { description } = store.view().get('NODE', 'node2') ?? assert.fail();
  await store.update((tx) => tx.patch('NODE', 'node2', { description: { ...description, diskPressure: 'full' } }));
  await cluster.power(1, 'off');
  const messages = shownTasks(store).map(({ status }) => status.error || status.message);
  assert.match(messages.join(), /or free disk space on node2, which has a standby copy/);
  await store.update((tx) => tx.patch('NODE', 'node2', { description }));
  await clock.advance(60_000);
  assert.equal(store.view().get('VOLUME', 'data')?.ownerNodeId, 'node2');
});

test('no failover is promised to a stopped service if it would be refused', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const status = (): string | undefined => protectionOf('data', cluster.sim.store.view(), 0)?.error;
  await cluster.remove('db');
  await cluster.power(1, 'off');
  assert.match(status() ?? '', /^fails over by itself once a service is started/);
  await cluster.setAvailability(2, 'PAUSE');
  assert.match(status() ?? '', /no automatic failover: node2 is paused/);
  assert.doesNotMatch(status() ?? '', /by itself/);
});

test('a stale copy on the standby node refuses no move, and is kept by a failover', async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    async prepare(one) {
      await one.setDisk(2, 'data', 'STORAGE_USED');
      one.write(2, 'stale');
      await one.setAvailability(3, 'PAUSE');
      await one.sim.store.update((tx) => {
        const volume = tx.get('VOLUME', 'data') ?? assert.fail();
        const copy = newCopy(tx.view, tx.get('NODE', 'node2') ?? assert.fail(), 'data');
        tx.update('VOLUME', withCopy(volume, { ...copy, state: 'COPY_STALE' }));
      });
    },
  });
  assert.deepEqual(cluster.standbys(), ['node2']);
  assert.equal((await cluster.promote({ dryRun: true })).phase, 'PROMOTION_MOVE');
  await cluster.power(1, 'off');
  const { tsctl, stop } = await attachCli(cluster.sim);
  const { err } = await tsctl('volume promote --host-is-off data');
  await stop();
  const [, kept] = /node2 had other data, which is set aside there as volume (\S+)/.exec(err) ?? assert.fail(err);
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2), cluster.rows(2, kept)], [[2], ['a'], ['stale']]);
});

test('there is no automatic failover from an owner that is up without its data', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  await cluster.power(1, 'off');
  cluster.agent(1).disk.states.delete('data');
  await cluster.power(1, 'on');
  await cluster.wait(40);
  assert.match(cluster.record().failoverError, /its node is up, but lacks the newest data/);
  await cluster.promote();
  await untilOn(cluster, 2, 5);
});
