/** The status of a cluster whose Raft is real, while one manager is away. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { installMachine } from '../machine/hooks.ts';
import { SimulatedHost } from '../agent/host.ts';
import { Machine } from '../machine/machine.ts';

installMachine();
const { WholeCluster } = await import('./whole.ts');

/** Starts three managers, and gives one follower an agent. The agent has a machine of its own, so that either can die alone. */
async function start() {
  const cluster = new WholeCluster({ seed: 1, managers: 3, hosts: 0 });
  const { managers } = cluster;
  await cluster.begin();
  const follower = managers.managers.find((one) => one !== managers.leader()) ?? assert.fail();
  const { name } = follower.machine;
  const agent = new SimulatedHost({
    machine: new Machine(managers.network, { name, address: '10.0.2.1', role: 'worker', clusterId: 'c' }),
    managers: managers.managers.map(({ address }) => address),
    fate: () => 'RUNNING',
    report: (violation) => managers.report(violation),
  });
  agent.powerOn();
  await managers.run(20_000);
  const problemsAfter = async (durationMs: number): Promise<string[]> => {
    await managers.run(durationMs);
    let kinds: string[] | undefined;
    cluster.ask(async ({ term }) => {
      kinds = term?.detector.list().problems.flatMap(({ kind, object }) => (object === name ? kind : []));
    });
    await managers.run(1);
    return kinds ?? assert.fail('there is no leader');
  };
  return { cluster, follower, agent, problemsAfter };
}

it('a manager that is killed is a problem from the first moment until it is back', async () => {
  const { cluster, follower, problemsAfter } = await start();
  assert.deepEqual(await problemsAfter(0), []);
  cluster.managers.keepDown(follower, 60_000);
  follower.machine.kill();
  for (const durationMs of [100, 1000, 50_000])
    assert.deepEqual(await problemsAfter(durationMs), ['manager-unreachable']);
  assert.deepEqual(await problemsAfter(20_000), []);
});

it("a manager's host that loses power always has one entry, which ends up being the node's", async () => {
  const { cluster, follower, agent, problemsAfter } = await start();
  cluster.managers.keepDown(follower, 60_000);
  follower.machine.powerOff();
  agent.powerOff();
  const seen = new Set([(await problemsAfter(1500)).join()]);
  for (let step = 0; step < 100; step += 1) seen.add((await problemsAfter(200)).join());
  assert.deepEqual([...seen], ['manager-unreachable', 'node-down']);
});
