/** Which tasks run a service's `pre_start` hooks. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { mayRecover } from '../../../manager/orchestrator/updates/recovery.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { hasFailedMigration, preStartLabel } from '../../../proto/model/services/pre-start.ts';
import { isHook } from '../agent/containers.ts';
import { startCliCluster } from './cli-cluster.ts';

const hook = (name: string, more = {}): object => ({ command: ['pre_start', name], ...more });

/** Starts a cluster in which the hook `fails` exits with 3 while `database` is broken, and the hook `slow` runs until `finishHooks`. */
async function start(t: TestContext, version = formatVersion) {
  const { cluster, tsctl, stop } = await startCliCluster(version);
  t.after(stop);
  const events: string[] = [];
  const database = { isBroken: true };
  for (const { containers } of cluster.agents) {
    containers.hookExitCode = ({ config }) => {
      const name = config.command?.[1] ?? '';
      events.push(name);
      if (name === 'slow') return undefined;
      return name === 'fails' && database.isBroken ? 3 : 0;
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
    database,
    images: (): string =>
      replicas()
        .map(({ config }) => config.image)
        .toSorted()
        .join(' '),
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
  const { cluster, deploy, hooks, finishHooks, images } = await start(t);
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
  const { cluster, deploy, hooks, replicas } = await start(t);
  for (const parallelism of [1, 0]) {
    const web = { restart: 'always', deploy: { replicas: 3, update_config: { parallelism } } };
    await deploy({ ...web, pre_start: [hook('a')] });
    assert.match(await deploy({ ...web, image: 'v2', pre_start: [hook('fails')] }, 1), /pre_start hook 1/);
    await cluster.clock.advance(20_000);
    assert.equal(hooks().match(/fails/g)?.length, 1);
    assert.deepEqual(
      replicas().map(({ config }) => config.image),
      ['v1', 'v1', 'v1'],
    );
  }
});

for (const [name, settings, more] of [
  ['stop-first', { parallelism: 3 }, {}],
  ['start-first', { parallelism: 3, order: 'start-first' }, {}],
  ['tolerant', { parallelism: 3, failure_action: 'continue' }, {}],
  ['rolled back', { parallelism: 3, failure_action: 'rollback' }, {}],
  ['growing', { parallelism: 1 }, { replicas: 5 }],
] as const)
  test(`the failed hook of a ${name} update runs once for each deploy, while old replicas serve`, async (t) => {
    const { cluster, deploy, hooks, images, replicas, database } = await start(t);
    const web = { restart: 'always', deploy: { replicas: 3, update_config: settings } };
    await deploy({ ...web, pre_start: [hook('a')] });
    hooks();
    const before = new Set(replicas().map(({ id }) => id));
    const next = { ...web, image: 'v2', pre_start: [hook('fails')], deploy: { ...web.deploy, ...more } };
    for (const attempt of ['first', 'second']) {
      assert.match(await deploy(next, 1), /exited with code 3; the hooks are not retried until the next deploy/);
      await cluster.abdicate();
      cluster.lead();
      await cluster.clock.advance(60_000);
      assert.deepEqual([hooks(), images()], ['fails', 'v1 v1 v1'], attempt);
      if (attempt === 'first') assert.ok(replicas().filter(({ id }) => before.has(id)).length >= 2);
    }
    database.isBroken = false;
    await deploy(next);
    assert.deepEqual([hooks(), images()], ['fails', Array(next.deploy.replicas).fill('v2').join(' ')]);
  });

test('deploys that retry the hook of a service with data take no further replica down', async (t) => {
  const { cluster, deploy, hooks, images, database } = await start(t);
  const web = {
    restart: 'always',
    volumes: ['/srv/data:/data'],
    deploy: { replicas: 3, update_config: { parallelism: 3 } },
  };
  await deploy(web);
  const next = { ...web, image: 'v2', pre_start: [hook('fails')] };
  for (const attempt of ['first', 'second']) {
    await deploy(next, 1);
    await cluster.clock.advance(20_000);
    assert.deepEqual([hooks(), images()], ['fails', 'v1 v1'], attempt);
  }
  database.isBroken = false;
  await deploy(next);
  assert.deepEqual([hooks(), images()], ['fails', 'v2 v2 v2']);
});

for (const mode of ['replicated', 'global', 'replicated-job'])
  test(`no restart policy repeats the failed hook of a new ${mode} service, but a deploy does`, async (t) => {
    const { cluster, run, deploy, hooks, database } = await start(t);
    const settings = { mode, ...(mode !== 'global' && { replicas: 3 }), restart_policy: { condition: 'on-failure' } };
    const web = { pre_start: [hook('fails')], deploy: settings };
    await deploy(web, 1);
    await cluster.clock.advance(60_000);
    assert.equal(hooks(), 'fails');
    assert.match(await run('service ps --no-trunc shop_web'), /not retried until the next deploy/);
    const view = cluster.store.view();
    assert.ok(!mayRecover(view, view.byName('SERVICE', 'shop_web') ?? assert.fail(), true), 'nor does a restore');
    database.isBroken = false;
    if (mode === 'replicated-job') cluster.fate = ({ status }) => (status.state === 'RUNNING' ? 'COMPLETE' : 'RUNNING');
    await deploy(web);
    assert.equal(hooks(), 'fails');
  });

for (const lines of [['stack restart -p shop'], ['stack stop -p shop', 'stack start -p shop']])
  test(`${lines.at(-1)} runs a failed hook once more`, async (t) => {
    const { cluster, run, deploy, hooks, images, database } = await start(t);
    await deploy({ pre_start: [hook('fails')], restart: 'always', scale: 3 }, 1);
    hooks();
    for (const line of lines) await run(line, undefined, line.includes('stop') ? 0 : 1);
    await cluster.clock.advance(60_000);
    assert.equal(hooks(), 'fails');
    database.isBroken = false;
    for (const line of lines) await run(line);
    assert.deepEqual([hooks(), images()], ['fails', 'v1 v1 v1']);
  });

test('the restart policy retries the hook of a single replica, and a per_replica hook', async (t) => {
  const { cluster, run, deploy, images, database } = await start(t);
  for (const [scale, more] of [
    [1, {}],
    [2, { per_replica: true }],
  ] as const) {
    database.isBroken = true;
    assert.doesNotMatch(await deploy({ pre_start: [hook('fails', more)], restart: 'always', scale }, 1), /not retried/);
    database.isBroken = false;
    await cluster.clock.advance(60_000);
    assert.equal(images(), Array(scale).fill('v1').join(' '));
    await run('service rm shop_web');
  }
});

test('the restart policy retries a failure to start that is not the exit of a shared hook', async (t) => {
  const { cluster, run, deploy, images, database } = await start(t);
  for (const hooks of [[hook('a')], [hook('a'), hook('fails', { per_replica: true })]]) {
    database.isBroken = true;
    cluster.fate = ({ status }) => (database.isBroken && status.state === 'STARTING' ? 'FAILED' : 'RUNNING');
    assert.doesNotMatch(await deploy({ pre_start: hooks, restart: 'always', scale: 3 }, 1), /not retried/);
    database.isBroken = false;
    await cluster.clock.advance(60_000);
    assert.equal(images(), 'v1 v1 v1');
    await run('service rm shop_web');
  }
});

test('the restart policy retries the hook of a global service that has run on another node', async (t) => {
  const { cluster, run, deploy, images, database } = await start(t);
  database.isBroken = false;
  await run('node update --availability drain node2');
  await deploy({ pre_start: [hook('fails')], restart: 'always', deploy: { mode: 'global' } });
  await run('node update --availability drain node1');
  database.isBroken = true;
  await run('node update --availability active node2');
  await cluster.clock.advance(20_000);
  assert.equal(images(), '');
  database.isBroken = false;
  await cluster.clock.advance(60_000);
  assert.equal(images(), 'v1');
});

test('the restart policy retries a hook that has succeeded for its version before', async (t) => {
  const { cluster, run, deploy, images, database } = await start(t);
  database.isBroken = false;
  await deploy({ pre_start: [hook('fails')], restart: 'always', scale: 3 });
  await run('stack stop -p shop');
  database.isBroken = true;
  await run('stack start -p shop', undefined, 1);
  await cluster.clock.advance(120_000);
  database.isBroken = false;
  await cluster.clock.advance(70_000);
  assert.equal(images(), 'v1 v1 v1');
});

test('an update that tolerates some failures is rolled back after its hook has failed', async (t) => {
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
  await cluster.create({ name: 'old', replicas: 1, labels: { [preStartLabel]: 'single' }, task: { container } });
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
    for (const replicas of [1, 2]) {
      const name = `${behavior}${replicas}`;
      const container = { image: 'v1', preStart: [{ command: ['pre_start', 'a'] }] };
      await cluster.create({ name, replicas, labels: { 'tallship.behavior': behavior }, task: { container } });
      await cluster.clock.advance(3000);
      assert.equal(hooks().split(' ').length, replicas);
      await run(`service scale ${name}=1`);
      await run(`service scale ${name}=2`);
      await run(`service scale ${name}=3`);
      assert.equal(hooks(), 'a a', name);
    }
  }
});

for (const version of [5, formatVersion])
  for (const isPerReplica of [true, false])
    test(`a hook of an earlier release runs for every task until a file says otherwise: ${version}, ${isPerReplica}`, async (t) => {
      const { cluster, run, deploy, hooks, replicas } = await start(t, version);
      const web = { pre_start: [hook('own', { per_replica: isPerReplica })] };
      await deploy(web);
      const { id, spec } = cluster.store.view().byName('SERVICE', 'shop_web') ?? assert.fail();
      const { [preStartLabel]: _, ...labels } = spec.labels;
      await cluster.store.update((tx) => void tx.patch('SERVICE', id, { spec: { ...spec, labels } }));
      await run('service scale shop_web=3');
      assert.equal(hooks(), 'own own own');
      await run('service scale shop_web=1');
      await cluster.clock.advance(15_000);
      const [before] = replicas();
      await deploy(web);
      assert.deepEqual([hooks(), replicas().map((one) => one.id)], ['', [before?.id]]);
      await run('service scale shop_web=3');
      assert.equal(hooks(), isPerReplica ? 'own own' : '');
    });

for (const before of [undefined, 'v0'])
  test(`a hook that has succeeded is not repeated if its task cannot start, after version ${before}`, async (t) => {
    const { cluster, deploy, hooks, images, database } = await start(t);
    const web = { restart: 'always', scale: 3 };
    if (before !== undefined) await deploy({ ...web, image: before });
    await deploy({ ...web, pre_start: [hook('a'), hook('fails', { per_replica: true })] }, 0, '--detach ');
    await cluster.clock.advance(60_000);
    assert.doesNotMatch(images(), /v1/);
    database.isBroken = false;
    await cluster.clock.advance(90_000);
    assert.deepEqual(hooks().match(/\ba\b/g), ['a']);
    if (before === undefined) assert.equal(images(), 'v1 v1 v1');
  });

test('draining the node of a failed hook does not run the hook on another node', async (t) => {
  const { cluster, run, deploy, hooks } = await start(t);
  await deploy({ pre_start: [hook('fails')], restart: 'always', deploy: { mode: 'global' } }, 1);
  const view = cluster.store.view();
  const failed = view.list('TASK').find(hasFailedMigration) ?? assert.fail();
  await run(`node update --availability drain ${view.get('NODE', failed.nodeId)?.description.hostname}`);
  await cluster.clock.advance(60_000);
  assert.equal(hooks(), 'fails');
});
