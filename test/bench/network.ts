import { exec, until } from '../../deploy/lab/index.ts';
import { countOption, interleaved, pinClient, Results } from './comparison.ts';
import { measureLatency } from './network-latency.ts';
import { NetworkService, trafficPort, type ServicePath } from './network-service.ts';
import { installPrograms } from './peer-programs.ts';
import { withBothSystems, type System } from './two-systems.ts';

/**
 * The network between containers on different hosts, beside Docker Swarm's. The loopback rows are the control: they show the limit
 * of the client itself, and a ratio other than 1 there is noise.
 */

export const options: readonly string[] = ['rounds'];

/** Gbit/s of one iperf3 stream, with each end pinned to a CPU. */
async function measureThroughput({ lab }: System, { server, client, address, port }: ServicePath): Promise<number> {
  await exec(lab, server.host, [...server.enter, ...`iperf3 -s -1 -D -A 0 -p ${trafficPort}`.split(' ')]);
  const listeners = [...server.enter, 'ss', '-Hltn', `sport = ${trafficPort}`];
  await until('iperf3 listens', async () => (await exec(lab, server.host, listeners)) || undefined);
  const output = await exec(lab, client.host, [
    ...client.enter,
    ...`iperf3 -J -A 1 -n 500M -c ${address} -p ${port}`.split(' '),
  ]);
  await until('iperf3 has exited', async () => (await exec(lab, server.host, listeners)) === '' || undefined);
  const report: { end: { sum_received: { bits_per_second: number } } } = JSON.parse(output);
  return report.end.sum_received.bits_per_second / 1e9;
}

interface Side {
  readonly system: System;
  readonly service: NetworkService;
  readonly paths: readonly ServicePath[];
}

function compareLatency(sides: readonly Side[], rounds: number, results: Results): void {
  using _pinned = pinClient();
  for (const { system, paths } of interleaved(sides, rounds)) {
    for (const { name, client, server, address, port } of paths) {
      const namespaces = { clientNamespace: client.namespace, serverNamespace: server.namespace };
      const { requestUs, connectionUs } = measureLatency({ ...namespaces, listenPort: trafficPort, address, port });
      results.add(system, `${name}: request, us`, requestUs);
      results.add(system, `${name}: new connection, us`, connectionUs);
    }
  }
}

async function compare(systems: readonly System[], rounds: number): Promise<void> {
  const results = new Results(systems);
  const sides: Side[] = [];
  for (const system of systems) {
    const service = new NetworkService(system);
    await service.create();
    results.add(system, 'a new task resolves, ms', await service.timeNewName());
    sides.push({ system, service, paths: await service.paths() });
  }
  compareLatency(sides, 8 * rounds, results);
  for (const { system, paths } of interleaved(sides, rounds))
    for (const path of paths) results.add(system, `${path.name}: Gbit/s`, await measureThroughput(system, path));
  for (const { system, service } of sides)
    results.add(system, 'a killed task stops resolving, ms', await service.timeLostName());
  results.print();
}

export function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const rounds = countOption(given, 'rounds', 5);
  installPrograms(['iperf3']);
  return withBothSystems({ name: 'network', hostCount: 3, managerCount: 1 }, (systems) => compare(systems, rounds));
}
