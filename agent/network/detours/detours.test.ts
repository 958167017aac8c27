import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { on as events, once } from 'node:events';
import { existsSync } from 'node:fs';
import { Socket, createServer } from 'node:net';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { openSocket, runOrThrow, sendEchoes } from '../../host/index.ts';
import { TestLab, ask, eventually, type TestHost } from '../testing/lab.ts';
import { cutLink, healLinks } from '../testing/link-faults.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../testing/policies.ts';

/* Needs root. The only task of a service is on host 2, and its client is on host 1. Hosts 3 and 4 have no container and no network. */

const lab = new TestLab();
const tasks = [testTask('app', { host: 1, number: 11 }), testTask('db', { host: 2, number: 12 })];
const boxes: string[] = [];
const sockets: Socket[] = [];
const server = createServer((socket) => sockets.push(socket.on('error', () => undefined).pipe(socket)));
const limitMs = 90_000;

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
const box = (number: number): string => boxes[number - 1] ?? assert.fail();
const namespaceOf = (number: number, name: string) => join(lab.directory, `host${number}/run/namespaces`, name);

async function shell(networkNamespace: string, script: string): Promise<string> {
  return (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;
}

async function announce({ detours = true, all = false, hasIpv6Underlay = false, downId = '' }): Promise<void> {
  const nodes = await Promise.all(
    lab.hosts.map(async (each) => {
      const node = testNode(each.number);
      const network = { ...node.network, vtepAddress: node.addresses[hasIpv6Underlay ? 1 : 0] ?? '' };
      const encryption = { publicKey: await each.call('publicKey'), all, keyGeneration: 0 };
      return { ...node, network, encryption, detours, down: node.nodeId === downId };
    }),
  );
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', nodes)));
}

/** Waits until the path from one host to another is `up`, `down`, or `down` with the node of its detour. */
function expectPath(from: number, to: number, expected: RegExp): Promise<void> {
  return eventually(async () => {
    const path = (await host(from).call('pathHealth')).find(({ nodeId }) => nodeId === `node${to}`);
    assert.match([path?.state, path?.detourNodeId].join(' ').trim(), expected);
  }, limitMs);
}

const expectAllUp = (): Promise<void> =>
  eventually(async () => {
    for (const each of lab.hosts)
      assert.deepEqual(
        (await each.call('pathHealth')).map(({ state }) => state),
        ['up', 'up', 'up'],
      );
  }, limitMs);

async function connect(address: string): Promise<Socket> {
  const any = address.includes(':') ? '::' : '0.0.0.0';
  const { descriptor } = openSocket({ namespace: box(1), protocol: 'tcp', address: any, port: 0 });
  const socket = new Socket({ fd: descriptor, readable: true, writable: true });
  sockets.push(socket);
  await once(socket.connect({ host: address, port: 7 }), 'connect');
  return socket;
}

/** Sends full-sized segments, for which a detour has no room, and waits for all of them to return. */
async function echo(socket: Socket): Promise<void> {
  const data = randomBytes(300_000);
  let received = Buffer.alloc(0);
  socket.write(data);
  for await (const [chunk] of events(socket, 'data', { signal: AbortSignal.timeout(limitMs) })) {
    received = Buffer.concat([received, chunk]);
    if (received.length >= data.length) return assert.ok(received.equals(data));
  }
}

const usesDetour = async (): Promise<boolean> =>
  /247\.85\.|fd74:7364:/.test(await shell(namespaceOf(1, 'overlay-net1'), 'bridge fdb show'));

/** Cuts the link between the two containers' hosts, and checks their connections until the link is back. */
async function outlastDeadLink(
  cut: () => Promise<unknown>,
  heal = (): Promise<unknown> => healLinks(lab),
): Promise<void> {
  const connections = await Promise.all(['10.1.0.12', 'fd01::12'].map(connect));
  await Promise.all(connections.map(echo));
  await cut();
  await expectPath(1, 2, /^down node[34]$/);
  await Promise.all(connections.map(echo));
  assert.equal(await ask(box(1), '10.1.0.12', 80, limitMs), 'db 10.1.0.11');
  const { differences, networks } = await host(1).call('observe');
  assert.deepEqual(differences, []);
  const { vtep } = await host(2).call('observe');
  assert.deepEqual([...new Set(networks.flatMap(({ remote }) => remote.map((one) => one.vtep)))], [vtep]);

  await heal();
  await eventually(async () => assert.equal(await usesDetour(), false), limitMs);
  await Promise.all(connections.map(echo));
}

before(async () => {
  await lab.start(4);
  await announce({});
  for (const [at, task] of tasks.entries()) {
    await host(at + 1).call('applyNetwork', testNetwork(1), testState('net1', tasks));
    boxes.push((await host(at + 1).call('setUp', testRequest(task))).namespacePath);
  }
  await lab.serve(box(2), 80, 'db');
  const [ipv4, ipv6] = ['0.0.0.0', '::'].map(
    (address) => openSocket({ namespace: box(2), protocol: 'tcp', address, port: 7 }).descriptor,
  );
  server.listen({ fd: ipv4 });
  const other = createServer((socket) => server.emit('connection', socket)).listen({ fd: ipv6 });
  server.on('close', () => other.close());
  await expectAllUp();
});
afterEach(async () => {
  await healLinks(lab);
  await expectAllUp();
  // Forget the path MTUs, so that the next test has to find them too.
  for (const each of boxes) await shell(each, 'ip route flush cache; ip -6 route flush cache');
});
after(async () => {
  for (const socket of sockets) socket.destroy();
  server.close();
  await lab.stop();
});

test('connections to the only task outlast a dead link, and its route is removed afterwards', async () => {
  await outlastDeadLink(() => cutLink(lab, 1, 2));
  await eventually(async () => assert.doesNotMatch(await shell(host(1).namespace, 'ip route'), /ts-detour/), limitMs);
});

test('so they do if only one direction is dead, and the hosts filter by reverse path', async () => {
  for (const each of lab.hosts) await shell(each.namespace, 'echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter');
  await outlastDeadLink(() => shell(lab.router, 'iptables -A FORWARD -i h2 -o h1 -j DROP'));
});

test('the two ends find the only node that reaches both, which needs no agent', async () => {
  await host(4).kill();
  await Promise.all([cutLink(lab, 1, 2), cutLink(lab, 2, 3)]);
  await expectPath(1, 2, /^down node4$/);
  assert.equal(await ask(box(1), '10.1.0.12', 80, limitMs), 'db 10.1.0.11');
  await host(4).start();
});

test('a detour changes its node when that loses a link too, and ends when no way is left', async () => {
  await Promise.all([cutLink(lab, 1, 2), cutLink(lab, 2, 3)]);
  await expectPath(1, 2, /^down node4$/);
  await shell(lab.router, 'iptables -I FORWARD -i h2 -o h3 -j ACCEPT; iptables -I FORWARD -i h3 -o h2 -j ACCEPT');
  await cutLink(lab, 2, 4);
  await expectPath(1, 2, /^down node3$/);
  await shell(lab.router, 'iptables -I FORWARD -i h2 -j DROP');
  await expectPath(1, 2, /^down$/);
  await eventually(async () => assert.equal(await usesDetour(), false));
});

test('a peer whose agent stops during a detour is still heard when the link has returned', async () => {
  await cutLink(lab, 1, 2);
  await Promise.all([expectPath(1, 2, /^down node[34]$/), expectPath(2, 1, /^down node[34]$/)]);
  assert.equal(await ask(box(1), '10.1.0.12', 80, limitMs), 'db 10.1.0.11');
  await host(2).kill();
  await healLinks(lab);
  await eventually(async () => assert.doesNotMatch(await shell(host(1).namespace, 'ip route'), /ts-detour/), limitMs);
  const answer = await ask(box(1), '10.1.0.12', 80).catch(String);
  await host(2).start();
  assert.equal(answer, 'db 10.1.0.11');
});

test("a detour is not taken if the peer's firewall drops VXLAN on it", async () => {
  const rule = 'INPUT ! -i eth0 -p udp --dport 4789 -j DROP';
  await cutLink(lab, 1, 2);
  await expectPath(1, 2, /^down node[34]$/);
  await shell(host(2).namespace, `iptables -I ${rule}`);
  await expectPath(1, 2, /^down$/).finally(() => shell(host(2).namespace, `iptables -D ${rule}`));
  await expectPath(1, 2, /^down node[34]$/);
});

test("a container cannot send into its host's detour", async () => {
  await cutLink(lab, 1, 2);
  await expectPath(1, 2, /^down node[34]$/);
  const replies = async (namespace: string) =>
    (await sendEchoes('247.85.0.2', { count: 10, waitMs: 1000, namespace })).received;
  assert.ok((await replies(host(1).namespace)) > 0);
  assert.equal(await replies(box(1)), 0);
});

test('a node that is down gets no detour, and neither does any with the setting off', async (t) => {
  t.after(() => announce({}));
  await cutLink(lab, 1, 2);
  for (const change of [{ downId: 'node2' }, { detours: false }]) {
    await announce({});
    await expectPath(1, 2, /^down node[34]$/);
    await announce(change);
    await expectPath(1, 2, /^down$/);
  }
  await eventually(async () => {
    assert.equal(existsSync(namespaceOf(3, 'transit')), false);
    assert.doesNotMatch(await shell(host(1).namespace, 'ip link; iptables-save'), /ts-detour/);
  });
});

test('a detour works over an IPv6 network', async (t) => {
  t.after(() => announce({}));
  await announce({ hasIpv6Underlay: true });
  await expectAllUp();
  await outlastDeadLink(
    () => shell(lab.router, 'ip6tables -A FORWARD -i h1 -o h2 -j DROP; ip6tables -A FORWARD -i h2 -o h1 -j DROP'),
    () => shell(lab.router, 'ip6tables -F FORWARD'),
  );
});

const skip = skipUnless(['wg', 'wireguard-go'].every(findProgram), 'needs wg and wireguard-go');

describe('with encryption', { skip }, () => {
  test('both legs of a detour stay inside WireGuard', async () => {
    await announce({ all: true });
    await expectAllUp();
    await shell(lab.router, 'iptables -t mangle -A FORWARD -p udp ! --dport 4790');
    const expectNoClearPacket = async (): Promise<void> =>
      assert.match(await shell(lab.router, 'iptables-save -c -t mangle'), /^\[0:0\] -A FORWARD/m);
    // Let the probes end that began before the encryption.
    await eventually(async () => {
      await shell(lab.router, 'iptables -t mangle -Z');
      await sleep(5000);
      await expectNoClearPacket();
    }, limitMs);
    await outlastDeadLink(() => cutLink(lab, 1, 2));
    await expectNoClearPacket();
    assert.equal(await shell(host(3).namespace, 'ss -Huln sport = :4789'), '');
  });
});
