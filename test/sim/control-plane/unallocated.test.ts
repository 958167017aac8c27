/** A command does not succeed while its service waits for a port or an address, even if no task does. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { startDomainCluster, type DomainCluster } from './domain-cluster.ts';

const labels = ['domain=t.test', 'domain.port=8000', 'domain.https=off'].map((one) => `--label-add tallship.${one}`);
const addDomain = `service update ${labels.join(' ')} tiny_hog`;
const full = 'network tiny_default has no free address: all 5 of 10.77.0.0/29 are in use; replace the network';

/** Deploys a stack on a network with five addresses. */
async function start(t: TestContext, services: object, version = formatVersion): Promise<DomainCluster> {
  const site = await startDomainCluster(t);
  await site.cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
  const file = { services, networks: { default: { ipam: { config: [{ subnet: '10.77.0.0/29' }] } } } };
  assert.match(await site.run('stack deploy --no-resolve-image -c - tiny', JSON.stringify(file)), /^0 /);
  return site;
}

function assertFails(output: string, cause: string): void {
  assert.match(output, /^1 /);
  assert.ok(output.split('tsctl: ')[1]?.includes(cause), output);
}

for (const version of [5, formatVersion])
  test(`a new domain fails its command until its proxies have addresses, at version ${version}`, async (t) => {
    const { run } = await start(t, { hog: { image: 'web', deploy: { replicas: 4 } } }, version);
    const output = await run(addDomain);
    assertFails(output, `its domain's proxy on node1, node2 waits for an address; ${full}`);
    assert.match(output, /needs 7 addresses .* but has 5/);
    assert.doesNotMatch(output, /t\.test -> /);
    for (const line of ['service scale tiny_hog=3', 'stack start -p tiny'])
      assertFails(await run(line), `its domain's proxy on node2 waits for an address; ${full}`);
    assert.match(await run('service scale tiny_hog=2'), /^0 /);
  });

test('a command succeeds if room is freed while it waits', async (t) => {
  const { run, cluster, service } = await start(t, {
    hog: { image: 'web' },
    other: { image: 'web', deploy: { replicas: 2 } },
  });
  const { id } = service('tiny_other');
  cluster.clock.after(8000, () => void cluster.store.update((tx) => tx.patch('SERVICE', id, { removing: true })));
  assert.match(await run(addDomain), /^0 [^]*t\.test -> tiny_hog/);
  assert.equal(cluster.store.view().withIdPrefix('ENDPOINT', 'ingress.').length, 2);
});

test('waiting proxies do not take the addresses of replicas that all crash at once', async (t) => {
  const { run, cluster } = await start(t, { hog: { image: 'web', deploy: { replicas: 4 } } });
  assert.match(await run(`${addDomain} --detach`), /^0 /);
  for (const agent of cluster.agents)
    for (const { status } of agent.running()) agent.containers.exit(status.containerId, 1);
  await cluster.clock.advance(30_000);
  assert.equal(cluster.agents.flatMap((agent) => agent.running()).length, 4);
});

test('a new virtual IP fails its command on a full network', async (t) => {
  const { run } = await start(t, { hog: { image: 'web', deploy: { replicas: 5, endpoint_mode: 'dnsrr' } } });
  assert.match(await run('service scale tiny_hog=3'), /^0 /);
  assert.match(await run('service create --no-resolve-image --name other --network tiny_default web'), /^0 /);
  assertFails(await run('service update --endpoint-mode vip tiny_hog'), `its virtual IP waits for an address; ${full}`);
});

test('a new port fails its command if all dynamic ports are in use', async (t) => {
  const { run } = await start(t, { hog: { image: 'web', ports: ['30000-32767:30000-32767'] }, web: { image: 'web' } });
  assertFails(await run('service update --publish-add 80 tiny_web'), 'all ports from 30000 to 32767 are in use');
});

test('a deploy that prunes only a network fails if a new port stays unallocated', async (t) => {
  const { run } = await start(t, { hog: { image: 'web', ports: ['30000-32767:30000-32767'] } });
  const deploy = (file: object): Promise<string> =>
    run('stack deploy --no-resolve-image --prune -c - shop', JSON.stringify(file));
  const web = { image: 'web' };
  assert.match(await deploy({ services: { web } }), /^0 /);
  assert.match(await run('network create --driver overlay --label com.docker.stack.namespace=shop shop_old'), /^0 /);
  assertFails(
    await deploy({ services: { web: { ...web, ports: ['80'] } } }),
    'all ports from 30000 to 32767 are in use',
  );
});

test('a deploy that prunes a service needs a new port too, and can get one that the service frees', async (t) => {
  const { run } = await start(t, { hog: { image: 'web', ports: ['30001-32767:30001-32767'] } });
  const deploy = (services: object): Promise<string> =>
    run('stack deploy --no-resolve-image --prune -c - shop', JSON.stringify({ services }));
  const web = { image: 'web' };
  assert.match(await deploy({ web, old: { ...web, ports: ['80'] } }), /^0 /);
  assert.match(await deploy({ web: { ...web, ports: ['80'] }, other: web }), /^0 /);
  assertFails(await deploy({ web: { ...web, ports: ['80', '81'] } }), 'all ports from 30000 to 32767 are in use');
});

test('a detached deploy that prunes a service last fails if a new port stays unallocated', async (t) => {
  const { run } = await start(t, { hog: { image: 'web', ports: ['30000-32767:30000-32767'] } });
  const deploy = (services: object, flags = ''): Promise<string> =>
    run(`stack deploy --no-resolve-image --prune ${flags}-c - shop`, JSON.stringify({ services }));
  const web = { image: 'web' };
  assert.match(await deploy({ web, app: web, old: web }), /^0 /);
  assert.match(await deploy({ web: { ...web, ports: ['80'] }, app: { image: 'web2' } }, '--detach '), /^0 /);
  assertFails(await run('stack wait shop'), 'all ports from 30000 to 32767 are in use');
});

test('the advice for a full network names a fixed address that must move', async (t) => {
  const db = { image: 'web', networks: { default: { ipv4_address: '10.77.0.6' } } };
  const { run } = await start(t, { db, hog: { image: 'web' } });
  assert.match(
    await run('service scale tiny_hog=9'),
    /the ipv4_address of service tiny_db must move to the new subnet/,
  );
});
