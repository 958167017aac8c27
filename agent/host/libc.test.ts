import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { checked, libc } from './libc.ts';

test("a failed call keeps its errno when Node's own calls fail before it is read", () => {
  const result = libc.func('int close(int descriptor)')(-1);
  assert.equal(existsSync('/no such file'), false);
  assert.throws(() => checked(result, 'close'), { errno: 'EBADF' });
});
