import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createNamespace, deleteNamespace } from '../../host/index.ts';
import { configureDevice } from '../containers/attach.ts';
import { waitsIn } from './waits.ts';

/**
 * The servers 81 and 83 reply once, 82 and 84 never. The client of 83 asks again, and that of 84 goes on sending. The clients of 85 and 86
 * make 20 requests without a pause, of which 86 leaves the last one without a reply.
 */
const program = `
  const { setTimeout: sleep } = require('timers/promises');
  const clients = [81, 82, 83, 84].map((port) => {
    net.createServer((socket) => socket.once('data', () => port % 2 && setTimeout(() => socket.write('ok'), 50))).listen(port);
    const client = net.connect(port, '127.0.0.1').resume();
    client.write('?');
    return client;
  });
  for (const port of [85, 86]) {
    net.createServer((socket) => socket.on('data', (n) => (port === 85 || n < 20) && socket.write(n))).listen(port);
    const client = net.connect(port, '127.0.0.1').on('data', (n) => n < 20 && client.write(String(Number(n) + 1)));
    client.write('1');
  }
  Promise.all([0, 2].map((at) => events.once(clients[at], 'data')))
    .then(() => sleep(700))
    .then(() => clients.slice(2).forEach((client) => client.write('?')))
    .then(() => sleep(700))
    .then(() => console.log());`;

test('only a client whose last request has no reply is waiting (needs root)', async (t) => {
  const namespace = join(tmpdir(), `ts-waits-${process.pid}`);
  createNamespace(namespace);
  t.after(() => deleteNamespace(namespace));
  await configureDevice(namespace, { device: 'lo', ipv4: '', ipv6: 'fd00::2/64' });
  const app = spawn('nsenter', [`--net=${namespace}`, process.execPath, '-e', program]);
  t.after(() => app.kill());
  await once(app.stdout, 'data');
  assert.deepEqual(
    (await waitsIn(namespace)).map(({ port }) => port).toSorted((a, b) => a - b),
    [82, 83, 86],
  );
});
