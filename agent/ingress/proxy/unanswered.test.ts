import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { systemClock as clock } from '../../../proto/base/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { RequestCounter } from '../requests/request-counter.ts';
import { configOf, serviceOf } from './testing/configs.ts';
import { send, skip, TestNode, type SendOptions } from './testing/test-node.ts';

const trixie = '/var/cache/tallship-test/haproxy-trixie/bin';

async function checkCounts(): Promise<void> {
  await using node = await TestNode.create();
  const app = createServer(({ url }, response) => {
    if (url === '/stream') response.writeHead(200).write('a');
  });
  const service = serviceOf('web', ['shop.test']);
  await node.proxy.apply(configOf({ services: [service], servers: [await node.listen('web', 'a', app)] }));
  const counter = new RequestCounter({ files: node.files, services: () => [service], clock, log: { debug() {} } });
  const http2 = connect('https://127.0.0.1', { servername: 'shop.test', rejectUnauthorized: false });
  await using cleanUp = new AsyncDisposableStack();
  cleanUp.defer(() => counter.close());
  cleanUp.defer(() => http2.destroy());
  const begin = async (path: string, options: SendOptions = {}): Promise<void> => {
    void send(`https://shop.test${path}`, options).catch(() => undefined);
    await once(app, 'request');
  };
  const beginHttp2 = async (): Promise<() => void> => {
    const request = http2.request({ ':authority': 'shop.test', ':path': '/order' }).on('error', () => undefined);
    await once(app, 'request');
    return () => request.close(8);
  };
  const untilUnanswered = async (count: number): Promise<void> => {
    for (; (counter.totals[0]?.total?.unanswered ?? 0) < count; await counter.take()) await setTimeout(100);
  };
  await counter.take();
  // These come first, so that they would be counted before the others.
  (await beginHttp2())();
  await begin('/stream');
  await begin('/upload', { method: 'POST', headers: { 'content-length': '1000000' }, body: 'a' });
  const giveUp = await beginHttp2();
  await begin('/order');
  await begin('/order', { method: 'POST', signal: AbortSignal.timeout(3000) });
  await setTimeout(3100);
  await counter.take();
  giveUp();
  await untilUnanswered(3);
  await counter.take();
  const { errors, unanswered } = counter.totals[0]?.total ?? assert.fail();
  assert.deepEqual({ errors, unanswered }, { errors: 3, unanswered: 3 });
}

if (inOwnMounts(import.meta.filename)) {
  test(
    'requests that hang or are given up fail, and streams, uploads and cancelled ones do not',
    { skip },
    checkCounts,
  );

  const skipTrixie = skip || skipUnless(existsSync(trixie), 'run test/install-programs');
  test("Debian 13's HAProxy counts the same requests", { skip: skipTrixie }, async (t) => {
    const { PATH } = process.env;
    process.env['PATH'] = `${trixie}:${PATH}`;
    t.after(() => void (process.env['PATH'] = PATH));
    await checkCounts();
  });
}
