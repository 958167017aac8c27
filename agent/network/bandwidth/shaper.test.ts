import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { Socket, createServer } from 'node:net';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { interfaceNameOption } from '../../../proto/model/network/interface-name.ts';
import {
  Netlink,
  addFilterHooks,
  addRedirect,
  createLink,
  limitEgressRate,
  openSocket,
  runOrThrow,
  type KernelRequest,
} from '../../host/index.ts';
import { withoutPrefixLength } from '../records.ts';
import { ask, eventually } from '../testing/lab.ts';
import { testLayout } from '../testing/policies.ts';
import { applyOrExplain, shaperOf } from './shaper.ts';
import { ShapedLab, sandboxRequest } from './testing/shaped-lab.ts';

/* Needs root. A busy machine can only slow traffic down, so the tests assert upper bounds; `npm run bench -- bandwidth` measures both. */

const lab = new ShapedLab();
const port = 7000;
const rate = 2e6;
const both = { inboundBitsPerSecond: rate, outboundBitsPerSecond: rate };
const bucketBytes = 10_000;
/** Four of these fit in the queue, so that no loss makes TCP wait. */
const chunk = Buffer.alloc(6000);
const rounds = 10;

before(() => lab.open());
after(() => lab.stop());

const inside = async (namespace: string, line: string): Promise<string> =>
  (await runOrThrow('nsenter', [`--net=${namespace}`, ...line.split(' ')])).stdout;

/** The queues that an interface's packets pass, with their rates. */
async function limitsOf(namespace: string, device = 'eth0'): Promise<string[]> {
  const limits: string[] = [];
  for (const end of ['inner', 'outer']) {
    const filters = await inside(shaperOf(namespace), `tc filter show dev ${device}-${end} egress`);
    for (const [, queue] of filters.matchAll(/Redirect to device (\w+)/g))
      limits.push(
        `${queue} ${/rate (\w+)/.exec(await inside(shaperOf(namespace), `tc qdisc show dev ${queue}`))?.[1]}`,
      );
  }
  return limits;
}

type Path = readonly [from: string, address: string];
/** The client's end and the container's. */
type Connection = readonly [Socket, Socket];

async function connect(limited: string, [from, address]: Path): Promise<Connection> {
  const any = address.includes(':') ? '::' : '0.0.0.0';
  const open = (namespace: string, own: number): number =>
    openSocket({ namespace, protocol: 'tcp', address: any, port: own }).descriptor;
  const server = createServer().listen({ fd: open(limited, port) });
  const client = new Socket({ fd: open(from, 0), readable: true, writable: true }).connect({ host: address, port });
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  server.close();
  for (const socket of [client, accepted]) socket.unref().on('error', () => undefined);
  return [client, accepted];
}

async function transfer(from: Socket, to: Socket): Promise<void> {
  const end = to.bytesRead + chunk.length;
  from.write(chunk);
  while (to.bytesRead < end) await once(to, 'data');
}

function assertWithinLimit(bytes: number, startMs: number): void {
  // The bucket starts full, and a repair that runs late fills it again.
  const allowed = 2 * bucketBytes + (rate / 8) * ((performance.now() - startMs) / 1000);
  assert.ok(bytes <= allowed, `${bytes} bytes passed, but the limit allows ${allowed}`);
}

/** Sends on all connections at once, in each direction. */
async function assertLimited(connections: readonly Connection[]): Promise<void> {
  for (const ends of [connections, connections.map(([client, own]) => [own, client] as const)]) {
    const startMs = performance.now();
    for (let round = 0; round < rounds; round++) await Promise.all(ends.map(([from, to]) => transfer(from, to)));
    assertWithinLimit(rounds * ends.length * chunk.length, startMs);
  }
}

const overlay = (): Path => [lab.peer, lab.limited.ipv4];
const published = (): Path => [lab.client, lab.host.address];

test('one limit covers the overlay, IPv6, published ports and a network that is connected later', async () => {
  const limited = await lab.run(port, { bandwidth: both });
  const attachments = [{ network: 'bridge', aliases: [] }];
  const { ipv4, device } = await lab.host.call('connect', 'limited', { network: 'bridge', aliases: [] });
  const neighbour = await lab.host.call('setUp', sandboxRequest('neighbour', { attachments }));
  const paths: Path[] = [
    overlay(),
    [lab.peer, lab.limited.ipv6],
    published(),
    [neighbour.namespacePath, withoutPrefixLength(ipv4)],
  ];
  const connections: Connection[] = [];
  for (const path of paths) connections.push(await connect(limited, path));
  await assertLimited(connections);
  assert.deepEqual((await lab.host.call('observe')).differences, []);

  await lab.host.call('disconnect', 'limited', 'bridge');
  for (const namespace of [limited, shaperOf(limited)])
    assert.ok(!(await inside(namespace, 'ip link')).includes(device));
});

test('UDP is limited in both directions', async () => {
  const limited = await lab.run(port, { bandwidth: both });
  const [own, other] = [await lab.datagrams(limited, port), await lab.datagrams(lab.peer, port)];
  for (const [from, to, address] of [
    [other, own, lab.limited.ipv4],
    [own, other, '10.1.0.12'],
  ] as const) {
    const startMs = performance.now();
    let bytes = 0;
    to.on('message', ({ length }) => (bytes += length));
    while (bytes < 6 * bucketBytes) {
      for (let count = 0; count < 20; count++) from.send(chunk.subarray(0, 1200), port, address);
      await sleep(1);
    }
    assertWithinLimit(bytes, startMs);
  }
});

test('traffic inside the container is not limited, and a container in its namespace shares the limit', async () => {
  const limited = await lab.run(port, { bandwidth: both });
  const guest = await lab.host.call(
    'setUp',
    sandboxRequest('guest', { mode: 'container', joins: 'limited', attachments: [] }),
  );
  await assertLimited([await connect(guest.namespacePath, overlay())]);
  const passed = (): Promise<string> => inside(shaperOf(limited), 'tc -json -stats qdisc show dev outbound');
  const [{ bytes: earlier }] = JSON.parse(await passed());
  const [client, own] = await connect(limited, [limited, '127.0.0.1']);
  for (let round = 0; round < rounds; round++) await transfer(own, client);
  assert.ok(JSON.parse(await passed())[0].bytes - earlier < rounds * chunk.length);
  await lab.host.call('tearDown', 'guest');
  assert.ok(existsSync(shaperOf(limited)));
});

test('a container has no queue of its own to remove, and replacing its qdiscs changes nothing', async () => {
  const limited = await lab.run(port, { bandwidth: both, ownMaster: true });
  assert.doesNotMatch(await inside(limited, 'tc qdisc'), /tbf|clsact/);
  await inside(limited, 'tc qdisc replace dev eth0 root pfifo');
  await assertLimited([await connect(limited, overlay())]);
});

test('a running container gets, changes and loses its limits, and keeps its interfaces and connections', async () => {
  const limited = await lab.run(port, { ownMaster: true });
  await lab.host.call('limitBandwidth', 'limited', {});
  assert.ok(!existsSync(shaperOf(limited)), 'an unlimited container has no shaper');
  const connections = [await connect(limited, overlay()), await connect(limited, published())];
  await inside(limited, 'ip route add 192.0.2.0/24 dev eth0');

  await lab.host.call('limitBandwidth', 'limited', both);
  await assertLimited(connections);
  assert.match(await inside(limited, 'ip route'), /192\.0\.2\.0\/24 dev eth0/);
  await lab.host.call('limitBandwidth', 'limited', { outboundBitsPerSecond: 100e9 });
  assert.deepEqual(await limitsOf(limited, testLayout.singleInterface ? 'eth0' : 'eth1'), ['outbound 100Gbit']);
  await lab.host.call('limitBandwidth', 'limited', {});
  assert.deepEqual(await limitsOf(limited), []);
  assert.doesNotMatch(await inside(shaperOf(limited), 'tc qdisc'), /tbf/);
  await Promise.all(connections.map(([client, own]) => transfer(own, client)));
  await lab.host.call('limitBandwidth', 'limited', { inboundBitsPerSecond: 100e3 });
  assert.deepEqual(await limitsOf(limited), ['inbound 100Kbit']);

  await lab.host.call('tearDown', 'limited');
  assert.ok(!existsSync(shaperOf(limited)));
});

test('limits hold while the agent is down and after its restart', async () => {
  const limited = await lab.run(port, { ownMaster: true });
  await lab.host.call('limitBandwidth', 'limited', both);
  const connections = [await connect(limited, overlay())];
  await lab.host.kill();
  await assertLimited(connections);
  // As if the agent had died while it attached the interface.
  await inside(shaperOf(limited), 'ip link set eth0-outer down');
  await lab.host.start();
  await assertLimited(connections);
});

test('a lost bridge port or interface comes back with its limits', async () => {
  const limited = await lab.run(port, { bandwidth: both });
  await lab.serve(limited, port + 1, 'limited');
  for (const [namespace, device] of [
    [shaperOf(limited), 'eth0-outer'],
    [limited, 'eth0'],
  ] as const) {
    await inside(namespace, `ip link delete ${device}`);
    await eventually(() => ask(lab.peer, lab.limited.ipv4, port + 1, 500));
    assert.deepEqual(await limitsOf(limited), ['inbound 2Mbit', 'outbound 2Mbit']);
  }
});

test('packets that are larger than the usual bucket pass', async () => {
  await lab.host.call('createNetwork', { name: 'jumbo', options: { 'com.docker.network.driver.mtu': '20000' } });
  const attachments = [{ network: 'jumbo', aliases: [] }];
  const large = await lab.host.call('setUp', sandboxRequest('large', { attachments, bandwidth: both }));
  assert.match(await inside(large.namespacePath, 'ip link show eth0'), /mtu 20000/);
  const [own, host] = [await lab.datagrams(large.namespacePath), await lab.datagrams(lab.host.namespace, port + 2)];
  own.send(Buffer.alloc(19_000), port + 2, large.endpoints[0]?.gatewayIpv4);
  assert.equal((await once(host, 'message'))[0].length, 19_000);
});

test('interfaces with long names that begin alike are limited, and can be disconnected', async () => {
  const named = (network: string, name: string) => ({
    network,
    aliases: [],
    driverOptions: { [interfaceNameOption]: name },
  });
  await lab.host.call('createNetwork', { name: 'second' });
  const attachments = [named('bridge', 'fifteen-letter1'), named('second', 'fifteen-letter2')];
  const { namespacePath, endpoints } = await lab.host.call(
    'setUp',
    sandboxRequest('long', { attachments, bandwidth: both }),
  );
  const queued = async (): Promise<number> =>
    Number(/Sent (\d+)/.exec(await inside(shaperOf(namespacePath), 'tc -s qdisc show dev outbound'))?.[1]);
  const [own, host] = [await lab.datagrams(namespacePath), await lab.datagrams(lab.host.namespace, port + 3)];
  assert.deepEqual(
    endpoints.map(({ device }) => device),
    ['fifteen-letter1', 'fifteen-letter2'],
  );
  for (const { gatewayIpv4 } of endpoints) {
    const before = await queued();
    own.send(Buffer.alloc(1200), port + 3, gatewayIpv4);
    await once(host, 'message');
    assert.ok((await queued()) >= before + 1200);
  }
  await lab.host.call('disconnect', 'long', 'second');
  assert.deepEqual((await inside(namespacePath, 'ip -o link')).match(/fifteen-\w+/g), ['fifteen-letter1']);
});

test('a macvlan network is refused, whether it or the limit comes first', async () => {
  const subnets = [{ cidr: '10.77.1.0/24', range: '10.77.1.128/25' }];
  await lab.host.call('createNetwork', { name: 'wire', driver: 'macvlan', subnets, options: { parent: 'eth0' } });
  const wire = { network: 'wire', aliases: [] };
  const refusal = /bandwidth cannot be limited on network wire, which uses the macvlan driver/;
  await assert.rejects(lab.run(port, { attachments: [wire], ports: [], bandwidth: both }), refusal);
  const limited = await lab.run(port, { bandwidth: both });
  await assert.rejects(lab.host.call('connect', 'limited', wire), refusal);
  await lab.run(port, { attachments: [wire], ports: [] });
  await assert.rejects(lab.host.call('limitBandwidth', 'limited', both), refusal);
  assert.ok(!existsSync(shaperOf(limited)));
});

test('a kind that the kernel does not know is reported as a missing module', async () => {
  using netlink = Netlink.open(lab.namespace('probe'));
  await netlink.applyAll([addFilterHooks(1)]);
  const redirect = addRedirect({ index: 1, hook: 'ingress' }, 1);
  const requests: Record<string, KernelRequest> = {
    ifb: createLink({ name: 'queue', kind: { kind: 'ifb' } }),
    tbf: limitEgressRate(1, rate),
    u32: redirect,
    mirred: redirect,
  };
  for (const [kind, request] of Object.entries(requests)) {
    const body = Buffer.from(request.body);
    body.write('x', body.indexOf(kind));
    await assert.rejects(applyOrExplain(netlink, { ...request, body }, kind), {
      code: 'unsupported',
      message: `cannot limit bandwidth: this host's kernel lacks the module ${kind}`,
    });
  }
});
