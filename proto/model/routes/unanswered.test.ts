import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RequestCounts } from '../../gen/tallship/v1/RequestCounts.ts';
import { decode, encode } from '../../rpc/index.ts';
import { sumUsage } from '../health/usage.ts';
import { countRequests, latencyBoundsMs, requestRates, sumRequests, type RequestStats } from './request-stats.ts';
import { UnansweredRequests } from './unanswered.ts';

interface Request {
  readonly atMs: number;
  readonly takesMs: number;
  /** With `retry`, the task closes the connection, and another task answers at once. */
  readonly end: 'answer' | 'error' | 'abort' | 'timeout' | 'retry';
}

/** One request in each of the seconds from `first` until just before `until`. */
function eachSecond(first: number, until: number, takesMs: number, end: Request['end']): Request[] {
  return Array.from({ length: until - first }, (_, at) => ({ atMs: 1000 * (first + at) + 1, takesMs, end }));
}

/** The reports of an agent that starts at `startMs`. */
function report(all: readonly Request[], startMs = 0): RequestStats[] {
  const proxy = new UnansweredRequests();
  return Array.from({ length: 240 }, (_, at) => startMs + 5000 * at).flatMap((nowMs) => {
    const ended = all.filter(({ atMs, takesMs }) => atMs + takesMs <= nowMs && atMs + takesMs > nowMs - 5000);
    const { answer = [], error = [], abort = [], timeout = [], retry = [] } = Object.groupBy(ended, ({ end }) => end);
    const buckets = [...answer, ...error, ...retry].map(
      ({ takesMs }) => latencyBoundsMs.filter((ms) => ms <= takesMs).length,
    );
    const latencies = [...latencyBoundsMs, 0].map((_, bucket) => buckets.filter((one) => one === bucket).length);
    const abandoned = abort.length;
    const errors = error.length + timeout.length;
    const tasks = { a: { requests: answer.length + errors + retry.length, errors: errors + retry.length, abandoned } };
    const responses = [0, answer.length + retry.length, 0, 0, errors];
    const failures = error.map(({ takesMs }) => ({
      serviceId: 'web',
      msMin: latencyBoundsMs.findLast((ms) => ms <= takesMs) ?? 0,
      count: 1,
    }));
    const waiting = all.flatMap(({ atMs, takesMs }, id) =>
      atMs <= nowMs && nowMs < atMs + takesMs
        ? { id: `${id}`, serviceId: 'web', taskId: 'a', waitedMs: nowMs - atMs }
        : [],
    );
    return proxy.count(
      [{ serviceId: 'web', service: 'web', responses, latencies, tasks, abandoned }],
      waiting,
      nowMs,
      failures,
    );
  });
}

function sum(reports: readonly RequestStats[]): RequestCounts {
  const [stats = assert.fail()] = sumRequests(reports);
  const { abandoned: _abandoned, ...ofTask } = stats.tasks['a'] ?? assert.fail();
  assert.deepEqual(ofTask, countRequests(stats));
  return ofTask;
}

const pages = eachSecond(0, 300, 20, 'answer');
const failed = (count: number): RequestCounts => ({ requests: 300 + count, errors: count, unanswered: count });

for (const [name, others, expected] of [
  [
    'a request that hangs fails once, although the proxy later answers 504',
    eachSecond(0, 100, 900_000, 'timeout'),
    failed(100),
  ],
  [
    'a request that hangs fails once, although the task answers in the end',
    eachSecond(0, 10, 200_000, 'answer'),
    failed(10),
  ],
  [
    'a request that hangs fails once, although its client then leaves',
    eachSecond(0, 100, 30_000, 'abort'),
    failed(100),
  ],
  [
    'a request that hangs fails once, although the task answers 500 in the end',
    eachSecond(0, 10, 200_000, 'error'),
    failed(10),
  ],
  [
    'a late answer does not cancel the server error of another request',
    [...eachSecond(0, 10, 200_000, 'answer'), ...eachSecond(200, 210, 20, 'error')],
    { requests: 320, errors: 20, unanswered: 10 },
  ],
  ['a request fails if its client gives up', eachSecond(0, 100, 8000, 'abort'), failed(100)],
  ['a cancelled request is no failure', eachSecond(0, 100, 1500, 'abort'), { requests: 300, errors: 0 }],
  [
    'a slow answer is no failure, even beside cancelled requests',
    [...eachSecond(0, 5, 8000, 'answer'), ...eachSecond(0, 100, 100, 'abort')],
    { requests: 305, errors: 0 },
  ],
] as const)
  test(name, () => assert.deepEqual(sum(report([...pages, ...others])), expected));

test('long polls fail only until the service has answered one, and not again when the agent restarts', () => {
  const all = [...pages, ...eachSecond(0, 300, 55_000, 'answer'), ...eachSecond(100, 200, 15_000, 'abort')];
  assert.equal(sum(report(all).slice(12)).errors, 0);
  assert.equal(sum(report(all, 50_000)).errors, 0);
});

for (const end of ['retry', 'error'] as const)
  test(`waits that have ended in a late ${end} do not delay the count of the next ones`, () => {
    const reports = report([...pages, ...eachSecond(0, 30, 60_000, end), ...eachSecond(200, 230, 900_000, 'timeout')]);
    assert.equal(countRequests(sumRequests(reports.slice(40, 50))[0] ?? assert.fail()).unanswered, 30);
  });

test('the server errors of other requests do not keep long polls from becoming usual', () => {
  const all = [...pages, ...eachSecond(0, 300, 55_000, 'answer'), ...eachSecond(0, 400, 3000, 'error')];
  assert.equal(sum(report(all).slice(12)).unanswered, undefined);
});

test('the present and the past statistics have the unanswered requests as errors', () => {
  const reports = report([...pages, ...eachSecond(0, 300, 900_000, 'timeout')]).map((stats, at) =>
    decode('NodeReport', encode('NodeReport', { startMs: 5000 * at, endMs: 5000 * (at + 1), requests: [stats] })),
  );
  const { requestsPerSecond, errorPercent } = requestRates(reports.slice(10, 11), 'web');
  assert.deepEqual([requestsPerSecond, errorPercent], [2, 50]);
  const [usage] = sumUsage({ sinceMs: 0, untilMs: 0, subject: 'USAGE_OF_SERVICES', selected: [] }, reports, 1200_000);
  assert.deepEqual([usage?.total?.requests, usage?.total?.errors], [600, 300]);
});
