import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync, existsSync, readdirSync, readFileSync, readlinkSync, renameSync, statSync } from 'node:fs';
import { Agent } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { Agent as TlsAgent } from 'node:https';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { systemClock, type Clock } from '../../../proto/base/index.ts';
import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import { pollUntil } from '../../host/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { findProgram } from '../../../proto/testing/requirements.ts';
import { oldWorkersMax } from './proxy.ts';
import { healthPath } from './balancer-check.ts';
import { certificateOf, configOf, serviceOf } from './testing/configs.ts';
import { echo, open, openWebSocket, reached, send, skip, TestNode, type TestTask } from './testing/test-node.ts';

const url = 'http://shop.test/';

/** A new `revision` adds a route, and so needs a reload. */
function shop(tasks: readonly TestTask[], { revision = 0, sticky = false } = {}): IngressConfig {
  const services = [serviceOf('web', ['shop.test', `r${revision}.test`], { sticky })];
  return configOf({ services, servers: tasks.map(({ server }) => server) });
}

async function tally(count: number, options: Parameters<typeof reached>[1] = {}): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let sent = 0; sent < count; sent++) {
    const task = await reached(url, options);
    counts[task] = (counts[task] ?? 0) + 1;
  }
  return counts;
}

async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  assert.ok(await pollUntil(systemClock, { periodMs: 20, timeoutMs: 60_000 }, condition), String(condition));
}

/** Its timers fire, but its time stands still, so no limit is reached. */
function timelessClock(): Clock & { timers: number } {
  return {
    timers: 0,
    now: () => 0,
    after(delayMs, callback) {
      this.timers += 1;
      return systemClock.after(delayMs, callback);
    },
  };
}

if (inOwnMounts(import.meta.filename)) {
  test(
    'at a shutdown, fails the health check, then refuses connections and finishes its requests',
    { skip },
    async () => {
      await using node = await TestNode.create();
      const task = await node.startTask('web', 'a');
      await node.proxy.apply(shop([task]));
      node.proxy.withdraw();
      await node.proxy.apply(shop([task]));
      assert.equal((await send(`http://any.test${healthPath}`)).status, 503);
      const { status, headers } = await send(url, { agent: new Agent({ keepAlive: true }) });
      assert.deepEqual([status, headers.connection], [200, 'close']);

      const [held, answer] = [task.held(), send(`${url}hold`)];
      const response = await held;
      const closed = node.proxy.close();
      await until(() =>
        send(url).then(
          () => false,
          (error) => error.code === 'ECONNREFUSED',
        ),
      );
      response.end('late');
      assert.equal((await answer).body, 'late');
      await closed;
      await node.proxy.apply(shop([task]));
      assert.equal(existsSync(`/proc/${node.masterPid()}`), false);
    },
  );

  test("keeps glibc's setting for freed buffers after a reload", { skip }, async () => {
    await using node = await TestNode.create();
    for (const revision of [0, 1]) {
      await node.proxy.apply(shop([], { revision }));
      const environment = readFileSync(`/proc/${(await node.workers()).current}/environ`, 'utf8');
      assert.ok(environment.split('\0').includes('MALLOC_TRIM_THRESHOLD_=16777216'));
    }
  });

  test('runs the new program after a package update, and keeps open connections', { skip }, async (t) => {
    await using node = await TestNode.create();
    const [packaged = '', program, { PATH }] = [findProgram('haproxy'), join(node.directory, 'haproxy'), process.env];
    const install = (): void => {
      copyFileSync(packaged, `${program}.new`);
      renameSync(`${program}.new`, program);
    };
    install();
    process.env['PATH'] = `${node.directory}:${PATH}`;
    t.after(() => void (process.env['PATH'] = PATH));
    const config = shop([await node.startTask('web', 'a')]);
    await node.proxy.apply(config);
    using socket = await openWebSocket('ws://shop.test/');
    install();
    assert.equal(readlinkSync(`/proc/${node.masterPid()}/exe`), `${program} (deleted)`);
    await node.proxy.apply(config);
    for (const pid of [node.masterPid(), (await node.workers()).current])
      assert.equal(readlinkSync(`/proc/${pid}/exe`), program);
    assert.equal(await socket.ping(), 'a');
  });

  test('changes tasks and weights without a reload, and closes pooled connections', { skip }, async () => {
    await using node = await TestNode.create();
    const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b', 3)];
    await node.proxy.apply(shop([a]));
    const workers = await node.workers();
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    await node.proxy.apply(shop([a, b]));
    assert.deepEqual(await tally(40, { agent }), { a: 10, b: 30 });
    await node.proxy.apply(shop([a, { ...b, server: { ...b.server, weight: 1 } }]));
    assert.ok(Math.abs(((await tally(40, { agent }))['a'] ?? 0) - 20) <= 2);
    await node.proxy.apply(shop([b]));
    assert.deepEqual(await tally(5, { agent }), { b: 5 });
    await until(() => new Promise((resolve) => a.http.getConnections((_, count) => resolve(count === 0))));
    for (let round = 0; round < 10; round++) {
      const { server } = round % 2 === 0 ? a : b;
      await node.proxy.apply(shop([{ ...a, server: { ...server, id: `task${round}` } }]));
      assert.equal(await reached(url, { agent }), server.id);
    }
    assert.deepEqual(await node.workers(), workers);
  });

  test('reloads when a service outgrows its slots', { skip }, async () => {
    await using node = await TestNode.create();
    const tasks = [];
    for (let index = 0; index < 10; index++) tasks.push(await node.startTask('web', `task${index}`));
    await node.proxy.apply(shop(tasks.slice(0, 1)));
    await node.proxy.apply(shop(tasks));
    assert.equal(Object.keys(await tally(20)).length, 10);
  });

  test('reloads and deploys under load fail no request, close no WebSocket and leak no socket', { skip }, async () => {
    await using node = await TestNode.create();
    const steady = await node.startTask('chat', 'chat');
    const configFor = (task: TestTask, revision: number): IngressConfig => {
      const { services } = shop([], { revision });
      return configOf({
        services: [...services, serviceOf('chat', ['chat.test'])],
        servers: [task.server, steady.server],
        certificates: [certificate],
      });
    };
    const certificate = certificateOf('r0', ['other.test']);
    let task = await node.startTask('web', 'task0');
    await node.proxy.apply(configFor(task, 0));
    using socket = await openWebSocket('wss://chat.test');
    const outcomes = new Set<string | number>();
    const stop = new AbortController();
    const http2 = async (): Promise<string> => {
      const session = connectHttp2('https://127.0.0.1', { rejectUnauthorized: false });
      session.on('error', (error) => outcomes.add(String(error)));
      return JSON.parse(await text(session.request({ ':authority': 'shop.test' })).finally(() => session.close())).task;
    };
    const [agent, tlsAgent] = [new Agent({ keepAlive: true }), new TlsAgent({ keepAlive: true })];
    const clients = [
      () => reached(url, { method: 'POST', body: 'a' }),
      () => reached(url, { method: 'POST', body: 'a', agent }),
      () => reached('https://shop.test/', { agent: tlsAgent }),
      // A graceful GOAWAY can cross a request. RFC 9113 section 8.7 has the client send that again.
      () => http2().catch((error: Error) => (/REFUSED_STREAM|GOAWAY/.test(error.message) ? http2() : String(error))),
    ].map(async (request) => {
      while (!stop.signal.aborted) outcomes.add(await request().catch(String));
    });
    const sockets: number[] = [];
    for (let round = 1; round <= 8; round++) {
      const previous = task;
      task = await node.startTask('web', `task${round}`);
      await node.proxy.apply(configFor(previous, round));
      await node.proxy.apply(configFor(task, round));
      await node.proxy.drained();
      previous.http.close().closeAllConnections();
      sockets.push(readdirSync(`/proc/${node.masterPid()}/fd`).length - (await node.workers()).old.length);
    }
    stop.abort();
    await Promise.all(clients);
    assert.deepEqual(
      [...outcomes].filter((outcome) => !/^task\d$/.test(String(outcome))),
      [],
    );
    assert.equal(await socket.ping(), 'chat');
    assert.ok(Math.max(...sockets) - Math.min(...sockets) < 6, sockets.join());
  });

  test('a connection to an old worker follows the new routes and tasks', { skip }, async () => {
    await using node = await TestNode.create();
    const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b')];
    await node.proxy.apply(shop([a]));
    const options = { agent: new TlsAgent({ keepAlive: true }), localAddress: '127.0.0.5' };
    const first = await open('https://shop.test/', options);
    const { localPort } = first.socket;
    await text(first);
    await node.proxy.apply(shop([b], { revision: 1 }));
    const second = await open('https://shop.test/', { ...options, headers: { host: 'r1.test' } });
    assert.equal(second.socket.localPort, localPort);
    const { task, headers } = JSON.parse(await text(second));
    assert.deepEqual([task, headers['x-forwarded-for'], headers['x-forwarded-proto']], ['b', '127.0.0.5', 'https']);
    await until(async () => (await node.workers()).old.length === 0);
  });

  for (const revision of [0, 1]) {
    const where = revision === 0 ? 'the current' : 'an old';
    test(`draining waits for a request in ${where} worker, but not for streams`, { skip }, async () => {
      await using node = await TestNode.create();
      const clock = timelessClock();
      node.proxy = node.newProxy({ clock });
      const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b')];
      await node.proxy.apply(shop([a]));
      using socket = await openWebSocket('ws://shop.test');
      const events = open(`${url}hold`);
      const stream = (await a.held()).setHeader('content-type', 'text/event-stream');
      stream.write('data: a\n\n');
      const received = text(await events);
      const slow = send(`${url}hold`);
      const response = await a.held();
      await node.proxy.apply(shop([b], { revision }));
      let isDrained = false;
      const drained = node.proxy.drained().then(() => (isDrained = true));
      const { timers } = clock;
      await until(() => isDrained || clock.timers > timers + 2);
      assert.equal(isDrained, false);
      response.end('finished');
      await drained;
      stream.end();
      assert.deepEqual([(await slow).body, await received, await socket.ping()], ['finished', 'data: a\n\n', 'a']);
    });
  }

  test('draining gives up on a request that does not end', { skip }, async () => {
    await using node = await TestNode.create();
    let skippedMs = 0;
    node.proxy = node.newProxy({ clock: { ...systemClock, now: () => Date.now() + skippedMs } });
    const a = await node.startTask('web', 'a');
    await node.proxy.apply(shop([a]));
    const slow = send(`${url}hold`);
    const response = await a.held();
    await node.proxy.apply(shop([]));
    const drained = node.proxy.drained();
    skippedMs = 10_000;
    await drained;
    response.end('finished');
    assert.equal((await slow).body, 'finished');
  });

  test('a sticky cookie holds on a node with other slots, until its task is gone', { skip }, async () => {
    await using node = await TestNode.create();
    const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b')];
    const sticky = { sticky: true };
    await node.proxy.apply(shop([a], sticky));
    const [setCookie = ''] = (await send(url)).headers['set-cookie'] ?? [];
    assert.match(setCookie, /^tallship_web=[0-9a-f]{16}; path=\/; HttpOnly$/);
    const headers = { cookie: `own=1; ${setCookie.split(';')[0]}` };
    await node.proxy.remove();
    await node.proxy.apply(shop([b], sticky));
    await node.proxy.apply(shop([b, a], sticky));
    assert.deepEqual(await tally(6, { headers }), { a: 6 });
    assert.equal((await echo(url, { headers })).headers.cookie, 'own=1');
    assert.deepEqual(await tally(6), { a: 3, b: 3 });
    await node.proxy.apply(shop([b], sticky));
    const moved = await send(url, { headers });
    assert.deepEqual([JSON.parse(moved.body).task, moved.headers['set-cookie']?.length], ['b', 1]);
  });

  test('tries another task when one refuses, and repeats only harmless requests', { skip }, async () => {
    await using node = await TestNode.create();
    const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b')];
    await node.proxy.apply(shop([a, b]));
    a.http.removeAllListeners('request').on('request', ({ socket }) => socket.destroy());
    assert.deepEqual(await tally(4), { b: 4 });
    assert.deepEqual(await tally(4, { method: 'POST' }), { b: 2, 502: 2 });
    a.http.close();
    assert.deepEqual(await tally(4, { method: 'POST' }), { b: 4 });
  });

  test('a dead host fails no GET, not even on pooled connections, and soon gets no requests', { skip }, async () => {
    await using node = await TestNode.create();
    const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b')];
    await node.proxy.apply(shop([a]));
    const waiting = send(`${url}hold`);
    await a.held();
    await node.proxy.apply(shop([a, b]));
    void b.held().then((response) => response.end('from b'));
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    await tally(4, { agent });
    await node.silence(a);
    const [pooled, fresh] = await Promise.all([tally(4, { agent }), tally(4, { method: 'POST' })]);
    assert.deepEqual([pooled, fresh, (await waiting).body], [{ b: 4 }, { b: 4 }, 'from b']);
    await until(() => /web\/s1 is DOWN/.test(readFileSync(node.files.output, 'utf8')));
  });

  test('the next agent adopts HAProxy without a reload', { skip }, async () => {
    await using node = await TestNode.create();
    const [a, b] = [await node.startTask('web', 'a'), await node.startTask('web', 'b')];
    await node.proxy.apply(shop([a]));
    const workers = await node.workers();
    await node.proxy.stop();
    assert.equal(await reached(url), 'a');
    let announced = 0;
    node.proxy = node.newProxy({ onWorker: async () => void (announced += 1) });
    await node.proxy.apply(shop([a]));
    await node.proxy.apply(shop([b]));
    assert.deepEqual([await reached(url), await node.workers(), announced], ['b', workers, 1]);
    await node.proxy.apply(shop([b], { revision: 1 }));
    assert.deepEqual([await reached('http://r1.test/'), announced], ['b', 3]);

    await node.proxy.stop();
    await node.newProxy().remove();
    await assert.rejects(send(url), /ECONNREFUSED/);
    assert.equal(existsSync(join(node.directory, 'run')), false);
  });

  test('reports the death of a worker or an adopted master, and starts HAProxy again', { skip }, async () => {
    await using node = await TestNode.create();
    const config = shop([await node.startTask('web', 'a')]);
    await node.proxy.apply(config);
    for (const victim of [async () => (await node.workers()).current, () => node.masterPid()]) {
      const changed = Promise.withResolvers<void>();
      node.onChange = changed.resolve;
      process.kill((await victim()) ?? assert.fail(), 'SIGKILL');
      await changed.promise;
      assert.match(
        `${node.proxy.status().serving} ${node.proxy.status().error}`,
        /^false HAProxy exited: (?!.*FD limit)/,
      );
      await node.proxy.apply(config);
      assert.equal(await reached(url), 'a');
      await node.proxy.stop();
      node.proxy = node.newProxy();
      await node.proxy.apply(config);
    }
  });

  test('runs unprivileged in its namespace, and follows a new one', { skip }, async () => {
    await using node = await TestNode.create();
    const config = shop([await node.startTask('web', 'a')]);
    await node.proxy.apply(config);
    const { current } = await node.workers();
    assert.match(readFileSync(`/proc/${current}/status`, 'utf8'), /^Uid:\t65534\t65534/m);
    assert.equal(readlinkSync(`/proc/${current}/root`), node.files.root);
    assert.equal(statSync(join(node.directory, 'run')).mode & 0o777, 0o700);
    await node.createProxyNamespace();
    await node.proxy.apply(config);
    assert.equal(await reached(url), 'a');
  });

  test('ends the oldest worker when there are too many', { skip }, async () => {
    await using node = await TestNode.create();
    using sockets = new DisposableStack();
    const a = await node.startTask('web', 'a');
    const opened = [];
    for (let revision = 0; revision < oldWorkersMax + 2; revision++) {
      await node.proxy.apply(shop([a], { revision }));
      opened.push(sockets.use(await openWebSocket('ws://shop.test')));
    }
    await opened.shift()?.closed;
    assert.deepEqual(new Set(await Promise.all(opened.map((socket) => socket.ping()))), new Set(['a']));
  });

  test('names a missing HAProxy and a taken port, and recovers', { skip }, async () => {
    await using node = await TestNode.create();
    const config = shop([await node.startTask('web', 'a')]);
    const { PATH } = process.env;
    process.env['PATH'] = node.directory;
    await assert.rejects(node.proxy.apply(config).finally(() => (process.env['PATH'] = PATH)));
    assert.equal(node.proxy.status().error, 'HAProxy is not installed on this node; install the package haproxy');
    // Another HAProxy sets SO_REUSEPORT too.
    const other = createServer().listen({ port: 443, host: '0.0.0.0', reusePort: true });
    await once(other, 'listening');
    await assert.rejects(node.proxy.apply(config).finally(() => other.close()));
    assert.match(
      `${node.proxy.status().serving} ${node.proxy.status().error}`,
      /^false port 443 is in use on this node/,
    );
    await node.proxy.apply(config);
    assert.deepEqual([await reached(url), node.proxy.status()], ['a', { serving: true, error: '', refused: {} }]);
  });
}
