import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { IngressOverview } from '../../../proto/gen/tallship/v1/IngressOverview.ts';
import type { RouteStatusInput } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { checkCertificate, checkDns, checkProxies, checkTask, type UrlCheck } from './url-checks.ts';
import { healthPath, type Outcome } from './url-probe.ts';
import { drawUrlTrace, parseUrl, traceUrl } from './url-trace.ts';

const ok = { status: 200, body: 'ok\n', tookMs: 3 };
const textOf = ({ detail, advice }: UrlCheck): string => `${detail} => ${advice}`;

function overviewOf(route: RouteStatusInput = {}): IngressOverview {
  const healthy = { service: 'web', port: 8000, https: 'off', health: 'healthy', readyTasks: 1, desiredTasks: 1 };
  const nodes = [
    { hostname: 'vm1', address: '192.0.2.1', state: 'serving' },
    { hostname: 'vm2', address: '192.0.2.2', state: 'down' },
    { hostname: 'vm3', address: '192.0.2.3', state: 'failed', error: 'port 80 is in use' },
  ];
  const routes = [{ host: 'localhost', ...healthy, ...route }];
  return decode('IngressOverview', encode('IngressOverview', { routes, nodes, settings: {} }));
}

const routeOf = (route: RouteStatusInput): IngressOverview['routes'][number] =>
  overviewOf(route).routes[0] ?? assert.fail();

test('a URL without a working route is explained, and nothing is contacted', async () => {
  const trace = async (url: string, route?: RouteStatusInput): Promise<string> =>
    (await traceUrl(parseUrl(url), overviewOf(route), AbortSignal.abort())).checks.map(textOf).join('\n');
  assert.match(await trace('http://locahost'), /^no service has the domain locahost => use localhost, or add it .*$/);
  assert.match(await trace('http://localhost/apix', { path: '/api' }), /^no route has .* => use localhost\/api, /);
  assert.match(await trace('https://LOCALHOST.'), /^web has HTTPS turned off => use http:/);
  assert.match(await trace('http://localhost', { health: 'inactive', error: 'no port' }), /^no port => correct/);
  for (const text of ['ftp://a.test', 'https://', 'http://192.0.2.1', 'http://[::1]'])
    assert.throws(() => parseUrl(text), { code: 'invalid' });
});

test('a trace sends one request without credentials, and prints neither them nor the query', async (t) => {
  const seen: unknown[] = [];
  const server = createServer(({ url, headers }, response) => {
    if (url !== healthPath) seen.push([url, headers.authorization]);
    response.writeHead(url === healthPath ? 200 : 502).end('ok\n');
  });
  await once(server.listen(0, 'localhost'), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const trace = await traceUrl(parseUrl(`http://me:secret@localhost:${port}/a?secret`), overviewOf(), t.signal);
  assert.deepEqual(seen, [['/a?secret', undefined]]);
  const text = drawUrlTrace(trace, (_, plain) => plain).join('\n');
  assert.match(text, /^✗ task +1 of 1 tasks ready; HTTP 502 /m);
  assert.match(trace.checks.at(-1)?.advice ?? '', /tsctl service logs web/);
  assert.doesNotMatch(text, /secret/);
});

test('a domain that does not resolve fails the DNS step, and is then requested from the ingress nodes', async (t) => {
  const seen: unknown[] = [];
  const server = createServer(({ url, headers }, response) => {
    if (url !== healthPath) seen.push(headers.host);
    response.writeHead(url === healthPath ? 200 : 502).end('ok\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const host = `shop.test:${(server.address() as AddressInfo).port}`;
  const overview = overviewOf({ host: 'shop.test' });
  const nodes = overview.nodes.slice(0, 2).map((node) => ({ ...node, address: '127.0.0.1' }));
  const trace = await traceUrl(parseUrl(`http://${host}`), { ...overview, nodes }, t.signal, async () => ({
    error: 'ENOTFOUND',
  }));
  assert.deepEqual(seen, [host]);
  const [, dns = '', proxy = '', task = '', , later, first = ''] = drawUrlTrace(trace, (_, plain) => plain);
  assert.match(dns, /^✗ dns +shop.test has no address$/);
  assert.match(proxy, /^✓ proxy +answers on port \d+ at 127.0.0.1 \(vm1\)$/, 'the node that is down is not asked');
  assert.match(task, /^✗ task +1 of 1 tasks ready; HTTP 502 /);
  assert.match(first, /fails at the step "dns": point the DNS records/);
  assert.equal(later, 'apart from DNS, the step "task" fails: see `tsctl service logs web`');
});

test('every address must lead to a proxy', () => {
  const overview = overviewOf();
  const { settings } = overview;
  const check = (address: string, outcome: Outcome): string =>
    textOf(
      checkProxies(
        new URL('https://a.test'),
        [
          { address: '198.51.100.1', outcome: ok },
          { address, outcome },
        ],
        overview,
      ),
    );
  assert.match(
    textOf(checkDns('a.test', { error: 'ENOTFOUND' }, overview)),
    /no address => point .* 192.0.2.1 \(vm1\)/,
  );
  assert.match(check('203.0.113.9', { ...ok, body: '<html>' }), /another server answers .* => point the DNS records/);
  assert.match(check('192.0.2.1', { ...ok, status: 503 }), /\(vm1\) fails the health check .* => run `tsctl status`/);
  assert.match(check('192.0.2.1', { error: 'ABORT_ERR' }), /\(vm1\): timed out => open port 443/);
  assert.match(check('192.0.2.2', { error: 'EHOSTUNREACH' }), /the node is down => start vm2/);
  assert.match(check('192.0.2.3', { error: 'ECONNREFUSED' }), /connection refused; port 80 is in use/);
  assert.match(check('2001:db8::1', { error: 'ENETUNREACH' }), /no route to 2001:db8::1 => undefined/);
  assert.match(check('192.0.2.1', { error: 'ECONNRESET' }), /connection closed => open port 443/);
  Object.assign(settings, { proxyProtocol: true, trustedProxies: ['192.0.2.0/24'] });
  assert.match(check('192.0.2.1', { error: 'ECONNRESET' }), /PROXY protocol is expected from 192.0.2.0\/24 => trace/);
});

test('an address that leads to no ingress node fails the DNS step', () => {
  const check = (address: string, outcome: Outcome): string =>
    textOf(checkDns('a.test', [address], overviewOf(), [{ address, outcome }]));
  const refused = { error: 'ECONNREFUSED' };
  assert.match(check('203.0.113.9', refused), /203.0.113.9, but no ingress node answers there => point the DNS/);
  assert.match(check('203.0.113.9', { ...ok, body: '<html>' }), /=> point the DNS/);
  assert.match(check('203.0.113.9', ok), /=> undefined/, 'a load balancer is a right address');
  assert.match(check('192.0.2.1', refused), /=> undefined/, "a node's closed port is not a fault of DNS");
});

test('a step that could not be tested is not marked as passed', () => {
  const route = routeOf({ certificate: { state: 'valid', issuer: 'CA', expiresAtMs: 86_400_000 } });
  const checks = [checkCertificate(route, undefined), checkTask(route, undefined)];
  const [certificate = '', task = ''] = drawUrlTrace({ url: 'https://a.test/', checks }, (_, plain) => plain);
  assert.match(certificate, /^\? certificate .*; no proxy has served it$/);
  assert.match(task, /^\? task .*; no request was sent$/);
});

test("a route's known fault is shown although this machine could send no request", () => {
  const route = routeOf({ health: 'down', error: 'the proxy cannot connect to port 8080: connection refused' });
  assert.match(textOf(checkTask(route, undefined)), /port 8080: connection refused => check the label/);
});

test('a certificate must exist, be valid and be trusted', () => {
  const valid = { state: 'valid', source: 'own', issuer: 'CA', expiresAtMs: 86_400_000 };
  const check = (certificate: object, untrusted?: string): string =>
    textOf(checkCertificate(routeOf({ certificate }), untrusted === undefined ? ok : { ...ok, untrusted }));
  assert.equal(check(valid), 'issued by CA, valid until 1970-01-02 => undefined');
  assert.match(check({ state: 'pending' }), /^there is none yet => wait/);
  assert.match(check({ state: 'failing', error: 'rate limited' }), /^there is none yet: rate limited => fix that/);
  assert.match(check({ ...valid, state: 'expired' }), /^expired on 1970-01-02 => add a new one/);
  assert.match(check(valid, 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'), /does not trust it .* NODE_EXTRA_CA_CERTS/);
});

test('a task step that fails for other requests gets no tick, and does not fail the trace', () => {
  const check = checkTask(routeOf({ health: 'degraded', error: 'connection timed out' }), ok);
  const lines = drawUrlTrace({ url: 'http://shop.test/', checks: [check] }, (_, text) => text);
  assert.match(lines[0] ?? '', /^! task .*connection timed out$/);
  assert.equal(lines.at(-1), 'http://shop.test/ works for this request, but may fail for others');
  assert.equal(check.advice, undefined);
});

test('a task must be ready and answer', () => {
  assert.match(
    textOf(checkTask(routeOf({ health: 'down', readyTasks: 0, desiredTasks: 0 }), ok)),
    /has no tasks => start or scale/,
  );
  assert.match(
    textOf(checkTask(routeOf({ health: 'down', readyTasks: 0, error: 'exited' }), ok)),
    /^exited => see `tsctl service ps/,
  );
  assert.match(textOf(checkTask(routeOf({}), { error: 'ABORT_ERR' })), /no response: timed out => see/);
  assert.match(
    textOf(checkTask(routeOf({ health: 'down', error: 'most fail' }), ok)),
    /most fail => see `tsctl status`/,
  );
  assert.match(
    textOf(checkTask(routeOf({ health: 'maintenance', error: 'end it' }), ok)),
    /maintenance page => end it/,
  );
  assert.equal(checkTask(routeOf({}), { ...ok, status: 404 }).advice, undefined);
});

test('a wrong port or protocol leads to the labels', () => {
  const adviceOf = (error: string, readyTasks = 1): string =>
    checkTask(routeOf({ health: 'down', stack: 'shop', error, readyTasks }), ok).advice ?? '';
  assert.match(adviceOf('set the label tallship.domain.protocol to https'), /^correct the labels of web/);
  assert.match(adviceOf('it listens on 81, so check tallship.domain.port', 0), /^correct the labels of web/);
  assert.match(
    adviceOf('the proxy cannot connect to port 8000: connection refused'),
    /^check the label tallship.domain.port of web; `tsctl stack status shop`.* `tsctl service update --force web`$/,
  );
});
