import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newContainerId } from './container-id.ts';

test('a short ID is never only digits', () => {
  const ids = ['276018222432'.padEnd(64, 'a'), '27601822243f'.padEnd(64, '0')];
  const draws = ids.map((id) => Buffer.from(id, 'hex'));
  assert.equal(
    newContainerId(() => draws.shift() ?? assert.fail()),
    ids[1],
  );
});
