import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { listLines } from '../../output/list.ts';
import { nodeListing, serviceListing } from './listings.ts';
import { nodeRows, serviceRows, taskRows, usageOf, warningsOf } from './rows.ts';

const nodes = ['a', 'b', 'down', 'silent'].map((id) =>
  decode(
    'Node',
    encode('Node', { id, description: { hostname: id }, status: { state: id === 'down' ? 'DOWN' : 'READY' } }),
  ),
);
const services = ['web', 'mixed', 'idle'].map((name) => decode('Service', encode('Service', { spec: { name } })));
const reports = ['a', 'b', 'down'].map((nodeId, index) => {
  const task = { taskId: nodeId, cpuCores: 0.75, memoryBytes: 100 };
  const containers = [
    { ...task, service: 'web', name: `web.${index + 1}.${nodeId}`, memoryLimitBytes: 400 },
    { ...task, service: 'mixed', memoryLimitBytes: index * 400 },
    { ...task, service: 'web', taskId: '' },
  ];
  const stats = { cpuCores: 3, cpuCount: 4, memoryBytes: 500, memoryTotalBytes: 1000 };
  return decode('NodeReport', encode('NodeReport', { nodeId, endMs: index * 600_000, stats, containers }));
});
const usage = usageOf(nodes, reports);
const format = '{{.Name}} {{.CPUPerc}} {{.MemPerc}}';

test('a service adds up its tasks on live nodes, and has a limit only if all of them do', async () => {
  assert.deepEqual(await listLines(serviceListing([]), serviceRows(usage, services), { format }), [
    'web 150.00% 25.00%',
    'mixed 150.00% -',
    'idle 0.00% -',
  ]);
  assert.deepEqual(
    taskRows(usage, services.slice(0, 1)).map(({ name, node }) => `${name} ${node}`),
    ['web.1 a', 'web.2 b'],
  );
});

test('missing figures are not shown as zero, and missing or old ones get a warning', async () => {
  assert.deepEqual(await listLines(nodeListing, nodeRows(usage.slice(1)), { format }), [
    'b 75.00% 50.00%',
    'down - -',
    'silent - -',
  ]);
  assert.match(warningsOf(usage, 600_000).join('\n'), /^a last .* 10 minutes ago\ndown is down.*\nsilent has not.*$/);
});

test('tasks whose memory is not measured show their CPU alone', async () => {
  const partial = reports.map((report) => ({
    ...report,
    containers: report.containers.map((one) => (report.nodeId === 'a' ? { ...one, memoryBytes: 0 } : one)),
  }));
  const [partly, web] = [usageOf(nodes, partial), services.slice(0, 1)];
  assert.deepEqual(await listLines(serviceListing([]), serviceRows(partly, web), { format }), ['web 150.00% -']);
  assert.deepEqual(
    taskRows(partly, web).map(({ memoryBytes }) => memoryBytes),
    [null, 100],
  );
});

test('a service with a domain shows its requests, summed over the nodes that are up', async () => {
  const labels = { 'tallship.domain': 'shop.example.org' };
  const routed = ['shop', 'quiet'].map((name) => decode('Service', encode('Service', { spec: { name, labels } })));
  // 90% take 10 to 20 ms, and 10% take 100 to 200 ms.
  const requests = [{ service: 'shop', responses: [0, 90, 0, 5, 5], latencies: [0, 0, 0, 0, 0, 90, 0, 0, 0, 10] }];
  const sent = Object.entries({ a: 5000, b: 10_000, down: 5000 }).map(([nodeId, endMs]) =>
    decode('NodeReport', encode('NodeReport', { nodeId, endMs, requests })),
  );
  const table = async (listed: typeof services): Promise<string[]> => {
    const rows = serviceRows(usageOf(nodes, sent), listed);
    return (await listLines(serviceListing(rows), rows, {})).map((line) => line.split(/  +/).slice(-3).join('|'));
  };
  assert.deepEqual(await table([...routed, ...services.slice(0, 1)]), [
    'REQ/S|5XX %|LATENCY P50 / P95',
    '30.0|5.00%|16ms / 150ms',
    '0.0|-|-',
    '-|-|-',
  ]);
  assert.equal((await table(services))[0], 'CPU %|MEM USAGE / LIMIT|MEM %');
});

test('a service of which no task has reported shows no zeros in the table, and keeps them in JSON', async () => {
  const rows = serviceRows(usage, services.slice(2));
  assert.match((await listLines(serviceListing(rows), rows, {}))[1] ?? '', /idle +- +- +- +-$/);
  assert.match((await listLines(serviceListing(rows, 'json'), rows, { format: 'json' })).join(), /"Tasks":"0"/);
});
