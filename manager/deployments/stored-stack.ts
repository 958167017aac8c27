import type { Service } from '../../proto/model/index.ts';
import type { StoredStack } from '../../proto/model/stack-plan.ts';
import { stackLabel, withNames, withoutRegistryAuth } from '../../proto/model/stack.ts';
import type { View } from '../store/index.ts';

export interface ViewedStack extends StoredStack {
  readonly services: readonly Service[];
  /** Services whose tasks are still stopping. */
  readonly removing: readonly Service[];
}

/** The names of networks, secrets and configs, from a view or a transaction. */
export function namesIn(source: Pick<View, 'get'>): Pick<ReadonlyMap<string, string>, 'get'> {
  return {
    get: (id) => (source.get('NETWORK', id) ?? source.get('SECRET', id) ?? source.get('CONFIG', id))?.spec.name,
  };
}

/** A stack as the stack planner compares it: references are names, and credentials are left out. */
export function storedStack(view: View, stack: string): ViewedStack {
  const isOwn = ({ spec }: { spec: { labels: Record<string, string> } }): boolean => spec.labels[stackLabel] === stack;
  const services = view
    .list('SERVICE')
    .filter(isOwn)
    .map((service) => ({ ...service, spec: withoutRegistryAuth(withNames(service.spec, namesIn(view))) }));
  return {
    services: services.filter(({ removing }) => !removing),
    removing: services.filter(({ removing }) => removing),
    networks: view.list('NETWORK').filter((network) => isOwn(network) && !network.removing),
    secrets: view.list('SECRET').filter(isOwn),
    configs: view.list('CONFIG').filter(isOwn),
  };
}
