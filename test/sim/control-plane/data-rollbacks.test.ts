/** Rollbacks with data after unusual histories: without a change of specs, and after the data or its host has been away. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { storeCheckpoints } from '../../../manager/deployments/stored/checkpoints.ts';
import { checkpointsOf } from '../../../manager/volumes/kept/index.ts';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { describeDeployData } from '../../../manager/api/stacks/plan-deploy.ts';
import { planDeployData } from '../../../manager/deployments/data/plan.ts';
import { specWith } from '../../../manager/deployments/data/upgrade.ts';
import { returnsTo } from '../../../proto/model/data/database-upgrades.ts';
import { imageLabel } from '../../../proto/model/stacks/stack.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { advised, app, CheckpointCluster } from './checkpoint-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { follow, suggestions } from './follow-advice.ts';
import { raft, service, Stack } from './stack.ts';

const release = (image: string, files = 'files'): object => ({
  db: { image, volumes: ['data:/data'] },
  web: { image: 'web', volumes: [`${files}:/files`] },
});

for (const [ending, state, interruption] of [
  ['succeeds without a client', 'DEPLOYMENT_SUCCEEDED', ''],
  ['fails', 'DEPLOYMENT_FAILED', ''],
  ['is superseded by a stop', 'DEPLOYMENT_SUPERSEDED', 'stack stop'],
  ['gives way to an update', 'DEPLOYMENT_SUPERSEDED', 'service update --detach --env-add A=1 shop_db'],
] as const)
  it(`a rollback that changes only data and ${ending} has a revision, so no later undo restores what it replaced`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    const { store, clock, fate } = shop.sim;
    for (const version of ['good', 'bad']) {
      await shop.deploy(release(`db:${version}`));
      shop.write('shop_data', version);
    }
    for (const flag of [' --with-data', ' --with-data', ' shop 1']) await shop.run(`stack rollback${flag}`);
    if (state !== 'DEPLOYMENT_SUCCEEDED')
      shop.sim.fate = (task) =>
        task.serviceName === 'shop_db' && task.status.state === 'STARTING' ? 'STARTING' : fate(task);
    const request = { stack: 'shop', requestId: 'own', rollbackTo: 1, withData: true, options: { timeoutMs: 30_000 } };
    const { number } = await submitDeployment(
      store,
      raft,
      decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', request)),
      'user',
    );
    await clock.advance(15_000);
    if (interruption !== '') await shop.run(interruption);
    await clock.advance(40_000);
    const { status } = store.view().get('DEPLOYMENT', `shop/${number}`) ?? assert.fail();
    assert.deepEqual([status.state, status.revision, shop.read('shop_data')], [state, 6, 'good']);
    shop.sim.fate = fate;
    const said = await shop.deploy(release('db:good', '/srv/files'), '--copy-data');
    await shop.run(/to undo this and set the later writes aside, run: tsctl (.*)/.exec(said)?.[1] ?? assert.fail(said));
    assert.equal(shop.read('shop_data'), 'good');
    await shop.run('stack rollback --with-data shop 5');
    assert.equal(shop.read('shop_data'), 'good bad');
  });

async function rejoin(shop: CheckpointCluster, isRemoved = true): Promise<void> {
  const cluster = new DataCluster(shop.sim);
  await cluster.power(1, 'off');
  await shop.sim.clock.advance(60_000);
  if (isRemoved) await shop.sim.store.update((tx) => tx.remove('NODE', 'node1'));
  await shop.sim.store.update((tx) => tx.create('NODE', { id: 'rejoined' }));
  shop.host.nodeId = 'rejoined';
  await cluster.power(1, 'on');
}

for (const isRemoved of [true, false])
  it(`a rollback is undone on a host that has rejoined, whose former node is ${isRemoved ? 'removed' : 'down'}`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    for (const image of ['app:1', 'app:2']) await shop.deploy(release(image));
    shop.write('shop_data', 'b');
    await shop.run('stack rollback --with-data');
    await rejoin(shop, isRemoved);
    await shop.run('stack rollback --with-data shop 2');
    assert.equal(shop.read('shop_data'), '2 b');
  });

for (const [kind, deploy] of Object.entries({ replicated: { replicas: 2 }, global: { mode: 'global' } }))
  for (const command of ['rollback', 'copy'])
    it(`a ${command} replaces the data, and warns of a ${kind} client's task on a node that is cut off`, async (t) => {
      const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
      const other = shop.sim.agents[1] ?? assert.fail();
      const imagesOnOther = (): string[] => other.running().map(({ spec }) => spec.container.image);
      const services = (version: number, volume = 'data'): object => ({
        ...app(`app:${version}`, [`${volume}:/data`], {
          deploy: { placement: { constraints: ['node.hostname==node1'] } },
        }),
        worker: { image: `worker:${version}`, depends_on: ['app'], deploy },
      });
      for (const version of [1, 2]) {
        await shop.deploy(services(version));
        shop.write('shop_data', `row${version}`);
      }
      other.cut(true);
      await shop.sim.clock.advance(60_000);
      const isRollback = command === 'rollback';
      const said = await (isRollback
        ? shop.run('stack rollback --with-data')
        : shop.deploy(services(2, 'files'), '--copy-data'));
      assert.match(said, /shop_worker: a task is on node node2, which is down; it may run until the node returns/);
      assert.equal(shop.read(isRollback ? 'shop_data' : 'shop_files'), isRollback ? '1 row1' : '2 row1 row2');
      assert.deepEqual(imagesOnOther(), ['worker:2']);
      other.cut(false);
      await shop.sim.clock.advance(60_000);
      const workers = [...shop.images(), ...imagesOnOther()].filter((image) => image.startsWith('worker'));
      assert.deepEqual(workers, Array(2).fill(isRollback ? 'worker:1' : 'worker:2'));
    });

it('a global service is released, updated and restarted while a node is down, which is named', async (t) => {
  const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
  const other = shop.sim.agents[1] ?? assert.fail();
  const services = (image: string): object => ({ probe: { image, deploy: { mode: 'global' } } });
  await shop.deploy(services('probe:1'));
  other.cut(true);
  await shop.sim.clock.advance(60_000);
  const warning = /shop_probe: a task is on node node2, which is down; it may run until the node returns/;
  assert.match(await shop.deploy(services('probe:2')), warning);
  assert.match(await shop.run('service update --no-resolve-image --image probe:3 shop_probe'), warning);
  assert.deepEqual(shop.images(), ['probe:3']);
  assert.match(await shop.run('stack status shop'), /probe +1\/1 +running +probe:3\n/);
  await shop.deploy(services('app:4-bad'), '', 1);
  await shop.deploy({ probe: { image: 'job:4', restart: 'no', deploy: { mode: 'global' } } });
  await shop.deploy(services('probe:4'));
  await shop.run('stack restart');
  assert.match(await shop.deploy(services('probe:5')), warning);
  other.cut(false);
  await shop.sim.clock.advance(60_000);
  assert.deepEqual(
    other.running().map(({ spec }) => spec.container.image),
    ['probe:5'],
  );
});

it('the status of a global service whose only node is down counts no task', async (t) => {
  const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
  const placement = { constraints: ['node.hostname==node2'] };
  await shop.deploy({ probe: { image: 'probe:1', deploy: { mode: 'global', placement } } });
  shop.sim.agents[1]?.cut(true);
  await shop.sim.clock.advance(60_000);
  assert.match(await shop.run('stack status shop'), /probe +0\/0 +pending/);
});

for (const isReplicated of [false, true])
  it(`a copy is undone after its ${isReplicated ? 'replicated' : 'plain'} original has moved`, async (t) => {
    const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
    const cluster = new DataCluster(shop.sim);
    const other = shop.sim.agents[1] ?? assert.fail();
    await cluster.setAvailability(2, 'PAUSE');
    await shop.deploy(app('db'));
    await cluster.setAvailability(2, 'ACTIVE');
    shop.write('shop_data', 'a');
    if (isReplicated) await follow(cluster, 'volume update --label-add tallship.copies=2 shop_data');
    await shop.sim.clock.advance(30_000);
    await shop.deploy(app('db', ['files:/data']), '--copy-data');
    shop.write('shop_files', 'b');
    await follow(cluster, 'volume move shop_data node2');
    assert.match(await shop.run('stack rollback', { code: 1 }), /run `tsctl stack rollback --with-data shop 1`/);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([other.running().length, other.disk.rows.get('shop_data')], [1, ['a']]);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.images(), shop.read('shop_files')], [['db'], 'a b']);
  });

it("the undo of a copy names the move that joins a service's data", async (t) => {
  const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
  const cluster = new DataCluster(shop.sim);
  const other = shop.sim.agents[1] ?? assert.fail();
  await cluster.setAvailability(2, 'PAUSE');
  await shop.deploy(app('db', ['data:/data', '/srv/conf:/conf']));
  await cluster.setAvailability(2, 'ACTIVE');
  shop.write('shop_data', 'a');
  await shop.deploy(app('db', ['files:/data', '/srv/conf:/conf']), '--copy-data');
  await follow(cluster, 'volume move shop_data node2');
  await follow(cluster, suggestions(await shop.run('stack rollback --with-data', { code: 1 }))[0] ?? '');
  await shop.run('stack rollback --with-data');
  const host = [shop.host, other].find((one) => one.running().length > 0);
  assert.deepEqual(host?.disk.rows.get('shop_data'), ['a']);
});

for (const hasRejoined of [false, true])
  it(`the retry of a rollback whose port is taken keeps --with-data${hasRejoined ? ' on a host that has rejoined' : ''}`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    await shop.deploy(app('app:1', undefined, { ports: ['8080:80'] }));
    await shop.deploy(app('app:2'));
    if (hasRejoined) await rejoin(shop);
    await shop.run('service create -d --no-resolve-image --name other -p 8080:80 other');
    const said = await shop.run('stack rollback --with-data', { code: 7 });
    await shop.run('service rm other');
    await shop.run(advised(said, 'to retry the rollback'));
    assert.deepEqual([shop.images(), shop.read('shop_data')], [['app:1'], '1']);
  });

it('a rollback whose volume has moved names the move that lets it work', async (t) => {
  const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
  const cluster = new DataCluster(shop.sim);
  await cluster.setAvailability(2, 'PAUSE');
  for (const version of ['good', 'bad']) {
    await shop.deploy(release(`db:${version}`));
    shop.write('shop_data', version);
  }
  await cluster.setAvailability(2, 'ACTIVE');
  await follow(cluster, 'volume move shop_data node2');
  const [move = ''] = suggestions(await shop.run('stack rollback --with-data', { code: 1 }));
  await follow(cluster, move);
  await shop.run('stack rollback --with-data');
  assert.equal(shop.read('shop_data'), 'good');
});

it('the undo of a copy leaves out the checkpoint of an earlier deploy that ended without a revision', async (t) => {
  const shop = await CheckpointCluster.start(t);
  const services = (image: string, source: string): object => ({
    db: { image, volumes: ['data:/data'] },
    mail: { image: 'app:1', volumes: [`${source}:/data`] },
  });
  await shop.deploy(services('app:1', '/srv/mail'));
  await shop.deploy(services('app:2', '/srv/mail'));
  // Such a deploy leaves its checkpoint on the present revision.
  await shop.sim.store.update((tx) => {
    const checkpoints = checkpointsOf(tx.view, 'shop');
    storeCheckpoints(
      tx,
      'shop',
      checkpoints.map((one) => ({ ...one, revision: 2 })),
    );
  });
  shop.write('shop_data', 'later');
  await shop.deploy(services('app:2', 'files'), '--copy-data');
  await shop.run('stack rollback --with-data --force shop 2');
  assert.equal(shop.read('shop_data'), '2 later');
});

it('a built image under one name is upgraded too, and neither version is then started on the data of the other', async (t) => {
  const shop = await CheckpointCluster.start(t);
  const stack = new Stack(shop.sim);
  const commands = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };
  const built = (version: string) => {
    const { task, labels, ...spec } = service('s_db', 'own', { volume: 's_data' });
    const container = {
      ...task?.container,
      labels: { [imageLabel]: version },
      imageContent: `own@sha256:${version.repeat(64)}`,
    };
    return { services: [{ ...spec, labels: { ...labels, ...commands }, task: { container } }] };
  };
  for (const version of ['0', '1']) await stack.mustDeploy(built(version));
  shop.write('s_data', 'row');
  await shop.sim.clock.advance(6000);
  const { results } = await stack.mustDeploy({ ...built('2'), upgradedServices: ['s_db'] });
  assert.match(results.join(), /the previous data of volume s_data/);
  shop.write('s_data', 'loaded');
  shop.host.reportDisk();
  await shop.sim.clock.advance(6000);
  await assert.rejects(stack.deploy(built('1')), /another version.* `tsctl stack rollback --with-data s 2`/);
  const view = shop.sim.store.view();
  const rebuilt = decode('DesiredStack', encode('DesiredStack', built('3')));
  assert.match(planDeployData(view, 's', rebuilt, rebuilt.services).warnings.join(), /may not read the present data/);
  const plan = async (builds: string[], fields: object): Promise<string> => {
    const desired = decode('DesiredStack', encode('DesiredStack', { ...built('2'), ...fields }));
    const ports = { store: shop.sim.store, checkpointSteps: undefined };
    return (await describeDeployData(ports, 's', desired, builds, t.signal)).join();
  };
  assert.match(await plan(['own'], {}), /data of s_db: a dry run does not build its image; .* --upgrade-service s_db$/);
  assert.match(
    await plan(['own:latest'], { upgradedServices: ['s_db'] }),
    /data of s_db: a dry run .* dumped and loaded$/,
  );
  assert.match(await plan(['other'], { upgradesData: true }), /^ += no database .* none is upgraded$/);
  assert.match(await shop.run('stack rollback s 1', { code: 1 }), /cannot read the present data/);
  // A simulated node never finishes the cleanup of an upgrade.
  await shop.sim.store.update((tx) =>
    tx.view.list('RESTORE').forEach(({ id }) => tx.patch('RESTORE', id, { unclean: [] })),
  );
  await shop.run('stack rollback --with-data s');
  await assert.rejects(stack.deploy(built('2')), /has the format of another version/);
  assert.match(
    await shop.run('stack rollback --with-data s 2', { code: 1 }),
    /a rollback has used it.*the undo .* s 3`/,
  );
  await shop.run('stack rollback --with-data s');
  assert.match(await shop.run('stack rollback s 2', { code: 1 }), /`tsctl stack rollback --with-data s 4`/);
});

it('a rebuild of the old version is recognized if its name has the version', () => {
  const images = { next: 'shop/postgres:15@sha256:3', current: 'shop/postgres:17@sha256:2' };
  assert.ok(returnsTo('shop/postgres:15@sha256:1', images));
});

it('the image that wrote restored files counts as built only in the same repository, also if the registry has a port', () => {
  const view = { lookup: () => [] } as never;
  const container = { image: 'host:5000/own', imageContent: 'host:5000/own@sha256:2' };
  const present = decode('ServiceSpec', encode('ServiceSpec', { task: { container } }));
  const contentFor = (image: string): string => specWith(view, 's', present, image).task.container.imageContent;
  assert.equal(contentFor('host:5000/own:old@sha256:1'), 'host:5000/own:old@sha256:1');
  assert.equal(contentFor('host:5000/postgres:15@sha256:1'), '');
});

it('a deploy that returns to the original of a copy names the writes that it leaves', async (t) => {
  const shop = await CheckpointCluster.start(t);
  await shop.deploy(release('app:1'));
  shop.write('shop_files', 'row');
  await shop.deploy(release('app:1', '/srv/files'), '--copy-data');
  assert.match(await shop.deploy(release('app:1')), /returns to volume shop_files, which lacks the writes to .*srv/);
  assert.doesNotMatch(await shop.deploy(release('app:1', '/srv/files')), /returns to/);
});

it('data that was unmounted before a rollback set it aside is shown with the time of its last write', async (t) => {
  const shop = await CheckpointCluster.start(t);
  for (const image of ['app:1', 'app:2']) await shop.deploy(app(image));
  await shop.deploy(app('app:2', ['files:/data']), '--copy-data');
  const timesOf = (form: string): number[] =>
    shop.sim.store
      .view()
      .lookup('KEPT_COPY', 'of', 'shop_data')
      .flatMap((one) => (one.form === form ? one.keptAtMs : []));
  const [unmountedAtMs = assert.fail()] = timesOf('KEPT_UNMOUNTED');
  await shop.run('stack rollback --with-data shop 1');
  assert.deepEqual(timesOf('KEPT_SET_ASIDE'), [unmountedAtMs]);
});
