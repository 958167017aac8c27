import { isIP } from 'node:net';
import type { Node, ObservedContainer, ProbeTarget } from '../../../proto/model/index.ts';
import { isLossy } from '../../../proto/model/network/path-health.ts';
import type { Agents } from '../agents.ts';
import type { Diagnosis } from '../trace/causes.ts';
import { explainUnknownName } from '../trace/explain-name.ts';
import { explainBlackHole } from '../trace/explain.ts';
import { follow, testHandshakes } from '../trace/follow-probe.ts';
import { hostNamed, localAddress, outerAddresses, shortName } from '../model.ts';
import { describeLoss } from '../paths.ts';
import { preferIpv4 } from '../resolve.ts';
import { hostEndpoint, parseTarget, pathTo, type TraceEndpoint } from '../trace/trace-path.ts';
import { bandwidthLimitTest, retirementTest } from '../workloads.ts';
import { denialOf, failedToTest, ruledOut, type CheckContext, type Finding, type Section } from './section.ts';
import { repliesUntested, testTcpQuality } from './tcp-quality.ts';

const qualityUntested = 'full-size packets and loss of outbound traffic';
const echoSamples = 100;

/** The state of the outbound traffic test on one host. */
interface Test {
  readonly agents: Agents;
  /** The host's containers that have an outbound route. */
  readonly sources: readonly [TraceEndpoint, ...TraceEndpoint[]];
  /** Collects descriptions of what the test could not cover. */
  readonly untested: Set<string>;
}

interface Verdict {
  readonly source: TraceEndpoint;
  readonly finding?: Finding | undefined;
  /** Whether loss and packet size were tested in both directions. */
  readonly isMeasured?: boolean;
}

/**
 * Tests forwarding and masquerading from one container on each host. Without a `destination` it connects to another node, so that
 * nothing outside the cluster is contacted unasked.
 */
export async function checkOutbound(
  context: CheckContext,
  nodes: readonly Node[],
  destination: string | undefined,
): Promise<Section> {
  const untested = new Set<string>();
  const subjectOf = ({ container, host }: TraceEndpoint): string =>
    `outbound traffic from ${shortName(container)} on ${host}`;
  const verdicts = await context.schedule.run(
    'testing outbound traffic',
    sourcesOf(context),
    async (sources): Promise<Verdict> => {
      const test = { agents: context.agents, sources, untested };
      try {
        const verdict = await (destination === undefined
          ? testOtherNode(test, nodes)
          : testDestination(test, context, destination));
        const { source, finding } = verdict;
        if (finding === undefined) return verdict;
        const message = `${subjectOf(source)}: ${finding.message}`;
        return { source, finding: { ...finding, message, containers: [source.container] } };
      } catch (error) {
        const [source] = sources;
        return { source, finding: failedToTest(subjectOf(source), error, [source.container]) };
      }
    },
  );
  const findings = verdicts.flatMap(({ finding }) => finding ?? []);
  const tested = verdicts.length - findings.filter(({ level }) => level === 'untested' || level === 'denied').length;
  const measured = verdicts.filter(({ isMeasured }) => isMeasured).length;
  const reach = `containers on ${verdicts.length - findings.length} of ${tested} nodes reach ${destination ?? 'another node'}`;
  const summary = `${reach}, ${measured} tested with full-size packets${destination === undefined ? '; use --outbound to test further' : ''}`;
  const notes = [...untested].map((message): Finding => ({ level: 'untested', message }));
  return { name: 'outbound', summary: tested === 0 ? 'not tested' : summary, findings: [...findings, ...notes] };
}

function sourcesOf({ agents, hosts, workloads }: CheckContext): Test['sources'][] {
  const isRetiring = retirementTest(workloads);
  const isLimited = bandwidthLimitTest(workloads);
  // A container with sidecars is often a VPN client, whose traffic takes another way.
  const isUntypical = ({ name, sidecars }: ObservedContainer): boolean => isLimited(name) || sidecars !== undefined;
  return hosts.flatMap((host): Test['sources'][] => {
    const seen = hostNamed(agents.topology, host);
    if (seen === undefined) return [];
    const [first, ...others] = seen.containers
      .filter((container) => !isRetiring(container.name) && outerAddresses(seen, container).length > 0)
      .toSorted((a, b) => Number(isUntypical(a)) - Number(isUntypical(b)))
      .map(({ id, name }) => ({ host, containerId: id, container: name }));
    return first === undefined ? [] : [[first, ...others]];
  });
}

/** Chooses a container whose network policy allows the connection. If there is none, the result's `finding` says so. */
function chooseSource({ agents, sources }: Test, { address, port }: ProbeTarget): Verdict {
  const objection = (from: TraceEndpoint): Finding | undefined =>
    ruledOut(agents.judge({ from, sender: '', address, network: { driver: '' } }, port));
  const source = sources.find((each) => objection(each) === undefined) ?? sources[0];
  return { source, finding: objection(source) };
}

/**
 * The finding for a container that cannot reach another node. A user's firewall rule or a missing route is only a warning, because
 * operators may keep containers away from the nodes on purpose, and so does a VPN container's own firewall.
 */
function nodeFinding({ cause, reason }: Diagnosis): Finding {
  if (cause === 'policy') return denialOf('', reason);
  return { level: cause === 'user-rule' || cause === 'no-route' ? 'warning' : 'problem', message: reason, cause };
}

async function testOtherNode(test: Test, nodes: readonly Node[]): Promise<Verdict> {
  const { agents, sources, untested } = test;
  const { topology } = agents;
  const others = nodes.filter(
    ({ description, status }) => description.hostname !== sources[0].host && status.state === 'READY',
  );
  const other = others.find(({ manager }) => manager?.address) ?? others[0];
  const noNode: Finding = {
    level: 'untested',
    message: 'no other node answers its host; name a destination with --outbound',
  };
  if (other === undefined) return { source: sources[0], finding: noNode };
  const target = { address: other.status.address, port: parseTarget(other.manager?.address ?? '').port };
  const { source, finding } = chooseSource(test, target);
  if (finding !== undefined) return { source, finding };
  if ((await agents.probe(source, target)).outcome !== 'answered') {
    if ((await agents.probe(hostEndpoint(source.host), target)).outcome !== 'answered')
      return { source, finding: noNode };
    const {
      cause = 'unknown',
      reason,
      stations,
    } = await follow(agents, pathTo(topology, source, target.address), target.port);
    const isOwnRule = cause === 'firewall' && stations[0]?.there !== 'passed';
    if (reason !== undefined)
      return { source, finding: nodeFinding({ cause: isOwnRule ? 'user-rule' : cause, reason }) };
  }
  if (target.port === 0) return testWithEchoes(test, source, target.address);
  const { hostname } = other.description;
  const server = { ...hostEndpoint(hostname), address: localAddress(topology, hostname, target.address) };
  const { fault, untested: gap } = await testTcpQuality(agents, { from: source, ...target, servers: [server] });
  if (gap !== undefined) untested.add(`${qualityUntested}: ${gap}`);
  return { source, finding: fault && nodeFinding(fault), isMeasured: gap === undefined };
}

/**
 * Tests the path to a worker with ICMP echo, because a worker listens on no port. Its firewall may limit the rate or size of echo requests,
 * so a fault is only a warning.
 */
async function testWithEchoes({ agents, untested }: Test, source: TraceEndpoint, address: string): Promise<Verdict> {
  for (let attempt = 1; ; attempt++) {
    const { quality } = await agents.probe(source, { address, port: 0, samples: echoSamples });
    if (quality === undefined || (!isLossy(quality) && quality.droppedBytes === undefined)) {
      if (quality?.mtu === undefined) untested.add(qualityUntested);
      return { source, isMeasured: quality?.mtu !== undefined };
    }
    if (attempt === 1) continue;
    const reason = isLossy(quality) ? describeLoss(quality) : explainBlackHole(quality).reason;
    return { source, finding: { level: 'warning', message: `${reason}, unless ${address} limits ICMP echo` } };
  }
}

async function testDestination(test: Test, { workloads }: CheckContext, destination: string): Promise<Verdict> {
  const { agents, sources, untested } = test;
  const { topology } = agents;
  const { name, port } = parseTarget(destination);
  const resolved = isIP(name) === 0 ? await agents.resolve(sources[0], name) : [name];
  const [address] = preferIpv4(resolved).addresses;
  const problem = (source: TraceEndpoint, message: string, cause?: Diagnosis['cause']): Verdict => ({
    source,
    finding: { level: 'problem', message, cause },
  });
  if (address === undefined) {
    const [from] = sources;
    const [resolver] = (await agents.audit(from, name)).resolvers;
    return problem(from, explainUnknownName({ topology, workloads, from, name }, resolver));
  }
  for (const other of resolved) if (other !== address) untested.add(`outbound traffic to ${other}`);
  const { source, finding } = chooseSource(test, { address, port });
  if (finding !== undefined) return { source, finding };
  const path = pathTo(topology, source, address);
  const { cause, reason, quality } = await follow(agents, path, port);
  if (cause === 'policy') return { source, finding: denialOf('', reason) };
  if (reason !== undefined) return problem(source, reason, cause);
  const hasEchoed = quality?.mtu !== undefined && quality.droppedBytes === undefined;
  if (port === 0) {
    if (!hasEchoed) untested.add(`full-size packets of outbound traffic: ${name} does not answer large echo requests`);
    return { source, isMeasured: hasEchoed };
  }
  const { fault, untested: gap } = await testTcpQuality(agents, { from: source, address, port, servers: [] });
  // Report loss only if TCP handshakes confirm it, because other systems may limit the rate at which they answer keep-alive probes.
  if (fault !== undefined && (fault.cause !== 'loss' || (await testHandshakes(agents, path, port)) === 'lossy'))
    return problem(source, fault.reason, fault.cause);
  if (fault !== undefined) untested.add(`loss of outbound traffic: ${name} answers only some keep-alive probes`);
  else if (!hasEchoed)
    untested.add(
      gap === repliesUntested
        ? `full-size replies to outbound traffic: ${name} does not answer large echo requests`
        : `${qualityUntested}: ${gap}`,
    );
  return { source, isMeasured: hasEchoed };
}
