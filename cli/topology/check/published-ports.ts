import type { ObservedPort } from '../../../proto/model/index.ts';
import type { Trace } from '../draw-trace.ts';
import { followAll } from '../follow.ts';
import { mapLimited } from '../../base/map-limited.ts';
import { hostNamed } from '../model.ts';
import { hostEndpoint, pathTo } from '../trace-path.ts';
import { concurrentHosts, failedToTest, tracesMax, type CheckContext, type Finding, type Section } from './section.ts';

interface PortTest {
  readonly host: string;
  /** Another node where possible, because a host's own connections bypass its FORWARD chain. */
  readonly client: string;
  readonly address: string;
  readonly port: number;
  readonly backends: number;
}

/** A published port picks its backend at random. */
const connections = { perBackend: 8, max: 24 };

/** Connects to every published TCP port on every node. */
export async function checkPublishedPorts(context: CheckContext): Promise<Section> {
  const { agents, hosts } = context;
  const findings: Finding[] = [];
  const portsOf = (host: string): readonly ObservedPort[] => hostNamed(agents.topology, host)?.publishedPorts ?? [];
  const tests = hosts.flatMap((host, index) => {
    const own = agents.topology.hosts.find(({ name }) => name === host)?.address || '127.0.0.1';
    const next = hosts[(index + 1) % hosts.length] ?? host;
    return portsOf(host)
      .filter(({ protocol }) => protocol === 'tcp')
      .map(({ hostIp, port, targets }): PortTest => {
        const backends = targets.filter((target) => target.startsWith('[') === (hostIp || own).includes(':')).length;
        const isRemote = next !== host && (hostIp === '' || hostIp === own);
        return isRemote
          ? { host, client: next, address: own, port, backends }
          : { host, client: host, address: hostIp || localAddress(context, host, own), port, backends };
      });
  });
  let answered = 0;
  const failures = await mapLimited(
    [...Map.groupBy(tests, ({ client }) => client)],
    concurrentHosts,
    async ([client, own]) => {
      try {
        const failed = await failingTests(context, client, own);
        answered += own.length - failed.length;
        return failed;
      } catch (error) {
        findings.push(failedToTest(`published ports from ${client}`, error));
        return [];
      }
    },
  );
  const verdicts = await mapLimited([...failures.flat().entries()], concurrentHosts, ([index, test]) =>
    investigate(context, test, index < tracesMax),
  );
  answered += verdicts.filter((verdict) => verdict === undefined).length;
  findings.push(...verdicts.flatMap((verdict) => verdict ?? []));
  const others = new Set(
    hosts.flatMap(portsOf).flatMap(({ protocol, port }) => (protocol === 'tcp' ? [] : `${port}/${protocol}`)),
  );
  if (others.size > 0)
    findings.push({ level: 'untested', message: `published ports other than TCP: ${[...others].join(', ')}` });
  if (answered > 0) findings.push({ level: 'untested', message: 'full-size packets and loss through published ports' });
  const summary = `${answered} of ${tests.length} accept connections${hosts.length === 1 ? ' from the host itself' : ''}`;
  return { name: 'published ports', summary: tests.length === 0 ? 'none to test' : summary, findings };
}

/** Connects in rounds, so that a small listen queue does not overflow. */
async function failingTests({ agents }: CheckContext, client: string, tests: readonly PortTest[]): Promise<PortTest[]> {
  const failed = new Set<PortTest>();
  for (let round = 0; round < connections.max; round++) {
    const due = tests.filter(
      (test) => !failed.has(test) && round <= Math.max(0, test.backends - 1) * connections.perBackend,
    );
    const results = await agents.probeAll(
      hostEndpoint(client),
      due.map(({ address, port }) => ({ address, port })),
    );
    for (const [index, test] of due.entries()) if (results[index]?.outcome !== 'answered') failed.add(test);
  }
  return [...failed];
}

/** A node behind 1:1 NAT may be unable to reach its own advertised address. */
function localAddress({ agents }: CheckContext, host: string, address: string): string {
  const addresses = hostNamed(agents.topology, host)?.addresses ?? [];
  return addresses.includes(address) ? address : (addresses[0] ?? '127.0.0.1');
}

/** Undefined if the port works after all. */
async function investigate(
  context: CheckContext,
  { host, client, address, port }: PortTest,
  shouldTrace: boolean,
): Promise<Finding | undefined> {
  const { agents, workloads } = context;
  const subject = `port ${port} on ${host}`;
  const service = workloads.services.find(({ ports }) =>
    ports.some((each) => each.protocol === 'TCP' && each.publishedPort === port),
  );
  const about = service === undefined ? {} : { serviceId: service.id };
  const local = client === host ? address : localAddress(context, host, address);
  const worksLocally = async (): Promise<boolean> =>
    (await agents.probe(hostEndpoint(host), { address: local, port })).outcome === 'answered';
  const trace = async (from: string, to: string): Promise<Trace | undefined> =>
    (await followAll(agents, pathTo(agents.topology, hostEndpoint(from), to), port)).find(
      ({ reason }) => reason !== undefined,
    );
  try {
    if (!shouldTrace) {
      const message = `${subject} does not answer ${client}; run \`tsctl network trace ${client} ${host}:${port}\``;
      return { level: (await worksLocally()) ? 'warning' : 'problem', message, ...about };
    }
    let result = await trace(client, address);
    if (result === undefined) return undefined;
    // A provider's firewall often admits only a load balancer, and TS-USER exists to restrict clients.
    const isFiltered =
      (result.cause === 'underlay' && result.stations[1]?.there === 'missed' && client !== host) ||
      result.cause === 'user-rule';
    if (isFiltered && (await worksLocally()))
      return { level: 'warning', message: `${subject} answers only the host itself, not ${client}: ${result.reason}` };
    if (isFiltered) result = await trace(host, local);
    if (result === undefined) return undefined;
    const { cause, reason, way } = result;
    const mayBeRollout = cause === 'listener' || cause === 'unknown';
    const involved = mayBeRollout ? { ...about, containers: way.to === undefined ? [] : [way.to.container] } : {};
    return { level: cause === 'user-rule' ? 'warning' : 'problem', message: `${subject}: ${reason}`, ...involved };
  } catch (error) {
    return { ...failedToTest(subject, error), ...about };
  }
}
