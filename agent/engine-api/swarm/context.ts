import type { Cluster } from './cluster.ts';
import { Memo } from './memo.ts';
import type { Objects } from './objects.ts';
import type { SwarmContext } from './service-object.ts';

/** What specs refer to. */
export const contextKinds = ['NETWORK', 'SECRET', 'CONFIG'] as const;

const contexts = new Memo<SwarmContext>();

/** The same object until its content changes. `objects` must have been read with `contextKinds`. */
export function contextOf({ member }: Pick<Cluster, 'member'>, objects: Objects): SwarmContext {
  const [networks, secrets, configs] = [objects.list('NETWORK'), objects.list('SECRET'), objects.list('CONFIG')];
  const address = member?.advertiseAddress ?? '';
  return contexts.get(objects, [networks, secrets, configs, address], () => {
    const names = new Map([...secrets, ...configs].map(({ id, spec }) => [id, spec.name]));
    return {
      nameOf: (id) => names.get(id) ?? '',
      address,
      networks: new Map(networks.map((network) => [network.id, network])),
    };
  });
}
