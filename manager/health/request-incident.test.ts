import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, systemClock } from '../../proto/base/index.ts';
import { RequestHistory } from '../routes/index.ts';
import {
  errors,
  findIncident,
  hasStopped,
  isOver,
  slowResponses,
  type Incident,
  type Symptom,
} from './request-incident.ts';

/** A site with random visitors. A bad request gets a 500 and takes 2 s, and any other takes 10 ms. */
function start(symptom: Symptom, seed: number) {
  const random = createRandom(seed);
  let [nowMs, endedAtMs] = [1e12, 0];
  const history = new RequestHistory({ ...systemClock, now: () => nowMs });
  let incident: Incident | undefined;
  /** Returns each change of the verdict, with the seconds after which it came. */
  return (seconds: number, perSecond: number, badShare: number): [string, number][] => {
    const changes: [string, number][] = [];
    for (let at = 5; at <= seconds; at += 5) {
      const requests = Math.floor(5 * perSecond + random());
      const bad = Array.from({ length: requests }).filter(() => random() < badShare).length;
      const latencies = Array.from({ length: 19 }, (_, bucket) =>
        bucket === 5 ? requests - bad : bucket === 14 ? bad : 0,
      );
      const stats = {
        serviceId: 'web',
        service: 'web',
        responses: [0, requests - bad, 0, 0, bad],
        latencies,
        tasks: {},
      };
      nowMs += 5000;
      history.observe({ requests: [stats] });
      if (bad === 0 && incident === undefined) continue;
      const buckets = history.buckets('web');
      const found = incident ?? findIncident(buckets, symptom, endedAtMs, nowMs);
      const next = found && !isOver(buckets, symptom, found, nowMs) ? found : undefined;
      if (found !== next) endedAtMs = nowMs;
      if (next !== incident) changes.push([next ? 'starts' : 'ends', at]);
      incident = next;
    }
    return changes;
  };
}

function expectOnly(changes: readonly [string, number][], change: string, withinSeconds: number): void {
  assert.ok(changes.length === 1 && changes[0]?.[0] === change && changes[0][1] <= withinSeconds, changes.join(' '));
}

test('a fifth of the requests failing starts one incident, which lasts until they stop', () => {
  for (const [perSecond, startSeconds, endSeconds] of [
    [10, 30, 70],
    [1, 120, 90],
    [0.1, 1500, 600],
  ] as const)
    for (const seed of [1, 2, 3]) {
      const run = start(errors, seed);
      expectOnly(run(2400, perSecond, 0.2), 'starts', startSeconds);
      expectOnly(run(900, perSecond, 0), 'ends', endSeconds);
    }
});

test('fewer errors are an incident only if the past had clearly fewer still', () => {
  const [clean, flaky] = [start(errors, 1), start(errors, 1)];
  assert.deepEqual([clean(600, 20, 0.001), flaky(2400, 20, 0.04)], [[], []]);
  expectOnly(clean(1800, 20, 0.04), 'starts', 60);
  expectOnly(clean(300, 20, 0.001), 'ends', 70);
});

test('stray errors on a quiet site, and short bursts on a busy one, are no incident', () => {
  const [quiet, busy] = [start(errors, 1), start(errors, 1)];
  for (let round = 0; round < 6; round += 1) {
    assert.deepEqual([quiet(600, 0.01, 0), quiet(5, 0.2, 1)], [[], []]);
    assert.deepEqual([busy(420, 10, 0.002), busy(15, 10, 1)], [[], []]);
  }
});

test('slow responses are an incident only for a service that was fast', () => {
  const [fast, slow, polled] = [1, 2, 3].map((seed) => start(slowResponses, seed));
  assert.ok(fast && slow && polled);
  assert.deepEqual([fast(600, 10, 0.01), slow(1200, 10, 1)], [[], []]);
  expectOnly(fast(1800, 10, 0.4), 'starts', 30);
  expectOnly(fast(300, 10, 0.01), 'ends', 70);
  // At night, only the long polls are left.
  assert.deepEqual([polled(1200, 10, 0.1), polled(600, 1, 1)], [[], []]);
});

test('a fault that eases has not stopped, but one that ends has', () => {
  let nowMs = 1e12;
  const history = new RequestHistory({ ...systemClock, now: () => nowMs });
  const serve = (reports: number, bad: number): void => {
    for (let index = 0; index < reports; index++) {
      nowMs += 5000;
      const responses = [0, 500 - bad, 0, 0, bad];
      history.observe({ requests: [{ serviceId: 'web', service: 'web', responses, latencies: [], tasks: {} }] });
    }
  };
  serve(120, 0);
  serve(7, 225);
  const incident = findIncident(history.buckets('web'), errors, 0, nowMs) ?? assert.fail();
  serve(12, 25);
  assert.equal(hasStopped(history.buckets('web'), incident), false);
  serve(12, 0);
  assert.equal(hasStopped(history.buckets('web'), incident), true);
});
