import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Socket, createServer, type Server } from 'node:net';
import { after, afterEach, before, test } from 'node:test';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import { proxyEndpointId } from '../../../proto/model/routes/ingress-nodes.ts';
import { Netlink, inNamespace, listConnections, readConntrackEntries, runOrThrow } from '../../host/index.ts';
import type { TcpSocket } from '../../host/index.ts';
import { socketCall } from '../../host/network/socket-calls.ts';
import { TestLab, eventually, type TestHost } from '../testing/lab.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../testing/policies.ts';
import { proxySandboxId } from '../types.ts';

/*
 * Needs root. Two hosts and a machine outside. Host 1 runs the client `app` and the proxy. Each test starts its own tasks of the service
 * `db`, which echo on port 80. No socket has a timeout or sends keep-alives.
 */

const lab = new TestLab();
const app = testTask('app', { host: 1, number: 10 });
const proxy = { ...testTask('', { host: 1, number: 11 }), id: proxyEndpointId('node1', 'net1'), names: [] };
// As a Compose service with one replica, `db` also connects from its virtual IP.
const compose = { containerName: 'db-1', global: false, staticIpv4: '', staticIpv6: '' };
const db: NetworkService = {
  id: 'db',
  name: 'db',
  aliases: [],
  mode: 'VIP',
  ipv4: '10.1.0.2',
  ipv6: 'fd01::2',
  compose,
};

/** The endpoints that the managers list. */
const listed = new Map<string, NetworkEndpoint>([app, proxy].map((one) => [one.id, one]));
const boxes = new Map<string, string>();
const started: NetworkEndpoint[] = [];
const servers: Server[] = [];
const sockets: Socket[] = [];
const accepted = new Map<string, Socket>();
let nextNumber = 20;

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
const hostOf = ({ nodeId }: NetworkEndpoint): TestHost => host(Number(nodeId.at(-1)));
const box = ({ id }: NetworkEndpoint): string => boxes.get(id) ?? assert.fail();
const nft = (networkNamespace: string, script: string) => runOrThrow('nft', [script], { networkNamespace });
const stateOf = (endpoints: readonly NetworkEndpoint[]) => ({ ...testState('net1', endpoints), services: [db] });

/** Sends a change to the hosts as an increment. */
async function tell(
  endpoints: readonly NetworkEndpoint[],
  removed: readonly NetworkEndpoint[] = [],
  hosts: readonly TestHost[] = lab.hosts,
): Promise<void> {
  for (const one of endpoints) listed.set(one.id, one);
  for (const { id } of removed) listed.delete(id);
  const state = { ...stateOf(endpoints), incremental: true, removedEndpointIds: removed.map(({ id }) => id) };
  await Promise.all(hosts.map((each) => each.call('applyNetwork', testNetwork(1), state)));
}

const tellAll = (to: TestHost): Promise<void> => to.call('applyNetwork', testNetwork(1), stateOf([...listed.values()]));
const markDown = (down: boolean): Promise<void> => host(1).call('applyNodes', [testNode(1), { ...testNode(2), down }]);

function keep(socket: Socket): Socket {
  sockets.push(socket.on('error', () => undefined));
  return socket;
}

async function listen(namespace: string): Promise<void> {
  const server = createServer((socket) => {
    keep(socket).once('data', (name) => accepted.set(String(name), socket));
    socket.pipe(socket);
  });
  servers.push(server);
  await once(
    inNamespace(namespace, () => server.listen(80)),
    'listening',
  );
}

const newTask = (onHost: number, service = 'db'): NetworkEndpoint =>
  testTask(service, { host: onHost, number: nextNumber++ });

async function start(task: NetworkEndpoint, hosts?: readonly TestHost[]): Promise<NetworkEndpoint> {
  await tell([task], [], hosts);
  boxes.set(task.id, (await hostOf(task).call('setUp', testRequest(task))).namespacePath);
  started.push(task);
  await listen(box(task));
  return task;
}

const mute = (task: NetworkEndpoint) =>
  nft(box(task), 'add table inet cut; add chain inet cut wire { type filter hook output priority -300; policy drop; }');

/** Ends a task without a word to its clients. */
async function vanish(task: NetworkEndpoint): Promise<void> {
  await mute(task);
  await hostOf(task).call('tearDown', task.id);
}

const pathBecomes = (state: string): Promise<void> =>
  eventually(async () => assert.equal((await host(1).call('pathHealth'))[0]?.state, state));

/** Drops host 2's packets at the router, until host 1 has noticed. */
async function cut(): Promise<void> {
  await pathBecomes('up');
  const chain = 'add chain inet cut wire { type filter hook forward priority 0; }';
  await nft(
    lab.router,
    `add table inet cut; ${chain}; add rule inet cut wire iifname h2 drop; add rule inet cut wire oifname h2 drop`,
  );
  await pathBecomes('down');
}

async function heal(): Promise<void> {
  await nft(lab.router, 'add table inet cut; delete table inet cut');
  await pathBecomes('up');
}

/** A slow client leaves what it receives in the kernel until it is resumed. */
function dial(namespace: string, address: string, { port = 80, isSlow = false } = {}): Socket {
  const fd = inNamespace(namespace, () => socketCall(address.includes(':') ? 10 : 2, 1 | 0o2000000, 0));
  const options = { fd, readable: true, writable: true, pauseOnCreate: isSlow };
  return keep(new Socket(options)).connect({ host: address, port });
}

interface Connection {
  readonly name: string;
  readonly socket: Socket;
}

async function connect(namespace: string, address: string, port = 80): Promise<Connection> {
  const connection = { name: `${sockets.length} to ${address}`, socket: dial(namespace, address, { port }) };
  await once(connection.socket, 'connect');
  await assertWorking([connection]);
  return connection;
}

const connectAll = async (namespace: string, addresses: readonly string[], port = 80): Promise<Connection[]> => {
  const connections: Connection[] = [];
  for (const address of addresses) connections.push(await connect(namespace, address, port));
  return connections;
};

/** A connection of each kind that a task's clients on host 1 can have. */
const connectEveryWay = async ({ ipv4, ipv6 }: NetworkEndpoint): Promise<Connection[]> => [
  ...(await connectAll(box(app), [db.ipv4, db.ipv6, `::ffff:${db.ipv4}`, ipv4, ipv6, `::ffff:${ipv4}`])),
  await connect(box(proxy), ipv4),
];

const socketOf = async ({ localPort }: Socket): Promise<TcpSocket | undefined> =>
  (await listConnections(box(app))).find(({ port }) => port === localPort);

const serverEndOf = ({ name }: Connection): Connection => ({ name, socket: accepted.get(name) ?? assert.fail() });

async function assertWorking(connections: readonly Connection[]): Promise<void> {
  for (const { name, socket } of connections) {
    assert.equal(socket.destroyed, false, name);
    socket.write(name);
    assert.equal(String(await once(socket, 'data')), name);
  }
}

const assertEnded = (connections: readonly Connection[], code = 'ECONNABORTED'): Promise<void> =>
  eventually(async () => {
    for (const { name, socket } of connections) assert.match(String(socket.errored), new RegExp(code), name);
  });

/** Waits until host 1 has judged the connections that `app` and the proxy have now, by having it end later ones. */
async function judged(): Promise<void> {
  const task = await start(newTask(1, 'other'), [host(1)]);
  const connections = [await connect(box(app), task.ipv4), await connect(box(proxy), task.ipv4)];
  await vanish(task);
  await assertEnded(connections);
}

before(async () => {
  await lab.start(2);
  for (const each of lab.hosts) {
    await each.call('joinCluster', `node${each.number}`);
    await each.call('applyNodes', [1, 2].map(testNode));
    await tellAll(each);
  }
  boxes.set(app.id, (await host(1).call('setUp', testRequest(app))).namespacePath);
  const request = { ...testRequest({ ...proxy, ipv6: '' }), containerId: proxySandboxId };
  boxes.set(proxy.id, (await host(1).call('setUp', request)).namespacePath);
  await listen(box(app));
});

afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  const tasks = started.splice(0);
  await Promise.all([heal(), markDown(false), ...tasks.map((task) => hostOf(task).call('tearDown', task.id))]);
  await tell([], tasks);
});

after(async () => {
  for (const server of servers) server.close();
  await lab.stop();
});

for (const [where, number] of [
  ['another host', 2],
  ['the same host', 1],
] as const)
  test(`connections to a task that has vanished on ${where} end, whether they wait, send or still connect`, async () => {
    const [task, other] = [await start(newTask(number)), await start(newTask(number, 'other'))];
    const [waiting, sending] = [await connectEveryWay(task), await connectEveryWay(task)];
    const opened = await connectAll(box(task), [app.ipv4, app.ipv6]);
    const unrelated = await connectAll(box(app), [other.ipv4, other.ipv6]);
    await mute(task);
    for (const { socket } of sending) socket.write('lost');
    const connecting = [db.ipv4, db.ipv6, task.ipv4].map((name) => ({ name, socket: dial(box(app), name) }));
    await hostOf(task).call('tearDown', task.id);
    // A host needs no manager to know that its own task is gone.
    if (number === 2) await tell([], [task]);
    await assertEnded([...waiting, ...sending, ...connecting, ...opened.map(serverEndOf)]);
    await assertWorking(unrelated);
    await eventually(async () => {
      using netlink = Netlink.open(box(app), 'netfilter');
      const left = (await readConntrackEntries(netlink)).filter(({ source, replySource }) =>
        [source, replySource].some((address) => address === task.ipv4 || address === task.ipv6),
      );
      assert.deepEqual(left, []);
    });
  });

test('a task that is unhealthy or stopping keeps its connections, also when its successor has its static address', async () => {
  const task = await start(newTask(2));
  const connections = await connectEveryWay(task);
  await tell([{ ...task, ready: false, starting: true }]);
  await judged();
  await tell([{ ...task, ready: false }]);
  await start(newTask(1));
  const successor = { ...newTask(2), ipv4: task.ipv4, ipv6: task.ipv6, ready: false };
  await tell([successor]);
  await judged();
  await tell([], [successor]);
  await judged();
  await assertWorking(connections);
});

test('a task that the managers no longer list keeps its connections on its own host while it runs', async () => {
  const task = await start(newTask(1));
  const connections = await connectEveryWay(task);
  await tell([], [task]);
  await judged();
  await assertWorking(connections);
  await vanish(task);
  await assertEnded(connections);
});

test("a slow client gets a dead task's whole answer, and its orderly end", async () => {
  const task = await start(newTask(2));
  const client = dial(box(app), db.ipv4, { isSlow: true });
  client.write('slow');
  const server = await eventually(async () => accepted.get('slow') ?? assert.fail());
  server.end(Buffer.alloc(20_000));
  await eventually(async () => assert.equal((await socketOf(client))?.unreadBytes, 20_004));
  await vanish(task);
  await tell([], [task]);
  await judged();
  assert.ok(await socketOf(client));
  assert.equal(Buffer.concat(await client.toArray()).length, 20_004);
});

test('a client that has unread data waits no longer once it has read that data', async () => {
  const task = await start(newTask(2));
  const socket = dial(box(app), db.ipv4, { isSlow: true });
  socket.write('half an answer');
  await eventually(async () => assert.ok((await socketOf(socket))?.unreadBytes));
  await vanish(task);
  await tell([], [task]);
  await judged();
  // The next agent must still know that the task is gone.
  await host(1).kill();
  await host(1).start();
  assert.equal(String(await once(socket.resume(), 'data')), 'half an answer');
  await assertEnded([{ name: 'slow', socket }]);
});

test("after an agent's absence, connections to an address's former task end, and those to its new task stay", async () => {
  const [task, other] = [await start(newTask(2)), await start(newTask(2, 'other'))];
  const old = [...(await connectEveryWay(task)), await connect(box(app), other.ipv4)];
  // Its unread data keeps the agent looking at the address.
  const unread = dial(box(app), task.ipv4, { isSlow: true });
  unread.write('unread');
  await eventually(async () => assert.ok(accepted.has('unread')));
  await host(1).kill();
  await Promise.all([vanish(task), vanish(other)]);
  await tell([], [task, other], [host(2)]);
  const successor = await start({ ...newTask(2), ipv4: task.ipv4, ipv6: task.ipv6 }, [host(2)]);
  await host(1).start();
  await tellAll(host(1));
  const fresh = await connectEveryWay(successor);
  await assertEnded(old);
  await judged();
  await assertWorking(fresh);
});

test('a node that is down keeps its connections while it answers, even without its agent', async () => {
  const task = await start(newTask(2));
  const connections = await connectEveryWay(task);
  await host(2).kill();
  try {
    await markDown(true);
    await tell([{ ...task, ready: false, writtenOff: true }], [], [host(1)]);
    await start(newTask(1), [host(1)]);
    await judged();
    await assertWorking(connections);
  } finally {
    await host(2).start();
  }
});

test('connections outlast a dead link, and a lost node while no other task can take over', async () => {
  const task = await start(newTask(2));
  const connections = await connectEveryWay(task);
  const second = await start(newTask(1));
  await cut();
  await judged();
  await tell([{ ...task, ready: false }], [second]);
  await markDown(true);
  await judged();
  await heal();
  await assertWorking(connections);
});

test("a lost node's task loses its clients to its replacement, and its own connections once it is written off", async () => {
  const task = await start(newTask(2));
  const connections = await connectEveryWay(task);
  const opened = (await connectAll(box(task), [app.ipv4, app.ipv6])).map(serverEndOf);
  await cut();
  await markDown(true);
  await tell([{ ...task, ready: false }]);
  await start({ ...newTask(1), ready: false, starting: true });
  await assertEnded(connections);
  await connect(box(app), db.ipv4);
  await judged();
  for (const { name, socket } of opened) assert.equal(socket.destroyed, false, name);
  await tell([{ ...task, ready: false, writtenOff: true }]);
  await assertEnded(opened);
});

test('connections through the routing mesh to a lost node are reset once another node serves their port', async () => {
  const publish = (nodeIds: string[]): Promise<void[]> => {
    const port = {
      protocol: 'TCP',
      targetPort: 80,
      publishedPort: 8080,
      mode: 'INGRESS',
      name: '',
      hostIp: '',
    } as const;
    const services = [{ serviceId: 'db', name: 'db', nodeIds, ports: [port] }];
    return Promise.all(lab.hosts.map((each) => each.call('applyPublished', services)));
  };
  const connectToPort = async (): Promise<Connection[]> => [
    ...(await connectAll(lab.client, [host(1).address, 'fd77:1::2'], 8080)),
    await connect(host(1).namespace, '127.0.0.1', 8080),
    await connect(box(app), host(1).address, 8080),
  ];
  await publish(['node2']);
  await host(2).call('serve', (await start(newTask(2))).id, 'db');
  const old = await connectToPort();
  await cut();
  await markDown(true);
  await publish([]);
  await judged();
  await heal();
  await host(1).call('serve', (await start(newTask(1))).id, 'db');
  await publish(['node1']);
  await judged();
  await assertWorking(old);
  const fresh = await connectToPort();
  await cut();
  await assertEnded(old, 'ECONNRESET');
  await assertWorking(fresh);
});

test('a kernel that cannot abort sockets is reported, and a client of a virtual IP is reset when it sends', async () => {
  assert.deepEqual(await host(1).call('warnings'), []);
  await host(1).call('refuseAborts');
  const task = await start(newTask(2));
  const connection = await connect(box(app), db.ipv4);
  await vanish(task);
  await tell([], [task]);
  await start(newTask(2));
  connection.socket.write('query');
  await assertEnded([connection], 'ECONNRESET');
  assert.match((await host(1).call('warnings')).join(), /lacks CONFIG_INET_DIAG_DESTROY/);
});
