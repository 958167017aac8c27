import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { IngressState } from '../../../manager/dispatcher/routes/ingress-state.ts';
import { runAtOnce } from '../../../proto/base/sliced-work.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { occupiesNode } from '../../../proto/model/index.ts';
import { formatRules } from '../../../proto/model/network/policy-labels.ts';
import { policyCapability, policyNameOf } from '../../../proto/model/network/policy.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

const [from, to] = ['tallship.allow-from', 'tallship.allow-to'];
const canary = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', 'tallship.domain.canary': '10%' };
const slowly = { order: 'start-first', delay: '30s' };

async function start(t: TestContext, formatVersion = 4) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await cluster.clock.advance(5000);
  await cluster.store.update((tx) => {
    const { description } = tx.get('NODE', 'node1') ?? assert.fail();
    const capabilities = ['vxlan', ...formatCapabilities, policyCapability];
    tx.patch('NODE', 'node1', { description: { ...description, capabilities } });
  });
  cluster.fate = ({ spec }) => (spec.container.image === 'crashes' ? 'FAILED' : 'RUNNING');
  const cli = await attachCli(cluster);
  t.after(() => cli.stop().then(() => cluster.stop()));
  const run = async (line: string, file?: object, status = 0): Promise<string> => {
    const { code, out, err } = await cli.tsctl(line, file);
    assert.equal(code, status, err + out);
    return out;
  };
  const deploy = (services: object, flags = '', status = 0): Promise<string> =>
    run(`stack deploy --no-resolve-image${flags} -c - shop`, { services, networks: { a: {}, b: {} } }, status);
  const view = () => cluster.store.view();
  const states = () => [...(cluster.agents[0]?.networks.values() ?? [])];
  /** What the host has programmed for the tasks, as `SERVICE IMAGE: ALLOW_FROM > ALLOW_TO`. */
  const rules = (): string[] => {
    const lines = states().flatMap(({ endpoints }) =>
      endpoints.flatMap((endpoint) => {
        const task = view().get('TASK', view().get('ENDPOINT', endpoint.id)?.taskId ?? '');
        const lists = [endpoint.policy?.allowFrom, endpoint.policy?.allowTo];
        const text = lists.map((list) => (list ? formatRules(list.rules, 'shop') : 'any')).join(' > ');
        return task ? `${policyNameOf(endpoint)?.slice(5)} ${task.spec.container.image}: ${text}` : [];
      }),
    );
    return [...new Set(lines)].toSorted();
  };
  /** The names that have a virtual IP, as `NETWORK NAME`. */
  const names = (): string[] =>
    states()
      .flatMap(({ networkId, services }) => {
        const network = view().get('NETWORK', networkId)?.spec.name.slice(5);
        return services.flatMap(({ aliases, ipv4 }) => (ipv4 === '' ? [] : aliases.map((one) => `${network} ${one}`)));
      })
      .filter((one) => !one.includes('shop-'))
      .toSorted();
  const runs = (image: string): boolean =>
    view()
      .list('TASK')
      .some((task) => occupiesNode(task) && task.spec.container.image === image);
  const sleep = (ms: number): Promise<void> => cluster.clock.advance(ms);
  /** Checks `holds` until the last task of the image has stopped. */
  const whileRunning = async (image: string, holds: () => void): Promise<void> => {
    assert.ok(runs(image));
    for (let count = 0; runs(image); count++) {
      assert.ok(count < 5000, `${image} keeps running`);
      holds();
      await sleep(100);
    }
    await sleep(20_000);
  };
  return { run, deploy, view, rules, names, sleep, whileRunning };
}

const web = (image: string, labels: object, more: object = {}, update: object = slowly): object => ({
  image,
  deploy: { replicas: 2, labels, update_config: update, rollback_config: slowly },
  ...more,
});
const store = (admits: string, more: object = {}): object => ({ image: 'db', labels: { [from]: admits }, ...more });
const before = (labels = {}): object => ({ web: web('v1', { ...labels, [to]: 'redis' }), redis: store('web') });
const after = (image: string, labels = {}, update?: object): object => ({
  web: web(image, { ...labels, [to]: 'valkey' }, { depends_on: ['redis', 'valkey'] }, update),
  redis: store('none'),
  valkey: store('web'),
});
const accepted = ['redis db: none > any', 'valkey db: web > any', 'web v2: any > valkey'];
const includes = (all: readonly string[], ...wanted: string[]): void =>
  assert.deepEqual(
    wanted.filter((one) => !all.includes(one)),
    [],
    all.join('\n'),
  );

describe('the old version', { concurrency: 4 }, () => {
  for (const [kind, labels] of [
    ['a rolling update', {}],
    ['a canary', canary],
  ] as const)
    it(`keeps its rules and its backend's during ${kind}, and loses them afterwards`, async (t) => {
      const { deploy, run, rules, sleep, whileRunning } = await start(t);
      await deploy(before(labels));
      await deploy(after('v2', labels), ' -d');
      await sleep(10_000);
      includes(rules(), 'web v2: any > valkey');
      assert.match(
        await run('network policy ls'),
        /redis .*still allows from web until a deploy or rollback of the stack succeeds\n[^]*web .*still allows to redis until/,
      );
      await whileRunning('v1', () => includes(rules(), 'redis db: web > any', 'web v1: any > valkey, redis'));
      assert.deepEqual(rules(), accepted);
      assert.doesNotMatch(await run('network policy ls'), /still/);
    });

  it('keeps them while an update is paused, unless the rules alone are changed', async (t) => {
    const { deploy, run, rules, sleep } = await start(t);
    await deploy(before());
    await deploy(after('crashes', {}, { ...slowly, failure_action: 'pause' }), '', 1);
    await sleep(60_000);
    includes(rules(), 'redis db: web > any', 'web v1: any > valkey, redis');
    await run(`service update -d --label-add ${from}=valkey shop_redis`);
    await sleep(1000);
    includes(rules(), 'redis db: valkey > any');
    await deploy(after('v2'));
    await sleep(1000);
    assert.deepEqual(rules(), accepted);
  });

  it("keeps its backend's rules after its canary has failed, also through a deploy of another service", async (t) => {
    const { deploy, rules, sleep } = await start(t);
    await deploy(before(canary));
    await deploy(after('crashes', canary), '', 1);
    await sleep(60_000);
    const kept = ['redis db: web > any', 'valkey db: web > any', 'web v1: any > redis'];
    assert.deepEqual(rules(), kept);
    await deploy(after('crashes', canary), ' --service valkey');
    await sleep(60_000);
    assert.deepEqual(rules(), kept);
  });

  it('keeps its rules, and the services that were added for it, during a rollback of the stack', async (t) => {
    const { deploy, run, rules, sleep, whileRunning } = await start(t);
    await deploy(before());
    await deploy(after('v2'));
    await run('stack rollback -d shop');
    await sleep(1000);
    await whileRunning('v2', () => includes(rules(), 'valkey db: web > any', 'web v2: any > redis, valkey'));
    assert.deepEqual(rules(), ['redis db: web > any', 'web v1: any > redis']);
  });

  it('keeps the rules that it had last, in an update and a rollback of one service', async (t) => {
    const { deploy, run, rules, sleep, whileRunning } = await start(t);
    await deploy({ web: web('v1', { [to]: 'first' }) });
    await run(`service update -d --label-add ${to}=second shop_web`);
    await sleep(1000);
    assert.deepEqual(rules(), ['web v1: any > second']);
    await run(
      `service update -d --no-resolve-image --image v2 --label-add ${to}=third --label-add ${from}=none shop_web`,
    );
    await sleep(1000);
    await whileRunning('v1', () => includes(rules(), 'web v1: any > third, second'));
    assert.deepEqual(rules(), ['web v2: none > third']);
    await run('service rollback -d shop_web');
    await sleep(1000);
    await whileRunning('v2', () => includes(rules(), 'web v2: any > second, third'));
    assert.deepEqual(rules(), ['web v1: any > second']);
  });

  it('keeps its networks and aliases, except one that has moved to another service', async (t) => {
    const { deploy, names, sleep, whileRunning } = await start(t);
    const on = (a: string[] | undefined, b?: string[]): object => ({
      networks: { ...(a && { a: { aliases: a } }), ...(b && { b: { aliases: b } }) },
    });
    await deploy({ web: web('v1', {}, on(['www', 'moved'])), db: { image: 'db', ...on([], []) } });
    await deploy({ web: web('v2', {}, on(undefined, [])), db: { image: 'db', ...on(['moved'], []) } }, ' -d');
    await sleep(5000);
    const final = ['a db', 'a moved', 'b db', 'b web'];
    await whileRunning('v1', () => assert.deepEqual(names(), [...final, 'a web', 'a www'].toSorted()));
    assert.deepEqual(names(), final);
  });

  it('keeps its published ports, except one that another service takes', async (t) => {
    const { deploy, run, view, sleep, whileRunning } = await start(t);
    const published = (): string[] => {
      return runAtOnce(IngressState.build(view()))
        .published.list('published')
        .flatMap(({ name, ports, retained }) =>
          [{ ports }, ...(retained?.groups ?? [])].flatMap((group, at) =>
            expandPorts(group.ports).map(
              (port) => `${at === 0 ? name : 'old'} ${port.publishedPort}:${port.targetPort}`,
            ),
          ),
        );
    };
    await deploy({ web: web('v1', {}, { ports: ['8080:80', '8081:81', '8082:82'] }) });
    await deploy({ web: web('v2', {}, { ports: ['8080:3000'] }) }, ' -d');
    await sleep(1000);
    includes(published(), 'old 8082:82');
    await run('service create -d --no-resolve-image --name other -p 8082:1 app');
    await sleep(1000);
    const final = ['other 8082:1', 'shop_web 8080:3000'];
    await whileRunning('v1', () => assert.deepEqual(published().toSorted(), ['old 8080:80', 'old 8081:81', ...final]));
    assert.deepEqual(published().toSorted(), final);
  });

  for (const flags of [' --prune', ' --prune -d'])
    it(`keeps the services, secrets and configs that a deploy with${flags} removes`, async (t) => {
      const { run, view, sleep, whileRunning } = await start(t);
      const deploy = (image: string, more: object): Promise<string> =>
        run(`stack deploy --no-resolve-image${flags} -c - shop`, {
          services: { web: web(image, {}, { configs: [image], secrets: [image] }), ...more },
          secrets: { [image]: { 'x-command': [process.execPath, '-p', JSON.stringify(image)] } },
          configs: { [image]: { content: image } },
        });
      await deploy('v1', { redis: { image: 'db' } });
      await sleep(20_000);
      const [[config], [secret]] = [view().list('CONFIG'), view().list('SECRET')];
      const deploying = deploy('v2', {});
      await whileRunning('v1', () => {
        assert.equal(view().byName('SERVICE', 'shop_redis')?.removing, false);
        assert.ok(view().get('CONFIG', config?.id ?? ''));
        assert.ok(view().get('SECRET', secret?.id ?? ''));
      });
      await deploying;
      assert.equal(view().byName('SERVICE', 'shop_redis'), undefined);
    });

  it('retains nothing until all managers are upgraded', async (t) => {
    const { deploy, view } = await start(t, 3);
    await deploy(before());
    await deploy(after('v2'), ' -d');
    assert.deepEqual(
      view()
        .list('SERVICE')
        .flatMap(({ retained }) => retained),
      [],
    );
  });
});
