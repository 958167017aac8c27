import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withDefaults } from '../../client/defaults.ts';
import { adviseAsListed } from './listed-advice.ts';

const fact = 'volume data is on h1, which is down';
const message = `${fact}; bring it back, or give up the data with \`tsctl volume forget data h1\``;
const down = (object: string, isHostUp: boolean) =>
  withDefaults('OpenProblem', { kind: 'node-down', object, isHostUp });

test('data is not given up before the list has its node', () => {
  assert.equal(adviseAsListed([down('h10', false)], message), `${fact}; see \`tsctl status\``);
});

test('another host that answers does not change the advice', () => {
  assert.equal(adviseAsListed([down('h10', true), down('h1', false)], message), message);
});
