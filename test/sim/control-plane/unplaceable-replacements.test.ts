/** No task stops for a replacement that fits nowhere. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { startCliCluster } from './cli-cluster.ts';

interface Web {
  readonly deploy?: object;
  readonly [key: string]: unknown;
}

const zone = 'node.labels.zone==a';
const at = (constraint: string, web: Web = {}): Web => ({
  ...web,
  deploy: { ...web.deploy, placement: { constraints: [constraint] } },
});

/** Starts two nodes, of which `node1` is in the zone. */
async function start(t: TestContext, version = formatVersion) {
  const { cluster, tsctl, stop } = await startCliCluster(version);
  t.after(stop);
  const run = async (line: string, file?: object, succeeds = true): Promise<string> => {
    const { code, out, err } = await tsctl(line, file);
    assert.equal(code === 0, succeeds, `${line}: ${err}${out}`);
    return err + out;
  };
  await run('node update --label-add zone=a node1');
  const running = () =>
    cluster.agents.flatMap(({ containers }, index) =>
      containers.list().flatMap(({ id, status }) => (status === 'running' ? { id, host: index + 1 } : [])),
    );
  const deployAll = (services: Record<string, Web>, succeeds = true, flags = ''): Promise<string> => {
    const all = Object.entries(services).map(([name, one]) => [name, { image: 'v1', ...one }]);
    const file = { services: Object.fromEntries(all), volumes: { data: {} } };
    return run(`stack deploy --no-resolve-image --timeout 40s ${flags}-c - shop`, file, succeeds);
  };
  const { memoryBytes } = cluster.store.view().list('NODE')[0]?.description.resources ?? assert.fail();
  return {
    cluster,
    run,
    deployAll,
    deploy: (web: Web, succeeds = true, flags = ''): Promise<string> => deployAll({ web }, succeeds, flags),
    /** Waits, and returns the running containers. */
    settled: async (): Promise<ReturnType<typeof running>> => {
      await cluster.clock.advance(20_000);
      return running();
    },
    /** A service on `node1` that reserves a share of its memory. */
    reserving: (share: number, replicas = 1): Web =>
      at(zone, { deploy: { replicas, resources: { reservations: { memory: `${Math.floor(memoryBytes * share)}` } } } }),
  };
}

const hostPort = { ports: [{ target: 80, published: 8080, mode: 'host' }] };
const replicated: Record<string, Web> = {
  'a replica': {},
  'replicas that are updated at once': { deploy: { replicas: 3, update_config: { parallelism: 0 } } },
  'a replica with a host port': hostPort,
  'a start-first replica': { deploy: { update_config: { order: 'start-first' } } },
};
const global = { deploy: { mode: 'global' } };
const shapes = { ...replicated, 'a global service': global };

for (const [name, web] of Object.entries(shapes))
  test(`${name}: a mistyped constraint fails the deploy with a warning, and stops nothing`, async (t) => {
    const { deploy, settled } = await start(t);
    await deploy(web);
    const before = await settled();
    const warning = /warning: service shop_web: no node meets node.hostname==nod1/;
    assert.match(await deploy(at('node.hostname==nod1', web), true, '--dry-run '), warning);
    assert.match(await deploy(at('node.hostname==nod1', web), false), /no suitable node.*match node.hostname==nod1/);
    assert.deepEqual(await settled(), before);
    assert.doesNotMatch(await deploy(web), /no node meets/);
    assert.deepEqual(await settled(), before);
  });

for (const [name, web] of Object.entries(replicated))
  test(`${name}: stays when its label is removed, and moves when another node gets it`, async (t) => {
    const { run, deploy, settled } = await start(t, 6);
    await deploy(at(zone, web));
    const before = await settled();
    await run('node update --label-rm zone node1');
    assert.deepEqual(await settled(), before);
    await deploy(at(zone, web), false);
    await run('node update --label-add zone=a node2');
    assert.deepEqual(
      (await settled()).map(({ host }) => host),
      before.map(() => 2),
    );
    await deploy(at(zone, web));
  });

for (const [name, web] of Object.entries(shapes)) {
  test(`${name}: a drain and a stop still end a task that has no replacement`, async (t) => {
    for (const line of ['node update --availability drain node1', 'stack stop -p shop']) {
      const { run, deploy, settled } = await start(t);
      await deploy(at(zone, web));
      await deploy(at('node.labels.zone==b', web), false);
      assert.notDeepEqual(await settled(), []);
      await run(line);
      assert.deepEqual(await settled(), [], line);
    }
  });
}

for (const [name, web] of Object.entries(shapes))
  test(`${name}: a wrong label, update or role restarts nothing, nor does undoing it`, async (t) => {
    const { run, deploy, settled } = await start(t);
    await deploy(at(zone, web));
    const before = await settled();
    const relabel = ['node update --label-add zone=b node1', true, 'node update --label-add zone=a node1'] as const;
    for (const [mistake, succeeds, repair] of [
      ...(web === global ? [] : [relabel]),
      ['service update --constraint-add node.role==wroker shop_web', false, 'service rollback shop_web'],
      ['service update --constraint-add node.platform.arch==s390x shop_web', false, 'service rollback shop_web'],
    ] as const) {
      await run(mistake, undefined, succeeds);
      assert.deepEqual(await settled(), before, mistake);
      await run(repair);
      assert.deepEqual(await settled(), before, repair);
    }
  });

test('a replica stays with its volume while its node lacks the label', async (t) => {
  const { run, deploy, settled } = await start(t);
  await deploy(at(zone, { volumes: ['data:/data'] }));
  const before = await settled();
  await run('node update --label-rm zone node1');
  assert.deepEqual(await settled(), before);
  await run('node update --label-add zone=a node2');
  assert.deepEqual(await settled(), before);
  await run('node update --label-add zone=a node1');
  assert.deepEqual(await settled(), before);
});

test('a rollback to a constraint that no node meets any more stops nothing', async (t) => {
  const { run, deploy, settled } = await start(t);
  await deploy(at(zone));
  await deploy({});
  await run('node update --label-rm zone node1');
  const before = await settled();
  await run('service rollback shop_web', undefined, false);
  assert.deepEqual(await settled(), before);
});

test('a global service leaves each node that loses its label, even the last', async (t) => {
  const { run, deploy, settled } = await start(t);
  await run('node update --label-add zone=a node2');
  await deploy(at(zone, global));
  const [, second] = await settled();
  await run('node update --label-rm zone node1');
  assert.deepEqual(await settled(), [second]);
  await run('node update --label-rm zone node2');
  assert.deepEqual(await settled(), []);
});

test('a global service under a new constraint stays until a node meets it, whatever its former constraint', async (t) => {
  const { run, deploy, settled } = await start(t);
  await deploy(at(zone, global));
  await deploy(at('node.hostname==node1', global));
  const before = await settled();
  await run('node update --label-rm zone node1');
  await deploy(at('node.labels.zone==b', global), false);
  assert.deepEqual(await settled(), before);
  await run('node update --label-add zone=b node2');
  assert.deepEqual(
    (await settled()).map(({ host }) => host),
    [2],
  );
});

test('a task keeps its fixed address while its replacement has no node', async (t) => {
  const { run, settled } = await start(t);
  const deploy = (constraint: string, succeeds: boolean): Promise<string> => {
    const web = at(constraint, { image: 'v1', networks: { default: { ipv4_address: '10.77.0.9' } } });
    const networks = { default: { ipam: { config: [{ subnet: '10.77.0.0/24' }] } } };
    return run('stack deploy --no-resolve-image --timeout 40s -c - shop', { services: { web }, networks }, succeeds);
  };
  await deploy(zone, true);
  const before = await settled();
  await deploy('node.hostname==nod2', false);
  assert.deepEqual(await settled(), before);
  await deploy('node.hostname==node2', true);
  assert.deepEqual((await settled())[0]?.host, 2);
});

test('a task stays while another service holds the memory that its replacement needs', async (t) => {
  const { run, deployAll, settled, reserving } = await start(t);
  await deployAll({ web: reserving(0.4), other: reserving(0.4) });
  const before = await settled();
  await deployAll({ web: reserving(0.7), other: reserving(0.4) }, false);
  assert.deepEqual(await settled(), before);
  // Either replacement would fit once both old tasks had stopped, but the second then never would.
  await deployAll({ web: reserving(0.7), other: reserving(0.7) }, false);
  assert.deepEqual(await settled(), before);
  await run('service rm shop_other');
  const [replaced, ...rest] = await settled();
  assert.deepEqual([before.some(({ id }) => id === replaced?.id), replaced?.host, rest], [false, 1, []]);
});

test('a replacement gets the room of its predecessor, and of the replicas that the update removes', async (t) => {
  const { deploy, settled, reserving } = await start(t);
  await deploy(reserving(0.3, 3));
  await deploy({ ...reserving(0.3, 3), image: 'v2' });
  await deploy(reserving(0.9));
  assert.equal((await settled()).length, 1);
});

test('two services that each fill a node exchange their nodes', async (t) => {
  const { deployAll, settled, reserving } = await start(t);
  const on = (host: number): Web => at(`node.hostname==node${host}`, reserving(0.7));
  await deployAll({ web: on(1), other: on(2) });
  const before = await settled();
  await deployAll({ web: on(2), other: on(2) }, false);
  assert.deepEqual(await settled(), before);
  await deployAll({ web: on(2), other: on(1) });
  assert.equal((await settled()).filter(({ id }) => !before.some((old) => old.id === id)).length, 2);
});
