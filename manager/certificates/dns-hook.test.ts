import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { after, before, describe, it, type TestContext } from 'node:test';
import { AppError } from '../../proto/rpc/index.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { asHolder } from '../testing/guarded.ts';
import { DnsHook } from './index.ts';
import { DnsProvider } from './testing/dns-provider.ts';
import { Internet } from './testing/internet.ts';
import { callContext, Leader, until } from './testing/leader.ts';
import { route } from './testing/services.ts';

const skip = skipUnless(process.getuid?.() === 0 && findProgram('pebble'), 'needs root and pebble');

describe('DNS-01, with Pebble and pebble-challtestsrv', { skip }, () => {
  if (!inOwnMounts(import.meta.filename)) return;
  const [internet, provider] = [new Internet(), new DnsProvider()];
  before(() => Promise.all([internet.start(), provider.start()]));
  after(() => Promise.all([internet.stop(), provider.stop()]));

  /** No domain has an address, as in a private network, and no proxy runs. */
  async function start(t: TestContext): Promise<Leader> {
    provider.reset();
    internet.withoutTxt.clear();
    internet.onTxtWithheld = undefined;
    const leader = await Leader.start(t, internet, provider.steps);
    Object.assign(leader, { isServing: false, speed: 3 });
    await leader.configure({ acmeDnsHook: 'dns' });
    return leader;
  }

  const finished = ({ store }: Leader): Promise<void> =>
    until('the records are removed', () => store.view().count('ISSUANCE') === 0);

  it("certifies a domain and its wildcard at once, after the zone's own server has both values", async (t) => {
    const leader = await start(t);
    const [hosts, name] = [['app.shop.test', '*.app.shop.test'], '_acme-challenge.app.shop.test'];
    for (const server of ['cache', 'zone', 'outside'] as const) internet.withoutTxt.add(server);
    let polls = 0;
    internet.onTxtWithheld = () => (polls += 1);
    await route(leader.store, 'web', hosts.join());
    await until('the leader polls', () => provider.runs.length === 2 && polls > 4);
    assert.deepEqual([internet.count('/chalZ'), (await provider.records(name)).length], [0, 2]);
    for (const server of ['zone', 'outside'] as const) internet.withoutTxt.delete(server);
    for (const host of hosts)
      assert.equal(new X509Certificate((await leader.certificate(host)).chain).subjectAltName, `DNS:${host}`);
    await finished(leader);
    assert.deepEqual(await provider.records(name), []);
    assert.equal(leader.status('*.app.shop.test').state, 'valid');
  });

  it('uses the hook only in its zones', async (t) => {
    const leader = await start(t);
    leader.isServing = true;
    await leader.configure({ acmeDnsZones: ['lan.shop.test'] });
    internet.zone.set('plan.shop.test', ['127.0.0.2']);
    await route(leader.store, 'web', 'lan.shop.test,plan.shop.test,*.plan.shop.test');
    for (const host of ['lan.shop.test', 'plan.shop.test']) await leader.certificate(host);
    await finished(leader);
    assert.deepEqual(provider.runs, [
      'h2 add _acme-challenge.lan.shop.test',
      'h2 remove _acme-challenge.lan.shop.test',
    ]);
    assert.match(leader.status('*.plan.shop.test').error, /needs a DNS hook for its zone/);
  });

  it('follows a CNAME to another zone, but not a wildcard CNAME', async (t) => {
    const leader = await start(t);
    await provider.setAlias('_acme-challenge.far.shop.test', 'far.acme.test');
    await route(leader.store, 'web', 'far.shop.test,*.aliased.shop.test');
    for (const host of ['far.shop.test', '*.aliased.shop.test']) await leader.certificate(host);
    const added = provider.runs.filter((run) => run.includes(' add ')).toSorted();
    assert.deepEqual(added, ['h2 add _acme-challenge.aliased.shop.test', 'h2 add far.acme.test']);
  });

  it('continues after an election on another manager, which also removes the record', async (t) => {
    const leader = await start(t);
    const [host, name] = ['moved.shop.test', '_acme-challenge.moved.shop.test'];
    internet.withoutTxt.add('zone');
    await route(leader.store, 'web', host);
    await until('the record is added', () => provider.runs.length > 0);
    const { orderKey } = leader.store.view().get('ISSUANCE', host) ?? assert.fail();
    provider.obstacles.set('h2', new AppError('nodeDisconnected', 'node h2 is not connected'));
    await leader.elect();
    internet.withoutTxt.clear();
    assert.equal((await leader.certificate(host)).key, orderKey);
    await finished(leader);
    assert.deepEqual([provider.runs.at(-1), await provider.records(name)], [`h3 remove ${name}`, []]);
  });

  it('removes the record of a domain that is removed in the middle of its order', async (t) => {
    const leader = await start(t);
    internet.withoutTxt.add('zone');
    await route(leader.store, 'web', 'gone.shop.test');
    await until('the record is added', () => provider.runs.length > 0);
    await leader.store.update((tx) => tx.remove('SERVICE', 'web'));
    await leader.elect();
    await finished(leader);
    assert.deepEqual(await provider.records('_acme-challenge.gone.shop.test'), []);
  });

  it('asks the authority although the leader never sees the record, and reports both findings', async (t) => {
    const leader = await start(t);
    const [host, name] = ['split.shop.test', '_acme-challenge.split.shop.test'];
    // Each poll that finds nothing takes a minute.
    internet.onTxtWithheld = () => leader.skip(60_000);
    internet.withoutTxt.add('zone').add('outside');
    await route(leader.store, 'web', host);
    const error = await leader.error(host);
    internet.withoutTxt.delete('outside');
    assert.match(error, /^the name server 127.0.0.53 does not have the new TXT record _acme\S+; the authority refused/);
    await until('the record is removed', () => leader.store.view().get('ISSUANCE', host)?.txtRecords.length === 0);
    await leader.elect(leader.clock.now() + 120_000);
    await leader.certificate(host);
    await finished(leader);
    assert.deepEqual(
      provider.runs,
      ['add', 'remove', 'add', 'remove'].map((action) => `h2 ${action} ${name}`),
    );
  });

  it("gives the hook's message only to administrators, and gets the certificate if only the removal fails", async (t) => {
    const leader = await start(t);
    const host = 'broken.shop.test';
    const hookError = 'hook dns exited with code 1: invalid token s3cret';
    provider.failures.set('add', hookError).set('remove', hookError);
    await route(leader.store, 'web', host);
    const error = `hook dns failed to add the TXT record _acme-challenge.${host} on h2`;
    assert.equal(await leader.error(host), error);
    const { api } = leader;
    assert.equal((await api.RenewCertificate({ domain: host, force: false }, callContext)).hookError, hookError);
    assert.match(JSON.stringify(await api.ListCertificates({}, callContext)), /s3cret/);
    const reader = await asHolder({ Certificates: api }, leader.store, { role: 'read-only' });
    const visible = JSON.stringify([await reader.Certificates.ListCertificates({}, callContext), leader.status(host)]);
    assert.deepEqual([visible.split(error).length - 1, visible.includes('s3cret')], [2, false]);
    provider.failures.delete('add');
    assert.equal((await api.RenewCertificate({ domain: host, force: false }, callContext)).state, 'valid');
    await finished(leader);
    assert.equal(provider.runs.filter((run) => run.includes(' remove ')).length, 3);
  });

  it('names the managers that cannot run the hook', async (t) => {
    const leader = await start(t);
    const hook = new DnsHook({ store: leader.store, clock: leader.clock, hookSteps: provider.steps });
    provider.obstacles.set('h2', 'it has no hook');
    assert.deepEqual(await hook.check('dns', callContext.signal), ['hook dns cannot run on h2: it has no hook']);
    provider.obstacles.set('h3', new AppError('nodeDisconnected', 'it is not connected'));
    const message = 'no manager can run hook dns (h2: it has no hook; h3: it is not connected)';
    await assert.rejects(hook.check('dns', callContext.signal), { message });
    await route(leader.store, 'web', 'none.shop.test');
    assert.equal(await leader.error('none.shop.test'), message);
  });
});
