import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:dgram';
import { on } from 'node:events';
import { after, before, test } from 'node:test';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { pathMtu, runOrThrow } from '../../host/index.ts';
import { TestLab, eventually } from '../testing/lab.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../testing/policies.ts';

/*
 * Needs root. Two hosts, each with a container on network 1, and one on network 2, which has Swarm's layout. Each test continues from the
 * state that the previous one left.
 */

const lab = new TestLab();
const skip = skipUnless(['wg', 'wireguard-go'].every(findProgram), 'needs wg and wireguard-go');
const host = (number: number) => lab.hosts[number - 1] ?? assert.fail();
const sh = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout.trim();
const taskOn = (network: number, number: number) => testTask('web', { host: number, number: 10 + number, network });

interface Place {
  readonly path: string;
  readonly ipv4: Socket;
  readonly ipv6: Socket;
}

const boxes = new Map<string, Place>();
const box = (network: number, number: number): Place => boxes.get(`${network} ${number}`) ?? assert.fail();

async function listenIn(path: string): Promise<Place> {
  return { path, ipv4: await lab.datagrams(path, 80), ipv6: await lab.datagrams(path, 80, '::') };
}

/** Gives the hosts' interfaces these MTUs, and does what the managers do. */
async function announce(mtus: readonly number[], all = false): Promise<void> {
  const members = mtus.map(async (dataPathMtu, at) => {
    await sh(host(at + 1).namespace, `ip link set eth0 mtu ${dataPathMtu}`);
    await sh(lab.router, `ip link set h${at + 1} mtu ${dataPathMtu}`);
    const encryption = { publicKey: await host(at + 1).call('publicKey'), all, keyGeneration: 0 };
    return { ...testNode(at + 1), dataPathMtu, encryption };
  });
  const nodes = await Promise.all(members);
  for (const { network } of nodes) await host(network.number).call('applyNodes', nodes);
}

async function startContainers(number: number): Promise<void> {
  for (const network of [1, 2]) {
    const state = testState(`net${network}`, [taskOn(network, 1), taskOn(network, 2)]);
    await host(number).call('applyNetwork', { ...testNetwork(network), singleInterface: network === 1 }, state);
    const ports = [{ protocol: 'udp', containerPort: 80, hostPort: 8000 + network, hostIp: '' }] as const;
    const request = { ...testRequest(taskOn(network, number), `net${network}`), ports, ownMaster: false };
    boxes.set(`${network} ${number}`, await listenIn((await host(number).call('setUp', request)).namespacePath));
  }
}

/** Payloads around all the MTUs in question. */
const allSizes = [100, 1200, 1250, 1290, 1340, 1400, 1440, 1472, 4000];

/** Sends each size once, and waits for it. An ICMP error would cost a datagram, and so fail the test. */
async function carries(from: Place, to: Place, address: string, { port = 80, sizes = allSizes } = {}): Promise<void> {
  const family = address.includes(':') ? 'ipv6' : 'ipv4';
  const messages = on(to[family], 'message', { signal: AbortSignal.timeout(20_000) });
  for (const bytes of sizes) {
    const sent = randomBytes(bytes);
    from[family].send(sent, port, address);
    // Skip other datagrams, because a socket also gets those that it has sent to a group.
    for (let received: Buffer | undefined; received?.equals(sent) !== true;)
      received = (await messages.next().catch(() => assert.fail(`${bytes} bytes do not reach ${address}`))).value?.[0];
  }
  await messages.return?.();
}

/** Waits until every container has this MTU towards the others, and then sends datagrams between them. */
async function sharesMtu(mtu: number): Promise<void> {
  const pairs = [1, 2].flatMap((network) =>
    [1, 2].flatMap((number) => {
      const { ipv4, ipv6 } = taskOn(network, 3 - number);
      return [ipv4, ipv6].map((address) => ({ from: box(network, number), to: box(network, 3 - number), address }));
    }),
  );
  await eventually(async () => {
    for (const { from, address } of pairs) assert.equal(pathMtu(address, from.path), mtu, address);
    for (const each of lab.hosts) assert.deepEqual((await each.call('observe')).differences, []);
    for (const { from, address } of pairs) await sh(from.path, `busybox ping -c1 -W1 ${address}`);
  });
  for (const { from, to, address } of pairs) await carries(from, to, address);
  for (const number of [1, 2]) {
    box(1, number).ipv4.setBroadcast(true);
    for (const group of ['224.0.0.1', 'ff02::1', '255.255.255.255', '10.1.0.255'])
      await carries(box(1, number), box(1, 3 - number), group);
  }
}

before(async () => {
  await lab.start(2);
  await announce([1500]);
  await startContainers(1);
});

after(() => lab.stop());

test('running containers get the MTU of a smaller host that joins', async () => {
  assert.equal(pathMtu('10.1.0.12', box(1, 1).path), 1450);
  await announce([1500, 1450]);
  await startContainers(2);
  await sharesMtu(1400);
});

test("a kernel that ignores a broadcast route's MTU loses only the broadcasts with a size between the two MTUs", async (t) => {
  const [from, to] = [box(1, 1), box(1, 2)];
  const route = await sh(from.path, 'ip route show table local 10.1.0.255');
  const replace = (text: string): Promise<string> => sh(from.path, `ip route replace table local ${text}`);
  t.after(() => replace(route));
  // `__mkroute_output` of such a kernel drops a broadcast route's metrics, so the route acts as if it had no MTU.
  await replace(route.replace(/ mtu 1400\b/, ''));
  const arrived: number[] = [];
  const note = ({ length }: Buffer): number => arrived.push(length);
  to.ipv4.on('message', note);
  t.after(() => to.ipv4.off('message', note));
  for (const bytes of [1372, 1373, 1472, 1473, 4000]) from.ipv4.send(randomBytes(bytes), 80, '10.1.0.255');
  await carries(from, to, '10.1.0.255', { sizes: [100] });
  assert.deepEqual(arrived, [1372, 1473, 4000, 100]);
});

test('encryption lowers the MTU alike on both hosts', { skip }, async () => {
  await announce([1500, 1450], true);
  await sharesMtu(1320);
});

test("outside traffic has the host's MTU in both directions", async () => {
  const outside = await listenIn(lab.router);
  for (const [number, mtu] of [
    [1, 1500],
    [2, 1450],
  ] as const)
    for (const network of [1, 2])
      for (const [prefix, headerBytes] of [
        [`10.77.${number}.`, 28],
        [`fd77:${number}::`, 48],
      ] as const) {
        const [own, sizes] = [box(network, number), [100, mtu - headerBytes, 1472, 4000]];
        await carries(own, outside, `${prefix}1`, { sizes });
        await carries(outside, own, `${prefix}2`, { sizes, port: 8000 + network });
        assert.deepEqual([pathMtu(`${prefix}1`, own.path), pathMtu(`${prefix}2`, lab.router)], [mtu, mtu]);
      }
});

test('a host that is too small for IPv6 in a tunnel does not take it from the network', { skip }, async () => {
  await announce([1500, 1300], true);
  await sharesMtu(1280);
});

test('nor does it need a router that reports its MTU, as on one switch with the others', { skip }, async () => {
  await sh(lab.router, 'ip link set h2 mtu 1500');
  for (const { namespace } of lab.hosts) await sh(namespace, 'ip route flush cache');
  await eventually(async () => assert.equal(pathMtu('10.77.2.2', host(1).namespace), 1300), 30_000);
  await sharesMtu(1280);
});

test('the MTU rises with that of the smallest host', async () => {
  await announce([1500, 1500]);
  // The kernel would remember the router's smaller MTU for ten minutes.
  for (const { namespace } of lab.hosts) await sh(namespace, 'ip route flush cache');
  await sharesMtu(1450);
  for (const each of lab.hosts) assert.deepEqual(await each.call('warnings'), []);
});

test('the routes follow an interface that its container changes, and return after a repair', async () => {
  const { namespacePath } = await host(1).call('setUp', testRequest(testTask('vpn', { host: 1, number: 21 })));
  const hasMtus = (path: string, inside: number, outside: number): Promise<void> =>
    eventually(async () => {
      const mtus = ['10.1.0.12', 'fd01::12', 'ff05::2', '10.77.9.2', 'fd77:9::2'].map((to) => pathMtu(to, path));
      assert.deepEqual(mtus, [inside, inside, inside, outside, outside]);
    });
  await sh(namespacePath, 'ip link set eth0 mtu 1300');
  await hasMtus(namespacePath, 1300, 1300);
  await sh(box(1, 1).path, 'ip link delete eth0');
  await hasMtus(box(1, 1).path, 1450, 1500);
});
