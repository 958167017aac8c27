import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { ingressOverview } from '../routes/index.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';

const gibibyte = 1024 ** 3;

test('a disk under pressure has figures, and is called full when nothing is free', async (t) => {
  const notified = await startWithNodes(t);
  await setNode(notified, 'a', 'READY', '/data is low on space');
  const entryFor = async (used: number): Promise<string> => {
    const stats = { diskBytes: used * gibibyte, diskTotalBytes: 40 * gibibyte };
    notified.stats.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })));
    await notified.clock.advance(15_000);
    const { title, cause } = notified.problems()[0] ?? assert.fail();
    return `${title}: ${cause}`;
  };
  assert.match(await entryFor(39), /a is filling up: \/data is low on space, .*; 1.0 GiB of 40.0 GiB are free$/);
  assert.match(await entryFor(40), /a is full: \/data is full, .*; 0 MiB of 40.0 GiB are free$/);
});

test('a disk without inodes is not described by its free space', async (t) => {
  const notified = await startWithNodes(t);
  await setNode(notified, 'a', 'READY', '/data is low on inodes');
  const stats = { diskBytes: gibibyte, diskTotalBytes: 40 * gibibyte, inodesPath: '/data', inodesFree: 0 };
  notified.stats.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })));
  await notified.clock.advance(15_000);
  const { title, cause, command } = notified.problems()[0] ?? assert.fail();
  assert.equal(title, 'the disk of node a is out of inodes');
  assert.doesNotMatch(cause, /GiB/);
  assert.match(command, /du --inodes .* \/data \/$/);
});

test('the faulty links of one node are one incident, for as long as there are several', async (t) => {
  const notified = await startWithNodes(t);
  const cut = async (peers: string): Promise<void> => {
    const paths = Array.from('ab', (peerNodeId) => ({ peerNodeId, state: peers.includes(peerNodeId) ? 'down' : 'up' }));
    for (let count = 0; count < 4; count += 1) {
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'c', paths })));
      await notified.clock.advance(5000);
    }
  };
  await cut('ab');
  const [first, second] = notified.problems();
  assert.deepEqual([first?.causedBy, second?.causedBy], [undefined, 'link-down/a/c']);
  assert.equal(first?.title, 'the network of node c is down towards 2 nodes');
  assert.match(first?.cause ?? '', /2 links of c have this fault/);
  await cut('b');
  const [left, ...others] = notified.problems();
  assert.deepEqual([left?.object, left?.causedBy, others], ['b,c', undefined, []]);
  assert.doesNotMatch(left?.cause ?? '', /links of/);
});

test('the entry of an ingress node that is down says what happens to the domains', async (t) => {
  const notified = await startWithNodes(t);
  const causeAfter = async (nodeIds: string): Promise<string> => {
    for (const id of nodeIds) await setNode(notified, id, 'DOWN');
    await notified.clock.advance(30_000);
    return notified.problems().find(({ id }) => id === 'node-down/a')?.cause ?? assert.fail();
  };
  assert.doesNotMatch(await causeAfter('a'), /domain/);
  const labels = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80' };
  await notified.store.update((tx) => void tx.create('SERVICE', { id: 'web', spec: { name: 'web', labels } }));
  assert.match(await causeAfter(''), /even if the host runs, every domain can fail for visitors sent to it/);
  assert.match(await causeAfter('bc'), /every domain may be down/);
  const errorOf = (): string | undefined =>
    ingressOverview(notified.store.view(), [], notified.clock.now(), notified.problems()).nodes[0]?.error;
  assert.equal(errorOf(), 'the node is down');
  notified.isHostAlive = () => true;
  const cause = await causeAfter('');
  assert.match(cause, /the host answers/);
  assert.doesNotMatch(cause, /every domain/);
  assert.equal(errorOf(), 'the node is down, but its proxy may still serve');
});

test('the disk of a bind mount is a risk while it fills up, and a problem once it is full', async (t) => {
  const notified = await startWithNodes(t);
  const report = async (used: number): Promise<string[]> => {
    const stats = { bindPath: '/srv/pg', bindBytes: used * gibibyte, bindTotalBytes: 100 * gibibyte };
    notified.stats.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })));
    await notified.clock.advance(15_000);
    return [...notified.problems(), ...notified.risks()].map((one) => `${one.severity}: ${one.title}: ${one.command}`);
  };
  const df = 'tsctl machine ssh a df -h /srv/pg';
  assert.deepEqual(await report(50), []);
  assert.deepEqual(await report(90), [`risk: the disk of /srv/pg on node a is 90% full: ${df}`]);
  assert.deepEqual(await report(100), [`warning: the disk of /srv/pg on node a is 100% full: ${df}`]);
  assert.deepEqual(await report(50), []);
});

test('checkpoints do not count towards the risk of a full disk', async (t) => {
  const notified = await startWithNodes(t);
  const kindsFor = async (checkpointBytes: number): Promise<string[]> => {
    const stats = { diskBytes: 36 * gibibyte, diskTotalBytes: 40 * gibibyte, checkpointBytes };
    notified.stats.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })));
    await notified.clock.advance(15_000);
    return notified.risks().map(({ kind }) => kind);
  };
  assert.deepEqual([await kindsFor(8 * gibibyte), await kindsFor(0)], [[], ['disk-filling']]);
});
