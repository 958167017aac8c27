import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createControl } from '../../../manager/api/index.ts';
import { createIngress } from '../../../manager/api/routes/ingress.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { conceal } from '../../../manager/api/rights/conceal.ts';
import type { OpenTunnel } from '../../../manager/api/tunnel.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { asHolder } from '../../../manager/testing/guarded.ts';
import type { LogRecord } from '../../../proto/gen/tallship/v1/LogRecord.ts';
import type { LogsRequest } from '../../../proto/gen/tallship/v1/LogsRequest.ts';
import type { ReadUsageRequest } from '../../../proto/gen/tallship/v1/ReadUsageRequest.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { unwrap, type StoredObject } from '../../../proto/model/index.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsId } from '../../../proto/model/routes/ingress-settings.ts';
import { accessLogId } from '../../../proto/model/routes/request-stats.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { decode, encode, type CallContext, type Implementations } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

const scope = { stacks: ['shop*'], domains: [], grants: ['config:motd'] };
const viewer = { name: 'viewer', role: 'read-only', scope };
const unused = (): never => assert.fail('the simulated cluster has no hooks or metrics');

/** No program of a host listens on a port. */
const openTunnel: OpenTunnel = async () => ({
  write: async () => undefined,
  close: () => undefined,
  async *[Symbol.asyncIterator]() {
    yield { data: encode('HostReport', {}), end: true, error: '' };
  },
});

function project(stack: string): object {
  const labels = { 'tallship.domain': `${stack}.test`, 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  const web = { image: 'web', volumes: ['data:/data'], configs: ['page'], deploy: { labels } };
  return { services: { web }, volumes: { data: {} }, configs: { page: { content: stack } } };
}

/** The stacks `shop` and `blog`, each with a domain, a volume and a line in its log. */
async function start(t: TestContext) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
  const { store } = cluster;
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  await cluster.abdicate();
  cluster.lead();
  await cluster.clock.advance(5000);
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  const notified = await Notified.start(t, store, cluster.clock, cluster);
  for (const { nodeId } of cluster.agents) notified.reportProxy(nodeId, {});
  const lines: LogRecord[] = [];
  async function* readLogs({ serviceIds, taskIds }: LogsRequest): AsyncGenerator<LogRecord> {
    const isAnyOf = (ids: string[], id: string): boolean => ids.length === 0 || ids.includes(id);
    yield* lines.filter(({ serviceId, taskId }) => isAnyOf(serviceIds, serviceId) && isAnyOf(taskIds, taskId));
  }
  const raft = { status: () => ({ members: [] }) as unknown as RaftStatus, linearizableRead: async () => undefined };
  const status = { serving: true, error: '', refused: {} };
  const proxies = () => cluster.agents.map(({ nodeId }) => ({ nodeId, connected: true, current: true, status }));
  const own = createControl({ store, raft, openTunnel, readLogs, readMetrics: unused });
  const services = {
    Control: own,
    Ingress: createIngress({ store, openTunnel, proxies, dnsHook: { check: unused } }),
    Notifications: notificationsService(store, () => notified.detector),
  };
  async function* ReadUsage({ selected, sinceMs }: ReadUsageRequest): AsyncGenerator<object> {
    const sample = { atMs: sinceMs, measuredMs: 1000, requests: 7 };
    for (const name of selected.length > 0 ? selected : ['shop_web', 'blog_web'])
      yield { key: name, name, total: sample, samples: [sample] };
  }
  // The rules deny the other methods of these services before they call them.
  const denied = {
    Telemetry: { ReadUsage },
    Backups: {},
    Certificates: {},
    FloatingIps: {},
  } as unknown as Implementations;
  const root = await attachCli(cluster, services);
  const { promise: watched, resolve } = Promise.withResolvers<void>();
  const Watch: typeof own.Watch = (request, context) => {
    if (request.withReplication) resolve();
    return own.Watch(request, context);
  };
  const cli = await attachCli(cluster, { ...services, ...denied, Control: { ...own, Watch } }, undefined, {}, viewer);
  t.after(() => Promise.all([root.stop(), cli.stop()]).then(() => cluster.stop()));
  const admin = async (line: string, file?: object): Promise<void> => {
    const { code, err } = await root.tsctl(line, file);
    assert.equal(code, 0, `${line}: ${err}`);
  };
  for (const stack of ['shop', 'blog']) await admin(`stack deploy --no-resolve-image -c - ${stack}`, project(stack));
  for (const name of ['motd', 'blog-notes']) await admin(`config create ${name} -`);
  // The leader waits this long for the nodes' first reports, which simulated agents do not send.
  await cluster.clock.advance(30_000);
  const service = (name: string) => store.view().byName('SERVICE', name) ?? assert.fail(name);
  const log = (serviceId: string, taskId: string, line: string): unknown =>
    lines.push(decode('LogRecord', encode('LogRecord', { serviceId, taskId, stream: 1, line: Buffer.from(line) })));
  for (const { serviceId, id, serviceName } of store.view().list('TASK')) log(serviceId, id, `${serviceName} started`);
  const { id } = service('blog_web');
  const others = [
    id,
    ...cluster.tasks(id).flatMap((task) => [task.id, ...task.endpointIds]),
    ...(['NETWORK', 'CONFIG'] as const).flatMap((kind) =>
      store
        .view()
        .lookup(kind, 'stack', 'blog')
        .map((one) => one.id),
    ),
  ];
  const foreign = new RegExp(['blog', ...others.map((one) => one.slice(0, 12))].join('|'));
  const context = { signal: t.signal } as CallContext;
  const { Control: control, Ingress: ingress } = await asHolder(services, store, viewer);
  return { cluster, store, cli, admin, service, log, foreign, watched, control, ingress, context };
}

test('a credential that is limited to stacks sees its own, and nothing of the others', async (t) => {
  const { cluster, store, cli, admin, service, foreign, watched, ingress, context } = await start(t);
  const run = async (line: string, expected: RegExp, code = 0): Promise<string> => {
    const outcome = await cli.tsctl(line, project('shop'));
    assert.equal(outcome.code, code, `${line}: ${outcome.err}`);
    assert.match(outcome.out + outcome.err, expected, line);
    if (!foreign.test(line)) assert.doesNotMatch(outcome.out + outcome.err, foreign, line);
    return outcome.err;
  };

  await t.test('in lists and details, without a warning', async () => {
    for (const [line, expected] of Object.entries({
      'stack ls': /shop/,
      'stack ps shop': /shop_web/,
      'stack services shop': /shop_web.* 1\/1/,
      'stack history shop': /healthy/,
      'stack logs -p shop': /shop_web started/,
      'stack env ls -p shop': /NAME/,
      'service ls': /shop_web.* 1\/1/,
      'service ls -o json': /shop_web/,
      'service ps shop_web': /shop_web/,
      'service inspect shop_web': /shop_data/,
      'service logs shop_web': /shop_web started/,
      'node ls': /node1/,
      'node ps node1 node2': /shop_web/,
      'node inspect node1 node2': /node2/,
      'network ls': /shop_default/,
      'network inspect -v shop_default': /shop_web/,
      'config ls': /motd[^]*shop_page|shop_page[^]*motd/,
      'volume ls --cluster -o json': /shop_web[^]*shop_data/,
      'ingress ls': /shop\.test/,
      'ingress nodes': /serving/,
      status: /No problems found/,
    }))
      assert.equal(await run(line, expected), '', line);
    // This also asks a node, which the simulation cannot answer.
    await run('stack status shop', /shop_data/);
  });

  await t.test('in the watch of the routes, for which a deploy waits', async () => {
    const watch = (ingress ?? assert.fail()).WatchIngress({}, context)[Symbol.asyncIterator]();
    const text = JSON.stringify((await watch.next()).value);
    await watch.return?.();
    assert.match(text, /shop\.test/);
    assert.doesNotMatch(text, foreign);
  });

  await t.test('in the usage of the past, which failed releases and problems suggest', async () => {
    await run('service stats --since 1h', / shop_web .* 7 /);
    await run('service stats --since 1h shop_web', / shop_web .* 7 /);
    await run('node stats --since 1h', /cannot read the usage of nodes/, 1);
  });

  await t.test('with the stack that owns each volume', async () => {
    const copies: VolumeCopy[] = JSON.parse((await cli.tsctl('volume ls --cluster -o json')).out);
    assert.deepEqual(
      copies.map(({ source, stack }) => [source, stack]),
      [['shop_data', 'shop']],
    );
  });

  await t.test('as if the others did not exist', async () => {
    const { id } = service('blog_web');
    const [task = assert.fail()] = cluster.tasks(id);
    for (const [command, name] of [
      ['service inspect', 'blog_web'],
      ['service inspect', id],
      ['service ps', id.slice(0, 12)],
      ['service logs', task.id],
      ['config inspect', 'blog-notes'],
      ['stack ps', 'blog'],
      ['stack history', 'blog'],
      ['stack status', 'blog'],
      ['stack env ls -p', 'blog'],
    ] as const) {
      const absent = 'x'.repeat(name.length);
      const [{ code, out, err }, expected] = [
        await cli.tsctl(`${command} ${name}`),
        await cli.tsctl(`${command} ${absent}`),
      ];
      assert.notEqual(code, 0, command);
      assert.deepEqual([code, out, err.replaceAll(name, absent)], [expected.code, expected.out, expected.err], command);
    }
  });

  await t.test('and is refused in one line what describes the whole cluster', async () => {
    const refusal = /^[^\n]*permission denied: credential viewer is limited to the stacks shop\*\n$/;
    for (const line of [
      'dashboard',
      'service stats --no-stream',
      'network flows',
      'network topology',
      'backup ls',
      'operation ls',
      'ingress cert ls',
      'ingress ip ls',
    ])
      await run(line, refusal, 1);
    await run('network topology shop', /limited to the stacks shop\*; `tsctl stack ps shop` shows where/, 1);
    await run('network topology stack/blgo', /no stack "blgo" was found; see `tsctl stack ls`/, 3);
  });

  await t.test('in events', async () => {
    const done = new AbortController();
    const events = cli.tsctl('events', {}, done.signal);
    await watched;
    await admin('service update --detach --env-add N=1 blog_web');
    await admin('service update --env-add N=1 shop_web');
    done.abort();
    const { out, err } = await events;
    assert.match(out, /service updated shop_web/);
    assert.doesNotMatch(out + err, foreign);
  });

  await t.test('in problems and notes', async () => {
    const maintenance = ['shop.test', 'blog.test'].map((host) => ({ host, path: '', page: 'later' }));
    await store.update((tx) => void tx.patch('INGRESS_SETTINGS', ingressSettingsId, { maintenance }));
    const fail = async (name: string): Promise<void> => {
      await cluster.update(service(name).id, (spec) => ({
        ...spec,
        task: { ...spec.task, placement: { constraints: ['node.id==x'] } },
      }));
      await cluster.clock.advance(60_000);
    };
    await fail('blog_web');
    await run('status', /No problems found[^]*shop\.test is in maintenance/);
    await fail('shop_web');
    await run('status -o json', /service shop_web runs on a node that does not match node.id==x/, 1);
  });
});

test('the methods hide the other stacks from any client', async (t) => {
  const { cluster, store, service, log, foreign, control, context } = await start(t);
  const request = <Name extends 'ListRequest' | 'LogsRequest' | 'WatchRequest'>(
    name: Name,
    fields: Parameters<typeof encode<Name>>[1],
  ) => decode(name, encode(name, fields));
  const [shop, blog] = [service('shop_web'), service('blog_web')];

  await t.test('on every page of a list, and among the IDs with a prefix', async () => {
    const create = (index: number, stack: string) => ({
      id: `abc${index}`,
      spec: { name: `${stack}_${index}`, labels: { [stackLabel]: stack }, data: Buffer.alloc(500_000) },
    });
    await store.update((tx) => {
      for (let index = 1; index < 9; index += 1) tx.create('CONFIG', create(index, index === 7 ? 'shop' : 'blog'));
    });
    const pages: string[][] = [];
    for (let pageToken: string | undefined = ''; pageToken !== undefined;) {
      const page = await control.List(request('ListRequest', { kind: 'CONFIG', pageToken }), context);
      pages.push((page.objects ?? []).map(({ config }) => config?.spec?.name ?? ''));
      pageToken = page.nextPageToken;
    }
    assert.deepEqual(pages.slice(1), [['shop_7']]);
    assert.doesNotMatch(pages.join(), foreign);
    assert.equal((await control.Get({ kind: 'CONFIG', reference: 'abc' }, context)).config?.id, 'abc7');
  });

  await t.test('in logs', async () => {
    const [ownTask, otherTask, gone] = ['a'.repeat(25), 'b'.repeat(25), 'c'.repeat(25)];
    log(shop.id, ownTask, 'removed task');
    log(blog.id, otherTask, 'removed task of blog');
    log(gone, 'task', 'removed service');
    // The ID of an access log has the form of a real ID, which those of the simulation lack.
    const apiId = 'd'.repeat(25);
    const api = { name: 'shop_api', replicas: 0, labels: { [stackLabel]: 'shop' } };
    await store.update((tx) => void tx.create('SERVICE', { id: apiId, spec: api }));
    for (const { id, spec } of [service('shop_api'), blog]) log(accessLogId(id), 'proxy', `request to ${spec.name}`);
    const read = async (fields: object): Promise<string[]> =>
      (await Array.fromAsync(control.Logs(request('LogsRequest', fields), context))).map(({ line }) => String(line));
    assert.deepEqual(await read({}), ['shop_web started', 'removed task', 'request to shop_api']);
    assert.deepEqual(await read({ taskIds: [ownTask, otherTask] }), ['removed task']);
    assert.deepEqual(await read({ serviceIds: [accessLogId(apiId)] }), ['request to shop_api']);
    for (const id of [blog.id, accessLogId(blog.id), gone, 'blog_web'])
      await assert.rejects(read({ serviceIds: [id] }), { code: 'notFound' });
  });

  await t.test('in the data of services', async () => {
    const sources = async (serviceIds: string[]): Promise<unknown> =>
      ((await control.ListData({ serviceIds }, context)).data ?? []).map(({ source }) => source);
    assert.deepEqual(await sources([]), ['shop_data']);
    assert.deepEqual(await sources([blog.id]), []);
    await store.update((tx) => {
      for (const id of ['shop_data', 'blog_data'])
        tx.put('VOLUME_SETTINGS', { id, labels: { 'tallship.copies': '3' } });
    });
    const { shortfalls = [] } = await control.ListShortfalls({}, context);
    assert.match(shortfalls.join(), /^volume shop_data: /);
    assert.doesNotMatch(shortfalls.join(), foreign);
  });

  await t.test("in an entry's cause", async () => {
    const problems = [
      { id: 'deploy-failed/blog', stack: 'blog' },
      { id: 'deploy-failed/shop', stack: 'shop' },
      ...['blog', 'shop'].map((root) => ({ id: 'effect', stack: 'shop', causedBy: `deploy-failed/${root}` })),
    ];
    const served: ReturnType<typeof notificationsService> = {
      ...notificationsService(store, () => undefined),
      ListProblems: async () => ({ problems }),
    };
    const { Notifications } = await asHolder({ Notifications: served }, store, viewer);
    const list = await Notifications.ListProblems({ stack: '' }, context);
    assert.deepEqual(
      list.problems?.map(({ causedBy }) => causedBy),
      [undefined, undefined, 'deploy-failed/shop'],
    );
  });

  await t.test("in a route's verdict", async () => {
    const entry = { kind: 'connections-failing', title: 'service blog_web refuses shop_web', serviceIds: [shop.id] };
    const healthList = () => ({ problems: [decode('OpenProblem', encode('OpenProblem', entry))], acknowledged: [] });
    const options = { store, openTunnel, proxies: () => [], dnsHook: { check: unused }, healthList };
    const { Ingress } = await asHolder({ Ingress: createIngress(options) }, store, viewer);
    const { routes = [] } = await Ingress.GetIngress({}, context);
    assert.deepEqual(
      routes.map(({ verdict }) => verdict?.error),
      ['service (hidden) refuses shop_web; see `tsctl status`'],
    );
  });

  await t.test('in messages', () => {
    const text = 'stack blog (service blog_web, task blog_web.1.x) has blog.test and volume blog_data.';
    assert.equal(
      conceal(store.view(), scope, text),
      'stack (hidden) (service (hidden), task (hidden)) has (hidden) and volume (hidden).',
    );
    assert.equal(conceal(store.view(), scope, text.replaceAll('blog', 'shop')), text.replaceAll('blog', 'shop'));
  });

  await t.test('when a service enters or leaves the scope', async () => {
    const relabel = (id: string, stack: string): Promise<unknown> =>
      cluster.update(id, (spec) => ({ ...spec, labels: { ...spec.labels, [stackLabel]: stack } }));
    const seen: string[] = [];
    const watch = request('WatchRequest', { kinds: ['SERVICE', 'TASK'], changesOnly: true });
    for await (const { action, object } of control.Watch(watch, context)) {
      const found = object && unwrap(object as StoredObject);
      if (found) seen.push(`${action} ${found.kind} ${object.service?.spec?.labels?.[stackLabel] ?? ''}`.trim());
      else await relabel(shop.id, 'blog').then(() => relabel(blog.id, 'shop2'));
      if (action === 'CREATED' && found?.kind === 'SERVICE') break;
    }
    assert.deepEqual(seen, ['REMOVED TASK', 'REMOVED SERVICE shop', 'CREATED SERVICE shop2']);
  });
});
