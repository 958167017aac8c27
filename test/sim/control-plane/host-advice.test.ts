/** Takes away the node of a database, and follows the advice of `tsctl status`. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';
import { chain, service, Stack } from './stack.ts';

async function start(t: TestContext) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  await stack.mustDeploy(chain(service('db', 'postgres:17', { volume: 'data' })));
  const { nodeId } = cluster.store.view().list('TASK').find(isServing) ?? assert.fail();
  const agent = cluster.agents.find((one) => one.nodeId === nodeId) ?? assert.fail();
  const name = cluster.store.view().get('NODE', nodeId)?.description.hostname ?? assert.fail();
  const entry = (kind: string): OpenProblem =>
    notified.problems().find((one) => one.kind === kind) ?? assert.fail(JSON.stringify(notified.problems()));
  const type = async (command: string): Promise<string> => {
    const cli = await attachCli(cluster);
    const { code, out, err } = await cli.tsctl(command.replace(/^tsctl /, ''));
    await cli.stop();
    assert.equal(code, 0, `${command}: ${err}`);
    return out;
  };
  return { cluster, notified, agent, nodeId, name, entry, type };
}

test('the advice for a node that is down follows how much of it still answers', async (t) => {
  const { cluster, notified, agent, nodeId, name, entry, type } = await start(t);
  const commands = (): string[] => [entry('node-down').command, entry('tasks-failing').command];
  agent.powerOff();
  await cluster.clock.advance(60_000);
  assert.match(entry('node-down').cause, /the host does not answer the leader, so it is off or only cut off; start it/);
  assert.equal(entry('tasks-failing').cause, `volume data is on ${name}, which is down`);
  const ways = await type(entry('tasks-failing').command);
  assert.match(ways, new RegExp(`^data +${name} +unavailable +db`, 'm'));
  assert.match(ways, new RegExp(`volume forget data ${name}`));

  notified.isHostAlive = (address) => address === agent.address;
  await cluster.clock.advance(11_000);
  assert.doesNotMatch(await type('volume ls --cluster'), /volume forget/);
  const restart = `tsctl machine ssh ${name} sudo systemctl restart tsagent`;
  assert.deepEqual(commands(), [restart, restart]);

  notified.stats.notify(decode('NodeReport', encode('NodeReport', { nodeId, stats: {} })));
  await cluster.clock.advance(6000);
  assert.deepEqual(commands(), [`tsctl doctor ${name}`, `tsctl doctor ${name}`]);

  agent.powerOn();
  await notified.expectListed(30_000, []);
});

test('a host that is only cut off is not said to be off, or to fail its visitors', async (t) => {
  const { cluster, agent, entry } = await start(t);
  const labels = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80' };
  await cluster.store.update((tx) => {
    const { id, spec } = tx.view.list('SERVICE')[0] ?? assert.fail();
    tx.patch('SERVICE', id, { spec: { ...spec, labels: { ...spec.labels, ...labels } } });
  });
  agent.cut(true);
  await cluster.clock.advance(60_000);
  assert.match(entry('node-down').cause, /it is off or only cut off; .*; even if the host runs, every domain can fail/);
});

test('a host that was shut down is awaited, until it is overdue', async (t) => {
  const { cluster, notified, agent, nodeId, entry } = await start(t);
  agent.powerOff();
  await cluster.store.update((tx) => {
    const { status } = tx.get('NODE', nodeId) ?? assert.fail();
    tx.patch('NODE', nodeId, { status: { ...status, shutdown: { startedAtMs: Math.floor(tx.nowMs) } } });
  });
  await cluster.clock.advance(60_000);
  const risk = notified.risks().find(({ kind }) => kind === 'node-down');
  for (const one of [risk, entry('tasks-failing')]) assert.match(one?.wait ?? '', /rejoins by itself/);
  await cluster.clock.advance(300_000);
  for (const kind of ['node-down', 'tasks-failing']) assert.equal(entry(kind).wait, undefined);
});

test("a manager's reboot is a problem, but sends no alert", async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  const { sim } = cluster;
  const notified = await Notified.start(t, sim.store, sim.clock, sim);
  const handOver = { balancerDelayMs: 0, report: (): void => undefined };
  cluster.agent(3).inAgent(({ node }) => node.handOver(handOver));
  await cluster.settle();
  cluster.agent(3).powerOff(120_000);
  await notified.expectListed(10_000, ['node-down node3']);
  await notified.expect(180_000, []);
  await notified.expectListed(0, []);
});

test('a database that waits for a drained node is repaired by the advice', async (t) => {
  const { cluster, notified, nodeId, entry, type } = await start(t);
  await cluster.store.update((tx) => {
    const { spec } = tx.get('NODE', nodeId) ?? assert.fail();
    tx.patch('NODE', nodeId, { spec: { ...spec, availability: 'DRAIN' } });
  });
  await notified.expectListed(30_000, ['tasks-failing db']);
  await type(entry('tasks-failing').command);
  await notified.expectListed(30_000, []);
});
