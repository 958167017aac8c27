import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { sleep } from '../../../proto/base/index.ts';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { acmeAuthority, buyCertificate } from './authority.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';

const secure = { services: { web: site('web', { 'tallship.domain.https': 'redirect' }) } };

async function startWithAuthority(t: TestContext): Promise<Installation> {
  const cluster = await Installation.start(t, 1);
  await cluster.tsctl('ingress configure --acme-directory https://ca.test/directory --skip-dns-check');
  return cluster;
}

test('a certificate authority that refuses the first order, and later a renewal', async (t) => {
  const cluster = await startWithAuthority(t);
  const refuse = (): unknown => cluster.sites.set('ca.test', () => ({ status: 403, body: 'the account is suspended' }));
  const first = (): unknown => cluster.sites.set('ca.test', acmeAuthority('shop.test', cluster.clock));
  refuse();
  await cluster.deploy(secure, { flags: '--detach' });
  await followRemedy(cluster, 'certificate-failed', 'ingress cert renew', { first, ends: true });
  refuse();
  await cluster.skipDays(80);
  await followRemedy(cluster, 'certificate-expiring', 'ingress cert renew', { first, ends: true });
});

// No polling period fits both delays.
for (const delayMs of [12_000, 12_125])
  test(`a deploy returns as soon as its first certificate has arrived, after ${delayMs} ms`, async (t) => {
    const cluster = await startWithAuthority(t);
    const authority = acmeAuthority('shop.test', cluster.clock);
    let issuedAtMs = 0;
    cluster.sites.set('ca.test', async (request) => {
      if (request.url.pathname !== '/certificate') return authority(request);
      await sleep(cluster.clock, delayMs);
      issuedAtMs = cluster.clock.now();
      return authority(request);
    });
    const typed = await cluster.type('tsctl stack deploy --no-resolve-image -c - shop', JSON.stringify(secure));
    const lateMs = cluster.clock.now() - issuedAtMs;
    t.diagnostic(`${lateMs} ms`);
    assert.match(typed.stderr + typed.stdout, /waiting for certificates[^]*certificate valid until/);
    assert.ok(lateMs < 100, `${lateMs} ms`);
  });

test("a user's own certificate that nears its end", async (t) => {
  const cluster = await startWithAuthority(t);
  const writeCertificate = async (): Promise<void> => {
    const { chain, key } = await buyCertificate('shop.test', cluster.clock);
    writeFileSync(join(cluster.directory, 'fullchain.pem'), chain);
    writeFileSync(join(cluster.directory, 'privkey.pem'), key);
  };
  await writeCertificate();
  await cluster.tsctl('ingress cert add --key privkey.pem fullchain.pem');
  await cluster.deploy(secure);
  await cluster.skipDays(85);
  await followRemedy(cluster, 'certificate-expiring', 'ingress cert add', { first: writeCertificate, ends: true });
});

test('a credential that nears its end', async (t) => {
  const cluster = await Installation.start(t, 1);
  await cluster.tsctl('credential create --role deployer --stack shop --expires 30d ci');
  await cluster.skipDays(25);
  const check = async (): Promise<void> =>
    assert.match(await cluster.tsctl('credential ls'), /^ci-2 +deployer .*shop/m);
  await followRemedy(cluster, 'credential-expiring', 'credential create', { check });
  await followRemedy(cluster, 'credential-expiring', 'credential revoke', { ends: true });
});

test('a credential with more stacks than a suggested command can name', async (t) => {
  const cluster = await Installation.start(t, 1);
  const stacks = Array.from({ length: 20 }, (_, at) => `--stack customer-${at}`);
  await cluster.tsctl(`credential create --role deployer ${stacks.join(' ')} --expires 2d ci`);
  await followRemedy(cluster, 'credential-expiring', 'credential ls', { shows: /customer-19/ });
});

test('a node that cannot save its renewed certificate', async (t) => {
  const cluster = await Installation.start(t);
  cluster.host(2).machine.disk.isFull = true;
  await cluster.skipDays(86);
  await followRemedy(cluster, 'node-certificate-expiring', 'machine ssh', {
    object: 'node2',
    shows: /renewal failed.*ENOSPC/,
  });
});

test('a root certificate that nears its end', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.skipDays(20 * 365 - 60);
  await followRemedy(cluster, 'ca-expiring', 'cluster ca', { ends: true });
});
