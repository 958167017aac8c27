import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { run, runOrThrow } from '../../host/index.ts';
import { readDropCounters, risenCounters } from '../diagnostics/drop-counters.ts';
import { TestLab, ask, eventually } from '../testing/lab.ts';
import { testNetwork, testNode, testPolicy, testRequest, testState, testTask } from '../testing/policies.ts';

/*
 * Needs root. One host, and a machine outside. Network 1 has IPv6, network 2 has none, network 3 is internal, and network 4 has Swarm's
 * layout. hosts.test.ts and policy/policies.test.ts cover what both layouts share.
 */

const lab = new TestLab();
const host = () => lab.hosts[0] ?? assert.fail();
const sh = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout.trim();
const pings = async (networkNamespace: string, address: string, ...options: string[]): Promise<boolean> =>
  (await run('busybox', ['ping', '-c1', '-W1', ...options, address], { networkNamespace })).code === 0;

const networks = [
  testNetwork(1),
  { ...testNetwork(2), subnets: testNetwork(2).subnets.slice(0, 1) },
  { ...testNetwork(3), spec: { ...testNetwork(3).spec, internal: true } },
  { ...testNetwork(4), singleInterface: false },
];
const taskOn = (network: number, number: number) => ({
  ...testTask('web', { host: 1, number, network }),
  ...(network === 2 && { ipv6: '' }),
});
const service = { id: 'web', name: 'web', aliases: [], mode: 'VIP' as const, ipv4: '10.1.0.2', ipv6: '' };

/** Starts a container on some networks, and publishes its port 80 as 8000 + `number` unless its network is internal. */
async function start(number: number, numbers: readonly number[], change: object = {}): Promise<string> {
  const attachments = numbers.flatMap((one) => testRequest(taskOn(one, number), `net${one}`).attachments);
  const ports = (['tcp', 'udp'] as const).map((protocol) => ({
    protocol,
    containerPort: 80,
    hostPort: 8000 + number,
    hostIp: '',
  }));
  const own = { containerId: `c${number}`, attachments, ports: numbers.join() === '3' ? [] : ports };
  return (await host().call('setUp', { ...testRequest(taskOn(1, number)), ...own, ...change })).namespacePath;
}

async function outerAddressOf(containerId: string, family: 'ipv4' | 'ipv6'): Promise<string> {
  const bridge = (await host().call('listNetworks')).find(({ name }) => name === 'ts_gwbridge');
  return bridge?.containers.find(({ id }) => id === containerId)?.endpoint[family].split('/')[0] ?? '';
}

let [dual, plain] = ['', ''];

before(async () => {
  await lab.start(1);
  await host().call('applyNodes', [testNode(1)]);
  for (const network of networks) {
    const isFirst = network.id === 'net1';
    const state = testState(network.id, isFirst ? [taskOn(1, 11)] : []);
    await host().call('applyNetwork', network, { ...state, services: isFirst ? [service] : [] });
  }
  [dual, plain] = [await start(11, [1]), await start(12, [2])];
  await lab.serve(dual, 80, 'dual', ['10.1.0.11', 'fd01::11']);
  await lab.serve(plain, 80, 'plain');
  await lab.serve(lab.client, 80, 'outside');
  await lab.serve(host().namespace, 81, 'host');
});

after(() => lab.stop());

test('a container has one interface, which has its default route and its published ports', async () => {
  assert.deepEqual((await sh(dual, 'ip -br link')).match(/^\w+/gm), ['lo', 'eth0']);
  assert.match(await sh(dual, 'ip route get 192.0.2.1'), /via 10\.1\.0\.1 dev eth0 src 10\.1\.0\.11 /);
  assert.equal(await ask(lab.client, '10.77.1.2', 8011), 'dual 10.77.9.2');
  assert.equal(await ask(lab.client, 'fd77:1::2', 8011), 'dual fd77:9::2');
  assert.equal(await ask(dual, '10.77.9.2', 80), 'outside 10.77.1.2');
  assert.equal(await ask(dual, 'fd77:9::2', 80), 'outside fd77:1::2');
  assert.deepEqual((await host().call('observe')).differences, []);
});

test("no two of the host's interfaces share a MAC address, which cloud-init would refuse", async () => {
  const links = (await sh(host().namespace, 'ip -br link')).split('\n').map((line) => line.split(/\s+/));
  assert.equal(links.filter(([name]) => name?.startsWith('ts_gw-')).length, 2);
  assert.equal(new Set(links.map(([, , mac]) => mac)).size, links.length);
});

test('the gateway address stands for the host, which has no route to the subnet', async () => {
  assert.equal(await ask(host().namespace, '127.0.0.1', 8011), 'dual 10.1.0.1');
  for (const from of [dual, plain]) assert.equal(await ask(from, '10.77.1.2', 8011), 'dual 10.1.0.1');
  for (const address of ['10.1.0.1', 'fd01::1', '10.77.1.2', '172.18.0.1'])
    assert.match(await ask(dual, address, 81), /^host /, address);
  assert.doesNotMatch(await sh(host().namespace, 'ip route show table all'), /10\.1\.0\.|fd01:/);
});

test('a network without IPv6 still serves IPv6 clients, and reaches IPv6 hosts', async () => {
  assert.equal(await ask(lab.client, 'fd77:1::2', 8012), 'plain fd77:9::2');
  assert.equal(await ask(plain, 'fd77:9::2', 80), 'outside fd77:1::2');
  await lab.serve(await start(13, [2]), 80, 'only IPv4', ['0.0.0.0']);
  assert.equal(await ask(lab.client, 'fd77:1::2', 8013), 'only IPv4 10.2.0.1');
});

for (const network of [2, 4])
  test(`a container on network ${network} can turn IPv6 off`, async () => {
    const attachments = testRequest({ ...taskOn(network, 20 + network), ipv6: '' }, `net${network}`).attachments;
    const path = await start(20 + network, [], { attachments, sysctls: { 'net.ipv6.conf.all.disable_ipv6': '1' } });
    assert.equal(await ask(path, '10.77.9.2', 80), 'outside 10.77.1.2');
  });

test('a network whose MTU is too small for IPv6 works without it', async () => {
  const spec = { ...testNetwork(5).spec, driverOptions: { mtu: '1200' } };
  await host().call(
    'applyNetwork',
    { ...testNetwork(5), spec, subnets: testNetwork(5).subnets.slice(0, 1) },
    testState('net5', []),
  );
  const path = await start(25, [], { attachments: testRequest({ ...taskOn(5, 25), ipv6: '' }, 'net5').attachments });
  await lab.serve(path, 80, 'small'.repeat(1000), ['0.0.0.0']);
  for (const address of ['10.77.1.2', 'fd77:1::2'])
    assert.match(await ask(lab.client, address, 8025), /^(small){1000} /);
  assert.deepEqual((await host().call('observe')).differences, []);
});

test('the gateway connects no two containers, and an internal network has none', async () => {
  const outer = await outerAddressOf('c11', 'ipv4');
  const [neighbour, internal, swarm] = [await start(14, [1]), await start(15, [3]), await start(16, [4])];
  assert.ok(await pings(host().namespace, outer));
  assert.ok(await pings(neighbour, '10.1.0.11'));
  await sh(neighbour, 'ip route add 10.1.0.11 via 10.1.0.1');
  // The bridge also hands the gateway the frames for its ports' own MAC addresses.
  const devious = await start(26, [1]);
  const ports = await sh(`${lab.directory}/host1/run/namespaces/overlay-net1`, 'ip -br link show type veth master br0');
  await sh(devious, `ip neighbour replace 10.1.0.11 dev eth0 lladdr ${/\S\S(:\S\S){5}/.exec(ports)?.[0]}`);
  await sh(internal, 'ip route add default via 10.3.0.1');
  const attempts = [neighbour, devious, plain, internal, swarm].flatMap((from) =>
    ['10.1.0.11', outer].map((to) => pings(from, to)),
  );
  assert.deepEqual(await Promise.all([...attempts, pings(internal, '10.77.9.2')]), Array(11).fill(false));
});

test('published ports follow the default route of a container on several networks', async () => {
  const attachments = [3, 4, 2, 1].flatMap((one) =>
    testRequest(taskOn(one, 17), `net${one}`).attachments.map((own) => ({
      ...own,
      gatewayPriority: one === 1 ? 5 : 0,
    })),
  );
  const path = await start(17, [], { attachments });
  await lab.serve(path, 80, 'many');
  const works = async (gateway: string): Promise<void> => {
    assert.equal(await ask(lab.client, '10.77.1.2', 8017), 'many 10.77.9.2');
    assert.equal(await ask(host().namespace, '127.0.0.1', 8017), `many ${gateway}`);
    for (const address of ['10.2.0.1', '172.18.0.1']) assert.match(await ask(path, address, 81), /^host /);
  };
  await works('10.1.0.1');
  await host().call('disconnect', 'c17', 'net1');
  await works('10.2.0.1');
});

test("the first address of a container's hostname is the one that gets its published ports", async () => {
  // Network 2 is listed last, after one that is internal or has a lower priority.
  for (const [number, first, priority] of [
    [31, 3, 0],
    [32, 1, 5],
  ] as const) {
    const attachments = [first, 2].flatMap((one) =>
      testRequest(taskOn(one, number), `net${one}`).attachments.map((own) => ({
        ...own,
        gatewayPriority: one === 2 ? priority : 0,
      })),
    );
    const ports = [{ protocol: 'tcp', containerPort: 80, hostPort: 8000 + number, hostIp: '' }] as const;
    const request = { ...testRequest(taskOn(2, number)), hostname: 'self', attachments, ports };
    const { namespacePath, hosts } = await host().call('setUp', request);
    await lab.serve(namespacePath, 80, 'self', [/^(\S+)\tself$/m.exec(hosts)?.[1] ?? assert.fail(hosts)]);
    assert.equal(await ask(lab.client, host().address, 8000 + number), 'self 10.77.9.2');
    await host().call('tearDown', request.containerId);
  }
});

for (const [address, target, any] of [
  ['10.77.1.2', '10.77.9.2', '0.0.0.0'],
  ['fd77:1::2', 'fd77:9::2', '::'],
] as const)
  test(`ICMP errors and fragments pass the gateway in both directions, with ${address}`, async () => {
    const signal = AbortSignal.timeout(20_000);
    const isRefused = async (from: string, to: string, port: number): Promise<void> => {
      const socket = await lab.datagrams(from, 0, any);
      socket.connect(port, to, () => socket.send('?'));
      assert.equal((await once(socket, 'error', { signal }))[0].code, 'ECONNREFUSED');
    };
    // Over IPv6, a relay listens on the published port in the program's place.
    if (any === '::') await isRefused(host().namespace, await outerAddressOf('c12', 'ipv6'), 9);
    else await isRefused(lab.client, address, 8012);
    await isRefused(plain, target, 9);
    const [server, client] = [await lab.datagrams(dual, 80, any), await lab.datagrams(lab.client, 0, any)];
    server.on('message', (message, from) => server.send(message, from.port, from.address));
    client.send(Buffer.alloc(4000, 7), 8011, address);
    assert.deepEqual((await once(client, 'message', { signal }))[0], Buffer.alloc(4000, 7));
    await sh(lab.router, 'ip link set h9 mtu 1400');
    await eventually(async () => {
      server.send(Buffer.alloc(1450), 9, target);
      assert.match(await sh(dual, `ip route get ${target}`), /mtu 1400/);
    });
    await sh(lab.router, 'ip link set h9 mtu 1500');
  });

for (const [header, field, address, outside, gateway, any] of [
  ['ip', 'ttl', '10.77.1.2', '10.77.1.1', '10.1.0.1', '0.0.0.0'],
  ['ip6', 'hoplimit', 'fd77:1::2', 'fd77:1::1', 'fd01::1', '::'],
] as const)
  test(`only the host is a hop between a container and ${outside}`, async () => {
    /** Sends a datagram with a hop limit, and waits until it arrives with the expected one. */
    const arrives = async (from: string, to: readonly [string, string, number], sent: number, expected: number) => {
      const [namespace, target, port] = to;
      const rule = `udp dport { 80, 82 } ${header} ${field} ${expected} counter`;
      await sh(namespace, `nft 'table inet hops { chain in { type filter hook input priority 0; ${rule}; }; }'`);
      const setLimit = `udp dport ${port} ${header} ${field} set ${sent}`;
      await sh(from, `nft 'table inet hops { chain out { type filter hook output priority 0; ${setLimit}; }; }'`);
      const socket = await lab.datagrams(from, 0, any);
      await eventually(async () => {
        socket.send('?', port, target);
        assert.match(await sh(namespace, 'nft list table inet hops'), /packets [1-9]/, `${sent} to ${target}`);
      }, 5000);
      for (const each of [from, namespace]) await sh(each, 'nft delete table inet hops');
    };
    for (const limit of [2, 64, 255]) {
      await arrives(dual, [lab.router, outside, 82], limit, limit - 1);
      await arrives(lab.router, [dual, address, 8011], limit, limit - 1);
    }
    for (const limit of [1, 255]) await arrives(dual, [host().namespace, gateway, 82], limit, limit);
    // The datagrams above have used up the rate limit of ICMP errors.
    for (const each of [host().namespace, lab.router])
      await sh(each, 'sysctl -w net.ipv4.icmp_ratelimit=0 net.ipv6.icmp.ratelimit=0');
    const route = await sh(dual, `busybox traceroute -n -q1 -m3 ${outside}`);
    assert.deepEqual(route.match(/(?<=^ *\d+ +)\S+/gm), [gateway, outside]);
  });

test("the host's counters, which a trace reads, name a hop limit that has run out", async () => {
  const before = await readDropCounters(host().namespace, true);
  const socket = await lab.datagrams(lab.router, 0);
  socket.setTTL(1);
  await eventually(async () => {
    socket.send('?', 8011, '10.77.1.2');
    const [drop] = risenCounters(before, await readDropCounters(host().namespace, true));
    assert.match(drop?.cause ?? '', /^a hop limit/);
  }, 5000);
});

test("a network's subnet may be that of the host's own interface", async () => {
  const network = { ...testNetwork(7), subnets: [{ cidr: '10.77.1.0/24', gateway: '10.77.1.1', range: '' }] };
  // The container has the host's address, and the gateway has that of the host's router.
  const task = { ...taskOn(7, 2), ipv4: host().address, ipv6: '' };
  await host().call('applyNetwork', network, testState('net7', [task]));
  const box = await start(27, [], { attachments: testRequest(task, 'net7').attachments });
  await lab.serve(box, 80, 'twin', [task.ipv4]);
  assert.equal(await ask(lab.client, host().address, 8027), 'twin 10.77.9.2');
  assert.equal(await ask(box, '10.77.9.2', 80), 'outside 10.77.1.2');
  assert.match(await ask(box, '10.77.1.1', 81), /^host /);
});

test("with Swarm's layout, a published port does not lead to the container's address on its network", async () => {
  await lab.serve(await start(28, [4]), 80, 'own', ['10.4.0.28']);
  await assert.rejects(ask(lab.client, host().address, 8028), /ECONNREFUSED/);
});

test('what a container forwards reaches virtual IPs and the outside, also beside a policy', async (t) => {
  const [vpn, client] = [await start(18, [1], { sysctls: { 'net.ipv4.ip_forward': '1' } }), lab.namespace('roaming')];
  await sh(
    vpn,
    `ip link add tunnel up type veth peer name tunnel netns ${client}; ip address add 10.8.0.1/24 dev tunnel
    iptables -t nat -A POSTROUTING -s 10.8.0.0/24 -o eth0 -j MASQUERADE`,
  );
  await sh(client, 'ip link set tunnel up; ip address add 10.8.0.2/24 dev tunnel; ip route add default via 10.8.0.1');
  const apply = (endpoints: Parameters<typeof testState>[1]): Promise<unknown> =>
    host().call('applyNetwork', testNetwork(1), { ...testState('net1', endpoints), services: [service] });
  t.after(() => apply([taskOn(1, 11)]));
  for (const guard of [{}, { policy: testPolicy({ from: ['vpn'] }) }]) {
    await apply([{ ...taskOn(1, 11), ...guard }, testTask('vpn', { host: 1, number: 18 })]);
    assert.equal(await ask(client, '10.1.0.2', 80), 'dual 10.1.0.18');
    assert.equal(await ask(client, '10.77.9.2', 80), 'outside 10.77.1.2');
  }
});

test('a container is reached at once at the address of one that had another MAC address', async () => {
  for (const mac of ['02:00:00:00:00:01', '02:00:00:00:00:02']) {
    const attachments = testRequest({ ...taskOn(2, 26), mac }, 'net2').attachments;
    const path = await start(26, [], { attachments });
    await lab.serve(path, 80, mac);
    assert.equal(await ask(lab.client, '10.77.1.2', 8026), `${mac} 10.77.9.2`);
    assert.equal(await ask(lab.client, 'fd77:1::2', 8026), `${mac} fd77:9::2`);
    // The server keeps the namespace alive, which must not answer for the next container.
    await sh(path, 'ip link set eth0 down');
    await host().call('tearDown', 'c26');
  }
});

test('the uplink goes with the last container, and returns with the next', async () => {
  const overlay = `${lab.directory}/host1/run/namespaces/overlay-net2`;
  for (const number of [12, 13, 17, 22]) await host().call('tearDown', `c${number}`);
  await eventually(async () =>
    assert.doesNotMatch(await sh(overlay, 'ip -br link; nft list ruleset'), /^up0|elements/m),
  );
  for (let round = 0; round < 3; round++) {
    assert.equal(await ask(await start(19, [2]), '10.77.9.2', 80), 'outside 10.77.1.2');
    await host().call('tearDown', 'c19');
  }
  assert.deepEqual(await host().call('warnings'), []);
});

test('the containers of a network keep one gateway bridge when the first bridge gets another subnet', async () => {
  const bridgeNamed = async (name: string) => (await host().call('listNetworks')).find((one) => one.name === name);
  for (const { id } of (await bridgeNamed('ts_gwbridge'))?.containers ?? []) await host().call('tearDown', id);
  const subnets = [{ cidr: '172.18.6.0/24', gateway: '172.18.6.1', range: '' }];
  await host().call('applyNetwork', { ...testNetwork(6), subnets }, testState('net6', []));
  const startOverlapping = (number: number): Promise<string> => {
    const task = { ...taskOn(6, number), ipv4: `172.18.6.${number}`, ipv6: '' };
    return start(number, [], { attachments: testRequest(task, 'net6').attachments });
  };
  await lab.serve(await startOverlapping(31), 80, 'first', ['0.0.0.0']);
  await sh(host().namespace, 'ip address add 172.18.9.9/24 dev eth0');
  await eventually(async () => assert.notEqual((await bridgeNamed('ts_gwbridge'))?.subnets[0]?.cidr, '172.18.0.0/16'));
  await startOverlapping(32);
  assert.deepEqual(
    (await bridgeNamed('ts_gwbridge1'))?.containers.map(({ id }) => id),
    ['c31', 'c32'],
  );
  assert.equal(await ask(lab.client, '10.77.1.2', 8031), 'first 10.77.9.2');
});

test('a running container keeps IPv6 for outside traffic once the tunnel has become too small for it', async () => {
  const node = testNode(1);
  await host().call('tearDown', 'c15');
  await host().call('applyNodes', [{ ...node, network: { ...node.network, ingressIpv6: '' } }]);
  await sh(host().namespace, 'ip link set eth0 mtu 1320');
  await eventually(async () => {
    assert.match(await sh(`${lab.directory}/host1/run/namespaces/c31`, 'ip route get 172.18.6.32'), /mtu 1270/);
    assert.deepEqual((await host().call('observe')).differences, []);
  });
  for (const address of ['10.77.1.2', 'fd77:1::2']) assert.match(await ask(lab.client, address, 8031), /^first /);
});
