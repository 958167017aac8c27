/** A release that visitors' requests have rejected needs better requests to pass. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { releaseWatchMsDefault } from '../../../proto/model/services/release-watch.ts';
import { site, start } from './visited-site.ts';

type Site = Awaited<ReturnType<typeof start>>;

const stands = /\(40.0%\) failed on the new version, .*an earlier try of the same release; if the cause is gone/;
const canary = { 'tallship.domain.canary': '50%', 'tallship.domain.canary.duration': '30s' };
const startFirst = { update: { order: 'START_FIRST' } } as const;
const oneByOne = { replicas: 2, update: { parallelism: 1, monitorMs: 5000 } };

async function rollBack({ stack }: Site, timeoutMs = 0, image = 'e40'): Promise<void> {
  assert.ok((await stack.deploy(site(image), { rollbackOnFailure: true, timeoutMs })).rollback);
}

const rejections: Record<string, (at: Site) => Promise<unknown>> = {
  'a rollback': (at) => rollBack(at),
  'a timeout and a rollback': (at) => rollBack(at, 30_000),
  'a pause and a change of leader': (at) => at.update('e40').then(at.elect),
  'another rejected release and an accepted one': async (at) => {
    await rollBack(at);
    await rollBack(at, 0, 'e80');
    await at.stack.mustDeploy(site('v2'));
  },
  'a failed canary': async ({ stack, web }) => {
    assert.match((await stack.deploy(site('e40', canary, startFirst))).error?.message ?? '', /canary failed/);
    await stack.until(() => web().update.state === 'ROLLBACK_COMPLETED');
  },
};

for (const [name, reject] of Object.entries(rejections))
  test(`a rejected release does not pass without visitors after ${name}`, async (t) => {
    const at = await start(t, site('v1'), 30);
    await reject(at);
    at.traffic.visitors = 0;
    await at.clock.advance(180_000);
    assert.match((await at.stack.deploy(site('e40'))).error?.message ?? '', stands);
  });

test('a canary whose requests hang says so, and fails again without visitors', async (t) => {
  const { stack, web, traffic } = await start(t, site('v1'), 30);
  const { error } = await stack.deploy(site('u40', canary, startFirst));
  assert.match(error?.message ?? '', /canary failed: \d+ of \d+ requests \(40.0%\) got no response on the new version/);
  await stack.until(() => web().update.state === 'ROLLBACK_COMPLETED');
  traffic.visitors = 0;
  assert.match((await stack.deploy(site('u40'))).error?.message ?? '', /no complete response .*an earlier try/);
});

test('a new leader does not accept a release whose visitors have left during the doubt', async (t) => {
  const { clock, traffic, elect, update } = await start(t, site('v1'), 30);
  const leave = async (): Promise<void> => {
    await clock.advance(30_000);
    traffic.visitors = 0;
    await elect();
  };
  assert.match(await update('e40', {}, leave), stands);
});

test('a few good requests during the wait lift a rejection for good', async (t) => {
  const at = await start(t, site('v1'), 30);
  const { stack, clock, traffic, web } = at;
  await rollBack(at, 0, 'e100');
  Object.assign(traffic, { visitors: 0, isRepaired: true });
  await clock.advance(180_000);
  const number = await stack.submit({ desired: site('e100') });
  await stack.until(() => web().update.message.startsWith('waiting for requests, because those of an earlier try'));
  traffic.visitors = 3;
  await clock.advance(5000);
  traffic.visitors = 0;
  assert.deepEqual([(await stack.ended(number)).error, web().failedReleases], [undefined, undefined]);
});

test('a lucky request does not lift a rejection', async (t) => {
  const at = await start(t, site('v1'), 30);
  const { stack, clock, traffic, web } = at;
  await rollBack(at);
  Object.assign(traffic, { visitors: 0, isRepaired: true });
  await clock.advance(180_000);
  const number = await stack.submit({ desired: site('e40') });
  await stack.until(() => web().update.message.startsWith('waiting for requests, because those of an earlier try'));
  traffic.visitors = 3;
  await clock.advance(5000);
  traffic.visitors = 0;
  assert.match((await stack.ended(number)).error?.message ?? '', stands);
});

test('an update that judges no requests keeps a rejection, which does not fail a later restart', async (t) => {
  const at = await start(t, site('v1'), 30);
  const { stack, clock, traffic, web } = at;
  const { cluster } = stack;
  await rollBack(at);
  traffic.visitors = 0;
  await clock.advance(180_000);
  const { proxies } = cluster;
  cluster.proxies = () => [];
  await stack.mustDeploy(site('e40'));
  assert.equal(web().failedReleases?.releases.length, 1);
  cluster.proxies = proxies;
  await cluster.update(web().id, (spec) => ({ ...spec, task: { ...spec.task, forceUpdate: 1 } }));
  await stack.until(
    () => web().update.specVersion === web().specVersion && /PAUSED|COMPLETED/.test(web().update.state),
  );
  assert.equal(web().update.state, 'UPDATE_COMPLETED');
});

test('a rejection holds up neither a changed release nor one whose label expects its status', async (t) => {
  const at = await start(t, site('v1'), 30);
  await rollBack(at, 0, 'r80');
  at.traffic.visitors = 0;
  await at.stack.mustDeploy(site('r80', { 'tallship.domain.port': '81' }));
  await at.stack.mustDeploy(site('r80', { 'tallship.domain.expect-status': '404' }));
  assert.equal(at.web().failedReleases, undefined);
});

test('a release that fails requests only while it starts leaves no rejection', async (t) => {
  const { stack, web } = await start(t, site('v1'), 30);
  await stack.mustDeploy(site('warming'));
  assert.equal(web().failedReleases, undefined);
});

test('an unfinished upgrade fails a release as before, and stores neither its doubt nor its failure', async (t) => {
  const { stack, clock, web, update } = await start(t, site('v1'), 30);
  const { store } = stack.cluster;
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  const inDoubt = async (): Promise<void> => {
    await stack.until(() => web().update.message.startsWith('watching the requests'));
    const { version } = web();
    await clock.advance(20_000);
    assert.deepEqual([web().version, web().update.doubt], [version, undefined]);
  };
  assert.match(await update('e40', {}, inDoubt), /\(40.0%\) failed on the new version/);
  assert.equal(web().failedReleases, undefined);
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  assert.match(await update('e80'), /^update paused/);
  assert.equal(web().failedReleases?.releases.length, 1);
});

for (const version of [5, formatVersion])
  test(`a release that is found worse after its update is listed with format version ${version}`, async (t) => {
    const { stack, clock, traffic, web } = await start(t, site('v1'), 30);
    const { cluster } = stack;
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
    const notified = await Notified.start(t, cluster.store, clock, cluster);
    cluster.stats.subscribe((report) => notified.stats.notify(report));
    await clock.advance(60_000);
    traffic.visitors = 0;
    await stack.mustDeploy(site('e40'));
    traffic.visitors = 30;
    await clock.advance(180_000);
    assert.ok(notified.problems().some(({ kind }) => kind === 'release-worse'));
    assert.equal(web().failedReleases?.releases.length, version === 5 ? undefined : 1);
  });

test('a retry keeps saying why it waits while the proxies catch up with their configuration', async (t) => {
  const { stack, clock, traffic, web } = await start(t, site('v1', {}, oneByOne), 30);
  const { cluster } = stack;
  assert.ok((await stack.deploy(site('e40', {}, oneByOne))).error);
  traffic.visitors = 0;
  await stack.submit({ desired: site('e40', {}, oneByOne) });
  await stack.until(() => web().update.message.startsWith('waiting for requests'));
  const { proxies } = cluster;
  cluster.proxies = () => (proxies?.() ?? []).map((proxy) => ({ ...proxy, current: false }));
  await clock.advance(5000);
  assert.match(web().update.message, /^waiting for requests/);
});

test('requests that hang during the brief watch keep a release from the replicas that it adds', async (t) => {
  const { stack, images } = await start(t, site('v1', {}, oneByOne), 30);
  await stack.cluster.store.update((tx) => {
    const { spec } = tx.get('CLUSTER', 'c') ?? assert.fail();
    tx.patch('CLUSTER', 'c', { spec: { ...spec, releaseWatchMs: releaseWatchMsDefault } });
  });
  const { error } = await stack.deploy(site('h25', {}, { ...oneByOne, replicas: 4 }));
  assert.match(error?.message ?? '', /got no complete response/);
  assert.equal(images().filter((image) => image === 'h25').length, 1);
});

test('a second try cites the requests that the first one has reported', async (t) => {
  const { stack, clock, traffic } = await start(t, site('v1'), 30);
  const countsOf = (message = ''): string =>
    /\d+ of \d+ requests.*previous one/.exec(message)?.[0] ?? assert.fail(message);
  const first = await stack.deploy(site('e100'), { rollbackOnFailure: true });
  traffic.visitors = 0;
  await clock.advance(180_000);
  const second = await stack.deploy(site('e100'));
  assert.equal(countsOf(second.error?.message), countsOf(first.error?.message));
});

test('the requests that a rejected release left open do not excuse the next one', async (t) => {
  const at = await start(t, site('v1', {}, oneByOne), 30);
  for (const image of ['h300', 'h100', 'h50']) {
    const { error, rollback } = await at.stack.deploy(site(image, {}, oneByOne), { rollbackOnFailure: true });
    assert.match(error?.message ?? `${image} was accepted`, /got no complete response/);
    assert.ok(rollback);
  }
});

for (const [name, meanwhile] of Object.entries<(at: Site) => Promise<unknown>>({
  'at once': async () => undefined,
  'after a restart': async ({ stack, web }) => {
    await stack.cluster.update(web().id, (spec) => ({ ...spec, task: { ...spec.task, forceUpdate: 1 } }));
    await stack.until(
      () => web().update.specVersion === web().specVersion && web().update.state === 'UPDATE_COMPLETED',
    );
  },
}))
  for (const [worse, fix] of [
    ['e50', 'e40'],
    ['h100', 'h80'],
  ] as const)
    test(`the release ${worse}, found worse after its update, excuses no fix ${name}`, async (t) => {
      const at = await start(t, site('v1', {}, oneByOne), 30);
      const { stack, clock, traffic, web } = at;
      const notified = await Notified.start(t, stack.cluster.store, clock, stack.cluster);
      stack.cluster.stats.subscribe((report) => notified.stats.notify(report));
      await clock.advance(60_000);
      traffic.visitors = 0;
      await stack.mustDeploy(site(worse, {}, oneByOne));
      traffic.visitors = 30;
      await clock.advance(180_000);
      assert.equal(web().failedReleases?.releases.length, 1);
      await meanwhile(at);
      const { error } = await stack.deploy(site(fix, {}, oneByOne));
      assert.match(error?.message ?? 'it was accepted', /the new version, and 0 of \d+/);
      await stack.mustDeploy(site('v2', {}, oneByOne));
    });

test('a release is judged by its first requests, even if they come a while after its update', async (t) => {
  const { stack, clock, traffic } = await start(t, site('v1'), 30);
  const notified = await Notified.start(t, stack.cluster.store, clock, stack.cluster);
  stack.cluster.stats.subscribe((report) => notified.stats.notify(report));
  await clock.advance(60_000);
  traffic.visitors = 0;
  await stack.mustDeploy(site('e50'));
  await clock.advance(20_000);
  traffic.visitors = 15;
  await clock.advance(20_000);
  assert.ok(notified.problems().some(({ kind }) => kind === 'release-worse'));
});
