/** Makes each change of a table in every way that can make it, and expects the same verdict. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { Exchange } from '../../../agent/engine-api/http/exchange.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { accessLabel } from '../../../proto/model/data/data-access.ts';
import { copiesLabel } from '../../../proto/model/data/replication-options.ts';
import type { Service } from '../../../proto/model/index.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { clockOf } from '../machine/clock.ts';
import { startCliCluster, type CliCluster } from './cli-cluster.ts';

// After `cluster.ts` has put the simulated machine in place.
const { Cluster } = await import('../../../agent/engine-api/swarm/cluster.ts');
const { serviceRoutes } = await import('../../../agent/engine-api/swarm/service-routes.ts');
const { scaleStep } = await import('../../../cli/commands/dashboard-actions/plans.ts');

interface Result {
  readonly isAccepted: boolean;
  readonly text: string;
}

/** The stack `s`, with the services `app` and `other`. The default subnet has five addresses. */
interface Setup {
  readonly app?: object;
  readonly labels?: object;
  readonly replicas?: number;
  readonly other?: object;
  readonly ipam?: object;
  /** Changes the stored spec of `app` without a check, as an earlier release could have. */
  readonly stored?: (spec: ServiceSpec) => ServiceSpec;
}

class Site {
  readonly cli: CliCluster;
  readonly #setup: Setup;

  constructor(cli: CliCluster, setup: Setup) {
    [this.cli, this.#setup] = [cli, setup];
  }

  static async start(t: TestContext, setup: Setup, version = formatVersion): Promise<Site> {
    const site = new Site(await startCliCluster(version), setup);
    t.after(site.cli.stop);
    await site.accept(site.deploy(setup.replicas ?? 1));
    await site.pass();
    const { id, spec } = site.service();
    const stored = setup.stored?.(spec);
    if (stored) await site.cli.cluster.store.update((tx) => void tx.patch('SERVICE', id, { spec: stored }));
    return site;
  }

  service(name = 's_app'): Service {
    return this.cli.cluster.store.view().byName('SERVICE', name) ?? assert.fail(`no service ${name}`);
  }

  counts(): number[] {
    return ['s_app', 's_other'].map((name) => this.service(name).spec.replicas);
  }

  pass(): Promise<void> {
    return this.cli.cluster.clock.advance(5000);
  }

  async run(line: string, file?: object): Promise<Result> {
    const { code, out, err } = await this.cli.tsctl(line, file);
    return { isAccepted: code === 0, text: err + out };
  }

  async accept(pending: Promise<Result>): Promise<string> {
    const { isAccepted, text } = await pending;
    assert.ok(isAccepted, text);
    return text;
  }

  deploy(replicas: number): Promise<Result> {
    const { app, labels, other, ipam = { subnet: '10.77.0.0/29' } } = this.#setup;
    return this.run('stack deploy --detach --no-resolve-image -c - s', {
      services: { app: { image: 'app', ...app, deploy: { replicas, labels } }, other: { image: 'other', ...other } },
      networks: { default: { ipam: { config: [ipam] } } },
      volumes: { data: {} },
    });
  }

  /** Reads and updates the service through the agent's routes, as `docker service scale` does. */
  async scaleWithDocker(replicas: number): Promise<Result> {
    const { machine } = this.cli.cluster.leader;
    const process = machine.start('docker-api');
    const member = { nodeId: 'node1', clusterId: 'c', role: 'manager', advertiseAddress: '', managers: [] } as const;
    const managerSocket = join(this.cli.directory, 'manager.sock');
    const scale = async (): Promise<Result> => {
      const cluster = new Cluster({ member: () => member, clock: clockOf(process), managerSocket });
      const call = async (pattern: string, method: string, version = 0, body?: object): Promise<string> => {
        let response = '';
        const exchange = {
          parameter: () => 's_app',
          text: (key: string) => (key === 'version' ? String(version) : ''),
          flag: () => false,
          header: () => '',
          json: async () => body,
          send: (_: number, value: object) => (response = JSON.stringify(value)),
          sendJson: (_: number, text: string) => (response = text),
        };
        const route = serviceRoutes(cluster).find((one) => one.pattern === pattern && one.method === method);
        await (route ?? assert.fail(pattern)).handler(exchange as unknown as Exchange);
        return response;
      };
      try {
        const shown = JSON.parse(await call('/services/{id}', 'GET')) as { Spec: object; Version: { Index: number } };
        const body = { ...shown.Spec, Mode: { Replicated: { Replicas: replicas } } };
        return { isAccepted: true, text: await call('/services/{id}/update', 'POST', shown.Version.Index, body) };
      } catch (error) {
        return { isAccepted: false, text: toAppError(error).message };
      } finally {
        cluster.close();
      }
    };
    return machine.world.runUntil(process.run(scale)).finally(() => process.end());
  }
}

const ways: Readonly<Record<string, (site: Site, replicas: number) => Promise<Result>>> = {
  'service scale': (site, replicas) => site.run(`service scale --detach s_app=${replicas}`),
  'service update': (site, replicas) => site.run(`service update --detach --replicas ${replicas} s_app`),
  dashboard: (site, replicas) => site.run(scaleStep(site.service(), replicas).args.join(' ')),
  'Docker API': (site, replicas) => site.scaleWithDocker(replicas),
  deploy: (site, replicas) => site.deploy(replicas),
};

interface Row extends Setup {
  readonly to: number;
  /** A shortage is refused by a deploy, and is a warning elsewhere. */
  readonly verdict: 'accepted' | 'shortage' | 'refused';
  readonly message?: RegExp;
}

const fixed = { networks: { default: { ipv4_address: '10.77.0.6' } } };
const database = { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] };
const wide = { subnet: '10.77.0.0/24' };

function withAddress(spec: ServiceSpec): ServiceSpec {
  const networks = spec.task.networks.map((one) => ({ ...one, ipv4: '10.77.0.200' }));
  return { ...spec, task: { ...spec.task, networks } };
}

function withTinyLimit(spec: ServiceSpec): ServiceSpec {
  return { ...spec, task: { ...spec.task, limits: { ...spec.task.limits, memoryBytes: 1000 } } };
}

const rows: Readonly<Record<string, Row>> = {
  'as many replicas as fit': { to: 2, verdict: 'accepted' },
  'more replicas than the subnet can ever hold': {
    to: 5,
    verdict: 'refused',
    message: /network s_default needs 8 addresses .* has 5 in 10\.77\.0\.0\/29, so service s_app has room for 2 of/,
  },
  'more replicas than ip_range can ever hold': {
    ipam: { ...wide, ip_range: '10.77.0.8/29' },
    to: 8,
    verdict: 'refused',
    message: /needs 11 addresses .* has 8 in the ip_range 10\.77\.0\.8\/29/,
  },
  'replicas whose addresses another service holds': { to: 3, verdict: 'shortage', message: /needs 6 addresses/ },
  'two replicas with one fixed address': { app: fixed, to: 2, verdict: 'refused', message: /single-replica/ },
  'a replica whose fixed address another service has taken': {
    app: fixed,
    other: fixed,
    replicas: 0,
    to: 1,
    verdict: 'shortage',
    message: /address 10\.77\.0\.6 of network s_default is used by service s_other/,
  },
  'a second server on a database': { app: database, to: 2, verdict: 'refused', message: /second server/ },
  'more members than nodes': {
    labels: { 'tallship.member-of': 'etcd' },
    ipam: wide,
    to: 3,
    verdict: 'shortage',
    message: /each member of group etcd needs its own node/,
  },
  'more replicas than any service may have': { to: 20_001, verdict: 'refused', message: /exceed the limit/ },
  'fewer replicas, still more than the subnet holds': {
    stored: (spec) => ({ ...spec, replicas: 9 }),
    to: 7,
    verdict: 'accepted',
  },
  'fewer replicas with a stored fixed address': {
    ipam: wide,
    replicas: 3,
    stored: withAddress,
    to: 2,
    verdict: 'accepted',
  },
  'more replicas with an unrelated stored mistake': { stored: withTinyLimit, to: 2, verdict: 'accepted' },
};

for (const [name, row] of Object.entries(rows))
  test(`${name}: ${row.verdict}`, async (t) => {
    const site = await Site.start(t, row);
    const { id, spec } = site.service();
    for (const [way, scale] of Object.entries(ways)) {
      await site.cli.cluster.store.update((tx) => void tx.patch('SERVICE', id, { spec }));
      const { isAccepted, text } = await scale(site, row.to);
      const isExpected = row.verdict === 'accepted' || (row.verdict === 'shortage' && way !== 'deploy');
      assert.equal(isAccepted, isExpected, `${way}: ${text}`);
      if (row.message === undefined) assert.doesNotMatch(text, /addresses/, way);
      else assert.match(text, row.message, way);
      if (way === 'deploy') await site.pass();
      assert.equal(site.service().spec.replicas, isExpected ? row.to : spec.replicas, way);
    }
  });

test('a deploy and an update say that ports on internal networks get no traffic', async (t) => {
  const site = await Site.start(t, {});
  const services = {
    closed: { image: 'app', ports: ['8081:80'], networks: ['back'] },
    open: { image: 'app', ports: ['8082:80'], networks: ['back', 'default'] },
  };
  const file = { services, networks: { back: { internal: true } } };
  const deployed = await site.accept(site.run('stack deploy --detach --no-resolve-image -c - t', file));
  assert.deepEqual(deployed.match(/\w+(?=: its networks \(t_back\) are all internal)/g), ['t_closed']);
  await site.pass();
  const updated = await site.accept(site.run('service update --detach --network-rm t_default t_open'));
  assert.match(updated, /service t_open: its networks \(t_back\) are all internal/);
});

test('a stored mistake blocks no update, but is not multiplied', async (t) => {
  const site = await Site.start(t, { ipam: wide, replicas: 2, stored: (spec) => withTinyLimit(withAddress(spec)) });
  await site.accept(site.run('service update --detach --env-add A=1 s_app'));
  assert.match((await site.run('service scale --detach s_app=3')).text, /^tsctl: only a single-replica[^;]*;[^;]*$/);
  assert.match((await site.run('service update --detach --limit-memory 2000 s_app')).text, /2000 is below the minimum/);
  assert.deepEqual(site.counts(), [2, 1]);
});

test('a stored volume label that cannot work does not block scaling down', async (t) => {
  const labels = { [accessLabel]: '/data=shared' };
  const site = await Site.start(t, { app: { volumes: ['data:/data'] }, labels, ipam: wide, replicas: 3 });
  const settings = { id: 's_data', labels: { [copiesLabel]: '2' } };
  await site.cli.cluster.store.update((tx) => tx.put('VOLUME_SETTINGS', settings));
  assert.match((await site.run(`volume update --label-add ${copiesLabel}=2 s_data`)).text, /cannot be used on/);
  await site.accept(site.run('service scale --detach s_app=2'));
  assert.deepEqual(site.counts(), [2, 1]);
});

test('the count that a refusal names runs, also before an upgrade is finished', async (t) => {
  const site = await Site.start(t, {}, 5);
  const { text } = await site.run('service scale s_app=50');
  const count = Number(/room for (\d+) of/.exec(text)?.[1]);
  await site.accept(site.run(`service scale s_app=${count}`));
  assert.equal(site.cli.cluster.tasks(site.service().id).filter(isServing).length, 2);
});

test('a command that names several services changes all or none', async (t) => {
  const site = await Site.start(t, { other: database, ipam: wide });
  for (const refused of ['s_other=2', 'absent=1']) {
    assert.equal((await site.run(`service scale s_app=2 ${refused}`)).isAccepted, false);
    assert.deepEqual(site.counts(), [1, 1]);
  }
  const text = await site.accept(site.run('service scale --detach s_app=2 s_other=0'));
  assert.equal(text, 's_app scaled to 2\ns_other scaled to 0\n');
  assert.equal(site.service().version, site.service('s_other').version);
  await site.accept(site.run('service scale s_app=3 s_app=2'));
  assert.deepEqual(site.counts(), [2, 0]);
});

test('a service that is named twice has each count in turn', async (t) => {
  const site = await Site.start(t, {});
  const { store } = site.cli.cluster;
  const update = store.update.bind(store);
  const counts = new Set<number>();
  t.mock.method(store, 'update', (...args: Parameters<typeof update>) =>
    update(...args).finally(() => counts.add(site.service().spec.replicas)),
  );
  assert.match(await site.accept(site.run('service scale s_app=0 s_app=2')), /s_app scaled to 0\ns_app scaled to 2\n/);
  assert.deepEqual([...counts].slice(-2), [0, 2]);
  assert.equal(site.cli.cluster.tasks(site.service().id).filter(isServing).length, 2);
});

test('a global service needs no address for a drained node', async (t) => {
  const site = await Site.start(t, { ipam: wide });
  const [drained, ...active] = site.cli.cluster.store.view().list('NODE');
  assert.equal(active.length, 1);
  const deploy = (): Promise<Result> =>
    site.run('stack deploy --no-resolve-image -c - g', {
      services: { agent: { image: 'agent', deploy: { mode: 'global', endpoint_mode: 'dnsrr' } } },
      networks: { default: { ipam: { config: [{ subnet: '10.78.0.0/24', ip_range: '10.78.0.8/32' }] } } },
    });
  assert.match((await deploy()).text, /network g_default needs 2 addresses/);
  await site.accept(site.run(`node update --availability drain ${drained?.id}`));
  await site.accept(deploy());
});

/** Deploys a service `NAME_app` on the network of the stack `s`. */
function deployGuest(site: Site, name: string, app: object, flags = ''): Promise<Result> {
  return site.run(`stack deploy --no-resolve-image ${flags}-c - ${name}`, {
    services: { app: { image: 'app', ...app } },
    networks: { default: { external: true, name: 's_default' } },
  });
}

const narrow = { ...wide, ip_range: '10.77.0.8/29' };

test('a deploy may use the addresses of a stopped stack, but not of one that it starts', async (t) => {
  const site = await Site.start(t, { ipam: narrow, replicas: 3, other: { deploy: { replicas: 2 } } });
  const guest = { deploy: { replicas: 2 } };
  assert.match((await deployGuest(site, 'g', guest)).text, /needs 10 addresses .* has 8 in the ip_range/);
  await site.accept(site.run('stack stop s'));
  await site.accept(deployGuest(site, 'g', guest));
  assert.equal(site.cli.cluster.tasks(site.service('g_app').id).filter(isServing).length, 2);
  assert.match((await site.deploy(4)).text, /needs 11 addresses/);
});

test('a deploy may use the addresses of replicas that have exited and are not restarted', async (t) => {
  const app = { restart: 'no' };
  const site = await Site.start(t, { app, ipam: narrow, replicas: 4 });
  for (const { containers } of site.cli.cluster.agents)
    for (const { id, name } of containers.list()) if (name.startsWith('s_app')) containers.exit(id, 0);
  await site.pass();
  assert.match((await deployGuest(site, 'g', { deploy: { replicas: 5 } })).text, /needs 9 addresses/);
  await site.accept(deployGuest(site, 'g', { deploy: { replicas: 4 } }));
});

test('a deploy may start a replica on the fixed address of a stopped stack', async (t) => {
  const site = await Site.start(t, { app: fixed, ipam: narrow });
  await site.accept(deployGuest(site, 'g', { ...fixed, deploy: { replicas: 0 } }));
  assert.match(
    (await deployGuest(site, 'g', fixed)).text,
    /10\.77\.0\.6 of network s_default is used by service s_app/,
  );
  await site.accept(site.run('stack stop s'));
  await site.accept(deployGuest(site, 'g', fixed));
});

const hostPort = { ports: [{ target: 80, published: 8080, mode: 'host' }] };
for (const [what, own, taker, message] of [
  ['fixed address', fixed, fixed, /10\.77\.0\.6 of network s_default is used by service g_app/],
  ['host port', hostPort, { ports: ['8080:80'] }, /8080\/tcp is already published by service g_app/],
] as const)
  test(`a stack is not rolled back to a ${what} that a running service has taken`, async (t) => {
    const site = await Site.start(t, { ipam: narrow });
    for (const app of [own, {}]) {
      await site.accept(deployGuest(site, 'r', app));
      await site.cli.cluster.clock.advance(30_000);
    }
    await site.accept(deployGuest(site, 'g', taker));
    const { spec } = site.service('r_app');
    const { isAccepted, text } = await site.run('stack rollback --timeout 20s r 1');
    assert.match(text, message);
    assert.deepEqual([isAccepted, site.service('r_app').spec], [false, spec]);
    await site.accept(site.run(what === 'host port' ? 'stack rm g' : 'stack stop g'));
    await site.accept(site.run('stack rollback r 1'));
  });

test('a rollback keeps the fixed address that its old task still has, although another service waits for it', async (t) => {
  const site = await Site.start(t, { ipam: narrow });
  const serving = (): string[] =>
    site.cli.cluster.tasks(site.service('r_app').id).flatMap((task) => (isServing(task) ? task.id : []));
  await site.accept(deployGuest(site, 'r', fixed));
  await site.cli.cluster.clock.advance(30_000);
  const before = serving();
  assert.equal((await deployGuest(site, 'r', { image: 'unpullable' })).isAccepted, false);
  await site.accept(deployGuest(site, 'g', fixed, '--detach '));
  await site.pass();
  assert.deepEqual(serving(), before);
  await site.accept(site.run('stack rollback --timeout 60s r 1'));
  assert.deepEqual([serving(), site.service('r_app').spec.task.container.image], [before, 'app']);
});

test('a rollback is refused if it would replace the task whose fixed address another service waits for', async (t) => {
  const site = await Site.start(t, { ipam: narrow });
  const serving = (): string[] =>
    site.cli.cluster.tasks(site.service('r_app').id).flatMap((task) => (isServing(task) ? task.id : []));
  for (const image of ['app', 'app2']) await site.accept(deployGuest(site, 'r', { ...fixed, image }));
  await site.cli.cluster.clock.advance(30_000);
  const before = serving();
  assert.equal((await deployGuest(site, 'r', { image: 'unpullable' })).isAccepted, false);
  await site.accept(deployGuest(site, 'g', fixed, '--detach '));
  await site.pass();
  const { isAccepted, text } = await site.run('stack rollback --timeout 60s r 1');
  assert.match(text, /10\.77\.0\.6 of network s_default is used by service g_app/);
  assert.deepEqual([isAccepted, serving()], [false, before]);
});

test('an automatic rollback to a fixed address that is taken ends the deploy, and says why', async (t) => {
  const site = await Site.start(t, { ipam: { ...wide, ip_range: '10.77.0.16/28' } });
  const deploy = (app: object, image: string, flags = ''): Promise<Result> =>
    site.run(`stack deploy --no-resolve-image ${flags}-c - r`, {
      services: { app: { image: 'app', ...app }, web: { image, depends_on: ['app'] } },
      networks: { default: { external: true, name: 's_default' } },
    });
  await site.accept(deploy(fixed, 'web'));
  await site.cli.cluster.clock.advance(30_000);
  assert.equal((await deploy({}, 'unpullable')).isAccepted, false);
  await site.accept(deployGuest(site, 'g', fixed));
  const { isAccepted, text } = await deploy({}, 'unreachable', '--rollback-on-failure ');
  assert.match(text, /rollback to revision 1 failed too: .*10\.77\.0\.6 of network s_default is used by service g_app/);
  assert.deepEqual([isAccepted, site.cli.cluster.store.view().lookup('DEPLOYMENT', 'running')], [false, []]);
  await site.accept(site.run('stack stop g'));
  await site.accept(site.run('stack rollback r 1'));
});

test('a rollback takes a fixed address and a port back from a service that it removes', async (t) => {
  const site = await Site.start(t, { ipam: narrow });
  const networks = { default: { external: true, name: 's_default' } };
  for (const [name, ports] of Object.entries({ old: hostPort.ports, next: ['8080:80'] })) {
    const services = { [name]: { image: 'app', ...fixed, ports } };
    await site.accept(site.run('stack deploy --no-resolve-image --prune -c - r', { services, networks }));
    await site.cli.cluster.clock.advance(30_000);
  }
  await site.accept(site.run('stack rollback r 1'));
  assert.equal(site.cli.cluster.tasks(site.service('r_old').id).filter(isServing).length, 1);
});

test('the services of one command are judged together', async (t) => {
  const site = await Site.start(t, {});
  assert.equal((await site.run('service scale --detach s_app=2 s_other=2')).isAccepted, false);
  assert.doesNotMatch(await site.accept(site.run('service scale s_app=3 s_other=0')), /warning/);
  assert.deepEqual(site.counts(), [3, 0]);
});

test('a database passes from one service to another in one command', async (t) => {
  const site = await Site.start(t, { app: database, other: database, replicas: 0 });
  assert.match((await site.run('service scale --detach s_app=1')).text, /s_other already writes to it/);
  await site.accept(site.run('service scale --detach s_app=1 s_other=0'));
  assert.deepEqual(site.counts(), [1, 0]);
});

test('an update cannot move a service to a network that is too small, and a rollback there warns', async (t) => {
  const site = await Site.start(t, {});
  const move = (from: string, to: string): Promise<Result> =>
    site.run(`service update --network-rm ${from} --network-add ${to} s_app`);
  await site.accept(site.run('network create --driver overlay large'));
  await site.accept(move('s_default', 'large'));
  await site.accept(site.run('service scale s_app=6'));
  const { isAccepted, text } = await move('large', 's_default');
  assert.equal(isAccepted, false);
  assert.match(text, /network s_default needs 9 addresses/);
  const warning = /warning: network s_default needs 9 addresses/;
  assert.match(await site.accept(site.run('service rollback --detach s_app')), warning);
});

test('a stack is rolled back although its network has filled up, with a warning', async (t) => {
  const site = await Site.start(t, {});
  for (const replicas of [2, 1]) {
    await site.accept(site.deploy(replicas));
    await site.cli.cluster.clock.advance(30_000);
  }
  await site.accept(
    site.run('service create --no-resolve-image --name guest --endpoint-mode dnsrr --network s_default app'),
  );
  assert.match(
    (await site.run('stack rollback --timeout 5s s 2')).text,
    /warning: network s_default needs 6 addresses/,
  );
  assert.deepEqual(site.counts(), [2, 1]);
});

test("a rollback cannot publish a port that has since become the cluster's own", async (t) => {
  const site = await Site.start(t, { app: { ports: ['5789:53/udp'] } });
  await site.accept(site.run('service update --publish-rm 53/udp s_app'));
  await site.cli.cluster.store.update((tx) => {
    const { id, spec } = tx.view.cluster() ?? assert.fail();
    tx.patch('CLUSTER', id, { spec: { ...spec, dataPathPort: 5789 } });
  });
  assert.match((await site.run('service rollback --detach s_app')).text, /5789\/udp is the cluster's data path port/);
  assert.deepEqual(site.service().spec.ports, []);
});
