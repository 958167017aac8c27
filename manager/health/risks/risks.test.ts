import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test, type TestContext } from 'node:test';
import type { NodeStats } from '../../../proto/gen/tallship/v1/NodeStats.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { createRoot } from '../../../proto/rpc/tls/certificates.ts';
import { setNode, startWithNodes } from '../../notifications/testing/nodes.ts';
import { dayMs, minuteMs } from './risk.ts';

const gibibyte = 1024 ** 3;

interface Host {
  stats: Partial<NodeStats>;
  aheadMs: number;
  isSilent: boolean;
}

/** The nodes `a`, `b` and `c`, which send their statistics every 20 seconds while `wait` lets time pass. */
async function start(t: TestContext) {
  const notified = await startWithNodes(t);
  const { clock, store } = notified;
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  const newHost = (): Host => ({ stats: {}, aheadMs: 0, isSilent: false });
  const hosts = { a: newHost(), b: newHost(), c: newHost() };
  const wait = async (minutes: number, step?: () => void): Promise<string> => {
    for (let reports = 0; reports < 3 * minutes; reports += 1) {
      step?.();
      for (const [nodeId, { stats, aheadMs, isSilent }] of Object.entries(hosts)) {
        const report = { nodeId, endMs: clock.now() + aheadMs, stats };
        if (!isSilent) notified.stats.notify(decode('NodeReport', encode('NodeReport', report)));
      }
      await clock.advance(20_000);
    }
    await clock.advance(0);
    assert.deepEqual(
      notified.problems().filter(({ kind }) => !/^(?:disk-low|node-down)$/.test(kind)),
      [],
    );
    return notified
      .risks()
      .map(({ kind, title, cause, command }) => `${kind}: ${title}: ${cause}: ${command}`)
      .join('\n');
  };
  const acknowledge = (name: string): Promise<unknown> =>
    store.update((tx) => notified.detector.acknowledge(tx, name, { undo: false }));
  return { notified, clock, store, hosts, wait, acknowledge };
}

const disk = (used: number): Partial<NodeStats> => ({
  diskBytes: Math.round(used * gibibyte),
  diskTotalBytes: 100 * gibibyte,
});

test('a disk or pool is a risk from 85% until it is below 83%, and gives way to disk-low', async (t) => {
  const { notified, hosts, wait } = await start(t);
  hosts.a.stats = disk(84);
  assert.equal(await wait(1), '');
  hosts.a.stats = disk(85);
  assert.equal(
    await wait(1),
    'disk-filling: the disk of node a is 85% full: 15.0 GiB of 100.0 GiB are free: tsctl --node a system df',
  );
  hosts.a.stats = disk(84);
  assert.match(await wait(1), /84% full/);
  await setNode(notified, 'a', 'READY', '/var/lib/tallship is low on space');
  assert.equal(await wait(1), '');
  await notified.expectListed(0, ['disk-low a']);
  await setNode(notified, 'a', 'READY');
  hosts.a.stats = { ...disk(82), poolBytes: 9 * gibibyte, poolTotalBytes: 10 * gibibyte };
  assert.match(await wait(1), /^pool-filling: the volume pool of node a is 90% full: [^\n]*$/);
});

test('steady growth that fills a disk within a day is a risk, but slower growth and one large write are not', async (t) => {
  const { notified, hosts, wait, acknowledge } = await start(t);
  const used = { a: 40, b: 40 };
  const grow = (): void => {
    // In GiB per report: 3.6 GiB an hour for `a`, and 1.8 for `b`.
    hosts.a.stats = disk((used.a += 0.02));
    hosts.b.stats = disk((used.b += 0.01));
  };
  hosts.c.stats = disk(10);
  assert.equal(await wait(15, grow), '');
  hosts.c.stats = disk(70);
  assert.match(
    await wait(20, grow),
    /^disk-filling: the disk of node a is 42% full and growing: .* about 16 hours: [^\n]*$/,
  );
  await acknowledge('disk-filling/a');
  await notified.elect();
  assert.equal(await wait(35, grow), '');
  assert.equal(notified.detector.list().acknowledged.length, 1);
  await wait(60);
  assert.equal(notified.store.view().count('PROBLEM'), 0);
});

test('an acknowledged disk returns at the next step of fullness', async (t) => {
  const { hosts, wait, acknowledge } = await start(t);
  hosts.a.stats = disk(86);
  await wait(1);
  await acknowledge('disk-filling/a');
  hosts.a.stats = disk(89);
  assert.equal(await wait(1), '');
  hosts.a.stats = disk(90);
  assert.match(await wait(1), /90% full/);
});

test('a node that stays short of memory is a risk, but a peak is not', async (t) => {
  const { hosts, wait } = await start(t);
  const memory = (used: number): Partial<NodeStats> => ({
    memoryBytes: used * gibibyte,
    memoryTotalBytes: 20 * gibibyte,
  });
  for (const used of [19, 19, 10]) {
    hosts.b.stats = memory(used);
    assert.equal(await wait(1 / 3), '');
  }
  hosts.b.stats = memory(19);
  assert.match(
    await wait(2),
    /^memory-low: node b .*: 1.0 GiB of 20.0 GiB are available.*: tsctl --node b stats --no-stream$/,
  );
  hosts.b.stats = memory(16);
  assert.equal(await wait(1), '');
});

test('the clock that differs from the others is named, even if the leader shares it, and late reports are no skew', async (t) => {
  const { hosts, wait } = await start(t);
  let reports = 0;
  assert.equal(await wait(3, () => (hosts.b.aheadMs = (reports += 1) % 2 === 0 ? -30_000 : 0)), '');
  hosts.b.aheadMs = hosts.c.aheadMs = 90_000;
  assert.match(
    await wait(2),
    /^clock-skew: the clock of node a is off: a is 1m 30s behind .*: tsctl machine ssh a sudo timedatectl set-ntp true$/,
  );
  hosts.b.aheadMs = hosts.c.aheadMs = 0;
  assert.equal(await wait(2), '');
});

test('a node that sends no statistics is reported as not checked, unless it is down', async (t) => {
  const { notified, hosts, wait } = await start(t);
  hosts.c.isSilent = true;
  await wait(2);
  assert.deepEqual(notified.detector.list().unchecked, [
    'the disk, memory and clock of node c: it sends no statistics',
  ]);
  await setNode(notified, 'c', 'DOWN');
  await wait(1);
  assert.deepEqual(notified.detector.list().unchecked, []);
});

test('a node certificate that is not renewed, and the root CA, are risks well before they expire', async (t) => {
  const { clock, store, hosts, wait } = await start(t);
  const { certificate: rootCertificate } = await createRoot('c', clock.now());
  const expiresAtMs = Date.parse(new X509Certificate(rootCertificate).validTo);
  await store.update((tx) => tx.patch('CLUSTER', 'c', { rootCertificate }));
  hosts.a.stats = { certificateRenewAtMs: clock.now(), certificateExpiresAtMs: clock.now() + 10 * minuteMs };
  assert.equal(await wait(4), '');
  assert.match(await wait(2), /^node-certificate-expiring: the certificate of node a expires at .*journalctl[^\n]*$/);
  hosts.a.stats = {};
  await wait(1);
  await clock.advance(expiresAtMs - 91 * dayMs - clock.now());
  assert.equal(await wait(1), '');
  await clock.advance(dayMs);
  assert.match(await wait(1), /^ca-expiring: the root CA expires at .*: tsctl cluster ca --rotate$/);
  const { certificate: rotated } = await createRoot('c', clock.now());
  await store.update((tx) => tx.patch('CLUSTER', 'c', { rootCertificate: rotated }));
  assert.equal(await wait(1), '');
});

test('a credential is listed for a week before and after it expires, and returns on its last day', async (t) => {
  const { clock, store, wait, acknowledge } = await start(t);
  const details = { name: 'ci', role: 'admin', createdAtMs: clock.now(), expiresAtMs: clock.now() + 30 * dayMs };
  await store.update((tx) => tx.put('CREDENTIAL', { id: 'ci', details }));
  const after = (days: number): Promise<string> => clock.advance(days * dayMs).then(() => wait(1));
  assert.equal(await after(22), '');
  assert.match(await after(1), /credential ci expires at .*: tsctl credential create --role admin --expires 30d ci-2$/);
  await acknowledge('credential-expiring/ci');
  assert.equal(await after(5), '');
  assert.match(await after(1), /credential ci expires at/);
  assert.match(await after(1), /credential ci expired at .* --expires 30d ci$/);
  assert.equal(await after(7), '');
});

test('only the targets that want risks are told, also of one that was acknowledged before its message', async (t) => {
  const { notified, store, hosts, wait, acknowledge } = await start(t);
  const sent = (target: string): string[] => notified.payloads(target).map(({ event, kind }) => `${event} ${kind}`);
  await notified.set('all', { risks: true });
  hosts.a.stats = disk(86);
  await wait(1);
  await acknowledge('disk-filling/a');
  await wait(6);
  assert.deepEqual(sent('all'), []);
  // No report arrives meanwhile, so only the withdrawal itself can start the message's delay.
  await store.update((tx) => notified.detector.acknowledge(tx, 'disk-filling/a', { undo: true }));
  await notified.clock.advance(minuteMs);
  await wait(13 / 3);
  assert.deepEqual(sent('all'), ['started disk-filling']);
  hosts.a.stats = disk(50);
  await wait(1);
  assert.deepEqual([sent('all'), sent('main')], [['started disk-filling', 'ended disk-filling'], []]);
});
