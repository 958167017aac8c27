import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { chain, service, Stack } from './stack.ts';

test('the end of a task that a rollback has kept starts no update', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  cluster.fate = ({ spec }) => (spec.container.image === 'bad' ? 'FAILED' : 'RUNNING');
  const update = { order: 'START_FIRST', failureAction: 'FAILURE_ROLLBACK' } as const;
  const web = (image: string) => chain({ ...service('web', image), update });
  await stack.mustDeploy(web('v1'));
  assert.ok((await stack.deploy(web('bad'))).error);
  await cluster.clock.advance(60_000);
  const { id, update: before } = stack.services()[0] ?? assert.fail();
  const [kept] = cluster.tasks(id).filter(isServing);
  for (const { containers } of cluster.agents)
    for (const one of containers.list()) if (one.config.taskId === kept?.id) containers.exit(one.id, 1);
  await cluster.clock.advance(60_000);
  const serving = cluster.tasks(id).filter(isServing);
  assert.deepEqual(
    serving.map((task) => [task.spec.container.image, task.id === kept?.id]),
    [['v1', false]],
  );
  assert.deepEqual(stack.services()[0]?.update, before);
});
