import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

const deployer = { name: 'ci', role: 'deployer', scope: { stacks: ['shop*'], grants: ['network:proxy'] } };

function project(web: object = {}): object {
  const base = { image: 'web', volumes: ['data:/data'], configs: ['page'], networks: ['default', 'proxy'] };
  return {
    services: { web: { ...base, ...web }, worker: { image: 'web' } },
    volumes: { data: {} },
    networks: { proxy: { external: true } },
    configs: { page: { content: 'hello' } },
  };
}

test('a deployer runs a stack from its first deploy to its removal, and is told what it cannot do', async (t) => {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
  await cluster.store.update((tx) => {
    tx.patch('CLUSTER', 'c', { formatVersion });
    tx.create('NETWORK', { spec: { name: 'proxy', driver: 'overlay' } });
    tx.create('NETWORK', { spec: { name: 'shared', driver: 'overlay' } });
    for (const kind of ['SECRET', 'CONFIG'] as const) tx.create(kind, { spec: { name: 'shared' } });
  });
  const cli = await attachCli(cluster, {}, undefined, {}, deployer);
  t.after(() => cli.stop().then(() => cluster.stop()));
  const run = async (line: string, file?: object): Promise<void> => {
    const { code, err } = await cli.tsctl(line, file);
    assert.equal(code, 0, `${line}: ${err}`);
    assert.doesNotMatch(err, /permission denied|\(hidden\)/, line);
  };
  const web = () => cluster.store.view().byName('SERVICE', 'shop_web');

  await run('stack deploy --no-resolve-image -c - shop', project());
  await run('stack env set -p shop MODE=test');
  await run('stack deploy --no-resolve-image --rollback-on-failure -c - shop', project({ environment: ['A=1'] }));
  await run('stack rollback shop');
  assert.deepEqual(web()?.spec.task.container.env, []);
  await run('service scale shop_worker=2');
  await run('service update --env-add B=2 shop_web');
  await run('service rollback shop_web');
  for (const verb of ['stop', 'start', 'restart']) await run(`stack ${verb} shop`);

  const { specVersion } = web() ?? assert.fail();
  for (const command of ['deploy', 'diff']) {
    const file = project({ cap_add: ['NET_ADMIN'], volumes: ['data:/data', '/etc:/host'], ports: ['8080:80'] });
    const { code, err } = await cli.tsctl(`stack ${command} --no-resolve-image -c - shop`, file);
    assert.notEqual(code, 0);
    for (const refusal of [
      /cap_add: .*--grant key:cap_add/,
      /volumes: .*--grant bind:\/etc/,
      /ports: .*--grant port:8080/,
    ])
      assert.match(err, refusal);
  }
  for (const kind of ['secret', 'config', 'network']) {
    const key = `${kind}s`;
    const file = { services: { web: { image: 'web', [key]: ['shared'] } }, [key]: { shared: { external: true } } };
    for (const command of ['deploy', 'diff']) {
      const { code, err } = await cli.tsctl(`stack ${command} --no-resolve-image -c - shop`, file);
      assert.notEqual(code, 0);
      assert.match(err, new RegExp(`${key}: ${kind} shared is not part of the stack; .*--grant ${kind}:shared`));
    }
  }
  assert.equal(web()?.specVersion, specVersion);

  await run('stack rm shop');
  assert.equal(web(), undefined);
});

test("a deployer of previews only deploys one with its own variables, and without the original's", async (t) => {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await cluster.store.update((tx) => {
    tx.put('STACK', { id: 'shop', variables: { MODE: 'live' } });
    tx.put('STACK', { id: 'shop-pr-1', variables: { COLOR: 'red' } });
  });
  const cli = await attachCli(cluster, {}, undefined, {}, { ...deployer, scope: { stacks: ['shop-pr-*'] } });
  t.after(() => cli.stop().then(() => cluster.stop()));
  const file = { services: { web: { image: 'web', environment: ['COLOR=${COLOR}', 'MODE=${MODE:-test}'] } } };
  const { code, err } = await cli.tsctl('stack deploy --no-resolve-image --preview pr-1 -c - shop', file);
  assert.equal(code, 0, err);
  assert.match(err, /without --grant data:shop/);
  const web = cluster.store.view().byName('SERVICE', 'shop-pr-1_web');
  assert.deepEqual(web?.spec.task.container.env, ['COLOR=red', 'MODE=test']);

  const needy = { services: { web: { image: 'web', environment: ['MODE=${MODE:?}'] } } };
  for (const flags of ['--preview other', '']) {
    const refused = await cli.tsctl(`stack deploy --no-resolve-image -c - shop ${flags}`.trim(), needy);
    assert.match(refused.err, /permission denied: .* is limited to the stacks shop-pr-\*/);
    assert.doesNotMatch(refused.err, /MODE/);
  }
});

async function startDeployer(t: TestContext) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  const cli = await attachCli(cluster, {}, undefined, {}, deployer);
  t.after(() => cli.stop().then(() => cluster.stop()));
  const run = async (line: string, input?: object, expected = 0): Promise<string> => {
    const { code, out, err } = await cli.tsctl(line, input);
    assert.equal(code, expected, `${line}: ${err}`);
    return out + err;
  };
  const remaining = (): string[] =>
    (['SECRET', 'CONFIG', 'NETWORK'] as const).filter((kind) => cluster.store.view().byName(kind, 'shop_key'));
  return { run, remaining };
}

const deploy = 'stack deploy --no-resolve-image --prune -c - shop';
const external = { shop_key: { external: true } };
const withExternal = {
  services: { web: { image: 'web', secrets: ['shop_key'], configs: ['shop_key'], networks: ['shop_key'] } },
  secrets: external,
  configs: external,
  networks: external,
};

test('what a deployer creates by hand is its own, and outlasts deploys and the removal of the stack', async (t) => {
  const { run, remaining } = await startDeployer(t);
  const unrelated = { services: { web: { image: 'web' } } };
  for (const [noun, file] of Object.entries({ secret: ' -', config: ' -', network: '' })) {
    assert.doesNotMatch(await run(`${noun} create shop_key${file}`, {}), /warning/);
    assert.match(await run(`${noun} ls`), /shop_key/);
    assert.match(await run(`${noun} create blog_key${file}`, {}, 1), /must start with STACK_, .* shop\*/);
    const label = '--label tallship.created-for=blog';
    assert.match(await run(`${noun} create ${label} shop_other${file}`, {}, 1), /permission denied/);
  }
  await run(deploy, unrelated);
  await run(deploy, withExternal);
  for (const noun of ['secret', 'config']) await run(`${noun} rotate shop_key -`, { rotated: true });
  await run('stack rm shop');
  assert.deepEqual(remaining(), ['SECRET', 'CONFIG', 'NETWORK']);
  for (const noun of ['secret', 'config', 'network']) await run(`${noun} rm shop_key`);
  assert.deepEqual(remaining(), []);
});

test("a deploy keeps what its services use as external, even with the stack's label", async (t) => {
  const { run, remaining } = await startDeployer(t);
  for (const [noun, file] of Object.entries({ secret: ' -', config: ' -', network: '' }))
    await run(`${noun} create --label ${stackLabel}=shop shop_key${file}`, {});
  assert.doesNotMatch(await run(`${deploy} --dry-run`, withExternal), /shop_key: remove/);
  await run(deploy, withExternal);
  assert.deepEqual(remaining(), ['SECRET', 'CONFIG', 'NETWORK']);
});
