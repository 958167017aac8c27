/** A row of `stack status` takes what is wrong, and what to type, from the leader's list. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ServiceStatus } from '../../../cli/commands/stack/status/service-status.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { runOn } from './cli-cluster.ts';
import { chain, service, Stack } from './stack.ts';

/** A stack whose only service has just begun to wait for a node. */
async function start(t: TestContext) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const type = async (line: string): Promise<string> => {
    const Notifications = notificationsService(cluster.store, () => notified.detector);
    return (await runOn(cluster, line, undefined, { Notifications })).out;
  };
  const row = async (): Promise<ServiceStatus> => JSON.parse(await type('stack status s -o json'))[0];
  await stack.mustDeploy(chain(service('web', 'v1')));
  await type('service update -d --no-resolve-image --replicas 0 web');
  await cluster.clock.advance(5000);
  await type('service update -d --no-resolve-image --replicas 1 --constraint-add node.labels.disk==none web');
  await stack.until(() => notified.detector.list('s').pending.length > 0);
  return { cluster, notified, type, row };
}

test('a row has the entry of a fault before it is listed, while it is, and once it is acknowledged', async (t) => {
  const { cluster, notified, type, row } = await start(t);
  const [{ id, cause, command } = assert.fail()] = notified.detector.list('s').pending;
  const expected = { health: 'pending', cause, next: command };
  const early = await row();
  assert.partialDeepStrictEqual(early, expected);
  assert.deepEqual(early.problems, []);
  await cluster.clock.advance(15_000);
  assert.partialDeepStrictEqual(await row(), { ...expected, problems: [{ id }] });
  await type(`status ack ${id}`);
  assert.deepEqual(notified.problems('s'), []);
  assert.partialDeepStrictEqual(await row(), expected);
});
