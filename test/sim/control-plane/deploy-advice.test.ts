/** Types the command that a refused deploy or a failed rollback suggests. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { readOnlyRequest } from '../../../manager/api/rights/read-only-tunnel.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { unavailableImages } from '../agent/runtime.ts';
import { attachCli, runOn, suggestion } from './cli-cluster.ts';
import { chain, service, Stack } from './stack.ts';

for (const order of ['START_FIRST', 'STOP_FIRST'] as const)
  test(`a ${order} rollback that could not pull its image is finished by the suggested command`, async (t) => {
    const stack = await Stack.start(t);
    const { cluster } = stack;
    const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
    const more = { Notifications: notificationsService(cluster.store, () => notified.detector) };
    for (const image of ['v1', 'v2'])
      await stack.mustDeploy(chain({ ...service('web', image), update: { order }, rollback: { order } }));
    unavailableImages.add('v1');
    t.after(() => unavailableImages.clear());
    await stack.ended(await stack.submit({ rollbackTo: 0 }));
    await cluster.clock.advance(1000);
    const { command, cause } = notified.problems().find(({ kind }) => kind === 'deploy-failed') ?? assert.fail();
    assert.equal(command, 'tsctl stack rollback s 1');
    assert.match(cause, /HTTP 503; once the registry serves the image, repeat the rollback$/);
    const { out } = await runOn(cluster, 'stack status s', undefined, more);
    assert.match(out, /run: tsctl stack rollback s 1\n/);
    await cluster.clock.advance(120_000);
    unavailableImages.clear();
    await runOn(cluster, command.replace('tsctl ', ''), undefined, more);
    const serving = cluster.store.view().list('TASK').filter(isServing);
    assert.deepEqual(
      serving.map(({ spec }) => spec.container.image),
      ['v1'],
    );
    await notified.expectListed(120_000, []);
  });

test('a deploy whose upload is refused to a read-only credential names the deploy and suggests a diff', async (t) => {
  const { cluster } = await Stack.start(t);
  let isDeploy = true;
  const PlanDeployment = async (): Promise<object> => {
    if (isDeploy) readOnlyRequest('POST /content/missing HTTP/1.1\r\n\r\n');
    return {};
  };
  const cli = await attachCli(cluster, {}, undefined, { PlanDeployment }, { role: 'read-only' });
  const file = { services: { web: { image: 'web' } } };
  const refused = await cli.tsctl('stack deploy --no-resolve-image -c - shop', file);
  isDeploy = false;
  const diff = await cli.tsctl('stack diff --no-resolve-image -c - shop', file);
  await cli.stop();
  assert.deepEqual([refused.code, diff.code], [1, 0]);
  assert.match(refused.err, /^tsctl: permission denied: a read-only credential cannot deploy a stack; /m);
  assert.equal(suggestion(refused.err, 'stack'), 'stack diff');
});
