import assert from 'node:assert/strict';
import { test } from 'node:test';
import { behaviorLabel, optionsOf, problemsOfBehavior } from './service-options.ts';

test('only the label selects the behavior of Compose', () => {
  assert.equal(optionsOf({ labels: { [behaviorLabel]: 'compose' } }).compose, true);
  assert.equal(optionsOf({ labels: { [behaviorLabel]: 'swarm' } }).compose, false);
  assert.equal(optionsOf({ labels: { 'com.docker.stack.namespace': 'shop' } }).compose, false);
  assert.deepEqual(problemsOfBehavior({ labels: { [behaviorLabel]: 'swarm' } }), []);
  assert.match(problemsOfBehavior({ labels: { [behaviorLabel]: 'docker' } }).join(), /"compose" or "swarm"/);
});
