import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as http from 'node:http';
import { createSecureServer } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { describe, it } from 'node:test';
import { VirtualClock } from '../../../proto/base/index.ts';
import type { TaskProtocol } from '../../../proto/gen/tallship/v1/TaskProtocol.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { certificateOf } from '../proxy/testing/configs.ts';
import type { Site } from './route-visit.ts';
import { probeTask } from './task-probe.ts';

const [shop, api] = ['', '/api'].map((path) => [{ host: 'shop.test', path }]);

/** The probe's failure, or else what each route answers. */
async function visit(
  server: Server,
  more: Partial<Site> = {},
  protocol: TaskProtocol = 'TASK_PROTOCOL_HTTP',
): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const site: Site = { routes: shop ?? [], allRoutes: [], stripPrefix: false, https: 'redirect', ...more };
  const options = { triesOthers: true, signal: new AbortController().signal, clock: new VirtualClock() };
  const target = { namespace: undefined, address: '127.0.0.1', port, protocol, site };
  const { failure, answers = [] } = await probeTask(target, options);
  server.close();
  return failure ? `failure: ${failure.reason}` : answers.map(({ status, reason }) => reason ?? status).join();
}

/** An app that answers each path with a status, or redirects it. */
function app(pages: Record<string, number | string>): Server {
  return http.createServer(({ url = '' }, response) => {
    const page = pages[url] ?? 404;
    response.writeHead(typeof page === 'number' ? page : 302, typeof page === 'number' ? {} : { location: page }).end();
  });
}

describe('visiting a route', { skip: skipUnless(process.getuid?.() === 0, 'needs root') }, () => {
  it("sends the proxy's headers and path", async () => {
    const seen: unknown[] = [];
    const server = (): Server =>
      http.createServer(({ url, headers }, response) => {
        seen.push([url, ...['proto', 'prefix', 'for'].map((name) => headers[`x-forwarded-${name}`])]);
        response.end();
      });
    await visit(server(), { routes: api ?? [], stripPrefix: true });
    await visit(server(), { routes: api ?? [], https: 'off' });
    assert.deepEqual(seen, [
      ['/', 'https', '/api', '127.0.0.1'],
      ['/api/', 'http', undefined, '127.0.0.1'],
    ]);
  });

  it('follows redirects that stay on the route', async () => {
    const failure = 'failure: the task responds with HTTP 500 after a redirect to /login';
    for (const base of ['', 'https://shop.test', 'http://SHOP.test:80'])
      assert.equal(await visit(app({ '/': `${base}/login?token=1`, '/login?token=1': 500 })), failure);
    assert.equal(await visit(app({ '/': '/api/v2', '/v2': 200 }), { routes: api ?? [], stripPrefix: true }), '200');
    assert.equal(await visit(app({ '/': 'gone' })), 'the task responds with HTTP 404 after a redirect to /gone');
  });

  it('stops at a redirect to another host, port, scheme or service', async () => {
    for (const location of ['https://login.test/', 'https://shop.test:8443/', 'app://shop.test/', '/api/x', 'http://['])
      assert.equal(await visit(app({ '/': location }), { allRoutes: api ?? [] }), '302', location);
    assert.equal(await visit(app({ '/': 'https://shop.test/' }), { https: 'off' }), '302');
  });

  it('notices a redirect to a path that the proxy does not serve', async () => {
    const answer = await visit(app({ '/': '/login', '/login': 200 }), { routes: api ?? [], stripPrefix: true });
    assert.equal(answer, 'the task redirects to /login, which no service serves');
  });

  it('notices a loop, unless a cookie ends it', async () => {
    assert.equal(await visit(app({ '/': 'http://shop.test/' })), 'the task redirects in a loop at /');
    const server = http.createServer(({ headers }, response) =>
      response.writeHead(headers.cookie === 'a=1' ? 200 : 302, { location: '/', 'set-cookie': 'a=1; Path=/' }).end(),
    );
    assert.equal(await visit(server), '200');
  });

  it('visits every route of the backend', async () => {
    const server = http.createServer(({ headers }, response) =>
      response.writeHead(headers.host === 'a.test' ? 200 : 403).end(),
    );
    const routes = ['a.test', 'b.test'].map((host) => ({ host, path: '' }));
    assert.equal(await visit(server, { routes }), '200,the task responds with HTTP 403');
  });

  it('reads the status behind Early Hints, and that of a TLS server that prefers HTTP/2', async () => {
    const hinting = http.createServer((_, response) =>
      response.writeEarlyHints({ link: '</a.css>; rel=preload' }, () => response.writeHead(500).end()),
    );
    assert.match(await visit(hinting), /^failure: .*500$/);
    const { key, chain: cert } = certificateOf('task', ['task']);
    const secure = createSecureServer({ key, cert, allowHTTP1: true }, (_, response) => response.writeHead(500).end());
    assert.match(await visit(secure, {}, 'TASK_PROTOCOL_HTTPS'), /^failure: .*500$/);
  });
});
