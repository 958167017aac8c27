import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, systemClock } from '../../../proto/base/index.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { latencyBoundsMs } from '../../../proto/model/routes/request-stats.ts';
import { UnansweredRequests } from '../../../proto/model/routes/unanswered.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { baselineRequests } from './baseline-requests.ts';
import { judgeCanary } from './canary-verdict.ts';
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
  /** The share of these requests, if it is not a half. */
  readonly share?: number;
  /** Whether one more of these requests arrives as the release starts. */
  readonly startsWithOne?: boolean;
}

interface Options {
  readonly perSecond?: number;
  /** The factor by which the traffic changes when the deploy begins. */
  readonly rise?: number;
  readonly labels?: Record<string, string>;
  /** The number of further clients, each of which always has a long poll open. */
  readonly pollers?: number;
  /** Whether one more such client connects in every report of the new release. */
  readonly gainsPollers?: boolean;
  /** Makes the new task a canary with a trial of this length. */
  readonly trialMs?: number;
  /** The number of requests that hung on a withdrawn release, whose task ends just after the deploy has begun. */
  readonly leftOver?: number;
}

/** Replaces a site's only task, whose open requests all reconnect. The outcome is the cause of the failure, the warning, or `accepted`. */
function deploy(seed: number, old: Release, next: Release, options: Options): { outcome: string; tookMs: number } {
  const { perSecond = 2, rise = 1, labels = {}, trialMs } = options;
  let { pollers = 0 } = options;
  const random = createRandom(seed);
  let nowMs = 0;
  let pending: { id: string; startMs: number; endMs: number; isSlow: boolean }[] = [];
  let started = 0;
  const proxy = new UnansweredRequests();
  const requests = new RequestTally({ ...systemClock, now: () => nowMs });
  const report = (taskId: string, release: Release, factor: number, reconnects = 0): void => {
    const before = pending.length;
    const gapMs = (): number => (-Math.log(1 - random()) * 1000) / perSecond / factor;
    const starts = Array.from({ length: reconnects }, () => ({ atMs: 0, isSlow: true }));
    for (let atMs = gapMs(); atMs < reportPeriodMs; atMs += gapMs())
      starts.push({ atMs, isSlow: random() < (release.share ?? 0.5) });
    for (const { atMs, isSlow } of starts)
      pending.push({
        id: `${started++}`,
        startMs: nowMs + atMs,
        endMs: nowMs + atMs + (isSlow ? release.takesMs : Math.min(40, release.takesMs)),
        isSlow,
      });
    nowMs += reportPeriodMs;
    const ended = pending.filter(({ endMs }) => endMs <= nowMs);
    pending = pending.filter(({ endMs }) => endMs > nowMs);
    const others = ended.filter(({ isSlow }) => isSlow).length;
    const fast = ended.length - others + (release.sendsHeaders ? starts.filter(({ isSlow }) => isSlow).length : 0);
    const slow = release.isAborted || release.sendsHeaders ? 0 : others;
    const bucket = latencyBoundsMs.filter((boundMs) => boundMs <= release.takesMs).length;
    const latencies = [...latencyBoundsMs, 0].map((_, at) => (at === 7 ? fast : 0) + (at === bucket ? slow : 0));
    const hasStarted = nowMs % deployMs === reportPeriodMs;
    const joined = options.gainsPollers && taskId === 'new' && !hasStarted ? 1 : 0;
    pollers += joined;
    const polled = Array.from({ length: pollers }, (_, at) => at).filter(
      (at) => (nowMs / reportPeriodMs + at) % 5 === 0,
    ).length;
    const pollBucket = latencyBoundsMs.filter((boundMs) => boundMs <= polls.takesMs).length;
    latencies[pollBucket] = (latencies[pollBucket] ?? 0) + polled;
    if (taskId === 'new' && hasStarted) latencies[latencyBoundsMs.length] = options.leftOver ?? 0;
    const answered = fast + slow + polled;
    const unanswered = {
      opened: pending.length - before + (hasStarted ? pollers : joined),
      abandoned: release.isAborted ? others : 0,
    };
    const tasks = { [taskId]: { requests: answered, errors: 0, ...unanswered } };
    const stats = { serviceId: 'web', service: 'web', responses: [0, answered, 0, 0, 0], latencies, tasks };
    const waiting = pending
      .filter(({ isSlow }) => !(isSlow && release.sendsHeaders))
      .map(({ id, startMs }) => ({ id, serviceId: 'web', taskId, waitedMs: nowMs - startMs }));
    const counted = proxy.count([{ ...stats, ...unanswered, open: pending.length + pollers }], waiting, nowMs);
    requests.observe({ requests: counted });
  };
  while (nowMs < deployMs) report('old', old, 1);
  const update = {
    state: 'UPDATING',
    specVersion: 2,
    startedAtMs: deployMs,
    ...(trialMs && { canary: { state: 'CANARY_RUNNING' as const } }),
  } as const;
  const spec = { name: 'web', labels, task: { container: {} } };
  const base = decode('Service', encode('Service', { id: 'web', spec, specVersion: 2, update })) as Service;
  const { sample } = baselineRequests(base, { old: [], all: [] }, requests, nowMs);
  const service = { ...base, baseline: { workingRoutes: [], answeredRoutes: [], ...sample, specVersion: 2 } };
  const status = { state: 'RUNNING', healthy: true, goodSinceMs: deployMs } as const;
  const task = decode(
    'Task',
    encode('Task', { id: 'new', specVersion: 2, status, ...(trialMs && { canaryPercent: 50 }) }),
  ) as Task;
  const withdrawn = {
    id: 'gone',
    spec: { container: { image: 'hangs' } },
    status: { state: 'SHUTDOWN', atMs: deployMs + 1000 },
  } as const;
  const ended = options.leftOver === undefined ? [] : [decode('Task', encode('Task', withdrawn)) as Task];
  const slots = [{ number: 1, nodeId: '', tasks: [task], runners: [task], stopping: [], lost: [], ended }];
  for (let reconnects = pending.splice(0).length + (next.startsWithOne ? 1 : 0); nowMs < 2 * deployMs; reconnects = 0) {
    report('new', next, rise, reconnects);
    const context = { service, isDirty: (one: Task) => one !== task, requests, nowMs };
    const check = visitorCheck(
      slots,
      context,
      () => deployMs + 90_000,
      () => false,
    );
    const found = check(task);
    const tookMs = nowMs - deployMs;
    if (found?.isFinal) return { outcome: `failed: ${found.cause}`, tookMs };
    if (found !== undefined || tookMs < (trialMs ?? 0)) continue;
    if (trialMs === undefined) return { outcome: check.warning ?? 'accepted', tookMs };
    const counts = { requests: 27, errors: 0 };
    const verdict = judgeCanary(counts, counts, { isOver: true, percent: 50, unanswered: check.unanswered });
    return { outcome: `${verdict?.state}: ${verdict?.message}`, tookMs };
  }
  return assert.fail(`seed ${seed} has no verdict`);
}

const fast = { takesMs: 40 };
const hangs = { takesMs: Infinity };
const polls = { takesMs: 25_000 };
const streams = { takesMs: 200_000, sendsHeaders: true };
const impatient = { takesMs: 8000, isAborted: true };
const endedPolls = { takesMs: 30_000, isAborted: true };
const failed = /^failed: \d+ of \d+ requests .* the new version.*; if these requests are meant to stay open/;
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
  [
    'the requests that hung on a withdrawn release do not make the next one slow',
    fast,
    fast,
    { leftOver: 20 },
    accepted,
  ],
  ['long polls that reconnect pass', polls, polls, {}, accepted],
  ['long polls pass while the traffic triples', polls, polls, { rise: 3 }, accepted],
  ['long downloads that reconnect pass', streams, streams, {}, accepted],
  ['clients that were always impatient pass', impatient, impatient, {}, accepted],
  ['long polls that their clients end pass while the traffic triples', endedPolls, endedPolls, { rise: 3 }, accepted],
  ['the fix for requests that hang passes', { takesMs: 900_000 }, fast, {}, accepted],
] as const)
  test(name, () => {
    for (let seed = 0; seed < 20; seed++) assert.match(deploy(seed, old, next, options).outcome, expected);
  });

const instant = { takesMs: 0, share: 0 };
const oneHangs = { ...hangs, share: 0, startsWithOne: true };
const cartHangs = { ...hangs, share: 0.25, startsWithOne: true };
const canary = {
  trialMs: 30_000,
  labels: {
    'tallship.domain': 'web.example.org',
    'tallship.domain.port': '80',
    'tallship.domain.canary': '50%',
    'tallship.domain.canary.duration': '30s',
  },
};

for (const [name, next, options, expected, [msMin, msMax]] of [
  ['requests that hang beside long polls fail a quiet release', cartHangs, { pollers: 8 }, failed, [90_000, 180_000]],
  [
    'requests that hang beside few long polls fail a release',
    { ...hangs, share: 0.25 },
    { pollers: 4, perSecond: 0.7 },
    failed,
    [90_000, 180_000],
  ],
  [
    'a number of long polls that keeps growing is watched for three minutes, and gets a warning',
    instant,
    { pollers: 8, gainsPollers: true },
    /; the release was accepted/,
    [180_000, 180_000],
  ],
  ['a steady number of long polls is watched for one minute', instant, { pollers: 8 }, accepted, [60_000, 60_000]],
  ['a release without open requests is watched only for its sample', instant, { perSecond: 4 }, accepted, [0, 15_000]],
  [
    'one request that hangs extends the watch, but fails nothing',
    oneHangs,
    {},
    /^1 .* complete response.* was accepted/,
    [60_000, 90_000],
  ],
  [
    'the watch ends when the one open request does',
    { ...oneHangs, takesMs: 22_000 },
    { perSecond: 4 },
    accepted,
    [25_000, 35_000],
  ],
  [
    'a request that hangs holds a canary, which then does not pass',
    oneHangs,
    canary,
    /^CANARY_INCONCLUSIVE: 1 request is still waiting/,
    [90_000, 210_000],
  ],
  ['a canary without open requests passes on time', instant, canary, /^CANARY_PASSED/, [30_000, 30_000]],
] as const)
  test(name, () => {
    for (let seed = 0; seed < 20; seed++) {
      const { outcome, tookMs } = deploy(seed, instant, next, { perSecond: 1.25, ...options });
      assert.match(outcome, expected, `seed ${seed}, after ${tookMs} ms: ${outcome}`);
      assert.ok(tookMs >= msMin && tookMs <= msMax, `seed ${seed} took ${tookMs} ms`);
    }
  });
