import { once } from 'node:events';
import { join } from 'node:path';
import { runOrThrow } from '../../agent/host/index.ts';
import { TestLab } from '../../agent/network/testing/lab.ts';
import {
  containerOf,
  endpointOf,
  nodeOf,
  overlay,
  range,
  serviceOf,
  stateOf,
} from '../../agent/network/testing/large-cluster.ts';
import { quantile } from './samples.ts';

/** How the agent's network code and the kernel respond to a larger cluster. Each node has 30 endpoints on one overlay network. */

export const parts = ['changes', 'vip'];
const joins = 20;

const row = (what: string, small: number, large: number): object => ({
  what,
  small: small.toFixed(2),
  large: large.toFixed(2),
  ratio: (large / small).toFixed(2),
});

async function changeCosts(
  lab: TestLab,
  nodes: number,
  services: number,
): Promise<Record<'endpoint' | 'node', number>> {
  const networkNamespace = lab.namespace(`host-${nodes}-${services}`);
  const args = [join(import.meta.dirname, 'network-scale-host.ts'), `${networkNamespace}.d`, nodes, services, joins];
  const { stdout, stderr } = await runOrThrow(process.execPath, args.map(String), { networkNamespace });
  process.stderr.write(stderr);
  return JSON.parse(stdout);
}

async function changes(lab: TestLab): Promise<object[]> {
  const [small, large] = [await changeCosts(lab, 50, 1), await changeCosts(lab, 500, 1)];
  const [few, many] = [await changeCosts(lab, 50, 200), await changeCosts(lab, 500, 2000)];
  return [
    row('CPU ms per joining node, 50 and 500 nodes', small.node, large.node),
    row('CPU ms per endpoint, one service of 1,500 and 15,000', small.endpoint, large.endpoint),
    row('CPU ms per endpoint, 200 and 2,000 services', few.endpoint, many.endpoint),
  ];
}

/** Returns a function that times the first datagram of a new flow, from one container through a VIP to another. */
async function vipProbe(
  lab: TestLab,
  number: number,
  serviceCount: number,
): Promise<(round: number) => Promise<number>> {
  const host = lab.hosts[number - 1];
  if (host === undefined) throw new Error(`the lab has no host ${number}`);
  const endpoints = range(serviceCount).map((service) => endpointOf(service, { node: 1, service }));
  await host.call('applyNodes', [nodeOf(1, host.address)]);
  await host.call('applyNetwork', overlay, stateOf({ endpoints, services: range(serviceCount).map(serviceOf) }));
  const start = async (service: number): Promise<string> =>
    (await host.call('setUp', containerOf(endpointOf(service, { node: 1, service })))).namespacePath;
  const client = await start(1);
  const server = await lab.datagrams(await start(serviceCount), 80);
  return async (round) => {
    const socket = await lab.datagrams(client, 10_000 + round);
    const received = once(server, 'message', { signal: AbortSignal.timeout(5000) });
    const sentAt = performance.now();
    socket.send('x', 80, serviceOf(serviceCount).ipv4);
    await received;
    return (performance.now() - sentAt) * 1000;
  };
}

async function vip(lab: TestLab): Promise<object[]> {
  await lab.start(2);
  const [few, many] = [await vipProbe(lab, 1, 10), await vipProbe(lab, 2, 10_000)];
  const times: Record<'few' | 'many', number[]> = { few: [], many: [] };
  for (const round of range(400)) {
    times.few.push(await few(round));
    times.many.push(await many(round));
  }
  return [
    row(
      'us for the first packet to a VIP, 10 and 10,000 services',
      quantile(times.few, 0.5),
      quantile(times.many, 0.5),
    ),
  ];
}

export async function run(selected: readonly string[]): Promise<object[]> {
  const lab = new TestLab();
  const rows: object[] = [];
  try {
    for (const [name, part] of Object.entries({ changes, vip }))
      if (selected.length === 0 || selected.includes(name)) rows.push(...(await part(lab)));
    return rows;
  } finally {
    await lab.stop();
  }
}
