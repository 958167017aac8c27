import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { FlowInput } from '../../../proto/gen/tallship/v1/Flow.ts';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { upgradeCapability } from '../../../proto/model/cluster/upgrade-state.ts';
import { scheduleLabel } from '../../../proto/model/services/service-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { setNode, startWithNodes } from '../../notifications/testing/nodes.ts';

const source = { kind: 'container', service: 'shop_web', nodeId: 'a' };
const db = { kind: 'container', service: 'shop_db', nodeId: 'b' };
const good = { source, destination: db, protocol: 'tcp', port: 5432, connections: 5, bytesReceived: 5000 };
const refused = { ...good, bytesReceived: 200, refused: 5 };
const external = (flow: FlowInput, address = '192.0.2.1'): FlowInput => ({
  ...flow,
  destination: { kind: 'external', address },
});
const lookup = (name: string, code = 'NXDOMAIN'): NodeReportInput => ({
  dnsFailures: [{ source, name, code, count: 2 }],
});

/** The stack `shop`, with `web` on node `a` and `db` on node `b`. */
async function start(t: TestContext, env: string[] = [], more: ServiceSpecInput = {}) {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  await store.update((tx) => {
    for (const [id, nodeId] of [
      ['web', 'a'],
      ['db', 'b'],
    ] as const) {
      const task = { container: { env: id === 'web' ? env : [] }, networks: [{ aliases: [id] }] };
      const spec = {
        name: `shop_${id}`,
        replicas: 1,
        labels: { [stackLabel]: 'shop' },
        task,
        ...(id === 'web' && more),
      };
      tx.create('SERVICE', { id, specVersion: 1, spec });
      const status = { state: 'RUNNING', healthy: true, containerId: id, atMs: clock.now() } as const;
      tx.create('TASK', {
        id: `${id}1`,
        serviceId: id,
        serviceName: spec.name,
        specVersion: 1,
        slot: 1,
        nodeId,
        desiredState: 'RUNNING',
        status,
      });
    }
  });
  const parse = (report: NodeReportInput) => decode('NodeReport', encode('NodeReport', { nodeId: 'a', ...report }));
  /** Repeats a report, and returns the kinds of problem that were listed at any time meanwhile. */
  const report = async (seconds: number, input: NodeReportInput): Promise<string[]> => {
    const kinds = new Set<string>();
    for (let at = 0; at < seconds; at += 5) {
      notified.reports.notify(parse(input));
      await clock.advance(5000);
      for (const { kind } of notified.problems()) kinds.add(kind);
    }
    return [...kinds];
  };
  const lines = (entries = notified.problems()): string[] =>
    entries.map(({ title, cause, command }) => `${title}: ${cause}: ${command}`);
  return { notified, report, lines, parse };
}

test('connections that worked and keep failing are a problem, which survives an election and ends', async (t) => {
  const { notified, report, lines } = await start(t);
  await report(30, { flows: [good] });
  assert.deepEqual(await report(55, { flows: [refused] }), []);
  await report(45, { flows: [refused] });
  assert.deepEqual(lines(notified.problems('shop')), [
    'service shop_web cannot connect to shop_db:5432: its connections are refused: tsctl network trace shop_web shop_db:5432',
  ]);
  await notified.elect();
  assert.deepEqual(await report(120, { flows: [refused] }), ['connections-failing']);
  await report(35, { flows: [good] });
  assert.deepEqual(lines(), []);
  await notified.expect(30_000, ['started connections-failing shop_web', 'ended connections-failing shop_web']);
});

test('failures that have stopped before their message is due send none, unless they return', async (t) => {
  for (const isReturning of [false, true]) {
    const { notified, report } = await start(t);
    await report(30, { flows: [good] });
    assert.deepEqual(await report(70, { flows: [refused] }), ['connections-failing']);
    await report(20, { flows: [good] });
    assert.match(notified.problems()[0]?.wait ?? '', /^the latest connections were answered;/);
    await report(isReturning ? 10 : 120, { flows: [isReturning ? refused : good] });
    await notified.expect(0, isReturning ? ['started connections-failing shop_web'] : []);
  }
});

/** A cluster of the current format, whose target was told that `web` cannot connect to `db`. */
async function startFailing(t: TestContext) {
  const all = await start(t);
  await all.notified.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  await all.report(30, { flows: [good] });
  await all.report(100, { flows: [refused] });
  await all.notified.expect(0, ['started connections-failing shop_web']);
  return all;
}

test('a stray failure neither brings back an entry that has ended, nor holds back its end', async (t) => {
  const { notified, report } = await startFailing(t);
  await report(45, { flows: [good] });
  assert.deepEqual(await report(5, { flows: [refused] }), []);
  assert.deepEqual(await report(10, { flows: [good] }), []);
  await notified.expect(0, ['ended connections-failing shop_web']);
});

test('connections that fail again under a new leader are a new problem', async (t) => {
  const { notified, report } = await startFailing(t);
  await report(40, { flows: [good] });
  await notified.elect();
  const electedAtMs = notified.clock.now();
  await report(5, { flows: [good] });
  assert.deepEqual(await report(40, { flows: [refused] }), []);
  await notified.expect(0, ['ended connections-failing shop_web']);
  await report(60, { flows: [refused] });
  assert.ok((notified.problems()[0]?.sinceMs ?? 0) > electedAtMs);
  await notified.expect(0, ['started connections-failing shop_web']);
});

test("a new leader that sees connections work ends its predecessor's problem within a minute", async (t) => {
  const { notified, report } = await startFailing(t);
  await notified.elect();
  assert.deepEqual(await report(65, { flows: [good] }), []);
  await notified.expect(0, ['ended connections-failing shop_web']);
});

test('an entry ends as soon as connections work after a pause', async (t) => {
  const { report, lines } = await startFailing(t);
  await report(40, {});
  assert.equal(lines().length, 1);
  assert.deepEqual(await report(5, { flows: [good] }), []);
});

test('an entry says to wait when its destination becomes ready, until connections fail after that too', async (t) => {
  const { notified, report } = await startFailing(t);
  await notified.store.update((tx) => {
    const { status } = tx.get('TASK', 'db1') ?? assert.fail();
    tx.patch('TASK', 'db1', { status: { ...status, goodSinceMs: tx.nowMs } });
  });
  await report(5, { flows: [refused] });
  assert.match(notified.problems()[0]?.wait ?? '', /^shop_db has just become ready/);
  await report(30, { flows: [refused] });
  assert.equal(notified.problems()[0]?.command, 'tsctl network trace shop_web shop_db:5432');
});

test('an entry whose failures are old says that waiting is enough, unless its destination is down', async (t) => {
  const { notified, report } = await startFailing(t);
  const waitAfter = async (seconds: number, flows: FlowInput[]): Promise<string | undefined> => {
    await report(seconds, { flows });
    return (notified.problems()[0] ?? assert.fail()).wait;
  };
  assert.equal(await waitAfter(20, [refused, good]), undefined);
  assert.match((await waitAfter(10, [good])) ?? '', /^the latest connections were answered;/);
  assert.equal(notified.problems()[0]?.command, 'tsctl network flows --filter status=failed --filter source=shop_web');
  assert.equal(await waitAfter(5, [refused]), undefined);
  assert.match((await waitAfter(30, [])) ?? '', /^no recent attempt has failed;/);
  await report(5, { flows: [refused] });
  await notified.store.update((tx) => tx.remove('TASK', 'db1'));
  await report(40, {});
  const { cause, wait } = notified.problems().find(({ kind }) => kind === 'connections-failing') ?? assert.fail();
  assert.match(cause, /shop_db has no task that is ready/);
  assert.equal(wait, undefined);
});

test('a client that seldom connects is not told to wait between its failures', async (t) => {
  const { notified, report } = await start(t);
  await report(10, { flows: [good] });
  for (let round = 0; round < 8; round += 1) {
    await report(5, { flows: [refused] });
    await report(15, { flows: [good] });
    assert.equal(notified.problems()[0]?.wait, undefined);
  }
  await notified.expectListed(0, ['connections-failing shop_web']);
});

test('failures that ended when their destination became ready start no problem afterwards', async (t) => {
  const { notified, report } = await start(t);
  const setDb = (state: 'STARTING' | 'RUNNING'): Promise<unknown> =>
    notified.store.update((tx) => {
      const { status } = tx.get('TASK', 'db1') ?? assert.fail();
      tx.patch('TASK', 'db1', { status: { ...status, state, goodSinceMs: tx.nowMs } });
    });
  await report(30, { flows: [good] });
  await setDb('STARTING');
  await report(100, { flows: [refused] });
  await setDb('RUNNING');
  assert.deepEqual([await report(5, { flows: [refused] }), await report(60, { flows: [good] })], [[], []]);
});

test('restarts, rare failures, UDP, optional ports and scanners raise nothing', async (t) => {
  const { report } = await start(t, ['DB_HOST=db']);
  for (let restarts = 0; restarts < 4; restarts += 1) {
    assert.deepEqual(await report(40, { flows: [good] }), []);
    assert.deepEqual(await report(40, { flows: [refused] }), []);
  }
  await report(40, { flows: [good] });
  const others = [{ ...refused, protocol: 'udp' }, { ...refused, port: 9187 }, external(refused)];
  assert.deepEqual(await report(200, { flows: [{ ...good, connections: 100, refused: 1 }, ...others] }), []);
  const scan = Array.from({ length: 200 }, (_, port) => ({ ...refused, port: port + 1 }));
  assert.deepEqual(await report(100, { flows: [...scan, { ...refused, source: { kind: 'external' } }] }), []);
});

test('a wrong port, a denial, one bad replica and a lost external address are each named', async (t) => {
  const denial = {
    source,
    destination: db,
    protocol: 'tcp',
    port: 5432,
    denial: { rule: 'allow-from of shop_db', attempts: 5 },
  };
  const cases: [env: string[], before: FlowInput[], after: FlowInput[], expected: RegExp][] = [
    [['URL=postgres://db:5433/x'], [good], [{ ...refused, port: 5433 }], /shop_db:5433: its connections are refused/],
    [
      [],
      [],
      [refused, denial],
      /denied by allow-from of shop_db.*: tsctl network flows --filter status=denied --filter source=shop_web$/,
    ],
    [[], [], [good, good, refused], /: 3\d% of its connections are refused/],
    [
      [],
      [external(good)],
      [external({ ...good, bytesReceived: 0, unanswered: 5 })],
      /192.0.2.1:5432: its connections get no answer/,
    ],
  ];
  for (const [env, before, after, expected] of cases) {
    const { report, lines } = await start(t, env);
    await report(10, { flows: before });
    await report(70, { flows: after });
    assert.match(lines().join('\n'), expected);
    assert.equal(lines().length, 1);
  }
});

test('failing connections are shown under a dead node, and say how to start a stopped service', async (t) => {
  const { notified, report, lines } = await start(t, ['DB_HOST=db']);
  await setNode(notified, 'b', 'DOWN');
  await report(70, { flows: [refused] });
  assert.equal(notified.problems().find(({ kind }) => kind === 'connections-failing')?.causedBy, 'node-down/b');
  await setNode(notified, 'b', 'READY');
  await notified.store.update((tx) => {
    tx.remove('TASK', 'db1');
    tx.patch('SERVICE', 'db', { stopped: true });
  });
  await report(5, { flows: [refused] });
  assert.match(lines().join('\n'), /shop_db is stopped: tsctl stack start -p shop shop_db$/);
  await notified.store.update((tx) => {
    const { spec } = tx.get('SERVICE', 'db') ?? assert.fail();
    const running = (image: string) => ({
      ...spec,
      task: { ...spec.task, container: { ...spec.task.container, image } },
    });
    tx.patch('SERVICE', 'db', { spec: running('postgres:17') });
    tx.create('SERVICE', { id: 'db18', spec: { ...running('postgres:18'), name: 'shop_db18' } });
  });
  await report(5, { flows: [refused] });
  assert.match(lines().join('\n'), /shop_db18 may have replaced it: tsctl service logs --tail 50 shop_web$/);
});

test('a lookup counts if the name is needed or has started to fail, but not if it has always failed', async (t) => {
  const { report, lines } = await start(t, ['STATSD=statsd', 'API=https://api.test/v1', 'DB_HOST=db']);
  assert.deepEqual(await report(400, lookup('statsd')), []);
  for (const name of ['statsd', 'unrelated.test', '-x; y']) assert.deepEqual(await report(80, lookup(name)), []);
  for (const [name, code] of [
    ['api.test', 'NXDOMAIN'],
    ['other.test', 'SERVFAIL'],
    ['db', 'NXDOMAIN'],
  ] as const) {
    await report(100, lookup(name, code));
    assert.match(
      lines().join('\n'),
      new RegExp(`^service shop_web cannot look up ${name}: .*${code}.*: tsctl network trace shop_web ${name}$`),
    );
  }
  await report(95, {});
  assert.deepEqual(lines(), []);
});

test("the DNS server is not blamed for a service's name, whatever it answers", async (t) => {
  for (const [network, reason] of [
    ['outer', 'it shares no network with shop_db'],
    ['', 'the name does not exist on its networks'],
  ] as const) {
    const task = { container: { env: ['DB_HOST=db'] }, networks: [{ network }] };
    const { report, lines } = await start(t, [], { task });
    await report(100, lookup('db', 'SERVFAIL'));
    assert.deepEqual(lines(), [
      `service shop_web cannot look up db: ${reason} (SERVFAIL): tsctl network trace shop_web db`,
    ]);
  }
});

test('a dead DNS server is one entry for all nodes, and the failed lookups stand under it', async (t) => {
  const { notified, report, lines, parse } = await start(t);
  const silent = (services: string[]): NodeReportInput => ({
    silentDnsServers: [{ addresses: ['10.0.0.2'], services }],
  });
  const failing = { ...silent(['shop_web']), ...lookup('pay.test', 'SERVFAIL') };
  await report(310, { flows: [good] });
  await report(100, failing);
  notified.reports.notify(parse({ nodeId: 'b', ...silent([]) }));
  await report(5, failing);
  assert.equal(
    lines(notified.problems('shop'))[0],
    'the DNS server 10.0.0.2 does not answer: containers on a, b cannot look up names outside the cluster: tsctl network check',
  );
  assert.deepEqual(
    notified.problems().map(({ kind, causedBy }) => [kind, causedBy]),
    [
      ['dns-server-down', undefined],
      ['lookups-failing', 'dns-server-down/10.0.0.2'],
    ],
  );
  await notified.elect();
  assert.deepEqual(await report(100, failing), ['dns-server-down', 'lookups-failing']);
  await report(100, {});
  assert.deepEqual(lines(), []);
  // The incident ends only once the end of the failed lookups has held for its delay.
  await report(30, {});
  assert.deepEqual(
    notified.payloads().map(({ event, kind }) => `${event} ${kind}`),
    ['started dns-server-down', 'ended dns-server-down'],
  );
});

test('a dead DNS server is a risk while no service needs it, and stays acknowledged', async (t) => {
  const { notified, report } = await start(t);
  await notified.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  const silent = (...services: string[]): NodeReportInput => ({
    silentDnsServers: [{ addresses: ['10.0.0.2'], services }],
  });
  assert.deepEqual(await report(60, silent()), []);
  assert.ok(notified.risks().some(({ kind }) => kind === 'dns-server-down'));
  assert.deepEqual(await report(60, silent('shop_web')), ['dns-server-down']);
  await notified.store.update((tx) => notified.detector.acknowledge(tx, 'dns-server-down/10.0.0.2', { undo: false }));
  for (const input of [silent(), silent('shop_web', 'shop_db')]) assert.deepEqual(await report(600, input), []);
});

test("a node's audit is listed once it is confirmed, and an audit that fails is not a pass", async (t) => {
  const { notified, report, lines } = await start(t);
  const table = { name: 'conntrack', entries: 90, limit: 100, sysctl: 'net.netfilter.nf_conntrack_max' };
  assert.deepEqual(await report(30, { audit: { networkFaults: ['drift'] } }), []);
  await report(50, { audit: { tables: [table] } });
  assert.deepEqual(
    [
      lines(),
      notified
        .risks()
        .map(({ kind }) => kind)
        .includes('kernel-table-full'),
    ],
    [[], true],
  );
  await report(50, { audit: { tables: [{ ...table, isFull: true }], networkFaults: ['drift'] } });
  assert.match(
    lines().join('\n'),
    /is full: .*sysctl -w net.netfilter.nf_conntrack_max=200.*\n.*node a is faulty: drift: tsctl network check$/,
  );
  await report(5, { audit: {} });
  assert.deepEqual(lines(), []);
  await report(5, { audit: { error: 'no nft' } });
  assert.ok(notified.detector.list('').unchecked.includes('node a could not check its network: no nft'));
});

test('a closed published port is a problem once its task has had time to start, and a spare one is a risk', async (t) => {
  const { notified, report, lines } = await start(t, [], { ports: [{ targetPort: 80 }, { targetPort: 9229 }] });
  const audit = (openPorts: number[]): NodeReportInput => ({
    audit: { closedPorts: [{ service: 'shop_web', containerId: 'web', openPorts }] },
  });
  assert.deepEqual(await report(100, audit([81])), []);
  await report(25, audit([81]));
  assert.match(lines().join('\n'), /nothing listens on container ports 80, 9229; it listens on port 81/);
  await report(5, audit([80]));
  assert.deepEqual([lines(), notified.risks().some(({ kind }) => kind === 'port-closed')], [[], true]);
});

test('a proxy that stops being reachable is a problem only if its visitors stop arriving', async (t) => {
  const { notified, report, parse } = await start(t, [], {
    labels: { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80' },
  });
  notified.reportProxy('b', {});
  const isBlocked = async (seconds: number, blockedPorts: number[]): Promise<boolean> =>
    (await report(seconds, { audit: { proxyProbes: [{ nodeId: 'b', blockedPorts }] } })).includes('proxy-blocked');
  assert.equal(await isBlocked(60, [443]), false);
  assert.match(
    notified.risks().find(({ kind }) => kind === 'proxy-blocked')?.cause ?? '',
    /allow inbound 443\/tcp in the firewall of b/,
  );
  const visit = (): void =>
    notified.stats.notify(parse({ nodeId: 'b', requests: [{ serviceId: 'web', responses: [0, 1, 0, 0, 0] }] }));
  const isRisk = (): boolean => notified.risks().some(({ kind }) => kind === 'proxy-blocked');
  await isBlocked(5, []);
  assert.deepEqual([await isBlocked(60, [443]), isRisk()], [false, true], 'a site without visitors');
  await isBlocked(5, []);
  visit();
  assert.equal(await isBlocked(25, [443]), false, 'a short interruption');
  await isBlocked(5, []);
  visit();
  await isBlocked(20, []);
  assert.equal(await isBlocked(25, [443]), true, 'the agent has taken 25 seconds, so this is within a minute');
  assert.equal(await isBlocked(95, [443]), true);
  visit();
  assert.equal(await isBlocked(30, [443]), false);
  assert.deepEqual([await isBlocked(300, [443]), isRisk()], [false, false], 'a visitor has come through');
  assert.deepEqual([await isBlocked(400, [443]), isRisk()], [false, true]);
});

test('an unfinished promotion or upgrade, and encryption that is not in effect, are listed', async (t) => {
  const notified = await startWithNodes(t);
  const put = (id: string, version: string, voter: boolean, capabilities: string[] = []): Promise<unknown> =>
    notified.store.update((tx) => {
      const description = { hostname: id, version, capabilities };
      tx.put('NODE', { id, description, spec: { role: 'MANAGER' }, manager: { voter }, status: { state: 'READY' } });
    });
  const risks = (): string[] =>
    notified.risks().flatMap(({ kind }) => (/^(versions|upgrade|network)-/.test(kind) ? kind : []));
  await put('a', '0.4.0', true);
  await put('b', '0.3.0', false);
  await notified.expectListed(100_000, []);
  await notified.expectListed(30_000, ['manager-not-voting b']);
  assert.deepEqual(risks(), ['versions-mixed']);
  await put('b', '0.3.0', true);
  await notified.elect();
  await notified.expectListed(0, []);
  assert.deepEqual(risks(), ['versions-mixed']);
  await put('a', '0.4.0', true, [upgradeCapability('trial')]);
  await notified.expectListed(15_000, []);
  assert.deepEqual(risks(), ['upgrade-unfinished']);
  await put('a', '0.4.0', true);
  await notified.expectListed(15_000, []);
  assert.deepEqual(risks(), ['versions-mixed']);
  await put('b', '0.4.0', true);
  const spec = { name: 'old', driver: 'overlay', driverOptions: { encrypted: '' } };
  await notified.store.update((tx) => tx.create('NETWORK', { id: 'n', spec }));
  await notified.expectListed(1000, []);
  assert.deepEqual(risks(), ['network-unencrypted']);
  await notified.store.update((tx) => tx.patch('NETWORK', 'n', { encrypted: true }));
  await notified.expectListed(1000, []);
  assert.deepEqual(risks(), []);
});

test("a client's failing tasks are shown under its failing connections, and those under their destination's problem", async (t) => {
  const { notified, report } = await start(t);
  const fail = (id: string): Promise<unknown> =>
    notified.store.update((tx) => {
      const { status } = tx.get('TASK', id) ?? assert.fail();
      tx.patch('TASK', id, { status: { ...status, healthy: false, error: 'unhealthy' } });
    });
  const causes = (): Record<string, string | undefined> =>
    Object.fromEntries(notified.problems().map(({ id, causedBy }) => [id, causedBy]));
  const connection = 'connections-failing/web/shop_db/5432/tcp';
  await report(10, { flows: [good] });
  await fail('web1');
  await report(70, { flows: [refused] });
  assert.deepEqual(causes(), { [connection]: undefined, 'tasks-failing/web': connection });
  await fail('db1');
  await report(10, { flows: [refused] });
  const root = 'tasks-failing/db';
  assert.deepEqual(causes(), { [connection]: root, 'tasks-failing/web': root, [root]: undefined });
});

test('an update that replaces the failing version ends the problem at once', async (t) => {
  const { notified, report } = await start(t, ['DB_HOST=db']);
  await report(100, { flows: [{ ...refused, source: { ...source, name: 'shop_web.1.web1' } }] });
  await notified.expectListed(0, ['connections-failing shop_web']);
  await notified.store.update((tx) => {
    const { spec } = tx.get('SERVICE', 'web') ?? assert.fail();
    const container = { ...spec.task.container, env: ['DB_HOST=other'] };
    tx.patch('SERVICE', 'web', { specVersion: 2, spec: { ...spec, task: { ...spec.task, container } } });
    tx.patch('TASK', 'web1', { desiredState: 'SHUTDOWN' });
  });
  await notified.expectListed(1000, []);
});

test('an upgrade that can be rolled back is a risk, with the command that ends it', async (t) => {
  const notified = await startWithNodes(t);
  const risksWith = async (...capabilities: string[]) => {
    await notified.store.update((tx) => {
      tx.put('NODE', { id: 'a', description: { hostname: 'a', capabilities }, status: { state: 'READY' } });
    });
    await notified.expectListed(1000, []);
    return notified
      .risks()
      .flatMap(({ kind, title, command }) => (kind === 'upgrade-unfinished' ? [title, command] : []));
  };
  assert.deepEqual(await risksWith('upgrade-reversible'), [
    'the upgrade is not finished on a',
    'tsctl machine upgrade',
  ]);
  assert.deepEqual(await risksWith('upgrade-trial'), [
    'the upgrade is on trial on a',
    'tsctl machine upgrade --finish',
  ]);
  assert.deepEqual(await risksWith('format-6'), []);
});

test('a failing service names the replica that refuses it, and stands under no service that it is only configured to use', async (t) => {
  for (const isUsed of [true, false]) {
    const { notified, report } = await start(t, ['DB_HOST=db']);
    const fail = (id: string): Promise<unknown> =>
      notified.store.update((tx) => {
        const { status } = tx.get('TASK', id) ?? assert.fail();
        tx.patch('TASK', id, { status: { ...status, healthy: false, error: 'unhealthy' } });
      });
    const entry = () => notified.problems().find(({ id }) => id === 'tasks-failing/web') ?? assert.fail();
    const flows = isUsed ? [{ ...refused, destination: { ...refused.destination, name: 'shop_db.1.db1' } }] : [];
    await report(130, { flows: [] });
    await fail('web1');
    await report(15, { flows });
    assert.equal(/it needs shop_db, whose replica .* refuses connections to port \d+$/.test(entry().cause), isUsed);
    await fail('db1');
    await report(15, { flows });
    assert.equal(entry().causedBy, isUsed ? 'tasks-failing/db' : undefined);
    assert.equal(/it needs shop_db, whose replica .* is not ready$/.test(entry().cause), isUsed);
  }
});

test('a job that hangs names the service that it has connected to', async (t) => {
  const { notified, report } = await start(t, [], {
    mode: 'REPLICATED_JOB',
    labels: { [stackLabel]: 'shop', [scheduleLabel]: '* * * * *' },
  });
  await report(300, { flows: [good] });
  const { title, cause } = notified.problems().find(({ kind }) => kind === 'job-late') ?? assert.fail();
  assert.equal(title, 'job shop_web hangs');
  assert.match(cause, /it may be waiting for shop_db\.1 on b/);
});
