import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { it, type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { AppError, reasonHeader } from '../../../proto/rpc/error.ts';
import type { Exchange } from './exchange.ts';
import { Router } from './router.ts';
import { bindRoutes } from './bind-routes.ts';
import { makeServer } from './server.ts';

it('tells a missing route from a missing object in a header, with the same status and body', async (t) => {
  const routes = bindRoutes(new AppError('notFound', 'page not found'), {
    'GET /object': (error) => Promise.reject(error),
  });
  const server = makeServer(new Router(routes), { warn: () => undefined }, '1.2.3').listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const get = async (path: string): Promise<unknown[]> => {
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`);
    return [response.status, await response.json(), response.headers.get(reasonHeader)];
  };
  assert.deepEqual(await get('/object'), [404, { message: 'page not found' }, null]);
  assert.deepEqual(await get('/route'), [404, { message: 'page not found' }, 'unknownRoute']);
});

for (const when of ['before', 'after']) {
  it(`aborts the signal of a handler that first uses it ${when} its client has gone`, async (t) => {
    const called = Promise.withResolvers<Exchange>();
    const router = new Router([{ method: 'GET', pattern: '/wait', handler: called.resolve }]);
    const server = makeServer(router, { warn: () => undefined }, '1.2.3').listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    client.write('GET /wait HTTP/1.1\r\nHost: engine\r\n\r\n');
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
    const exchange = await called.promise;
    if (when === 'before') assert.equal(exchange.signal.aborted, false);
    client.destroy();
    await once(response, 'close');
    assert.equal(exchange.signal.aborted, true);
  });
}

/** Sends the headers of an upgrade request and then `rest`, and resolves once a handler has the request. */
async function startUpgrade(t: TestContext, header: string, rest: string) {
  const called = Promise.withResolvers<Exchange>();
  const router = new Router([{ method: 'POST', pattern: '/start', handler: called.resolve }]);
  const server = makeServer(router, { warn: () => undefined }, '1.2.3').listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.write(
    `POST /start HTTP/1.1\r\nHost: engine\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n${header}\r\n\r\n${rest}`,
  );
  return { client, exchange: await called.promise };
}

const upgrades = {
  'no body': { header: 'Content-Length: 0', early: '', late: '', body: '' },
  'a body behind its headers': { header: 'Content-Length: 2', early: '{}', late: '', body: '{}' },
  'a body that arrives later': { header: 'Content-Length: 2', early: '{', late: '}', body: '{}' },
  'a chunked body that never comes': { header: 'Transfer-Encoding: chunked', early: '', late: '', body: '' },
};

for (const [name, { header, early, late, body }] of Object.entries(upgrades)) {
  it(`passes on the input after an upgrade with ${name}`, { timeout: 60_000 }, async (t) => {
    const { client, exchange } = await startUpgrade(t, header, early);
    client.write(late);
    assert.equal(await text(exchange.body), body);
    const stream = exchange.hijack('text/plain');
    assert.match(String(await once(client, 'data')), /^HTTP\/1.1 101 /);
    const echoed = text(client);
    // The input arrives before anything reads it.
    await new Promise<void>((resolve) => client.end('input\n', resolve));
    await setTimeout(20);
    stream.pipe(stream);
    assert.equal(await echoed, 'input\n');
  });
}

it('fails the body of an upgrade request whose client leaves in the middle', { timeout: 60_000 }, async (t) => {
  const { client, exchange } = await startUpgrade(t, 'Content-Length: 2', '{');
  client.destroy();
  await assert.rejects(text(exchange.body));
});

it('closes the connection of a refused upgrade, although its input is unread', { timeout: 60_000 }, async (t) => {
  const { client, exchange } = await startUpgrade(t, 'Content-Length: 0', 'input');
  const closed = once(exchange.signal, 'abort');
  exchange.send(404, { message: 'no such container' });
  assert.match(await text(client), /^HTTP\/1.1 404 /);
  await closed;
});
