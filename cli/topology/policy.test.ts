import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { isConfirmed } from './check/confirm.ts';
import { checkContainers } from './check/containers.ts';
import { checkOutbound } from './check/outbound.ts';
import { checkPolicies } from './check/policies.ts';
import { checkPublishedPorts } from './check/published-ports.ts';
import type { CheckContext, Section } from './check/section.ts';
import { drawTrace } from './trace/draw-trace.ts';
import { follow } from './trace/follow-probe.ts';
import { hostNamed, type Host } from './model.ts';
import { Schedule } from './schedule.ts';
import { FakeAgents } from './testing/fake-agents.ts';
import { traceFromAll } from './trace/trace-connection.ts';
import { findContainers, hostEndpoint, pathTo } from './trace/trace-path.ts';
import { noWorkloads } from './workloads.ts';

/* The stack `shop`: `job` and `web` on host a, and `db` on host b, which publishes its port 5432 as 15432. */

const names = ['job', 'web', 'db'] as const;
type Name = (typeof names)[number];
type Policies = Partial<Record<Name, Record<string, string>>>;

const taskOf = (name: Name): string => name.padEnd(25, '0');
const common = { ports: [], remote: [], virtualAddresses: [] };
const networks = [
  { id: 'net', name: 'shop', driver: 'overlay', vni: 7, subnets: ['10.0.1.0/24'], ...common },
  { id: 'gw', name: 'gw', driver: 'bridge', vni: 0, subnets: ['172.18.0.0/16'], ...common },
];

function host(name: string, address: string, ...own: Name[]): Host {
  const containers = own.map((service) => ({
    id: service,
    name: `shop_${service}.1.${taskOf(service)}`,
    devices: Object.entries({ net: '10.0.1', gw: '172.18.0' }).map(([networkId, prefix]) => ({
      name: '',
      networkId,
      mac: '',
      up: true,
      addresses: [`${prefix}.${names.indexOf(service) + 1}/24`],
    })),
  }));
  const port = { protocol: 'tcp', hostIp: '', port: 15_432, targets: ['172.18.0.3:5432'] };
  const publishedPorts = own.includes('db') ? [port] : [];
  const seen = {
    nodeId: name,
    vtep: address,
    addresses: [address, `100.64.0.${address.at(-1)}`],
    networks,
    containers,
    publishedPorts,
    ingressAddresses: [`10.255.0.${address.at(-1)}`],
  };
  return { name, address, seen: { ...seen, differences: [] } };
}

/** Every probe is answered, or none. */
function shop(policies: Policies, answers: boolean): CheckContext & { agents: FakeAgents } {
  const services = names.map((name) => {
    const own = Object.entries(policies[name] ?? {}).map(([key, value]) => [`tallship.${key}`, value] as const);
    const labels = { [stackLabel]: 'shop', ...Object.fromEntries(own) };
    return decode('Service', encode('Service', { id: name, spec: { name: `shop_${name}`, labels } }));
  });
  const tasks = names.map((name) =>
    decode('Task', encode('Task', { id: taskOf(name), serviceId: name, desiredState: 'RUNNING' })),
  );
  const workloads = { services, tasks, networks: [] };
  const agents = new FakeAgents([host('a', '192.0.2.1', 'job', 'web'), host('b', '192.0.2.2', 'db')], workloads);
  for (const name of answers ? [] : ['a', 'b']) agents.silent.add(name);
  return { agents, schedule: new Schedule(), workloads, hosts: ['a', 'b'] };
}

/** The first line, and those about policies. */
async function trace({ agents }: CheckContext, source: string, address: string, port: number): Promise<string[]> {
  const [from = hostEndpoint(source)] = findContainers(agents.topology, source);
  const traces = [await follow(agents, pathTo(agents.topology, from, address), port)];
  const drawn = drawTrace({ name: address, addresses: [address], port, traces }, (_, text) => text);
  return drawn.filter((line) => /^\S|allow|audit|policy/.test(line)).map((line) => line.replace(/^\S.*?: |^ +/, ''));
}

const lines = ({ summary, findings }: Section): string[] => [
  summary,
  ...findings.map(({ level, message }) => `${level}: ${message}`),
];
const onlyWeb = { db: { 'allow-from': 'web:5432' } };

test('a trace names every label that denies it, and the rule to add', async () => {
  assert.deepEqual(
    await trace(shop({ ...onlyWeb, job: { 'allow-to': 'none' } }, false), 'shop_job', '10.0.1.3', 5432),
    [
      '✗ denied by policy: allow-to of shop_job and allow-from of shop_db',
      'to allow it, set the label tallship.allow-to of shop_job to "db:5432", and add "job:5432" to the label tallship.allow-from of shop_db',
    ],
  );
  assert.match((await trace(shop(onlyWeb, false), 'shop_web', '10.0.1.3', 0)).join(), /add "web:icmp"/);
  assert.match((await trace(shop(onlyWeb, false), 'a', '192.0.2.2', 15_432)).join(), /add "192.0.2.1:5432"/);
  const outbound = await trace(shop({ web: { 'allow-to': 'db' } }, false), 'shop_web', '198.51.100.1', 443);
  assert.match(outbound.join(), /add "198.51.100.1:443" to the label tallship.allow-to of shop_web/);
});

test('a trace says which rule allows it, and what audit mode would deny', async () => {
  const audited = shop({ db: { ...onlyWeb.db, policy: 'audit' } }, true);
  assert.deepEqual(await trace(audited, 'shop_web', '10.0.1.3', 5432), [
    'replied in 1.0 ms',
    'allowed by "web:5432" in allow-from of shop_db',
  ]);
  assert.deepEqual(await trace(audited, 'shop_job', '10.0.1.3', 5432), [
    'replied in 1.0 ms',
    'audit mode: allow-from of shop_db would deny this',
    'to allow it, add "job:5432" to the label tallship.allow-from of shop_db',
  ]);
});

test('a trace says when a policy keeps it from measuring', async () => {
  assert.deepEqual(await trace(shop(onlyWeb, true), 'shop_web', '10.0.1.3', 5432), [
    'replied in 1.0 ms',
    'loss and packet size were not measured, because the policy denies ping',
    'allowed by "web:5432" in allow-from of shop_db',
  ]);
});

test('a connection that the routing mesh masquerades needs the addresses of both nodes', () => {
  const verdict = (rules: string, source: string, entry = 'a'): string => {
    const { agents } = shop({ db: { 'allow-from': rules } }, true);
    const [from = hostEndpoint(source)] = findContainers(agents.topology, source);
    const [to = assert.fail()] = findContainers(agents.topology, 'shop_db');
    const path = { ...pathTo(agents.topology, from, entry === 'a' ? '192.0.2.1' : '192.0.2.2'), entry, to };
    const [ruling] = agents.judge({ ...path, published: { taskAddress: '172.18.0.3', targetPort: 5432 } }, 15_432);
    return `${ruling?.outcome} ${ruling?.rule}`;
  };
  for (const source of ['b', 'shop_web']) {
    assert.equal(verdict('web', source), 'denied 192.0.2.1:5432, 192.0.2.2:5432');
    assert.equal(verdict('192.0.2.2', source), 'denied 192.0.2.1:5432');
    assert.equal(verdict('192.0.2.0/24', source), 'allowed 192.0.2.0/24');
  }
  assert.equal(verdict('192.0.2.2', 'shop_db', 'b'), 'denied 172.18.0.3:5432');
  assert.equal(verdict('192.0.2.1', 'a'), 'allowed 192.0.2.1');
  assert.equal(verdict('192.0.2.1', 'shop_web', 'b'), 'allowed 192.0.2.1');
});

test('a policy is not blamed for the failure of a connection that it allows', async () => {
  assert.doesNotMatch((await trace(shop(onlyWeb, false), 'shop_web', '10.0.1.3', 5432)).join(), /denied/);
});

test('trace and check name the policy that rules out an added address, even that of a third service', async () => {
  const withAdded = (policies: Policies): CheckContext => {
    const context = shop(policies, false);
    const db = hostNamed(context.agents.topology, 'b')?.containers[0] ?? assert.fail();
    Object.assign(db, { unassignedAddresses: ['10.0.1.200/32'] });
    Object.assign(db.devices[0] ?? assert.fail(), { addresses: ['10.0.1.200/32', '10.0.1.3/24'] });
    return context;
  };
  const reasonFor = async (policies: Policies, name = '10.0.1.200'): Promise<string> => {
    const { agents, workloads } = withAdded(policies);
    const { topology } = agents;
    const [from = assert.fail()] = findContainers(topology, 'shop_web');
    const report = await traceFromAll(agents, { topology, workloads, from, name }, [], { port: 80, involved: [] });
    return drawTrace(report, (_, text) => text).join('\n');
  };
  const job = { 'allow-from': 'none' };
  assert.match(
    await reasonFor({ job }),
    /10.0.1.200 was added inside shop_db.1, .* shop while shop_job enforces a policy/,
  );
  assert.doesNotMatch(await reasonFor(onlyWeb), /to allow it/);
  assert.doesNotMatch(await reasonFor({ job }, '10.0.1.3'), /added/);
  assert.doesNotMatch(await reasonFor({ job: { ...job, policy: 'audit' } }), /added/);
  const { findings } = await checkContainers(withAdded({ web: job }));
  assert.match(findings.map(({ message }) => message).join(), /added inside shop_db.1/);
});

test('a connection that passes against a policy is a fault, unless it may have had an allowed address', async () => {
  assert.deepEqual(await trace(shop(onlyWeb, true), 'shop_job', '10.0.1.3', 5432), [
    '✗ the policy is not enforced: allow-from of shop_db should deny this, but it gets through',
  ]);
  const admitting = (subnet: string): Promise<string[]> =>
    trace(shop({ db: { 'allow-from': subnet } }, true), 'a', '192.0.2.2', 15_432);
  assert.match((await admitting('203.0.113.0/24')).join(), /the policy is not enforced/);
  assert.deepEqual(await admitting('100.64.0.0/24'), ['replied in 1.0 ms']);
});

test("a denial that the kernel traced is a policy's on a worker, and a fault against the labels", async (t) => {
  const cause = 'nftables chain inet tallship-policy allow-from-1, handle 6: reject';
  const captures = new Map([['b', { hops: [], drops: [{ containerId: '', evidence: 'rule', cause }] }]]);
  const known = shop({}, false);
  const worker = { ...known, workloads: noWorkloads, agents: new FakeAgents(known.agents.topology.hosts) };
  for (const name of ['a', 'b']) worker.agents.silent.add(name);
  for (const { agents } of [known, worker])
    t.mock.method(agents, 'capture', async (_: unknown, send: () => Promise<object>) => ({
      result: await send(),
      captures,
    }));
  assert.deepEqual(lines(await checkPublishedPorts(worker)).slice(1), [
    "denied: port 15432 on b: a service's allow-from, on b",
  ]);
  assert.match(
    lines(await checkPublishedPorts(known)).join(),
    /problem: .*the labels allow this, but it is denied by policy/,
  );
});

test('check pings from a container that is allowed to, and lists a path without one as denied', async () => {
  const open = await checkContainers(shop({ db: { 'allow-from': 'web' } }, true));
  assert.deepEqual([open.denied, open.pairs[0]?.from.container], [0, `shop_web.1.${taskOf('web')}`]);
  const closed = await checkContainers(shop(onlyWeb, true));
  assert.deepEqual(
    [closed.denied, closed.pairs.length, closed.findings],
    [1, 2, [{ level: 'denied', message: 'ping from shop_job.1 to shop_db.1: allow-from of shop_db' }]],
  );
});

test('check tries what each label forbids, and fails only if that passes twice', async () => {
  const policies = { ...onlyWeb, job: { 'allow-to': 'db' } };
  const enforced = shop(policies, false);
  assert.deepEqual((await checkPolicies(enforced)).flatMap(lines), ['3 of 3 forbidden probes denied']);
  assert.deepEqual(
    enforced.agents.probed.toSorted(),
    ['shop_job.1 10.0.1.2 0', 'shop_job.1 192.0.2.1 0', 'shop_job.1 10.0.1.3 0'].toSorted(),
  );
  const leaking = shop(onlyWeb, true);
  const sections = await checkPolicies(leaking);
  assert.deepEqual(new Set(sections[0]?.findings.map(({ cause }) => cause)), new Set(['unenforced']));
  assert.match(
    sections.flatMap(lines).join(),
    /problem: ping from shop_job.1 to shop_db.1: the policy is not enforced/,
  );
  const run = { sections, before: leaking.agents.topology, after: leaking.agents.topology };
  assert.deepEqual([isConfirmed(run, []), isConfirmed(run, sections)], [false, true]);
  assert.deepEqual(await checkPolicies(shop({}, true)), []);
});

test('a published port that a policy closes to the nodes is denied, and a fault if it answers', async () => {
  assert.deepEqual(lines(await checkPublishedPorts(shop(onlyWeb, false))), [
    '1 denied by policy',
    'denied: port 15432 from the nodes: allow-from of shop_db',
  ]);
  assert.match(lines(await checkPublishedPorts(shop(onlyWeb, true))).join(), /problem: .*the policy is not enforced/);
});

test('check opens no connection that audit mode would report, and goes out from a container that may', async () => {
  const audit = { 'allow-from': 'web', 'allow-to': 'none', policy: 'audit' };
  const context = shop({ db: audit, job: { 'allow-to': 'none' } }, true);
  const sections = [await checkPublishedPorts(context), await checkOutbound(context, [], '198.51.100.1:443')];
  assert.deepEqual(context.agents.probed, ['shop_web.1 198.51.100.1 443']);
  assert.match(
    sections.flatMap(lines).join(),
    /untested: port 15432 .* would deny it.*untested: .*shop_db.1 on b: allow-to of shop_db would deny it/,
  );
});
