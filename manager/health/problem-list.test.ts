import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { startWithNodes } from '../notifications/testing/nodes.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { ProblemList } from './problem-list.ts';
import { bindFilling } from './risks/space.ts';

test('the disk of a bind mount is listed only for the stacks that have a bind mount on its node', async (t) => {
  const { store } = await startWithNodes(t);
  await store.update((tx) => {
    for (const type of ['BIND', 'VOLUME'] as const) {
      const task = { container: { mounts: [{ type, source: '/srv/pg', target: '/data' }] } };
      tx.create('SERVICE', { id: type, spec: { name: type, labels: { [stackLabel]: type }, task } });
      tx.create('TASK', { id: type, serviceId: type, nodeId: 'a', spec: task, status: { state: 'RUNNING' } });
    }
  });
  const [view, check, list] = [store.view(), bindFilling(), new ProblemList()];
  const stats = { bindPath: '/srv/pg', bindBytes: 100, bindTotalBytes: 100 };
  check.observeStats?.(view, decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })), 0);
  list.record(view, { id: 'bind-filling/a', check, verdict: check.judge(view, 'a', { nowMs: 0, isOpen: false }) }, 0);
  const counts = ['', 'BIND', 'VOLUME'].map((stack) => list.list(view, [check], { stack, nowMs: 0 }).problems.length);
  assert.deepEqual(counts, [1, 1, 0]);
});
