import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { Socket, createServer } from 'node:net';
import { after, before, test, type TestContext } from 'node:test';
import { openSocket, runOrThrow } from '../../host/index.ts';
import { TestLab, ask, type TestHost } from '../testing/lab.ts';
import { testNode } from '../testing/policies.ts';

/* Needs root. Two hosts, of which the second runs a task. The routing mesh is unused at first. */

const lab = new TestLab();
let task = '';

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();

async function shell(networkNamespace: string, script: string): Promise<string> {
  assert.notEqual(networkNamespace, '');
  return (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;
}

const rulesOf = ({ namespace }: TestHost): Promise<string> =>
  shell(
    namespace,
    '{ iptables -t mangle -S; ip6tables -t mangle -S; ip rule; ip -6 rule; nft list table inet tallship-timeouts || :; } | sort',
  );

async function publish(publishedPorts: readonly number[]): Promise<void> {
  const services = publishedPorts.map((publishedPort) => ({
    serviceId: 'web',
    name: 'web',
    nodeIds: ['node2'],
    ports: [{ protocol: 'TCP', targetPort: 80, publishedPort, mode: 'INGRESS', name: '', hostIp: '' } as const],
  }));
  await Promise.all(lab.hosts.map((each) => each.call('applyPublished', services)));
}

/** Connects to the task through the first host in both families. The result checks that the connections still work. */
async function connectThroughMesh(t: TestContext): Promise<() => Promise<void>> {
  const descriptorIn = (namespace: string, address: string, port: number): number =>
    openSocket({ namespace, protocol: 'tcp', address, port }).descriptor;
  const clients = Object.entries({ '0.0.0.0': '10.77.1.2', '::': 'fd77:1::2' }).map(([any, address]) => {
    const server = createServer((socket) => socket.on('error', () => undefined).pipe(socket));
    server.listen({ fd: descriptorIn(task, any, 80) });
    const client = new Socket({ fd: descriptorIn(lab.client, any, 0), readable: true, writable: true });
    t.after(() => void (server.close(), client.resetAndDestroy()));
    return client.connect(8080, address);
  });
  const echo = async (): Promise<void> => {
    for (const client of clients) {
      client.write('?');
      await once(client, 'data', { signal: AbortSignal.timeout(20_000) });
    }
  };
  await echo();
  return echo;
}

before(async () => {
  await lab.start(2);
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', [1, 2].map(testNode))));
  const sandbox = await host(2).call('setUp', {
    containerId: 'task',
    containerName: 'task',
    hostname: 'task',
    mode: 'networks',
    attachments: [{ network: 'ts_gwbridge', aliases: [] }],
    ports: [],
    dns: { servers: [], search: [], options: [] },
    extraHosts: [],
    sysctls: {},
  });
  task = sandbox.namespacePath;
  await host(2).call('serve', 'task', 'web');
});

after(() => lab.stop());

test('without a published port, nodes reach each other’s mesh addresses with no routing rule', async () => {
  await host(1).kill();
  await host(1).start();
  assert.doesNotMatch(await rulesOf(host(1)), /^11\d:|-A (OUTPUT|POSTROUTING)/m);
  await lab.serve(host(2).namespace, 81, 'host');
  assert.equal(await ask(host(1).namespace, '10.255.0.2', 81), 'host 10.255.0.1');
  assert.equal(await ask(host(1).namespace, 'fd99::2', 81), 'host fd99::1');
  assert.deepEqual((await host(1).call('observe')).differences, []);
});

test('a container reaches neither the host’s loopback nor a VXLAN port', async (t) => {
  const via = await shell(task, 'ip route show default | cut -d" " -f2-5');
  await shell(task, `sysctl -qw net.ipv4.conf.all.route_localnet=1; ip route add table local 127.0.0.9 ${via}`);
  t.after(() => shell(task, 'ip route del table local 127.0.0.9'));
  await lab.serve(host(2).namespace, 82, 'loopback', ['127.0.0.9']);
  await assert.rejects(ask(task, '127.0.0.9', 82, 200), /ETIMEDOUT/);
  assert.match(await shell(host(2).namespace, 'iptables -t mangle -vS TS-LOOPBACK'), /-c [1-9]/);
  for (const [any, address] of Object.entries({ '0.0.0.0': '10.77.9.2', '::': 'fd77:9::2' })) {
    const [tunnel, other] = [await lab.datagrams(lab.client, 4789, any), await lab.datagrams(lab.client, 4788, any)];
    const sender = await lab.datagrams(task, 0, any);
    let forged = 0;
    tunnel.on('message', () => forged++);
    for (const port of [4789, 4788]) sender.send('?', port, address);
    await once(other, 'message', { signal: AbortSignal.timeout(20_000) });
    assert.equal(forged, 0);
    const program = any === '::' ? 'ip6tables' : 'iptables';
    assert.match(await shell(host(2).namespace, `${program} -t mangle -vS TS-FORGED`), /-c 1 /);
  }
});

test('a container’s MSS is clamped to the route that its connection takes', async () => {
  await shell(
    host(2).namespace,
    'ip route add 10.77.9.2 via 10.77.2.1 mtu 1300; ip route add fd77:9::2 via fd77:2::1 mtu 1300',
  );
  await lab.serve(lab.client, 83, 'outside');
  for (const [program, address, mss] of [
    ['iptables', '10.77.9.2', 1260],
    ['ip6tables', 'fd77:9::2', 1240],
  ] as const) {
    await shell(lab.client, `${program} -A INPUT -p tcp --dport 83 --syn -m tcpmss ! --mss ${mss} -j REJECT`);
    assert.match(await ask(task, address, 83), /^outside /);
  }
});

test('connections through the mesh outlive the last published port, and a restart of the agents', async (t) => {
  t.after(() => publish([]));
  await publish([8080]);
  assert.equal(await shell(host(1).namespace, 'ip route show dev ts-ingress'), '');
  const echo = await connectThroughMesh(t);
  await publish([]);
  await echo();
  await Promise.all(lab.hosts.map((each) => each.kill().then(() => each.start())));
  await echo();
});

test('each port of a range reaches its own target through the mesh, shifted or not', async (t) => {
  t.after(() => publish([]));
  const common = { protocol: 'TCP', mode: 'INGRESS', name: '', hostIp: '', targetPort: 5000, count: 1000 } as const;
  const ports = [5000, 20_000].map((publishedPort) => ({ ...common, publishedPort }));
  const services = [{ serviceId: 'web', name: 'web', nodeIds: ['node2'], ports }];
  await Promise.all(lab.hosts.map((each) => each.call('applyPublished', services)));
  for (const offset of [0, 7, 999]) {
    await lab.serve(task, 5000 + offset, `offset${offset}`);
    for (const address of ['10.77.1.2', 'fd77:1::2', '10.77.2.2', 'fd77:2::2']) {
      for (const first of [5000, 20_000])
        assert.match(
          await ask(lab.client, address, first + offset),
          new RegExp(`^offset${offset} (10.77.9.2|fd77:9::2)$`),
        );
    }
  }
  await assert.rejects(ask(lab.client, '10.77.1.2', 21_000), /ECONNREFUSED/);
  assert.equal(await shell(host(1).namespace, 'iptables -t nat -S TS-PORTS | grep -c DNAT'), '2\n');
  const { publishedPorts } = await host(2).call('observe');
  const targets = publishedPorts.find(({ port }) => port === 20_007)?.targets;
  assert.deepEqual(
    targets?.map((target) => target.replace(/.*:/, '')),
    ['5007', '5007'],
  );
  // The previous release reads this record after a rollback.
  const record = readFileSync(`${lab.directory}/host2/run/cluster/cluster.json`, 'utf8');
  assert.ok(record.includes('"publishedPort":20999') && !record.includes('"count"'));
});

test('the rules of an earlier version are replaced under open connections', async (t) => {
  await publish([8080]);
  const echo = await connectThroughMesh(t);
  const current = await rulesOf(host(2));
  await host(2).kill();
  const record = `${lab.directory}/host2/run/cluster/cluster.json`;
  writeFileSync(record, readFileSync(record, 'utf8').replace(',"usesMesh":true', ''));
  await shell(
    host(2).namespace,
    `for program in iptables ip6tables; do
      for chain in PREROUTING FORWARD OUTPUT POSTROUTING; do $program -t mangle -F $chain; done
      for jump in 'PREROUTING -j TS-ARRIVE' 'PREROUTING -j TS-RETURN' 'OUTPUT -j TS-RETURN' 'POSTROUTING -j TS-TUNNEL'; do
        $program -t mangle -A $jump
      done
    done
    nft 'flush table inet tallship-timeouts; delete chain inet tallship-timeouts first'
    nft 'table inet tallship-timeouts { chain assign { type filter hook postrouting priority 0; ct state new ct timeout set "published"; }; }'`,
  );
  await host(2).start();
  assert.equal(await rulesOf(host(2)), current);
  await echo();
  assert.deepEqual(await host(2).call('warnings'), []);
});
