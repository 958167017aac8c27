import assert from 'node:assert/strict';
import type { Socket as DatagramSocket } from 'node:dgram';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, test, type TestContext } from 'node:test';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { proxyEndpointId } from '../../../proto/model/routes/ingress-nodes.ts';
import { judgeConnection, policyNameOf, type NetworkPolicy } from '../../../proto/model/network/policy.ts';
import { probeEchoMark } from '../../../proto/model/network/probe-marks.ts';
import { run, runOrThrow } from '../../host/index.ts';
import { setSysctls } from '../underlay/sysctl.ts';
import { TestLab, ask, eventually, resolve, type TestHost } from '../testing/lab.ts';
import {
  testLayout,
  testNetwork,
  testNode,
  testPolicy,
  testRequest,
  testState,
  testTask,
} from '../testing/policies.ts';

/* Needs root. Two hosts behind a router, and a machine outside. Every container listens on ports 80 and 81, and `db` publishes 80 as 8080. */

const lab = new TestLab();
const db = testTask('db', { host: 1, number: 11 });
const near = testTask('near', { host: 1, number: 12 });
const web = testTask('web', { host: 2, number: 13 });
const far = testTask('far', { host: 2, number: 14 });
const proxy = { ...testTask('', { host: 2, number: 15 }), id: proxyEndpointId('node2', 'net1'), names: [] };
const tasks = [db, near, web, far, proxy];
const boxes = new Map<string, string>();
const outside = { ipv4: '10.77.9.2', ipv6: 'fd77:9::2' };
const refused = 'ECONNREFUSED';

function host(number: number): TestHost {
  const found = lab.hosts[number - 1];
  assert.ok(found);
  return found;
}

const hostOf = ({ nodeId }: NetworkEndpoint): TestHost => host(Number(nodeId.at(-1)));
const box = ({ id }: NetworkEndpoint): string => boxes.get(id) ?? '';
const overlayOf = (number: number): string => `${lab.directory}/host${number}/run/namespaces/overlay-net1`;
const sh = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;
const tryPort = (from: string, address: string, port: number, timeoutMs = 20_000): Promise<string> =>
  ask(from, address, port, timeoutMs).then(
    () => 'open',
    (error: Error) => error.message,
  );
const pings = async (networkNamespace: string, address: string, waitSeconds = 10): Promise<boolean> =>
  (await run('busybox', ['ping', '-c1', `-W${waitSeconds}`, address], { networkNamespace })).code === 0;
const addressOf = async (task: NetworkEndpoint, selector: string): Promise<string> =>
  /inet6? ([^/]+)/.exec(await sh(box(task), `ip -o address show ${selector}`))?.[1] ?? '';
/** The address at which the task's host sees it. */
async function outerAddressOf(task: NetworkEndpoint): Promise<string> {
  const bridge = (await hostOf(task).call('listNetworks')).find(({ name }) => name === 'ts_gwbridge');
  return bridge?.containers.find(({ id }) => id === task.id)?.endpoint.ipv4.split('/')[0] ?? '';
}
/** The interface that has a container's default route. */
const exit = testLayout.singleInterface ? 'eth0' : 'eth1';

async function spread(policies: Record<string, NetworkPolicy>, all: readonly NetworkEndpoint[] = tasks): Promise<void> {
  const endpoints = all.map((task) => ({
    ...task,
    ...(policies[task.serviceId] && { policy: policies[task.serviceId] }),
  }));
  await Promise.all(lab.hosts.map((each) => each.call('applyNetwork', testNetwork(1), testState('net1', endpoints))));
}

async function start(task: NetworkEndpoint, change: object = {}): Promise<void> {
  boxes.set(task.id, (await hostOf(task).call('setUp', { ...testRequest(task), ...change })).namespacePath);
}

async function denials(number: number): Promise<string[]> {
  return (await host(number).call('takeDenials')).denials
    .map((one) => {
      const ends = one.kind === 'overlay' ? [one.from[one.family], one.to[one.family]] : [one.source, one.destination];
      return `${one.audit ? 'audit ' : ''}${one.rule}: ${ends.join(' ')} ${one.protocolNumber}/${one.port} x${one.attempts}`;
    })
    .sort();
}

const forgetDenials = (): Promise<unknown> => Promise.all([denials(1), denials(2)]);

async function datagrams(
  t: TestContext,
  namespace: string,
  port = 0,
  address = '0.0.0.0',
): Promise<{ socket: DatagramSocket; received: string[] }> {
  const socket = await lab.datagrams(namespace, port, address);
  const received: string[] = [];
  socket.on('message', (message) => received.push(String(message)));
  t.after(() => socket.removeAllListeners('message'));
  return { socket, received };
}

const send = (socket: DatagramSocket, text: string, port: number, address: string): Promise<unknown> =>
  new Promise((done) => socket.send(text, port, address, done));
const receives = (received: readonly string[], expected: readonly string[]): Promise<void> =>
  eventually(async () => assert.deepEqual(received, expected));

before(async () => {
  await lab.start(2);
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', [1, 2].map(testNode))));
  await spread({});
  for (const task of tasks)
    await start(task, task === web ? { dns: { servers: [outside.ipv4], search: [], options: [] } } : {});
  const ports = [
    { protocol: 'TCP', targetPort: 80, publishedPort: 8080, mode: 'INGRESS', name: '', hostIp: '' } as const,
  ];
  const published = { serviceId: 'db', name: 'db', nodeIds: ['node1'], ports };
  await Promise.all(lab.hosts.map((each) => each.call('applyPublished', [published])));
  await host(1).call('serve', db.id, 'db');
  for (const namespace of [...boxes.values(), lab.client, host(2).namespace])
    for (const port of [80, 81]) await lab.serve(namespace, port, '');
});

after(() => lab.stop());

test('the kernel agrees with judgeConnection, within a host and across hosts, in both families', async () => {
  const cases: Record<string, NetworkPolicy>[] = [
    { db: testPolicy({ from: ['web tcp 80', 'near tcp 70 81', 'near tcp 75 78', 'far udp 80'] }) },
    { db: testPolicy({ from: [] }), web: testPolicy({ to: ['db', 'far tcp 81', 'external'] }) },
    { db: testPolicy({ from: ['10.1.0.0/24 tcp 80', '10.1.0.12/31 tcp 81', 'fd01::14/128'], to: ['any tcp 81'] }) },
    { db: testPolicy({ from: ['far'], audit: true }), near: testPolicy({ from: ['db'], to: ['::/0 tcp 80'] }) },
  ];
  for (const policies of cases) {
    await spread(policies);
    for (const from of tasks)
      for (const to of [db, near, web, far])
        for (const [family, port] of [
          ['ipv4', 80],
          ['ipv4', 81],
          ['ipv6', 80],
          ['ipv6', 81],
        ] as const) {
          const party = (task: NetworkEndpoint) => ({
            service: policyNameOf(task),
            policy: policies[task.serviceId],
            address: task[family],
            isProxy: task === proxy,
          });
          const { outcome } = judgeConnection({
            source: party(from),
            destination: party(to),
            protocol: 'tcp',
            port,
            isOverlay: true,
          });
          const what = `case ${cases.indexOf(policies)}: ${from.id} to ${to[family]} port ${port}`;
          assert.equal(await tryPort(box(from), to[family], port), outcome === 'denied' ? refused : 'open', what);
        }
  }
});

test('each denial is counted once, with its list, by the host that applied it', async () => {
  await spread({
    db: testPolicy({ from: ['web'] }),
    near: testPolicy({ from: [], audit: true }),
    web: testPolicy({ to: ['db icmp'] }),
  });
  await forgetDenials();
  for (const [from, address] of [
    [far, db.ipv4],
    [far, db.ipv4],
    [near, db.ipv6],
    [web, db.ipv4],
    [far, near.ipv4],
  ] as const)
    await tryPort(box(from), address, 80);
  assert.equal(await pings(box(web), db.ipv4), true);
  assert.equal(await pings(box(web), db.ipv6), true);
  assert.equal(await pings(box(far), db.ipv4, 1), false);
  assert.deepEqual(await denials(1), [
    'allow-from of db: 10.1.0.14 10.1.0.11 1/0 x1',
    'allow-from of db: 10.1.0.14 10.1.0.11 6/80 x2',
    'allow-from of db: fd01::12 fd01::11 6/80 x1',
    'audit allow-from of near: 10.1.0.14 10.1.0.12 6/80 x1',
  ]);
  assert.deepEqual(await denials(2), ['allow-to of web: 10.1.0.13 10.1.0.11 6/80 x1']);
  await tryPort(box(far), db.ipv4, 80);
  await spread({});
  assert.deepEqual(await denials(1), ['allow-from of db: 10.1.0.14 10.1.0.11 6/80 x1'], 'it outlasts the rules');
});

test('the echo requests of `network check` are not counted', async () => {
  await spread({ db: testPolicy({ from: [] }) });
  await forgetDenials();
  const echo = `import socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM, 1)
for high in (${probeEchoMark}, 0): s.sendto(bytes([8, 0, 0, 0, 0, 0, high, 1]), ('${db.ipv4}', 0))`;
  await runOrThrow('python3', ['-c', echo], { networkNamespace: box(near) });
  assert.equal(await tryPort(box(near), db.ipv4, 80), refused);
  assert.match((await denials(1)).join(), /1\/0 x1,/);
});

test('UDP replies pass, also in fragments, but other datagrams do not, nor broadcasts with the layout swarm', async (t) => {
  await spread({ db: testPolicy({ from: ['near udp 5000'], to: [] }), near: testPolicy({ from: [], to: ['any'] }) });
  const [server, client] = [await datagrams(t, box(db), 5000), await datagrams(t, box(near), 5001)];
  const other = await datagrams(t, box(near), 5002);
  const large = 'x'.repeat(5000);
  await send(server.socket, 'unasked', 5001, near.ipv4);
  client.socket.setBroadcast(true);
  await send(client.socket, 'broadcast', 5000, '10.1.0.255');
  await send(client.socket, large, 5000, db.ipv4);
  await receives(server.received, testLayout.singleInterface ? ['broadcast', large] : [large]);
  await send(server.socket, 'to another port', 5002, near.ipv4);
  await send(server.socket, large, 5001, near.ipv4);
  await receives(client.received, [large]);
  assert.deepEqual(other.received, []);
});

test('link-local addresses are subject to the same rules', async () => {
  const address = `${await addressOf(db, 'dev eth0 scope link')}%eth0`;
  const connects = (): Promise<string> => sh(box(near), `bash -c ': </dev/tcp/${address}/80'`);
  await spread({ db: testPolicy({ from: ['near'] }) });
  await eventually(connects);
  await spread({ db: testPolicy({ from: ['web'] }) });
  await assert.rejects(connects(), /Connection refused/);
});

test('a container that takes the addresses of an allowed one gains nothing', async (t) => {
  await spread({ db: testPolicy({ from: ['web', `${web.ipv4}/32`, `${web.ipv6}/128`] }) });
  const servers = [await datagrams(t, box(db), 5010), await datagrams(t, box(db), 5010, '::')];
  const neighbours = [db.ipv4, db.ipv6]
    .map((one) => `ip neighbour replace ${one} lladdr ${db.mac} dev eth0`)
    .join('; ');
  for (const thief of [near, far]) {
    await sh(box(thief), `ip address add ${web.ipv4}/32 dev eth0; ip address add ${web.ipv6}/128 dev eth0 nodad`);
    for (const mac of [web.mac, thief.mac]) {
      await sh(box(thief), `ip link set eth0 address ${mac}; ${neighbours}`);
      for (const family of ['ipv4', 'ipv6'] as const)
        for (const source of [web, thief])
          await send((await datagrams(t, box(thief), 0, source[family])).socket, 'forged', 5010, db[family]);
    }
    await sh(box(thief), `ip address del ${web.ipv4}/32 dev eth0; ip address del ${web.ipv6}/128 dev eth0`);
  }
  for (const family of ['ipv4', 'ipv6'] as const)
    await send((await datagrams(t, box(web), 0, web[family])).socket, 'real', 5010, db[family]);
  for (const { received } of servers) await receives(received, ['real']);
});

test("a frame for the MAC address of a bridge port is not routed around the receiver's rules", async (t) => {
  await spread({ db: testPolicy({ from: ['web'] }) });
  const server = await datagrams(t, box(db), 5015);
  const client = await datagrams(t, box(near));
  for (const mac of (await sh(overlayOf(1), 'ip -br link show master br0')).match(/(\w\w:){5}\w\w/g) ?? assert.fail()) {
    await sh(box(near), `ip neighbour replace ${db.ipv4} lladdr ${mac} dev eth0`);
    await send(client.socket, 'routed', 5015, db.ipv4);
  }
  await sh(box(near), `ip neighbour del ${db.ipv4} dev eth0`);
  await send((await datagrams(t, box(web))).socket, 'real', 5015, db.ipv4);
  await receives(server.received, ['real']);
});

test("a container cannot answer for another's address", async () => {
  await spread({ db: testPolicy({ from: ['any'] }) });
  await sh(box(near), 'ip address add 10.1.0.99/32 dev eth0; ip address add fd01::99/128 dev eth0 nodad');
  await Promise.all(['10.1.0.99', 'fd01::99'].map((address) => pings(box(db), address, 1)));
  assert.doesNotMatch(await sh(box(db), 'ip neighbour'), /99 dev eth0 lladdr/);
  await sh(box(near), 'ip address del 10.1.0.99/32 dev eth0; ip address del fd01::99/128 dev eth0');
});

test('allow-to limits outbound traffic, the host itself and published ports, but not DNS', async (t) => {
  await spread({
    web: testPolicy({ to: ['10.77.9.0/24 tcp 80', 'fd77:9::/64 tcp 81', 'db', '10.77.1.2/32 tcp 8080'] }),
  });
  await forgetDenials();
  const gateway = /via (\S+)/.exec(await sh(box(web), 'ip route show default'))?.[1] ?? '';
  const expected = [
    [outside.ipv4, 80, 'open'],
    [outside.ipv4, 81, refused],
    [outside.ipv6, 80, refused],
    [outside.ipv6, 81, 'open'],
    [gateway, 80, refused],
    [host(2).address, 80, refused],
    [host(2).address, 8080, refused],
    [host(1).address, 8080, 'open'],
  ] as const;
  for (const [address, port, outcome] of expected)
    assert.equal(await tryPort(box(web), address, port), outcome, `${address} ${port}`);
  assert.equal(await tryPort(box(far), outside.ipv4, 81), 'open');
  const counted = await denials(2);
  assert.equal(counted.length, 5);
  assert.ok(counted.includes(`allow-to of web: ${await outerAddressOf(web)} 10.77.9.2 6/81 x1`));
  assert.deepEqual(await resolve(box(web), 'db.1.task11'), [db.ipv4]);
  const nameServer = await datagrams(t, lab.client, 53);
  await send((await datagrams(t, box(web))).socket, 'query', 53, outside.ipv4);
  await receives(nameServer.received, ['query']);
});

test('a rule can name the host by the address that the container has for it', async () => {
  const gateway = /via (\S+)/.exec(await sh(box(web), 'ip route show default'))?.[1] ?? '';
  await spread({ web: testPolicy({ to: [`${gateway}/32 tcp 80`] }) });
  assert.deepEqual([await tryPort(box(web), gateway, 80), await tryPort(box(web), gateway, 81)], ['open', refused]);
  assert.equal(await tryPort(box(web), outside.ipv4, 80), refused);
});

test('another address on the gateway bridge does not escape allow-to', async (t) => {
  await spread({ web: testPolicy({ to: ['external udp 5021'] }) });
  const forged = (await addressOf(web, `dev ${exit}`)).replace(/\d+$/, '200');
  const [closed, open] = [await datagrams(t, lab.client, 5020), await datagrams(t, lab.client, 5021)];
  await sh(box(web), `ip address add ${forged}/32 dev ${exit}`);
  await send((await datagrams(t, box(web), 0, forged)).socket, 'forged', 5020, outside.ipv4);
  await sh(box(web), `ip address del ${forged}/32 dev ${exit}`);
  await send((await datagrams(t, box(web))).socket, 'real', 5021, outside.ipv4);
  await receives(open.received, ['real']);
  assert.deepEqual(closed.received, []);
  const linkLocal = /fe80[^/]+/.exec(await sh(host(2).namespace, 'ip -o address show dev ts_gwbridge scope link'))?.[0];
  // Only with Swarm's layout does a container share a link with the host.
  if (!testLayout.singleInterface)
    await eventually(async () => assert.ok(await pings(box(far), `${linkLocal}%eth1`, 1)));
  assert.equal(await pings(box(web), `${linkLocal}%${exit}`, 1), false);
});

for (const value of ['0', '1'])
  test(`allow-from covers published ports and the host, with bridge-nf-call-iptables=${value}`, async () => {
    const settings = { 'net.bridge.bridge-nf-call-iptables': value, 'net.bridge.bridge-nf-call-ip6tables': '0' };
    for (const each of lab.hosts) setSysctls(each.namespace, settings);
    // The agent reads the sysctl after any change of its links. Only with Swarm's layout does the bridge have ports that depend on it.
    await sh(host(1).namespace, `ip link set ts_gwbridge txqueuelen 50${value}`);
    await eventually(async () =>
      assert.match(
        await sh(host(1).namespace, 'bridge -d link'),
        value === '0' && !testLayout.singleInterface ? /isolated on/ : /^(?![^]*isolated on)/,
      ),
    );
    const clients = [
      [lab.client, host(1).address, 8080],
      [lab.client, host(2).address, 8080],
      [lab.client, 'fd77:2::2', 8080],
      [host(1).namespace, '127.0.0.1', 8080],
      [host(1).namespace, await outerAddressOf(db), 80],
      [box(near), host(1).address, 8080],
      [box(far), host(2).address, 8080],
    ] as const;
    const outcomes = (): Promise<string[]> =>
      Promise.all(clients.map(([from, address, port]) => tryPort(from, address, port)));
    await spread({ db: testPolicy({ from: ['external tcp 80'], to: [] }) });
    assert.deepEqual(await outcomes(), Array(7).fill('open'));
    await spread({ db: testPolicy({ from: ['near', 'far', 'external tcp 8080'] }) });
    assert.deepEqual(await outcomes(), Array(7).fill(refused));
    await spread({ db: testPolicy({ from: ['10.77.9.0/24 tcp 80'] }) });
    assert.deepEqual(await outcomes(), ['open', 'open', ...Array(5).fill(refused)]);
    assert.equal(await pings(box(near), await outerAddressOf(db), 1), false);
    assert.equal(await pings(box(near), `${await addressOf(db, `dev ${exit} scope link`)}%${exit}`, 1), false);
    await spread({ db: testPolicy({ from: [], audit: true }) });
    await forgetDenials();
    assert.deepEqual(await outcomes(), Array(7).fill('open'));
    assert.match((await denials(1)).join('\n'), /^audit allow-from of db: 10.77.9.2 \S+ 6\/80 x2$/m);
  });

test("a node's address in the routing mesh is admitted where that node and the task's both are", async () => {
  const clients = [host(1).namespace, box(far)];
  const outcomes = async (...from: string[]): Promise<string[]> => {
    await spread({ db: testPolicy({ from }) });
    return Promise.all(clients.map((client) => tryPort(client, host(2).address, 8080)));
  };
  assert.deepEqual(await outcomes('10.77.0.0/16 tcp 80'), ['open', 'open']);
  assert.deepEqual(await outcomes('10.77.1.2/32', '10.77.2.0/24 tcp 70 90'), ['open', 'open']);
  assert.deepEqual(await outcomes('10.77.1.2/32 tcp 80', '10.77.2.2/32 tcp 81', '10.77.2.2/32 udp 80'), [
    refused,
    refused,
  ]);
  assert.deepEqual(await outcomes('10.77.2.2/32'), [refused, refused]);
});

test('a spread port admits and refuses the same clients, whichever task they reach', async (t) => {
  const ports = [
    { protocol: 'TCP', targetPort: 80, publishedPort: 8080, mode: 'INGRESS', name: '', hostIp: '' } as const,
  ];
  const publish = (change: object): Promise<unknown> =>
    Promise.all(
      lab.hosts.map((each) =>
        each.call('applyPublished', [{ serviceId: 'db', name: 'db', nodeIds: ['node1'], ports, ...change }]),
      ),
    );
  t.after(() => Promise.all([publish({}), host(2).call('serve', far.id, undefined)]));
  await host(2).call('serve', far.id, 'db');
  await publish({ nodeIds: ['node1', 'node2'], spread: { taskCounts: [1, 1], keepsSources: true } });
  const policy = testPolicy({ from: ['10.77.9.0/24', '127.0.0.0/8', '10.77.2.2/32'] });
  await spread({ db: policy, far: policy });
  for (let round = 0; round < 16; round++) {
    assert.equal(await tryPort(lab.client, host(1).address, 8080), 'open');
    assert.equal(await tryPort(host(1).namespace, '127.0.0.1', 8080), 'open');
    assert.equal(await tryPort(host(2).namespace, host(1).address, 8080), 'open');
    assert.equal(await tryPort(lab.client, 'fd77:1::2', 8080), refused);
  }
});

test('old tasks keep their target ports, and alone serve a port that the service no longer has', async (t) => {
  const portOf = (publishedPort: number, targetPort: number) =>
    ({ protocol: 'TCP', targetPort, publishedPort, mode: 'INGRESS', name: '', hostIp: '' }) as const;
  const publish = (change: object): Promise<unknown> =>
    Promise.all(
      lab.hosts.map((each) =>
        each.call('applyPublished', [
          { serviceId: 'db', name: 'db', nodeIds: ['node1'], ports: [portOf(8080, 80)], ...change },
        ]),
      ),
    );
  t.after(() =>
    Promise.all([publish({}), host(1).call('serve', near.id, undefined), host(2).call('serve', far.id, undefined)]),
  );
  await spread({});
  await lab.serve(box(db), 82, 'old');
  for (const task of [near, far]) {
    await lab.serve(box(task), 83, 'new');
    await hostOf(task).call('serve', task.id, 'db');
  }
  const old = { ports: [portOf(8080, 82), portOf(8081, 82)], containerIds: [db.id], nodeIds: ['node1'] };
  await publish({ ports: [portOf(8080, 83)], nodeIds: ['node1', 'node2'], retained: { groups: [old] } });
  const answers = async (number: number, port: number): Promise<string[]> => {
    const all = await Promise.all(
      Array.from({ length: 32 }, () => ask(lab.client, host(number).address, port, 20_000)),
    );
    return [...new Set(all.map((one) => one.slice(0, 3)))].sort();
  };
  assert.deepEqual(await answers(1, 8080), ['new', 'old']);
  for (const number of [1, 2]) assert.deepEqual(await answers(number, 8081), ['old']);
});

test('a task waits for its policy, and inherits no connection with its address', async (t) => {
  const old = testTask('old', { host: 1, number: 20 });
  await spread({}, [...tasks, old]);
  await start(old);
  const ipv4 = await outerAddressOf(old);
  const server = await datagrams(t, lab.client, 5030);
  server.socket.on('message', (message, { address, port }) => server.socket.send(message, port, address));
  const first = await datagrams(t, box(old), 5031);
  await send(first.socket, 'old', 5030, outside.ipv4);
  await receives(first.received, ['old']);
  await host(1).call('tearDown', old.id);
  await spread({});
  const policy = testPolicy({ from: [], to: ['external udp 5032'] });
  const next = { ...old, id: 'next', serviceId: 'next', names: ['next.1.a'], mac: '02:42:00:00:09:09', policy };
  const gateway = (await host(1).call('listNetworks')).find(({ name }) => name === 'ts_gwbridge');
  const starting = start(next, { previous: { [gateway?.id ?? '']: { ipv4, ipv6: '', mac: '02:42:00:00:09:0a' } } });
  // The host handles calls in order, so it has begun by the end of this one.
  await host(1).call('warnings');
  await spread({}, [...tasks, next]);
  await starting;
  assert.equal(await outerAddressOf(next), ipv4);
  await send((await datagrams(t, box(next), 5031)).socket, 'next', 5030, outside.ipv4);
  assert.equal(await tryPort(box(next), db.ipv4, 80), refused);
  await eventually(async () => assert.match((await denials(1)).join(), /allow-to of next: \S+ 10.77.9.2 17\/5030 x1/));
  assert.deepEqual(server.received, ['old']);
  await host(1).call('tearDown', next.id);
});

test('a source that the host does not know yet is not refused', async () => {
  const policy = testPolicy({ from: ['web'] });
  const late = testTask('web', { host: 1, number: 21 });
  await spread({ db: policy });
  await start(late);
  assert.equal(await tryPort(box(late), db.ipv4, 80, 300), 'ETIMEDOUT');
  await spread({ db: policy }, [...tasks, late]);
  assert.equal(await tryPort(box(late), db.ipv4, 80), 'open');
  await host(1).call('tearDown', late.id);
});

async function assertClosed(): Promise<void> {
  assert.equal(await tryPort(box(near), db.ipv4, 80), refused);
  assert.equal(await tryPort(box(db), outside.ipv4, 80), refused);
}

test('the rules hold while the agent restarts, even after the endpoint was released', async (t) => {
  const policies = { db: testPolicy({ from: ['near udp 5040'], to: [] }) };
  await spread(policies);
  const [server, client] = [await datagrams(t, box(db), 5040), await datagrams(t, box(near), 5041)];
  await send(client.socket, 'question', 5040, db.ipv4);
  await receives(server.received, ['question']);
  await spread(policies, tasks.slice(1));
  await host(1).kill();
  await assertClosed();
  const restart = { isDone: false };
  const restarting = host(1)
    .start()
    .finally(() => (restart.isDone = true));
  while (!restart.isDone) await assertClosed();
  await restarting;
  await assertClosed();
  await send(server.socket, 'answer', 5041, near.ipv4);
  await receives(client.received, ['answer']);
});

test('rules that someone removes are restored, and the agent takes none of its own changes for that', async () => {
  const repairs = async (): Promise<number> =>
    (await host(1).call('warnings')).filter((one) => one.includes('policy')).length;
  for (const from of [['web'], ['far'], []]) await spread({ db: testPolicy({ from, to: [] }) });
  assert.equal(await repairs(), 0);
  for (const [overlay, own] of [
    ['nft flush ruleset', 'nft delete table inet tallship-policy'],
    ['nft insert rule bridge tallship-policy prerouting accept', 'nft flush chain inet tallship-policy allow-to'],
  ] as const) {
    await sh(overlayOf(1), overlay);
    await sh(host(1).namespace, own);
    await eventually(assertClosed);
  }
  assert.ok((await repairs()) >= 4);
});

test('a container with a policy cannot be moved to a network without it', async () => {
  await spread({ db: testPolicy({ to: [] }) });
  await assert.rejects(host(1).call('connect', db.id, { network: 'bridge', aliases: [] }), /has a network policy/);
  await assert.rejects(host(1).call('disconnect', db.id, 'net1'), /has a network policy/);
});

test('the rules hold when a bandwidth limit replaces the ports', async () => {
  await spread({ db: testPolicy({ from: ['web'], to: [] }) });
  await host(1).call('limitBandwidth', db.id, { inboundBitsPerSecond: 1e9 });
  await assertClosed();
  assert.equal(await tryPort(box(web), db.ipv4, 80), 'open');
});

test('a host that cannot apply the rules starts no container that has a policy, but others', async (t) => {
  const fakes = `${lab.directory}/host2/bin`;
  const guarded = { ...testTask('guarded', { host: 2, number: 22 }), policy: testPolicy({ to: [] }) };
  const plain = testTask('plain', { host: 2, number: 23 });
  await spread({});
  mkdirSync(fakes);
  t.after(() => rmSync(fakes, { recursive: true }));
  writeFileSync(`${fakes}/nft`, '#!/bin/sh\necho Operation not supported >&2; exit 1', { mode: 0o755 });
  await spread({}, [...tasks, guarded, plain]);
  await assert.rejects(start(guarded), /Operation not supported/);
  await start(plain);
  assert.equal(await tryPort(box(plain), db.ipv4, 80), 'open');
  await host(2).call('tearDown', plain.id);
});

test('a kernel that cannot reject on an overlay drops what is denied, and counts it', async (t) => {
  const fakes = `${lab.directory}/host1/bin`;
  const restart = async (): Promise<void> => {
    await host(1).kill();
    await host(1).start();
  };
  const nft = `#!/bin/sh
PATH=/usr/sbin:/usr/bin
[ "$1" != --terse ] || exec nft "$@"
script=$(cat)
! echo "$script" | grep -E 'netdev|bridge .* reject' >&2 && echo "$script" | nft "$@"`;
  await spread({});
  mkdirSync(fakes);
  writeFileSync(`${fakes}/nft`, nft, { mode: 0o755 });
  t.after(() => rmSync(fakes, { recursive: true }));
  t.after(restart);
  await restart();
  await spread({ db: testPolicy({ from: ['web'] }) });
  assert.equal(await tryPort(box(web), db.ipv4, 80), 'open');
  for (const from of [near, far]) assert.equal(await tryPort(box(from), db.ipv4, 80, 300), 'ETIMEDOUT');
  assert.match((await denials(1)).join(), /10.1.0.12 10.1.0.11 6\/80.*10.1.0.14 10.1.0.11 6\/80/);
});

test('an encrypted network has the same rules', async () => {
  await spread({ db: testPolicy({ from: ['web'] }) });
  const keys = await Promise.all(lab.hosts.map((each) => each.call('publicKey')));
  const nodes = keys.map((publicKey, at) => ({
    ...testNode(at + 1),
    encryption: { publicKey, all: true, keyGeneration: 0 },
  }));
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', nodes)));
  await eventually(() => ask(box(web), db.ipv4, 80));
  assert.match(await sh(overlayOf(1), 'ip -d link show vx0'), /local (?!10\.77)/);
  assert.equal(await tryPort(box(far), db.ipv4, 80), refused);
});

test('without policies, nothing is left of them', async () => {
  await spread({});
  for (const namespace of [1, 2].flatMap((number) => [overlayOf(number), host(number).namespace]))
    assert.doesNotMatch(await sh(namespace, 'nft list tables'), /policy/);
});
