import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import { runOrThrow } from '../host/index.ts';
import { TestLab, ask, eventually } from './testing/lab.ts';
import type { TestHost } from './testing/lab.ts';
import type { PortBinding, Sandbox } from './types.ts';

/* Needs root. Two hosts behind a router. The second is behind 1:1 NAT and runs a task that listens on IPv4 only. */

const lab = new TestLab();
const publicAddress = '203.0.113.2';
const nodes: NodeAddress[] = [1, 2].map((number) => ({
  nodeId: `node${number}`,
  hostname: `host${number}`,
  addresses: [`10.77.${number}.2`],
  network: {
    number,
    vtepAddress: number === 2 ? publicAddress : '10.77.1.2',
    vtepPort: 0,
    ingressIpv4: `10.255.0.${number}`,
    ingressIpv6: `fd99::${number}`,
    ingressMac: `02:99:00:00:00:0${number}`,
  },
}));
let task = '';

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();

async function shell(networkNamespace: string, script: string): Promise<string> {
  assert.notEqual(networkNamespace, '');
  return (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;
}

function start(on: TestHost, id: string, network: string, ports: readonly PortBinding[] = []): Promise<Sandbox> {
  const defaults = { dns: { servers: [], search: [], options: [] }, extraHosts: [], sysctls: {}, hostname: id };
  return on.call('setUp', {
    ...defaults,
    containerId: id,
    containerName: id,
    mode: 'networks',
    attachments: [{ network, aliases: [] }],
    ports,
  });
}

async function restart(each: TestHost, meanwhile = ':'): Promise<void> {
  await each.kill();
  await shell(each.namespace, meanwhile);
  await each.start();
}

async function assertEchoOverIpv6(container: string, publishedPort: number): Promise<void> {
  const server = await lab.datagrams(container, 80);
  server.on('message', (message, { port, address }) => server.send(message, port, address));
  const client = await lab.datagrams(lab.client, 0, '::');
  client.send('echo', publishedPort, 'fd77:1::2');
  const [reply] = await once(client, 'message', { signal: AbortSignal.timeout(10_000) });
  assert.equal(String(reply), 'echo');
}

before(async () => {
  await lab.start(2);
  await shell(
    lab.router,
    `iptables -t nat -A PREROUTING -d ${publicAddress} -j DNAT --to 10.77.2.2
    iptables -t nat -A POSTROUTING -s 10.77.2.2 -j SNAT --to ${publicAddress}`,
  );
  const port = { targetPort: 80, publishedPort: 8080, mode: 'INGRESS', name: '', hostIp: '' } as const;
  const ports = (['TCP', 'UDP'] as const).map((protocol) => ({ ...port, protocol }));
  for (const each of lab.hosts) {
    await each.call('joinCluster', `node${each.number}`);
    await each.call('applyNodes', nodes);
    await each.call('applyPublished', [{ serviceId: 'web', name: 'web', nodeIds: ['node2'], ports }]);
  }
  task = (await start(host(2), 'task', 'ts_gwbridge')).namespacePath;
  await host(2).call('serve', 'task', 'web');
  await lab.serve(task, 80, 'ipv4', ['0.0.0.0']);
});

after(() => lab.stop());

test('a node behind 1:1 NAT takes part in the routing mesh', async () => {
  assert.equal(await ask(lab.client, '10.77.1.2', 8080), 'ipv4 10.77.9.2');
});

test('VXLAN is accepted only from addresses of members', async () => {
  await shell(lab.router, 'iptables -t nat -R POSTROUTING 1 -s 10.77.2.2 -j SNAT --to 203.0.113.99');
  await assert.rejects(ask(lab.client, '10.77.1.2', 8080, 500), /ETIMEDOUT/);
  await shell(lab.router, 'iptables -t nat -F POSTROUTING');
  assert.equal(await ask(lab.client, '10.77.1.2', 8080), 'ipv4 10.77.9.2', 'untranslated, as inside a VPC');
});

test('IPv6 clients are relayed to an IPv4-only task, and go direct once it listens on IPv6', async () => {
  assert.match(await eventually(() => ask(lab.client, 'fd77:1::2', 8080)), /^ipv4 172\./);
  await restart(host(2));
  assert.match(await eventually(() => ask(lab.client, 'fd77:2::2', 8080)), /^ipv4 172\./);
  await assertEchoOverIpv6(task, 8080);
  await lab.serve(task, 80, 'ipv6', ['::']);
  assert.equal(await ask(lab.client, 'fd77:1::2', 8080), 'ipv6 fd77:9::2');
});

test('IPv6 datagrams reach a container that has no IPv6 address', async () => {
  const { namespacePath } = await start(host(1), 'udp', 'bridge', [
    { protocol: 'udp', containerPort: 80, hostPort: 8081, hostIp: '' },
  ]);
  await assertEchoOverIpv6(namespacePath, 8081);
  await host(1).call('tearDown', 'udp');
});

test('bridge subnets avoid routed networks, and an unused default bridge yields to a new host network', async () => {
  await shell(host(1).namespace, 'ip route add 172.18.0.0/15 via 10.77.1.1');
  assert.equal((await host(1).call('createNetwork', { name: 'new' })).subnets[0]?.cidr, '172.20.0.0/16');
  await shell(host(1).namespace, 'ip address add 172.17.5.5/24 dev eth0');
  await eventually(async () =>
    assert.match(await shell(host(1).namespace, 'ip -4 -br address show ts0'), / 172\.21\.0\.1\/16/),
  );
});

test('a bridge keeps its MAC when containers leave, also one that an earlier version created', async () => {
  const { namespace } = host(1);
  const mac = (): Promise<string> => shell(namespace, 'ip link show ts0 | grep link/ether');
  const empty = await mac();
  await start(host(1), 'first', 'bridge');
  assert.equal(await mac(), empty);
  await restart(
    host(1),
    'ip link del ts0; ip link add ts0 type bridge; ip link add old address 02:00:00:00:00:01 master ts0 type veth',
  );
  await host(1).kill();
  await shell(namespace, 'ip link del old');
  const adopted = await mac();
  await host(1).start();
  assert.match(adopted, /02:00:00:00:00:01/);
});

test('bridges and running containers follow the MTU of the host', async () => {
  await shell(host(2).namespace, 'ip link set eth0 mtu 1460');
  await eventually(async () => assert.match(await shell(host(2).namespace, 'ip link show ts0'), /mtu 1460/));
  const later = await start(host(2), 'later', 'bridge');
  for (const namespace of [task, later.namespacePath])
    assert.match(await shell(namespace, 'ip link show eth0'), /mtu 1460/);
});

test('enabling forwarding does not make the host a router, also after a firewall reset', async () => {
  const inner = lab.namespace('private');
  await shell(
    host(1).namespace,
    `ip link add eth1 up type veth peer name eth0 netns ${inner}; ip address add 198.51.100.1/24 dev eth1`,
  );
  await shell(
    inner,
    'ip link set eth0 up; ip address add 198.51.100.2/24 dev eth0; ip route add default via 198.51.100.1',
  );
  await shell(lab.router, 'ip route add 198.51.100.0/24 via 10.77.1.2');
  await lab.serve(inner, 80, 'private');
  await restart(host(1), 'sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0');
  await assert.rejects(ask(lab.client, '198.51.100.2', 80, 500), /ETIMEDOUT/);
  const container = await start(host(1), 'outbound', 'bridge');
  assert.equal(await ask(container.namespacePath, '198.51.100.2', 80), 'private 198.51.100.1');
  for (const program of ['iptables', 'ip6tables']) {
    await shell(host(1).namespace, `${program} -P FORWARD ACCEPT`);
    await eventually(
      async () => assert.match(await shell(host(1).namespace, `${program} -S FORWARD`), /-P FORWARD DROP/),
      60_000,
    );
  }
  await shell(host(1).namespace, 'iptables -A TS-USER -i eth1 -j ACCEPT; iptables -A TS-USER -o eth1 -j ACCEPT');
  assert.equal(await ask(lab.client, '198.51.100.2', 80), 'private 10.77.9.2');
});
