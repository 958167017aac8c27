import assert from 'node:assert/strict';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { HistoryTimeline } from '../../../proto/gen/tallship/v1/HistoryTimeline.ts';
import { connect } from '../../../proto/rpc/index.ts';
import { clusterId, TestCluster, until, type Host } from '../testing/cluster.ts';
import { haveForked } from './forks.ts';
import { readIdentity, writeIdentity } from './identity.ts';
import { recoverRaft } from './recover.ts';

async function startCluster(t: TestContext, count: number): Promise<TestCluster> {
  const cluster = await TestCluster.create();
  t.after(() => cluster.stop());
  await cluster.start(count);
  return cluster;
}

async function addVoter(cluster: TestCluster): Promise<Host> {
  const peers = cluster.hosts.map(({ address }) => address);
  const host = await cluster.addHost();
  await host.start({ mode: 'join', peers });
  const count = cluster.hosts.length;
  await until(() => cluster.hosts.every(({ raft }) => raft.status().members.filter((m) => m.voter).length === count));
  return host;
}

async function write(cluster: TestCluster, text: string): Promise<void> {
  await (await cluster.leader()).raft.propose(Buffer.from(text));
  await cluster.settle(text);
}

async function takeSnapshot(host: Host): Promise<void> {
  await host.stop();
  await cp(host.directory, `${host.directory}-snapshot`, { recursive: true });
  await host.start({ mode: 'restart' });
}

/** The hosts' counters reveal nothing here, so only the logs can. */
async function boot(host: Host, { isRestored = false } = {}): Promise<void> {
  await host.stop();
  if (isRestored) host.directory += '-snapshot';
  host.isDiskOutdated = async () => false;
  await host.start({ mode: 'restart' });
}

async function lead(cluster: TestCluster, host: Host): Promise<void> {
  const leader = await cluster.leader();
  if (leader !== host) await leader.raft.transferLeader(host.raft.raftId);
  await until(() => host.raft.status().leading);
}

/** Commits an entry that one member misses, after the snapshot of another. */
async function commitOnTwo(cluster: TestCluster): Promise<Record<'restored' | 'lagging' | 'complete', Host>> {
  const [restored = assert.fail(), lagging = assert.fail(), complete = assert.fail()] = cluster.hosts;
  await takeSnapshot(restored);
  await write(cluster, 'everywhere');
  await lagging.stop();
  await write(cluster, 'acknowledged');
  return { restored, lagging, complete };
}

for (const isOld of [false, true]) {
  test(`a first member that has led alone again gives way to ${isOld ? 'older' : 'its'} peers`, async (t) => {
    const cluster = await startCluster(t, 1);
    const [first = assert.fail()] = cluster.hosts;
    await takeSnapshot(first);
    const others = [await addVoter(cluster), await addVoter(cluster)];
    for (const other of others) other.isOld = isOld;
    await write(cluster, 'newer');
    await first.stop();
    cluster.cut.add(first.nodeId);
    await boot(first, { isRestored: true });
    await until(() => first.raft.status().leading);
    await first.raft.propose(Buffer.from('alone'));
    cluster.cut.clear();
    await until(() => first.rejoinsThrough !== undefined);
    const named = others.filter(({ address }) => first.rejoinsThrough?.includes(address));
    assert.equal(named.length, isOld ? 1 : 2);
    await assert.rejects(first.raft.propose(Buffer.from('too late')), /disk is outdated/);
    for (const { journal } of others) assert.deepEqual(journal.texts, ['newer']);
  });
}

test('a sole voter leads after a boot', async (t) => {
  const cluster = await startCluster(t, 1);
  await boot(cluster.hosts[0] ?? assert.fail());
  await write(cluster, 'elected');
});

test('the first of two voters catches up from an empty log without leading alone', async (t) => {
  const cluster = await startCluster(t, 1);
  const [first = assert.fail()] = cluster.hosts;
  await (await cluster.leader()).raft.snapshot();
  const second = await addVoter(cluster);
  await write(cluster, 'newer');
  await first.stop({ handOver: false });
  const identity = (await readIdentity(first.directory)) ?? assert.fail();
  await rm(first.directory, { recursive: true });
  await cp(join(second.directory, 'identity.json'), join(first.directory, 'identity.json'));
  await writeIdentity(first.directory, { ...identity, peers: [...second.raft.status().members] });
  await first.start({ mode: 'restart' });
  // It gets a snapshot in which it is the only voter, and then hears nothing.
  let dropped = 0;
  let hasSnapshot = false;
  cluster.filter = ({ from, snapshotOffset }) => {
    hasSnapshot ||= snapshotOffset !== undefined;
    if (from === first.nodeId || snapshotOffset !== undefined || !hasSnapshot) return true;
    dropped += 1;
    return false;
  };
  await until(() => dropped > 8 || first.raft.status().leading || first.rejoinsThrough !== undefined);
  assert.deepEqual([first.raft.status().leading, first.journal.texts], [false, []]);
  cluster.filter = () => true;
  await write(cluster, 'elected');
  assert.deepEqual([first.journal.texts, first.rejoinsThrough], [['newer', 'elected'], undefined]);
});

test('a member from a time with two voters rejoins if there are three now', async (t) => {
  const cluster = await startCluster(t, 2);
  const [first = assert.fail(), restored = assert.fail()] = cluster.hosts;
  await takeSnapshot(restored);
  const third = await addVoter(cluster);
  await lead(cluster, first);
  await write(cluster, 'acknowledged');
  await until(() => first.raft.status().members.every((m) => m.progress?.match === first.raft.status().lastIndex));
  await boot(restored, { isRestored: true });
  await until(() => restored.rejoinsThrough !== undefined);
  assert.deepEqual(restored.rejoinsThrough, [first.address, third.address]);
});

test('a restored member does not elect a peer that lags, if it reaches one that does not', async (t) => {
  const cluster = await startCluster(t, 3);
  const { restored, lagging, complete } = await commitOnTwo(cluster);
  await Promise.all([restored, complete].map((host) => host.stop({ handOver: false })));
  // The complete member answers questions, but its requests for votes are lost.
  let batches = 0;
  cluster.filter = ({ from, to }) => {
    if (from === lagging.nodeId && to === restored.nodeId) batches += 1;
    return from !== complete.nodeId;
  };
  for (const host of [complete, lagging]) await host.start({ mode: 'restart' });
  await boot(restored, { isRestored: true });
  const hasLeader = (): boolean => cluster.hosts.some(({ raft }) => raft.status().leader !== undefined);
  await until(() => batches > 5 || hasLeader());
  assert.ok(!hasLeader());
  cluster.filter = () => true;
  await cluster.settle('acknowledged');
});

test('a member keeps what it has committed if a restored member has elected a leader without it', async (t) => {
  const cluster = await startCluster(t, 3);
  const { restored, lagging, complete } = await commitOnTwo(cluster);
  await complete.raft.snapshot();
  await Promise.all([restored, complete].map((host) => host.stop({ handOver: false })));
  await boot(lagging);
  await boot(restored, { isRestored: true });
  for (const text of ['a', 'b', 'c']) await write(cluster, text);
  await complete.start({ mode: 'restart' });
  await until(() => complete.raft.status().refusal !== undefined || complete.journal.texts.includes('c'));
  assert.match(complete.raft.status().refusal ?? '', /lacks changes that this manager has committed/);
  assert.deepEqual(complete.journal.texts, ['everywhere', 'acknowledged']);
  // The leader hears its requests for votes, and still does not count on it.
  const { raft } = await cluster.leader();
  await until(() =>
    raft
      .status()
      .members.some((m) => m.nodeId === complete.nodeId && m.silentMs < 100 && m.progress?.reachable === false),
  );
});

/** Records a timeline, as each leader of a real cluster does. */
async function beginTimeline(cluster: TestCluster, id: string): Promise<void> {
  await write(cluster, `timeline ${id} ${(await cluster.leader()).raft.status().epoch}`);
}

test('a member whose state has forked in a term that was used twice neither follows nor leads', async (t) => {
  const cluster = await startCluster(t, 3);
  const [forked = assert.fail(), lagging = assert.fail(), restored = assert.fail()] = cluster.hosts;
  await lead(cluster, lagging);
  await beginTimeline(cluster, 'shared');
  await takeSnapshot(restored);
  await lagging.stop({ handOver: false });
  await beginTimeline(cluster, 'first');
  await write(cluster, 'acknowledged');
  const own = forked.journal.texts;
  await Promise.all([forked, restored].map((host) => host.stop({ handOver: false })));
  await boot(lagging);
  await boot(restored, { isRestored: true });
  await beginTimeline(cluster, 'second');
  for (const text of ['a', 'b']) await write(cluster, text);
  for (const start of [boot, (host: Host) => host.start({ mode: 'restart' })]) {
    // The member that has forked starts first, and so is the first to ask for votes.
    await start(forked);
    for (const host of [lagging, restored]) if (!host.isRunning) await start(host);
    await until(() => forked.raft.status().refusal !== undefined || forked.journal.texts.includes('b'));
    const leader = await cluster.leader();
    await leader.raft.propose(Buffer.from('later'));
    assert.notEqual(leader, forked);
    assert.match(forked.raft.status().refusal ?? '', /lacks changes that this manager has committed/);
    assert.deepEqual([forked.journal.texts, leader.raft.status().refusal], [own, undefined]);
    for (const host of cluster.hosts) {
      await host.stop({ handOver: false });
      host.isDiskOutdated = undefined;
    }
  }
});

test('a state that lags has not forked, even if the other one no longer lists its timeline', () => {
  const listOf = (ids: string): HistoryTimeline[] =>
    ids.split('').map((id) => ({ id, afterVersion: id.toLowerCase().charCodeAt(0) }));
  for (const lagging of ['', 'a', 'abc', 'cd', 'cde']) {
    assert.ok(!haveForked(listOf(lagging), listOf('cde')), lagging);
    assert.ok(!haveForked(listOf('cde'), listOf(lagging)), lagging);
  }
  assert.ok(haveForked(listOf('abcD'), listOf('cde')));
});

async function recover(host: Host): Promise<number> {
  await host.stop({ handOver: false });
  const { epoch } = await recoverRaft(host.directory);
  await host.start({ mode: 'restart' });
  await until(() => host.raft.status().leading);
  await host.raft.propose(Buffer.from(`timeline ${epoch} ${epoch}`));
  return epoch;
}

/** Returns the first member, of which there is a snapshot from before a recovery, and a member that has joined since. */
async function recoverAndGrow(t: TestContext): Promise<{ cluster: TestCluster; first: Host; second: Host }> {
  const cluster = await startCluster(t, 1);
  const [first = assert.fail()] = cluster.hosts;
  await beginTimeline(cluster, 'alone');
  await takeSnapshot(first);
  await recover(first);
  const second = await addVoter(cluster);
  await write(cluster, 'newer');
  return { cluster, first, second };
}

/** Waits until the peer has been refused for its epoch so often that the host has had time to ask for its history. */
async function untilGreeted(cluster: TestCluster, host: Host): Promise<void> {
  let count = 0;
  cluster.filter = ({ to }) => {
    if (to === host.nodeId) count += 1;
    return true;
  };
  await until(() => count > 3 || host.rejoinsThrough !== undefined);
}

test('a member from before a recovery gives way to the recovered cluster that counts on it', async (t) => {
  const { cluster, first, second } = await recoverAndGrow(t);
  await boot(first, { isRestored: true });
  await untilGreeted(cluster, first);
  assert.deepEqual([first.rejoinsThrough, second.rejoinsThrough], [[second.address], undefined]);
});

test('a member that was restored and then recovered does not give way to the other recovery', async (t) => {
  const { cluster, first, second } = await recoverAndGrow(t);
  await first.stop({ handOver: false });
  first.directory += '-snapshot';
  await recoverRaft(first.directory);
  // Epochs are random. Only the member with the lower one can be misled.
  const identity = (await readIdentity(first.directory)) ?? assert.fail();
  const { epoch } = second.raft.status();
  await writeIdentity(first.directory, { ...identity, epoch: epoch === 2 ? 3 : 2 });
  await boot(first);
  await untilGreeted(cluster, first);
  assert.deepEqual([first.rejoinsThrough, second.rejoinsThrough], [undefined, undefined]);
});

test('a cluster does not give way to a member that was split off', async (t) => {
  const cluster = await startCluster(t, 3);
  const [first = assert.fail(), , split = assert.fail()] = cluster.hosts;
  await lead(cluster, first);
  await beginTimeline(cluster, 'shared');
  const epoch = await recover(split);
  // A manager without a leader announces itself at the addresses that its agent knows.
  const client = connect('RaftTransport', { address: first.address, credentials: split.credentials });
  t.after(() => client.close());
  await until(() => first.raft.status().members.some((one) => one.progress?.reachable === false));
  for (let count = 0; count < 10; count += 1) {
    const stream = client.stream();
    const { nodeId, address } = split;
    await stream.write({ clusterId, epoch, sender: { raftId: split.raft.raftId, nodeId, address } });
    stream.end();
    assert.match((await stream.answer).reason, /recovered without this manager/);
    await first.raft.propose(Buffer.from('still serving'));
  }
  assert.equal(first.rejoinsThrough, undefined);
});
