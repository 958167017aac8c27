/** What happens to a task if the runtime cannot remove the containers of its `pre_start` hooks. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Container } from '../../../agent/runtime/index.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { isHook, isLive } from '../agent/containers.ts';
import { startCliCluster } from './cli-cluster.ts';

/** Deploys a service with the hooks `first`, `slow` and `last`, and restarts its agent while `slow` runs. */
async function interruptHook(t: TestContext, { canKill }: { readonly canKill: boolean }) {
  const { cluster, tsctl, stop } = await startCliCluster(formatVersion);
  t.after(stop);
  const [host = assert.fail()] = cluster.agents;
  const { containers } = host;
  const started: string[] = [];
  containers.hookExitCode = ({ config }) => {
    started.push(config.command?.[1] ?? '');
    return started.join() === 'first,slow' ? undefined : 0;
  };
  const remove = containers.remove.bind(containers);
  const fault = t.mock.method(containers, 'remove', (container: Container) => {
    if (!isHook(container)) return remove(container);
    // As in the real runtime, the process is killed before the container's files are deleted.
    if (canKill) containers.exit(container.id, 137);
    throw new AppError('internal', 'device or resource busy');
  });
  const web = {
    image: 'v1',
    restart: 'no',
    pre_start: ['first', 'slow', 'last'].map((name) => ({ command: ['pre_start', name] })),
    deploy: { placement: { constraints: ['node.hostname == node1'] } },
  };
  const { code, err } = await tsctl('stack deploy --no-resolve-image --detach -c - shop', { services: { web } });
  assert.equal(code, 0, err);
  await cluster.clock.advance(3000);
  assert.deepEqual(started, ['first', 'slow']);
  host.restart(100);
  await cluster.clock.advance(20_000);
  const statuses = cluster.store
    .view()
    .list('TASK')
    .map(({ status }) => [status.state, status.error]);
  return { cluster, tsctl, containers, fault, statuses, repeated: started.slice(2) };
}

test('the next agent runs the hooks beside their leftover containers, which go with the task', async (t) => {
  const { cluster, tsctl, containers, fault, statuses, repeated } = await interruptHook(t, { canKill: true });
  assert.deepEqual(statuses, [['RUNNING', '']]);
  assert.deepEqual(repeated, ['first', 'slow', 'last']);
  assert.equal(containers.list().filter(isHook).length, 5);
  fault.mock.restore();
  assert.equal((await tsctl('service rm shop_web')).code, 0);
  await cluster.clock.advance(20_000);
  assert.deepEqual(containers.list(), []);
});

test('the task fails instead if the interrupted hook cannot be killed', async (t) => {
  const { containers, statuses, repeated } = await interruptHook(t, { canKill: false });
  assert.deepEqual(statuses, [['FAILED', 'device or resource busy']]);
  assert.deepEqual(repeated, []);
  assert.equal(containers.list().filter(isLive).length, 1);
});
