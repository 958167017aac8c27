import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { Client, credentials } from '@grpc/grpc-js';
import { fromServiceError } from './status.ts';

test('says that the peer closed the connection before it answered', async (t) => {
  const server = createServer((socket) => socket.resume().end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  t.after(() => {
    client.close();
    server.close();
  });
  const same = (bytes: Buffer): Buffer => bytes;
  const { code, message } = await new Promise<ReturnType<typeof fromServiceError>>((resolve) => {
    client.makeUnaryRequest('/test/Call', same, same, Buffer.alloc(0), (error) =>
      resolve(fromServiceError(error ?? assert.fail('the call succeeded'))),
    );
  });
  assert.deepEqual([code, message], ['unavailable', 'the connection was closed before the server answered']);
});
