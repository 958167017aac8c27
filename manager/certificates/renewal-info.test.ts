import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { after, before, describe, it, type TestContext } from 'node:test';
import type { Certificate } from '../../proto/model/routes/certificates.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { watchCertificates } from './index.ts';
import { renewalIdOf } from './renewal-info.ts';
import { Internet } from './testing/internet.ts';
import { callContext, Leader, until } from './testing/leader.ts';
import { route } from './testing/services.ts';

const pebble = '/var/cache/tallship-test/pebble-trixie';
const skip = skipUnless(process.getuid?.() === 0 && existsSync(pebble), 'needs root and test/install-pebble');
const host = 'www.shop.test';
const [hourMs, dayMs] = [3600_000, 24 * 3600_000];
const isRenewalInfo = (path: string): boolean => path.includes('/renewalInfo');

function answer(response: ServerResponse, status: number, body: object, headers: object = {}): true {
  response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(JSON.stringify(body));
  return true;
}

function windowOf(startMs: number, endMs: number): object {
  return { suggestedWindow: { start: new Date(startMs).toISOString(), end: new Date(endMs).toISOString() } };
}

/** Waits for the first check, or for the one that is due next. */
async function checked(leader: Leader, old?: Certificate): Promise<Certificate> {
  if (old !== undefined) await leader.elect(old.renewalCheckAtMs);
  const find = (): Certificate | undefined => leader.store.view().get('CERTIFICATE', `acme/${host}`);
  await until('a check', () => (find()?.renewalCheckAtMs ?? 0) > (old?.renewalCheckAtMs ?? 0));
  return find() ?? assert.fail();
}

const hoursToCheck = (one: Certificate): number => Math.round((one.renewalCheckAtMs - one.updatedAtMs) / hourMs);

describe("renewal information, with Debian 13's Pebble", { skip }, () => {
  if (!inOwnMounts(import.meta.filename)) return;
  const internet = new Internet(pebble);
  before(() => internet.start());
  after(() => internet.stop());
  internet.zone.set(host, ['127.0.0.2']);

  const requestsFor = (id: string): string[] => internet.requests.filter((path) => path.endsWith(id));

  async function start(t: TestContext): Promise<[Leader, Certificate]> {
    const leader = await Leader.start(t, internet);
    await route(leader.store, 'web', host);
    for (;;) {
      const certificate = await checked(leader);
      const [, serial = ''] = (await renewalIdOf(certificate.chain)).split('.');
      // Pebble refuses to replace a certificate whose serial number has DER's leading zero, as one in 256 has.
      if (Buffer.from(serial, 'base64url')[0] !== 0) return [leader, certificate];
      await leader.store.update((tx) => tx.remove('CERTIFICATE', certificate.id));
    }
  }

  it("renews in Pebble's window, and at once after a revocation, with an order that names the old certificate", async (t) => {
    const [leader, first] = await start(t);
    const id = await renewalIdOf(first.chain);
    const { suggestedWindow } = JSON.parse(await internet.ask(requestsFor(id)[0] ?? ''));
    assert.ok(
      Date.parse(suggestedWindow.start) <= first.renewAtMs && first.renewAtMs <= Date.parse(suggestedWindow.end),
    );
    const again = await checked(leader, first);
    assert.deepEqual([again.renewAtMs, hoursToCheck(again)], [first.renewAtMs, 6]);

    await leader.revoke(first);
    const events = watchCertificates(leader.store, callContext.signal);
    await events.next();
    await leader.elect(again.renewalCheckAtMs);
    const second = await leader.certificate(host, first);
    assert.deepEqual([...new Set(internet.replaced)], [undefined, id]);
    assert.equal(internet.replaced.at(-1), id, 'Pebble accepts it');
    const { value } = await events.next();
    assert.deepEqual([value?.action, value?.version > again.version + 1], ['renewed', true]);
    assert.notEqual(second.key, first.key);
    await events.return(undefined);
  });

  it('orders without naming the old certificate if the authority refuses that', async (t) => {
    const [leader, first] = await start(t);
    await leader.api.RenewCertificate({ domain: host, force: true }, callContext);
    // As after the restore of a backup: the certificate has been replaced already.
    await leader.store.update((tx) => tx.put('CERTIFICATE', first));
    internet.replaced.length = 0;
    assert.equal((await leader.api.RenewCertificate({ domain: host, force: true }, callContext)).error, '');
    assert.deepEqual([...new Set(internet.replaced)], [await renewalIdOf(first.chain), undefined]);
  });

  it('follows a window that moves, heeds Retry-After through elections, and keeps its time if an answer is unusable', async (t) => {
    const [leader, first] = await start(t);
    const startMs = Date.now() + 10 * dayMs;
    const next = (old: Certificate, status: number, body: object, headers?: object): Promise<Certificate> => {
      internet.intercept = (path, response) => isRenewalInfo(path) && answer(response, status, body, headers);
      return checked(leader, old);
    };
    let last = await next(first, 200, windowOf(startMs, startMs + hourMs), { 'retry-after': 3 * 3600 });
    const { renewAtMs } = last;
    assert.deepEqual([Math.floor((renewAtMs - startMs) / hourMs), hoursToCheck(last)], [0, 3]);
    for (const [status, body, headers, hours] of [
      [200, windowOf(startMs, startMs - dayMs), {}, 6],
      [200, { suggestedWindow: 'soon' }, {}, 6],
      [404, {}, {}, 6],
      [503, {}, {}, 1],
      [429, {}, { 'retry-after': 7 * 24 * 3600 }, 24],
    ] as const) {
      await leader.elect();
      last = await next(last, status, body, headers);
      assert.deepEqual([last.renewAtMs, hoursToCheck(last), leader.status(host).error], [renewAtMs, hours, '']);
    }
    assert.equal(requestsFor(await renewalIdOf(first.chain)).length, 7);
    await leader.elect(renewAtMs);
    await leader.certificate(host, first);
  });

  it('stores nothing that a manager of version 3 would drop', async (t) => {
    const leader = await Leader.start(t, internet);
    await leader.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 3 }));
    await route(leader.store, 'web', host);
    await leader.certificate(host);
    await leader.api.RenewCertificate({ domain: host, force: true }, callContext);
    const { obtainedAtMs, renewalCheckAtMs, chain } = await leader.certificate(host);
    assert.deepEqual([obtainedAtMs, renewalCheckAtMs, requestsFor(await renewalIdOf(chain))], [0, 0, []]);
    await leader.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 4 }));
    await checked(leader);
  });
});
