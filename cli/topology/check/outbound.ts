import { isIP } from 'node:net';
import type { Node, ProbeTarget } from '../../../proto/model/index.ts';
import { explainUnknownName } from '../explain-name.ts';
import { follow } from '../follow.ts';
import { mapLimited } from '../../base/map-limited.ts';
import { hostNamed, shortName } from '../model.ts';
import { preferIpv4 } from '../resolve.ts';
import { hostEndpoint, parseTarget, pathTo, type TraceEndpoint } from '../trace-path.ts';
import { retirementTest } from '../workloads.ts';
import { concurrentHosts, failedToTest, type CheckContext, type Finding, type Section } from './section.ts';

const qualityUntested = 'full-size packets and loss of outbound traffic';

/**
 * Tests forwarding and masquerading from one container on each host. Without a `destination` it connects to another node, so that
 * nothing outside the cluster is contacted unasked.
 */
export async function checkOutbound(
  context: CheckContext,
  nodes: readonly Node[],
  destination: string | undefined,
): Promise<Section> {
  const sources = sourcesOf(context);
  const untested = new Set<string>();
  const verdicts = await mapLimited(sources, concurrentHosts, async (source) => {
    const subject = `outbound traffic from ${shortName(source.container)} on ${source.host}`;
    const containers = [source.container];
    try {
      const finding = await (destination === undefined
        ? testOtherNode(context, source, nodes)
        : testDestination(context, source, destination, untested));
      if (finding === undefined && destination === undefined) untested.add(qualityUntested);
      return finding === undefined ? [] : [{ ...finding, message: `${subject}: ${finding.message}`, containers }];
    } catch (error) {
      return [failedToTest(subject, error, containers)];
    }
  });
  const findings = verdicts.flat();
  const tested = sources.length - findings.filter(({ level }) => level === 'untested').length;
  const summary = `containers on ${sources.length - findings.length} of ${tested} nodes reach ${destination ?? 'another node; use --outbound to test further'}`;
  const notes = [...untested].map((message): Finding => ({ level: 'untested', message }));
  return { name: 'outbound', summary: tested === 0 ? 'not tested' : summary, findings: [...findings, ...notes] };
}

function sourcesOf({ agents, hosts, workloads }: CheckContext): TraceEndpoint[] {
  const isRetiring = retirementTest(workloads);
  return hosts.flatMap((host) => {
    const { containers = [], networks = [] } = hostNamed(agents.topology, host) ?? {};
    const bridges = new Set(
      networks.filter(({ driver, internal }) => driver === 'bridge' && !internal).map(({ id }) => id),
    );
    const found = containers.find(
      ({ name, devices }) => !isRetiring(name) && devices.some(({ networkId }) => bridges.has(networkId)),
    );
    return found === undefined ? [] : [{ host, containerId: found.id, container: found.name }];
  });
}

async function testOtherNode(
  { agents }: CheckContext,
  source: TraceEndpoint,
  nodes: readonly Node[],
): Promise<Finding | undefined> {
  const others = nodes.filter(
    ({ description, status }) => description.hostname !== source.host && status.state === 'READY',
  );
  const other = others.find(({ manager }) => manager?.address) ?? others[0];
  const untested: Finding = {
    level: 'untested',
    message: 'no other node answers its host; name a destination with --outbound',
  };
  if (other === undefined) return untested;
  const target: ProbeTarget = { address: other.status.address, port: parseTarget(other.manager?.address ?? '').port };
  if ((await agents.probe(source, target)).outcome === 'answered') return undefined;
  if ((await agents.probe(hostEndpoint(source.host), target)).outcome !== 'answered') return untested;
  const { cause, reason } = await follow(agents, pathTo(agents.topology, source, target.address), target.port);
  // Operators may keep containers away from the nodes on purpose.
  return reason === undefined
    ? undefined
    : { level: cause === 'user-rule' || cause === 'no-route' ? 'warning' : 'problem', message: reason };
}

/** Adds what it leaves out to `untested`. */
async function testDestination(
  { agents, workloads }: CheckContext,
  from: TraceEndpoint,
  destination: string,
  untested: Set<string>,
): Promise<Finding | undefined> {
  const { topology } = agents;
  const { name, port } = parseTarget(destination);
  const resolved = isIP(name) === 0 ? await agents.resolve(from, name) : [name];
  const [address] = preferIpv4(resolved).addresses;
  if (address === undefined) {
    const [resolver] = (await agents.audit(from, name)).resolvers;
    return { level: 'problem', message: explainUnknownName({ topology, workloads, from, name }, resolver) };
  }
  for (const other of resolved) if (other !== address) untested.add(`outbound traffic to ${other}`);
  const { reason, quality } = await follow(agents, pathTo(topology, from, address), port);
  if (reason !== undefined) return { level: 'problem', message: reason };
  if (quality === undefined) untested.add(qualityUntested);
  else if (quality.mtu === undefined || quality.droppedBytes !== undefined)
    untested.add(`full-size packets of outbound traffic: ${name} does not answer large echo requests`);
  return undefined;
}
