import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { referenceOf, referencePath, topics } from '../e2e/compose-keys/topics.ts';

test('the Compose reference is current (run `npm run docs`)', () => {
  assert.equal(readFileSync(referencePath, 'utf8'), referenceOf(topics));
});

test('the Compose reference cannot call a key honoured that no check proves', () => {
  const others = topics.filter(({ stack }) => stack !== 'storage');
  assert.throws(() => referenceOf(others), /no check.*services\.\*\.shm_size/);
  const withoutAssertion = { stack: 'storage', checks: { idle: { service: { shm_size: '1m' } } } };
  assert.throws(() => referenceOf([...others, withoutAssertion]), /services\.\*\.shm_size/);
});
