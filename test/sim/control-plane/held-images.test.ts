import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { FakeEngine, type Answer } from '../../../cli/testing/fake-engine.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import type { Service } from '../../../proto/model/index.ts';
import { imageLabel } from '../../../proto/model/stacks/stack.ts';
import { attachCli, suggestion } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

const key = 'tallship.hold-image';
const digestOf = (release: number): string => `sha256:${String(release).repeat(64)}`;

interface Registry {
  /** The release that every tag points to. */
  release: number;
  /** The release of `postgres:17` that the connected node has pulled by its tag. */
  pulled: number;
  isDown: boolean;
}

interface Site {
  readonly cluster: SimulatedCluster;
  readonly registry: Registry;
  /** Writes a file whose services `db` and `web` have these keys too. */
  readonly write: (db: object, web?: object, name?: string) => Promise<void>;
  /** Returns all output. */
  readonly run: (line: string, code?: number) => Promise<string>;
  readonly service: (name: string) => Service;
  /** The releases that the services `db` and `web` of a stack run, such as `1 2`. */
  readonly releases: (stack?: string) => string;
}

async function openSite(t: TestContext, version = formatVersion): Promise<Site> {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
  const registry = { release: 1, pulled: 0, isDown: false };
  const lookUp: Answer = (_, response) => {
    if (!registry.isDown) return { Descriptor: { digest: digestOf(registry.release) } };
    return void response.writeHead(500).end(JSON.stringify({ message: 'the registry is down' }));
  };
  const tags = ['postgres:17', 'postgres:17.9', 'docker.io/library/postgres:17', 'web:1'];
  const engine = new FakeEngine({
    ...Object.fromEntries(
      tags.map((tag) => [`GET /distribution/${tag.replace('docker.io', 'registry-1.docker.io')}/json`, lookUp]),
    ),
    'GET /images/postgres:17/json': () => ({ RepoDigests: [`postgres@${digestOf(registry.pulled)}`] }),
  });
  const cli = await attachCli(cluster);
  cli.terminal.serveEngine(engine);
  t.after(() => cli.stop().then(() => cluster.stop()));
  const service = (name: string): Service => cluster.store.view().byName('SERVICE', name) ?? assert.fail(name);
  return {
    cluster,
    registry,
    service,
    write(db, web = {}, name = 'compose.yaml') {
      const services = {
        db: { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'], ...db },
        web: { image: 'web:1', ...web },
      };
      return writeFile(
        join(cli.directory, name),
        JSON.stringify({ name: 'shop', services, volumes: { data: {}, files: {} } }),
      );
    },
    async run(line, code = 0) {
      const outcome = await cli.tsctl(line);
      assert.equal(outcome.code, code, `${line}: ${outcome.err}`);
      return outcome.out + outcome.err;
    },
    releases: (stack = 'shop') =>
      ['db', 'web']
        .map((name) => service(`${stack}_${name}`).spec.task.container.image.split('@')[1]?.at(-1))
        .join(' '),
  };
}

const held = { deploy: { labels: { [key]: 'true' } } };
const imported = { deploy: { labels: { [key]: 'imported' } } };
const newer = /! service shop_db: keeps its image; a newer image of postgres:17 exists, and `tsctl .*` takes it\n/;

describe('a service that holds its image', { concurrency: true }, () => {
  it('keeps it until the command in the plan, and again after a rollback', async (t) => {
    const { registry, write, run, releases } = await openSite(t);
    await write({ labels: { [key]: 'yes' } }, {}, 'live.yaml');
    const deploy = 'stack deploy -c live.yaml';
    assert.doesNotMatch(await run(deploy), /newer/);
    // A pull of the tag, as by `tsctl run postgres:17`, does not end the hold.
    registry.release = registry.pulled = 2;
    assert.match(await run(deploy), newer);
    assert.equal(releases(), '1 2');
    const diff = await run('stack diff -c live.yaml --exit-code');
    assert.match(diff, newer);
    registry.release = 3;
    assert.match(await run(suggestion(diff, 'stack deploy')), /shop_db: upgrade; it has data/);
    assert.equal(releases(), '3 2');
    await run('stack rollback shop');
    assert.match(await run(deploy), newer);
    assert.equal(releases(), '1 3');
  });

  it('gets the newest image of another tag, and follows its tag without the label', async (t) => {
    const { registry, write, run, releases } = await openSite(t);
    await write(held);
    await run('stack deploy');
    for (const [db, expected] of [
      [{ ...held, image: 'docker.io/library/postgres:17' }, '1 2'],
      [{ ...held, pull_policy: 'missing' }, '1 3'],
      [{ ...held, pull_policy: 'missing', image: 'postgres:17.9' }, '4 4'],
      [{ image: 'postgres:17.9' }, '5 5'],
    ] as const) {
      registry.release += 1;
      await write(db);
      await run('stack deploy');
      assert.equal(releases(), expected, JSON.stringify(db));
    }
  });

  it('keeps it with the label of the recommended file', async (t) => {
    const page = await readFile(join(import.meta.dirname, '../../../deploy/docs/databases.md'), 'utf8');
    const [, value] = /^## The recommended file\n[^]*?^ +tallship\.hold-image: '(\w+)'/m.exec(page) ?? assert.fail();
    const { registry, write, run, releases } = await openSite(t);
    await write({ image: 'postgres:17.9', deploy: { labels: { [key]: value } } });
    await run('stack deploy');
    registry.release = 2;
    await run('stack deploy');
    assert.equal(releases(), '1 2');
  });

  it('keeps it without a lookup, and while the registry is down', async (t) => {
    const { registry, write, run, releases } = await openSite(t);
    await write(held, held);
    await run('stack deploy');
    registry.release = 2;
    for (const line of ['stack deploy --resolve-image changed', 'stack rm shop', 'stack deploy --no-resolve-image'])
      assert.doesNotMatch(await run(line), /newer/);
    assert.equal(releases(), '1 ');
    await run('stack deploy');
    assert.equal(releases(), '1 2');
    registry.isDown = true;
    await write({ ...held, environment: { A: '1' } }, held);
    assert.match(await run('stack deploy'), /registry is down; shop_db keeps its image, and a newer one may exist/);
    assert.match(await run('stack deploy --resolve-image always', 1), /the old image stays in shop_db/);
    assert.equal(releases(), '1 2');
  });

  it('is refused with a setting that lets the image change', async (t) => {
    const { write, run } = await openSite(t);
    for (const pull_policy of ['always', 'daily', 'never']) {
      await write({ ...held, pull_policy });
      assert.match(
        await run('stack diff', 2),
        /shop_db: label tallship.hold-image cannot be used with this pull_policy/,
      );
    }
  });

  it('takes a pulled image in `compose up`, as every service with data does', async (t) => {
    const { registry, write, run, releases } = await openSite(t);
    for (const [db, notice] of [
      [{}, /warning: a newer image of postgres:17 exists; shop_db has data, .* until `tsctl compose pull`/],
      [held, newer],
    ] as const) {
      await write(db);
      await run('compose up -d');
      const before = registry.release++;
      assert.match(await run('compose up -d'), notice);
      assert.equal(releases(), `${before} ${before + 1}`);
      registry.pulled = registry.release;
      await run('compose up -d');
      assert.equal(releases(), `${before + 1} ${before + 1}`);
    }
  });
});

describe('an imported service', { concurrency: true }, () => {
  it('keeps its image through deploys, previews and `stack rm`, until its file decides', async (t) => {
    const { registry, write, run, releases } = await openSite(t);
    await write(imported);
    await run('stack deploy');
    await write({});
    await run('stack diff --exit-code');
    registry.release = 2;
    const preview = await run('stack deploy --preview pr-1 --allow-outbound --ttl 1h');
    assert.equal(releases('shop-pr-1'), '1 2');
    assert.match(suggestion(preview, 'stack deploy'), /--preview pr-1 --ttl 1h --allow-outbound/);
    await run(suggestion(preview, 'stack deploy'));
    assert.deepEqual([releases('shop-pr-1'), releases()], ['2 2', '1 1']);
    assert.match(await run('stack deploy'), newer);
    await run('stack rm shop');
    assert.match(await run('stack deploy'), newer);
    await run(suggestion(await run('stack deploy'), 'stack deploy'));
    assert.equal(releases(), '2 2');
    for (const [db, expected] of [
      [{}, '2 3'],
      [{ pull_policy: 'always' }, '4 4'],
      [{}, '4 5'],
      [{ labels: { [key]: 'false' } }, '6 6'],
    ] as const) {
      registry.release += 1;
      await write(db);
      await run('stack deploy');
      assert.equal(releases(), expected, JSON.stringify(db));
    }
  });

  it('keeps an image that only the cluster stores', async (t) => {
    const { cluster, write, run, service } = await openSite(t);
    await write(imported);
    await run('stack deploy');
    const { id, spec } = service('shop_db');
    const labels = { ...spec.task.container.labels, [imageLabel]: digestOf(8) };
    const container = {
      ...spec.task.container,
      image: 'postgres:17',
      imageContent: `postgres:17@${digestOf(9)}`,
      labels,
    };
    await cluster.store.update(
      (tx) => void tx.patch('SERVICE', id, { spec: { ...spec, task: { ...spec.task, container } } }),
    );
    await write({});
    assert.match(await run('stack diff --exit-code'), newer);
  });

  it('passes its hold neither to a service that shares its volume, nor to a preview with another tag', async (t) => {
    const { registry, write, run, releases } = await openSite(t);
    const files = { volumes: ['files:/uploads'] };
    await write({ ...imported, volumes: ['data:/var/lib/postgresql/data', 'files:/uploads'] }, files);
    await run('stack deploy');
    await run('stack rm shop');
    await write({ volumes: ['data:/var/lib/postgresql/data', 'files:/uploads'] }, files);
    registry.release = 2;
    await run('stack deploy');
    assert.equal(releases(), '1 2');
    await write({ image: 'postgres:17.9' });
    await run('stack deploy --preview pr-1');
    registry.release = 3;
    await run('stack deploy --preview pr-1');
    assert.equal(releases('shop-pr-1'), '3 3');
  });

  it('is not expected by the scheduler after its stack is removed, although no deploy has rewritten it', async (t) => {
    const { cluster, write, run } = await openSite(t);
    const labels = { [key]: 'imported', 'tallship.imported-hostnames': '0123456789ab' };
    const files = { volumes: ['files:/files'] };
    await write({ ...files, deploy: { labels } }, files);
    await run('stack deploy');
    await write(files, { ...files, environment: ['NEW=1'] });
    await run('stack deploy');
    await run('stack rm');
    assert.deepEqual(cluster.store.view().list('UPCOMING_SERVICE'), []);
  });

  it('keeps its image before the upgrade is finished, unless release 0.4.0 has imported it', async (t) => {
    const { cluster, registry, write, run, releases } = await openSite(t, 5);
    const older = { image: 'postgres:17', deploy: { labels: { 'tallship.imported-hostnames': '0123456789ab' } } };
    await write(imported, older);
    await run('stack deploy');
    await write({}, { image: older.image });
    await run('stack diff --exit-code');
    registry.release = 2;
    assert.match(await run('stack deploy'), newer);
    assert.equal(releases(), '1 2');
    const versionOf = (): number | undefined => cluster.store.view().get('VOLUME', 'shop_data')?.version;
    const before = versionOf();
    await cluster.clock.advance(60_000);
    assert.equal(versionOf(), before, 'the leader repeats a write that the store cannot keep');
  });
});
