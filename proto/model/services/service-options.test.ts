import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkLabels, errorsOf } from '../labels/check.ts';
import { behaviorLabel, optionsOf } from './service-options.ts';

test('only the label selects the behavior of Compose', () => {
  assert.equal(optionsOf({ labels: { [behaviorLabel]: 'compose' } }).compose, true);
  assert.equal(optionsOf({ labels: { [behaviorLabel]: 'swarm' } }).compose, false);
  assert.equal(optionsOf({ labels: { 'com.docker.stack.namespace': 'shop' } }).compose, false);
  assert.deepEqual(errorsOf(checkLabels('service', { [behaviorLabel]: 'swarm' })), []);
  assert.match(errorsOf(checkLabels('service', { [behaviorLabel]: 'docker' })).join(), /"compose" or "swarm"/);
});

test('frozen labels are parsed once, and labels that can change are parsed every time', () => {
  const labels = { [behaviorLabel]: 'compose' };
  const frozen = Object.freeze({ ...labels });
  assert.equal(optionsOf({ labels: frozen }), optionsOf({ labels: frozen }));
  assert.equal(optionsOf({ labels }).compose, true);
  Object.assign(labels, { [behaviorLabel]: 'swarm' });
  assert.equal(optionsOf({ labels }).compose, false);
});
