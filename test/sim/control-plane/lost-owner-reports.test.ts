/** What commands say when the owner of a replicated volume is up, but its copy is gone or is about to be removed. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { describeFailover } from '../../../manager/store/describe-failover.ts';
import { follow, run, suggestions } from './follow-advice.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, RestoreCluster } from './restore-cluster.ts';

/** The backup has the row `a`, the standby on node 2 also has `b`, and node 1 has lost the volume. */
async function deletedOnOwner(t: TestContext, volumes = ['data']): Promise<[ReplicatedCluster, RestoreCluster]> {
  const data = await ReplicatedCluster.create(t, { volumes });
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  data.write(1, 'b');
  await data.wait(35);
  await data.power(1, 'off');
  data.agent(1).disk.states.delete('data');
  await data.power(1, 'on');
  return [data, cluster];
}

test('a restore to another node reports no stale copy and offers no undo if the owner had none', async (t) => {
  const [, cluster] = await deletedOnOwner(t);
  const { code, err } = await cluster.tsctl('data --to node3');
  assert.deepEqual([code, cluster.seenBy('db', 'data')], [0, ['node3: a']], err);
  assert.doesNotMatch(err, /stale|--undo/);
});

test('a restore to another node offers no undo if the owner had only a part of the data', async (t) => {
  const [, cluster] = await deletedOnOwner(t, ['data', 'other']);
  const { out, err } = await cluster.tsctl('data --with-related --to node3');
  assert.match(err, /node1 has no copy of volume data, so this restore cannot be undone/);
  assert.match(err, /node1 keeps its copy of volume other, which is now stale/);
  assert.doesNotMatch(err, /--undo/);
  assert.match(
    (await cluster.tsctl(`--undo ${out.trim()}`)).err,
    /node1 no longer has the previous data of volume data/,
  );
});

test("a restore's plan warns of a newer standby copy, and its advice uses that copy", async (t) => {
  const [data, cluster] = await deletedOnOwner(t);
  const { out } = await cluster.tsctl('data --dry-run');
  assert.match(out, /warning: a standby copy of volume data is newer than the backup, and will be set aside on node2/);
  assert.deepEqual(suggestions(out), ['volume promote data node2']);
  await follow(data, ...suggestions(out));
  assert.deepEqual(cluster.seenBy('db', 'data'), ['node2: a,b']);
});

for (const node of ['node1', 'node2', 'node3'])
  test(`a restore to ${node} and its refused undo name the volume that keeps the standby copy`, async (t) => {
    const [data, cluster] = await deletedOnOwner(t);
    const { code, out, err } = await cluster.tsctl(`data --to ${node}`);
    assert.equal(code, 0, err);
    const kept = /node2 (?:keeps|will keep) its standby copy of volume data as volume ([\w-]+)/;
    const [, name = ''] = kept.exec(err) ?? assert.fail(err);
    await data.wait(60);
    assert.deepEqual([cluster.seenBy('db', 'data'), data.rows(2, name)], [[`${node}: a`], ['a', 'b']]);
    const undo = await cluster.tsctl(`--undo ${out.trim()}`);
    assert.deepEqual([undo.code, kept.exec(undo.err)?.[1]], [1, name], undo.err);
    const [save = '', remove] = suggestions(undo.err).slice(-2);
    await follow(data, save, `${remove} --yes`);
    assert.equal(data.rows(2, name), undefined);
    assert.doesNotMatch((await cluster.tsctl(`--undo ${out.trim()}`)).err, kept);
  });

test('a restore says that a standby which is down has yet to set its copy aside', async (t) => {
  const [data, cluster] = await deletedOnOwner(t);
  await data.power(2, 'off');
  const { err } = await cluster.tsctl('data');
  const [, name] = /node2 will keep its standby copy of volume data as volume ([\w-]+)/.exec(err) ?? assert.fail(err);
  assert.deepEqual(
    suggestions(err).filter((line) => /promote|diverged/.test(line)),
    [],
  );
  await data.power(2, 'on');
  await data.wait(60);
  assert.deepEqual(data.rows(2, name), ['a', 'b']);
});

test('a restore over a healthy owner says nothing of its standby copy', async (t) => {
  const data = await ReplicatedCluster.create(t);
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  data.write(1, 'b');
  await data.wait(35);
  const { err } = await cluster.tsctl('data --to node3');
  assert.match(err, /node1 keeps its copy of volume data, which is now stale.\nTo undo this/);
  assert.doesNotMatch(err, /standby copy/);
});

test("the manual's advice for a volume that was deleted on its owner brings back the standby's rows", async (t) => {
  const [data, cluster] = await deletedOnOwner(t);
  const page = readFileSync(new URL('../../../deploy/docs/data-deleted.md', import.meta.url), 'utf8');
  const [entry] = /^\|.*`missing`.*/m.exec(page) ?? assert.fail('the page has no entry for a missing volume');
  const outcomes = await run(data, suggestions(entry.replaceAll('NAME', 'data')));
  assert.deepEqual(
    outcomes.map(({ code }) => code),
    [0, 0],
  );
  assert.match(outcomes[0]?.out ?? '', /^data +node1 +missing +db +node2 /m);
  assert.deepEqual(cluster.seenBy('db', 'data'), ['node2: a,b']);
});

for (const flags of ['', '--leftover --yes '])
  test(`volume rm ${flags}names the standby copies that go with an unused volume`, async (t) => {
    const data = await ReplicatedCluster.create(t, { labels: { 'tallship.copies': '3' } });
    await data.wait(35);
    await data.remove('db');
    const err = await follow(data, `--node node1 volume rm ${flags}data`);
    assert.match(err, /warning: volume data on node1: removing it also deletes its standby copies on node2, node3\n/);
    await data.wait(60);
    assert.deepEqual([data.copies(), data.pool(2).snapshotsOf('data'), data.pool(3).snapshotsOf('data')], [[], [], []]);
  });

test('a promotion announces no diverged volume if the former owner has no copy', async (t) => {
  const [data] = await deletedOnOwner(t);
  const err = await follow(data, 'volume promote data');
  assert.doesNotMatch(err, /diverged/);
  const event = describeFailover(data.record().lastFailover ?? assert.fail());
  assert.doesNotMatch(event, /keeps them/);
  await data.wait(60);
  assert.deepEqual(data.copies(), ['data node2 active']);
});
