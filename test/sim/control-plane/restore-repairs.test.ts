/** A restore keeps related data together, and ends the failure that it repairs. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { describe, it, type TestContext } from 'node:test';
import { storeCheckpoints } from '../../../manager/deployments/stored/checkpoints.ts';
import { addCheckpoint } from '../../../manager/deployments/data/checkpoints.ts';
import { recordReplaced, versionConflictOf } from '../../../manager/deployments/data/replaced.ts';
import { restoresService } from '../../../manager/api/backups/restores.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { listData } from '../../../manager/protection/data-status.ts';
import { checkpointsOf } from '../../../manager/volumes/kept/index.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { attachCli, runOn, suggestion } from './cli-cluster.ts';
import { RestoreCluster } from './restore-cluster.ts';

/** A stack on node 1 with a backup. The image `bad` damages the data and fails, and `app` fails on damaged data, even without a mount. */
async function start(t: TestContext, services: object) {
  const cluster = await RestoreCluster.start(t);
  const { sim } = cluster.data;
  for (const node of [2, 3]) await cluster.data.setAvailability(node, 'PAUSE');
  const { rows } = cluster.data.agent(1).disk;
  const sources = (): string[] => [...new Set(listData(sim.store.view(), [], 0).map(({ source }) => source))];
  const fill = (row: string): void => void sources().map((source) => rows.set(source, [row]));
  const read = (): string =>
    sources()
      .flatMap((source) => rows.get(source) ?? [])
      .join(' ');
  const fates = new Map<string, ReturnType<typeof sim.fate>>();
  sim.fate = ({ id, spec: { container }, status }) => {
    if (!fates.has(id)) {
      if (container.image === 'bad') fill('damaged');
      fates.set(id, container.image !== 'db' && read().includes('damaged') ? 'FAILED' : 'RUNNING');
    }
    return status.state === 'STARTING' ? 'RUNNING' : (fates.get(id) ?? 'RUNNING');
  };
  const notified = await Notified.start(t, sim.store, sim.clock, sim);
  const run = async (line: string, code = 0, file: object = {}): Promise<string> => {
    const cli = await attachCli(sim, {
      Restores: restoresService({ restores: () => cluster.requests }),
      Notifications: notificationsService(sim.store, () => notified.detector),
    });
    await writeFile(`${cli.directory}/compose.yaml`, JSON.stringify({ name: 'shop', ...file }));
    const outcome = await cli.tsctl(line);
    await cli.stop();
    assert.equal(outcome.code, code, `${line}: ${outcome.out}${outcome.err}`);
    return outcome.out + outcome.err;
  };
  const deploy = (next: object, code = 0): Promise<string> =>
    run('stack deploy --no-resolve-image', code, { services: next, volumes: { data: {}, wal: {} } });
  const expectQuiet = async (): Promise<void> => {
    assert.doesNotMatch(await run('stack status shop'), /degraded|failed;|rollback|paused/);
    assert.deepEqual(notified.problems('shop'), []);
  };
  await deploy(services);
  await sim.clock.advance(10_000);
  fill('old');
  await cluster.backUp();
  return { cluster, clock: sim.clock, notified, fill, read, run, deploy, expectQuiet };
}

const never = { labels: { 'tallship.checkpoint': 'never' } };
const app = (image: string, volumes = ['data:/data'], deploy: object = {}): object => ({
  app: { image, volumes, deploy: { ...never, ...deploy } },
});
const givesUp = { restart_policy: { condition: 'on-failure', max_attempts: 1 } };

describe('if the previous release fails on the data', { concurrency: 4 }, () => {
  const restore = /run: tsctl (backup restore .*)/;

  it('every view names the last backup from before the bad release, and that repairs the stack', async (t) => {
    const shop = await start(t, app('first'));
    await shop.deploy(app('app'));
    shop.fill('newer');
    await shop.cluster.backUp();
    await shop.clock.advance(10_000);
    await shop.deploy(app('bad'), 1);
    await shop.cluster.backUp();
    const failure = await shop.run('stack rollback', 7);
    assert.match(failure, /to retry the rollback, run: .*\n.*run: tsctl backup restore/);
    const [, command = assert.fail()] = restore.exec(failure) ?? [];
    const dryRun = command.replace('restore', 'restore --dry-run');
    await shop.clock.advance(200_000);
    const entry = shop.notified.problems().find(({ kind }) => kind === 'deploy-failed');
    assert.deepEqual([entry?.command, entry?.remedy?.losesData], [`tsctl ${dryRun}`, false]);
    const status = await shop.run('stack status shop');
    assert.equal(restore.exec(status)?.[1], dryRun, status);
    assert.doesNotMatch(status, /tsctl (stack|service) rollback/);
    await shop.run(dryRun);
    await shop.run(command);
    assert.equal(shop.read(), 'newer');
    await shop.expectQuiet();
  });

  it('a service that has rolled itself back gets the same remedy', async (t) => {
    const policy = { update_config: { failure_action: 'rollback' } };
    const shop = await start(t, app('app', undefined, policy));
    await shop.deploy(app('bad', undefined, policy), 1);
    await shop.clock.advance(100_000);
    const status = await shop.run('stack status shop');
    const dryRun = restore.exec(status)?.[1] ?? assert.fail(status);
    await shop.run(dryRun);
    await shop.run(dryRun.replace(' --dry-run', ''));
    assert.equal(shop.read(), 'old');
    await shop.expectQuiet();
  });

  it('no restore is suggested if the rollback has failed before its program ran', async (t) => {
    const shop = await start(t, app('app'));
    await shop.deploy(app('bad'), 1);
    shop.cluster.data.sim.fate = () => 'FAILED';
    assert.doesNotMatch(await shop.run('stack rollback', 7), /restore/);
    assert.doesNotMatch(await shop.run('stack status shop'), /restore/);
  });
});

describe('a restore ends', { concurrency: 4 }, () => {
  for (const [what, mount, subject, deploy] of [
    ['a stack', 'data:/data', '--stack shop', {}],
    ['a directory', '/srv/shop:/data', '/srv/shop', {}],
    ['an anonymous volume', '/data', 'shop_app:/data', {}],
    ['a service that has given up', 'data:/data', 'shop_data', givesUp],
    ['the anonymous volume of a service that has given up', '/data', '--stack shop', givesUp],
    ['two replicas', 'data:/data', 'shop_data', { replicas: 2 }],
  ] as const)
    it(`the failed rollback of ${what}`, async (t) => {
      const shop = await start(t, app('app', [mount], deploy));
      await shop.deploy(app('bad', [mount], deploy), 1);
      await shop.run('stack rollback', 7);
      await shop.clock.advance(200_000);
      assert.doesNotMatch(await shop.run('stack status shop'), /run: tsctl (stack|service) rollback/);
      assert.match(await shop.run(`backup restore ${subject}`), /retry shop_app on the restored data/);
      assert.equal(shop.read(), 'old');
      await shop.expectQuiet();
    });

  it('a failed rollback after the monitor period, and says why it waits', async (t) => {
    const slow = { update_config: { monitor: '1m' } };
    const shop = await start(t, app('app', undefined, slow));
    await shop.deploy(app('bad', undefined, slow), 1);
    await shop.run('stack rollback', 7);
    assert.match(await shop.run('backup restore shop_data'), /shop_app: 1\/1 running; .* watched for further crashes/);
    await shop.expectQuiet();
  });

  it('the failed rollback of a stopped stack, once it is started', async (t) => {
    const shop = await start(t, app('app'));
    await shop.deploy(app('bad'), 1);
    await shop.run('stack rollback', 7);
    for (const line of ['stack stop', 'backup restore --stack shop', 'stack start']) await shop.run(line);
    await shop.clock.advance(10_000);
    await shop.expectQuiet();
  });

  it('a failed automatic rollback', async (t) => {
    const policy = { update_config: { failure_action: 'rollback' } };
    const shop = await start(t, app('app', undefined, policy));
    await shop.deploy(app('bad', undefined, policy), 1);
    await shop.clock.advance(100_000);
    await shop.run('backup restore shop_data');
    await shop.expectQuiet();
  });

  it('the failed rollback of a client of the data', async (t) => {
    const services = (image: string): object => ({ db: { image: 'db', volumes: ['data:/data'] }, web: { image } });
    const shop = await start(t, services('app'));
    await shop.deploy(services('bad'), 1);
    await shop.run('stack rollback', 7);
    await shop.run('backup restore shop_data');
    await shop.expectQuiet();
  });

  it('an update that failed on damaged data, and an undo ends what a restore has caused', async (t) => {
    const shop = await start(t, app('app', undefined, givesUp));
    shop.fill('damaged');
    const { id: damaged } = await shop.cluster.backUp();
    await shop.deploy(app('app:2', undefined, givesUp), 1);
    const [first] = shop.cluster.bucket.runs;
    assert.match(await shop.run(`backup restore shop_data --backup ${first?.id}`), /roll back first/);
    await shop.expectQuiet();
    const said = await shop.run(`backup restore shop_data --backup ${damaged}`, 1);
    assert.match(said, /failed: task: non-zero exit/);
    await shop.run(/To undo this: tsctl (.*)/.exec(said)?.[1] ?? assert.fail(said));
    await shop.expectQuiet();
  });

  it('no failure of a release that fails again', async (t) => {
    const shop = await start(t, app('app'));
    await shop.deploy(app('bad'), 1);
    await shop.run('backup restore shop_data', 1);
    await shop.clock.advance(60_000);
    assert.ok(shop.notified.problems().some(({ kind }) => kind === 'deploy-failed'));
  });

  it('without spreading a paused update', async (t) => {
    const shop = await start(t, app('app', undefined, { replicas: 2 }));
    shop.fill('damaged');
    await shop.deploy(app('app:2', undefined, { replicas: 2 }), 1);
    await shop.run('backup restore shop_data');
    const running = shop.cluster.data.agent(1).running();
    assert.deepEqual(running.map(({ spec }) => spec.container.image).toSorted(), ['app', 'app:2']);
  });

  it('without running a failed migration again', async (t) => {
    const shop = await start(t, app('app'));
    const volumes = ['data:/data'];
    const waits = { migrate: { condition: 'service_completed_successfully' } };
    await shop.deploy(
      {
        app: { image: 'app', volumes, depends_on: waits },
        migrate: { image: 'bad', volumes, restart: 'no', deploy: never },
      },
      1,
    );
    assert.match(await shop.run('backup restore shop_data'), /shop_migrate had failed before the restore/);
    assert.equal(shop.read(), 'old');
  });
});

describe('a restore names related data, with a command that includes it', { concurrency: 4 }, () => {
  for (const [mounts, subject, named] of [
    [['data:/data', 'wal:/wal'], 'shop_data', 'volume shop_wal'],
    [['data:/data', '/srv/wal:/wal'], 'shop_data', 'directory /srv/wal'],
    [['/srv/data:/data', '/wal'], '/srv/data', 'anonymous volume at /wal'],
    [['/data', 'wal:/wal'], 'shop_app:/data', 'volume shop_wal'],
    [['/data', '/wal'], 'shop_app:/data', 'anonymous volume at /wal'],
  ] as const)
    it(`for ${mounts.join(' and ')}`, async (t) => {
      const shop = await start(t, app('app', [...mounts]));
      shop.fill('new');
      const said = await shop.run(`backup restore ${subject}`);
      assert.match(said, new RegExp(`${named}.* is used with .* and is not restored`));
      assert.deepEqual(shop.read().split(' ').toSorted(), ['new', 'old']);
      assert.doesNotMatch(await shop.run(suggestion(said, 'backup restore')), /may not match/);
      assert.equal(shop.read(), 'old old');
      assert.doesNotMatch(await shop.run('backup restore --stack shop --dry-run'), /is used with/);
    });

  it('but not the data of another replica', async (t) => {
    const cluster = await RestoreCluster.start(t);
    await cluster.data.deploy('db', ['data{{.Task.Slot}}', 'wal{{.Task.Slot}}'], { on: 1, replicas: 2 });
    await cluster.backUp();
    const { items } = await cluster.begin({ source: 'data2', withRelated: true, dryRun: true });
    assert.deepEqual(
      items.map(({ data }) => data.source),
      ['data2', 'wal2'],
    );
  });
});

describe('the status advises a rollback with data', { concurrency: 4 }, () => {
  const release = (image: string, volume = 'data'): object => ({ app: { image, volumes: [`${volume}:/data`] } });
  for (const [what, services, flags, code] of [
    ['a failed deploy', release('app:2-bad'), '', 1],
    ['a detached deploy', release('app:2-bad'), '--detach', 0],
    ['a deploy that failed on replaced data', release('app:2-bad', 'files'), '--copy-data', 1],
  ] as const)
    it(`after ${what}`, async (t) => {
      const shop = await CheckpointCluster.start(t);
      const { sim } = shop;
      const notified = await Notified.start(t, sim.store, sim.clock, sim);
      const more = { Notifications: notificationsService(sim.store, () => notified.detector) };
      await shop.deploy(release('app:1'));
      await shop.deploy(services, flags, code);
      await sim.clock.advance(120_000);
      const line = 'stack rollback --with-data shop 1';
      const commands = notified.problems().map(({ command }) => command);
      assert.deepEqual(
        commands.filter((one) => one.includes('rollback')),
        [`tsctl ${line}`],
        commands.join(),
      );
      const { out } = await runOn(sim, 'stack status shop', undefined, more);
      assert.ok(out.includes(`run: tsctl ${line}`), out);
      await shop.run(line);
      assert.deepEqual([shop.images(), notified.problems()], [['app:1'], []]);
    });
});

for (const subject of ['--stack shop', 'shop_data'])
  it(`a restore of ${subject} from before a migration names the command that runs the migration`, async (t) => {
    const shop = await start(t, app('app'));
    const { sim } = shop.cluster.data;
    sim.fate = ({ spec: { container }, status }) => {
      if (status.state === 'STARTING') return 'RUNNING';
      if (container.image !== 'job') return shop.read() === 'old' && container.image === 'next' ? 'FAILED' : 'RUNNING';
      shop.fill('migrated');
      return 'COMPLETE';
    };
    const data = { volumes: ['data:/data'], deploy: never };
    const after = { migrate: { condition: 'service_completed_successfully' } };
    await shop.deploy({ migrate: { image: 'job', ...data }, app: { image: 'next', depends_on: after, ...data } });
    const [, ending = ''] = (await shop.run(`backup restore ${subject}`, 1)).split('may explain the failure');
    assert.equal(shop.read(), 'old');
    await shop.run(suggestion(ending, 'service update'));
    await shop.clock.advance(400_000);
    assert.deepEqual([shop.read(), shop.notified.problems('shop')], ['migrated', []]);
    await shop.cluster.backUp();
    assert.doesNotMatch(await shop.run(`backup restore ${subject} --dry-run`), /has changed since/);
  });

it('a restore of a stack is no success while its service runs on another volume than the restored one', async (t) => {
  const reader = { image: 'app', volumes: ['data:/data:ro'] };
  const shop = await start(t, { ...app('app'), reader });
  await shop.deploy({ ...app('app', ['wal:/data']), reader });
  const message = /shop_app now uses volume shop_wal instead of volume shop_data, .* mount it again/;
  assert.match((await shop.run('backup restore --stack shop', 1)).split('only partly restored')[1] ?? '', message);
  await shop.clock.advance(5000);
  assert.match(await shop.run('backup restore shop_data'), message);
  await shop.run('stack stop');
  await shop.clock.advance(5000);
  assert.match(await shop.run('backup restore --stack shop'), message);
});

it('a restore of a stack only warns if its service has dropped a volume and added one at another path', async (t) => {
  const shop = await start(t, app('app'));
  await shop.deploy(app('app', ['wal:/var/lib/app']));
  assert.match(
    await shop.run('backup restore --stack shop'),
    /no longer mounts volume shop_data, and may use volume shop_wal/,
  );
});

it('a restore of a stack is no success if its data was copied to a volume that is now at another path', async (t) => {
  const shop = await start(t, app('app'));
  await shop.deploy(app('app', ['wal:/var/lib/app']));
  const copy = {
    id: 'copy',
    takenAtMs: 0,
    items: [],
    upgradedImages: {},
    completedJobs: [],
    copiedSources: ['shop_data'],
  };
  await shop.cluster.data.sim.store.update((tx) =>
    addCheckpoint(tx, tx.view.list('DEPLOYMENT')[0] ?? assert.fail(), copy),
  );
  assert.match(await shop.run('backup restore --stack shop', 1), /uses volume shop_wal instead of volume shop_data/);
});

it('a deploy that changed nothing is a problem only until the service that it found down works again', async (t) => {
  const shop = await start(t, app('app'));
  const isListed = (): boolean => shop.notified.problems().some(({ kind }) => kind === 'deploy-failed');
  const crash = async (): Promise<void> => {
    shop.fill('damaged');
    await shop.run('stack stop');
    await shop.run('stack start', 1);
    await shop.clock.advance(30_000);
  };
  await crash();
  await shop.deploy(app('app'), 5);
  await shop.clock.advance(100_000);
  assert.equal(isListed(), true);
  shop.fill('repaired');
  await shop.clock.advance(400_000);
  assert.deepEqual(shop.notified.problems('shop'), []);
  await crash();
  assert.equal(isListed(), false);
});

it('a deploy knows which version of PostgreSQL wrote the restored files', async (t) => {
  const db = (tag: string): object => app(`postgres:${tag}`, ['data:/var/lib/postgresql/data']);
  const { run, deploy, clock } = await start(t, db('15.8'));
  await deploy(db('17.9'));
  await clock.advance(10_000);
  const plan = (tag: string, flag = ''): Promise<string> =>
    run(`stack deploy --no-resolve-image --dry-run${flag}`, 0, { services: db(tag), volumes: { data: {} } });
  const said = await run('backup restore --stack shop');
  assert.match(said, /afterwards deploy the backup's version, or deploy with --upgrade-data/);
  assert.doesNotMatch(await plan('15.8'), /cannot read/);
  assert.match(await plan('17.9', ' --upgrade-data'), /dump with the old image/);
  await run(/backup restore --undo \w+/.exec(said)?.[0] ?? assert.fail(said));
  assert.match(await plan('15.8'), /PostgreSQL 15 cannot read the files of version 17/);
});

it('the upgrade of a restored backup leaves the old revision its own data', async (t) => {
  const labels = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load', ...never.labels };
  const { run, deploy, clock, cluster } = await start(t, app('own:a'));
  const { store } = cluster.data.sim;
  const from = { spec: store.view().byName('SERVICE', 'shop_app')?.spec };
  const upgrade = async (kept: string): Promise<string> => {
    const steps = [{ dataChange: { upgrades: [{ from }] } }];
    const deployment = { id: kept, status: { stack: 'shop' }, stepStartedAtMs: clock.now(), steps };
    const item = { data: { source: 'shop_data', slot: 0 }, nodeId: store.view().list('NODE')[0]?.id, kept };
    let said = '';
    await store.update((tx) => void (said = recordReplaced(tx, deployment as never, [item as never]).join()));
    return said;
  };
  assert.match(await upgrade('own'), /rollback --with-data shop 1/);
  await deploy(app('own:b', undefined, { labels }));
  await clock.advance(10_000);
  assert.match(
    await run('backup restore shop_data'),
    /an earlier upgrade has changed the format .* --upgrade-service shop_app/,
  );
  assert.match(await upgrade('restored'), /no rollback returns to that data/);
  assert.deepEqual(
    checkpointsOf(store.view(), 'shop').map(({ revision, items }) => [revision, items[0]?.obstacle === '']),
    [
      [1, true],
      [2, false],
    ],
  );
  // The second upgrade changed no revision's format, whatever its obstacle says, so an unknown image of revision 1 has the old one.
  await store.update((tx) => {
    for (const { id } of tx.view.list('RESTORE')) tx.remove('RESTORE', id);
    const checkpoints = checkpointsOf(tx.view, 'shop').map((one) => ({
      ...one,
      items: [],
      upgradedImages: { shop_app: 'own:c' },
    }));
    storeCheckpoints(tx, 'shop', checkpoints);
  });
  const first = store.view().get('REVISION', 'shop/1') ?? assert.fail();
  assert.match(versionConflictOf(store.view(), first, false)?.message ?? '', /cannot read the present data/);
});
