import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { Cluster } from './cluster.ts';
import type { SwarmContext } from './service-object.ts';

/** Everything that these specs refer to, read at once. */
export async function contextOf(cluster: Cluster, specs: readonly TaskSpec[]): Promise<SwarmContext> {
  const uses = (kind: 'secrets' | 'configs'): boolean => specs.some((spec) => spec.container[kind].length > 0);
  const [networks, secrets, configs] = await Promise.all([
    cluster.list('NETWORK'),
    uses('secrets') ? cluster.list('SECRET') : [],
    uses('configs') ? cluster.list('CONFIG') : [],
  ]);
  const names = new Map([...secrets, ...configs].map(({ id, spec }) => [id, spec.name]));
  return {
    nameOf: (id) => names.get(id) ?? '',
    address: cluster.member?.advertiseAddress ?? '',
    networks: new Map(networks.map((network) => [network.id, network])),
  };
}
