/** A job that runs once does not run again on restored data that has its result. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { describe, it, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { attachCli } from './cli-cluster.ts';
import type { SimulatedCluster } from './cluster.ts';
import { repository, RestoreCluster } from './restore-cluster.ts';

const completed = { condition: 'service_completed_successfully' };
const modes = {
  service: {},
  'replicated-job': { deploy: { mode: 'replicated-job' } },
  'global-job': { deploy: { mode: 'global-job' } },
};
const shop = (image: string, more: object = {}): object => ({
  db: { image: 'db', volumes: ['data:/data'] },
  migrate: { image, depends_on: ['db'], ...more },
  web: { image: 'web', depends_on: { db: { condition: 'service_started' }, migrate: completed } },
});

/** Lets each `job:` image complete, unless the cluster already decides that, and returns a function that lists the runs since its last call. */
function watchRuns(sim: SimulatedCluster, decides = false): () => string[] {
  const { fate } = sim;
  const [seen, runs] = [new Set<string>(), new Set<string>()];
  sim.fate = (task) => {
    const { image } = task.spec.container;
    if (!image.startsWith('job:')) return fate(task);
    if (!seen.has(task.id)) runs.add(`${task.serviceName} ${image}`);
    seen.add(task.id);
    if (decides) return fate(task);
    return task.status.state === 'STARTING' ? 'RUNNING' : image.endsWith('-bad') ? 'FAILED' : 'COMPLETE';
  };
  return () => {
    const list = [...runs].toSorted();
    runs.clear();
    return list;
  };
}

async function tsctl(
  { data: { sim } }: RestoreCluster,
  line: string,
  services: object = {},
  code = 0,
): Promise<string> {
  const cli = await attachCli(sim);
  try {
    const volumes = { data: {}, cache: { labels: { 'tallship.disposable': 'true' } } };
    await writeFile(`${cli.directory}/compose.yaml`, JSON.stringify({ name: 'shop', services, volumes }));
    const outcome = await cli.tsctl(line);
    assert.equal(outcome.code, code, `${line}: ${outcome.out}${outcome.err}`);
    return outcome.out + outcome.err;
  } finally {
    await cli.stop();
  }
}

const deploy = 'stack deploy --no-resolve-image';

async function backedUp(t: TestContext, services: object, code = 0): Promise<[RestoreCluster, () => string[]]> {
  const cluster = await RestoreCluster.start(t);
  const runs = watchRuns(cluster.data.sim);
  await tsctl(cluster, deploy, services, code);
  await cluster.data.settle();
  for (const node of new Set(cluster.data.nodesOf('shop_db')))
    cluster.data.agent(node).disk.rows.set('shop_data', ['row']);
  await cluster.backUp();
  runs();
  return [cluster, runs];
}

describe('a restore of a backup', { concurrency: 4 }, () => {
  for (const [mode, more] of Object.entries(modes))
    it(`creates a completed ${mode} without running it`, async (t) => {
      const [cluster, runs] = await backedUp(t, shop('job:1', more));
      const { out } = await cluster.tsctl('--stack shop --as trial --dry-run');
      assert.match(out, /\n {2}job trial_migrate does not run, because it had completed when the backup was made\n/);
      await cluster.restore({ stack: 'shop', name: 'trial' }, 20_000);
      await tsctl(cluster, 'stack rm shop');
      await cluster.restore({ stack: 'shop' }, 20_000);
      for (const stack of ['shop', 'trial']) {
        assert.equal(cluster.data.nodesOf(`${stack}_web`).length, 1);
        assert.match(await tsctl(cluster, `stack status ${stack}`), /\nmigrate +\S+ +completed /);
        assert.match(await tsctl(cluster, `stack history ${stack}`), /\n1 .*healthy/);
      }
      const { sim } = cluster.data;
      const notified = await Notified.start(t, sim.store, sim.clock, sim);
      await sim.clock.advance(120_000);
      assert.doesNotMatch(JSON.stringify(notified.problems()), /migrate|deploy/);
      await tsctl(cluster, deploy, shop('job:1', more));
      assert.deepEqual(runs(), []);
      await tsctl(cluster, deploy, shop('job:2', more));
      assert.deepEqual(runs(), ['shop_migrate job:2']);
    });

  it('runs only the jobs whose result a new cluster lacks', async (t) => {
    const [old] = await backedUp(t, {
      ...shop('job:1'),
      assets: { image: 'job:1', restart: 'no', volumes: ['cache:/cache'] },
      queue: { image: 'queue' },
      topics: { image: 'job:1', depends_on: ['queue'], ...modes['replicated-job'] },
      seed: { image: 'job:1', restart: 'no', depends_on: ['db'] },
    });
    const cluster = await RestoreCluster.start(t, old.bucket);
    const runs = watchRuns(cluster.data.sim);
    const { jobs } = await cluster.restore({ cluster: true, repository }, 30_000);
    assert.deepEqual(jobs.toSorted(), [
      'job shop_assets runs, because it writes to volume shop_cache, which is not restored',
      'job shop_migrate does not run, because it had completed when the backup was made',
      'job shop_seed does not run, because it had completed when the backup was made',
      'job shop_topics runs, because no data of the services that it uses is restored',
    ]);
    assert.deepEqual(runs(), ['shop_assets job:1', 'shop_topics job:1']);
    assert.equal(cluster.data.nodesOf('shop_web').length, 1);
  });

  it('runs a job that had failed', async (t) => {
    const [cluster, runs] = await backedUp(t, shop('job:1-bad', { restart: 'no' }), 1);
    const { jobs } = await cluster.restore({ stack: 'shop', name: 'trial' }, 20_000);
    assert.deepEqual(jobs, ['job trial_migrate runs, because it had not completed when the backup was made']);
    assert.deepEqual(runs(), ['trial_migrate job:1-bad']);
  });

  it('does not run the job of a stopped stack when it starts', async (t) => {
    const [cluster, runs] = await backedUp(t, shop('job:1'));
    await tsctl(cluster, 'stack stop -p shop');
    await cluster.backUp();
    await cluster.restore({ stack: 'shop', name: 'trial' }, 20_000);
    await tsctl(cluster, 'stack start -p trial');
    assert.deepEqual([runs(), cluster.data.nodesOf('trial_web').length], [[], 1]);
  });
});

describe('a rollback with data', { concurrency: 4 }, () => {
  for (const [mode, more] of Object.entries(modes))
    it(`restores a completed ${mode} without running it, and so does its undo`, async (t) => {
      const cluster = await CheckpointCluster.start(t);
      const runs = watchRuns(cluster.sim, true);
      for (const image of ['job:1', 'job:2']) await cluster.deploy(shop(image, more));
      runs();
      for (const schema of ['1', '2', '1']) {
        assert.match(await cluster.run('stack rollback --with-data'), /job shop_migrate does not run, because/);
        await cluster.deploy(shop(`job:${schema}`, more));
        assert.deepEqual([runs(), cluster.read('shop_data'), cluster.images()], [[], schema, ['db', 'web']]);
      }
    });

  it('runs only the job that had not completed on the restored data', async (t) => {
    const cluster = await CheckpointCluster.start(t);
    const runs = watchRuns(cluster.sim, true);
    await cluster.deploy(shop('job:1'));
    await cluster.deploy(shop('job:2-bad'), '', 1);
    runs();
    await cluster.run('stack rollback --with-data');
    assert.deepEqual(runs(), []);
    assert.match(await cluster.run('stack rollback --with-data', { code: 7 }), /job shop_migrate runs again/);
    assert.deepEqual(runs(), ['shop_migrate job:2-bad']);
  });

  it('runs a job that fills a disposable volume', async (t) => {
    const cluster = await CheckpointCluster.start(t);
    const runs = watchRuns(cluster.sim, true);
    const more = { volumes: ['files:/files'], deploy: { labels: { 'tallship.disposable': 'true' } } };
    for (const image of ['job:1', 'job:2']) await cluster.deploy(shop(image, more));
    runs();
    assert.match(await cluster.run('stack rollback --with-data'), /job shop_migrate runs again/);
    assert.deepEqual(runs(), ['shop_migrate job:1']);
  });

  it('is undone without a revision, also if it has changed no spec', async (t) => {
    const cluster = await CheckpointCluster.start(t);
    const release = (web: string): object => ({
      db: { image: 'db', volumes: ['data:/data'] },
      web: { image: web, depends_on: ['db'], deploy: { labels: { 'tallship.checkpoint': 'always' } } },
    });
    for (const web of ['web:1', 'web:2', 'web:3']) {
      await cluster.deploy(release(web));
      cluster.write('shop_data', web);
    }
    await cluster.run('stack rollback');
    await cluster.run('stack rollback --with-data shop 2');
    cluster.write('shop_data', 'later');
    const said = await cluster.run('stack rollback --with-data shop 2');
    assert.match(said, /to undo this and set the later writes aside, run: tsctl stack rollback --with-data shop 5\n/);
    assert.match(await cluster.run('stack rollback --with-data'), /back to revision 5,/);
    assert.deepEqual([cluster.read('shop_data'), cluster.images()], ['web:1 web:2 later', ['db', 'web:2']]);
  });
});
