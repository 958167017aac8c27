import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { moveVolume } from '../../../manager/api/data/volumes.ts';
import { planRemoval, statusOf } from '../../../manager/deployments/index.ts';
import { previewTransaction } from '../../../manager/store/index.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { isSaved } from '../../../proto/model/backups/backups.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { DataCluster, specOf, type SpecOptions } from './data-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, repository, RestoreCluster } from './restore-cluster.ts';
import { Stack } from './stack.ts';

function labelsOf(stack: string): Record<string, string> {
  return { [stackLabel]: stack, 'tallship.backup': String(stack === 'shop') };
}

function database(stack: string, options: SpecOptions = {}, ...others: MountInput[]): ServiceSpec {
  const labels = labelsOf(stack);
  const dataRoot = `/projects/${stack}/files`;
  const mounts = [
    { source: `${stack}_data`, target: '/data', volumeLabels: labels },
    { source: dataRoot, target: '/files', project: { key: `${stack}/files`, dataRoot } },
    { source: '', target: '/queue' },
  ];
  return specOf(`${stack}_db`, [...mounts, ...others], {
    labels,
    ...options,
    container: { networkMode: 'none', ...options.container },
  });
}

const preview: DesiredStackInput = { services: [database('shop-pr')], dataFrom: 'shop' };
const original = ['node2', '/data:a', '/files:a', '/queue:a'];

class PreviewStack extends Stack {
  override submit({ desired, ...request }: SubmitDeploymentRequestInput): Promise<number> {
    const preview = { original: 'shop', name: 'pr', ttlMs: 3_600_000, allowsOutbound: true, isPublic: true };
    return super.submit({ ...request, stack: 'shop-pr', ...(desired && { desired: { ...desired, preview } }) });
  }

  override status(number: number): DeploymentStatus {
    const view = this.cluster.store.view();
    return statusOf(view, view.get('DEPLOYMENT', `shop-pr/${number}`) ?? assert.fail());
  }
}

/** The stack `shop` runs on node 2 and has the row `a` in each mount. The stack `shop-pr` is to get the clones. */
class Scene {
  readonly cluster: DataCluster;
  readonly stack: Stack;

  constructor(cluster: DataCluster) {
    this.cluster = cluster;
    this.stack = new PreviewStack(cluster.sim);
  }

  static async start(t: TestContext, ...others: MountInput[]): Promise<Scene> {
    const scene = new Scene(await DataCluster.start(t));
    const { cluster } = scene;
    for (const node of [1, 3]) await cluster.setAvailability(node, 'PAUSE');
    await cluster.sim.create(database('shop', {}, ...others));
    await cluster.settle();
    for (const node of [1, 3]) await cluster.setAvailability(node, 'ACTIVE');
    scene.write('shop_db', 'a');
    await cluster.settle();
    return scene;
  }

  #mountsOf(service: string) {
    return this.cluster.sim.agents.flatMap((host, at) => {
      const ids = host.running().flatMap(({ id, serviceName }) => (serviceName === service ? id : []));
      const own = host.containers.list().filter(({ config }) => ids.includes(config.taskId ?? ''));
      return own.flatMap(({ mounts }) =>
        mounts.map(({ name, source, destination }) => ({ host, node: at + 1, source: name || source, destination })),
      );
    });
  }

  write(service: string, row: string): void {
    for (const { host, source } of this.#mountsOf(service)) host.disk.rows.set(source, [row]);
  }

  seenBy(service: string): string[] {
    const mounts = this.#mountsOf(service);
    const rows = mounts.map(
      ({ host, source, destination }) => `${destination}:${host.disk.rows.get(source)?.join() ?? ''}`,
    );
    return [...new Set(mounts.map(({ node }) => `node${node}`)), ...rows];
  }

  clonesOn(node: number): string[] {
    const host = this.cluster.agent(node);
    const names = host.disk.driver.list('/projects/shop-pr');
    host.inAgent(({ volumes }) => {
      if (!volumes.trash.isEmpty) names.push('deleted volumes');
      for (const { name, labels } of volumes.list()) if (labels[stackLabel] === 'shop-pr') names.push(name);
    });
    return names;
  }

  /** Returns once the node has a clone that the leader has not recorded yet. */
  async interrupt(node = 2, desired = preview): Promise<number> {
    const number = await this.stack.submit({ desired });
    for (let ticks = 0; !this.clonesOn(node).includes('shop-pr_data'); ticks += 1) {
      assert.ok(ticks < 20_000, JSON.stringify(this.stack.status(number)));
      await this.cluster.sim.clock.advance(1);
    }
    assert.equal(this.cluster.sim.store.view().get('VOLUME', 'shop-pr_data'), undefined);
    return number;
  }

  get unfinished(): number {
    return this.cluster.sim.store.view().get('STACK', 'shop-pr')?.unfinishedClones.length ?? 0;
  }
}

describe("a deploy with another stack's data", { concurrency: true }, () => {
  it('waits for a running job of the original, and warns if that job does not complete', async (t) => {
    const scene = await Scene.start(t);
    const { sim } = scene.cluster;
    const job = specOf('shop_migrate', [], { labels: labelsOf('shop'), mode: 'REPLICATED_JOB' });
    const id = await sim.create({ ...job, task: { ...job.task, restart: { condition: 'RESTART_NONE' } } });
    await scene.cluster.settle();
    const number = await scene.stack.submit({ desired: preview });
    await sim.clock.advance(20_000);
    assert.equal(scene.stack.status(number).progress[0]?.summary, 'shop: waiting for job shop_migrate to end');
    assert.deepEqual(scene.clonesOn(2), []);
    const [task = assert.fail()] = sim.tasks(id);
    sim.agents.find(({ nodeId }) => nodeId === task.nodeId)?.containers.exit(task.status.containerId, 1);
    const { warnings } = await scene.stack.ended(number);
    assert.deepEqual(warnings, [
      'the last run of job shop_migrate did not complete, so the cloned data may be half changed',
    ]);
    assert.deepEqual(scene.seenBy('shop-pr_db'), original);
  });

  it('starts on clones of all of it, keeps them on the next deploy, and leaves the original alone', async (t) => {
    const scene = await Scene.start(t);
    const [tasks, copies] = [scene.cluster.agent(2).running(), scene.cluster.copies()];
    const { results, warnings } = await scene.stack.mustDeploy(preview);
    assert.deepEqual([scene.seenBy('shop-pr_db'), warnings], [original, []]);
    assert.deepEqual(results, [
      'cloned volume shop_data as shop-pr_data on node2',
      'cloned directory /projects/shop/files as /projects/shop-pr/files on node2',
      'cloned the anonymous volume at /queue of service shop-pr_db on node2',
    ]);
    scene.write('shop-pr_db', 'b');
    const again = await scene.stack.mustDeploy({
      ...preview,
      services: [database('shop-pr', { container: { image: 'v2' } })],
    });
    assert.deepEqual(
      [scene.seenBy('shop-pr_db'), again.results],
      [
        ['node2', '/data:b', '/files:b', '/queue:b'],
        ['kept the existing data of shop-pr; for a fresh clone, run `tsctl stack rm shop-pr` and deploy again'],
      ],
    );
    const removal = await scene.stack.ended(await scene.stack.submit({ removal: {} }));
    await scene.cluster.settle();
    assert.deepEqual([removal.error, scene.clonesOn(2), scene.seenBy('shop_db')], [undefined, [], original]);
    assert.deepEqual(scene.cluster.copies(), copies);
    assert.deepEqual(scene.cluster.agent(2).running(), tasks);
  });

  it('finds data of other names by its mount, and names what it does not clone', async (t) => {
    const scene = await Scene.start(t, { source: 'legacy', target: '/legacy' }, { source: '/srv/x', target: '/x' });
    const volumeLabels = labelsOf('shop-pr');
    const mounts = [
      { source: 'shop-pr__legacy', target: '/legacy', volumeLabels },
      { source: 'shop-pr_new', target: '/new', volumeLabels },
    ];
    const { warnings } = await scene.stack.mustDeploy({ ...preview, services: [database('shop-pr', {}, ...mounts)] });
    assert.deepEqual(scene.seenBy('shop-pr_db'), [...original, '/legacy:a', '/new:']);
    assert.deepEqual(warnings, [
      'volume shop-pr_new starts empty, because stack shop has no such data on its nodes',
      'directory /srv/x is not cloned, because stack shop-pr keeps no data at /x of service shop-pr_db',
    ]);
  });

  it('warns that the anonymous volumes of a renamed service start empty', async (t) => {
    const scene = await Scene.start(t);
    const declared = { ...database('shop-pr'), name: 'shop-pr_store' };
    const ofImage = { ...database('shop-pr'), name: 'shop-pr_other' };
    ofImage.task.container.mounts.length = 0;
    const { warnings } = await scene.stack.mustDeploy({ ...preview, services: [declared, ofImage] });
    assert.deepEqual(
      warnings.map((line) => /^the anonymous volume at \/queue of service (\S+) starts empty/.exec(line)?.[1]),
      ['shop-pr_store', 'shop-pr_other'],
    );
  });

  it('clones again under a new leader', async (t) => {
    const scene = await Scene.start(t);
    const number = await scene.interrupt();
    await scene.cluster.sim.abdicate();
    scene.write('shop_db', 'b');
    scene.cluster.sim.lead();
    assert.equal((await scene.stack.ended(number)).error, undefined);
    assert.deepEqual([scene.seenBy('shop-pr_db'), scene.unfinished], [scene.seenBy('shop_db'), 0]);
  });

  it('fails without a service if the node goes down, and cleans up when it is back', async (t) => {
    const scene = await Scene.start(t);
    const number = await scene.interrupt();
    scene.cluster.agent(2).powerOff();
    assert.match((await scene.stack.ended(number)).error?.message ?? '', /^cannot clone .*node2 is down/);
    assert.match((await scene.stack.deploy({ services: [database('shop-pr')] })).error?.message ?? '', /node2 is down/);
    await scene.cluster.power(2, 'on');
    await scene.cluster.settle();
    assert.deepEqual(
      [scene.cluster.sim.store.view().lookup('SERVICE', 'stack', 'shop-pr'), scene.clonesOn(2), scene.unfinished],
      [[], [], 0],
    );
    await scene.stack.mustDeploy(preview);
    assert.deepEqual(scene.seenBy('shop-pr_db'), original);
  });

  it('leaves no clone to a deploy without data that supersedes it', async (t) => {
    const scene = await Scene.start(t);
    await scene.interrupt();
    await scene.stack.mustDeploy({ services: [database('shop-pr', { on: 2 })] });
    assert.deepEqual([scene.seenBy('shop-pr_db'), scene.unfinished], [['node2', '/data:', '/files:', '/queue:'], 0]);
  });

  it("outlasts no preview's removal, which fails while the node is down", async (t) => {
    const scene = await Scene.start(t);
    await scene.interrupt();
    scene.cluster.agent(2).powerOff();
    const remove = async () => (await scene.stack.ended(await scene.stack.submit({ removal: {} }))).error?.message;
    assert.match((await remove()) ?? '', /node2/);
    await scene.cluster.power(2, 'on');
    assert.deepEqual([await remove(), scene.clonesOn(2), scene.unfinished], [undefined, [], 0]);
  });

  it("keeps the files that another stack's service mounts, and repeats the removal ever more rarely", async (t) => {
    const scene = await Scene.start(t);
    const { sim } = scene.cluster;
    await scene.stack.mustDeploy(preview);
    await sim.create(specOf('other', [{ source: '/projects/shop-pr/files', target: '/files' }], { on: 2 }));
    const first = await scene.stack.submit({ removal: {} });
    assert.match((await scene.stack.ended(first)).error?.message ?? '', /service other uses the files/);
    await sim.clock.advance(100_000);
    const last = sim.store.view().lookup('DEPLOYMENT', 'stack', 'shop-pr').at(-1);
    assert.deepEqual([last?.status.number, scene.seenBy('other')], [first + 3, ['node2', '/files:a']]);
  });

  it("does not take the volume of a stack whose name starts with the preview's for its own", async (t) => {
    const scene = await Scene.start(t);
    const { store } = scene.cluster.sim;
    await scene.stack.mustDeploy(preview);
    // No node reports these, so only their claims tell whose they are.
    const lost = (id: string, service: string) => ({
      id,
      copies: [{ nodeId: 'gone', state: 'COPY_PRESENT' as const }],
      claims: [{ service, slot: 1, nodeId: 'gone' }],
    });
    const view = previewTransaction(store.view(), (tx) => {
      tx.put('VOLUME', lost('shop-pr_lost', 'shop-pr_db'));
      tx.put('VOLUME', lost('shop-pr_admin_lost', 'shop-pr_admin_db'));
    });
    const { volumes } = planRemoval(view, 'shop-pr', []);
    assert.deepEqual(
      volumes.filter((name) => name.endsWith('_lost')),
      ['shop-pr_lost'],
    );
  });

  it('gives each replica the clone of its own copy', async (t) => {
    const cluster = await DataCluster.start(t);
    const scene = new Scene(cluster);
    const replicas = (stack: string): ServiceSpec => {
      const labels = labelsOf(stack);
      const mount = { source: `${stack}_{{.Task.Slot}}`, target: '/data', volumeLabels: labels };
      return specOf(`${stack}_db`, [mount], { labels, replicas: 2, container: { networkMode: 'none' } });
    };
    await cluster.sim.create(replicas('shop'));
    await cluster.settle();
    for (const [at, node] of cluster.nodesOf('shop_db').entries())
      cluster.agent(node).disk.rows.set(`shop_${at + 1}`, [`of ${at}`]);
    await cluster.settle();
    await scene.stack.mustDeploy({ services: [replicas('shop-pr')], dataFrom: 'shop' });
    const rows = cluster
      .nodesOf('shop-pr_db')
      .map((node, at) => cluster.agent(node).disk.rows.get(`shop-pr_${at + 1}`));
    assert.deepEqual(rows, [['of 0'], ['of 1']]);
  });

  it('clones on the new owner after a failover, while the lost one still has an unfinished clone', async (t) => {
    const alone = (stack: string): ServiceSpec => {
      const spec = database(stack);
      spec.task.container.mounts.length = 1;
      return spec;
    };
    const prepare = async (one: ReplicatedCluster): Promise<void> => {
      await one.remove('db');
      await one.sim.create(alone('shop'));
    };
    const cluster = await ReplicatedCluster.create(t, { volumes: ['shop_data'], labels: auto, prepare });
    const scene = new Scene(cluster);
    const desired = { services: [alone('shop-pr')], dataFrom: 'shop' };
    await cluster.wait(35);
    const number = await scene.interrupt(1, desired);
    cluster.agent(1).powerOff();
    assert.match((await scene.stack.ended(number)).error?.message ?? '', /node1 is down/);
    await cluster.wait(60);
    await scene.stack.mustDeploy(desired);
    await cluster.power(1, 'on');
    await cluster.wait(10);
    assert.deepEqual([scene.seenBy('shop-pr_db'), scene.clonesOn(1), scene.unfinished], [['node2', '/data:a'], [], 0]);
  });

  it('gives way to a restore of the original, and clones what that brings back', async (t) => {
    const scene = await Scene.start(t);
    const { sim } = scene.cluster;
    const manager = { raftId: 1, address: '', leader: true, voter: true, reachability: 'REACHABLE' } as const;
    await sim.store.update((tx) => tx.patch('NODE', scene.cluster.agent(3).nodeId, { manager }));
    const restores = new RestoreCluster(t, scene.cluster, new FakeRepository());
    await restores.backUp();
    scene.write('shop_db', 'b');
    const number = await scene.interrupt();
    await restores.begin({ stack: 'shop' });
    assert.equal((await scene.stack.ended(number)).error, undefined);
    assert.deepEqual([scene.seenBy('shop_db'), scene.seenBy('shop-pr_db')], [original, original]);
  });

  it('is left out of backups and restores, and nothing is restored into it', async (t) => {
    const scene = await Scene.start(t);
    const { sim } = scene.cluster;
    const manager = { raftId: 1, address: '', leader: true, voter: true, reachability: 'REACHABLE' } as const;
    await sim.store.update((tx) => tx.patch('NODE', scene.cluster.agent(3).nodeId, { manager }));
    const labels = { [stackLabel]: 'shop-pr' };
    await scene.stack.mustDeploy({
      ...preview,
      networks: [{ name: 'shop-pr_default', driver: 'overlay', labels }],
      secrets: [{ name: 'shop-pr_key', labels, data: Buffer.from('key') }],
    });
    const restores = new RestoreCluster(t, scene.cluster, new FakeRepository());
    const { items } = await restores.backUp();
    assert.deepEqual([...new Set(items.filter(isSaved).flatMap(({ stacks }) => stacks))], ['shop']);
    await assert.rejects(restores.begin({ stack: 'shop', name: 'shop-pr' }), /stack shop-pr, which is a preview/);

    const next = await RestoreCluster.start(t, restores.bucket);
    await next.restore({ cluster: true, repository });
    const view = next.data.sim.store.view();
    assert.ok(view.byName('SERVICE', 'shop_db'));
    for (const kind of ['SERVICE', 'NETWORK', 'SECRET', 'STACK', 'VOLUME'] as const)
      assert.doesNotMatch(JSON.stringify(view.list(kind)), /shop-pr/);
  });

  it('gives way to a move of the original, and clones on its new node', async (t) => {
    const scene = await Scene.start(t);
    const number = await scene.interrupt();
    const request = { id: 'm', source: 'shop_data', node: 'node3', from: '', force: false, cancel: false };
    await moveVolume(scene.cluster.sim.store, request);
    assert.equal((await scene.stack.ended(number)).error, undefined);
    const moved = ['node3', ...original.slice(1)];
    assert.deepEqual([scene.seenBy('shop_db'), scene.seenBy('shop-pr_db'), scene.clonesOn(2)], [moved, moved, []]);
  });
});
