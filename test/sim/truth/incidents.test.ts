/** One incident sends one alert and one ending, whatever its consequences do in between. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { hosts } from '../../truth/plan.ts';
import { SimulatedCluster } from '../control-plane/cluster.ts';
import { DataCluster } from '../control-plane/data-cluster.ts';
import type { IngressHost } from './ingress-host.ts';
import { Shop } from './shop.ts';
import { typeCommand } from './type-command.ts';

const minuteMs = 60_000;

async function open(t: TestContext, seed: number): Promise<{ shop: Shop; database: IngressHost }> {
  const sim = await SimulatedCluster.start({ seed, nodes: hosts.length, pollMs: 3000 });
  await new DataCluster(sim).upgrade();
  const shop = new Shop(sim);
  t.after(() => shop.close());
  await shop.open();
  await sim.clock.advance(70_000);
  const [running] = shop.applications.running('db');
  return { shop, database: shop.hosts.find(({ host }) => host === running?.host) ?? assert.fail() };
}

async function statusOf(shop: Shop): Promise<string> {
  const typed = typeCommand(shop, 'tsctl status');
  let output: string | undefined;
  void typed.then((result) => (output = result.output));
  while (output === undefined) await shop.sim.clock.advance(100);
  return output;
}

for (const [seed, exits, elects] of [
  [1, false, false],
  [2, true, false],
  [3, false, true],
  [4, true, true],
] as const) {
  const clients = exits ? 'crash' : 'fail their requests';
  test(`a power cut whose clients ${clients} is one incident${elects ? ', through elections' : ''}`, async (t) => {
    const { shop, database } = await open(t, seed);
    const pass = async (minutes: number): Promise<void> => {
      if (elects) await shop.elect(3000);
      await shop.sim.clock.advance(minutes * minuteMs);
    };
    const sent = (): string[] =>
      shop.alerts.filter(({ isRisk }) => isRisk !== true).map(({ event, kind }) => `${event} ${kind}`);
    shop.applications.exitsWithoutDatabase = exits;
    database.powerOff();
    await pass(3);
    await pass(3);
    const status = await statusOf(shop);
    const during = sent();
    database.host.powerOn();
    await shop.sim.clock.advance(15_000);
    await pass(6);
    t.diagnostic(`${shop.alerts.length} messages, ${status.split(/\s+/).length} words`);
    assert.deepEqual([during, sent()], [['started node-down'], ['started node-down', 'ended node-down']]);
    assert.deepEqual(shop.health.list().problems, []);
    assert.ok(status.split(/\s+/).length < 150, status);
  });
}
