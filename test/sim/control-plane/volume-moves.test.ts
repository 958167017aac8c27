import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { moveVolume } from '../../../manager/api/data/volumes.ts';
import { moveFailed } from '../../../manager/health/checks/operations.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { listData } from '../../../manager/protection/data-status.ts';
import { adoptCopy, markRestored } from '../../../manager/volumes/index.ts';
import type { MoveVolumeRequest } from '../../../proto/gen/tallship/v1/MoveVolumeRequest.ts';
import type { MoveStep } from '../../../proto/model/data/volume-move.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import { attachCli, runOn, suggestion } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';

let requests = 0;

async function move(cluster: DataCluster, node: string, more: Partial<MoveVolumeRequest> = {}): Promise<void> {
  const id = `m${(requests += 1)}`;
  await moveVolume(cluster.sim.store, { id, source: 'data', node, from: '', force: false, cancel: false, ...more });
}

/** A database on node 1. */
async function start(t: TestContext): Promise<DataCluster> {
  const cluster = await DataCluster.start(t);
  await cluster.setDisk(1, 'data', 'STORAGE_USED');
  await cluster.deploy('db', ['data'], { task: { restart: { delayMs: 500 } } });
  cluster.agent(1).disk.rows.set('data', ['row']);
  return cluster;
}

function onFirst(cluster: DataCluster, type: MoveStep['type'], action: () => unknown): void {
  cluster.sim.onMoveStep = (step) => {
    if (step.type !== type) return;
    cluster.sim.onMoveStep = undefined;
    action();
  };
}

test('shared volumes, nested directories and sidecars move together, and back', async (t) => {
  const cluster = await start(t);
  await cluster.deploy('app', ['data', '/srv/app'], { task: { restart: { condition: 'RESTART_NONE' } } });
  await cluster.deploy('thumbs', ['/srv/app/thumbs']);
  await cluster.deploy('sidecar', [], { container: { networkMode: 'service:app' } });
  await cluster.deploy('other', ['other'], { on: 1 });
  for (const node of [2, 1]) {
    await move(cluster, `node${node}`);
    await cluster.settle();
    const nodes = ['db', 'app', 'thumbs', 'sidecar', 'other'].flatMap((name) => cluster.nodesOf(name));
    assert.deepEqual(nodes, [node, node, node, node, 1]);
  }
});

const faults: Record<string, (cluster: DataCluster) => unknown> = {
  'the source loses power': (cluster) => cluster.agent(1).powerOff(),
  'the target loses power': (cluster) => cluster.agent(2).powerOff(),
  'the leader changes': ({ sim }) => sim.abdicate().then(() => sim.lead()),
};

for (const [name, fault] of Object.entries(faults)) {
  test(`one complete copy stays in use if ${name} after any step`, async (t) => {
    for (const type of ['prepare', 'receive', 'seal', 'install', 'retire'] as const) {
      const cluster = await start(t);
      onFirst(cluster, type, () => fault(cluster));
      await move(cluster, 'node2');
      await cluster.sim.clock.advance(20_000);
      if (name.includes('target') && type !== 'retire') assert.deepEqual(cluster.nodesOf('db'), [1], type);
      for (const node of [1, 2]) if (!cluster.agent(node).isOn) await cluster.power(node, 'on');
      const [node = 0] = cluster.nodesOf('db');
      assert.deepEqual(
        cluster.copies().filter((copy) => !copy.endsWith('stale')),
        [`data node${node} active`],
        type,
      );
      assert.deepEqual(cluster.agent(node).disk.rows.get('data'), ['row'], type);
    }
  });
}

test('`node drain` names the command that drains, and both say that tasks stay with their data', async (t) => {
  const cluster = await start(t);
  const cli = await attachCli(cluster.sim);
  t.after(cli.stop);
  const slip = await cli.tsctl('node drain node1');
  assert.deepEqual([slip.code, /tasks stay with their data/.test(slip.err)], [2, true]);
  const { code, err } = await cli.tsctl(suggestion(slip.err, 'node update'));
  assert.equal(code, 0, err);
  assert.match(
    err,
    /stays on node1:\n {2}data \(db\)\nits services wait for the node; to move them, run `tsctl node update .* --move-volumes node1`/,
  );
});

test('cancelling a move says where the data stays', async (t) => {
  const cluster = await start(t);
  const cli = await attachCli(cluster.sim);
  t.after(cli.stop);
  // The move gets no further while nobody runs its steps.
  await cluster.sim.abdicate();
  await move(cluster, 'node2');
  const { code, out, err } = await cli.tsctl('volume move data --cancel');
  assert.deepEqual([code, out, err], [0, 'data\n', 'cancelled the move to node2; the data stays on node1\n']);
});

test('the copy of a failed move is kept while the source is down, and can be adopted', async (t) => {
  const cluster = await start(t);
  onFirst(cluster, 'install', () => {
    cluster.agent(1).powerOff();
    return move(cluster, '', { cancel: true });
  });
  await move(cluster, 'node2');
  await cluster.sim.clock.advance(20_000);
  await cluster.sim.store.update((tx) => adoptCopy(tx, 'data', tx.get('NODE', 'node2') ?? assert.fail()));
  await cluster.power(1, 'on');
  assert.deepEqual(cluster.nodesOf('db'), [2]);
  assert.deepEqual(cluster.agent(2).disk.rows.get('data'), ['row']);
});

test('a stale copy stays listed while its host rejoins after a restore, and a move back keeps it', async (t) => {
  const cluster = await start(t);
  const { sim } = cluster;
  const saved = sim.store.view().get('VOLUME', 'data') ?? assert.fail();
  await move(cluster, 'node3');
  await cluster.settle();
  await sim.abdicate();
  for (const agent of sim.agents) agent.powerOff();
  await sim.store.update((tx) => {
    tx.put('VOLUME', saved);
    markRestored(tx);
    tx.remove('NODE', 'node1');
  });
  sim.lead();
  for (const node of [2, 3]) await cluster.power(node, 'on');
  assert.deepEqual(cluster.copies(), ['data node3 active']);
  await sim.store.update((tx) => tx.create('NODE', { id: 'rejoined', description: { hostname: 'node1' } }));
  assert.deepEqual(cluster.copies(), ['data node1 stale', 'data node3 active']);
  cluster.agent(1).nodeId = 'rejoined';
  await cluster.power(1, 'on');
  assert.deepEqual(cluster.copies(), ['data node1 stale', 'data node3 active']);
  cluster.agent(3).disk.rows.set('data', ['row', 'later']);
  const { err } = await runOn(sim, 'volume move data node1');
  const [, kept = ''] = /set aside there as volume (\S+)/.exec(err) ?? assert.fail(err);
  const { rows } = cluster.agent(1).disk;
  assert.deepEqual([rows.get('data'), rows.get(kept)], [['row', 'later'], ['row']]);
});

test('a move back keeps the stale copies that have changed', async (t) => {
  const cluster = await start(t);
  await cluster.deploy('db', ['data', '/srv/app', { source: '', target: '/queue' }]);
  const sources = listData(cluster.sim.store.view(), [], 0).map(({ source }) => source);
  assert.doesNotMatch((await runOn(cluster.sim, 'volume move data node2')).err, /set aside/);
  const { rows } = cluster.agent(1).disk;
  for (const source of sources) {
    rows.set(source, ['stray']);
    cluster.agent(2).disk.rows.set(source, ['current']);
  }
  const { err } = await runOn(cluster.sim, 'volume move data node1');
  const kept = [...err.matchAll(/set aside there as .*?(\S+)$/gm)].map(([, name = '']) => name);
  assert.deepEqual(
    [...sources, ...kept].flatMap((source) => rows.get(source)),
    ['current', 'current', 'current', 'stray', 'stray', 'stray'],
    err,
  );
  assert.deepEqual(cluster.nodesOf('db'), [1]);
});

test('the command that a refusal names lets the move go on, and loses nothing', async (t) => {
  const cluster = await start(t);
  await cluster.setDisk(3, 'data', 'STORAGE_USED');
  const { rows } = cluster.agent(3).disk;
  rows.set('data', ['other']);
  const refusal = await move(cluster, 'node3').then(() => assert.fail(), String);
  await runOn(cluster.sim, suggestion(refusal, 'volume forget'));
  const { err } = await runOn(cluster.sim, 'volume move data node3');
  const [, kept = ''] = /set aside there as volume (\S+)/.exec(err) ?? assert.fail(err);
  assert.deepEqual([rows.get('data'), rows.get(kept)], [['row'], ['other']]);
});

test('a detached move that fails is a problem until it is repeated, or for a day', async (t) => {
  const cluster = await start(t);
  const { sim } = cluster;
  const notified = await Notified.start(t, sim.store, sim.clock, sim);
  const problems = () => notified.problems().filter(({ kind }) => kind === 'move-failed');
  const fail = async (node: number): Promise<void> => {
    onFirst(cluster, 'prepare', () => cluster.agent(node).powerOff());
    assert.match((await runOn(sim, `volume move -d data node${node}`)).err, /tsctl operation wait/);
    await sim.clock.advance(60_000);
    await cluster.power(node, 'on');
  };
  await fail(2);
  await sim.clock.advance(11 * 60_000);
  const [{ title, command } = assert.fail(), ...others] = problems();
  assert.deepEqual([title, others], ['the move of volume data to node2 failed', []]);
  await runOn(sim, command.replace('tsctl ', ''));
  assert.deepEqual([problems(), cluster.nodesOf('db')], [[], [2]]);

  await fail(3);
  const { id, failedAtMs = 0 } =
    sim.store
      .view()
      .list('VOLUME_MOVE')
      .find((one) => one.failedAtMs) ?? assert.fail();
  const stateAfter = (hours: number): string =>
    moveFailed(probesFor(cluster.sim.store)).judge(sim.store.view(), id, {
      nowMs: failedAtMs + hours * 3600_000,
      isOpen: true,
    }).state;
  assert.deepEqual([stateAfter(23), stateAfter(24)], ['failing', 'removed']);
});

for (const image of ['loaded:1', `pinned:1@sha256:${'a'.repeat(64)}`])
  test(`a move that cannot pull ${image.slice(0, 8)} says how to copy the image only if it has no digest`, async (t) => {
    const cluster = await DataCluster.start(t);
    const { sim } = cluster;
    const notified = await Notified.start(t, sim.store, sim.clock, sim);
    await cluster.deploy('db', ['data'], { container: { image } });
    const [from = 0] = cluster.nodesOf('db');
    const to = (from % 3) + 1;
    const failure = new AppError('unavailable', `cannot pull "${image}": cannot reach the registry`);
    t.mock.method(sim.replicas.prefetchSteps, 'run', () => Promise.reject(failure));
    const { err } = await runOn(sim, `volume move -d data node${to}`);
    await sim.clock.advance(60_000);
    const { cause } = notified.problems().find(({ kind }) => kind === 'move-failed') ?? assert.fail(err);
    const copy = `tsctl save --node node${from} ${image} | tsctl load --node node${to}`;
    assert.equal(cause.includes(copy), !image.includes('@'), cause);
  });

test('a refused move lists all the data that is in its way', async (t) => {
  const cluster = await start(t);
  await cluster.deploy('db', ['data', 'logs']);
  for (const source of ['data', 'logs']) await cluster.setDisk(3, source, 'STORAGE_USED');
  await assert.rejects(move(cluster, 'node3'), /volume data, listed as unassigned, and volume logs, listed as/);
});

test('a move is refused for other data, a constraint, an old node, a second move and a global service', async (t) => {
  const cluster = await start(t);
  await cluster.setDisk(3, 'data', 'STORAGE_USED');
  await assert.rejects(move(cluster, 'node3'), /node3 already has other data/);
  await cluster.deploy('db', ['data'], { on: 1 });
  await assert.rejects(move(cluster, 'node2'), /db cannot run on node2, which does not match/);
  await move(cluster, 'node2', { force: true });
  await assert.rejects(move(cluster, 'node3'), /volume \S+ is being moved/);
  await cluster.settle();
  await cluster.deploy('db', ['data']);
  assert.deepEqual(cluster.nodesOf('db'), [2]);
  cluster.agent(1).capabilities = ['vxlan'];
  await cluster.setDisk(1, 'data', 'STORAGE_USED');
  await assert.rejects(move(cluster, 'node1'), /node1 is too old/);
  await cluster.deploy('everywhere', ['data'], { mode: 'GLOBAL', replicas: 0 });
  await assert.rejects(move(cluster, 'node1'), /global service everywhere/);
});
