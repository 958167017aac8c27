import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { describe, it } from 'node:test';
import { systemClock, VirtualClock } from '../../../proto/base/index.ts';
import type { TaskProtocol } from '../../../proto/gen/tallship/v1/TaskProtocol.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { certificateOf } from '../proxy/testing/configs.ts';
import { TaskMonitor } from './task-monitor.ts';
import { probeTask } from './task-probe.ts';

const [plain, secure, grpc] = ['TASK_PROTOCOL_HTTP', 'TASK_PROTOCOL_HTTPS', 'TASK_PROTOCOL_GRPC'] as const;

async function verdictOn(
  server: Server,
  protocol: TaskProtocol,
  { clock = new VirtualClock(), isClosed = false, isInMaintenance = false } = {},
): Promise<string> {
  server.on('connection', (socket) => socket.on('error', () => undefined));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  if (isClosed) await once(server.close(), 'close');
  const routes = [{ host: 'shop.test', path: '/api' }];
  const site = { routes, allRoutes: routes, stripPrefix: false, https: 'off' } as const;
  const target = { namespace: undefined, address: '127.0.0.1', port, protocol, site };
  const { failure } = await probeTask(
    { ...target, isInMaintenance },
    { triesOthers: true, signal: new AbortController().signal, clock },
  );
  server.close();
  return failure?.reason.replace(String(port), 'N') ?? 'ok';
}

/** The kind of the first fault that a `TaskMonitor` reports for the server. */
async function reportedKindOf(server: Server, { isClosed = false } = {}): Promise<string | undefined> {
  server.on('connection', (socket) => socket.on('error', () => undefined));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  if (isClosed) await once(server.close(), 'close');
  const reported = Promise.withResolvers<string | undefined>();
  const monitor = new TaskMonitor({
    namespacePath: '/proc/self/ns/net',
    clock: systemClock,
    log: { debug: () => undefined },
    onChange: () => monitor.findings().faults.forEach(({ kind }) => reported.resolve(kind)),
  });
  const services = [{ id: 'web', routes: [{ host: 'shop.test' }] }];
  const servers = [{ id: 'task', serviceId: 'web', address: '127.0.0.1', port }];
  monitor.update(decode('IngressConfig', encode('IngressConfig', { services, servers })));
  const kind = await reported.promise;
  monitor.update({ services: [], servers: [] });
  server.close();
  return kind;
}

describe('probing a task', { skip: skipUnless(process.getuid?.() === 0, 'needs root') }, () => {
  const { key, chain: cert } = certificateOf('task', ['task']);
  const answering = (status: number): Server => http.createServer((_, response) => response.writeHead(status).end());
  const servers = {
    [plain]: () => answering(404),
    [secure]: () => https.createServer({ key, cert }, (_, response) => response.end()),
    [grpc]: () => http2.createServer(),
  };
  const names = { [plain]: 'HTTP', [secure]: 'HTTPS', [grpc]: 'gRPC' };

  for (const spoken of [plain, secure, grpc])
    for (const expected of [plain, secure, grpc])
      it(`finds ${names[spoken]} where ${names[expected]} is expected`, async () => {
        const advice = `set the label tallship.domain.protocol to ${names[spoken].toLowerCase()}`;
        const mismatch = `port N speaks ${names[spoken]}, not ${names[expected]}; ${advice}`;
        assert.equal(await verdictOn(servers[spoken](), expected), spoken === expected ? 'ok' : mismatch);
      });

  it('accepts HTTP/2 over TLS, and a server that rejects the request', async () => {
    assert.equal(await verdictOn(http2.createSecureServer({ key, cert }), secure), 'ok');
    for (const status of [301, 400, 401, 404, 405, 426, 501])
      assert.equal(await verdictOn(answering(status), plain), 'ok');
  });

  it('judges a server by its response to GET, whatever it does with HEAD', async () => {
    const failing = (failed: string): Server =>
      http.createServer(({ method }, response) => response.writeHead(method === failed ? 500 : 200).end());
    assert.equal(await verdictOn(failing('HEAD'), plain), 'ok');
    assert.match(await verdictOn(failing('GET'), plain), /HTTP 500/);
  });

  it('accepts a response that never ends, and hangs up', async () => {
    const closed = Promise.withResolvers<void>();
    const server = http.createServer((_, response) => response.on('close', closed.resolve).write('data: 1\n\n'));
    assert.equal(await verdictOn(server, plain), 'ok');
    await closed.promise;
  });

  it('accepts a 503 during maintenance, but no other fault', async () => {
    const isInMaintenance = true;
    assert.equal(await verdictOn(answering(503), plain, { isInMaintenance }), 'ok');
    assert.match(await verdictOn(answering(500), plain, { isInMaintenance }), /HTTP 500/);
    assert.match(await verdictOn(createServer(), plain, { isInMaintenance, isClosed: true }), /connection refused/);
  });

  it('accepts a server that is slow to answer its first request', async () => {
    const clock = new VirtualClock();
    let requests = 0;
    const server = http.createServer((_, response) => (requests++ === 0 ? void clock.advance(10_000) : response.end()));
    assert.equal(await verdictOn(server, plain, { clock }), 'ok');
  });

  it('accepts a WebSocket server that drops or ignores other requests, but not one that fails them', async () => {
    const clock = new VirtualClock();
    const verdictWith = (listener: http.RequestListener): Promise<string> => {
      const server = http.createServer(listener);
      server.on('upgrade', (_, socket) => socket.end('HTTP/1.1 101 Switching Protocols\r\n\r\n'));
      return verdictOn(server, plain, { clock });
    };
    assert.equal(await verdictWith(({ socket }) => socket.destroy()), 'ok');
    assert.equal(await verdictWith(() => void clock.advance(10_000)), 'ok');
    assert.match(await verdictWith((_, response) => response.writeHead(500).end()), /HTTP 500/);
  });

  it('asks for the route, and names itself', async () => {
    const seen: unknown[] = [];
    const server = http.createServer(({ method, url, headers }, response) => {
      seen.push(method, url, headers.host, headers['user-agent']);
      response.end();
    });
    await verdictOn(server, plain);
    assert.deepEqual(seen, ['GET', '/api/', 'shop.test', 'tallship-probe']);
  });

  it('reports the kind of a fault to the leader', { timeout: 60_000 }, async () => {
    const kinds = await Promise.all([
      reportedKindOf(createServer(), { isClosed: true }),
      reportedKindOf(servers[grpc]()),
      reportedKindOf(answering(500)),
    ]);
    assert.deepEqual(kinds, ['ROUTE_FAULT_REFUSED', 'ROUTE_FAULT_LABELS', 'ROUTE_FAULT_OTHER']);
  });

  it('tells the ways to fail apart', async () => {
    assert.match(await verdictOn(answering(503), plain), /responds with HTTP 503/);
    assert.match(
      await verdictOn(
        createServer((socket) => socket.resume().end('+OK\r\n')),
        plain,
      ),
      /does not speak HTTP;/,
    );
    assert.match(
      await verdictOn(
        createServer((socket) => socket.destroy()),
        plain,
      ),
      /closes the connection/,
    );
    const clock = new VirtualClock();
    const silent = createServer((socket) => socket.on('data', () => void clock.advance(10_000)));
    assert.match(await verdictOn(silent, plain, { clock }), /does not respond within 10 s/);
    assert.match(
      await verdictOn(createServer(), plain, { isClosed: true }),
      /cannot connect to port N: connection refused/,
    );
  });
});
