import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { ApiContext } from '../../../agent/engine-api/context.ts';
import type { BackupParts } from '../../../agent/routes/backup.ts';
import type { Volume, VolumeStore } from '../../../agent/volume/index.ts';
import { mergeVolume, moveVolume } from '../../../manager/api/data/volumes.ts';
import { remoteVolumes } from '../../../manager/volumes/index.ts';
import { isFinal } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { attachCli, suggestion, type CliCluster } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { RestoreCluster } from './restore-cluster.ts';
import type { FakeEngine } from '../../../cli/testing/fake-engine.ts';
import { serveTunnel } from '../../../cli/testing/serve-tunnel.ts';
import { outsideProcesses } from '../machine/process.ts';

// After `cluster.ts` has put the simulated machine in place.
const { checkClusterVolumes } = await import('../../../agent/engine-api/containers/cluster-volumes.ts');
const { Router } = await import('../../../agent/engine-api/http/router.ts');
const { makeServer } = await import('../../../agent/engine-api/http/server.ts');
const { volumeRoutes } = await import('../../../agent/engine-api/volumes.ts');
const { toContainerConfig } = await import('../../../agent/engine-api/containers/from-request.ts');
const { object } = await import('../../../agent/engine-api/schema.ts');
const { backupRoutes } = await import('../../../agent/routes/backup.ts');
const { route } = await import('../../../agent/routes/route.ts');
const { DataPaths } = await import('../../../agent/volume/data-paths.ts');
const { SpaceGuard } = await import('../../../agent/volume/space.ts');
const { directoryDriver: driver } = await import('../../../agent/volume/directory-driver.ts');

type Engine = Pick<FakeEngine, 'connect'>;

/** Beside a simulated cluster, the agent's own store works only in a simulated process. */
function volumesIn(root: string): VolumeStore {
  const directoryOf = (name: string): string => join(root, name);
  const lookUp = (name: string): Volume | undefined => {
    const path = join(root, name, '_data');
    return existsSync(path)
      ? { name, path, driver: 'local', labels: {}, options: {}, createdAt: '', anonymous: false }
      : undefined;
  };
  const inspect = (name: string): Volume =>
    lookUp(name) ?? assert.fail(new AppError('notFound', `no such volume: ${name}`));
  const store: Partial<VolumeStore> = {
    driver,
    data: new DataPaths(root, driver),
    room: { guard: (path) => new SpaceGuard(driver, path) } as VolumeStore['room'],
    directoryOf,
    inspect,
    find: lookUp,
    list: () => [],
    databaseIn: () => undefined,
    hold: async () => new AsyncDisposableStack(),
    remove: async (name) => rmSync(inspect(name).path, { recursive: true }),
    async ensure({ name }) {
      mkdirSync(join(root, name, '_data'), { recursive: true });
      return inspect(name);
    },
  };
  return store as VolumeStore;
}

/** A simulated cluster whose nodes serve the agent's routes for volumes from real directories. `tsctl` runs on node1. */
class Hosts {
  readonly #stores = new Map<number, VolumeStore>();
  hasQuorum = true;
  readonly #cluster: DataCluster;
  readonly #cli: CliCluster;

  constructor(cluster: DataCluster, cli: CliCluster) {
    this.#cluster = cluster;
    this.#cli = cli;
  }

  static async attach(t: TestContext, cluster: DataCluster): Promise<Hosts> {
    const engines: Record<string, Engine> = {};
    const cli = await attachCli(cluster.sim, {}, undefined, { Tunnel: (stream) => serveTunnel(stream, engines) });
    const hosts = new Hosts(cluster, cli);
    t.after(() => cli.stop());
    for (const node of [1, 2, 3]) engines[`node${node}`] = hosts.#serve(node);
    cli.terminal.serveEngine(engines['node1'] ?? assert.fail());
    return hosts;
  }

  #serve(node: number): Engine {
    const stateDirectory = join(this.#cli.directory, `state${node}`);
    const volumes = volumesIn(stateDirectory);
    this.#stores.set(node, volumes);
    const parts = {
      stateDirectory,
      volumes,
      clock: this.#cluster.sim.clock,
      runtime: { list: () => [] },
      node: () => undefined,
      events: { emit: () => undefined },
    };
    const locate: ApiContext['remoteVolumes'] = async (names) => {
      assert.ok(this.hasQuorum);
      return remoteVolumes(
        this.#cluster.sim.store.view(),
        this.#cluster.agent(node).nodeId,
        names.map((name) => ({ name, serviceIds: [] })),
      );
    };
    const create = route('admin', 'POST', '/containers/create', async (exchange) => {
      const { mounts = [] } = toContainerConfig('', '', await exchange.json(object));
      exchange.send(201, {
        Id: 'created',
        Warnings: await checkClusterVolumes({ volumes, remoteVolumes: locate }, mounts, exchange),
      });
    });
    // The agent's route also reads its state files, which are simulated.
    const backup = route('admin', 'POST', '/volume-data/backup', async (exchange) => {
      const { path } = volumes.inspect(exchange.text('source'));
      exchange.stream('application/x-tar').end(execFileSync('tar', ['-C', path, '-c', '.']));
    });
    const info = route('admin', 'GET', '/info', async (exchange) =>
      exchange.send(200, { Swarm: { NodeID: `node${node}` } }),
    );
    const routes = [
      create,
      backup,
      info,
      ...backupRoutes(parts as unknown as BackupParts).filter(({ pattern }) => pattern !== backup.pattern),
      ...volumeRoutes(parts as unknown as ApiContext),
    ];
    const server = makeServer(new Router(routes), { warn: () => undefined }, '1');
    // Outside a simulated process, the routes use the real file system.
    return { connect: (socket) => outsideProcesses(() => server.emit('connection', socket)) };
  }

  async write(node: number, files: Record<string, string>, name = 'uploads'): Promise<void> {
    const volume = await this.#stores.get(node)?.ensure({ name, driver: '', driverOptions: {}, labels: {} });
    for (const [file, text] of Object.entries(files)) writeFileSync(join(volume?.path ?? assert.fail(), file), text);
  }

  pathOn(node: number): string {
    return this.#stores.get(node)?.inspect('uploads').path ?? assert.fail();
  }

  read(node: number): Record<string, string> {
    const path = this.pathOn(node);
    return Object.fromEntries(readdirSync(path).map((name) => [name, readFileSync(join(path, name), 'utf8')]));
  }

  async run(line: string): Promise<string> {
    const { code, out, err } = await this.#cli.tsctl(line);
    assert.equal(code, 0, out + err);
    return out + err;
  }

  /** Returns the commands that the error suggests. */
  async refused(line: string, reason: RegExp): Promise<string[]> {
    const { code, err } = await this.#cli.tsctl(line);
    assert.match(err, reason);
    assert.notEqual(code, 0);
    return [...err.matchAll(/`tsctl (.*?)`/g)].map(([, suggested = '']) => suggested);
  }

  /** `tsctl` advances the cluster's clock in the background. */
  async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) await this.run('volume ls --cluster');
  }
}

const options = { timeout: 120_000 };
const swarm = { 'tallship.behavior': 'swarm' };

for (const labels of [swarm, { ...swarm, [stackLabel]: 'blog' }]) {
  test(
    `the copies of a ${stackLabel in labels ? 'stack' : 'service'} are merged by the commands that the errors name`,
    options,
    async (t) => {
      const cluster = await DataCluster.start(t);
      await cluster.deploy('blog_web', ['uploads'], { replicas: 3, labels });
      assert.deepEqual(
        cluster.nodesOf('blog_web').toSorted((a, b) => a - b),
        [1, 2, 3],
      );
      const hosts = await Hosts.attach(t, cluster);
      for (const node of [1, 2, 3])
        await hosts.write(node, { [`only${node}`]: 'new', same: 'same', index: `of ${node}` });
      const before = [1, 2, 3].map((node) => hosts.read(node));
      const [, suggested] = await hosts.refused('volume move --from node1 uploads node2', /services use both copies/);
      const [merge = ''] = await hosts.refused(
        'volume update --label-add tallship.copies=2 uploads',
        /separate copies/,
      );
      assert.equal(suggested, merge);
      const [stop = '', start = ''] = await hosts.refused(merge, /tasks are using it/);
      await hosts.run(stop);
      await hosts.until(() =>
        cluster.sim.store
          .view()
          .list('TASK')
          .every(({ status }) => isFinal(status.state)),
      );

      assert.match(
        await hosts.run(`${merge} node2 --dry-run`),
        /^node1: 1 to add to node2, 1 different\n {2}differs: "index"\nnode3/,
      );
      assert.deepEqual([hosts.read(2), cluster.copies().filter((copy) => copy.endsWith('stale'))], [before[1], []]);

      // The merge fails at the last copy, and is repeated.
      rmSync(hosts.pathOn(3), { recursive: true });
      await hosts.refused(`${merge} node2`, /uploads/);
      assert.deepEqual(cluster.copies(), ['uploads node1 active', 'uploads node2 active', 'uploads node3 active']);
      await hosts.write(3, before[2] ?? {});
      assert.match(await hosts.run(`${merge} node2`), /node1: 0 added.*node3: 1 added/s);
      assert.deepEqual(
        [1, 2, 3].map((node) => hosts.read(node)),
        [before[0], { ...before[1], only1: 'new', only3: 'new' }, before[2]],
      );
      assert.deepEqual(cluster.copies(), ['uploads node1 stale', 'uploads node2 active', 'uploads node3 stale']);
      await hosts.run(start);
      await hosts.until(() => cluster.nodesOf('blog_web').length === 3);
      assert.deepEqual(cluster.nodesOf('blog_web'), [2, 2, 2]);

      await hosts.refused(
        'create -v uploads:/data:ro app',
        /is on node2; .* select this node with --node to use its stale copy/,
      );
      assert.match(await hosts.run('--node node1 create -v uploads:/data app'), /gets a stale copy/);
      const inspect = suggestion(await hosts.run('volume inspect uploads'), '--node node2');
      assert.doesNotMatch(await hosts.run(inspect), /stale/);
    },
  );
}

test('a task that waits between copies starts after a merge, without the copy of a lost node', options, async (t) => {
  const cluster = await DataCluster.start(t);
  for (const node of [1, 2, 3]) await cluster.setDisk(node, 'uploads', 'STORAGE_USED');
  await cluster.deploy('web', ['uploads']);
  const merge = suggestion(cluster.waitingMessages('web'), 'volume merge');
  await cluster.power(3, 'off');
  const hosts = await Hosts.attach(t, cluster);
  for (const node of [1, 2]) await hosts.write(node, { [`only${node}`]: '' });
  const [forget = ''] = await hosts.refused(merge, /the copy on node3 is unavailable/);
  await hosts.run(forget);
  await hosts.run(merge);
  await hosts.until(() => cluster.nodesOf('web').length === 1);
  assert.deepEqual([cluster.nodesOf('web'), hosts.read(1)], [[1], { only1: '', only2: '' }]);
});

test('a merge names the other data of the tasks that it brings to one node', options, async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', ['uploads', 'themes', ''], { replicas: 2, labels: swarm });
  const [kept = 0, other = 0] = cluster.nodesOf('web');
  await cluster.deploy('web', ['uploads', 'themes', ''], { replicas: 0, labels: swarm });
  const hosts = await Hosts.attach(t, cluster);
  for (const node of [kept, other]) for (const name of ['uploads', 'themes']) await hosts.write(node, {}, name);
  const said = await hosts.run(`volume merge uploads node${kept}`);
  assert.match(said, new RegExp(`web also uses themes on node${other}; merge or move it to node${kept} too`));
  assert.match(said, new RegExp(`anonymous volumes of web on node${other} are not merged`));
  await hosts.run(`volume merge themes node${kept}`);
  await hosts.run('service scale -d web=2');
  await hosts.until(() => cluster.nodesOf('web').length === 2);
  assert.deepEqual(cluster.nodesOf('web'), [kept, kept]);
});

test('a merge is refused for a global service, an excluded node, a database, and after a change', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store } = cluster.sim;
  const merge = (source: string, token = ''): ReturnType<typeof mergeVolume> =>
    mergeVolume(store, { source, node: 'node1', token });
  await cluster.deploy('agent', ['cache'], { mode: 'GLOBAL' });
  await assert.rejects(merge('cache'), /the global service agent needs a copy on each node/);
  await cluster.deploy('web', ['uploads'], { replicas: 3, labels: swarm });
  await cluster.deploy('web', ['uploads'], { replicas: 0, labels: swarm });
  const { token } = await merge('uploads');
  await cluster.deploy('web', ['uploads'], { replicas: 0, labels: swarm });
  await assert.rejects(merge('uploads', token), /changed during the merge; repeat/);
  await cluster.deploy('web', ['uploads'], { replicas: 0, labels: swarm, on: 2 });
  await assert.rejects(merge('uploads'), /the placement of service web does not allow/);
  await store.update((tx) => tx.patch('VOLUME', 'uploads', { database: 'DATABASE_EMBEDDED' }));
  const hosts = await Hosts.attach(t, cluster);
  const [first = '', , third = ''] = await hosts.refused('volume merge uploads', /database would corrupt it/);
  for (const forget of [first, third]) await hosts.run(forget);
  await hosts.refused('volume merge uploads', /it has no separate copies/);
});

test('a merge waits for a move or a restore, and fails if one has run since its preview', async (t) => {
  const restores = await RestoreCluster.start(t);
  const { data: cluster } = restores;
  const { store } = cluster.sim;
  const merge = (token = ''): ReturnType<typeof mergeVolume> =>
    mergeVolume(store, { source: 'uploads', node: '', token });
  await cluster.deploy('web', ['uploads'], { replicas: 2, labels: swarm });
  const [first = 0, second = 0] = cluster.nodesOf('web');
  for (const node of [first, second]) cluster.agent(node).disk.rows.set('uploads', [`of ${node}`]);
  await restores.backUp();
  await cluster.deploy('web', ['uploads'], { replicas: 0, labels: swarm });

  const beforeRestore = await merge();
  await restores.begin({ source: 'uploads' });
  await assert.rejects(merge(beforeRestore.token), /is being restored; follow it/);
  await cluster.sim.clock.advance(20_000);
  await assert.rejects(merge(beforeRestore.token), /changed during the merge; repeat/);

  const beforeMove = await merge();
  const route = { source: 'uploads', from: `node${second}`, node: `node${6 - first - second}` };
  await moveVolume(store, { ...route, id: 'm', force: false, cancel: false });
  await assert.rejects(merge(beforeMove.token), /is being moved; follow it/);
  await moveVolume(store, { ...route, id: 'c', force: false, cancel: true });
  await cluster.settle();
  await assert.rejects(merge(beforeMove.token), /changed during the merge; repeat/);
  await merge((await merge()).token);
  await assert.rejects(merge(), /it has no separate copies/);
});

test("commands on another node do not take a new volume for a service's", options, async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', ['uploads'], { on: 2 });
  await cluster.deploy('agent', ['cache'], { mode: 'GLOBAL', on: 2 });
  await cluster.setDisk(2, 'standalone', 'STORAGE_USED');
  const hosts = await Hosts.attach(t, cluster);
  await hosts.write(2, {});
  for (const line of ['volume inspect uploads', 'volume rm uploads', 'run -v uploads:/data app'])
    await hosts.refused(line, /is on node2/);
  assert.match(await hosts.run('volume rm -f uploads'), /warning: volume uploads was not removed; it is on node2/);
  assert.equal(await hosts.run('volume rm -f absent'), 'absent\n');
  assert.match(await hosts.run('--node node2 volume inspect uploads'), /"Name": "uploads"/);
  assert.equal(await hosts.run('create -v standalone:/data -v /anonymous app'), 'created\n');
  assert.match(await hosts.run('create -v cache:/data app'), /gets a separate volume/);
  hosts.hasQuorum = false;
  assert.match(await hosts.run('create -v uploads:/data app'), /cannot ask the managers/);
  assert.equal(await hosts.run('create -v /anonymous -v /srv:/srv app'), 'created\n');
  hosts.hasQuorum = true;

  const line = 'create --mount src=uploads,dst=/data app';
  const [there = '', create = ''] = await hosts.refused(line, /volume uploads is on node2/);
  assert.equal(await hosts.run(there.replace(/run$/, line)), 'created\n');
  await hosts.run(create);
  assert.match(await hosts.run(line), /gets a separate volume/);
});
