import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, systemClock } from '../../proto/base/index.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { latencyBoundsMs } from '../../proto/model/routes/request-stats.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { baselineRequests } from './baseline-requests.ts';
import { RequestTally } from './request-tally.ts';
import { visitorCheck } from './visitor-check.ts';

const deployMs = 300_000;

/** A release answers half of its requests at once, and treats the others as described here. */
interface Release {
  readonly takesMs: number;
  /** Whether the client's abort ends these requests. */
  readonly isAborted?: boolean;
  /** Whether their headers arrive at once. */
  readonly sendsHeaders?: boolean;
}

interface Options {
  readonly perSecond?: number;
  /** The factor by which the traffic changes when the deploy begins. */
  readonly rise?: number;
  readonly labels?: Record<string, string>;
}

/** Replaces a site's only task, whose open requests all reconnect. Returns the cause of the failure, the warning, or `accepted`. */
function deploy(seed: number, old: Release, next: Release, { perSecond = 2, rise = 1, labels = {} }: Options): string {
  const random = createRandom(seed);
  let nowMs = 0;
  let pending: { endMs: number; isSlow: boolean }[] = [];
  const requests = new RequestTally({ ...systemClock, now: () => nowMs });
  const report = (taskId: string, release: Release, factor: number, reconnects = 0): void => {
    const before = pending.length;
    const gapMs = (): number => (-Math.log(1 - random()) * 1000) / perSecond / factor;
    const starts = Array.from({ length: reconnects }, () => ({ atMs: 0, isSlow: true }));
    for (let atMs = gapMs(); atMs < reportPeriodMs; atMs += gapMs()) starts.push({ atMs, isSlow: random() < 0.5 });
    for (const { atMs, isSlow } of starts)
      pending.push({ endMs: nowMs + atMs + (isSlow ? release.takesMs : 40), isSlow });
    nowMs += reportPeriodMs;
    const ended = pending.filter(({ endMs }) => endMs <= nowMs);
    pending = pending.filter(({ endMs }) => endMs > nowMs);
    const others = ended.filter(({ isSlow }) => isSlow).length;
    const fast = ended.length - others + (release.sendsHeaders ? starts.filter(({ isSlow }) => isSlow).length : 0);
    const slow = release.isAborted || release.sendsHeaders ? 0 : others;
    const bucket = latencyBoundsMs.filter((boundMs) => boundMs <= release.takesMs).length;
    const latencies = [...latencyBoundsMs, 0].map((_, at) => (at === 7 ? fast : 0) + (at === bucket ? slow : 0));
    const unanswered = { opened: pending.length - before, abandoned: release.isAborted ? others : 0 };
    const tasks = { [taskId]: { requests: fast + slow, errors: 0, ...unanswered } };
    const stats = { serviceId: 'web', service: 'web', responses: [0, fast + slow, 0, 0, 0], latencies, tasks };
    requests.observe({ requests: [{ ...stats, ...unanswered, open: pending.length }] });
  };
  while (nowMs < deployMs) report('old', old, 1);
  const update = { state: 'UPDATING', specVersion: 2, startedAtMs: deployMs } as const;
  const spec = { name: 'web', labels, task: { container: {} } };
  const base = decode('Service', encode('Service', { id: 'web', spec, specVersion: 2, update })) as Service;
  const { sample } = baselineRequests(base, { old: [], all: [] }, requests, nowMs);
  const service = { ...base, baseline: { workingRoutes: [], answeredRoutes: [], ...sample, specVersion: 2 } };
  const status = { state: 'RUNNING', healthy: true, goodSinceMs: deployMs } as const;
  const task = decode('Task', encode('Task', { id: 'new', specVersion: 2, status })) as Task;
  const slots = [{ number: 1, nodeId: '', tasks: [task], runners: [task], stopping: [], lost: [], ended: [] }];
  for (let reconnects = pending.splice(0).length; nowMs < 2 * deployMs; reconnects = 0) {
    report('new', next, rise, reconnects);
    const context = { service, isDirty: () => false, requests, nowMs };
    const check = visitorCheck(
      slots,
      context,
      () => deployMs + 90_000,
      () => false,
    );
    const found = check(task);
    if (found?.isFinal) return `failed: ${found.cause}`;
    if (found === undefined) return check.warning ?? 'accepted';
  }
  return assert.fail(`seed ${seed} has no verdict`);
}

const fast = { takesMs: 40 };
const hangs = { takesMs: Infinity };
const polls = { takesMs: 25_000 };
const streams = { takesMs: 200_000, sendsHeaders: true };
const impatient = { takesMs: 8000, isAborted: true };
const failed = /^failed: \d+ of \d+ requests got no complete response from the new version/;
const accepted = /^accepted$/;

for (const [name, old, next, options, expected] of [
  ['requests that hang fail a release', fast, hangs, {}, failed],
  ['requests that hang fail a release on a busy site', fast, hangs, { perSecond: 30 }, failed],
  ['responses that stop midway fail a release', fast, { ...hangs, sendsHeaders: true }, {}, failed],
  ['requests that their clients abort fail a release', fast, impatient, {}, failed],
  [
    'a label allows requests to stay open',
    fast,
    hangs,
    { labels: { 'tallship.domain.expect-status': '408' } },
    accepted,
  ],
  ['a much slower release gets a warning', fast, { takesMs: 6000 }, {}, /took longer than \ds .* was accepted/],
  ['a release that is as fast passes', fast, fast, { rise: 3 }, accepted],
  ['long polls that reconnect pass', polls, polls, {}, accepted],
  ['long polls pass while the traffic triples', polls, polls, { rise: 3 }, accepted],
  ['long downloads that reconnect pass', streams, streams, {}, accepted],
  ['clients that were always impatient pass', impatient, impatient, {}, accepted],
  ['the fix for requests that hang passes', { takesMs: 900_000 }, fast, {}, accepted],
] as const)
  test(name, () => {
    for (let seed = 0; seed < 20; seed++) assert.match(deploy(seed, old, next, options), expected);
  });
