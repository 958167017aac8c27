import type { HopObservation } from '../../../proto/model/index.ts';
import type { Agents, CaptureQuery } from '../agents.ts';
import { droppingRule, lostInTransit, notSent, risenCounter, withHandshake, type Diagnosis } from './causes.ts';
import type { Trace } from './draw-trace.ts';
import { countPackets, type Hop } from './hops.ts';
import { dataPathPortOf, hostNamed, supportsDiagnosis } from '../model.ts';
import { describeDetour, pathProblem, type HostPath, type Tunnel } from '../paths.ts';
import { hostEndpoint } from './trace-path.ts';

/** How many marked packets are sent in each direction between two nodes. Counting them at both ends shows where the path loses them. */

const tracers = 100;
const managerPort = 2377;

interface OneWay {
  readonly left: Hop['there'];
  readonly arrived: Hop['there'];
  readonly diagnosis?: Diagnosis;
}

const intact: OneWay = { left: 'passed', arrived: 'passed' };
const unseen: OneWay = { left: 'missed', arrived: 'missed' };

export async function traceNodes(agents: Agents, path: HostPath): Promise<Trace> {
  const { topology } = agents;
  const { from, to, encrypted, state, vtep, sent, loss, rttMs, mtu } = path;
  const canCapture = state !== 'up' && [from, to].every((host) => supportsDiagnosis(topology, host));
  const assumed = rttMs === undefined ? unseen : intact;
  const [there, back] = canCapture ? await testBothWays(agents, path) : [assumed, assumed];
  return {
    way: {
      from: hostEndpoint(from),
      to: hostEndpoint(to),
      sender: hostNamed(topology, from)?.vtep ?? '',
      address: vtep,
      network: { id: '', name: '', driver: '' },
      dataPathPort: dataPathPortOf(topology.hosts),
      encrypted,
    },
    tookMs: rttMs ?? 0,
    stations: [
      { kind: 'tunnel', host: from, name: '', there: there.left, back: back.arrived },
      { kind: 'tunnel', host: to, name: '', there: there.arrived, back: back.left },
    ],
    ...(rttMs === undefined ? {} : { quality: { sent, loss, rttMs, ...(mtu === undefined ? {} : { mtu }) } }),
    ...conclude(
      agents,
      path,
      [there, back].flatMap(({ diagnosis }) => diagnosis ?? []),
    ),
  };
}

function conclude({ topology }: Agents, path: HostPath, found: readonly Diagnosis[]): Diagnosis | undefined {
  const symptom =
    path.state === 'unknown' ? `the path to ${path.to} has not answered yet` : pathProblem(topology, path);
  if (symptom === undefined) return undefined;
  if (path.state === 'lossy')
    return { cause: 'loss', reason: [symptom, ...new Set(found.map(({ reason }) => reason))].join('; ') };
  const best = mostSpecific(found);
  if (best !== undefined) {
    const diagnosis = withHandshake(topology, path, best);
    return { ...diagnosis, reason: [diagnosis.reason, describeDetour(topology, path)].filter(Boolean).join('; ') };
  }
  return { cause: path.state === 'up' ? 'mtu' : 'unknown', reason: symptom };
}

function mostSpecific(found: readonly Diagnosis[]): Diagnosis | undefined {
  const vagueness = ({ cause }: Diagnosis): number => ['underlay', 'unknown'].indexOf(cause);
  return found.toSorted((a, b) => vagueness(a) - vagueness(b))[0];
}

/**
 * Diagnoses a WireGuard tunnel, or returns undefined if it works. Both directions are tested, because a handshake needs both, so a fault in
 * either stops all traffic.
 */
export async function diagnoseWireguard(agents: Agents, tunnel: Tunnel): Promise<Diagnosis | undefined> {
  const best = mostSpecific((await testBothWays(agents, tunnel)).flatMap(({ diagnosis }) => diagnosis ?? []));
  return best && withHandshake(agents.topology, tunnel, best);
}

function testBothWays(agents: Agents, tunnel: Tunnel): Promise<[OneWay, OneWay]> {
  return Promise.all([testOneWay(agents, tunnel), testOneWay(agents, { ...tunnel, from: tunnel.to, to: tunnel.from })]);
}

async function testOneWay(agents: Agents, tunnel: Tunnel): Promise<OneWay> {
  const { topology } = agents;
  const { from, to, encrypted } = tunnel;
  const token = agents.nextToken();
  const queryAbout = (other: string): CaptureQuery => {
    const peer = encrypted ? [hostNamed(topology, other)?.vtep ?? ''] : [];
    return { from: '', to: '0.0.0.0', token, drops: true, peer };
  };
  const { captures, result } = await agents.capture(
    new Map([
      [from, queryAbout(to)],
      [to, queryAbout(from)],
    ]),
    async () => {
      const nodeId = hostNamed(topology, to)?.nodeId ?? '';
      return { localPort: 0, error: await agents.sendTracers(from, { nodeId, encrypted, token, count: tracers }) };
    },
  );
  if (result.error !== undefined)
    return { ...unseen, diagnosis: { cause: 'unknown', reason: `${from} cannot send to ${to}: ${result.error}` } };
  const count = (host: string, select: (hop: HopObservation) => boolean): number =>
    countPackets(captures.get(host)?.hops.filter((hop) => hop.way === 'there' && select(hop)) ?? []);
  const left = count(from, ({ leaving }) => leaving);
  const arrived = count(to, ({ leaving }) => !leaving);
  const delivered = count(to, ({ leaving, tunnelled }) => !leaving && !tunnelled);
  if (delivered >= tracers) return intact;
  const locate = async (): Promise<Diagnosis> => {
    const onHost = (host: string, reason: string): Diagnosis =>
      risenCounter(topology, captures, host) ?? { cause: 'unknown', reason };
    if (left === 0) return risenCounter(topology, captures, from) ?? notSent(topology, from, to);
    if (arrived === 0 && encrypted && captures.get(to)?.sources?.includes(hostNamed(topology, from)?.vtep ?? ''))
      return onHost(
        to,
        `packets from ${from} reach the WireGuard port of ${to}, but none are decrypted: check both nodes' clocks and agent logs`,
      );
    if (arrived === 0) return lostInTransit(topology, tunnel, await underlayAnswers(agents, tunnel));
    if (delivered < arrived) return onHost(to, `${to} drops incoming VXLAN packets`);
    if (arrived === left) return onHost(from, `${from} drops some of its outgoing packets`);
    return { cause: 'loss', reason: `${left - arrived} of ${left} packets are lost from ${from} to ${to}` };
  };
  const undelivered = arrived > 0 ? 'stuck' : 'missed';
  return {
    left: left > 0 ? 'passed' : 'missed',
    arrived: delivered > 0 ? 'passed' : undelivered,
    diagnosis: droppingRule(topology, captures) ?? (await locate()),
  };
}

/** Whether anything outside the tunnel passes between two nodes. A refused connection counts. Undefined if it cannot be tested. */
export async function underlayAnswers(agents: Agents, { from, to }: Tunnel): Promise<boolean | undefined> {
  const address = hostNamed(agents.topology, to)?.vtep;
  if (!address || !supportsDiagnosis(agents.topology, from)) return undefined;
  const results = await agents.probeAll(hostEndpoint(from), [
    { address, port: 0, count: 3 },
    { address, port: managerPort },
  ]);
  return results.some(({ outcome }) => outcome === 'answered' || outcome === 'refused');
}
