/** Whole managers whose disks hang, fill up or turn read-only, under a fenced task and a floating IP. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { processClock } from '../machine/clock.ts';
import { installMachine } from '../machine/hooks.ts';
import type { Manager } from '../raft/manager.ts';
import type { Disruption, OverloadedCluster as Cluster } from './overloaded-cluster.ts';

installMachine();
const { OverloadedCluster } = await import('./overloaded-cluster.ts');
const { WholeCluster } = await import('./whole.ts');
const { QuorumMonitor } = await import('../../../manager/quorum/quorum-monitor.ts');
const { createLog } = await import('../../../proto/base/index.ts');

const seed = Number(process.env['TALLSHIP_FUZZ_SEED'] ?? 1);
const none: Disruption = { elections: 0, nodesDown: 0, nodesDisconnected: 0, fencedTasksLost: 0, addressDownMs: 0 };
/** Both agents open a session with the new leader, and nothing else happens. */
const oneHandOver: Disruption = { ...none, elections: 1, nodesDisconnected: 2 };

/** A restart begins a new log segment on every manager, so that disks which fill up together all keep half of one. */
async function start({ isRestarted = false } = {}): Promise<{ cluster: Cluster; first: Manager; others: Manager[] }> {
  const cluster = await OverloadedCluster.start(seed);
  if (isRestarted) {
    for (const { machine } of cluster.whole.managers.managers) machine.kill();
    await cluster.world.run(6000);
  }
  const first = cluster.leader;
  return { cluster, first, others: cluster.whole.managers.managers.filter((manager) => manager !== first) };
}

function hang({ machine }: Manager, durationMs: number): void {
  machine.disk.hangsUntilMs = machine.world.nowMs + durationMs;
}

function write(cluster: Cluster, bytes = 0): string {
  const id = `c${cluster.world.count}`;
  cluster.update((tx) => void tx.create('CONFIG', { id, spec: { name: id, data: Buffer.alloc(bytes, 1) } }));
  return id;
}

async function acceptsChanges(cluster: Cluster): Promise<boolean> {
  const id = write(cluster);
  await cluster.world.run(500);
  return cluster.whole.rules.view?.get('CONFIG', id) !== undefined;
}

/** Writes until the managers have found that they cannot preallocate their next segments. */
async function fill(cluster: Cluster, managers: readonly Manager[]): Promise<void> {
  for (const { machine } of managers) machine.disk.isFull = true;
  while (managers.some((manager) => manager.status()?.diskFull !== true)) {
    write(cluster, 100);
    await cluster.world.run(20);
    assert.ok(cluster.world.nowMs < 600_000, 'the disks never count as full');
  }
}

/** Whether a manager would pass `tsctl status` on to a leader. */
async function findsLeader({ process, program, machine }: Manager): Promise<boolean> {
  let isFound = false;
  void process?.run(async () => {
    const monitor = new QuorumMonitor({
      raft: program?.raft ?? assert.fail(),
      ask: () => assert.fail('the leader is known'),
      stamp: { initialMs: undefined, write: async () => undefined },
      clock: processClock,
      log: createLog({ component: 'quorum' }),
    });
    isFound = (await monitor.awaitVerdict(new AbortController().signal)) === undefined;
    await monitor.stop();
  });
  await machine.world.run(100);
  return isFound;
}

function powerOff({ whole }: Cluster, manager: Manager): void {
  whole.managers.keepDown(manager, Infinity);
  manager.machine.powerOff();
}

describe('a leader that cannot write steps aside', () => {
  for (const isIdle of [true, false]) {
    it(`when its disk hangs in ${isIdle ? 'an idle' : 'a busy'} cluster, and returns with its disk`, async () => {
      const { cluster, first } = await start();
      hang(first, 45_000);
      if (!isIdle) write(cluster);
      assert.deepEqual(await cluster.watch(10_000), oneHandOver);
      assert.notEqual(cluster.leader, first);
      assert.ok(await findsLeader(first));
      assert.ok(await acceptsChanges(cluster));
      assert.deepEqual(await cluster.watch(37_000), none);
      assert.ok(cluster.whole.managers.isSettled);
    });
  }

  it('when its disk turns read-only in an idle cluster, and returns with its disk', async () => {
    const { cluster, first } = await start();
    first.machine.disk.isReadOnly = true;
    assert.deepEqual(await cluster.watch(5000), oneHandOver);
    assert.ok(await acceptsChanges(cluster));
    first.machine.disk.isReadOnly = false;
    assert.deepEqual(await cluster.watch(10_000), none);
    assert.ok(cluster.whole.managers.isSettled);
  });

  it('when its disk is full, and accepts no transfer until it has space', async () => {
    const { cluster, first } = await start();
    await fill(cluster, [first]);
    assert.deepEqual(await cluster.watch(5000), oneHandOver);
    const handBack = async (): Promise<void> => {
      const { process, program } = cluster.leader;
      void process?.run(() => program?.raft.transferLeader(first.status()?.raftId).catch(() => undefined));
      await cluster.world.run(500);
    };
    await handBack();
    assert.notEqual(cluster.leader, first);
    first.machine.disk.isFull = false;
    await cluster.world.run(3000);
    await handBack();
    assert.equal(cluster.leader, first);
  });

  it('for the only manager that has space', async () => {
    for (const position of [0, 1]) {
      const { cluster, first, others } = await start({ isRestarted: true });
      const healthy = others[position];
      await fill(cluster, [first, ...others.filter((manager) => manager !== healthy)]);
      await cluster.world.run(10_000);
      assert.equal(cluster.leader, healthy);
    }
  });

  it('even if the other disks are slow', async () => {
    const { cluster, first } = await start();
    cluster.slowDisks(2000);
    hang(first, 120_000);
    const { fencedTasksLost, nodesDown } = await cluster.watch(45_000);
    assert.notEqual(cluster.leader, first);
    assert.deepEqual({ fencedTasksLost, nodesDown }, { fencedTasksLost: 0, nodesDown: 0 });
  });

  it('as soon as a manager that was off has returned', async () => {
    const { cluster, first, others } = await start();
    const [absent = assert.fail()] = others;
    powerOff(cluster, absent);
    hang(first, 120_000);
    write(cluster);
    assert.deepEqual(await cluster.watch(45_000), none);
    cluster.whole.managers.keepDown(absent, 0);
    assert.deepEqual(await cluster.watch(10_000), oneHandOver);
    assert.ok(await acceptsChanges(cluster));
  });
});

describe('a leader stays, and renews leases,', () => {
  it('through a short stall', async () => {
    const { cluster, first } = await start();
    hang(first, 4000);
    write(cluster);
    assert.deepEqual(await cluster.watch(15_000), none);
  });

  for (const count of [2, 3]) {
    it(`while ${count} of 3 disks hang`, async () => {
      const { cluster, first, others } = await start();
      for (const manager of [first, ...others].slice(0, count)) hang(manager, 45_000);
      write(cluster);
      assert.deepEqual(await cluster.watch(55_000), none);
      assert.ok(await acceptsChanges(cluster));
    });
  }

  it('while all disks are full', async () => {
    const { cluster, first, others } = await start({ isRestarted: true });
    await fill(cluster, [first, ...others]);
    await cluster.world.run(2000);
    const committed = cluster.leader.status()?.committed ?? assert.fail();
    assert.deepEqual(await cluster.watch(15_000), none);
    assert.ok((cluster.leader.status()?.committed ?? 0) > committed, 'the leader keeps looking for a successor');
  });

  it('while its disk is read-only, another manager is off, and nothing has to be written', async () => {
    const { cluster, first, others } = await start();
    powerOff(cluster, others[0] ?? assert.fail());
    await cluster.world.run(2000);
    first.machine.disk.isReadOnly = true;
    assert.deepEqual(await cluster.watch(10_000), none);
    assert.equal(cluster.leader, first);
  });
});

it('a manager with a full disk is elected if no other can be', async () => {
  const { cluster, first, others } = await start({ isRestarted: true });
  await fill(cluster, [first, ...others]);
  powerOff(cluster, cluster.leader);
  await cluster.world.run(8000);
  assert.ok(cluster.whole.managers.leader());
});

for (const count of [1, 2]) {
  it(`the leader of ${count} stays while its disk hangs, and writes afterwards`, async () => {
    const whole = new WholeCluster({ seed, managers: count, hosts: 0 });
    const { managers } = whole;
    await whole.begin();
    await managers.run(1000);
    const leader = managers.leader() ?? assert.fail();
    const term = leader.status()?.term;
    hang(leader, 40_000);
    let isWritten = false;
    whole.ask(async ({ store }) => {
      await store.update((tx) => void tx.create('CONFIG', { spec: { name: 'late' } }));
      isWritten = true;
    });
    await managers.run(39_000);
    assert.deepEqual([isWritten, leader.status()?.cannotWrite], [false, true]);
    await managers.run(2000);
    assert.deepEqual([isWritten, leader.status()?.leading, leader.status()?.term], [true, true, term]);
  });
}
