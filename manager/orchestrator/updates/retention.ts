/** Decides which settings of a replaced spec stay in force for the old tasks (`Service.retained`), and when those settings are dropped. */
import type { RetainedSettings } from '../../../proto/gen/tallship/v1/RetainedSettings.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { hostPortsOf, isEqual, isUpToDate, occupiesNode, optionsOf } from '../../../proto/model/index.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { withdrawnRules } from '../../../proto/model/services/retained-settings.ts';
import { hostnamesOf } from '../../../proto/model/services/service-names.ts';
import { hasSameRuntime } from '../../../proto/model/services/up-to-date.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { isSameMapping } from '../../../proto/model/network/port-range.ts';
import { clusterVersion, type Transaction } from '../../store/index.ts';
import type { FindNode } from '../slot.ts';

/**
 * The most entries that `Service.retained` keeps for consecutive deploys that did not succeed. Beyond that, the second entry is dropped,
 * because the first belongs to the last version that worked.
 */
const retainedMax = 8;

export function replacesTasks(before: ServiceSpec, spec: ServiceSpec): boolean {
  return !hasSameRuntime(before.task, spec.task) || !isEqual(hostPortsOf({ spec: before }), hostPortsOf({ spec }));
}

function networksOf(spec: ServiceSpec): RetainedSettings['networks'] {
  const unset = { driverOptions: {}, ipv4: '', ipv6: '', links: {}, mac: '', gatewayPriority: 0 };
  return spec.task.networks.map(({ network, aliases }) => ({
    ...unset,
    network,
    aliases: [...aliases, ...hostnamesOf(spec)],
  }));
}

/**
 * Returns the old domain options if the new spec changes both the routes and the tasks. Routes that change without replacing tasks apply at
 * once, so nothing is retained for them.
 */
function replacedDomain(before: ServiceSpec, spec: ServiceSpec): RetainedSettings['domain'] {
  const { domain } = optionsOf(before);
  const isChanged = domain !== undefined && !isEqual(domain.routes, optionsOf(spec).domain?.routes);
  return isChanged && replacesTasks(before, spec) ? domain : undefined;
}

/** Whether the new spec removes a network policy rule, a network or DNS name, a route or a routing mesh port that the service has. */
export function withdrawsSettings({ spec: before }: Service, spec: ServiceSpec): boolean {
  const namesOf = (one: ServiceSpec): string[] =>
    networksOf(one).flatMap(({ network, aliases }) => ['', ...aliases].map((alias) => `${network} ${alias}`));
  const lostPorts = new PortIndex(spec.ports).outside(before.ports, isSameMapping);
  return (
    (['allowFrom', 'allowTo'] as const).some(
      (list) => withdrawnRules(optionsOf(before).policy, optionsOf(spec).policy, list).length > 0,
    ) ||
    !new Set(namesOf(before)).isSubsetOf(new Set(namesOf(spec))) ||
    lostPorts.some(({ mode }) => mode === 'INGRESS') ||
    replacedDomain(before, spec) !== undefined
  );
}

/**
 * Records in `Service.retained` the settings that old tasks still need after a spec change. Call this after the transaction has replaced
 * the spec of `before`. Set `isRelease` if the new spec comes from a deploy that replaces tasks of the stack. Outside a release, policy
 * rules that change without replacing tasks apply to all tasks at once.
 */
export function retainSettings(tx: Transaction, before: Service, { isRelease = false } = {}): void {
  const spec = tx.get('SERVICE', before.id)?.spec;
  if (spec === undefined || clusterVersion(tx.view) < 4) return;
  const isReplaced = replacesTasks(before.spec, spec);
  const [old, policy] = [optionsOf(before.spec).policy, optionsOf(spec).policy];
  const withdraws = withdrawsSettings(before, spec);
  const domain = replacedDomain(before.spec, spec);
  const retained = before.retained.map((one): RetainedSettings => {
    if (isRelease) return { ...one, awaitsDeploy: true };
    if (isReplaced) return { ...one, awaitsDeploy: one.awaitsDeploy && !withdraws };
    const { policy: _, ...rest } = one;
    return isEqual(old, policy) ? one : { ...rest, ...(policy && { policy }) };
  });
  if (withdraws && (isReplaced || isRelease))
    retained.push({
      ...(old && { policy: old }),
      ...(domain && { domain }),
      networks: networksOf(before.spec),
      ports: before.ports.filter(({ mode }) => mode === 'INGRESS'),
      ...(isReplaced && { specVersion: before.specVersion }),
      awaitsDeploy: isRelease,
    });
  if (retained.length > retainedMax) retained.splice(1, 1);
  if (retained.length > 0) tx.patch('SERVICE', before.id, { retained });
}

/**
 * After a successful deploy or rollback, allows the settings that the stack's services retain from earlier specs to be dropped. The
 * services in `omittedIds` were not part of that deployment, and keep their retained settings.
 */
export function acceptRelease(tx: Transaction, stack: string, omittedIds: readonly string[]): void {
  for (const { id, retained, awaitedRoutes } of tx.view.lookup('SERVICE', 'stack', stack)) {
    if (awaitedRoutes?.names.length) tx.patch('SERVICE', id, { awaitedRoutes: { names: [] } });
    if (!omittedIds.includes(id) && retained.some(({ awaitsDeploy }) => awaitsDeploy))
      tx.patch('SERVICE', id, { retained: retained.map((one) => ({ ...one, awaitsDeploy: false })) });
  }
}

/**
 * Whether a task of an earlier spec is still active. Tasks on nodes that are down do not count, so that they cannot keep an old policy rule
 * in force.
 */
export function runsOldTask(service: Service, tasks: readonly Task[], findNode: FindNode): boolean {
  return tasks.some(
    (task) =>
      occupiesNode(task) && !isUpToDate(task, service) && (findNode(task.nodeId)?.status.state ?? 'DOWN') !== 'DOWN',
  );
}

/**
 * Whether the settings that a service retains from earlier specs can be dropped. That requires that no old task is running and that any
 * update has completed, because an unfinished update may start old tasks again.
 */
export function mayWithdraw(service: Service, tasks: readonly Task[], findNode: FindNode): boolean {
  const { retained, update } = service;
  return (
    retained.some(({ awaitsDeploy }) => !awaitsDeploy) &&
    ['UPDATE_NONE', 'UPDATE_COMPLETED', 'ROLLBACK_COMPLETED'].includes(update.state) &&
    !runsOldTask(service, tasks, findNode)
  );
}
