import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { storeCheckpoints } from '../../../manager/deployments/stored/checkpoints.ts';
import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import { forgetGone } from '../../../manager/volumes/kept/sweep.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { stateDirectory } from './disk.ts';
import { follow, refusalOf, run, suggestions } from './follow-advice.ts';
import { RestoreCluster } from './restore-cluster.ts';

const app = (image: string, ...volumes: string[]): object => ({ app: { image, volumes } });

async function outputOf(cluster: DataCluster, line: string): Promise<string> {
  const [{ code, out, err } = assert.fail()] = await run(cluster, [line]);
  assert.equal(code, 0, err);
  return out;
}

/** The rows of a table, with one space between the cells. */
async function rowsOf(cluster: DataCluster, line: string): Promise<string[]> {
  const lines = (await outputOf(cluster, line)).trimEnd().split('\n').slice(1);
  return lines.map((one) => one.replaceAll(/ +/g, ' ').trim());
}

async function leftoversOf(cluster: DataCluster): Promise<string[]> {
  const rows: Record<string, string>[] = JSON.parse(await outputOf(cluster, 'volume ls --leftover -o json'));
  return rows.map(({ source, hostname, kind }) => `${source} ${hostname} ${kind}`);
}

/** A stack whose rollback with data has set the data of revision 2 aside. */
async function rolledBack(t: TestContext, mount: string, source: string): Promise<[CheckpointCluster, DataCluster]> {
  const shop = await CheckpointCluster.start(t);
  await shop.deploy(app('app:1', mount));
  await shop.deploy(app('app:2', mount));
  shop.write(source, 'b');
  await shop.run('stack rollback --with-data');
  const cluster = new DataCluster(shop.sim);
  await cluster.settle();
  return [shop, cluster];
}

describe('leftovers', { concurrency: 4 }, () => {
  for (const [what, mount, source] of [
    ['volume', 'data:/data', 'shop_data'],
    ['directory', '/srv/shop:/data', '/srv/shop'],
  ] as const) {
    it(`lists, reads and removes a ${what} that was set aside, and says first that it is a way back`, async (t) => {
      const [shop, cluster] = await rolledBack(t, mount, source);
      const [row = '', other] = await rowsOf(cluster, 'volume ls --leftover');
      const [name = ''] = row.split(' ');
      assert.match(
        row,
        new RegExp(
          `^${source}.before-restore-\\S+ node1 set-aside shop before the rollback to revision 1 .* ago \\d+B it is`,
        ),
      );
      assert.equal(other, undefined);
      assert.equal(await outputOf(cluster, `volume backup ${name}`), '2,b');
      const [{ operation }] = JSON.parse(await outputOf(cluster, 'volume ls --leftover -o json'));
      assert.equal(await outputOf(cluster, `volume backup --leftover ${operation.id}`), '2,b');
      const refusal = await refusalOf(cluster, `volume rm --leftover ${name}`);
      assert.match(refusal, /way back to revision 2 of stack shop.*\n.*nothing was removed; confirm with --yes/);
      assert.equal(shop.read(name), '2 b');
      await follow(cluster, `volume rm --leftover --yes ${name}`);
      assert.deepEqual([shop.read(name), shop.read(source), await leftoversOf(cluster)], ['missing', '1', []]);
      assert.match(
        await shop.run('stack rollback --with-data shop 2', { code: 1 }),
        /can be restored: .* is no longer on/,
      );
    });

    it(`sees that a ${what} that was set aside was deleted on its host`, async (t) => {
      const [shop, cluster] = await rolledBack(t, mount, source);
      shop.host.disk.remove([(await outputOf(cluster, 'volume ls --leftover -q')).trim()]);
      await cluster.settle();
      assert.deepEqual(await leftoversOf(cluster), []);
      assert.match(await shop.run('stack rollback --with-data shop 2', { code: 1 }), /is no longer on/);
    });

    it(`does not show the original ${what} of a copy as in use`, async (t) => {
      const shop = await CheckpointCluster.start(t);
      const cluster = new DataCluster(shop.sim);
      await shop.deploy(app('app:1', mount));
      await shop.deploy(app('app:1', 'files:/data'), '--copy-data');
      const listed = await rowsOf(cluster, 'volume ls --cluster');
      assert.deepEqual(listed, [`${source} node1 unassigned`, 'shop_files node1 active shop_app']);
      const [row = ''] = await rowsOf(cluster, 'volume ls --leftover -o wide');
      assert.match(row, /unused no longer mounted by shop_app .* ago \d+B it is the way back to revision 1/);
      await follow(cluster, `volume rm --leftover --yes ${source}`);
      assert.deepEqual(await rowsOf(cluster, 'volume ls --cluster'), ['shop_files node1 active shop_app']);
      assert.match(
        await shop.run('stack rollback --with-data shop 1', { code: 1 }),
        /which is gone; the revision has no checkpoint/,
      );
    });
  }

  it('still names the way back to a copy once the copy that belongs with it is removed, which --only takes', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const cluster = new DataCluster(shop.sim);
    for (const image of ['app:1', 'app:2']) await shop.deploy(app(image, 'data:/data', 'files:/files'));
    await shop.run('stack rollback --with-data');
    await cluster.settle();
    const name = (await outputOf(cluster, 'volume ls --leftover -q --filter name=shop_data')).trim();
    await follow(cluster, `volume rm --leftover --yes ${name}`);
    assert.match(
      (await rowsOf(cluster, 'volume ls --leftover')).join('\n'),
      /^shop_files\S+ .* it is the way back to revision 2 of stack shop/,
    );
    assert.match(await shop.run('stack rollback --with-data shop 2', { code: 1 }), /shop 2 --only shop_files`/);
    await shop.run('stack rollback --with-data shop 2 --only shop_files');
    assert.equal(shop.read('shop_files'), '2');
  });

  it('removes all parts of a way back with one command', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const cluster = new DataCluster(shop.sim);
    const mounts = ['data:/data', 'files:/files', '/srv/a:/a', '/srv/b:/b'];
    for (const image of ['app:1', 'app:2']) await shop.deploy(app(image, ...mounts));
    await shop.run('stack rollback --with-data');
    await cluster.settle();
    await follow(cluster, 'volume rm --leftover --yes');
    assert.deepEqual(await leftoversOf(cluster), []);
  });

  it('knows the origin of a copy after its checkpoint and its restore are forgotten, and guesses none without a record', async (t) => {
    const [{ sim }, cluster] = await rolledBack(t, '/data', 'unused');
    const forget = (kind: 'RESTORE' | 'KEPT_COPY'): Promise<unknown> =>
      sim.store.update((tx) => tx.view.list(kind).forEach(({ id }) => tx.remove(kind, id)));
    await sim.store.update((tx) => storeCheckpoints(tx, 'shop', []));
    await forget('RESTORE');
    const row = async (flags: string): Promise<string> =>
      (await rowsOf(cluster, `volume ls --leftover${flags}`)).join();
    assert.match(await row(''), / set-aside shop before the rollback to revision 1 \(shop_app:\/data\) /);
    assert.match(await row(' -o wide'), / set-aside rollback of shop_app:\/data /);
    await forget('KEPT_COPY');
    assert.match(await row(''), / restore, rollback or upgrade of shop_app/);
  });

  it('drops the record of a copy that has been gone for a week, and keeps the others', async (t) => {
    const cluster = await DataCluster.start(t);
    const { store, clock } = cluster.sim;
    await cluster.deploy('db', ['gone', 'recent', 'there'], { on: 1 });
    await follow(cluster, 'service rm db');
    await follow(cluster, 'volume rm --leftover --yes gone recent');
    await store.update((tx) => {
      for (const { id, location } of tx.view.list('KEPT_COPY'))
        if (location !== 'recent') tx.patch('KEPT_COPY', id, { keptAtMs: clock.now() - 8 * 24 * 3600_000 });
    });
    await store.update(forgetGone);
    assert.deepEqual(
      store
        .view()
        .list('KEPT_COPY')
        .map(({ location }) => location)
        .toSorted(),
      ['recent', 'there'],
    );
  });

  for (const [before, after, to, image] of [
    ['files:/data', 'data:/data', 'shop_data', 'app:1'],
    ['/srv/mail:/data', 'data:/data', 'shop_data', 'app:1'],
    ['/data', 'data:/data', 'shop_data', 'app:1'],
    ['data:/data', '/srv/mail:/data', '/srv/mail', 'app:2'],
  ] as const)
    it(`can be copied from ${before} to ${after} by the steps that a late --copy-data prints`, async (t) => {
      const shop = await CheckpointCluster.start(t);
      const cluster = new DataCluster(shop.sim);
      await shop.deploy(app('app:1', before));
      const { name, source } = shop.host.containers.list()[0]?.mounts[0] ?? assert.fail();
      shop.write(name || source, 'early');
      assert.match(await shop.deploy(app(image, after)), /deploy with --copy-data/);
      shop.write(to, 'late');
      const refusal = await shop.deploy(app(image, after), '--copy-data', 1);
      const step = (number: number): string =>
        new RegExp(`${number}\\. .*\`tsctl (.*)\``).exec(refusal)?.[1] ?? assert.fail(refusal);
      if (image === 'app:1') await shop.run(step(1));
      else {
        assert.match(refusal, /1\. deploy with the earlier mount at \/data/);
        await shop.deploy(app(image, before));
      }
      await cluster.settle();
      assert.match(
        await shop.deploy(app(image, after), '--copy-data', 2),
        /delete it with `tsctl volume rm --leftover /,
      );
      assert.match(await outputOf(cluster, step(2).replace(/ -o \S+ --keep-existing/, '')), /late/);
      await follow(cluster, `${step(3)} --yes`);
      await shop.deploy(app(image, after), '--copy-data');
      assert.equal(shop.read(to), `${image.at(-1)} early`);
      assert.match(await shop.deploy(app(image, after), '--copy-data'), /nothing is copied/);
    });

  it('can be copied from an anonymous volume by the steps in the warning of a plain deploy', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const cluster = new DataCluster(shop.sim);
    await shop.deploy(app('app:1', '/data'));
    shop.write(shop.host.containers.list()[0]?.mounts[0]?.name ?? assert.fail(), 'early');
    const said = await shop.deploy(app('app:1', 'data:/data'));
    const [, save = '', remove = ''] =
      /earlier mount, save .* `tsctl (.*)`, run `tsctl (.*)`/.exec(said) ?? assert.fail(said);
    shop.write('shop_data', 'late');
    assert.doesNotMatch(await shop.deploy(app('app:1', '/data')), /volume rm/);
    await cluster.settle();
    assert.match(await outputOf(cluster, save.replace(/ -o \S+ --keep-existing/, '')), /late/);
    await follow(cluster, `${remove} --yes`);
    await shop.deploy(app('app:1', 'data:/data'), '--copy-data');
    assert.equal(shop.read('shop_data'), '1 early');
  });

  for (const [user, services] of Object.entries({
    'a reader': (mount: string) => ({ ...app('app:1', mount), side: { image: 'app:1', volumes: ['files:/old:ro'] } }),
    'another writer': (mount: string) => ({
      ...app('app:1', mount),
      side: { image: 'app:1', volumes: ['files:/old'] },
    }),
    'the same service': (mount: string) => app('app:1', mount, 'files:/old'),
  }))
    for (const wasCopied of [true, false])
      it(`knows that the data was ${wasCopied ? '' : 'not '}copied although ${user} still mounts it`, async (t) => {
        const shop = await CheckpointCluster.start(t);
        await shop.deploy(services('files:/data'));
        await shop.deploy(services('data:/data'), wasCopied ? '--copy-data' : '');
        assert.match(
          await shop.deploy(services('data:/data'), '--copy-data', wasCopied ? 0 : 1),
          wasCopied ? /nothing is copied/ : /cannot copy volume shop_files/,
        );
        assert.deepEqual(await leftoversOf(new DataCluster(shop.sim)), []);
        if (wasCopied) assert.match(await shop.run('stack rollback shop 1', { code: 1 }), /lacks the later writes/);
      });

  it('names a forgotten copy while it copies another mount of the same service', async (t) => {
    const shop = await CheckpointCluster.start(t);
    for (const name of ['files', 'data']) await shop.deploy(app('app:1', `${name}:/data`, '/srv/a:/more'));
    const said = await shop.deploy(app('app:1', 'data:/data', '/srv/b:/more'), '--copy-data');
    assert.match(said, /warning: cannot copy volume shop_files/);
    assert.doesNotMatch(said, /cannot copy directory/);
  });

  it('does not suggest deleting the target of a copy while a service uses it', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const side = { image: 'app:1', volumes: ['data:/data'] };
    await shop.deploy({ ...app('app:1', 'files:/data'), side });
    const refusal = await shop.deploy({ ...app('app:1', 'data:/data'), side }, '--copy-data', 2);
    assert.match(refusal, /which service shop_side uses; mount a new one\n$/);
  });

  it('fails no --copy-data once a later release has kept the new mount', async (t) => {
    const shop = await CheckpointCluster.start(t);
    await shop.deploy(app('app:1', 'files:/data'));
    for (const image of ['app:1', 'app:2']) await shop.deploy(app(image, 'data:/data'));
    assert.match(
      await shop.deploy(app('app:3', 'data:/data'), '--copy-data'),
      /warning: cannot copy volume shop_files/,
    );
  });

  it('is not offered for removal if the data could not be copied anyway', async (t) => {
    const shop = await CheckpointCluster.start(t);
    await shop.deploy(app('app:1', 'files:/data'));
    const part = {
      app: { image: 'app:1', volumes: [{ type: 'volume', source: 'data', target: '/data', volume: { subpath: 'a' } }] },
    };
    await shop.deploy(part);
    assert.match(
      await shop.deploy(part, '--copy-data', 1),
      /copy the data yourself, because only a part .* is mounted\n$/,
    );
  });

  it('shows the copies of one operation as one leftover, which the advice lists and removes', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const cluster = new DataCluster(shop.sim);
    for (const image of ['app:1', 'app:2', 'app:3']) await shop.deploy(app(image, 'data:/a', '/srv/b:/b', '/c'));
    await shop.run('stack rollback --with-data shop 2');
    const said = await shop.run('stack rollback --with-data shop 1');
    const [list = '', remove = '', other] = suggestions(said).filter((line) => line.startsWith('volume'));
    await cluster.settle();
    const rows = await rowsOf(cluster, 'volume ls --leftover');
    assert.deepEqual([other, rows.length, (await leftoversOf(cluster)).length], [undefined, 2, 6]);
    assert.match(
      rows.find((row) => row.startsWith(remove.split(' ').at(-1) ?? '')) ?? '',
      / node1 set-aside shop before the rollback to revision 1 \(3 copies\) .* it is the way back to revision 4 of stack shop, with its data$/,
    );
    assert.equal((await rowsOf(cluster, list)).length, 3);
    assert.equal((await refusalOf(cluster, remove)).match(/warning:/g)?.length, 1);
    await follow(cluster, `${remove} --yes`);
    assert.match(
      (await rowsOf(cluster, 'volume ls --leftover')).join(),
      /^\w+ node1 set-aside shop before the rollback to revision 2 [^,]*, with its data$/,
    );
    await shop.run('stack rollback --with-data shop 3');
    assert.equal(shop.read('/srv/b'), '3');
  });

  it('names the move, the removal and the update that have left data behind', async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', ['data', 'wal'], { on: 2 });
    await cluster.deploy('db', ['data', 'wal']);
    await follow(cluster, 'volume move data node3');
    await cluster.deploy('old', ['rows', '/srv/old'], { on: 1 });
    await follow(cluster, 'service rm old');
    await cluster.deploy('web', ['first'], { on: 1 });
    await follow(cluster, 'service update --mount-rm /mount0 web');
    const origins = (await rowsOf(cluster, 'volume ls --leftover')).map(
      (row) => / before the ([a-z ]+) /.exec(row)?.[1] ?? '',
    );
    assert.deepEqual(origins.toSorted(), ['move', 'removal', 'service update']);
  });

  it('lists an anonymous volume in whose place the service mounts a named one', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const cluster = new DataCluster(shop.sim);
    await shop.deploy(app('app:1', '/data'));
    assert.deepEqual(await leftoversOf(cluster), []);
    await shop.deploy(app('app:1', 'files:/data'), '--copy-data');
    assert.match((await leftoversOf(cluster)).join(), /^anonymous\d+ node1 unused$/);
    await follow(cluster, 'volume rm --leftover --yes');
    assert.deepEqual([await leftoversOf(cluster), shop.read('shop_files')], [[], '1']);
  });

  it('lists the anonymous volume that PostgreSQL 18 has left, and starts the server without it', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const cluster = new DataCluster(shop.sim);
    const [old, next] = ['/var/lib/postgresql/data', 'data:/var/lib/postgresql'];
    await shop.deploy(app('postgres:17', old));
    const { name } = shop.host.containers.list()[0]?.mounts[0] ?? assert.fail();
    shop.host.machine.disk.put(`${stateDirectory}/volumes/${name}/_data/PG_VERSION`, '17');
    await shop.sim.clock.advance(20_000);
    assert.deepEqual(await leftoversOf(cluster), []);
    assert.match(await shop.deploy(app('postgres:18', next), '', 2), /would run without/);
    await shop.deploy(app('postgres:18', next), '--upgrade-data');
    await shop.run('stack rollback --with-data');
    assert.equal(shop.host.containers.list().find(({ status }) => status === 'running')?.mounts[0]?.name, name);
    await shop.run('stack rollback --with-data');
    // A simulated node cannot unmount the volumes of the temporary servers, so it never finishes the upgrade's cleanup.
    await shop.sim.store.update((tx) => {
      for (const { id } of tx.view.list('RESTORE')) tx.patch('RESTORE', id, { unclean: [] });
    });
    await cluster.settle();
    assert.ok(shop.sim.store.view().get('VOLUME', name)?.database);
    assert.deepEqual(await leftoversOf(cluster), [`${name} node1 unused`]);
    await follow(cluster, 'volume rm --leftover --yes');
    await shop.deploy(app('postgres:18.1', next));
    assert.equal(shop.sim.store.view().get('VOLUME', name), undefined);
  });

  it('names only the last revision that used a volume which was left twice', async (t) => {
    const shop = await CheckpointCluster.start(t);
    await shop.deploy(app('app:1', 'data:/data'));
    await shop.deploy(app('app:1', 'files:/data'), '--copy-data');
    await shop.deploy(app('app:1', 'data:/data'));
    await shop.deploy(app('app:1', '/srv/new:/data'), '--copy-data');
    const { leftover } =
      listVolumeCopies(shop.sim.store.view()).find(({ source }) => source === 'shop_data') ?? assert.fail();
    assert.deepEqual(leftover?.warnings, ['it is the way back to revision 3 of stack shop, with its data']);
  });

  it('keeps no empty copy, and still undoes the rollback that replaced it', async (t) => {
    const shop = await CheckpointCluster.start(t);
    await shop.deploy(app('app:1', '/srv/shop:/data'));
    await shop.deploy(app('app:2', '/srv/shop:/data'));
    shop.host.disk.states.delete('/srv/shop');
    shop.host.disk.states.set('/srv/shop', 'STORAGE_EMPTY');
    await shop.run('stack rollback --with-data');
    const cluster = new DataCluster(shop.sim);
    await cluster.settle();
    assert.deepEqual([shop.host.disk.driver.list('/srv'), await leftoversOf(cluster)], [['shop'], []]);
    shop.write('/srv/shop', 'c');
    await shop.run('stack rollback --with-data shop 2');
    assert.equal(shop.read('/srv/shop'), '2');
  });

  it('reads and removes a stale copy without touching the current one', async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', ['data', '/srv/db'], { on: 2 });
    await cluster.deploy('db', ['data', '/srv/db']);
    cluster.agent(2).disk.rows.set('data', ['old']);
    await follow(cluster, 'volume move data node3');
    cluster.agent(3).disk.rows.set('data', ['new']);
    assert.deepEqual(await leftoversOf(cluster), ['/srv/db node2 stale', 'data node2 stale']);
    assert.equal(await outputOf(cluster, 'volume backup --leftover data'), 'old');
    const [id] = (await rowsOf(cluster, 'volume ls --leftover')).join().split(' ');
    const choice = await refusalOf(cluster, `volume backup --leftover ${id}`);
    assert.match(choice, /has left 2 copies; name one of them:\n +\/srv\/db on node2 .*\n +data on node2/);
    assert.match(await refusalOf(cluster, '--node node3 volume rm --leftover data'), /not a leftover.*active, for db/);
    await cluster.power(3, 'off');
    await cluster.sim.clock.advance(60_000);
    assert.match(await refusalOf(cluster, 'volume rm --leftover data'), /this may be the only one/);
    await cluster.power(3, 'on');
    assert.match(await refusalOf(cluster, 'volume rm --leftover data'), /this deletes .*confirm with --yes/s);
    await follow(cluster, 'volume rm --leftover --yes data /srv/db');
    assert.deepEqual(cluster.copies(), ['/srv/db node3 active', 'data node3 active']);
    assert.deepEqual(cluster.agent(3).disk.rows.get('data'), ['new']);
  });

  it('never offers or removes a directory that had its files before a task used it', async (t) => {
    const cluster = await DataCluster.start(t);
    for (const path of ['/srv/moved', '/srv/left']) {
      await cluster.setDisk(2, path, 'STORAGE_EMPTY');
      cluster.agent(2).disk.rows.set(path, ['mine']);
    }
    await cluster.deploy('moved', ['/srv/moved'], { on: 2 });
    await cluster.deploy('moved', ['/srv/moved']);
    await cluster.deploy('left', ['/srv/left', '/srv/new'], { on: 2 });
    await follow(cluster, 'volume move /srv/moved node3');
    await cluster.remove('left');
    for (const state of ['off', 'on'] as const) await cluster.power(2, state);
    assert.deepEqual(await leftoversOf(cluster), ['/srv/new node2 unused']);
    assert.doesNotMatch(await follow(cluster, 'volume rm --leftover --yes'), /moved|srv\/left/);
    for (const line of ['volume rm --leftover --yes /srv/moved', 'volume rm --yes /srv/left'])
      assert.match(await refusalOf(cluster, line), /no record of creating it/);
    for (const path of ['/srv/moved', '/srv/left']) assert.equal(cluster.agent(2).disk.rows.get(path)?.[0], 'mine');
    // The copy that the move has made is the cluster's own.
    await cluster.remove('moved');
    await follow(cluster, '--node node3 volume rm --leftover --yes /srv/moved');
  });

  it("does not advise deleting a host's directory to make room for --copy-data", async (t) => {
    const shop = await CheckpointCluster.start(t);
    shop.write('/srv/mine', '1');
    await shop.deploy(app('app:1', 'data:/data'));
    shop.write('shop_data', 'early');
    const said = [await shop.deploy(app('app:1', '/srv/mine:/data'))];
    said.push(await shop.deploy(app('app:1', '/srv/mine:/data'), '--copy-data', 1));
    await shop.deploy(app('app:1', 'data:/data'));
    await new DataCluster(shop.sim).settle();
    said.push(await shop.deploy(app('app:1', '/srv/mine:/data'), '--copy-data', 2));
    assert.match(said.join(), /copy the data yourself[^]*already has data/);
    assert.doesNotMatch(said.join(), /volume rm.*mine/);
  });

  it('removes the leftovers of all nodes once confirmed, but an unused directory only by name', async (t) => {
    const cluster = await DataCluster.start(t);
    for (const on of [1, 2, 3]) await cluster.deploy(`db${on}`, [`data${on}`, `/srv/db${on}`], { on });
    await cluster.setDisk(1, 'by-hand', 'STORAGE_USED');
    for (const name of ['db1', 'db2']) await cluster.remove(name);
    assert.match(
      await refusalOf(cluster, 'volume rm --leftover'),
      /this deletes volume data2 on node2.*\nwarning: .* the removed service db2.*\n.*--yes/,
    );
    assert.match(await refusalOf(cluster, 'volume rm --leftover data1 data3'), /data3 is not a leftover/);
    assert.equal((await leftoversOf(cluster)).length, 4);
    const said = await follow(cluster, 'volume rm --leftover --yes');
    const removal = /keeping directory \/srv\/db2 on node2: .*`tsctl (.*)`/.exec(said)?.[1] ?? assert.fail(said);
    assert.match(await refusalOf(cluster, removal), /confirm with --yes/);
    await follow(cluster, `${removal} --yes`);
    assert.deepEqual(await rowsOf(cluster, 'volume ls --cluster'), [
      '/srv/db1 node1 unassigned db1',
      '/srv/db3 node3 active db3',
      'by-hand node1 unassigned',
      'data3 node3 active db3',
    ]);
    assert.equal(cluster.agent(2).disk.driver.exists('/srv/db2'), false);
  });

  it('leaves out what a restore has set aside, until the node has cleaned up after that restore', async (t) => {
    const [{ sim, host }, cluster] = await rolledBack(t, 'data:/data', 'shop_data');
    const isListed = (): boolean => listVolumeCopies(sim.store.view()).some(({ leftover }) => leftover);
    const [{ id } = assert.fail()] = sim.store.view().list('RESTORE');
    await sim.store.update((tx) => tx.patch('RESTORE', id, { unclean: [host.nodeId] }));
    assert.equal(isListed(), false);
    await cluster.settle();
    assert.equal(isListed(), true);
  });

  it('counts every kind of mount, even of a service without a task', async (t) => {
    const cluster = await DataCluster.start(t);
    const sources = ['/srv/inner/a', '/srv/outer', '/srv/bound', '/srv/read', 'slot-1', 'read'];
    await cluster.deploy('old', sources, { on: 1 });
    await cluster.remove('old');
    assert.equal((await leftoversOf(cluster)).length, sources.length);
    const mounts = [
      '/srv/inner',
      '/srv/outer/{{.Node.Hostname}}',
      { source: 'bound', volumeOptions: { type: 'none', o: 'bind', device: '/srv/bound' } },
      { source: '/srv/read', readOnly: true },
      'slot-{{.Task.Slot}}',
      { source: 'read', readOnly: true },
    ];
    await cluster.deploy('new', mounts, { replicas: 0 });
    assert.deepEqual(await leftoversOf(cluster), []);
    assert.match(await refusalOf(cluster, 'volume rm --yes /srv/read'), /is not a leftover/);
  });
});

/** A database on node 3, with the row `new`, and a backup with the row `old`. */
async function backedUp(t: TestContext): Promise<RestoreCluster> {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('db', ['rows'], { on: 3 });
  await data.deploy('db', ['rows']);
  data.agent(3).disk.rows.set('rows', ['old']);
  await cluster.backUp();
  data.agent(3).disk.rows.set('rows', ['new']);
  return cluster;
}

it('the stale copy that a restore to another node leaves is not deleted without a question', async (t) => {
  const cluster = await backedUp(t);
  await cluster.tsctl('rows --to node2');
  await cluster.data.settle();
  assert.match(await refusalOf(cluster.data, 'volume rm --leftover rows'), /only copy.*its undo needs.*--yes/s);
  assert.deepEqual(cluster.data.agent(3).disk.rows.get('rows'), ['new']);
});

it('a restore back to an earlier node does not claim that its undo needs the copy that it sets aside there', async (t) => {
  const cluster = await backedUp(t);
  await follow(cluster.data, 'volume move rows node2');
  await cluster.tsctl('rows --to node3');
  await cluster.data.settle();
  const needed = listVolumeCopies(cluster.data.sim.store.view()).filter(({ leftover }) =>
    leftover?.warnings.some((one) => one.includes('undo')),
  );
  assert.deepEqual(
    needed.map(({ source, hostname }) => `${source} ${hostname}`),
    ['rows node2'],
  );
});

it('an undo after a move does not claim that it cannot work', async (t) => {
  const cluster = await backedUp(t);
  const [undo] = /--undo \w+/.exec((await cluster.tsctl('rows')).err) ?? assert.fail();
  await cluster.data.settle();
  await follow(cluster.data, 'volume move rows node2');
  assert.doesNotMatch((await cluster.tsctl(undo)).err, /has moved/);
  assert.deepEqual(cluster.seenBy('db', 'rows'), ['node3: new']);
});

it('the data from before a restore stays its undo when the host rejoins', async (t) => {
  const cluster = await backedUp(t);
  const { data } = cluster;
  const [undo] = /--undo \w+/.exec((await cluster.tsctl('rows')).err) ?? assert.fail();
  await data.settle();
  await data.power(3, 'off');
  await data.sim.store.update((tx) => tx.remove('NODE', 'node3'));
  await data.sim.store.update((tx) => tx.create('NODE', { id: 'rejoined' }));
  data.agent(3).nodeId = 'rejoined';
  await data.power(3, 'on');
  assert.deepEqual(cluster.seenBy('db', 'rows'), ['node3: old']);
  const { code, err } = await cluster.tsctl(undo);
  assert.deepEqual([code, cluster.seenBy('db', 'rows')], [0, ['node3: new']], err);
});

it('an undo whose data was removed is refused before it starts', async (t) => {
  const cluster = await backedUp(t);
  const [undo] = /--undo \w+/.exec((await cluster.tsctl('rows')).err) ?? assert.fail();
  await cluster.data.settle();
  await follow(cluster.data, 'volume rm --leftover --yes');
  assert.match((await cluster.tsctl(undo)).err, /cannot undo .* is no longer on node3/);
  assert.equal(cluster.data.sim.store.view().list('RESTORE').length, 1);
});

for (const verb of ['move', 'adopt'])
  it(`the adoption of a stale copy warns that it splits a service's data, which the suggested ${verb} ends`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', ['data', 'wal'], { on: 2 });
    await cluster.deploy('db', ['data', 'wal']);
    await follow(cluster, 'volume move data node3');
    await cluster.deploy('db', ['data', 'wal'], { replicas: 0 });
    const said = await follow(cluster, 'volume adopt data node2');
    assert.match(said, /warning: service db also needs volume wal, which is on node3/);
    assert.doesNotMatch(
      await follow(cluster, suggestions(said).find((line) => line.includes(verb)) ?? ''),
      /also needs/,
    );
    await cluster.deploy('db', ['data', 'wal']);
    assert.deepEqual(cluster.nodesOf('db'), [2]);
  });
