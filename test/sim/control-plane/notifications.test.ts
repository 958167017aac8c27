import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chain, service, Stack } from './stack.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';

test('a dead node is one problem, whoever leads, and a brief outage is none', async (t) => {
  const { cluster } = await Stack.start(t);
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const [, node = assert.fail()] = cluster.agents;
  node.powerOff();
  await notified.expect(20_000, []);
  node.powerOn();
  await notified.expect(40_000, []);
  node.powerOff();
  await notified.expect(40_000, ['started node-down node2']);
  await notified.elect();
  await notified.expect(40_000, []);
  // It dies again at the election, and the new leader takes it to be up for a while.
  node.powerOn();
  await notified.expect(25_000, []);
  node.powerOff();
  await notified.elect();
  await notified.expect(40_000, []);
  node.powerOn();
  await notified.expect(40_000, ['ended node-down node2']);
});

test('a crash loop lasts through its restarts and another bad spec, until a task is stable', async (t) => {
  const { cluster } = await Stack.start(t);
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const id = await cluster.create({ name: 'web', replicas: 1, task: { container: { image: 'bad' } } });
  await notified.expect(50_000, ['started crash-loop web']);
  assert.match(notified.last.cause, /^a task failed 3 or more times in a row: .+/);
  assert.equal(notified.last.command, 'tsctl service logs --tail 50 web');
  await notified.elect();
  await notified.expect(70_000, []);
  const update = { failureAction: 'FAILURE_CONTINUE' } as const;
  await cluster.update(id, (spec) => ({ ...spec, update, task: { ...spec.task, forceUpdate: 1 } }));
  await notified.expect(45_000, []);
  await cluster.update(id, (spec) => ({ ...spec, task: { container: { image: 'v2' } } }));
  await notified.expect(45_000, ['ended crash-loop web']);
  const api = await cluster.create({ name: 'api', replicas: 1, task: { container: { image: 'bad' } } });
  await notified.expect(50_000, ['started crash-loop api']);
  await cluster.store.update((tx) => tx.patch('SERVICE', api, { removing: true }));
  await notified.expect(1000, ['ended crash-loop api']);
  assert.equal(notified.last.cause, 'the service was removed');
});

test('a failed deploy lasts until one succeeds or the stack is removed, and its rollback does not end it', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const deploy = (image: string): Promise<unknown> =>
    stack.deploy(chain(service('web', image)), { rollbackOnFailure: true });
  await deploy('v1');
  await deploy('bad');
  await notified.expect(1000, ['started deploy-failed s']);
  assert.equal(notified.last.title, 'the deploy of stack s failed and was rolled back');
  assert.match(
    notified.last.cause,
    /^the previous version \(revision 1\) serves, .* deploy clears this problem; .*web/,
  );
  assert.match(notified.last.command, /stack history --no-trunc s$/);
  await notified.elect();
  await deploy('bad');
  await notified.expect(5000, []);
  await deploy('v1');
  await notified.expect(1000, ['ended deploy-failed s']);
  await deploy('bad');
  await notified.expect(1000, ['started deploy-failed s']);
  await cluster.store.update((tx) => stack.services().forEach(({ id }) => tx.patch('SERVICE', id, { removing: true })));
  await notified.expect(5000, ['ended deploy-failed s']);
  assert.equal(notified.last.cause, 'the stack was removed');
});

test('an update that rolls itself back is a problem until a later one completes', async (t) => {
  const { cluster } = await Stack.start(t);
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const update = { failureAction: 'FAILURE_ROLLBACK' } as const;
  const id = await cluster.create({ name: 'web', replicas: 1, update, task: { container: { image: 'v1' } } });
  await notified.expect(5000, []);
  await cluster.update(id, (spec) => ({ ...spec, task: { container: { image: 'bad' } } }));
  await notified.expect(30_000, ['started update-failed web']);
  assert.match(notified.last.cause, /^1 of 1 tasks failed/);
  assert.equal(cluster.store.view().get('SERVICE', id)?.update.state, 'ROLLBACK_COMPLETED');
  await notified.elect();
  await notified.expect(5000, []);
  await cluster.update(id, (spec) => ({ ...spec, task: { container: { image: 'v2' } } }));
  await notified.expect(30_000, ['ended update-failed web']);
});
