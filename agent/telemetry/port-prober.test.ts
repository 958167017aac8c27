import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '../../proto/base/index.ts';
import type { PublishedServiceInput } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { probeHalfOpen } from '../network/index.ts';
import { PortProber, publishedTargets } from './port-prober.ts';

test('a port is blocked once it has failed twice in a row, and open as soon as it answers', async () => {
  let isOpen = false;
  const prober = new PortProber(async (targets) => targets.map(() => isOpen));
  const probe = async (): Promise<unknown> => {
    const [result] = await prober.probe([{ nodeId: 'b', address: '192.0.2.2', port: 8080 }]);
    return [result?.openPorts, result?.blockedPorts];
  };
  assert.deepEqual(await probe(), [[], []]);
  assert.deepEqual(await probe(), [[], [8080]]);
  isOpen = true;
  assert.deepEqual(await probe(), [[8080], []]);
});

test('only TCP ports with a ready task and without a policy are probed, and own ports only with a local task', () => {
  const service = (publishedPort: number, more: PublishedServiceInput = {}, port: object = {}) => {
    const ports = [{ protocol: 'TCP', publishedPort, ...port }] as const;
    return decode('PublishedService', encode('PublishedService', { nodeIds: ['b'], ports: [...ports], ...more }));
  };
  const published = [
    service(1),
    service(2, { nodeIds: ['a'] }),
    service(3, { nodeIds: [] }),
    service(4, { hasPolicy: true }),
    service(5, {}, { protocol: 'UDP' }),
    service(6, {}, { hostIp: '127.0.0.1' }),
  ];
  const nodes = [decode('NodeAddress', encode('NodeAddress', { nodeId: 'b', network: { vtepAddress: '192.0.2.2' } }))];
  const targets = publishedTargets({ nodeId: 'a', localVtep: '192.0.2.1', nodes, published }, 'b', new Map());
  assert.deepEqual(
    targets.map(({ address, port }) => `${address}:${port}`),
    ['192.0.2.1:2', '192.0.2.2:1', '192.0.2.2:2'],
  );
});

test("a node probes its own ports that have a listener, wherever they are in a range, and a peer's up to a limit", () => {
  const ports = [
    { protocol: 'TCP', publishedPort: 30_000, targetPort: 40_000, count: 10_000 },
    { protocol: 'TCP', publishedPort: 20, targetPort: 20, count: 2 },
  ] as const;
  const published = [
    decode('PublishedService', encode('PublishedService', { name: 'ftp', nodeIds: ['a'], ports: [...ports] })),
  ];
  const nodes = [decode('NodeAddress', encode('NodeAddress', { nodeId: 'b', network: { vtepAddress: '192.0.2.2' } }))];
  const model = { nodeId: 'a', localVtep: '192.0.2.1', nodes, published };
  const targets = publishedTargets(model, 'b', new Map([['ftp', [21, 9090, 49_999]]]));
  const [own, peer] = ['a', 'b'].map((id) => targets.flatMap(({ nodeId, port }) => (nodeId === id ? port : [])));
  assert.deepEqual(own, [21, 39_999]);
  assert.deepEqual([peer?.length, peer?.slice(0, 3)], [256, [20, 21, 30_000]]);
});

test('a server accepts no connection from a probe', async (t) => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  let accepted = 0;
  server.on('connection', () => (accepted += 1));
  // The kernel finishes a handshake if this process stalls for 200 ms, so a single probe proves nothing.
  const probes = 20;
  for (let count = 0; count < probes; count += 1)
    assert.deepEqual(await probeHalfOpen(new VirtualClock(), [{ address: '127.0.0.1', port }]), ['answered']);
  await once(connect(port, '127.0.0.1').resume(), 'close');
  assert.ok(accepted >= 1 && accepted < probes / 2, `${accepted} connections`);
});
