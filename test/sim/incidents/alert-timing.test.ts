/** A message waits for evidence that is about to change what it says. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { listEntries } from '../../remedies/follow-remedy.ts';
import type { Response } from '../truth/applications.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';

const answer = (status: number): Response => ({ status, durationMs: 20 });

async function start(t: TestContext) {
  const cluster = await Installation.start(t);
  const sent: Record<'event' | 'kind' | 'cause' | 'time', string>[] = [];
  cluster.sites.set('chat.test', ({ body }) => {
    const message = JSON.parse(body) as (typeof sent)[number];
    if (!('isRisk' in message)) sent.push(message);
    return { status: 200 };
  });
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  await cluster.deploy({ services: { web: site('web', {}, { deploy: { replicas: 2 } }) } });
  cluster.visited.add('shop.test');
  await cluster.wait(90_000);
  return { cluster, sent, events: () => sent.map(({ event, kind }) => `${event} ${kind}`) };
}

/** Fails a third of the requests until that is announced, repairs it, and waits until the status is clear. */
async function recover(t: TestContext): ReturnType<typeof start> {
  const started = await start(t);
  const { cluster, events } = started;
  let count = 0;
  cluster.programs.set('web', { respond: () => answer(cluster.isVisiting && (count += 1) % 5 === 0 ? 500 : 200) });
  await cluster.wait(80_000);
  assert.deepEqual(events(), ['started requests-failing']);
  cluster.programs.delete('web');
  while ((await listEntries(cluster)).some(({ severity }) => severity !== 'risk')) await cluster.wait(1000);
  return started;
}

for (const afterMs of [5000, 12_000, 19_000])
  test(`an alert does not end while all requests hang, ${afterMs / 1000} s after the status was clear`, async (t) => {
    const { cluster, sent, events } = await recover(t);
    await cluster.wait(afterMs);
    cluster.programs.set('web', { respond: () => undefined });
    await cluster.wait(90_000);
    assert.deepEqual(events(), ['started requests-failing', 'ended requests-failing', 'started domain-failing']);
    assert.equal(sent[1]?.time, sent[2]?.time);
    assert.doesNotMatch(sent[1]?.cause ?? '', /no longer fail|so are its effects/);
  });

test('an ending that has waited is sent once the requests are answered again', async (t) => {
  const { cluster, events } = await recover(t);
  await cluster.wait(19_000);
  cluster.programs.set('web', { respond: () => (cluster.isVisiting ? { status: 500, durationMs: 20 } : answer(200)) });
  await cluster.wait(13_000);
  assert.deepEqual(events(), ['started requests-failing']);
  cluster.programs.delete('web');
  await cluster.wait(150_000);
  assert.deepEqual(events(), ['started requests-failing', 'ended requests-failing']);
});

test('an alert that ends because the visitors have left does not say that their requests succeed', async (t) => {
  const { cluster, sent, events } = await start(t);
  let count = 0;
  cluster.programs.set('web', { respond: () => answer(cluster.isVisiting && (count += 1) % 5 === 0 ? 500 : 200) });
  await cluster.wait(80_000);
  cluster.visited.clear();
  await cluster.wait(150_000);
  assert.deepEqual(events(), ['started requests-failing', 'ended requests-failing']);
  assert.doesNotMatch(sent[1]?.cause ?? '', /no longer fail/);
});

test('an alert is named after a broken link that is found just before the alert is due', async (t) => {
  const { cluster, events } = await start(t);
  const repair = cluster.breakLink(1, 2);
  for (const id of ['node1', 'node2']) cluster.offBus.add(id);
  await cluster.wait(32_000);
  cluster.offBus.clear();
  await cluster.wait(22_000);
  repair();
  await cluster.wait(120_000);
  assert.deepEqual(events(), ['started link-down', 'ended link-down']);
});
