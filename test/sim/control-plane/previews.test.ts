import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { toClusterSpec } from '../../../agent/engine-api/swarm/index.ts';
import { FakeEngine } from '../../../cli/testing/fake-engine.ts';
import { requirePreviewRights } from '../../../manager/api/rights/previews.ts';
import { isolationProblems } from '../../../manager/previews/isolation.ts';
import { certificateId } from '../../../proto/model/routes/certificates.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { optionsOf } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { attachCli, suggestion } from './cli-cluster.ts';
import { startDomainCluster, type DomainCluster } from './domain-cluster.ts';
import { Terminal } from './terminal.ts';

const stack = 'shop-pr-42';
const minuteMs = 60_000;

const shop = {
  services: {
    web: {
      image: 'web',
      ports: ['8080:8000'],
      environment: { MODE: '${MODE}' },
      networks: ['default', 'shared'],
      labels: { 'tallship.domain': 'shop.example.org', 'tallship.domain.redirect': 'www.example.org' },
    },
    db: { image: 'db', privileged: true, volumes: ['data:/data', 'files:/files'], networks: ['shared'] },
    mailer: { image: 'db', deploy: { mode: 'replicated-job', labels: { 'tallship.schedule': '0 3 * * *' } } },
  },
  volumes: { data: {}, files: { name: 'uploads' } },
  networks: { shared: { external: true } },
};

const setOwn = 'stack env set -p shop --preview pr-42 MODE=own';

interface Shop extends DomainCluster {
  readonly up: (flags: string) => Promise<string>;
  /** On all nodes. */
  readonly volumes: () => string[];
  /** All that the cluster has under the preview's name, except its last deployment. */
  readonly traces: () => string[];
}

async function startShop(t: TestContext): Promise<Shop> {
  const domains = await startDomainCluster(t);
  const { cluster, run } = domains;
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await cluster.store.update((tx) => {
    tx.create('NETWORK', { spec: { name: 'shared', driver: 'overlay' } });
    tx.put('STACK', { id: 'shop', variables: { MODE: 'stored' } });
  });
  const up = (flags: string): Promise<string> =>
    run(`stack deploy --no-resolve-image -c - ${flags}`, JSON.stringify(shop));
  assert.match(await up('shop'), /^0 /);
  const volumes = (): string[] => {
    const names: string[] = [];
    for (const host of cluster.agents)
      host.inAgent((agent) => void names.push(...agent.volumes.list().map(({ name }) => name)));
    return names.toSorted();
  };
  const kinds = ['SERVICE', 'NETWORK', 'SECRET', 'REVISION', 'STACK', 'VOLUME', 'CERTIFICATE'] as const;
  const traces = (): string[] => [
    ...kinds.filter((kind) => JSON.stringify(cluster.store.view().list(kind)).includes('pr-42')),
    ...volumes().filter((name) => name.startsWith(stack)),
  ];
  return { ...domains, up, volumes, traces };
}

/** The stacks whose variables expire, each with the days until then. */
function expiringIn({ store, clock }: Shop['cluster']): [string, number][] {
  return store
    .view()
    .lookup('STACK', 'expiring-variables')
    .map(({ id, variablesExpireAtMs = 0 }) => [
      id,
      Math.round((variablesExpireAtMs - clock.now()) / (24 * 60 * minuteMs)),
    ]);
}

/** Brings the expiry forward and waits for it, because simulating seven days takes too long. */
async function expireVariables({ store, clock }: Shop['cluster'], id: string): Promise<void> {
  await store.update((tx) => void tx.patch('STACK', id, { variablesExpireAtMs: Math.ceil(clock.now()) + 1000 }));
  await clock.advance(2000);
}

describe('a preview', { concurrency: true }, () => {
  it('is isolated, and no later command changes that unasked', async (t) => {
    const { cluster, run, up, service, volumes } = await startShop(t);
    const original = service('shop_web').specVersion;
    const first = await up('shop --preview pr-42');
    assert.match(first, /^0 .*scheduled job shop_mailer is left out.*password [\w-]{20} .*shop-pr-42\.example\.org/s);
    const networks = (name: string): string[] =>
      service(name).spec.task.networks.map(({ network }) => {
        const { spec } = cluster.store.view().get('NETWORK', network) ?? assert.fail();
        return `${spec.name} ${spec.internal}`;
      });
    const web = service(`${stack}_web`);
    assert.deepEqual(networks(`${stack}_web`).toSorted(), [`${stack}__shared true`, `${stack}_default true`]);
    assert.deepEqual([web.spec.ports, web.spec.task.container.env], [[], ['MODE=stored']]);
    const routes = optionsOf(web).domain?.routes.map(({ host, passwordSecret }) => `${host} ${passwordSecret}`);
    assert.deepEqual(routes, [`${stack}.example.org ${stack}__preview-password`]);
    assert.deepEqual(volumes(), [`${stack}__uploads`, `${stack}_data`, 'shop_data', 'uploads']);

    for (const [change, refusal] of [
      ['--publish-add 9000:80', 'published ports'],
      ['--network-add shared', 'network shared'],
      ['--mount-add type=volume,source=shop_data,target=/x', 'volume shop_data'],
      ['--mount-add type=bind,source=/srv/db,target=/x', "the host's /srv/db"],
      ['--label-rm tallship.domain.password', 'without a password'],
      ['--label-add tallship.domain=other.example.org', 'the domain other.example.org'],
      ['--label-rm tallship.backup', 'backups'],
      ['--label-rm com.docker.stack.namespace', 'cannot leave the preview'],
    ])
      assert.match(await run(`service update -d ${change} ${stack}_web`), new RegExp(`^[1-9].*${refusal}`, 's'));
    assert.match(await up(stack), /^[1-9].*is a preview; deploy it with `tsctl stack deploy shop --preview pr-42`/s);

    assert.match(await up('shop --preview pr-42 --allow-outbound --no-password'), /^0 /);
    assert.ok(networks(`${stack}_db`).includes(`${stack}__preview-outbound false`));
    assert.equal(optionsOf(service(`${stack}_web`)).domain?.routes[0]?.passwordSecret, undefined);
    assert.match(await up('shop --preview pr-42 -s web'), /^[1-9].*shop-pr-42_db .* outbound traffic/s);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    assert.match(await run(`stack rollback ${stack}`), /^[1-9].*outbound traffic without --allow-outbound/s);
    assert.equal(service('shop_web').specVersion, original);
  });

  it("keeps a route's own password and external secrets, and gets no autoscaling or host access", async (t) => {
    const { cluster, run, service } = await startShop(t);
    await cluster.store.update((tx) => {
      for (const name of ['logins', 'token']) tx.create('SECRET', { spec: { name, data: Buffer.from('ann:secret') } });
    });
    const labels = { 'tallship.domain': 'blog.example.org', 'tallship.domain.port': '8000' };
    const autoscale = { 'tallship.autoscale': 'min=1,max=3,rps=10' };
    const web = {
      image: 'web',
      secrets: ['token'],
      deploy: { labels: { ...labels, ...autoscale, 'tallship.domain.password': 'logins' } },
    };
    const file = JSON.stringify({
      services: { web },
      secrets: { token: { external: true }, logins: { external: true } },
    });
    assert.match(await run('stack deploy --no-resolve-image -c - blog --preview pr-1', file), /^0 /);
    const own = service('blog-pr-1_web');
    const { domain, autoscale: policy } = optionsOf(own);
    const secrets = own.spec.task.container.secrets.map(({ source }) => cluster.store.view().get('SECRET', source));
    assert.deepEqual(
      [domain?.routes[0]?.passwordSecret, policy, secrets[0]?.spec.name],
      ['logins', undefined, 'token'],
    );
    const { settings } = cluster.store.view().get('STACK', 'blog-pr-1')?.preview ?? assert.fail();
    const context = { view: cluster.store.view(), settings, networkOf: () => undefined };
    for (const [change, refusal] of [
      [{ devices: ['/dev/fuse'] }, /devices or privileged/],
      [{ privileged: true }, /devices or privileged/],
      [{ pidMode: 'host' }, /the host's namespaces/],
    ] as const) {
      const spec = decode('ServiceSpec', encode('ServiceSpec', own.spec));
      Object.assign(spec.task.container, change);
      assert.match(isolationProblems(spec, context).join(), refusal);
    }
  });

  it('keeps its password and data when it is deployed again, and expires later', async (t) => {
    const { cluster, run, up, volumes, traces } = await startShop(t);
    const first = await up('shop --preview pr-42 --ttl 1h -o json');
    const report = JSON.parse(first.slice(first.lastIndexOf('\n{\n')));
    assert.equal(first.split(report.preview.password).length, 2);
    assert.match(report.urls.join(), /^https?:\/\/shop-pr-42\.example\.org$/);
    const stored = (): string => String(cluster.store.view().byName('SECRET', `${stack}__preview-password`)?.spec.data);
    const before = volumes();
    const second = await up('shop --preview pr-42 --ttl 2d');
    assert.match(second, /^0 /);
    assert.doesNotMatch(second, /user preview, password/);
    assert.deepEqual([stored(), volumes()], [`preview:${report.preview.password}`, before]);
    const { expiresAtMs } = cluster.store.view().get('STACK', stack)?.preview ?? assert.fail();
    assert.ok(expiresAtMs > Date.parse(report.preview.expiresAt) + 46 * 60 * minuteMs);
    const time = new Date(expiresAtMs).toISOString().slice(0, 19);
    assert.match(await run('stack ls'), new RegExp(`${stack} +2 +shop +${time}Z`));
    assert.match(await run(`stack status ${stack}`), new RegExp(`preview of shop; expires ${time}Z`));
    assert.match(await run(`stack rm ${stack}`), /^0 .*removed volume shop-pr-42_data/s);
    assert.deepEqual([traces(), volumes()], [[], ['shop_data', 'uploads']]);
  });

  it('says what it clones and what it keeps, and refuses a source that it cannot start with', async (t) => {
    const { cluster, run, up, traces } = await startShop(t);
    assert.match(await up('shop --preview pr-42 --data-from shopp'), /^[1-9].*stack shopp: no such stack/s);
    const directory = await mkdtemp(join(tmpdir(), 'tallship-previews-'));
    t.after(() => rm(directory, { recursive: true }));
    await writeFile(join(directory, 'compose.yaml'), JSON.stringify({ services: { web: { build: '.' } } }));
    const built = await run(`stack deploy -c ${directory}/compose.yaml shop --preview pr-42 --data-from shopp`);
    assert.match(built, /^[1-9].*stack shopp: no such stack/s);
    assert.deepEqual(traces(), []);

    assert.match(await up('shop --preview pr-42'), /^0 /);
    const record = cluster.store.view().get('STACK', stack);
    const refused = await up('shop --preview pr-42 --data-from shop');
    assert.match(refused, /^[1-9].*did not start with the data of stack shop.*`tsctl stack rm shop-pr-42`/s);
    assert.deepEqual(cluster.store.view().get('STACK', stack), record);
    assert.match(await run(`stack rm ${stack}`), /^0 /);
    const first = await up('shop --preview pr-42 --data-from shop');
    assert.match(first, /^0 .*cloned volume shop_data/s);
    assert.match(first, /shop: cloning its data/);
    assert.doesNotMatch(first, /kept the existing/);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    const again = await up('shop --preview pr-42 --data-from shop');
    assert.match(again, /^0 .*kept the existing data of shop-pr-42.*`tsctl stack rm shop-pr-42`/s);
    assert.doesNotMatch(again, /cloning|cloned/);
  });

  it("gives a deployer with a grant for the original's data its variables, and names what it clones", async (t) => {
    const { cluster, service } = await startShop(t);
    const scope = { stacks: ['shop-pr-*'], grants: ['data:shop', 'image:db'] };
    const cli = await attachCli(cluster, {}, undefined, {}, { name: 'ci', role: 'deployer', scope });
    const db = { image: 'db', environment: ['MODE=${MODE:-test}'], volumes: ['data:/data'] };
    const up = async (flags: string, services: object = { db }): Promise<string> => {
      const line = `stack deploy --no-resolve-image -c - shop --preview ${flags}`;
      const { code, out, err } = await cli.tsctl(line, { services, volumes: { data: {} } });
      return `${code} ${err}${out}`;
    };
    try {
      assert.match(await up('pr-1'), /^0 /);
      assert.deepEqual(service('shop-pr-1_db').spec.task.container.env, ['MODE=stored']);
      const refused = await up('pr-1 --data-from shop', { db: { build: '.' } });
      assert.match(refused, /^[1-9].*did not start with the data of stack shop,/s);
      const cloned = await up('pr-2 --data-from shop');
      assert.match(cloned, /^0 .*volume uploads is not cloned.*cloned volume shop_data as shop-pr-2_data/s);
    } finally {
      await cli.stop();
    }
  });

  it('says how to set a new password, and keeps that one', async (t) => {
    const { cluster, run, up, service } = await startShop(t);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    const [, rotate = assert.fail()] = /`tsctl (secret rotate \S+)`/.exec(await up('shop --preview pr-42')) ?? [];
    assert.match(await run(rotate, 'preview:correct-horse'), /^0 /);
    const output = await up('shop --preview pr-42');
    assert.match(output, /^0 /);
    assert.doesNotMatch(output, /user preview|was rotated/);
    const name = optionsOf(service(`${stack}_web`)).domain?.routes[0]?.passwordSecret ?? assert.fail();
    assert.equal(String(cluster.store.view().byName('SECRET', name)?.spec.data), 'preview:correct-horse');
  });

  it('is removed on expiry by another leader, also from a node that was down', async (t) => {
    const { cluster, run, up, service, volumes, traces } = await startShop(t);
    assert.match(await up('shop --preview pr-42 --ttl 8m'), /^0 /);
    await cluster.store.update((tx) => tx.put('CERTIFICATE', { id: certificateId('acme', `${stack}.example.org`) }));
    const [{ nodeId } = assert.fail()] = cluster.tasks(service(`${stack}_db`).id);
    const host = cluster.agents.find((one) => one.nodeId === nodeId) ?? assert.fail();
    host.powerOff();
    await cluster.abdicate();
    cluster.lead();
    await cluster.clock.advance(9 * minuteMs);
    assert.deepEqual(cluster.store.view().lookup('SERVICE', 'stack', stack), []);
    assert.match(await up('shop --preview pr-42'), /^[1-9].*is being removed/s);
    assert.match(await run(setOwn), /^0 /);
    assert.match(await run(`stack rm ${stack}`), /^[1-9].*is down; the removal finishes by itself/s);
    host.powerOn();
    await cluster.clock.advance(minuteMs);
    assert.deepEqual(expiringIn(cluster), [[stack, 7]]);
    await expireVariables(cluster, stack);
    assert.deepEqual([traces(), volumes()], [[], ['shop_data', 'uploads']]);
  });

  it('says until when its variables stay, and how to delete them now', async (t) => {
    const { cluster, run, up, traces } = await startShop(t);
    assert.match(await run(`${setOwn} OTHER=1`), /^0 /);
    assert.match(await run('stack env set -p shop --preview pr-42 --for web.env TOKEN=1'), /^0 /);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    const output = await run(`stack rm ${stack}`);
    const time = new Date(cluster.store.view().get('STACK', stack)?.variablesExpireAtMs ?? 0).toISOString();
    assert.match(output, new RegExp(`^0 .*variables stay for its next deploy until ${time.slice(0, 19)}Z`, 's'));
    assert.match(await run(`stack env set -p shop --preview pr-42 EXTRA=1`), /^0 /);
    assert.match(await run(`stack env unset -p ${stack} EXTRA`), /^0 /);
    assert.deepEqual(expiringIn(cluster), [[stack, 7]]);
    assert.match(await run(suggestion(output, 'stack env unset')), /^0 /);
    assert.deepEqual(traces(), []);
  });

  it('keeps its variables, and names no time, while an upgrade is unfinished', async (t) => {
    const { cluster, run, up } = await startShop(t);
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
    assert.match(await run(setOwn), /^0 /);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    assert.match(await run(`stack rm ${stack}`), /^0 (?!.*until)/s);
    const { variables } = cluster.store.view().get('STACK', stack) ?? assert.fail();
    assert.deepEqual([variables['MODE'], expiringIn(cluster)], ['own', []]);
  });

  it('that is never created loses its variables, and no other stack does', async (t) => {
    const { cluster, run, up, traces } = await startShop(t);
    const flags = ['shop --preview pr-42', 'shop --preview live', 'shop-next', 'shop-both', 'shop --preview both'];
    for (const one of flags) assert.match(await run(`stack env set -p ${one} MODE=own`), /^0 /);
    assert.match(await up('shop --preview pr-42 --data-from shopp'), /^[1-9]/);
    assert.match(await up('shop --preview live'), /^0 /);
    assert.deepEqual(expiringIn(cluster), [[stack, 7]]);
    assert.deepEqual(traces(), ['STACK']);
    await expireVariables(cluster, stack);
    assert.match(await run('stack env set -p shop --preview taken MODE=own'), /^0 /);
    assert.match(
      await run(
        'service create -d --no-resolve-image -l com.docker.stack.namespace=shop-taken --name shop-taken_db db',
      ),
      /^0 /,
    );
    await expireVariables(cluster, 'shop-taken');
    const owners = cluster.store
      .view()
      .list('STACK')
      .filter(({ variables }) => variables['MODE'] === 'own');
    assert.deepEqual(
      [traces(), owners.map(({ id }) => id).toSorted()],
      [[], ['shop-both', 'shop-live', 'shop-next', 'shop-taken']],
    );
  });

  it('is removed like an ordinary stack in a restored cluster, and never expires there', async (t) => {
    const { cluster, run, up, volumes, traces } = await startShop(t);
    assert.match(await up('shop --preview pr-42 --ttl 8m'), /^0 /);
    assert.match(await run(setOwn), /^0 /);
    const before = volumes();
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { epoch: 7 }));
    await cluster.clock.advance(9 * minuteMs);
    assert.deepEqual(volumes(), before);
    assert.match(await run('stack ls'), new RegExp(`${stack} +2 +shop +never`));
    assert.match(await up('shop --preview pr-42 --ttl 2m'), /^[1-9] .*`tsctl stack rm --volumes shop-pr-42`/s);
    assert.match(await run(`stack rm ${stack}`), /^0 /);
    assert.deepEqual(expiringIn(cluster), [[stack, 7]]);
    await expireVariables(cluster, stack);
    await cluster.clock.advance(3 * minuteMs);
    assert.deepEqual(volumes(), before);
    assert.match(await run(`stack rm --volumes ${stack}`), /^0 /);
    assert.match(await up('shop --preview pr-42 --ttl 2m'), /^0 /);
    await cluster.clock.advance(3 * minuteMs);
    assert.deepEqual(traces(), []);
  });

  it("takes its built images with it, and leaves what another stack's service uses", async (t) => {
    const { cluster, run, up, volumes } = await startShop(t);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    const [{ images } = assert.fail()] = cluster.agents;
    for (const name of ['shop-web', `${stack}-web`, `${stack}-db`]) images.add(name);
    const other = { services: { db: { image: `${stack}-db`, volumes: ['data:/data'] } } };
    const file = JSON.stringify({ ...other, volumes: { data: { name: `${stack}_data`, external: true } } });
    assert.match(await run('stack deploy --no-resolve-image -c - other', file), /^0 /);
    assert.match(await run(`stack rm ${stack}`), /^0 .*not deleting volume shop-pr-42_data.*other_db uses it/s);
    assert.deepEqual([...images].filter((name) => name.startsWith('shop')).toSorted(), [`${stack}-db`, 'shop-web']);
    assert.deepEqual(volumes(), [`${stack}_data`, 'shop_data', 'uploads']);
  });

  it("leaves an unused image that has another stack's name", async (t) => {
    const { cluster, run, up } = await startShop(t);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    const [{ images } = assert.fail()] = cluster.agents;
    for (const name of [`${stack}-web`, `${stack}-db`]) images.add(name);
    const file = JSON.stringify({ services: { app: { image: 'web' } } });
    assert.match(await run(`stack deploy --no-resolve-image -c - ${stack}-web`, file), /^0 /);
    assert.match(await run(`stack rm ${stack}`), /^0 /);
    assert.deepEqual(
      [...images].filter((name) => name.startsWith(stack)),
      [`${stack}-web`],
    );
  });

  it('takes a password from a secret and variables of its own, and leaves the secret behind', async (t) => {
    const { cluster, run, up, service, traces } = await startShop(t);
    assert.match(await up('shop --preview pr-42 --password-secret team'), /^[1-9].*team/s);
    assert.match(await run('secret create team -', 'ann:correct-horse'), /^0 /);
    assert.match(await run(`stack env set -p ${stack} MODE=own`), /^0 /);
    const output = await up('shop --preview pr-42 --password-secret team');
    assert.match(output, /^0 /);
    assert.doesNotMatch(output + (await up('shop --preview pr-42')), /user preview|correct-horse/);
    assert.equal(optionsOf(service(`${stack}_web`)).domain?.routes[0]?.passwordSecret, 'team');
    assert.match(await up('shop'), /^0 /);
    const env = [`${stack}_web`, 'shop_web'].flatMap((name) => service(name).spec.task.container.env);
    assert.deepEqual(env, ['MODE=own', 'MODE=stored']);
    assert.match(await run(`stack rm ${stack}`), /^0 /);
    assert.match(await up('shop --preview pr-42 --password-secret team'), /^0 /);
    assert.deepEqual(service(`${stack}_web`).spec.task.container.env, ['MODE=own']);
    assert.deepEqual(expiringIn(cluster), []);
    for (const line of [`stack rm ${stack}`, `stack env unset -p ${stack} MODE`]) assert.match(await run(line), /^0 /);
    const secrets = cluster.store.view().list('SECRET');
    assert.deepEqual([traces(), secrets.map(({ spec }) => spec.name)], [[], ['team']]);
  });

  it('runs a one-off command on its own data and networks', async (t) => {
    const { cluster, run, up, traces } = await startShop(t);
    const directory = await mkdtemp(join(tmpdir(), 'tallship-previews-'));
    t.after(() => rm(directory, { recursive: true }));
    const web = { ...shop.services.web, depends_on: ['db'], volumes: ['data:/data'] };
    await writeFile(join(directory, 'compose.yaml'), JSON.stringify({ ...shop, services: { ...shop.services, web } }));
    const runWeb = (flags = ''): Promise<string> =>
      run(`stack run -d -p ${stack} -c ${directory}/compose.yaml ${flags}web true`);
    assert.match(await up('shop --preview pr-42'), /^0 /);
    assert.match(await runWeb(), /^0 /);
    const view = cluster.store.view();
    const [{ spec: { task } } = assert.fail()] = view.lookup('SERVICE', 'one-off');
    assert.deepEqual(
      [
        task.container.mounts.map(({ source }) => source),
        task.networks.map(({ network }) => view.get('NETWORK', network)?.spec.internal),
      ],
      [[`${stack}_data`], [true, true]],
    );
    assert.match(await runWeb('-v shop_data:/x '), /^[1-9].*volume shop_data, which is not its own/s);
    assert.match(await run(`stack stop -p ${stack} db`), /^0 /);
    assert.match(await runWeb(), /^[1-9].*not up: shop-pr-42_db; deploy the preview again/s);
    assert.match(await run(`stack rm ${stack}`), /^0 /);
    assert.deepEqual(traces(), []);
  });

  it('takes over nothing that exists, and is limited in number', async (t) => {
    const { cluster, run, up, deploy } = await startShop(t);
    assert.match(await deploy('shop-old', { app: { image: 'db' } }), /^0 /);
    assert.match(await up('shop --preview old'), /^[1-9].*stack shop-old exists and is not a preview/s);
    const byHand = { name: `${stack}_data`, labels: {}, driver: 'local', driverOptions: {} };
    cluster.agents[0]?.inAgent(({ volumes }) => volumes.ensure(byHand));
    await run('stack ls');
    await cluster.clock.advance(5000);
    assert.match(await up('shop --preview pr-42'), /^[1-9].*volume shop-pr-42_data, which is not its own/s);
    assert.match(await up('shop --ttl 1d'), /^[1-9].*--ttl needs --preview/);
    assert.match(await up('shop --preview one --ttl 3'), /^[1-9].*such as 30m, 12h or 3d/);
    assert.match(await up('shop --preview PR/1'), /^[1-9].*invalid preview name/);
    const agent = new FakeEngine({
      'GET /swarm': { Version: { Index: 1 }, Spec: {} },
      'POST /swarm/update': {},
    });
    const terminal = new Terminal(cluster.leader, {});
    terminal.serveEngine(agent);
    await terminal.run('cluster update --max-previews 1', { env: { TALLSHIP_MANAGER_SOCKET: '/none' } });
    await terminal.close();
    const body: unknown = JSON.parse(String(agent.received('POST /swarm/update')?.body));
    await cluster.store.update((tx) => {
      const { spec } = tx.view.cluster() ?? assert.fail();
      tx.patch('CLUSTER', 'c', {
        spec: { ...spec, previewsMax: toClusterSpec(body, spec).previewsMax ?? assert.fail() },
      });
    });
    assert.match(await up('shop --preview one'), /^0 /);
    assert.match(await up('shop --preview two'), /^[1-9].*allows 1 previews.*--max-previews/s);
    assert.match(await up('shop --preview one'), /^0 /);

    const desired = decode(
      'DesiredStack',
      encode('DesiredStack', { dataFrom: 'bank', preview: { original: 'shop', name: 'one', ttlMs: 1 }, prune: true }),
    );
    const check = (stacks: string[], grants: string[]): void => {
      const scope = { stacks, grants, domains: [] };
      const credential = { ...decode('ClientCredential', encode('ClientCredential', { name: 'ci' })), scope };
      requirePreviewRights(cluster.store.view(), credential, 'shop-one', desired);
    };
    assert.throws(() => check(['shop*'], []), /cannot clone the data of stack bank.*--grant data:bank/);
    check(['shop*'], ['data:bank']);
    check(['shop*', 'bank'], []);
  });
});
