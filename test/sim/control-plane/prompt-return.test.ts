/** The times here are those of the simulation's clock, so they show a fixed delay exactly. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { startCliCluster } from './cli-cluster.ts';
import { site, start } from './visited-site.ts';

describe('a command returns when its last task has been watched', () => {
  for (const [monitor, watchMs] of [
    ['5s', 5000],
    ['500ms', 2000],
  ] as const)
    it(`for ${watchMs} ms if the monitor period is ${monitor}`, async (t) => {
      const { cluster, tsctl, stop } = await startCliCluster(formatVersion);
      t.after(stop);
      const file = (image: string): object => ({
        services: { web: { image, deploy: { replicas: 3, update_config: { monitor } } } },
      });
      const deploy = 'stack deploy --no-resolve-image -c - shop';
      for (const [line, image] of [
        [deploy, 'v1'],
        [deploy, 'v2'],
        ['stack rollback shop', 'v1'],
        ['service update --no-resolve-image --image v3 shop_web', 'v3'],
        ['service rollback shop_web', 'v1'],
      ] as const) {
        const { code, err } = await tsctl(line, file(image));
        assert.equal(code, 0, err);
        const tasks = cluster.store.view().list('TASK').filter(isServing);
        assert.deepEqual(
          tasks.map(({ spec }) => spec.container.image),
          [image, image, image],
        );
        const watchedMs = cluster.clock.now() - Math.max(...tasks.map(({ status }) => status.goodSinceMs));
        assert.ok(watchedMs >= watchMs && watchedMs < watchMs + 500, `${line}: ${watchedMs} ms`);
      }
    });
});

describe('a release that lowers the replicas', () => {
  it('returns when the surplus tasks have stopped', async (t) => {
    const { cluster, tsctl, stop } = await startCliCluster(formatVersion);
    t.after(stop);
    const deploy = 'stack deploy --no-resolve-image -c - shop';
    for (const [line, image, replicas] of [
      [deploy, 'v1', 3],
      [deploy, 'v2', 2],
      ['service update --no-resolve-image --image v3 --replicas 1 shop_web', 'v3', 1],
    ] as const) {
      const { code, err } = await tsctl(line, { services: { web: { image, deploy: { replicas } } } });
      assert.equal(code, 0, err);
      const running = cluster.agents.flatMap((agent) => agent.running());
      assert.deepEqual(
        running.map(({ spec }) => spec.container.image),
        Array(replicas).fill(image),
      );
      const completedAtMs = cluster.store.view().byName('SERVICE', 'shop_web')?.update.completedAtMs ?? 0;
      if (image !== 'v1') assert.ok(cluster.clock.now() - completedAtMs < 1500, line);
    }
  });
});

describe('an update that waits for the probe of a new task', () => {
  it('goes on when a proxy reports the result', async (t) => {
    const { stack, clock, images } = await start(t, site('v1', {}, { replicas: 2 }));
    const { cluster } = stack;
    const reported = cluster.proxies ?? assert.fail();
    const newTasks = (): string[] =>
      cluster.store
        .view()
        .list('TASK')
        .flatMap(({ id, spec }) => (spec.container.image === 'v2' ? id : []));
    let isProbing = true;
    cluster.proxies = () => {
      const newTaskIds = isProbing ? newTasks() : [];
      return reported().map(({ status, ...node }) => ({
        ...node,
        status: { ...status, tasks: { ...(status.tasks ?? assert.fail()), newTaskIds } },
      }));
    };
    await stack.submit({ desired: site('v2', {}, { replicas: 2, update: { parallelism: 1, monitorMs: 100 } }) });
    await stack.until(() => images().includes('v2'));
    await clock.advance(1200);
    assert.equal(newTasks().length, 1);
    isProbing = false;
    cluster.proxyChanges.notify();
    await clock.advance(10);
    assert.equal(newTasks().length, 2);
  });
});
