/** Which tasks run a service's `pre_start` hooks. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { preStartLabel } from '../../../proto/model/services/pre-start.ts';
import { isHook } from '../agent/containers.ts';
import { startCliCluster } from './cli-cluster.ts';

const hook = (name: string, more = {}): object => ({ command: ['pre_start', name], ...more });

/** Starts a cluster in which the hook `fails` exits with 3, and the hook `slow` runs until `finishHooks`. */
async function start(t: TestContext, version = formatVersion) {
  const { cluster, tsctl, stop } = await startCliCluster(version);
  t.after(stop);
  const events: string[] = [];
  for (const { containers } of cluster.agents) {
    containers.hookExitCode = ({ config }) => {
      const name = config.command?.[1] ?? '';
      events.push(name);
      if (name === 'slow') return undefined;
      return name === 'fails' ? 3 : 0;
    };
  }
  const run = async (line: string, file?: object, status = 0): Promise<string> => {
    const { code, out, err } = await tsctl(line, file);
    assert.equal(code, status, err + out);
    return err + out;
  };
  const running = () =>
    cluster.agents.flatMap(({ containers }) =>
      containers.list().flatMap((one) => (one.status === 'running' ? { ...one, containers } : [])),
    );
  const replicas = () => running().filter((one) => !isHook(one));
  return {
    cluster,
    run,
    replicas,
    deploy: (web: object, status = 0, flags = ''): Promise<string> =>
      run(`stack deploy --no-resolve-image ${flags}-c - shop`, { services: { web: { image: 'v1', ...web } } }, status),
    /** The hooks that have run since the last call. */
    hooks: (): string => events.splice(0).join(' '),
    finishHooks: async (): Promise<void> => {
      for (const { id, containers } of running().filter(isHook)) containers.exit(id, 0);
      await cluster.clock.advance(3000);
    },
    crash: async (): Promise<void> => {
      const count = replicas().length;
      for (const { id, containers } of replicas()) containers.exit(id, 1);
      await cluster.clock.advance(10_000);
      assert.equal(replicas().length, count);
    },
  };
}

test('the hooks run once for each version, in order, and neither for scaling nor for a crash', async (t) => {
  const { run, deploy, hooks, crash, replicas } = await start(t);
  const web = { pre_start: [hook('a'), hook('b')], restart: 'always', scale: 3 };
  await deploy(web);
  assert.equal(hooks(), 'a b');
  await run('service scale shop_web=5');
  await crash();
  await deploy({ ...web, scale: 4 });
  assert.deepEqual([hooks(), replicas().length], ['', 4]);
  await deploy({ ...web, image: 'v2' });
  assert.equal(hooks(), 'a b');
  await deploy(web);
  assert.equal(hooks(), 'a b');
  await run('stack stop -p shop');
  await run('stack start -p shop');
  assert.equal(hooks(), 'a b');
});

test('the hooks run once more after scaling to 0 and back', async (t) => {
  const { cluster, run, deploy, hooks, replicas } = await start(t);
  await deploy({ pre_start: [hook('a')], scale: 3 });
  assert.equal(hooks(), 'a');
  for (const pauseMs of [0, 20_000]) {
    await run('service scale shop_web=0');
    await cluster.clock.advance(pauseMs);
    await run('service scale shop_web=3');
    assert.deepEqual([hooks(), replicas().length], ['a', 3], `after ${pauseMs} ms`);
  }
});

test('no replica of a version starts before its hook has ended, also across an election', async (t) => {
  const { cluster, deploy, hooks, finishHooks, replicas } = await start(t);
  const images = (): string =>
    replicas()
      .map(({ config }) => config.image)
      .join(' ');
  for (const [image, order, meanwhile] of [
    ['v1', 'stop-first', ''],
    ['v2', 'start-first', 'v1 v1 v1'],
    ['v3', 'stop-first', ''],
  ]) {
    const settings = { replicas: 3, update_config: { order, parallelism: 0 } };
    await deploy({ image, pre_start: [hook('slow')], deploy: settings }, 0, '--detach ');
    await cluster.clock.advance(3000);
    await cluster.abdicate();
    cluster.lead();
    await cluster.clock.advance(5000);
    assert.deepEqual([hooks(), images()], ['slow', meanwhile]);
    await finishHooks();
    await cluster.clock.advance(6000);
    assert.deepEqual([hooks(), images()], ['', `${image} ${image} ${image}`]);
  }
});

test('a per_replica hook runs for every task, and the only replica runs all hooks at every start', async (t) => {
  const { run, deploy, hooks, crash } = await start(t);
  await deploy({ pre_start: [hook('shared'), hook('own', { per_replica: true })], restart: 'always' });
  await crash();
  assert.equal(hooks(), 'shared own shared own');
  await run('service scale shop_web=3');
  assert.equal(hooks(), 'own own');
});

test('a failed hook fails the deploy by name, starts no replica, and is retried by the next deploy', async (t) => {
  const { cluster, deploy, hooks, replicas } = await start(t);
  const web = { pre_start: [hook('a'), hook('fails'), hook('never')], restart: 'no', scale: 3 };
  for (const attempt of ['first', 'second']) {
    assert.match(await deploy(web, 1), /pre_start hook 2 \(pre_start\) exited with code 3/);
    await cluster.clock.advance(20_000);
    assert.deepEqual([hooks(), replicas().length], ['a fails', 0], attempt);
  }
  await deploy({ ...web, pre_start: [hook('a')] });
  assert.deepEqual([hooks(), replicas().length], ['a', 3]);
});

test('the old version runs again after the hook of an update has failed', async (t) => {
  const { cluster, deploy, replicas } = await start(t);
  for (const parallelism of [1, 0]) {
    const web = { restart: 'always', deploy: { replicas: 3, update_config: { parallelism } } };
    await deploy({ ...web, pre_start: [hook('a')] });
    assert.match(await deploy({ ...web, image: 'v2', pre_start: [hook('fails')] }, 1), /pre_start hook 1/);
    await cluster.clock.advance(20_000);
    assert.deepEqual(
      replicas().map(({ config }) => config.image),
      ['v1', 'v1', 'v1'],
    );
  }
});

test('an update that tolerates the first failure of its hook still reaches its limit', async (t) => {
  const { cluster, deploy, replicas } = await start(t);
  const settings = { parallelism: 1, max_failure_ratio: 0.4, failure_action: 'rollback' };
  const web = { restart: 'no', deploy: { replicas: 3, update_config: settings } };
  await deploy({ ...web, pre_start: [hook('a')] });
  await deploy({ ...web, image: 'v2', pre_start: [hook('fails')] }, 0, '--detach ');
  await cluster.clock.advance(60_000);
  assert.deepEqual(
    replicas().map(({ config }) => config.image),
    ['v1', 'v1', 'v1'],
  );
});

test('an update of the service keeps its hooks shared', async (t) => {
  const { cluster, run, hooks } = await start(t);
  const container = { image: 'v1', preStart: [{ command: ['pre_start', 'a'] }] };
  await cluster.create({ name: 'old', replicas: 1, task: { container } });
  await cluster.clock.advance(3000);
  hooks();
  for (const flags of ['--replicas 3', '--label-rm tallship.pre-start']) {
    await run(`service update --force ${flags} old`);
    assert.equal(hooks(), 'a', flags);
  }
});

test('a deploy replaces a hook that hangs', async (t) => {
  const { cluster, deploy, hooks, replicas } = await start(t);
  await deploy({ scale: 3, pre_start: [hook('slow')] }, 0, '--detach ');
  await cluster.clock.advance(3000);
  await deploy({ scale: 3, pre_start: [hook('a')] });
  assert.deepEqual([hooks(), replicas().length], ['slow a', 3]);
});

test('a global service and each run of a job run the hook once', async (t) => {
  const { cluster, run, deploy, hooks, replicas } = await start(t);
  await deploy({ pre_start: [hook('a')], deploy: { mode: 'global' } });
  assert.deepEqual([hooks(), replicas().length], ['a', 2]);
  await run('service rm shop_web');
  cluster.fate = ({ status }) => (status.state === 'RUNNING' ? 'COMPLETE' : 'RUNNING');
  await deploy({ pre_start: [hook('a')], deploy: { mode: 'replicated-job', replicas: 3 } });
  assert.equal(hooks(), 'a');
  await run('service update --force shop_web');
  assert.equal(hooks(), 'a');
});

test('services of an earlier release keep their meaning when scaled, before the upgrade is finished', async (t) => {
  const { cluster, run, hooks } = await start(t, 5);
  for (const behavior of ['compose', 'swarm']) {
    for (const [replicas, added] of [
      [1, ''],
      [2, 'a a'],
    ] as const) {
      const name = `${behavior}${replicas}`;
      const container = { image: 'v1', preStart: [{ command: ['pre_start', 'a'] }] };
      await cluster.create({ name, replicas, labels: { 'tallship.behavior': behavior }, task: { container } });
      await cluster.clock.advance(3000);
      assert.equal(hooks().split(' ').length, replicas);
      await run(`service scale ${name}=1`);
      await run(`service scale ${name}=2`);
      await run(`service scale ${name}=3`);
      assert.equal(hooks(), added, name);
    }
  }
});

for (const version of [5, formatVersion])
  test(`deploying again stores a per_replica that an earlier release has dropped, at version ${version}`, async (t) => {
    const { cluster, run, deploy, hooks, replicas } = await start(t, version);
    const web = { pre_start: [hook('own', { per_replica: true })] };
    await deploy(web);
    const { id, spec } = cluster.store.view().byName('SERVICE', 'shop_web') ?? assert.fail();
    const { [preStartLabel]: _, ...labels } = spec.labels;
    await cluster.store.update((tx) => void tx.patch('SERVICE', id, { spec: { ...spec, labels } }));
    await run('service scale shop_web=3');
    assert.equal(hooks(), 'own', 'the added replicas skip the hook');
    await run('service scale shop_web=1');
    const [before] = replicas();
    await deploy(web);
    assert.deepEqual([hooks(), replicas().map((one) => one.id)], ['', [before?.id]]);
    await run('service scale shop_web=3');
    assert.equal(hooks(), 'own own');
  });
