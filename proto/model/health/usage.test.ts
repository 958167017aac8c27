import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeReportInput } from '../../gen/tallship/v1/NodeReport.ts';
import { decode, encode } from '../../rpc/index.ts';
import { historyMs, type NodeReport } from './telemetry.ts';
import { ratesOf, sumUsage, type UsageRequest, type UsageSeries } from './usage.ts';

const originMs = 10 * historyMs;
const web = { service: 'web', taskId: 't', cpuCores: 0.5, memoryBytes: 100 };

function report(nodeId: string, from: number, to: number, fields: NodeReportInput = {}): NodeReport {
  const interval = { startMs: originMs + 1000 * from, endMs: originMs + 1000 * to };
  return decode('NodeReport', encode('NodeReport', { nodeId, hostname: nodeId, ...interval, ...fields }));
}

function sum(reports: readonly NodeReport[], now: number, request: Partial<UsageRequest> = {}): UsageSeries[] {
  const whole = { sinceMs: originMs, untilMs: 0, subject: 'USAGE_OF_SERVICES', selected: [], ...request } as const;
  return sumUsage({ ...whole, selected: [...whole.selected] }, reports, originMs + 1000 * now);
}

const memoryOf = ([series]: readonly UsageSeries[]): unknown =>
  series?.samples.map(({ atMs, memoryBytes }) => `${(atMs - originMs) / 1000}: ${memoryBytes}`);

test('a service counts each node once, and its last sample waits for the nodes that report later', () => {
  const containers = [web, { ...web, service: 'other' }, { ...web, taskId: '' }];
  const reports = [
    ...[0, 5, 10].map((from) => report('a', from, from + 5, { containers })),
    ...[-3, 2, 7].map((from) => report('b', from, from + 5, { containers })),
  ];
  const all = sum(reports, 16, { selected: ['web'] });
  assert.deepEqual(memoryOf(all), ['0: 200', '5: 200', '10: 200']);
  assert.partialDeepStrictEqual(all, [{ key: 'web', total: { cpuCores: 1, measuredMs: 12_000 } }]);
  assert.equal(all.length, 1);
});

test('a task that moves within a sample is counted once', () => {
  const reports = [
    report('dead', 0, 60, { containers: [web] }),
    report('b', 0, 60),
    report('b', 60, 300, { containers: [web] }),
  ];
  assert.deepEqual(memoryOf(sum(reports, 86_400)), ['0: 100']);
});

test('a service uses nothing while it has no task, and has no sample before its first or while no node reports', () => {
  const reports = [report('a', 0, 5), report('a', 5, 10, { containers: [web] }), report('a', 20, 25)];
  assert.deepEqual(memoryOf(sum(reports, 25)), ['5: 100', '20: 0']);
  assert.deepEqual(memoryOf(sum(reports, 25, { subject: 'USAGE_OF_TASKS' })), ['5: 100']);
});

test('requests are summed over the nodes and cut to the range, also while the service has no task', () => {
  // 90% take 10 to 20 ms, and 10% take 100 to 200 ms.
  const requests = [{ service: 'web', responses: [0, 90, 0, 0, 30], latencies: [0, 0, 0, 0, 0, 90, 0, 0, 0, 10] }];
  const reports = ['a', 'b'].map((nodeId) => report(nodeId, -30, 30, { requests }));
  const [{ total, samples } = assert.fail()] = sum(reports, 100);
  assert.deepEqual([total.requests, total.errors, samples.length].map(Math.round), [120, 30, 6]);
  assert.deepEqual(
    Object.values(ratesOf(total)).map((value) => Math.round(value ?? -1)),
    [4, 25, 16, 150],
  );
});

test('a day has 288 samples, however long the requested range is, and a node has its latest size', () => {
  const reports = Array.from({ length: 1500 }, (_, minute) =>
    report('a', 60 * minute, 60 * minute + 60, { stats: { cpuCores: 1, cpuCount: minute < 1000 ? 2 : 4 } }),
  );
  const [series] = sum(reports.toReversed(), 90_000, { subject: 'USAGE_OF_NODES', sinceMs: 1 });
  assert.deepEqual([series?.samples.length, series?.stepMs, series?.cpuCount], [288, 300_000, 4]);
});
