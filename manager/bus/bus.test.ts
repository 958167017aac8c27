import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type NatsConnection } from 'nats';
import { createLog, systemClock, type Clock } from '../../proto/base/index.ts';
import type { LogsRequestInput } from '../../proto/gen/tallship/v1/LogsRequest.ts';
import {
  createRoot,
  createSigningRequest,
  issueCertificate,
  type KeyAndCertificate,
} from '../../proto/rpc/tls/certificates.ts';
import { decode, encode, serverName } from '../../proto/rpc/index.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import { awaitGreeting } from './greeting.ts';
import { Bus } from './index.ts';
import { ServerProcess } from './server-process.ts';
import { findFreePorts } from './testing/free-ports.ts';
import { trustAnchorsOf } from '../../proto/rpc/tls/trust-anchors.ts';

/** The real clock, whose timers a test can fire early. */
class SkippingClock implements Clock {
  readonly #timers = new Set<() => void>();

  now(): number {
    return systemClock.now();
  }

  after(delayMs: number, callback: () => void, kind?: 'poll' | 'deadline'): () => void {
    const fire = (): void => {
      cancel();
      callback();
    };
    const stop = systemClock.after(delayMs, fire, kind);
    const cancel = (): void => {
      stop();
      this.#timers.delete(fire);
    };
    this.#timers.add(fire);
    return cancel;
  }

  /** Fires the timers that are pending now. */
  skip(): void {
    for (const fire of Array.from(this.#timers)) if (this.#timers.has(fire)) fire();
  }
}

describe('bus', () => {
  const abort = new AbortController();
  const clock = new SkippingClock();
  let folder: string;
  let root: KeyAndCertificate;
  let store: Store;
  let port: number;
  let historyPort: number;
  let bus: Bus;

  const credentials = async (
    nodeId: string,
    role: 'worker' | 'manager',
  ): Promise<{ cert: string; key: string; ca: string }> => {
    const { key, signingRequest } = await createSigningRequest();
    const nowMs = Date.now();
    const options = { root, signingRequest, nodeId, role, clusterId: 'c1', nowMs, lifetimeMs: 3600_000 } as const;
    return { cert: await issueCertificate(options), key, ca: trustAnchorsOf(root.certificate) };
  };

  const connectAs = async (nodeId: string, role: 'worker' | 'manager' = 'worker'): Promise<NatsConnection> => {
    // The client hands all of this to node:tls, whatever its types say.
    const tls = { ...(await credentials(nodeId, role)), servername: serverName };
    return connect({
      servers: `127.0.0.1:${port}`,
      tls,
      waitOnFirstConnect: true,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 50,
      ignoreAuthErrorAbort: true,
    });
  };

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ts-bus-'));
    // The root starts in the future, as that of a cluster that was created with a fast clock.
    root = await createRoot('c1', Date.now() + 9 * 3600_000);
    const own = await credentials('m1', 'manager');
    const files = {
      certificateFile: join(folder, 'crt'),
      keyFile: join(folder, 'key'),
      rootFile: join(folder, 'root'),
    };
    await writeFile(files.certificateFile, own.cert);
    await writeFile(files.keyFile, own.key);
    await writeFile(files.rootFile, root.certificate);
    store = createMemoryStore();
    await store.update((tx) => {
      tx.create('NODE', { id: 'm1', spec: { role: 'MANAGER' }, manager: { address: '127.0.0.1:2377' } });
      tx.create('NODE', { id: 'm2', spec: { role: 'MANAGER' } });
      tx.create('NODE', { id: 'w1' });
    });
    const [client = 0, route = 0, leaf = 0, history = 0] = await findFreePorts(4);
    port = client;
    historyPort = history;
    bus = new Bus({
      store,
      clock,
      log: createLog({ component: 'bus', level: 'error' }),
      nodeId: 'm1',
      clusterId: 'c1',
      listenHost: '127.0.0.1',
      advertiseHost: '127.0.0.1',
      directory: join(folder, 'bus'),
      files,
      ports: { client, route, leaf, history },
    });
  });

  after(async () => {
    abort.abort();
    await bus.stop();
    await rm(folder, { recursive: true, force: true });
  });

  const logs = async (request: LogsRequestInput, count: number): Promise<string[]> => {
    const lines: string[] = [];
    const full = decode('LogsRequest', encode('LogsRequest', request));
    for await (const { line } of bus.readLogs(full, abort.signal)) {
      lines.push(line.toString());
      if (lines.length === count) break;
    }
    return lines;
  };

  it('carries messages to agents, and lets each speak for itself only', async () => {
    assert.deepEqual(bus.addresses(), [`127.0.0.1:${port}`]);
    const agent = await connectAs('w1');
    const heard = Promise.withResolvers<string>();
    agent.subscribe('ts.resend.w1', { callback: (_, message) => heard.resolve(message.string()) });
    const refused = Promise.withResolvers<string>();
    const watchStatus = async (): Promise<void> => {
      for await (const status of agent.status()) refused.resolve(JSON.stringify(status.data));
    };
    void watchStatus();
    // Messages may get lost until both servers have found each other.
    const repeat = setInterval(() => bus.publish('ts.resend.w1', Buffer.from('hello')), 50);
    assert.equal(await heard.promise, 'hello');
    clearInterval(repeat);
    agent.publish('ts.log.w2.s.t', 'not mine');
    assert.equal(await refused.promise, '"PERMISSIONS_VIOLATION"');
    await agent.close();
  });

  it('keeps container logs and gives them back by service, by task, and from the end', async () => {
    await store.update((tx) => tx.create('TASK', { id: 'foreign', nodeId: 'm1' }));
    const agent = await connectAs('w1');
    const send = (taskId: string, lines: string[], atMs: number): void => {
      const record = { nodeId: 'w1', serviceId: 's1', taskId, atMs, stream: 1 };
      const records = lines.map((line) => ({ ...record, line: Buffer.from(line) }));
      agent.publish(`ts.log.w1.s1.${taskId}`, encode('LogBatch', { records }));
    };
    // The stream exists a moment after the servers: `follow` shows when.
    const repeat = setInterval(() => send('probe', ['x'], 1), 50);
    const probe = async (): Promise<void> => {
      while ((await logs({ taskIds: ['probe'] }, 1).catch(() => [])).length === 0) await sleep(20);
    };
    await probe();
    clearInterval(repeat);
    const overheard: string[] = [];
    agent.subscribe('_INBOX.>', { callback: (error, message) => error ?? overheard.push(message.subject) });
    const following = logs({ taskIds: ['t2'], follow: true }, 2);
    send('t1', ['a', 'b'], 10);
    send('t2', ['c'], 20);
    send('t1', ['d', 'e'], 30);
    send('foreign', ['forged'], 35);
    send('t2', ['f'], 40);
    assert.deepEqual(await following, ['c', 'f']);
    const taskIds = ['t1', 't2'];
    assert.deepEqual(await logs({ serviceIds: ['s1'], taskIds }, Infinity), ['a', 'b', 'c', 'd', 'e', 'f']);
    assert.deepEqual(await logs({ taskIds, tail: 1 }, Infinity), ['e', 'f']);
    assert.deepEqual(await logs({ taskIds, sinceMs: 20, untilMs: 40 }, Infinity), ['c', 'd', 'e']);
    assert.deepEqual(await logs({ serviceIds: ['other'] }, Infinity), []);
    assert.deepEqual(await logs({ taskIds: ['foreign'] }, Infinity), []);
    assert.deepEqual(overheard, [], 'what managers read is for them alone');
    await agent.close();
  });

  /** Each character is a line, its position and (as a digit) its time. Returns the manager's cursor. */
  const append = async (taskId: string, previous: string, lines: string): Promise<string | undefined> => {
    const records = lines.split('').map((line) => ({ position: line, atMs: Number(line), line: Buffer.from(line) }));
    const start = { position: previous, atMs: Number(previous) };
    const batch = encode('LogBatch', { serviceId: 's2', taskId, records, start, end: records.at(-1) ?? {} });
    return (await bus.appendLogs('w1', [decode('LogBatch', batch)])).cursors[0]?.position;
  };

  it('does not pass appended batches on to other managers', async () => {
    const peer = await connectAs('m2', 'manager');
    const heard: string[] = [];
    for (const subject of ['ts.log.>', 'ts.event.>'])
      peer.subscribe(subject, { callback: (_, one) => heard.push(one.subject) });
    const roundTrip = async (subject: string): Promise<void> => {
      while (!heard.includes(subject)) {
        bus.publish(subject, new Uint8Array());
        await sleep(10);
      }
    };
    await roundTrip('ts.event.before');
    await append('t5', '', '1');
    await roundTrip('ts.event.after');
    await peer.close();
    assert.deepEqual([...new Set(heard)], ['ts.event.before', 'ts.event.after']);
  });

  it('disconnects a demoted manager and refuses its certificate', async () => {
    const tls = { ...(await credentials('m2', 'manager')), servername: serverName };
    const open = (): Promise<NatsConnection> => connect({ servers: `127.0.0.1:${port}`, tls, reconnect: false });
    const connection = await open();
    await store.update((tx) => {
      const node = tx.get('NODE', 'm2') ?? assert.fail();
      tx.update('NODE', { ...node, spec: { ...node.spec, role: 'WORKER' } });
    });
    await connection.closed();
    await assert.rejects(open(), { code: 'AUTHORIZATION_VIOLATION' });
  });

  it('stores a batch once and only in sequence, also across a restart of the history server', async () => {
    assert.equal(await append('t3', '', '12'), '2');
    assert.equal(await append('t3', '', '12'), '2');
    assert.equal(await append('t3', '4', '5'), '2');
    const following = logs({ taskIds: ['t3'], follow: true }, Infinity);
    process.kill(await serverPid(folder, 'history.log'), 'SIGKILL');
    await assert.rejects(following, { code: 'unavailable' });
    while ((await append('t3', '2', '34').catch(() => undefined)) === undefined) await sleep(50);
    assert.deepEqual(await logs({ taskIds: ['t3'] }, Infinity), ['1', '2', '3', '4']);
    assert.deepEqual(await logs({ taskIds: ['t3'], after: { t3: '3' } }, Infinity), ['4']);
    await assert.rejects(append('t3.>', '', '1'), { code: 'invalid' });
  });

  it('tells an upgraded agent the time of the last line that it published', async () => {
    const batch = decode('LogBatch', encode('LogBatch', { serviceId: 's1', taskId: 't1' }));
    assert.equal((await bus.appendLogs('w1', [batch])).cursors[0]?.atMs, 30);
  });

  it('reports lines that retention discarded, if they were asked for', async () => {
    await append('t4', '', '12');
    await append('t4', '2', '34');
    const { authorization } = JSON.parse(await readFile(join(folder, 'bus', 'history.conf'), 'utf8'));
    const admin = await connect({ servers: `127.0.0.1:${historyPort}`, user: 'history', pass: authorization.password });
    await (await admin.jetstreamManager()).streams.purge('LOGS', { keep: 1 });
    await admin.close();
    assert.match(
      (await logs({ taskIds: ['t4'] }, Infinity)).join(),
      /^tallship: lines up to \S+002Z are missing.*,3,4$/,
    );
    assert.deepEqual(await logs({ taskIds: ['t4'], tail: 2 }, Infinity), ['3', '4']);
    assert.deepEqual(await logs({ taskIds: ['t4'], sinceMs: 3 }, Infinity), ['3', '4']);
    assert.match(
      (await logs({ taskIds: ['t3'] }, Infinity)).join(),
      /^tallship: lines up to \S+004Z are missing[^,]*$/,
    );
  });

  it('lets a new node in without a restart, and starts again when it was killed', async () => {
    await store.update((tx) => tx.create('NODE', { id: 'w9' }));
    const agent = await connectAs('w9');
    const back = Promise.withResolvers<void>();
    const watchStatus = async (): Promise<void> => {
      for await (const status of agent.status()) if (String(status.type) === 'reconnect') back.resolve();
    };
    void watchStatus();
    const pid = await serverPid(folder);
    process.kill(pid, 'SIGKILL');
    await back.promise;
    assert.notEqual(await serverPid(folder), pid);
    await agent.close();
  });

  it('replaces both servers when they are frozen, and receives statistics again', async (t) => {
    const deadline = AbortSignal.timeout(60_000);
    const pause = async (awaited: string): Promise<void> => {
      assert.ok(!deadline.aborted, `timed out waiting until ${awaited}`);
      await sleep(100);
    };
    const pids = (): Promise<number[]> => Promise.all([serverPid(folder), serverPid(folder, 'history.log')]);
    const frozen = await pids();
    for (const pid of frozen) process.kill(pid, 'SIGSTOP');
    // Go by the logs and not by /proc, because a busy machine can give a killed server's process ID to another process.
    while ((await pids()).some((pid) => frozen.includes(pid))) {
      clock.skip();
      await pause('both servers are replaced');
    }
    const agent = await connectAs('w1');
    t.after(() => agent.close());
    const report = { nodeId: 'w1', runId: 'r1', sequence: 1, oldestSequence: 1, endMs: Date.now() };
    const request = decode('ReadReportsRequest', encode('ReadReportsRequest', {}));
    const hasArrived = async (): Promise<boolean> => {
      const batches = await Array.fromAsync(bus.telemetry.stat.read(request, abort.signal)).catch(() => []);
      return batches.some(({ reports }) => reports.some(({ runId }) => runId === 'r1'));
    };
    while (!(await hasArrived())) {
      agent.publish('ts.stat.w1', encode('NodeReport', report));
      await pause('a report arrives');
    }
  });

  it('replaces a server that freezes before it listens', async (t) => {
    const directory = await mkdtemp(join(folder, 'frozen-'));
    const [ownPort = 0] = await findFreePorts(1);
    const [configFile, pidFile] = [join(directory, 'server.conf'), join(directory, 'pid')];
    await writeFile(configFile, `listen: "127.0.0.1:${ownPort}"`);
    // The first server stops itself before it has run any of its own code.
    const wrapper = `#!/bin/sh\n[ -e ${pidFile} ] || { echo $$ >${pidFile}.new; mv ${pidFile}.new ${pidFile}; kill -STOP $$; }\nPATH=\${PATH#*:} exec nats-server "$@"\n`;
    await writeFile(join(directory, 'nats-server'), wrapper, { mode: 0o755 });
    const { PATH } = process.env;
    process.env['PATH'] = `${directory}:${PATH}`;
    const check = (): Promise<void> => awaitGreeting(systemClock, '127.0.0.1', ownPort);
    const [ownClock, log] = [new SkippingClock(), createLog({ component: 'bus', level: 'error' })];
    const server = new ServerProcess({ configFile, check, checkPeriodMs: 2000, clock: ownClock, log });
    process.env['PATH'] = PATH;
    t.after(() => server.stop());
    const deadline = AbortSignal.timeout(30_000);
    while (!existsSync(pidFile)) await sleep(20, undefined, { signal: deadline });
    const processPath = `/proc/${Number(await readFile(pidFile, 'utf8'))}`;
    while (existsSync(processPath)) {
      ownClock.skip();
      await sleep(100, undefined, { signal: deadline });
    }
    await (
      await connect({ port: ownPort, waitOnFirstConnect: true, maxReconnectAttempts: 300, reconnectTimeWait: 100 })
    ).close();
  });

  it('checks a healthy server without adding to its log', async () => {
    const read = (): Promise<string> => readFile(join(folder, 'bus', 'server.log'), 'utf8');
    const start = (await read()).length;
    const [certificateFile, keyFile] = [join(folder, 'crt'), join(folder, 'key')];
    await awaitGreeting(clock, '127.0.0.1', port, {
      certificateFile,
      keyFile,
      rootFile: join(folder, 'bus', 'roots.pem'),
    });
    // The server's timeouts for the handshake and for authentication have passed after this pause.
    await sleep(3500);
    assert.doesNotMatch((await read()).slice(start), /cid:/);
  });
});

/** nats-server begins each line of its log with its process id. */
async function serverPid(folder: string, file = 'server.log'): Promise<number> {
  const lines = (await readFile(join(folder, 'bus', file), 'utf8')).trim().split('\n');
  return Number(/^\[(\d+)\]/.exec(lines.at(-1) ?? '')?.[1]);
}
