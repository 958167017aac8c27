import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '../../proto/base/index.ts';
import { Scrape } from '../../proto/base/scrape.ts';
import { parseConfig } from '../config.ts';
import { addPaths } from './network.ts';
import { requestMetrics } from './requests.ts';
import { MetricsServer } from './server.ts';

test('metricsAddress takes an IP address and port, or a port alone after a colon', () => {
  const parse = (value: string): unknown => parseConfig(`metricsAddress: ${value}`, 'agent.yaml').metricsAddress;
  assert.deepEqual([':9323', '10.0.0.5:1', '"[::1]:65535"'].map(parse), [':9323', '10.0.0.5:1', '[::1]:65535']);
  assert.equal(parseConfig('', 'agent.yaml').metricsAddress, undefined);
  for (const value of ['9323', 'true', '""', ':0', ':65536', '10.0.0.5', '10.0.0.256:1', '::1:9323', 'http://a:1'])
    assert.throws(() => parse(value), /metricsAddress: expected an IP address and port/, value);
});

test('paths export only what was measured, with escaped labels', async () => {
  const scrape = new Scrape();
  const down = { nodeId: 'a', vtep: '', encrypted: false, state: 'down', sinceMs: 0, sent: 9, loss: 1 } as const;
  addPaths(scrape, [down, { ...down, nodeId: 'b', state: 'unknown' }], [{ nodeId: 'a', hostname: 'x"\n\\' }]);
  const labels = String.raw`{peer="x\"\n\\",peer_id="a",encrypted="false"}`;
  assert.deepEqual((await scrape.text()).match(/^tallship.*/gm), [
    `tallship_path_up${labels} 0`,
    `tallship_path_loss_ratio${labels} 1`,
  ]);
});

test('requests without an answer are a result of their own, and in no status class', () => {
  const total = { requests: 12, errors: 5, unanswered: 3 };
  const stats = { serviceId: 'a', service: 'web', responses: [0, 7, 0, 0, 2], latencies: [], tasks: {}, total };
  assert.deepEqual(requestMetrics([stats]).match(/(result="\w+"|code="5xx")} \d+/g), [
    'code="5xx"} 2',
    'result="ok"} 7',
    'result="error"} 2',
    'result="unanswered"} 3',
  ]);
});

test('requests are a counter by status class and a cumulative histogram', () => {
  const totals = [{ serviceId: 'a', service: 'web', responses: [0, 7], latencies: [1, 0, 6], tasks: {} }];
  const lines = requestMetrics(totals).replaceAll('tallship_ingress_', '').split('\n');
  for (const line of [
    'requests_total{service="web",code="2xx"} 7',
    'requests_total{service="web",code="5xx"} 0',
    'response_seconds_bucket{service="web",le="0.002"} 1',
    'response_seconds_bucket{service="web",le="+Inf"} 7',
    'response_seconds_count{service="web"} 7',
  ])
    assert.ok(lines.includes(line), line);
  assert.equal(requestMetrics([]), '');
});

test('the server waits for a busy port, shares collections and recovers from a failed one', async (t) => {
  const blocker = createServer().listen(0, '127.0.0.1');
  await once(blocker, 'listening');
  const { port } = blocker.address() as AddressInfo;
  const clock = new VirtualClock();
  const logged = new EventEmitter();
  let calls = 0;
  const server = new MetricsServer({
    address: { host: '127.0.0.1', port },
    collect: async () => (++calls === 1 ? assert.fail() : `calls ${calls}`),
    clock,
    log: { info: () => logged.emit('serving'), error: () => logged.emit('failed') },
  });
  t.after(() => server.close());
  await once(logged, 'failed');
  await once(blocker.close(), 'close');
  await Promise.all([once(logged, 'serving'), clock.advance(2000)]);
  const send = (path: string, method: string = 'GET'): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}${path}`, { method });
  assert.equal((await send('/metrics')).status, 500);
  await clock.advance(1000);
  for (const path of ['/metrics', '/metrics?a=b']) assert.equal(await (await send(path)).text(), 'calls 2');
  assert.equal((await send('/containers/json')).status, 404);
  assert.equal((await send('/metrics', 'POST')).status, 405);
});
