import assert from 'node:assert/strict';
import type { Socket } from 'node:dgram';
import { after, before, test } from 'node:test';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { judgeConnection, policyNameOf, type NetworkPolicy } from '../../../proto/model/network/policy.ts';
import { proxyEndpointId } from '../../../proto/model/routes/ingress-nodes.ts';
import { Netlink, inNamespace, run, runOrThrow } from '../../host/index.ts';
import { TestLab, ask, eventually, type TestHost } from '../testing/lab.ts';
import { testNetwork, testNode, testPolicy, testRequest, testState, testTask } from '../testing/policies.ts';
import { floodLimit, startFlooding } from './start-flooding.ts';

/* Needs root. Two hosts with two containers each, which listen on two ports. Node 3 does not exist, and has only the proxy's endpoint. */

const lab = new TestLab();
const db = testTask('db', { host: 1, number: 11 });
const near = testTask('near', { host: 1, number: 12 });
const web = testTask('web', { host: 2, number: 13 });
const far = testTask('far', { host: 2, number: 14 });
const proxy = { ...testTask('', { host: 3, number: 15 }), id: proxyEndpointId('node3', 'net1'), names: [] };
const tasks = [db, near, web, far];
const nodes = [1, 2, 3].map(testNode);
const ports = [5000, 5001];
const groups = ['239.1.2.3', '224.0.0.251', '10.1.0.255', '255.255.255.255', 'ff05::7', 'ff02::fb'];
const boxes = new Map<string, string>();
const sockets = new Map<string, Socket>();
/** Each entry is a datagram's text, followed by its receiver. */
let received: string[] = [];

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
const hostOf = ({ nodeId }: NetworkEndpoint): TestHost => host(Number(nodeId.at(-1)));
const box = ({ id }: NetworkEndpoint): string => boxes.get(id) ?? assert.fail();
const overlayOf = (number: number, id = 'net1'): string =>
  `${lab.directory}/host${number}/run/namespaces/overlay-${id}`;
const familyOf = (address: string): 'ipv4' | 'ipv6' => (address.includes(':') ? 'ipv6' : 'ipv4');
const sh = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;
const floodTargets = async (number: number): Promise<string[]> =>
  ((await sh(overlayOf(number), 'bridge fdb show dev vx1')).match(/(?<=dst )\S+/g) ?? []).toSorted();
const floodedPackets = async (number: number): Promise<number> =>
  JSON.parse(await sh(overlayOf(number), 'ip -j -s link show vx1'))[0].stats64.tx.packets;

async function spread(policies: Record<string, NetworkPolicy>, hosts = lab.hosts): Promise<void> {
  const endpoints = [...tasks, proxy].map((task) => ({
    ...task,
    ...(policies[task.serviceId] && { policy: policies[task.serviceId] }),
  }));
  await Promise.all(hosts.map((each) => each.call('applyNetwork', testNetwork(1), testState('net1', endpoints))));
}

async function listen(task: NetworkEndpoint, port: number, family: 'ipv4' | 'ipv6'): Promise<void> {
  const socket = await lab.datagrams(box(task), port, family === 'ipv4' ? '0.0.0.0' : '::');
  for (const group of groups.filter((one) => familyOf(one) === family && !one.endsWith('.255')))
    inNamespace(box(task), () => socket.addMembership(group));
  socket.setBroadcast(true);
  socket.on('message', (message) => {
    const text = String(message).trim();
    if (!text.startsWith(`${task.serviceId} `)) received.push(`${text} > ${task.serviceId}`);
  });
  sockets.set(`${task.id} ${port} ${family}`, socket);
}

function send(from: NetworkEndpoint, group: string, port = 5000, bytes = 0): Promise<unknown> {
  const socket = sockets.get(`${from.id} ${port} ${familyOf(group)}`) ?? assert.fail();
  return new Promise((done) => socket.send(`${from.serviceId} ${group} ${port}`.padEnd(bytes), port, group, done));
}

/** Sends from every container to every group and port, and expects one copy at each container that the policies allow. */
async function assertDelivery(policies: Record<string, NetworkPolicy> = {}, bytes = 0): Promise<void> {
  const expected: string[] = [];
  received = [];
  for (const from of tasks)
    for (const group of groups) {
      const party = (task: NetworkEndpoint) => ({
        service: policyNameOf(task),
        policy: policies[task.serviceId],
        address: task[familyOf(group)],
      });
      for (const port of ports) {
        await send(from, group, port, bytes);
        const connection = { source: party(from), protocol: 'udp', port, isOverlay: true };
        for (const to of tasks.filter((one) => one !== from))
          if (judgeConnection({ ...connection, destination: party(to) }).outcome !== 'denied')
            expected.push(`${from.serviceId} ${group} ${port} > ${to.serviceId}`);
      }
    }
  await eventually(async () => assert.deepEqual(received.toSorted(), expected.toSorted()), 10_000);
}

before(async () => {
  await lab.start(2);
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', nodes)));
  await spread({});
  for (const task of tasks) {
    boxes.set(task.id, (await hostOf(task).call('setUp', testRequest(task))).namespacePath);
    for (const port of ports) for (const family of ['ipv4', 'ipv6'] as const) await listen(task, port, family);
  }
  await lab.serve(box(db), 80, 'db');
  for (const task of tasks)
    await eventually(async () => assert.equal(await sh(box(task), 'ip address show tentative'), ''));
});

after(() => lab.stop());

test('starting containers, joining groups, ARP and unicast flood nothing', async () => {
  for (const address of [db.ipv4, db.ipv6]) assert.match(await ask(box(web), address, 80), /^db /);
  await sh(box(web), 'ip neighbour add 10.1.0.99 lladdr 02:00:00:00:00:99 dev eth0');
  for (const address of ['10.1.0.98', '10.1.0.99', 'fd01::98']) await send(web, address);
  await sh(overlayOf(2), "bash -c 'echo gateway >/dev/udp/ff02::fb%br0/9'");
  assert.deepEqual([await floodedPackets(1), await floodedPackets(2)], [0, 0]);
});

test('multicast and broadcast reach each container once, also in fragments', async () => {
  assert.match(await sh(box(db), 'ip address show eth0'), /inet 10\.1\.0\.11\/24 brd 10\.1\.0\.255 /);
  await assertDelivery();
  await assertDelivery({}, 2000);
  assert.match(await ask(box(web), db.ipv4, 80), /^db /);
});

test("no gateway answers another host's multicast ping", async () => {
  await sh(box(web), `busybox ping -c1 -W5 -I ${web.ipv6} ff05::7`);
  await run(
    'python3',
    [
      '-c',
      `import socket; s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, 58)
s.bind(('${web.ipv6}', 0)); s.sendto(bytes([128, 0, 0, 0, 0, 1, 0, 1]), ('ff02::1', 0)); s.recv(99)`,
    ],
    { networkNamespace: box(web) },
  );
  assert.match(await sh(overlayOf(1), 'cat /proc/net/snmp6'), /Icmp6InEchos\s+1\n[^]*Icmp6OutEchoReplies\s+0\n/);
});

test('only hosts with a container get copies', async () => {
  const apply = (change: object): Promise<unknown> =>
    host(1).call('applyNetwork', testNetwork(1), { ...testState('net1', []), incremental: true, ...change });
  const [one, other] = [testTask('new', { host: 3, number: 16 }), testTask('new', { host: 4, number: 17 })];
  assert.deepEqual(await floodTargets(1), ['10.77.2.2']);
  // Node 4 is the host of node 3, which has joined again.
  await host(1).call('applyNodes', [
    ...nodes,
    { ...testNode(4), network: { ...testNode(4).network, vtepAddress: '10.77.3.2' } },
  ]);
  for (const change of [{ endpoints: [one] }, { endpoints: [other] }, { removedEndpointIds: [one.id] }]) {
    await apply(change);
    assert.deepEqual(await floodTargets(1), ['10.77.2.2', '10.77.3.2']);
  }
  await apply({ removedEndpointIds: [other.id] });
  assert.deepEqual(await floodTargets(1), ['10.77.2.2']);
  await host(1).call('applyNodes', nodes);
});

test("an internal network floods too, and one with Swarm's layout does not", async () => {
  const internal = { ...testNetwork(2), spec: { ...testNetwork(2).spec, internal: true } };
  const ends = [1, 2].map((number) => testTask('inner', { host: number, number: 20 + number, network: 2 }));
  for (const task of ends) {
    await hostOf(task).call('applyNetwork', internal, testState('net2', ends));
    boxes.set(task.id, (await hostOf(task).call('setUp', testRequest(task, 'net2'))).namespacePath);
  }
  const [sender, receiver] = await Promise.all(ends.map((task) => lab.datagrams(box(task), 5000)));
  const messages: string[] = [];
  receiver?.on('message', (message) => messages.push(String(message)));
  sender?.setBroadcast(true);
  sender?.send('inside', 5000, '10.2.0.255');
  await eventually(async () => assert.deepEqual(messages, ['inside']));
  await host(1).call('applyNetwork', { ...testNetwork(3), singleInterface: false }, testState('net3', []));
  assert.deepEqual((await sh(overlayOf(1, 'net3'), 'ip -br link')).match(/^vx\d/gm), ['vx0']);
});

test('each copy obeys the policies of its sender and its receiver', async () => {
  const cases: Record<string, NetworkPolicy>[] = [
    { db: testPolicy({ from: ['web tcp 5000'] }) },
    {
      db: testPolicy({ from: ['web udp 5000', 'near'], to: [] }),
      far: testPolicy({ from: ['10.1.0.12/31 udp 5001'] }),
    },
    {
      web: testPolicy({ to: ['db udp 5000', 'far udp 5001', 'external'] }),
      db: testPolicy({ from: ['any udp 5000 5001'] }),
    },
    { near: testPolicy({ to: ['10.1.0.13/32', 'fd01::10/126 udp 5000'] }), far: testPolicy({ to: ['any udp 5001'] }) },
    { db: testPolicy({ from: [], to: [], audit: true }) },
  ];
  for (const policies of cases) {
    await spread(policies);
    await assertDelivery(policies, 2000);
  }
  assert.deepEqual((await host(1).call('takeDenials')).denials, []);
});

test('an answer to a multicast datagram needs a rule of its own', async () => {
  await spread({ web: testPolicy({ from: ['near udp 5000'] }) });
  received = [];
  await send(web, '239.1.2.3');
  await eventually(async () => assert.equal(received.length, 3));
  received = [];
  for (const task of [db, near]) await send(task, web.ipv4);
  await eventually(async () => assert.deepEqual(received, [`near ${web.ipv4} 5000 > web`]));
});

test('a link-local address is reached only on its own host', async () => {
  await spread({});
  const address = /fe80::[\da-f:]+/.exec(await sh(box(db), 'ip address show eth0'))?.[0];
  const ping = `busybox ping -c1 -W1 ${address}%eth0`;
  await eventually(() => sh(box(near), ping));
  await assert.rejects(sh(box(web), ping));
});

test("a host that lacks the sender's policy delivers nothing of it", async () => {
  await spread({});
  await spread({ web: testPolicy({ to: ['db udp 5000'] }) }, [host(2)]);
  const earlier = await floodedPackets(2);
  received = [];
  for (const port of ports) await send(web, '239.1.2.3', port);
  await send(far, '239.1.2.3');
  const expected = ['db', 'near', 'web'].map((name) => `far 239.1.2.3 5000 > ${name}`);
  await eventually(async () => assert.deepEqual(received.toSorted(), expected));
  assert.equal((await floodedPackets(2)) - earlier, 2, 'a port that no rule allows does not leave the host');
});

test('a querier in a container does not stop delivery to a container that cannot hear it', async () => {
  const policies = { db: testPolicy({ from: ['web'] }) };
  await spread(policies);
  // An IGMPv2 general query with a response time of 0.1 s, after which a snooping bridge would trust its own list of members.
  const query = `import socket, time; s = socket.socket(socket.AF_INET, socket.SOCK_RAW, 2)
s.sendto(bytes([0x11, 1, 0xee, 0xfe, 0, 0, 0, 0]), ('224.0.0.1', 0)); time.sleep(0.2)`;
  for (const task of [near, far]) await runOrThrow('python3', ['-c', query], { networkNamespace: box(task) });
  await assertDelivery(policies);
  await spread({});
});

for (const [size, payloadBytes, packetsPerSecond] of [
  ['small', 0, 5000],
  ['full', 1400, 8.7e6 / 8 / 1400],
] as const)
  test(`a flood of ${size} packets is cut to the limit, and delivery continues after it`, async () => {
    const [earlier, startMs] = [await floodedPackets(2), performance.now()];
    const flood = `import socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.setblocking(False)
for _ in range(30000):
  try: s.sendto(bytes(${payloadBytes}), ('239.9.9.9', 9))
  except BlockingIOError: pass`;
    await runOrThrow('python3', ['-c', flood], { networkNamespace: box(web) });
    await eventually(async () => assert.match(await sh(overlayOf(2), 'tc -s qdisc show dev vx1 root'), /backlog 0b/));
    const packets = (await floodedPackets(2)) - earlier;
    const burst = floodLimit.bucketBytesMin / (payloadBytes + 42 + floodLimit.overheadBytes);
    const allowed = burst + (packetsPerSecond * (performance.now() - startMs)) / 1000;
    assert.ok(packets >= burst / 2 && packets <= allowed, `${packets} of ${allowed} packets`);
    await assertDelivery();
  });

test('a missing bridge is not taken for a missing module', async () => {
  const namespace = lab.namespace('no-bridge');
  await sh(namespace, 'ip link add vx1 index 7 type vxlan id 7 dstport 4789');
  using netlink = Netlink.open(namespace);
  const link = { name: 'vx1', kind: 'vxlan', mtu: 1450, master: 'br0', up: true, mac: '' } as const;
  const errors = await startFlooding(netlink, link, { index: 7, masterIndex: 0, onUnsupported: assert.fail });
  assert.ok(errors.some(({ errno }) => /NOTSUP/.test(errno)));
});

test('the interface is repaired with its settings', async () => {
  for (const damage of ['ip link del vx1', 'ip link set vx1 nomaster', 'ip link del br0']) {
    await sh(overlayOf(1), damage);
    await eventually(async () => {
      assert.match(
        await sh(overlayOf(1), 'ip -d link show vx1'),
        /,UP.* qdisc tbf master br0 [^]* learning off flood off/,
      );
      assert.deepEqual(await floodTargets(1), ['10.77.2.2']);
    });
  }
  assert.deepEqual((await host(1).call('observe')).differences, []);
  await assertDelivery();
});

test('on an encrypted network, copies take the WireGuard tunnel', async () => {
  const keys = await Promise.all(lab.hosts.map((each) => each.call('publicKey')));
  const members = keys.map((publicKey, at) => ({
    ...testNode(at + 1),
    encryption: { publicKey, all: true, keyGeneration: 0 },
  }));
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', members)));
  await eventually(() => ask(box(web), db.ipv4, 80));
  const chain = 'chain seen { type filter hook forward priority 0; udp dport 4789 counter; }';
  await sh(lab.router, `nft 'table ip clear { ${chain}; }'`);
  await assertDelivery();
  assert.match(await sh(lab.router, 'nft list table ip clear'), /packets 0 /);
  for (const each of lab.hosts) assert.deepEqual(await each.call('warnings'), []);
});

test('a host whose kernel lacks a module says so once, settles without the interface, and still carries unicast', async () => {
  for (const [at, kind] of ['clsact', 'bpf', 'tbf'].entries()) {
    await host(1).call('hideKind', kind);
    await sh(overlayOf(1), 'ip link del vx1');
    await eventually(async () => assert.match((await host(1).call('warnings')).join(), /stay on this host/));
    const late = testTask('late', { host: 1, number: 30 + at });
    const { namespacePath } = await host(1).call('setUp', testRequest(late));
    assert.match(await ask(namespacePath, db.ipv4, 80), /^db /);
    await eventually(() => ask(box(web), db.ipv4, 80));
    assert.deepEqual((await host(1).call('observe')).differences, []);
    assert.deepEqual((await sh(overlayOf(1), 'ip -br link')).match(/^vx\d/gm), ['vx0']);
    assert.equal((await host(1).call('warnings')).length, 1);
    await host(1).kill();
    await host(1).start();
  }
  await assertDelivery();
});
