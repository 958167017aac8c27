import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { describe, it, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { oneOffSpec } from '../../../cli/commands/stack/run/one-off-spec.ts';
import { startHoldMsMax } from '../../../manager/dispatcher/network/start-holds.ts';
import type { FlowInput } from '../../../proto/gen/tallship/v1/Flow.ts';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { formatRules } from '../../../proto/model/network/policy-labels.ts';
import { policyCapability, policyMissingPrefix, policyNameOf } from '../../../proto/model/network/policy.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

const from = 'tallship.allow-from';
const to = 'tallship.allow-to';
const lacksModule = `${policyMissingPrefix}the kernel lacks br_netfilter`;

const service = (labels: object = {}, more: object = {}, deploy: object = {}): object => ({
  image: 'app',
  deploy: { labels, ...deploy },
  ...more,
});
const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });

async function startCluster() {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
  const setCapabilities = (id: string, ...more: string[]): Promise<unknown> =>
    cluster.store.update((tx) => {
      const { description } = tx.get('NODE', id) ?? assert.fail();
      tx.patch('NODE', id, { description: { ...description, capabilities: ['vxlan', ...more] } });
    });
  await cluster.store.update((tx) => {
    const { spec } = tx.get('CLUSTER', 'c') ?? assert.fail();
    // A host that is cut off stays ready for longer than a task is held.
    tx.patch('CLUSTER', 'c', { formatVersion: 3, spec: { ...spec, heartbeatPeriodMs: 10_000 } });
  });
  await cluster.clock.advance(5000);
  for (const id of ['node1', 'node2']) await setCapabilities(id, ...formatCapabilities, policyCapability);
  return { cluster, setCapabilities };
}

async function start(t: TestContext) {
  const { cluster, setCapabilities } = await startCluster();
  const history = { report: {} as NodeReportInput, reads: 0, isBroken: false };
  const cli = await attachCli(cluster, {
    Telemetry: {
      async *ReadFlows() {
        history.reads += 1;
        if (history.isBroken) throw new AppError('failedPrecondition', 'the history is gone');
        const endMs = Math.floor(cluster.clock.now());
        yield {
          reports: [
            { nodeId: 'node1', hostname: 'node1', sequence: 1, startMs: endMs - 60_000, endMs, ...history.report },
          ],
        };
        yield { caughtUp: true };
      },
      async *ReadStats() {},
      async *ReadUsage() {},
      GetTopology: async () => ({ services: [...cluster.store.view().list('SERVICE')] }),
      ListOutages: async () => ({}),
      GetTimeline: async () => ({}),
    },
  });
  t.after(() => cli.stop().then(() => cluster.stop()));
  const run = async (line: string, file?: object): Promise<string> => {
    const { code, out, err } = await cli.tsctl(line, file);
    return `${code} ${err}${out}`;
  };
  const deploy = (services: object, flags = '', rest: object = {}): Promise<string> =>
    run(`stack deploy --no-resolve-image -c - ${flags} shop`, { services, ...rest });
  const find = (name: string) => cluster.store.view().byName('SERVICE', name) ?? assert.fail(`no service ${name}`);
  return { ...cli, history, run, deploy, find, setCapabilities };
}

/** What a host has programmed, as `service: allow-from`. */
function rulesOn(host: SimulatedHost | undefined): string[] {
  const endpoints = [...(host?.networks.values() ?? [])].flatMap((state) => state.endpoints);
  return endpoints
    .map(
      (one) => `${policyNameOf(one)}: ${one.policy?.allowFrom ? formatRules(one.policy.allowFrom.rules, 'shop') : '-'}`,
    )
    .toSorted();
}

const task = (name: string, address = `10.0.0.${name.length}`): object => ({
  kind: 'container',
  service: name,
  name: `${name}.1.x`,
  address,
});
const outside = (address: string): object => ({ kind: 'external', address });
function flow(source: string | object, destination: string | object, port: number, more: FlowInput = {}): FlowInput {
  const [a, b] = [source, destination].map((one, at) =>
    typeof one === 'string' ? task(`shop_${one}`, `10.0.0.${at + 1}`) : one,
  );
  const network = typeof source === 'string' && typeof destination === 'string' ? 'shop_default' : '';
  return {
    source: { ...a },
    destination: { ...b },
    protocol: 'tcp',
    port,
    network,
    connections: 2,
    bytesReceived: 9,
    ...more,
  };
}

describe('network policies', { concurrency: 4 }, () => {
  it('reach every host without a restart, and stay until the last task has ended', async (t) => {
    const { cluster, deploy, run, find } = await start(t);
    const stack = (labels: object): object => ({
      db: { ...service({}, {}, on('node1')), labels },
      web: service({}, {}, on('node2')),
    });
    assert.match(await deploy(stack({})), /^0 /);
    assert.deepEqual(rulesOn(cluster.agents[1]), ['shop_db: -', 'shop_web: -']);
    const ids = cluster.store
      .view()
      .list('TASK')
      .map(({ id }) => id);
    assert.match(await deploy(stack({ [from]: 'web:5432' })), /^0 /);
    await cluster.clock.advance(1000);
    for (const host of cluster.agents) assert.deepEqual(rulesOn(host), ['shop_db: web:5432', 'shop_web: -']);
    assert.match(
      await run('network policy ls shop'),
      /^0 SERVICE +MODE +ALLOW FROM +ALLOW TO +ERROR\nshop_db +enforce +web:5432 +any *\n$/,
    );
    assert.match(await run('network policy ls other'), /^[1-9].*no such stack: other/);
    assert.match(await run(`service update -d --label-add ${from}=none shop_db`), /^0 /);
    await cluster.clock.advance(1000);
    assert.deepEqual(rulesOn(cluster.agents[0]), ['shop_db: none', 'shop_web: -']);
    assert.match(await run('service rollback -d shop_db'), /^0 /);
    await cluster.clock.advance(1000);
    assert.deepEqual(rulesOn(cluster.agents[0]), ['shop_db: web:5432', 'shop_web: -']);
    assert.deepEqual(
      cluster.store
        .view()
        .list('TASK')
        .map(({ id }) => id),
      ids,
    );

    const defaults = { command: [], entrypoint: undefined, env: [], labels: {}, user: undefined, workdir: undefined };
    const job = oneOffSpec(find('shop_db').spec, {
      ...defaults,
      stack: 'shop',
      serviceId: '',
      capAdd: [],
      capDrop: [],
      tty: false,
      detach: true,
    });
    await cluster.store.update((tx) => void tx.create('SERVICE', { spec: { ...job, name: 'shop_db-run-1' } }));
    await cluster.clock.advance(3000);
    assert.deepEqual(rulesOn(cluster.agents[1]), ['shop_db: web:5432', 'shop_db: web:5432', 'shop_web: -']);

    cluster.agents[0]?.cut(true);
    await cluster.store.update((tx) => void tx.patch('SERVICE', find('shop_db').id, { removing: true }));
    await cluster.clock.advance(1000);
    assert.equal(rulesOn(cluster.agents[1]).filter((one) => one === 'shop_db: web:5432').length, 2);
  });

  it('hold a task back until the other hosts know its address, but not for ever', async (t) => {
    const { cluster } = await startCluster();
    t.after(() => cluster.stop());
    const create = (name: string, host: string, labels = {}): Promise<unknown> =>
      cluster.store.update((tx) => {
        const placement = { constraints: [`node.hostname == ${host}`] };
        tx.create('SERVICE', {
          spec: {
            name,
            labels,
            replicas: 1,
            task: { container: { image: 'app' }, placement, networks: [{ network: 'net' }] },
          },
        });
      });
    const stateOf = (name: string): string | undefined =>
      cluster.store
        .view()
        .list('TASK')
        .find(({ serviceName }) => serviceName === name)?.status.state;
    await create('plain', 'node1');
    await cluster.clock.advance(2000);
    cluster.agents[0]?.cut(true);
    await create('free', 'node2');
    await cluster.clock.advance(2000);
    assert.equal(stateOf('free'), 'RUNNING', 'a network without policies waits for nothing');
    await create('db', 'node2', { [from]: 'web' });
    await cluster.clock.advance(2000);
    await create('web', 'node2');
    await cluster.clock.advance(2000);
    assert.deepEqual([stateOf('db'), stateOf('web')], ['TASK_READY', 'TASK_READY']);
    await cluster.clock.advance(startHoldMsMax - 2500);
    assert.deepEqual([stateOf('db'), stateOf('web')], ['RUNNING', 'TASK_READY']);
    cluster.agents[0]?.cut(false);
    await cluster.clock.advance(5000);
    await create('prompt', 'node2');
    await cluster.clock.advance(2000);
    assert.equal(stateOf('prompt'), 'RUNNING');
  });

  it('keep tasks off a node that cannot enforce them, and show those that are already there', async (t) => {
    const { cluster, deploy, run, find, setCapabilities } = await start(t);
    await setCapabilities('node2', ...formatCapabilities, lacksModule);
    const db = (labels: object, more = {}): object => ({ db: service(labels, more, on('node2')) });
    await deploy(db({ [from]: 'none' }), '-d');
    await cluster.clock.advance(5000);
    assert.match(
      await run('service ps shop_db'),
      /no suitable node .*1 cannot enforce network policies: the kernel lacks br_netfilter/,
    );
    assert.match(await deploy(db({ [from]: 'none', 'tallship.policy': 'audit' })), /^0 /);
    assert.match(
      await run('network policy ls'),
      /shop_db +audit +none +any +not applied to the tasks on node2 \(the kernel lacks/,
    );
    assert.match(
      await deploy(db({ [from]: 'none' })),
      /^[1-9].*a task on a node that cannot apply network policies: node2/s,
    );
    await setCapabilities('node2', ...formatCapabilities, policyCapability);
    assert.match(await deploy(db({ [from]: 'none' })), /^0 /);
    assert.doesNotMatch(await run('service ps shop_db'), /does not enforce/);
    await setCapabilities('node2', ...formatCapabilities, lacksModule);
    assert.match(await run('service ps shop_db'), /Running .*its node does not enforce the network policy/);
    const [running] = cluster.tasks(find('shop_db').id);
    assert.match(
      await deploy(db({ [from]: 'none' }, { image: 'next' }), '-d'),
      /^0 .*warning: service shop_db: it has a task on a node/s,
    );
    await cluster.clock.advance(600_000);
    assert.equal(
      cluster.store.view().get('TASK', running?.id ?? '')?.status.state,
      'RUNNING',
      'it has no successor to stop for',
    );
    await cluster.store.update((tx) => {
      const { spec } = tx.get('NODE', 'node1') ?? assert.fail();
      tx.patch('NODE', 'node1', { spec: { ...spec, role: 'MANAGER' } });
    });
    await setCapabilities('node1');
    assert.match(
      await deploy(db({ [from]: 'any' }), '-d'),
      /^[1-9].*would ignore \(tallship.allow-from\); upgrade node1/s,
    );
    assert.match(await run('network policy ls'), /not applied while an older manager leads; upgrade node1/);
  });

  it('of a global service can change while an older node waits for its task', async (t) => {
    const { cluster, deploy, run, setCapabilities } = await start(t);
    await setCapabilities('node2', 'format-2');
    for (const rules of ['none', 'any:80']) {
      assert.match(await deploy({ log: service({ [from]: rules }, {}, { mode: 'global' }) }, '-d'), /^0 /);
      await cluster.clock.advance(5000);
    }
    assert.match(await run('service ps shop_log'), /node2 .*Pending.*cannot enforce network policies/);
    assert.match(await run('network policy ls'), /shop_log +enforce +any:80 +any *\n$/);
  });

  it('are rolled back with a warning, and without restarting a restarted service', async (t) => {
    const { cluster, deploy, run, find } = await start(t);
    await deploy({ db: service(), web: service() });
    await deploy({ db: service({ [from]: 'web' }), web: service() });
    assert.match(await run('service update --force shop_web'), /^0 /);
    const ids = (): string[] => cluster.tasks(find('shop_web').id).map(({ id }) => id);
    const before = ids();
    assert.match(
      await run('stack rollback shop 1'),
      /^0 .*shop_db loses its tallship.allow-from.*shop_web: unchanged/s,
    );
    await cluster.clock.advance(30_000);
    assert.deepEqual(ids(), before);
  });

  it('tell a one-off job that it lacks its rules, or why no node takes it', async (t) => {
    const { deploy, run, directory, setCapabilities } = await start(t);
    const runWith = (labels: object): Promise<string> => {
      const web = service(labels, { pull_policy: 'never' }, on('node2'));
      writeFileSync(`${directory}/compose.yaml`, JSON.stringify({ name: 'shop', services: { web } }));
      return run('stack run -d web');
    };
    await deploy({ web: service({ [to]: 'none' }) });
    assert.match(
      await runWith({}),
      /^\d+ using stack shop\nwarning: this job of shop_web lacks its tallship.allow-to;/s,
    );
    await setCapabilities('node2', ...formatCapabilities, lacksModule);
    assert.match(await runWith({ [to]: 'none' }), /^125 .*shop_web-run-\d .*: no suitable node .*lacks br_netfilter/s);
  });

  it('refuse what would not protect, and warn of rules that match nothing', async (t) => {
    const { cluster, deploy, run, find, directory } = await start(t);
    for (const [db, error] of [
      [
        service({ [from]: 'web:x' }),
        /:1:\d+: services.db.deploy.labels: label tallship.allow-from: invalid rule "web:x"/,
      ],
      [
        service({}, { labels: { 'tallship.allow_from': 'web' } }),
        /services.db.labels: .*did you mean tallship.allow-from/,
      ],
      [service({ [from]: ['web'] }), /separate several rules with commas/],
      [service({ [from]: 'web' }, { network_mode: 'host' }), /only on overlay networks, not with the driver host/],
      [service({ [to]: 'web' }, { network_mode: 'service:web' }), /it uses the network of shop_web/],
    ] as const) {
      if (JSON.stringify(db).includes('host'))
        await cluster.store.update((tx) => void tx.create('NETWORK', { spec: { name: 'host', driver: 'host' } }));
      assert.match(await deploy({ db, web: service() }), new RegExp(`^[1-9].*${error.source}`, 's'));
    }
    writeFileSync(`${directory}/flow.yaml`, `services: {db: {image: app, labels: {${from}: web:1, cron:1}}}`);
    assert.match(await run('stack config -c flow.yaml'), /YAML reads cron:1 as a label; put quotes/);
    const create = 'service create -d --no-resolve-image --name solo';
    assert.match(await run(`${create} --label ${from}=a app`), /^[1-9].*needs an overlay network/);
    assert.match(await run(`${create} --container-label ${from}=a app`), /^[1-9].*needs an overlay network/);
    assert.match(
      await run(`${create} --network net --label ${from}=shop/web app`),
      /^0 warning: .*shop_web, which does not exist\n/,
    );
    const out = await deploy(
      {
        db: service(
          { [from]: 'wbe, all, shop_web, solo, /solo, migrate, external:80' },
          { ports: ['80:80', '53:53/udp'], labels: { [from]: 'any' } },
        ),
        web: service({}, { environment: { [to]: 'none' } }),
        migrate: service({}, { profiles: ['tools'] }),
      },
      '--dry-run',
    );
    assert.match(out, /services.db.labels: tallship.allow-from is replaced by the value in deploy.labels/);
    assert.match(out, /services.web.environment: tallship.allow-to has no effect here/);
    assert.deepEqual(out.match(/(?<=warning: service shop_db: tallship.allow-from ).*/g), [
      'names the service shop_wbe, which does not exist; did you mean "web"?',
      'names the service shop_all, which does not exist; did you mean "any"?',
      'names the service shop_shop_web, which does not exist; did you mean "web"?',
      'names the service shop_solo, which does not exist; did you mean "/solo"?',
      'names solo, which shares no network with it',
      'admits no client to the published container port 53/udp; add "external:53/udp" or a subnet',
    ]);
    // As a release that ignored the label may have stored it.
    await cluster.store.update(
      (tx) => void tx.patch('SERVICE', find('solo').id, { spec: { ...find('solo').spec, labels: { [from]: 'a:b' } } }),
    );
    assert.match(await run('service scale -d solo=2'), /^0 /);
    assert.match(await run('network policy ls'), /solo +invalid +any +any +label tallship.allow-from: invalid rule/);
    assert.match(await run(`service update -d --label-add ${to}=none solo`), /^[1-9].*invalid rule "a:b"/);
  });

  it('are suggested from the flows, as an override that applies as it is', async (t) => {
    const { cluster, deploy, run, tsctl, history, find, directory } = await start(t);
    const stack = {
      db: service(['team=data', 'tallship.policy=audit', `${from}=old:1, 192.168.7.0/24:5432`], {
        ports: ['5432:5432'],
      }),
      'web.app': service({}, { ports: ['8080:80', '53:53/udp'] }),
      idle: service(),
      side: service({}, { network_mode: 'service:db' }),
      weekly: service({ 'tallship.schedule': '0 0 * * 0' }, {}, { mode: 'replicated-job' }),
      migrate: service({}, { profiles: ['tools'] }),
    };
    assert.match(await deploy(stack), /^0 /);
    await run('service create -d --no-resolve-image --name ops_metrics app');
    assert.match(await run('network policy suggest nothing'), /^[1-9].*no such stack/);
    const empty = await tsctl('network policy suggest shop');
    assert.deepEqual([empty.out, /no traffic of stack shop was recorded/.test(empty.err)], ['', true]);
    assert.match(await run('network policy suggest --until 1 shop'), /--until is before stack shop was deployed/);
    await cluster.clock.advance(60_000);
    const overlay = { network: 'shop_default' };
    const web = 'web-app';
    history.report = {
      flowWarning: 'flows are turned off in agent.yaml',
      flows: [
        flow(web, 'db', 5432, { connections: 0 }),
        flow(web, 'db', 5433, { refused: 1, bytesReceived: 500 }),
        flow(web, 'db', 8125, { protocol: 'udp', bytesReceived: 0 }),
        flow(web, 'db', 0, { protocol: 'icmp' }),
        flow(web, 'db', 22, { refused: 1, bytesReceived: 40 }),
        flow(web, 'db', 23, { bytesReceived: 0 }),
        flow('migrate-run-2', 'db', 5432),
        flow('gone', 'db', 5432),
        flow(task('shop_db'), task('shop_db'), 5432, overlay),
        flow(task('ops_metrics'), 'db', 9187, overlay),
        flow({ kind: 'container', name: 'debug', address: '10.0.0.77' }, 'db', 5432, overlay),
        flow(web, outside('203.0.113.9'), 443),
        flow(web, outside('fd00::5'), 445),
        flow(web, { kind: 'service', service: 'shop_db', address: '198.51.100.1' }, 5432, { via: 'published' }),
        flow(outside('203.0.113.1'), web, 81, { via: 'published' }),
        ...Array.from({ length: 17 }, (_, at) => flow('db', outside('192.168.1.9'), 30_000 + at * 10)),
      ],
    };
    const { out, err } = await tsctl('network policy suggest shop');
    assert.match(out, /^# Allows the traffic of stack shop that was recorded from [\d :-]+ to [\d :-]+\.\n/);
    const labels = (allowFrom: string, allowTo: string, more = {}): object => ({
      deploy: { labels: { [from]: allowFrom, [to]: allowTo, ...more } },
    });
    assert.deepEqual(parse(out).services, {
      db: labels(
        'ops/metrics:9187, migrate:5432, web-app:icmp, web-app:5432-5433, web-app:8125/udp, 192.168.7.0/24:5432',
        '192.168.1.9:30000-30160',
        { 'tallship.policy': 'enforce' },
      ),
      idle: labels('none', 'none'),
      'web.app': labels(
        'external:80, external:53/udp',
        'db:icmp, db:5432-5433, db:8125/udp, external:443, 198.51.100.1:5432, [fd00::5/128]:445',
      ),
    });
    for (const warning of [
      /node1: flows are turned off/,
      /node2: no reports/,
      /every attempt failed: shop_web-app -> shop_db:22\/tcp.* shop_web-app -> shop_db:23\/tcp/,
      /outside services: debug -> shop_db:5432/,
      /no longer exists: shop_gone -> /,
      /shop_weekly: the scheduled job did not run in this period/,
      /shop_side: it gets no rules; it uses the network of shop_db/,
      /shop_db: tallship.allow-from no longer has old:1\n/,
      /shop_db: tallship.allow-from gains ops\/metrics:9187, migrate:5432, web-app:icmp, web-app:5432-5433, web-app:8125\/udp, which/,
    ])
      assert.match(err, warning);
    writeFileSync(`${directory}/policy.yaml`, out);
    writeFileSync(`${directory}/compose.yaml`, JSON.stringify({ name: 'shop', services: stack }));
    assert.match(await deploy(stack, '-c policy.yaml'), /^0 /);
    assert.deepEqual([find('shop_db').spec.labels['team'], find('shop_db').options?.policy?.audit], ['data', false]);
    assert.equal((await run('network policy suggest --audit')).match(/tallship.policy: "audit"/g)?.length, 3);
    assert.equal(err.match(/ gains /g)?.length, 1);
    const wider = {
      'web.app': service(
        { [from]: 'external:80', [to]: 'any:5432-5433, db, 203.0.113.9, [fd00::/8]' },
        { ports: ['8080:80', '53:53/udp'] },
      ),
    };
    assert.match(await deploy(wider), /^0 /);
    assert.deepEqual((await run('network policy suggest shop')).match(/\S+ gains .*(?=, which)/g), [
      'tallship.allow-from gains external:53/udp',
      'tallship.allow-to gains external:443',
    ]);
    assert.match(
      await deploy({ idle: service({ [from]: 'none', [to]: 'none', 'tallship.policy': 'audit' }) }, '--dry-run'),
      /^0 .*warning: service shop_idle loses its protection: audit mode blocks nothing/s,
    );
    assert.match(
      await run(`service update -d --label-rm ${to} shop_db`),
      /^0 warning: service shop_db loses its tallship.allow-to;/,
    );
    assert.match(
      await deploy({ idle: stack.idle }),
      /^0 .*warning: service shop_idle loses its tallship.allow-from and tallship.allow-to; if the rules are in an override file/s,
    );
    assert.equal(find('shop_idle').options?.policy, undefined, 'a deploy without the override removes the rules');
    assert.deepEqual(cluster.violations, []);
  });

  it('show in the plan which recorded flows they would block, and in the flows what they did', async (t) => {
    const { cluster, deploy, run, tsctl, history } = await start(t);
    const stack = (labels: object): object => ({ db: service(labels), web: service(), cron: service() });
    await deploy(stack({}));
    await deploy(stack({}));
    assert.equal(history.reads, 0);
    const denial = { rule: 'allow-from of shop_db', attempts: 2 };
    const counted = { connections: 0, bytesReceived: 0 };
    history.report = {
      flows: [
        flow('web', 'db', 5432),
        flow('cron', 'db', 5432),
        flow('cron', 'db', 5432, { ...counted, denial: { ...denial, audit: true } }),
        flow('web', 'db', 22, { refused: 3, connections: 3, via: 'vip' }),
        flow('web', 'db', 22, { ...counted, denial: { ...denial, attempts: 1 } }),
        flow('web', 'db', 22, { ...counted, denial: { ...denial, attempts: 1 } }),
        flow(outside('203.0.113.1'), 'db', 80, { ...counted, denial }),
      ],
    };
    const rules = { [from]: 'web:5432' };
    assert.deepEqual((await deploy(stack(rules), '--dry-run')).match(/ ! .*, last/g), [
      ' ! shop_cron -> shop_db:5432/tcp: blocked by allow-from of shop_db (2 connections, last',
    ]);
    assert.match(await deploy(stack(rules), '--dry-run -o json'), /"blockedFlows": \[\s+\{\s+"flow": "shop_cron -> /);
    assert.match(
      await deploy(stack({ [from]: 'web, cron' }), '--dry-run'),
      /the new rules block no traffic recorded since/,
    );
    const updated = await tsctl(`service update -d --label-add ${from}=none shop_db`);
    assert.deepEqual([updated.out, updated.err.match(/(?<=! )\S+/g)], ['shop_db\n', ['shop_cron', 'shop_web']]);
    await deploy(stack({}));
    assert.match(await deploy(stack({ ...rules, 'tallship.policy': 'audit' })), /^0 .*5432\/tcp: audited by/s);
    assert.match(await deploy(stack(rules)), /^0 .*5432\/tcp: blocked by.*open connections are ended too/s);
    assert.doesNotMatch(await deploy(stack({ [from]: 'none' }), '--dry-run'), /shop_cron -> /);
    const failures = (status: string): Promise<string> =>
      run(`network flows --filter status=${status} --format {{.Source}}:{{.Failures}}`);
    assert.match(
      await failures('denied'),
      /^0 203.0.113.1:2 denied by allow-from of shop_db\nshop_web:2 denied by allow-from of shop_db, 1 refused\n$/,
    );
    assert.match(await failures('audited'), /^0 shop_cron:2 would be denied by allow-from of shop_db\n$/);
    assert.doesNotMatch(await failures('failed'), /shop_cron/);
    assert.match(
      await run('network flows --filter service=db'),
      /^0 warning: no service is named db; did you mean shop_db\?/,
    );
    await cluster.store.update((tx) => {
      for (const at of [1, 2]) {
        const { network } = tx.get('NODE', `node${at}`) ?? assert.fail();
        tx.patch('NODE', `node${at}`, {
          network: { ...network, vtepAddress: `192.0.2.${at}`, ingressIpv4: `10.255.0.${at}` },
        });
      }
    });
    const entry = { kind: 'node', name: 'node2', nodeId: 'node2', address: '10.255.0.2' };
    history.report = { flows: [flow(entry, { ...task('shop_web'), nodeId: 'node1' }, 80, { via: 'published' })] };
    const admitting = (subnet: string): Promise<string> => deploy({ web: service({ [from]: subnet }) }, '--dry-run');
    assert.match(await admitting('192.0.2.2'), /! node2 or node1 -> shop_web:80/);
    assert.match(await admitting('192.0.2.0/24'), /the new rules block no traffic/);
    history.isBroken = true;
    assert.match(
      await deploy(stack({ [from]: 'none' })),
      /^0 .*not checked against all recorded flows: the history is gone/s,
    );
  });
});

it('service update succeeds, with a warning, if the preview of its policy fails', async (t) => {
  const { cluster } = await startCluster();
  const admin = await attachCli(cluster);
  const rules = (): string | undefined => cluster.store.view().byName('SERVICE', 'shop_db')?.spec.labels[from];
  const List = async ({ kind }: { kind: string }): Promise<object> => {
    if (rules() !== undefined) throw new AppError('failedPrecondition', 'the list is broken');
    const services = kind === 'SERVICE' ? cluster.store.view().list(kind) : [];
    return { objects: services.map((one) => ({ service: one })) };
  };
  const broken = await attachCli(cluster, {}, undefined, { List });
  t.after(() => Promise.all([admin.stop(), broken.stop()]).then(() => cluster.stop()));
  assert.equal(
    (await admin.tsctl('stack deploy --no-resolve-image -c - shop', { services: { db: service() } })).code,
    0,
  );
  const { code, err } = await broken.tsctl(`service update -d --label-add ${from}=none shop_db`);
  assert.equal(code, 0, err);
  assert.match(err, /warning: the new network policy was not checked .*: the list is broken/);
  assert.equal(rules(), 'none');
});
