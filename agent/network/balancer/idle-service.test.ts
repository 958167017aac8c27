import assert from 'node:assert/strict';
import type { Socket } from 'node:dgram';
import { writeFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { runOrThrow } from '../../host/index.ts';
import { TestLab, ask, eventually, type TestHost } from '../testing/lab.ts';
import { testNetwork, testNode, testPolicy, testRequest, testState, testTask } from '../testing/policies.ts';

/* Needs root. An app on host 1 sends datagrams to the virtual IPs of a service, whose one task is on host 2. */

const lab = new TestLab();
const app = testTask('app', { host: 1, number: 11 });
const sink = testTask('sink', { host: 2, number: 12 });
const service = {
  id: 'sink',
  name: 'sink',
  aliases: [],
  mode: 'VIP' as const,
  ipv4: '10.1.0.2',
  ipv6: 'fd01::2',
  compose: { containerName: 'sink-1', global: false, staticIpv4: '', staticIpv6: '' },
};
const families = [
  { family: 'ipv4', any: '0.0.0.0' },
  { family: 'ipv6', any: '::' },
] as const;
const boxes = { app: '', sink: '' };
const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
let lastPort = 8000;

async function spread(endpoints: readonly NetworkEndpoint[]): Promise<void> {
  const state = { ...testState('net1', [app, ...endpoints]), services: [service] };
  await Promise.all(lab.hosts.map((each) => each.call('applyNetwork', testNetwork(1), state)));
}

const isRefused = (): Promise<void> =>
  eventually(async () => {
    for (const { family } of families) await assert.rejects(ask(boxes.app, service[family], 80), /ECONNREFUSED/);
  });

/** Sends from one socket in the app's container, and returns the names of its errors. The pauses let ICMP errors arrive. */
async function errorsOf(
  address: string,
  kind: 'connected' | 'unconnected',
  count = 5,
  pauseSeconds = 0.02,
): Promise<string> {
  const script = `import errno, socket, time
s = socket.socket(socket.AF_INET${address.includes(':') ? 6 : ''}, socket.SOCK_DGRAM); to = ('${address}', 8125)
${kind === 'connected' ? 's.connect(to)' : ''}
for _ in range(${count}):
  try: s.sendto(bytes(1000), to)
  except OSError as error: print(errno.errorcode[error.errno])
  time.sleep(${pauseSeconds})`;
  return (await runOrThrow('python3', ['-c', script], { networkNamespace: boxes.app })).stdout;
}

function heardBy(socket: Socket): string[] {
  const sources: string[] = [];
  socket.on('message', (_, { address, port }) => sources.push(`${address} ${port}`));
  return sources;
}

const send = (socket: Socket, port: number, address: string): Promise<void> =>
  new Promise((resolve, reject) => socket.send('x', port, address, (error) => (error ? reject(error) : resolve())));

before(async () => {
  await lab.start(2);
  await Promise.all(lab.hosts.map((each) => each.call('applyNodes', [1, 2].map(testNode))));
  await spread([sink]);
  boxes.app = (await host(1).call('setUp', testRequest(app))).namespacePath;
  boxes.sink = (await host(2).call('setUp', testRequest(sink))).namespacePath;
  await lab.serve(boxes.sink, 80, 'sink');
});

after(() => lab.stop());

test('without a task, TCP is refused, and UDP gets no error, also after ARP has given up', async () => {
  await spread([]);
  await isRefused();
  const sockets = families.flatMap(({ family }) =>
    (['connected', 'unconnected'] as const).map((kind) => errorsOf(service[family], kind, 20, 0.2)),
  );
  assert.deepEqual(await Promise.all(sockets), ['', '', '', '']);
});

for (const { family, any } of families) {
  for (const isRestarted of [false, true])
    test(`${family} datagrams of one socket arrive once a task is back${isRestarted ? ', and the agent too' : ''}`, async () => {
      const port = ++lastPort;
      const [sender, heard] = [
        await lab.datagrams(boxes.app, 0, any),
        heardBy(await lab.datagrams(boxes.sink, port, any)),
      ];
      await spread([]);
      await isRefused();
      await send(sender, port, service[family]);
      if (isRestarted) {
        // The agent ends between storing the state and applying it. Its table is then unknown to the next one.
        await host(1).kill();
        const state = JSON.stringify({ ...testState('net1', [app, sink]), services: [service] });
        await writeFile(`${lab.directory}/host1/run/states/net1.json`, state);
        await host(1).start();
      }
      await spread([sink]);
      await eventually(async () => {
        await send(sender, port, service[family]);
        assert.notDeepEqual(heard, []);
      }, 10_000);
    });

  test(`a task that sends over ${family} before it is ready keeps its port towards a peer that has waited for it`, async () => {
    const port = ++lastPort;
    const [waiting, early] = [await lab.datagrams(boxes.app, port, any), await lab.datagrams(boxes.sink, port, any)];
    const heard = heardBy(waiting);
    await spread([{ ...sink, ready: false }]);
    await isRefused();
    await send(waiting, port, service[family]);
    await send(early, port, app[family]);
    await eventually(async () => assert.equal(heard.length, 1));
    await spread([sink]);
    await eventually(async () => {
      await send(early, port, app[family]);
      assert.equal(heard.at(-1), `${service[family]} ${port}`);
    }, 10_000);
  });
}

test('a bandwidth limit loses datagrams without an error', async () => {
  await spread([sink]);
  for (const { any } of families) await lab.datagrams(boxes.sink, 8125, any);
  await eventually(() => ask(boxes.app, service.ipv4, 80));
  await host(1).call('limitBandwidth', app.id, { outboundBitsPerSecond: 1_000_000 });
  for (const { family } of families)
    for (const kind of ['connected', 'unconnected'] as const)
      assert.equal(await errorsOf(service[family], kind, 200, 0), '');
  await host(1).call('limitBandwidth', app.id, {});
});

test("a policy's denial is an ICMP error, which only a connected socket reports", async () => {
  await spread([{ ...sink, policy: testPolicy({ from: [] }) }]);
  await isRefused();
  for (const { family } of families) {
    assert.equal(await errorsOf(service[family], 'unconnected'), '');
    await eventually(async () =>
      assert.match(await errorsOf(service[family], 'connected'), /^(EHOSTUNREACH\n|EACCES\n)+$/),
    );
  }
});
