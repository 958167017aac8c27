import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { inNamespace, runOrThrow } from '../../agent/host/index.ts';
import { TestLab, ask, eventually, type TestHost } from '../../agent/network/testing/lab.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../../agent/network/testing/policies.ts';
import { blockedFlows } from '../../cli/commands/network/policy-preview.ts';
import { suggestPolicies, type Suggestion } from '../../cli/commands/network/policy-suggestion.ts';
import { RecordedTraffic, type Connection } from '../../cli/commands/network/recorded-traffic.ts';
import type { FlowInput } from '../../proto/gen/tallship/v1/Flow.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { Flow } from '../../proto/model/health/telemetry.ts';
import { optionsOf, type Service } from '../../proto/model/index.ts';
import { withDefaults } from '../../proto/rpc/index.ts';

/*
 * Needs root. On a network without IPv6, `talk` sends to groups, `near` and `far` answer, and `deaf` listens for nothing. `vpn` forwards
 * the connections of a client behind a tunnel, and later routes for `road` on a second network. Each is a Compose service with one task,
 * which sends from its virtual IP. The agents' flows go through the code of `tsctl`, and its rules back to the agents.
 */

type Labels = Record<string, Readonly<Record<string, string>>>;

const [from, to] = ['tallship.allow-from', 'tallship.allow-to'];
const lab = new TestLab();
const network = { ...testNetwork(1), subnets: testNetwork(1).subnets.slice(0, 1) };
const taskOf = (name: string, host: number, number: number): NetworkEndpoint => ({
  ...testTask(`mc_${name}`, { host, number }),
  ipv6: '',
});
const [talk, near, far] = [taskOf('talk', 1, 11), taskOf('near', 1, 12), taskOf('far', 2, 13)];
const [deaf, vpn] = [taskOf('deaf', 2, 14), taskOf('vpn', 1, 15)];
const tasks = [talk, near, far, deaf, vpn];
const tun = testNetwork(2);
const road = testTask('mc_road', { host: 2, number: 17, network: 2 });
const vpnOnTun = testTask('mc_vpn', { host: 1, number: 15, network: 2 });
const virtualIpOf = ({ ipv4 }: NetworkEndpoint): string => ipv4.replace(/\d+$/, '1$&');
const virtualIp = virtualIpOf(far);
/** Each group has its own port. Answers to a link-local address stay on their host, and those to a substitute address are lost. */
const groups = [
  { address: '239.1.2.3', port: 7600, answering: [near, far] },
  { address: '10.1.0.255', port: 7602, answering: [near, far] },
  { address: '255.255.255.255', port: 7604, answering: [near, far] },
  { address: 'ff02::7', port: 7606, answering: [near] },
  { address: 'ff05::7', port: 7608, answering: [] },
];
const boxes = new Map<NetworkEndpoint, string>();
const flows: Flow[] = [];
let heard: string[] = [];
let roaming = '';

const hostOf = ({ nodeId }: NetworkEndpoint): TestHost => lab.hosts[Number(nodeId.at(-1)) - 1] ?? assert.fail();
const box = (task: NetworkEndpoint): string => boxes.get(task) ?? assert.fail();
const anyAddress = (group: string): string => (group.includes(':') ? '::' : '0.0.0.0');
const sh = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout;
const collect = async (): Promise<Flow[]> =>
  (await Promise.all(lab.hosts.map((host) => host.call('collectFlows')))).flat();

function serviceOf(name: string, labels: Labels = {}, sysctls = {}): Service {
  const networks = { mc_road: [tun], mc_vpn: [network, tun] }[name] ?? [network];
  const task = { networks: networks.map(({ id }) => ({ network: id })), container: { sysctls } };
  const stack = { 'com.docker.stack.namespace': 'mc', 'tallship.behavior': 'compose' };
  const spec = { name, labels: { ...stack, ...labels[name] }, task };
  return withDefaults('Service', { id: name, spec });
}

const specsOf = (labels?: Labels, sysctls = {}) =>
  new Map([...tasks, road].map(({ serviceId }) => [serviceId, serviceOf(serviceId, labels, sysctls).spec]));

function connectionsOf(recorded: readonly FlowInput[], sysctls = {}, wanted = [...specsOf().keys()]): Connection[] {
  const traffic = new RecordedTraffic(new Set(wanted), new Set(specsOf().keys()));
  traffic.add(withDefaults('NodeReport', { flows: [...recorded] }));
  return traffic.list(specsOf({}, sysctls));
}

function suggestionFor(connections: Connection[], members = tasks, networks = [network, tun]): Suggestion {
  return suggestPolicies({
    stack: 'mc',
    services: members.map(({ serviceId }) => serviceOf(serviceId)),
    tasks: members.map(({ serviceId }) => withDefaults('Task', { serviceId, status: { state: 'RUNNING' } })),
    networks,
    known: new Set(specsOf().keys()),
    connections,
    startMs: 0,
    endMs: 0,
  });
}

const suggest = (connections = connectionsOf(flows), members = tasks): Labels =>
  Object.fromEntries(suggestionFor(connections, members).services.map(({ spec, labels }) => [spec.name, labels]));

const preview = (labels: Labels, networks = [network, tun], connections = connectionsOf(flows)): string[] =>
  blockedFlows(connections, specsOf(), specsOf(labels), networks).map(({ flow, rule }) => `${flow}: ${rule}`);

async function deploy(labels: Labels, members = tasks, on = network): Promise<void> {
  const endpoints = members.map((task) => {
    const { policy } = optionsOf(serviceOf(task.serviceId, labels));
    return { ...task, ...(policy && { policy }) };
  });
  const services = members.map((task) => {
    const { serviceId: name } = task;
    const compose = { containerName: `${name}-1` };
    return withDefaults('NetworkService', { id: name, name, stack: 'mc', ipv4: virtualIpOf(task), compose });
  });
  const state = { ...testState(on.id, endpoints), services };
  await Promise.all(lab.hosts.map((host) => host.call('applyNetwork', on, state)));
}

async function start(task: NetworkEndpoint): Promise<void> {
  const own = testRequest(task, task === road ? tun.id : network.id);
  const attachments = [...own.attachments, ...(task === vpn ? testRequest(vpnOnTun, tun.id).attachments : [])];
  const request = { ...own, attachments, sysctls: { 'net.ipv4.ip_forward': '1' } };
  boxes.set(task, (await hostOf(task).call('setUp', request)).namespacePath);
}

/** Sends to a group from a new ephemeral port. */
async function send(task: NetworkEndpoint, { address, port }: { address: string; port: number }): Promise<void> {
  const socket = await lab.datagrams(box(task), 0, anyAddress(address));
  socket.setBroadcast(true);
  socket.on('message', (message) => heard.push(`answer ${String(message)}`));
  await new Promise((done) => socket.send('?', port, address, done));
}

async function assertAllPasses(): Promise<void> {
  heard = [];
  for (const group of groups) await send(talk, group);
  const expected = groups.flatMap(({ port, answering }) => [
    ...[near, far].map(({ serviceId }) => `copy ${serviceId} ${port}`),
    ...answering.map(({ serviceId }) => `answer ${serviceId} ${port}`),
  ]);
  await eventually(async () => assert.deepEqual(heard.toSorted(), expected.toSorted()), 10_000);
  assert.equal(await ask(roaming, virtualIp, 80), `far ${virtualIpOf(vpn)}`);
  assert.match(await ask(roaming, '10.77.9.2', 443), /^outside /);
  assert.equal(await ask(box(near), vpn.ipv4, 2222), `far ${virtualIpOf(vpn)}`);
}

before(async () => {
  await lab.start(2);
  await Promise.all(lab.hosts.map((host) => host.call('applyNodes', [1, 2].map(testNode))));
  await deploy({});
  await deploy({}, [road, vpnOnTun], tun);
  for (const task of [...tasks, road]) await start(task);
  await collect();
  for (const task of [near, far])
    for (const { address, port } of groups) {
      const socket = await lab.datagrams(box(task), port, anyAddress(address));
      if (!address.endsWith('.255')) inNamespace(box(task), () => socket.addMembership(address));
      socket.on('message', (_, sender) => {
        heard.push(`copy ${task.serviceId} ${port}`);
        // Node names the zone of a link-local address after an interface of the test's own namespace.
        socket.send(`${task.serviceId} ${port}`, sender.port, sender.address.replace(/%.*/, ''));
      });
    }
  roaming = lab.namespace('roaming');
  await sh(
    box(vpn),
    `ip link add tunnel up type veth peer name tunnel netns ${roaming}; ip address add 10.8.0.1/24 dev tunnel
    iptables -t nat -A POSTROUTING -o eth0 -j MASQUERADE
    iptables -t nat -A PREROUTING -i eth0 -p tcp --dport 2222 -j DNAT --to ${far.ipv4}:22`,
  );
  await sh(roaming, 'ip link set tunnel up; ip address add 10.8.0.2/24 dev tunnel; ip route add default via 10.8.0.1');
  for (const port of [22, 80]) await lab.serve(box(far), port, 'far');
  await lab.serve(lab.client, 443, 'outside');
  for (const task of [talk, near, far])
    await eventually(async () => assert.equal(await sh(box(task), 'ip address show tentative'), ''));
  await assertAllPasses();
  flows.push(...(await collect()));
});

after(() => lab.stop());

test('flows name the receiver of each copy, and no group or address of a container', () => {
  const copies = flows
    .filter(({ via }) => via.endsWith('cast'))
    .map(({ source, destination, port, via }) => `${source.service} ${destination.service} ${port} ${via}`);
  const expected = ['mc_far', 'mc_near'].flatMap((name) =>
    groups.map(({ address, port }) => `mc_talk ${name} ${port} ${address.endsWith('.255') ? 'broad' : 'multi'}cast`),
  );
  assert.deepEqual(copies.toSorted(), expected);
  const unnamed = flows.flatMap(({ source, destination }) => [source, destination]).filter(({ service }) => !service);
  assert.deepEqual(
    unnamed.map(({ address }) => address),
    ['10.77.9.2'],
  );
});

test('the suggested rules allow what was used, and it still passes from other ephemeral ports', async () => {
  const copies = (name: string): string => groups.map(({ port }) => `${name}:${port}/udp`).join(', ');
  const answers = (name: string): string => `${name}:32768-60999/udp`;
  const labels = suggest();
  assert.deepEqual(labels, {
    mc_talk: { [from]: `${answers('far')}, ${answers('near')}`, [to]: `${copies('far')}, ${copies('near')}` },
    mc_near: { [from]: copies('talk'), [to]: `${answers('talk')}, vpn:2222` },
    mc_far: { [from]: `${copies('talk')}, vpn:22, vpn:80`, [to]: answers('talk') },
    mc_deaf: { [from]: 'none', [to]: 'none' },
    mc_vpn: { [from]: 'near:2222', [to]: 'far:22, far:80, 10.77.9.2:443' },
  });
  assert.deepEqual(preview(labels), []);
  await deploy(labels);
  await assertAllPasses();
});

test('the preview lists the copies and forwarded connections that rules then block', async () => {
  const labels = { mc_far: { [from]: 'vpn, talk:7602-7608/udp' }, mc_vpn: { [to]: 'far:22' } };
  assert.deepEqual(preview(labels), [
    'mc_talk -> mc_far:7600/udp: allow-from of mc_far',
    'mc_vpn -> 10.77.9.2:443/tcp: allow-to of mc_vpn',
    'mc_vpn -> mc_far:80/tcp: allow-to of mc_vpn',
  ]);
  assert.deepEqual(preview({ mc_talk: { [to]: 'far, near:7600-7606/udp' } }), [
    'mc_talk -> mc_near:7608/udp: allow-to of mc_talk',
  ]);
  await deploy(labels);
  await assert.rejects(ask(roaming, virtualIp, 80), /ECONNREFUSED/);
  await assert.rejects(ask(roaming, '10.77.9.2', 443), /ECONNREFUSED/);
  heard = [];
  for (const group of groups.slice(0, 2)) await send(talk, group);
  await eventually(async () => assert.ok(heard.includes('copy mc_far 7602')));
  assert.ok(!heard.includes('copy mc_far 7600'));
});

test('the preview lists answers if the rules allow only the ports that were recorded', () => {
  const rules = flows.filter(({ source }) => source.service === 'mc_far').map(({ port }) => `talk:${port}/udp`);
  assert.deepEqual(preview({ mc_far: { [to]: rules.join(', ') } }), [
    'mc_far -> mc_talk:32768-60999/udp: allow-to of mc_far',
  ]);
});

test("the preview lists all copies on a network with Swarm's layout once any service enforces a policy", () => {
  const blocked = preview({ mc_deaf: { [from]: 'none' } }, [{ ...network, singleInterface: false }]);
  assert.equal(blocked.length, 2 * groups.length);
  assert.equal(blocked[0], 'mc_talk -> mc_far:7600/udp: any policy on network net1, whose layout is swarm');
  assert.deepEqual(
    suggestionFor(connectionsOf(flows), tasks, [{ ...network, singleInterface: false }, tun]).services,
    [],
  );
});

test('only ports that the kernel may have picked become a range, and IGMP in the flows of older agents is ignored', () => {
  const [sender, receiver] = [talk, far].map(({ serviceId, ipv4 }) => ({ service: serviceId, address: ipv4 }));
  const udp = { protocol: 'udp', network: 'net1' };
  const recorded = [
    { ...udp, source: { ...sender }, destination: { ...receiver }, port: 45_588, via: 'multicast' },
    ...[7700, 45_588, 50_000].map((port) => ({ ...udp, source: { ...receiver }, destination: { ...sender }, port })),
    { source: { ...receiver }, destination: { kind: 'external', address: '224.0.0.22' }, protocol: '2' },
  ];
  const sysctls = { 'net.ipv4.ip_local_port_range': '49152 65535' };
  assert.equal(
    suggest(connectionsOf(recorded, sysctls))['mc_far']?.[to],
    'talk:7700/udp, talk:45588/udp, talk:49152-65535/udp',
  );
  assert.equal(suggest(connectionsOf(recorded.slice(0, 3)))['mc_far']?.[to], 'talk:7700/udp, talk:45588/udp');
});

test("answers that only go to the sender's virtual IP still pass from other ephemeral ports", async () => {
  const discover = async (): Promise<void> => {
    heard = [];
    await send(talk, groups[0] ?? assert.fail());
    await eventually(async () => assert.equal(heard.filter((line) => line.startsWith('answer')).length, 2));
  };
  await deploy({});
  await collect();
  await discover();
  const recorded = (await collect()).filter(({ protocol }) => protocol === 'udp');
  const answers = recorded.filter(({ destination }) => destination.service === 'mc_talk');
  assert.deepEqual(
    answers.map(({ via }) => via),
    ['vip', 'vip'],
  );
  const labels = suggest(connectionsOf(recorded));
  assert.equal(labels['mc_talk']?.[from], 'far:32768-60999/udp, near:32768-60999/udp');
  await deploy(labels);
  await discover();
});

test('a sender that has left the network is still named', async () => {
  const job = taskOf('job', 1, 16);
  await deploy({}, [...tasks, job]);
  await start(job);
  await collect();
  heard = [];
  await send(job, groups[0] ?? assert.fail());
  await eventually(async () => assert.ok(heard.includes('answer mc_far 7600')));
  await deploy({});
  const pairs = (await hostOf(far).call('collectFlows'))
    .filter(({ protocol }) => protocol === 'udp')
    .map(({ source, destination }) => `${source.service} ${destination.service}`);
  assert.deepEqual(pairs.toSorted(), ['mc_far mc_job', 'mc_job mc_far']);
});

test('any policy on a network stops a router for its neighbours, as the preview and the suggestion say', async () => {
  await sh(box(road), `ip route add 10.1.0.0/24 via ${vpnOnTun.ipv4}`);
  await collect();
  assert.equal(await ask(box(road), far.ipv4, 80), `far ${virtualIpOf(vpn)}`);
  const recorded = await collect();
  const cause = 'any policy on network net2, where no container may then act as a router';
  const open = { mc_road: { [from]: 'any' } };
  assert.deepEqual(preview(open, [network, tun], connectionsOf(recorded, {}, [])), [
    `mc_road -> mc_vpn:80/tcp: ${cause}`,
  ]);
  const audited = { mc_road: { [from]: 'any', 'tallship.policy': 'audit' } };
  assert.deepEqual(preview(audited, [network, tun], connectionsOf(recorded)), []);
  const members = [road, vpn, far];
  assert.deepEqual(
    suggestionFor(connectionsOf(recorded), members).warnings,
    ['mc_road', 'mc_vpn'].map(
      (name) => `service ${name}: it gets no rules, because mc_road -> mc_vpn:80/tcp would be blocked by ${cause}`,
    ),
  );
  const labels = suggest(connectionsOf(recorded), members);
  assert.deepEqual(labels, { mc_far: { [from]: 'vpn:80', [to]: 'none' } });
  assert.deepEqual(preview(labels, [network, tun], connectionsOf(recorded)), []);
  await deploy(labels);
  assert.match(await ask(box(road), far.ipv4, 80), /^far /);
  await deploy(open, [road, vpnOnTun], tun);
  await assert.rejects(ask(box(road), far.ipv4, 80, 500), /ETIMEDOUT/);
});

test('any policy on a network stops a gateway without NAT, as the preview says', async () => {
  await deploy({});
  await sh(box(vpn), 'iptables -t nat -F POSTROUTING');
  await sh(box(far), `ip route add 10.8.0.0/24 via ${vpn.ipv4}`);
  await collect();
  assert.equal(await ask(roaming, far.ipv4, 22), 'far 10.8.0.2');
  const recorded = await collect();
  assert.deepEqual(
    recorded.filter(({ source }) => source.service === 'mc_vpn').map(({ via, routedNetwork }) => [via, routedNetwork]),
    [['', 'net1']],
  );
  const labels = { mc_deaf: { [from]: 'none' } };
  assert.deepEqual(preview(labels, [network], connectionsOf(recorded, {}, ['mc_deaf'])), [
    'mc_vpn -> mc_far:22/tcp: any policy on network net1, where no container may then act as a router',
  ]);
  await deploy(labels);
  await assert.rejects(ask(roaming, far.ipv4, 22, 500), /ETIMEDOUT/);
});
