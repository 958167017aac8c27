import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NetworkIndex } from '../network-index.ts';
import { testState, testTask } from '../testing/policies.ts';
import { judgeConnection, judgeLostEndpoint, type Connection } from './plan.ts';

const idle: Connection = { silentMs: 60_000, unreadBytes: 0, unsentBytes: 0, isAccepted: false };

test('a connection that still receives is not ended, whatever is said about its task', () => {
  assert.equal(judgeConnection({ ...idle, silentMs: 200 }, {}), 'wait');
  assert.equal(judgeConnection(idle, {}), 'end');
});

test('unread data delays the end, unless the program waits to send', () => {
  assert.equal(judgeConnection({ ...idle, unreadBytes: 1 }, {}), 'wait');
  assert.equal(judgeConnection({ ...idle, unreadBytes: 1, unsentBytes: 1 }, {}), 'end');
});

test('at a reused address, only a connection that has been silent since before the reuse ends', () => {
  assert.equal(judgeConnection(idle, { reusedForMs: 59_000 }), 'end');
  for (const reusedForMs of [59_990, 61_000]) assert.equal(judgeConnection(idle, { reusedForMs }), 'keep');
});

test('no task is gone when all nodes of its service are lost at once', () => {
  const tasks = [1, 2].map((host) => ({ ...testTask('db', { host, number: 10 + host }), ready: false }));
  const index = new NetworkIndex('net1', testState('net1', [...tasks, testTask('web', { host: 3, number: 20 })]));
  for (const task of tasks) assert.equal(judgeLostEndpoint(task, index), undefined);
});
