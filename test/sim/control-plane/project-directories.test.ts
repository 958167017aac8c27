import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { storeCheckpoints } from '../../../manager/deployments/stored/checkpoints.ts';
import { checkpointsOf } from '../../../manager/volumes/kept/index.ts';
import { keepProjectData } from '../../../manager/volumes/index.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { DataCluster, specOf } from './data-cluster.ts';
import { service, Stack } from './stack.ts';

const conf = '/srv/shop/conf';
const project = { key: 'shop/conf', nodeId: 'node1', dataRoot: conf, digest: 'sha256:1' };
const asData: MountInput = { source: conf, createHostPath: true, project };
/** What a deploy with `:ro` and `--relocate` sends. */
const asContent: MountInput = { source: conf, readOnly: true, project: { ...project, dataRoot: '', replaces: [conf] } };

/** The service `app`, which runs on node 1 with a writable project directory. */
async function start(t: TestContext, state: 'unchanged' | 'changed'): Promise<DataCluster> {
  const cluster = await DataCluster.start(t);
  cluster.agent(1).disk.rows.set(conf, ['setting']);
  if (state === 'unchanged') cluster.agent(1).unchanged.add(conf);
  await cluster.deploy('app', [asData]);
  const [copy] = cluster.sim.store.view().get('VOLUME', conf)?.copies ?? [];
  assert.deepEqual([cluster.nodesOf('app'), copy?.isUnchanged === true], [[1], state === 'unchanged']);
  return cluster;
}

async function relocate(cluster: DataCluster, mount: MountInput): Promise<void> {
  await cluster.sim.store.update((tx) => {
    const service = tx.view.byName('SERVICE', 'app') ?? assert.fail();
    const spec = specOf('app', [mount]);
    keepProjectData(tx, spec, service.spec);
    tx.update('SERVICE', { ...service, previousSpec: service.spec, spec, specVersion: 0 });
  });
  await cluster.settle();
}

test('an unchanged directory pins its task in a drain', async (t) => {
  const cluster = await start(t, 'unchanged');
  await cluster.setAvailability(1, 'DRAIN');
  cluster.assertWaits('app', /is on node1, which is drained/);
  await cluster.setAvailability(1, 'ACTIVE');
  assert.deepEqual([cluster.nodesOf('app'), cluster.copies()], [[1], [`${conf} node1 active`]]);
});

test('an unchanged directory becomes content while its service runs, and then pins it no longer', async (t) => {
  const cluster = await start(t, 'unchanged');
  await relocate(cluster, asContent);
  assert.deepEqual([cluster.copies(), cluster.agent(1).disk.rows.get(conf)], [[`${conf} node1 stale`], ['setting']]);
  const kept = cluster.sim.store.view().list('KEPT_COPY');
  assert.deepEqual(
    kept.map(({ location, form, operation }) => [location, form, operation.cause]),
    [[conf, 'KEPT_STALE', 'CAUSE_CHOICE']],
  );
  await cluster.setAvailability(1, 'DRAIN');
  assert.ok([2, 3].includes(cluster.nodesOf('app')[0] ?? 0));
});

test('a directory in use is not given up if it has changed, nor for other data', async (t) => {
  const moved = { source: '/opt/conf', project: { ...project, dataRoot: '/opt/conf', replaces: [conf] } };
  await assert.rejects(relocate(await start(t, 'changed'), asContent), /is in use on node1/);
  await assert.rejects(relocate(await start(t, 'unchanged'), moved), /is in use on node1/);
});

for (const nodeId of ['node1', ''])
  test(`a rollback with data ${nodeId ? "warns of the project's own directory" : 'does not warn of a directory that it fills'}`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    shop.host.disk.rows.set(conf, ['setting']);
    shop.host.unchanged.add(conf);
    const stack = new Stack(shop.sim);
    const mounts = [{ ...asData, type: 'BIND', target: '/conf', project: { ...project, nodeId } } as const];
    for (const tag of [1, 2]) {
      const web = service('s_web', `web:${tag}`);
      const labels = { ...web.labels, 'tallship.checkpoint': 'never' };
      const task = { ...web.task, container: { ...web.task?.container, mounts } };
      const services = [service('s_db', `db:${tag}`, { volume: 's_data' }), { ...web, labels, task }];
      await stack.mustDeploy({ services });
      await shop.sim.clock.advance(6000);
    }
    const said = await shop.run('stack rollback --with-data s 1');
    assert.equal(said.includes(`${conf} stays as it is now`), nodeId !== '', said);
  });

for (const hadUploads of [true, false])
  test(`a rollback ${hadUploads ? 'warns' : 'does not warn'} of an uncopied directory that ${hadUploads ? 'has lost its' : 'never had'} uploads`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    // The simulated agent fails to copy a host directory.
    shop.host.disk.rows.set(conf, ['setting']);
    if (!hadUploads) shop.host.unchanged.add(conf);
    const stack = new Stack(shop.sim);
    const mounts = [{ ...asData, type: 'BIND', target: '/conf', project: { ...project, nodeId: '' } } as const];
    for (const tag of [1, 2]) {
      const web = service('s_web', `web:${tag}`);
      const task = { ...web.task, container: { ...web.task?.container, mounts } };
      await stack.mustDeploy({ services: [service('s_db', `db:${tag}`, { volume: 's_data' }), { ...web, task }] });
      await shop.sim.clock.advance(6000);
    }
    shop.host.unchanged.add(conf);
    shop.host.reportDisk();
    await shop.sim.clock.advance(6000);
    assert.equal(shop.sim.store.view().get('VOLUME', conf)?.copies[0]?.isUnchanged, true);
    const said = await shop.run('stack rollback --with-data s 1');
    assert.equal(said.includes(`${conf} gets only the revision's own files`), hadUploads, said);
  });

test("a later checkpoint's copy does not replace the evicted copy of an unchanged directory", async (t) => {
  const shop = await CheckpointCluster.start(t);
  shop.host.disk.rows.set(conf, ['setting']);
  shop.host.unchanged.add(conf);
  const stack = new Stack(shop.sim);
  const mounts = [{ ...asData, type: 'BIND', target: '/conf', project: { ...project, nodeId: '' } } as const];
  const plain = service('s_web', 'web');
  const web = { ...plain, task: { ...plain.task, container: { ...plain.task?.container, mounts } } };
  for (const tag of [1, 2]) {
    await stack.mustDeploy({ services: [service('s_db', `db:${tag}`, { volume: 's_data' }), web] });
    await shop.sim.clock.advance(6000);
  }
  // The simulated agent copies no host directories, so the items are made up. The later one names a copy that the node has.
  await shop.sim.store.update((tx) => {
    const [record = assert.fail()] = checkpointsOf(tx.view, 's');
    const { copyId: _, ...item } = record.items[0] ?? assert.fail();
    const later = { ...item, data: { ...item.data, source: conf } };
    const evicted = { ...later, name: 'evicted-0', wasUnchanged: true };
    const checkpoints = [
      { ...record, items: [...record.items, evicted] },
      { ...record, id: 'later', revision: 2, items: [later] },
    ];
    storeCheckpoints(tx, 's', checkpoints);
  });
  const [first] = JSON.parse(await shop.run('stack history -o json s'));
  assert.deepEqual(
    first.checkpoint.parts.map(({ subject }: { subject: string }) => subject),
    ['volume s_data'],
  );
});
