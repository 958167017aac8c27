import { networksOf, observationOf, type Topology } from './model.ts';

interface End {
  readonly host: string;
  readonly container: string;
}

/** A container of another host, and who asks it. */
export interface Pair {
  readonly network: string;
  readonly from: End;
  readonly to: End;
  readonly address: string;
}

/** What one container asks, on one host. */
export interface ProbeBatch {
  readonly nodeId: string;
  readonly container: string;
  readonly pairs: readonly Pair[];
}

/** On each overlay network one container of every host asks all those of the other hosts: so every tunnel and every entry is used. */
export function pairsOf(topology: Topology): ProbeBatch[] {
  const overlays = networksOf(topology).filter(({ vni }) => vni > 0);
  return overlays.flatMap(({ id, name, places }) =>
    topology.hosts.flatMap((host): ProbeBatch[] => {
      const seen = observationOf(host);
      const asker = seen?.containers.find(({ devices }) => devices.some(({ networkId }) => networkId === id));
      if (seen === undefined || asker === undefined) return [];
      const from = { host: host.name, container: asker.name };
      const pairs = places
        .filter((place) => place.host !== host.name)
        .flatMap(({ host: other, container, addresses }) =>
          addresses.map((address) => ({ network: name, from, to: { host: other, container }, address })),
        );
      return pairs.length === 0 ? [] : [{ nodeId: seen.nodeId, container: asker.id, pairs }];
    }),
  );
}
