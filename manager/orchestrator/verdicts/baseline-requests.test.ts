import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { baselineRequests } from './baseline-requests.ts';
import { RequestTally } from './request-tally.ts';

const spec = { task: { container: { image: 'v1' } } };
const service = decode('Service', encode('Service', { id: 'web', spec })) as Service;

/** The baseline of a service that had five requests in each report, with these errors, and whose task became ready at `goodSinceMs`. */
function baselineOf(
  errorsByReport: readonly number[],
  goodSinceMs: number,
  more = {},
): [errors: number, requests: number] {
  let nowMs = 0;
  const tally = new RequestTally({ ...systemClock, now: () => nowMs });
  for (const errors of errorsByReport) {
    nowMs += 5000;
    const responses = [0, 5 - errors, 0, 0, errors];
    tally.observe({ requests: [{ serviceId: 'web', service: 'web', responses, latencies: [], tasks: {} }] });
  }
  const task = decode('Task', encode('Task', { id: 'old', spec: spec.task, status: { goodSinceMs } })) as Task;
  const { requests } = baselineRequests({ ...service, ...more }, { old: [task], all: [task] }, tally, nowMs).sample;
  return [requests.errors, requests.requests];
}

test('the errors from before the first task was ready are not held against a release', () => {
  assert.deepEqual(baselineOf([3, 2, 0, 0, 0, 0, 0, 0, 0, 0], 7000), [0, 35]);
});

test("a release's own errors are its standard, also soon after its task has restarted", () => {
  const steady = Array.from({ length: 10 }, () => 1);
  assert.deepEqual(baselineOf(steady, 1), [8, 40]);
  assert.deepEqual(baselineOf(steady, 35_000), [10, 50]);
});

for (const taskId of ['old', 'broken'])
  test(`the stored errors of a broken release, kept under the task ${taskId}, do not lower the standard of its fix`, () => {
    const stored = { taskId, requests: { requests: 120, errors: 24 }, periodMs: 120_000, latencies: [] };
    assert.deepEqual(baselineOf([0, 0, 0, 0], 1, { lastBaseline: { releases: [stored], switchedAtMs: 0 } }), [0, 20]);
  });
