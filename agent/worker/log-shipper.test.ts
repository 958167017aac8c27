import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createLog } from '../../proto/base/index.ts';
import { VirtualClock } from '../../proto/base/virtual-clock.ts';
import { LogShipper } from './log-shipper.ts';

/** A shipper that has no credentials, and so connects to nothing. Each transfer to a manager calls its task's `hasOutput` once. */
async function startShipper(t: TestContext, managers: () => readonly string[]) {
  const directory = await mkdtempDisposable(join(tmpdir(), 'ts-shipper-'));
  const clock = new VirtualClock();
  const shipper = new LogShipper({
    nodeId: 'node',
    directory: directory.path,
    runtime: { logSource: () => undefined },
    managers,
    credentials: () => assert.fail(),
    publish: () => assert.fail(),
    clock,
    log: createLog({ component: 'test', level: 'silent' }),
  });
  t.after(() => shipper.close().then(() => directory.remove()));
  await shipper.start();
  const addTask = (slot: number, hasOutput: () => Promise<boolean>): void =>
    shipper.add(
      { serviceId: 'web', taskId: `task${slot}`, slot },
      { directory: '', hasOutput, lines: () => assert.fail() },
    );
  return { clock, addTask };
}

test('the work of an idle review does not grow with the tasks', async (t) => {
  const readsOfManagers = async (taskCount: number): Promise<number> => {
    // Reviewing a task reads this list.
    const get = t.mock.fn(Reflect.get);
    const managers = new Proxy<string[]>(['first'], { get });
    const { clock, addTask } = await startShipper(t, () => managers);
    for (let slot = 0; slot < taskCount; slot++) addTask(slot, async () => false);
    await clock.advance(1000);
    get.mock.resetCalls();
    await clock.advance(5000);
    return get.mock.callCount();
  };
  assert.equal(await readsOfManagers(20), await readsOfManagers(1));
});

test('a review restarts a failed transfer, and starts one for a new manager', async (t) => {
  let managers = ['first'];
  const { clock, addTask } = await startShipper(t, () => managers);
  const hasOutput = t.mock.fn(async () => false);
  hasOutput.mock.mockImplementationOnce(() => Promise.reject(new Error('unreadable')));
  addTask(1, hasOutput);
  await clock.advance(5000);
  assert.equal(hasOutput.mock.callCount(), 2);
  managers = ['first', 'second'];
  await clock.advance(5000);
  assert.equal(hasOutput.mock.callCount(), 3);
});
