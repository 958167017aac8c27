import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeWarnings } from '../../../manager/volumes/index.ts';
import { DataCluster, type SpecOptions } from './data-cluster.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';

const compose = { 'tallship.behavior': 'compose' };
const warningsOf = ({ sim }: DataCluster): string =>
  changeWarnings(sim.store.view(), [sim.store.view().byName('SERVICE', 'web')?.id ?? '']).join('\n');

for (const source of ['uploads', '/srv/uploads'])
  test(`replicas of a Compose service run beside the one copy of ${source}`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('web', [source], { labels: compose, on: 3 });
    await cluster.deploy('web', [source], { labels: compose, replicas: 3 });
    assert.deepEqual([cluster.nodesOf('web'), cluster.copies()], [[3, 3, 3], [`${source} node3 active`]]);
    const [, value = ''] =
      /all run on the node of .*uploads; to spread them, .* tallship.access=(\S+)/.exec(warningsOf(cluster)) ?? [];
    assert.equal(value, '/mount0=shared');
    await cluster.deploy('web', [source], { labels: { ...compose, 'tallship.access': value }, replicas: 5 });
    assert.deepEqual(
      cluster.nodesOf('web').toSorted((a, b) => a - b),
      [1, 2, 3, 3, 3],
    );
  });

test('services that start with several replicas share one copy', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', ['uploads'], { labels: compose, replicas: 3 });
  await cluster.deploy('worker', ['uploads'], { labels: compose, replicas: 2 });
  assert.equal(new Set([...cluster.nodesOf('web'), ...cluster.nodesOf('worker')]).size, 1);
  assert.equal(cluster.nodesOf('worker').length, 2);
});

const separate: Record<string, [string, SpecOptions]> = {
  "Swarm's behaviour": ['uploads', { labels: {} }],
  'a template': ['uploads-{{.Node.Hostname}}', {}],
  'a limit per node': ['uploads', { task: { placement: { maxReplicasPerNode: 1 } } }],
  'a spread preference': ['uploads', { task: { placement: { spread: ['node.labels.zone'] } } }],
  'a host port': ['uploads', { ports: [{ targetPort: 80, publishedPort: 80, mode: 'HOST' }] }],
};
for (const [cause, [source, options]] of Object.entries(separate))
  test(`each node has its own copy with ${cause}, and the plan says so`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('web', [source], { labels: compose, replicas: 3, ...options });
    assert.deepEqual(
      cluster.nodesOf('web').toSorted((a, b) => a - b),
      [1, 2, 3],
    );
    assert.match(warningsOf(cluster), /gets a separate copy/);
  });

test('a volume that is already split stays so', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', ['uploads'], { replicas: 2 });
  const before = cluster.nodesOf('web');
  await cluster.deploy('web', ['uploads'], { labels: compose, replicas: 3 });
  assert.deepEqual(cluster.nodesOf('web'), [...before, 3]);
});

test('it stays split in a new cluster, which has no record of it', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', ['uploads'], { replicas: 2 });
  const before = new Set(cluster.nodesOf('web'));
  await cluster.remove('web');
  await cluster.sim.store.update((tx) => tx.remove('VOLUME', 'uploads'));
  await cluster.deploy('web', ['uploads'], { labels: compose, replicas: 2 });
  assert.deepEqual(new Set(cluster.nodesOf('web')), before);
});

test("a global service's copies do not split the replicas", async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', ['uploads'], { labels: compose, on: 3 });
  await cluster.deploy('backup', [{ source: 'uploads', readOnly: true }], { labels: compose, mode: 'GLOBAL' });
  await cluster.deploy('web', ['uploads'], { labels: compose, replicas: 3 });
  assert.deepEqual(cluster.nodesOf('web'), [3, 3, 3]);
});

test('a replica for which the node has no room waits, and gets no empty copy', async (t) => {
  const cluster = await DataCluster.start(t);
  const task = { reservations: { nanoCpus: 3e9 } };
  await cluster.deploy('web', ['uploads'], { labels: compose, replicas: 2, task });
  const pending = cluster.sim.store
    .view()
    .list('TASK')
    .find(({ status }) => status.state === 'PENDING');
  assert.deepEqual(cluster.copies(), ['uploads node1 active']);
  assert.match(pending?.status.message ?? '', /lacks CPU.*: volume uploads is on node1/);
});

test('the replicas of a replicated volume fail over together', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { spec: { labels: compose, replicas: 2 } });
  await cluster.power(1, 'off');
  await cluster.promote({ isConfirmed: true });
  await cluster.wait(15);
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2, 2], ['a']]);
});
