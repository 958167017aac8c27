import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { adaptStack, mayBeGivenUp } from '../../../proto/model/stacks/adapt-stack.ts';
import type { Deployment, Service } from '../../../proto/model/index.ts';
import { isRelease } from '../../../proto/model/stacks/deployment.ts';
import { lastWorking } from '../../../proto/model/stacks/revisions.ts';
import type { StoredStack } from '../../../proto/model/stacks/stack-plan.ts';
import { stackOf, withNames, withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';

export interface ViewedStack extends StoredStack {
  readonly services: readonly Service[];
  /** The services that are being removed, and whose tasks are still stopping. */
  readonly removing: readonly Service[];
}

/** Looks up the name of a network, secret or config by ID, in a view or a transaction. */
export function namesIn(source: Pick<View, 'get'>): Pick<ReadonlyMap<string, string>, 'get'> {
  return {
    get: (id) => (source.get('NETWORK', id) ?? source.get('SECRET', id) ?? source.get('CONFIG', id))?.spec.name,
  };
}

/** A stack as the stack planner compares it: references are names, and credentials are left out. */
export function storedStack(view: View, stack: string): ViewedStack {
  const services = view
    .lookup('SERVICE', 'stack', stack)
    .map((service) => ({ ...service, spec: withoutRegistryAuth(withNames(service.spec, namesIn(view))) }));
  return {
    services: services.filter(({ removing }) => !removing),
    removing: services.filter(({ removing }) => removing),
    networks: view.lookup('NETWORK', 'stack', stack).filter(({ removing }) => !removing),
    secrets: view.lookup('SECRET', 'stack', stack),
    configs: view.lookup('CONFIG', 'stack', stack),
  };
}

/**
 * Adapts the desired stack to the stored one before the leader deploys it. A request without inputs is returned unchanged, because its
 * client has already adapted the specs.
 */
export function adaptedStack(view: View, stack: string, desired: DesiredStack): DesiredStack {
  if (desired.inputs === undefined) return desired;
  const stored = storedStack(view, stack);
  const tasks = stored.services.filter(mayBeGivenUp).flatMap(({ id }) => view.tasksOfService(id));
  return adaptStack(desired, stored, tasks).desired;
}

/** The stack's newest deploy or rollback. */
export function lastRelease(view: View, stack: string): Deployment | undefined {
  return view.lookup('DEPLOYMENT', 'stack', stack).findLast(isRelease);
}

/** The deploy or rollback that has written a service's spec, if any has. */
export function writerOf(view: View, { spec, specVersion }: Service): Deployment | undefined {
  return view
    .lookup('DEPLOYMENT', 'stack', stackOf(spec) ?? '')
    .findLast((one) => isRelease(one) && specVersion > one.startVersion && specVersion <= one.version);
}

export function lastWorkingOf(history: readonly Revision[]): Revision | undefined {
  const working = lastWorking(history.map(({ summary }) => summary));
  return history.find(({ summary }) => summary === working);
}
