import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { planReplicas, type Decision, type Situation } from './plan.ts';

const policy = { min: 2, max: 50, cpuPercent: 60, memoryPercent: 0, requestsPerSecond: 0, windowMs: 300_000 };

/** One evaluation, after a window without load. */
function decide(replicas: number, average: number, more: Partial<Situation> = {}): Decision {
  const metrics = [{ name: 'cpu', target: 60, total: average * replicas } as const];
  const history = [{ atMs: 3595_000, replicas, needed: 0 }];
  return planReplicas({ policy, replicas, metrics, mayShrink: true, history, ...more }, 3600_000);
}

/** The count after each evaluation, 5 seconds apart. A load is the sum over all replicas, or undefined while it is unknown. */
function follow(start: number, loads: readonly (number | undefined)[]): number[] {
  let state: Pick<Decision, 'replicas' | 'history'> = { replicas: start, history: [] };
  return loads.map((total, at) => {
    const metrics = [{ name: 'cpu', target: 60, total: total ?? 0 } as const];
    state = planReplicas({ ...state, policy, metrics, mayShrink: total !== undefined }, at * 5000);
    return state.replicas;
  });
}

const times = <T>(count: number, value: T): T[] => Array<T>(count).fill(value);

it('wants ceil(replicas × measured / target), between min and max', () => {
  assert.deepEqual(
    [decide(4, 120), decide(4, 91), decide(8, 30), decide(8, 0), decide(40, 120)].map(({ replicas }) => replicas),
    [8, 7, 4, 2, 50],
  );
  assert.equal(decide(4, 120).reason, 'cpu was 120% per replica, and the target is 60%');
  assert.deepEqual([decide(40, 120).exceedsMax, decide(25, 120).exceedsMax], [true, false]);
});

it('ignores a deviation of up to 10%', () => {
  assert.deepEqual(
    [53.9, 54, 66, 66.1].map((average) => decide(40, average).replicas),
    [36, 40, 40, 45],
  );
});

it('follows the metric that needs the most replicas', () => {
  const metrics = [
    { name: 'cpu', target: 60, total: 60 },
    { name: 'rps', target: 0.1, total: 0.1 + 0.2 + 0.3 },
  ] as const;
  const { replicas, reason } = decide(3, 0, { metrics });
  assert.deepEqual([replicas, reason], [6, 'rps was 0.2 per replica, and the target is 0.1']);
});

it('grows by at most 4 replicas or 100% in 15 seconds', () => {
  assert.deepEqual(follow(2, times(10, 6000)), [6, 6, 6, 12, 12, 12, 24, 24, 24, 48]);
});

it('scales down to the highest result of the last five minutes', () => {
  const counts = follow(10, [600, ...times(9, 0), 300, ...times(70, 0)]);
  assert.deepEqual(counts, [...times(60, 10), ...times(10, 5), ...times(11, 2)]);
});

it('says when the window has kept it from scaling down further', () => {
  const { reason } = decide(8, 0, { history: [{ atMs: 3590_000, replicas: 8, needed: 5 }] });
  assert.equal(reason, 'cpu was 0% per replica, and the target is 60%; it needed 5 a little earlier');
});

it('waits for a whole window after a start, and after missing data', () => {
  assert.equal(follow(10, times(61, 0)).indexOf(2), 60);
  assert.equal(follow(10, [...times(50, 0), ...times(100, undefined), ...times(61, 0)]).indexOf(2), 209);
});

it('scales up on partial data, and moves into the range without any', () => {
  assert.equal(decide(4, 120, { mayShrink: false }).replicas, 8);
  assert.deepEqual([follow(1, [undefined]), follow(70, [undefined])], [[2], [50]]);
});

it('keeps its history when the clock is set back', () => {
  const { replicas, history } = decide(8, 0, { history: [{ atMs: 1e12, replicas: 8, needed: 8 }] });
  assert.deepEqual([replicas, history[0]?.atMs], [8, 3600_000]);
});

it('waits for a whole window after the clock is set forward', () => {
  assert.equal(decide(8, 0, { history: [{ atMs: 0, replicas: 8, needed: 8 }] }).replicas, 8);
});

it('keeps to its rate and its range on absurd loads', () => {
  assert.deepEqual([follow(2, [1e18]), follow(40, [Infinity]), decide(8, -1e18).replicas], [[6], [50], 2]);
});

it('never reverses a scale-up within the window, and settles on a constant load', async () => {
  const load = fc.integer({ min: 0, max: 4000 });
  await fc.assert(
    fc.property(fc.array(load, { maxLength: 150, size: 'max' }), load, (noise, last) => {
      const counts = [2, ...follow(2, [...noise, ...times(100, last)])];
      let grownAt = -Infinity;
      for (const [at, count] of counts.entries()) {
        if (count > (counts[at - 1] ?? count)) grownAt = at;
        if (count < (counts[at - 1] ?? count)) assert.ok(at - grownAt >= 60);
      }
      assert.equal(new Set(counts.slice(-20)).size, 1);
    }),
    { seed: 1, numRuns: 50 },
  );
});
