/** POSTs on a client's reused connection, which go to a twin or are handed over, depending on HAProxy's version. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { Agent, createServer, type RequestListener } from 'node:http';
import { connect, constants } from 'node:http2';
import type { Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { pollUntil } from '../../host/index.ts';
import { requestsBetween, type Reading } from '../requests/counters.ts';
import { healthPath } from './balancer-check.ts';
import { busySlots, readWorker, runCommands } from './runtime-api.ts';
import { configOf, serviceOf } from './testing/configs.ts';
import { Reports } from './testing/reports.ts';
import { echo, open, reached, send, skip, TestNode, type SendOptions } from './testing/test-node.ts';
import { twinSlotOf } from './twins.ts';

const trixie = '/var/cache/tallship-test/haproxy-trixie/bin';
const url = 'http://shop.test';
const service = serviceOf('web', ['shop.test'], { sticky: true });
const pollOptions = { periodMs: 10, timeoutMs: 60_000 };
const clientCount = 8;

/** The options for POSTs on a connection that has already carried a request. */
async function reusedConnection(): Promise<SendOptions> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  await send(url + healthPath, { agent });
  return { agent, method: 'POST', body: 'a' };
}

async function withClients(use: (post: SendOptions) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: clientCount }, async () => use(await reusedConnection())));
}

function testPosts(directory: string | undefined): void {
  const { PATH } = process.env;
  let node: TestNode;
  before(async () => {
    if (directory !== undefined) process.env['PATH'] = `${directory}:${PATH}`;
    node = await TestNode.create();
  });
  after(async () => {
    process.env['PATH'] = PATH;
    await node[Symbol.asyncDispose]();
  });

  const serve = (...servers: IngressServer[]) => node.proxy.apply(configOf({ services: [service], servers }));
  const busy = async () => (await busySlots(node.files, (await node.workers()).current ?? 0)).length;

  /** Makes `respond` the only task, which is called once it has read a body. `sockets` gets the connection of each request. */
  async function serveApp(respond: RequestListener): Promise<{ server: IngressServer; sockets: Socket[] }> {
    const sockets: Socket[] = [];
    const app = createServer((request, response) => {
      sockets.push(request.socket);
      request.resume().on('end', () => respond(request, response));
    });
    const server = await node.listen('web', 'app', app);
    await serve(server);
    return { server, sockets };
  }

  async function readIdle(): Promise<Reading> {
    await using reports = new Reports(node);
    await pollUntil(systemClock, pollOptions, async () => (await reports.read()).backends.get('web')?.inFlight === 0);
    return await reports.read();
  }

  for (const keepAliveMs of [1, 20]) {
    test(`no POST fails if the app keeps connections alive for ${keepAliveMs} ms`, async () => {
      const { sockets } = await serveApp(({ socket, headers }, response) =>
        response.end(headers.connection ?? 'ok', () => setTimeout(() => socket.destroy(), keepAliveMs)),
      );
      await withClients(async (post) => {
        for (let round = 0; round < 10; round++) assert.equal((await send(url, post)).body, 'ok');
      });
      assert.deepEqual([sockets.length, new Set(sockets).size], [10 * clientCount, 10 * clientCount]);
    });
  }

  const failures: Record<string, RequestListener> = {
    closes: ({ socket }) => socket.destroy(),
    resets: ({ socket }) => socket.resetAndDestroy(),
  };
  for (const [name, fail] of Object.entries(failures)) {
    test(`a POST that follows a successful one gets a 502 if the app ${name}`, async () => {
      const { sockets } = await serveApp((request, response) =>
        request.url === '/fail' ? fail(request, response) : response.end(),
      );
      const reading = await readIdle();
      await withClients(async (post) =>
        assert.deepEqual([(await send(url, post)).status, (await send(`${url}/fail`, post)).status], [200, 502]),
      );
      const [stats] = requestsBetween(reading, await readIdle(), [service]);
      assert.equal(sockets.length, 2 * clientCount);
      assert.deepEqual(stats?.responses, [0, clientCount, 0, 0, clientCount]);
      assert.deepEqual(stats.tasks, { app: { requests: 2 * clientCount, errors: clientCount } });
    });
  }

  test('a POST gets a new connection after the app has asked for a Windows login', async () => {
    const { sockets } = await serveApp((request, response) =>
      request.url === '/fail'
        ? request.socket.destroy()
        : response.writeHead(401, { 'www-authenticate': 'Basic, Negotiate' }).end(),
    );
    const post = await reusedConnection();
    const statuses = [await reached(url, post), await reached(`${url}/fail`, post)];
    assert.deepEqual([statuses, new Set(sockets).size], [[401, 502], 2]);
  });

  test('a POST gets a 502 if the app closes after an interim response', async () => {
    const { sockets } = await serveApp(({ socket }) => socket.end('HTTP/1.1 103 Early Hints\r\n\r\n'));
    assert.deepEqual([await reached(url, await reusedConnection()), sockets.length], [502, 1]);
  });

  test('the app learns that an HTTP/2 client has cancelled a POST', { timeout: pollOptions.timeoutMs }, async (t) => {
    const task = await node.startTask('web', 'a');
    await serve(task.server);
    const client = connect('https://127.0.0.1', { rejectUnauthorized: false, servername: 'shop.test' });
    t.after(() => client.destroy());
    const stream = client
      .request({ ':method': 'POST', ':authority': 'shop.test', ':path': '/hold', 'content-length': 1 })
      .end('a');
    const response = await task.held();
    stream.close(constants.NGHTTP2_CANCEL);
    await once(response, 'close');
  });

  test('a rejected POST of a known kind counts against its task', async () => {
    await serveApp((request, response) => response.writeHead(request.url === '/items/1' ? 201 : 400).end());
    const [reading, post] = [await readIdle(), await reusedConnection()];
    for (const id of [1, 2]) await send(`${url}/items/${id}`, post);
    const [stats] = requestsBetween(reading, await readIdle(), [service]);
    assert.deepEqual(stats?.tasks, { app: { requests: 2, errors: 0, rejected: 1, rejectedKnown: 1 } });
  });

  test('POSTs follow sticky cookies, weights and tasks without a reload', async () => {
    const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b')];
    await serve(a.server);
    const [workers, post] = [await node.workers(), await reusedConnection()];
    const twice = async (headers = {}) =>
      [await reached(url, { ...post, headers }), await reached(url, { ...post, headers })].map(String).sort();
    const [cookie = ''] = (await send(url)).headers['set-cookie']?.[0]?.split(';') ?? [];
    assert.equal((await echo(url, post)).headers['x-forwarded-for'], '127.0.0.1');
    await serve(a.server, b.server);
    assert.deepEqual(new Set([...(await twice()), ...(await twice())]), new Set(['a', 'b']));
    assert.deepEqual(await twice({ cookie }), ['a', 'a']);
    await serve({ ...a.server, weight: 0 }, b.server);
    assert.deepEqual(await twice(), ['b', 'b']);
    await serve(b.server);
    assert.deepEqual(await twice({ cookie }), ['b', 'b']);
    await serve(a.server, b.server);
    b.http.close();
    assert.deepEqual(await twice(), ['a', 'a']);
    await serve();
    assert.equal(await reached(url, post), 503);
    assert.deepEqual(await node.workers(), workers);
  });

  test('a POST delays draining until its response is an event stream', async () => {
    const task = await node.startTask('web', 'a');
    await serve(task.server);
    const answer = open(`${url}/hold`, await reusedConnection());
    const response = await task.held();
    await serve();
    assert.equal(await busy(), 1);
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: a\n\n');
    await once(await answer, 'data');
    assert.equal(await busy(), 0);
    response.end();
  });

  if (directory === trixie) {
    test('a POST gets a 503 if the host of the only task has just died', async () => {
      const task = await node.startTask('web', 'a');
      await serve(task.server);
      const post = await reusedConnection();
      await node.silence(task);
      const { status, body } = await send(url, post);
      assert.deepEqual([status, body], [503, 'No task of the service is ready.\n']);
    });

    test("an apply repairs a twin's weight that an interrupted one has left behind", async () => {
      const { server } = await node.startTask('web', 'a');
      await serve(server);
      const { name = '' } = (await readWorker(node.files)).slots.find(({ isEnabled }) => isEnabled) ?? {};
      await runCommands(node.files, [`set server ${twinSlotOf(name)} weight 0`]);
      assert.equal(await reached(url, await reusedConnection()), 503);
      await serve(server);
      assert.equal(await reached(url, await reusedConnection()), 'a');
    });
  }

  test("a POST meets its route's protection, and an unknown route gets a 404", async () => {
    const { server } = await node.startTask('web', 'a');
    const rules = { allowFrom: { subnets: ['127.0.0.9/32'] }, headers: [] };
    await node.proxy.apply(configOf({ services: [{ ...service, rules }], servers: [server] }));
    assert.equal(await reached(url, { ...(await reusedConnection()), headers: { 'x-real-ip': '127.0.0.9' } }), 403);
    assert.equal(await reached('http://other.test', await reusedConnection()), 404);
  });

  test('reloads neither fail nor repeat a POST', async () => {
    const { server, sockets } = await serveApp((_, response) => response.end());
    const reloaded = new AbortController();
    const reload = async (): Promise<void> => {
      for (const name of ['blog', 'wiki'])
        await node.proxy.apply(configOf({ services: [service, serviceOf(name, [`${name}.test`])], servers: [server] }));
    };
    let sent = 0;
    await Promise.all([
      reload().finally(() => reloaded.abort()),
      withClients(async (post) => {
        for (; !reloaded.signal.aborted; sent++) assert.equal((await send(url, post)).status, 200);
      }),
    ]);
    assert.equal(sockets.length, sent);
  });
}

if (inOwnMounts(import.meta.filename)) {
  describe("this host's HAProxy", { skip }, () => testPosts(undefined));
  const skipTrixie = skip || skipUnless(existsSync(trixie), 'run test/install-programs');
  describe("Debian 13's HAProxy", { skip: skipTrixie }, () => testPosts(trixie));
}
