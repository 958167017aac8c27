import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withDefaults } from '../../client/defaults.ts';
import { adviseAsListed } from './listed-advice.ts';

const fact = 'volume data is on h1, which is down';
const waiting = { fact, downIds: ['h1'], hasBackup: true };
const down = (nodeId: string, isHostUp: boolean) =>
  withDefaults('OpenProblem', { id: `node-down/${nodeId}`, kind: 'node-down', isHostUp });

test('data is not given up before the list has its node', () => {
  assert.equal(adviseAsListed([down('h10', false)], waiting), `${fact}; see \`tsctl status\``);
});

test('another host that answers does not change the advice', () => {
  assert.equal(adviseAsListed([down('h10', true), down('h1', false)], waiting), undefined);
});

test('an unreadable repository changes the advice only for data that is in a backup', () => {
  const entries = [withDefaults('OpenProblem', { kind: 'backup-unreachable' })];
  const missing = { fact: 'volume data is missing on h1', downIds: [], hasBackup: true };
  assert.equal(adviseAsListed(entries, missing), `${missing.fact}; no restore works until the backups can be reached`);
  assert.equal(adviseAsListed(entries, { ...missing, hasBackup: false }), undefined);
});
