import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { on } from './compose.ts';
import { Installation } from './installation.ts';

const mebibyte = 2 ** 20;

test('a host that loses its power', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.deploy({ services: { web: { image: 'web', deploy: { replicas: 2 } } } });
  cluster.host(2).powerOff();
  await followRemedy(cluster, 'node-down', 'node ps', { shows: /shop_web/ });
});

test('the status names the hosts that have come back from a power cut, but not those that were restarted', async (t) => {
  const cluster = await Installation.start(t, 4);
  const notes = async (): Promise<string> => (await cluster.type('tsctl status')).stderr;
  for (const number of [1, 2]) cluster.host(number).powerOff(20_000);
  cluster.host(3).restart(1000);
  await cluster.server(4).shutDown();
  cluster.host(4).powerOn();
  await cluster.wait(60_000);
  assert.match(await notes(), /note: node1, node2 rebooted without notice, as after a power cut/);
  await cluster.skipDays(1);
  assert.doesNotMatch(await notes(), /rebooted/);
});

test('an agent that dies', async (t) => {
  const cluster = await Installation.start(t);
  cluster.host(2).machine.kill();
  await followRemedy(cluster, 'node-down', 'machine ssh', { ends: true });
});

test('a node that is left drained, and the replicas that have gathered on the other one', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.deploy({ services: { web: { image: 'web', deploy: { replicas: 2 } } } });
  await cluster.tsctl('node update --availability drain node2');
  await followRemedy(cluster, 'node-drained', 'node update', { ends: true });
  await followRemedy(cluster, 'single-host', 'service rebalance', { ends: true });
});

test('an event bus that stays broken, and then one node that does not reach it', async (t) => {
  const cluster = await Installation.start(t);
  cluster.offBus.add('node1').add('node2');
  await followRemedy(cluster, 'reports-missing', 'machine ssh', {
    check: async () =>
      assert.match(await cluster.tsctl('status', { code: 1 }), /the event bus on node node1 does not work/),
  });
  cluster.offBus.delete('node1');
  await cluster.wait(15_000);
  assert.match(await cluster.tsctl('status', { code: 1 }), /no reports arrive from node2[^]*run: tsctl doctor node2/);
  cluster.offBus.clear();
  await cluster.wait(15_000);
  await cluster.tsctl('status');
});

test('a clock that is wrong', async (t) => {
  const cluster = await Installation.start(t, 3);
  cluster.host(3).machine.clockOffsetMs = 20_000;
  await followRemedy(cluster, 'clock-skew', 'machine ssh', { ends: true });
});

test("a program that takes almost all of its host's memory", async (t) => {
  const cluster = await Installation.start(t);
  cluster.programs.set('cache', { memoryBytes: 3900 * mebibyte });
  await cluster.deploy({ services: { cache: { image: 'cache', deploy: on('node2') } } });
  await followRemedy(cluster, 'memory-low', 'stats', { shows: /shop_cache.* 3\.8\d*\s?GiB/ });
});

test('a program that is close to its memory limit', async (t) => {
  const cluster = await Installation.start(t);
  cluster.programs.set('cache', { memoryBytes: 95 * mebibyte });
  await cluster.deploy({ services: { cache: { image: 'cache', mem_limit: '100m' } } });
  await followRemedy(cluster, 'memory-limit', 'service update', { ends: true });
});

test('the disk of a bind mount that fills up', async (t) => {
  const cluster = await Installation.start(t);
  cluster.server(2).mount('/mnt/media', { totalBytes: 1000 * mebibyte, usedBytes: 900 * mebibyte });
  await cluster.deploy({ services: { web: { image: 'web', volumes: ['/mnt/media:/media'], deploy: on('node2') } } });
  await followRemedy(cluster, 'bind-filling', 'machine ssh', { shows: /90% \/mnt\/media/ });
});

test("a node's entry for bind mounts names each full disk", async (t) => {
  const cluster = await Installation.start(t);
  const fill = (path: string, used: number): void =>
    cluster.server(2).mount(path, { totalBytes: 1000 * mebibyte, usedBytes: used * mebibyte });
  const expectDisks = (...expected: string[]): Promise<void> =>
    cluster.eventually(async () => {
      const entries = (await listEntries(cluster)).filter(({ kind }) => kind === 'bind-filling');
      assert.deepEqual(entries.flatMap(({ title }) => title.match(/\/\S+/g) ?? []).toSorted(), expected);
    });
  for (const path of ['/mnt/media', '/srv/data']) fill(path, 1000);
  const writer = (path: string): object => ({ image: 'web', volumes: [`${path}:/data`], deploy: on('node2') });
  await cluster.deploy({ services: { web: writer('/mnt/media'), db: writer('/srv/data') } });
  await expectDisks('/mnt/media', '/srv/data');
  fill('/mnt/media', 100);
  await expectDisks('/srv/data');
  await cluster.tsctl('service scale shop_db=0');
  await expectDisks();
});

test('a program that needs more memory than its host has', async (t) => {
  const cluster = await Installation.start(t, 1);
  await cluster.deploy({ services: { cache: { image: 'cache' } } });
  cluster.programs.set('cache', { memoryBytes: 5000 * mebibyte });
  await followRemedy(cluster, 'crash-loop', 'node stats', { shows: /^node1 .*4(\.0+)?\s?GiB/m });
});

test('a host that is being rebooted', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.server(2).shutDown();
  await followRemedy(cluster, 'node-down', 'node ls', { shows: /node2 +down/i });
});

/** Answers the scripts of `tsctl machine` for the host node3, which is a node already. */
const ssh = `#!/bin/bash
[ "$1" != -G ] || exit 0
[[ "$*" == *node3* ]] || exit 255
IFS= read -rd '' script || exit 0
echo '--- tallship ---'
case $script in
  *uname*) echo uname Linux node3; echo 'info {"Swarm": {"NodeID": "node3", "LocalNodeState": "active", "Cluster": {"ID": "c"}}}' ;;
  *) printf 'root\\nroot\\n' ;;
esac`;

test('a host that stays down', async (t) => {
  const cluster = await Installation.start(t, 3);
  writeFileSync(join(cluster.directory, 'ssh'), ssh, { mode: 0o755 });
  cluster.env['PATH'] = `${cluster.directory}:/usr/bin:/bin`;
  cluster.answers.push('node3');
  cluster.host(2).powerOff();
  await cluster.wait(30_000);
  await cluster.skipDays(1);
  await followRemedy(cluster, 'node-down', 'machine replace', { ends: true });
});
