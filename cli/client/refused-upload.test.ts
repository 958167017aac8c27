import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { Engine } from './engine.ts';

/** It runs in a thread, so that it can respond while the client is busy. */
const server = `const { parentPort, workerData } = require('node:worker_threads');
  require('node:http')
    .createServer((request, response) => response.writeHead(409).end('the volume is not empty'))
    .listen(workerData, () => parentPort.postMessage('ready'));`;

test('an upload that the agent refuses at once fails with the reason, and closes its connection', async (t) => {
  const path = join(tmpdir(), `refused-upload-${process.pid}.sock`);
  const worker = new Worker(server, { eval: true, workerData: path });
  t.after(() => worker.terminate());
  await once(worker, 'message');
  const socket = connect(path);
  await once(socket, 'connect');
  const closed = new Promise((resolve) => socket.on('close', resolve));
  async function* archive(): AsyncGenerator<string> {
    yield 'first';
    await new Promise((resolve) => process.nextTick(() => process.nextTick(resolve)));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    yield 'second';
  }
  const engine = new Engine({ name: 'this host', dial: () => socket }, t.signal);
  await assert.rejects(engine.stream('POST', '/upload', { stream: Readable.from(archive()) }), /is not empty/);
  await closed;
});
