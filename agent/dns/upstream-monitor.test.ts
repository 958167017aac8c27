import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { RECURSION_DESIRED, decode, encode } from 'dns-packet';
import { systemClock } from '../../proto/base/index.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { runOrThrow } from '../host/index.ts';
import { createNameServers, LookupCounter } from './index.ts';

/** A DNS server on a loopback address. `codeOf` returns a name's response code, or undefined to stay silent. */
async function serve(t: TestContext, address: string, codeOf: (name: string) => number | undefined): Promise<void> {
  const socket = createSocket('udp4', (packet, from) => {
    const { id, questions = [] } = decode(packet);
    const flags = codeOf(questions[0]?.name ?? '');
    if (flags !== undefined) socket.send(encode({ type: 'response', id, flags, questions }), from.port, from.address);
  });
  t.after(() => socket.close());
  await once(socket.bind(53, address), 'listening');
}

/** A container's name server. Its timeouts are a tenth of the real ones. With a `namespace`, the servers are the container's own. */
async function start(t: TestContext, addresses: string[], namespace?: string) {
  let nowMs = 0;
  const after = (delayMs: number, run: () => void): (() => void) => systemClock.after(delayMs / 10, run);
  const clock = { ...systemClock, now: () => nowMs, after };
  const lookups = new LookupCounter(clock);
  const servers = createNameServers(lookups, clock);
  const { udp } = await servers.start({
    containerId: 'app',
    namespace: namespace ?? '/proc/self/ns/net',
    names: { lookup: () => undefined, reverse: () => undefined },
    forwardTo: () => addresses.map((address) => ({ address, inside: namespace !== undefined })),
  });
  const client = createSocket('udp4');
  t.after(() => (client.close(), servers.stop('app', undefined)));
  /** Looks a name up twice, 20 seconds apart. */
  const lookUp = async (name: string): Promise<void> => {
    for (const _ of [1, 2]) {
      nowMs += 20_000;
      client.send(encode({ id: 1, flags: RECURSION_DESIRED, questions: [{ name, type: 'A' }] }), udp, '127.0.0.11');
      await once(client, 'message');
    }
  };
  /** What the next reports say once the tests have had time to end. */
  const report = async (): Promise<unknown> => {
    lookups.upstreams.next();
    await lookups.upstreams.settled();
    return lookups.upstreams.next();
  };
  const ask = (name: string): Promise<unknown> => lookUp(name).then(report);
  return { ask, lookUp, report, wait: (ms: number): void => void (nowMs += ms) };
}

const codes = { ok: 0, serverFailure: 2, noName: 3 };

if (inOwnMounts(import.meta.filename)) {
  test('a server that never answered is reported until it answers a test', async (t) => {
    let isUp = false;
    await serve(t, '127.0.1.1', () => (isUp ? codes.ok : undefined));
    const { ask, report, wait } = await start(t, ['127.0.1.1']);
    for (const name of ['db', 'tasks.db']) assert.deepEqual(await ask(name), []);
    assert.deepEqual(await ask('pay.test'), [{ addresses: ['127.0.1.1'], containerIds: ['app'] }]);
    wait(3600_000);
    assert.deepEqual(await report(), [{ addresses: ['127.0.1.1'], containerIds: [] }]);
    isUp = true;
    await report();
    assert.deepEqual(await report(), []);
  });

  test('a missing, broken or slow domain is no dead server, and neither is one of two servers', async (t) => {
    const byName: Record<string, number> = {
      localhost: codes.ok,
      'missing.test': codes.noName,
      'broken.test': codes.serverFailure,
    };
    await serve(t, '127.0.1.3', (name) => byName[name]);
    const { ask } = await start(t, ['127.0.1.2', '127.0.1.3']);
    for (const name of ['missing.test', 'broken.test', 'slow.test']) assert.deepEqual(await ask(name), []);
  });

  test("a container's own server is tested only while the container exists", async (t) => {
    await runOrThrow('mount', ['-t', 'tmpfs', 'tmpfs', '/run']);
    symlinkSync('/proc/self/ns/net', '/run/app');
    await serve(t, '127.0.1.7', (name) => (name === 'localhost' ? codes.ok : undefined));
    const dead = await start(t, ['127.0.1.8'], '/run/app');
    assert.deepEqual(await dead.ask('pay.test'), [{ addresses: ['127.0.1.8'], containerIds: ['app'] }]);
    const working = await start(t, ['127.0.1.7'], '/run/app');
    await working.lookUp('slow.test');
    rmSync('/run/app');
    assert.deepEqual(await working.report(), []);
    assert.deepEqual(await dead.report(), [{ addresses: ['127.0.1.8'], containerIds: ['app'] }]);
  });

  test("the servers behind systemd-resolved's stub are reported, until the host gets others", async (t) => {
    await runOrThrow('mount', ['-t', 'tmpfs', 'tmpfs', '/run']);
    mkdirSync('/run/systemd/resolve', { recursive: true });
    writeFileSync('/run/systemd/resolve/resolv.conf', 'nameserver 127.0.1.4\nnameserver 127.0.1.5\n');
    await serve(t, '127.0.0.53', (name) => (name === 'localhost' ? codes.ok : codes.serverFailure));
    const addresses = ['127.0.0.53'];
    const { ask, report } = await start(t, addresses);
    // The stub answers the second name itself, which says nothing about the servers.
    for (const name of ['pay.test', 'localhost'])
      assert.deepEqual(await ask(name), [{ addresses: ['127.0.1.4', '127.0.1.5'], containerIds: ['app'] }]);
    addresses[0] = '127.0.1.6';
    assert.deepEqual(await report(), []);
  });
}
