/** Why a service's network policy is refused or not in force, and what in it is probably a mistake. */
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { closestWord } from '../../base/text/closest-word.ts';
import { checkServiceLabels } from '../labels/check.ts';
import type { Node, Task } from '../objects.ts';
import { allowFromLabel, allowToLabel, formatRule, isPolicyLabel, networkPolicyOf } from './policy-labels.ts';
import { coversPort, policyCapability, policyMissingPrefix, type NetworkPolicy, type PolicyRule } from './policy.ts';
import { optionsOf, stackOfLabels } from '../services/service-options.ts';
import { isOnNode } from '../services/task-status.ts';
import { PortIndex } from './port-index.ts';
import { countOf, formatPorts, mergePorts, type PortRange } from './port-range.ts';

/** Validates a service's network policy labels. `drivers` lists the drivers of the service's networks. */
export function problemsOfNetworkPolicy({ labels, task }: ServiceSpec, drivers: readonly string[]): string[] {
  const findings = checkServiceLabels(labels, task.container.labels).filter(({ key }) => isPolicyLabel(key));
  const ofNetworks = networkPolicyOf(labels) === undefined ? [] : problemsOfPolicyNetworks(task, drivers);
  return [...findings.map(({ message }) => message), ...ofNetworks];
}

export function problemsOfPolicyNetworks({ container }: ServiceSpec['task'], drivers: readonly string[]): string[] {
  const owner = /^service:(.+)/.exec(container.networkMode)?.[1];
  if (owner !== undefined) return [`it uses the network of ${owner}, so only that service can have a network policy`];
  if (drivers.length === 0) return ['a network policy needs an overlay network; attach the service to one'];
  const other = drivers.find((driver) => driver !== 'overlay');
  return other === undefined ? [] : [`a network policy works only on overlay networks, not with the driver ${other}`];
}

export function isEnforced(policy: NetworkPolicy | undefined): boolean {
  return policy !== undefined && !policy.audit;
}

export function appliesPolicies({ description }: Node): boolean {
  return description.capabilities.includes(policyCapability);
}

/** The reason why a node does not enforce network policies. Call it only for such a node. */
export function whyNoPolicies({ description: { capabilities } }: Node): string {
  const missing = capabilities.find((one) => one.startsWith(policyMissingPrefix));
  return missing?.slice(policyMissingPrefix.length) ?? 'Tallship needs an upgrade';
}

/** The nodes that run some of the tasks but would ignore their network policy, each formatted like `h3 (Tallship needs an upgrade)`. */
export function hostsWithoutPolicies(tasks: readonly Task[], findNode: (id: string) => Node | undefined): string[] {
  const nodes = tasks.filter(isOnNode).flatMap(({ nodeId }) => findNode(nodeId) ?? []);
  const names = nodes
    .filter((node) => !appliesPolicies(node))
    .map((node) => `${node.description.hostname || node.id} (${whyNoPolicies(node)})`);
  return [...new Set(names)].toSorted();
}

/**
 * The networks of every service that exists or is about to be created, by service name. The value is undefined if a service's networks are
 * not known.
 */
export type KnownServices = ReadonlyMap<string, readonly string[] | undefined>;

/** Warnings about a service's network policy: rules that match nothing, and published ports that no rule admits. */
export function warningsOfPolicy(spec: ServiceSpec, known: KnownServices): string[] {
  const { allowFrom, allowTo } = optionsOf(spec).policy ?? {};
  const ofRules = (label: string, rules: readonly PolicyRule[] = []): string[] =>
    rules.flatMap((rule) => warningsOfRule(rule, spec, known)).map((warning) => `${label} names ${warning}`);
  const outside = allowFrom?.rules.filter(({ kind }) => kind !== 'PEER_SERVICE');
  const isClosed = ({ protocol, targetPort: port }: PortRange): boolean =>
    outside?.some((rule) => coversPort(rule, { protocol: protocol.toLowerCase(), port })) === false;
  const closed = (outside === undefined ? [] : mergePorts(cutAtRules(spec.ports, outside).filter(isClosed))).map(
    (range) => {
      const [protocol, firstPort] = [range.protocol.toLowerCase(), range.targetPort];
      const lastPort = firstPort + countOf(range) - 1;
      const rule = formatRule({ kind: 'PEER_EXTERNAL', peer: '', protocol, firstPort, lastPort });
      return `${allowFromLabel} admits no client to the published container port ${formatPorts(range, 'targetPort')}/${protocol}; add "${rule}" or a subnet`;
    },
  );
  const all = [...ofRules(allowFromLabel, allowFrom?.rules), ...ofRules(allowToLabel, allowTo?.rules), ...closed];
  return [...new Set(all)].map((warning) => `service ${spec.name}: ${warning}`);
}

/** Cuts ranges into parts whose container ports each rule covers either all or not at all. */
function cutAtRules(ranges: readonly PortRange[], rules: readonly PolicyRule[]): PortRange[] {
  const covered = rules.map(({ protocol, firstPort, lastPort }): PortRange => ({
    protocol: protocol.toUpperCase(),
    publishedPort: 0,
    targetPort: firstPort,
    count: lastPort - firstPort + 1,
  }));
  return new PortIndex(covered).cut(ranges);
}

function warningsOfRule({ kind, peer }: PolicyRule, { name, labels }: ServiceSpec, known: KnownServices): string[] {
  if (kind !== 'PEER_SERVICE') return [];
  if (known.has(peer)) {
    const [own, theirs] = [known.get(name), known.get(peer)];
    const isApart = own !== undefined && theirs !== undefined && !theirs.some((network) => own.includes(network));
    return isApart ? [`${peer}, which shares no network with it`] : [];
  }
  const stack = stackOfLabels(labels);
  const prefix = stack !== undefined && peer.startsWith(`${stack}_`) ? `${stack}_` : '';
  const short = peer.slice(prefix.length);
  const siblings = [...known.keys()].flatMap((one) => (one.startsWith(prefix) ? one.slice(prefix.length) : []));
  const near = closestWord(short, siblings);
  // If a service's full name is exactly what the user wrote, suggest that service. Rules are relative to the stack, so a full name, or the
  // name of a service outside the stack, is wrongly read as one of the stack's own.
  const guess = known.has(short) ? short : near && prefix + near;
  const form =
    short === 'all'
      ? 'any'
      : guess && formatRule({ kind, peer: guess, protocol: '', firstPort: 0, lastPort: 0 }, stack);
  return [`the service ${peer}, which does not exist${form ? `; did you mean "${form}"?` : ''}`];
}
