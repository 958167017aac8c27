import type { Service } from '../../proto/model/index.ts';
import { formatRules } from '../../proto/model/network/policy-labels.ts';
import { judgeConnection, nameRules, partyOfService } from '../../proto/model/network/policy.ts';
import type { PolicyCheck, PolicyConnection, PolicyParty, PolicyRule } from '../../proto/model/network/policy.ts';
import { stackOfLabels } from '../../proto/model/services/service-options.ts';
import { deniedByPolicy, type Diagnosis } from './trace/causes.ts';
import { hostNamed, networksOf, outerAddresses, shortName, withoutPrefix, type Topology } from './model.ts';
import { isLoopback, type TracePath } from './trace/trace-path.ts';
import { serviceLookup, taskOfContainer, type Workloads } from './workloads.ts';

/** Pure functions that evaluate the services' network policies for a probe. */

/** The verdict of one policy label on a connection. The keys are those of `network trace -o json`. */
export interface Ruling extends Pick<PolicyCheck, 'service' | 'direction' | 'outcome'> {
  /** The rule that allows the connection, or else the rules that would allow it, in the label's syntax. */
  readonly rule: string;
  /** Set if the policy label's value is `none`, so that a new rule must replace the value instead of being added to it. */
  readonly isNone?: true;
  /** Set if the kernel may decide differently, because the verdict depends on an address that is not known here. */
  readonly isUncertain?: true;
}

export type ProbePath = Pick<TracePath, 'from' | 'to' | 'sender' | 'address' | 'entry' | 'published'> & {
  readonly network: Pick<TracePath['network'], 'driver'>;
};

/**
 * Evaluates the network policies for a probe. A port of 0 stands for an ICMP echo request. The result is empty if neither end has a policy.
 */
export type Judge = (path: ProbePath, port: number) => Ruling[];

export function judgeOf(topology: Topology, workloads: Workloads): Judge {
  if (!workloads.services.some((service) => partyOfService(service).policy)) return () => [];
  const serviceOf = serviceLookup(workloads);
  const partyOf = (service: Service | undefined, address: string, container = ''): PolicyParty =>
    service === undefined
      ? { address }
      : partyOfService(
          service,
          address,
          service.retained.length > 0 ? taskOfContainer(workloads, container) : undefined,
        );
  return (path, port) => {
    const { from, to, sender, address, network, published } = path;
    // Policies do not apply between the programs of one network namespace.
    if (from.containerId !== '' && isLoopback(address)) return [];
    const [client, server] = [serviceOf(from.container), to && serviceOf(to.container)];
    const isOverlay = network.driver === 'overlay';
    const first: PolicyConnection = {
      source: partyOf(client, sender, from.container),
      destination: partyOf(published === undefined ? server : undefined, address),
      protocol: port === 0 ? 'icmp' : 'tcp',
      port,
      isOverlay,
    };
    const rulings = judgeConnection(first).checks.map((check) =>
      // A verdict on port 53 outside the overlay is uncertain, because a service's own DNS servers are always allowed.
      rulingOf(first, check, check.direction === 'allow-to' ? client : server, !isOverlay && port === 53),
    );
    if (published === undefined) return rulings;
    const destination = partyOf(server, published.taskAddress);
    const legFrom = (source: PolicyParty): PolicyConnection => ({
      ...first,
      source,
      destination,
      port: published.targetPort,
    });
    const [likely = { address: '' }, ...others] = clientsOf(topology, path);
    const { outcome, checks } = judgeConnection(legFrom(likely));
    const isUncertain =
      checks.length > 0 && others.some((other) => judgeConnection(legFrom(other)).outcome !== outcome);
    return [...rulings, ...checks.map((check) => rulingOf(legFrom(likely), check, server, isUncertain))];
  };
}

/** The sources that routing and NAT may give a connection to a published port, the likeliest first. */
function clientsOf(topology: Topology, { from, to, address, entry = '' }: ProbePath): PolicyParty[] {
  const advertised = (host = ''): string => topology.hosts.find(({ name }) => name === host)?.address ?? '';
  const inFamily = (all: readonly string[] = []): PolicyParty[] =>
    all
      .map(withoutPrefix)
      .flatMap((one) => (one !== '' && one.includes(':') === address.includes(':') ? { address: one } : []));
  const isLocalhost = address.startsWith('127.');
  const isHostLocal = from.host === entry && (isLocalhost || from.containerId !== '');
  if (entry !== to?.host && (isHostLocal || from.host === to?.host)) {
    const sharedBy = [advertised(entry), advertised(to?.host)];
    return inFamily(hostNamed(topology, entry)?.ingressAddresses).map((one) => ({ ...one, sharedBy }));
  }
  const seen = hostNamed(topology, from.host);
  if (!isHostLocal) return inFamily([advertised(from.host), ...(seen?.addresses ?? [])]);
  const container = seen?.containers.find(({ id }) => id === from.containerId);
  return inFamily(isLocalhost ? ['127.0.0.1'] : seen && container && outerAddresses(seen, container));
}

function rulingOf(
  connection: PolicyConnection,
  check: PolicyCheck,
  owner: Service | undefined,
  isUncertain: boolean,
): Ruling {
  const { service, direction, outcome, rules } = check;
  return {
    service,
    direction,
    outcome,
    rule: formatRules(
      check.rule ? [check.rule] : missingRules(connection, check),
      stackOfLabels(owner?.spec.labels ?? {}),
    ),
    ...(rules.length === 0 && { isNone: true }),
    ...(isUncertain && { isUncertain }),
  };
}

function missingRules(connection: PolicyConnection, check: PolicyCheck): PolicyRule[] {
  const each = connection.source.sharedBy?.map((address) => ({ ...connection, source: { address } })) ?? [connection];
  return each.filter((one) => judgeConnection(one).outcome !== 'allowed').map((one) => missingRule(one, check));
}

/** The narrowest rule that allows the connection. */
function missingRule(
  { source, destination, protocol, port }: PolicyConnection,
  { direction }: PolicyCheck,
): PolicyRule {
  const { service, address } = direction === 'allow-to' ? destination : source;
  const ports = { protocol, firstPort: port, lastPort: port };
  if (service !== undefined) return { kind: 'PEER_SERVICE', peer: service, ...ports };
  if (address === '') return { kind: 'PEER_EXTERNAL', peer: '', ...ports };
  return { kind: 'PEER_SUBNET', peer: `${address}/${address.includes(':') ? 128 : 32}`, ...ports };
}

export const withOutcome = (rulings: readonly Ruling[], wanted: Ruling['outcome']): Ruling[] =>
  rulings.filter(({ outcome }) => outcome === wanted);

export const isDenied = (rulings: readonly Ruling[]): boolean => withOutcome(rulings, 'denied').length > 0;

/** Names the labels behind the rulings, such as `allow-to of shop_web and allow-from of shop_db`. */
export const nameRulings = (rulings: readonly Ruling[]): string => rulings.map(nameRules).join(' and ');

/** The change of labels that allows the connection. */
export function adviceFor(rulings: readonly Ruling[]): string {
  const steps = rulings.map(({ service, direction, rule, isNone }) => {
    const label = `the label tallship.${direction} of ${service}`;
    return isNone ? `set ${label} to "${rule}"` : `add "${rule}" to ${label}`;
  });
  return `to allow it, ${steps.join(', and ')}`;
}

/** The diagnosis for an address that the destination has added itself, if a policy on that network binds containers to their own. */
export function explainAddedAddress(topology: Topology, workloads: Workloads, path: TracePath): Diagnosis | undefined {
  const { from, to, address, network } = path;
  if (to === undefined || to.containerId === from.containerId || network.driver !== 'overlay') return undefined;
  const holder = hostNamed(topology, to.host)?.containers.find(({ id }) => id === to.containerId);
  if (!holder?.unassignedAddresses?.map(withoutPrefix).includes(address)) return undefined;
  const serviceOf = serviceLookup(workloads);
  const attachments = networksOf(topology).find(({ id }) => id === network.id)?.attachments ?? [];
  const [enforcing] = attachments.flatMap(({ container }) => {
    const service = serviceOf(container);
    const policy = service && partyOfService(service, '', taskOfContainer(workloads, container)).policy;
    return service !== undefined && policy?.audit === false ? service.spec.name : [];
  });
  if (enforcing === undefined) return undefined;
  return {
    cause: 'address',
    reason: `${address} was added inside ${shortName(to.container)}, and added addresses do not work on network ${network.name} while ${enforcing} enforces a policy`,
  };
}

/** How long to wait for a new policy to reach the hosts, before repeating a probe that the policy should have denied. */
export const policyDelayMs = 1000;

/**
 * The diagnosis for a probe that a policy denies, or undefined if none does. `hasPassed` says whether the probe was answered or reached its
 * destination anyway.
 */
export function explainPolicy(rulings: readonly Ruling[], hasPassed: boolean): Diagnosis | undefined {
  const denials = withOutcome(rulings, 'denied');
  if (denials.length === 0) return undefined;
  if (!hasPassed) return { cause: 'policy', reason: deniedByPolicy + nameRulings(denials) };
  const certain = denials.filter(({ isUncertain }) => !isUncertain);
  if (certain.length === 0) return undefined;
  return {
    cause: 'unenforced',
    reason: `the policy is not enforced: ${nameRulings(certain)} should deny this, but it gets through`,
  };
}
