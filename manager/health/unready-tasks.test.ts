import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startWithNodes } from '../notifications/testing/nodes.ts';

const running = { state: 'RUNNING', containerId: '0123456789abcdef', goodSinceMs: 1 } as const;
const task = { id: 't', serviceId: 's', serviceName: 'db', slot: 1, nodeId: 'a', desiredState: 'RUNNING' } as const;

for (const [mode, condition, causes] of [
  ['REPLICATED_JOB', 'RESTART_ANY', []],
  ['REPLICATED', 'RESTART_NONE', []],
  ['REPLICATED', 'RESTART_ANY', ['its container is stopping']],
] as const)
  test(`no health check is blamed while the exit code of a ${mode} task with ${condition} is awaited`, async (t) => {
    const notified = await startWithNodes(t);
    await notified.store.update((tx) => {
      tx.create('SERVICE', { id: 's', spec: { name: 'db', mode, replicas: 1 } });
      tx.create('TASK', { ...task, spec: { restart: { condition } }, status: running });
    });
    await notified.clock.advance(15_000);
    assert.deepEqual(
      notified.problems().map(({ cause }) => cause),
      causes,
    );
  });
