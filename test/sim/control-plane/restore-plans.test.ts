/** What a restore takes from a backup: files or a dump, volume settings, scheduled jobs, and the differences that it names. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { itemListing } from '../../../cli/commands/backup/list.ts';
import { moveVolume } from '../../../manager/api/data/volumes.ts';
import { retainedVolumes } from '../../../manager/volumes/index.ts';
import { updateVolumeLabels } from '../../../manager/volumes/settings/index.ts';
import { stacksOfVolume } from '../../../manager/volumes/stack-ownership.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import { problemOf } from '../../../proto/model/backups/backups.ts';
import type { RestoreStatus } from '../../../proto/model/backups/restore.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { suggestion } from './cli-cluster.ts';
import { follow } from './follow-advice.ts';
import { repository, RestoreCluster } from './restore-cluster.ts';

const labels = { [stackLabel]: 'shop' };
const dumps = { ...labels, 'tallship.backup.dump': '["dump"]', 'tallship.backup.restore': '["load"]' };
const onlyDumps = { ...dumps, 'tallship.backup.exclude': 'shop_data' };

function origins({ items }: RestoreStatus): string[] {
  return items.map(({ data, origin }) => `${data.source} ${origin}`).toSorted();
}

test('a restore takes the files, and the dump only if they are lacking or --load asks for it', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const plan = (request: object = {}): Promise<RestoreStatus> =>
    cluster.begin({ dryRun: true, stack: 'shop', ...request });
  const [files, dump] = [['shop_data ORIGIN_FILES'], ['shop_data ORIGIN_DUMP']];
  await cluster.data.deploy('shop_db', ['shop_data'], { labels: dumps, on: 1 });
  cluster.data.agent(1).disk.rows.set('shop_data', ['row']);
  const first = await cluster.backUp('shop_data');
  assert.deepEqual(origins(await plan()), dump);
  // The release 0.2.0 had no item for the files.
  const items = first.items.filter(({ name }) => name !== 'shop_data');
  await cluster.data.sim.store.update((tx) => tx.patch('BACKUP_RUN', first.id, { items }));
  const released = await cluster.restore({ stack: 'shop' });
  assert.deepEqual([released.phase, origins(released)], ['RESTORE_DONE', dump]);
  assert.match(
    released.warnings.join(),
    /shop_data gets only the dump of shop_db; its other files are not in the backup/,
  );

  const [whole, undumped] = [await cluster.backUp(), await cluster.backUp('dump of shop_db')];
  const unasked = await plan();
  assert.deepEqual([unasked.backupId, origins(unasked), unasked.warnings], [undumped.id, files, []]);
  const asked = await plan({ loadCommands: { shop_db: 'other' } });
  assert.deepEqual([asked.backupId, origins(asked)], [whole.id, dump]);
  const { out } = await cluster.tsctl('--stack shop --as trial --load trial_db --dry-run');
  assert.match(out, /trial_data on node\d, from a dump.*its other files are left out because of --load/s);

  const partial = await cluster.backUp('shop_data');
  assert.equal((await plan()).backupId, undumped.id);
  await cluster.data.remove('shop_db');
  const rest = await plan({ backup: partial.id });
  assert.deepEqual([origins(rest), rest.created], [dump, ['service shop_db']]);
});

test('a dump that may belong in several volumes replaces none of them unasked', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const deploy = (more = {}): Promise<unknown> =>
    cluster.data.deploy('shop_db', ['shop_data', 'shop_uploads'], { labels: onlyDumps, on: 1, ...more });
  await deploy();
  for (const name of ['shop_data', 'shop_uploads']) cluster.data.agent(1).disk.rows.set(name, ['row']);
  await cluster.backUp();
  const unasked = await cluster.restore({ stack: 'shop' });
  assert.deepEqual([unasked.phase, origins(unasked)], ['RESTORE_DONE', ['shop_uploads ORIGIN_FILES']]);
  const advice =
    /if the dump of shop_db belongs there, run `tsctl backup restore shop_data --backup \w+ --load shop_db`$/;
  assert.match(unasked.unrestored.join(), advice);
  await assert.rejects(cluster.begin({ source: 'shop_data' }), advice);
  const partial = await cluster.backUp('shop_uploads');
  assert.deepEqual(origins(await cluster.begin({ stack: 'shop', backup: partial.id, dryRun: true })), []);

  for (const own of [onlyDumps, dumps]) {
    await deploy({ labels: own });
    await cluster.backUp();
    const { code, err } = await cluster.tsctl('--stack shop --load shop_db');
    assert.deepEqual([code, /may belong in several volumes/.test(err)], [2, true], err);
    const { out } = await cluster.run(`${suggestion(err, 'backup restore shop_data')} --dry-run`);
    assert.deepEqual(out.match(/^ {2}replace .*/gm), ['  replace volume shop_data on node1, from a dump of 0B']);
  }
});

for (const [title, source, change] of [
  ['the excluded volume exists', 'shop_data', 'none'],
  ['the excluded volume has outlasted its service', 'shop_data', 'remove'],
  ['the excluded data is a directory', '/srv/db', 'remove'],
  ['the newest dump failed', 'shop_data', 'fail'],
] as const)
  test(`a restore that does not load an ambiguous dump fails with a command that does: ${title}`, async (t) => {
    const cluster = await RestoreCluster.start(t);
    const { rows } = cluster.data.agent(1).disk;
    const own = { ...dumps, 'tallship.backup.exclude': source };
    await cluster.data.deploy('shop_db', [source, 'shop_uploads'], { labels: own, on: 1 });
    for (const name of [source, 'shop_uploads']) rows.set(name, ['old']);
    await cluster.backUp();
    if (change === 'fail') await cluster.backUp('dump of shop_db');
    for (const name of [source, 'shop_uploads']) rows.set(name, ['new']);
    if (change === 'remove') await cluster.data.remove('shop_db');
    const { code, err } = await cluster.tsctl('--stack shop');
    assert.deepEqual([code, rows.get(source)], [1, ['new']], err);
    assert.equal((await cluster.tsctl('--wait')).code, 1);
    const [, error = ''] = /^tsctl: stack shop is only partly restored: (.*)/m.exec(err) ?? assert.fail(err);
    const loaded = await cluster.run(suggestion(error, 'backup restore'));
    assert.equal(loaded.code, 0, loaded.err);
    assert.deepEqual([cluster.seenBy('shop_db', source), rows.get('shop_uploads')], [['node1: old'], ['old']]);
  });

test('the excluded files of a stopped service are restored, although its dump would be ambiguous', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { rows } = cluster.data.agent(1).disk;
  for (const replicas of [1, 0]) {
    await cluster.data.deploy('shop_db', ['shop_data', 'shop_uploads'], { labels: onlyDumps, on: 1, replicas });
    for (const name of ['shop_data', 'shop_uploads']) rows.set(name, ['old']);
  }
  await cluster.backUp();
  rows.set('shop_data', ['new']);
  const { phase, unrestored } = await cluster.restore({ stack: 'shop' });
  assert.deepEqual([phase, unrestored, rows.get('shop_data')], ['RESTORE_DONE', [], ['old']]);
});

test('backups name an anonymous volume by its service and target', async (t) => {
  const cluster = await RestoreCluster.start(t);
  await cluster.data.deploy('shop_db', [{ source: '', target: '/queue' }], { labels, on: 1 });
  const [item = assert.fail()] = (await cluster.backUp()).items;
  const shown = [false, true].map((full) => itemListing.columns[0]?.value(item, full));
  assert.deepEqual(shown, ['shop_db:/queue', item.sources[0]?.source]);
  const partial = await cluster.backUp(item.name);
  assert.equal(problemOf(partial), 'shop_db:/queue: the disk is broken');
  assert.match((await cluster.begin({ stack: 'shop', dryRun: true })).warnings.join(), /but lacks shop_db:\/queue;/);
});

test('an anonymous volume does not keep a dump from the excluded named one', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const mounts = ['shop_data', { source: '', target: '/index' }];
  await cluster.data.deploy('shop_db', mounts, { labels, on: 1 });
  await cluster.backUp();
  await cluster.data.deploy('shop_db', mounts, { labels: onlyDumps, on: 1 });
  await cluster.data.sim.clock.advance(5000);
  const { id, items } = await cluster.backUp();
  assert.equal(items.filter(({ kind }) => kind === 'BACKUP_DATA').length, 2);
  for (const scope of [{ source: 'shop_data' }, { stack: 'shop' }]) {
    const plan = await cluster.begin({ ...scope, dryRun: true });
    const dumped = origins(plan).filter((one) => one.endsWith('DUMP'));
    assert.deepEqual([plan.backupId, dumped], [id, ['shop_data ORIGIN_DUMP']]);
  }
});

test('a dump that may belong in several volumes is loaded if its service would otherwise start empty', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const deploy = (own: Record<string, string>): Promise<unknown> =>
    cluster.data.deploy('shop_db', ['shop_data', 'shop_uploads'], { labels: own, on: 1 });
  await deploy(labels);
  const older = await cluster.backUp();
  await deploy(onlyDumps);
  cluster.data.agent(1).disk.rows.set('shop_data', ['row']);
  const dumped = await cluster.backUp();
  const one = await cluster.begin({ source: 'shop_data', dryRun: true });
  assert.equal(one.backupId, older.id);
  assert.match(one.warnings.join(), /is newer .* lacks the files of volume shop_data; .* --load shop_db`/);
  const advised = await cluster.begin({ source: 'shop_data', loadCommands: { shop_db: '' }, dryRun: true });
  assert.deepEqual([advised.backupId, origins(advised)], [dumped.id, ['shop_data ORIGIN_DUMP']]);

  const copy = await cluster.begin({ stack: 'shop', name: 'trial', dryRun: true });
  assert.deepEqual(origins(copy), ['trial_data ORIGIN_DUMP', 'trial_uploads ORIGIN_FILES']);
  await cluster.data.remove('shop_db');
  assert.deepEqual(origins(await cluster.begin({ stack: 'shop', dryRun: true })), ['shop_uploads ORIGIN_FILES']);

  const blank = await RestoreCluster.start(t, cluster.bucket);
  const restored = await blank.restore({ stack: 'shop', repository }, 20_000);
  assert.deepEqual(origins(restored), ['shop_data ORIGIN_DUMP', 'shop_uploads ORIGIN_FILES']);
  assert.deepEqual([restored.error, restored.created], ['', ['service shop_db']]);
});

test('a dump is loaded into an excluded anonymous volume', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const excluding = { ...dumps, 'tallship.backup.exclude': '/tables' };
  await cluster.data.deploy('shop_db', [{ source: '', target: '/tables' }], { labels: excluding, on: 1 });
  const source = cluster.data.agent(1).containers.list()[0]?.mounts[0]?.name ?? assert.fail();
  cluster.data.agent(1).disk.rows.set(source, ['row']);
  await cluster.data.sim.clock.advance(5000);
  await cluster.backUp();
  const restored = await cluster.restore({ stack: 'shop' });
  assert.deepEqual([restored.phase, origins(restored)], ['RESTORE_DONE', [`${source} ORIGIN_DUMP`]]);
});

test('a restore to another node brings the anonymous volume, although the node that reported it was removed', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('shop_db', ['shop_data', { source: '', target: '/queue' }], { labels });
  const home = data.agent(data.nodesOf('shop_db')[0] ?? assert.fail());
  const source = home.containers.list()[0]?.mounts[1]?.name ?? assert.fail();
  await cluster.backUp();
  home.powerOff();
  await data.settle();
  await data.sim.store.update((tx) => tx.remove('NODE', home.nodeId));
  await data.settle();
  const planned = await cluster.begin({ source: 'shop_data', dryRun: true });
  assert.deepEqual(origins(planned), [`${source} ORIGIN_FILES`, 'shop_data ORIGIN_FILES']);
  assert.equal(new Set(planned.items.map(({ nodeId }) => nodeId)).size, 1);
});

test('an anonymous volume follows the named data of its own slot', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  const mounts = ['data-{{.Task.Slot}}', { source: '', target: '/queue' }];
  await data.setAvailability(2, 'PAUSE');
  await data.setAvailability(3, 'PAUSE');
  await data.deploy('shop_db', mounts, { labels, replicas: 2 });
  await cluster.backUp();
  await data.setAvailability(2, 'ACTIVE');
  await data.setAvailability(3, 'ACTIVE');
  const move = { id: 'm', source: 'data-1', node: data.agent(2).nodeId, from: '', force: false, cancel: false };
  await moveVolume(data.sim.store, move);
  await data.settle();
  assert.deepEqual(data.nodesOf('shop_db'), [2, 1]);
  await data.power(1, 'off');
  await data.sim.store.update((tx) => tx.remove('NODE', data.agent(1).nodeId));
  await data.settle();
  const { items } = await cluster.begin({ source: 'data-2', dryRun: true });
  assert.deepEqual(
    items.map(({ anonymous }) => anonymous?.slot),
    [undefined, 2],
  );
  assert.equal(items[0]?.nodeId, items[1]?.nodeId);
});

test('a restore to another node can be undone although the anonymous volume had gone with its service', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('shop_db', ['shop_data', { source: '', target: '/queue' }], { labels });
  const [home = assert.fail()] = data.nodesOf('shop_db');
  for (const { name } of data.agent(home).containers.list()[0]?.mounts ?? [])
    data.agent(home).disk.rows.set(name, ['row']);
  await cluster.backUp();
  await data.remove('shop_db');
  const { id, error } = await cluster.restore({ stack: 'shop', node: data.agent((home % 3) + 1).nodeId }, 20_000);
  assert.equal(error, '');
  assert.deepEqual(origins(await cluster.begin({ undo: id, dryRun: true })), ['shop_data ORIGIN_STALE']);
});

test('the undo of a restore to another node returns the service to its anonymous volume', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('shop_db', ['shop_data', { source: '', target: '/queue' }], { labels });
  const [home = assert.fail()] = data.nodesOf('shop_db');
  const { containers, disk } = data.agent(home);
  const mounted = (): string[] | undefined =>
    containers
      .list()
      .find(({ status }) => status === 'running')
      ?.mounts.map(({ name }) => name);
  const names = mounted() ?? assert.fail();
  for (const name of names) disk.rows.set(name, ['old']);
  await cluster.backUp();
  for (const name of names) disk.rows.set(name, ['old', 'new']);
  const { id } = await cluster.restore({ source: 'shop_data', node: data.agent((home % 3) + 1).nodeId }, 20_000);
  assert.equal(mounted(), undefined);
  const unused = names.map((name) => ({ name, serviceIds: [] }));
  const retained = retainedVolumes(data.sim.store.view(), data.agent(home).nodeId, unused);
  assert.deepEqual(
    retained.map(({ name }) => name),
    names,
  );
  assert.equal((await cluster.restore({ undo: id }, 20_000)).error, '');
  assert.deepEqual(mounted(), names);
  for (const name of names) assert.deepEqual(disk.rows.get(name), ['old', 'new']);
});

test('an undo after a move does not separate a volume from the other data of its service', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('shop_db', ['shop_data', 'shop_wal']);
  const [home = assert.fail()] = data.nodesOf('shop_db');
  const { disk } = data.agent(home);
  disk.rows.set('shop_data', ['old']);
  await cluster.backUp();
  disk.rows.set('shop_data', ['new']);
  const { id } = await cluster.restore({ source: 'shop_data' }, 20_000);
  await follow(data, `volume move shop_data node${(home % 3) + 1}`);
  const refusal = await cluster.begin({ undo: id }).then(() => 'accepted', String);
  await follow(data, suggestion(refusal, 'volume move'));
  assert.equal((await cluster.restore({ undo: id }, 20_000)).error, '');
  assert.deepEqual([data.nodesOf('shop_db'), disk.rows.get('shop_data')], [[home], ['new']]);
});

test('the labels from `volume update` come back with the data, unless the volume has its own or is a copy', async (t) => {
  const old = await RestoreCluster.start(t);
  const volumeLabels = { ...labels, 'tallship.backup': 'false' };
  const mounts = [{ source: 'shop_data', volumeLabels }, 'shop_cache'];
  const [saved, uncopied] = [
    { 'tallship.backup': 'true', 'tallship.copies.interval': '60s' },
    { 'tallship.backup': 'false' },
  ];
  const update = ({ data }: RestoreCluster, name: string, addLabels: Record<string, string>): Promise<unknown> =>
    data.sim.store.update((tx) => updateVolumeLabels(tx, { name, addLabels, removeLabels: [] }));
  const labelsOf = ({ data }: RestoreCluster, name: string): unknown =>
    data.sim.store.view().get('VOLUME_SETTINGS', name)?.labels;
  await old.data.deploy('shop_db', mounts, { labels, on: 1 });
  old.data.agent(1).disk.rows.set('shop_data', ['row']);
  await old.data.sim.store.update((tx) => tx.put('VOLUME_SETTINGS', { id: 'shop_data', declared: uncopied }));
  await update(old, 'shop_data', saved);
  await update(old, 'shop_cache', uncopied);
  await old.backUp();
  for (const scope of [{ stack: 'shop' }, { cluster: true }, { source: 'shop_data' }]) {
    const cluster = await RestoreCluster.start(t, old.bucket);
    assert.equal((await cluster.restore({ ...scope, repository })).phase, 'RESTORE_DONE');
    assert.deepEqual(
      [labelsOf(cluster, 'shop_data'), labelsOf(cluster, 'shop_cache')],
      [saved, 'source' in scope ? undefined : uncopied],
    );
  }
  await update(old, 'shop_data', { 'tallship.copies.interval': '90s' });
  const { warnings } = await old.restore({ source: 'shop_data' });
  assert.match(warnings.join(), /does not get the backup's labels \(tallship.copies.interval: 60s -> 90s\)/);
  assert.deepEqual(labelsOf(old, 'shop_data'), { ...saved, 'tallship.copies.interval': '90s' });
  await old.restore({ stack: 'shop', name: 'trial' });
  await old.restore({ source: 'shop_data', name: 'copy' });
  assert.deepEqual([labelsOf(old, 'trial_data'), labelsOf(old, 'copy')], [undefined, undefined]);
});

test("a rehearsal's scheduled jobs wait for the command that its plan names", async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { store, clock } = cluster.data.sim;
  await cluster.data.deploy('shop_web', [], { labels });
  const schedule = { ...labels, 'tallship.schedule': '* * * * *' };
  await cluster.data.deploy('shop_bill', [], { labels: schedule, mode: 'REPLICATED_JOB' });
  await cluster.backUp();
  const runs = (): number =>
    store
      .view()
      .list('TASK')
      .filter(({ serviceName }) => serviceName === 'trial_bill').length;
  const { warnings } = await cluster.restore({ stack: 'shop', name: 'trial' }, 70_000);
  const [, line = ''] =
    /created stopped: trial_bill; to start them, run `tsctl (.*?)`/.exec(warnings.join()) ?? assert.fail();
  assert.equal(runs(), 0);
  const { code, err } = await cluster.run(line);
  assert.equal(code, 0, err);
  await clock.advance(70_000);
  assert.ok(runs() > 0);
});

test('the plan names the images, secrets and configs that have changed, but shows no content', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('shop_db', ['shop_data'], { labels, on: 1 });
  await data.deploy('shop_web', ['/srv/files'], { labels, on: 2 });
  data.agent(1).disk.rows.set('shop_data', ['row']);
  data.agent(2).disk.rows.set('/srv/files', ['row']);
  const deploy = async (image: string, password: string): Promise<void> => {
    await data.deploy('shop_db', ['shop_data'], { labels });
    let container = {};
    await data.sim.store.update((tx) => {
      const file = (kind: 'SECRET' | 'CONFIG', name: string, text: string): { source: string; target: string } => {
        const earlier = tx.view.byName(kind, name);
        if (earlier !== undefined) tx.remove(kind, earlier.id);
        return { source: tx.create(kind, { spec: { name, data: Buffer.from(text) } }).id, target: name };
      };
      const secrets = [file('SECRET', 'password', password), file('SECRET', 'token', 'same')];
      container = { image, secrets, configs: [file('CONFIG', 'tuning', image)] };
    });
    await data.deploy('shop_db', ['shop_data'], { labels, container });
  };
  const named = async (request: object): Promise<string[]> => {
    const { warnings } = await cluster.begin({ ...request, dryRun: true });
    assert.doesNotMatch(warnings.join(), /hunter/);
    return warnings.flatMap((text) => /^\w+ \S+(?= differs)|^.* keeps the image .*/.exec(text) ?? []);
  };
  await deploy('db:16', 'hunter1');
  await cluster.backUp();
  assert.deepEqual(await named({ stack: 'shop' }), []);
  await deploy('db:17', 'hunter2');
  const files = ['secret password', 'config tuning'];
  const image = 'service shop_db keeps the image db:17, but the backup was made with db:16';
  for (const scope of [{ source: 'shop_data' }, { stack: 'shop' }, { cluster: true }])
    assert.deepEqual(await named(scope), [image, ...files]);
  assert.deepEqual(await named({ source: '/srv/files' }), []);
  assert.deepEqual(await named({ stack: 'shop', name: 'trial' }), files);
  for (const name of ['shop_db', 'shop_web']) await data.remove(name);
  assert.deepEqual(await named({ stack: 'shop' }), files);
  cluster.onStep = ({ type }) => type === 'state' && assert.fail('the state is unreadable');
  assert.match((await cluster.restore({ source: 'shop_data' })).warnings.join(), /secrets and configs are unknown/);
});

/** `shop_db` and `shop_thumbs` on node 1. A backup has the row `old` in both volumes, and each has got `new` since. */
async function withCache(cluster: RestoreCluster): Promise<string> {
  const { data } = cluster;
  await data.deploy('shop_db', ['shop_data'], { labels, on: 1 });
  await data.deploy('shop_thumbs', [{ source: '', target: '/cache' }], { labels, on: 1 });
  const { containers, disk } = data.agent(1);
  const sources = containers.list().flatMap(({ mounts }) => mounts.map(({ name }) => name));
  for (const source of sources) disk.rows.set(source, ['old']);
  const { id } = await cluster.backUp();
  for (const source of sources) disk.rows.set(source, ['new']);
  return id;
}

test('a restore leaves out an anonymous volume whose target has another mount now, and says how to get it', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  const backup = await withCache(cluster);
  await data.deploy('shop_thumbs', [{ source: 'cache', target: '/cache' }], { labels, on: 1 });
  const advice = `something else there; .*backup restore shop_thumbs:/cache --backup ${backup} --as NAME`;
  const { code, err } = await cluster.tsctl(`--stack shop --backup ${backup} -f`);
  assert.match(err, new RegExp(`warning: .*${advice}[^]*Preparing[^]*only partly restored: .*${advice}`));
  await data.settle();
  assert.deepEqual(
    [code, cluster.seenBy('shop_db', 'shop_data'), data.nodesOf('shop_thumbs')],
    [1, ['node1: old'], [1]],
  );
  await assert.rejects(cluster.begin({ source: 'shop_thumbs:/cache', dryRun: true }), new RegExp(advice));
  const copy = await cluster.restore({ source: 'shop_thumbs:/cache', backup, name: 'rescued' });
  assert.deepEqual([copy.error, data.agent(1).disk.rows.get('rescued')], ['', ['old']]);
});

test('an undo does not wait for a service that has replaced the mount of its anonymous volume', async (t) => {
  const cluster = await RestoreCluster.start(t);
  await withCache(cluster);
  const { id } = await cluster.restore({ stack: 'shop' }, 20_000);
  await cluster.data.deploy('shop_thumbs', [{ source: 'cache', target: '/cache' }], { labels, on: 1 });
  const { phase, stoppedServices } = await cluster.restore({ undo: id }, 20_000);
  assert.deepEqual([phase, stoppedServices], ['RESTORE_DONE', ['shop_db']]);
});

test('a restore warns of an anonymous volume that the spec has dropped', async (t) => {
  const cluster = await RestoreCluster.start(t);
  await withCache(cluster);
  await cluster.data.deploy('shop_thumbs', [], { labels, on: 1 });
  const { phase, warnings } = await cluster.restore({ stack: 'shop' }, 20_000);
  assert.equal(phase, 'RESTORE_DONE');
  assert.match(warnings.join(), /\/cache of service shop_thumbs is no longer in the spec.*--as NAME/);
});

test('a restore fails if a task does not stop, names the task, and lets the other services run again', async (t) => {
  const cluster = await RestoreCluster.start(t);
  await withCache(cluster);
  const { containers } = cluster.data.agent(1);
  const signal = containers.signal.bind(containers);
  containers.signal = (container) => (container.name.includes('thumbs') ? undefined : signal(container));
  const { error } = await cluster.restore({ stack: 'shop' }, 150_000);
  assert.match(error, /^task \w+ of service shop_thumbs does not stop$/);
  assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), ['node1: new']);
});

test('a dry run fails if the node that would download the data has no repository, and warns if that is unknown', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data, unmounted } = cluster;
  await data.deploy('shop_db', ['shop_data'], { labels, on: 1 });
  data.agent(1).disk.rows.set('shop_data', ['row']);
  await cluster.backUp();
  unmounted.add(data.agent(3).nodeId);
  const working = await cluster.restore({ source: 'shop_data' });
  assert.equal(working.phase, 'RESTORE_DONE', working.error);
  assert.doesNotMatch(working.warnings.join(), /may fail/);
  assert.equal(cluster.unreadableCount, 1);

  unmounted.add(data.agent(1).nodeId);
  const missing = await cluster.tsctl('--dry-run shop_data');
  assert.equal(missing.code, 1);
  assert.match(missing.err, /there is no repository at \/backups on node1; check that its disk is mounted/);

  unmounted.clear();
  cluster.onStep = () => assert.fail('no answer');
  const plan = { source: 'shop_data', dryRun: true };
  const { warnings } = await cluster.begin(plan);
  assert.match(warnings.join(), /the repository could not be opened, so the restore may fail: .*no answer/);

  const target = { directory: { path: '/backups', nodeId: 'gone' } };
  await data.sim.store.update((tx) => tx.patch('BACKUP_CONFIG', 'backups', { target }));
  await assert.rejects(cluster.begin(plan), /the backup directory \/backups is on a node that was removed/);
});

test("a copy keeps a project path in its own project directory, and sets an earlier copy's data aside", async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  const [original, own] = ['/projects/shop/files', '/projects/trial/files'];
  const mountAt = (source: string, key: string): MountInput => ({
    type: 'BIND',
    source,
    target: '/files',
    project: { key, dataRoot: source },
  });
  await data.deploy('shop_web', [mountAt(original, 'shop/files')], { labels, on: 1 });
  data.agent(1).disk.rows.set(original, ['row']);
  await cluster.backUp();
  // The release 0.4.0 put the directory of a copy beside the original's, and the removal of that copy kept it.
  await data.deploy('trial_web', [mountAt(`${original}-trial`, 'trial/files')], {
    labels: { [stackLabel]: 'trial' },
    on: 1,
  });
  data.agent(1).disk.rows.set(`${original}-trial`, ['earlier']);
  await data.remove('trial_web');

  const status = await cluster.restore({ stack: 'shop', name: 'trial' });
  assert.deepEqual([status.phase, origins(status)], ['RESTORE_DONE', [`${own} ORIGIN_FILES`]]);
  assert.deepEqual(cluster.seenBy('trial_web', own), ['node1: row']);
  assert.deepEqual(stacksOfVolume(data.sim.store.view(), own), ['trial']);
  assert.deepEqual(data.agent(1).disk.rows.get(`${original}-trial`), ['earlier']);

  data.agent(1).disk.rows.set(own, ['written by the copy']);
  await data.remove('trial_web');
  const { items } = await cluster.restore({ stack: 'shop', name: 'trial' });
  assert.deepEqual(cluster.seenBy('trial_web', own), ['node1: row']);
  assert.deepEqual(cluster.kept.get(items[0]?.kept ?? ''), ['written by the copy']);
});
