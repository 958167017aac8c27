import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, systemClock, type Random } from '../../proto/base/index.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { RequestTally } from './request-tally.ts';
import { visitorCheck } from './visitor-check.ts';

const seeds = 300;
const deployMs = 300_000;
const startMs = 90_000;

interface Release {
  /** The share of the visitors' requests that only the new release rejects. */
  readonly brokenShare: number;
  /** The factor by which the traffic changes when the deploy begins. */
  readonly rise: number;
  /** The rate of a scanner that begins with the deploy, as a multiple of the visitors' earlier rate. */
  readonly scanner?: number;
  /** Whether the previous release answered every request, the scanner's included, with a 5xx status. */
  readonly wasDown?: boolean;
  /** Whether the proxy reports `rejectedKnown`. */
  readonly knowsRequests?: boolean;
}

function poisson(random: Random, mean: number): number {
  let count = 0;
  for (let sum = -Math.log(1 - random()); sum < mean; sum -= Math.log(1 - random())) count++;
  return count;
}

/** Replaces the only task of a site that has 40 to 240 requests a minute, in bursts. Returns the cause if the release fails. */
function deploy(seed: number, release: Release): string | undefined {
  const { brokenShare, rise, scanner = 0, knowsRequests = true, wasDown = false } = release;
  const random = createRandom(seed);
  const perReport = ((40 + 200 * random()) * reportPeriodMs) / 60_000;
  // Every release answers 404 for missing pages, and 400 for a few invalid requests of a known kind.
  const [missingShare, invalidShare] = [0.1 * random(), 0.03 * random()];
  let nowMs = 0;
  let burst = 1;
  const requests = new RequestTally({ ...systemClock, now: () => nowMs });
  const report = (taskId: string, factor: number, broken: number, scans: number): void => {
    nowMs += reportPeriodMs;
    if (random() < 0.3) burst = 0.25 + 1.5 * random();
    const draw = (share: number): number => poisson(random, perReport * burst * factor * share);
    const known = draw(invalidShare + broken);
    const rejected = known + draw(missingShare) + poisson(random, perReport * scans);
    const served = draw(1 - missingShare - invalidShare - broken);
    const counts = { requests: served + rejected, errors: 0, rejected, ...(knowsRequests && { rejectedKnown: known }) };
    const responses = [0, served, 0, rejected, 0];
    const stats = { serviceId: 'web', service: 'web', responses, latencies: [], tasks: { [taskId]: counts } };
    requests.observe({ requests: [stats] });
  };
  while (nowMs < deployMs) report('old', 1, 0, 0);
  const recent = requests.recent('web', ['old'], 0);
  const failed = Math.round(recent.requests.requests * (1 + scanner));
  const baseline = { ...recent, ...(wasDown && { requests: { requests: failed, errors: failed } }), specVersion: 2 };
  const update = { state: 'UPDATING', specVersion: 2, startedAtMs: deployMs } as const;
  const service = decode(
    'Service',
    encode('Service', { id: 'web', spec: {}, specVersion: 2, update, baseline }),
  ) as Service;
  const status = { state: 'RUNNING', healthy: true, goodSinceMs: deployMs } as const;
  const task = decode('Task', encode('Task', { id: 'new', specVersion: 2, status })) as Task;
  const slots = [{ number: 1, nodeId: '', tasks: [task], runners: [task], stopping: [], lost: [], ended: [] }];
  while (nowMs < 2 * deployMs) {
    report('new', rise, brokenShare, scanner);
    const context = { service, isDirty: () => false, requests, nowMs };
    const found = visitorCheck(
      slots,
      context,
      () => deployMs + startMs,
      () => false,
    )(task);
    if (found === undefined || found.isFinal) return found?.cause;
  }
  return assert.fail(`seed ${seed} has no verdict`);
}

function failedSeeds(release: Release, count = seeds): number[] {
  return Array.from({ length: count }, (_, seed) => seed).filter((seed) => deploy(seed, release) !== undefined);
}

// The request rates alone can fail a good release when a lull coincides with 404 responses. `failuresMax` bounds how often they do.
for (const [name, traffic, failuresMax] of [
  ['stays the same', { rise: 1 }, 1],
  ['triples', { rise: 3 }, 0],
  ['halves', { rise: 0.5 }, 0],
  ['stays the same beside a scanner', { rise: 1, scanner: 2 }, 3],
  ['triples beside a scanner', { rise: 3, scanner: 2 }, 0],
] as const)
  test(`known requests fail no good release under random traffic that ${name}`, () => {
    const release = { brokenShare: 0, ...traffic };
    const failed = failedSeeds(release);
    assert.deepEqual(
      failed.filter((seed) => deploy(seed, { ...release, knowsRequests: false }) === undefined),
      [],
    );
    assert.ok(failed.length <= failuresMax, `the seeds ${failed.join()} failed`);
  });

test('a scanner does not fail the repair of a release that was down', () => {
  assert.deepEqual(failedSeeds({ brokenShare: 0, rise: 1, scanner: 3, wasDown: true }, 50), []);
});

for (const rise of [1, 3])
  test(`a release that rejects 38% of the requests fails, at ${rise} times the earlier traffic`, (t) => {
    const caught = failedSeeds({ brokenShare: 0.38, rise }, 100).length;
    const byRates = failedSeeds({ brokenShare: 0.38, rise, knowsRequests: false }, 100).length;
    t.diagnostic(`${caught} of 100 caught, and ${byRates} by the request rates alone`);
    assert.ok(caught >= 90 && caught > byRates);
  });
