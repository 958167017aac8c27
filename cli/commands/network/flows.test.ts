import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { listLines } from '../../output/list.ts';
import { FlowGaps } from './flow-gaps.ts';
import { flowListing, flowMatcher, FlowSummary, forNetworkOwner, rowsOf } from './flow-rows.ts';
import { localTime, parseHistoryRange, parseHistoryTime } from './history-time.ts';

const task = (service: string, slot: number): object => ({
  kind: 'container',
  service,
  name: `${service}.${slot}.${'a'.repeat(25)}`,
  nodeId: `n${slot}`,
});
const toDatabase = { destination: task('db', 1), protocol: 'tcp', port: 5432 };
const report = decode(
  'NodeReport',
  encode('NodeReport', {
    hostname: 'h1',
    flows: [
      { ...toDatabase, source: task('web', 1), connections: 2 },
      { ...toDatabase, source: task('web', 2), connections: 3, refused: 1 },
    ],
    dnsFailures: [{ source: task('web', 1), name: 'x\u001B[2J', code: 'NXDOMAIN', count: 4 }],
  }),
);

function show(byTask: boolean, ...filters: string[]): Promise<string[]> {
  const hostnames = new Map([['n2', 'h2']]);
  const summary = new FlowSummary(byTask);
  for (const row of rowsOf(report).filter(flowMatcher(filters, hostnames))) summary.add(row);
  return listLines(flowListing(hostnames), summary.rows(), {
    format: '{{.Source}} {{.Destination}} {{.Connections}} {{.Failures}}',
  });
}

test('adds up the tasks of a service, and escapes names that containers looked up', async () => {
  assert.deepEqual(await show(false), ['web db 5 1 refused', 'web x\\027[2J - 4 NXDOMAIN']);
});

test('filters match whole values, and bad ones are errors', async () => {
  for (const filter of ['node=h2', 'source=web.2', 'status=refused'])
    assert.deepEqual(await show(true, filter), ['web.2 db.1 3 1 refused']);
  for (const filter of ['port=543', 'service=we', 'destination=web']) assert.deepEqual(await show(true, filter), []);
  for (const filter of ['port=http', 'status=bad', 'colour=red', 'web'])
    assert.throws(() => flowMatcher([filter], new Map()), { code: 'invalid' });
});

test('a sidecar in a filter stands for the service whose network it uses, at the end of a chain', () => {
  const services = Object.entries({ vpn: '', app: 'service:vpn', log: 'service:app' }).map(([name, networkMode]) =>
    decode('Service', encode('Service', { spec: { name, task: { container: { networkMode } } } })),
  );
  const filters = ['service=app', 'source=app.2', 'destination=log', 'source=10.0.0.2', 'network=app', 'service=vpn'];
  assert.deepEqual(
    filters.map((one) => forNetworkOwner(one, services)),
    ['service=vpn', 'source=vpn.2', 'destination=vpn', 'source=10.0.0.2', 'network=app', 'service=vpn'],
  );
});

test('warns about every drop, and once about a node that records nothing', () => {
  const gaps = new FlowGaps();
  gaps.add({ ...report, droppedRecords: 7, flowWarning: 'off' });
  assert.match(gaps.take().join('\n'), /^h1: off\nh1: dropped records: 7 /);
  gaps.add({ ...report, droppedReports: 2, flowWarning: 'off' });
  assert.match(gaps.take().join('\n'), /^h1: dropped reports: 2 [^\n]*$/);
});

test('warns about a missing beginning, middle and end of the range', () => {
  process.env['TZ'] = 'UTC';
  const missing = (createdAtMs: number, ...seconds: [number, number][]): string[] => {
    const gaps = new FlowGaps();
    for (const [start, end] of seconds) gaps.add({ ...report, nodeId: 'n', startMs: start * 1000, endMs: end * 1000 });
    const node = decode('Node', encode('Node', { id: 'n', createdAtMs, description: { hostname: 'h1' } }));
    return gaps.finishStored([node], 60_000, 600_000).map((line) => line.replaceAll(/1970-01-01 00:|;.*/g, ''));
  };
  assert.deepEqual(missing(0, [300, 590], [50, 120], [120, 300]), []);
  assert.deepEqual(missing(200_000, [205, 600]), []);
  assert.deepEqual(missing(0, [300, 600]), ['h1: no reports from 01:00 to 05:00']);
  assert.deepEqual(missing(0, [130, 300], [60, 120]), [
    'h1: no reports from 02:00 to 02:10',
    'h1: no reports after 05:00',
  ]);
  assert.deepEqual(missing(0), ['h1: no reports for this time']);
});

test('a time of day is the last such local time', () => {
  process.env['TZ'] = 'Asia/Kolkata';
  const parse = (text: string): string => localTime(parseHistoryTime('--at', text, Date.parse('2026-01-02T04:00:00Z')));
  assert.deepEqual(['03:12', '23:59:30', '10m', '2026-01-02 01:02:03'].map(parse), [
    '2026-01-02 03:12:00',
    '2026-01-01 23:59:30',
    '2026-01-02 09:20:00',
    '2026-01-02 01:02:03',
  ]);
  assert.throws(() => parse('25:00'), /--at: invalid time/);
  assert.throws(() => parseHistoryRange({ since: '1m', until: '2m' }, 0, Date.now()), /is before --since/);
});
