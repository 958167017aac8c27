import assert from 'node:assert/strict';
import { it } from 'node:test';
import { withDefaults } from '../../rpc/index.ts';
import type { Node } from '../objects.ts';
import { isSick, shouldEvacuate } from './conditions.ts';

function nodeWith(kinds: readonly string[], state: 'READY' | 'DOWN' = 'READY'): Node {
  const conditions = kinds.map((kind) => ({ kind, params: { error: 'it failed' } }));
  return withDefaults('Node', { description: { conditions }, status: { state } });
}

it('neither a dead manager nor a condition of a later release makes a node sick', () => {
  assert.equal(isSick(nodeWith(['manager-down', 'of-a-later-release'])), false);
  assert.equal(isSick(nodeWith(['manager-down', 'runtime-broken'])), true);
});

it('visitors stay on a node whose broken or slow parts they do not need', () => {
  for (const kind of ['pool-unwritable', 'socket-dead', 'test-inconclusive', 'manager-down'])
    assert.equal(shouldEvacuate(nodeWith([kind]), [nodeWith([])]), false, kind);
});

it('work leaves a sick node only if a healthy one is up', () => {
  const sick = nodeWith(['runtime-broken']);
  assert.equal(shouldEvacuate(sick, [sick, nodeWith([])]), true);
  assert.equal(shouldEvacuate(sick, [sick, nodeWith(['runtime-broken']), nodeWith(['disk-unwritable'])]), false);
  assert.equal(shouldEvacuate(sick, [sick, nodeWith([], 'DOWN')]), false);
  assert.equal(shouldEvacuate(nodeWith([]), [nodeWith([])]), false);
});
