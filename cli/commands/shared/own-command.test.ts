import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandOf, suggest, type Remedy } from '../../../proto/model/health/remedy.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { suggests } from './problems.ts';

for (const isOld of [false, true])
  test(`a command recognizes itself in an entry of ${isOld ? 'older' : 'current'} managers`, () => {
    const isOwn = (name: string, remedy: Remedy): boolean =>
      suggests(
        decode('OpenProblem', encode('OpenProblem', { command: commandOf(remedy), ...(!isOld && { remedy }) })),
        name,
      );
    assert.equal(isOwn('doctor', suggest('doctor')), true);
    assert.equal(isOwn('doctor', suggest('doctor', 'vm2')), true);
    assert.equal(isOwn('doctor', suggest('node ls')), false);
    assert.equal(isOwn('backup ls', suggest('backup ls')), true);
    assert.equal(isOwn('backup ls', suggest('backup ls', 'run1')), false);
  });
