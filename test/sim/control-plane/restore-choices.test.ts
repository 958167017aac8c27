/** Which backup and which of its items a restore means. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { labelOf } from '../../../proto/model/backups/backups.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { repository, RestoreCluster } from './restore-cluster.ts';

const labels = { [stackLabel]: 'wiki' };
const dumps = { 'tallship.backup.dump': '["dump"]', 'tallship.backup.restore': '["load"]' };

/** Every volume has the row `old`. */
async function wiki(t: TestContext): Promise<RestoreCluster> {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('wiki_web', ['wiki_uploads', { source: '', target: '/drafts' }], { labels, on: 1 });
  await data.deploy('wiki_store', ['wiki_pages'], { labels: { ...labels, ...dumps }, on: 1 });
  const { containers, disk } = data.agent(1);
  for (const { name } of containers.list().flatMap(({ mounts }) => mounts)) disk.rows.set(name, ['old']);
  await data.settle();
  return cluster;
}

test('a stack gets the data that was backed up after its removal, and its services from before', async (t) => {
  const cluster = await wiki(t);
  const { data } = cluster;
  const { disk } = data.agent(1);
  const older = await cluster.backUp();
  for (const name of ['wiki_uploads', 'wiki_pages']) disk.rows.set(name, ['new']);
  for (const name of ['wiki_web', 'wiki_store']) await data.remove(name);
  const newer = await cluster.backUp();
  disk.remove(['wiki_uploads', 'wiki_pages']);
  await data.settle();
  const empty = await cluster.backUp();
  await assert.rejects(cluster.begin({ stack: 'wiki', backup: empty.id }), /does not have any service or data/);
  for (const choice of [{ backup: older.id }, { atMs: older.startedAtMs }]) {
    const { backupId, warnings } = await cluster.begin({ stack: 'wiki', ...choice, dryRun: true });
    assert.deepEqual([backupId, warnings], [older.id, []]);
  }

  const { code, err } = await cluster.tsctl('--stack wiki -f');
  const seen = (on: RestoreCluster): string[] => [
    ...on.seenBy('wiki_web', 'wiki_uploads'),
    ...on.seenBy('wiki_store', 'wiki_pages'),
  ];
  assert.deepEqual([code, ...seen(cluster)], [0, 'node1: new', 'node1: new'], err);
  assert.ok(err.includes(`Restoring stack wiki from backup ${newer.id.slice(0, 12)}`), err);
  assert.match(err, new RegExp(`services come from backup ${older.id.slice(0, 12)} .*wiki_web:/drafts is older too`));

  const blank = await RestoreCluster.start(t, cluster.bucket);
  await blank.restore({ stack: 'wiki', repository, backup: newer.id }, 20_000);
  assert.deepEqual(seen(blank), ['node1: new', 'node1: new']);
});

test("a stack's volumes are restored although no backup has its services", async (t) => {
  const cluster = await RestoreCluster.start(t);
  await cluster.data.deploy('wiki_web', [{ source: 'wiki_uploads', volumeLabels: labels }], { labels, on: 1 });
  const { rows } = cluster.data.agent(1).disk;
  rows.set('wiki_uploads', ['old']);
  await cluster.data.remove('wiki_web');
  await cluster.backUp();
  rows.set('wiki_uploads', ['new']);
  const { warnings } = await cluster.restore({ stack: 'wiki' });
  assert.deepEqual(rows.get('wiki_uploads'), ['old']);
  assert.match(warnings.join(), /no earlier backup has them; run `tsctl stack deploy`/);
});

test('--load takes the short name of a service, unless several stacks have it', async (t) => {
  const cluster = await wiki(t);
  const blog = { [stackLabel]: 'blog', ...dumps };
  await cluster.data.deploy('blog_store', ['blog_pages'], { labels: blog, on: 2 });
  await cluster.backUp();
  for (const scope of ['wiki_pages', '--stack wiki', '--stack wiki --as trial']) {
    const { out, err } = await cluster.tsctl(`${scope} --load store --dry-run`);
    assert.match(out, /(wiki|trial)_pages on node\d, from a dump/, err);
  }
  const { err } = await cluster.tsctl('--cluster --load store --dry-run');
  assert.match(err, /no dump for service store; it has dumps for (wiki|blog)_store, (wiki|blog)_store/);
});

test('each name that a backup lists restores that item, and no other copy', async (t) => {
  const cluster = await wiki(t);
  await cluster.data.deploy('logger', ['logs'], { mode: 'GLOBAL' });
  for (const node of [1, 2, 3]) await cluster.data.setDisk(node, 'logs', 'STORAGE_USED');
  const { items } = await cluster.backUp();
  const names = items.map(labelOf);
  for (const name of ['wiki_web:/drafts', 'logs@node2', 'dump of wiki_store']) assert.ok(names.includes(name), name);
  for (const item of items.filter(({ sources }) => sources.length > 0)) {
    const plan = await cluster.begin({ source: labelOf(item), dryRun: true });
    assert.deepEqual(
      plan.items.map(({ from }) => from),
      [item.snapshotId],
    );
  }
  await assert.rejects(cluster.begin({ source: 'cluster state' }), /only with --stack or --cluster/);

  const source = items.find((item) => labelOf(item) === 'wiki_web:/drafts')?.sources[0]?.source ?? assert.fail();
  const { rows } = cluster.data.agent(1).disk;
  rows.set(source, ['new']);
  const { code, err } = await cluster.tsctl('wiki_web:/drafts -f');
  assert.deepEqual([code, rows.get(source)], [0, ['old']], err);
});

test('a stack that still has a service gets only its data back, on which a later deploy starts', async (t) => {
  const cluster = await wiki(t);
  const { data } = cluster;
  await cluster.backUp();
  await data.remove('wiki_store');
  data.agent(1).disk.remove(['wiki_pages']);
  await data.settle();
  const { phase, created } = await cluster.restore({ stack: 'wiki' });
  assert.deepEqual(
    [phase, created, data.sim.store.view().byName('SERVICE', 'wiki_store')],
    ['RESTORE_DONE', [], undefined],
  );
  await data.deploy('wiki_store', ['wiki_pages'], { labels });
  assert.match(cluster.seenBy('wiki_store', 'wiki_pages').join(), /^node\d: old$/);
});
