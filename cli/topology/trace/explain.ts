import type { CaptureResult, Listener, PathQuality, ProbeResult } from '../../../proto/model/index.ts';
import {
  deniedOn,
  droppingRule,
  gatewayOf,
  lostInTransit,
  notSent,
  printable,
  risenCounter,
  type Diagnosis,
} from './causes.ts';
import { meshHop, type Direction, type Hop } from './hops.ts';
import { attachedNetworks, hostNamed, networksOf, observationOf, shortName, type Topology } from '../model.ts';
import { describeLoss, type Tunnel } from '../paths.ts';
import { contains, isLoopback, type TracePath } from './trace-path.ts';

/** What a probe and its packet captures showed. The pure functions in this file draw the conclusion from it. */

export interface Evidence extends Pick<ProbeResult, 'outcome'> {
  readonly topology: Topology;
  readonly path: TracePath;
  readonly port: number;
  readonly hops: readonly Hop[];
  readonly captures: ReadonlyMap<string, CaptureResult>;
  /** The listening sockets in the destination container, if it refused the connection. */
  readonly listeners?: readonly Listener[] | undefined;
  /** Whether other traffic passes between the hosts of `brokenTunnel`. */
  readonly underlayAnswers?: boolean | undefined;
  /** Whether the destination answers the source's host itself. Tested only if `leftCluster`. */
  readonly answersHost?: boolean | undefined;
}

/** The first hop that packets did not pass. */
interface Break {
  readonly direction: Direction;
  readonly hop: Hop;
  readonly before: Hop | undefined;
}

/** Why a probe got no answer. */
export function explainFailure(evidence: Evidence): Diagnosis {
  const { topology, captures } = evidence;
  return (
    closedPort(evidence) ??
    wrongAddress(evidence) ??
    wrongTranslation(evidence) ??
    droppingRule(topology, captures) ??
    ownInterface(evidence) ??
    macvlanAndHost(evidence) ??
    locate(evidence)
  );
}

/** Where some of the packets are lost, from the counts at each hop. */
export function explainLoss({ topology, captures, hops }: Evidence, quality: PathQuality): Diagnosis {
  const steps = stepsOf(hops).filter(({ hop }) => hop.packets !== undefined);
  const locations = steps.flatMap(({ direction, hop }, index) => {
    const previous = steps[index - 1];
    if (previous === undefined) return [];
    const lost = (previous.hop.packets?.[previous.direction] ?? 0) - (hop.packets?.[direction] ?? 0);
    if (lost <= 0) return [];
    if (previous.hop.host !== hop.host) return [`from ${previous.hop.host} to ${hop.host}`];
    if (previous.hop !== hop) return [`on ${hop.host} between ${describe(previous.hop)} and ${describe(hop)}`];
    return [hop.kind === 'container' ? `in ${hop.name}` : `on or beyond ${hop.host}`];
  });
  const where =
    droppingRule(topology, captures)?.reason ??
    (locations.length === 0 ? '' : `packets are lost ${locations.join(' and ')}`);
  return { cause: 'loss', reason: [describeLoss(quality), where].filter(Boolean).join('; ') };
}

export function explainBlackHole({ mtu, droppedBytes }: PathQuality): Diagnosis {
  const reason = `MTU black hole: packets of ${mtu} bytes pass, but those of ${droppedBytes} are dropped without an ICMP error`;
  return { cause: 'mtu', reason };
}

function stepsOf(hops: readonly Hop[]): Break[] {
  return (['there', 'back'] as const).flatMap((direction) => {
    const ordered = direction === 'there' ? hops : hops.toReversed();
    return ordered.map((hop, index) => ({ direction, hop, before: ordered[index - 1] }));
  });
}

function firstBreak(hops: readonly Hop[]): Break | undefined {
  return stepsOf(hops).find(({ direction, hop }) => hop[direction] !== 'passed');
}

/** The tunnel that packets entered and did not leave, if any. */
export function brokenTunnel({ encrypted = false }: TracePath, hops: readonly Hop[]): Tunnel | undefined {
  const lost = firstBreak(hops);
  if (lost?.before === undefined) return undefined;
  const { hop, before, direction } = lost;
  const isTunnel = hop.kind === 'tunnel' || hop.name === meshHop || before.name === meshHop;
  return isTunnel && before.host !== hop.host && hop[direction] === 'missed'
    ? { from: before.host, to: hop.host, encrypted }
    : undefined;
}

/** The diagnosis for a refused connection, if the destination does not listen on the port, or listens only on loopback. */
export function closedPort({ path, port: original, hops, listeners }: Evidence): Diagnosis | undefined {
  if (listeners === undefined || path.to === undefined || hops.at(-1)?.there !== 'passed') return undefined;
  const port = path.published?.targetPort ?? original;
  const name = shortName(path.to.container);
  const open = [
    ...new Set(listeners.filter(({ loopback }) => !loopback || isLoopback(path.address)).map((each) => each.port)),
  ];
  if (open.includes(port)) return undefined;
  const reason = listeners.some((each) => each.port === port)
    ? `${name} listens on port ${port} on loopback only (127.0.0.1): bind the application to 0.0.0.0`
    : `nothing listens on port ${port} in ${name}; listening ports: ${open.toSorted((a, b) => a - b).join(', ') || 'none for TCP, and a trace does not test UDP'}`;
  return { cause: 'listener', reason };
}

/** The diagnosis for an address that belongs to no container that the source can reach. */
function wrongAddress({ topology, path, outcome }: Evidence): Diagnosis | undefined {
  const { from, to, entry, address, network } = path;
  if (to !== undefined || entry !== undefined || outcome === 'refused') return undefined;
  if (network.driver === 'overlay') {
    const remote = hostNamed(topology, from.host)?.networks.find(({ id }) => id === network.id)?.remote;
    const vtep = remote?.find((each) => each.address === address)?.vtep;
    const host = topology.hosts.find((each) => (observationOf(each)?.vtep ?? each.address) === vtep);
    if (vtep !== undefined && (host === undefined || 'error' in host.seen))
      return {
        cause: 'underlay',
        reason: `${address} is on node ${host?.name ?? vtep}, whose agent does not answer either`,
      };
    return { cause: 'address', reason: `no container on network ${network.name} has this address` };
  }
  const other = networksOf(topology).find(
    ({ id, driver, attachments, virtualAddresses }) =>
      id !== network.id &&
      driver !== 'macvlan' &&
      [
        ...attachments.flatMap((attachment) => attachment.addresses),
        ...virtualAddresses.map((vip) => vip.address),
      ].includes(address),
  );
  if (other === undefined || network.id !== '') return undefined;
  return {
    cause: 'no-route',
    reason: `${address} is on network ${other.name}, to which ${shortName(from.container)} is not attached`,
  };
}

/** The diagnosis for a gateway on the path that lacks the translation of its container's address. */
function wrongTranslation({ topology, path: { from, to, gateway, published } }: Evidence): Diagnosis | undefined {
  const ends = [
    { host: from.host, gateway },
    { host: to?.host ?? '', gateway: published?.gateway },
  ];
  const [reason] = ends.flatMap(({ host, gateway: own }) => {
    const network = hostNamed(topology, host)?.networks.find(({ id }) => id === own?.id);
    if (own === undefined || !network?.untranslated?.includes(own.inner)) return [];
    return `${gatewayOf(own.name)} on ${host} does not translate between ${own.inner} and ${own.outer}`;
  });
  return reason === undefined ? undefined : { cause: 'kernel', reason };
}

/** The diagnosis for packets that a container sends into an interface that belongs to none of its networks, such as a VPN's. */
function ownInterface({ topology, path: { from, to }, hops, captures }: Evidence): Diagnosis | undefined {
  const lost = firstBreak(hops);
  const sender = lost?.direction === 'there' ? from : to;
  if (lost?.before?.kind !== 'container' || lost.hop[lost.direction] !== 'missed' || sender === undefined)
    return undefined;
  const attached = hostNamed(topology, sender.host)?.containers.find(({ id }) => id === sender.containerId)?.devices;
  const device = captures
    .get(sender.host)
    ?.hops.find(({ id, way, leaving }) => id === sender.containerId && way === lost.direction && leaving)?.device;
  if (!device || attached?.some(({ name }) => name === device) !== false) return undefined;
  const name = shortName(sender.container);
  const result = lost.direction === 'there' ? 'and nothing comes back' : 'instead of back to the client';
  const packets = lost.direction === 'there' ? 'the packets' : 'its replies';
  return {
    cause: 'no-route',
    reason: `${name} routes ${packets} into its own interface ${printable(device)}, ${result}: check the routes in that container, and its VPN if it runs one`,
  };
}

/** The diagnosis for a connection between a macvlan interface and its own host, in either direction. The kernel never delivers that. */
function macvlanAndHost({ topology, path: { from, to, address, network }, outcome }: Evidence): Diagnosis | undefined {
  if (to !== undefined || outcome === 'refused') return undefined;
  const isOnHost = ({ host, addresses }: { host: string; addresses: readonly string[] }): boolean =>
    host === from.host && addresses.includes(address);
  const isToHost = network.driver === 'macvlan' && hostNamed(topology, from.host)?.addresses?.includes(address);
  const lan = isToHost
    ? network
    : networksOf(topology).find(({ driver, attachments }) => driver === 'macvlan' && attachments.some(isOnHost));
  if (lan === undefined) return undefined;
  return {
    cause: 'no-route',
    reason: `Linux passes no packets between ${from.host} and its own containers on the macvlan network ${lan.name}; connect through an overlay network instead`,
  };
}

function locate(evidence: Evidence): Diagnosis {
  const { topology, path, outcome, hops, captures } = evidence;
  const lost = firstBreak(hops);
  if (outcome === 'refused' && (lost === undefined || isUnobserved(path))) return refusal(evidence);
  if (lost === undefined) return unknown('packets pass in both directions, but no connection is established');
  const { direction, hop, before } = lost;
  // A refusal from within an overlay's namespace must come from a network policy, because nothing else there answers in place of the
  // destination.
  if (outcome === 'refused' && hop.kind === 'network' && hop[direction] === 'stuck')
    return deniedOn(hop.host, `a service in network ${hop.name}`);
  const known = betweenHosts(evidence, lost) ?? risenCounter(topology, captures, hop.host);
  if (known !== undefined) return known;
  if (direction === 'there' && before === undefined && hop.kind === 'container') return noRoute(evidence);
  const peer = direction === 'there' ? path.to : path.from;
  return hop.kind === 'tunnel' && peer !== undefined
    ? notSent(topology, hop.host, peer.host)
    : unknown(describeBreak(evidence, lost));
}

/** Whether the destination is neither a container nor a node, so that no packets are captured there. */
const isUnobserved = ({ to, entry }: TracePath): boolean => to === undefined && entry === undefined;

/** The diagnosis for packets that were lost after leaving a host. Undefined if they were lost on a host. */
function betweenHosts(evidence: Evidence, { direction, hop, before }: Break): Diagnosis | undefined {
  const { topology, path, port, outcome, hops, captures } = evidence;
  if (hop[direction] !== 'missed') return undefined;
  const tunnel = brokenTunnel(path, hops);
  if (tunnel !== undefined) {
    const arrived = captures
      .get(hop.host)
      ?.hops.some((each) => each.way === direction && each.tunnelled && !each.leaving);
    return arrived ? undefined : lostInTransit(topology, tunnel, evidence.underlayAnswers);
  }
  if (before !== undefined && before.host !== hop.host) {
    const action = `${outcome === 'silent' ? 'drops' : 'rejects'} ${port === 0 ? 'ICMP' : `port ${port}`}`;
    return {
      cause: 'underlay',
      reason: `packets leave ${before.host} but do not reach ${hop.host}: something between them ${action}`,
    };
  }
  if (direction === 'there' || before !== undefined || !isUnobserved(path)) return undefined;
  const result = outcome === 'silent' ? 'nothing comes back' : 'an error comes back';
  const symptom = `packets leave ${hop.host} for ${path.address}, but ${result}`;
  if (evidence.answersHost)
    return unknown(
      `${symptom}, although ${hop.host} itself gets an answer: check that its NAT and routing rules treat containers' packets like its own`,
    );
  return { cause: 'underlay', reason: `${symptom}: ${placeBeyond(topology, path)}` };
}

/** Where the fault is if packets have left the last hop that can be observed. */
function placeBeyond(topology: Topology, { from, address, network }: TracePath): string {
  const node = topology.hosts.find((host) => host.address === address);
  if (node !== undefined) return `node ${node.name} could not be examined`;
  const networks = networksOf(topology);
  const owner = networks.flatMap(({ attachments }) => attachments).find(({ addresses }) => addresses.includes(address));
  if (owner !== undefined) return `${shortName(owner.container)} on ${owner.host} has that address`;
  const other = networks.find(
    ({ id, driver, subnets }) =>
      id !== network.id && driver === 'overlay' && subnets.some((cidr) => contains(cidr, address)),
  );
  return other === undefined
    ? 'the fault is outside the cluster'
    : `the address is in the subnet of network ${other.name}, to which ${shortName(from.container)} is not attached`;
}

/** Whether a container's packets were forwarded out of the cluster by its host, and no reply came back. */
export function leftCluster({ path, hops }: Evidence): boolean {
  const lost = firstBreak(hops);
  const isForwarded = path.from.containerId !== '' && isUnobserved(path) && lost?.hop.kind === 'host';
  return isForwarded && lost.direction === 'back' && lost.hop.back === 'missed';
}

const unknown = (reason: string): Diagnosis => ({ cause: 'unknown', reason });

function isPublished({ topology, path, port }: Evidence): boolean {
  return (
    hostNamed(topology, path.entry ?? '')?.publishedPorts.some(
      (each) => each.protocol === 'tcp' && each.port === port,
    ) === true
  );
}

function refusal(evidence: Evidence): Diagnosis {
  const { path, port } = evidence;
  if (path.entry !== undefined && !isPublished(evidence))
    return {
      cause: 'listener',
      reason: `TCP port ${port} is not published on ${path.entry}, and nothing on the host accepts it`,
    };
  const hint = path.to === undefined ? '' : ', although the port has a listener: check the address that it is bound to';
  return { cause: 'listener', reason: `${path.address} refused the connection${hint}` };
}

function noRoute({ topology, path: { from, network, to } }: Evidence): Diagnosis {
  const own = attachedNetworks(topology, from);
  const name = shortName(from.container);
  if (network.driver === 'macvlan' && to === undefined)
    return { cause: 'address', reason: `nothing on the LAN of network ${network.name} answers for this address` };
  if (network.id !== '' && to === undefined)
    return { cause: 'address', reason: `no container on network ${network.name} has this address` };
  if (network.id === '' && own.length > 0 && own.every(({ internal }) => internal))
    return {
      cause: 'no-route',
      reason: `${name} is attached only to internal networks (${own.map((each) => each.name).join(', ')}), which allow no outbound traffic`,
    };
  return {
    cause: 'no-route',
    reason: `no packets leave ${name}: it has no route or no neighbour entry for the destination`,
  };
}

function describeBreak(evidence: Evidence, { direction, hop, before }: Break): string {
  const { kind, host, name } = hop;
  if (hop[direction] === 'stuck') {
    if (kind === 'network' || kind === 'gateway') return `${describe(hop)} on ${host} does not forward the packets`;
    // A host also keeps the packets if the gateway's uplink or its route is missing.
    const next = stepsOf(evidence.hops).find((step) => step.direction === direction && step.before === hop)?.hop;
    return `${host} does not forward the packets${next?.kind === 'gateway' ? ` to ${describe(next)}` : ''}`;
  }
  if (before === undefined && direction === 'there') return `no packets leave ${host}: check its routes`;
  if (before === undefined && kind === 'host' && isPublished(evidence))
    return `${host} passes the connection to a task that could not be observed, and no reply comes back`;
  if (before === undefined) return `${kind === 'host' ? host : name} receives the packets but does not reply`;
  if (before.kind === 'tunnel' || before.host !== host) return `${host} drops incoming VXLAN packets`;
  return `packets are lost on ${host} between ${describe(before)} and ${describe(hop)}`;
}

function describe({ kind, name }: Hop): string {
  if (kind === 'gateway') return gatewayOf(name);
  return kind === 'host' || kind === 'tunnel' ? 'the host' : `${kind} ${name}`;
}
