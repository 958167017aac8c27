import type { PathQuality, ProbeResult, ProbeTarget } from '../../../proto/model/index.ts';
import { isLossy } from '../../../proto/model/network/path-health.ts';
import type { Agents, CaptureQuery } from '../agents.ts';
import type { Diagnosis } from './causes.ts';
import type { Trace } from './draw-trace.ts';
import {
  brokenTunnel,
  closedPort,
  explainBlackHole,
  explainFailure,
  explainLoss,
  leftCluster,
  type Evidence,
} from './explain.ts';
import { hopsOf } from './hops.ts';
import { hostNamed, supportsDiagnosis } from '../model.ts';
import { pathProblem, pathsOf } from '../paths.ts';
import { explainPolicy, isDenied } from '../policy.ts';
import { duplicatesOf } from '../problems.ts';
import { candidatesOf, withRouteTaken } from './published-path.ts';
import { diagnoseWireguard, underlayAnswers } from './trace-nodes.ts';
import { hostEndpoint, type TracePath } from './trace-path.ts';

type Attempt = Evidence & ProbeResult;

/** How many ICMP echo requests are sent. Destinations other than containers get fewer, because they may limit the rate of replies. */
const samples = { container: 100, other: 20 };
const handshakes = { rounds: 5, concurrent: 4 };
/** The delay after which the kernel retransmits a lost SYN. */
const retransmitMs = 1000;
/** The limits for tracing a published port. It picks its backend at random, so reaching a particular backend takes several connections. */
const published = { connectionsMax: 40, backendsMax: 8 };

/** Traces one path. If the first attempt shows a fault, a second attempt confirms it and also traces the firewalls. */
export async function follow(agents: Agents, path: TracePath, port: number): Promise<Trace> {
  const count = path.to === undefined ? samples.other : samples.container;
  const target = isDenied(agents.judge(path, 0)) ? { port } : { port, samples: count };
  return diagnose(agents, path, await attempt(agents, path, target, false));
}

/** Like `follow`, but with a trace for each backend of a published port. It stops at the first trace that fails. */
export async function followAll(agents: Agents, path: TracePath, port: number): Promise<Trace[]> {
  const first = await follow(agents, path, port);
  const traces = [first];
  const backends = new Set(candidatesOf(agents.topology, path, port).map(({ to }) => to.containerId));
  const wanted = Math.min(backends.size, published.backendsMax);
  // Reuse the first measurement for all backends, because echo requests end at the entry node whichever backend is picked.
  const measured = first.quality === undefined ? {} : { quality: first.quality };
  for (let count = 1; count < published.connectionsMax; count++) {
    if (traces.length >= wanted || traces.at(-1)?.reason !== undefined) break;
    const next = await attempt(agents, path, { port }, false);
    const trace = await diagnose(agents, path, { ...next, ...measured });
    if (trace.reason !== undefined || !traces.some((each) => isSameBackend(each.way, trace.way))) traces.push(trace);
  }
  return traces;
}

const isSameBackend = (one: TracePath, other: TracePath): boolean => one.to?.containerId === other.to?.containerId;

/**
 * Repeats a failed probe until it fails again or reaches the same backend. An answer from another backend says nothing about the one that
 * failed.
 */
async function repeat(agents: Agents, path: TracePath, failed: Attempt): Promise<Attempt> {
  for (let count = 0; count < published.connectionsMax; count++) {
    const next = await attempt(agents, path, { port: failed.port }, true);
    if (next.outcome !== 'answered' || isSameBackend(next.path, failed.path)) return next;
    if (count === 0 && (await alwaysAnswers(agents, path, failed.port))) return next;
  }
  return failed;
}

/**
 * Whether many connections to a port all succeed, as they do when the failed backend has since been removed. This is much cheaper than
 * repeating the probe with captures.
 */
async function alwaysAnswers(agents: Agents, { from, address }: TracePath, port: number): Promise<boolean> {
  const targets = Array.from({ length: handshakes.concurrent }, () => ({ address, port }));
  for (let count = 0; count < published.connectionsMax; count += targets.length)
    if ((await agents.probeAll(from, targets)).some(({ outcome }) => outcome !== 'answered')) return false;
  return true;
}

async function diagnose(agents: Agents, path: TracePath, first: Attempt): Promise<Trace> {
  const policy = agents.judge(first.path, first.port);
  // Check whether the probe reached the container. A closed port refuses a connection just as a policy does, but from inside the container.
  const hasArrived = first.path.to !== undefined && first.hops.at(-1)?.there === 'passed';
  const diagnosis = explainPolicy(policy, first.outcome === 'answered' || hasArrived);
  if (diagnosis !== undefined) return { ...traceOf(first, undefined, diagnosis), policy };
  const unmeasured = isDenied(agents.judge(path, 0)) && { isPingDenied: true as const };
  const trace = { ...(await diagnoseNetwork(agents, path, first)), ...unmeasured };
  const allowing = policy.filter(({ outcome }) => outcome !== 'denied');
  if (trace.cause !== 'policy') return allowing.length === 0 ? trace : { ...trace, policy: allowing };
  if (!agents.knowsServices || policy.some(({ isUncertain }) => isUncertain)) return trace;
  return { ...trace, cause: 'firewall', reason: `the labels allow this, but it is ${trace.reason}` };
}

async function diagnoseNetwork(agents: Agents, path: TracePath, first: Attempt): Promise<Trace> {
  const { port } = first;
  const closed = closedPort(first);
  if (closed !== undefined) return traceOf(first, first.quality, closed);
  const quality = await confirmed(agents, first);
  if (quality !== undefined && isLossy(quality)) {
    const counted = await attempt(agents, path, { port: 0, count: samples.container }, true);
    return traceOf(counted, quality, explainLoss(counted, quality));
  }
  const last = first.outcome === 'answered' ? first : await repeat(agents, path, first);
  if (last.outcome !== 'answered') {
    const tunnel = brokenTunnel(last.path, last.hops);
    const wireguard = tunnel?.encrypted ? await diagnoseWireguard(agents, tunnel) : undefined;
    const answersHost = leftCluster(last) && (await hostGetsAnswer(agents, path, port));
    const diagnosis =
      wireguard ??
      explainFailure({ ...last, answersHost, underlayAnswers: tunnel && (await underlayAnswers(agents, tunnel)) });
    return traceOf(last, quality, (tunnel && meshFault(last)) ?? diagnosis);
  }
  // For a TCP port outside the cluster, do not report dropped large echo requests as an MTU black hole, because such machines may drop them
  // and still serve TCP.
  const isBlackHole = quality?.droppedBytes !== undefined && (path.to !== undefined || port === 0);
  return traceOf(last, quality, isBlackHole ? explainBlackHole(quality) : meshFault(last));
}

/** Repeats a container's probe from its host. If that one is answered, the destination and the way there are not at fault. */
async function hostGetsAnswer(agents: Agents, { from, address }: TracePath, port: number): Promise<boolean> {
  if (!supportsDiagnosis(agents.topology, from.host)) return false;
  const { outcome } = await agents.probe(hostEndpoint(from.host), { address, port });
  return outcome === 'answered' || outcome === 'refused';
}

function traceOf({ topology, path, tookMs, hops }: Attempt, quality?: PathQuality, diagnosis?: Diagnosis): Trace {
  const duplicate = duplicatesOf(topology).find(({ address, containerIds }) =>
    address === path.address
      ? containerIds.length === 0 || containerIds.includes(path.to?.containerId ?? '')
      : address === path.sender && containerIds.includes(path.from.containerId),
  );
  const verdict: Diagnosis | undefined =
    duplicate === undefined ? diagnosis : { cause: 'address', reason: duplicate.problem };
  return { way: path, tookMs, stations: hops, ...(quality === undefined ? {} : { quality }), ...verdict };
}

/**
 * The diagnosis for a degraded routing mesh path from the entry node to the task's node. It comes from the path monitor, because echo
 * requests stop at the entry node.
 */
function meshFault({ topology, path }: Attempt): Diagnosis | undefined {
  const hostPath = pathsOf(topology).find(
    ({ from, to, encrypted }) => from === path.entry && to === path.to?.host && encrypted === path.encrypted,
  );
  const problem = hostPath === undefined || hostPath.state === 'down' ? undefined : pathProblem(topology, hostPath);
  return problem === undefined
    ? undefined
    : { cause: hostPath?.state === 'lossy' ? 'loss' : 'mtu', reason: `routing mesh on ${path.entry}: ${problem}` };
}

/**
 * The measured quality, with its loss confirmed. Many machines rate-limit ICMP, so loss to a port outside a container counts only if TCP
 * handshakes are lost too.
 */
async function confirmed(agents: Agents, { path, port, quality }: Attempt): Promise<PathQuality | undefined> {
  const isContainer = path.to !== undefined && path.entry === undefined;
  if (quality === undefined || !isLossy(quality) || isContainer || port === 0) return quality;
  const result = await testHandshakes(agents, path, port);
  if (result === 'failed') return undefined;
  return result === 'lossy' ? quality : { ...quality, sent: handshakes.rounds * handshakes.concurrent, loss: 0 };
}

/** Opens several TCP connections. The result is `lossy` if some handshakes needed a retransmission, and `failed` if none succeeded. */
export async function testHandshakes(
  agents: Agents,
  path: TracePath,
  port: number,
): Promise<'clean' | 'lossy' | 'failed'> {
  const targets = Array.from({ length: handshakes.concurrent }, () => ({ address: path.address, port }));
  const results: ProbeResult[] = [];
  for (let round = 0; round < handshakes.rounds; round++) {
    results.push(...(await agents.probeAll(path.from, targets)));
    if (results.every(({ outcome }) => outcome !== 'answered')) return 'failed';
    // Do not count slow handshakes as loss if they make up exactly one round, because a stalled agent delays all handshakes of a round.
    const slow = results.filter(({ tookMs }) => tookMs >= retransmitMs).length;
    if (slow > 0 && slow !== targets.length) return 'lossy';
  }
  return 'clean';
}

async function attempt(
  agents: Agents,
  planned: TracePath,
  target: Omit<ProbeTarget, 'address'>,
  drops: boolean,
): Promise<Attempt> {
  const { topology } = agents;
  const { from, to, entry, sender, address, network } = planned;
  const candidates = candidatesOf(topology, planned, target.port);
  const ends = [from, ...(to === undefined ? [] : [to]), ...candidates.map((candidate) => candidate.to)];
  const hosts = [...new Set([...ends.map(({ host }) => host), entry ?? from.host])];
  const token = supportsDiagnosis(topology, from.host) ? agents.nextToken() : undefined;
  const isEncrypted = planned.encrypted || hostNamed(topology, entry ?? '')?.encryption?.all;
  const gatewaysOn = (host: string): string[] =>
    [{ to: from, gateway: planned.gateway }, ...candidates].flatMap(
      (end) => (end.to.host === host && end.gateway?.id) || [],
    );
  const queryFor = (host: string): CaptureQuery => ({
    from: sender,
    to: address,
    network: network.id,
    gateway: [...new Set(gatewaysOn(host))],
    container: [...new Set(ends.flatMap((end) => (end.host === host && end.containerId) || []))],
    token,
    drops: drops && token !== undefined,
    peer: isEncrypted ? hosts.flatMap((other) => (other !== host && hostNamed(topology, other)?.vtep) || []) : [],
  });
  const { result, captures } = await agents.capture(new Map(hosts.map((host) => [host, queryFor(host)])), () =>
    agents.probe(from, { ...target, address, token }),
  );
  const path = withRouteTaken(topology, planned, candidates, captures);
  const listeners = result.outcome === 'refused' && path.to !== undefined ? await agents.listeners(path.to) : undefined;
  return { ...result, topology, path, port: target.port, captures, listeners, hops: hopsOf(path, captures) };
}
