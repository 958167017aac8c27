import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import type { Service, Task } from '../../../proto/model/index.ts';
import { isActive, isServing } from '../../../proto/model/services/task-status.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { startDomainCluster, type DomainCluster } from './domain-cluster.ts';

const byCpu = 'min=2,max=10,cpu=60,window=30s';
const domain = { 'tallship.domain': 'shop.example.org', 'tallship.domain.port': '8000' };

/** One service on two nodes, which report its load every 5 seconds. The image `bad` fails. */
class Shop {
  /** Of all replicas together. */
  load = { cpuCores: 0, memoryBytes: 0, requestsPerSecond: 0 };
  /** What a task uses besides, during its first 20 seconds. */
  startCores = 0;
  readonly silent = new Set<string>();
  /** The nodes without the memory cgroup controller. */
  readonly withoutMemory = new Set<string>();
  /** Each count that the service has had. */
  readonly counts: number[] = [];
  readonly cluster: DomainCluster['cluster'];
  readonly run: DomainCluster['run'];
  readonly #cli: DomainCluster;

  constructor(cli: DomainCluster) {
    [this.#cli, this.cluster, this.run] = [cli, cli.cluster, cli.run];
    this.#report();
  }

  static async start(t: TestContext, autoscale?: string, deploy: object = {}, labels = {}): Promise<Shop> {
    const shop = new Shop(await startDomainCluster(t));
    assert.match(await shop.deploy('web', autoscale, deploy, labels), /^0 /);
    return shop;
  }

  get service(): Service {
    return this.#cli.service('shop_web');
  }

  get serving(): Task[] {
    return this.cluster.tasks(this.service.id).filter(isServing);
  }

  /** The count and the image. */
  get state(): string {
    const { replicas, task } = this.service.spec;
    return `${replicas} ${task.container.image}`;
  }

  get revisions(): number {
    return this.cluster.store.view().list('REVISION').length;
  }

  deploy(image: string, autoscale?: string, deploy: object = {}, labels = {}, more = {}): Promise<string> {
    const all = { ...labels, ...(autoscale && { 'tallship.autoscale': autoscale }) };
    return this.deployAll({ web: { image, deploy: { labels: all, ...deploy }, ...more } });
  }

  deployAll(services: object, flags = ''): Promise<string> {
    return this.#cli.deploy(`${flags}shop`, services);
  }

  async ok(line: string): Promise<string> {
    const output = await this.run(line);
    assert.match(output, /^0 /);
    return output;
  }

  pass(durationMs: number): Promise<void> {
    return this.cluster.clock.advance(durationMs);
  }

  async until(condition: () => boolean): Promise<void> {
    for (const endMs = this.cluster.clock.now() + 600_000; !condition(); await this.pass(500))
      assert.ok(this.cluster.clock.now() < endMs, `${this.state}: ${this.service.autoscale?.message}`);
  }

  reaches(count: number): Promise<void> {
    return this.until(() => this.service.spec.replicas === count && this.serving.length === count);
  }

  says(message: RegExp): Promise<void> {
    return this.until(() => message.test(this.service.autoscale?.message ?? ''));
  }

  #report(): void {
    const { store, stats, clock, agents } = this.cluster;
    const service = store.view().byName('SERVICE', 'shop_web');
    const serving = service === undefined ? [] : this.serving;
    if (service !== undefined && this.counts.at(-1) !== service.spec.replicas) this.counts.push(service.spec.replicas);
    for (const { nodeId } of agents.filter((agent) => !this.silent.has(agent.nodeId))) {
      const containers = serving
        .filter((task) => task.nodeId === nodeId)
        .map(({ id, status }) => ({
          taskId: id,
          service: 'shop_web',
          cpuCores:
            this.load.cpuCores / serving.length + (clock.now() - status.goodSinceMs < 20_000 ? this.startCores : 0),
          memoryBytes: this.withoutMemory.has(nodeId) ? 0 : Math.round(this.load.memoryBytes / serving.length),
        }));
      const requests = [{ service: 'shop_web', responses: [0, (5 * this.load.requestsPerSecond) / agents.length] }];
      const report = { nodeId, startMs: clock.now() - 5000, endMs: clock.now(), containers, requests };
      stats.notify(decode('NodeReport', encode('NodeReport', report)));
    }
    clock.after(5000, () => this.#report());
  }
}

describe('the autoscaler', { concurrency: true }, () => {
  it('follows the CPU on nodes that cannot measure memory, but does not take that memory for unused', async (t) => {
    const resources = { reservations: { memory: '10M' } };
    const shop = await Shop.start(t, byCpu, { resources });
    for (const { nodeId } of shop.cluster.agents) shop.withoutMemory.add(nodeId);
    shop.load.cpuCores = 2.4;
    await shop.reaches(4);
    shop.load.cpuCores = 1.8;
    await shop.reaches(3);
    assert.match(await shop.deploy('web', `${byCpu},memory=50`, { resources }), /^0 /);
    shop.load.cpuCores = 2.4;
    await shop.reaches(4);
    shop.load.cpuCores = 0;
    await shop.says(/^cannot scale down: no memory statistics from .*memory cgroup controller/);
    await shop.pass(90_000);
    assert.equal(shop.state, '4 web');
    assert.match(await shop.deploy('web', 'min=2,max=10,memory=50,window=30s', { resources }), /^0 /);
    await shop.says(/^cannot scale: no memory statistics from /);
  });

  it('follows the CPU up and down without flapping, and writes nothing in between', async (t) => {
    const shop = await Shop.start(t, 'min=2,max=10,cpu=60');
    assert.equal(shop.state, '2 web');
    shop.startCores = 1;
    shop.load.cpuCores = 2.9;
    await shop.reaches(5);
    assert.match(await shop.ok('service ls'), / 5\/5 \(auto 2-10\) /);
    assert.match(await shop.ok('service ls --format {{.Replicas}}'), /^0 5\/5\n$/);
    assert.match(await shop.ok('service inspect --pretty shop_web'), /Last change:\s+\S+ scaled from \d to 5: cpu was/);
    await shop.pass(40_000);
    const { version } = shop.cluster.store.view();
    for (const cores of [3.2, 1, 3.2, 0.5, 2.9]) {
      shop.load.cpuCores = cores;
      await shop.pass(20_000);
    }
    assert.equal(shop.cluster.store.view().version, version);
    shop.load.cpuCores = 0;
    const idleAtMs = shop.cluster.clock.now();
    await shop.until(() => shop.counts.at(-1) === 2);
    assert.ok(shop.cluster.clock.now() - idleAtMs >= 295_000);
    assert.match(shop.counts.join(''), /^23?4?54?3?2$/);
    assert.equal(shop.revisions, 1);
  });

  it('follows memory and requests, whichever needs more, and says when max is too low', async (t) => {
    const resources = { limits: { memory: '100m' } };
    const shop = await Shop.start(t, 'max=6,memory=50,rps=10,window=30s', { resources }, domain);
    shop.load.memoryBytes = 140 * 2 ** 20;
    await shop.reaches(3);
    await shop.says(/to 3: memory was/);
    shop.load.requestsPerSecond = 100;
    await shop.says(/^cannot scale up: the load needs more than max=6$/);
    assert.match(await shop.ok('service ls'), /\/6 \(auto 1-6, limited\) /);
    assert.match(await shop.ok('service ps shop_web'), /autoscaling of shop_web: cannot scale up/);
    shop.load.requestsPerSecond = 0;
    await shop.reaches(3);
  });

  it('does not scale down while a node is silent, but scales up', async (t) => {
    const shop = await Shop.start(t, byCpu);
    shop.silent.add('node2');
    shop.load.cpuCores = 4;
    await shop.reaches(4);
    shop.load.cpuCores = 0;
    await shop.pass(120_000);
    assert.equal(shop.service.autoscale?.message, 'cannot scale down: no statistics from node2');
    shop.silent.add('node1');
    await shop.says(/no statistics from node1, node2$/);
    await shop.pass(60_000);
    assert.equal(shop.state, '4 web');
    shop.silent.clear();
    await shop.reaches(2);
  });

  it('needs the requests of every ingress node to scale down', async (t) => {
    const placement = { constraints: ['node.hostname==node1'] };
    const shop = await Shop.start(t, 'max=6,rps=10,window=30s', { placement }, domain);
    shop.load.requestsPerSecond = 40;
    await shop.reaches(4);
    shop.silent.add('node2');
    await shop.pass(120_000);
    assert.equal(shop.state, '4 web');
    await shop.says(/no statistics from node2$/);
    shop.cluster.agents[1]?.powerOff();
    await shop.reaches(2);
  });

  it('waits for a whole window on a new leader', async (t) => {
    const shop = await Shop.start(t, 'min=2,max=10,cpu=60,window=2m');
    shop.load.cpuCores = 2.3;
    await shop.reaches(4);
    shop.load.cpuCores = 0;
    await shop.pass(90_000);
    await shop.cluster.abdicate();
    shop.cluster.lead();
    // Stored times are whole milliseconds.
    const ledAtMs = Math.floor(shop.cluster.clock.now());
    await shop.until(() => shop.service.spec.replicas < 4);
    assert.ok((shop.service.autoscale?.lastChangeAtMs ?? 0) - ledAtMs >= 120_000);
  });

  it('adds only replicas that can start, so that a deploy still works', async (t) => {
    const deploy = { resources: { reservations: { cpus: '1.5' } } };
    const shop = await Shop.start(t, byCpu, deploy);
    shop.load.cpuCores = 20;
    await shop.says(/^cannot scale up: no suitable node \(2 lack CPU: need 1\.5 cores\)$/);
    assert.equal(shop.state, '4 web');
    assert.match(await shop.deploy('two', byCpu, deploy), /^0 /);
  });

  it('leaves room for a start-first update', async (t) => {
    const deploy = { placement: { max_replicas_per_node: 2 }, update_config: { order: 'start-first' } };
    const shop = await Shop.start(t, byCpu, deploy);
    shop.load.cpuCores = 20;
    await shop.says(/^cannot scale up: the last place is kept for start-first updates; beyond it, no suitable node/);
    assert.equal(shop.state, '3 web');
    assert.match(await shop.deploy('two', byCpu, deploy), /^0 /);
  });

  it('stops at the size of its network', async (t) => {
    const shop = new Shop(await startDomainCluster(t));
    await shop.ok('network create -d overlay --subnet 10.77.0.0/29 small');
    await shop.ok(
      `service create --no-resolve-image --name shop_web --network small -l tallship.autoscale=${byCpu} web`,
    );
    shop.load.cpuCores = 20;
    await shop.says(/^cannot scale up: network small needs 6 addresses .* has 5 .* room for 4 of its 5 replicas; /);
    await shop.reaches(4);
  });

  it('does not give the last addresses to two services at once', async (t) => {
    const { cluster, run, service } = await startDomainCluster(t);
    const names = ['one', 'two'];
    assert.match(await run('network create -d overlay --subnet 10.77.0.0/29 small'), /^0 /);
    for (const name of names)
      assert.match(await run(`service create --no-resolve-image --name ${name} --network small web`), /^0 /);
    await cluster.store.update((tx) => {
      const labels = { 'tallship.autoscale': byCpu };
      for (const { id, spec } of names.map(service)) tx.patch('SERVICE', id, { spec: { ...spec, labels } });
    });
    await cluster.clock.advance(30_000);
    const [limited, grown] = names.map(service).toSorted((a, b) => a.spec.replicas - b.spec.replicas);
    assert.deepEqual([limited?.spec.replicas, grown?.spec.replicas], [1, 2]);
    assert.match(limited?.autoscale?.message ?? '', /^cannot scale up: network small needs 6 addresses/);
  });

  it('is no reason for a repeated create to fail', async (t) => {
    const { cluster, run } = await startDomainCluster(t);
    const update = cluster.store.update.bind(cluster.store);
    let isLost = false;
    t.mock.method(cluster.store, 'update', async (...args: Parameters<typeof update>) => {
      const result = await update(...args);
      if (isLost || args[1] === undefined || cluster.store.view().count('SERVICE') === 0) return result;
      isLost = true;
      throw new AppError('unavailable', 'the response was lost');
    });
    assert.match(await run(`service create -d --no-resolve-image -l tallship.autoscale=${byCpu} web`), /^0 /);
    assert.ok(isLost);
  });

  it('holds the count while the replicas crash', async (t) => {
    const shop = await Shop.start(t, 'min=2,max=10,rps=10,window=30s', {}, domain);
    shop.cluster.fate = () => 'FAILED';
    await shop.cluster.store.update((tx) => {
      for (const { id } of shop.serving) tx.patch('TASK', id, { desiredState: 'SHUTDOWN' });
    });
    await shop.until(
      () =>
        shop.cluster.tasks(shop.service.id).filter((task) => isActive(task) && (task.crashes ?? 0) >= 3).length === 2,
    );
    await shop.says(/^cannot scale down: a replica keeps failing$/);
    shop.load.requestsPerSecond = 100;
    await shop.says(/^cannot scale up: most replicas keep failing$/);
    assert.deepEqual(shop.counts, [2]);
  });

  it('keeps its count through deploys and rollbacks', async (t) => {
    const shop = await Shop.start(t, byCpu, { replicas: 3 });
    await shop.until(() => shop.counts.length > 0);
    assert.equal(shop.counts[0], 3);
    shop.load.cpuCores = 2.9;
    await shop.reaches(5);
    assert.match(await shop.deploy('web', byCpu, { replicas: 3 }), /service shop_web: unchanged/);
    assert.equal(shop.revisions, 1);
    assert.match(await shop.deploy('two', byCpu, { replicas: 3 }), /^0 /);
    assert.equal(shop.state, '5 two');
    shop.load.cpuCores = 4.1;
    await shop.reaches(7);
    await shop.ok('stack rollback shop');
    assert.equal(shop.state, '7 web');
    await shop.ok('service rollback shop_web');
    assert.equal(shop.state, '7 two');
    assert.match(await shop.deploy('two', 'max=6,cpu=60', { replicas: 3 }), /replicas: 7 -> 6/);
    assert.match(await shop.deploy('two', undefined, { replicas: 3 }), /this deploy reduces it to 3/);
    await shop.until(() => shop.service.autoscale === undefined);
    shop.load.cpuCores = 0;
    await shop.ok('service scale shop_web=4');
    await shop.deploy('two', 'max=6,cpu=60,window=1h', { replicas: 3 });
    assert.equal(shop.state, '4 two');
  });

  it('scales up during an update, which still rolls itself back, and down only afterwards', async (t) => {
    const deploy = { update_config: { order: 'start-first', failure_action: 'rollback', monitor: '5m' } };
    const label = 'min=2,max=10,rps=10,window=10s';
    const shop = await Shop.start(t, label, deploy, domain);
    const deployed = shop.deploy('two', label, deploy, domain);
    await shop.until(() => shop.service.update.state === 'UPDATING');
    shop.load.requestsPerSecond = 30;
    await shop.reaches(3);
    shop.load.requestsPerSecond = 0;
    await shop.pass(45_000);
    assert.equal(shop.state, '3 two');
    shop.cluster.fate = ({ spec }) => (spec.container.image === 'two' ? 'FAILED' : 'RUNNING');
    shop.load.requestsPerSecond = 40;
    assert.match(await deployed, /^1 .*rolled back/s);
    assert.equal(shop.state, '4 web');
  });

  it("ignores an update's surplus tasks", async (t) => {
    const labels = { ...domain, 'tallship.domain.canary': '50%', 'tallship.domain.canary.duration': '5m' };
    const shop = await Shop.start(t, byCpu, {}, labels);
    const deployed = shop.deploy('two', byCpu, {}, labels);
    await shop.until(() => shop.serving.length === 3);
    shop.load.cpuCores = 1.8;
    await shop.pass(90_000);
    shop.load.cpuCores = 0;
    assert.match(await deployed, /^0 /);
    assert.deepEqual(shop.counts, [2]);
  });

  it('takes a manual count in its range, and is off at 0 and while stopped', async (t) => {
    const shop = await Shop.start(t, byCpu);
    assert.match(await shop.run('service scale shop_web=11'), /^[1-9].*autoscales between 2 and 10 replicas/);
    const web = { image: 'web', deploy: { labels: { 'tallship.autoscale': byCpu } } };
    assert.match(await shop.deployAll({ web }, '--scale web=3 '), /^[1-9].*has the label tallship\.autoscale/s);
    assert.match(await shop.ok('service scale -d shop_web=6'), /lasts only until the load asks for another/);
    await shop.reaches(2);
    assert.match(shop.service.autoscale?.lastChange ?? '', /^scaled from 6 to 2/);
    assert.match(await shop.ok('service scale shop_web=0'), /does not autoscale until you scale it up/);
    assert.match(await shop.ok('service ls'), /\(auto \d+-\d+, off\)/);
    await shop.says(/^off: the service is scaled to 0/);
    assert.match(await shop.deploy('web', byCpu), /shop_web stays at 0 replicas/);
    shop.load.cpuCores = 2.3;
    await shop.ok('service scale shop_web=2');
    await shop.reaches(4);
    await shop.ok('stack stop -p shop');
    await shop.says(/^off: the service is stopped$/);
    await shop.pass(60_000);
    await shop.ok('stack start -p shop');
    assert.equal(shop.state, '4 web');
  });

  it('refuses pinned data and databases, also when they come later', async (t) => {
    const shop = await Shop.start(t, byCpu);
    const update = (flags: string): Promise<string> => shop.run(`service update --no-resolve-image ${flags} shop_web`);
    const nfs = 'type=volume,src=far,volume-opt=type=nfs,volume-opt=device=:/far,volume-opt=o=addr=nas';
    assert.match(await update('--mount-add src=files,dst=/files'), /tallship\.autoscale: volume files pins its tasks/);
    assert.match(await shop.deploy('web', byCpu, {}, {}, { volumes: ['/srv/x:/x'] }), /^[1-9].*\/srv\/x pins/s);
    const web = { image: 'web', volumes_from: ['data'], deploy: { labels: { 'tallship.autoscale': byCpu } } };
    assert.match(await shop.deployAll({ web, data: { image: 'web' } }), /^[1-9].*it uses the volumes of shop_data/s);
    assert.match(await update('--image postgres:17'), /^[1-9].*it runs a PostgreSQL database/);
    assert.match(await update(`--mount-add ${nfs},dst=/var/lib/mysql`), /^[1-9].*volume far holds a database/);
    assert.match(await update(`--mount-add ${nfs},dst=/files`), /^0 /);
    assert.match(await update('--mount-add src=cache,dst=/cache --label-add tallship.disposable=cache'), /^0 /);
    await shop.cluster.store.update((tx) => {
      const anonymous = { service: 'shop_web', slot: 1, target: '/db' };
      const copies = [{ nodeId: 'node1' }];
      tx.create('VOLUME', {
        id: 'a'.repeat(64),
        ownerNodeId: 'node1',
        copies,
        anonymous,
        database: 'DATABASE_EMBEDDED',
      });
    });
    shop.load.cpuCores = 4;
    await shop.says(/^off: it keeps a database in an anonymous volume at \/db$/);
    await shop.pass(60_000);
    assert.equal(shop.state, '2 web');
    assert.match(await update('--label-add a=b'), /^0 /);
  });

  it('is refused before all managers are upgraded; an invalid label from then blocks nothing', async (t) => {
    const shop = await Shop.start(t);
    await shop.cluster.update(shop.service.id, (spec) => ({ ...spec, labels: { 'tallship.autoscale': 'yes' } }));
    await shop.ok('service update --env-add A=1 shop_web');
    await shop.cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 2 }));
    const created = await shop.run(`service create --no-resolve-image -l tallship.autoscale=${byCpu} web`);
    assert.match(created, /^[1-9].*needs all managers to be upgraded/);
  });
});

describe('scaling by hand', { concurrency: true }, () => {
  it('leaves the target of a service rollback, which keeps the count', async (t) => {
    const shop = await Shop.start(t);
    await shop.deploy('two');
    for (const line of ['service scale shop_web=0', 'service update --replicas 4 shop_web']) await shop.ok(line);
    for (const line of ['scale web=3', 'stop', 'start']) await shop.ok(`compose -p shop ${line}`);
    await shop.ok('service rollback shop_web');
    assert.equal(shop.state, '3 web');
    await shop.deploy('two');
    await shop.deploy('two', undefined, { replicas: 2 });
    await shop.ok('service rollback shop_web');
    assert.equal(shop.state, '2 web');
  });

  it('makes no revision, and a stack rollback keeps the count', async (t) => {
    const shop = await Shop.start(t);
    await shop.ok('service scale shop_web=0');
    await shop.deploy('two');
    await shop.ok('stack rollback shop');
    assert.equal(shop.state, '1 web');
    await shop.deploy('two');
    await shop.ok('service scale shop_web=3');
    await shop.ok('stack rollback shop');
    assert.deepEqual([shop.state, shop.revisions], ['3 web', 5]);
    await shop.ok('service scale shop_web=0');
    assert.match(await shop.ok('stack rollback shop 2'), /shop_web stays scaled to 0/);
    assert.equal(shop.state, '0 two');
  });

  it("differs from a file's count, which a stack rollback restores", async (t) => {
    const shop = await Shop.start(t);
    await shop.ok('service scale shop_web=3');
    await shop.deploy('web', undefined, { replicas: 3 });
    await shop.deploy('two', undefined, { replicas: 4 });
    await shop.ok('stack rollback shop');
    assert.equal(shop.state, '3 web');
  });

  it('comes back with the rollback of a deploy that ended it, unless it was to 0', async (t) => {
    const shop = await Shop.start(t);
    await shop.ok('service scale shop_web=0');
    await shop.deploy('two', undefined, { replicas: 2 });
    await shop.ok('service rollback shop_web');
    assert.equal(shop.state, '2 web');
    for (const rollback of ['service rollback shop_web', 'stack rollback shop']) {
      await shop.ok('service scale shop_web=4');
      await shop.deploy('two');
      await shop.ok(rollback);
      assert.equal(shop.state, '4 web');
      await shop.deploy('web');
    }
  });

  it('does not make a broken spec the target, or hide that one has worked', async (t) => {
    const shop = await Shop.start(t);
    const update = (image: string): Promise<string> =>
      shop.run(`service update --no-resolve-image --image ${image} shop_web`);
    assert.match(await update('bad'), /^1 /);
    await shop.ok('service scale shop_web=0');
    await update('two');
    assert.equal(shop.service.previousSpec?.task.container.image, 'web');
    await shop.ok('service scale shop_web=1');
    await shop.pass(10_000);
    await shop.ok('service scale shop_web=0');
    await update('blog');
    assert.equal(shop.service.previousSpec?.task.container.image, 'two');
  });

  it('neither supersedes a deploy nor resumes a paused update, whose new replicas get the old version', async (t) => {
    const shop = await Shop.start(t, undefined, { replicas: 2 });
    const deployed = shop.deploy('two', undefined, { replicas: 2, update_config: { monitor: '3m' } });
    await shop.until(() => shop.service.update.state === 'UPDATING');
    await shop.ok('service scale -d shop_web=3');
    assert.match(await deployed, /^0 /);
    await shop.run('service update --no-resolve-image --update-monitor 5s --image bad shop_web');
    await shop.until(() => shop.service.update.state === 'UPDATE_PAUSED');
    assert.match(await shop.ok('service scale shop_web=5'), /not waiting for shop_web: update paused/);
    await shop.reaches(5);
    assert.equal(shop.service.update.state, 'UPDATE_PAUSED');
  });

  it('to 0 supersedes a deploy, which could no longer tell whether it works', async (t) => {
    const shop = await Shop.start(t);
    const deployed = shop.deployAll(
      { web: { image: 'two', deploy: { update_config: { monitor: '1h' } } } },
      '--timeout 2h ',
    );
    await shop.until(() => shop.service.update.state === 'UPDATING');
    await shop.ok('service scale -d shop_web=0');
    assert.match(await deployed, /^[1-9].*changed by another client/s);
  });

  it('does not multiply the data of the rollback target', async (t) => {
    const shop = await Shop.start(t);
    await shop.deploy('web', undefined, {}, {}, { volumes: ['/srv/x:/x'] });
    await shop.deploy('two');
    await shop.ok('service scale shop_web=3');
    await shop.ok('service rollback shop_web');
    assert.equal(shop.state, '1 web');
  });
});
