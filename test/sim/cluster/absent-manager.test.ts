/** The status of a cluster whose Raft is real, while one manager is away. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { installMachine } from '../machine/hooks.ts';
import { SimulatedHost } from '../agent/host.ts';
import { Machine } from '../machine/machine.ts';

installMachine();
const { WholeCluster } = await import('./whole.ts');

/** Starts three managers, and picks one by its role. Each has an agent on a separate machine, so that either can die alone. */
async function start(role: 'follower' | 'leader' = 'follower') {
  const cluster = new WholeCluster({ seed: 1, managers: 3, hosts: 0 });
  const { managers } = cluster;
  await cluster.begin();
  const manager = managers.managers.find((one) => (one === managers.leader()) === (role === 'leader')) ?? assert.fail();
  const { name } = manager.machine;
  const agents = managers.managers.map(
    ({ machine }, at) =>
      new SimulatedHost({
        machine: new Machine(managers.network, {
          name: machine.name,
          address: `10.0.2.${at + 1}`,
          role: 'worker',
          clusterId: 'c',
        }),
        managers: managers.managers.map(({ address }) => address),
        fate: () => 'RUNNING',
        report: (violation) => managers.report(violation),
      }),
  );
  for (const one of agents) one.powerOn();
  const agent = agents.find(({ nodeId }) => nodeId === name) ?? assert.fail();
  await managers.run(20_000);
  /** Returns the kinds of the node's entries. A consequence is named together with its cause. */
  const problemsAfter = async (durationMs: number): Promise<string[]> => {
    await managers.run(durationMs);
    let kinds: string[] | undefined;
    cluster.ask(async ({ term }) => {
      kinds = term?.detector
        .list()
        .problems.filter(({ object }) => object === name)
        .map(({ kind, causedBy }) => (causedBy === undefined ? kind : `${kind} under ${causedBy}`));
    });
    await managers.run(1);
    return kinds ?? assert.fail('there is no leader');
  };
  return { cluster, manager, agent, problemsAfter };
}

it('a manager that is killed is a problem from the first moment until it is back', async () => {
  const { cluster, manager, problemsAfter } = await start();
  assert.deepEqual(await problemsAfter(0), []);
  cluster.managers.keepDown(manager, 60_000);
  manager.machine.kill();
  for (const durationMs of [100, 1000, 50_000])
    assert.deepEqual(await problemsAfter(durationMs), ['manager-unreachable']);
  assert.deepEqual(await problemsAfter(20_000), []);
});

it('a leader that is killed is listed by its successor within five seconds', async () => {
  const { cluster, manager, problemsAfter } = await start('leader');
  cluster.managers.keepDown(manager, 60_000);
  manager.machine.kill();
  assert.deepEqual(await problemsAfter(5000), ['manager-unreachable']);
  assert.deepEqual(await problemsAfter(25_000), ['manager-unreachable']);
});

it('a leader whose disk hangs is listed by its successor, until the disk answers', async () => {
  const { cluster, manager, problemsAfter } = await start('leader');
  manager.machine.disk.hangsUntilMs = cluster.managers.world.nowMs + 60_000;
  assert.deepEqual(await problemsAfter(25_000), []);
  assert.deepEqual(await problemsAfter(15_000), ['manager-unreachable']);
  assert.deepEqual(await problemsAfter(25_000), []);
});

it('a manager that freezes is listed within five seconds', async () => {
  const { cluster, manager, problemsAfter } = await start();
  (manager.process ?? assert.fail()).pausedUntilMs = cluster.managers.world.nowMs + 20_000;
  assert.deepEqual(await problemsAfter(5000), ['manager-unreachable']);
  assert.deepEqual(await problemsAfter(25_000), []);
});

it('a new manager that is killed before it votes is listed at once, with its missing vote as a consequence', async () => {
  const { cluster, manager, agent, problemsAfter } = await start();
  const { managers, rules } = cluster;
  const { name } = manager.machine;
  const isLearner = (): boolean => rules.view?.get('NODE', name)?.manager?.voter === false;
  manager.replace();
  await managers.run(60_000, isLearner);
  managers.keepDown(manager, 60_000);
  manager.machine.kill();
  // A simulated agent supervises no manager, so the test tells it of the exit.
  agent.managerConditions = [{ kind: 'manager-down', params: { error: 'it exited (SIGKILL)' } }];
  agent.inAgent(({ node }) => node.session.reportDescription());
  const expected = ['manager-unreachable', `manager-not-voting under manager-unreachable/${name}`];
  assert.deepEqual(await problemsAfter(5000), expected);
});

it("a manager's host that loses power always has one entry, which ends up being the node's", async () => {
  const { cluster, manager, agent, problemsAfter } = await start();
  cluster.managers.keepDown(manager, 60_000);
  manager.machine.powerOff();
  agent.powerOff();
  const seen = new Set([(await problemsAfter(1500)).join()]);
  for (let step = 0; step < 100; step += 1) seen.add((await problemsAfter(200)).join());
  assert.deepEqual([...seen], ['manager-unreachable', 'node-down']);
});
