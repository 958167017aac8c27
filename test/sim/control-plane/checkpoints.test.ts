import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { watchDeployment } from '../../../manager/api/stacks/watch-deployment.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { advised, app, CheckpointCluster, start } from './checkpoint-cluster.ts';
import { Stack } from './stack.ts';

const labelled = (value: string): object => ({ deploy: { labels: { 'tallship.checkpoint': value } } });
const migrated = (schema: string): object => ({
  db: { image: 'db', volumes: ['data:/data'] },
  migrate: { image: `job:${schema}`, depends_on: ['db'] },
  web: {
    image: 'web',
    depends_on: { db: { condition: 'service_started' }, migrate: { condition: 'service_completed_successfully' } },
  },
  static: { image: 'static' },
});

describe('a rollback with data', { concurrency: 4 }, () => {
  for (const [what, mount, source] of [
    ['volume', 'data:/data', 'shop_data'],
    ['directory', '/srv/shop:/data', '/srv/shop'],
  ] as const)
    it(`undoes a release that migrated a ${what}, and can be undone`, async (t) => {
      const shop = await start(t, app('app:1', [mount]), source);
      assert.ok((await shop.deploy(app('app:2', [mount]))).includes(`+ checkpoint of ${what} ${source}\n`));
      shop.write(source, 'b');
      assert.match(await shop.run('stack history'), /CHECKPOINT\n1 .* ago\n2 .*healthy *\n/);
      const said = await shop.run('stack rollback --with-data');
      assert.doesNotMatch(said, /warning/);
      assert.match(await shop.run('service rollback shop_app', { code: 1 }), /no previous/);
      assert.match(said, /This discards the writes from \S+ \(.*\) until now/);
      assert.deepEqual([shop.read(source), shop.images()], ['1 a', ['app:1']]);
      shop.write(source, 'c');
      const again = await shop.run(advised(said, 'to undo this'));
      assert.deepEqual([shop.read(source), shop.images()], ['2 a b', ['app:2']]);
      await shop.run(advised(again, 'to undo this'));
      assert.deepEqual([shop.read(source), shop.images()], ['1 a c', ['app:1']]);
      assert.deepEqual(shop.mismatches, ['app:2 on 1']);
    });

  it('gives a failed release only a copy of the writes that were set aside', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2-bad'), '', 1);
    shop.write('shop_data', 'b');
    const said = await shop.run('stack rollback --with-data');
    const kept = /is kept as volume (\S+)/.exec(said)?.[1] ?? assert.fail(said);
    for (let round = 0; round < 2; round += 1) {
      assert.match(await shop.run(advised(said, 'to undo this'), { code: 7 }), /gets a copy of \S+, which is kept/);
      shop.write('shop_data', 'damage');
      assert.deepEqual([shop.read('shop_data'), shop.read(kept)], ['2 a b damage', '2 a b']);
    }
  });

  it('is refused while its services could not start again', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    await shop.run(`node update --availability pause ${shop.host.nodeId}`);
    const said = await shop.run('stack rollback --with-data', { code: 1 });
    assert.deepEqual(shop.images(), ['app:2']);
    await shop.run(/first run `tsctl (.*)`/.exec(said)?.[1] ?? assert.fail(said));
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a', ['app:1']]);
  });

  it('restores an anonymous volume', async (t) => {
    const shop = await CheckpointCluster.start(t);
    await shop.deploy(app('app:1', ['/data']));
    const source = (): string =>
      shop.host.containers.list().findLast(({ status }) => status === 'running')?.mounts[0]?.name ?? '';
    shop.write(source(), 'a');
    assert.match(await shop.deploy(app('app:2', ['/data'])), /checkpoint of the anonymous volume at \/data/);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read(source()), shop.images()], ['1 a', ['app:1']]);
  });

  it('tells the anonymous volumes of replicas apart', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const pair = (image: string): object => app(image, ['/data'], { deploy: { replicas: 2 } });
    await shop.deploy(pair('app:1'));
    assert.match(await shop.deploy(pair('app:2')), /\+ checkpoint of .* of service shop_app \(replica 2\)/);
  });

  it('is what a failed release, a failed plain rollback and the status advise', async (t) => {
    const shop = await start(t, app('app:1'));
    const notified = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
    const advice = async (): Promise<string | undefined> => {
      await shop.sim.clock.advance(60_000);
      return notified.problems().find(({ kind }) => kind === 'deploy-failed')?.command;
    };
    const line = advised(await shop.deploy(app('app:2-bad'), '', 1), 'with its data');
    assert.equal(line, 'stack rollback --with-data shop 1');
    assert.equal(await advice(), `tsctl ${line}`);
    assert.equal(advised(await shop.run('stack rollback', { code: 7 }), 'with its data'), line);
    assert.equal(shop.read('shop_data'), '2 a');
    assert.equal(await advice(), `tsctl ${line}`);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), shop.images(), await advice()], ['1 a', ['app:1'], undefined]);
  });

  it('is advised with its cost, and beside the plain rollback, wherever a failed deploy is shown', async (t) => {
    const release = (db: string, web: string): object => ({ ...app(db), web: { image: web, depends_on: ['app'] } });
    const shop = await start(t, release('app:1', 'web'));
    const notified = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
    shop.services = { Notifications: notificationsService(shop.sim.store, () => notified.detector) };
    const views = [
      await shop.deploy(release('app:2', 'app:2-bad'), '', 1),
      await shop.run('stack wait shop', { code: 1 }),
      await shop.run('stack status shop'),
      await shop.run('status', { code: 1 }),
    ];
    for (const view of views.map((text) => text.replaceAll(/\s+/g, ' '))) {
      assert.match(view, /the later writes aside.* tsctl stack rollback --with-data shop 1/);
      assert.match(view, /if the old version can read the (present )?data, run:? `?tsctl stack rollback shop 1/);
    }
  });

  it('is advised above the crashes that a failed rollback has left, whose error names the crashed task', async (t) => {
    const services = (schema: string, flaw = ''): object => ({
      migrate: { image: `setup:${schema}`, depends_on: ['db'] },
      db: { image: 'db' },
      ...app(`app:${schema}${flaw}`, undefined, {
        restart: 'always',
        depends_on: { migrate: { condition: 'service_completed_successfully' } },
      }),
    });
    const shop = await CheckpointCluster.start(t);
    const { fate, clock, store } = shop.sim;
    shop.sim.fate = (task) =>
      task.serviceName === 'shop_migrate' && task.status.state !== 'STARTING' ? 'COMPLETE' : fate(task);
    await shop.deploy(services('1'));
    const notified = await Notified.start(t, store, clock, shop.sim);
    await shop.deploy(services('2', '-bad'), '--rollback-on-failure', 7);
    const { taskId = '' } = { ...store.view().lookup('DEPLOYMENT', 'stack', 'shop').at(-1)?.status.rollback?.error };
    assert.equal(store.view().get('TASK', taskId)?.spec.container.image, 'app:1');
    await clock.advance(90_000);
    const { roots = [], effects = [] } = Object.groupBy(notified.problems(), ({ causedBy }) =>
      causedBy ? 'effects' : 'roots',
    );
    assert.deepEqual(
      roots.map(({ command }) => command),
      ['tsctl stack rollback --with-data shop 1'],
    );
    assert.notEqual(effects.length, 0);
  });

  it('is advised together with the upgrade that keeps all writes, if a new PostgreSQL cannot read the files', async (t) => {
    const db = (tag: string): object => ({
      db: { image: `postgres:${tag}`, volumes: ['data:/var/lib/postgresql/data'] },
    });
    const shop = await start(t, db('15'));
    const notified = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
    shop.sim.fate = ({ spec, status }) =>
      spec.container.image === 'postgres:17' && status.state !== 'STARTING' ? 'FAILED' : 'RUNNING';
    await shop.deploy(db('17'), '', 1);
    const entry = notified.problems().find(({ kind }) => kind === 'deploy-failed');
    assert.match(entry?.cause ?? '', /cannot read the files of version 15; .* --upgrade-data; or return to revision 1/);
    assert.equal(entry?.command, 'tsctl stack rollback --with-data shop 1');
  });

  it('undoes a job that migrated an unchanged database, and stops only its users', async (t) => {
    const shop = await start(t, migrated('1'));
    assert.match(
      await shop.deploy(migrated('2-bad'), '', 1),
      /\+ checkpoint of volume shop_data\n[^]*--with-data shop 1/,
    );
    const ids = (): string[] =>
      shop.host.running().flatMap(({ id, serviceName }) => (serviceName === 'shop_static' ? id : []));
    const before = ids();
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), shop.images(), ids()], ['1 a', ['db', 'static', 'web'], before]);
  });

  it('reaches the last healthy revision after many failed deploys', async (t) => {
    const shop = await start(t, app('app:1'));
    for (const schema of [2, 3, 4, 5, 6]) await shop.deploy(app(`app:${schema}-bad`), '', 1);
    assert.equal(shop.copies().length, 4);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a', ['app:1']]);
  });

  it('takes each volume from the first release that touched it', async (t) => {
    const both = (first: string, second: string): object => ({
      ...app(first),
      other: { image: second, volumes: ['files:/files'] },
    });
    const shop = await start(t, both('app:1', 'app:1'));
    await shop.deploy(both('app:2', 'app:1'));
    shop.write('shop_files', 'b');
    await shop.deploy(both('app:3', 'app:3'));
    await shop.run('stack rollback --with-data shop 1');
    assert.deepEqual([shop.read('shop_data'), shop.read('shop_files')], ['1 a', '1 b']);
  });

  it('asks on a terminal, and leaves a stopped service stopped', async (t) => {
    const services = (image: string): object => ({ ...app(image), worker: { image: 'worker', depends_on: ['app'] } });
    const shop = await start(t, services('app:1'));
    await shop.deploy(services('app:2'));
    await shop.run('stack stop worker');
    assert.match(await shop.run('stack rollback --with-data', { typed: 'n\n', code: 130 }), /nothing was rolled back/);
    assert.equal(shop.read('shop_data'), '2 a');
    await shop.run('stack rollback --with-data', { typed: 'y\n' });
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a', ['app:1']]);
  });
});

describe('a rollback with data, after an unusual history', { concurrency: 4 }, () => {
  const onFiles = (image: string): object => app(image, ['files:/data']);
  const pair = (first: object, image: string): object => ({ ...first, other: { image, volumes: ['files:/data'] } });

  it('is its own undo after a failed release', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    await shop.deploy(app('app:3-bad'), '', 1);
    await shop.run('stack rollback --with-data');
    assert.equal(shop.read('shop_data'), '2 a');
    const said = await shop.run('stack rollback --with-data', { code: 7 });
    assert.match(said, /back to revision 3/);
    assert.equal(shop.read('shop_data'), '3 a');
    await shop.sim.clock.advance(60_000);
    await shop.run(advised(said, 'to undo this'));
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['2 a', ['app:2']]);
    assert.doesNotMatch(await shop.run('stack history'), /unverified/);
  });

  it('is named by an automatic rollback, and asks which revision is meant', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:1-next'));
    shop.write('shop_data', 'b');
    const said = await shop.deploy(app('app:1-bad'), '--rollback-on-failure', 6);
    shop.write('shop_data', 'c');
    const line = advised(await shop.run('stack rollback --with-data', { code: 2 }), 'to restore');
    assert.equal(advised(said, 'to restore'), line);
    await shop.run(line);
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a b', ['app:1-next']]);
  });

  it('still returns to the data from before a failed migration that was retried', async (t) => {
    const shop = await start(t, migrated('1'));
    const failing = { ...migrated('1'), migrate: { image: 'job:1', command: ['fail'], depends_on: ['db'] } };
    const before = shop.read('shop_data');
    await shop.deploy({ ...migrated('1'), static: { image: 'static', command: ['fail'] } }, '', 1);
    assert.doesNotMatch(await shop.deploy(failing, '--rollback-on-failure', 6), /failed or rolled back release/);
    shop.write('shop_data', 'damaged');
    await shop.run('service update --env-add DEBUG=1 shop_static');
    await shop.deploy(migrated('1'));
    for (let retry = 0; retry < 6; retry += 1)
      assert.match(
        await shop.deploy(failing, '--rollback-on-failure', 6),
        /before that release, .*--with-data shop 1`/,
      );
    const notified = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
    await shop.sim.clock.advance(1000);
    assert.match(
      JSON.stringify(notified.problems()),
      /writes aside; revision 1 has the data from before the earlier failures/,
    );
    await shop.run('stack rollback --with-data shop 1');
    assert.equal(shop.read('shop_data'), before);
    assert.doesNotMatch(await shop.deploy(failing, '', 1), /failed or rolled back release/);
  });

  it('keeps more than 10 revisions if the way back from a failed migration needs them', async (t) => {
    const shop = await start(t, migrated('1'));
    const before = shop.read('shop_data');
    for (let attempt = 0; attempt < 8; attempt += 1)
      await shop.deploy({ ...migrated('1'), static: { image: 'static', command: ['fail', String(attempt)] } }, '', 1);
    const failing = { ...migrated('1'), migrate: { image: 'job:1', command: ['fail'], depends_on: ['db'] } };
    for (let retry = 0; retry < 2; retry += 1) {
      await shop.deploy(failing, '--rollback-on-failure', 6);
      shop.write('shop_data', 'damaged');
    }
    assert.ok(JSON.parse(await shop.run('stack history -o json shop')).length > 10);
    await shop.run('stack rollback --with-data shop 1');
    assert.equal(shop.read('shop_data'), before);
  });

  it('is named after a job that changed only its command', async (t) => {
    const shop = await start(t, migrated('1'));
    const migrate = { image: 'job:1', command: ['fail'], depends_on: ['db'] };
    const said = await shop.deploy({ ...migrated('1'), migrate }, '--rollback-on-failure', 6);
    assert.equal(advised(said, 'to restore'), 'stack rollback --with-data shop 1');
    const notified = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
    const cause = async (): Promise<string> => {
      await shop.sim.clock.advance(1000);
      return notified.problems().find(({ kind }) => kind === 'deploy-failed')?.cause ?? assert.fail();
    };
    assert.match(
      await cause(),
      /if the previous version fails on the data, run `tsctl stack rollback --with-data shop 1`/,
    );
    await shop.run('service update --detach --env-add A=1 shop_static');
    assert.doesNotMatch(await cause(), /--with-data/);
  });

  it("names the data of the database's clients that it does not restore", async (t) => {
    const services = (image: string): object => ({
      ...app(image),
      web: { image: 'app:1', depends_on: ['app'], volumes: ['files:/files'] },
    });
    const shop = await start(t, services('app:1'));
    await shop.deploy(services('app:2'));
    const said = await shop.run('stack rollback --with-data', { typed: 'y\n' });
    assert.equal(said.match(/volume shop_files is not in the checkpoint, so it keeps/g)?.length, 1);
  });

  it('names the related data that it does not restore when it returns to the original of a copy', async (t) => {
    const services = (uploads: string): object => ({
      ...app('app:1', [`${uploads}:/uploads`, '/cache'], { depends_on: ['db'] }),
      db: { image: 'app:1', volumes: ['data:/data'] },
      other: { image: 'app:1', volumes: ['/srv/other:/data'] },
    });
    const shop = await start(t, services('/srv/uploads'));
    await shop.deploy(services('files'), '--copy-data');
    const said = await shop.run('stack rollback --with-data');
    assert.deepEqual(
      new Set(said.match(/(?<=warning: ).*(?= is not in the checkpoint)/g)),
      new Set(['the anonymous volume at /cache of service shop_app', 'volume shop_data']),
    );
  });

  it('warns of a major version of MariaDB that nothing converts', async (t) => {
    const db = (tag: string, environment = {}): object => ({
      db: { image: `mariadb:${tag}`, environment, volumes: ['data:/var/lib/mysql'] },
    });
    const shop = await start(t, db('10.11'));
    assert.match(await shop.deploy(db('11.4'), '--dry-run'), /does not convert the files of version 10.11/);
    assert.match(await shop.deploy(db('10.6'), '--dry-run'), /may damage the files of version 10.11/);
    assert.doesNotMatch(await shop.deploy(db('11.4', { MARIADB_AUTO_UPGRADE: '1' }), '--dry-run'), /warning/);
  });

  it('does not start a database without its data', async (t) => {
    const services = (image: string, volume: string): object => ({
      ...app(image, ['/srv/app:/data']),
      db: { image: 'postgres:17', volumes: [`${volume}:/var/lib/postgresql/data`] },
    });
    const shop = await start(t, services('app:1', 'files'), 'shop_files');
    await shop.deploy(services('app:2', 'files'));
    await shop.deploy(services('app:2', 'data'), '--copy-data');
    await shop.run('stack rollback --with-data shop 2');
    await shop.run('stack rollback --with-data');
    shop.host.disk.remove(['shop_files']);
    await shop.sim.clock.advance(8000);
    assert.match(await shop.run('stack rollback --with-data shop 1', { code: 2 }), /volume shop_files, which is gone/);
  });

  it('does not trust a volume that was left and then used again', async (t) => {
    const shop = await start(t, onFiles('app:1'), 'shop_files');
    await shop.deploy(app('app:1'), '--copy-data');
    await shop.deploy(onFiles('app:1'));
    assert.match(await shop.run('stack rollback --with-data shop 1', { code: 1 }), /its data has been used since/);
    await shop.deploy(onFiles('app:2'));
    await shop.run('stack rollback --with-data shop 1');
    assert.deepEqual([shop.read('shop_files'), shop.images()], ['1 a', ['app:1']]);
  });

  it('restores a copied volume that another service has migrated', async (t) => {
    const shop = await start(t, pair(onFiles('app:1'), 'app:1'), 'shop_files');
    await shop.deploy(pair(app('app:1'), 'app:2'), '--copy-data');
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_files'), shop.images()], ['1 a', ['app:1', 'app:1']]);
  });

  it('leaves data that a release changed without a checkpoint, and says so', async (t) => {
    const shop = await start(t, pair(app('app:1'), 'app:1'));
    await shop.deploy(pair(app('app:2'), 'app:1'));
    await shop.run('service update --no-resolve-image --image app:2 shop_other');
    await shop.deploy(pair(app('app:2'), 'app:3'));
    assert.match(await shop.run('stack rollback --with-data shop 1', { code: 7 }), /volume shop_files stays as it is/);
    assert.deepEqual([shop.read('shop_data'), shop.read('shop_files')], ['1 a', '3']);
  });

  it('names the services of other stacks whose writes it discards', async (t) => {
    const shop = await start(t, app('app:1', ['/srv/shop:/data']), '/srv/shop');
    await shop.run(
      'service create --no-resolve-image --name blog --mount type=bind,source=/srv/shop,target=/data blog',
    );
    await shop.deploy(app('app:2', ['/srv/shop:/data']));
    assert.match(await shop.run('stack rollback --with-data'), /service blog also uses directory \/srv\/shop/);
  });

  it('undoes the release of a renamed service', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy({ next: { image: 'app:2', volumes: ['data:/data'] } }, '--prune');
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a', ['app:1']]);
  });
});

describe('a checkpoint', { concurrency: 4 }, () => {
  it('is not kept for a change of settings, of plain data for a service without data, or against the label', async (t) => {
    const services = (image: string, web: string, more: object = {}): object => ({
      ...app(image, undefined, more),
      web: { image: web, depends_on: ['app'] },
    });
    const shop = await start(t, services('app:1', 'web:1'));
    assert.doesNotMatch(await shop.deploy(services('app:1', 'web:1', { environment: { A: '1' } })), /checkpoint/);
    assert.match(await shop.deploy(services('app:1', 'web:2')), /no checkpoint of the data of shop_app/);
    assert.match(
      await shop.deploy(services('app:2', 'web:2', labelled('never'))),
      /no checkpoint of the data of shop_app/,
    );
    assert.match(
      await shop.run('stack rollback --with-data', { code: 1 }),
      /revision 3 of stack shop has no checkpoint/,
    );
    assert.deepEqual([shop.copies(), shop.images()], [[], ['app:2', 'web:2']]);
  });

  it('does not change the JSON report of its deploy', async (t) => {
    const reportOf = async (mode: string): Promise<unknown> => {
      const shop = await start(t, app('app:1', undefined, labelled(mode)));
      const said = await shop.deploy(app('app:2', undefined, labelled(mode)), '-o json');
      assert.equal(shop.copies().length, mode === 'auto' ? 1 : 0);
      return JSON.parse(/^\{[^]*?^\}/m.exec(said)?.[0] ?? assert.fail(said));
    };
    assert.deepEqual(await reportOf('auto'), await reportOf('never'));
  });

  it('covers the database of a service without data whose label asks for it', async (t) => {
    const services = (image: string): object => ({
      ...app('app:1'),
      web: { image, environment: { DB: 'app:5432' }, ...labelled('always') },
    });
    const shop = await start(t, services('web:1'));
    assert.match(await shop.deploy(services('web:2')), /\+ checkpoint of volume shop_data/);
  });

  for (const [mode, code, image] of [
    ['auto', 0, 'app:2'],
    ['always', 1, 'app:1'],
  ] as const)
    it(`that fails ${code === 0 ? 'is a warning' : 'fails the deploy if it is required'}`, async (t) => {
      const shop = await start(t, app('app:1'));
      t.mock.method(shop.host.disk.driver, 'measure', () => Promise.reject(new Error('the disk is broken')));
      assert.match(
        await shop.deploy(app('app:2', undefined, labelled(mode)), '', code),
        /no checkpoint of volume shop_data: .*broken/,
      );
      assert.deepEqual(shop.images(), [image]);
      assert.doesNotMatch(await shop.run('stack history'), /CHECKPOINT|failed/);
    });

  it('is left out for data that is too large to copy cheaply, unless the label asks for it', async (t) => {
    const shop = await start(t, app('app:1'));
    const usage = { bytes: 5e9, inodes: 1, isEmpty: false, isSpecial: false };
    t.mock.method(shop.host.disk.driver, 'measure', async () => usage);
    assert.match(await shop.deploy(app('app:2')), /^no checkpoint of volume shop_data: .* more than 4GB/m);
    assert.match(await shop.run('stack rollback --with-data', { code: 1 }), /can be restored: .* more than 4GB/);
    Object.assign(usage, { bytes: 1, inodes: 100_001 });
    await shop.deploy(app('app:3'));
    assert.match(
      await shop.run('stack rollback --with-data', { code: 1 }),
      /can be restored: .* more than 100000 files/,
    );
    assert.deepEqual(shop.copies(), []);
    await shop.deploy(app('app:4', undefined, labelled('always')));
    assert.equal(shop.copies().length, 1);
  });

  it('does not cover a network file system, which is not copied either', async (t) => {
    const shop = await CheckpointCluster.start(t);
    shop.host.disk.states.set('/srv/nfs', 'STORAGE_SHARED');
    const onNetwork = (image: string, more: object = {}): object => app(image, ['/srv/nfs:/data'], more);
    await shop.deploy(onNetwork('app:1'));
    assert.match(await shop.deploy(onNetwork('app:2', labelled('always')), '', 2), /network file system/);
    assert.match(await shop.deploy(app('app:1'), '--copy-data', 2), /network file system/);
    assert.match(await shop.deploy(onNetwork('app:2')), /! no checkpoint of directory \/srv\/nfs/);
  });

  it('is shown as unavailable once its node has deleted it', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    shop.host.inAgent(({ volumes }) => volumes.checkpoints.remove(shop.copies()[0] ?? ''));
    await shop.sim.clock.advance(3000);
    assert.match(await shop.run('stack history'), /^1 .* unavailable: node1 has deleted it, .* needs the space$/m);
    assert.match(await shop.run('stack rollback --with-data', { code: 1 }), /node1 has deleted it/);
  });

  it('is no volume, and ends with its stack or after a week', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    assert.equal(await shop.run('volume ls --cluster -q'), 'shop_data\n');
    await shop.sim.store.update((tx) => {
      const [{ id, expiresAtMs = 0 } = assert.fail()] = tx.view.list('KEPT_COPY');
      tx.patch('KEPT_COPY', id, { expiresAtMs: expiresAtMs - 7 * 24 * 3600_000 + 60_000 });
    });
    await shop.sim.clock.advance(30_000);
    assert.equal(shop.copies().length, 1);
    await shop.sim.clock.advance(40_000);
    assert.deepEqual(shop.copies(), []);
    await shop.deploy(app('app:3'));
    assert.equal(shop.copies().length, 1);
    await shop.run('stack rm shop');
    await shop.sim.clock.advance(5000);
    assert.deepEqual(shop.copies(), []);
  });
});

describe('a detached deploy', { concurrency: 4 }, () => {
  it('warns of a task that fails directly after the checkpoint, and exits with 0', async (t) => {
    const shop = await start(t, app('app:1'));
    const options = { store: shop.sim.store, clock: shop.sim.clock, raft: { linearizableRead: async () => undefined } };
    // The task fails between two statuses, so the client never sees the deployment wait for it.
    shop.methods.WatchDeployment = async function* (request, { signal }) {
      for await (const status of watchDeployment(options, request, signal)) if (!status.waiting) yield status;
    };
    assert.match(
      await shop.deploy(app('app:2-bad'), '--detach'),
      /\+ checkpoint of volume shop_data\n[^]*warning: the deploy was submitted, and has failed since: .*shop_app/,
    );
  });

  it('is watched without polling, and only while this manager leads', async (t) => {
    const { sim } = await start(t, app('app:1'));
    const { store, clock } = sim;
    const last = store.view().list('DEPLOYMENT').at(-1) ?? assert.fail();
    const setState = (state: 'DEPLOYMENT_RUNNING' | 'DEPLOYMENT_SUCCEEDED') =>
      store.update((tx) => tx.patch('DEPLOYMENT', last.id, { status: { ...last.status, state } }));
    await sim.abdicate();
    await setState('DEPLOYMENT_RUNNING');
    const raft = { linearizableRead: () => Promise.reject(new Error('not the leader')) };
    const open = () => watchDeployment({ store, clock, raft }, { stack: 'shop', number: 0 }, t.signal);
    const deposed = assert.rejects(Array.fromAsync(open()), /not the leader/);
    await clock.advance(3000);
    await deposed;
    const statuses = open();
    await statuses.next();
    await setState('DEPLOYMENT_SUCCEEDED');
    assert.equal((await statuses.next()).value?.state, 'DEPLOYMENT_SUCCEEDED');
    await statuses.return(undefined);
  });

  it('cannot upgrade or copy data, because its exit code would not show a failure', async (t) => {
    const shop = await start(t, app('app:1'));
    for (const flag of ['--upgrade-data', '--upgrade-service app', '--copy-data'])
      assert.match(
        await shop.deploy(app('app:2', ['files:/data']), `--detach ${flag}`, 2),
        new RegExp(`${flag.split(' ')[0]} waits for the data and cannot be used with --detach`),
      );
    for (const desired of [{ upgradesData: true }, { upgradedServices: ['s_app'] }, { copiesData: true }])
      await assert.rejects(new Stack(shop.sim).submit({ desired, options: { detach: true } }), /cannot be detached/);
    assert.deepEqual([shop.images(), shop.read('shop_data'), shop.read('shop_files')], [['app:1'], '1 a', 'missing']);
  });
});
