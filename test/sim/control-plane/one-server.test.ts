import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { changeWarnings, DataPreview } from '../../../manager/volumes/index.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import { DataCluster, specOf, type SpecOptions } from './data-cluster.ts';
import { stateDirectory } from './disk.ts';
import { shownTasks } from './shown-status.ts';

const target = '/var/lib/postgresql/data';
const startFirst = { order: 'START_FIRST' } as const;
const postgres = (tag: number): SpecOptions => ({ container: { image: `postgres:${tag}` } });
const at = (source: string, more: MountInput = {}): MountInput[] => [{ source, target, ...more }];
const labelled = (access: string): MountInput => ({ volumeLabels: { 'tallship.access': access } });

/** `overlaps` lists each start of a task while another task ran anywhere, as `new+old`. */
async function start(t: TestContext): Promise<{ cluster: DataCluster; overlaps: string[] }> {
  const cluster = await DataCluster.start(t);
  const overlaps: string[] = [];
  cluster.sim.fate = ({ serviceName, status }) => {
    const others = status.state === 'STARTING' ? cluster.sim.agents.flatMap((agent) => agent.running()) : [];
    overlaps.push(...others.map((other) => `${serviceName}+${other.serviceName}`));
    return 'RUNNING';
  };
  return { cluster, overlaps };
}

function errorsOf(cluster: DataCluster, ...input: Parameters<typeof specOf>): string {
  return new DataPreview(cluster.sim.store.view(), [specOf(...input)]).errors().join('\n');
}

function warningsOf(cluster: DataCluster, name: string): string {
  const view = cluster.sim.store.view();
  return changeWarnings(view, [view.byName('SERVICE', name)?.id ?? '']).join('\n');
}

async function writeFile(cluster: DataCluster, node: number, name: string, text: string): Promise<void> {
  cluster.agent(node).machine.disk.put(`${stateDirectory}/volumes/db/_data/${name}`, text);
  await cluster.sim.clock.advance(20_000);
}

test('a start-first update of a database stops first, whether it is known by image, path, files or label', async (t) => {
  const kinds: readonly { mounts: MountInput[]; image: string; file?: string }[] = [
    { mounts: at('db'), image: 'postgres' },
    { mounts: at('/srv/db'), image: 'own' },
    { mounts: at('db', { target: '/files' }), image: 'own', file: 'PG_VERSION' },
    { mounts: at('db', { target: '/files', ...labelled('single-writer') }), image: 'own' },
  ];
  for (const { mounts, image, file } of kinds) {
    await t.test(`${image} at ${mounts[0]?.target}`, async (sub) => {
      const { cluster, overlaps } = await start(sub);
      await cluster.deploy('db', mounts, { on: 3, container: { image: `${image}:1` } });
      if (file !== undefined) await writeFile(cluster, 3, file, '17');
      await cluster.deploy('db', mounts, { update: startFirst, container: { image: `${image}:2` } });
      await cluster.settle();
      assert.deepEqual(
        cluster
          .agent(3)
          .running()
          .map(({ spec }) => spec.container.image),
        [`${image}:2`],
      );
      assert.deepEqual(overlaps, []);
    });
  }
});

test('start-first on other data overlaps as asked, with a warning that names the volume', async (t) => {
  const { cluster, overlaps } = await start(t);
  await cluster.deploy('web', ['uploads']);
  assert.equal(warningsOf(cluster, 'web'), '');
  await cluster.deploy('web', ['uploads'], { update: startFirst });
  assert.deepEqual(overlaps, ['web+web']);
  assert.match(warningsOf(cluster, 'web'), /two of its tasks will write to volume uploads at once/);
  await cluster.deploy('web', ['uploads'], { replicas: 2 });
  assert.match(warningsOf(cluster, 'web'), /separate copy of volume uploads on each node; new copies start empty/);
});

test('a second server is refused, and waits if it is stored anyway, until the first is gone', async (t) => {
  const { cluster, overlaps } = await start(t);
  await cluster.deploy('db', at('/srv/db/data'), { on: 3, ...postgres(16) });
  const outer = at('/srv/db', { target: '/var/lib/postgresql' });
  assert.match(errorsOf(cluster, 'new', outer, postgres(17)), /PostgreSQL database, and service db already writes/);
  const view = cluster.sim.store.view();
  assert.deepEqual(new DataPreview(view, [specOf('new', outer, postgres(17))]).errors(['db']), []);
  await cluster.deploy('new', outer, { on: 3, ...postgres(17) });
  cluster.assertWaits('new', /db already writes to it on node3; .*`tsctl service rm db`/);
  await cluster.remove('db');
  assert.deepEqual(cluster.nodesOf('new'), [3]);
  assert.deepEqual(overlaps, []);
});

test('a database gets neither a second replica nor an empty copy, unless each slot has its own or it is shared', async (t) => {
  const { cluster } = await start(t);
  await cluster.deploy('db', at('db'), { on: 3, ...postgres(17) });
  const two = { replicas: 2, ...postgres(17) };
  assert.match(errorsOf(cluster, 'db', at('db'), two), /volume db holds a PostgreSQL database, so a second task/);
  assert.match(errorsOf(cluster, 'all', at('other'), { mode: 'GLOBAL', ...postgres(17) }), /a second task/);
  assert.equal(errorsOf(cluster, 'db', at('db-{{.Task.Slot}}'), two), '');
  assert.equal(errorsOf(cluster, 'db', at('db', labelled('shared')), two), '');
  await cluster.deploy('db', at('db'), two);
  await cluster.deploy('all', at('other'), { mode: 'GLOBAL', replicas: 0, ...postgres(17) });
  assert.deepEqual(cluster.nodesOf('db'), [3]);
  assert.equal(cluster.nodesOf('all').length, 1);
  assert.equal(cluster.copies().length, 2);
  // A service that breaks the rule already can still be updated.
  assert.equal(errorsOf(cluster, 'db', at('db'), { replicas: 2, ...postgres(18) }), '');

  const id = cluster.sim.store.view().byName('SERVICE', 'db')?.id ?? '';
  await cluster.sim.update(id, (spec) => ({ ...spec, labels: { 'tallship.access': `${target}=shared` } }));
  await cluster.settle();
  assert.equal(cluster.nodesOf('db').length, 2);
});

test('sidecars, and servers that share only their backups, run beside a database', async (t) => {
  const { cluster } = await start(t);
  const dump = { image: 'postgres:17', args: ['sh', '-c', 'pg_dump -U postgres'] };
  const services: Parameters<typeof specOf>[] = [
    ['db', [...at('db'), 'backups'], { on: 3, ...postgres(17) }],
    ['other', [...at('other'), 'backups'], postgres(17)],
    ['reader', at('db', { readOnly: true }), postgres(17)],
    ['dump', at('db'), { replicas: 2, container: dump }],
  ];
  for (const service of services) {
    assert.equal(errorsOf(cluster, ...service), '');
    await cluster.deploy(...service);
  }
  assert.deepEqual(
    services.map(([name]) => cluster.nodesOf(name)),
    [[3], [3], [3], [3, 3]],
  );
});

test('replicas and workers share the one copy of an SQLite database', async (t) => {
  const { cluster } = await start(t);
  await cluster.deploy('app', ['db'], { on: 3 });
  await writeFile(cluster, 3, 'app.db', 'SQLite format 3\0');
  assert.equal(errorsOf(cluster, 'app', ['db'], { replicas: 3 }), '');
  await cluster.deploy('app', ['db'], { replicas: 3 });
  assert.deepEqual(cluster.nodesOf('app'), [3, 3, 3]);
  assert.match(warningsOf(cluster, 'app'), /all run on the node of volume db/);
  assert.equal(errorsOf(cluster, 'worker', ['db']), '');
  await cluster.deploy('worker', ['db']);
  assert.deepEqual(cluster.nodesOf('worker'), [3]);
});

test('the successor of a removed service starts after it, on any data, even if the agent hears of both at once', async (t) => {
  const { cluster, overlaps } = await start(t);
  await cluster.deploy('old', ['/srv/files'], { on: 3 });
  cluster.agent(3).restart(1000);
  const id = cluster.sim.store.view().byName('SERVICE', 'old')?.id ?? '';
  await cluster.sim.store.update((tx) => {
    tx.patch('SERVICE', id, { removing: true });
    tx.create('SERVICE', { spec: specOf('new', ['/srv/files/inner'], { on: 3 }) });
  });
  await cluster.sim.clock.advance(20_000);
  assert.deepEqual(cluster.nodesOf('new'), [3]);
  assert.deepEqual(overlaps, []);
});

test('a database on a network file system waits for a partitioned server, also once that is orphaned', async (t) => {
  const { cluster, overlaps } = await start(t);
  const mounts = at('db', { volumeOptions: { type: 'nfs', device: ':/db' } });
  await cluster.deploy('db', mounts, postgres(17));
  const [node = 0] = cluster.nodesOf('db');
  cluster.agent(node).cut(true);
  await cluster.sim.clock.advance(7 * 60_000);
  const messages = shownTasks(cluster.sim.store).map(({ status }) => status.message);
  assert.match(messages.join('\n'), /db may still run on node\d, which is down; .*`tsctl node rm --force node\d`/);
  cluster.agent(node).cut(false);
  await cluster.sim.clock.advance(60_000);
  assert.equal(cluster.nodesOf('db').length, 1);
  assert.deepEqual(overlaps, []);
});

test('a task waits for a standalone server, and says so', async (t) => {
  const { cluster } = await start(t);
  const host = cluster.agent(3);
  const mounts = [{ type: 'volume', source: 'db', target }] as const;
  host.inAgent(async ({ runtime }) => {
    await runtime.create({ name: 'by-hand', image: 'own', command: ['postgres'], mounts });
    await runtime.start('by-hand');
  });
  await cluster.settle();
  await cluster.deploy('db', at('db'), postgres(17));
  assert.deepEqual(cluster.nodesOf('db'), []);
  const [task] = cluster.sim.store.view().list('TASK');
  assert.match(task?.status.error ?? '', /container by-hand already writes to it; run `tsctl stop by-hand`/);
  host.containers.exit(host.containers.find('by-hand')?.id ?? '', 0);
  await cluster.settle();
  assert.deepEqual(cluster.nodesOf('db'), [3]);
});

test('the label of a volume that was created by hand admits one writer, and any readers', async (t) => {
  const { cluster } = await start(t);
  const request = { name: 'db', driver: 'local', driverOptions: {}, labels: { 'tallship.access': 'single-writer' } };
  cluster.agent(3).inAgent(({ volumes }) => volumes.ensure(request));
  await cluster.deploy('first', ['db'], { on: 3 });
  const other = { container: { image: 'other' } };
  await cluster.deploy('second', ['db'], other);
  await cluster.deploy('reader', [{ source: 'db', readOnly: true }], other);
  assert.deepEqual(
    ['first', 'second', 'reader'].map((name) => cluster.nodesOf(name)),
    [[3], [], [3]],
  );
  assert.match(errorsOf(cluster, 'third', ['db'], other), /volume db is labelled single-writer/);
});

test('scaling up a server whose database is in an anonymous volume needs the label', async (t) => {
  const { cluster } = await start(t);
  await cluster.deploy('db', at(''), { on: 3 });
  const host = cluster.agent(3);
  host.machine.disk.put(`${host.containers.list()[0]?.mounts[0]?.source}/PG_VERSION`, '17');
  await cluster.sim.clock.advance(20_000);
  assert.equal(errorsOf(cluster, 'db', at('')), '');
  assert.match(
    errorsOf(cluster, 'db', at(''), { replicas: 2 }),
    /anonymous volume at \S+, and each new replica gets an empty/,
  );
  assert.equal(errorsOf(cluster, 'db', at(''), { replicas: 2, labels: { 'tallship.access': 'shared' } }), '');
  await cluster.deploy('db', at(''), { replicas: 2 });
  assert.match(warningsOf(cluster, 'db'), /each new replica gets an empty one/);
});
