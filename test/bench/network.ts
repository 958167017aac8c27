import { releasePrograms } from '../e2e/bundles.ts';
import { countOption, pinClient, Results } from './comparison.ts';
import { idleCommand } from './docker-client.ts';
import { measureLatency } from './network-latency.ts';
import { NetworkService, trafficPort, type ServicePath } from './network-service.ts';
import { measureThroughput } from './network-throughput.ts';
import { installPrograms } from './peer-programs.ts';
import { boxImage, withSystem, type System } from './two-systems.ts';

/**
 * The network between containers on different hosts, beside Docker Swarm's or, with the part `release`, an earlier release's. The loopback rows are the control: they show the limit
 * of the client itself, and a ratio other than 1 there is noise.
 */

export const parts: readonly string[] = ['release'];
const latestRelease = '8c7f2b826';

/** `mesh=1` also publishes an unused port through Tallship's routing mesh, which adds its rules to every host. `baseline` is the release's commit. */
export const options: readonly string[] = ['rounds', 'mesh', 'baseline'];

interface Side {
  readonly name: string;
  readonly service: NetworkService;
  readonly paths: readonly ServicePath[];
}

/** The machine's speed changes within a second, so both samples of a path are short and adjacent. */
function* turns(sides: readonly Side[], rounds: number): Generator<readonly [Side, ServicePath]> {
  const all = sides.flatMap((side) => side.paths.map((path) => [side, path] as const));
  const pairs = [...Map.groupBy(all, ([, { name }]) => name).values()];
  for (let round = 0; round < rounds; round++)
    for (const pair of pairs) yield* round % 2 === 0 ? pair : pair.toReversed();
}

function compareLatency(sides: readonly Side[], rounds: number, results: Results): void {
  using _pinned = pinClient();
  for (const [side, { name, client, server, address, port }] of turns(sides, rounds)) {
    const namespaces = { clientNamespace: client.namespace, serverNamespace: server.namespace };
    const { requestUs, connectionUs, gbits } = measureLatency({
      ...namespaces,
      listenPort: trafficPort,
      address,
      port,
    });
    results.add(side, `${name}: request, us`, requestUs);
    results.add(side, `${name}: new connection, us`, connectionUs);
    results.add(side, `${name}: one stream on one CPU, Gbit/s`, gbits);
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
  const sides: Side[] = [];
  const results = new Results(sides);
  for (const system of systems) {
    if (hasMesh && system.name === 'Tallship') await publishThroughMesh(system);
    const service = new NetworkService(system);
    await service.create();
    const resolvedMs = await service.timeNewName();
    const name = sides.some((other) => other.name === system.name) ? 'release' : system.name;
    const side = { name, service, paths: await service.paths() };
    sides.push(side);
    results.add(side, 'a new task resolves, ms', resolvedMs);
  }
  compareLatency(sides, rounds, results);
  for (const [side, path] of turns(sides, rounds))
    results.add(side, `${path.name}: iperf3, Gbit/s`, await measureThroughput(path));
  for (const side of sides) results.add(side, 'a killed task stops resolving, ms', await side.service.timeLostName());
  results.print();
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const rounds = countOption(given, 'rounds', 100);
  installPrograms(['iperf3']);
  const layout = { name: 'network', hostCount: 3, managerCount: 1 };
  const release = selected.includes('release')
    ? { name: 'release', programs: await releasePrograms(given.get('baseline') ?? latestRelease) }
    : undefined;
  await withSystem('Tallship', layout, (own) =>
    withSystem(release ? 'Tallship' : 'Swarm', { ...layout, ...release }, (peer) =>
      compare([own, peer], rounds, given.has('mesh')),
    ),
  );
}
