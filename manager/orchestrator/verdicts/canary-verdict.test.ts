import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom } from '../../../proto/base/index.ts';
import { judgeCanary } from './canary-verdict.ts';

/** Errors and requests of the new version, then of the previous one. */
function stateOf([a, b, c, d]: readonly [number, number, number, number], isOver: boolean): string | undefined {
  return judgeCanary({ errors: a, requests: b }, { errors: c, requests: d }, { isOver, percent: 10 })?.state;
}

test('a canary fails as soon as it is clearly worse', () => {
  assert.equal(stateOf([5, 5, 0, 45], false), 'CANARY_FAILED');
  assert.equal(stateOf([30, 3000, 27, 27_000], false), 'CANARY_FAILED');
  assert.equal(stateOf([4, 4, 0, 36], false), undefined);
});

test('a canary says whether its requests have failed or hang', () => {
  const messageOf = (unanswered: number): string =>
    judgeCanary({ requests: 20, errors: 10, unanswered }, { requests: 99, errors: 0 }, { isOver: false, percent: 10 })
      ?.message ?? '';
  assert.match(messageOf(0), /^10 of 20 requests \(50.0%\) failed on the new version/);
  assert.match(messageOf(4), /\) failed or got no response on the new version/);
  assert.match(messageOf(10), /\) got no response on the new version/);
});

test('a canary passes only at its end, with 20 requests for each version', () => {
  assert.equal(stateOf([0, 1000, 0, 9000], false), undefined);
  assert.equal(stateOf([0, 20, 0, 20], true), 'CANARY_PASSED');
  assert.equal(stateOf([0, 19, 0, 171], true), 'CANARY_INCONCLUSIVE');
  assert.equal(stateOf([30, 30, 0, 0], true), 'CANARY_INCONCLUSIVE');
  assert.equal(stateOf([0, 0, 0, 0], true), 'CANARY_INCONCLUSIVE');
});

test('a canary that the proxies could not reach fails, unless clients stick to the old tasks', () => {
  assert.equal(stateOf([2, 24, 0, 976], true), 'CANARY_FAILED');
  assert.equal(stateOf([0, 25, 0, 975], true), 'CANARY_PASSED');
  const sticky = judgeCanary({ errors: 0, requests: 0 }, { errors: 0, requests: 1000 }, { isOver: true, percent: 0 });
  assert.equal(sticky?.state, 'CANARY_INCONCLUSIVE');
});

test('errors that the previous version has too do not fail a canary', () => {
  assert.equal(stateOf([100, 100, 900, 900], true), 'CANARY_PASSED');
  assert.equal(stateOf([12, 100, 90, 900], true), 'CANARY_PASSED');
  assert.equal(stateOf([50, 1000, 8000, 9000], true), 'CANARY_PASSED');
});

test('with 60 looks, at most 1 of 1,000 equal versions are rolled back', () => {
  const random = createRandom(1);
  const isRolledBack = (): boolean => {
    const [canary, previous] = [0, 0].map(() => ({ requests: 0, errors: 0 }));
    assert.ok(canary && previous);
    for (let request = 1; request <= 6000; request++) {
      const counts = request % 10 === 0 ? canary : previous;
      counts.requests += 1;
      counts.errors += Number(random() < 0.02);
      if (request % 100 === 0 && judgeCanary(canary, previous, { isOver: false, percent: 10 }) !== undefined)
        return true;
    }
    return false;
  };
  const count = Array.from({ length: 1000 }, isRolledBack).filter(Boolean).length;
  assert.ok(count <= 1, `${count} of 1000`);
});
