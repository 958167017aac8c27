/** One incident sends one alert and one ending, whatever its consequences do in between. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { startOutageReport } from '../../../manager/quorum/index.ts';
import { createLog, type Running } from '../../../proto/base/index.ts';
import { hosts } from '../../truth/plan.ts';
import { SimulatedCluster } from '../control-plane/cluster.ts';
import { DataCluster } from '../control-plane/data-cluster.ts';
import type { IngressHost } from './ingress-host.ts';
import { Shop } from './shop.ts';
import { typeCommand } from './type-command.ts';

const minuteMs = 60_000;

async function open(
  t: TestContext,
  seed: number,
  { allRunProxies = false } = {},
): Promise<{ shop: Shop; database: IngressHost }> {
  const sim = await SimulatedCluster.start({ seed, nodes: hosts.length, pollMs: 3000 });
  await new DataCluster(sim).upgrade();
  const shop = new Shop(sim);
  t.after(() => shop.close());
  for (const host of sim.agents) host.alwaysHasFeeds = allRunProxies;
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

/** Reports the time without a leader as a manager does after its host has booted. */
function reportOutage(t: TestContext, { sim: { store, clock }, health }: Shop, ageMs: number): Running {
  const period = { ageMs, hasRestarted: true, silentNodeIds: [] };
  const monitor = { period: () => period, periodsOfPeers: async () => [] };
  const log = createLog({ component: 'quorum', level: 'error' });
  const report = startOutageReport({ store, clock, log, monitor, detector: health });
  t.after(() => report.stop());
  return report;
}

test('a power cut of all hosts ends only once the site works again, also under a later leader', async (t) => {
  const { shop } = await open(t, 5, { allRunProxies: true });
  const { clock } = shop.sim;
  const sent = (): string[] =>
    shop.alerts.filter(({ isRisk }) => isRisk !== true).map(({ event, kind }) => `${event} ${kind}`);
  for (const host of shop.hosts) host.powerOff();
  await shop.elect(2 * minuteMs);
  const first = reportOutage(t, shop, 2 * minuteMs);
  await clock.advance(2000);
  for (const { host } of shop.hosts) host.powerOn();
  await first.stop();
  await shop.elect(3000);
  reportOutage(t, shop, 3000);
  for (let seconds = 0; sent().length < 2; seconds += 1) {
    assert.ok(seconds < 120, sent().join());
    await clock.advance(1000);
  }
  assert.deepEqual(new Set(shop.attempts.writer.slice(-20).map(({ result }) => result)), new Set(['ok']));
  await clock.advance(minuteMs);
  assert.deepEqual(sent(), ['started quorum-lost', 'ended quorum-lost']);
  assert.match(JSON.stringify(shop.alerts), /the services have recovered/);
});

test('a lost quorum is not called resolved while a service stays down', async (t) => {
  const { shop, database } = await open(t, 6, { allRunProxies: true });
  database.powerOff();
  await shop.elect(minuteMs);
  reportOutage(t, shop, minuteMs);
  await shop.sim.clock.advance(3 * minuteMs);
  const sent = shop.alerts.filter(({ isRisk }) => isRisk !== true);
  assert.deepEqual(
    sent.map(({ event, kind }) => `${event} ${kind}`),
    ['started quorum-lost', 'started node-down', 'ended quorum-lost'],
  );
  assert.match(JSON.stringify(sent.at(-1)), /a service still fails/);
});
