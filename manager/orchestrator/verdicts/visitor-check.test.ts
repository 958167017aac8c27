import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, systemClock, type Random } from '../../../proto/base/index.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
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
  /** The share of the requests that the new release answers with a 5xx status, and for how long it does. */
  readonly errors?: { readonly share: number; readonly forMs?: number };
  /** The site's requests in a minute, if they are not random. */
  readonly perMinute?: number;
  /** Whether the previous release is too new to have had a request. */
  readonly isFirstUpdate?: boolean;
}

function poisson(random: Random, mean: number): number {
  let count = 0;
  for (let sum = -Math.log(1 - random()); sum < mean; sum -= Math.log(1 - random())) count++;
  return count;
}

/** Replaces the only task of a site that has 40 to 240 requests a minute, in bursts. */
function deploy(seed: number, release: Release): { cause: string | undefined; warning: string | undefined } {
  const { brokenShare, rise, scanner = 0, knowsRequests = true, wasDown = false } = release;
  const random = createRandom(seed);
  const perReport = ((release.perMinute ?? 40 + 200 * random()) * reportPeriodMs) / 60_000;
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
    const { share = 0, forMs = Infinity } = release.errors ?? {};
    const failing = taskId === 'new' && nowMs <= deployMs + forMs ? share : 0;
    const served = draw(1 - missingShare - invalidShare - broken - failing);
    const errors = failing > 0 ? draw(failing) : 0;
    const counts = {
      requests: served + rejected + errors,
      errors,
      rejected,
      ...(knowsRequests && { rejectedKnown: known }),
    };
    const responses = [0, served, 0, rejected, errors];
    const stats = { serviceId: 'web', service: 'web', responses, latencies: [], tasks: { [taskId]: counts } };
    requests.observe({ requests: [stats] });
  };
  while (nowMs < deployMs) report('old', release.isFirstUpdate ? 0 : 1, 0, 0);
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
    const check = visitorCheck(
      slots,
      context,
      () => deployMs + startMs,
      () => false,
    );
    const found = check(task);
    if (found === undefined || found.isFinal) return { cause: found?.cause, warning: check.warning };
  }
  return assert.fail(`seed ${seed} has no verdict`);
}

function failedSeeds(release: Release, count = seeds): number[] {
  return Array.from({ length: count }, (_, seed) => seed).filter((seed) => deploy(seed, release).cause !== undefined);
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
      failed.filter((seed) => deploy(seed, { ...release, knowsRequests: false }).cause === undefined),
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

const quiet = { brokenShare: 0, rise: 1 };

// On the quietest site, the errors can by chance all fall into the first seconds, as those of a start do.
for (const [perMinute, failedMin, silentMax] of [
  [60, 97, 0],
  [20, 85, 0],
  [10, 50, 1],
] as const)
  test(`a release that fails a quarter of ${perMinute} requests a minute fails or gets a warning`, (t) => {
    const results = Array.from({ length: 100 }, (_, seed) =>
      deploy(seed, { ...quiet, perMinute, errors: { share: 0.25 } }),
    );
    const failed = results.filter(({ cause }) => /failed on the new version/.test(cause ?? '')).length;
    const silent = results.filter(({ cause, warning }) => (cause ?? warning) === undefined).length;
    t.diagnostic(`${failed} of 100 failed, and ${silent} passed without a warning`);
    assert.ok(failed >= failedMin && silent <= silentMax, `${failed} failed, and ${silent} passed without a warning`);
  });

for (const perMinute of [10, 60, 600])
  test(`errors while the app starts fail no release with ${perMinute} requests a minute`, () => {
    assert.deepEqual(failedSeeds({ ...quiet, perMinute, errors: { share: 0.8, forMs: 20_000 } }, 100), []);
  });

test('a few good responses by chance do not end the watch of a release that fails half of its requests', () => {
  assert.equal(failedSeeds({ ...quiet, perMinute: 60, errors: { share: 0.55 } }).length, seeds);
});

test('an update just after the first deploy fails for lasting errors, and passes without them', () => {
  const early = { ...quiet, perMinute: 120, isFirstUpdate: true };
  assert.ok(failedSeeds({ ...early, errors: { share: 0.5 } }, 20).length >= 19);
  assert.deepEqual(failedSeeds(early, 20), []);
});

test('a release that got too few requests for a comparison says so', () => {
  for (let seed = 0; seed < 20; seed++) {
    const { cause, warning = '' } = deploy(seed, { ...quiet, perMinute: 10 });
    assert.equal(cause, undefined);
    assert.match(warning, /the requests were too few to compare the versions: \d+ to the new one/);
  }
});
