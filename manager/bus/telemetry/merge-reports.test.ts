import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestRates } from '../../../proto/model/routes/request-stats.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { mergeReports } from './merge-reports.ts';

test('a merged report has the requests of all its parts', () => {
  const reportOf = (startMs: number, responses: number[]): NodeReport => {
    const requests = [{ serviceId: 'a', service: 'web', responses }];
    return decode('NodeReport', encode('NodeReport', { startMs, endMs: startMs + 5000, requests }));
  };
  const merged = mergeReports([reportOf(0, [0, 30])], reportOf(5000, [0, 0, 0, 0, 10]));
  const { requestsPerSecond, errorPercent } = requestRates([merged], 'web');
  assert.deepEqual([requestsPerSecond, errorPercent], [4, 25]);
});

test('a task and its replacement do not add up to twice the memory', () => {
  const reportOf = (name: string): NodeReport =>
    decode('NodeReport', encode('NodeReport', { containers: [{ name, memoryBytes: 100 }] }));
  const { containers } = mergeReports(['old', 'new', 'new'].map(reportOf), reportOf('new'));
  assert.deepEqual(
    containers.map(({ memoryBytes }) => memoryBytes),
    [25, 75],
  );
});
