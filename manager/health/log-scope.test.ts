import assert from 'node:assert/strict';
import { test } from 'node:test';
import { suggest } from '../../proto/model/health/remedy.ts';
import { createMemoryStore, type View } from '../store/index.ts';
import { logScopeOf } from './log-scope.ts';

const nowMs = 3_600_000;
const specOf = (image: string) => ({ container: { image } });

/** A service in the middle of an update from `v1` to `v3`, after `v2` has crashed. */
async function start(): Promise<View> {
  const store = createMemoryStore();
  const running = { state: 'RUNNING', healthy: true, goodSinceMs: 1 } as const;
  const tasks = [
    ['old', 1, running],
    ['long-gone', 1, { state: 'FAILED', goodSinceMs: 1, atMs: nowMs - 600_000 }],
    ['crashed-release', 2, { state: 'FAILED', atMs: nowMs + 1000 }],
    ['new', 3, running],
    ['new-failed', 3, { state: 'FAILED', atMs: nowMs }],
  ] as const;
  await store.update((tx) => {
    tx.create('SERVICE', { id: 'web', spec: { name: 'web', task: specOf('v3') } });
    for (const [id, specVersion, status] of tasks) {
      const spec = specOf(`v${specVersion}`);
      tx.create('TASK', { id, serviceId: 'web', specVersion, spec, desiredState: 'RUNNING', status });
    }
  });
  return store.view();
}

test("a service's entry covers the releases that serve, and only the suspect tasks if it names any", async () => {
  const view = await start();
  const tasksOf = (...suspectTaskIds: string[]): string[] | undefined =>
    logScopeOf(view, { logSource: 'web', suspectTaskIds }, nowMs)?.taskIds.toSorted();
  assert.deepEqual(tasksOf(), ['new', 'new-failed', 'old']);
  assert.deepEqual(tasksOf('new', 'crashed-release'), ['new']);
});

test("a task's entry leaves out what the task logged long before its fault, unless it never worked", async () => {
  const view = await start();
  assert.deepEqual(
    ['old', 'long-gone', 'crashed-release'].map((logSource) => logScopeOf(view, { logSource }, nowMs)?.sinceMs),
    [nowMs - 300_000, nowMs - 900_000, 0],
  );
});

test("a service's entry for a hang leaves out what was logged before the entry began", async () => {
  const view = await start();
  const insteadOfLog = suggest('network trace');
  assert.equal(logScopeOf(view, { logSource: 'web', insteadOfLog }, nowMs)?.sinceMs, nowMs);
  assert.equal(logScopeOf(view, { logSource: 'web' }, nowMs)?.sinceMs, nowMs - 60_000);
});
