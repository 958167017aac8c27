/**
 * PURE. Suggests the network policy rules that allow a stack's recorded traffic and nothing else, with warnings about what they may be
 * missing.
 */
import type { Network } from '../../../proto/gen/tallship/v1/Network.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import {
  bitsOf,
  containsAddress,
  overlaps,
  formatAddress,
  parseAddress,
  parseCidr,
} from '../../../proto/model/network/cidr.ts';
import { isFinal, isJob, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { allowFromLabel, allowToLabel, formatRules } from '../../../proto/model/network/policy-labels.ts';
import { problemsOfPolicyNetworks } from '../../../proto/model/network/policy-problems.ts';
import { coversPort, type PolicyRule } from '../../../proto/model/network/policy.ts';
import { groupKindOf, type FlowPeer } from '../../../proto/model/health/telemetry.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import { whyPortsAreUnreachable } from '../../../proto/model/network/unreachable-ports.ts';
import { listSome } from '../../output/units.ts';
import { describeConnection, hasWorked, involves, sideEffectOn, type Connection } from './recorded-traffic.ts';

export interface SuggestionInput {
  readonly stack: string;
  readonly services: readonly Service[];
  readonly tasks: readonly Task[];
  readonly networks: readonly Network[];
  /** The names of the services that a rule may refer to. */
  readonly known: ReadonlySet<string>;
  /** The recorded connections, including those of other services that a policy of these services could stop. */
  readonly connections: readonly Connection[];
  readonly startMs: number;
  readonly endMs: number;
}

export interface Suggestion {
  readonly services: readonly { readonly spec: ServiceSpec; readonly labels: Readonly<Record<string, string>> }[];
  readonly warnings: readonly string[];
}

type Peer = Pick<PolicyRule, 'kind' | 'peer'>;

/**
 * Above this many port ranges for one peer, the rules are merged into a single range. Such a peer probably picks its ports at random, as
 * passive FTP does.
 */
const portsPerPeerMax = 16;
const listedMax = 5;
const external: Peer = { kind: 'PEER_EXTERNAL', peer: '' };
/** The private, shared and link-local address ranges of RFC 1918, 6598, 3927, 4193 and 4291. */
const privateSubnets = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '169.254.0.0/16',
  'fc00::/7',
  'fe80::/10',
];

export function suggestPolicies(input: SuggestionInput): Suggestion {
  const warnings: string[] = [];
  const leaveOut = (connections: readonly Connection[], reason: string): void => {
    const names = [...new Set(connections.map(describeConnection))].toSorted();
    if (names.length > 0) warnings.push(`not allowed, because ${reason}: ${listSome(names, listedMax)}`);
  };
  const own = new Set(input.services.map(({ spec }) => spec.name));
  const recorded = input.connections.filter((one) => involves(one, own));
  const worked = recorded.filter(hasWorked);
  const working = new Set(worked.map(describeConnection));
  leaveOut(
    recorded.filter((one) => !working.has(describeConnection(one))),
    'every attempt failed',
  );
  const peersOf = (one: Connection): string[] => (one.isOverlay ? [one.source.service, one.destination.service] : []);
  const isStandalone = (one: Connection): boolean => peersOf(one).includes('');
  const isGone = (one: Connection): boolean => peersOf(one).some((name) => name !== '' && !input.known.has(name));
  leaveOut(worked.filter(isStandalone), 'only a subnet or "any" matches a container outside services');
  leaveOut(worked.filter(isGone), 'the service no longer exists');
  const isToItself = (one: Connection): boolean => one.isOverlay && one.source.address === one.destination.address;
  const allowed = worked.filter((one) => !isStandalone(one) && !isGone(one) && !isToItself(one));
  const services = input.services.flatMap((service) => {
    const { spec } = service;
    const labels = labelsOf(service, allowed, input, (warning) => warnings.push(`service ${spec.name}: ${warning}`));
    return labels === undefined ? [] : { spec, labels };
  });
  return { services, warnings };
}

function labelsOf(
  service: Service,
  connections: readonly Connection[],
  input: SuggestionInput,
  warn: (warning: string) => void,
): Record<string, string> | undefined {
  const { name, ports } = service.spec;
  const { policy } = optionsOf(service);
  const inbound = connections.filter(({ destination }) => destination.service === name);
  const outbound = connections.filter(({ source }) => source.service === name);
  const obstacle = obstacleOf(service, input, inbound.length + outbound.length > 0);
  if (obstacle !== undefined) {
    warn(obstacle);
    return undefined;
  }
  const isReachable = whyPortsAreUnreachable(service, (id) => networkOf(id, input)) === undefined;
  const from = [
    ...inbound.filter(({ via }) => via !== 'published').map((one) => ruleFor(peerOf(one.source, one), one)),
    // Allow external clients on every published port, even if none connected during the recorded period.
    ...expandPorts(isReachable ? ports : []).map(({ protocol, targetPort: port }) =>
      ruleFor(external, { protocol: protocol.toLowerCase(), port }),
    ),
  ];
  const to = outbound.map((one) => ruleFor(peerOf(one.destination, one), one));
  const lists = [
    [allowFromLabel, keepRestrictions(from, policy?.allowFrom?.rules), policy?.allowFrom?.rules],
    [allowToLabel, to, policy?.allowTo?.rules],
  ] as const;
  const labels = lists.map(([label, wanted, current]) => {
    const rules = mergePorts(wanted);
    const dropped = current?.filter((old) => !rules.some((rule) => includes(rule, old))) ?? [];
    if (dropped.length > 0) warn(`${label} no longer has ${formatRules(dropped, input.stack)}`);
    const added = mergePorts(wanted.filter((rule) => current?.every((old) => !admits(old, rule))));
    if (added.length > 0)
      warn(`${label} gains ${formatRules(added, input.stack)}, which the present rules do not allow`);
    return [label, formatRules(rules, input.stack)] as const;
  });
  return Object.fromEntries(labels);
}

/** The reason why no rules can be suggested for a service, or undefined if there is none. */
function obstacleOf(service: Service, input: SuggestionInput, hasTraffic: boolean): string | undefined {
  const { task, mode } = service.spec;
  const drivers = task.networks.map(({ network }) => networkOf(network, input)?.spec.driver ?? '');
  const [problem] = problemsOfPolicyNetworks(task, drivers);
  if (problem !== undefined) return `it gets no rules; ${problem}`;
  for (const network of task.networks.flatMap((one) => networkOf(one.network, input) ?? [])) {
    const loss = lossOn(network, input.connections);
    if (loss !== undefined) return `it gets no rules, because ${loss}`;
  }
  if (hasTraffic || hasRun(service, input)) return undefined;
  const what = optionsOf(service).schedule ? 'the scheduled job' : isJob(mode) ? 'the job' : 'it';
  return `${what} did not run in this period, so it gets no rules; add it to those of the services that it uses`;
}

const networkOf = (id: string, { networks }: SuggestionInput): Network | undefined =>
  networks.find((one) => one.id === id);

/** Describes the traffic that any enforced policy on a network would stop, if there is some. */
function lossOn(network: Network, connections: readonly Connection[]): string | undefined {
  const stopped = connections.filter((one) => hasWorked(one) && sideEffectOn(one, network) !== undefined);
  const [first] = stopped;
  const names = [...new Set(stopped.map(describeConnection))].toSorted();
  return first && `${listSome(names, listedMax)} would be blocked by ${sideEffectOn(first, network)}`;
}

function includes(rule: PolicyRule, { kind, peer, protocol, firstPort, lastPort }: PolicyRule): boolean {
  const isSamePeer = rule.kind === kind && rule.peer === peer;
  return isSamePeer && [firstPort, lastPort].every((port) => coversPort(rule, { protocol, port }));
}

/**
 * Whether `rule` allows everything that `other` allows. Unlike in `includes`, the peer of `rule` may be wider, such as `any` or a larger
 * subnet.
 */
function admits(rule: PolicyRule, other: PolicyRule): boolean {
  const [outer, inner] = [rule, other].map(({ kind, peer }) => (kind === 'PEER_SUBNET' ? parseCidr(peer) : undefined));
  const isWider =
    inner && (rule.kind === 'PEER_EXTERNAL' || (outer && outer.prefix <= inner.prefix && overlaps(outer, inner)));
  return includes(rule, rule.kind === 'PEER_ANY' || isWider ? { ...other, kind: rule.kind, peer: rule.peer } : other);
}

function hasRun({ id }: Service, { tasks, startMs, endMs }: SuggestionInput): boolean {
  return tasks.some(({ serviceId, createdAtMs, status: { state, atMs, exitCode } }) => {
    if (serviceId !== id || createdAtMs > endMs) return false;
    return state === 'RUNNING' || (isFinal(state) && exitCode !== undefined && atMs >= startMs);
  });
}

/** Keeps the current rules for a published port that they limit to certain subnets, instead of opening the port to everyone. */
function keepRestrictions(rules: readonly PolicyRule[], current: readonly PolicyRule[] = []): PolicyRule[] {
  return rules.flatMap((rule) => {
    const admitting = current.filter(
      (one) => one.kind !== 'PEER_SERVICE' && coversPort(one, { protocol: rule.protocol, port: rule.firstPort }),
    );
    const isLimited = admitting.length > 0 && admitting.every(({ kind }) => kind === 'PEER_SUBNET');
    return rule.kind === 'PEER_EXTERNAL' && isLimited ? admitting : [rule];
  });
}

/**
 * The rule peer that matches one end of a connection. A public address becomes `external`, because the addresses behind a DNS name change.
 */
function peerOf({ kind, service, address: text }: FlowPeer, { isOverlay }: Connection): Peer {
  if (isOverlay) return { kind: 'PEER_SERVICE', peer: service };
  const address = parseAddress(text);
  if (address === undefined) return external;
  const isPrivate = privateSubnets.flatMap((one) => parseCidr(one) ?? []).some((one) => containsAddress(one, address));
  if (kind === 'external' && !isPrivate && groupKindOf(text) === undefined) return external;
  return { kind: 'PEER_SUBNET', peer: `${formatAddress(address)}/${bitsOf(address.family)}` };
}

/**
 * The rule that allows a protocol and port. Rules can name only TCP, UDP, SCTP and ICMP, so any other protocol needs a rule without a
 * protocol or port.
 */
function ruleFor(
  peer: Peer,
  { protocol, port, ephemeralPorts }: Pick<Connection, 'protocol' | 'port' | 'ephemeralPorts'>,
): PolicyRule {
  const [firstPort, lastPort] = ephemeralPorts ?? [port, port];
  if (port !== 0 && ['tcp', 'udp', 'sctp'].includes(protocol)) return { ...peer, protocol, firstPort, lastPort };
  return { ...peer, protocol: protocol === 'icmp' ? protocol : '', firstPort: 0, lastPort: 0 };
}

/** Sorts the rules, and joins duplicates and adjacent ports. */
function mergePorts(rules: readonly PolicyRule[]): PolicyRule[] {
  const groups = Map.groupBy(
    rules,
    ({ kind, peer, protocol }) => `${kind === 'PEER_SERVICE' ? 0 : 1} ${peer} ${protocol}`,
  );
  return [...groups.keys()].toSorted().flatMap((key) => {
    const ranges: PolicyRule[] = [];
    for (const rule of groups.get(key)?.toSorted((a, b) => a.firstPort - b.firstPort) ?? []) {
      const last = ranges.at(-1);
      if (last === undefined || rule.firstPort > last.lastPort + 1) ranges.push({ ...rule });
      else last.lastPort = Math.max(last.lastPort, rule.lastPort);
    }
    const [first, last] = [ranges[0], ranges.at(-1)];
    return first && last && ranges.length > portsPerPeerMax ? { ...first, lastPort: last.lastPort } : ranges;
  });
}
