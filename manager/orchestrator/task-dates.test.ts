import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLog } from '../../proto/base/index.ts';
import { VirtualClock } from '../../proto/base/virtual-clock.ts';
import { createMemoryStore } from '../store/index.ts';
import { startTaskDateRepair } from './task-dates.ts';

for (const when of ['before', 'after']) {
  test(`tasks keep their order if the clock is set back ${when} the leader starts`, async (t) => {
    const timers = new VirtualClock(1e12);
    let aheadMs = 0;
    const clock = { now: () => timers.now() + aheadMs, after: timers.after.bind(timers) };
    const store = createMemoryStore({ now: clock.now });
    const create = async (id: string): Promise<void> => {
      await store.update((tx) => tx.create('TASK', { id }));
      await timers.advance(60_000);
    };
    const start = (): void => {
      const running = startTaskDateRepair({ store, clock, log: createLog({ component: 'test' }) });
      t.after(() => running.stop());
    };
    if (when === 'after') start();
    await create('a');
    aheadMs = 9 * 3600_000;
    await create('b');
    await create('c');
    aheadMs = 0;
    if (when === 'before') start();
    await create('d');
    const tasks = store
      .view()
      .list('TASK')
      .toSorted((a, b) => a.createdAtMs - b.createdAtMs);
    assert.deepEqual(
      tasks.map(({ id }) => id),
      ['a', 'b', 'c', 'd'],
    );
    assert.equal(tasks[0]?.createdAtMs, 1e12);
  });
}
