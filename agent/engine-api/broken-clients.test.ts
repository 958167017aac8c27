import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import Docker from 'dockerode';
import { tarOf } from '../image/testing/images.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { startEngine } from './testing/test-engine.ts';
import type { TestEngine } from './testing/test-engine.ts';

/* The engine runs in this process, so an unhandled rejection or 'error' event fails these tests. Needs root. */

if (inOwnMounts(import.meta.filename)) {
  let engine: TestEngine;
  let docker: Docker;

  before(async () => {
    engine = await startEngine();
    docker = new Docker({ socketPath: engine.socketPath });
    const options = { name: 'talker', Image: 'box', OpenStdin: true, Cmd: ['sh', '-c', 'seq 20000; sleep 9999'] };
    await (await docker.createContainer(options)).start();
  });
  after(() => engine.close());

  /** Sends the bytes and disconnects, at once or when the answer begins, leaving it unread. */
  async function abandon(head: string, body: Buffer, waitMs: number): Promise<void> {
    const socket = connect(engine.socketPath).on('error', () => undefined);
    await new Promise((resolve) => socket.write(Buffer.concat([Buffer.from(`${head}\r\n`), body]), resolve));
    await once(socket, 'readable', { signal: AbortSignal.timeout(waitMs) }).catch(() => undefined);
    socket.destroy();
  }

  const garbage = Buffer.alloc(3000, 0xfe);
  const archive = tarOf([{ path: 'Dockerfile', content: `FROM box\n#${'x'.repeat(5000)}` }]);
  const webSocket = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n';
  const manners = [
    'Content-Length: 0\r\n',
    'Content-Length: 99999\r\n',
    'Transfer-Encoding: chunked\r\n',
    'Upgrade: h2c\r\nContent-Length: 0\r\n',
    'Connection: Upgrade\r\nUpgrade: h2c\r\n',
    'Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 99999\r\n',
    webSocket,
    `${webSocket}Sec-WebSocket-Key: ${btoa('0123456789abcdef')}\r\n`,
  ];
  const routes = [
    'POST /containers/talker/attach?stream=1&logs=1&stdin=1&stdout=1',
    'POST /containers/talker/attach?logs=1&stdout=1',
    'GET /containers/talker/attach/ws',
    'GET /containers/talker/logs?stdout=1&follow=1',
    'GET /containers/talker/stats',
    'GET /containers/talker/export',
    'GET /containers/talker/archive?path=/bin',
    'PUT /containers/talker/archive?path=/tmp',
    'POST /containers/talker/wait',
    'POST /containers/create',
    'GET /images/box/get',
    'POST /images/load',
    'POST /images/create?fromSrc=-',
    'POST /build',
    'POST /build?extras=10',
    'POST /build?version=2',
    'POST /build?version=2&buildid=upload-request:a',
    'POST /session',
    'POST /grpc',
    'GET /events',
  ];

  for (const route of routes) {
    test(`${route} survives clients that send garbage and disconnect`, async () => {
      const start = `${route} HTTP/1.1\r\nHost: engine\r\nX-Docker-Expose-Session-Uuid: one\r\n`;
      for (const [body, waitMs] of [
        [Buffer.alloc(0), 100],
        [garbage, 100],
        [archive.subarray(0, 2000), 0],
      ] as const)
        await Promise.all(manners.map((manner) => abandon(`${start}${manner}`, body, waitMs)));
      assert.equal(String(await docker.ping()), 'OK');
    });
  }

  test('a session that is refused may have sent data ahead of the upgrade', async () => {
    const head = 'POST /session HTTP/1.1\r\nHost: engine\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n';
    const socket = connect(engine.socketPath).on('error', () => undefined);
    socket.resume().write(Buffer.concat([Buffer.from(head), garbage]));
    await new Promise((resolve) => socket.once('close', resolve));
    assert.equal(String(await docker.ping()), 'OK');
  });

  test('an exec survives its client, and then the removal of its container', async () => {
    const container = docker.getContainer('talker');
    for (const manner of ['', 'Upgrade: tcp\r\n', 'Connection: Upgrade\r\nUpgrade: tcp\r\n']) {
      const { id } = await container.exec({ Cmd: ['seq', '999999'], AttachStdin: true, AttachStdout: true });
      const head = `POST /exec/${id}/start HTTP/1.1\r\nHost: engine\r\nContent-Type: application/json\r\nContent-Length: 2\r\n`;
      await abandon(`${head}${manner}`, Buffer.from('{}'), 30_000);
    }
    await container.remove({ force: true });
    assert.deepEqual(await docker.listContainers({ all: true }), []);
  });
}
