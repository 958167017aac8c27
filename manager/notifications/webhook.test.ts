import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../proto/base/index.ts';
import { suggest } from '../../proto/model/health/remedy.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { createMemoryStore } from '../store/index.ts';
import { tsctl, type Description } from '../health/check.ts';
import { recordFindings } from '../health/record-findings.ts';
import { renderRequest } from './render.ts';
import { setTarget } from './targets.ts';
import { startReceiver, type Received } from './testing/receiver.ts';
import { sendWebhook } from './webhook.ts';

const { signal } = new AbortController();
const plain = { object: 'h2', title: 'node h2 is down', cause: 'no heartbeat', remedy: suggest('node ps', 'h2') };

/** The two requests of a problem that lasts 200 seconds, with `ID` in place of its ID. */
async function requestsOf(type: string, description: Description, name = 'shop'): Promise<Received[]> {
  await using receiver = await startReceiver();
  let nowMs = Date.UTC(2026, 0, 2, 10);
  const store = createMemoryStore({ now: () => nowMs });
  const spec = { name: 'main', type, url: `${receiver.url}/topic`, token: 'tk_1', intervalMs: 0, clusterName: '' };
  const cluster = decode('Cluster', encode('Cluster', { id: 'c1', formatVersion: 3, spec: { name } }));
  await store.update((tx) => tx.create('CLUSTER', cluster));
  await store.update((tx) => setTarget(tx, spec));
  const verdicts = [{ state: 'failing', description } as const, { state: 'ok', cause: 'it is ready' } as const];
  for (const verdict of verdicts) {
    await store.update((tx) => recordFindings(tx, [{ id: 'node-down/2', kind: 'node-down', verdict, sinceMs: nowMs }]));
    nowMs += 200_000;
  }
  const { queue = [] } = store.view().get('NOTIFY_TARGET', 'main') ?? {};
  for (const message of queue) {
    assert.equal(await sendWebhook(renderRequest(spec, cluster, { ...message, problemId: 'ID' }), signal), undefined);
  }
  return receiver.received;
}

test('JSON has every field, and the ID is also a header', async () => {
  const [start, end] = await requestsOf('json', plain);
  const common = {
    object: plain.object,
    title: plain.title,
    cause: plain.cause,
    command: 'tsctl node ps h2',
    problemId: 'ID',
    kind: 'node-down',
    cluster: { id: 'c1', name: 'shop' },
  };
  const startedAt = '2026-01-02T10:00:00.000Z';
  assert.deepEqual(JSON.parse(start?.body ?? ''), {
    ...common,
    id: 'ID-started',
    event: 'started',
    startedAt,
    time: startedAt,
  });
  const time = '2026-01-02T10:03:20.000Z';
  assert.deepEqual(JSON.parse(end?.body ?? ''), {
    ...common,
    id: 'ID-ended',
    event: 'ended',
    cause: 'it is ready',
    startedAt,
    time,
  });
  const { authorization, 'content-type': type, 'idempotency-key': key } = start?.headers ?? {};
  assert.deepEqual(
    [start?.line, authorization, type, key],
    ['POST /topic', 'Bearer tk_1', 'application/json', 'ID-started'],
  );
});

test('Slack gets plain text, in which nothing mentions anyone or links anywhere', async () => {
  const cause = '<!channel> & <@U1> @all [x](http://y)\r\nRun: rm';
  const [start, end] = (await requestsOf('slack', { ...plain, cause })).map(({ body }) => JSON.parse(body) as unknown);
  const flags = { mrkdwn: false, unfurl_links: false, unfurl_media: false };
  const escaped = '&lt;!channel&gt; &amp; &lt;@\u200bU1&gt; @\u200ball [x]\u200b(http://y) Run: rm';
  assert.deepEqual(start, {
    ...flags,
    text: `[shop] node h2 is down\n${escaped}\nRun: tsctl node ps h2\n2026-01-02T10:00:00Z, ID ID-started`,
  });
  assert.deepEqual(end, {
    ...flags,
    text: '[shop] Resolved after 3m 20s: node h2 is down\nit is ready\n2026-01-02T10:03:20Z, ID ID-ended',
  });
});

test('a risk that turns into a problem is not called resolved', async () => {
  const store = createMemoryStore({ now: () => 0 });
  const url = 'http://127.0.0.1/topic';
  const spec = { name: 'main', type: 'ntfy', url, token: '', intervalMs: 0, clusterName: '', risks: true };
  const cluster = decode('Cluster', encode('Cluster', { id: 'c1', formatVersion: 5, spec: { name: 'shop' } }));
  await store.update((tx) => tx.create('CLUSTER', cluster));
  await store.update((tx) => setTarget(tx, spec));
  for (const isRisk of [true, false]) {
    const verdict = { state: 'failing', description: { ...plain, isRisk } } as const;
    await store.update((tx) => recordFindings(tx, [{ id: 'node-down/2', kind: 'node-down', verdict, sinceMs: 0 }]));
  }
  const { queue = [] } = store.view().get('NOTIFY_TARGET', 'main') ?? {};
  const [, end] = queue.map((message) => renderRequest(spec, cluster, message).headers);
  assert.match(end?.['title'] ?? '', /^\[shop\] Worse after .*: Risk: node h2 is down$/);
  assert.equal(end?.['tags'], 'warning');
});

test('escaping does not make a message too long for Discord', async () => {
  const [start] = await requestsOf('slack', { ...plain, cause: '&'.repeat(400) });
  assert.equal((JSON.parse(start?.body ?? '') as { text: string }).text.length, 2000);
});

test('a cluster with the default name is named by its ID', async () => {
  const [start] = await requestsOf('ntfy', plain, 'default');
  assert.equal(start?.headers['title'], '[cluster c1] node h2 is down');
});

test('ntfy gets a title, a priority and a tag as headers', async () => {
  const requests = await requestsOf('ntfy', plain);
  assert.deepEqual(
    requests.map(({ headers }) => [headers['title'], headers['priority'], headers['tags']]),
    [
      ['[shop] node h2 is down', 'high', 'warning'],
      ['[shop] Resolved after 3m 20s: node h2 is down', 'default', 'white_check_mark'],
    ],
  );
  assert.equal(requests[0]?.body, 'no heartbeat\nRun: tsctl node ps h2\n2026-01-02T10:00:00Z, ID ID-started');
});

test("users' text adds no header to an ntfy request, and stays within its limits", async () => {
  const long = '🐳'.repeat(5000);
  const [start] = await requestsOf(
    'ntfy',
    { object: long, title: long, cause: long, remedy: suggest('node ps', long) },
    'ä\r\nEmail: a@b',
  );
  const [, encoded = ''] = /^=\?UTF-8\?B\?([\w+/=]+)\?=$/.exec(String(start?.headers['title'])) ?? [];
  assert.match(Buffer.from(encoded, 'base64').toString(), /^\[ä Email: a@b\] (🐳){199}…$/u);
  assert.equal(start?.headers['email'], undefined);
  assert.ok(Buffer.byteLength(start?.body ?? '') <= 4096);
  assert.equal(tsctl('node', 'ps', "a'; reboot"), "tsctl node ps 'a'\\''; reboot'");
});

test('a redirect is not followed, and no error quotes the URL', async () => {
  await using receiver = await startReceiver();
  const get = async (url: string): Promise<string | undefined> =>
    (await sendWebhook({ method: 'GET', url, headers: {} }, signal))?.reason;
  assert.equal(await get(`${receiver.url}/302`), 'HTTP 302 Found; redirects are not followed, so set the final URL');
  assert.equal(await get(`${receiver.url}/404`), 'HTTP 404 Not Found');
  assert.deepEqual(
    receiver.received.map(({ line }) => line),
    ['GET /302', 'GET /404'],
  );
  assert.equal(await get(`${receiver.url}/410`), 'HTTP 410 Gone: channel_is_archived');
  assert.equal(await get(receiver.url.replace('http', 'https')), 'TLS handshake failed');
  assert.equal(await get(receiver.url.replace('//', '//user:p%40ss@')), undefined);
  assert.equal(receiver.received.at(-1)?.headers.authorization, `Basic ${btoa('user:p@ss')}`);
  await receiver[Symbol.asyncDispose]();
  assert.equal(await get(receiver.url), 'connection refused');
});

test('a response blames the message, the target, or either', async () => {
  await using receiver = await startReceiver();
  const expected = { message: [400, 413, 422], target: [302, 401, 410, 429], unknown: [403, 404, 500, 502, 503] };
  for (const [blames, statuses] of Object.entries(expected))
    for (const status of statuses)
      assert.equal(
        (await sendWebhook({ method: 'GET', url: `${receiver.url}/${status}`, headers: {} }, signal))?.blames,
        blames,
      );
});

test('a server that does not answer fails after ten seconds', async () => {
  await using receiver = await startReceiver();
  const clock = new VirtualClock();
  const result = sendWebhook({ method: 'GET', url: `${receiver.url}/hang`, headers: {} }, signal, clock);
  await receiver.untilReceived(1);
  await clock.advance(10_000);
  assert.deepEqual(await result, { reason: 'no response within 10s', blames: 'unknown', isTimeout: true });
});

test("the environment's proxy is used", async (t) => {
  await using proxy = await startReceiver();
  const original = process.env;
  t.after(() => void (process.env = original));
  process.env = { HTTP_PROXY: proxy.url };
  // Loopback addresses never use a proxy, but this name for one does.
  const url = 'http://hooks.localhost/503';
  assert.equal(
    (await sendWebhook({ method: 'GET', url, headers: {} }, signal))?.reason,
    'HTTP 503 Service Unavailable (through the proxy)',
  );
  assert.equal(proxy.received[0]?.line, `GET ${url}`);
});
