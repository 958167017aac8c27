import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type Duplex, PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { duplexOf } from '../../../proto/base/streams/duplex.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { Engine } from '../engine.ts';
import type { Link } from './link.ts';
import { openMultiplexed, serveMultiplexed } from './multiplex.ts';

/** The client's end of a link to a host whose sockets `dial` opens. */
async function linkTo(t: TestContext, dial: () => Promise<Duplex>): Promise<Link & { agent: typeof dial }> {
  const [up, down] = [new PassThrough(), new PassThrough()];
  const host = { hasManager: true, agent: dial, manager: dial, sendFile: async () => '', isClosed: () => false };
  void serveMultiplexed(duplexOf({ readable: up, writable: down }), { ...host, close: () => undefined });
  const link = await openMultiplexed(down, up);
  assert.ok(link !== undefined && typeof link.agent === 'function');
  t.after(() => link.close());
  return { ...link, agent: link.agent };
}

test('a request to the agent is sent before the host has accepted its stream', async (t) => {
  const echo = Promise.withResolvers<Duplex>();
  const stream = await (await linkTo(t, () => echo.promise)).agent();
  stream.write('early');
  echo.resolve(new PassThrough());
  assert.equal(String(await once(stream, 'data')), 'early');
});

test('the first requests are sent before the greeting, and fail if none comes', async () => {
  const [up, down] = [new PassThrough(), new PassThrough()];
  const manager = Promise.withResolvers<Duplex>();
  const opening = openMultiplexed(down, up, (link) => {
    manager.resolve(link.manager());
    void link.agent().then((stream) => stream.write('early'));
  });
  let sent = '';
  up.on('data', (chunk) => (sent += String(chunk)).includes('early') && down.end('Permission denied\n'));
  await assert.rejects(manager.promise, { code: 'unavailable' });
  assert.equal(await opening, undefined);
});

test("a manager gets gRPC's preface once, before the client has sent it", async (t) => {
  const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
  const echo = await (await linkTo(t, async () => new PassThrough())).manager();
  assert.equal(String(await once(echo, 'data')), preface);
  echo.write(preface.slice(0, 5));
  echo.end(`${preface.slice(5)}call`);
  assert.equal(await text(echo), 'call');
});

test("a manager's stream ends with the manager's socket, and the socket with the stream", async (t) => {
  const [lost, left] = [new PassThrough(), new PassThrough()];
  const sockets = [lost, left];
  const link = await linkTo(t, async () => sockets.shift() ?? assert.fail());
  const stream = (await link.manager()).resume();
  lost.destroy();
  await new Promise((resolve) => stream.once('close', resolve));
  (await link.manager()).destroy();
  await new Promise((resolve) => left.once('close', resolve));
});

test("the host's reason for refusing a stream reaches the caller", async (t) => {
  const refusal = { code: 'forbidden', message: 'permission denied on the socket' } as const;
  const link = await linkTo(t, () => Promise.reject(new AppError(refusal.code, refusal.message)));
  const engine = new Engine({ name: 'the remote host', dial: link.agent }, t.signal);
  await assert.rejects(engine.json('GET', '/info'), refusal);
  await assert.rejects(engine.hijack('POST', '/exec/1/start', { body: {} }), refusal);
  await assert.rejects(engine.json('POST', '/build', { stream: Readable.from([Buffer.alloc(8 << 20)]) }), refusal);
  await assert.rejects(link.manager(), refusal);
});
