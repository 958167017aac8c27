import assert from 'node:assert/strict';
import { test } from 'node:test';
import { untilAborted } from '../../proto/base/index.ts';
import type { BackupRunState } from '../../proto/gen/tallship/v1/BackupRunState.ts';
import type { ReplicationInput } from '../../proto/gen/tallship/v1/Replication.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { problemsMax } from './record-findings.ts';
import { removeTarget } from '../notifications/targets.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';
import { summaryOf, type Notified } from '../notifications/testing/notified.ts';

/** Each of `reporters` reports every five seconds. `cuts` are pairs such as `ab`. */
async function probe(notified: Notified, seconds: number, cuts: readonly string[], reporters = 'abc'): Promise<void> {
  for (let at = 0; at < seconds; at += 5) {
    for (const nodeId of reporters) {
      const paths = Array.from('abc'.replace(nodeId, ''), (peerNodeId) => {
        const isCut = cuts.some((cut) => cut.includes(nodeId) && cut.includes(peerNodeId));
        return { peerNodeId, state: isCut ? 'down' : 'up' };
      });
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId, paths })));
    }
    await notified.clock.advance(5000);
  }
}

test('a cut link is reported once for both ends, and a new leader waits for probes before it ends it', async (t) => {
  const notified = await startWithNodes(t);
  for (let flaps = 0; flaps < 3; flaps += 1) {
    await probe(notified, 20, ['ab']);
    await probe(notified, 5, []);
  }
  // A last report before the bus falls silent decides nothing.
  await probe(notified, 5, ['ab']);
  await notified.expect(120_000, []);
  await probe(notified, 35, ['ab']);
  await notified.expect(0, ['started link-down a,b']);
  assert.equal(notified.last.command, 'tsctl network trace a b');
  await notified.elect();
  await notified.expect(600_000, []);
  await probe(notified, 60, ['ab']);
  await probe(notified, 20, []);
  await probe(notified, 5, ['ab']);
  await notified.elect();
  await notified.expect(0, []);
  await probe(notified, 40, []);
  await notified.expect(0, ['ended link-down a,b']);
  const [start, end] = notified.payloads();
  assert.deepEqual([start?.id, end?.id], [`${start?.problemId}-started`, `${start?.problemId}-ended`]);
});

test('a dead node does not report its links, and removing a node ends its problems', async (t) => {
  const notified = await startWithNodes(t);
  await probe(notified, 10, ['ac', 'bc'], 'ab');
  await setNode(notified, 'c', 'DOWN');
  await probe(notified, 120, ['ac', 'bc'], 'ab');
  await setNode(notified, 'c', 'READY');
  await probe(notified, 10, ['ac', 'bc'], 'ab');
  await probe(notified, 60, []);
  await notified.expect(0, ['started node-down c', 'ended node-down c']);
  await probe(notified, 35, ['bc']);
  await setNode(notified, 'c', 'DOWN');
  await notified.expect(60_000, ['started link-down b,c', 'started node-down c']);
  await notified.elect();
  await notified.store.update((tx) => tx.remove('NODE', 'c'));
  await notified.expect(0, ['ended node-down c', 'ended link-down b,c']);
  assert.equal(notified.store.view().count('PROBLEM'), 0);
});

test('a filling disk starts and ends once, and does not end because its node is down', async (t) => {
  const notified = await startWithNodes(t);
  await setNode(notified, 'a', 'READY', '/var/lib/tallship is low on space');
  await notified.expect(29_000, []);
  await notified.expect(1000, ['started disk-low a']);
  assert.match(notified.last.cause, /^\/var\/lib\/tallship is low on space/);
  await notified.elect();
  await setNode(notified, 'a', 'DOWN');
  await notified.expect(60_000, ['started node-down a']);
  await setNode(notified, 'a', 'READY');
  await notified.expect(30_000, ['ended node-down a', 'ended disk-low a']);
});

test('a filling pool starts and ends once', async (t) => {
  const notified = await startWithNodes(t);
  const node = { id: 'a', description: { hostname: 'a', poolPressure: 'full' }, status: { state: 'READY' } } as const;
  await notified.store.update((tx) => tx.put('NODE', node));
  await notified.expect(30_000, ['started pool-low a']);
  await notified.elect();
  await notified.expect(60_000, []);
  await setNode(notified, 'a', 'READY');
  await notified.expect(30_000, ['ended pool-low a']);
});

test('backups that are overdue or failed are a problem until one completes or they are turned off', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  const hourMs = 3_600_000;
  const configure = (nextRunAtMs: number, paused = ''): Promise<unknown> =>
    store.update((tx) => tx.put('BACKUP_CONFIG', { id: 'backups', target: { directory: {} }, nextRunAtMs, paused }));
  const run = (id: string, state: BackupRunState, error = ''): Promise<unknown> =>
    store.update((tx) => tx.put('BACKUP_RUN', { id, state, error }));
  await configure(clock.now());
  await notified.expect(hourMs, []);
  await notified.expect(120_000, ['started backup-failed backups']);
  assert.match(notified.last.cause, /more than an hour late/);
  await run('1', 'BACKUP_RUNNING');
  await configure(clock.now() + 24 * hourMs);
  await notified.elect();
  await notified.expect(120_000, []);
  await run('1', 'BACKUP_COMPLETE');
  await notified.expect(1000, ['ended backup-failed backups']);
  await run('2', 'BACKUP_FAILED', 'the bucket is gone');
  await notified.expect(60_000, ['started backup-failed backups']);
  assert.match(notified.last.cause, /the bucket is gone/);
  await notified.elect();
  await run('3', 'BACKUP_COMPLETE');
  await notified.expect(1000, ['ended backup-failed backups']);
  await run('4', 'BACKUP_PARTIAL');
  await notified.expect(60_000, ['started backup-failed backups']);
  assert.match(notified.last.cause, /incomplete/);
  await configure(0, 'turned off');
  await notified.expect(0, ['ended backup-failed backups']);
});

test('failed backups suggest another backup, and a failed verification suggests a backup and then the same verification', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  const adviceAfter = async (id: string, state: BackupRunState): Promise<unknown> => {
    await store.update((tx) => tx.put('BACKUP_RUN', { id, state, error: '' }));
    await clock.advance(60_000);
    const { command, wait } = notified.problems().find(({ kind }) => kind === 'backup-failed') ?? assert.fail();
    return [command, wait];
  };
  const verification = { readPercent: 10, errors: ['a pack is damaged'] };
  await store.update((tx) => tx.put('BACKUP_CONFIG', { id: 'backups', target: { directory: {} }, verification }));
  assert.deepEqual(await adviceAfter('1', 'BACKUP_FAILED'), ['tsctl backup run', undefined]);
  assert.deepEqual(await adviceAfter('2', 'BACKUP_RUNNING'), ['tsctl backup ls', 'another backup is running']);
  assert.deepEqual(await adviceAfter('2', 'BACKUP_COMPLETE'), ["tsctl backup verify --read-data '10%'", undefined]);
  const later = {
    ...verification,
    runs: 1,
    damagedRunIds: [],
    alteredPackIds: [],
    unrecordedRunIds: [],
    finishedAtMs: clock.now(),
  };
  await store.update((tx) => tx.patch('BACKUP_CONFIG', 'backups', { verification: later }));
  assert.deepEqual(await adviceAfter('2', 'BACKUP_COMPLETE'), ['tsctl backup run', undefined]);
});

async function replicate({ store }: Notified, fields: ReplicationInput, copies = '2'): Promise<void> {
  await store.update((tx) => {
    tx.put('VOLUME_SETTINGS', { id: 'data', labels: { 'tallship.copies': copies } });
    tx.put('REPLICATION', { ...fields, id: 'data' });
  });
}

const copyAt = (takenAtMs: number, generation = 1, error = ''): ReplicationInput => ({
  standbys: [{ nodeId: 'b', hostname: 'b', snapshot: { takenAtMs, generation }, error }],
});

test('a copy becomes late by time alone, and is not late because there was no leader', async (t) => {
  const notified = await startWithNodes(t);
  const { clock } = notified;
  await replicate(notified, copyAt(clock.now() - 3_600_000));
  await notified.expect(60_000, []);
  await replicate(notified, copyAt(clock.now(), 1, 'no space left'));
  await notified.expect(209_000, []);
  await notified.expect(1000, ['started copy-late data']);
  assert.match(notified.last.cause, /^the copy on b is from \S+Z: no space left$/);
  await notified.elect();
  await notified.expect(600_000, []);
  await replicate(notified, copyAt(clock.now()));
  await notified.expect(30_000, ['ended copy-late data']);
});

test('a missing copy is late, but a first transfer has an hour', async (t) => {
  const notified = await startWithNodes(t);
  await replicate(notified, { standbys: [{ nodeId: 'b', hostname: 'b' }] });
  await notified.expect(3_599_000, []);
  await notified.expect(1000, ['started copy-late data']);
  await replicate(notified, {}, '1');
  await notified.expect(0, ['ended copy-late data']);
  await replicate(notified, { shortage: 'no other node has btrfs' });
  await notified.expect(90_000, ['started copy-late data']);
  assert.equal(notified.last.cause, 'the volume has 1 of 2 copies: no other node has btrfs');
});

test('a lost volume names the command, and each failover is reported once with what it lost', async (t) => {
  const notified = await startWithNodes(t);
  const { clock } = notified;
  await replicate(notified, { ...copyAt(clock.now()), ownerLostAtMs: clock.now() });
  await notified.expect(600_000, ['started volume-unavailable data']);
  assert.equal(notified.last.command, 'tsctl volume promote data');
  await notified.elect();
  const failover = { from: 'a', to: 'b', atMs: clock.now(), lostMs: 21_000, divergedVolume: 'data-a' };
  const first = { ...failover, id: 'first', generation: 2 };
  await replicate(notified, { ...copyAt(clock.now()), lastFailover: first });
  await notified.expect(0, ['started failover data']);
  assert.match(
    notified.last.cause,
    /^manual failover; the writes after \S+Z are missing; a may have accepted writes for 21s after .*, or until it was stopped if it was only cut off; .* data-a$/,
  );
  await notified.elect();
  await notified.expect(30_000, ['ended volume-unavailable data']);
  await replicate(notified, { ...copyAt(clock.now(), 2), lastFailover: first });
  await notified.expect(0, ['ended failover data']);
  assert.match(notified.last.cause, /2 copies again, but still lacks the writes after/);
  assert.equal('wait' in notified.last, false);
  await notified.elect();
  await notified.expect(1000, []);
  // This one is over before the notifier sees it.
  const second = { ...failover, id: 'second', generation: 3, atMs: clock.now() };
  await replicate(notified, { ...copyAt(clock.now(), 3), lastFailover: second });
  await notified.expect(1000, ['started failover data', 'ended failover data']);
  await notified.store.update((tx) => removeTarget(tx, 'main'));
  await notified.set('main');
  await notified.expect(1000, []);
});

test('a new target is told of open problems, and without a target they are only listed', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  await setNode(notified, 'a', 'DOWN');
  await notified.expect(30_000, ['started node-down a']);
  await notified.set('second');
  await notified.expect(0, []);
  assert.deepEqual(notified.payloads('second'), notified.payloads());
  for (const name of ['main', 'second']) await store.update((tx) => removeTarget(tx, name));
  await clock.advance(0);
  await setNode(notified, 'b', 'DOWN');
  const { version } = store.view();
  await probe(notified, 60, ['ac']);
  assert.deepEqual([store.view().version, store.view().count('PROBLEM')], [version, 0]);
  await notified.expectListed(0, ['node-down a', 'node-down b']);
  await notified.set('third');
  await clock.advance(30_000);
  assert.deepEqual(notified.payloads('third').map(summaryOf), ['started node-down a', 'started node-down b']);
});

test('open problems are bounded, and the others start when there is room', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  notified.answers.set('main', (_, signal) => untilAborted(new Promise<never>(() => undefined), signal));
  const ids = Array.from({ length: problemsMax + 1 }, (_, at) => `n${at}`);
  await store.update((tx) => ids.forEach((id) => tx.create('NODE', { id, status: { state: 'DOWN' } })));
  await clock.advance(30_000);
  assert.equal(store.view().count('PROBLEM'), problemsMax);
  const waiting = ids.find((id) => store.view().get('PROBLEM', `node-down/${id}`) === undefined);
  await store.update((tx) => tx.remove('NODE', 'n0'));
  await clock.advance(60_000);
  assert.ok(store.view().get('PROBLEM', `node-down/${waiting}`));
});

test('a problem is listed before targets are told, leaves the list at once, and survives an election', async (t) => {
  const notified = await startWithNodes(t);
  const after = t.mock.method(notified.clock, 'after');
  await probe(notified, 60, []);
  assert.equal(after.mock.callCount(), 0, 'a healthy cluster needs no timer');
  await setNode(notified, 'a', 'READY', 'the disk is full');
  await notified.expectListed(9000, []);
  await notified.expectListed(1000, ['disk-low a']);
  await notified.elect();
  await notified.expectListed(0, ['disk-low a']);
  await setNode(notified, 'a', 'READY');
  await notified.expectListed(0, []);
  await probe(notified, 15, ['ab']);
  assert.deepEqual(notified.problems()[0]?.nodeIds, ['a', 'b']);
  await setNode(notified, 'b', 'DOWN');
  await notified.expectListed(0, ['node-down b']);
  assert.deepEqual([notified.problems('shop'), notified.payloads()], [[], []]);
});

test("a stack's list has the problems of the nodes that run its tasks", async (t) => {
  const notified = await startWithNodes(t);
  await notified.store.update((tx) => {
    for (const [stack, nodeId, desiredState] of [
      ['shop', 'a', 'RUNNING'],
      ['blog', 'c', 'RUNNING'],
      ['wiki', 'b', 'SHUTDOWN'],
    ] as const) {
      const spec = { name: `${stack}_web`, labels: { [stackLabel]: stack } };
      const { id: serviceId } = tx.create('SERVICE', { spec });
      tx.create('TASK', { serviceId, slot: 1, nodeId, desiredState, status: { state: desiredState, healthy: true } });
    }
  });
  await setNode(notified, 'c', 'READY', 'the disk is full');
  await probe(notified, 15, ['ab']);
  assert.deepEqual(
    ['shop', 'blog', 'wiki'].map((stack) => notified.problems(stack).map(({ kind, object }) => `${kind} ${object}`)),
    [['link-down a,b'], ['disk-low c'], []],
  );
  await setNode(notified, 'c', 'DOWN');
  await notified.store.update((tx) => {
    for (const { id } of tx.view.tasksOfNode('c')) tx.patch('TASK', id, { desiredState: 'SHUTDOWN' });
  });
  await notified.clock.advance(1000);
  assert.equal(notified.problems('blog')[0]?.title, 'node c is down');
});

test('a link that loses probes or large packets is degraded', async (t) => {
  const notified = await startWithNodes(t);
  for (const [state, cause] of [
    ['lossy', /probes are lost/],
    ['mtu-blackhole', /large packets/],
    ['up', /^$/],
  ] as const) {
    notified.reports.notify(
      decode('NodeReport', encode('NodeReport', { nodeId: 'a', paths: [{ peerNodeId: 'b', state }] })),
    );
    await notified.expectListed(10_000, state === 'up' ? [] : ['link-degraded a,b']);
    assert.match(notified.problems()[0]?.cause ?? '', cause);
  }
});
