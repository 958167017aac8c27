import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, optionsOf, type Service } from '../../../proto/model/index.ts';
import { pickPolicyLabels } from '../../../proto/model/network/policy-labels.ts';
import {
  hostsWithoutPolicies,
  isEnforced,
  problemsOfNetworkPolicy,
  warningsOfPolicy,
} from '../../../proto/model/network/policy-problems.ts';
import { describeLostPolicy } from '../../../proto/model/stacks/lost-protection.ts';
import type { Transaction, View } from '../../store/index.ts';

/**
 * Validates the network policies of the `written` services, which are in their state at the end of the transaction. A mistake that is
 * already stored is accepted as long as the policy labels do not change.
 */
export function policyErrors(tx: Transaction, written: readonly Service[]): string[] {
  const problemsOf = (spec: ServiceSpec): string[] =>
    problemsOfNetworkPolicy(
      spec,
      spec.task.networks.map(({ network }) => tx.get('NETWORK', network)?.spec.driver ?? ''),
    );
  return written.flatMap(({ id, spec, removing }) => {
    if (removing) return [];
    const stored = tx.view.get('SERVICE', id)?.spec;
    const old = stored === undefined ? [] : problemsOf(stored);
    // If the policy labels change, report stored mistakes too. No part of an invalid policy is applied, so a new rule would otherwise
    // silently do nothing.
    const isUnchanged = stored !== undefined && isEqual(pickPolicyLabels(stored.labels), pickPolicyLabels(spec.labels));
    const problems = problemsOf(spec).filter((one) => !isUnchanged || !old.includes(one));
    // Refuse a new policy while a task runs on a node that cannot apply policies. A new policy restarts no task, so the scheduler would not
    // move the task away.
    if (isEnforced(optionsOf(spec).policy) && !isEnforced(stored && optionsOf(stored).policy))
      problems.push(...unprotectedTasks(tx.view, id));
    return problems.map((problem) => `service ${spec.name}: ${problem}`);
  });
}

/**
 * Warnings about the network policies of `specs`. `others` names the services of the Compose file that are not deployed, which count as
 * known because `stack run` can still start them.
 */
export function policyWarnings(view: View, specs: readonly ServiceSpec[], others: readonly string[] = []): string[] {
  const ruled = specs.filter((spec) => optionsOf(spec).policy !== undefined);
  if (ruled.length === 0) return [];
  const networksOf = ({ task }: ServiceSpec): string[] =>
    task.networks.map(({ network }) => view.get('NETWORK', network)?.spec.name ?? network);
  const stored = view.list('SERVICE').flatMap(({ spec, removing }) => (removing ? [] : spec));
  const known = new Map([
    ...others.map((name) => [name, undefined] as const),
    ...[...stored, ...specs].map((spec) => [spec.name, networksOf(spec)] as const),
  ]);
  return ruled.flatMap((spec) => [
    ...warningsOfPolicy(spec, known),
    ...unprotectedTasks(view, view.byName('SERVICE', spec.name)?.id).map((one) => `service ${spec.name}: ${one}`),
  ]);
}

/**
 * Warns about services that lose network policy rules or fall back to audit mode. Rules are often in an override file, which is easy to
 * forget in a deploy.
 */
export function lostPolicyWarnings(before: View, specs: readonly ServiceSpec[]): string[] {
  return specs.flatMap((spec) => {
    const stored = before.byName('SERVICE', optionsOf(spec).oneOffService ?? spec.name);
    return stored === undefined ? [] : describeLostPolicy(stored.spec, spec);
  });
}

function unprotectedTasks(view: View, serviceId: string | undefined): string[] {
  const tasks = serviceId === undefined ? [] : view.tasksOfService(serviceId);
  return hostsWithoutPolicies(tasks, (id) => view.get('NODE', id)).map(
    (host) => `it has a task on a node that cannot apply network policies: ${host}`,
  );
}
