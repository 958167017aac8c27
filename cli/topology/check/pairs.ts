import { networksOf, observationOf, type Topology } from '../model.ts';
import type { TraceEndpoint } from '../trace-path.ts';

interface End {
  readonly host: string;
  readonly container: string;
}

/** A probe from one container to an address of a container on another host. */
export interface Pair {
  readonly network: string;
  readonly from: End;
  readonly to: End;
  readonly address: string;
}

/** The probes that one container sends. */
export interface ProbeBatch {
  readonly source: TraceEndpoint;
  readonly pairs: readonly Pair[];
}

/** On each overlay network one container of every host probes all those on other hosts, which exercises every FDB entry. */
export function pairsOf(topology: Topology, isRetiring: (container: string) => boolean): ProbeBatch[] {
  const overlays = networksOf(topology).filter(({ vni }) => vni > 0);
  return overlays.flatMap(({ id, name, attachments }) =>
    topology.hosts.flatMap((host): ProbeBatch[] => {
      const seen = observationOf(host);
      const source = seen?.containers.find(
        (each) =>
          !isRetiring(each.name) &&
          each.devices.some(({ networkId, addresses }) => networkId === id && addresses.length > 0),
      );
      if (source === undefined) return [];
      const from = { host: host.name, container: source.name };
      const pairs = attachments
        .filter((attachment) => attachment.host !== host.name && !isRetiring(attachment.container))
        .flatMap(({ host: other, container, addresses }) =>
          addresses.map((address) => ({ network: name, from, to: { host: other, container }, address })),
        );
      return pairs.length === 0 ? [] : [{ source: { ...from, containerId: source.id }, pairs }];
    }),
  );
}
