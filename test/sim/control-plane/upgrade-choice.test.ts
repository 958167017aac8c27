/** Which data `--upgrade-data` and `--upgrade-service` replace. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { it } from 'node:test';
import { outdatedDatabases, planUpgrade } from '../../../manager/deployments/data/upgrade.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { stateDirectory } from './disk.ts';

const deploy = { labels: { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' } };
const notes = (image: string): object => ({ notes: { image, volumes: ['files:/data'], deploy } });
const db = (image: string, target = '/var/lib/postgresql/data'): object => ({
  db: { image, volumes: [`data:${target}`] },
});

for (const formatVersion of [5, 6])
  it(`at format version ${formatVersion}, --upgrade-data leaves the files of an application with dump labels`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    await shop.sim.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    await shop.deploy({ ...notes('notes:1.30.0'), ...db('postgres:15') });
    shop.write('shop_files', 'attachment');
    shop.write('shop_data', 'row');
    await shop.sim.clock.advance(20_000);
    const next = { ...notes('notes:1.30.1'), ...db('postgres:17') };
    if (formatVersion === 5)
      assert.match(await shop.deploy(next, '--upgrade-service notes', 1), /format version|finish/);
    const said = await shop.deploy(next, '--upgrade-data shop');
    assert.match(said, /~ data of shop_db: dump with the old image/);
    assert.match(said, /! data of shop_notes: not upgraded, .* --upgrade-service shop_notes/);
    assert.deepEqual([shop.images(), shop.read('shop_files')], [['notes:1.30.1', 'postgres:17'], 'attachment']);
  });

it('an upgrade fails if a leader of 0.4.0 takes over, which runs the stored commands', async (t) => {
  const shop = await CheckpointCluster.start(t);
  await shop.deploy(db('postgres:15'));
  shop.write('shop_data', 'row');
  await shop.sim.clock.advance(20_000);
  const view = shop.sim.store.view();
  const spec = view.byName('SERVICE', 'shop_db')?.spec ?? assert.fail();
  const task = { ...spec.task, container: { ...spec.task.container, image: 'postgres:17' } };
  const [outdated = assert.fail()] = outdatedDatabases(view, 'shop', [{ ...spec, task }]);
  const { from, to } = planUpgrade(view, outdated, false).upgrade;
  for (const [program = '', ...args] of [from.command, to.command]) {
    const { status, stderr } = spawnSync(program, args, { encoding: 'utf8' });
    assert.deepEqual([status, stderr], [1, 'the leader is too old to upgrade data; upgrade all managers\n']);
  }
});

it('a plan upgrades a known database across major versions, and anything else only by name', async (t) => {
  const shop = await CheckpointCluster.start(t);
  const both = (image: string): object => ({ ...db(image), ...notes('notes:1') });
  await shop.deploy(both('postgres:15.1'));
  for (const source of ['shop_data', 'shop_files']) shop.write(source, 'row');
  await shop.sim.clock.advance(20_000);
  const plan = (services: object, flags: string, code = 0): Promise<string> =>
    shop.deploy(services, `--dry-run ${flags}`, code);
  const upgraded = async (services: object, flags: string): Promise<string> =>
    [...(await plan(services, flags)).matchAll(/~ data of shop_(\w+): dump/g)].map(([, name]) => name).join();
  assert.equal(await upgraded(both('postgres:15.2'), '--upgrade-data'), '');
  assert.equal(await upgraded(both('postgres:latest'), '--upgrade-service db'), 'db');
  const next = { ...db('postgres:17'), ...notes('notes:2') };
  assert.equal(await upgraded(next, '--upgrade-service notes --upgrade-data'), 'db,notes');
  const named = await plan(next, '--upgrade-service notes');
  assert.match(named, /~ data of shop_notes: .* volume shop_files, which gets nothing but the dump/);
  assert.match(named, /PostgreSQL 17 cannot read the files of version 15/);
  assert.match(await plan(both('postgres:15.2'), '--upgrade-service notes'), /= data of shop_notes: not upgraded/);
  assert.match(await plan(next, '--upgrade-service nope', 3), /no such service: nope/);
  const unlabelled = { ...db('postgres:15.1'), notes: { image: 'notes:1', volumes: ['files:/data'] } };
  await shop.deploy(unlabelled);
  unlabelled.notes.image = 'notes:2';
  assert.match(await plan(unlabelled, '--upgrade-service notes', 2), /give it the labels tallship.backup.dump/);
});

it('--upgrade-data is refused if a database gets an image that may have another major version', async (t) => {
  const shop = await CheckpointCluster.start(t);
  const service = (image: string, target: string): object => ({ image, volumes: [target], deploy });
  const services = {
    db: service('postgres:15', 'data:/srv'),
    own: service('own:1', 'files:/srv'),
    mounted: service('own:1', '/srv/mysql:/var/lib/mysql'),
  };
  await shop.deploy(services);
  for (const source of ['shop_data', '/srv/mysql']) shop.write(source, 'row');
  shop.host.machine.disk.put(`${stateDirectory}/volumes/shop_files/_data/PG_VERSION`, '15');
  await shop.sim.clock.advance(20_000);
  const running = (): string[] => shop.host.running().map(({ id }) => id);
  const before = running();
  for (const [name, image] of [
    ['db', 'postgres'],
    ['db', 'postgres:alpine'],
    ['db', `postgres@sha256:${'1'.repeat(64)}`],
    ['db', 'own:2'],
    ['own', 'own:2'],
    ['mounted', 'own:2'],
  ] as const)
    assert.match(
      await shop.deploy({ ...services, [name]: { ...services[name], image } }, '--upgrade-data', 1),
      new RegExp(`cannot tell whether .*, add --upgrade-service shop_${name};`),
    );
  assert.deepEqual(running(), before);
});

it('a database with several mounts has only that of its server replaced, or must be named', async (t) => {
  const shop = await CheckpointCluster.start(t);
  const services = (image: string, environment = {}): object => ({
    db: { image, environment, volumes: ['data:/one', 'files:/two'] },
  });
  await shop.deploy(services('postgres:15'));
  for (const name of ['data', 'files'])
    shop.host.machine.disk.put(`${stateDirectory}/volumes/shop_${name}/_data/PG_VERSION`, '15');
  await shop.sim.clock.advance(20_000);
  assert.match(
    await shop.deploy(services('postgres:17'), '--upgrade-data', 2),
    /may be in any of volume shop_data, volume shop_files; to replace all of them, deploy with --upgrade-service shop_db/,
  );
  await shop.deploy(services('postgres:15', { PGDATA: '/one' }));
  assert.match(
    await shop.deploy(services('postgres:17', { PGDATA: '/one' }), '--upgrade-data --dry-run'),
    /into a new volume shop_data; /,
  );
});

it('an app follows its failure_action if replaced data keeps the stack from being rolled back', async (t) => {
  const shop = await CheckpointCluster.start(t);
  const policy = { update_config: { failure_action: 'rollback', monitor: '1s' } };
  const services = (image: string, database: string): object => ({
    app: { image, deploy: policy },
    slow: { image: `slow-${image}`, deploy: { replicas: 2, update_config: { delay: '40s' } } },
    ...db(database),
  });
  await shop.deploy(services('v1', 'postgres:15'));
  shop.write('shop_data', 'row');
  await shop.sim.clock.advance(20_000);
  const app = () => shop.sim.store.view().byName('SERVICE', 'shop_app') ?? assert.fail();
  const { containers } = shop.host;
  const crashAfterUpdate = (): void => {
    const { spec, update } = app();
    if (spec.task.container.image === 'v2' && update.state === 'UPDATE_COMPLETED')
      for (const { id, status, config } of containers.list())
        if (status === 'running' && shop.sim.store.view().get('TASK', config.taskId ?? '')?.serviceId === app().id)
          containers.exit(id, 1);
    if (update.state !== 'ROLLBACK_COMPLETED') cancel = shop.sim.clock.after(500, crashAfterUpdate);
  };
  let cancel = shop.sim.clock.after(500, crashAfterUpdate);
  t.after(() => cancel());
  const said = await shop.deploy(services('v2', 'postgres:17'), '--upgrade-data --rollback-on-failure', 1);
  assert.match(said, /stack shop is not rolled back/);
  assert.equal(app().spec.task.container.image, 'v1');
});
