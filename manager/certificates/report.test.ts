import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scrape } from '../../proto/base/scrape.ts';
import { defaultAcmeDirectory as directory } from '../../proto/model/routes/ingress-settings.ts';
import { startWithNodes } from '../notifications/testing/nodes.ts';
import { addCertificateMetrics, watchCertificates } from './index.ts';
import { route } from './testing/services.ts';

const hourMs = 3600_000;
const host = 'shop.org';

test('a failing and an expiring certificate show in notifications, events and metrics', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  const events: string[] = [];
  void (async () => {
    for await (const { action, name } of watchCertificates(store, t.signal)) if (name) events.push(`${action} ${name}`);
  })();
  const fail = (error: string) => store.update((tx) => tx.put('ISSUANCE', { id: host, directory, error }));
  const issue = () =>
    store.update((tx) => {
      const times = { renewAtMs: tx.nowMs + 4 * hourMs, expiresAtMs: tx.nowMs + 6 * hourMs };
      tx.put('CERTIFICATE', { id: `acme/${host}`, names: [host], chain: String(tx.nowMs), directory, ...times });
      tx.remove('ISSUANCE', host);
    });
  const metrics = async (): Promise<string[]> => {
    const scrape = new Scrape();
    addCertificateMetrics(scrape, store.view(), clock.now());
    return (await scrape.text()).match(/(?<=^tallship_ingress_certificate_).*shop.org.*/gm) ?? [];
  };
  await route(store, 'web', `${host},app.localhost`);
  await fail('');
  await fail('no record');
  await notified.expect(590_000, []);
  await notified.expect(10_000, [`started certificate-failed ${host}`]);
  assert.deepEqual([notified.last.cause, await metrics()], ['no record', ['failing{domain="shop.org"} 1']]);
  await fail('no record');
  await fail('');
  await notified.elect();
  await notified.expect(hourMs, []);
  await issue();
  await store.update((tx) => tx.patch('CERTIFICATE', `acme/${host}`, { renewalCheckAtMs: tx.nowMs }));
  const expiry = `expiry_timestamp_seconds{domain="shop.org"} ${clock.now() / 1000 + 6 * 3600}`;
  assert.deepEqual(await metrics(), [expiry, 'failing{domain="shop.org"} 0']);
  await notified.expect(5 * hourMs, [`ended certificate-failed ${host}`]);
  await notified.expect(60_000, [`started certificate-expiring ${host}`]);
  await issue();
  await store.update((tx) => tx.remove('SERVICE', 'web'));
  await notified.expect(7 * hourMs, [`ended certificate-expiring ${host}`]);
  await store.update((tx) => tx.remove('CERTIFICATE', `acme/${host}`));
  await notified.expect(0, []);
  assert.deepEqual(
    events,
    ['failed', 'issued', 'renewed', 'removed'].map((action) => `${action} ${host}`),
  );
});

test('your own wildcard is reported once, and only while it is served', async (t) => {
  const notified = await startWithNodes(t);
  const { store } = notified;
  await store.update((tx) =>
    tx.put('CERTIFICATE', { id: 'own/all', names: ['*.shop.org'], renewAtMs: tx.nowMs, expiresAtMs: 1e12 }),
  );
  await notified.expect(hourMs, []);
  await route(store, 'web', 'a.shop.org,b.shop.org');
  await notified.expect(hourMs, ['started certificate-expiring all']);
  assert.equal(notified.last.command, 'tsctl ingress cert add --name all --key privkey.pem fullchain.pem');
  await route(store, 'web', 'a.shop.org', 'off');
  await notified.expect(0, ['ended certificate-expiring all']);
});

test('the expiry itself is announced at once, and the age of the entry counts from it', async (t) => {
  const notified = await startWithNodes(t);
  await notified.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  const expiresAtMs = notified.clock.now() + hourMs;
  await notified.store.update((tx) => tx.put('CERTIFICATE', { id: 'own/shop', names: [host], expiresAtMs }));
  await route(notified.store, 'web', host);
  await notified.expect(hourMs - 1000, ['started certificate-expiring shop']);
  await notified.expect(6000, ['ended certificate-expiring shop', 'started certificate-expiring shop']);
  assert.equal(notified.payloads().at(-2)?.cause, 'it has become worse');
  assert.match(notified.last.title, /expired at/);
  assert.equal(notified.problems().find(({ kind }) => kind === 'certificate-expiring')?.sinceMs, expiresAtMs);
  await notified.elect();
  await notified.expect(hourMs, []);
});
