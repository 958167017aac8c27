/** Causes refusals and incidents that involve a neighbour, and looks for its names in everything that a limited credential receives. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { createControl } from '../../../manager/api/index.ts';
import { createIngress } from '../../../manager/api/routes/ingress.ts';
import type { OpenTunnel } from '../../../manager/api/tunnel.ts';
import type { Render } from '../../../manager/health/index.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { asHolder } from '../../../manager/testing/guarded.ts';
import { noLogs } from '../../../manager/testing/no-logs.ts';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { decode, encode, type CallContext } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';
import { stateDirectory } from './disk.ts';
import { raft } from './stack.ts';

const grants = [
  'network:shared',
  'volume:common',
  'port:8080',
  'key:networks.ipam.config',
  'key:networks.ipv4_address',
];
const ci = { name: 'ci', role: 'deployer', scope: { stacks: ['shop'], domains: ['*.test'], grants } };
const unused = (): never => assert.fail('the simulated cluster has no hooks or metrics');
const domain = (host: string): object => ({
  'tallship.domain': host,
  'tallship.domain.port': '80',
  'tallship.domain.https': 'off',
});

/** No program of a host listens on a port. */
const openTunnel: OpenTunnel = async () => ({
  write: async () => undefined,
  close: () => undefined,
  async *[Symbol.asyncIterator]() {
    yield { data: encode('HostReport', {}), end: true, error: '' };
  },
});

async function start(t: TestContext) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
  const { store, clock } = cluster;
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  await cluster.abdicate();
  cluster.lead();
  await clock.advance(5000);
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  const notified = await Notified.start(t, store, clock, cluster);
  const status = { serving: true, error: '', refused: {} };
  for (const { nodeId } of cluster.agents) notified.reportProxy(nodeId, status);
  const proxies = () => cluster.agents.map(({ nodeId }) => ({ nodeId, connected: true, current: true, status }));
  const healthList = (render?: Render) => notified.detector.list('', render);
  const leader = { ...raft, linearizableRead: async () => undefined };
  const services = {
    Control: createControl({ store, raft: leader, openTunnel, readLogs: noLogs, readMetrics: unused }),
    Ingress: createIngress({ store, openTunnel, proxies, dnsHook: { check: unused }, healthList }),
    Notifications: notificationsService(store, () => notified.detector),
  };
  const [root, cli] = [await attachCli(cluster, services), await attachCli(cluster, services, undefined, {}, ci)];
  t.after(() => Promise.all([root.stop(), cli.stop()]).then(() => cluster.stop()));
  const limited = await asHolder(services, store, ci);
  const context = { signal: t.signal } as CallContext;

  const admin = async (line: string, file?: object): Promise<void> => {
    const { code, err } = await root.tsctl(line, file);
    assert.equal(code, 0, `${line}: ${err}`);
  };
  const deployer = async (line: string, file?: object): Promise<string> => {
    const { out, err } = await cli.tsctl(line, file);
    return out + err;
  };
  /** All answers about the stack `shop`, one on each line. */
  const readAll = async (): Promise<string> => {
    const { Control, Ingress, Notifications } = limited;
    const kinds = ['SERVICE', 'TASK', 'NETWORK', 'NODE'] as const;
    const answers = await Promise.all([
      ...kinds.map((kind) => Control.List(decode('ListRequest', encode('ListRequest', { kind })), context)),
      ...['', 'shop'].map((stack) => Notifications.ListProblems({ stack }, context)),
      Ingress.GetIngress({}, context),
      Control.ListVolumes({ serviceIds: [] }, context),
      Control.ListData({ serviceIds: [] }, context),
      Control.ListShortfalls({}, context),
      Control.ListStackRevisions({ stack: 'shop' }, context),
      Control.PlanRemoval({ stack: 'shop', externalVolumes: [] }, context),
      Array.fromAsync(Control.WatchDeployment({ stack: 'shop', number: 0 }, context)),
    ]);
    return answers.map((one) => JSON.stringify(one)).join('\n');
  };
  /** Repeats a node's report for two minutes. */
  const report = async (fields: NodeReportInput): Promise<void> => {
    for (let count = 0; count < 24; count += 1) {
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'n1', ...fields })));
      await clock.advance(5000);
    }
  };
  await admin('network create -d overlay --subnet 10.70.0.0/24 shared');
  await admin('network create -d overlay --subnet 10.80.0.0/24 backbone');
  /** The plan for the data of the stack's present specs. */
  const planVolumes = async (): Promise<string> => {
    const services = store
      .view()
      .lookup('SERVICE', 'stack', 'shop')
      .map(({ spec }) => spec);
    return JSON.stringify(await limited.Control.PlanVolumes({ stack: 'shop', services, dryRun: true }, context));
  };
  return { cluster, notified, admin, deployer, readAll, planVolumes, report };
}

type Site = Awaited<ReturnType<typeof start>>;

function project(services: object, more: object = {}): object {
  return {
    services,
    networks: { shared: { external: true } },
    volumes: { common: { external: true }, data: {} },
    ...more,
  };
}

const deploy = 'stack deploy --no-resolve-image -c -';
const web = { image: 'web', networks: ['shared'], deploy: { labels: domain('shop.test') } };

interface Neighbour {
  readonly name: string;
  /** Creates the service from its flags or from the equivalent keys of a Compose file. */
  readonly create: (site: Site, flags: string, keys: object, more?: object) => Promise<void>;
}

const neighbours: readonly Neighbour[] = [
  {
    name: 'blog_db',
    create: ({ admin }, _, keys, more) => admin(`${deploy} blog`, project({ db: { image: 'db', ...keys } }, more)),
  },
  { name: 'redis', create: ({ admin }, flags) => admin(`service create --no-resolve-image --name redis ${flags} db`) },
];
const foreign = /blog|redis|backbone/;

for (const { name, create } of neighbours) {
  test(`refusals do not name ${name}, or the network of an admin`, async (t) => {
    const site = await start(t);
    const expect = async (line: string, expected: RegExp, file?: object): Promise<void> => {
      const said = await site.deployer(line, file);
      assert.match(said, expected, line);
      assert.doesNotMatch(`${said}\n${await site.readAll()}`, foreign, line);
    };
    const change = (keys: object, expected: RegExp, more?: object): Promise<void> =>
      expect(`${deploy} shop`, expected, project({ web: { ...web, volumes: ['data:/data'], ...keys } }, more));
    const page = { configs: { page: { content: 'hello' } } };
    await change({ networks: ['shared', 'default'], configs: ['page'] }, /1\/1 running/, page);
    await expect('config create shop_motd -', /^id/);
    const labels = Object.entries(domain('news.test')).map(([key, value]) => `-l ${key}=${value}`);
    await create(
      site,
      [
        `--network shared --network shop_default --config shop_motd -p 8080:80 ${labels.join(' ')}`,
        '--mount src=common,dst=/c,volume-label=tallship.access=single-writer --mount src=shop_data,dst=/d',
      ].join(' '),
      {
        networks: ['shared', 'shop_default'],
        configs: ['shop_motd'],
        ports: ['8080:80'],
        volumes: ['common:/c', 'shop_data:/d'],
        deploy: { labels: domain('news.test') },
      },
      {
        networks: { shared: { external: true }, shop_default: { external: true } },
        configs: { shop_motd: { external: true } },
        volumes: {
          common: { name: 'common', labels: { 'tallship.access': 'single-writer' } },
          shop_data: { external: true },
        },
      },
    );

    await change({ ports: ['8080:80'] }, /port 8080\/tcp is already published by service \(hidden\)/);
    await change({ deploy: { labels: domain('news.test') } }, /domain news\.test belongs to \w+ \(hidden\)/);
    await change({ volumes: ['common:/c'] }, /service \(hidden\) already writes to it/);
    const networks = { own: { ipam: { config: [{ subnet: '10.80.0.0/24' }] } } };
    await change({ networks: ['own'] }, /overlaps .* of network \(hidden\)/, { networks });
    await expect('config rm shop_motd', /config shop_motd is used by \(hidden\);/);
    await expect(
      'network rm shop_default',
      /network shop_default is used by \(hidden\), shop_web;|by shop_web, \(hidden\);/,
    );
    assert.match(await site.readAll(), /service \(hidden\) uses it/);
    await expect('stack rm shop', /stack \(hidden\) uses it|network shop_default is used by \(hidden\);/);
  });

  test(`incidents do not name ${name}, although an admin sees it`, async (t) => {
    const site = await start(t);
    const { admin, deployer, report, cluster, notified } = site;
    /** `sentence` has `NAME` in place of the neighbour's name. */
    const expect = async (...sentences: string[]): Promise<void> => {
      const [whole, limited] = [JSON.stringify(notified.problems()), await site.readAll()];
      for (const sentence of sentences) {
        assert.ok(whole.includes(sentence.replace('NAME', name)), `${sentence} in ${whole}`);
        assert.ok(limited.includes(sentence.replace('NAME', '(hidden)')), `${sentence} in ${limited}`);
      }
      assert.doesNotMatch(`${limited}\n${await deployer('status')}\n${await deployer('stack status shop')}`, foreign);
    };
    await create(site, '--network shared', { networks: ['shared'] });
    await deployer(`${deploy} shop`, project({ web }));
    const source = { service: 'shop_web' };
    const destination = { kind: 'container', name: `${name}.1.x`, service: name, nodeId: 'n1' };
    const call = { source, destination, protocol: 'tcp', port: 6379, connections: 5, bytesReceived: 800 };
    const refused = { ...call, refused: 5, bytesReceived: 0 };
    await report({ flows: [call] });

    await report({ flows: [refused] });
    await expect('service shop_web cannot connect to NAME:6379', 'tsctl network trace shop_web NAME:6379');
    assert.match(await deployer('status'), /an admin can run[^]*run: tsctl service logs --tail 50 shop_web/);
    await report({
      flows: [refused, { ...call, connections: 0, denial: { rule: `allow-from of ${name}`, attempts: 5 } }],
    });
    await expect('its connections are denied by allow-from of NAME');

    await report({ flows: [call] });
    await admin(name === 'redis' ? 'service scale redis=0' : 'stack stop -p blog');
    cluster.fate = () => 'FAILED';
    await deployer('service update -d --force shop_web');
    await report({ flows: [refused], dnsFailures: [{ source, name, code: 'NXDOMAIN', count: 5 }] });
    await expect('cannot look up NAME', 'NAME is stopped', 'it needs NAME, which is stopped');

    await admin(`service rm ${name}`);
    await report({ flows: [refused] });
    await expect('service shop_web cannot connect to NAME:6379');
  });

  test(`the loss of a node with shared data does not name ${name}`, async (t) => {
    const site = await start(t);
    const { deployer, cluster } = site;
    const flags = '--mount src=common,dst=/c';
    await create(site, flags, { volumes: ['common:/c'] }, { volumes: { common: { name: 'common' } } });
    await deployer(`${deploy} shop`, project({ web: { ...web, volumes: ['common:/c', 'data:/data'] } }));
    const { ownerNodeId } = cluster.store.view().get('VOLUME', 'common') ?? assert.fail();
    cluster.agents.find(({ nodeId }) => nodeId === ownerNodeId)?.powerOff();
    await cluster.clock.advance(120_000);
    const received = `${await site.readAll()}\n${await deployer('status')}`;
    assert.match(received, /volume \w+ is on node\d, which is down/);
    assert.doesNotMatch(received, foreign);
  });

  test(`the entry that quotes an error without mentions does not name ${name}`, async (t) => {
    const site = await start(t);
    const { deployer, cluster } = site;
    await deployer(`${deploy} shop`, project({ web }));
    await create(site, '-p 8080:80', { ports: ['8080:80'] });
    // An earlier release stored only this sentence if the port was taken after the deploy had been accepted.
    const error = {
      code: 'invalid',
      message: `port 8080/tcp is already published by service ${name}`,
      taskId: '',
      serviceName: '',
    };
    const { id, status: stored } = cluster.store.view().lookup('DEPLOYMENT', 'stack', 'shop').at(-1) ?? assert.fail();
    await cluster.store.update(
      (tx) =>
        void tx.patch('DEPLOYMENT', id, {
          status: { ...stored, state: 'DEPLOYMENT_FAILED', phase: 'PHASE_FAILED', error },
        }),
    );
    await cluster.clock.advance(120_000);
    const status = await deployer('status');
    assert.match(status, /port 8080\/tcp is already published by service \(hidden\)/);
    assert.doesNotMatch(`${status}\n${await site.readAll()}`, foreign);
  });

  test(`the plans for a shared volume do not name ${name}`, async (t) => {
    const site = await start(t);
    const { deployer } = site;
    const spread = (labels: object): object =>
      project({ web: { image: 'web', volumes: ['common:/c'], deploy: { replicas: 2, labels } } });
    await site.admin(`${deploy} shop`, {
      ...spread({ 'tallship.access': '/c=shared' }),
      volumes: { common: { name: 'common' } },
    });
    await create(site, '--mount src=common,dst=/c', { volumes: ['common:/c'] });
    const answers = [
      await deployer(`${deploy} shop`, spread({})),
      await deployer('service update -d --env-add A=1 shop_web'),
      await site.planVolumes(),
    ];
    for (const received of answers) {
      assert.doesNotMatch(received, foreign);
      assert.match(received, /volume common has separate copies on .*\(hidden\)/);
    }
  });

  test(`the data that a stack has left does not name ${name}, which has mounted it`, async (t) => {
    const site = await start(t);
    const { admin, deployer, cluster } = site;
    const database = (key: string, volume: string): object => ({
      services: { [key]: { image: 'postgres', volumes: [`${volume}:/var/lib/postgresql/data`] } },
      volumes: { [volume]: {} },
    });
    await deployer(`${deploy} shop`, database('db', 'data'));
    const { ownerNodeId } = cluster.store.view().get('VOLUME', 'shop_data') ?? assert.fail();
    const { machine } = cluster.agents.find(({ nodeId }) => nodeId === ownerNodeId) ?? assert.fail();
    machine.disk.put(`${stateDirectory}/volumes/shop_data/_data/PG_VERSION`, '17');
    await cluster.clock.advance(20_000);
    const volumes = { shop_data: { external: true } };
    await create(site, '--mount src=shop_data,dst=/d,readonly', { volumes: ['shop_data:/d:ro'] }, { volumes });
    await admin(`service rm ${name} shop_db`);
    await cluster.clock.advance(60_000);
    const [refusal, stored] = [await deployer(`${deploy} shop`, database('pg', 'other')), await site.readAll()];
    assert.match(refusal, /shop_pg would run without the database of \(hidden\)[^]* -o \(hidden\)/);
    assert.match(stored, /no longer mounted by .*\(hidden\)/);
    assert.doesNotMatch(`${refusal}\n${stored}`, foreign);
  });
}

test("a deploy that cannot prune a network does not name the admin's service that uses it", async (t) => {
  const { admin, deployer, readAll, cluster } = await start(t);
  await deployer(`${deploy} shop`, project({ web: { ...web, networks: ['shared', 'default'] } }));
  const join = (): Promise<void> =>
    admin('service create -d --no-resolve-image --name redis --network shop_default db');
  await join();
  const refusal = await deployer(`${deploy} --prune shop`, project({ web }));
  await admin('service rm redis');
  // The error is stored if the service joins the network after the deploy was accepted.
  await deployer(`${deploy} --prune --detach shop`, project({ web }));
  await join();
  await cluster.clock.advance(120_000);
  const stored = [await deployer('status'), await readAll()];
  for (const received of [refusal, ...stored]) {
    assert.match(received, /network shop_default is used by \(hidden\)/);
    assert.doesNotMatch(received, foreign);
  }
});
