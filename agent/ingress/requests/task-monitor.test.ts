import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../proto/base/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { TaskMonitor } from './task-monitor.ts';

test('a task is overdue only by the start of a task that the proxy has seen starting', async (t) => {
  for (const hasSeenStart of [true, false]) {
    const clock = new VirtualClock();
    const monitor = new TaskMonitor({
      namespacePath: '',
      clock,
      log: { debug: () => undefined },
      onChange: () => undefined,
      probe: async ({ port }) =>
        port === 500 ? { failure: { kind: 'errors', reason: 'errors', httpStatus: 500 } } : {},
    });
    t.after(() => monitor.update({ services: [], servers: [] }));
    const serve = (...ports: number[]): Promise<void> => {
      const services = [{ id: 'web', routes: [{ host: 'shop.test' }] }];
      const servers = ports.map((port) => ({ id: `task${port}`, serviceId: 'web', address: '10.0.0.2', port }));
      monitor.update(decode('IngressConfig', encode('IngressConfig', { services, servers })));
      return clock.advance(40_000);
    };
    if (hasSeenStart) await serve();
    await serve(200);
    await serve();
    await serve(500);
    assert.deepEqual(
      monitor.findings().flaws.map(({ isOverdue = false }) => isOverdue),
      [hasSeenStart],
    );
  }
});
