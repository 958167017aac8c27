import { countOption, pinClient, Results } from './comparison.ts';
import { idleCommand } from './docker-client.ts';
import { measureLatency } from './network-latency.ts';
import { NetworkService, trafficPort, type ServicePath } from './network-service.ts';
import { measureThroughput } from './network-throughput.ts';
import { installPrograms } from './peer-programs.ts';
import { boxImage, withBothSystems, type System } from './two-systems.ts';

/**
 * The network between containers on different hosts, beside Docker Swarm's. The loopback rows are the control: they show the limit
 * of the client itself, and a ratio other than 1 there is noise.
 */

/** `mesh=1` also publishes an unused port through Tallship's routing mesh, which adds its rules to every host. */
export const options: readonly string[] = ['rounds', 'mesh'];

interface Side {
  readonly system: System;
  readonly service: NetworkService;
  readonly paths: readonly ServicePath[];
}

/** The machine's speed changes within a second, so both samples of a path are short and adjacent. */
function* turns(sides: readonly Side[], rounds: number): Generator<readonly [System, ServicePath]> {
  const all = sides.flatMap(({ system, paths }) => paths.map((path) => [system, path] as const));
  const pairs = [...Map.groupBy(all, ([, { name }]) => name).values()];
  for (let round = 0; round < rounds; round++)
    for (const pair of pairs) yield* round % 2 === 0 ? pair : pair.toReversed();
}

function compareLatency(sides: readonly Side[], rounds: number, results: Results): void {
  using _pinned = pinClient();
  for (const [system, { name, client, server, address, port }] of turns(sides, rounds)) {
    const namespaces = { clientNamespace: client.namespace, serverNamespace: server.namespace };
    const { requestUs, connectionUs, gbits } = measureLatency({
      ...namespaces,
      listenPort: trafficPort,
      address,
      port,
    });
    results.add(system, `${name}: request, us`, requestUs);
    results.add(system, `${name}: new connection, us`, connectionUs);
    results.add(system, `${name}: one stream on one CPU, Gbit/s`, gbits);
  }
}

function publishThroughMesh(system: System): Promise<unknown> {
  return system.api('h1').call('POST', '/services/create', {
    Name: 'bench-mesh',
    TaskTemplate: { ContainerSpec: { Image: boxImage, Args: idleCommand } },
    EndpointSpec: { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080 }] },
  });
}

async function compare(systems: readonly System[], rounds: number, hasMesh: boolean): Promise<void> {
  const results = new Results(systems);
  const sides: Side[] = [];
  for (const system of systems) {
    if (hasMesh && system.name === 'Tallship') await publishThroughMesh(system);
    const service = new NetworkService(system);
    await service.create();
    results.add(system, 'a new task resolves, ms', await service.timeNewName());
    sides.push({ system, service, paths: await service.paths() });
  }
  compareLatency(sides, rounds, results);
  for (const [system, path] of turns(sides, rounds))
    results.add(system, `${path.name}: iperf3, Gbit/s`, await measureThroughput(path));
  for (const { system, service } of sides)
    results.add(system, 'a killed task stops resolving, ms', await service.timeLostName());
  results.print();
}

export function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const rounds = countOption(given, 'rounds', 100);
  installPrograms(['iperf3']);
  return withBothSystems({ name: 'network', hostCount: 3, managerCount: 1 }, (systems) =>
    compare(systems, rounds, given.has('mesh')),
  );
}
