/**
 * Until an update has succeeded, the service's old version keeps the network policy rules, DNS names and published ports that it had. These
 * functions combine those `retained` settings with the service's spec.
 */
import type { NetworkPolicy } from '../../gen/tallship/v1/NetworkPolicy.ts';
import type { NetworkWish } from '../../gen/tallship/v1/NetworkWish.ts';
import type { PolicyRule } from '../../gen/tallship/v1/PolicyRule.ts';
import type { PublishedPort } from '../../gen/tallship/v1/PublishedPort.ts';
import type { RetainedSettings } from '../../gen/tallship/v1/RetainedSettings.ts';
import type { Service, Task } from '../objects.ts';
import { optionsOf } from './service-options.ts';
import { isUpToDate } from './up-to-date.ts';
import { PortIndex } from '../network/port-index.ts';
import { isSameMapping } from '../network/port-range.ts';

type PolicyList = 'allowFrom' | 'allowTo';

/** The rules of one of a policy's lists. Undefined if the list blocks nothing, because it is absent or the policy only audits. */
function enforcedRules(policy: NetworkPolicy | undefined, list: PolicyList): PolicyRule[] | undefined {
  return policy?.audit === false ? policy[list]?.rules : undefined;
}

function belongsTo(task: Task, service: Service, { specVersion }: RetainedSettings): boolean {
  return specVersion !== undefined && task.specVersion <= specVersion && !isUpToDate(task, service);
}

/**
 * The network policy in force for `task`, or else for the service's oldest task. Every task admits the old version's clients. A task of the
 * new version gets only its own `allow-to` rules, so that a mistake in them fails the update instead of appearing after it.
 */
export function policyInForce(service: Service, task?: Task): NetworkPolicy | undefined {
  const { policy } = optionsOf(service);
  const { retained } = service;
  if (policy === undefined || policy.audit || retained.length === 0) return policy;
  const own = retained.filter((one) => !task || one.specVersion === undefined || belongsTo(task, service, one));
  const union = (list: PolicyList, earlier: readonly RetainedSettings[]): PolicyRule[] | undefined => {
    const lists = [{ policy }, ...earlier].map((one) => enforcedRules(one.policy, list));
    if (lists.includes(undefined)) return undefined;
    const rules = lists.flatMap((one) => one ?? []);
    return [...new Map(rules.map((rule) => [keyOf(rule), rule])).values()];
  };
  const [from, to] = [union('allowFrom', retained), union('allowTo', own)];
  return from || to
    ? { audit: false, ...(from && { allowFrom: { rules: from } }), ...(to && { allowTo: { rules: to } }) }
    : undefined;
}

const keyOf = ({ kind, peer, protocol, firstPort, lastPort }: PolicyRule): string =>
  [kind, peer, protocol, firstPort, lastPort].join();

/** The rules of `before` that `after` lacks, or `all` if only `after` limits that direction. */
export function withdrawnRules(
  before: NetworkPolicy | undefined,
  after: NetworkPolicy | undefined,
  list: PolicyList,
): PolicyRule[] | 'all' {
  const [old, rules] = [enforcedRules(before, list), enforcedRules(after, list)];
  if (rules === undefined) return [];
  const kept = new Set(rules.map(keyOf));
  return old?.filter((rule) => !kept.has(keyOf(rule))) ?? 'all';
}

/** The networks on which the service has its name and virtual IP. One network may be listed several times. */
export function networksInForce({ spec, retained }: Service): NetworkWish[] {
  return [...spec.task.networks, ...retained.flatMap(({ networks }) => networks)];
}

/** The ports that an outdated task's own spec published. Undefined if the service still publishes all of them. */
export function retainedPortsOf(task: Task, service: Service): readonly PublishedPort[] | undefined {
  const ports = service.retained.find((one) => belongsTo(task, service, one))?.ports;
  return ports && new PortIndex(service.ports).outside(ports, isSameMapping).length > 0 ? ports : undefined;
}
