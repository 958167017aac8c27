import assert from 'node:assert/strict';
import { test } from 'node:test';
import { suggest } from '../../proto/model/health/remedy.ts';
import { startWithNodes } from '../notifications/testing/nodes.ts';
import { covered, type Check, type Verdict } from './check.ts';
import { ProblemList } from './problem-list.ts';

const ok: Verdict = { state: 'ok', cause: '' };
const checks = (['crash-loop', 'restarting'] as const).map((kind): Check => ({
  kind,
  delayMs: () => 60_000,
  subjects: () => [],
  affected: () => [],
  judge: () => ok,
}));

function failing(service: string): Verdict {
  const description = {
    object: service,
    title: '',
    cause: '',
    remedy: suggest('status'),
    serviceIds: [service],
    isCritical: true,
  };
  return { state: 'failing', description };
}

test('an incident of a service stays listed when it passes from one kind to another', async (t) => {
  const view = (await startWithNodes(t)).store.view();
  /** Lists `crash-loop/s`, records the steps at their times in seconds, and returns the IDs and start times at the last of them. */
  const listAfter = (...steps: [number, string, Verdict][]): string[] => {
    const list = new ProblemList();
    list.endPass();
    for (const [seconds, id, verdict] of [[0, 'crash-loop/s', failing('s')] as const, ...steps]) {
      const check = checks.find(({ kind }) => id.startsWith(kind)) ?? assert.fail();
      list.record(view, { id, check, verdict }, seconds * 1000);
    }
    const { problems } = list.list(view, checks, { stack: '', nowMs: (steps.at(-1)?.[0] ?? 0) * 1000 });
    return problems.map(({ id, sinceMs }) => `${id} ${sinceMs / 1000}`);
  };
  for (const end of [covered, ok]) {
    assert.deepEqual(listAfter([20, 'crash-loop/s', end], [20, 'restarting/s', failing('s')]), ['restarting/s 20']);
    assert.deepEqual(listAfter([20, 'restarting/s', failing('s')], [20, 'crash-loop/s', end]), ['restarting/s 20']);
    assert.deepEqual(listAfter([20, 'crash-loop/s', end], [20, 'restarting/other', failing('other')]), []);
    assert.deepEqual(listAfter([20, 'crash-loop/s', end], [40, 'restarting/s', failing('s')]), []);
  }
  assert.deepEqual(
    listAfter([5, 'crash-loop/s', covered], [5, 'restarting/s', failing('s')]),
    [],
    'it was never listed',
  );
  assert.deepEqual(listAfter([20, 'crash-loop/s', covered], [25, 'crash-loop/s', failing('s')]), ['crash-loop/s 0']);
  assert.deepEqual(listAfter([20, 'crash-loop/s', covered], [90, 'crash-loop/s', failing('s')]), []);
  assert.deepEqual(listAfter([20, 'crash-loop/s', ok], [21, 'crash-loop/s', failing('s')]), []);
});

test('a crash loop keeps its entry and its age between a failure and the next attempt', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  const task = { serviceId: 's', serviceName: 'worker', slot: 1, nodeId: 'a', desiredState: 'RUNNING' } as const;
  await store.update((tx) => {
    tx.create('SERVICE', {
      id: 's',
      spec: { name: 'worker', replicas: 1, task: { restart: { condition: 'RESTART_ANY' } } },
    });
  });
  const startMs = clock.now();
  for (const crashes of [3, 4, 5])
    for (const state of ['STARTING', 'FAILED'] as const) {
      const status = { state, containerId: 'c', ...(state === 'FAILED' && { exitCode: 1 }) };
      await store.update((tx) => tx.put('TASK', { ...task, id: `t${crashes}`, crashes, status }));
      await notified.expectListed(1000, ['crash-loop worker']);
      assert.equal(notified.problems()[0]?.sinceMs, startMs);
    }
});
