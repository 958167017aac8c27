import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { database } from './compose.ts';
import { Installation } from './installation.ts';

const replicated = { 'tallship.copies': '2', 'tallship.copies.interval': '30s' };

/** `db` runs on node2, and may run on node3. Its volume has the row `first`. */
async function start(
  t: TestContext,
  labels: Readonly<Record<string, string>> = {},
  db: object = {},
): Promise<Installation> {
  const cluster = await Installation.start(t, 3);
  await cluster.tsctl('node update --availability pause node3');
  await cluster.deploy(database({ deploy: { placement: { constraints: ['node.hostname!=node1'] } }, ...db }, labels));
  await cluster.tsctl('node update --availability active node3');
  cluster.host(2).disk.rows.set('shop_data', ['first']);
  await cluster.wait(45_000);
  return cluster;
}

/** Checks that a command has saved an archive with this row. */
const hasSaved = (cluster: Installation, row: string) => (): void => {
  const file = readdirSync(cluster.directory).find((name) => name.endsWith('.tar.gz')) ?? assert.fail('no archive');
  assert.ok(gunzipSync(readFileSync(join(cluster.directory, file))).includes(row));
};

test("a replicated volume's host that dies, and returns with writes that were never copied", async (t) => {
  const cluster = await start(t, replicated);
  cluster.host(2).disk.rows.set('shop_data', ['first', 'late']);
  cluster.host(2).powerOff();
  await followRemedy(cluster, 'volume-unavailable', 'volume promote', { ends: true });
  assert.deepEqual(cluster.host(3).disk.rows.get('shop_data'), ['first']);
  await followRemedy(cluster, 'failover', 'volume ls', { shows: /^shop_data +node3 +active/m });
  cluster.host(2).powerOn();
  await followRemedy(cluster, 'lost-writes', 'volume backup', { check: hasSaved(cluster, 'late') });
});

test("a standby's pool that is full", async (t) => {
  const cluster = await start(t, replicated);
  cluster.host(3).pool?.fill(3_600_000);
  cluster.host(2).disk.rows.set('shop_data', ['first', 'second']);
  await followRemedy(cluster, 'copy-late', 'volume ls', {
    check: ({ stdout, stderr }) => assert.match(stdout + stderr, /full|space/),
  });
});

test('an automatic failover in a cluster with one manager', async (t) => {
  const cluster = await start(t, { ...replicated, 'tallship.failover': 'auto' });
  await followRemedy(cluster, 'failover-unready', 'stack status', { shows: /manager/ });
});

test('a volume with the name of a replicated one', async (t) => {
  const cluster = await start(t, replicated);
  cluster.host(1).disk.states.set('shop_data', 'STORAGE_USED');
  await followRemedy(cluster, 'separate-volume', 'volume inspect', { shows: /Mountpoint.*shop_data/ });
});

test('a move whose target loses its power', async (t) => {
  const cluster = await start(t);
  const target = cluster.host(3);
  target.onEffect = (_, effect) => {
    if (effect.startsWith('receive')) target.powerOff();
  };
  await cluster.tsctl('volume move shop_data node3', { code: 1 });
  target.onEffect = undefined;
  target.powerOn();
  await followRemedy(cluster, 'move-failed', 'volume move', { ends: true });
  assert.deepEqual(target.disk.rows.get('shop_data'), ['first']);
});

test('a move that holds the data for which a task waits', async (t) => {
  const cluster = await start(t);
  cluster.host(3).disk.driver.slowness = 5000;
  await cluster.tsctl('volume move --detach shop_data node3');
  await followRemedy(cluster, 'tasks-failing', 'operation ls', { shows: /move .*shop_data/ });
});

test('a task that leaves its anonymous volume on a drained node', async (t) => {
  const cluster = await start(t, {}, { volumes: ['/queue'] });
  const [{ source } = assert.fail()] = cluster.host(2).containers.list()[0]?.mounts ?? [];
  cluster.host(2).machine.disk.put(`${source}/messages`, 'order 17');
  await cluster.wait(70_000);
  cluster.host(2).cut(true);
  await cluster.wait(60_000);
  cluster.host(2).cut(false);
  await followRemedy(cluster, 'data-left-behind', 'volume backup', { check: hasSaved(cluster, 'order 17') });
});

test('a task that leaves two anonymous volumes', async (t) => {
  const cluster = await start(t, {}, { volumes: ['/queue', '/spool'] });
  for (const { source } of cluster.host(2).containers.list()[0]?.mounts ?? [])
    cluster.host(2).machine.disk.put(`${source}/messages`, 'order 17');
  await cluster.wait(70_000);
  cluster.host(2).cut(true);
  await cluster.wait(60_000);
  cluster.host(2).cut(false);
  await cluster.wait(120_000);
  const status = (await cluster.tsctl('status --all')).replaceAll(/\s+/g, ' ');
  const [, list = ''] =
    /as did \/(?:queue|spool) of \S+; `tsctl (.*?)` lists them all/.exec(status) ?? assert.fail(status);
  assert.match(await cluster.tsctl(list), /^(?=[^]*:\/queue)(?=[^]*:\/spool)/);
});

test('a member of a group that is restored beside another', async (t) => {
  const cluster = await Installation.start(t);
  const member = (name: string): object => ({
    image: 'etcd',
    volumes: [`${name}:/data`],
    labels: { 'tallship.member-of': 'etcd' },
  });
  await cluster.deploy({ services: { one: member('one'), two: member('two') }, volumes: { one: {}, two: {} } });
  const lost = cluster.host(2).running()[0]?.serviceName ?? assert.fail();
  await cluster.tsctl('backup configure s3:http://bucket.test/backups');
  await cluster.tsctl('backup run');
  cluster.host(2).powerOff();
  await cluster.wait(60_000);
  await cluster.tsctl(`backup restore --force --to node1 ${lost}`);
  await followRemedy(cluster, 'members-share-host', 'stack status', { shows: /share node1/ });
});
