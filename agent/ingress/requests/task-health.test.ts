import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { VirtualClock } from '../../../proto/base/index.ts';
import { TaskHealth } from './task-health.ts';
import type { Failure, ProbeResult } from './task-probe.ts';

async function start(t: TestContext, first?: Failure['kind'], earlierRequests = 0, status = 200) {
  const clock = new VirtualClock();
  const task = { fault: first, probes: 0, changes: 0, status };
  const probe = async (): Promise<ProbeResult> => {
    task.probes += 1;
    const answers = [{ route: 'shop.test', status: task.status, ...(task.status >= 400 && { reason: 'no page' }) }];
    return task.fault ? { failure: { kind: task.fault, reason: task.fault } } : { answers };
  };
  const health = new TaskHealth({ clock, probe, onChange: () => (task.changes += 1) });
  t.after(() => health.stop());
  await clock.advance(0);
  health.observe({ started: earlierRequests, requests: earlierRequests, errors: 0, dropped: 0, isDown: false });
  /** The verdict after some readings, each with this traffic. */
  const after = async (readings: number, requests = 0, errors = 0, more = {}): Promise<string | undefined> => {
    for (let at = 0; at < readings; at += 1) {
      await clock.advance(5000);
      health.observe({ started: requests, requests, errors, dropped: 0, isDown: false, ...more });
      await clock.advance(0);
    }
    return health.failure?.kind;
  };
  return { task, health, after };
}

test('a task that works is probed once, whether it is idle or some of its requests fail', async (t) => {
  const { task, after } = await start(t);
  assert.deepEqual([await after(100), await after(100, 1000, 200), await after(1, 9, 8)], Array(3).fill(undefined));
  assert.equal(task.probes, 1);
});

test('steady traffic causes no reports', async (t) => {
  const { task, after } = await start(t);
  await after(1, 1000, 200);
  const { changes } = task;
  await after(100, 1000, 200);
  assert.equal(task.changes, changes);
});

test('requests that keep failing are one verdict, which ends with a success or after a minute without failures', async (t) => {
  const { after } = await start(t);
  assert.deepEqual([await after(2, 3, 3), await after(50, 10, 4), await after(50, 10, 9)], Array(3).fill('errors'));
  assert.equal(await after(1, 10), undefined);
  assert.deepEqual([await after(2, 3, 3), await after(11), await after(1)], ['errors', 'errors', undefined]);
});

test('requests that keep arriving and get no response are a fault, but long polls are none', async (t) => {
  const { after } = await start(t);
  assert.deepEqual([await after(1, 0, 0, { started: 50 }), await after(20)], [undefined, undefined]);
  const hanging = (readings: number): Promise<string | undefined> => after(readings, 0, 0, { started: 2 });
  assert.deepEqual([await hanging(2), await hanging(1), await after(1, 1)], [undefined, 'errors', undefined]);
});

test('a task whose first requests fail stays new until there is a verdict, for 20 s at most', async (t) => {
  for (const [readings, requests, errors, verdict] of [
    [1, 4, 4, 'errors'],
    [1, 1, 0, undefined],
    [3, 0, 0, undefined],
  ] as const) {
    const { health, after } = await start(t);
    assert.deepEqual([await after(1, 1, 1), health.isNew], [undefined, true]);
    assert.deepEqual([await after(readings, requests, errors), health.isNew], [verdict, false]);
  }
});

test('a task serves visitors while some keep succeeding, however many requests fail', async (t) => {
  const { health, after } = await start(t);
  const serves = (readings: number, successes: number): Promise<boolean> =>
    after(readings, 500 + successes, 500).then(() => health.visitors.isServing);
  const seen = [await serves(1, 1), await serves(1, 1), await serves(3, 0), await serves(1, 0)];
  assert.deepEqual(seen, [false, true, true, false]);
});

test('earlier successes do not count once the probe fails too, unless the failures come and go', async (t) => {
  const { task, health, after } = await start(t);
  const servesAfterBreaking = async (): Promise<boolean> => {
    task.fault = undefined;
    await after(3, 3);
    task.fault = 'errors';
    await after(2, 3, 3);
    return health.visitors.isServing;
  };
  assert.deepEqual([await servesAfterBreaking(), await servesAfterBreaking()], [false, true]);
  await after(20, 3);
  assert.equal(health.visitors.isServing, true, 'later successes count, although the probe still fails');
});

test('a fault is found without visitors, must show twice, and ends without visitors', async (t) => {
  const { task, after } = await start(t, 'unreachable');
  assert.deepEqual([await after(0), await after(1), await after(100)], [undefined, 'unreachable', 'unreachable']);
  task.fault = undefined;
  assert.deepEqual([await after(1), task.changes], [undefined, 2]);
});

test('a task stays new until the fault of its first probe is confirmed or gone', async (t) => {
  for (const fault of ['errors', undefined] as const) {
    const { task, health, after } = await start(t, 'errors');
    assert.equal(health.isNew, true);
    task.fault = fault;
    assert.deepEqual([await after(1), health.isNew], [fault, false]);
  }
});

test('requests that the task served before its port changed do not overrule the probe', async (t) => {
  const { health, after } = await start(t, 'unreachable', 10);
  assert.deepEqual([health.isNew, await after(1)], [true, 'unreachable']);
});

test('a task stays new for as long as its first probe takes', async (t) => {
  const clock = new VirtualClock();
  const { promise, resolve } = Promise.withResolvers<ProbeResult>();
  const health = new TaskHealth({ clock, probe: () => promise, onChange: () => undefined });
  t.after(() => health.stop());
  await clock.advance(20_000);
  assert.equal(health.isNew, true);
  resolve({ failure: { kind: 'stalled', reason: '' } });
  await clock.advance(0);
  assert.deepEqual([health.isNew, health.failure?.kind], [false, 'stalled']);
});

test('a request without a response, or a failed connection check, has the task probed', async (t) => {
  const { task, after } = await start(t);
  task.fault = 'stalled';
  assert.deepEqual([await after(10), await after(1, 0, 0, { started: 1 })], [undefined, 'stalled']);
  task.fault = undefined;
  await after(1);
  task.fault = 'unreachable';
  assert.equal(await after(2, 0, 0, { isDown: true }), 'unreachable');
});

test('visitors who are served make a failed probe a flaw, which ends with its cause', async (t) => {
  const { task, health, after } = await start(t, 'errors');
  assert.deepEqual([await after(1), await after(1, 1), health.flaw?.kind], ['errors', undefined, 'errors']);
  await after(20);
  const { probes } = task;
  assert.deepEqual([await after(120), task.probes - probes], [undefined, 10]);
  task.fault = undefined;
  assert.deepEqual([await after(12), health.flaw], [undefined, undefined]);
});

test('dropped requests count while they are no rare exception', async (t) => {
  const { health, after } = await start(t);
  assert.deepEqual([await after(1, 30, 3, { dropped: 3 }), health.isNew], [undefined, true]);
  assert.deepEqual([await after(1, 30, 3, { dropped: 3 }), health.visitors.droppedRequests], [undefined, 5]);
  assert.deepEqual([await after(50, 100, 2, { dropped: 2 }), health.visitors.droppedRequests], [undefined, 0]);
});

test('a task that gets other visitors keeps its fault, and is in doubt again if it drops their requests', async (t) => {
  const broken = await start(t, 'stalled');
  broken.health.renew();
  assert.equal(broken.health.failure?.kind, 'stalled');
  const { health, after } = await start(t);
  await after(10);
  health.renew();
  assert.deepEqual([await after(1, 3, 1, { dropped: 1 }), health.isNew], [undefined, true]);
});

test('a renewed task stays new until a probe from after the renewal has ended', async (t) => {
  const { task, health } = await start(t, 'stalled');
  health.renew();
  task.fault = undefined;
  health.renew();
  assert.equal(health.isNew, true);
  task.status = 404;
  await new Promise(setImmediate);
  assert.deepEqual([health.isNew, health.failure, health.answers[0]?.status], [false, undefined, 404]);
});

test('a task that answers 404 has no fault, and is probed often while it starts and rarely afterwards', async (t) => {
  const starting = await start(t, undefined, 0, 404);
  assert.deepEqual([await starting.after(10), starting.health.isNew], [undefined, false]);
  starting.task.status = 200;
  await starting.after(1);
  assert.equal(starting.health.answers[0]?.status, 200);
  const api = await start(t, undefined, 0, 404);
  await api.after(720);
  assert.ok(api.task.probes < 35, `${api.task.probes} probes in an hour`);
});

test('a task that begins to reject its visitors is probed again', async (t) => {
  const { task, health, after } = await start(t);
  task.status = 401;
  await after(13, 4, 0, { rejected: 4 });
  assert.equal(health.answers[0]?.status, 401);
});

test('a task is overdue once it has answered 500 for much longer than earlier tasks needed', async (t) => {
  for (const [status, usualMs, expected] of [
    [500, 0, [false, true, true]],
    [500, 30_000, [false, false, true]],
    [500, undefined, [false, false, false]],
    [503, 0, [false, false, false]],
  ] as const) {
    const clock = new VirtualClock();
    let result: ProbeResult = { failure: { kind: 'errors', reason: 'errors', httpStatus: status } };
    const started: number[] = [];
    const health = new TaskHealth({
      clock,
      probe: async () => result,
      onChange: () => undefined,
      usualStartMs: () => usualMs,
      onStarted: (durationMs) => started.push(durationMs),
    });
    t.after(() => health.stop());
    const overdueAfter = (ms: number): Promise<boolean> => clock.advance(ms).then(() => health.isOverdue);
    assert.deepEqual([await overdueAfter(25_000), await overdueAfter(10_000), await overdueAfter(30_000)], expected);
    result = {};
    assert.deepEqual([await overdueAfter(5000), started], [false, [67_000]]);
  }
});

test('a route that answers with a server error is probed every minute', async (t) => {
  const { task, health, after } = await start(t, undefined, 0, 500);
  await after(1000);
  task.status = 200;
  await after(12);
  assert.deepEqual(health.answers, [{ route: 'shop.test', status: 200 }]);
});
