import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock as clock } from '../../../proto/base/index.ts';
import { latencyBoundsMs, sumRequests } from '../../../proto/model/routes/request-stats.ts';
import type { LogSource } from '../../logs/index.ts';
import { responseTimeoutMinutes } from '../proxy/forwarding.ts';
import { AccessLogs, parseAccessLine } from './access-log.ts';
import { failuresBetween, parseReading, readingCommands } from './counters.ts';
import { frontendLogRules, latencyBuckets, requestRules, requestSections } from './haproxy-config.ts';
import { RequestCounter } from './request-counter.ts';
import { WorkerConnection } from './worker-connection.ts';

const options = { timeout: 60_000 };
const log = { debug: () => undefined, warn: assert.fail };

async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await sleep(20);
}

/** HAProxy before one application, which answers with the status in the path and holds `/held`. The task `dead` refuses connections. */
async function startProxy(t: TestContext) {
  const root = await mkdtemp(join(tmpdir(), 'tallship-requests-'));
  const files = {
    workerSocket: `${root}/worker.sock`,
    tasksMap: `${root}/tasks.map`,
    bucketsMap: `${root}/buckets.map`,
  };
  const held: ServerResponse[] = [];
  const app = createServer(({ url = '' }, response) => {
    if (url === '/held') held.push(response);
    else response.writeHead(Number(/\d{3}/.exec(url)?.[0])).end();
  });
  await once(app.listen(`${root}/app.sock`), 'listening');
  const backend = (name: string, accessLog: boolean): string[] => [
    `backend ${name}`,
    ...requestRules({ id: name, accessLog }, files),
    'server s1 unix@/app.sock',
  ];
  const config = [
    ['global', `chroot ${root}`, `stats socket ${files.workerSocket} level admin expose-fd listeners`, 'maxconn 100'],
    ['defaults', 'mode http', 'balance roundrobin', 'option redispatch 1'],
    ['connect', 'client', 'server'].map((name) => `timeout ${name} ${responseTimeoutMinutes}m`),
    requestSections({ hasAccessLog: true }),
    ['frontend http', `bind unix@${root}/http.sock`, ...frontendLogRules(true), 'use_backend %[req.hdr(host)]'],
    backend('shop', true),
    backend('shop.admin', true),
    backend('trial.admin', false),
    [...backend('trial', false), 'server s2 unix@/missing.sock', ''],
  ];
  await writeFile(
    files.tasksMap,
    'shop/s1 web1\nshop.admin/s1 web1\ntrial.admin/s1 old\ntrial/s1 old\ntrial/s2 dead\n',
  );
  await writeFile(files.bucketsMap, `${latencyBuckets.join('\n')}\n`);
  await writeFile(`${root}/haproxy.cfg`, config.flat().join('\n'));
  const master = spawn('haproxy', ['-W', '-f', `${root}/haproxy.cfg`], { stdio: 'ignore' });
  t.after(async () => {
    master.kill();
    await once(master, 'exit');
    app.close().closeAllConnections();
    await rm(root, { recursive: true });
  });
  const workerPid = async (): Promise<string> => {
    const connection = new WorkerConnection(files.workerSocket, clock);
    const [info = ''] = await connection.ask(['show info']).catch(() => []);
    connection.close();
    return /^Pid: (\d+)/m.exec(info)?.[1] ?? '';
  };
  await until(async () => (await workerPid()) !== '');
  return {
    root,
    files,
    held,
    async send(host: string, path: string, agent = 'test'): Promise<void> {
      const request = get({
        socketPath: `${root}/http.sock`,
        path,
        headers: { host, 'user-agent': agent, 'x-real-ip': '192.0.2.1' },
        agent: false,
      });
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      await once(response.resume(), 'close');
    },
    /** Returns the old worker's process ID. */
    async reload(): Promise<string> {
      const old = await workerPid();
      master.kill('SIGUSR2');
      await until(async () => ![old, ''].includes(await workerPid()));
      return old;
    },
  };
}

function counterOf(t: TestContext, { files }: Awaited<ReturnType<typeof startProxy>>): RequestCounter {
  const services = ['shop', 'trial', 'trial.admin'].map((id) => ({ id, name: id }));
  const counter = new RequestCounter({ files, services: () => services, clock, log });
  t.after(() => counter.close());
  return counter;
}

test('every request is counted once across reloads, also one that an old worker finishes', options, async (t) => {
  const proxy = await startProxy(t);
  await proxy.send('shop', '/301');
  const counter = counterOf(t, proxy);
  assert.deepEqual(await counter.take(), [], 'requests from before the agent started');
  const slow = proxy.send('shop', '/held');
  await until(() => proxy.held.length > 0);
  const old: string[] = [];
  for (let round = 0; round < 3; round++) {
    for (const path of ['/200', '/200', '/404', '/500']) await proxy.send('shop', path);
    await counter.read();
    await proxy.send('shop', '/200');
    old.push(await proxy.reload());
    await counter.read();
  }
  const first = await counter.take();
  proxy.held[0]?.end();
  await slow;
  await until(() => counter.read().then(() => old.every((pid) => !existsSync(`/proc/${pid}`))));
  const reported = sumRequests([...first, ...(await counter.take())]);
  assert.deepEqual(reported[0]?.responses, [0, 10, 0, 3, 3]);
  assert.deepEqual(reported[0].tasks, { web1: { requests: 16, errors: 3, rejected: 3 } });
  assert.deepEqual(counter.totals, [{ ...reported[0], tasks: {}, total: { requests: 16, errors: 3 } }]);
  assert.deepEqual(await counter.take(), []);
});

test('latencies fall into their buckets, and a task is charged for attempts that were retried', options, async (t) => {
  const proxy = await startProxy(t);
  // HAProxy reads the clock once per turn of its loop, which may have begun with the reading of its counters.
  const startMs = performance.now();
  const counter = counterOf(t, proxy);
  await counter.read();
  const slow = proxy.send('shop', '/held');
  await until(() => proxy.held.length > 0);
  await sleep(120);
  proxy.held[0]?.end();
  await slow;
  const tookMs = performance.now() - startMs;
  await proxy.send('trial.admin', '/200');
  await proxy.send('trial.admin', '/404');
  for (const path of ['/200', '/200', '/403', '/503']) await proxy.send('trial', path);
  await until(() => counter.read().then(() => counter.totals[1]?.responses[4] === 1));
  const [shop, trial] = await counter.take();
  const at = shop?.latencies.indexOf(1) ?? -1;
  assert.ok((latencyBoundsMs[at] ?? 0) > 120 && (latencyBoundsMs[at - 1] ?? 0) <= tookMs, `bucket ${at}`);
  assert.deepEqual(trial?.responses, [0, 3, 0, 2, 1]);
  // The proxy may not have ended the last request yet.
  const { opened: _opened, ...old } = trial.tasks['old'] ?? assert.fail();
  assert.deepEqual(old, { requests: 6, errors: 1, rejected: 2 });
  const { requests = 0, errors } = trial.tasks['dead'] ?? {};
  assert.ok(requests > 0 && errors === requests);
});

test('the latencies of server errors are known apart, and count once among all', options, async (t) => {
  const proxy = await startProxy(t);
  const counter = counterOf(t, proxy);
  await counter.read();
  for (const path of ['/200', '/404', '/500']) await proxy.send('shop', path);
  const connection = new WorkerConnection(proxy.files.workerSocket, clock);
  const reading = parseReading(await connection.ask(readingCommands(proxy.files.tasksMap)));
  connection.close();
  const failures = failuresBetween(undefined, reading).map(({ serviceId, count }) => [serviceId, count]);
  assert.deepEqual(failures, [['shop', 1]]);
  const [{ latencies } = assert.fail()] = await counter.take();
  assert.equal(
    latencies.reduce((sum, count) => sum + count, 0),
    3,
  );
});

test(
  'an access log has each line once, also from while the agent was away, until it is turned off',
  options,
  async (t) => {
    const proxy = await startProxy(t);
    const directory = join(proxy.root, 'logs');
    await mkdir(directory);
    const sources = new Map<string, LogSource>();
    const shipper = {
      add: ({ taskId }: { taskId: string }, source: LogSource) => void sources.set(taskId, source),
      stop: async (taskId: string) => void sources.delete(taskId),
    };
    const read = async (count: number): Promise<string[]> => {
      const lines: string[] = [];
      const [source] = sources.values();
      for await (const { records } of source?.lines({ position: '', atMs: 0, stdout: '', stderr: '' }, t.signal) ??
        []) {
        if (lines.push(...records.map(({ line }) => line.toString())) >= count) break;
      }
      return lines.map((line) => line.replace(/bytes=\d+ ms=\d+ /, ''));
    };
    const open = async (): Promise<AccessLogs> => {
      const logs = new AccessLogs({ directory, root: proxy.root, shipper, clock, log });
      t.after(() => logs.close());
      await logs.update(['shop']);
      return logs;
    };
    const before = await open();
    await proxy.send('trial', '/200');
    await proxy.send('shop', '/200?token=secret', 'a"\u009B');
    await read(1);
    await before.close();
    await sleep(100);
    await proxy.send('shop.admin', '/404');
    const after = await open();
    assert.deepEqual(await read(2), [
      String.raw`192.0.2.1 GET shop/200 200 task=web1 end=-- agent="a"\x9b"`,
      '192.0.2.1 GET shop.admin/404 404 task=web1 end=-- agent="test"',
    ]);
    assert.equal(sources.size, 1);
    await after.update([]);
    assert.deepEqual([sources.size, await readdir(directory)], [0, []]);
  },
);

test('a line of the access log holds only printable ASCII', () => {
  const line = Buffer.from('shop 1000000000000 GET /\u001B[2J\r\u009B\n', 'latin1');
  assert.equal(parseAccessLine(line)?.record, '2001-09-09T01:46:40.000Z stdout F GET /\\x1b[2J\\x0d\\x9b\n');
  assert.equal(parseAccessLine(Buffer.from('1.2.3.4:5 [date] https/1: SSL handshake failure\n')), undefined);
});
