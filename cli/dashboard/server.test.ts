import assert from 'node:assert/strict';
import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { AppError } from '../../proto/rpc/error.ts';
import type { Actions, Source } from './routes.ts';
import { serveDashboard } from './server.ts';
import { sampleCluster } from './testing/sample-cluster.ts';

const source: Source = {
  problems: () => assert.fail(),
  snapshot: async ({ atMs = 0 }) => ({ ...sampleCluster({ hosts: 1, stacks: 0, replicas: 0 }), atMs }),
  history: () => Promise.reject(new AppError('unavailable', 'no leader')),
  usage: () => assert.fail(),
  logs: async () => [],
  trace: async () => [],
};
const assets = new Map([['index.html', Buffer.from('page')]]);
const server = await serveDashboard({ port: 0, assets, source });
const { pathname: base, origin, port } = new URL(server.url);
after(() => server.close());

async function ask(path: string, options: RequestOptions = {}): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve) =>
    request(origin, { ...options, path }, resolve).end(),
  );
  return `${response.statusCode} ${await text(response)}`;
}

test('the page is served with a policy that forbids inline scripts and other origins', async () => {
  const response = await fetch(server.url.slice(0, -1));
  assert.deepEqual([response.url, await response.text()], [server.url, 'page']);
  assert.match(response.headers.get('content-security-policy') ?? '', /^default-src 'self';/);
});

test('every path needs the token of this run', async () => {
  const other = await serveDashboard({ port: 0, assets, source });
  other.close();
  for (const path of ['/', '//', '/index.html', '/api/snapshot', base.slice(0, -2), new URL(other.url).pathname]) {
    assert.match(await ask(path), /^401 .*token/, path);
  }
});

test('other hosts and origins are refused even with the token', async () => {
  for (const host of ['example.org', `localhost.example.org:${port}`])
    assert.match(await ask(base, { headers: { host } }), /^403/);
  for (const other of ['null', 'http://example.org', 'http://127.0.0.1:1'])
    assert.match(await ask(base, { headers: { origin: other } }), /^403/);
  assert.equal(await ask(base, { headers: { host: 'localhost:9000', origin: 'http://localhost:9000' } }), '200 page');
});

test('a trace is a POST, and bad requests name their cause', async () => {
  const trace = `${base}api/trace?kind=tunnel&from=a&to=b`;
  assert.equal(await ask(trace, { method: 'POST' }), '200 []');
  assert.equal(await ask(`${trace}&untestedPort=53%2Fudp`, { method: 'POST' }), '200 []');
  assert.match(await ask(`${trace}&untestedPort=dns`, { method: 'POST' }), /^400 .*"untestedPort"/);
  assert.equal(await ask(trace), '405 use POST');
  assert.equal(await ask(`${base}api/snapshot`, { method: 'DELETE' }), '405 use GET');
  assert.match(await ask(`${base}api/snapshot?at=1234`), /^200 .*"atMs":1234/);
  assert.match(await ask(`${base}api/snapshot?at=noon`), /^400 .*"at"/);
  assert.match(await ask(`${base}api/logs`), /^400 .*"service"/);
  assert.match(await ask(`${base}../package.json`), /^404/);
  assert.equal(await ask(`${base}api/history`), '503 no leader');
});

test('a port in use is an error that names the flag', async () => {
  await assert.rejects(serveDashboard({ port: Number(port), assets, source }), /already in use.*--port/);
});

test('a read-only server plans and applies nothing', async () => {
  const post = { method: 'POST', headers: { origin } };
  assert.match(await ask(`${base}api/plan?action=drain&id=a`, post), /^403 .*read-only.*--allow-changes/);
  assert.match(await ask(`${base}api/apply?ticket=a`, post), /^403 .*read-only/);
  assert.equal(await ask(`${base}api/access`), '200 {}');
});

test("a change needs the token, a POST and the page's own origin, and the page cannot be framed", async (t) => {
  const calls: unknown[] = [];
  const actions: Actions = {
    actor: 'alice',
    plan: async (wanted) => (calls.push(wanted), { refusal: 'no' }),
    apply: async (ticket) => (calls.push(ticket), { isDone: true, output: '' }),
  };
  const own = await serveDashboard({ port: 0, assets, source, actions });
  t.after(() => own.close());
  const url = new URL(own.url);
  const post = { port: url.port, method: 'POST', headers: { origin: url.origin } };
  const [plan, apply] = [`${url.pathname}api/plan`, `${url.pathname}api/apply?ticket=t`];
  assert.match(await ask(`${base}api/apply?ticket=t`, post), /^401/);
  assert.match(await ask(apply, { ...post, method: 'GET' }), /^405/);
  for (const headers of [{}, { origin }, { origin: 'null' }, { host: 'example.org', origin: 'http://example.org' }])
    assert.match(await ask(apply, { ...post, headers }), /^403/);
  assert.match(await ask(`${plan}?action=remove&id=a`, post), /^400 .*"action"/);
  for (const count of ['', '-1', '1.5', '1e3', '1%20--force'])
    assert.match(await ask(`${plan}?action=scale&id=a&replicas=${count}`, post), /^400 .*"replicas"/);
  assert.deepEqual(calls, []);

  await ask(`${plan}?action=rollback&id=a&replicas=3&force=true`, post);
  await ask(apply, post);
  assert.deepEqual(calls, [{ action: 'rollback', id: 'a', replicas: undefined }, 't']);
  assert.match((await fetch(own.url)).headers.get('content-security-policy') ?? '', /frame-ancestors 'none'/);
});
