import assert from 'node:assert/strict';
import { on as events, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Socket, createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { openSocket, pathMtu, runOrThrow, spawnProcess } from '../../host/index.ts';
import { TestLab, ask, eventually, wireguardDeviceOf } from '../testing/lab.ts';
import type { TestHost } from '../testing/lab.ts';
import { testLayout } from '../testing/policies.ts';

/*
 * Needs root. Two hosts behind a router, with a container each on the networks `plain` and `secret`. The container on host 2 runs an echo
 * server that is published on port 8080. Each test continues from the state that the previous one left.
 */

const lab = new TestLab();
const skip = skipUnless(['wg', 'wireguard-go', 'tcpdump'].every(findProgram), 'needs wg, wireguard-go and tcpdump');
const marker = 'MARKER-4f1c';
const vnis = { plain: 1, secret: 2 };
const boxes: string[] = [];
const sockets: Socket[] = [];
const server = createServer((socket) => sockets.push(socket.on('error', () => undefined).pipe(socket)));
/** Opened before encryption is turned on: over the overlay, and through the mesh from loopback and from the host's address. */
let connections: Socket[] = [];
let keyGeneration = 0;

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
const box = (number: number): string => boxes[number - 1] ?? assert.fail();
const directoryOf = (number: number): string => join(lab.directory, `host${number}`);
const tunnelOf = (number: number): string => join(directoryOf(number), 'run/namespaces/wireguard');

async function shell(networkNamespace: string, script: string): Promise<string> {
  return (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;
}

function wgShow(number: number, field: string): Promise<string> {
  return shell(tunnelOf(number), `wg show ${wireguardDeviceOf(directoryOf(number))} ${field}`);
}

/** Does what the managers do. Without `all`, they are of a version that knows no encryption. */
async function announce(all: boolean | undefined, members: readonly TestHost[] = lab.hosts): Promise<void> {
  const keys = await Promise.all(members.map((each) => each.call('publicKey')));
  const nodes = members.map(({ number, address }, index) => ({
    nodeId: `node${number}`,
    hostname: `host${number}`,
    addresses: [address],
    network: {
      number,
      vtepAddress: address,
      vtepPort: 0,
      ingressIpv4: `10.255.0.${number}`,
      ingressIpv6: `fd99::${number}`,
      ingressMac: `02:99:00:00:00:0${number}`,
    },
    ...(all === undefined ? {} : { encryption: { publicKey: keys[index] ?? '', all, keyGeneration } }),
  }));
  for (const each of members) await each.call('applyNodes', nodes);
}

async function startContainer(on: TestHost): Promise<string> {
  const endpoint = (vni: number, number: number): Record<'id' | 'ipv4' | 'mac' | 'nodeId', string> => ({
    id: `e${number}`,
    ipv4: `10.${vni}.0.1${number}`,
    mac: `02:42:00:00:0${vni}:0${number}`,
    nodeId: `node${number}`,
  });
  for (const [id, vni] of Object.entries(vnis)) {
    const subnets = [{ cidr: `10.${vni}.0.0/24`, gateway: `10.${vni}.0.1` }];
    const network = encode('Network', {
      id,
      vni,
      subnets,
      ...testLayout,
      encrypted: id === 'secret',
      spec: { name: id, driver: 'overlay' },
    });
    const state = encode('NetworkState', { networkId: id, endpoints: [endpoint(vni, 1), endpoint(vni, 2)] });
    await on.call('applyNetwork', decode('Network', network), decode('NetworkState', state));
  }
  const attachments = Object.entries(vnis).map(([network, vni]) => ({
    network,
    aliases: [],
    endpointId: network,
    ...endpoint(vni, on.number),
  }));
  const defaults = { dns: { servers: [], search: [], options: [] }, extraHosts: [], sysctls: {}, ports: [] };
  const names = { containerId: 'box', containerName: 'box', hostname: 'box' };
  return (await on.call('setUp', { ...defaults, ...names, mode: 'networks', attachments })).namespacePath;
}

async function connect(namespace: string, address: string, port: number): Promise<Socket> {
  const { descriptor } = openSocket({ namespace, protocol: 'tcp', address: '0.0.0.0', port: 0 });
  const socket = new Socket({ fd: descriptor, readable: true, writable: true });
  sockets.push(socket);
  await once(socket.connect({ host: address, port }), 'connect');
  return socket;
}

/** Sends several full-sized segments of markers and waits for all of them to return. */
async function echo(socket: Socket): Promise<void> {
  const text = marker.repeat(500);
  socket.write(text);
  let received = '';
  for await (const [chunk] of events(socket, 'data', { signal: AbortSignal.timeout(60_000) })) {
    received += String(chunk);
    if (received === text) return;
  }
}

const echoAll = (): Promise<unknown> => Promise.all(connections.map(echo));

/** Whether the router sees the marker during an action. Datagrams before and after prove that the capture covers all of it. */
async function leaks(action: () => Promise<unknown>): Promise<boolean> {
  const sender = await lab.datagrams(lab.client);
  const file = join(lab.directory, `${performance.now()}.pcap`);
  const args = ['-i', 'any', '-s', '400', '-B', '8192', '--immediate-mode', '-U', '-Z', 'root', '-w', file];
  const tcpdump = spawnProcess('tcpdump', args, { networkNamespace: lab.router });
  const bracket = (text: string): Promise<void> =>
    eventually(async () => {
      await new Promise((resolve) => sender.send(text, 9, '10.77.9.1', resolve));
      assert.ok(readFileSync(file).includes(text));
    });
  try {
    await bracket('capture begins');
    await action();
    await bracket('capture ends');
    return readFileSync(file).includes(marker);
  } finally {
    process.kill(tcpdump.pid);
    await tcpdump.exited;
  }
}

const assertHidden = async (action: () => Promise<unknown>): Promise<void> => assert.equal(await leaks(action), false);

/** Whether the container on host 2 receives a datagram that is sent to its host in clear VXLAN. */
async function acceptsClear(from: string, vni: number): Promise<boolean> {
  const receiver = await lab.datagrams(box(2));
  await shell(
    from,
    `ip link add clear type vxlan id ${vni} remote ${host(2).address} dstport 4789
    ip addr add 10.${vni}.0.99/24 dev clear && ip link set clear up
    ip neigh add 10.${vni}.0.12 lladdr 02:42:00:00:0${vni}:02 dev clear`,
  );
  const received: string[] = [];
  receiver.on('message', (message) => received.push(String(message)));
  for (const namespace of [from, box(1)]) {
    const sender = await lab.datagrams(namespace);
    await new Promise((resolve) => sender.send(namespace, receiver.address().port, `10.${vni}.0.12`, resolve));
  }
  await shell(from, 'ip link del clear');
  await eventually(() => Promise.resolve(assert.ok(received.includes(box(1)))));
  return received.includes(from);
}

async function withoutAgentAndFirewall(action: () => Promise<void>): Promise<void> {
  await host(2).kill();
  await shell(host(2).namespace, 'iptables -P FORWARD ACCEPT; iptables -t mangle -F; nft flush ruleset');
  try {
    await action();
  } finally {
    await host(2).start();
  }
}

describe('VXLAN over WireGuard', { skip }, () => {
  before(async () => {
    await lab.start(2);
    for (const each of lab.hosts) await each.call('joinCluster', `node${each.number}`);
    await announce(false);
    const ports = [
      { protocol: 'TCP', targetPort: 80, publishedPort: 8080, mode: 'INGRESS', name: '', hostIp: '' },
    ] as const;
    for (const each of lab.hosts) {
      boxes.push(await startContainer(each));
      await each.call('applyPublished', [{ serviceId: 'echo', name: 'echo', nodeIds: ['node2'], ports: [...ports] }]);
    }
    await host(2).call('serve', 'box', 'echo');
    server.listen({ fd: openSocket({ namespace: box(2), protocol: 'tcp', address: '0.0.0.0', port: 80 }).descriptor });
    for (const number of [1, 2]) await lab.serve(box(number), 81, `box${number}`);
    const mesh = ['127.0.0.1', host(1).address].map((address) => connect(host(1).namespace, address, 8080));
    connections = await Promise.all([connect(box(1), '10.1.0.12', 80), ...mesh]);
  });

  after(async () => {
    server.close();
    for (const socket of sockets) socket.destroy();
    await lab.stop();
  });

  test('the router reads a plain network and the mesh, but not an encrypted network', async () => {
    for (const connection of connections) assert.equal(await leaks(() => echo(connection)), true);
    await assertHidden(async () => echo(await connect(box(1), '10.2.0.12', 80)));
  });

  test('an encrypted network refuses clear VXLAN even without the filter for non-members', async () => {
    assert.equal(await acceptsClear(lab.client, vnis.plain), false);
    await withoutAgentAndFirewall(async () => {
      assert.equal(await acceptsClear(lab.client, vnis.plain), true);
      assert.equal(await acceptsClear(lab.client, vnis.secret), false);
    });
  });

  test('turning encryption on keeps connections and lowers the MTU', async () => {
    const outside = await Promise.all(lab.hosts.map(({ address }) => connect(lab.client, address, 8080)));
    await Promise.all(outside.map(echo));
    await whileEchoing(() => announce(true));
    await Promise.all(outside.map(echo));
    await assertHidden(echoAll);
    assert.equal(pathMtu('10.1.0.12', box(1)), 1370);
    assert.deepEqual((await host(1).call('observe')).differences, []);
  });

  test('nothing is sent or accepted in clear while the agent and the firewall are gone', async () => {
    await assertHidden(async () => {
      let echoed: Promise<unknown> | undefined;
      await withoutAgentAndFirewall(async () => {
        echoed = echoAll();
        await echo(await connect(box(1), '10.1.0.12', 80));
        assert.equal(await acceptsClear(lab.client, vnis.plain), false);
      });
      await echoed;
    });
  });

  test('a leader that knows no encryption does not turn it off', async () => {
    await announce(undefined);
    await assertHidden(echoAll);
  });

  test('keys rotate under open connections, with one host behind NAT', async () => {
    await shell(
      lab.router,
      `iptables -t nat -A POSTROUTING -s ${host(2).address} -j MASQUERADE --random
      iptables -A FORWARD -d ${host(2).address} -m conntrack --ctstate NEW -j DROP
      conntrack -F`,
    );
    const oldKey = await wgShow(1, 'peers');
    keyGeneration++;
    await announce(true);
    assert.equal(await wgShow(2, 'public-key'), oldKey);
    await assertHidden(() => whileEchoing(() => announce(true)));
    assert.notEqual(await wgShow(1, 'peers'), oldKey);
    assert.match(await wgShow(1, 'endpoints'), /\t10\.77\.1\.1:/);
    assert.equal(await ask(box(2), '10.1.0.11', 81, 30_000), 'box1 10.1.0.12');
  });

  test('a lost WireGuard interface is restored', async () => {
    const pid = /pid=(\d+)/.exec(await shell(host(2).namespace, 'ss -Hulpn sport = :4790'))?.[1];
    // Kernel WireGuard has no process to kill.
    const fault = pid === undefined ? `ip link del ${wireguardDeviceOf(directoryOf(2))}` : `kill -KILL ${pid}`;
    await assertHidden(() => whileEchoing(() => shell(tunnelOf(2), fault)));
  });

  test('turning encryption off keeps connections, and encrypted networks stay encrypted', async () => {
    await shell(lab.router, 'iptables -F; iptables -t nat -F; conntrack -F');
    await whileEchoing(() => announce(false));
    assert.equal(await leaks(echoAll), true);
    assert.equal(await ask(box(2), '10.2.0.11', 81, 30_000), 'box1 10.2.0.12');
    await assertHidden(async () => echo(await connect(box(1), '10.2.0.12', 80)));
  });

  test('a removed node loses access at once', async () => {
    await announce(true, [host(1)]);
    assert.equal(await wgShow(1, 'peers'), '');
    await assert.rejects(ask(box(2), '10.2.0.11', 81, 500), /ETIMEDOUT/);
  });

  test('leaving the cluster closes the port and removes the rules', async () => {
    await host(1).call('applyNodes', []);
    await eventually(async () =>
      assert.doesNotMatch(await shell(host(1).namespace, 'ss -Huln; nft list tables'), /:4790 |tallship-mesh/),
    );
  });
});

/** Keeps data in flight on all connections during an action, and once more after it. */
async function whileEchoing(action: () => Promise<unknown>): Promise<void> {
  const done = action().then(() => true);
  do await echoAll();
  while (!(await Promise.race([done, sleep(10, false)])));
  await echoAll();
}
