import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { AppError } from '../../proto/rpc/error.ts';
import { Engine } from './engine.ts';

const lost = new AppError('unavailable', 'lost the connection to node vm2');

/** A tunnel that answers a request with the head of a response, and then stays open. */
function tunnelWith(head: string, body = ''): Duplex {
  const tunnel: Duplex = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _encoding, done) => {
      if (chunk.includes('POST')) tunnel.push(`HTTP/1.1 ${head}\r\n\r\n${body}`);
      done();
    },
  });
  return tunnel;
}

test('a hijacked stream whose tunnel drops before it is read gives the error to its reader', async (t) => {
  const tunnel = tunnelWith('101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp');
  const { socket } = await new Engine({ name: 'node vm2', dial: () => tunnel }, t.signal).hijack('POST', '/attach');
  tunnel.destroy(lost);
  await setImmediate();
  await assert.rejects(text(socket), lost);
});

test('a response whose tunnel drops before it is read fails when it is read', async (t) => {
  const tunnel = tunnelWith('200 OK\r\nTransfer-Encoding: chunked');
  const response = await new Engine({ name: 'node vm2', dial: () => tunnel }, t.signal).stream('POST', '/wait');
  tunnel.destroy(lost);
  await setImmediate();
  await assert.rejects(text(response), { code: 'ECONNRESET' });
});

test("a manager's error is shown without Docker's prefix", async (t) => {
  const body = JSON.stringify({ message: 'rpc error: code = InvalidArgument desc = a release watch is too long' });
  const tunnel = tunnelWith(`400 Bad Request\r\nContent-Length: ${body.length}`, body);
  const engine = new Engine({ name: 'node vm2', dial: () => tunnel }, t.signal);
  await assert.rejects(engine.json('POST', '/swarm/update'), {
    code: 'invalid',
    message: 'a release watch is too long',
  });
});
