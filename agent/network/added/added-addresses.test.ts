import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { runOrThrow, ArpSocket, NeighbourDiscoverySocket, Netlink, FrameSocket, PacketTap } from '../../host/index.ts';
import { readLink } from '../namespaces/kernel.ts';
import { overlayBridgeMac } from '../namespaces/overlay-plan.ts';
import { TestLab, ask, eventually, type TestHost } from '../testing/lab.ts';
import { testNetwork, testNode, testPolicy, testRequest, testState, testTask } from '../testing/policies.ts';
import { claimFrames, encodeClaim } from './claims.ts';

/*
 * Needs root. Three hosts with a client each. Hosts 1 and 2 also have a server, which answers on all of its addresses. Only `two` has
 * CAP_NET_ADMIN, and `one` has had a sidecar with it.
 */

const lab = new TestLab();
const one = testTask('one', { host: 1, number: 11 });
const two = testTask('two', { host: 2, number: 12 });
const clients = [1, 2, 3].map((number) => testTask(`client${number}`, { host: number, number: 20 + number }));
const tasks = [one, two, ...clients];
const idle = { id: 'idle', name: 'idle', aliases: [], mode: 'VIP' as const, ipv4: '10.1.0.2', ipv6: 'fd01::2' };
const compose = { containerName: 'stopped-1', global: false, staticIpv4: '10.1.0.3', staticIpv6: 'fd01:0::3' };
const stopped = { ...idle, id: 'stopped', name: 'stopped', ipv4: '', ipv6: '', compose };
const shared = ['10.1.0.200', 'fd01::200'];
const boxes = new Map<string, string>();

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
const hostOf = ({ nodeId }: NetworkEndpoint): TestHost => host(Number(nodeId.at(-1)));
const box = ({ id }: NetworkEndpoint): string => boxes.get(id) ?? assert.fail();
const overlayOf = (number: number): string => `${lab.directory}/host${number}/run/namespaces/overlay-net1`;
const sh = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;

async function spread(endpoints = tasks): Promise<void> {
  const state = { ...testState('net1', endpoints), services: [idle, stopped] };
  await Promise.all(lab.hosts.map((each) => each.call('applyNetwork', testNetwork(1), state)));
}

/** Changes a container's addresses. An added IPv6 address is deprecated, as keepalived's is, and so is no source for new connections. */
async function change(task: NetworkEndpoint, verb: 'add' | 'del', addresses = shared): Promise<void> {
  const words = (address: string): string =>
    address.includes(':') ? `${address}/128 preferred_lft 0` : `${address}/32`;
  await sh(box(task), addresses.map((address) => `ip address ${verb} ${words(address)} dev eth0`).join('\n'));
}

async function announce(task: NetworkEndpoint, addresses: readonly string[]): Promise<void> {
  using netlink = Netlink.open(box(task));
  const link = await readLink(netlink, 'eth0');
  for (const address of addresses) {
    using socket = new (address.includes(':') ? NeighbourDiscoverySocket : ArpSocket)(() => undefined, box(task));
    socket.announce(link, address);
  }
}

/** The limit is shorter than the life of a neighbour entry, so a client that merely waits for its entry to expire fails. */
function assertAnswers(name: string, addresses = shared, from = clients): Promise<unknown> {
  const answers = (client: NetworkEndpoint, address: string): Promise<void> =>
    eventually(async () => assert.match(await ask(box(client), address, 80, 1500), new RegExp(`^${name} `)), 12_000);
  return Promise.all(from.flatMap((client) => addresses.map((address) => answers(client, address))));
}

const assertUnknown = (addresses = shared): Promise<void> =>
  eventually(async () => {
    for (const { number } of lab.hosts) {
      const known = await sh(overlayOf(number), 'ip neighbour show dev vx0 nud permanent');
      assert.deepEqual(
        addresses.filter((address) => known.split(/\s/).includes(address)),
        [],
      );
    }
  });

const filtersOn = (number: number): Promise<string> =>
  sh(
    overlayOf(number),
    'for port in $(ip -br link show type veth | cut -d@ -f1); do tc filter show dev $port ingress; done',
  );

before(async () => {
  await lab.start(3);
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', [1, 2, 3].map(testNode))));
  await spread();
  for (const task of tasks) {
    const request = { ...testRequest(task), ownMaster: task === two };
    boxes.set(task.id, (await hostOf(task).call('setUp', request)).namespacePath);
  }
  const sidecar = { containerId: 'sidecar', mode: 'container', joins: one.id, attachments: [] } as const;
  await host(1).call('setUp', { ...testRequest(one), ...sidecar });
  await host(1).call('tearDown', sidecar.containerId);
  for (const task of [one, two]) await lab.serve(box(task), 80, task.serviceId);
});

after(() => lab.stop());

test('only the containers that can add an address are watched', async () => {
  // The column `Groups` has RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR.
  const isWatched = async (task: NetworkEndpoint): Promise<boolean> =>
    (await sh(box(task), 'cat /proc/net/netlink')).includes(' 00000110 ');
  assert.deepEqual(await Promise.all(tasks.map(isWatched)), [true, true, false, false, false]);
});

test('an added address answers on every host, and follows when it moves there and back', async () => {
  await change(one, 'add');
  await assertAnswers('one');
  for (const [from, to] of [
    [one, two],
    [two, one],
  ] as const) {
    await change(from, 'del');
    await change(to, 'add');
    await assertAnswers(to.serviceId);
  }
  for (const each of lab.hosts) assert.deepEqual((await each.call('observe')).differences, []);
});

test('it moves away from a host that is cut off, and back when that host returns and the other gives it up', async () => {
  await sh(lab.router, 'ip route add blackhole 10.77.1.2');
  await change(two, 'add');
  await assertAnswers('two', shared, clients.slice(1));
  await sh(lab.router, 'ip route del blackhole 10.77.1.2');
  await change(two, 'del');
  await assertAnswers('one');
});

test("it outlasts its holder's agent, and restarted agents learn what they have missed", async () => {
  await host(1).kill();
  for (const client of clients) await sh(box(client), 'ip neighbour flush dev eth0');
  await assertAnswers('one');
  await host(3).kill();
  await change(one, 'del');
  await change(two, 'add');
  await Promise.all([host(1).start(), host(3).start()]);
  await assertAnswers('two');
});

test('it gives way when the managers allocate it', async () => {
  const late = testTask('late', { host: 3, number: 200 });
  await spread([...tasks, late]);
  await lab.serve((await host(3).call('setUp', testRequest(late))).namespacePath, 80, 'late');
  await assertAnswers('late');
  await host(3).call('tearDown', late.id);
  await spread();
  await assertAnswers('two');
});

test('it is not used while the network enforces a policy', async () => {
  await spread([{ ...one, policy: testPolicy({ from: ['any'] }) }, two, ...clients]);
  await assertUnknown();
  const attempts = clients.flatMap((client) => shared.map((address) => ask(box(client), address, 80, 1000)));
  await Promise.all(attempts.map((attempt) => assert.rejects(attempt)));
  await spread([{ ...one, policy: testPolicy({ from: [], audit: true }) }, two, ...clients]);
  await assertAnswers('two');
  await spread();
  await change(two, 'del');
  await assertUnknown();
});

test("the address of a task, a service or the gateway is not taken over, also on the container's own host", async () => {
  const taken = [two.ipv4, two.ipv6, idle.ipv4, idle.ipv6, '10.1.0.3', 'fd01::3', '10.1.0.1', 'fd01::1'];
  const neighbour = clients[0] ?? assert.fail();
  await assertAnswers('two', [two.ipv4, two.ipv6]);
  await change(one, 'add', taken);
  await announce(one, taken);
  await eventually(async () => assert.match(await filtersOn(1), /bpf/));
  // The first bandwidth limit replaces the bridge port.
  await host(1).call('limitBandwidth', one.id, { inboundBitsPerSecond: 1e9 });
  await eventually(async () => assert.match(await filtersOn(1), /bpf/));
  await assertAnswers('two', [two.ipv4, two.ipv6]);
  await announce(one, taken);
  await assertUnknown(taken.slice(2));
  for (const address of taken) {
    const socket = await lab.datagrams(box(neighbour), 0, address.includes(':') ? '::' : '0.0.0.0');
    await new Promise((done) => socket.send('x', 9, address, done));
  }
  await assertAnswers('two', [two.ipv4, two.ipv6]);
  const entries = (await sh(box(neighbour), 'ip neighbour show dev eth0')).split('\n');
  assert.deepEqual(
    entries.filter((line) => line.includes(one.mac) && taken.includes(line.split(' ')[0] ?? '')),
    [],
  );
  await change(one, 'del', taken);
  await eventually(async () => assert.equal(await filtersOn(1), ''));
});

test('a claim counts only from an agent, and only for a free address and a known endpoint', async () => {
  const claim = (address: string, endpointId = two.id): Buffer => encodeClaim({ address, endpointId, isHeld: true });
  const send = async (path: string, device: string, macs: string[], payloads: Buffer[]): Promise<void> => {
    using netlink = Netlink.open(path);
    const { index } = await readLink(netlink, device);
    using socket = new FrameSocket(path, claimFrames.etherType, () => undefined);
    for (const mac of macs) for (const payload of payloads) socket.send(index, mac, payload);
  };
  const forged = claim('10.1.0.203');
  using tap = new PacketTap(overlayOf(3), [[]]);
  const destinations = [claimFrames.group, overlayBridgeMac, 'ff:ff:ff:ff:ff:ff', '01:80:c2:00:00:00'];
  await send(box(one), 'eth0', destinations, [forged]);
  const invalid = [two.ipv4, idle.ipv4, compose.staticIpv4, '10.1.0'].map((address) => claim(address));
  const payloads = [...invalid, claim('10.1.0.201', 'unknown'), Buffer.alloc(1000), claim('10.1.0.202')];
  await send(overlayOf(2), 'vx1', [claimFrames.group], payloads);
  for (const number of [1, 3]) {
    const entries = (): Promise<string> =>
      sh(overlayOf(number), `ip -4 neighbour show dev vx0 | grep ${two.mac} | cut -d' ' -f1 | sort`);
    await eventually(async () => assert.equal(await entries(), `${two.ipv4}\n10.1.0.202\n`));
  }
  assert.ok(!tap.read().some(({ packet }) => packet.includes(forged)));
});

test('it works on an encrypted network, and ends with its container', async () => {
  const keys = await Promise.all(lab.hosts.map((each) => each.call('publicKey')));
  const nodes = keys.map((publicKey, at) => ({
    ...testNode(at + 1),
    encryption: { publicKey, all: true, keyGeneration: 0 },
  }));
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', nodes)));
  await eventually(() => Promise.all(clients.map((client) => ask(box(client), two.ipv4, 80))));
  await change(two, 'add');
  await assertAnswers('two');
  await host(2).call('tearDown', two.id);
  await assertUnknown();
  for (const each of lab.hosts) assert.deepEqual(await each.call('warnings'), []);
});
