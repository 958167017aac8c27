/** The short lease of `tallship.failover: fast`, against real elections. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { installMachine } from '../../machine/hooks.ts';
import type { Run } from './settle.ts';
import type { Setup } from './users.ts';

installMachine();
const { request } = await import('../chaos.ts');
const { WholeCluster } = await import('../whole.ts');
const { ReplicatedRules } = await import('./rules.ts');
const { awaitCopies } = await import('./settle.ts');
const { createDatabase } = await import('./users.ts');

const setup: Setup = {
  managers: 3,
  sources: ['data'],
  hasBackups: false,
  intervalMs: 1000,
  maxAgeMs: 300_000,
  copies: 2,
  failover: 'fast',
  isLabelledAtFirst: true,
};

async function start(seed: number): Promise<Run> {
  const rules: Run['rules'] = new ReplicatedRules(setup, () => cluster);
  const cluster: Run['cluster'] = new WholeCluster({ seed, managers: 3, hosts: 3, databases: rules });
  await cluster.begin();
  request(cluster, createDatabase(setup));
  await awaitCopies({ cluster, rules, setup });
  return { cluster, rules, setup };
}

function powerOffLeader({ cluster: { managers } }: Run, durationMs: number): void {
  const leader = managers.leader() ?? assert.fail('there is no leader');
  managers.keepDown(leader, durationMs);
  leader.machine.powerOff();
}

it('the database survives power failures of the leader, even if its session is slow to notice them', async () => {
  const run = await start(1);
  const { cluster, rules } = run;
  const { id } = rules.current?.task ?? assert.fail();
  request(cluster, async ({ store }) => {
    await store.update((tx) => {
      const { spec } = tx.get('CLUSTER', 'c') ?? assert.fail();
      tx.patch('CLUSTER', 'c', { spec: { ...spec, heartbeatPeriodMs: 3000 } });
    });
    return 'a slow heartbeat';
  });
  for (let round = 0; round < 3; round += 1) {
    await cluster.managers.run(5000 + round * 400);
    powerOffLeader(run, 8000);
    await cluster.managers.run(15_000);
    assert.deepEqual([cluster.managers.violation, rules.current?.task.id], [undefined, id]);
  }
});

for (const isLeaderLost of [false, true]) {
  it(`an owner that is cut off${isLeaderLost ? ' as the leader fails' : ''} has stopped when its successor starts, within 15 s`, async () => {
    const run = await start(2);
    const { cluster, rules } = run;
    const old = rules.current ?? assert.fail();
    old.host.cut(true);
    if (isLeaderLost) powerOffLeader(run, 60_000);
    await cluster.managers.run(7000);
    assert.deepEqual([old.isRunning, rules.current], [false, undefined]);
    await cluster.managers.run(8000);
    assert.equal(cluster.managers.violation, undefined);
    assert.notEqual(rules.current?.host ?? old.host, old.host);
  });
}
