import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';
import { trafficSection } from './topology-sections.ts';
import { drawTraffic, TrafficTotals } from './topology-traffic.ts';

process.env['TZ'] = 'UTC';

const task = (service: string, slot = 1): object => ({ kind: 'container', service, name: `${service}.${slot}` });
const report = (fields: object): NodeReport =>
  decode('NodeReport', encode('NodeReport', { hostname: 'h1', startMs: 0, endMs: 300_000, ...fields }));
const tcp = { protocol: 'tcp', connections: 1 };

function trafficOf(fields: object): ReturnType<TrafficTotals['result']> {
  const totals = new TrafficTotals(0, 300_000);
  totals.addFlows(report(fields));
  totals.addRequests(report(fields));
  const ports = [{ publishedPort: 8080, targetPort: 80 }];
  return totals.result([], [decode('Service', encode('Service', { spec: { name: 'web' }, ports }))]);
}

const traffic = trafficOf({
  flows: [
    ...[1, 2].map((slot) => ({ ...tcp, source: task('web', slot), destination: task('db'), port: 5432 })),
    ...['192.0.2.1', '192.0.2.2'].map((address) => ({
      ...tcp,
      source: { kind: 'external', address },
      via: 'published',
      destination: task('web'),
      port: 80,
    })),
    {
      protocol: 'tcp',
      source: task('job'),
      destination: task('db'),
      port: 5432,
      denial: { rule: 'allow-from of db', attempts: 3 },
    },
  ],
  dnsFailures: [{ source: task('web'), name: 'cahce', code: 'SERVFAIL', count: 4 }],
  requests: [{ serviceId: 'w', service: 'web', responses: [0, 7, 0, 1, 2] }],
});

test('adds up tasks and outside clients, and shows denials and the requests of the proxy', () => {
  assert.deepEqual(
    drawTraffic(traffic, true, Infinity).map((line) => line.replaceAll(/ +/g, ' ')),
    [
      'traffic in the 5 minutes before 1970-01-01 00:05:00',
      ' SOURCE DESTINATION PORT VIA CONNECTIONS SENT RECEIVED FAILURES',
      ' external web 8080->80/tcp published 2 0B 0B',
      ' job db 5432/tcp - 0 0B 0B 3 denied by allow-from of db',
      ' web cahce dns - - - - 4 SERVFAIL',
      ' web db 5432/tcp direct 2 0B 0B',
      ' ingress proxy → web: 10 requests, 2 failed',
      '',
    ],
  );
  assert.ok(drawTraffic(traffic, false, 60).every(({ length }) => length <= 60));
});

test('DOT lists each flow, and first those that failed', () => {
  assert.deepEqual(
    trafficSection(traffic).lines.map(({ health, text }) => `${health}: ${text}`),
    [
      'failed: ingress proxy → web: 10 requests, 2 failed',
      'failed: job → db 5432/tcp: denied by allow-from of db',
      'failed: web → cahce dns: 4 SERVFAIL',
      'ok: external → web 80/tcp: 0B',
      'ok: web → db 5432/tcp: 0B',
    ],
  );
});

test('of many flows, those that failed and the largest are drawn', () => {
  const flows = Array.from({ length: 30 }, (_, port) => ({
    ...tcp,
    source: task('web'),
    destination: task('db'),
    port: port + 1,
    bytesSent: port,
    refused: port === 0 ? 1 : 0,
  }));
  const dnsFailures = [{ source: task('web'), name: 'a', code: 'NXDOMAIN', count: 1 }];
  const text = drawTraffic(trafficOf({ flows, dnsFailures }), false, Infinity).join('\n');
  assert.match(text, /NXDOMAIN\n.* 1\/tcp .*\n.* 13\/tcp [^]* 30\/tcp .*\n {2}and 11 more flows/);
  assert.equal(drawTraffic(trafficOf({ flows }), false, 80, { showsAll: true }).join().match(/tcp/g)?.length, 30);
});

test('says that flows are turned off', () => {
  assert.deepEqual(drawTraffic(trafficOf({ flowWarning: 'flows are turned off in agent.yaml' }), false, 80), [
    'no traffic was recorded in the last 5 minutes',
    '  warning: h1: flows are turned off in agent.yaml',
    '',
  ]);
});

test('a manager without a history changes neither the topology nor the exit code', async (t) => {
  const manager = await FakeManager.start();
  t.after(() => manager.stop());
  const { code, out } = await runTsctl('network topology', { env: manager.env });
  assert.match(`${code} ${out}`, /^0 traffic is not shown: this manager is too old.*no problems found/s);
  const json = (await runTsctl('network topology -o json', { env: manager.env })).out;
  assert.match(json, /"hosts": \[\],\s+"services": \{\},\s+"traffic": \{.*"error": "this manager is too old/s);
});

test("a trace from a service's short name suggests its full name", async (t) => {
  const manager = await FakeManager.start();
  t.after(() => manager.stop());
  manager.put('SERVICE', { id: 's', spec: { name: 'shop_web' } });
  assert.match((await runTsctl('network trace web db:5432', { env: manager.env })).err, /did you mean "shop_web"/);
});

test('a large cluster is summarized only on a terminal, and not with -o wide', async (t) => {
  const manager = await FakeManager.start();
  t.after(() => manager.stop());
  for (let number = 1; number <= 9; number++)
    manager.put('NODE', { description: { hostname: `h${number}` }, status: { state: 'DOWN' } });
  const boxes = async (flags: string, terminal: boolean): Promise<number> =>
    (await runTsctl(`network topology${flags}`, { env: manager.env, terminal })).out.split('┌').length - 1;
  assert.deepEqual([await boxes('', true), await boxes('', false), await boxes(' -o wide', true)], [0, 9, 9]);
});

test('a source, a destination and a port have one row, whichever address and network were used', () => {
  const flow = { ...tcp, source: task('web'), destination: task('db'), port: 5432, network: 'back' };
  const mixed = trafficOf({
    flows: [
      { ...flow, bytesSent: 10 },
      { ...flow, via: 'vip', refused: 1 },
      { ...flow, via: 'vip', network: 'front', bytesSent: 5 },
      { ...flow, connections: 0, denial: { rule: 'allow-from of db', attempts: 1 } },
    ],
  });
  const stored = structuredClone(mixed);
  const rows = drawTraffic(mixed, false, Infinity).slice(2, -1).join('\n');
  assert.equal(rows.replaceAll(/ +/g, ' '), ' web db 5432/tcp direct, vip 3 15B 0B 1 denied by allow-from of db');
  assert.deepEqual(mixed, stored);
  assert.equal(mixed.flows.length, 3);
});
