import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AlertHistory, isFailing, lastMsOf, sinceMsOf } from './alert-history.ts';
import { covered, suggest, type Check, type Verdict } from './check.ts';

const ok: Verdict = { state: 'ok', cause: '' };
const check: Check = { kind: 'domain-failing', subjects: () => [], affected: () => [], judge: () => ok };

function failing(isCritical: boolean): Verdict {
  return { state: 'failing', description: { object: '', title: '', cause: '', remedy: suggest('status'), isCritical } };
}

test('a fault keeps its start when its severity changes, and its end is remembered for as long as the check asks', () => {
  const [history, keeping] = [new AlertHistory(), { ...check, historyMs: 100 }];
  const periods = () => history.periodsOf(check.kind, 's');
  const changes = [failing(false), failing(false), failing(true)].map((one, at) =>
    history.record(keeping, 's', one, at),
  );
  assert.deepEqual([changes, sinceMsOf(periods(), isFailing)], [[true, false, true], 0]);
  history.record(keeping, 's', ok, 10);
  assert.deepEqual([sinceMsOf(periods(), isFailing), lastMsOf(periods(), isFailing, 50)], [undefined, 10]);
  assert.deepEqual(history.watched(check.kind), []);
  history.record(keeping, 's', ok, 110);
  assert.deepEqual(periods(), []);
});

test('a healthy or removed subject costs no memory, and a flapping one a limited amount', () => {
  const history = new AlertHistory();
  for (let at = 0; at < 1000; at += 1) history.record(check, 's', at % 2 === 0 ? covered : failing(false), at);
  assert.deepEqual([history.watched(check.kind), history.periodsOf(check.kind, 's').length < 50], [['s'], true]);
  for (const end of [ok, { state: 'removed', cause: '' } as const]) {
    history.record(check, 's', covered, 1000);
    history.record(check, 's', end, 1001);
    assert.deepEqual(history.periodsOf(check.kind, 's'), []);
  }
});
