import assert from 'node:assert/strict';
import { test } from 'node:test';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';

test('a receiver that is down', async (t) => {
  const cluster = await Installation.start(t);
  const first = (): unknown => cluster.sites.set('chat.test', () => ({ status: 200 }));
  first();
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  cluster.sites.delete('chat.test');
  cluster.host(2).powerOff();
  await followRemedy(cluster, 'notify-failing', 'cluster notify test', { first, ends: true });
});

test('a receiver that refuses one kind of message', async (t) => {
  const cluster = await Installation.start(t);
  cluster.sites.set('chat.test', ({ body }) => ({ status: body.includes('"kind":"node-down"') ? 400 : 200 }));
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  cluster.host(2).powerOff();
  await cluster.wait(90_000);
  cluster.programs.set('broken', { step: (run) => run.exit(1) });
  await cluster.deploy({ services: { web: { image: 'broken' } } }, { flags: '--detach' });
  await followRemedy(cluster, 'notify-failing', 'cluster notify show', { shows: /node2[^]*400|400[^]*node2/ });
});

test("the delay of an outage's alert counts from its first failed requests", async (t) => {
  const cluster = await Installation.start(t, 3);
  const received: string[] = [];
  let isBroken = false;
  cluster.sites.set('chat.test', ({ body }) => {
    received.push((JSON.parse(body) as { title: string }).title);
    return { status: 200 };
  });
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  cluster.programs.set('web', {
    respond: () => ({ status: isBroken && cluster.isVisiting ? 500 : 200, durationMs: 20 }),
  });
  await cluster.deploy({ services: { web: site('web', {}, { deploy: { replicas: 3 } }) } });
  cluster.visited.add('shop.test');
  await cluster.wait(30_000);
  isBroken = true;
  await cluster.wait(25_000);
  assert.equal(received.length, 0);
  await cluster.wait(15_000);
  assert.deepEqual(received, ['shop.test is down']);
});

test('a job that hangs has an alert of its own, although its node has a lossy link to a proxy', async (t) => {
  const cluster = await Installation.start(t, 2);
  const kinds: string[] = [];
  cluster.sites.set('chat.test', ({ body }) => {
    const { event, kind, isRisk } = JSON.parse(body) as Record<string, string>;
    if (event === 'started' && isRisk === undefined) kinds.push(`${kind}`);
    return { status: 200 };
  });
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  const deploy = { mode: 'replicated-job', ...on('node1') };
  const report = { image: 'report', deploy, labels: { 'tallship.schedule': '* * * * *' } };
  cluster.programs.set('report', { step: (run) => run.exit(0) });
  await cluster.deploy({ services: { web: site('web', {}, { deploy: on('node2') }), report } });
  cluster.lossyHosts.add(cluster.host(1));
  await cluster.wait(130_000);
  assert.deepEqual(kinds.splice(0), ['link-degraded']);
  cluster.programs.delete('report');
  await cluster.wait(200_000);
  assert.deepEqual(kinds, ['job-late']);
});
