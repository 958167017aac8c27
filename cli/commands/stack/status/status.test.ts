import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import type { TaskStatusInput } from '../../../../proto/gen/tallship/v1/TaskStatus.ts';
import { stackLabel } from '../../../../proto/model/stacks/stack.ts';
import { AppError, decode, encode, type Implementation } from '../../../../proto/rpc/index.ts';
import { FakeManager, type FakeBehaviour } from '../../../testing/fake-manager.ts';
import { runTsctl } from '../../../testing/run-tsctl.ts';
import { serveTunnel } from '../../../testing/serve-tunnel.ts';
import { statusOf, type ServiceStatus } from './service-status.ts';

const healthy = { state: 'RUNNING', healthy: true } as const;

/** The row of a service with one replica, whose tasks had these statuses, oldest first. Its node cannot be reached. */
async function statusAfter(
  t: TestContext,
  statuses: TaskStatusInput[],
  ports: object[] = [],
  more: FakeBehaviour = {},
) {
  const manager = await FakeManager.start({ onTunnel: (stream) => serveTunnel(stream, {}), ...more });
  t.after(() => manager.stop());
  const spec = { name: 'shop_web', replicas: 1, ports, labels: { [stackLabel]: 'shop' } };
  manager.put('SERVICE', { id: 's', specVersion: 1, spec });
  for (const [index, status] of statuses.entries()) {
    const desiredState = index === statuses.length - 1 ? 'RUNNING' : 'SHUTDOWN';
    manager.put('TASK', {
      serviceId: 's',
      specVersion: 1,
      slot: 1,
      nodeId: 'n1',
      createdAtMs: index,
      desiredState,
      status,
    });
  }
  const { code, out, err } = await runTsctl('stack status shop -o json', { env: manager.env });
  assert.equal(code, 0, err);
  const [row]: ServiceStatus[] = JSON.parse(out);
  return { ...(row ?? assert.fail()), err };
}

it('shows a recent failure of a service that runs again, but not an old one', async (t) => {
  const killed = (agoMs: number) => ({ state: 'FAILED', error: 'out of memory', atMs: Date.now() - agoMs }) as const;
  const { health, cause, next } = await statusAfter(t, [killed(300_000), healthy]);
  assert.deepEqual(
    [health, cause, next],
    ['running', 'a task failed 5 minutes ago: out of memory', 'tsctl stack ps -p shop --service web'],
  );
  assert.equal((await statusAfter(t, [killed(7_200_000), healthy])).cause, '');
});

it("without the leader's list, shows the stored message of a task that does not serve", async (t) => {
  for (const [expected, status] of [
    ['unhealthy', { state: 'RUNNING', checkFailure: 'CHECK_CANNOT_RUN', error: 'the reason' }],
    ['pending', { state: 'PENDING', blocked: true, message: 'the reason' }],
    ['failed', { state: 'FAILED', error: 'the reason' }],
  ] as const) {
    const { health, cause, next } = await statusAfter(t, [status]);
    assert.deepEqual([health, cause, next], [expected, 'the reason', 'tsctl service ps --no-trunc shop_web']);
  }
});

it("shows a slot's fault although the leader has no entry for it, as while a scheduled job retries", () => {
  const task = (createdAtMs: number, desiredState: 'RUNNING' | 'SHUTDOWN', status: TaskStatusInput) =>
    decode('Task', encode('Task', { serviceId: 's', slot: 1, createdAtMs, desiredState, status }));
  const service = decode('Service', encode('Service', { id: 's', spec: { name: 'shop_report', replicas: 1 } }));
  const tasks = [task(1, 'SHUTDOWN', { state: 'FAILED', error: 'the reason' }), task(2, 'RUNNING', { state: 'NEW' })];
  const list = { problems: [], risks: [], pending: [], acknowledged: [] };
  const { row } = statusOf(service, tasks, { stack: 'shop', flag: '', nodes: new Map(), nowMs: 3, list });
  assert.deepEqual([row.health, row.cause], ['failed', 'the reason']);
});

it('says so when it could not check the published ports', async (t) => {
  const { err } = await statusAfter(t, [healthy], [{ targetPort: 80 }]);
  assert.match(err, /note: service shop_web: its ports were not checked: \w/);
});

it("waits for the leader's list before it calls a service healthy", async (t) => {
  let calls = 0;
  const ListProblems = async () => {
    if (++calls === 1) throw new AppError('unavailable', 'no leader');
    return { problems: [{ id: 'p', kind: 'domain-failing', title: 'shop.test is down', serviceIds: ['s'] }] };
  };
  const notifications = new Proxy({}, { get: () => ListProblems }) as Implementation<'Notifications'>;
  const { health, err } = await statusAfter(t, [healthy], [], { notifications });
  assert.equal(health, 'degraded');
  assert.doesNotMatch(err, /problems were not checked/);
});
