import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notUpgraded } from '../../../proto/model/cluster/upgrade-state.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { describeFinished, outcomeOf } from './upgrade-outcome.ts';

/** Each word is a node: `old`, `new` with a finished upgrade, `reversible`, `trial`, or `down` with a reversible upgrade. */
function nodesOf(words: string) {
  return words.split(' ').map((word) => {
    const upgrade = { old: [], new: [], down: ['upgrade-reversible'] }[word] ?? [`upgrade-${word}`];
    const description = { hostname: word, version: word === 'old' ? '0.4.0' : '0.5.0', capabilities: upgrade };
    return decode('Node', encode('Node', { description, status: { state: word === 'down' ? 'DOWN' : 'READY' } }));
  });
}

for (const [name, before, after, flags, expected] of [
  ['a whole upgrade', 'old old', 'reversible reversible', {}, 'finish'],
  ['an upgrade of a named host', 'old old', 'reversible old', {}, 'finish'],
  ['a resumed upgrade', 'reversible old', 'reversible reversible', {}, 'finish'],
  ['a rerun after the last host', 'reversible new', 'reversible new', {}, 'finish'],
  ['the repair of one host', 'reversible down old', 'reversible reversible old', {}, 'wait'],
  ['the repair of a host that never started', 'old old', 'reversible old', { wasUnfinished: true }, 'wait'],
  ['an upgrade beside a host that is down', 'down old', 'down reversible', {}, 'wait'],
  ['a trial', 'old old', 'trial trial', { isTrial: true }, 'wait'],
  ['a trial that is resumed without its flag', 'trial old', 'trial reversible', {}, 'wait'],
  ['a trial of a release that cannot be rolled back', 'old old', 'new new', { isTrial: true }, 'no trial'],
] as const) {
  test(`${name}: ${expected}`, () => {
    const run = { before: nodesOf(before), after: nodesOf(after), wasUnfinished: false, isTrial: false, ...flags };
    assert.equal(outcomeOf(run), expected);
  });
}

test('an upgrade is called finished only if it has reached every node', () => {
  assert.deepEqual(['trial old', 'trial new', 'old new'].map(nodesOf).map(notUpgraded), [['old'], [], []]);
  assert.equal(describeFinished(nodesOf('reversible old')), 'Not upgraded: old.');
  assert.equal(describeFinished(nodesOf('reversible new')), 'The upgrade is finished.');
});
