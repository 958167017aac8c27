import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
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
