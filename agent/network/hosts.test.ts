import assert from 'node:assert/strict';
import { once, type EventEmitter } from 'node:events';
import { Socket, createServer } from 'node:net';
import { after, before, test } from 'node:test';
import type { Network } from '../../proto/gen/tallship/v1/Network.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { openSocket, runOrThrow } from '../host/index.ts';
import { TestLab, ask, eventually, resolve } from './testing/lab.ts';
import type { TestHost } from './testing/lab.ts';
import { testLayout, testNode } from './testing/policies.ts';
import type { Sandbox, SandboxRequest } from './types.ts';

/*
 * Needs root. Three hosts behind a router, one overlay network, one service with tasks on hosts 1 and 2, a client container on host 3, and
 * a machine outside. The tests share them and leave them as they were.
 */

const lab = new TestLab();
const boxes: Sandbox[] = [];
let version = 1;

const nodes = [1, 2, 3].map(testNode);

const network: Network = {
  id: 'net1',
  version: 1,
  createdAtMs: 0,
  updatedAtMs: 0,
  vni: 4097,
  error: '',
  removing: false,
  ...testLayout,
  subnets: [
    { cidr: '10.1.0.0/24', gateway: '10.1.0.1', range: '' },
    { cidr: 'fd01::/64', gateway: 'fd01::1', range: '' },
  ],
  spec: {
    name: 'shop_default',
    labels: {},
    driver: 'overlay',
    driverOptions: {},
    internal: false,
    attachable: false,
    subnets: [],
    ipv6: true,
  },
};

const endpoint = (number: number, change: Partial<NetworkEndpoint> = {}): NetworkEndpoint => ({
  id: `endpoint${number}`,
  ipv4: `10.1.0.1${number}`,
  ipv6: `fd01::1${number}`,
  mac: `02:42:00:00:00:0${number}`,
  nodeId: `node${number}`,
  serviceId: number < 3 ? 'web' : 'client',
  names: [`shop_web.${number}`],
  ready: true,
  aliases: [],
  ...change,
});

const web: NetworkService = {
  id: 'web',
  name: 'shop_web',
  aliases: ['web'],
  mode: 'VIP',
  ipv4: '10.1.0.2',
  ipv6: 'fd01::2',
};
const published: PublishedService = {
  serviceId: 'web',
  name: 'shop_web',
  nodeIds: ['node1', 'node2'],
  ports: [{ protocol: 'TCP', targetPort: 80, publishedPort: 8080, mode: 'INGRESS', name: '', hostIp: '' }],
};

const request = (id: string, attachments: SandboxRequest['attachments']): SandboxRequest => ({
  containerId: id,
  containerName: id,
  hostname: id,
  mode: 'networks',
  attachments,
  ports: [],
  dns: { servers: [], search: [], options: [] },
  extraHosts: [],
  sysctls: {},
});

const onOverlay = ({ id, ipv4, ipv6, mac }: NetworkEndpoint) => [
  { network: 'net1', aliases: [], endpointId: id, ipv4, ipv6, mac },
];

const host = (number: number): TestHost => {
  const found = lab.hosts[number - 1];
  assert.ok(found);
  return found;
};

const box = (number: number): string => boxes[number - 1]?.namespacePath ?? '';

function spread(endpoints: readonly NetworkEndpoint[], services = [web]): Promise<void[]> {
  const lists = { incremental: false, baseVersion: 0, removedEndpointIds: [], removedServiceIds: [] };
  const state = { networkId: 'net1', version: version++, endpoints: [...endpoints], services, ...lists };
  return Promise.all(lab.hosts.map((each) => each.call('applyNetwork', network, state)));
}

const usual = [endpoint(1), endpoint(2), endpoint(3)];
const differences = async (): Promise<string[]> =>
  (await Promise.all(lab.hosts.map((each) => each.call('observe')))).flatMap((each) => each.differences);

before(async () => {
  await lab.start(3);
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', nodes)));
  await spread(usual);
  for (const each of lab.hosts) {
    const [own] = usual.slice(each.number - 1);
    assert.ok(own);
    boxes.push(await each.call('setUp', request(`task${each.number}`, onOverlay(own))));
  }
  await Promise.all(lab.hosts.map((each) => each.call('applyPublished', [published])));
  for (const number of [1, 2]) await host(number).call('serve', `task${number}`, 'web');
  await lab.serve(box(1), 80, 'one');
  await lab.serve(box(2), 80, 'two');
});

after(() => lab.stop());

test('containers on different hosts reach each other, and their addresses arrive unchanged', async () => {
  assert.equal(await ask(box(3), '10.1.0.11', 80), 'one 10.1.0.13');
  assert.equal(await ask(box(3), 'fd01::12', 80), 'two fd01::13');
  assert.equal(await ask(box(1), '10.1.0.12', 80), 'two 10.1.0.11');
});

test('a service’s address leads to all its tasks in turn, also to the caller itself', async () => {
  for (const address of ['10.1.0.2', 'fd01::2'])
    for (const from of [3, 1]) {
      const answers = [await ask(box(from), address, 80), await ask(box(from), address, 80)];
      assert.deepEqual(new Set(answers.map((answer) => answer.split(' ')[0])), new Set(['one', 'two']));
    }
});

const compose = { containerName: 'shop-web-1', global: false, staticIpv4: '', staticIpv6: '' };
const single: NetworkService = { ...web, stack: 'shop', compose };

test('the old and the new task of a Compose service connect from its virtual IP, until it is scaled', async (t) => {
  t.after(() => spread(usual));
  await lab.serve(box(3), 81, 'three');
  const sources = async (number: number): Promise<string[]> => [
    await ask(box(number), '10.1.0.13', 81),
    await ask(box(number), 'fd01::13', 81),
  ];
  for (let round = 0; round < 2; round++) {
    await spread(usual, [single]);
    for (const number of [1, 2]) assert.deepEqual(await sources(number), ['three 10.1.0.2', 'three fd01::2']);
    assert.equal(await ask(box(1), '10.1.0.11', 80), 'one 10.1.0.11');
    assert.deepEqual(await differences(), []);
    await spread(usual, [{ ...single, compose: { ...compose, staticIpv4: '10.1.0.11' } }]);
    assert.deepEqual(await sources(1), ['three 10.1.0.11', 'three fd01::2']);
    await spread(usual, [{ ...single, compose: { ...compose, containerName: '' } }]);
    assert.deepEqual(await sources(2), ['three 10.1.0.12', 'three fd01::12']);
  }
  await spread(usual, [single]);
  await runOrThrow('nft', ['flush map ip tallship sources'], { networkNamespace: box(3) });
  await eventually(async () => assert.deepEqual(await sources(1), ['three 10.1.0.2', 'three fd01::2']));
});

for (const [any, virtual, target] of [
  ['0.0.0.0', '10.1.0.2', '10.1.0.13'],
  ['::', 'fd01::2', 'fd01::13'],
] as const)
  test(`UDP to the source ${virtual} reaches the task that has replaced the sender`, async (t) => {
    t.after(() => spread(usual));
    const open = (number: number) => lab.datagrams(box(number), 7946, any);
    const [old, next, peer] = [await open(1), await open(2), await open(3)];
    const pass = async (from: typeof peer, address: string, to: typeof peer): Promise<string> => {
      from.send('?', 7946, address);
      const [, sender] = await once(to, 'message', { signal: AbortSignal.timeout(10_000) });
      return `${sender.address} ${sender.port}`;
    };
    await spread([endpoint(1), endpoint(2, { ready: false }), endpoint(3)], [single]);
    assert.equal(await pass(old, target, peer), `${virtual} 7946`);
    await pass(peer, virtual, old);
    await spread([endpoint(1, { ready: false }), endpoint(2), endpoint(3)], [single]);
    await pass(peer, virtual, next);
    assert.equal(await pass(next, target, peer), `${virtual} 7946`);
  });

test('every conntrack entry of a half-closed connection lasts far longer than the default minute', async (t) => {
  const ports = published.ports.map((port) => ({ ...port, targetPort: 82, publishedPort: 8082 }));
  await Promise.all(
    lab.hosts.map((each) => each.call('applyPublished', [{ ...published, nodeIds: ['node1'], ports }])),
  );
  t.after(() => Promise.all(lab.hosts.map((each) => each.call('applyPublished', [published]))));
  await spread([endpoint(1), endpoint(2, { ready: false }), endpoint(3)]);
  t.after(() => spread(usual));
  const descriptorIn = (namespace: string, address: string, port: number): number =>
    openSocket({ namespace, protocol: 'tcp', address, port }).descriptor;
  for (const [from, address, port, tracking] of [
    [box(3), '10.1.0.2', 82, [box(3)]],
    [lab.client, '10.77.3.2', 8082, [host(3).namespace, host(1).namespace]],
    [lab.client, 'fd77:3::2', 8082, [host(3).namespace, host(1).namespace]],
  ] as const) {
    const any = address.includes(':') ? '::' : '0.0.0.0';
    await using server = createServer({ allowHalfOpen: true }).listen({ fd: descriptorIn(box(1), any, 82) });
    const client = new Socket({ fd: descriptorIn(from, any, 0), readable: true, writable: true });
    client.connect({ host: address, port }, () => client.end('request'));
    const [accepted] = await once(server, 'connection');
    try {
      for (const networkNamespace of tracking)
        await eventually(async () => {
          const { stdout } = await runOrThrow('cat', ['/proc/net/nf_conntrack'], { networkNamespace });
          assert.match(stdout, new RegExp(` \\d{4} CLOSE_WAIT .* sport=${client.localPort} `));
        });
    } finally {
      accepted.resume().end('answer');
    }
    assert.equal((await client.toArray()).join(''), 'answer');
  }
});

test('names of services, tasks and containers are answered inside', async () => {
  assert.deepEqual(await resolve(box(3), 'web'), ['10.1.0.2']);
  assert.deepEqual(await resolve(box(3), 'SHOP_web', 'AAAA'), ['fd01::2']);
  assert.deepEqual(new Set(await resolve(box(3), 'tasks.web')), new Set(['10.1.0.11', '10.1.0.12']));
  assert.deepEqual(await resolve(box(3), 'shop_web.1'), ['10.1.0.11']);
  assert.deepEqual(await resolve(box(3), 'web.shop_default'), ['10.1.0.2']);
});

test('every host answers on a published port, and the task sees the client’s own address', async () => {
  for (const number of [1, 2, 3]) {
    assert.match(await ask(lab.client, `10.77.${number}.2`, 8080), /^(one|two) 10\.77\.9\.2$/);
    assert.match(await ask(lab.client, `fd77:${number}::2`, 8080), /^(one|two) fd77:9::2$/);
  }
});

const publishEverywhere = (service: PublishedService): Promise<unknown> =>
  Promise.all(lab.hosts.map((each) => each.call('applyPublished', [service])));
const evenly = { taskCounts: [1, 1], keepsSources: false };

/** The distinct answers to 40 connections. Two equal targets both appear in all but one of 500 billion runs. */
async function answersOf(from: string, address: string): Promise<string[]> {
  const answers = new Set<string>();
  for (let count = 0; count < 40; count++) answers.add(await ask(from, address, 8080));
  return [...answers].toSorted();
}

test('a host with a task shares a spread port with the others, and forwards nothing twice', async (t) => {
  t.after(() => publishEverywhere(published));
  assert.deepEqual(await answersOf(lab.client, '10.77.1.2'), ['one 10.77.9.2']);
  await publishEverywhere({ ...published, spread: evenly });
  assert.deepEqual(await answersOf(lab.client, '10.77.1.2'), ['one 10.77.9.2', 'two 10.77.9.2']);
  assert.deepEqual(await answersOf(lab.client, 'fd77:1::2'), ['one fd77:9::2', 'two fd77:9::2']);
  assert.deepEqual(await answersOf(host(1).namespace, '10.77.1.2'), ['one 10.77.1.2', 'two 10.77.1.2']);
  assert.deepEqual(await answersOf(host(2).namespace, '10.77.1.2'), ['one 10.77.2.2', 'two 10.255.0.1']);
  for (const [from, address] of [
    [host(1).namespace, '127.0.0.1'],
    [box(1), '10.77.1.2'],
  ] as const)
    assert.match((await answersOf(from, address)).join(), /^one \S+,two 10\.255\.0\.1$/);
  // Host 2 still spreads its own clients, but not those from host 3.
  await host(3).call('applyPublished', [{ ...published, nodeIds: ['node2'] }]);
  assert.deepEqual(await answersOf(lab.client, '10.77.3.2'), ['two 10.77.9.2']);
  assert.deepEqual(await answersOf(lab.client, 'fd77:3::2'), ['two fd77:9::2']);
});

test('a spread port weights the other hosts by their tasks', async (t) => {
  t.after(() => publishEverywhere(published));
  await publishEverywhere({ ...published, spread: { ...evenly, taskCounts: [1, 3] } });
  for (const number of [1, 3])
    for (const program of ['iptables-save', 'ip6tables-save']) {
      const { stdout } = await runOrThrow(program, ['-t', 'nat'], { networkNamespace: host(number).namespace });
      assert.match(stdout, /--probability 0\.250* -j DNAT .*\n.* 8080 -j DNAT \S+ (10\.255\.0\.2|\[fd99::2\]):8080/);
    }
});

test('TCP and UDP flows of a spread port stay with their tasks, and a drained host gets no new ones', async (t) => {
  t.after(() => publishEverywhere(published));
  const ports = (['TCP', 'UDP'] as const).map(
    (protocol) => ({ protocol, publishedPort: 8085, targetPort: 85, mode: 'INGRESS', name: '', hostIp: '' }) as const,
  );
  const service = { ...published, ports: [...published.ports, ...ports], spread: evenly };
  const descriptorIn = (namespace: string, port: number): number =>
    openSocket({ namespace, protocol: 'tcp', address: '0.0.0.0', port }).descriptor;
  for (const number of [1, 2]) {
    const udp = await lab.datagrams(box(number), 85);
    udp.on('message', (_, from) => udp.send(`${number}`, from.port, from.address));
    const tcp = createServer((socket) => socket.on('data', () => socket.write(`${number}`)));
    tcp.listen({ fd: descriptorIn(box(number), 85) });
    t.after(() => void tcp.close());
  }
  await publishEverywhere(service);
  const flows = Array.from({ length: 32 });
  const senders = await Promise.all(flows.map(() => lab.datagrams(lab.client)));
  const connections = flows.map(() => new Socket({ fd: descriptorIn(lab.client, 0), readable: true, writable: true }));
  t.after(() => connections.forEach((each) => each.end()));
  await Promise.all(connections.map((each) => once(each.connect(8085, '10.77.1.2'), 'connect')));
  const reply = async (socket: EventEmitter, event: string): Promise<string> =>
    String((await once(socket, event, { signal: AbortSignal.timeout(20_000) }))[0]);
  const round = async (): Promise<{ tcp: string[]; udp: string[] }> => {
    for (const each of connections) each.write('?');
    const tcp = await Promise.all(connections.map((each) => reply(each, 'data')));
    for (const each of senders) each.send('?', 8085, '10.77.1.2');
    return { tcp, udp: await Promise.all(senders.map((each) => reply(each, 'message'))) };
  };
  const first = await round();
  for (const answers of [first.tcp, first.udp]) assert.deepEqual(new Set(answers), new Set(['1', '2']));
  await publishEverywhere({ ...service, spread: { ...evenly, taskCounts: [1, 2] } });
  assert.deepEqual(await round(), first);
  await publishEverywhere({ ...service, nodeIds: ['node1'], spread: { ...evenly, taskCounts: [1] } });
  assert.deepEqual(await round(), { tcp: first.tcp, udp: flows.map(() => '1') });
  assert.deepEqual(await answersOf(lab.client, '10.77.1.2'), ['one 10.77.9.2']);
});

test('one port on several host addresses reaches each address’s own target, on every host', async (t) => {
  t.after(() => Promise.all(lab.hosts.map((each) => each.call('applyPublished', [published]))));
  const targets = { '127.0.0.1': 9000, '10.77.1.2': 9001, '10.77.3.2': 9002, 'fd77:3::2': 9003 };
  const ports = Object.entries(targets).map(
    ([hostIp, targetPort]) =>
      ({ protocol: 'TCP', publishedPort: 8180, mode: 'INGRESS', name: '', hostIp, targetPort }) as const,
  );
  for (const number of [1, 2]) for (const port of Object.values(targets)) await lab.serve(box(number), port, `${port}`);
  await Promise.all(lab.hosts.map((each) => each.call('applyPublished', [{ ...published, ports }])));
  for (const [address, port] of Object.entries(targets))
    for (const from of address === '127.0.0.1' ? [host(1).namespace, host(3).namespace] : [lab.client])
      assert.match(await ask(from, address, 8180), new RegExp(`^${port} `));
  for (const address of ['10.77.2.2', 'fd77:1::2'])
    await assert.rejects(ask(lab.client, address, 8180), /ECONNREFUSED/);
});

test('a running UDP flow follows its address’s target, and ends when the port moves to loopback', async (t) => {
  t.after(() => Promise.all(lab.hosts.map((each) => each.call('applyPublished', [published]))));
  const publish = async (targets: Readonly<Record<string, number>>): Promise<void> => {
    const ports = Object.entries(targets).map(
      ([hostIp, targetPort]) =>
        ({ protocol: 'UDP', publishedPort: 5353, mode: 'INGRESS', name: '', hostIp, targetPort }) as const,
    );
    await Promise.all(
      lab.hosts.map((each) => each.call('applyPublished', [{ ...published, nodeIds: ['node1'], ports }])),
    );
  };
  for (const port of [53, 54]) {
    const server = await lab.datagrams(box(1), port);
    server.on('message', (_, from) => server.send(`${port}`, from.port, from.address));
  }
  const client = await lab.datagrams(lab.client);
  const query = async (number: number, waitMs = 10_000): Promise<string> => {
    client.send('?', 5353, host(number).address);
    return String((await once(client, 'message', { signal: AbortSignal.timeout(waitMs) }))[0]);
  };
  for (const [first, third] of [
    [53, 54],
    [54, 53],
  ] as const) {
    await publish({ '10.77.1.2': first, '10.77.3.2': third });
    assert.deepEqual([await query(1), await query(3)], [`${first}`, `${third}`]);
  }
  await publish({ '127.0.0.1': 54 });
  for (const number of [1, 3]) await assert.rejects(query(number, 500), { name: 'AbortError' });
});

test('a host reaches the published ports by its own addresses, and so do its containers', async () => {
  for (const number of [1, 3]) {
    assert.match(await ask(host(number).namespace, '127.0.0.1', 8080), /^(one|two) /);
    assert.match(await ask(host(number).namespace, host(number).address, 8080), /^(one|two) /);
    assert.match(await ask(box(number), host(number).address, 8080), /^(one|two) /);
  }
});

test('a host that runs the tasks reaches them also by way of a host that runs none', async () => {
  // Half of the connections are passed back to where they came from.
  for (let round = 0; round < 8; round++) {
    assert.match(await ask(host(1).namespace, host(3).address, 8080), /^(one 10\.255\.0\.3|two 10\.77\.1\.2)$/);
    assert.match(await ask(host(1).namespace, 'fd77:3::2', 8080), /^(one fd99::3|two fd77:1::2)$/);
  }
});

test('what a host says of itself is read from its kernel', async () => {
  const { networks, publishedPorts, containers, differences: none } = await host(3).call('observe');
  const shop = networks.find(({ id }) => id === 'net1');
  assert.deepEqual(none, []);
  assert.deepEqual(shop?.remote.map(({ address, vtep }) => `${address} ${vtep}`).toSorted(), [
    '10.1.0.11 10.77.1.2',
    '10.1.0.12 10.77.2.2',
    'fd01::11 10.77.1.2',
    'fd01::12 10.77.2.2',
  ]);
  assert.deepEqual(
    shop?.virtualAddresses.map(({ address, backends }) => [address, backends.toSorted()]),
    [
      ['10.1.0.2', ['10.1.0.11', '10.1.0.12']],
      ['fd01::2', ['fd01::11', 'fd01::12']],
    ],
  );
  assert.deepEqual(publishedPorts[0]?.targets, [
    '10.255.0.1:8080',
    '10.255.0.2:8080',
    '[fd99::1]:8080',
    '[fd99::2]:8080',
  ]);
  assert.deepEqual(containers[0]?.devices[0]?.addresses.toSorted(), ['10.1.0.13/24', 'fd01::13/64']);
});

test('a task that is not ready gets no new connections, and a service without tasks refuses at once', async () => {
  await spread([endpoint(1, { ready: false }), endpoint(2), endpoint(3)]);
  const answers = [await ask(box(3), '10.1.0.2', 80), await ask(box(3), '10.1.0.2', 80)];
  assert.deepEqual(answers, ['two 10.1.0.13', 'two 10.1.0.13']);
  await spread([endpoint(1, { ready: false }), endpoint(2, { ready: false }), endpoint(3)]);
  await assert.rejects(ask(box(3), '10.1.0.2', 80), /ECONNREFUSED/);
  await spread(usual);
});

const damages = {
  // In one go, as firewalls do when they start anew: the repair is quick, and would come between single steps.
  'flushed iptables': String.raw`printf '*filter\nCOMMIT\n*nat\nCOMMIT\n*mangle\nCOMMIT\n' | iptables-restore`,
  'lost routing rules':
    'ip rule del pref 110; ip rule del pref 111; ip route flush table 1414725633; ip route flush table 1414725634',
  'an ingress device that is down': 'ip link set ts-ingress down',
  'a removed ingress device': 'ip link del ts-ingress',
  'a gateway bridge that is down': 'ip link set ts_gwbridge down',
  'a removed gateway bridge': 'ip link del ts_gwbridge',
  ...(testLayout.singleInterface && {
    'an uplink that is down on the host': 'ip link set ts_gw-4097 down',
    'lost routes to containers': 'ip route flush dev ts_gw-4097; ip -6 route flush table all dev ts_gw-4097',
  }),
  'forwarding that was turned off': 'sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0',
};

const overlayDamages = {
  'lost tunnel and neighbour entries':
    'bridge fdb del 02:42:00:00:00:01 dev vx0 self; ip neigh flush dev vx0 nud permanent',
  'an overlay bridge that is down': 'ip link set br0 down',
  'removed overlay devices': 'ip link del vx0; ip link del br0',
  'an unplugged container': 'ip link del $(ip -br link | grep -o "^tsv[0-9a-f]*")',
  ...(testLayout.singleInterface && {
    'a removed uplink': 'ip link del up0',
    'an uplink that is down': 'ip link set up0 down',
    'a gateway without routes': 'ip route flush default; ip -6 route flush default',
    'flushed rules of a gateway': 'nft flush ruleset',
  }),
};

const containerDamages = {
  'flushed rules of a container': 'nft flush ruleset',
  'a container without routes': 'ip route flush table main; ip -6 route flush table main',
  'a container without addresses': 'ip addr flush dev eth0',
  'a container’s device that is down': 'ip link set eth0 down',
  'a container’s removed device': `ip link del ${testLayout.singleInterface ? 'eth0' : 'eth1'}`,
};

async function breakAndWait(namespace: string, command: string): Promise<void> {
  await runOrThrow('sh', ['-c', command], { networkNamespace: namespace });
  await eventually(async () => {
    assert.match(await ask(lab.client, host(3).address, 8080, 1000), /^(one|two) 10\.77\.9\.2$/);
    assert.equal(await ask(box(3), '10.1.0.11', 80, 1000), 'one 10.1.0.13');
    assert.match(await ask(box(3), '10.1.0.2', 80, 1000), /^(one|two) 10\.1\.0\.13$/);
    for (const address of ['10.77.1.2', 'fd77:1::2']) assert.match(await ask(box(3), address, 8080, 1000), /^one /);
    assert.deepEqual(await differences(), []);
  });
}

for (const [name, command] of Object.entries(damages))
  test(`${name}: repaired without a restart`, () => breakAndWait(host(3).namespace, command));

for (const [name, command] of Object.entries(overlayDamages))
  test(`${name}: repaired without a restart`, () =>
    breakAndWait(`${lab.directory}/host3/run/namespaces/overlay-net1`, command));

for (const [name, command] of Object.entries(containerDamages))
  test(`${name}: repaired without a restart`, () => breakAndWait(box(3), command));

test('an address that moves to another container on another host is found there at once', async () => {
  const moved = endpoint(2, { id: 'endpoint4', mac: '02:42:00:00:00:04', serviceId: '', names: ['moved'] });
  const { containerId, ...rest } = request('task4', onOverlay({ ...moved, ipv4: '10.1.0.20', ipv6: '' }));
  const first = { ...moved, ipv4: '10.1.0.20', ipv6: '' };
  await spread([...usual, first]);
  const old = await host(2).call('setUp', { containerId, ...rest });
  await lab.serve(old.namespacePath, 80, 'old');
  assert.equal(await ask(box(3), '10.1.0.20', 80), 'old 10.1.0.13');
  await host(2).call('tearDown', containerId);
  await spread(usual);
  const second = { ...first, id: 'endpoint5', mac: '02:42:00:00:00:05', nodeId: 'node1' };
  await spread([...usual, second]);
  const next = await host(1).call('setUp', request('task5', onOverlay(second)));
  await lab.serve(next.namespacePath, 80, 'new');
  assert.equal(await ask(box(3), '10.1.0.20', 80), 'new 10.1.0.13');
  await host(1).call('tearDown', 'task5');
  await spread(usual);
});

test('a path that carries less than the hosts’ devices is measured, and containers learn it for that path alone', async () => {
  const router = { networkNamespace: `${lab.directory}/router` };
  await runOrThrow('ip', ['route', 'replace', '10.77.3.0/24', 'dev', 'h3', 'mtu', 'lock', '1400'], router);
  await eventually(async () => {
    await host(1).call('applyNodes', nodes);
    const { poorPaths } = await host(1).call('observe');
    assert.deepEqual(poorPaths, [{ vtep: '10.77.3.2', mtu: 1400 }]);
  });
  const text = 'much '.repeat(20_000);
  await lab.serve(box(1), 81, text);
  assert.equal(await ask(box(3), '10.1.0.11', 81), `${text} 10.1.0.13`);
  const route = await runOrThrow('ip', ['route', 'get', '10.1.0.13'], { networkNamespace: box(1) });
  assert.match(route.stdout, /mtu 1350/);
});

test('a path that drops large packets without a word is found as well', async () => {
  const router = { networkNamespace: `${lab.directory}/router` };
  const rule = ['FORWARD', '-s', host(2).address, '-d', host(1).address, '-m', 'length', '--length', '1499:65535'];
  await runOrThrow('iptables', ['-A', ...rule, '-j', 'DROP'], router);
  await host(2).call('applyNodes', nodes);
  await eventually(async () => {
    const { poorPaths } = await host(2).call('observe');
    assert.deepEqual(poorPaths?.[0], { vtep: '10.77.1.2', mtu: 1498 });
  });
  await runOrThrow('iptables', ['-D', ...rule, '-j', 'DROP'], router);
});

test('a host says to which others the tunnel does not lead', async () => {
  const router = { networkNamespace: `${lab.directory}/router` };
  const rule = ['FORWARD', '-s', host(2).address, '-d', host(1).address, '-p', 'udp', '--dport', '4789', '-j', 'DROP'];
  await runOrThrow('iptables', ['-A', ...rule], router);
  const { poorPaths } = await host(2).call('observe');
  await runOrThrow('iptables', ['-D', ...rule], router);
  assert.deepEqual(poorPaths?.[0], { vtep: '10.77.1.2', mtu: 0 });
});

test('without its agent a host’s containers go on, and a new agent takes them over', async () => {
  await host(3).kill();
  assert.match(await ask(lab.client, host(3).address, 8080), /^(one|two) 10\.77\.9\.2$/);
  assert.match(await ask(box(3), '10.1.0.2', 80), /^(one|two) /);
  const question = resolve(box(3), 'web');
  await host(3).start();
  assert.deepEqual(await question, ['10.1.0.2'], 'a question from in between waits for its answer');
  assert.match(await ask(box(3), '10.1.0.2', 80), /^(one|two) /);
  assert.deepEqual(await resolve(box(3), 'web'), ['10.1.0.2']);
  assert.deepEqual(await differences(), []);
});

test('nothing is left when a host leaves', async () => {
  await host(3).call('destroy');
  const { stdout } = await runOrThrow(
    'sh',
    ['-c', 'ip -br link; ip rule; iptables-save; ip6tables-save; nft list tables'],
    {
      networkNamespace: host(3).namespace,
    },
  );
  assert.ok(!/ts-|ts_|tsv|ts0|TS-|fwmark|tallship/.test(stdout), stdout);
});

test('a container whose overlay subnet overlaps the gateway bridge gets another bridge', async (t) => {
  const subnets = [{ cidr: '172.18.0.0/16', gateway: '172.18.0.1', range: '' }];
  const overlapping = { ...network, id: 'net2', vni: 4098, subnets, spec: { ...network.spec, name: 'other' } };
  // The first address is also that of the first container on ts_gwbridge.
  const endpoints = [1, 2].map((number) =>
    endpoint(number, { id: `other${number}`, ipv4: `172.18.0.${number + 1}`, ipv6: '', serviceId: '' }),
  );
  const lists = { incremental: false, baseVersion: 0, removedEndpointIds: [], removedServiceIds: [], services: [] };
  const paths: string[] = [];
  const routes = await runOrThrow('ip', ['route'], { networkNamespace: host(1).namespace });
  assert.match(routes.stdout, /172.18.0.0\/16 dev ts_gwbridge /);
  for (const [at, { id, ipv4, mac }] of endpoints.entries()) {
    await host(at + 1).call('applyNetwork', overlapping, { networkId: 'net2', version: 1, endpoints, ...lists });
    const attachments = [{ network: 'net2', aliases: [], endpointId: id, ipv4, mac }];
    paths.push((await host(at + 1).call('setUp', request(id, attachments))).namespacePath);
    t.after(() => host(at + 1).call('tearDown', id));
  }
  const [one = '', two = ''] = paths;
  await lab.serve(one, 80, 'one');
  await lab.serve(lab.client, 8099, 'outside');
  assert.equal(await ask(two, '172.18.0.2', 80), 'one 172.18.0.3');
  assert.equal(await ask(two, '10.77.9.2', 8099), 'outside 10.77.2.2');
});
