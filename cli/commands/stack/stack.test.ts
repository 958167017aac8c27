import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager, runTasks } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

const compose = `
services:
  web:
    image: nginx:\${TAG:-1}
    ports: ["8080:80"]
    depends_on: [db]
    configs: [site]
  db:
    image: redis
    volumes: ["data:/data"]
volumes: {data: {}}
configs: {site: {file: ./site.conf}}
`;

describe('tsctl stack', () => {
  let manager: FakeManager;
  const tsctl = (line: string, env: Record<string, string> = {}): Promise<Outcome> =>
    runTsctl(line, { env: { ...manager.env, ...env }, cwd: manager.directory });

  before(async () => {
    manager = await FakeManager.start({ onChange: runTasks });
    manager.put('NODE', { id: 'n1', description: { hostname: 'host1' } });
    await writeFile(join(manager.directory, 'compose.yaml'), compose);
    await writeFile(join(manager.directory, 'site.conf'), 'one');
  });
  after(() => manager.stop());

  it('prints the plan, starts services in the order of depends_on, and waits', async () => {
    const { code, out, err } = await tsctl('stack deploy -c compose.yaml shop');
    assert.equal(code, 0, err);
    assert.match(out, /\+ network shop_default: create\n/);
    assert.match(out, /\+ service shop_web: create\n/);
    assert.match(err, /shop_web: 1\/1 running/);
    const names = manager.transactions.map((changes) =>
      changes.flatMap(({ object }) => object.service?.spec.name ?? []),
    );
    assert.deepEqual(names, [['shop_db'], ['shop_web']]);
  });

  it('asks for the name when COMPOSE_PROJECT_NAME would start a second copy on empty volumes', async () => {
    await writeFile(join(manager.directory, 'name.yaml'), 'name: shop');
    const deploy = 'stack deploy --dry-run -c compose.yaml -c name.yaml';
    const env = { COMPOSE_PROJECT_NAME: 'other' };
    assert.match((await tsctl(deploy, env)).err, /pass "shop" as the argument to update it/);
    assert.equal((await tsctl(`${deploy} other`, env)).code, 0);
  });

  it('changes nothing when the file has not changed', async () => {
    const before = manager.transactions.length;
    const { out } = await tsctl('stack deploy -c compose.yaml shop');
    assert.match(out, /= service shop_web: unchanged/);
    assert.equal(manager.transactions.length, before);
  });

  it('rolls out a changed config, and removes the old one once no rollback needs it', async () => {
    await writeFile(join(manager.directory, 'site.conf'), 'two');
    const { out } = await tsctl('stack deploy -c compose.yaml shop', { TAG: '2' });
    assert.match(out, /~ service shop_web: update\n/);
    assert.match(out, / {6}image: nginx:1 -> nginx:2\n/);
    assert.match(out, / configs: - shop_site-/);
    assert.equal(manager.all('CONFIG').length, 2);
    await writeFile(join(manager.directory, 'site.conf'), 'three');
    await tsctl('stack deploy -c compose.yaml shop', { TAG: '2' });
    assert.equal(manager.all('CONFIG').length, 2);
  });

  it('lists stacks, their services and tasks', async () => {
    assert.match((await tsctl('stack ls')).out, /shop {2,}2\n/);
    assert.equal((await tsctl("stack services shop --format '{{.Name}}'")).out, 'shop_db\nshop_web\n');
    assert.match((await tsctl('stack ps shop')).out, /shop_db\.1 .* host1 .* Running/);
  });

  it('reports all errors and stores nothing', async () => {
    await writeFile(join(manager.directory, 'bad.yaml'), 'services:\n  web:\n    imagee: nginx\n  db:\n    image: 5\n');
    const before = manager.transactions.length;
    const { code, err } = await tsctl('stack deploy -c bad.yaml shop');
    assert.equal(code, 2);
    assert.match(err, /bad\.yaml:3:5: services\.web: unknown key 'imagee'; did you mean 'image'\?/);
    assert.match(err, /bad\.yaml:5:5: services\.db\.image: must be a string/);
    assert.equal(manager.transactions.length, before);
  });

  it('exits with the reason when a task fails', async () => {
    manager.behaviour.onChange = (fake, changed) => {
      for (const { service } of changed) {
        if (service === undefined) continue;
        const status = { state: 'FAILED', error: 'exited with code 1', exitCode: 1 };
        const task = {
          serviceId: service.id,
          serviceName: service.spec.name,
          slot: 1,
          spec: service.spec.task,
          status,
        };
        for (let attempt = 0; attempt < 3; attempt += 1) fake.put('TASK', { ...task, desiredState: 'SHUTDOWN' });
      }
    };
    await writeFile(join(manager.directory, 'fails.yaml'), 'services: {job: {image: busybox}}');
    const { code, err } = await tsctl('stack deploy -c fails.yaml sad');
    assert.equal(code, 1);
    assert.match(err, /code 1\nlast log lines of sad_job:\n {2}hello\n$/);
    assert.match(err, /tsctl: sad_job has 0 of 1 tasks running; task sad_job\.1 \(\w+\) failed: exited with code 1\n/);
    manager.behaviour.onChange = runTasks;
  });

  it('deploys nothing with --rollback-on-failure while the managers keep no history', async () => {
    const before = manager.transactions.length;
    const { code, err } = await tsctl('stack deploy --rollback-on-failure shop', { TAG: '3' });
    assert.deepEqual([code, manager.transactions.length], [1, before]);
    assert.match(err, /too old to keep stack history/);
  });

  it('removes a stack with all that belongs to it', async () => {
    const { code, err } = await tsctl('stack rm shop sad');
    assert.equal(code, 0, err);
    assert.deepEqual([manager.all('SERVICE'), manager.all('NETWORK'), manager.all('CONFIG')], [[], [], []]);
    assert.equal((await tsctl('stack rm shop')).code, 3);
  });

  it('builds, pushes and deploys by digest, so that a new image triggers an update', async () => {
    let digest = 'a'.repeat(64);
    const engine = await FakeEngine.start({
      'POST /build': { aux: { ID: 'sha256:1' } },
      'POST /images/registry:5000/own/push': { status: 'pushed' },
      'GET /distribution/registry:5000/own/json': () => ({ Descriptor: { digest: `sha256:${digest}` } }),
    });
    const env = { TALLSHIP_AGENT_SOCKET: engine.socket };
    await writeFile(
      join(manager.directory, 'built.yaml'),
      'services: {own: {image: "registry:5000/own", build: {dockerfile_inline: FROM scratch, args: {A: b}}}}',
    );
    const first = await tsctl('stack deploy -c built.yaml built', env);
    assert.equal(first.code, 0, first.err);
    assert.equal(engine.received('POST /build')?.query.get('buildargs'), '{"A":"b"}');
    assert.equal(manager.all('SERVICE')[0]?.spec.task.container.image, `registry:5000/own@sha256:${digest}`);
    digest = 'b'.repeat(64);
    assert.match((await tsctl('stack deploy --no-build -c built.yaml built', env)).out, /~ service built_own: update/);
    assert.match((await tsctl('stack deploy --no-resolve-image --no-build -c built.yaml built', env)).out, /unchanged/);
    await tsctl('stack rm built');
    await engine.stop();
  });

  it('builds without a registry on a single host', async () => {
    let id = 'sha256:1';
    const engine = await FakeEngine.start({ 'POST /build': () => ({ aux: { ID: id } }) });
    const env = { TALLSHIP_AGENT_SOCKET: engine.socket };
    const file = 'services: {own: {image: "own:1", build: {dockerfile_inline: FROM scratch}}}';
    await writeFile(join(manager.directory, 'local.yaml'), file);
    const deploy = (flags = ''): Promise<Outcome> => tsctl(`stack deploy ${flags} -c local.yaml local`, env);
    const first = await deploy();
    assert.deepEqual([first.code, /not pushed/.test(first.err)], [0, true], first.err);
    for (const flags of ['', '--dry-run']) assert.match((await deploy(flags)).out, /= service local_own: unchanged/);
    id = 'sha256:2';
    assert.match((await deploy()).out, /~ service local_own: update/);
    await engine.stop();
  });

  it('stores images without a registry host in the cluster, and never pushes them', async (t) => {
    let error = '';
    const engine = await FakeEngine.start({
      'GET /content/host': { nodeId: 'n1', hasDefaultRegistry: false },
      'POST /build': { aux: { ID: 'sha256:1' } },
      'GET /images/sha256:1/json': { Id: 'sha256:1', Os: 'linux', Architecture: 'amd64' },
      'POST /content/images': () => 'sha256:c',
      'POST /content/replicate': () => ({ pending: error === '' ? [] : ['sha256:c'], missing: [], error }),
    });
    t.after(() => engine.stop());
    const build = { dockerfile_inline: 'FROM scratch' };
    const services = {
      a: { build: { ...build, additional_contexts: { base: 'service:b' } } },
      b: { build: { ...build, tags: ['team/other'] }, image: 'team/b' },
      c: { image: 'team/b:latest' },
    };
    await writeFile(join(manager.directory, 'own.yaml'), JSON.stringify({ services }));
    const deploy = (flags = ''): Promise<Outcome> =>
      tsctl(`stack deploy -d ${flags} -c own.yaml own`, { TALLSHIP_AGENT_SOCKET: engine.socket });
    const stored = (): string[] => manager.all('SERVICE').flatMap(({ spec }) => spec.task.container.imageContent || []);
    error = 'disk full';
    assert.match((await deploy()).err, /to a second node: disk full/);
    assert.deepEqual(stored(), []);
    error = '';
    assert.match((await deploy()).out, /building team\/b\n[^]*building own-a\n/);
    assert.deepEqual(stored(), ['own-a@sha256:c', 'team/b@sha256:c', 'team/b:latest@sha256:c']);
    for (const flags of ['', '--dry-run', '--no-build'])
      assert.equal((await deploy(flags)).out.match(/= service/g)?.length, 3, flags);
    assert.deepEqual(
      engine.requests.filter(({ path }) => /push|distribution/.test(path)),
      [],
    );
  });

  it('prunes with --detach too, but keeps services whose profile is off', async () => {
    const kept = { a: { image: 'x' }, b: { image: 'x', profiles: ['debug'], networks: ['own'] } };
    const deploy = async (services: object, flags: string): Promise<Outcome> => {
      await writeFile(join(manager.directory, 'pruned.yaml'), JSON.stringify({ services, networks: { own: {} } }));
      return tsctl(`stack deploy -d --no-resolve-image ${flags} -c pruned.yaml pruned`);
    };
    await deploy({ ...kept, c: { image: 'x' } }, '--profile debug');
    assert.deepEqual((await deploy(kept, '--prune')).out.match(/- .*/g), ['- service pruned_c: remove']);
    const names = manager
      .all('SERVICE')
      .map(({ spec }) => spec.name)
      .filter((name) => name.startsWith('pruned'));
    assert.deepEqual(names, ['pruned_a', 'pruned_b']);
  });

  it('asks a terminal, and warns a script, before a service name creates a second stack', async () => {
    await writeFile(
      join(manager.directory, 'lite.yaml'),
      'name: lite\nservices: {a: &x {image: busybox}, b: *x, c: *x, d: *x}',
    );
    const deploy = (words: string, stdin?: string): Promise<Outcome> =>
      runTsctl(`stack deploy -d -c lite.yaml ${words}`, {
        env: manager.env,
        cwd: manager.directory,
        ...(stdin && { stdin, interactive: true }),
      });
    const asked =
      /warning: this creates a second stack named \w, with empty volumes.*stack lite;.*--service \w\nCreate/;
    assert.match((await deploy('a', '\n')).err, /note: this creates a stack named a;/);
    await deploy('');
    const written = manager.transactions.length;
    const refused = await deploy('b', '\n');
    assert.match(refused.err, asked);
    assert.notEqual(refused.code, 0);
    assert.equal(manager.transactions.length, written);
    for (const [words, stdin, isAsked] of [
      ['b', 'y\n', true],
      ['b', '\n', false],
      ['-p c', '\n', false],
    ] as const) {
      const { code, err } = await deploy(words, stdin);
      assert.deepEqual([code, asked.test(err)], [0, isAsked], err);
    }
    const { code, out, err } = await deploy('d');
    assert.equal(code, 0);
    assert.match(out, /d_a/);
    assert.match(err, /warning: this creates a second stack named d/);
  });
});
