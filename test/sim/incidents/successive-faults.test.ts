/** What the targets are told when a fault stops, and when another follows it. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import type { Response } from '../truth/applications.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';
import type { Run } from './programs.ts';

const answer = (status: number): Response => ({ status, durationMs: 20 });

function shop(image: string): object {
  return { services: { web: site(image, {}, { deploy: { replicas: 3, update_config: { order: 'start-first' } } }) } };
}

interface Site {
  readonly cluster: Installation;
  /** The messages about problems. An ending includes its cause. */
  readonly sent: string[];
  /** Lets the visitors get these responses for a time. */
  readonly serve: (durationMs: number, respond: (run: Run) => Response) => Promise<void>;
}

async function start(t: TestContext): Promise<Site> {
  const cluster = await Installation.start(t);
  const sent: string[] = [];
  cluster.sites.set('chat.test', ({ body }) => {
    const { event, title, cause, isRisk } = JSON.parse(body) as Record<string, string>;
    if (isRisk === undefined) sent.push(event === 'ended' ? `${title}: ${cause}` : `${title}`);
    return { status: 200 };
  });
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  await cluster.deploy(shop('v1'));
  cluster.visited.add('shop.test');
  await cluster.wait(90_000);
  const serve: Site['serve'] = (durationMs, respond) => {
    cluster.programs.set('v1', { respond: (run) => (cluster.isVisiting ? respond(run) : answer(200)) });
    return cluster.wait(durationMs);
  };
  return { cluster, sent, serve };
}

const down = 'shop.test is down';
const ceased = 'it is over, but a new fault has begun';

for (const [name, first, alerts] of [
  ['another cause is a new incident', undefined, 2],
  ['the same cause is a relapse', answer(500), 1],
] as const)
  test(`a second outage with ${name}`, async (t) => {
    const { sent, serve } = await start(t);
    await serve(80_000, () => first);
    await serve(25_000, () => answer(200));
    assert.deepEqual(sent, [down]);
    await serve(65_000, () => answer(500));
    assert.equal(sent.length, 2 * alerts - 1, sent.join('\n'));
    await serve(150_000, () => answer(200));
    assert.deepEqual(
      sent.map((text) => text.replace(/: (it is over|its domains no longer fail).*/, ' ended')),
      Array.from({ length: alerts }, () => [down, `${down} ended`]).flat(),
    );
  });

test('a second outage is announced although a broken replica has kept the first incident open', async (t) => {
  const { cluster, sent, serve } = await start(t);
  await serve(80_000, () => undefined);
  cluster.programs.set('v1', { respond: ({ task }) => answer(task.slot === 1 ? 500 : 200) });
  await cluster.wait(60_000);
  assert.deepEqual(sent, [down]);
  await serve(65_000, () => answer(500));
  assert.deepEqual(sent, [down, `${down}: ${ceased}`, down]);
});

test('the incident of a deploy that was rolled back has not become worse when another fault follows', async (t) => {
  const { cluster, sent, serve } = await start(t);
  cluster.programs.set('v2', { respond: () => answer(cluster.isVisiting ? 500 : 200) });
  await cluster.deploy(shop('v2'), { code: 1 });
  await cluster.wait(40_000);
  await cluster.tsctl('stack rollback --detach shop 1');
  await cluster.wait(35_000);
  await serve(70_000, () => answer(500));
  const [first] = sent;
  assert.deepEqual(sent, [first, `${first}: ${ceased}`, down]);
});

test('an outage that is over before its alert is due sends none', async (t) => {
  const { sent, serve } = await start(t);
  await serve(22_000, () => answer(500));
  await serve(150_000, () => answer(200));
  let count = 0;
  await serve(35_000, () => answer((count += 1) % 2 === 0 ? 500 : 200));
  await serve(150_000, () => answer(200));
  assert.deepEqual(sent, []);
});

test('a replica that the proxies avoid is named, with the command that replaces it', async (t) => {
  const { cluster, sent } = await start(t);
  let requests = 0;
  let brokenId: string | undefined;
  const probeFailsAtMs = cluster.clock.now() + 30_000;
  cluster.programs.set('v1', {
    respond({ task, log }) {
      if (task.slot === 2) brokenId ??= task.id;
      // At first every task fails some visitors, so the entry about the service's requests comes first.
      const works = cluster.clock.now() < probeFailsAtMs && (!cluster.isVisiting || (requests += 1) % 4 !== 0);
      if (works || (task.id !== brokenId && cluster.clock.now() >= probeFailsAtMs)) return answer(200);
      log('error: too many open files');
      return answer(500);
    },
  });
  await cluster.wait(70_000);
  for (let count = 0; count < 4; count += 1) {
    const status = await cluster.tsctl('status', { code: 1 });
    assert.match(
      status,
      /^! shop.test is failing in part.*\n.*shop_web\.2 on node\d[^]*too many open files\n +run: tsctl service update/,
    );
    await cluster.wait(20_000);
  }
  await followRemedy(cluster, 'domain-failing', 'service update', { ends: true });
  await cluster.wait(120_000);
  assert.equal(sent.length, 2, sent.join('\n'));
});
