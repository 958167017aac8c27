import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { FlowInput } from '../../proto/gen/tallship/v1/Flow.ts';
import type { NodeReport, NodeReportInput } from '../../proto/gen/tallship/v1/NodeReport.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';

const parse = (report: NodeReportInput): NodeReport => decode('NodeReport', encode('NodeReport', report));

function callOf(service: string): FlowInput {
  const destination = { kind: 'container', name: 'db.1.db', service: 'db', nodeId: 'b' };
  return { source: { service }, destination, protocol: 'tcp', port: 6379, connections: 5, bytesReceived: 800 };
}

/** The services `web`, `worker` and `db`, each with one task on node `b`. */
async function start(t: TestContext) {
  const notified = await startWithNodes(t);
  await notified.store.update((tx) => {
    tx.patch('CLUSTER', 'c', { formatVersion: 6 });
    for (const id of ['web', 'worker', 'db']) {
      tx.create('SERVICE', { id, spec: { name: id, replicas: 1 }, previousSpec: { name: id, replicas: 1 } });
      const status = { state: 'RUNNING', healthy: true } as const;
      tx.create('TASK', { id, serviceId: id, serviceName: id, slot: 1, nodeId: 'b', desiredState: 'RUNNING', status });
    }
  });
  /** Repeats a report of the flows, and of the CPU usage of `db`. */
  const report = async (seconds: number, flows: FlowInput[], cpuCores = 0.001): Promise<void> => {
    for (let at = 0; at < seconds; at += 5) {
      notified.stats.notify(parse({ nodeId: 'b', containers: [{ taskId: 'db', service: 'db', cpuCores }] }));
      notified.reports.notify(parse({ nodeId: 'b', flows }));
      await notified.clock.advance(5000);
    }
  };
  return { notified, report };
}

test('a failing service names a store that gets connections but does not run, and no idle one', async (t) => {
  const { notified, report } = await start(t);
  const cause = (): string => notified.problems().find(({ object }) => object === 'web')?.cause ?? assert.fail();
  await notified.store.update((tx) =>
    tx.put('TASK', { ...tx.get('TASK', 'web'), id: 'web', status: { state: 'RUNNING', error: 'unhealthy' } }),
  );
  await report(15, [callOf('web')]);
  await report(30, [], 0);
  await report(5, [callOf('web')], 0);
  await report(10, [callOf('web')]);
  assert.doesNotMatch(cause(), /it needs/);
  await report(30, [callOf('web')], 0);
  assert.match(cause(), /it needs db, whose replica db.1 on b is frozen/);
  assert.deepEqual(
    notified.problems().map(({ object, causedBy }) => `${object} ${causedBy}`),
    ['web tasks-failing/db', 'db undefined'],
  );
  await report(5, [callOf('web')]);
  assert.doesNotMatch(cause(), /it needs/);
});

test('a store that has left a dead node is not said to refuse connections once it answers again', async (t) => {
  const { notified, report } = await start(t);
  await setNode(notified, 'a', 'DOWN');
  await notified.store.update((tx) => {
    tx.create('TASK', {
      serviceId: 'db',
      slot: 1,
      nodeId: 'a',
      desiredState: 'SHUTDOWN',
      status: { state: 'RUNNING' },
    });
    tx.put('TASK', { ...tx.get('TASK', 'web'), id: 'web', status: { state: 'RUNNING', error: 'unhealthy' } });
  });
  const entry = (): OpenProblem => notified.problems().find(({ object }) => object === 'web') ?? assert.fail();
  await report(30, [{ ...callOf('web'), refused: 5 }]);
  assert.match(entry().cause, /refuses connections/);
  await report(10, [callOf('web')]);
  assert.match(entry().cause, /it needs db, which failed until a moment ago/);
  assert.equal(entry().causedBy, 'node-down/a');
});

test('a failing service names the policy that denies its connections, and does not blame their destination', async (t) => {
  const { notified, report } = await start(t);
  await notified.store.update((tx) =>
    tx.put('TASK', { ...tx.get('TASK', 'web'), id: 'web', status: { state: 'RUNNING', error: 'unhealthy' } }),
  );
  const cause = (): string => notified.problems().find(({ kind }) => kind === 'tasks-failing')?.cause ?? assert.fail();
  const refused = { ...callOf('web'), refused: 5, bytesReceived: 0 };
  await report(30, [
    refused,
    { ...callOf('web'), connections: 0, bytesReceived: 0, denial: { rule: 'db: inbound', attempts: 5 } },
  ]);
  assert.match(cause(), /it needs db, but its connections to port 6379 are denied by db: inbound/);
  await report(15, [callOf('web')]);
  assert.doesNotMatch(cause(), /denied/);
});

test('a stopped service is the one incident of the clients that fail without it', async (t) => {
  const { notified, report } = await start(t);
  const calls = [callOf('web'), callOf('worker')];
  await report(10, calls);
  await notified.store.update((tx) => {
    tx.put('SERVICE', { ...tx.get('SERVICE', 'db'), id: 'db', spec: { name: 'db', replicas: 0 } });
    tx.remove('TASK', 'db');
  });
  const refused = calls.map((call) => ({ ...call, refused: 5 }));
  await report(30, refused);
  assert.deepEqual([notified.problems(), notified.risks().some(({ object }) => object === 'db')], [[], true]);
  await report(90, refused);
  assert.deepEqual(
    notified.problems().map(({ object, causedBy }) => `${object} ${causedBy}`),
    ['web service-stopped/db', 'worker service-stopped/db', 'db undefined'],
  );
  await notified.expect(0, ['started service-stopped db']);
  await notified.store.update((tx) => {
    tx.put('SERVICE', { ...tx.get('SERVICE', 'db'), id: 'db', spec: { name: 'db', replicas: 1 } });
    const status = { state: 'RUNNING', healthy: true } as const;
    tx.create('TASK', { serviceId: 'db', slot: 1, nodeId: 'b', desiredState: 'RUNNING', status });
  });
  await report(70, calls);
  await notified.expect(0, ['ended service-stopped db']);
});
