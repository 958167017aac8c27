import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Socket, createServer } from 'node:net';
import { after, afterEach, before, test } from 'node:test';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { openSocket, runOrThrow } from '../host/index.ts';
import { TestLab, ask, eventually, resolve, type TestHost } from './testing/lab.ts';
import { cutLink, healLinks } from './testing/link-faults.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from './testing/policies.ts';

/* Needs root. A service has tasks on hosts 1 and 2, and its clients come through host 3. No manager tells any host of a fault. */

const lab = new TestLab();
const tasks = [1, 2, 3].map((number) => testTask(number < 3 ? 'web' : 'client', { host: number, number: 10 + number }));
const boxes: string[] = [];
const web: NetworkService = { id: 'web', name: 'web', aliases: [], mode: 'VIP', ipv4: '10.1.0.2', ipv6: 'fd01::2' };
const published: PublishedService = {
  serviceId: 'web',
  name: 'web',
  nodeIds: ['node1', 'node2'],
  ports: (['TCP', 'UDP'] as const).flatMap((protocol) =>
    [80, 81].map((port) => ({
      protocol,
      targetPort: port,
      publishedPort: port,
      mode: 'INGRESS',
      name: '',
      hostIp: '',
    })),
  ),
};

const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
const box = (number: number): string => boxes[number - 1] ?? assert.fail();
const publish = (service: PublishedService): Promise<unknown> =>
  Promise.all(lab.hosts.map((each) => each.call('applyPublished', [service])));

/** The different outcomes of many new connections. */
async function answers(from: string, address: string): Promise<string> {
  const all = await Promise.all(Array.from({ length: 24 }, () => ask(from, address, 80).catch(() => 'failed')));
  return [...new Set(all.map((answer) => answer.split(' ')[0] ?? ''))].toSorted().join();
}

const names = async (): Promise<string> =>
  (await resolve(box(3), 'tasks.web'))
    .map((address) => address.slice(-1))
    .toSorted()
    .join();

/** Waits until the virtual IPs, the published port and the DNS answer all lead to these hosts' tasks, and to no others. */
function expectTasks(expected: string): Promise<void> {
  return eventually(async () => {
    const seen = await Promise.all([
      names(),
      ...['10.1.0.2', 'fd01::2'].map((address) => answers(box(3), address)),
      ...['10.77.3.2', 'fd77:3::2'].map((address) => answers(lab.client, address)),
    ]);
    assert.deepEqual(seen, Array(5).fill(expected));
  }, 90_000);
}

/** The targets that host 3 has in its kernel for the virtual IP and for the published port, and the tasks that its DNS names. */
async function targetCounts(): Promise<unknown> {
  const { networks, publishedPorts, differences } = await host(3).call('observe');
  assert.deepEqual(differences, []);
  const virtual = networks
    .flatMap(({ virtualAddresses }) => virtualAddresses)
    .find(({ address }) => address === web.ipv4);
  const port = publishedPorts.find((one) => one.port === 80 && one.protocol === 'tcp');
  return [virtual?.backends.length, port?.targets.filter((target) => !target.startsWith('[')).length, await names()];
}

const expectPaths = (...states: string[]): Promise<void> =>
  eventually(async () => {
    const { paths = [] } = await host(3).call('observe');
    assert.deepEqual(
      paths.map(({ state }) => state),
      states,
    );
  }, 90_000);

before(async () => {
  await lab.start(3);
  for (const [at, task] of tasks.entries()) {
    const own = host(at + 1);
    await own.call('applyNodes', [1, 2, 3].map(testNode));
    await own.call('applyNetwork', testNetwork(1), { ...testState('net1', tasks), services: [web] });
    boxes.push((await own.call('setUp', testRequest(task))).namespacePath);
  }
  await publish(published);
  for (const number of [1, 2]) {
    await host(number).call('serve', tasks[number - 1]?.id ?? '', 'web');
    await lab.serve(box(number), 80, String(number));
  }
  await expectPaths('up', 'up');
});
afterEach(async () => {
  await healLinks(lab);
  await expectTasks('1,2');
});
after(() => lab.stop());

test('new connections avoid the task behind a dead link, until the link returns', async () => {
  await cutLink(lab, 2, 3);
  await expectTasks('1');
  assert.deepEqual(await targetCounts(), [1, 1, '1']);
  assert.equal(await answers(box(1), '10.1.0.2'), '1,2');
  assert.deepEqual(await resolve(box(3), 'web.1.task12'), ['10.1.0.12']);
});

test('a host with a task of its own keeps all connections while its link to the other is dead', async (t) => {
  t.after(() => publish(published));
  await publish({ ...published, spread: { taskCounts: [1, 1], keepsSources: false } });
  assert.equal(await answers(lab.client, '10.77.1.2'), '1,2');
  await cutLink(lab, 1, 2);
  await eventually(async () => {
    assert.deepEqual(await Promise.all([answers(lab.client, '10.77.1.2'), answers(box(1), '10.1.0.2')]), ['1', '1']);
  }, 90_000);
});

test('if all links are dead, all tasks stay, and the first link that returns gets the connections', async () => {
  await cutLink(lab, 2, 3);
  await expectTasks('1');
  await cutLink(lab, 1, 3);
  await eventually(async () => assert.deepEqual(await targetCounts(), [2, 2, '1,2']), 90_000);
  await runOrThrow('sh', ['-ec', 'iptables -D FORWARD 1; iptables -D FORWARD 1'], { networkNamespace: lab.router });
  await expectTasks('2');
});

test('TCP and UDP flows stay with their tasks through the outage of a link', async (t) => {
  const descriptorIn = (namespace: string, port: number): number =>
    openSocket({ namespace, protocol: 'tcp', address: '0.0.0.0', port }).descriptor;
  for (const number of [1, 2]) {
    const udp = await lab.datagrams(box(number), 81);
    udp.on('message', (_, from) => udp.send(`${number}`, from.port, from.address));
    const tcp = createServer((socket) =>
      socket.on('error', () => undefined).on('data', () => socket.write(`${number}`)),
    );
    tcp.listen({ fd: descriptorIn(box(number), 81) });
    t.after(() => void tcp.close());
  }
  const ways = [[box(3), '10.1.0.2'] as const, [lab.client, '10.77.3.2'] as const];
  const flows = await Promise.all(
    ways.flatMap(([from, address]) =>
      Array.from({ length: 16 }, async () => {
        const tcp = new Socket({ fd: descriptorIn(from, 0), readable: true, writable: true });
        t.after(() => tcp.end());
        await once(tcp.connect(81, address), 'connect');
        return { address, tcp, udp: await lab.datagrams(from) };
      }),
    ),
  );
  const round = (): Promise<string[]> =>
    Promise.all(
      flows.map(async ({ address, tcp, udp }) => {
        const signal = AbortSignal.timeout(20_000);
        tcp.write('?');
        udp.send('?', 81, address);
        const [[data], [message]] = await Promise.all([
          once(tcp, 'data', { signal }),
          once(udp, 'message', { signal }),
        ]);
        return `${data} ${message}`;
      }),
    );
  const first = await round();
  await cutLink(lab, 2, 3);
  await expectTasks('1');
  // Keep sending, so that a flow that had lost its conntrack entry would get a new one, for the task on host 1.
  for (const { address, udp } of flows) udp.send('?', 81, address);
  await expectTasks('1');
  await healLinks(lab);
  await expectTasks('1,2');
  assert.deepEqual(await round(), first);
});

test('a link that loses 10% of its packets keeps its task', async () => {
  await cutLink(lab, 2, 3, 0.1);
  await expectPaths('up', 'lossy');
  for (let round = 0; round < 4; round++) assert.deepEqual(await targetCounts(), [2, 2, '1,2']);
});

test('an agent that stalls for longer than its probes wait finds no link dead', async () => {
  const changedAt = async (): Promise<unknown> => (await host(3).call('observe')).paths?.map(({ sinceMs }) => sinceMs);
  await expectPaths('up', 'up');
  const earlier = await changedAt();
  for (let round = 0; round < 3; round++)
    await Promise.all([changedAt(), ...lab.hosts.map((each) => each.call('stall', 2500))]);
  assert.deepEqual([await changedAt(), await targetCounts()], [earlier, [2, 2, '1,2']]);
});

test('a peer whose agent is stopped keeps its task', async (t) => {
  t.after(() => host(2).start());
  await host(2).kill();
  for (let round = 0; round < 4; round++) await expectPaths('up', 'up');
  assert.deepEqual(await targetCounts(), [2, 2, '1,2']);
});
