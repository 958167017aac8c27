import type { Service } from '../../proto/model/index.ts';
import { formatRule } from '../../proto/model/policy-labels.ts';
import { judgeConnection, nameRules, partyOfService } from '../../proto/model/policy.ts';
import type { PolicyCheck, PolicyConnection, PolicyParty, PolicyRule } from '../../proto/model/policy.ts';
import { stackOfLabels } from '../../proto/model/service-options.ts';
import { deniedByPolicy, type Diagnosis } from './causes.ts';
import type { Topology } from './model.ts';
import type { TracePath } from './trace-path.ts';
import { serviceLookup, type Workloads } from './workloads.ts';

/** PURE. What the services' network policies say about a probe. */

/** The answer of one label. The keys are those of `network trace -o json`. */
export interface Ruling extends Pick<PolicyCheck, 'service' | 'direction' | 'outcome'> {
  /** In the label's syntax: the rule that allows the connection, or else one that would. */
  readonly rule: string;
  /** The label is `none`, which a rule must replace. */
  readonly isNone?: true;
  /** The connection may pass all the same, because the verdict depends on an address that is not known here. */
  readonly isUncertain?: true;
}

export type ProbePath = Pick<TracePath, 'from' | 'to' | 'sender' | 'address' | 'published'> & {
  readonly network: Pick<TracePath['network'], 'driver'>;
};

/** A port of 0 stands for an echo request. Empty if neither end has a policy. */
export type Judge = (path: ProbePath, port: number) => Ruling[];

export function judgeOf({ hosts }: Topology, workloads: Workloads): Judge {
  if (!workloads.services.some((service) => partyOfService(service).policy)) return () => [];
  const serviceOf = serviceLookup(workloads);
  const partyOf = (service: Service | undefined, address: string): PolicyParty =>
    service === undefined ? { address } : partyOfService(service, address);
  return ({ from, to, sender, address, network, published }, port) => {
    const [client, server] = [serviceOf(from.container), to && serviceOf(to.container)];
    const isOverlay = network.driver === 'overlay';
    const first: PolicyConnection = {
      source: partyOf(client, sender),
      destination: partyOf(published === undefined ? server : undefined, address),
      protocol: port === 0 ? 'icmp' : 'tcp',
      port,
      isOverlay,
    };
    const legs = [first];
    if (published !== undefined) {
      const own = address.startsWith('127.') ? address : hosts.find(({ name }) => name === from.host)?.address;
      const destination = partyOf(server, published.taskAddress);
      legs.push({ ...first, source: { address: own ?? '' }, destination, port: published.targetPort });
    }
    return legs.flatMap((leg) =>
      judgeConnection(leg).checks.map((check) =>
        rulingOf(leg, check, check.direction === 'allow-to' ? client : server),
      ),
    );
  };
}

function rulingOf(connection: PolicyConnection, check: PolicyCheck, owner: Service | undefined): Ruling {
  const { service, direction, outcome, rules } = check;
  // NAT and routing choose a source address, and a service's own DNS servers are always allowed.
  const isUncertain =
    direction === 'allow-from'
      ? !connection.isOverlay && rules.some(({ kind }) => kind === 'PEER_SUBNET')
      : !connection.isOverlay && connection.port === 53;
  return {
    service,
    direction,
    outcome,
    rule: formatRule(check.rule ?? missingRule(connection, check), stackOfLabels(owner?.spec.labels ?? {})),
    ...(rules.length === 0 && { isNone: true }),
    ...(isUncertain && { isUncertain }),
  };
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

/** `allow-to of shop_web and allow-from of shop_db`. */
export const nameRulings = (rulings: readonly Ruling[]): string => rulings.map(nameRules).join(' and ');

/** The change of labels that allows the connection. */
export function adviceFor(rulings: readonly Ruling[]): string {
  const steps = rulings.map(({ service, direction, rule, isNone }) => {
    const label = `the label tallship.${direction} of ${service}`;
    return isNone ? `set ${label} to "${rule}"` : `add "${rule}" to ${label}`;
  });
  return `to allow it, ${steps.join(', and ')}`;
}

/** How long a new policy may take to reach the hosts, before a probe that passes it is repeated. */
export const policyDelayMs = 1000;

export const notEnforced = 'the policy is not enforced';

/** Undefined if no policy denies the probe. `hasPassed`: it was answered, or arrived at its destination. */
export function explainPolicy(rulings: readonly Ruling[], hasPassed: boolean): Diagnosis | undefined {
  const denials = withOutcome(rulings, 'denied');
  if (denials.length === 0) return undefined;
  if (!hasPassed) return { cause: 'policy', reason: deniedByPolicy + nameRulings(denials) };
  const certain = denials.filter(({ isUncertain }) => !isUncertain);
  if (certain.length === 0) return undefined;
  return {
    cause: 'unenforced',
    reason: `${notEnforced}: ${nameRulings(certain)} should deny this, but it gets through`,
  };
}
