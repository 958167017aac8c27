import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { TLSSocket } from 'node:tls';
import { createLog, systemClock } from '../../proto/base/index.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import type { Credentials } from '../../proto/rpc/index.ts';
import { openBus, reconnectDelayMs } from './bus.ts';

const log = createLog({ component: 'test', level: 'silent' });
const root = await createRoot('c1', Date.now());

async function issue(nodeId: string, role: 'worker' | 'manager'): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  const owner = { nodeId, role, clusterId: 'c1', nowMs: Date.now(), lifetimeMs: 3600_000 };
  return { key, root: root.certificate, certificate: await issueCertificate({ root, signingRequest, ...owner }) };
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

interface TestServer {
  readonly server: Server;
  /** The next client that has connected. */
  readonly next: () => Promise<TLSSocket>;
}

/** A minimal NATS server that completes the handshake. */
async function startServer(nodeId = 'm1'): Promise<TestServer> {
  const { key, certificate: cert, root: ca } = await issue(nodeId, 'manager');
  const info = { server_name: nodeId, version: '2.10.0', tls_required: true, max_payload: 1_000_000 };
  const server = createServer((socket) => {
    socket.write(`INFO ${JSON.stringify(info)}\r\n`);
    const client = new TLSSocket(socket, { isServer: true, requestCert: true, key, cert, ca });
    client.on('error', () => undefined);
    client.once('data', () => {
      client.write('PONG\r\n');
      server.emit('guest', client);
    });
  });
  const guests = on(server, 'guest') as AsyncIterator<[TLSSocket]>;
  return { server, next: async () => (await guests.next()).value[0] };
}

it('reconnects with the current certificate', async () => {
  const { server, next } = await startServer();
  let credentials = await issue('w1', 'worker');
  const bus = openBus({ name: 'w1', credentials: () => credentials, clock: systemClock, log });
  bus.use([await listen(server)]);
  const before = await next();
  credentials = await issue('w1', 'worker');
  const { serialNumber } = before.getPeerCertificate();
  before.destroy();
  const after = await next();
  assert.notEqual(after.getPeerCertificate().serialNumber, serialNumber);
  await bus.close();
  server.close();
});

it('does not buffer messages while disconnected', async () => {
  const { server, next } = await startServer();
  const credentials = await issue('w1', 'worker');
  const bus = openBus({ name: 'w1', credentials: () => credentials, clock: systemClock, log });
  bus.use([await listen(server)]);
  const client = await next();
  const isTaken = (): boolean => bus.publish('ts.log', Buffer.from('line'));
  while (!isTaken()) await sleep(10);
  server.close();
  client.destroy();
  await sleep(200);
  assert.equal(isTaken(), false);
  await bus.close();
});

it('leaves a silent server when its node is down, and only then', async () => {
  const servers = await Promise.all(['m1', 'm2'].map((nodeId) => startServer(nodeId)));
  const credentials = await issue('w1', 'worker');
  const bus = openBus({ name: 'w1', credentials: () => credentials, clock: systemClock, log });
  const guests = servers.map(async ({ next }, at) => ({ nodeId: `m${at + 1}`, next, client: await next() }));
  bus.use(await Promise.all(servers.map(({ server }) => listen(server))));
  const first = await Promise.race(guests);
  while (!bus.publish('ts.log', Buffer.from('line'))) await sleep(10);
  let received = '';
  first.client.on('data', (data) => (received += String(data)));

  bus.leaveServerIf((nodeId) => nodeId !== first.nodeId);
  // The client does not dial a server twice within its reconnect delay, which would hide a second attempt at this one.
  await sleep(1600);
  bus.publish('ts.log', Buffer.from('stays'));
  while (!received.includes('stays')) await sleep(10);
  const redialed = first.next().then(() => 'the same server');
  bus.leaveServerIf((nodeId) => nodeId === first.nodeId);
  assert.equal(await Promise.race([redialed, Promise.all(guests).then(() => 'the other')]), 'the other');
  assert.doesNotMatch(received, /PING/, 'the client waited for unanswered pings');
  await bus.close();
  for (const { server } of servers) server.close();
});

it('stops retrying when closed before the first connection', async () => {
  let knocks = 0;
  const server = createServer((socket) => {
    knocks++;
    socket.destroy();
  });
  const credentials = await issue('w1', 'worker');
  const bus = openBus({ name: 'w1', credentials: () => credentials, clock: systemClock, log });
  bus.use([await listen(server)]);
  await once(server, 'connection');
  await bus.close();
  const before = knocks;
  await sleep(1500);
  assert.equal(knocks, before);
  server.close();
});

it('backs off during an outage only in a large cluster, and within a bound', () => {
  assert.deepEqual(
    [0, 8000, 600_000].map((outageMs) => [reconnectDelayMs(outageMs, 0), reconnectDelayMs(outageMs, 20_000)]),
    [
      [500, 500],
      [500, 8500],
      [500, 60_500],
    ],
  );
});
