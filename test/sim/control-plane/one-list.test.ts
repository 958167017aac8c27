import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { NodeReport, NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { chain, service, Stack } from './stack.ts';

const reportOf = (input: NodeReportInput): NodeReport => decode('NodeReport', encode('NodeReport', input));

test('stack status and machine ls show what status lists, in the same words', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  await stack.deploy(chain(service('web', 'v1', { network: 'net' })));
  const { id } = cluster.store.view().byName('SERVICE', 'web') ?? assert.fail();
  const { nodeId } = cluster.tasks(id)[0] ?? assert.fail();
  const source = { service: 'web', nodeId };
  const flow = { source, destination: { address: '192.0.2.1' }, protocol: 'tcp', port: 443, connections: 5 };
  const report = async (isFull: boolean): Promise<void> => {
    const tables = [{ name: 'conntrack', entries: 90, limit: 100, sysctl: 'max', isFull }];
    const flows = [{ ...flow, ...(isFull ? { unanswered: 5 } : { bytesReceived: 5000 }) }];
    for (let count = 0; count < 14; count += 1) {
      notified.reports.notify(reportOf({ nodeId, flows, audit: { tables } }));
      await cluster.clock.advance(5000);
    }
  };
  const views = async () => {
    const cli = await attachCli(cluster, {
      Notifications: notificationsService(cluster.store, () => notified.detector),
    });
    const all = [await cli.tsctl('status'), await cli.tsctl('stack status s'), await cli.tsctl('machine ls')] as const;
    await cli.stop();
    return all;
  };
  await report(false);
  const risk =
    /^△ risk: a kernel table of node node\d is nearly full.*\n.*\n {2}run: tsctl doctor\n {2}or accept it: /m;
  for (const { code, out, err } of await views()) assert.deepEqual([code, risk.test(out + err)], [0, true], out + err);
  await report(true);
  const [status, ofStack, machines] = await views();
  const incident =
    /^! a kernel table .* is full.*\n.*\n.*\n {2}Because of that:\n {4}! service web cannot connect to 192.0.2.1:443/m;
  assert.deepEqual([status.code, ofStack.code, machines.code], [1, 0, 0]);
  assert.match(status.out, incident);
  assert.match(ofStack.err, incident);
  assert.match(ofStack.out, /^web +1\/1 +degraded [^]*run: tsctl network trace web 192.0.2.1:443$/m);
  assert.match(machines.err, /^! a kernel table .* is full/m);
});
