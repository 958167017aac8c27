import assert from 'node:assert/strict';
import { TestLab, ask, type TestHost } from '../../agent/network/testing/lab.ts';
import {
  testNetwork,
  testNode,
  testPolicy,
  testRequest,
  testState,
  testTask,
} from '../../agent/network/testing/policies.ts';
import { FlowTable } from '../../agent/telemetry/flow-table.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkPolicy } from '../../proto/model/network/policy.ts';
import type { Route } from './flows-traffic.ts';
import { sendTraffic } from './flows.ts';
import { describeMedian, quantile } from './samples.ts';

/**
 * The cost of network policies. Networks with different rules take turns, and each is compared with one on hosts that have no policy.
 * A second such network is the control, which shows the error of the method. As by default, clients use virtual IPs and flows are counted.
 */

const ruleCount = 100;
const rounds = 300;
const port = 9000;
const places = ['two hosts', 'one host', 'outbound'] as const;

/** Half name a service that has a task, and half a subnet. The rules that match come last. */
function rulesFor(...matching: readonly string[]): string[] {
  const others = Array.from({ length: ruleCount - matching.length }, (_, at) =>
    at % 2 === 0 ? `other${at} tcp ${1000 + at}` : `10.100.${at}.0/24 tcp ${1000 + at}`,
  );
  return [...others, ...matching.map((peer) => `${peer} tcp ${port} ${port + 9}`)];
}

const client = testPolicy({ to: rulesFor('local', 'remote', '10.77.9.0/24') });
const server = testPolicy({ from: rulesFor('client') });

interface Variant {
  readonly name: string;
  /** The client's host, and the remote server's. */
  readonly hosts: readonly [number, number];
  readonly client?: NetworkPolicy;
  readonly server?: NetworkPolicy;
}

const variants: readonly Variant[] = [
  { name: 'no policy', hosts: [3, 4] },
  { name: `${ruleCount} allow-from`, hosts: [1, 2], server },
  { name: `and ${ruleCount} allow-to`, hosts: [1, 2], client, server },
  { name: 'no rules, same hosts', hosts: [1, 2] },
  { name: 'control', hosts: [3, 4] },
];

async function start(host: TestHost, task: NetworkEndpoint, networkId: string): Promise<string> {
  const { namespacePath } = await host.call('setUp', testRequest(task, networkId));
  using flows = new FlowTable(namespacePath, 'ipv4');
  await flows.install([{ address: `${task.ipv4}/24`, gateway: '' }]);
  return namespacePath;
}

async function prepare(
  lab: TestLab,
  variant: Variant,
  network: number,
): Promise<Record<(typeof places)[number], Route>> {
  const [near, far] = variant.hosts.map((number) => lab.hosts[number - 1]);
  assert.ok(near && far);
  const task = (
    service: string,
    { number: host }: TestHost,
    number: number,
    policy?: NetworkPolicy,
  ): NetworkEndpoint => ({
    ...testTask(service, { host, number, network }),
    ...(policy && { policy }),
  });
  const source = task('client', near, 2, variant.client);
  const [local, remote] = [task('local', near, 3, variant.server), task('remote', far, 4, variant.server)];
  const others = Array.from({ length: ruleCount / 2 }, (_, at) => task(`other${2 * at}`, far, 10 + at));
  const vips = { local: `10.${network}.0.103`, remote: `10.${network}.0.104` };
  const services = Object.entries(vips).map(([id, ipv4]) => ({
    id,
    name: id,
    aliases: [],
    mode: 'VIP' as const,
    ipv4,
    ipv6: '',
  }));
  const state = { ...testState(`net${network}`, [source, local, remote, ...others]), services };
  for (const host of [near, far]) await host.call('applyNetwork', testNetwork(network), state);
  const from = await start(near, source, state.networkId);
  const routes = {
    'two hosts': { client: from, server: await start(far, remote, state.networkId), address: vips.remote },
    'one host': { client: from, server: await start(near, local, state.networkId), address: vips.local },
    outbound: { client: from, server: lab.client, address: '10.77.9.2', port: port + network },
  };
  for (const { address } of Object.values(routes)) await assert.rejects(ask(from, address, port - 1), /ECONNREFUSED/);
  const denials = [...(await near.call('takeDenials')).denials, ...(await far.call('takeDenials')).denials];
  assert.equal(denials.length, variant.client ? 3 : variant.server ? 2 : 0, 'the rules are in force');
  return routes;
}

/** The first variant's median, and for each other the median of the rounds' ratios, which cancels drift. */
function row(what: string, samples: readonly (readonly number[])[]): object {
  const base = samples.map(([first = NaN]) => first);
  const cells = variants.map(({ name }, column) => [
    name,
    column === 0
      ? quantile(base, 0.5).toFixed(1)
      : describeMedian(samples.map((values) => (values[column] ?? NaN) / (values[0] ?? NaN))),
  ]);
  return { what, ...Object.fromEntries(cells) };
}

export async function run(): Promise<object[]> {
  const lab = new TestLab();
  try {
    await lab.start(4);
    const nodes = lab.hosts.map(({ number }) => testNode(number));
    await Promise.all(lab.hosts.map((host) => host.call('applyNodes', nodes)));
    const networks: Awaited<ReturnType<typeof prepare>>[] = [];
    for (const variant of variants) networks.push(await prepare(lab, variant, networks.length + 1));
    return places.flatMap((place) => {
      const { rates } = sendTraffic({ routes: networks.map((routes) => routes[place]), port, rounds });
      return Object.entries(rates).map(([what, samples]) => row(`${place}: ${what}`, samples));
    });
  } finally {
    await lab.stop();
  }
}
