/** A shared `pre_start` hook runs once for each copy of the data that the replicas mount. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { isHook } from '../agent/containers.ts';
import { startCliCluster } from './cli-cluster.ts';

const volumes = {
  data: {},
  spread: { labels: { 'tallship.access': 'shared' } },
  slot: { name: 'data-{{.Task.Slot}}' },
  host: { name: 'data-{{.Node.Hostname}}' },
  nfs: { driver_opts: { type: 'nfs', o: 'addr=192.0.2.1', device: ':/data' } },
};

async function start(t: TestContext, version = formatVersion) {
  const { cluster, tsctl, stop } = await startCliCluster(version);
  t.after(stop);
  const hosts: number[] = [];
  const broken = new Set<number>();
  for (const [index, { containers }] of cluster.agents.entries())
    containers.hookExitCode = () => {
      hosts.push(index + 1);
      return broken.has(index + 1) ? 3 : 0;
    };
  const run = async (line: string, file?: object, status = 0): Promise<string> => {
    const { code, out, err } = await tsctl(line, file);
    assert.equal(code, status, err + out);
    await cluster.clock.advance(10_000);
    return err + out;
  };
  const replicas = () =>
    cluster.agents.flatMap(({ containers }) =>
      containers.list().flatMap((one) => (one.status === 'running' && !isHook(one) ? { id: one.id, containers } : [])),
    );
  return {
    cluster,
    run,
    broken,
    replicas,
    deploy: (settings: object, status = 0): Promise<string> => {
      const web = { image: 'v1', restart: 'always', pre_start: [{ command: ['pre_start'] }], ...settings };
      return run('stack deploy --no-resolve-image -c - shop', { services: { web }, volumes }, status);
    },
    /** The hosts on which the hook has run since the last call. */
    hooks: (): string =>
      hosts
        .splice(0)
        .toSorted((a, b) => a - b)
        .join(' '),
  };
}

const four = { replicas: 4 };
const cases: [name: string, web: object, hosts: RegExp][] = [
  ['no data', { deploy: four }, /^\d$/],
  ['one volume', { volumes: ['data:/data'], deploy: four }, /^\d$/],
  ['a network volume', { volumes: ['nfs:/data'], deploy: four }, /^\d$/],
  ['read-only and system mounts', { volumes: ['data:/data:ro', '/tmp:/tmp'], deploy: { mode: 'global' } }, /^\d$/],
  ['a volume on each node', { volumes: ['spread:/data'], deploy: four }, /^1 2$/],
  ['a volume named after the node', { volumes: ['host:/data'], deploy: four }, /^1 2$/],
  ['a volume of a global service', { volumes: ['data:/data'], deploy: { mode: 'global' } }, /^1 2$/],
  ['a directory of a global service', { volumes: ['/srv/data:/data'], deploy: { mode: 'global' } }, /^1 2$/],
  ['a volume named after the slot', { volumes: ['slot:/data'], deploy: four }, /^1 1 2 2$/],
  ['a network volume and one for each slot', { volumes: ['nfs:/a', 'slot:/b'], deploy: four }, /^1 1 2 2$/],
  ['anonymous volumes', { volumes: ['/data'], deploy: four }, /^1 1 2 2$/],
  ["the image's volumes", { image: 'volumes:1', deploy: four }, /^1 1 2 2$/],
];

for (const version of [6, formatVersion])
  for (const [name, web, hosts] of cases)
    test(`${name}: once for each copy and version, and not after a crash, at format version ${version}`, async (t) => {
      const { cluster, deploy, hooks, replicas } = await start(t, version);
      await deploy(web);
      assert.match(hooks(), hosts);
      const before = replicas();
      for (const { id, containers } of before) containers.exit(id, 1);
      await cluster.clock.advance(20_000);
      assert.deepEqual([hooks(), replicas().length], ['', before.length]);
      await deploy({ ...web, environment: { RELEASE: '2' } });
      assert.match(hooks(), hosts);
    });

test('scaling up prepares the copy on a new node, and no other', async (t) => {
  const { run, deploy, hooks } = await start(t);
  await run('node update --availability pause node2');
  await deploy({ volumes: ['spread:/data'], deploy: { replicas: 2 } });
  await run('service scale shop_web=3');
  assert.equal(hooks(), '1');
  await run('node update --availability active node2');
  await run('service scale shop_web=6');
  assert.equal(hooks(), '2');
});

for (const web of [{ volumes: ['/data'] }, { image: 'volumes:1' }])
  test(`a replica that moves gets its fresh copy prepared: ${JSON.stringify(web)}`, async (t) => {
    const { run, deploy, hooks, replicas } = await start(t);
    await deploy({ ...web, deploy: { replicas: 2 } });
    assert.equal(hooks(), '1 2');
    await run('node update --availability drain node2');
    assert.deepEqual([hooks(), replicas().length], ['1', 2]);
  });

test('a hook that fails for a later copy fails the deploy, and no replica starts on that copy', async (t) => {
  const { cluster, run, deploy, hooks, broken, replicas } = await start(t);
  const web = { volumes: ['spread:/data'], deploy: { replicas: 2 } };
  await run('node update --availability pause node2');
  await deploy(web);
  await run('node update --availability active node2');
  broken.add(2);
  assert.match(await deploy({ ...web, deploy: four }, 1), /pre_start hook 1 .* exited with code 3/);
  assert.equal(replicas().length, 2);
  hooks();
  broken.clear();
  await cluster.clock.advance(90_000);
  assert.deepEqual([hooks(), replicas().length], ['2', 4]);
});
