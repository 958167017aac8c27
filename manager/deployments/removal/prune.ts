/** Removes what a deploy or a rollback no longer needs. */
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import { releaseNetwork } from '../../../proto/model/network/shared-network.ts';
import { filesOf } from '../../../proto/model/stacks/stack-changes.ts';
import type { View } from '../../store/index.ts';
import type { ViewedStack } from '../stored/stored-stack.ts';
import { waitSteps } from '../waits/wait-steps.ts';

export function pruneSteps(ids: string[]): DeploymentStepInput[] {
  return ids.length === 0 ? [] : [{ action: 'STEP_PRUNE', ids }];
}

export function removalSteps({ services }: ViewedStack, ids: readonly string[]): DeploymentStepInput[] {
  const removed = services.filter(({ id }) => ids.includes(id));
  return waitSteps(removed.map(({ id, spec }) => ({ id, name: spec.name, until: 'UNTIL_REMOVED' })));
}

/** What STEP_PRUNE writes. */
export function prunedObjects(view: View, ids: readonly string[]): ChangeInput[] {
  return ids.flatMap((id): ChangeInput[] => {
    if (view.get('SERVICE', id)?.removing === false) return [{ action: 'DELETE', object: { service: { id } } }];
    const network = view.get('NETWORK', id);
    return network?.removing === false
      ? releaseNetwork(network, view.servicesUsing(id), view.endpointsOfNetwork(id))
      : [];
  });
}

/** What STEP_CLEAN_UP writes. */
export function unusedData(view: View, stack: string, ids: readonly string[]): ChangeInput[] {
  if (ids.length === 0) return [];
  const specs = view.list('SERVICE').flatMap(({ spec, previousSpec }) => [spec, previousSpec ?? spec]);
  // Collect both IDs and names, because services refer to secrets and configs by ID, and revisions by name.
  const revisions = view.lookup('REVISION', 'stack', stack).flatMap(({ services }) => services);
  const used = new Set([...specs, ...revisions].flatMap(filesOf));
  return ids.flatMap((id): ChangeInput[] => {
    const secret = view.get('SECRET', id);
    const name = (secret ?? view.get('CONFIG', id))?.spec.name;
    if (name === undefined || used.has(id) || used.has(name)) return [];
    if (secret !== undefined && view.servicesWithPassword(name).length > 0) return [];
    return [{ action: 'DELETE', object: secret === undefined ? { config: { id } } : { secret: { id } } }];
  });
}
