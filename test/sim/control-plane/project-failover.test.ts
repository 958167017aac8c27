/** An ordinary Compose project, to which a user adds nothing but the two labels for automatic failover. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { labelsOfVolume } from '../../../manager/volumes/settings/index.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { holdsLease } from '../../../proto/model/cluster/outage.ts';
import type { Task } from '../../../proto/model/index.ts';
import { isHook, isLive } from '../agent/containers.ts';
import { attachCli, type CliCluster } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';
import { startDomainCluster } from './domain-cluster.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';

const failover = { 'tallship.copies': '2', 'tallship.failover': 'auto' };
const volumeOf = {
  shop_app: 'shop_uploads',
  shop_db: 'shop_data',
  shop_nginx: 'shop_uploads',
  shop_redis: 'shop_queue',
  shop_worker: 'shop_uploads',
};
const servers = ['shop_app', 'shop_app', 'shop_db', 'shop_nginx', 'shop_redis', 'shop_worker'];

interface Release {
  readonly labels?: object;
  readonly version?: string;
  readonly order?: string;
  /** Further keys of the app's `deploy` section. */
  readonly app?: object;
}

function project({ labels = failover, version = '1', order = 'start-first', app = {} }: Release): object {
  const deploy = { update_config: { order, monitor: '1s' } };
  const common = { environment: { VERSION: version }, deploy };
  const uploads = ['uploads:/uploads'];
  const services = {
    db: { ...common, image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] },
    redis: { ...common, image: 'redis', volumes: ['queue:/data'] },
    migrate: { image: 'job', restart: 'no', volumes: uploads, depends_on: ['db'] },
    app: {
      ...common,
      image: 'app',
      volumes: uploads,
      pre_start: [{ command: ['pre_start'] }],
      depends_on: { redis: { condition: 'service_started' }, migrate: { condition: 'service_completed_successfully' } },
      deploy: { ...deploy, replicas: 2, ...app },
    },
    worker: { ...common, image: 'worker', volumes: uploads, depends_on: ['app'] },
    nginx: { ...common, image: 'nginx', volumes: ['uploads:/uploads:ro'], depends_on: ['app'] },
  };
  return { services, volumes: { data: { labels }, queue: { labels }, uploads: { labels } } };
}

function versionOf({ spec }: Task): string | undefined {
  return spec.container.env.find((one) => one.startsWith('VERSION='))?.slice('VERSION='.length);
}

class Shop {
  readonly cluster: ReplicatedCluster;
  /** The services of which a task has started beside its predecessor. */
  readonly overlapping = new Set<string>();
  /** Whether a task never becomes healthy. */
  hangs: (task: Task) => boolean = () => false;
  readonly #cli: CliCluster;
  readonly #splits: string[] = [];

  constructor(cluster: ReplicatedCluster, cli: CliCluster) {
    this.cluster = cluster;
    this.#cli = cli;
    cluster.sim.fate = (task) => {
      if (task.status.state === 'STARTING') this.#onStart(task);
      if (task.spec.container.image === 'job' && task.status.state === 'RUNNING') return 'COMPLETE';
      return this.hangs(task) ? 'STARTING' : 'RUNNING';
    };
  }

  static async start(t: TestContext, version = formatVersion): Promise<Shop> {
    const sim = await SimulatedCluster.start({ seed: 1, nodes: 3, pollMs: 200 });
    await sim.store.update((tx) => {
      tx.patch('CLUSTER', 'c', { formatVersion: version });
      for (const [at, { nodeId, address }] of sim.agents.entries())
        tx.patch('NODE', nodeId, {
          manager: { raftId: at + 1, address, voter: true, leader: false, reachability: 'REACHABLE' },
        });
    });
    const cli = await attachCli(sim);
    const shop = new Shop(new ReplicatedCluster(sim), cli);
    t.after(async () => {
      await cli.stop();
      await sim.stop();
      assert.deepEqual(shop.#splits, []);
    });
    return shop;
  }

  async run(line: string, { file = {}, code = 0 } = {}): Promise<string> {
    const outcome = await this.#cli.tsctl(line, file);
    assert.equal(outcome.code, code, outcome.out + outcome.err);
    return outcome.out + outcome.err;
  }

  deploy(release: Release = {}, { flags = '', code = 0 } = {}): Promise<string> {
    return this.run(`stack deploy --no-resolve-image ${flags} -c - shop`, { file: project(release), code });
  }

  /** Gives each volume the row `a`. */
  async fill(): Promise<void> {
    for (const source of new Set(Object.values(volumeOf))) {
      this.cluster.write(this.ownerOf(source), 'a', source);
      await this.cluster.setDisk(this.ownerOf(source), source, 'STORAGE_USED');
    }
    await this.cluster.wait(35);
  }

  ownerOf(source: string): number {
    return Number(this.cluster.sim.store.view().get('VOLUME', source)?.ownerNodeId.replace('node', ''));
  }

  /** The tasks that have a running container, healthy or not, on any host. */
  tasks(): Task[] {
    const view = this.cluster.sim.store.view();
    return this.cluster.sim.agents
      .flatMap(({ containers }) => containers.list().filter(({ status }) => status === 'running'))
      .map(({ config }) => view.get('TASK', config.taskId ?? '') ?? assert.fail('an unknown task runs'));
  }

  /** Checks that each server runs this version under a lease, on the owner of a volume that has its row and a standby. */
  assertProtected(version: string): void {
    const tasks = this.tasks();
    assert.deepEqual(tasks.map(({ serviceName }) => serviceName).toSorted(), servers);
    for (const [name, source] of Object.entries(volumeOf)) {
      const [owner, { isFenced }] = [this.ownerOf(source), this.cluster.record(source)];
      assert.deepEqual([this.cluster.rows(owner, source), isFenced], [['a'], true], source);
      assert.equal(this.cluster.standbys(source).length, 1, source);
      for (const task of tasks.filter(({ serviceName }) => serviceName === name))
        assert.deepEqual([name, task.nodeId, versionOf(task), holdsLease(task)], [name, `node${owner}`, version, true]);
    }
  }

  /** Cuts the volume's owner off, so that its containers keep running, and brings it back after the failover. */
  async loseOwnerOf(source: string): Promise<void> {
    const owner = this.ownerOf(source);
    this.cluster.agent(owner).cut(true);
    await this.cluster.wait(50);
    assert.equal(this.cluster.record(source).lastFailover?.from, `node${owner}`);
    assert.notDeepEqual(this.cluster.nodesOf(source === 'shop_data' ? 'shop_db' : 'shop_nginx'), []);
    this.cluster.agent(owner).cut(false);
    await this.cluster.wait(30);
  }

  #onStart(task: Task): void {
    const [{ source } = assert.fail()] = task.spec.container.mounts;
    for (const other of this.tasks().filter(({ id }) => id !== task.id)) {
      if (other.spec.container.mounts[0]?.source === source && other.nodeId !== task.nodeId)
        this.#splits.push(`${task.serviceName} starts while ${other.serviceName} uses another copy of ${source}`);
      if (other.serviceId === task.serviceId && other.slot === task.slot) this.overlapping.add(task.serviceName);
    }
  }
}

test('a project with the labels updates start-first, except for its databases, and fails over', async (t) => {
  const shop = await Shop.start(t);
  assert.doesNotMatch(await shop.deploy(), /cannot fail over|separate copy of/);
  await shop.fill();
  shop.assertProtected('1');
  await shop.deploy({ version: '2' });
  await shop.cluster.settle();
  shop.assertProtected('2');
  assert.deepEqual([...shop.overlapping].toSorted(), ['shop_app', 'shop_nginx', 'shop_worker']);
  await shop.loseOwnerOf('shop_uploads');
  await shop.loseOwnerOf('shop_data');
  shop.assertProtected('2');
});

test('a running project gets the labels, and keeps its failover through a rollback', async (t) => {
  const shop = await Shop.start(t);
  await shop.deploy({ labels: {} });
  await shop.fill();
  await shop.deploy({ version: '2' });
  await shop.cluster.settle();
  shop.assertProtected('2');
  assert.match(
    await shop.run('stack rollback shop'),
    /shop_uploads keeps tallship.copies=2 and tallship.failover=auto/,
  );
  await shop.loseOwnerOf('shop_uploads');
  shop.assertProtected('1');
});

test('a volume fails over while the old and the new task of an update both run', async (t) => {
  const shop = await Shop.start(t);
  await shop.deploy();
  await shop.fill();
  const nodeId = `node${shop.ownerOf('shop_uploads')}`;
  shop.hangs = (task) => task.serviceName === 'shop_nginx' && task.nodeId === nodeId;
  await shop.deploy({ version: '2' }, { flags: '--detach' });
  const proxies = (): Task[] => shop.tasks().filter(({ serviceName }) => serviceName === 'shop_nginx');
  for (let seconds = 0; proxies().length < 2 && seconds < 60; seconds += 1) await shop.cluster.wait(1);
  assert.deepEqual(proxies().map(holdsLease), [true, true]);
  await shop.cluster.changeLeader();
  await shop.loseOwnerOf('shop_uploads');
  shop.assertProtected('2');
  await shop.run('stack wait shop');
});

test('a failover after a failed update starts the version that was serving', async (t) => {
  const shop = await Shop.start(t);
  await shop.deploy();
  await shop.fill();
  const { fate } = shop.cluster.sim;
  shop.cluster.sim.fate = (task) => (versionOf(task) === '2' ? 'FAILED' : fate(task));
  await shop.run('service update --detach --env-add VERSION=2 shop_nginx');
  await shop.cluster.settle();
  assert.equal(shop.cluster.sim.store.view().byName('SERVICE', 'shop_nginx')?.update.state, 'UPDATE_PAUSED');
  await shop.loseOwnerOf('shop_uploads');
  shop.assertProtected('1');
});

test('a job and a hook that run on an owner which is cut off end before the failover', async (t) => {
  const shop = await Shop.start(t);
  await shop.deploy();
  await shop.fill();
  const { containers } = shop.cluster.agent(shop.ownerOf('shop_uploads'));
  containers.hookExitCode = () => undefined;
  await shop.run('service update --detach --force shop_app');
  await shop.cluster.settle();
  const job = '--name export --mode replicated-job --mount src=shop_uploads,dst=/uploads,readonly export';
  await shop.run(`service create --detach --no-resolve-image ${job}`);
  await shop.cluster.settle();
  assert.ok(containers.list().some((one) => isHook(one) && isLive(one)));
  assert.deepEqual(shop.cluster.nodesOf('export'), [shop.ownerOf('shop_uploads')]);
  await shop.loseOwnerOf('shop_uploads');
  assert.deepEqual(shop.cluster.nodesOf('export'), [shop.ownerOf('shop_uploads')]);
  await shop.cluster.remove('export');
  shop.assertProtected('1');
});

test('a proxy with a domain keeps the start-first order that it gets by default', async (t) => {
  const { cluster, run, service } = await startDomainCluster(t);
  await cluster.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  const front = { image: 'web', volumes: ['media:/media:ro'], labels: { 'tallship.domain': 'shop.test' } };
  const services = { app: { image: 'web', volumes: ['media:/media'] }, front: { ...front, depends_on: ['app'] } };
  for (const labels of [{}, failover]) {
    const file = JSON.stringify({ services, volumes: { media: { labels } } });
    assert.match(await run('stack deploy --no-resolve-image --detach -c - shop', file), /^0 /);
    await cluster.clock.advance(15_000);
  }
  assert.equal(service('shop_front').spec.update.order, 'START_FIRST');
  assert.deepEqual({ ...labelsOfVolume(cluster.store.view(), 'shop_media') }, failover);
});

test('an update that lowers the replicas gets its leases beside the spare tasks', async (t) => {
  const shop = await Shop.start(t);
  await shop.deploy({ order: 'stop-first', app: { replicas: 3 } });
  await shop.fill();
  await shop.deploy({ order: 'stop-first', version: '2' });
  await shop.cluster.settle();
  shop.assertProtected('2');
  assert.deepEqual([...shop.overlapping], []);
});

test('replicas that would prefer separate nodes share the copy of a replicated volume', async (t) => {
  const shop = await Shop.start(t);
  const deploy = { replicas: 3, placement: { preferences: [{ spread: 'node.labels.zone' }] } };
  const services = { app: { image: 'app', volumes: ['uploads:/uploads'], deploy } };
  const file = { services, volumes: { uploads: { labels: { ...failover, 'tallship.access': 'shared' } } } };
  const output = await shop.run('stack deploy --no-resolve-image -c - shop', { file });
  assert.match(output, /all run on the node of volume shop_uploads; to spread them, use .* NFS$/m);
  assert.deepEqual(shop.cluster.nodesOf('shop_app'), Array(3).fill(shop.ownerOf('shop_uploads')));
});

test('no service starts on a new copy while a fenced task may use the former one', async (t) => {
  const shop = await Shop.start(t);
  await shop.deploy();
  await shop.fill();
  const owner = shop.ownerOf('shop_uploads');
  shop.cluster.agent(owner).cut(true);
  await shop.cluster.wait(8);
  await shop.run(`volume forget --tasks-are-stopped shop_uploads node${owner}`);
  await shop.run('service create --detach --no-resolve-image --name other --mount src=shop_uploads,dst=/uploads app');
  await shop.cluster.wait(45);
  assert.equal(shop.cluster.nodesOf('other').length, 1);
});

test('while an earlier release may lead, start-first is refused, and both ways out work', async (t) => {
  const shop = await Shop.start(t, formatVersion - 1);
  await shop.deploy({ labels: {} });
  await shop.fill();
  assert.match(await shop.deploy({}, { code: 2 }), /start-first order of service .* finish it, or use stop-first/);
  assert.deepEqual({ ...labelsOfVolume(shop.cluster.sim.store.view(), 'shop_uploads') }, {});
  await shop.deploy({ order: 'stop-first' });
  await shop.cluster.settle();
  shop.assertProtected('1');
  await shop.cluster.upgrade();
  await shop.deploy();
});
